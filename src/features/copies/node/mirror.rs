//! A DRBD resource, as this node sees it.

use std::fs;

use anyhow::{Context as _, Result, ensure};

use crate::node::process::run;
use crate::pair::drbd::{self, Device};

#[derive(Debug, Default)]
pub(super) struct Mirror {
    pub(super) resource: String,
    /// The minor number of each volume, and its backing device.
    pub(super) volumes: Vec<(u32, String)>,
}

impl Mirror {
    pub(super) fn find(resource: &str) -> Result<Self> {
        let (devices, disks) = (run(&["drbdadm", "sh-dev", resource])?, run(&["drbdadm", "sh-ll-dev", resource])?);
        let minors = devices.lines().map(|device| device.trim().trim_start_matches("/dev/drbd").parse());
        let volumes = minors.zip(disks.lines()).map(|(minor, disk)| Ok((minor?, disk.trim().to_owned())));
        Ok(Self { resource: resource.to_owned(), volumes: volumes.collect::<Result<_>>()? })
    }

    pub(super) fn minors(&self) -> impl Iterator<Item = u32> {
        self.volumes.iter().map(|(minor, _)| *minor)
    }

    pub(super) fn backing(&self, minor: u32) -> Result<&str> {
        let volume = self.volumes.iter().find(|(known, _)| *known == minor);
        volume.map(|(_, path)| path.as_str()).with_context(|| format!("{} has no drbd{minor}", self.resource))
    }

    pub(super) fn marked_kib(&self) -> u64 {
        self.minors().map(marked_kib).sum()
    }

    /// Returns the VM that the mirror belongs to, or `None` for the shared file system.
    pub(super) fn vm(&self) -> Option<&str> {
        self.resource.strip_prefix("vm-").filter(|_| self.minors().all(|minor| minor != drbd::MINOR))
    }
}

/// Reads `/proc/drbd`, which contains the states and counters of all devices.
pub(super) fn proc() -> Result<String> {
    fs::read_to_string("/proc/drbd").context("DRBD is not loaded")
}

/// Returns the device, or fails unless it is in a state in which both copies should be equal.
pub(super) fn healthy(minor: u32) -> Result<Device> {
    let device = drbd::proc(&proc()?).minor(minor).cloned().with_context(|| format!("drbd{minor} is not up"))?;
    let Device { connection, disk, peer_disk, .. } = &device;
    ensure!(device.is_in_sync() && !connection.is_syncing(), "drbd{minor} is {connection} {disk}/{peer_disk}");
    Ok(device)
}

/// Returns the KiB that `drbdadm verify` has marked as out of sync since the last connect.
pub(super) fn marked_kib(minor: u32) -> u64 {
    healthy(minor).ok().and_then(|device| device.out_of_sync_kib).unwrap_or(0)
}

/// Returns the device's size, without DRBD's metadata.
pub(super) fn bytes(minor: u32) -> Result<u64> {
    Ok(fs::read_to_string(format!("/sys/block/drbd{minor}/size"))?.trim().parse::<u64>()? * 512)
}
