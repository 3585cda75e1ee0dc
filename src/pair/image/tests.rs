//! Real images, made by qemu-img and the usual tools.

use std::path::Path;

use super::*;
use crate::node::{Cmd, Transport as _, local::Local};

const MIB: u64 = 1 << 20;

/// A folder with `disk.raw` (8 MiB with some data), and the result of a script that makes other images of it there.
fn made(script: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let begin = "set -e; cd \"$1\"; seq 300000 | dd of=disk.raw bs=64k seek=16 2>/dev/null; truncate -s 8M disk.raw\n";
    let path = folder.path().to_str().expect("a path");
    let output = Local::new().exec(&Cmd::write_sh(&format!("{begin}{script}"), [path])).expect("an output");
    assert!(output.ok(), "{}", output.errors());
    folder
}

fn read(folder: &Path, name: &str) -> Result<DiskSource, Problem> {
    let path = folder.join(name).to_str().expect("a path").to_owned();
    let output = Local::new().exec(&Cmd::read_sh(READ, [&path])).expect("an output");
    let short = |text: String| text.replace(&path, name);
    File::parse(&output).expect(name).disk(&path).map_err(|(what, next)| (short(what), short(next)))
}

#[test]
fn each_format_is_recognised_with_the_size_of_its_disk() {
    let folder = made(
        "for format in qcow2 vmdk vpc vhdx vdi; do qemu-img convert -f raw -O $format disk.raw \"a $format\"; done
         qemu-img convert -f raw -O vpc -o subformat=fixed,force_size=on disk.raw fixed
         qemu-img convert -f raw -O vmdk -o subformat=streamOptimized disk.raw disk1.vmdk
         echo '<Envelope/>' >vm.ovf; tar --format=ustar -cf 'my vm.ova' vm.ovf disk1.vmdk
         gzip -c disk.raw >packed; xz -0c 'a qcow2' >packed.qcow2",
    );
    let read = |name: &str| read(folder.path(), name).expect(name);
    assert_eq!(read("disk.raw"), DiskSource { format: "raw", unpack: &[], part: None, bytes: Some(8 * MIB) });
    for format in ["qcow2", "vmdk", "vhdx", "vdi"] {
        let found = read(&format!("a {format}"));
        assert_eq!((found.format, found.bytes), (format, Some(8 * MIB)));
    }
    // QEMU rounds to whole cylinders.
    let vhd = read("a vpc");
    assert!(vhd.format == "vpc" && vhd.bytes.is_some_and(|bytes| (8 * MIB..9 * MIB).contains(&bytes)), "{vhd:?}");
    assert_eq!((read("fixed").format, read("fixed").bytes), ("vpc", Some(8 * MIB)));
    let ova = read("my vm.ova");
    assert_eq!((ova.format, ova.bytes), ("vmdk", Some(8 * MIB)));
    assert!(ova.part.is_some_and(|(offset, bytes)| offset % 512 == 0 && bytes > MIB / 4), "{ova:?}");
    assert_eq!(read("packed"), DiskSource { format: "raw", unpack: &["gzip", "-dc"], part: None, bytes: None });
    let packed = read("packed.qcow2");
    assert_eq!((packed.format, packed.unpack, packed.bytes), ("qcow2", &["xz", "-dc"][..], Some(8 * MIB)));
}

#[test]
fn an_image_that_a_guest_writes_to_is_in_use() {
    // The lock that QEMU takes: `struct flock`, and F_OFD_SETLK.
    const LOCKED: &str = r#"
perl -MFcntl -e 'open(F, "+<", $ARGV[0]) && fcntl(F, 37, pack("ssx4qqlx4", F_RDLCK, 0, $ARGV[2], 1, 0)) or die;
    exit system("sh", "-c", $ARGV[1], "sh", $ARGV[0]) >> 8' "$1" "$2" "$3""#;
    let folder = made("");
    let path = folder.path().join("disk.raw").to_str().expect("a path").to_owned();
    let used = |byte: &str| {
        let output = Local::new().exec(&Cmd::read_sh(LOCKED, [path.as_str(), READ, byte])).expect("an output");
        File::parse(&output).expect("a file").used
    };
    // QEMU's readers lock byte 100.
    assert_eq!([used("101"), used("100")], [true, false]);
}

#[test]
fn images_that_can_not_be_used_are_refused_with_a_reason() {
    let folder = made(
        "printf 'label: gpt\\n,4M\\n' | sfdisk -q disk.raw; head -c 5000000 disk.raw >gpt
         printf 'label: dos\\n,4M\\n' | sfdisk -q disk.raw; head -c 3000000 disk.raw >dos
         qemu-img convert -f raw -O vdi disk.raw vdi; truncate -s -1M vdi
         qemu-img create -q -u -f qcow2 -b gone.img -F raw based 8M
         qemu-img create -q --object secret,id=s,data=x -f qcow2 -o encrypt.format=luks,encrypt.key-secret=s,encrypt.iter-time=10 locked 8M
         qemu-img convert -f raw -O qcow2 disk.raw a.vmdk; cp a.vmdk b.vmdk
         echo '<Envelope/>' >vm.ovf; tar --format=ustar -cf two.ova vm.ovf a.vmdk b.vmdk
         echo '<EncryptionSection/>' >vm.ovf; tar --format=ustar -cf locked.ova vm.ovf a.vmdk
         : >empty; echo 'only a note about the disk' | gzip >note.gz",
    );
    for (name, why, help) in [
        ("gpt", "is truncated: its partitions need 8 MiB", "copy the image again"),
        ("dos", "is truncated", "copy the image again"),
        ("vdi", "is a truncated VDI", "copy the image again"),
        ("based", "gone.img, which does not exist", "complete in itself"),
        ("locked", "encrypted qcow2", "decrypt it first"),
        ("two.ova", "contains 2 disks: a.vmdk, b.vmdk", "as `member`"),
        ("locked.ova", "encrypted OVA", "without encryption"),
        ("empty", "is empty", "copy the image again"),
        ("note.gz", "is compressed with gzip, and what it contains is not a disk image", "decompress it"),
    ] {
        let (what, next) = read(folder.path(), name).expect_err(name);
        assert!(what.contains(why) && next.contains(help), "{what}\n{next}");
    }
}

