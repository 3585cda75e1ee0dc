//! The status as short phrases, each with a grade, for a web page to display.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{Drift, StatusReport, complete_advice, figures, text};
use crate::answers::Layout;
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::guest::GuestState;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::notice::Notice;
use crate::diagnosis::status::problem::{Kind, Problem};
use crate::diagnosis::status::proof::{FencingTestStatus, State};
use crate::diagnosis::status::under_way::Activity;
use crate::diagnosis::status::vm::{Downtime, VmStatus};
use crate::features::{self, Panel};
use crate::node::At;
use crate::pair::cluster::NodeView;
use crate::pair::device::bytes;
use crate::pair::drbd::mirror::{Mirror, Replica};
use crate::pair::metrics::{Usage, round_to_u64};
use crate::run::setup::Setup;

/// If a statement holds for all VMs and there are more than this many, they are counted instead of named.
const MOST_NAMED: usize = 6;

/// How much attention something needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Grade {
    /// Healthy.
    Good,
    /// Switched off on purpose, or unknown.
    Idle,
    /// Works, with a risk.
    Warning,
    /// Does not work.
    Bad,
}

/// A description of a state, with its grade.
#[derive(Debug, Clone, Serialize)]
pub struct Graded {
    pub grade: Grade,
    pub text: String,
}

impl Grade {
    /// Attaches a description to this grade.
    pub fn with(self, text: impl Into<String>) -> Graded {
        Graded { grade: self, text: text.into() }
    }

    pub(crate) fn good_if(good: bool, otherwise: Self) -> Self {
        if good { Self::Good } else { otherwise }
    }
}

#[derive(Debug, Serialize)]
struct Gauge {
    label: String,
    percent: u64,
    text: String,
}

/// A number to sort by, and its formatted text.
#[derive(Debug, Serialize)]
struct Figure {
    value: f64,
    text: String,
}

/// Returns the figures for processor, memory, disks and network, in this order.
fn figures_of(usage: Usage) -> [Figure; 4] {
    let figure = |value: f64, words: fn(f64) -> String| Figure { value, text: words(value) };
    let [disks, network] =
        [usage.read + usage.written, usage.received + usage.sent].map(|it| figure(it, figures::rate));
    [figure(usage.cpu, figures::percent), figure(usage.memory, figures::size), disks, network]
}

/// The overview of the whole pair.
#[derive(Debug, Serialize)]
pub struct Overview {
    verdict: Graded,
    failover_in_progress: bool,
    /// Whether each VM has its own mirror, which makes snapshots, rollbacks and growing possible.
    per_vm: bool,
    /// The optional sections that the answers have.
    sections: Vec<&'static str>,
    under_way: Vec<Activity>,
    problems: Vec<ProblemOverview>,
    notices: Vec<Notice>,
    nodes: [NodeOverview; 2],
    links: Vec<Graded>,
    mirrors: Graded,
    resyncs: Vec<Gauge>,
    fencing: Graded,
    panels: Vec<Panel>,
    fencing_warnings: Vec<String>,
    /// The cluster's fencing history; `None` if the cluster does not respond.
    fencings: Option<Vec<Graded>>,
    vms: Vec<VmOverview>,
    /// The number of VMs that run on no node.
    unplaced: usize,
}

#[derive(Debug, Serialize)]
struct ProblemOverview {
    cause: Problem,
    consequences: Vec<String>,
}

#[derive(Debug, Serialize)]
struct NodeOverview {
    name: String,
    state: Graded,
    standby: bool,
    /// The hypervisor and load, or the reason why the node can't be queried.
    detail: String,
    gauges: Vec<Gauge>,
    loss: Graded,
    obstacles: Vec<String>,
    fencing: Graded,
}

#[derive(Debug, Serialize)]
pub(in crate::command) struct VmOverview {
    name: String,
    pub(in crate::command) state: Graded,
    node: Option<String>,
    /// The node that a live migration would move the VM to.
    peer: Option<String>,
    since: Option<String>,
    pub(in crate::command) mobility: Graded,
    pub(in crate::command) mirror: Graded,
    /// The rows that the features add to their cards.
    rows: BTreeMap<&'static str, Vec<(&'static str, Graded)>>,
    pending: Vec<String>,
    /// Empty if no usage sample is available.
    usage: Vec<Figure>,
}

