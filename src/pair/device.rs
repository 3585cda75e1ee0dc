//! The content and users of a block device. This module enforces the rule that nothing is overwritten without consent.
//!
//! [`probe`] runs one read-only shell function. The function also guards every write command: the command repeats the
//! probe on the node, and continues only if the output is identical to the output that was evaluated.

mod holds;

pub use holds::{Consent, DeviceContent, Evidence};

use crate::answers::system::VM_DEVICE;
use crate::node::Cmd;
use crate::pair::drbd::Generation;
use crate::pair::facts::disk::Disk;

/// The directory on a node that stores records and backups.
pub const STATE: &str = "/var/lib/hapair";

/// The smallest usable device: on smaller ones `drbdmeta` 8.0 fails, and OCFS2 has no room.
pub const MIN_SIZE: u64 = 128 << 20;

/// The shell function `probe DEVICE DISK RESOURCE MINOR`, which prints a line `key=value` for each fact. It uses builtins
/// where possible, because a process can cost 25 ms.
pub const PROBE: &str = include_str!("device.sh");

/// Erases a device after saving its first and last MiB and its partition table. For a script that runs after [`guarded`].
pub const ERASE: &str = include_str!("device/erase.sh");

/// The device to probe.
#[derive(Debug, Clone, Copy)]
pub struct Target<'a> {
    /// Device path from the answers file.
    pub device: &'a str,
    /// The DRBD resource that may be running on the device.
    pub resource: &'a str,
    /// The resource's minor number, where it matters.
    pub minor: Option<u32>,
}

impl Target<'_> {
    /// Arguments `$1` to `$4` of the shell function `probe`.
    fn args(&self) -> [String; 4] {
        let disk = split(self.device).map(|(disk, _)| disk).unwrap_or_default();
        [
            self.device.to_owned(),
            disk,
            self.resource.to_owned(),
            self.minor.map(|minor| minor.to_string()).unwrap_or_default(),
        ]
    }
}

/// The read-only command that probes a device.
pub fn probe(target: &Target<'_>) -> Cmd {
    Cmd::read_sh(&format!("{PROBE}\nprobe \"$@\"\n"), target.args())
}

/// A write command that runs `script` only if the probe's output still equals `seen`. In the script, `$1` is the
/// device, `$2` its disk, `$3` the resource and `$4` the minor; `more` starts at `$5`.
pub fn guarded(target: &Target<'_>, seen: &str, script: &str, more: &[&str]) -> Cmd {
    const GUARD: &str = r#"
seen=$1; shift
now=$(probe "$1" "$2" "$3" "$4")
if [ "$now" != "$seen" ]; then
	printf 'the content or use of %s has changed since the check; nothing was written.\nbefore:\n%s\nnow:\n%s\n' "$1" "$seen" "$now" >&2
	exit 1
fi
"#;
    let mut args = vec![seen.trim_end().to_owned()];
    args.extend(target.args());
    args.extend(more.iter().map(|s| (*s).to_owned()));
    Cmd::write_sh(&format!("{PROBE}{GUARD}{script}"), args)
}

/// Disk and partition number, from the name alone: `/dev/sda3`, `/dev/nvme0n1p3`, `/dev/disk/by-id/...-part3`.
pub fn split(device: &str) -> Option<(String, u32)> {
    let stem = device.trim_end_matches(|c: char| c.is_ascii_digit());
    let number: u32 = device[stem.len()..].parse().ok().filter(|n| *n > 0)?;
    if device.starts_with("/dev/disk/") {
        return stem.strip_suffix("-part").map(|disk| (disk.to_owned(), number));
    }
    // A disk whose name ends in a digit has a `p` in between: nvme0n1p3, mmcblk0p3, loop0p3.
    let disk = match stem.strip_suffix('p') {
        Some(disk) if disk.ends_with(|c: char| c.is_ascii_digit()) => disk,
        _ => stem,
    };
    let name = disk.strip_prefix("/dev/")?;
    let numbered = ["dm-", "md", "drbd", "loop", "nbd", "zram", "sr"].contains(&name);
    (!name.is_empty() && !numbered && !name.starts_with("mapper/")).then(|| (disk.to_owned(), number))
}

/// A signature that `wipefs` found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Signature {
    /// `ext4`, `LVM2_member`, `drbd`, `gpt`...
    pub kind: String,
    /// For DRBD, this is the device UUID, which does not change as long as the metadata exists.
    pub uuid: String,
    pub label: String,
}