#[test]
fn what_would_be_copied_as_something_else_is_refused() {
    let folder = made(
        r"printf '<!-- caf\303\251 --><domain/>' >accent; printf '\377\376<\0d\0' >utf16
          qemu-img create -q --object secret,id=s,data=x -f luks -o key-secret=s,iter-time=10 luks 8M
          qemu-img convert -f raw -O vpc disk.raw vhd; head -c 1000000 vhd >short.vhd
          for at in 63 $(($(stat -c %s vhd) - 449)); do printf '\4' | dd of=vhd bs=1 seek=$at conv=notrunc 2>/dev/null; done
          qemu-img convert -f raw -O vmdk disk.raw split-s001.vmdk; dd if=/dev/zero of=split-s001.vmdk bs=4 seek=7 count=4 conv=notrunc 2>/dev/null
          qemu-img convert -f raw -O vmdk disk.raw one.vmdk; tar --format=ustar -cf - one.vmdk | head -c 300000 >short.ova",
    );
    for (name, why) in [
        ("accent", "not a disk image"),
        ("utf16", "not a disk image"),
        ("luks", "encrypted with LUKS"),
        ("vhd", "only the differences"),
        ("short.vhd", "truncated"),
        ("split-s001.vmdk", "only one part"),
        ("short.ova", "ends in the middle of one.vmdk"),
    ] {
        let found = read(folder.path(), name);
        assert!(found.as_ref().is_err_and(|(what, _)| what.contains(why)), "{name}: {found:?}");
    }
}

#[test]
fn qemu_img_finds_damage() {
    let folder = made(
        "qemu-img convert -f raw -O vmdk disk.raw base.vmdk; head -c 500000 base.vmdk >short.vmdk; cp base.vmdk gone.vmdk
         qemu-img create -q -f vmdk -b gone.vmdk -F vmdk snapshot.vmdk; rm gone.vmdk
         qemu-img convert -f raw -O vmdk -o subformat=monolithicFlat disk.raw esxi.vmdk
         qemu-img create -q -f qcow2 -b disk.raw -F raw overlay",
    );
    let inspected = |name: &str| {
        let path = folder.path().join(name).display().to_string();
        let command = inspection::read(&path, &read(folder.path(), name).expect(name)).expect("a read");
        inspection::evaluate(&path, &Local::new().exec(&command).expect("an output")).map_err(|(what, _)| what)
    };
    assert_eq!(inspected("base.vmdk"), Ok(()));
    for name in ["short.vmdk", "snapshot.vmdk"] {
        assert!(inspected(name).is_err_and(|what| what.contains("damaged or incomplete")), "{name}");
    }
    for name in ["esxi.vmdk", "overlay"] {
        assert_eq!(inspected(name), Ok(()));
        assert_eq!(read(folder.path(), name).expect(name).bytes, Some(8 * MIB));
    }
}

#[test]
fn a_base_disk_with_a_snapshot_beside_it_is_refused() {
    let folder = made(
        r#"for format in vmdk qcow2 vhdx vdi; do qemu-img convert -O $format disk.raw a.$format; cp a.$format alone.$format; done
           qemu-img create -q -f vmdk -F vmdk -b a.vmdk a-000001.vmdk; qemu-img create -q -f qcow2 -F qcow2 -b "$PWD/a.qcow2" a.snap1
           qemu-img create -q -f qcow2 -F qcow2 -b alone.qcow2 clone.qcow2; : >a_0AB00000-0000-0000-0000-000000000001.avhdx
           mkdir Snapshots; cp a.vdi b.vdi; dd if=a.vdi of=Snapshots/1.vdi bs=1 skip=392 seek=424 count=16
           cp disk.raw e-flat.vmdk; cp a.vmdk e-delta.vmdk
           printf '# Disk DescriptorFile\nparentFileNameHint="/vmfs/e.vmdk"\nRW 9 VMFSSPARSE "e-delta.vmdk"\n' >e-1.vmdk"#,
    );
    for name in ["a.vmdk", "a.qcow2", "a.vhdx", "b.vdi", "e-flat.vmdk"] {
        assert!(read(folder.path(), name).expect_err(name).0.contains("since its snapshot"), "{name}");
    }
    assert!(read(folder.path(), "e-delta.vmdk").expect_err("a part").0.contains("only the differences"));
    for name in ["alone.vmdk", "alone.qcow2", "alone.vhdx", "a-000001.vmdk"] {
        read(folder.path(), name).expect(name);
    }
}
