//! Watches the pair during a drill. Each node is polled by its own threads, so that an unresponsive node delays nothing
//! else.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::guest;
use super::ledger::Ledger;
use crate::answers::{Answers, Layout};
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::node::{self, NodeStatus};
use crate::diagnosis::status::problem::Kind;
use crate::node::{At, Cmd, Pair, TransportError};
use crate::pair::cluster::ClusterView;
use crate::pair::drbd::{Connection, DiskState, Role};
use crate::run::outcome::StateChange;

/// Minimum seconds between two queries of a node. After a slow query the pause is twice as long as the query took, so
/// that the queries don't keep the node busy.
const MIN_QUERY_INTERVAL: f64 = 2.0;
/// A node's stream of acknowledgements is restarted after this much silence. The stream normally has a line every
/// second.
const SILENCE: Duration = Duration::from_secs(12);
/// Minimum seconds after which a node's last answer is out of date.
const STALE: f64 = 25.0;
/// The timeout of a single read in a query. It is short because a late result is of little use, but longer for emulated
/// machines, which are slow without being down.
const READ: Duration = Duration::from_secs(3);
const READ_EMULATED: Duration = Duration::from_secs(10);

/// Watches the pair until stopped.
pub struct Watch<'a> {
    answers: &'a Answers,
    pair: &'a Pair,
    began: Instant,
    stop: AtomicBool,
    seen: Mutex<Observations>,
}

#[derive(Default)]
struct Observations {
    ledger: Ledger,
    nodes: [Option<Sample>; 2],
    status: Option<ClusterStatus>,
    healthy_since: Option<f64>,
    noticed: BTreeSet<Kind>,
    story: Vec<StateChange>,
}

#[derive(Clone)]
struct Sample {
    at: f64,
    took: f64,
    looked: Result<NodeStatus, TransportError>,
    boot_id: Option<String>,
}

impl Sample {
    /// The age of the sample, if the sample is out of date. The next sample is due after three times this sample's
    /// duration.
    fn stale(&self, now: f64) -> Option<f64> {
        let age = now - self.at;
        (age > STALE.max(6.0 * self.took)).then_some(age)
    }
}

/// A snapshot of the pair's current state.
#[derive(Debug, Clone)]
pub struct PairSnapshot {
    /// Seconds since the drill began.
    pub at: f64,
    /// When each node last answered.
    pub heard: [Option<f64>; 2],
    /// Which nodes answer, as far as is known: a busy node is queried less often.
    pub answers: [bool; 2],
    /// The state of the pair; `None` until both nodes have been queried.
    pub status: Option<ClusterStatus>,
    /// Since when both nodes have shown no problem.
    pub healthy_since: Option<f64>,
    /// The boot id of each node, if known.
    pub boot_ids: [Option<String>; 2],
    /// When the last write was acknowledged, and where.
    pub acknowledged: Option<(f64, At)>,
}

impl PairSnapshot {
    /// Whether writes are being acknowledged right now.
    pub fn serves(&self) -> bool {
        self.acknowledged.is_some_and(|(at, _)| self.at - at < 2.0)
    }

    /// The current problems, one line each.
    pub fn problems(&self) -> Vec<String> {
        match &self.status {
            None => vec!["not every node has answered yet".to_owned()],
            Some(status) => status.problems.iter().map(|problem| problem.what.clone()).collect(),
        }
    }

    /// Whether there is a problem of this kind.
    pub fn has(&self, kind: Kind) -> bool {
        self.status.iter().flat_map(|status| &status.problems).any(|problem| problem.kind == kind)
    }

    /// The cluster's own view, if there is one.
    pub fn view(&self) -> Option<&ClusterView> {
        self.status.as_ref()?.view.as_ref()
    }

    /// The node that runs a resource; `None` unless exactly one does.
    pub fn host(&self, answers: &Answers, id: &str) -> Option<At> {
        let resource = self.view()?.resources.iter().find(|resource| resource.id == id)?;
        let [name] = resource.nodes.as_slice() else { return None };
        At::BOTH.into_iter().find(|at| answers.nodes[*at].name == *name)
    }

    /// Whether a node itself reports that it runs a resource, whatever its peer reports.
    pub fn reports_running(&self, at: At, answers: &Answers, id: &str) -> bool {
        let node = self.status.as_ref().and_then(|status| status.nodes[at].as_ref().ok());
        let view = node.and_then(|node| node.cluster.as_ref().ok());
        let name = &answers.nodes[at].name;
        view.is_some_and(|view| view.resources.iter().any(|one| one.id == id && one.nodes.contains(name)))
    }
}

