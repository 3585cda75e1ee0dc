//! Disks, their partitions and the free space between them, volumes, and what each of them holds.

use std::collections::BTreeMap;

use crate::node::{Cmd, Output};

const BLOCKS: &str = include_str!("disk.sh");

/// Partitions begin at a whole MiB; smaller gaps belong to the partition table.
const MIB: u64 = 1 << 20;

/// What a device holds, as far as signatures show it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Content {
    /// `ext4`, `swap`, `LVM2_member`, `drbd`...; empty if no known signature was found. That does not mean that the device is
    /// empty: only the step `partition` reads its first and last MiB.
    pub kind: String,
    /// Label of the file system; empty if it has none.
    pub label: String,
}

impl Content {
    /// `ext4 'data'`; `None` if nothing is known.
    pub fn describe(&self) -> Option<String> {
        match (self.kind.as_str(), self.label.as_str()) {
            ("", _) => None,
            (kind, "") => Some(kind.to_owned()),
            (kind, label) => Some(format!("{kind} '{label}'")),
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DiskPartition {
    /// Path, `/dev/sda3`.
    pub path: String,
    pub number: u32,
    /// Start offset on the disk, in bytes.
    pub start: u64,
    /// Size in bytes.
    pub bytes: u64,
    /// Whether this is the extended partition of a DOS table, which contains logical partitions and no data of its own.
    pub extended: bool,
    pub content: Content,
    /// Current uses: `mounted on /srv`, `swap space`, `held by md0`, `DRBD r0`. Empty if the partition is unused.
    pub uses: Vec<String>,
    /// Names under /dev/disk/by-id.
    pub by_id: Vec<String>,
}

impl DiskPartition {
    /// Whether `device` is the partition's path or one of its names under /dev/disk/by-id.
    pub fn has_path(&self, device: &str) -> bool {
        self.path == device || is_one_of(device, &self.by_id)
    }
}

/// Unpartitioned space on a disk.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Gap {
    /// Start offset in bytes, aligned to a MiB.
    pub start: u64,
    /// Size in bytes.
    pub bytes: u64,
    /// The gap follows the last partition. hapair creates a partition (`storage.create`) only in such a gap.
    pub last: bool,
}

/// A whole disk.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Disk {
    /// Such as `sda`; the path is `/dev/sda`.
    pub name: String,
    /// Size in bytes.
    pub bytes: u64,
    /// Logical sector size in bytes; 0 if unknown.
    pub sector: u64,
    /// Serial number; empty if the disk reports none.
    pub serial: String,
    /// Vendor and model; empty if the disk reports none.
    pub model: String,
    /// Names under /dev/disk/by-id, without those of its partitions.
    pub by_id: Vec<String>,
    /// `sata`, `nvme`, `usb`, `iscsi`...; empty if unknown.
    pub transport: String,
    /// The disk is removable, such as a USB stick.
    pub removable: bool,
    pub read_only: bool,
    /// Partition table type: `gpt`, `dos`; empty if the disk has no readable table.
    pub table: String,
    /// What the whole disk holds, if it has no partition table.
    pub content: Content,
    /// Current uses of the whole disk; see [`DiskPartition::uses`].
    pub uses: Vec<String>,
    /// Ordered by position.
    pub parts: Vec<DiskPartition>,
    /// Gaps of at least 1 MiB between and after the partitions, ordered by position. A disk without a table or content
    /// is a single gap. Gaps inside an extended partition are not included.
    pub gaps: Vec<Gap>,
}

impl Disk {
    /// Whether `device` is the disk's path or one of its names under /dev/disk/by-id.
    pub fn has_path(&self, device: &str) -> bool {
        self.path() == device || is_one_of(device, &self.by_id)
    }

    /// `/dev/sda`.
    pub fn path(&self) -> String {
        format!("/dev/{}", self.name)
    }

    /// Free bytes after the last partition: what `storage.create: rest` would use.
    pub fn free_bytes(&self) -> u64 {
        self.gaps.iter().find(|gap| gap.last).map_or(0, |gap| gap.bytes)
    }

    /// Path of a partition by its number: `/dev/sda3`, `/dev/nvme0n1p3`.
    pub fn partition_path(&self, number: u32) -> String {
        let p = if self.name.ends_with(|c: char| c.is_ascii_digit()) { "p" } else { "" };
        format!("/dev/{}{p}{number}", self.name)
    }

