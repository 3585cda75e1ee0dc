//! Recognises the content of a file that is to become a VM's disk: by its signature, never by its name.

pub mod inspection;
mod reading;

pub use reading::ReadOptions;

use crate::node::Output;
use crate::pair::device::bytes;

/// Shell functions that find the files that an image refers to.
pub const OTHER_FILES: &str = include_str!("image/other_files.sh");

/// The script whose output [`File::parse`] parses. `$1` is the file, or empty. For a VM's disk, use [`ReadOptions::read`].
pub const READ: &str =
    concat!(include_str!("image/other_files.sh"), include_str!("image/snapshots.sh"), include_str!("image/read.sh"));

/// The format of a file that is not a raw disk image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// A virtual machine's disk: the name of the format, and what `qemu-img` calls it.
    Disk(&'static str, &'static str),
    /// One compressed file: the name of the format, and the command that decompresses it to standard output.
    Compressed(&'static str, &'static [&'static str]),
    /// An archive: the name of the format, and the words of the command that unpacks it, before and after the file's name.
    Archive(&'static str, &'static [&'static str], &'static [&'static str]),
    /// A CD or a DVD.
    Cd,
    /// Something else that is certainly not a disk.
    Other(&'static str),
}

use Format::{Archive, Cd, Compressed, Disk, Other};

/// Signatures at the start of a file. A longer signature must come before any signature that is its prefix.
const SIGNATURES: &[(&[u8], Format)] = &[
    (b"QFI\xfb\0\0\0\x01", Disk("qcow", "qcow")),
    (b"QFI\xfb", Disk("qcow2", "qcow2")),
    (b"KDMV", Disk("VMDK (VMware)", "vmdk")),
    (b"COWD", Disk("VMDK (VMware)", "vmdk")),
    (b"# Disk DescriptorFile", Disk("VMDK (VMware)", "vmdk")),
    (b"conectix", VHD),
    (b"vhdxfile", Disk("VHDX (Hyper-V)", "vhdx")),
    (b"QED\0", Disk("QED", "qed")),
    (b"WithoutFreeSpace", Disk("Parallels", "parallels")),
    (b"WithouFreSpacExt", Disk("Parallels", "parallels")),
    (b"Bochs Virtual HD Image", Disk("Bochs", "bochs")),
    (b"\x1f\x8b", Compressed("gzip", &["gzip", "-dc"])),
    (b"\x1f\x9d", Compressed("compress", &["gzip", "-dc"])),
    (b"\xfd7zXZ\0", Compressed("xz", &["xz", "-dc"])),
    (b"\x5d\0\0", Compressed("lzma", &["xz", "--format=lzma", "-dc"])),
    (b"\x28\xb5\x2f\xfd", Compressed("zstd", &["zstd", "-dc"])),
    (b"BZh", Compressed("bzip2", &["bzip2", "-dc"])),
    (b"LZIP", Compressed("lzip", &["lzip", "-dc"])),
    (b"\x04\x22\x4d\x18", Compressed("lz4", &["lz4", "-dc"])),
    (b"\x89LZO\0", Compressed("lzop", &["lzop", "-dc"])),
    (b"PK\x03\x04", Archive("zip", &["unzip"], &["-d"])),
    (b"7z\xbc\xaf\x27\x1c", Archive("7z", &["7z", "x"], &[])),
    (b"Rar!\x1a\x07", Archive("rar", &["unrar", "x"], &[])),
    (b"VMA\0", Archive("vma (Proxmox VE)", &["vma", "extract"], &[])),
    // LUKS version 1 is the version that QEMU decrypts for a guest.
    (b"LUKS\xba\xbe\0\x01", ENCRYPTED),
    (b"MSWIM\0\0\0", Other("a Windows installation image (WIM)")),
    (b"hsqs", Other("a SquashFS, the content of a live CD")),
    (b"EVF\x09\x0d\x0a\xff\0", Other("an EnCase image")),
    (b"\xbe\xba\xfe\xca\0\0\0\0", Other("the data of a snapshot of ESXi, which its small .vmdk file describes")),
    (b"\x14\x20\x28\x01", Other("the settings of a guest of Hyper-V, whose disk is a .vhdx file")),
    (b"\x7fELF", Other("a program")),
];

/// A file, as [`READ`] describes it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct File {
    pub bytes: u64,
    head: Vec<u8>,
    cd: Vec<u8>,
    /// The size declared in the ISO 9660 header.
    cd_bytes: u64,
    tail: Vec<u8>,
    /// The beginning of what a compressed file contains.
    inner: Vec<u8>,
    /// The base image of an incremental image, if the base is missing.
    without: Option<String>,
    /// A snapshot file next to the image that contains later writes.
    snapshot: Option<String>,
    /// The image contains only differences, and does not name a base image that QEMU can use.
    is_partial: bool,
    /// The files that the image refers to, each with the offset of the referring OVA member, or 0.
    others: Vec<(u64, String)>,
    /// The file is treated as a raw disk, regardless of its content.
    raw: bool,
    members: Vec<Member>,
    encrypted: bool,
    /// Size of the disk according to qemu-img.
    disk: Option<u64>,
    /// A process, such as a running guest, is writing to the file.
    pub used: bool,
}

/// A file in an archive.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Member {
    offset: u64,
    bytes: u64,
    /// The member's first bytes, decompressed.
    head: Vec<u8>,
    gzip: bool,
    name: String,
}

/// How to read the disk in a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiskSource {
    /// What QEMU calls the format.
    pub format: &'static str,
    /// The command that decompresses the file to standard output; empty if it is not compressed.
    pub unpack: &'static [&'static str],
    /// Offset and size of the disk image in an OVA.
    pub part: Option<(u64, u64)>,
    /// Size of the disk, if it is known without decompressing the file.
    pub bytes: Option<u64>,
}

/// Why a file can't become a disk: what was found, and what to do.
pub type Problem = (String, String);

impl File {
    /// From the output of [`READ`]; `None` if there is no such file.
    pub fn parse(output: &Output) -> Option<Self> {
        let text = output.text();
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)).map(str::trim);
        let hex = |key: &str| value(key).map(unhex).unwrap_or_default();
        let member = |line: &str| {
            let mut words = line.strip_prefix("source-member ")?.splitn(4, ' ');
            let (offset, bytes) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
            let (head, inner) = (words.next()?, value(&format!("source-gzip {offset} ")));
            Some(Member {
                offset,
                bytes,
                head: unhex(inner.unwrap_or(head)),
                gzip: inner.is_some(),
                name: words.next()?.to_owned(),
            })
        };
        let other = |line: &str| {
            let (offset, name) = line.strip_prefix("source-other ")?.split_once(' ')?;
            Some((offset.parse().ok()?, name.to_owned()))
        };
        Some(Self {
            bytes: value("source-size ")?.parse().unwrap_or(0),
            head: hex("source-head "),
            cd: hex("source-cd "),
            cd_bytes: little_endian(&hex("source-blocks "), 0, 4)
                .filter(|_| hex("source-cd ") == b"CD001")
                .unwrap_or(0)
                * 2048,
            tail: hex("source-tail "),
            inner: hex("source-inner "),
            without: value("source-without ").map(str::to_owned),
            snapshot: value("source-snapshot ").map(str::to_owned),
            is_partial: value("source-partial").is_some(),
            others: text.lines().filter_map(other).collect(),
            raw: value("source-raw").is_some(),
            members: text.lines().filter_map(member).collect(),
            encrypted: value("source-encrypted").is_some(),
            disk: value("source-disk ").and_then(|text| text.parse().ok()),
            used: value("source-used").is_some(),
        })
    }

    /// Whether the file is text, and so may be a guest configuration.
    pub fn is_text(&self) -> bool {
        matches!(self.format(), Some(TEXT | CONFIGURATION))
    }

    /// The name of the descriptor, if the file is an OVA.
    pub fn descriptor(&self) -> Option<&str> {
        self.members.iter().map(|member| member.name.as_str()).find(|name| name.to_lowercase().ends_with(".ovf"))
    }

    /// The file's format; `None` for a raw disk image.
    pub fn format(&self) -> Option<Format> {
        if self.raw {
            return (1..=LARGEST_TEXT).contains(&self.bytes).then_some(TEXT);
        }
        // ISO 9660 or, without it, UDF. Many ISOs begin like a disk, so that they can be written to a USB stick.
        if [&b"CD001"[..], b"BEA01"].contains(&&self.cd[..]) {
            return Some(Cd);
        }
        // A VHD of fixed size is a raw disk followed by a footer.
        if self.vhd_footer().is_some() {
            return Some(VHD);
        }
        if self.tail.starts_with(b"koly") {
            return Some(Disk("DMG (Apple)", "dmg"));
        }
        signature(&self.head).or((1..=LARGEST_TEXT).contains(&self.bytes).then_some(TEXT))
    }

    /// The footer of a VHD, which some programs write one byte too short.
    fn vhd_footer(&self) -> Option<&[u8]> {
        let end = [&self.tail[..], self.tail.get(1..).unwrap_or_default()];
        end.into_iter().chain([&self.head[..]]).find(|bytes| bytes.starts_with(b"conectix"))
    }

    /// How to read the disk in the file. Fails if the file contains no disk, or a disk that can't be read.
    pub fn disk(&self, path: &str) -> Result<DiskSource, Problem> {
        self.disk_in(path, None)
    }

    /// Checks that the file is a CD or DVD image. The error describes what the file is instead.
    pub fn require_cd(&self, path: &str) -> Result<(), Problem> {
        let (what, next) = match self.format() {
            Some(Cd) if self.cd_bytes > self.bytes => ("truncated", "download it again"),
            Some(Cd) => return Ok(()),
            None if self.bytes == 0 => ("empty", "download it again"),
            Some(Compressed(..) | Archive(..)) => ("compressed or an archive", "unpack it, and name the ISO in it"),
            Some(Other(what)) => (what, "name the ISO of an installer"),
            Some(Format::Disk(..)) | None => {
                ("not an ISO", "name the ISO of an installer; a disk image goes to --from")
            }
        };
        Err((format!("{path} ({}) is {what}", bytes(self.bytes)), next.to_owned()))
    }

    /// Like [`File::disk`]; for an OVA, `member` selects the disk by file name.
    pub fn disk_in(&self, path: &str, member: Option<&str>) -> Result<DiskSource, Problem> {
        let problem = |what: &str, next: &str| Err((format!("{path} ({}) {what}", bytes(self.bytes)), next.to_owned()));
        if let Some(base) = &self.without {
            let next = format!("use an image that is complete in itself; if both are your own, put {base} there");
            return problem(&format!("contains only the differences to {base}, which does not exist"), &next);
        }
        if let Some(name) = &self.snapshot {
            let next = "delete the snapshots in its hypervisor first, or name the latest one; if that file is of no use, move it away";
            return problem(&format!("lacks all that was written since its snapshot {name}"), next);
        } else if self.is_partial && !self.raw {
            return problem(
                "has only the differences to another image",
                "merge it with its parent first, in the hypervisor that made it",
            );
        }
        let plain = |format, bytes| DiskSource { format, unpack: &[], part: None, bytes };
        match self.format() {
            None if self.bytes == 0 => problem("is empty", "copy the image again"),
            None => match min_size_for_partitions(&self.head).filter(|expected| *expected > self.bytes) {
                Some(expected) => problem(
                    &format!("is truncated: its partitions need {}", bytes(expected)),
                    "copy the image again; it is incomplete",
                ),
                None => Ok(plain("raw", Some(self.bytes))),
            },
            Some(Format::Disk(name, format)) => {
                if format == "qcow2" && self.head.get(32..36).is_some_and(|method| method != [0; 4]) {
                    return problem(
                        "is an encrypted qcow2 image",
                        "decrypt it first, with qemu-img convert and its --object secret",
                    );
                }
                if format == "vdi" && vdi_end(&self.head).is_some_and(|end| end > self.bytes) {
                    return problem(&format!("is a truncated {name} image"), "copy the image again; it is incomplete");
                }
                let footer = self.vhd_footer().unwrap_or_default();
                // A dynamic VHD has a copy of its footer at the beginning.
                if format == "vpc" && !self.tail.windows(8).take(2).any(|mark| mark == b"conectix") {
                    return problem(&format!("is a truncated {name} image"), "copy the image again; it is incomplete");
                }
                if footer.get(60..64) == Some(&[0, 0, 0, 4])
                    || format == "vdi" && little_endian(&self.head, 76, 4) > Some(2)
                {
                    return problem(
                        &format!("is a {name} image with only the differences to another one"),
                        "merge it with its parent first, in the hypervisor that made it",
                    );
                }
                if self.head.starts_with(b"KDMV") && little_endian(&self.head, 36, 8) == Some(0) {
                    return problem(
                        "is only one part of a VMDK image",
                        "name the small .vmdk file that lists the parts",
                    );
                }
                Ok(plain(format, disk_bytes(format, &self.head, footer).or(self.disk)))
            }
            Some(Compressed(name, unpack)) => {
                let inside = signature(&self.inner);
                let format = match inside {
                    None if !self.inner.is_empty() => "raw",
                    Some(Format::Disk(_, format)) => format,
                    _ => {
                        return problem(
                            &format!("is compressed with {name}, and what it contains is not a disk image"),
                            "decompress it, and name the disk image that is in it",
                        );
                    }
                };
                // The size of a raw disk is only known once all of it has been decompressed.
                let bytes = if format == "raw" { None } else { disk_bytes(format, &self.inner, &[]) };
                Ok(DiskSource { format, unpack, part: None, bytes })
            }
            Some(Archive(..)) if !self.members.is_empty() => self.appliance(path, member),
            Some(Archive(name, ..)) => {
                problem(&format!("is an archive ({name})"), "unpack it, and name the disk image that is in it")
            }
            Some(Cd) => problem(
                "is a CD or DVD (ISO), not a disk image",
                "install the guest from it: --iso instead of --from, or `iso` with `image: blank` in the answers",
            ),
            Some(CONFIGURATION) => problem(
                "is the configuration of a guest, not a disk image",
                "leave this VM out of the answers, install the pair, then: hapair vm add NAME --from FILE",
            ),
            Some(ENCRYPTED) => problem(
                "is encrypted with LUKS",
                "if QEMU decrypted it for the guest, decrypt it first, with qemu-img convert and its --object secret; if the \
                 guest does that itself, wrap it: qemu-img convert -f raw -O qcow2",
            ),
            Some(Other(what)) => problem(&format!("is {what}, not a disk image"), "name a disk image"),
        }
    }

    fn appliance(&self, path: &str, wanted: Option<&str>) -> Result<DiskSource, Problem> {
        if self.encrypted {
            let next = "export it again without encryption".to_owned();
            return Err((format!("{path} is an encrypted OVA"), next));
        }
        if let Some(member) = self.members.iter().find(|member| member.offset + member.bytes > self.bytes) {
            let next = "copy the file again; it is incomplete".to_owned();
            return Err((format!("{path} is truncated: it ends in the middle of {}", member.name), next));
        }
        let disks: Vec<(&Member, &'static str)> = self
            .members
            .iter()
            .filter(|member| wanted.is_none_or(|name| name == member.name))
            .filter_map(|member| match signature(&member.head) {
                Some(Format::Disk(_, format)) => Some((member, format)),
                _ => None,
            })
            .collect();
        match disks[..] {
            [(member, format)] => Ok(DiskSource {
                format,
                unpack: if member.gzip { &["gzip", "-dc"] } else { &[] },
                part: Some((member.offset, member.bytes)),
                bytes: disk_bytes(format, &member.head, &[]),
            }),
            [] if wanted.is_some() => Err((
                format!("{path} has no disk image {}", wanted.unwrap_or_default()),
                format!("correct `member` in the answers; `tar -tf {path}` lists its files"),
            )),
            [] if self.members.iter().any(|member| matches!(signature(&member.head), Some(Compressed(..)))) => Err((
                format!("{path} is an archive of compressed files"),
                format!("unpack it (tar -xf {path}), and name the disk image; it may stay compressed"),
            )),
            [] => Err((
                format!("{path} is an archive without a disk image that hapair can read"),
                "unpack it, and name the disk image that is in it".to_owned(),
            )),
            _ => {
                let names: Vec<&str> = disks.iter().map(|(member, _)| member.name.as_str()).collect();
                Err((
                    format!("{path} contains {} disks: {}", disks.len(), names.join(", ")),
                    "`hapair vm add NAME --from` takes all of them; in the answers, name one as `member`".to_owned(),
                ))
            }
        }
    }
}

