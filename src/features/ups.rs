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

use super::{Feature, Report, Section};
use crate::answers::Answers;
use crate::command::status::prometheus::Gauges;
use crate::diagnosis::preflight::Finding;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::problem::Problem;
use crate::node::named::Reads;
use crate::node::{At, Pair};
use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;

static SECTION: Section = Section {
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
};

pub(super) struct Hooks;

impl Feature for Hooks {
    fn section(&self) -> Option<&'static Section> {
        Some(&SECTION)
    }

    fn question(&self, known: &QuestionContext<'_>) -> Option<Question> {
        wizard::question(known)
    }

    fn warnings(&self, answers: &Answers, pair: &Pair) -> Vec<Finding> {
        check::warnings(answers, pair)
    }

    fn status_reads(&self, answers: &Answers, at: At) -> Reads {
        status::UpsStatus::reads(answers, at)
    }

    fn add_problems(&self, seen: CheckContext<'_>, found: &mut Vec<Problem>) {
        status::add_problems(seen, found);
    }

    fn report(&self, seen: CheckContext<'_>, report: &mut Report) {
        status::report(seen, report);
    }

    fn add_metrics(&self, seen: CheckContext<'_>, gauges: &mut Gauges<'_>) {
        status::add_metrics(seen, gauges);
    }

    fn logged_state(&self) -> Option<(&'static str, &'static str)> {
        Some(("ups", "the UPS"))
    }
}