impl<'a> Watch<'a> {
    pub fn new(answers: &'a Answers, pair: &'a Pair) -> Self {
        Self { answers, pair, began: Instant::now(), stop: AtomicBool::new(false), seen: Mutex::default() }
    }

    /// Watches the pair while `work` runs.
    pub fn during<T>(&self, work: impl FnOnce() -> T) -> T {
        std::thread::scope(|scope| {
            for at in At::BOTH {
                scope.spawn(move || self.listen(at));
                scope.spawn(move || self.poll(at));
            }
            // The guard also ends the threads if `work` panics. Otherwise the threads would keep the process alive.
            let _end = End(&self.stop);
            work()
        })
    }

    /// Seconds since the watcher was created, at the rate of the nodes' clocks, because the counter timestamps its
    /// writes with those clocks.
    pub fn time(&self) -> f64 {
        self.began.elapsed().as_secs_f64() * self.answers.clock_rate()
    }

    fn seen(&self) -> MutexGuard<'_, Observations> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn stopped(&self) -> bool {
        self.stop.load(Ordering::SeqCst)
    }

    /// A snapshot of the pair's current state.
    pub fn now(&self) -> PairSnapshot {
        let at = self.time();
        let seen = self.seen();
        let fresh = seen.nodes.iter().all(|node| node.as_ref().is_some_and(|node| node.stale(at).is_none()));
        let answered = seen.nodes.each_ref().map(|node| node.as_ref().filter(|node| node.looked.is_ok()));
        PairSnapshot {
            at,
            heard: answered.map(|node| node.map(|node| node.at)),
            answers: answered.map(|node| node.is_some_and(|node| node.stale(at).is_none())),
            status: seen.status.clone(),
            healthy_since: seen.healthy_since.filter(|_| fresh),
            boot_ids: seen.nodes.each_ref().map(|node| node.as_ref().and_then(|node| node.boot_id.clone())),
            acknowledged: seen.ledger.last(),
        }
    }

    /// The acknowledgements so far.
    pub fn ledger(&self) -> Ledger {
        self.seen().ledger.clone()
    }

    /// Forgets a counter that was removed.
    pub fn forget_counter(&self) {
        self.seen().ledger.forget();
    }

    /// Clears the problems noticed so far. Called when a part starts.
    pub fn forget(&self) {
        let mut seen = self.seen();
        seen.noticed.clear();
        seen.healthy_since = None;
    }

    /// The kinds of problems seen since the last call of [`Self::forget`].
    pub fn noticed(&self) -> BTreeSet<Kind> {
        self.seen().noticed.clone()
    }

    /// The state of everything at the time `from`, and all changes after it. Times in the result are in seconds since `zero`.
    pub fn timeline(&self, from: f64, zero: f64) -> Vec<StateChange> {
        let seen = self.seen();
        let mut first: BTreeMap<&str, &StateChange> = BTreeMap::new();
        for moment in seen.story.iter().filter(|moment| moment.at <= from) {
            first.insert(&moment.lane, moment);
        }
        let begin = first.into_values().map(|moment| StateChange { at: from - zero, ..moment.clone() });
        let rest = seen.story.iter().filter(|moment| moment.at > from);
        begin.chain(rest.map(|moment| StateChange { at: moment.at - zero, ..moment.clone() })).collect()
    }

    fn listen(&self, at: At) {
        let follow = guest::follow();
        while !self.stopped() {
            let _ = self.pair.at(at).transport.follow(&follow, SILENCE, &mut |line| {
                let now = self.time();
                self.seen().ledger.record_ack(at, line, now);
                !self.stopped()
            });
            self.pause(0.5);
        }
    }

    fn poll(&self, at: At) {
        let mut reads = node::reads(self.answers);
        reads.push(("boot-id", Cmd::read(["cat", "/proc/sys/kernel/random/boot_id"])));
        let limit = if self.answers.emulated() { READ_EMULATED } else { READ };
        let reads: Vec<_> = reads.into_iter().map(|(name, read)| (name, read.timeout(limit))).collect();
        while !self.stopped() {
            let time = self.time();
            let (looked, boot_id) = match self.pair.at(at).read_named(reads.clone()) {
                Ok(outputs) => {
                    let boot_id = &outputs["boot-id"];
                    (Ok(NodeStatus::parse(self.answers, &outputs)), boot_id.ok().then(|| boot_id.line()))
                }
                Err(lost) => (Err(lost), None),
            };
            let took = self.time() - time;
            // A node that is gone answers late or never. The pause stays short, so that its return is noticed early.
            let pause = if looked.is_ok() { MIN_QUERY_INTERVAL.max(2.0 * took) } else { MIN_QUERY_INTERVAL };
            self.record(at, Sample { at: time, took, looked, boot_id });
            self.pause(pause);
        }
    }

    fn pause(&self, seconds: f64) {
        let until = self.time() + seconds;
        while !self.stopped() && self.time() < until {
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    fn record(&self, at: At, sample: Sample) {
        let mut seen = self.seen();
        let time = self.time();
        seen.nodes[at] = Some(sample);
        let [Some(first), Some(second)] = &seen.nodes else { return };
        let current = |sample: &Sample| match (&sample.looked, sample.stale(time)) {
            (Ok(_), Some(age)) => Err(TransportError::Unreachable(format!("no answer for {age:.0} s"))),
            (looked, _) => looked.clone(),
        };
        let status = ClusterStatus::evaluate(self.answers, [current(first), current(second)]);
        if status.problems.is_empty() {
            // Use the current time, not the start of the reads: a read may have hung through a whole reboot.
            seen.healthy_since.get_or_insert(time);
        } else {
            seen.healthy_since = None;
        }
        seen.noticed.extend(status.problems.iter().map(|problem| problem.kind));
        for (lane, state, good) in lanes(self.answers, &status) {
            let last = seen.story.iter().rev().find(|moment| moment.lane == lane);
            if last.is_none_or(|last| (&last.state, last.good) != (&state, good)) {
                seen.story.push(StateChange { at: time, lane, state, good });
            }
        }
        seen.status = Some(status);
    }
}

struct End<'a>(&'a AtomicBool);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::SeqCst);
    }
}

