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

use serde_json::Value;

use super::{Feature, Report, Section};
use crate::answers::{Answers, Vm};
use crate::command::status::prometheus::Gauges;
use crate::diagnosis::preflight::Finding;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::node::NodeStatus;
use crate::pair::vm_id::VmId;
use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;

static SECTION: Section = Section {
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
};

pub(super) struct Hooks;

impl Feature for Hooks {
    fn section(&self) -> Option<&'static Section> {
        Some(&SECTION)
    }

    fn question(&self, known: &QuestionContext<'_>) -> Option<Question> {
        wizard::question(known)
    }

    fn memory_warning(&self, answers: &Answers, node: &str, left_mib: u64) -> Option<Finding> {
        let needed = Some(answers.backup.as_ref()?.memory_mib).filter(|needed| left_mib < *needed)?;
        let what = format!("about {left_mib} MiB are left for a backup beside all VMs, and it may take {needed} MiB");
        let next = "give the node more memory (under Xen: hypervisor.dom0_memory); otherwise backups of large disks fail, but no guest does";
        Some(Finding::warning("memory", Some(node), what, next))
    }

    fn add_vm_variables(&self, answers: &Answers, vm: &Vm, id: &VmId, variables: &mut Value) {
        variables["backup"] = variables::of_vm(answers, vm, id, variables);
    }

    fn report(&self, seen: CheckContext<'_>, report: &mut Report) {
        status::report(seen, report);
    }

    fn add_metrics(&self, seen: CheckContext<'_>, gauges: &mut Gauges<'_>) {
        status::add_metrics(seen, gauges);
    }

    /// A backup pauses a guest for its snapshots, which lasts a minute at most.
    fn pauses(&self, node: &NodeStatus, vm: &str) -> bool {
        let since = node.notes.get(&format!("backup-paused-{vm}")).and_then(|time| node.seconds_since(time));
        since.is_some_and(|seconds| (0..75).contains(&seconds))
    }
}
