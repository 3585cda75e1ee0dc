//! LVM with the one volume group that hapair makes. A thin volume is a sparse file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::fs::SeekFrom;
use serde::{Deserialize, Serialize};

use crate::call::{Call, Options, Reply, unknown};
use crate::drbd::Metadata;
use crate::hardware::DISK_BYTES;
use crate::machine::Machine;

const EXTENT: u64 = 4 << 20;
const CHUNK: u64 = 64 << 10;
/// LVM's exit code for a command that has failed.
const FAILED: u8 = 5;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Group {
    /// Every read and write of the group's disks fails.
    pub(crate) has_failed: bool,
    /// Every write waits, until the pool has grown.
    pub(crate) is_full: bool,
    /// The group's tag, once the group exists.
    tag: Option<String>,
    /// The group is not activated at boot.
    pub(crate) is_manual: bool,
    /// The physical volumes. For members of the group, the value is the number of extents that the pool uses.
    disks: BTreeMap<String, Option<u64>>,
    pub(crate) volumes: BTreeMap<String, Volume>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Volume {
    id: u64,
    pub(crate) bytes: u64,
    tags: BTreeSet<String>,
    /// DRBD's metadata, which is stored separately from the data but copied into snapshots with it.
    pub(crate) drbd: Option<Metadata>,
}

impl Group {
    pub(crate) fn has_disk(&self, disk: &str) -> bool {
        !self.has_failed && self.disks.contains_key(disk)
    }

    pub(crate) fn pool_bytes(&self) -> u64 {
        self.disks.values().flatten().sum::<u64>() * EXTENT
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
    let group = &machine.disks.lvm;
    for name in group.volumes.keys().filter(|_| !group.has_failed) {
        // The volume may be active already.
        let _ = fs::hard_link(file(machine, name), machine.path(&format!("/dev/hapair/{name}")));
    }
    let mut used = group.disks.iter().filter(|(_, extents)| !group.has_failed && **extents > Some(0));
    used.try_for_each(|(disk, _)| machine.write(&format!("/sys/block/{}/holders/dm-1", &disk[5..]), ""))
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
        "lvs" | "pvs" | "vgs" => "-a -o= --noheadings --nosuffix --separator= --units=",
        "lvcreate" => {
            "-V= -k= -l= -n|--name= -q -s|--snapshot -y --addtag= --chunksize= --discards= --ignoreactivationskip --ignoremonitoring \
             --permission= --thinpool= --type= --zero="
        }
        _ => "-K -L= -S|--select= -a= -f= -l= -q|--quiet -y --addtag= --config= --deltag= --setautoactivation=",
    };
    let (boot, options) = (call.boot(), call.options(known)?);
    boot.query(|world| {
        let (id, machine) = (world.serial(), &mut world.machines[boot.node]);
        let group = &machine.disks.lvm;
        let names: Vec<&str> = options.operands.iter().filter_map(|it| it.strip_prefix("hapair/")).collect();
        let is_named = options.operands.iter().any(|it| it.starts_with("hapair")) || call.program() == "lvcreate";
        if is_named && (group.has_failed || group.tag.is_none() && call.program() != "vgcreate") {
            return Ok(Reply::failure(FAILED, "  Volume group \"hapair\" not found"));
        }
        if let Some(name) = names.iter().find(|name| **name != "pool" && !group.volumes.contains_key(**name)) {
            return Ok(Reply::failure(FAILED, format!("  Failed to find logical volume \"hapair/{name}\"")));
        }
        if call.program() == "vgcreate" && !machine.list("/dev/hapair").is_empty() {
            return Ok(Reply::failure(FAILED, "  /dev/hapair: already exists in filesystem"));
        }
        match call.program() {
            "lvs" | "pvs" | "vgs" => report(machine, call.program(), &options, &names),
            "lvmconfig" => {
                let (text, key) =
                    (machine.read("/etc/lvm/lvmlocal.conf"), options.operands[0].trim_start_matches("devices/"));
                Ok(text.lines().find(|line| line.contains(key)).map_or(Reply::OK.with_code(FAILED), Reply::line))
            }
            "lvremove" => remove(machine, &options, &names),
            program => change(machine, program, &options, &names, id),
        }
    })?
}

fn change(machine: &mut Machine, program: &str, options: &Options<'_>, names: &[&str], id: u64) -> Result<Reply> {
    let (group, most) = (&mut machine.disks.lvm, Some(DISK_BYTES / EXTENT * 99 / 100));
    match (program, &options.operands[..], names) {
        // The disk that has failed may still be fitted, but LVM finds nothing on it.
        ("pvcreate", [disk], _) if group.has_failed && !group.disks.contains_key(*disk) => {
            *group = Group { disks: [((*disk).to_owned(), None)].into(), ..Group::default() };
        }
        ("pvcreate", [disk], _) => drop(group.disks.insert((*disk).to_owned(), None)),
        ("vgcreate" | "vgextend", ["hapair", disk], _) => {
            *group.disks.get_mut(*disk).context("that is no physical volume")? = Some(0);
            group.tag = options.get("--addtag").map(str::to_owned).or(group.tag.take());
        }
        ("lvcreate", ["hapair"], _) if options.get("--type") == Some("thin-pool") => {
            group.disks.values_mut().for_each(|it| *it = most);
        }
        ("lvextend", ["hapair/pool", disk], _) => {
            group.disks.insert((*disk).to_owned(), most);
            group.is_full = false;
        }
        ("lvcreate", _, [] | [_]) => {
            let (name, tags) = (options.require("-n")?, options.all("--addtag").map(str::to_owned).collect());
            if group.volumes.contains_key(name) {
                return Ok(Reply::failure(
                    FAILED,
                    format!("  Logical Volume \"{name}\" already exists in volume group \"hapair\""),
                ));
            }
            let origin = names.first().map(|origin| group.volumes[*origin].clone()).unwrap_or_default();
            let bytes = options.get("-V").map_or(Ok(origin.bytes), size)?;
            group.volumes.insert(name.to_owned(), Volume { id, bytes, tags, drbd: origin.drbd });
            let new = file(machine, name);
            names
                .first()
                .map_or_else(|| create_device(&new, bytes), |origin| copy(&file(machine, origin), &new, bytes))?;
        }
        ("lvextend", _, [name]) => {
            let bytes = size(options.require("-L")?)?;
            group.volumes.get_mut(*name).unwrap().bytes = bytes;
            let volume = File::options().write(true).open(file(machine, name))?;
            let written = volume.metadata()?.modified()?;
            volume.set_len(bytes)?;
            volume.set_modified(written)?;
        }
        ("lvrename", ["hapair", old, new], _) => {
            let volume = group.volumes.remove(*old).context("there is no such volume")?;
            group.volumes.insert((*new).to_owned(), volume);
            machine.remove(&format!("/dev/hapair/{old}"));
            fs::rename(file(machine, old), file(machine, new))?;
        }
        ("lvchange", ..) if options.has("--deltag") => {
            for name in names {
                group.volumes.get_mut(*name).unwrap().tags.retain(|tag| options.all("--deltag").all(|it| it != tag));
            }
        }
        ("vgchange", ..) if options.has("--setautoactivation") => {
            group.is_manual = options.get("--setautoactivation") == Some("n");
        }
        ("lvchange" | "vgchange", ..) if options.get("-a") == Some("y") => {}
        _ => return unknown(),
    }
    activate(machine).map(|()| Reply::OK)
}

fn remove(machine: &mut Machine, options: &Options<'_>, names: &[&str]) -> Result<Reply> {
    const UNUSED_CLONE: [&str; 2] =
        ["vg_name=hapair && lv_name=~\"^", "([+]|$)\" && lv_tags={hapair-new || hapair-cloning}"];
    for (name, volume) in machine.disks.lvm.volumes.clone() {
        let is_meant = match options.get("-S") {
            None => names.contains(&name.as_str()),
            Some("lv_name =~ ^_backup") => name.starts_with("_backup"),
            Some(other) => {
                let mirror = other
                    .strip_prefix(UNUSED_CLONE[0])
                    .and_then(|it| it.strip_suffix(UNUSED_CLONE[1]))
                    .map_or_else(unknown, Ok)?;
                name.split('+').next() == Some(mirror) && volume.tags.iter().any(|tag| UNUSED_CLONE[1].contains(tag))
            }
        };
        if is_meant && is_open(machine, &name) {
            return Ok(Reply::failure(FAILED, format!("  Logical volume hapair/{name} is used by another device.")));
        } else if is_meant {
            machine.disks.lvm.volumes.remove(&name);
            machine.remove(&format!("/dev/hapair/{name}"));
            fs::remove_file(file(machine, &name))?;
        }
    }
    Ok(Reply::OK)
}

fn report(machine: &Machine, program: &str, options: &Options<'_>, names: &[&str]) -> Result<Reply> {
    let (group, shift) = (&machine.disks.lvm, if options.get("--units") == Some("m") { 20 } else { 0 });
    let mut rows: Vec<&str> = match program {
        _ if group.has_failed => Vec::new(),
        "vgs" => group.tag.iter().map(|_| "hapair").collect(),
        "pvs" => group.disks.keys().map(String::as_str).collect(),
        _ => (group.pool_bytes() > 0)
            .then_some("pool")
            .into_iter()
            .chain(group.volumes.keys().map(String::as_str))
            .collect(),
    };
    let wanted = if program == "pvs" { &options.operands } else { names };
    rows.retain(|row| wanted.is_empty() || wanted.contains(row));
    let value = |row: &str, field: &str| {
        Ok(match (field, group.volumes.get(row)) {
            ("lv_name" | "pv_name", _) => row.to_owned(),
            ("vg_name" | "vg_tags", _) if group.disks.get(row) == Some(&None) => String::new(),
            ("vg_name", _) => "hapair".to_owned(),
            ("vg_tags", _) => group.tag.clone().unwrap_or_default(),
            ("vg_autoactivation", _) => if group.is_manual { "" } else { "enabled" }.to_owned(),
            ("vg_free", _) => (DISK_BYTES / 100).to_string(),
            ("pv_pe_alloc_count", _) => group.disks[row].unwrap_or(0).to_string(),
            ("lv_size", volume) => (volume.map_or(group.pool_bytes(), |it| it.bytes) >> shift).to_string(),
            ("lv_attr", None) => "twi-aotz--".to_owned(),
            ("lv_attr", _) => format!("Vwi-a{}tz--", if is_open(machine, row) { 'o' } else { '-' }),
            ("lv_tags", Some(volume)) => Vec::from_iter(volume.tags.clone()).join(","),
            ("lv_uuid" | "thin_id", Some(volume)) => volume.id.to_string(),
            ("data_percent", None) => format!("{}.00", used_thousandths(machine) / 10),
            ("data_percent", _) | ("metadata_percent", None) => "1.00".to_owned(),
            ("lv_tags" | "lv_uuid" | "thin_id" | "metadata_percent", _) => String::new(),
            _ => return unknown(),
        })
    };
    let line = |row: &&str| {
        let values = options.get("-o").unwrap_or("lv_name").split(',').map(|field| value(row, field));
        Ok(format!("  {}", values.collect::<Result<Vec<_>>>()?.join(options.get("--separator").unwrap_or(" "))))
    };
    let code = if rows.len() < wanted.len() { FAILED } else { 0 };
    Ok(Reply::lines(rows.iter().map(line).collect::<Result<Vec<_>>>()?).with_code(code))
}

/// How much of the pool is in use, in thousandths. A test sets the size of each snapshot in /run/snapshot-size.
fn used_thousandths(machine: &Machine) -> usize {
    let group = &machine.disks.lvm;
    let snapshots = group.volumes.keys().filter(|name| !name.starts_with("vm-") && name.contains('+')).count();
    let of_snapshots = snapshots * machine.read("/run/snapshot-size").trim().parse().unwrap_or(0);
    if group.is_full { 1000 } else { 10 + of_snapshots }
}

fn pool_status(machine: &Machine) -> String {
    let group = &machine.disks.lvm;
    let mode = if group.is_full { "out_of_data_space" } else { "rw" };
    format!("0 {} thin-pool 1 41/4096 {}/1000 - {mode}", group.pool_bytes() / 512, used_thousandths(machine))
}

pub(crate) fn device_mapper(call: &Call) -> Result<Reply> {
    call.boot().query(|world| {
        let machine = &world.machines[call.boot().node];
        let group = &machine.disks.lvm;
        Ok(match call.words()[..] {
            ["info", "-c", "--noheadings", "-o", "name", "-S", "vg_name=hapair"] => {
                Reply::lines(machine.list("/dev/hapair").iter().map(|name| format!("hapair-{name}")))
            }
            ["remove", "-S", "vg_name=hapair"] => {
                for name in machine.list("/dev/hapair").iter().filter(|name| !is_open(machine, name)) {
                    fs::remove_file(machine.path(&format!("/dev/hapair/{name}")))?;
                }
                Reply::OK
            }
            _ if group.pool_bytes() == 0 || group.has_failed => Reply::failure(1, "Device does not exist."),
            ["status", "hapair-pool-tpool"] => Reply::line(pool_status(machine)),
            ["status", "--noflush"] => {
                let volume = |(name, volume): (&String, &Volume)| {
                    let allocated = fs::metadata(file(machine, name))?.blocks();
                    Ok(format!("hapair-{}: 0 {} thin {allocated} -", name.replace('-', "--"), volume.bytes / 512))
                };
                let pool = format!("hapair-pool-tpool: {}", pool_status(machine));
                Reply::lines(group.volumes.iter().map(volume).chain([Ok(pool)]).collect::<Result<Vec<_>>>()?)
            }
            ["status", name] => {
                let used = chunks(&file(machine, &name.trim_start_matches("hapair-").replace("--", "-")))?.len();
                Reply::line(format!("0 0 thin {} -", used as u64 * CHUNK / 512))
            }
            ["message", "hapair-pool-tpool", "0", "reserve_metadata_snap" | "release_metadata_snap"] => Reply::OK,
            ["--metadata-snap", "--snap1", left, "--snap2", right, _] => {
                let by_id = |id: &str| {
                    group.volumes.iter().find(|(_, it)| it.id.to_string() == id).context("no such thin volume")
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
