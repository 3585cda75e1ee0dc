//! Proves a changed fencing configuration while VMs run. The install's own proof would stop at the first node that runs
//! a VM.

use anyhow::Result;
use serde_json::json;

use super::node::{self, NodeOperation};
use super::operation::sequence::{self, Turns};
use super::operation::{Operation, Options};
use crate::diagnosis::status::{ClusterStatus, proof};
use crate::node::At;
use crate::plan::operation::run_id;
use crate::run::setup::Setup;

const WORK: &str = "prove";

/// Whether a proof was interrupted. In that case the preceding install is complete, and repeating it would be refused
/// because a node is in standby.
pub(crate) fn is_begun(setup: &Setup, status: &ClusterStatus) -> bool {
    sequence::marked(setup, status, WORK).is_some()
}

/// Drains and fences each node that lacks a proof. Returns the exit code.
pub(crate) fn both_nodes(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let (answers, names) = (&setup.answers, setup.answers.names());
    let status = ClusterStatus::query(answers, &setup.connect(false)?);
    let is_proved =
        |at: At| status.fencing.proved.iter().any(|it| it.node == names[at] && it.state == proof::State::Proved);
    Turns::new(setup, &status, WORK, At::BOTH.map(|at| !is_proved(at)), [false; 2]).run(options, &|turn| {
        let (invocation, ignored) = node::prepare(setup, turn.status, turn.at, NodeOperation::Reboot, "node-prove")?;
        let variables =
            json!({"nodes": names, "run": run_id(), "method": answers.fencing.method.name(), "proof": "none"});
        Ok(Operation { preview: ignored, ..Operation::load(setup, &invocation.with(variables))? })
    })
}
