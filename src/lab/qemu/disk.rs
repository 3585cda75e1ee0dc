//! The machines' disks: a partition table, GRUB, an ext4 root and swap in one file, created without root and without
//! loop devices. The expensive part is kept in the cache; each run has its own copy for each machine.

use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::super::machines::MachineSpec;
use super::super::rootfs::{self, Hook};
use super::super::{command, repository};
use super::emulator::find_program;
use crate::cache;

/// The packages that a machine needs to boot from its disk, in addition to [`rootfs::SERVER`].
const MACHINE: &[&str] = &["grub-pc", "initramfs-tools", "linux-image-amd64", "zstd"];

const HOOKS: &[Hook] = &[
    // The disk that GRUB would be installed on does not exist yet.
    Hook {
        when: "essential",
        command: r#"echo "grub-pc grub-pc/install_devices_empty boolean true" | chroot "$1" debconf-set-selections"#,
    },
    Hook { when: "customize", command: include_str!("tree.sh") },
];

const UNPACK: &str = include_str!("unpack.sh");

/// Where the first partition starts; GRUB's core image is in the gap before it.
const GAP_MIB: u64 = 1;
const ROOT_MIB: u64 = 6144;
const SWAP_MIB: u64 = 512;
const SHARED_MIB: u64 = 8;
/// Must match the UUID in `tree.sh`.
const SWAP_UUID: &str = "22222222-2222-4222-8222-222222222222";
/// The ext4 features of Debian 12, regardless of the defaults of the host's mke2fs. Debian 12's GRUB has to be able to
/// read the file system.
const FEATURES: &str = "has_journal,ext_attr,resize_inode,dir_index,filetype,extent,64bit,flex_bg,sparse_super,large_file,\
                        huge_file,dir_nlink,extra_isize,metadata_csum";

const MIB: u64 = 1024 * 1024;
const SECTOR: u64 = 512;

/// Offset of the root file system in a disk image, as the programs of e2fsprogs take it.
pub(super) const OFFSET: u64 = GAP_MIB * MIB;

/// The cached base image and packages that both machines start from.
#[derive(Debug)]
pub(super) struct Base {
    /// The disk as far as the end of the swap partition, with an empty partition table.
    disk: PathBuf,
    /// Folder with the packages that the machines may install.
    pub(super) packages: PathBuf,
}

/// Creates a small empty disk for both machines: SBD uses a header and one sector per node (sbd(8)).
pub(super) fn shared(folder: &Path) -> Result<PathBuf> {
    let path = folder.join("shared.raw");
    let file = File::create(&path).with_context(|| format!("create {}", path.display()))?;
    file.set_len(SHARED_MIB * MIB).with_context(|| format!("set the size of {}", path.display()))?;
    Ok(path)
}

/// Finds the base in the cache, or builds it; that needs the network.
pub(super) fn base(spec: &MachineSpec, say: &dyn Fn(&str)) -> Result<Base> {
    let mut packages: Vec<&str> = rootfs::SERVER.iter().chain(MACHINE).copied().collect();
    packages.extend(spec.preinstalled.iter().map(String::as_str));
    let mut hooks = HOOKS.to_vec();
    if !spec.preinstalled.is_empty() {
        hooks.push(rootfs::MASK_CLUSTER_DAEMONS);
    }
    let tar = rootfs::tar(&spec.cache, &spec.release, &packages, &hooks, say)?;
    let offered: Vec<&str> = spec.offered.iter().map(String::as_str).collect();
    let packages = repository::folder(&spec.cache, &tar, &offered, say)?;
    let name = tar.file_name().unwrap_or_default().to_string_lossy();
    let layout = format!("{GAP_MIB} {ROOT_MIB} {SWAP_MIB} {SWAP_UUID} {FEATURES}");
    let disk = cache::entry(&spec.cache, "qemu-disk", ".raw", &[&name, &layout, UNPACK], say, |path| {
        say("building a bootable disk: ext4, swap and GRUB (half a minute, once)");
        build(&tar, path)
    })?;
    Ok(Base { disk, packages })
}

fn build(tar: &Path, path: &Path) -> Result<()> {
    let folder = path.parent().context("the cache has no folder")?;
    let tree =
        tempfile::Builder::new().prefix("qemu-tree").tempdir_in(folder).context("create a folder for the root tree")?;
    let disk = File::create(path).with_context(|| format!("create {}", path.display()))?;
    disk.set_len((GAP_MIB + ROOT_MIB + SWAP_MIB) * MIB).context("set the disk's size")?;
    let text = |path: &Path| path.to_string_lossy().into_owned();
    let (offset, size) = (OFFSET.to_string(), format!("{ROOT_MIB}M"));
    let (tree_path, tar, image) = (text(tree.path()), text(tar), text(path));
    let mut words = vec!["sh", "-c", UNPACK, "unpack.sh", &tree_path, &tar, &image, &offset, &size, FEATURES];
    if !rustix::process::geteuid().is_root() {
        words.insert(0, "fakeroot");
    }
    run_with_system_path("make the root file system", &words)?;
    let grub = |name: &str| -> Result<Vec<u8>> {
        let path = tree.path().join(name);
        fs::read(&path).with_context(|| format!("read GRUB's part {}", path.display()))
    };
    let (boot, core) = (grub("usr/lib/grub/i386-pc/boot.img")?, grub("boot/grub/i386-pc/core.img")?);
    if boot.len() < CODE || core.len() as u64 > (GAP_MIB * MIB) - SECTOR {
        bail!("GRUB's parts have unexpected sizes: boot.img {} bytes, core.img {} bytes", boot.len(), core.len());
    }
    // The two parts need no patching: boot.img loads sector 1, and core.img continues at sector 2.
    disk.write_all_at(&boot[..CODE], 0).context("write GRUB's first sector")?;
    disk.write_all_at(&core, SECTOR).context("write GRUB's core image")?;
    disk.write_all_at(&swap_header(folder)?, (GAP_MIB + ROOT_MIB) * MIB).context("write the swap's header")?;
    disk.sync_all().context("write the disk image")
}

