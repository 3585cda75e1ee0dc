//! The operations that are currently running on the pair, and which problems are only their expected intermediate
//! states.

use serde::Serialize;

use super::node::NodeStatus;
use super::problem::{Kind, Problem, Property};
use super::proof::State;
use super::{CheckContext, ClusterStatus};
use crate::pair::metrics::to_f64;
use crate::run::lock::LockOwner;
use crate::run::record::RENEWED_EVERY;
use crate::time;

/// A hapair run that has locked the nodes, or a job on a node.
#[derive(Debug, Clone, Serialize)]
pub struct Activity {
    /// The command's arguments after `hapair`.
    pub command: String,
    /// Who started the run; an earlier release records only the machine.
    pub by: String,
    /// When the run started to change the pair.
    pub since: jiff::Timestamp,
    /// Process id of hapair, on the machine where it runs.
    pub process: u32,
    /// Command, user and start time in one sentence.
    pub headline: String,
    /// The current action, if known.
    pub doing: String,
    /// Progress of the current action.
    pub percent: Option<f64>,
    /// Problems that are expected during this run: see [`ClusterStatus::separate_expected_problems`].
    pub passing: Vec<Problem>,
}

impl Activity {
    fn new(who: &str, doing: String, percent: Option<f64>) -> Option<Self> {
        let LockOwner { process, host, since, author, command } = LockOwner::parse(who)?;
        let (by, command) = (author.unwrap_or(host).to_owned(), command.to_owned());
        let headline = format!("hapair {command}, started by {by} at {}", time::show(since));
        Some(Self { command, by, since, process, headline, doing, percent, passing: Vec::new() })
    }

    /// The run that holds a node's lock. `None` if the run has missed a lock renewal: then the run was killed, and the
    /// state it left behind is a real problem.
    fn of_lock(node: &NodeStatus) -> Option<Self> {
        let number = |name: &str| node.notes.get(name)?.parse::<u64>().ok();
        let is_alive = node.notes.get("lock-boot") == node.notes.get("boot")
            && number("uptime")? < number("lock-uptime")? + 2 * RENEWED_EVERY.as_secs();
        let (percent, doing) = node.notes.get("lock-doing").and_then(|text| text.split_once(' ')).unwrap_or_default();
        Self::new(node.notes.get("lock-who").filter(|_| is_alive)?, doing.to_owned(), percent.parse().ok())
    }

    fn of_job(node: &NodeStatus, vm: &str, who: &str) -> Option<Self> {
        let progress = node.notes.get(&format!("progress-of-{vm}")).into_iter().flat_map(|text| text.split(' '));
        let mut numbers = progress.filter_map(|word| word.parse::<u64>().ok());
        let percent =
            numbers.next().zip(numbers.next()).and_then(|(done, all)| done.saturating_mul(100).checked_div(all));
        Self::new(who, format!("copying the disks of {vm}"), percent.map(to_f64))
    }

    /// Whether the run affects a single VM and leaves the other VMs as safe as before.
    pub fn is_about_one_vm(&self) -> bool {
        matches!(self.command.split(' ').next(), Some("vm" | "backup"))
    }
}

/// Lists each run once. A run's job is preferred to its lock, because the job has the more accurate progress.
pub(super) fn all(seen: CheckContext<'_>) -> Vec<Activity> {
    let nodes = || seen.reached().map(|(_, node)| node);
    let jobs = nodes().flat_map(|node| {
        node.notes.iter().filter_map(|(name, who)| Activity::of_job(node, name.strip_prefix("who-of-")?, who))
    });
    let mut all: Vec<Activity> = jobs.chain(nodes().filter_map(Activity::of_lock)).collect();
    all.sort_by_key(|run| run.process);
    all.dedup_by_key(|run| (run.process, run.by.clone()));
    all
}

impl ClusterStatus {
    /// Moves the problems that a running operation is expected to cause from `troubles` to the operation's `passing`.
    /// For display only: precondition checks must see all problems.
    pub fn separate_expected_problems(&mut self) {
        for index in 0..self.under_way.len() {
            let causes = self.causes().filter(|it| is_caused_by(&self.under_way[index].command, self, it));
            let causes: Vec<_> = causes.map(Problem::as_cause).collect();
            let passing =
                self.problems.extract_if(.., |it| causes.contains(it.because.as_ref().unwrap_or(&it.as_cause())));
            self.under_way[index].passing = passing.map(|it| Problem { remedies: Vec::new(), ..it }).collect();
        }
    }

    /// Whether work on the nodes leaves the VMs less safe for a while.
    pub fn is_busy(&self) -> bool {
        self.under_way.iter().any(|run| !run.passing.is_empty() && !run.is_about_one_vm())
    }
}

/// Whether `command`, which holds the nodes' lock, is expected to cause this problem. A node's absence is expected only
/// if the command takes that particular node down. A command that is not listed here hides no problem.
pub fn is_caused_by(command: &str, status: &ClusterStatus, problem: &Problem) -> bool {
    let has = |property| problem.kind.has(property);
    let is_away = |node: &str| has(Property::NodeAway) && problem.node.as_deref() == Some(node);
    if has(Property::Unfinished) {
        return is_continued_by(command, problem.kind);
    }
    match command.split(' ').collect::<Vec<_>>()[..] {
        ["shutdown" | "startup" | "undo" | "drill"] => {
            [Property::NodeAway, Property::PeerAway, Property::VmChange, Property::PairRestart].into_iter().any(has)
        }
        ["vm", "remove", vm] if problem.kind == Kind::VmForcedStop => problem.resource.as_deref() == Some(vm),
        ["vm", ref vms @ ..] | ["backup", "restore", ref vms @ ..] => {
            has(Property::VmChange) && problem.resource.as_deref().is_some_and(|it| vms.contains(&it))
        }
        ["node", _, node] | ["update" | "upgrade" | "watchdog" | "prove", node] => {
            is_away(node) || has(Property::PeerAway) || has(Property::VmChange)
        }
        ["install" | "step" | "witness" | "update", ..] | ["config", "edit" | "set"] => {
            // The fencing test switches each node off once.
            let mut open =
                status.fencing.proved.iter().filter(|it| !matches!(it.state, State::Proved | State::Skipped));
            has(Property::VmChange)
                || has(Property::Install)
                || open.any(|it| is_away(&it.node) || has(Property::PeerAway))
        }
        _ => false,
    }
}

/// Whether `command` is the unfinished operation that `kind` reports, or one of its stages.
fn is_continued_by(command: &str, kind: Kind) -> bool {
    let verb = command.split(' ').next().unwrap_or_default();
    match kind {
        Kind::UpdateUnfinished => ["update", "upgrade"].contains(&verb),
        Kind::ReplacementUnfinished => {
            ["node replace", "prove", "config rotate-keys", "vm move"].iter().any(|stage| command.starts_with(stage))
        }
        // A node replacement starts with a catch-up and ends with a key rotation.
        _ => ["install", "config", "prove", "catch-up"].contains(&verb) || command.starts_with("node replace"),
    }
}
