//! Proves a changed fencing while the VMs run: the install would stop at the first node that has one.

use anyhow::Result;
use serde_json::json;

use super::node::{self, NodeOperation};
use super::operation::{Operation, Options, Runner};
use crate::exit;
use crate::judge::status::{ClusterStatus, proof};
use crate::node::At;
use crate::plan::operation::run_id;
use crate::run::session::Needs;
use crate::run::setup::Setup;

/// Drains and fences each node that lacks a proof, the one with fewer VMs first. Returns the exit code.
pub(super) fn both_nodes(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let (answers, names) = (&setup.answers, setup.answers.names());
    for _ in At::BOTH {
        let runner = Runner::begin(setup, "prove fencing", options)?;
        let session =
            runner.live(&Setup::connect_even_one, Needs::Both("the proof of the fencing needs both nodes"))?;
        let status = ClusterStatus::look(answers, &session.pair);
        // An interrupted run leaves its node in standby.
        let in_standby =
            |at: At| status.view.as_ref().and_then(|view| view.node(names[at])).is_some_and(|node| node.standby);
        let is_proved =
            |at: At| status.fencing.proved.iter().any(|it| it.node == names[at] && it.state == proof::State::Proved);
        let open = At::BOTH.into_iter().filter(|at| in_standby(*at) || !is_proved(*at));
        let Some(at) = open.min_by_key(|at| (!in_standby(*at), status.losses[*at].taken_over.len())) else { break };
        let (invocation, ignored) = node::prepare(setup, &status, at, NodeOperation::Reboot, "node-prove")?;
        let variables =
            json!({"nodes": names, "run": run_id(), "method": answers.fencing.method.name(), "proof": "none"});
        match runner
            .execute(&session, Operation { preview: ignored, ..Operation::load(setup, &invocation.with(variables))? })?
        {
            exit::DONE => {}
            code => return Ok(code),
        }
    }
    Ok(exit::DONE)
}