    /// The [`stable_path`] of a partition, which need not exist yet.
    pub fn stable_partition_path(&self, number: u32) -> String {
        if self.by_id.is_empty() {
            return self.partition_path(number);
        }
        format!("{}-part{number}", stable_path(&self.path(), &self.by_id))
    }

    /// The number that a new partition would get.
    pub fn next_number(&self) -> u32 {
        let numbers = self.parts.iter().map(|part| part.number);
        let first = if self.table == "dos" { numbers.filter(|number| *number < 5).max() } else { numbers.max() };
        first.unwrap_or(0) + 1
    }
}

/// The device's name under /dev/disk/by-id, which means the same disk whatever the kernel calls it after the next boot.
pub fn stable_path(path: &str, by_id: &[String]) -> String {
    let best = by_id.iter().find(|name| !name.starts_with("wwn-") && !name.starts_with("nvme-eui"));
    best.or_else(|| by_id.first()).map_or_else(|| path.to_owned(), |name| format!("/dev/disk/by-id/{name}"))
}

fn is_one_of(device: &str, by_id: &[String]) -> bool {
    device.strip_prefix("/dev/disk/by-id/").is_some_and(|id| by_id.iter().any(|name| name == id))
}

/// A block device that is neither a disk nor a partition: a logical volume, a RAID, an encrypted device.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Volume {
    /// The conventional path: `/dev/mapper/vg0-data`, `/dev/md0`.
    pub path: String,
    /// `lvm`, `crypt`, `mpath`, `raid1`...; empty if unknown.
    pub kind: String,
    /// Size in bytes.
    pub bytes: u64,
    /// Logical sector size in bytes; 0 if unknown.
    pub sector: u64,
    pub content: Content,
    /// Current uses of the volume; see [`DiskPartition::uses`].
    pub uses: Vec<String>,
    /// Names under /dev/disk/by-id.
    pub by_id: Vec<String>,
}

impl Volume {
    /// Whether `device` is the volume's path or one of its names under /dev/disk/by-id.
    pub fn has_path(&self, device: &str) -> bool {
        self.path == device || is_one_of(device, &self.by_id)
    }

    /// A path that is stable across reboots; md0 may come back as md127.
    pub fn persistent_path(&self) -> String {
        let id = self.by_id.iter().find(|name| name.starts_with("md-uuid-"));
        id.map_or_else(|| self.path.clone(), |name| format!("/dev/disk/by-id/{name}"))
    }
}

/// All block devices.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Blocks {
    /// Whole disks.
    pub disks: Vec<Disk>,
    pub volumes: Vec<Volume>,
}

pub(super) fn reads() -> Vec<Cmd> {
    vec![
        Cmd::read_sh(BLOCKS, [""; 0]),
        Cmd::read(["lsblk", "-b", "-d", "-n", "-P", "-o", "NAME,SERIAL,MODEL,TRAN"]),
        Cmd::read(["blkid", "-c", "/dev/null"]),
        Cmd::read(["find", "/dev/disk/by-id", "-type", "l", "-printf", "%f %l\\n"]),
        Cmd::read(["head", "-v", "-n", "2000", "/proc/self/mountinfo", "/proc/mounts", "/proc/swaps"]),
    ]
}

/// The facts about one device, by key.
type Keys<'a> = BTreeMap<&'a str, Vec<&'a str>>;

pub(super) fn parse(outputs: &[Output]) -> Blocks {
    let [blocks, lsblk, blkid, by_id, uses] = super::texts(outputs);
    let mut order: Vec<&str> = Vec::new();
    let mut devices: BTreeMap<&str, Keys<'_>> = BTreeMap::new();
    for line in blocks.lines() {
        let mut words = line.splitn(3, '\t');
        let (Some(name), Some(key), Some(value)) = (words.next(), words.next(), words.next()) else { continue };
        if !devices.contains_key(name) {
            order.push(name);
        }
        devices.entry(name).or_default().entry(key).or_default().push(value);
    }
    let seen = DeviceTables { lsblk: &lsblk, blkid: &blkid, by_id: &by_id, uses: &uses, devices: &devices };
    let mut found = Blocks::default();
    for name in order {
        let keys = &devices[name];
        if !keys.contains_key("block") || number(keys, "size") == 0 {
            continue;
        }
        if name.starts_with("dm-") || name.starts_with("md") {
            found.volumes.push(seen.volume(name, keys));
        } else {
            found.disks.push(seen.disk(name, keys));
        }
    }
    found
}

