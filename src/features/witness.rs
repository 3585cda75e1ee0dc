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

use super::{Feature, Section};

pub(super) static HOOKS: Feature = Feature {
    section: Some(Section {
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
    }),
    question: wizard::question,
    node_check: Some((status::CHECK, status::check_node_operation)),
    revoke_keys: former_keys::revoke,
    quick_status_reads: status::reads,
    add_problems: |seen, found| found.extend(status::problems(seen)),
    report: status::report,
    add_metrics: status::add_metrics,
    ..Feature::NONE
};
