//! The section `backup`: where and when the VMs are backed up, and how long the backups are kept.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::repository;
use crate::answers::load::read::{Reader, Section};
use crate::answers::load::{form, size, value};
use crate::answers::written;
use crate::answers::written::File;
use crate::answers::{Destination, Image, Provisioning, Secret, TextFile, Vm, VmSource};

/// The backups of all VMs.
#[derive(Debug, Clone, Serialize)]
pub struct Backup {
    /// The primary restic repository.
    #[serde(flatten)]
    pub destination: Destination,
    /// A second repository, which receives a copy of each backup.
    pub copy: Option<Destination>,
    pub schedule: Schedule,
    /// Hour and minute, by the nodes' clock.
    pub at: (u16, u16),
    /// How many backups are kept, for each rule in [`Backup::KEEP`].
    pub keep: [u16; 4],
    /// Whether a guest agent freezes the guest's file systems.
    pub freeze: bool,
    /// How often the repository is checked, and each VM's latest backup is booted.
    pub verify: TestSchedule,
    /// The memory limit of one job, in MiB.
    pub memory_mib: u64,
    /// The answers set no memory limit, so the limit scales with the size of the storage.
    pub memory_grows: bool,
    /// Whether libguestfs is installed on the nodes.
    pub files: bool,
}

/// How often the backups are tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TestSchedule {
    /// Every 7 days.
    Weekly,
    /// Every 30 days.
    Monthly,
    /// Only on request.
    Never,
}

impl TestSchedule {
    /// The days between two tests.
    pub fn days(self) -> Option<i64> {
        match self {
            Self::Weekly => Some(7),
            Self::Monthly => Some(30),
            Self::Never => None,
        }
    }
}

/// How often each VM is backed up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Schedule {
    Hourly,
    Daily,
    /// On Sundays.
    Weekly,
    /// Only by `hapair backup run`.
    Never,
}

impl Schedule {
    /// The age in hours at which a VM's latest backup is overdue. It leaves time for a long run, and for further attempts.
    pub fn overdue_hours(self) -> Option<i64> {
        match self {
            Self::Hourly => Some(3),
            Self::Daily => Some(36),
            Self::Weekly => Some(8 * 24),
            Self::Never => None,
        }
    }
}

impl Reader<'_> {
    /// Reads `backup`. Returns `None` if the section is absent or invalid.
    pub(crate) fn backup(&mut self, file: &Section<'_>) -> Option<Backup> {
        file.entry("backup")?;
        let section = self.section(file, "backup");
        if self.legacy {
            self.problem(file.place("backup"), "backup", "backups need systemd, which ubuntu-7.10 lacks; delete them");
        }
        let destination = self.destination(&section, None);
        let copy = section.has("copy").then(|| self.copy_destination(&section, destination.as_ref())).flatten();
        let verify = self.one_of(&section, "verify", &form::TEST_SCHEDULE);
        let memory_mib = self.take(&section, "memory", size::job_memory);
        let files = self.take(&section, "files", value::flag);
        let schedule = self.one_of(&section, "schedule", &form::SCHEDULE);
        let at = self.take(&section, "at", repository::time_of_day);
        let freeze = self.take(&section, "freeze", value::flag);
        let kept = self.section(&section, "keep");
        let keep = Backup::KEEP.map(|key| self.take(&kept, key, repository::count).unwrap_or(1));
        if keep == [0; 4] {
            self.problem(
                section.place("keep"),
                "backup.keep",
                "would keep no backup at all; set one of them to 1 or more",
            );
        }
        Some(Backup {
            destination: destination?,
            copy,
            schedule: schedule?,
            at: at?,
            keep,
            freeze: freeze?,
            verify: verify?,
            memory_mib: memory_mib?,
            memory_grows: !section.has("memory"),
            files: files?,
        })
    }
}

impl Backup {
    /// The keys of `keep`, named like restic's `--keep-*` options.
    pub const KEEP: [&str; 4] = ["last", "daily", "weekly", "monthly"];

    /// The start time, formatted as `02:00`.
    pub fn time_of_day(&self) -> String {
        format!("{:02}:{:02}", self.at.0, self.at.1)
    }

    /// How often this VM is backed up.
    pub fn schedule_of(&self, vm: &Vm) -> Schedule {
        vm.backup.unwrap_or(self.schedule)
    }

    pub(crate) fn write(&self, file: &mut File) -> Result<()> {
        self.destination.write(file, "backup")?;
        self.copy.as_ref().map_or(Ok(()), |copy| copy.write(file, "backup.copy"))?;
        file.set("backup.verify", (self.verify != TestSchedule::Monthly).then_some(self.verify))?;
        file.set("backup.memory", (!self.memory_grows).then(|| written::size(self.memory_mib << 20)))?;
        file.set("backup.files", self.files.then_some(true))?;
        file.set("backup.schedule", self.schedule)?;
        file.set("backup.at", self.time_of_day())?;
        file.set("backup.freeze", self.freeze)?;
        let mut kept = Self::KEEP.into_iter().zip(self.keep);
        kept.try_for_each(|(key, count)| file.set(&format!("backup.keep.{key}"), count))
    }

    /// Each secret, with a description.
    pub(crate) fn secrets(&mut self) -> Vec<(String, &mut Secret)> {
        let mut all = self.destination.secrets("the backups' repository");
        all.extend(self.copy.iter_mut().flat_map(|copy| copy.secrets("the backups' copy")));
        all
    }
}

impl Vm {
    /// The VM's settings as a restore needs them: without the disks' original images, and without the disk sizes, which
    /// are only reliable on the disks themselves.
    #[must_use]
    pub fn for_restore(&self) -> Self {
        let mut vm = self.clone();
        vm.provisioning = Provisioning { iso: Vec::new(), ..vm.provisioning };
        vm.devices.cd = None;
        if let VmSource::Made { uefi_variables, disks, .. } = &mut vm.source {
            *uefi_variables = None;
            for disk in disks {
                // The demo guest's kernel is not on its disk.
                disk.image = if disk.image == Image::Demo { Image::Demo } else { Image::Blank };
                // A backup has the size of each disk that it contains.
                if !disk.skips_backup {
                    disk.bytes = 0;
                }
            }
        }
        vm
    }

    /// The VM's file next to the answers file, if any: its definition or its cloud-init user data.
    pub fn own_file(&self) -> Option<&TextFile> {
        self.definition().or_else(|| self.provisioning.cloud_init.as_ref()?.user_data.as_ref())
    }
}
