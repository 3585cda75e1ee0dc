//! LVM with the volume groups that hapair makes, whose volumes have different names. All groups fail and fill up together.
//! A thin volume is a sparse file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use rustix::fs::SeekFrom;
use serde::{Deserialize, Serialize};

use crate::call::{Call, Options, Reply, unknown};
use crate::clock::SECOND;
use crate::drbd::Metadata;
use crate::hardware::DISK_BYTES;
use crate::machine::Machine;

const EXTENT: u64 = 4 << 20;
const CHUNK: u64 = 64 << 10;
/// LVM's exit code for a command that has failed.
const FAILED: u8 = 5;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Lvm {
    /// Every read and write of the groups' disks fails.
    pub(crate) has_failed: bool,
    /// Every write waits, until a pool has grown.
    pub(crate) is_full: bool,
    groups: BTreeMap<String, Group>,
    /// The physical volumes. For a member of a group, the value has that group and the number of extents that its pool uses.
    disks: BTreeMap<String, Option<(String, u64)>>,
    pub(crate) volumes: BTreeMap<String, Volume>,
}

#[derive(Serialize, Deserialize)]
struct Group {
    tag: String,
    /// The group is not activated at boot.
    is_manual: bool,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Volume {
    id: u64,
    group: String,
    /// In seconds since 1970.
    created: u64,
    pub(crate) bytes: u64,
    tags: BTreeSet<String>,
    /// DRBD's metadata, which is stored separately from the data but copied into snapshots with it.
    pub(crate) drbd: Option<Metadata>,
}

impl Lvm {
    pub(crate) fn has_disk(&self, disk: &str) -> bool {
        !self.has_failed && self.disks.contains_key(disk)
    }

    pub(crate) fn pool_bytes(&self, group: &str) -> u64 {
        self.disks.values().flatten().filter(|(own, _)| own == group).map(|(_, extents)| extents).sum::<u64>() * EXTENT
    }

    pub(crate) fn is_manual(&self) -> bool {
        self.groups.values().any(|group| group.is_manual)
    }