fn values<'k, 'a>(keys: &'k Keys<'a>, key: &str) -> &'k [&'a str] {
    keys.get(key).map(Vec::as_slice).unwrap_or_default()
}

fn last_value<'a>(keys: &Keys<'a>, key: &str) -> &'a str {
    values(keys, key).last().map_or("", |value| value.trim())
}

fn number(keys: &Keys<'_>, key: &str) -> u64 {
    last_value(keys, key).parse().unwrap_or(0)
}

/// `cciss!c0d0` in sysfs is `/dev/cciss/c0d0`.
fn device(name: &str) -> String {
    name.replace('!', "/")
}

struct DeviceTables<'a> {
    lsblk: &'a str,
    blkid: &'a str,
    by_id: &'a str,
    uses: &'a str,
    devices: &'a BTreeMap<&'a str, Keys<'a>>,
}

impl DeviceTables<'_> {
    fn disk(&self, name: &str, keys: &Keys<'_>) -> Disk {
        let line = self.lsblk.lines().find(|line| value(line, "NAME") == device(name)).unwrap_or_default();
        let told = |key: &str| value(line, key).trim().to_owned();
        let or = |told: String, other: String| if told.is_empty() { other } else { told };
        let sysfs_model = format!("{} {}", last_value(keys, "vendor"), last_value(keys, "model"));
        // The kernel reports the bus as the vendor of some disks.
        let sysfs_model = sysfs_model.split_whitespace().filter(|word| *word != "ATA" && *word != "0x1af4");
        let sysfs_model = sysfs_model.collect::<Vec<_>>().join(" ");
        let path = format!("/dev/{}", device(name));
        let table = self.table(&path, keys);
        let bytes = number(keys, "size") * 512;
        let mut parts: Vec<DiskPartition> = self
            .devices
            .iter()
            .filter(|(_, part)| last_value(part, "part") == name)
            .map(|(child, part)| self.part(child, part, keys))
            .collect();
        parts.sort_by_key(|part| (part.start, part.number));
        let content = if table.is_empty() { self.content(&path) } else { Content::default() };
        let gaps = if table.is_empty() && (!content.kind.is_empty() || !parts.is_empty()) {
            Vec::new()
        } else {
            gaps(&parts, bytes, &table)
        };
        Disk {
            bytes,
            sector: number(keys, "sector"),
            serial: or(told("SERIAL"), last_value(keys, "serial").to_owned()),
            model: or(told("MODEL"), sysfs_model),
            by_id: self.names(&device(name)),
            transport: told("TRAN"),
            removable: last_value(keys, "removable") == "1",
            read_only: last_value(keys, "ro") == "1",
            table,
            content,
            uses: self.uses(name, keys),
            parts,
            gaps,
            name: device(name),
        }
    }

    /// Type of the partition table, from sfdisk or from blkid.
    fn table(&self, path: &str, keys: &Keys<'_>) -> String {
        let dump = values(keys, "table");
        if let Some(label) = dump.iter().find_map(|line| line.strip_prefix("label: ")) {
            return label.trim().to_owned();
        }
        // sfdisk before util-linux 2.26 knows only DOS tables.
        if dump.iter().any(|line| line.starts_with("# partition table of")) {
            return "dos".to_owned();
        }
        self.signature(path).map(|line| value(line, "PTTYPE")).unwrap_or_default()
    }

    fn part(&self, name: &str, keys: &Keys<'_>, disk: &Keys<'_>) -> DiskPartition {
        let path = format!("/dev/{}", device(name));
        let entry = values(disk, "table").iter().find(|line| line.split_whitespace().next() == Some(&path));
        let field = |key: &str| Some(entry?.split(key).nth(1)?.split(',').next()?.trim());
        let sector = Some(number(disk, "sector")).filter(|sector| *sector >= 512).unwrap_or(512);
        let kind = field("type=").or_else(|| field("Id=")).unwrap_or_default().to_ascii_lowercase();
        let extended = ["5", "f", "85"].contains(&kind.trim_start_matches('0'));
        let told = number(keys, "size") * 512;
        DiskPartition {
            number: last_value(keys, "number").parse().unwrap_or(0),
            start: number(keys, "start") * 512,
            // The kernel reports an extended partition with the size of a boot sector.
            bytes: match field("size=").and_then(|sectors| sectors.parse::<u64>().ok()) {
                Some(sectors) if extended => sectors * sector,
                _ => told,
            },
            extended,
            content: self.content(&path),
            uses: self.uses(name, keys),
            by_id: self.names(&device(name)),
            path,
        }
    }

    fn volume(&self, name: &str, keys: &Keys<'_>) -> Volume {
        let mapped = last_value(keys, "dm-name");
        let path = if mapped.is_empty() { format!("/dev/{name}") } else { format!("/dev/mapper/{mapped}") };
        let kind = match last_value(keys, "dm-uuid").split_once('-') {
            Some((kind, _)) => kind.to_ascii_lowercase(),
            None => last_value(keys, "raid").to_owned(),
        };
        Volume {
            kind,
            sector: number(keys, "sector"),
            bytes: number(keys, "size") * 512,
            content: self.content(&path),
            uses: self.uses(name, keys),
            by_id: self.names(name),
            path,
        }
    }

    /// The line of blkid for a device.
    fn signature(&self, path: &str) -> Option<&str> {
        self.blkid.lines().find_map(|line| line.strip_prefix(path)?.strip_prefix(':'))
    }

    fn content(&self, path: &str) -> Content {
        let Some(line) = self.signature(path) else { return Content::default() };
        Content { kind: value(line, "TYPE"), label: value(line, "LABEL") }
    }

    fn names(&self, name: &str) -> Vec<String> {
        let mut names: Vec<String> = self
            .by_id
            .lines()
            .filter_map(|line| line.rsplit_once(' '))
            .filter(|(_, target)| target.trim_start_matches("../") == name)
            .map(|(id, _)| id.to_owned())
            .collect();
        names.sort();
        names
    }

    /// Who uses a device: mounts, swap space, and devices on top of it.
    fn uses(&self, name: &str, keys: &Keys<'_>) -> Vec<String> {
        let path = format!("/dev/{}", device(name));
        let mapped = format!("/dev/mapper/{}", last_value(keys, "dm-name"));
        let is_it = |source: &str| source == path || source == mapped;
        let mut uses: Vec<String> = Vec::new();
        let mut add = |text: String| {
            if !uses.contains(&text) {
                uses.push(text);
            }
        };
        let number = last_value(keys, "dev");
        for line in super::section(self.uses, "/proc/self/mountinfo").lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let source = words.iter().skip_while(|word| **word != "-").nth(2).copied().unwrap_or_default();
            if words.len() > 4 && ((!number.is_empty() && words[2] == number) || is_it(source)) {
                add(format!("mounted on {}", unescape_mount_point(words[4])));
            }
        }
        for line in super::section(self.uses, "/proc/mounts").lines() {
            let mut words = line.split_whitespace();
            if let (Some(source), Some(place)) = (words.next(), words.next())
                && is_it(source)
            {
                add(format!("mounted on {}", unescape_mount_point(place)));
            }
        }
        for line in super::section(self.uses, "/proc/swaps").lines() {
            if line.split_whitespace().next().is_some_and(is_it) {
                add("swap space".to_owned());
            }
        }
        for holder in values(keys, "holder") {
            let named = self.devices.get(holder).map(|keys| last_value(keys, "dm-name")).unwrap_or_default();
            add(format!("held by {}", if named.is_empty() { holder } else { named }));
        }
        uses
    }
}

