//! Alerts: a timer on each node reports changes of the pair's health by mail or webhook.

pub mod answers;
pub mod cli;
pub mod command;
mod fields;
mod variables;
mod wizard;

use super::{Feature, Section};
use crate::diagnosis::status::notice::Notice;

pub(super) static HOOKS: Feature = Feature {
    section: Some(Section {
        key: "alerts",
        fields: fields::FIELDS,
        listed_before: "web",
        is_set: |answers| answers.alerts.is_some(),
        variables: variables::variables,
        conditions: &[],
        step: "alerts",
        marker: "/etc/systemd/system/hapair-alerts.timer",
        follows_vms: false,
        changes_alone: true,
        needs_peer: false,
    }),
    question: wizard::question,
    report: |seen, report| {
        if seen.answers.alerts.is_none() {
            let what = "no alerts are set up, so nobody is told when a disk or a node fails".to_owned();
            let next = "add `alerts` to the answers, then run `hapair install`";
            report.notices.push(Notice { name: "no-alerts", node: None, what, next });
        }
    },
    ..Feature::NONE
};
