//! Alerts: a timer on each node reports changes of the pair's health by mail or webhook.

pub mod answers;
pub mod cli;
pub mod command;
mod fields;
mod variables;
mod wizard;

use super::{Feature, Report, Section};
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::notice::Notice;
use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;

static SECTION: Section = Section {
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
};

pub(super) struct Hooks;

impl Feature for Hooks {
    fn section(&self) -> Option<&'static Section> {
        Some(&SECTION)
    }

    fn question(&self, known: &QuestionContext<'_>) -> Option<Question> {
        wizard::question(known)
    }

    fn report(&self, seen: CheckContext<'_>, report: &mut Report) {
        if seen.answers.alerts.is_none() {
            let what = "no alerts are set up, so nobody is told when a disk or a node fails".to_owned();
            let next = "add `alerts` to the answers, then run `hapair install`";
            report.notices.push(Notice { name: "no-alerts", node: None, what, next });
        }
    }
}
