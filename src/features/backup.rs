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
mod status;
pub mod variables;
mod wizard;

use super::{Feature, Section};
use crate::answers::Answers;
use crate::diagnosis::preflight::Finding;

pub(super) static HOOKS: Feature = Feature {
    section: Some(Section {
        key: "backup",
        fields: fields::FIELDS,
        listed_before: "web",
        is_set: |answers| answers.backup.is_some(),
        variables: |answers, _| variables::variables(answers),
        conditions: &[("backup_files", |answers| answers.backup.as_ref().is_some_and(|backup| backup.files))],
        step: "backups",
        marker: protocol::PROGRAM,
        follows_vms: false,
        changes_alone: true,
        needs_peer: false,
    }),
    question: wizard::question,
    memory_warning,
    add_vm_variables: |answers, vm, id, all| all["backup"] = variables::of_vm(answers, vm, id, all),
    report: status::report,
    add_metrics: status::add_metrics,
    pauses: status::pauses,
    ..Feature::NONE
};

fn memory_warning(answers: &Answers, node: &str, left_mib: u64) -> Option<Finding> {
    let needed = Some(answers.backup.as_ref()?.memory_mib).filter(|needed| left_mib < *needed)?;
    let what = format!("about {left_mib} MiB are left for a backup beside all VMs, and it may take {needed} MiB");
    let next = "give the node more memory (under Xen: hypervisor.dom0_memory); otherwise backups of large disks fail, but no guest does";
    Some(Finding::warning("memory", Some(node), what, next))
}
