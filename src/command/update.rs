//! `hapair update`: upgrades the packages of one node after the other. The download and each node's turn are runs of their own, so that
//! each begins with a look at the pair.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::json;

use super::node::{self, LIVE_MIGRATION, MEMORY_SHORT, NodeOperation};
use super::operation::{Operation, Options, Runner};
use super::steps::columns;
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::exit;
use crate::judge::status::{ClusterStatus, proof};
use crate::node::{At, Cmd, Pair};
use crate::plan::Plan;
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::{Failure, refused, unreachable};
use crate::run::session::Needs;
use crate::run::setup::Setup;

const HEALTH: &str = "health";
/// The preconditions that `--ignore` can waive.
pub const CHECKS: &[&str] = &[HEALTH, LIVE_MIGRATION, MEMORY_SHORT];

/// Troubles that a pair may live with, or that the drain judges itself.
const TOLERATED: &[&str] = &["vm-stopped", "fencing-not-proved", "pool-filling", "backup-overdue", "backup-not-pruned", MEMORY_SHORT];
/// How long the pair gets to become healthy after the first node's turn.
const SETTLE: Duration = Duration::from_secs(180);
const NEEDS: Needs = Needs::Both("an update needs both nodes");

/// What there is to do on a node.
#[derive(Debug, Default, PartialEq, Eq)]
struct Pending {
    /// Name, installed version and new version.
    packages: Vec<[String; 3]>,
    /// The note of an unfinished update: the boot id in the proof that it renews.
    begun: Option<String>,
    /// dpkg has work left.
    broken: bool,
}

impl Pending {
    fn read(pair: &Pair, at: At) -> Result<Self, Failure> {
        let node = pair.at(at);
        let read = Cmd::read_sh(include_str!("update.sh"), [""; 0]).timeout(Duration::from_secs(900));
        let output = node.exec(&read).map_err(|lost| unreachable(&node.name, &lost))?;
        if !output.ok() {
            let what = format!("apt can't tell what there is to upgrade: {}", output.errors().trim());
            return Err(refused(Some(&node.name), what, "make `apt-get update` and `apt-get check` succeed there"));
        }
        Ok(Self::parse(&output.text()))
    }

    /// apt prints `Inst NAME [OLD] (NEW ORIGIN [ARCH])`, without `[OLD]` for a new package.
    fn parse(text: &str) -> Self {
        let package = |line: &str| {
            let (name, rest) = line.strip_prefix("Inst ")?.split_once(' ')?;
            let (old, new) = rest.split_once('(')?;
            Some([name, old.trim().trim_matches(['[', ']']), new.split(' ').next()?].map(str::to_owned))
        };
        Self {
            packages: text.lines().filter_map(package).collect(),
            begun: text.lines().find_map(|line| line.strip_prefix("begun ")).map(str::to_owned),
            broken: text.lines().any(|line| line == "broken"),
        }
    }

    fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    fn describe(&self, name: &str) -> String {
        let state = match (&self.begun, self.packages.len()) {
            (Some(_), _) => "an interrupted update is continued".to_owned(),
            _ if self.is_empty() => "up to date".to_owned(),
            (None, 1) => "1 package".to_owned(),
            (None, count) => format!("{count} packages"),
        };
        let row = |[name, old, new]: &[String; 3]| {
            [format!("  {name}"), if old.is_empty() { "(new)".to_owned() } else { old.clone() }, format!("-> {new}")]
        };
        format!("{name}: {state}\n{}", columns(&self.packages.iter().map(row).collect::<Vec<_>>()))
    }
}

/// Runs it, and returns the exit code.
///
/// # Errors
/// A state in which it is not safe (4), a node that does not answer (5), a held lock (7).
pub fn run(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let names = setup.answers.names();
    if let Some(at) = setup.local() {
        let what = "hapair itself runs on this node, and would not see it come back".to_owned();
        return Err(refused(Some(names[at]), what, "run the update from a third machine").into());
    }
    let runner = Runner::begin(setup, "update", options)?;
    let session = runner.live(&Setup::connect_even_one, NEEDS)?;
    let [first, second] = At::both(|at| Pending::read(&session.pair, at));
    let pending = [first?, second?];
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
        let runner = Runner::begin(setup, &format!("update {}", names[at]), options)?;
        let session = runner.live(&Setup::connect_even_one, NEEDS)?;
        let began = Instant::now();
        let operation = loop {
            match turn(setup, &ClusterStatus::look(&setup.answers, &session.pair), at, &pending[at]) {
                Err(_) if options.cancel.requested() => return Ok(exit::INTERRUPTED),
                Err(_) if number > 0 && began.elapsed() < SETTLE => std::thread::sleep(Duration::from_secs(10)),
                Err(error) => return Err(error.context(format!("{} was left alone", names[at]))),
                Ok(operation) => break operation,
            }
        };
        match runner.execute(&session, operation)? {
            exit::DONE => {}
            code => return Ok(code),
        }
    }
    Ok(exit::DONE)
}

/// Checks the preconditions of a node's turn.
fn turn<'a>(setup: &'a Setup, status: &ClusterStatus, at: At, pending: &Pending) -> Result<Operation<'a>> {
    let answers = &setup.answers;
    let troubles: Vec<&str> =
        status.causes().filter(|it| !TOLERATED.contains(&it.name)).map(|it| it.what.as_str()).collect();
    // An interrupted turn has left troubles of its own.
    if !troubles.is_empty() && pending.begun.is_none() && !setup.ignores(HEALTH) {
        let what = format!("the pair is not healthy: {}", troubles.join("; "));
        return Err(refused(None, what, "`hapair status` says what to do; --ignore health updates all the same").into());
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upgraded_and_new_packages_are_listed() {
        let pending = Pending::parse(
            "Reading package lists...\nInst libc6 [2.36-9] (2.36-9+deb12u4 Debian:12.5/stable [amd64]) []\n\
             Inst linux-image-6.1.0-18-amd64 (6.1.76-1 Debian:12.5/stable [amd64])\nConf libc6 (2.36-9+deb12u4 Debian:12.5/stable [amd64])\n",
        );
        assert_eq!(
            pending.packages,
            [["libc6", "2.36-9", "2.36-9+deb12u4"], ["linux-image-6.1.0-18-amd64", "", "6.1.76-1"]]
        );
        assert!(pending.describe("a").starts_with("a: 2 packages\n  libc6 "));
    }

    #[test]
    fn a_node_without_packages_may_still_need_its_turn() {
        let empty = ["0 upgraded\n", "begun 1234\n", "broken\n"].map(|text| Pending::parse(text).is_empty());
        assert_eq!(empty, [true, false, false]);
    }
}
