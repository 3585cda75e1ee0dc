//! `hapair update`: upgrades the packages of one node after the other. The download and each node's turn are separate
//! runs, so that each starts with a fresh status query.

mod pending;
pub mod release;

use anyhow::Result;
use serde_json::json;

use self::pending::Pending;
use super::node::{self, LIVE_MIGRATION, MEMORY_SHORT, NodeOperation};
use super::operation::sequence::{Sequence, Turn, Turns};
use super::operation::{Operation, Options, Runner};
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::diagnosis::status::problem::Property;
use crate::diagnosis::status::{ClusterStatus, proof};
use crate::exit;
use crate::node::At;
use crate::plan::Plan;
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::{Failure, refused};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

const HEALTH: &str = "health";
/// The preconditions that `--ignore` can waive.
pub const CHECKS: &[&str] = &[HEALTH, LIVE_MIGRATION, MEMORY_SHORT];

const NEEDS: RequiredNodes = RequiredNodes::Both("an update needs both nodes");

/// Updates both nodes, and returns the exit code.
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let again = ["update", "--confirm", &setup.answers.cluster];
    Sequence::run(setup, "update", &again, options, |options| stages(setup, options))
}

fn stages(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let names = setup.answers.names();
    let runner = Runner::begin(setup, "update", options)?;
    let session = runner.live(&Setup::connect_available, NEEDS)?;
    let [first, second] = At::both(|at| Pending::read(&session.pair, at, &[]));
    let pending = [first?, second?];
    release::refuse_unfinished(&session.pair, &pending)?;
    let status = ClusterStatus::query(&setup.answers, &session.pair);
    let (open, begun) = (At::BOTH.map(|at| !pending[at].is_empty()), At::BOTH.map(|at| pending[at].begun.is_some()));
    let turns = Turns::new(setup, &status, "update", open, begun);
    let Some(&at) = turns.nodes.first() else {
        return runner.execute(&session, Operation::new(Plan { steps: Vec::new(), hash: run_id() }, None));
    };
    turns.require_hand_over()?;
    let prepare = |turn: &Turn<'_>| prepare(setup, turn, &pending[turn.at]);
    let first_turn = turns.plan(at, &status, &prepare)?;
    let mut download = Operation::load(setup, &Invocation::new("update", json!({"run": run_id()})))?;
    let mut preview: String = At::BOTH.into_iter().map(|at| pending[at].describe(names[at])).collect();
    if options.dry_run {
        download.plan.steps.extend(first_turn.plan.steps);
        preview.extend(
            turns.nodes.get(1).map(|at| format!("What is shown for the first node is repeated for {}.", names[*at])),
        );
    } else if pending[at].begun.is_some() {
        // apt refuses to download while dpkg has work left, and the interrupted run has already downloaded the
        // packages.
        download.plan.steps.iter_mut().flat_map(|step| &mut step.actions).for_each(|it| it.instances[at] = None);
    }
    download.preview = Some(preview.trim_end().to_owned());
    let code = runner.execute(&session, download)?;
    if code != exit::DONE || options.dry_run {
        return Ok(code);
    }
    drop((session, runner));
    turns.run(options, &prepare)
}

/// Checks the pair's health before a node's turn starts.
fn require_health(setup: &Setup, status: &ClusterStatus) -> Result<(), Failure> {
    let problems: Vec<&str> =
        status.causes().filter(|it| !it.kind.has(Property::AllowsUpdate)).map(|it| it.what.as_str()).collect();
    if !problems.is_empty() && !setup.ignores(HEALTH) {
        let what = format!("the pair is not healthy: {}", problems.join("; "));
        return Err(refused(None, what, "`hapair status` says what to do; --ignore health updates all the same"));
    }
    Ok(())
}

/// Checks the preconditions of a node's turn.
fn prepare<'a>(setup: &'a Setup, turn: &Turn<'_>, pending: &Pending) -> Result<Operation<'a>> {
    let (answers, Turn { at, status, .. }) = (&setup.answers, *turn);
    if !turn.is_resumed {
        require_health(setup, status)?;
    }
    let (invocation, ignored) = node::prepare(setup, status, at, NodeOperation::Reboot, "update-node")?;
    let proved = status.fencing.proved.iter().find(|it| it.node == answers.nodes[at].name);
    let proof = proved.filter(|it| it.state == proof::State::Proved).and_then(|it| it.last.as_ref());
    let invocation = invocation.with(json!({
        "nodes": answers.names(),
        "run": run_id(),
        "modules": modules(answers),
        "method": answers.fencing.method.name(),
        "proof": pending.begun.as_deref().or(proof.map(|proof| proof.new_boot.as_str())).unwrap_or("none"),
        "fence": proof.is_some(),
        "reboot": proof.is_none(),
    }));
    let mut operation = Operation { preview: ignored, ..Operation::load(setup, &invocation)? };
    // The interrupted turn has done everything except remove its mark. Repeating the turn would restart the node
    // needlessly.
    if pending.is_empty() {
        operation.plan.steps.iter_mut().for_each(|step| step.actions.clear());
    }
    Ok(operation)
}

/// Returns the kernel modules that a node can't work without.
fn modules(answers: &Answers) -> Vec<&'static str> {
    let storage = if answers.storage.layout == Layout::Ocfs2 { "ocfs2" } else { "dm_thin_pool" };
    let hypervisor = match answers.hypervisor.kind {
        HypervisorKind::Xen => Some("xen_blkback"),
        HypervisorKind::Kvm if !answers.hypervisor.tcg() => Some("kvm"),
        _ => None,
    };
    ["drbd", storage].into_iter().chain(hypervisor).collect()
}
