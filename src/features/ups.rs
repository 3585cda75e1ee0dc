//! The UPS: each node reads its UPS through NUT, and drains itself or shuts the VMs down before the battery is empty.

pub mod answers;
pub mod check;
pub mod cli;
pub mod command;
mod fields;
mod nut;
pub mod reading;
pub mod settings;
pub mod status;
mod variables;
mod wizard;

use super::{Feature, Section};

pub(super) static HOOKS: Feature = Feature {
    section: Some(Section {
        key: "ups",
        fields: fields::FIELDS,
        listed_before: "web",
        is_set: |answers| !answers.ups.is_empty(),
        variables: variables::variables,
        conditions: &[("ups_driver", variables::has_driver), ("ups_serial", variables::has_serial_port)],
        step: "ups",
        marker: settings::SETTINGS,
        follows_vms: true,
        changes_alone: true,
        needs_peer: true,
    }),
    question: wizard::question,
    warnings: check::warnings,
    status_reads: status::UpsStatus::reads,
    add_problems: status::add_problems,
    report: status::report,
    add_metrics: status::add_metrics,
    logged_state: Some(("ups", "the UPS")),
    ..Feature::NONE
};