impl Overview {
    /// Builds the overview. Its verdict is the same as that of `hapair status --health`.
    pub fn new(setup: &Setup, mut status: ClusterStatus) -> Self {
        status.separate_expected_problems();
        complete_advice(setup, &mut status, false);
        let shown = StatusReport { setup, status, drift: Drift::NotLooked(String::new()), checkpoints: Vec::new() };
        let (status, answers) = (&shown.status, &setup.answers);
        let grade = if status.is_busy() && status.problems.is_empty() {
            Grade::Warning
        } else if status.nodes.iter().zip(&answers.nodes).any(|(it, node)| it.is_err() && !node.later)
            || status.view.is_none()
            || status.outage().is_some()
        {
            Grade::Bad
        } else {
            Grade::good_if(status.problems.is_empty(), Grade::Warning)
        };
        let failover_in_progress = status.outage().is_some_and(|outage| outage.failover_in_progress);
        let problem = |cause: &Problem| {
            let mut shown = cause.clone();
            // Overriding the fencing can destroy data, and is not needed while the fencing is under way.
            shown.remedies.retain(|_| !failover_in_progress || cause.kind != Kind::NodeUnclean);
            let follows = status.problems.iter().filter(|problem| problem.because == Some(cause.as_cause()));
            ProblemOverview { cause: shown, consequences: follows.map(|problem| problem.what.clone()).collect() }
        };
        let vms = status.vms.iter().map(|vm| of_vm(status, answers.names(), vm));
        let mut nodes = At::BOTH.map(|at| of_node(status, answers.names()[at], at));
        if let ([first, second], true) = (&mut nodes, answers.is_single()) {
            first.loss = Grade::Warning.with(format!("if {} is lost: so are its VMs", first.name));
            (second.state, second.detail) = (Grade::Idle.with("has not joined yet"), String::new());
            second.loss = Grade::Idle.with("it has no copies");
        }
        let mut panels = status.features.panels.clone();
        panels.sort_by_key(|panel| panel.loss.is_some());
        Self {
            verdict: grade.with(text::headline(&shown)),
            failover_in_progress,
            per_vm: answers.storage.layout == Layout::DrbdPerVm,
            sections: features::sections().filter(|it| (it.is_set)(answers)).map(|it| it.key).collect(),
            under_way: status.under_way.clone(),
            problems: status.causes().map(problem).collect(),
            notices: status.notices.clone(),
            nodes,
            links: links(status),
            mirrors: mirrors(status),
            resyncs: status.mirrors.iter().filter_map(resync).collect(),
            fencing: fencing(status),
            panels,
            fencing_warnings: status.fencing.warning.iter().chain(&status.fencing.last_level).cloned().collect(),
            fencings: status.view.as_ref().map(|view| {
                let events = view.fencings.iter();
                events
                    .map(|event| Grade::good_if(event.status == "success", Grade::Bad).with(event.describe()))
                    .collect()
            }),
            vms: vms.collect(),
            unplaced: status.vms.iter().filter(|vm| vm.node.is_none()).count(),
        }
    }
}

fn member<'a>(status: &'a ClusterStatus, name: &str) -> Option<&'a NodeView> {
    status.view.as_ref()?.node(name)
}