/// The first page of a swap partition, by mkswap on an empty file of the same size.
fn swap_header(folder: &Path) -> Result<Vec<u8>> {
    let swap = tempfile::NamedTempFile::new_in(folder).context("create a file for the swap's header")?;
    swap.as_file().set_len(SWAP_MIB * MIB).context("set the swap's size")?;
    run_with_system_path("make the swap's header", &["mkswap", "-q", "-U", SWAP_UUID, &swap.path().to_string_lossy()])?;
    let mut page = vec![0; 4096];
    swap.as_file().read_exact_at(&mut page, 0).context("read the swap's header")?;
    Ok(page)
}

/// Creates a machine's own disk: a copy of the base, with the partition for DRBD, or free space for it.
pub(super) fn copy(base: &Base, disk: &Path, spec: &MachineSpec) -> Result<()> {
    let (from, to) = (base.disk.to_string_lossy(), disk.to_string_lossy());
    command::run("copy the base disk", "cp", &["--sparse=always", "--reflink=auto", &from, &to])?;
    let file = OpenOptions::new().write(true).open(disk).with_context(|| format!("open {}", disk.display()))?;
    let data_start = GAP_MIB + ROOT_MIB + SWAP_MIB;
    // One extra MiB at the end, as real disks usually have: their size isn't a multiple of the partitions' sizes.
    file.set_len((data_start + spec.data_mib + 1) * MIB).context("set the disk's size")?;
    let mut partitions = vec![
        Partition { active: true, kind: LINUX, start_mib: GAP_MIB, size_mib: ROOT_MIB },
        Partition { active: false, kind: SWAP, start_mib: GAP_MIB + ROOT_MIB, size_mib: SWAP_MIB },
    ];
    if !spec.leave_free {
        partitions.push(Partition { active: false, kind: LINUX, start_mib: data_start, size_mib: spec.data_mib });
    }
    file.write_all_at(&table(&partitions)?, CODE as u64).context("write the partition table")
}

/// Length of the boot code in a disk's first sector; the partition table follows.
const CODE: usize = 440;
const LINUX: u8 = 0x83;
const SWAP: u8 = 0x82;

struct Partition {
    active: bool,
    kind: u8,
    start_mib: u64,
    size_mib: u64,
}

/// A DOS partition table: the last 72 bytes of the first sector.
fn table(partitions: &[Partition]) -> Result<[u8; 72]> {
    let mut bytes = [0; 72];
    bytes[..4].copy_from_slice(&0xdeb1_2ab1_u32.to_le_bytes());
    for (entry, partition) in bytes[6..70].chunks_exact_mut(16).zip(partitions) {
        let sectors = |mib: u64| {
            u32::try_from(mib * MIB / SECTOR).context("a partition is too big for a DOS partition table (2 TiB)")
        };
        entry[0] = if partition.active { 0x80 } else { 0 };
        // These values mean that the address can't be expressed as cylinder, head and sector.
        entry[1..4].copy_from_slice(&[0xfe, 0xff, 0xff]);
        entry[4] = partition.kind;
        entry[5..8].copy_from_slice(&[0xfe, 0xff, 0xff]);
        entry[8..12].copy_from_slice(&sectors(partition.start_mib)?.to_le_bytes());
        entry[12..].copy_from_slice(&sectors(partition.size_mib)?.to_le_bytes());
    }
    bytes[70..].copy_from_slice(&[0x55, 0xaa]);
    Ok(bytes)
}

/// Runs a program that may be in a folder which isn't in every user's PATH.
pub(super) fn run_with_system_path(doing: &str, words: &[&str]) -> Result<String> {
    let path = std::env::var("PATH").unwrap_or_default();
    let setting = format!("PATH={path}:/usr/sbin:/sbin");
    let name = words.first().copied().unwrap_or_default();
    if find_program(name).is_none() {
        bail!("{doing}: the program {name} isn't installed");
    }
    let all: Vec<&str> = std::iter::once(setting.as_str()).chain(words.iter().copied()).collect();
    command::run(doing, "env", &all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_one_that_sfdisk_understands() {
        let folder = tempfile::tempdir().unwrap();
        let disk = folder.path().join("disk");
        let file = File::create(&disk).unwrap();
        file.set_len(64 * MIB).unwrap();
        let partitions = [
            Partition { active: true, kind: LINUX, start_mib: 1, size_mib: 20 },
            Partition { active: false, kind: SWAP, start_mib: 21, size_mib: 5 },
        ];
        file.write_all_at(&table(&partitions).unwrap(), CODE as u64).unwrap();
        if find_program("sfdisk").is_none() {
            return;
        }
        let dump = run_with_system_path("read a table", &["sfdisk", "-d", &disk.to_string_lossy()]).unwrap();
        assert!(dump.contains("label: dos"), "{dump}");
        let words: String = dump.split_whitespace().collect();
        assert!(words.contains("start=2048,size=40960,type=83,bootable"), "{dump}");
        assert!(words.contains("start=43008,size=10240,type=82"), "{dump}");
    }

    #[test]
    fn a_partition_that_is_too_big_is_refused() {
        assert!(table(&[Partition { active: false, kind: LINUX, start_mib: 1, size_mib: 3 * 1024 * 1024 }]).is_err());
    }
}