/// Spaces in a mount point are `\040`, proc(5).
fn unescape_mount_point(path: &str) -> String {
    path.replace("\\040", " ").replace("\\011", "\t").replace("\\134", "\\")
}

fn gaps(parts: &[DiskPartition], bytes: u64, table: &str) -> Vec<Gap> {
    // The last 33 sectors hold the backup of a GPT.
    let end = if table == "gpt" { bytes.saturating_sub(MIB) } else { bytes };
    let mut gaps = Vec::new();
    let mut at = MIB;
    let mut add = |from: u64, to: u64, last: bool| {
        let from = from.div_ceil(MIB) * MIB;
        let size = to.saturating_sub(from) / MIB * MIB;
        if size >= MIB {
            gaps.push(Gap { start: from, bytes: size, last });
        }
    };
    for part in parts {
        add(at, part.start, false);
        at = at.max(part.start + part.bytes);
    }
    add(at, end, true);
    gaps
}

/// The value of a key in a line such as `NAME="sda" SIZE="10737418240"`.
pub(super) fn value(line: &str, key: &str) -> String {
    let begin = format!("{key}=\"");
    let at = if line.starts_with(&begin) { Some(0) } else { line.find(&format!(" {begin}")).map(|at| at + 1) };
    at.and_then(|at| line[at + begin.len()..].split('"').next()).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests;