/// The result of [`probe`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools)]
pub struct Device {
    /// The probe's output, for [`guarded`].
    pub raw: String,
    /// The path that was probed.
    pub path: String,
    /// The path without symbolic links, `/dev/sda3`.
    pub real: String,
    /// The path exists and is a block device.
    pub block: bool,
    /// The path exists but is not a block device.
    pub other: bool,
    /// Size in bytes.
    pub size: u64,
    /// Kernel name of the disk that contains the device.
    pub disk: String,
    /// Write-protected.
    pub read_only: bool,
    /// `mounted on /srv`, `used as swap`, `held by dm-0`.
    pub uses: Vec<String>,
    /// hapair's own DRBD resource is running on the device.
    pub attached: bool,
    pub signatures: Vec<Signature>,
    /// The first MiB is not all zero.
    pub head: bool,
    /// The last MiB is not all zero.
    pub tail: bool,
    /// At least one sample between the first and last MiB is not zero.
    pub middle: bool,
    /// The device could not be read.
    pub unreadable: bool,
    /// Serial numbers of the disk that contains the device.
    pub serials: Vec<String>,
    /// Names of the device and its disk under /dev/disk.
    pub names: Vec<String>,
    /// Device UUID of the DRBD metadata that hapair created here.
    pub made: Option<String>,
    /// Device UUID of the peer's metadata, as recorded here.
    pub peer: Option<String>,
    /// Names that the disk had when hapair created metadata on it. An erase consent with one of these names is used up.
    pub spent: Vec<String>,
    /// Generation identifiers of DRBD metadata that is not recorded here.
    pub generation: Option<Generation>,
    /// hapair was interrupted while it created DRBD metadata here.
    pub making: bool,
    /// The disk of a missing partition.
    pub table: Table,
}

/// The partition table of the disk on which a partition is missing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Table {
    /// The disk, `/dev/sda`; empty if there is none.
    pub disk: String,
    /// Disk size in bytes.
    pub size: u64,
    /// Version of `sfdisk`; empty if it isn't installed.
    pub sfdisk: String,
    /// The output of `sfdisk -d`.
    pub dump: String,
    /// First free sector after the last partition, aligned to a MiB.
    pub free: u64,
    /// What was found in the free space: `ext4`, `data of an unknown kind`; empty if nothing.
    pub holds: Vec<String>,
    /// There is no table, and the whole disk was probed: the signatures and the first and last MiB are those of the disk.
    pub bare: bool,
}

/// Parses the probe's output.
pub fn parse(text: &str) -> Device {
    let mut d = Device { raw: text.trim_end().to_owned(), ..Device::default() };
    let mut making = String::new();
    let mut identity = String::new();
    let mut links: Vec<(String, String)> = Vec::new();
    for line in text.lines() {
        let Some((key, value)) = line.split_once('=') else { continue };
        let number = || value.trim().parse().unwrap_or(0);
        match key {
            "device" => value.clone_into(&mut d.path),
            "real" => value.clone_into(&mut d.real),
            "kind" => (d.block, d.other) = (value == "block", value == "other"),
            "size" => d.size = number(),
            "disk" => value.clone_into(&mut d.disk),
            "ro" => d.read_only = value == "1",
            "use" if !d.uses.iter().any(|u| u == value) => d.uses.push(value.to_owned()),
            "attached" => d.attached = true,
            "sig" => d.signatures.extend(signature(value)),
            "head" => (d.head, d.unreadable) = (value != "zero", d.unreadable || value == "unreadable"),
            "tail" => (d.tail, d.unreadable) = (value != "zero", d.unreadable || value == "unreadable"),
            // The system's installation has created this device, with consent for its disks. Their old bytes are still in its middle.
            "middle" => d.middle = value != "zero" && d.path != VM_DEVICE,
            "serial" if is_unique_serial(value.trim()) => d.serials.push(value.trim().to_owned()),
            "link" => links.extend(value.split_once(' ').map(|(n, to)| (n.to_owned(), to.to_owned()))),
            "made" => d.made = Some(value.trim().to_owned()),
            "peer" => d.peer = Some(value.trim().to_owned()),
            "spent" => d.spent.push(value.trim().to_owned()),
            "gi" => d.generation = Generation::parse(value),
            "making" => value.clone_into(&mut making),
            "identity" => value.clone_into(&mut identity),
            "table-disk" => value.clone_into(&mut d.table.disk),
            "table-size" => d.table.size = number(),
            "table" => {
                d.table.dump.push_str(value);
                d.table.dump.push('\n');
            }
            "sfdisk" => value.rsplit(' ').next().unwrap_or_default().clone_into(&mut d.table.sfdisk),
            "free" => d.table.free = number(),
            "bare" => d.table.bare = value == "yes",
            "free-holds" => d.table.holds.push(value.to_owned()),
            _ => {}
        }
    }
    d.making = !making.is_empty() && making == identity;
    d.serials.dedup();
    let real = d.real.trim_start_matches("/dev/").to_owned();
    d.names = links
        .into_iter()
        .filter(|(_, to)| to.rsplit('/').next().is_some_and(|to| to == real || to == d.disk))
        .map(|(name, _)| name)
        .collect();
    d.names.sort();
    d
}

