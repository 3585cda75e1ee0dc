//! A machine's two disks. They are unnamed files, which the kernel removes when this process exits, however it exits.

use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::{Context, Result};

use super::image::path_of;
use crate::lab::command;
use crate::lab::machines::{Machine, MachineSpec};

/// Size of each of the two partitions before the one for DRBD, which is the third, as in the tutorial.
const SMALL_MIB: u64 = 64;

/// The root disk and the data disk.
#[derive(Debug)]
pub(super) struct Disks {
    root: File,
    data: File,
}

impl Disks {
    /// Size of a data disk in MiB: the partitions, plus one MiB before the first partition and one spare MiB.
    pub(super) fn data_mib(spec: &MachineSpec) -> u64 {
        1 + 2 * SMALL_MIB + spec.data_mib + 1
    }

    /// Creates the disks, empty or from the saved pair. The data disk is in the folder `memory`, because each write
    /// that the peer has to confirm is a flush, and a busy disk on the host would stall both machines for longer than
    /// DRBD's timeout.
    pub(super) fn new(image: &Path, spec: &MachineSpec, machine: Machine, memory: &Path) -> Result<Disks> {
        let nameless = |folder: &Path| {
            tempfile::tempfile_in(folder).with_context(|| format!("create a disk in {}", folder.display()))
        };
        let disks = Disks { root: nameless(&spec.scratch)?, data: nameless(memory)? };
        if let Some(saved) = &spec.saved {
            disks.named(machine).iter().try_for_each(|(name, disk)| copy(saved.join(name), disk))?;
        } else {
            disks.reset_root(image)?;
            disks.reset_data(spec)?;
        }
        Ok(disks)
    }

    /// Makes the root disk a copy of the image.
    pub(super) fn reset_root(&self, image: &Path) -> Result<()> {
        copy(image, self.root())
    }

    /// Resets the data disk to a working disk that contains only a partition table.
    pub(super) fn reset_data(&self, spec: &MachineSpec) -> Result<()> {
        self.set_failed(false)?;
        for size in [0, Self::data_mib(spec) << 20] {
            self.data.set_len(size).context("set the size of a data disk")?;
        }
        let table = partitions(spec);
        command::run_with_input("partition a data disk", "sfdisk", &["--quiet", &self.data()], table.as_bytes())?;
        Ok(())
    }

    /// Makes every read and write of the data disk fail, or work again. `tracer.c` checks the sticky bit.
    pub(super) fn set_failed(&self, failed: bool) -> Result<()> {
        let mode = if failed { 0o1600 } else { 0o600 };
        self.data.set_permissions(Permissions::from_mode(mode)).context("change the state of a data disk")
    }

    /// Copies both disks into the folder of a saved pair.
    pub(super) fn save(&self, machine: Machine, folder: &Path) -> Result<()> {
        self.named(machine).iter().try_for_each(|(name, disk)| copy(disk, folder.join(name)))
    }

    fn named(&self, machine: Machine) -> [(String, String); 2] {
        let number = machine.index() + 1;
        [(format!("root-{number}.img"), self.root()), (format!("data-{number}.img"), self.data())]
    }

    /// Path of the root disk, valid as long as this process runs.
    pub(super) fn root(&self) -> String {
        path_of(&self.root)
    }

    /// Path of the data disk, valid as long as this process runs.
    pub(super) fn data(&self) -> String {
        path_of(&self.data)
    }
}

/// Copies a file without filling its holes.
pub(super) fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> Result<()> {
    let options = ["--sparse=always", "--reflink=auto", "--"].map(Path::new);
    command::run("copy a machine's file", "cp", &[&options[..], &[from.as_ref(), to.as_ref()]].concat()).map(drop)
}

/// The data disk's partition table, for sfdisk.
fn partitions(spec: &MachineSpec) -> String {
    let small = format!("size={SMALL_MIB}MiB, type=83\n");
    let third = if spec.leave_free { String::new() } else { format!("size={}MiB, type=83\n", spec.data_mib) };
    format!("label: dos\n{small}{small}{third}")
}
