//! Rejects a file that is not a raw disk image, with advice on how to convert it.
//!
//! `image: file:` copies a disk image unchanged, so only a raw image works. With any other format the guest's firmware
//! finds nothing to boot, which would show only after hours of copying.

use crate::node::{Output, quote};
use crate::pair::image::File;
use crate::pair::image::Format::{Archive, Cd, Compressed, Disk, Other};
use crate::plan::action::State;

/// Parses the output of [`crate::pair::image::READ`] for `path` on the first node. Refuses a file that is missing or
/// not a raw disk image.
pub(in crate::plan::action) fn require_raw(output: &Output, path: &str) -> Result<File, State> {
    let file = File::parse(output).ok_or_else(|| {
        let next = "put it there, or name another one in the answers".to_owned();
        State::preflight(format!("there is no disk image {path} on the first node"), next)
    })?;
    match complaint(&file, path) {
        Some((what, next)) => Err(State::preflight(what, next)),
        None => Ok(file),
    }
}

/// Returns why a guest can't use the file as it is, and the remedy; `None` for a raw disk image.
fn complaint(file: &File, path: &str) -> Option<(String, String)> {
    let line = |words: &[&str]| quote::line(&words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>());
    let size = match file.bytes >> 20 {
        0 => format!("{} bytes", file.bytes),
        mib => format!("{mib} MiB"),
    };
    let raw = format!("{path}.raw");
    let then = "then name that file in the answers";
    let disk = file.disk(path).ok();
    let others = disk.as_ref().map(|disk| file.other_files(disk)).unwrap_or_default();
    Some(match file.format()? {
        // Converting the image would copy the contents of the other files too.
        Disk(name, _) if !others.is_empty() => (
            format!("{path} ({size}) is a {name} image that refers to other files: {}", others.join(", ")),
            "if every one of them belongs to this guest, name it as `from` instead, with `other_files: true`".to_owned(),
        ),
        Disk(name, format) => (
            format!("{path} ({size}) is a {name} image; a raw one is needed"),
            format!(
                "{}   # {then}; qemu-img is in the package qemu-utils",
                line(&["qemu-img", "convert", "-O", "raw", "-f", format, path, &raw])
            ),
        ),
        Compressed(name, words) => (
            format!("{path} ({size}) is compressed with {name}; a raw disk image is needed"),
            format!("{} > {}   # {then}", line(&[words, &[path]].concat()), quote::word(&raw)),
        ),
        Archive(name, before, after) => {
            let folder = format!("{path}.d");
            let into: &[&str] = if before[0] == "vma" || !after.is_empty() { &[&folder] } else { &[] };
            let make = if before[0] == "tar" { format!("{} && ", line(&["mkdir", &folder])) } else { String::new() };
            (
                format!("{path} ({size}) is an archive ({name}); a raw disk image is needed"),
                format!(
                    "{make}{}   # then name the disk image that is in it; if it is not a raw one, hapair says how to convert it",
                    line(&[before, &[path], after, into].concat())
                ),
            )
        }
        Cd => (
            format!("{path} ({size}) is a CD or DVD (ISO), not a disk image"),
            "install the guest elsewhere and name its disk; or give the VM your own configuration (`config`) with an empty disk and this CD".to_owned(),
        ),
        Other(what) => (
            format!("{path} ({size}) is {what}, not a disk image"),
            "name a raw disk image in the answers".to_owned(),
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::{Cmd, Transport as _, local::Local};
    use crate::pair::image::READ;

    /// Runs the real script on a file with these bytes at these offsets.
    fn judged(size: usize, marks: &[(usize, &[u8])]) -> Option<(String, String)> {
        let folder = tempfile::tempdir().expect("a folder");
        // The name gives no hint.
        let path = folder.path().join("my disk.img");
        let mut bytes = vec![0; size];
        for (at, mark) in marks {
            bytes[*at..*at + mark.len()].copy_from_slice(mark);
        }
        std::fs::write(&path, bytes).expect("written");
        let path = path.to_str().expect("a path");
        let output = Local::new().exec(&Cmd::read_sh(READ, [path])).expect("an output");
        let source = File::parse(&output).expect("it is there");
        assert_eq!(source.bytes, size as u64);
        let shorter = |text: String| text.replace(path, "F");
        complaint(&source, path).map(|(what, next)| (shorter(what), shorter(next)))
    }

    const SIZE: usize = 1 << 17;

    #[test]
    fn raw_disks_are_accepted() {
        // A partition table, ext4 on the whole disk, LVM, XFS, nothing at all.
        for marks in [
            &[(0, &b"\xeb\x63\x90"[..]), (510, b"\x55\xaa")][..],
            &[(510, b"\x55\xaa"), (512, b"EFI PART")],
            &[(1080, b"\x53\xef")],
            &[(512, b"LABELONE")],
            &[(0, b"XFSB")],
            &[],
            // A boot sector whose first instruction happens to look like gzip's signature.
            &[(0, b"\x1f\x8b"), (510, b"\x55\xaa")],
        ] {
            assert_eq!(judged(SIZE, marks), None, "{marks:?}");
        }
        assert_eq!(judged(0, &[]), None);
    }

    #[test]
    fn nobody_is_told_to_convert_an_image_that_names_other_files() {
        let descriptor = b"# Disk DescriptorFile\nversion=1\nRW 8 FLAT \"/srv/other disk\" 0\n";
        let (what, next) = judged(SIZE, &[(0, descriptor)]).expect("a complaint");
        assert!(what.ends_with("other files: /srv/other disk") && !next.contains("convert"), "{what}\n{next}");
    }

    #[test]
    fn other_disk_formats_are_converted_with_one_command() {
        for (at, mark, format) in [
            (0, &b"QFI\xfb\0\0\0\x03"[..], "qcow2"),
            (0, b"QFI\xfb\0\0\0\x01", "qcow"),
            (0, b"KDMV\x01\0\0\0\0\0\0\0\x80", "vmdk"),
            (64, b"\x7f\x10\xda\xbe", "vdi"),
            (0, b"vhdxfile", "vhdx"),
            (0, b"conectix", "vpc"),
            (SIZE - 512, b"conectix", "vpc"),
            (SIZE - 511, b"conectix", "vpc"),
            (0, b"QED\0", "qed"),
            (0, b"WithoutFreeSpace", "parallels"),
            (SIZE - 512, b"koly", "dmg"),
        ] {
            let (what, next) = judged(SIZE, &[(at, mark), (510, b"\x55\xaa")]).expect(format);
            assert!(what.starts_with("F (131072 bytes) is a ") && what.ends_with("; a raw one is needed"), "{what}");
            let order =
                format!("qemu-img convert -O raw -f {format} 'F' 'F.raw'   # then name that file in the answers");
            assert!(next.starts_with(&order), "{next}");
        }
    }

    #[test]
    fn compressed_files_and_archives_are_unpacked_first() {
        for (at, mark, order) in [
            (0, &b"\x1f\x8b\x08"[..], "gzip -dc 'F' > 'F.raw'   #"),
            (0, b"\xfd7zXZ\0", "xz -dc 'F' > 'F.raw'   #"),
            (0, b"\x28\xb5\x2f\xfd", "zstd -dc 'F' > 'F.raw'   #"),
            (0, b"BZh91AY&SY", "bzip2 -dc 'F' > 'F.raw'   #"),
            (0, b"PK\x03\x04", "unzip 'F' -d 'F.d'   #"),
            (257, b"ustar", "mkdir 'F.d' && tar -xvf 'F' -C 'F.d'   #"),
            (0, b"7z\xbc\xaf\x27\x1c", "7z x 'F'   #"),
            (0, b"VMA\0", "vma extract 'F' 'F.d'   #"),
        ] {
            let (_, next) = judged(SIZE, &[(at, mark)]).expect(order);
            assert!(next.starts_with(order), "{next}");
        }
    }

    #[test]
    fn a_file_that_is_not_a_disk_is_recognised() {
        // An ISO that can be written to a USB stick begins like a disk.
        let (what, _) = judged(SIZE, &[(510, b"\x55\xaa"), (32769, b"CD001")]).expect("an ISO");
        assert!(what.ends_with("is a CD or DVD (ISO), not a disk image"), "{what}");
        let page = b"<!DOCTYPE html>\n<html><head><title>404 Not Found</title></head><body>gone</body></html>\n";
        let (what, _) = judged(page.len(), &[(0, page)]).expect("a text");
        assert!(what.contains("is a text"), "{what}");
    }
}