fn of_node(status: &ClusterStatus, name: &str, at: At) -> NodeOverview {
    let member = member(status, name);
    let (state, detail) = match &status.nodes[at] {
        Err(lost) => {
            let cluster =
                member.map(|node| format!("; in the cluster it is {}", node.state_label())).unwrap_or_default();
            (Grade::Bad.with("can't be reached"), format!("{name} {lost}{cluster}"))
        }
        Ok(node) => {
            let state = match member {
                Some(node) if node.is_ready() => {
                    Grade::good_if(!node.standby && !node.maintenance, Grade::Warning).with(node.state_label())
                }
                Some(node) => Grade::Bad.with(node.state_label()),
                None => Grade::Bad.with("no cluster"),
            };
            (state, format!("hypervisor {}, load {}", node.hypervisor, node.load))
        }
    };
    let node = status.nodes[at].as_ref().ok();
    let memory = node.and_then(|node| node.memory).map(|memory| Gauge {
        label: "Memory".to_owned(),
        percent: (memory.total_mib.saturating_sub(memory.free_mib) * 100).checked_div(memory.total_mib).unwrap_or(0),
        text: format!("{} of {} free", bytes(memory.free_mib << 20), bytes(memory.total_mib << 20)),
    });
    let sample = node.and_then(NodeStatus::sample).unwrap_or_default();
    let cpu = sample.node.map(|usage| Gauge {
        label: "Processor".to_owned(),
        percent: round_to_u64(usage.cpu * 100.0),
        text: format!("{} busy", figures::percent(usage.cpu)),
    });
    let pools = node.iter().flat_map(|node| &node.pools).map(|(name, room)| {
        let fullest = room.fullest();
        let (percent, text) = match sample.pools.get(name) {
            _ if room.metadata > room.data && fullest >= 50 => (fullest, format!("{fullest} % of its metadata")),
            Some(pool) => ((pool.used * 100).checked_div(pool.size).unwrap_or(0), figures::of_pool(*pool)),
            None => (fullest, format!("{fullest} % full")),
        };
        Gauge {
            label: if name == crate::answers::MAIN_POOL { "Pool".to_owned() } else { format!("Pool {name}") },
            percent,
            text,
        }
    });
    let (loss, other) = (&status.losses[at], &status.losses[at.peer()]);
    let is_alone = loss.lost_already || other.lost_already;
    let obstacles: Vec<String> = loss.obstacles.iter().chain(&loss.without_power).cloned().collect();
    let is_certain = obstacles.is_empty();
    NodeOverview {
        name: name.to_owned(),
        state,
        standby: member.is_some_and(|node| node.standby),
        detail,
        gauges: cpu.into_iter().chain(memory).chain(pools).collect(),
        loss: match status.view {
            None => Grade::Idle.with(format!("if {name} is lost: unknown, since the cluster does not answer")),
            Some(_) if is_alone => Grade::Bad.with(text::of_loss(loss, other)),
            Some(_) if is_certain && loss.would_start.len() > MOST_NAMED => Grade::Good.with(format!(
                "if {name} is lost: all its {} VMs would start on {}",
                loss.would_start.len(),
                other.node
            )),
            Some(_) => Grade::good_if(is_certain, Grade::Warning).with(text::of_loss(loss, other)),
        },
        obstacles: if is_alone || status.view.is_none() { Vec::new() } else { obstacles },
        fencing: status.fencing.proved.iter().find(|proved| proved.node == name).map_or_else(
            || Grade::Idle.with("unknown"),
            |proved| Grade::good_if(proved.state == State::Proved, Grade::Warning).with(proved.describe()),
        ),
    }
}

/// Formats a size without rounding it, so that the page agrees with `vm show`.
pub fn size(mib: u64) -> String {
    if mib.is_multiple_of(1 << 10) { format!("{} GiB", mib >> 10) } else { format!("{mib} MiB") }
}

/// Grades each Corosync link by the worse of its two ends.
fn links(status: &ClusterStatus) -> Vec<Graded> {
    let mut ends: Vec<_> = status.nodes.iter().flatten().flat_map(|node| &node.links).collect();
    ends.sort_by_key(|link| (&link.number, link.is_up()));
    ends.dedup_by_key(|link| &link.number);
    if ends.is_empty() {
        return vec![Grade::Idle.with("unknown")];
    }
    let graded = ends.iter().map(|link| (Grade::good_if(link.is_up(), Grade::Bad), link));
    graded.map(|(grade, link)| grade.with(format!("link {} {}", link.number, link.state))).collect()
}