const TEXT: Format = Other("a text file, perhaps the error page of a failed download");
const CONFIGURATION: Format = Other("the configuration of a guest");
const ENCRYPTED: Format = Other("encrypted with LUKS");
/// Files up to this size count as text: no disk is this small, but a configuration in any encoding may be.
const LARGEST_TEXT: u64 = 64 << 10;
const VHD: Format = Disk("VHD (Hyper-V, Xen)", "vpc");

/// The format that a file with this beginning has; `None` for a raw disk image.
fn signature(head: &[u8]) -> Option<Format> {
    let at = |offset: usize, mark: &[u8]| head.get(offset..).is_some_and(|rest| rest.starts_with(mark));
    if at(64, b"\x7f\x10\xda\xbe") {
        return Some(Disk("VDI (VirtualBox)", "vdi"));
    }
    if at(257, b"ustar") {
        return Some(Archive("tar (or an OVA)", &["tar", "-xvf"], &["-C"]));
    }
    let marked = SIGNATURES.iter().find(|(mark, _)| at(0, mark)).map(|(_, format)| *format);
    // A boot sector may begin with anything.
    let boots = at(510, b"\x55\xaa");
    if marked.is_some() && (!boots || matches!(marked, Some(Disk(..)))) {
        return marked;
    }
    let text =
        head.len() >= 16 && head.iter().take(64).all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
    let start = String::from_utf8_lossy(head);
    let configuration = text && (start.contains("<domain") || start.trim_start().starts_with("<?xml"));
    (text && !boots).then_some(if configuration { CONFIGURATION } else { TEXT })
}

