//! Backups of the VMs with restic. `command` runs wherever the user types, `node` runs the jobs on a node, and `protocol`, `catalog`,
//! `config` and `manifest` are the formats that both sides share.

pub mod action;
pub mod answers;
pub mod catalog;
pub mod cli;
pub mod command;
pub mod config;
pub mod destination;
mod fields;
pub mod job_results;
pub mod manifest;
pub mod node;
pub mod protocol;
pub mod repository;
pub mod status;
pub mod variables;

use super::{Feature, Section};
use crate::answers::Answers;
use crate::command::status::prometheus::Gauges;
use crate::diagnosis::status::ClusterStatus;

static SECTION: Section = Section {
    key: "backup",
    fields: fields::FIELDS,
    is_set: |answers| answers.backup.is_some(),
    variables: |answers, _| variables::variables(answers),
    conditions: &[("backup_files", |answers| answers.backup.as_ref().is_some_and(|backup| backup.files))],
    step: "backups",
    marker: protocol::PROGRAM,
    follows_vms: false,
    changes_alone: true,
    needs_peer: false,
};

pub(super) struct Hooks;

impl Feature for Hooks {
    fn section(&self) -> Option<&'static Section> {
        Some(&SECTION)
    }

    fn add_metrics(&self, _answers: &Answers, status: &ClusterStatus, gauges: &mut Gauges<'_>) {
        gauges.help.extend([
            ("backup_timestamp_seconds", "When the latest backup of the VM was taken."),
            ("backup_boot_timestamp_seconds", "When a backup of the VM has last booted, as a test."),
            ("backup_copy_timestamp_seconds", "The second repository has every backup from before this time."),
        ]);
        for (vm, time) in status.backups.iter().filter_map(|backup| Some((&backup.vm, backup.last?))) {
            gauges.set("backup_timestamp_seconds", &[("vm", vm)], time.as_second());
        }
        for (vm, time) in status.backups.iter().filter_map(|backup| Some((&backup.vm, backup.booted?))) {
            gauges.set("backup_boot_timestamp_seconds", &[("vm", vm)], time.as_second());
        }
        if let Some(time) = status.backup_copy.as_ref().and_then(|copy| copy.complete) {
            gauges.set("backup_copy_timestamp_seconds", &[], time.as_second());
        }
    }
}
