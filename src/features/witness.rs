//! The witness: a third machine whose vote decides which node may go on.

pub mod action;
pub mod answers;
pub mod cli;
pub mod command;
pub mod status;
pub mod transport;

use super::{Feature, Section};
use crate::answers::Answers;
use crate::command::status::prometheus::Gauges;
use crate::diagnosis::status::problem::Problem;
use crate::diagnosis::status::{CheckContext, ClusterStatus};

static SECTION: Section = Section {
    key: "witness",
    fields: &[],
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

    fn add_problems(&self, seen: CheckContext<'_>, found: &mut Vec<Problem>) {
        found.extend(status::problems(seen));
    }

    fn add_metrics(&self, answers: &Answers, status: &ClusterStatus, gauges: &mut Gauges<'_>) {
        gauges.help.extend([("witness_up", "Whether the node is connected to the witness.")]);
        let connections = status.witness.iter().flat_map(|witness| witness.nodes);
        for (name, connection) in answers.names().into_iter().zip(connections) {
            if let Some(connection) = connection {
                gauges.flag("witness_up", &[("node", name)], connection == status::Connection::Connected);
            }
        }
    }
}