fn little_endian(bytes: &[u8], at: usize, length: usize) -> Option<u64> {
    Some(bytes.get(at..at + length)?.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

fn big_endian(bytes: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_be_bytes(bytes.get(at..at + 8)?.try_into().ok()?))
}

/// Size of the disk in an image, from its header. Other formats keep it elsewhere.
fn disk_bytes(format: &str, head: &[u8], vhd_footer: &[u8]) -> Option<u64> {
    match format {
        "qcow" | "qcow2" => big_endian(head, 24),
        "vmdk" if head.starts_with(b"KDMV") => little_endian(head, 12, 8).map(|sectors| sectors.saturating_mul(512)),
        "vpc" => big_endian(vhd_footer, 48),
        "vdi" => little_endian(head, 368, 8),
        "qed" => little_endian(head, 48, 8),
        _ => None,
    }
}

/// Where the last block of a VDI ends.
fn vdi_end(head: &[u8]) -> Option<u64> {
    let (data, block, allocated) =
        (little_endian(head, 344, 4)?, little_endian(head, 376, 4)?, little_endian(head, 388, 4)?);
    Some(data + block * allocated)
}

/// The size that a disk with this partition table must have at least.
fn min_size_for_partitions(head: &[u8]) -> Option<u64> {
    const SECTOR: u64 = 512;
    if head.get(512..520) == Some(b"EFI PART") {
        // The last sector holds the backup of the table.
        return little_endian(head, 544, 8).map(|last| last.saturating_add(1).saturating_mul(SECTOR));
    }
    if head.get(510..512) != Some(b"\x55\xaa") {
        return None;
    }
    let entries: Vec<&[u8]> = head.get(446..510)?.chunks_exact(16).collect();
    // The boot sector of a file system ends like a partition table and contains something else there.
    if entries.iter().any(|entry| ![0, 0x80].contains(&entry[0])) {
        return None;
    }
    let used = entries.iter().filter(|entry| ![0, 0xee].contains(&entry[4]));
    used.filter_map(|entry| Some((little_endian(entry, 8, 4)? + little_endian(entry, 12, 4)?) * SECTOR)).max()
}

fn unhex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).filter_map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

#[cfg(test)]
mod tests;
