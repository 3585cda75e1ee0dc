//! The section `backup`: where the VMs are saved, when, and for how long.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::read::{Reader, Section};
use super::load::repository::{self, Repository};
use super::load::{form, net, value};
use super::written::File;
use super::{Disk, Image, Provisioning, Secret, TextFile, Vm, VmSource};

/// The backups of all VMs.
#[derive(Debug, Clone, Serialize)]
pub struct Backup {
    /// Where restic keeps them.
    pub repository: Repository,
    /// What they are encrypted with.
    pub password: Secret,
    /// Fingerprint of the SFTP server's host key; `None`: the nodes know it already.
    pub host_key: Option<String>,
    /// Access key and secret key for S3.
    pub s3_keys: Option<(Secret, Secret)>,
    /// How often.
    pub schedule: Schedule,
    /// Hour and minute, by the nodes' clock.
    pub at: (u16, u16),
    /// How many are kept, for each word of [`Backup::KEEP`].
    pub keep: [u16; 4],
    /// Whether a guest agent freezes the guest's file systems.
    pub freeze: bool,
}

/// How often each VM is backed up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Schedule {
    /// Every hour.
    Hourly,
    /// Every day.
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
    /// `None` if there is no such section, or it has a problem.
    pub(super) fn backup(&mut self, file: &Section<'_>) -> Option<Backup> {
        file.entry("backup")?;
        let section = self.section(file, "backup");
        if self.legacy {
            self.problem(file.place("backup"), "backup", "backups need systemd, which ubuntu-7.10 lacks; delete them");
        }
        let repository = self.needed(&section, "repository", repository::parse).map(|got| got.value);
        let mut secret = |key: &str| {
            let entry = self.required(&section, key)?;
            self.secret(entry, &section.path_of(key))
        };
        let password = secret("password");
        let is_s3 = matches!(repository, Some(Repository::S3(_)));
        let s3_keys = is_s3.then(|| secret("access_key").zip(secret("secret_key"))).flatten();
        let is_sftp = matches!(repository, Some(Repository::Sftp { .. }));
        for (key, fits, kind) in
            [("access_key", is_s3, "s3"), ("secret_key", is_s3, "s3"), ("host_key", is_sftp, "sftp")]
        {
            if section.has(key) && repository.is_some() && !fits {
                let message = format!("has no effect unless the repository begins with {kind}:; delete this line");
                self.problem(section.place(key), section.path_of(key), message);
            }
        }
        let host_key = self.take(&section, "host_key", net::host_key);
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
        let (repository, password) = (repository?, password?);
        Some(Backup { repository, password, host_key, s3_keys, schedule: schedule?, at: at?, keep, freeze: freeze? })
    }
}

impl Backup {
    /// The keys of `keep`, which restic's options have too.
    pub const KEEP: [&str; 4] = ["last", "daily", "weekly", "monthly"];

    /// `02:00`.
    pub fn time_of_day(&self) -> String {
        format!("{:02}:{:02}", self.at.0, self.at.1)
    }

    pub(super) fn write(&self, file: &mut File) -> Result<()> {
        file.set("backup.repository", self.repository.text())?;
        file.set("backup.password", self.password.reveal())?;
        file.optional("backup.host_key", self.host_key.as_deref())?;
        if let Some((access, secret)) = &self.s3_keys {
            file.set("backup.access_key", access.reveal())?;
            file.set("backup.secret_key", secret.reveal())?;
        }
        file.keyword("backup.schedule", self.schedule)?;
        file.set("backup.at", &self.time_of_day())?;
        file.set("backup.freeze", &self.freeze.to_string())?;
        let mut kept = Self::KEEP.into_iter().zip(self.keep);
        kept.try_for_each(|(key, count)| file.set(&format!("backup.keep.{key}"), &count.to_string()))
    }

    /// Each secret, with a description.
    pub(super) fn secrets(&mut self) -> Vec<(String, &mut Secret)> {
        let keys =
            self.s3_keys.iter_mut().flat_map(|(access, secret)| [("S3 access key", access), ("S3 secret key", secret)]);
        let all = [("password", &mut self.password)].into_iter().chain(keys);
        all.map(|(what, secret)| (format!("the {what} of the backups' repository"), secret)).collect()
    }
}

impl Vm {
    /// What a restore needs of it: without what its disks were once filled from, and without their sizes, which only the disks know.
    #[must_use]
    pub fn for_restore(&self) -> Self {
        let mut vm = self.clone();
        vm.provisioning = Provisioning { iso: Vec::new(), ..vm.provisioning };
        if let VmSource::Made { uefi_variables, disks, .. } = &mut vm.source {
            *uefi_variables = None;
            for disk in disks {
                // The demo guest's kernel is not on its disk.
                *disk = Disk { bytes: 0, image: if disk.image == Image::Demo { Image::Demo } else { Image::Blank } };
            }
        }
        vm
    }

    /// The file beside the answers that it has, if any: its definition, or its user data.
    pub fn own_file(&self) -> Option<&TextFile> {
        self.definition().or_else(|| self.provisioning.cloud_init.as_ref()?.user_data.as_ref())
    }
}
