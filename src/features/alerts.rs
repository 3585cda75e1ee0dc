//! Alerts: a timer on each node reports changes of the pair's health by mail or webhook.

pub mod answers;
pub mod cli;
pub mod command;
mod fields;
mod variables;

use super::{Feature, Section};

static SECTION: Section = Section {
    key: "alerts",
    fields: fields::FIELDS,
    is_set: |answers| answers.alerts.is_some(),
    variables: variables::variables,
    conditions: &[],
    step: "alerts",
    marker: "/etc/systemd/system/hapair-alerts.timer",
    follows_vms: false,
    changes_alone: true,
    needs_peer: false,
};

pub(super) struct Hooks;

impl Feature for Hooks {
    fn section(&self) -> Option<&'static Section> {
        Some(&SECTION)
    }
}