fn mirrors(status: &ClusterStatus) -> Graded {
    let (all, healthy) = (status.mirrors.len(), status.mirrors.iter().filter(|mirror| mirror.healthy()).count());
    match all {
        _ if status.unreachable() => Grade::Idle.with("unknown"),
        0 => Grade::Idle.with("none yet"),
        _ => Grade::good_if(healthy == all, Grade::Warning).with(format!("{healthy} of {all} healthy")),
    }
}

fn resync(mirror: &Mirror) -> Option<Gauge> {
    let devices = mirror.replicas.iter().flatten().flat_map(Replica::devices);
    let sync = devices.filter_map(|device| device.sync.as_ref()).min_by(|a, b| a.percent.total_cmp(&b.percent))?;
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "from 0 to 100")]
    Some(Gauge { label: mirror.resource.clone(), percent: sync.percent as u64, text: text::of_sync(sync) })
}

fn fencing(status: &ClusterStatus) -> Graded {
    let fencing = &status.fencing;
    let method = fencing.method;
    let all = |state: State| fencing.proved.iter().all(|proved: &FencingTestStatus| proved.state == state);
    match fencing.enabled {
        None => Grade::Idle.with("unknown"),
        Some(false) => Grade::Bad.with("switched off"),
        Some(true) if fencing.devices.iter().any(|device| device.nodes.is_empty()) => {
            Grade::Warning.with(format!("{method}, a device is stopped"))
        }
        Some(true) if all(State::Proved) => Grade::Good.with(format!("{method}, proved")),
        Some(true) => Grade::Warning.with(format!("{method}, not proved")),
    }
}

pub(in crate::command) fn of_vm(status: &ClusterStatus, names: [&str; 2], vm: &VmStatus) -> VmOverview {
    let host = At::BOTH.into_iter().find(|at| vm.node.as_deref() == Some(names[*at]));
    // Until a lost node is fenced, Pacemaker keeps reporting its VMs as started.
    let is_silent = |at: At| status.nodes[at].is_err() || member(status, names[at]).is_some_and(|node| node.unclean);
    let state = match (vm.role.as_str(), vm.guest.and_then(GuestState::fault)) {
        ("Started", None) if vm.downtime == Some(Downtime::Frozen) => Grade::Bad.with("frozen"),
        _ if host.is_some_and(is_silent) => Grade::Bad.with("unknown"),
        (_, Some(fault)) => Grade::Bad.with(fault),
        ("Started", None) => Grade::Good.with("runs"),
        ("Stopped", None) if vm.to_stop => Grade::Idle.with("off"),
        ("Stopped", None) => Grade::Bad.with("stopped"),
        ("unknown", None) => Grade::Idle.with("unknown"),
        (role, None) => Grade::Warning.with(role.to_lowercase()),
    };
    let mirror = status.mirrors.iter().find(|mirror| mirror.vms.contains(&vm.name));
    let copy = |mirror: &Mirror, at: At| {
        format!("{} on {}", mirror.on(at).map_or("unknown", |it| it.disk().name()), names[at])
    };
    let mut rows = BTreeMap::<_, Vec<_>>::new();
    for (_, card, label, state) in status.features.vm_rows.iter().filter(|(name, ..)| *name == vm.name) {
        rows.entry(*card).or_default().push((*label, state.clone()));
    }
    VmOverview {
        name: vm.name.clone(),
        state,
        node: vm.node.clone(),
        peer: host.map(|at| names[at.peer()].to_owned()),
        since: vm.started.clone(),
        mobility: match &vm.bound {
            None => Grade::Good.with("can move"),
            Some(why) => if host.is_some() { Grade::Warning } else { Grade::Idle }.with(format!("can't move: {why}")),
        },
        mirror: mirror.map_or_else(
            || Grade::Idle.with("unknown"),
            |it| Grade::good_if(it.healthy(), Grade::Warning).with(At::BOTH.map(|at| copy(it, at)).join(", ")),
        ),
        rows,
        pending: vm.pending.clone(),
        usage: host
            .and_then(|at| status.nodes[at].as_ref().ok()?.sample()?.vms.remove(&vm.name))
            .into_iter()
            .flat_map(figures_of)
            .collect(),
    }
}
