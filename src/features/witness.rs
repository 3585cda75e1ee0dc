//! The witness: a third machine whose vote decides which node may go on.

pub mod action;
pub mod answers;
pub mod cli;
pub mod command;
mod fields;
mod former_keys;
pub mod status;
pub mod transport;
pub(crate) mod votes;
pub(crate) mod without_witness;
mod wizard;

use anyhow::Result;

use super::{Feature, NodeCheck, Report, Section};
use crate::answers::Answers;
use crate::command::former_keys::FormerKeys;
use crate::command::status::prometheus::Gauges;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::problem::Problem;
use crate::node::named::Reads;
use crate::node::{At, Cmd, Pair};
use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;

static SECTION: Section = Section {
    key: "witness",
    fields: fields::FIELDS,
    listed_before: "timing",
    is_set: |answers| answers.witness.is_some(),
    variables: |answers, _| answers.witness.as_ref().map_or("", |witness| &witness.address).into(),
    conditions: &[],
    step: "witness",
    marker: "/etc/systemd/system/pacemaker.service.d/60-hapair-witness.conf",
    follows_vms: false,
    changes_alone: false,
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

    fn node_check(&self) -> Option<NodeCheck> {
        Some((status::CHECK, status::check_node_operation))
    }

    fn revoke_keys(&self, answers: &Answers, pair: &Pair, keys: &FormerKeys<'_>) -> Result<()> {
        answers.witness.as_ref().map_or(Ok(()), |_| former_keys::revoke(pair.at(At::First), keys))
    }

    fn quick_status_reads(&self, answers: &Answers) -> Reads {
        answers.witness.iter().map(|_| ("witness", Cmd::read(status::Connection::QUERY))).collect()
    }

    fn add_problems(&self, seen: CheckContext<'_>, found: &mut Vec<Problem>) {
        found.extend(status::problems(seen));
    }

    fn report(&self, seen: CheckContext<'_>, report: &mut Report) {
        status::report(seen, report);
    }

    fn add_metrics(&self, seen: CheckContext<'_>, gauges: &mut Gauges<'_>) {
        status::add_metrics(seen, gauges);
    }
}