/// The current state of the pair as lanes of the report's timeline: the lane's name, its state, and whether that state
/// is good.
fn lanes(answers: &Answers, status: &ClusterStatus) -> Vec<(String, String, bool)> {
    let mut lanes = Vec::new();
    for (answer, node) in answers.nodes.iter().zip(&status.nodes) {
        let name = &answer.name;
        let word = status.view.as_ref().and_then(|view| view.node(name)).map_or("unknown", |node| node.state_label());
        let state = if node.is_ok() { word.to_owned() } else { format!("{word}, does not answer") };
        lanes.push((name.clone(), state, word == "online" && node.is_ok()));
        let mut add = |lane: String, state: fn(&NodeStatus) -> (String, bool)| {
            let (state, good) = node.as_ref().map_or_else(|_| ("?".to_owned(), false), state);
            lanes.push((lane, state, good));
        };
        if answers.storage.layout == Layout::DrbdPerVm {
            add(format!("mirrors on {name}"), drbd_state);
        } else {
            add(format!("DRBD on {name}"), drbd_state);
            add(format!("{} on {name}", answers.storage.mount), mount_state);
        }
    }
    for vm in &status.vms {
        let state = vm.node.clone().unwrap_or_else(|| vm.role.to_lowercase());
        lanes.push((vm.name.clone(), state, vm.node.is_some()));
    }
    lanes
}

/// The state of DRBD on a node, in words, and whether it is as it should be.
pub fn drbd_state(node: &NodeStatus) -> (String, bool) {
    if !node.vm_devices.is_empty() {
        let bad = node.vm_devices.iter().find(|(_, device)| !device.is_in_sync());
        return match bad {
            None => (format!("all {} mirrors healthy", node.vm_devices.len()), true),
            Some((name, device)) => (format!("{name} {}, {}", device.disk, device.connection), false),
        };
    }
    node.drbd.device.as_ref().map_or_else(
        || ("not up".to_owned(), false),
        |device| {
            let good = device.role == Role::Primary
                && device.disk == DiskState::UpToDate
                && device.connection == Connection::Connected;
            (format!("{}, {}, {}", device.role, device.disk, device.connection), good)
        },
    )
}

/// The state of the mount on a node, in words, and whether it is as it should be.
pub fn mount_state(node: &NodeStatus) -> (String, bool) {
    match &node.mount {
        None => ("not mounted".to_owned(), false),
        Some(mount) if mount.read_only => ("read-only".to_owned(), false),
        Some(mount) => (format!("{}, mounted", mount.kind), true),
    }
}
