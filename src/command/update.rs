//! `hapair update`: upgrades the packages of one node after the other. The download and each node's turn are runs of their own, so that
//! each begins with a look at the pair.

mod pending;
pub mod release;

use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::json;

use self::pending::Pending;
use super::node::{self, LIVE_MIGRATION, MEMORY_SHORT, NodeOperation};
use super::operation::{Operation, Options, Runner};
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::exit;
use crate::judge::status::{ClusterStatus, proof};
use crate::node::At;
use crate::plan::Plan;
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::{Failure, refused};
use crate::run::session::Needs;
use crate::run::setup::Setup;

const HEALTH: &str = "health";
/// The preconditions that `--ignore` can waive.
pub const CHECKS: &[&str] = &[HEALTH, LIVE_MIGRATION, MEMORY_SHORT];

/// Troubles that a pair may live with, or that the drain judges itself.
const TOLERATED: &[&str] =
    &["vm-stopped", "fencing-not-proved", "pool-filling", "backup-overdue", "backup-not-pruned", MEMORY_SHORT];
/// How long the pair gets to become healthy after the first node's turn.
const SETTLE: Duration = Duration::from_secs(180);
const NEEDS: Needs = Needs::Both("an update needs both nodes");

/// Runs it, and returns the exit code.
///
/// # Errors
/// A state in which it is not safe (4), a node that does not answer (5), a held lock (7).
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let names = setup.answers.names();
    refuse_local(setup)?;
    let runner = Runner::begin(setup, "update", options)?;
    let session = runner.live(&Setup::connect_even_one, NEEDS)?;
    let [first, second] = At::both(|at| Pending::read(&session.pair, at, &[]));
    let pending = [first?, second?];
    release::refuse_unfinished(&session.pair, &pending)?;
    let status = ClusterStatus::look(&setup.answers, &session.pair);
    let mut turns: Vec<At> = At::BOTH.into_iter().filter(|at| !pending[*at].is_empty()).collect();
    // The node with fewer VMs first: that takes the fewest moves.
    turns.sort_by_key(|at| (pending[*at].begun.is_none(), status.losses[*at].taken_over.len()));
    let Some(&at) = turns.first() else {
        return runner.execute(&session, Operation::new(Plan { steps: Vec::new(), hash: run_id() }, None));
    };
    let first_turn = turn(setup, &status, at, &pending[at])?;
    let mut download = Operation::load(setup, &Invocation::new("update", json!({"run": run_id()})))?;
    let mut preview: String = At::BOTH.into_iter().map(|at| pending[at].describe(names[at])).collect();
    if options.dry_run {
        download.plan.steps.extend(first_turn.plan.steps);
        preview
            .extend(turns.get(1).map(|at| format!("What is shown for the first node is repeated for {}.", names[*at])));
    } else if pending[at].begun.is_some() {
        // apt refuses to download while dpkg has work left, and the interrupted run has done that already.
        download.plan.steps.iter_mut().flat_map(|step| &mut step.actions).for_each(|it| it.instances[at] = None);
    }
    download.preview = Some(preview.trim_end().to_owned());
    let code = runner.execute(&session, download)?;
    if code != exit::DONE || options.dry_run {
        return Ok(code);
    }
    drop((session, runner));
    for (number, at) in turns.into_iter().enumerate() {
        match take_turn(setup, at, number > 0, options, &|status| turn(setup, status, at, &pending[at]))? {
            exit::DONE => {}
            code => return Ok(code),
        }
    }
    Ok(exit::DONE)
}

fn refuse_local(setup: &Setup) -> Result<(), Failure> {
    let Some(at) = setup.local() else { return Ok(()) };
    let what = "hapair itself runs on this node, and would not see it come back".to_owned();
    Err(refused(Some(setup.answers.names()[at]), what, "run the update from a third machine"))
}

/// Runs a node's turn. `is_patient`: the pair may still be settling after the other node's.
fn take_turn<'a>(
    setup: &'a Setup,
    at: At,
    is_patient: bool,
    options: &'a Options<'a>,
    prepare: &dyn Fn(&ClusterStatus) -> Result<Operation<'a>>,
) -> Result<u8> {
    let name = setup.answers.names()[at];
    let runner = Runner::begin(setup, &format!("update {name}"), options)?;
    let session = runner.live(&Setup::connect_even_one, NEEDS)?;
    let began = Instant::now();
    loop {
        match prepare(&ClusterStatus::look(&setup.answers, &session.pair)) {
            Err(_) if options.cancel.requested() => return Ok(exit::INTERRUPTED),
            Err(_) if is_patient && began.elapsed() < SETTLE => std::thread::sleep(Duration::from_secs(10)),
            Err(error) => return Err(error.context(format!("{name} was left alone"))),
            Ok(operation) => return runner.execute(&session, operation),
        }
    }
}

/// Before a node's turn begins. One that was interrupted has left troubles of its own.
fn require_health(setup: &Setup, status: &ClusterStatus, at: At) -> Result<(), Failure> {
    let name = setup.answers.names()[at];
    // The turn would end a standby that somebody has set for a reason.
    if status.view.as_ref().and_then(|view| view.node(name)).is_some_and(|node| node.standby) {
        return Err(refused(None, format!("{name} is in standby"), &format!("hapair node resume {name}")));
    }
    let troubles: Vec<&str> =
        status.causes().filter(|it| !TOLERATED.contains(&it.name)).map(|it| it.what.as_str()).collect();
    if !troubles.is_empty() && !setup.ignores(HEALTH) {
        let what = format!("the pair is not healthy: {}", troubles.join("; "));
        return Err(refused(None, what, "`hapair status` says what to do; --ignore health updates all the same"));
    }
    Ok(())
}

/// Checks the preconditions of a node's turn.
fn turn<'a>(setup: &'a Setup, status: &ClusterStatus, at: At, pending: &Pending) -> Result<Operation<'a>> {
    let answers = &setup.answers;
    if pending.begun.is_none() {
        require_health(setup, status, at)?;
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
    Ok(Operation { preview: ignored, ..Operation::load(setup, &invocation)? })
}

/// The kernel modules without which a node is of no use.
fn modules(answers: &Answers) -> Vec<&'static str> {
    let storage = if answers.storage.layout == Layout::Ocfs2 { "ocfs2" } else { "dm_thin_pool" };
    let hypervisor = match answers.hypervisor.kind {
        HypervisorKind::Xen => Some("xen_blkback"),
        HypervisorKind::Kvm if !answers.hypervisor.tcg() => Some("kvm"),
        _ => None,
    };
    ["drbd", storage].into_iter().chain(hypervisor).collect()
}
