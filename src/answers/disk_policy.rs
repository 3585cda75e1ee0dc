//! The keys of a VM that limit its disks and schedule their snapshots.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::disk_limit::{iops, rate, snapshot_count};
use super::load::form;
use super::load::read::{Reader, Section};
use super::written::{self, File};
use super::{Answers, HypervisorKind, Layout, Schedule};

/// The I/O limits and the snapshot schedule of a VM's disks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct DiskPolicy {
    /// Limit in bytes per second, for all disks of the VM together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_rate: Option<u64>,
    /// Limit in I/O operations per second, for all disks of the VM together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_iops: Option<u64>,
    /// `None` if snapshots are only taken manually.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshots: Option<SnapshotSchedule>,
}

/// When snapshots are taken, and how many are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotSchedule {
    pub every: Schedule,
    /// How many of the latest snapshots are kept.
    pub keep: usize,
}

impl DiskPolicy {
    pub(super) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        file.set(&format!("{path}.disk_rate"), self.disk_rate.map(written::size))?;
        file.set(&format!("{path}.disk_iops"), self.disk_iops)?;
        let Some(SnapshotSchedule { every, keep }) = self.snapshots else { return Ok(()) };
        file.set(&format!("{path}.snapshots"), every)?;
        file.set(&format!("{path}.keep_snapshots"), keep)
    }
}

impl Reader<'_> {
    pub(super) fn disk_policy(&mut self, section: &Section<'_>) -> DiskPolicy {
        let every = self.one_of(section, "snapshots", &form::SCHEDULE).filter(|it| *it != Schedule::Never);
        DiskPolicy {
            disk_rate: self.take(section, "disk_rate", rate).flatten(),
            disk_iops: self.take(section, "disk_iops", iops).flatten(),
            snapshots: every
                .zip(self.take(section, "keep_snapshots", snapshot_count))
                .map(|(every, keep)| SnapshotSchedule { every, keep }),
        }
    }
}

/// Finds disk policies that the pair's design does not support. Returns the key path and message of each.
pub(super) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let (is_shared, is_xen) = (answers.storage.layout == Layout::Ocfs2, answers.hypervisor.kind == HypervisorKind::Xen);
    let mut found = Vec::new();
    for (index, own) in answers.vms.iter().map(|vm| vm.disk_policy).enumerate() {
        for (key, is_refused, needs) in [
            ("disk_rate", own.disk_rate.is_some() && (is_shared || is_xen), "KVM and "),
            ("disk_iops", own.disk_iops.is_some() && (is_shared || is_xen), "KVM and "),
            ("snapshots", own.snapshots.is_some() && is_shared, ""),
        ] {
            let why = || format!("needs {needs}a mirror for each VM (`drbd-per-vm`); delete this line");
            found.extend(is_refused.then(|| (format!("vms[{index}].{key}"), why())));
        }
    }
    found
}