/// Whether a serial number identifies a single disk. Some drivers report placeholders, and consent to erase `(null)` or
/// `0000` would match every disk.
pub(crate) fn is_unique_serial(serial: &str) -> bool {
    let word = serial.to_ascii_lowercase();
    serial.starts_with(|c: char| c.is_ascii_alphanumeric())
        && serial.chars().any(|c| c != '0')
        && !["none", "null", "unknown", "n/a", "default", "default string", "not available"].contains(&word.as_str())
}

/// A line of `wipefs --parsable`: `offset,uuid,label,type`; a label may contain commas.
fn signature(line: &str) -> Option<Signature> {
    let mut parts = line.split(',');
    let _offset = parts.next()?;
    let uuid = parts.next()?.to_owned();
    let mut rest: Vec<&str> = parts.collect();
    let kind = rest.pop()?.to_owned();
    Some(Signature { kind, uuid, label: rest.join(",") })
}

/// A number of bytes in a readable unit, with one decimal.
pub fn bytes(n: u64) -> String {
    const UNITS: [&str; 5] = ["bytes", "KiB", "MiB", "GiB", "TiB"];
    let (mut whole, mut rest, mut unit) = (n, 0, 0);
    while whole >= 1024 && unit < 4 {
        (whole, rest, unit) = (whole / 1024, whole % 1024, unit + 1);
    }
    match rest * 10 / 1024 {
        0 => format!("{whole} {}", UNITS[unit]),
        tenth => format!("{whole}.{tenth} {}", UNITS[unit]),
    }
}

/// Describes a disk: `sda, 500 GiB Samsung SSD 870, S/N S5Y1`.
pub(crate) fn describe_disk(disk: &Disk) -> String {
    let mut words = format!("{}, {}", disk.name, bytes(disk.bytes));
    if !disk.model.is_empty() {
        words.push_str(&format!(" {}", disk.model));
    }
    if is_unique_serial(&disk.serial) {
        words.push_str(&format!(", S/N {}", disk.serial));
    }
    words
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use crate::node::Transport as _;
    use crate::node::local::Local;

    #[test]
    fn a_disk_without_a_partition_table_is_searched_as_a_whole() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("disk");
        let path = path.to_str().unwrap();
        let size = 64 << 20;
        let script = format!("{PROBE}\nhapair_bare \"$@\"\n");
        let read = Cmd::read_sh(&script, [path.to_owned(), "0".to_owned(), size.to_string()]);
        let said = || Local::new().exec(&read).unwrap().text();
        for (place, found) in
            [(None, [false; 3]), (Some(700_000), [true, false, false]), (Some(size - 9), [false, false, true])]
        {
            let file = std::fs::File::create(path).unwrap();
            file.set_len(size).unwrap();
            if let Some(place) = place {
                std::os::unix::fs::FileExt::write_all_at(&file, b"something", place).unwrap();
            }
            assert!(said().contains(&format!("use={path} is open in process {}", std::process::id())), "{}", said());
            drop(file);
            // A child process forked by another test keeps the file open until the child calls exec.
            let said = std::iter::repeat_with(said).take(100).find(|said| !said.contains("use=")).unwrap();
            let device = parse(&said);
            assert!(device.table.bare && !device.unreadable, "{said}");
            assert_eq!([device.head, device.middle, device.tail], found, "{said}");
        }
    }
}