    /// `GROUP/NAME` of a volume.
    pub(crate) fn full_name(&self, volume: &str) -> String {
        format!("{}/{volume}", self.volumes.get(volume).map_or("hapair", |it| &it.group))
    }
}

/// The content of a volume, whether it is active or not.
pub(crate) fn file(machine: &Machine, volume: &str) -> PathBuf {
    machine.path(&format!("/dev/volumes/{volume}"))
}

/// A file of zeros that passes for a block device (`native/preload.c`).
pub(crate) fn create_device(path: &Path, bytes: u64) -> Result<File> {
    let file = File::create(path)?;
    file.set_permissions(fs::Permissions::from_mode(0o1660))?;
    file.set_len(bytes)?;
    Ok(file)
}

/// The chunks of a volume that have been written, by their numbers.
fn chunks(path: &Path) -> Result<BTreeMap<u64, Vec<u8>>> {
    let (file, mut found, mut next) = (File::open(path)?, BTreeMap::new(), 0);
    while let Ok(offset) = rustix::fs::seek(&file, SeekFrom::Data(next * CHUNK)) {
        let mut bytes = vec![0; CHUNK.try_into()?];
        file.read_at(&mut bytes, offset / CHUNK * CHUNK)?;
        found.insert(offset / CHUNK, bytes);
        next = offset / CHUNK + 1;
    }
    Ok(found)
}

pub(crate) fn copy(from: &Path, to: &Path, bytes: u64) -> Result<File> {
    let file = create_device(to, bytes)?;
    chunks(from)?.iter().try_for_each(|(number, chunk)| file.write_all_at(chunk, number * CHUNK))?;
    Ok(file)
}

pub(crate) fn activate(machine: &mut Machine) -> Result<()> {
    let lvm = &machine.disks.lvm;
    if lvm.has_failed {
        return Ok(());
    }
    for group in lvm.groups.keys() {
        fs::create_dir_all(machine.path(&format!("/dev/{group}")))?;
        machine.write(&format!("/dev/mapper/{group}-pool_tdata"), "")?;
    }
    for name in lvm.volumes.keys() {
        // The volume may be active already.
        let _ = fs::hard_link(file(machine, name), machine.path(&format!("/dev/{}", lvm.full_name(name))));
    }
    let mut used = lvm.disks.iter().filter(|(_, member)| member.as_ref().is_some_and(|(_, extents)| *extents > 0));
    used.try_for_each(|(disk, _)| machine.write(&holder(disk), ""))
}

fn holder(disk: &str) -> String {
    format!("/sys/block/{}/holders/dm-1", &disk[5..])
}

fn is_open(machine: &Machine, volume: &str) -> bool {
    let mut devices = machine.system.iter().flat_map(|it| it.drbd.values()).flat_map(|it| it.devices.values());
    devices.any(|device| device.backing == volume && device.has_disk())
}

fn size(text: &str) -> Result<u64> {
    let bytes: u64 = match text.split_at(text.len() - 1) {
        (number, "b") => number.parse()?,
        (number, "m") => number.parse::<u64>()? << 20,
        _ => return unknown(),
    };
    Ok(bytes.next_multiple_of(EXTENT))
}

pub(crate) fn run(call: &Call) -> Result<Reply> {
    let known = match call.program() {
        "lvs" | "pvs" | "vgs" => "-a -o= -S= --noheadings --nosuffix --separator= --units=",
        "lvcreate" => {
            "-V= -k= -l= -n|--name= -q -s|--snapshot -y --addtag= --chunksize= --discards= --ignoreactivationskip --ignoremonitoring \
             --permission= --thinpool= --type= --zero="
        }
        _ => "-K -L= -S|--select= -a= -f= -l= -q|--quiet -y --addtag= --config= --deltag= --setautoactivation=",
    };
    // Unlike the others, vgremove takes `-f` alone.
    let known = if call.program() == "vgremove" { "-f -q -y" } else { known };
    let (boot, options) = (call.boot(), call.options(known)?);
    boot.query(|world| {
        let (id, created, machine) = (world.serial(), world.now() / SECOND, &mut world.machines[boot.node]);
        let lvm = &machine.disks.lvm;
        let words =
            options.operands.iter().copied().chain(options.get("--thinpool")).map(|it| it.trim_start_matches("/dev/"));
        let named = words.filter(|it| it.starts_with("hapair")).map(|it| it.split_once('/').unwrap_or((it, "")));
        let named: Vec<(&str, &str)> = named.collect();
        for (group, name) in &named {
            if lvm.has_failed || !lvm.groups.contains_key(*group) && call.program() != "vgcreate" {
                return Ok(Reply::failure(FAILED, format!("  Volume group \"{group}\" not found")));
            } else if !["", "pool"].contains(name) && lvm.volumes.get(*name).is_none_or(|it| it.group != *group) {
                return Ok(Reply::failure(FAILED, format!("  Failed to find logical volume \"{group}/{name}\"")));
            } else if call.program() == "vgcreate" && !machine.list(&format!("/dev/{group}")).is_empty() {
                return Ok(Reply::failure(FAILED, format!("  /dev/{group}: already exists in filesystem")));
            }
        }
        let group = named.first().map(|(group, _)| *group);
        let names: Vec<&str> =
            named.iter().map(|(_, name)| *name).filter(|name| !["", "pool"].contains(name)).collect();
        match call.program() {
            "lvs" | "pvs" | "vgs" => report(machine, call.program(), &options, group, &names),
            "lvmconfig" => {
                let (text, key) =
                    (machine.read("/etc/lvm/lvmlocal.conf"), options.operands[0].trim_start_matches("devices/"));
                Ok(text.lines().find(|line| line.contains(key)).map_or(Reply::OK.with_code(FAILED), Reply::line))
            }
            "lvremove" => remove(machine, &options, group, &names),
            "pvcreate" | "pvremove" | "vgcreate" | "vgextend" | "vgremove" | "vgchange" => {
                change_group(machine, call.program(), &options, group.unwrap_or_default())
            }
            program => {
                change(machine, program, &options, group.context("no volume group is named")?, &names, (id, created))
            }
        }
    })?
}

fn change_group(machine: &mut Machine, program: &str, options: &Options<'_>, group: &str) -> Result<Reply> {
    let lvm = &mut machine.disks.lvm;
    match (program, &options.operands[..]) {
        // The disk that has failed may still be fitted, but LVM finds nothing on it.
        ("pvcreate", [disk]) if lvm.has_failed && !lvm.disks.contains_key(*disk) => {
            *lvm = Lvm { disks: [((*disk).to_owned(), None)].into(), ..Lvm::default() };
        }
        ("pvcreate", [disk]) => drop(lvm.disks.insert((*disk).to_owned(), None)),
        ("pvremove", [disk]) => {
            lvm.disks.remove(*disk);
            machine.remove(&holder(disk));
        }
        ("vgcreate" | "vgextend", [_, disk]) => {
            *lvm.disks.get_mut(*disk).context("that is no physical volume")? = Some((group.to_owned(), 0));
            let new = options.get("--addtag").map(|tag| Group { tag: tag.to_owned(), is_manual: false });
            lvm.groups.extend(new.map(|new| (group.to_owned(), new)));
        }
        ("vgremove", _) => {
            lvm.groups.remove(group);
            lvm.volumes.retain(|_, volume| volume.group != group);
            lvm.disks.values_mut().for_each(|member| drop(member.take_if(|(own, _)| own == group)));
            fs::remove_dir_all(machine.path(&format!("/dev/{group}")))?;
            machine.remove(&format!("/dev/mapper/{group}-pool_tdata"));
        }
        ("vgchange", _) if options.has("--setautoactivation") => {
            lvm.groups.get_mut(group).unwrap().is_manual = options.get("--setautoactivation") == Some("n");
        }
        ("vgchange", _) if options.get("-a") == Some("y") => {}
        _ => return unknown(),
    }
    activate(machine).map(|()| Reply::OK)
}

fn change(
    machine: &mut Machine,
    program: &str,
    options: &Options<'_>,
    group: &str,
    names: &[&str],
    (id, created): (u64, u64),
) -> Result<Reply> {
    let (lvm, most) = (&mut machine.disks.lvm, DISK_BYTES / EXTENT * 99 / 100);
    match (program, &options.operands[..], names) {
        ("lvcreate", ..) if options.get("--type") == Some("thin-pool") => {
            lvm.disks.values_mut().flatten().filter(|(own, _)| own == group).for_each(|(_, extents)| *extents = most);
        }
        ("lvextend", [_, disk], []) => {
            lvm.disks.insert((*disk).to_owned(), Some((group.to_owned(), most)));
            lvm.is_full = false;
        }
        ("lvcreate", _, [] | [_]) => {
            let (name, tags) = (options.require("-n")?, options.all("--addtag").map(str::to_owned).collect());
            if let Some(Volume { group: own, .. }) = lvm.volumes.get(name) {
                ensure!(own == group, "two volume groups would have a volume {name}");
                return Ok(Reply::failure(
                    FAILED,
                    format!("  Logical Volume \"{name}\" already exists in volume group \"{group}\""),
                ));
            }
            let origin = names.first().map(|origin| lvm.volumes[*origin].clone()).unwrap_or_default();
            let bytes = options.get("-V").map_or(Ok(origin.bytes), size)?;
            lvm.volumes.insert(
                name.to_owned(),
                Volume { id, created, group: group.to_owned(), bytes, tags, drbd: origin.drbd },
            );
            let new = file(machine, name);
            names
                .first()
                .map_or_else(|| create_device(&new, bytes), |origin| copy(&file(machine, origin), &new, bytes))?;
        }
        ("lvextend", _, [name]) => {
            let bytes = size(options.require("-L")?)?;
            lvm.volumes.get_mut(*name).unwrap().bytes = bytes;
            let volume = File::options().write(true).open(file(machine, name))?;
            let written = volume.metadata()?.modified()?;
            volume.set_len(bytes)?;
            volume.set_modified(written)?;
        }
        ("lvrename", [_, old, new], _) => {
            let volume = lvm.volumes.remove(*old).context("there is no such volume")?;
            lvm.volumes.insert((*new).to_owned(), volume);
            machine.remove(&format!("/dev/{group}/{old}"));
            fs::rename(file(machine, old), file(machine, new))?;
        }
        ("lvchange", ..) if options.has("--deltag") => {
            for name in names {
                lvm.volumes.get_mut(*name).unwrap().tags.retain(|tag| options.all("--deltag").all(|it| it != tag));
            }
        }
        ("lvchange", ..) if options.get("-a") == Some("y") => {}
        _ => return unknown(),
    }
    activate(machine).map(|()| Reply::OK)
}

fn remove(machine: &mut Machine, options: &Options<'_>, group: Option<&str>, names: &[&str]) -> Result<Reply> {
    const UNUSED_CLONE: [&str; 2] =
        ["vg_name=~^hapair && lv_name=~\"^", "([+]|$)\" && lv_tags={hapair-new || hapair-cloning}"];
    for (name, volume) in machine.disks.lvm.volumes.clone() {
        let is_meant = match options.get("-S") {
            None => names.contains(&name.as_str()),
            Some("lv_name =~ ^_backup") => name.starts_with("_backup") && group == Some(&volume.group),
            Some(other) => {
                let mirror = other
                    .strip_prefix(UNUSED_CLONE[0])
                    .and_then(|it| it.strip_suffix(UNUSED_CLONE[1]))
                    .map_or_else(unknown, Ok)?;
                name.split('+').next() == Some(mirror) && volume.tags.iter().any(|tag| UNUSED_CLONE[1].contains(tag))
            }
        };
        if is_meant && is_open(machine, &name) {
            return Ok(Reply::failure(
                FAILED,
                format!("  Logical volume {}/{name} is used by another device.", volume.group),
            ));
        } else if is_meant {
            machine.disks.lvm.volumes.remove(&name);
            machine.remove(&format!("/dev/{}/{name}", volume.group));
            fs::remove_file(file(machine, &name))?;
        }
    }
    Ok(Reply::OK)
}

fn report(
    machine: &Machine,
    program: &str,
    options: &Options<'_>,
    group: Option<&str>,
    names: &[&str],
) -> Result<Reply> {
    let (lvm, shift) = (&machine.disks.lvm, if options.get("--units") == Some("m") { 20 } else { 0 });
    let group = options
        .get("-S")
        .map_or(Ok(group), |select| select.strip_prefix("vg_name=").map(Some).map_or_else(unknown, Ok))?;
    // Each row has its group, and the name of its volume or disk.
    let mut rows: Vec<(&str, &str)> = match program {
        _ if lvm.has_failed => Vec::new(),
        "vgs" => lvm.groups.keys().map(|group| (group.as_str(), "")).collect(),
        "pvs" => lvm
            .disks
            .iter()
            .map(|(disk, member)| (member.as_ref().map_or("", |(group, _)| group), disk.as_str()))
            .collect(),
        _ => {
            let pools =
                lvm.groups.keys().filter(|group| lvm.pool_bytes(group) > 0).map(|group| (group.as_str(), "pool"));
            pools.chain(lvm.volumes.iter().map(|(name, volume)| (volume.group.as_str(), name.as_str()))).collect()
        }
    };
    let wanted = if program == "pvs" { &options.operands } else { names };
    rows.retain(|(own, row)| (wanted.is_empty() || wanted.contains(row)) && group.is_none_or(|group| group == *own));
    let value = |(group, row): (&str, &str), field: &str| {
        Ok(match (field, lvm.volumes.get(row)) {
            ("lv_name" | "pv_name", _) => row.to_owned(),
            ("lv_full_name", _) => format!("{group}/{row}"),
            ("lv_time", volume) => {
                let created = jiff::Timestamp::from_second(volume.map_or(0, |it| it.created).try_into()?)?;
                created.strftime("%F %T +0000").to_string()
            }
            ("vg_name", _) => group.to_owned(),
            ("vg_tags", _) => lvm.groups.get(group).map(|it| it.tag.clone()).unwrap_or_default(),
            ("vg_autoactivation", _) => if lvm.groups[group].is_manual { "" } else { "enabled" }.to_owned(),
            ("vg_free", _) => (DISK_BYTES / 100).to_string(),
            ("pv_pe_alloc_count", _) => lvm.disks[row].as_ref().map_or(0, |(_, extents)| *extents).to_string(),
            ("lv_size", volume) => (volume.map_or(lvm.pool_bytes(group), |it| it.bytes) >> shift).to_string(),
            ("lv_attr", None) => "twi-aotz--".to_owned(),
            ("lv_attr", _) => format!("Vwi-a{}tz--", if is_open(machine, row) { 'o' } else { '-' }),
            ("lv_tags", Some(volume)) => Vec::from_iter(volume.tags.clone()).join(","),
            ("lv_uuid" | "thin_id", Some(volume)) => volume.id.to_string(),
            ("data_percent", None) => format!("{}.00", used_thousandths(machine, group) / 10),
            ("data_percent", _) | ("metadata_percent", None) => "1.00".to_owned(),
            ("lv_tags" | "lv_uuid" | "thin_id" | "metadata_percent", _) => String::new(),
            _ => return unknown(),
        })
    };
    let line = |row: &(&str, &str)| {
        let values = options.get("-o").unwrap_or("lv_name").split(',').map(|field| value(*row, field));
        Ok(format!("  {}", values.collect::<Result<Vec<_>>>()?.join(options.get("--separator").unwrap_or(" "))))
    };
    let code = if rows.len() < wanted.len() { FAILED } else { 0 };
    Ok(Reply::lines(rows.iter().map(line).collect::<Result<Vec<_>>>()?).with_code(code))
}

/// How much of a pool is in use, in thousandths. A test sets the size of each snapshot in /run/snapshot-size.
fn used_thousandths(machine: &Machine, group: &str) -> usize {
    let lvm = &machine.disks.lvm;
    let snapshots =
        lvm.volumes.iter().filter(|(name, it)| it.group == group && !name.starts_with("vm-") && name.contains('+'));
    let of_snapshots = snapshots.count() * machine.read("/run/snapshot-size").trim().parse().unwrap_or(0);
    if lvm.is_full { 1000 } else { 10 + of_snapshots }
}

fn pool_status(machine: &Machine, group: &str) -> String {
    let lvm = &machine.disks.lvm;
    let mode = if lvm.is_full { "out_of_data_space" } else { "rw" };
    format!("0 {} thin-pool 1 41/4096 {}/1000 - {mode}", lvm.pool_bytes(group) / 512, used_thousandths(machine, group))
}

pub(crate) fn device_mapper(call: &Call) -> Result<Reply> {
    call.boot().query(|world| {
        let machine = &world.machines[call.boot().node];
        let lvm = &machine.disks.lvm;
        let selected = |select: &str| select.strip_prefix("vg_name=").map(str::to_owned).map_or_else(unknown, Ok);
        Ok(match call.words()[..] {
            ["info", "-c", "--noheadings", "-o", "name", "-S", select] => {
                let group = selected(select)?;
                Reply::lines(machine.list(&format!("/dev/{group}")).iter().map(|name| format!("{group}-{name}")))
            }
            ["remove", "-S", select] => {
                let folder = format!("/dev/{}", selected(select)?);
                for name in machine.list(&folder).iter().filter(|name| !is_open(machine, name)) {
                    fs::remove_file(machine.path(&format!("{folder}/{name}")))?;
                }
                Reply::OK
            }
            _ if lvm.groups.is_empty() || lvm.has_failed => Reply::failure(1, "Device does not exist."),
            ["status", "--noflush"] => {
                let volume = |(name, volume): (&String, &Volume)| {
                    let allocated = fs::metadata(file(machine, name))?.blocks();
                    Ok(format!(
                        "{}-{}: 0 {} thin {allocated} -",
                        volume.group,
                        name.replace('-', "--"),
                        volume.bytes / 512
                    ))
                };
                let pools =
                    lvm.groups.keys().map(|group| Ok(format!("{group}-pool-tpool: {}", pool_status(machine, group))));
                Reply::lines(lvm.volumes.iter().map(volume).chain(pools).collect::<Result<Vec<_>>>()?)
            }
            ["status", device] => match device.split_once('-').context("that is no logical volume")? {
                (group, _) if lvm.pool_bytes(group) == 0 => Reply::failure(1, "Device does not exist."),
                (group, "pool-tpool") => Reply::line(pool_status(machine, group)),
                (_, name) => {
                    let used = chunks(&file(machine, &name.replace("--", "-")))?.len();
                    Reply::line(format!("0 0 thin {} -", used as u64 * CHUNK / 512))
                }
            },
            ["message", _, "0", "reserve_metadata_snap" | "release_metadata_snap"] => Reply::OK,
            ["--metadata-snap", "--snap1", left, "--snap2", right, _] => {
                let by_id = |id: &str| {
                    lvm.volumes.iter().find(|(_, it)| it.id.to_string() == id).context("no such thin volume")
                };
                let (left, right) = (chunks(&file(machine, by_id(left)?.0))?, chunks(&file(machine, by_id(right)?.0))?);
                let range = |number: &u64| {
                    let kind = match (left.get(number), right.get(number)) {
                        (None, _) => "right_only",
                        (_, None) => "left_only",
                        (left, right) if left == right => "same",
                        _ => "different",
                    };
                    format!("<{kind} begin=\"{number}\" length=\"1\"/>\n")
                };
                let ranges: String =
                    left.keys().chain(right.keys()).collect::<BTreeSet<_>>().into_iter().map(range).collect();
                Reply::line(format!("<superblock data_block_size=\"{}\">\n{ranges}</superblock>", CHUNK / 512))
            }
            _ => return unknown(),
        })
    })?
}
