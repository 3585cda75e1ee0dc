//! The current state of a pair: what was found, what is wrong, and how to fix it. This module is read-only.

mod bmc;
mod checks;
pub mod corosync;
mod follows;
pub mod guest;
mod handler;
pub mod hardware;
mod left;
mod link;
pub mod loss;
mod member;
pub mod memory;
mod mirror;
pub mod move_proof;
pub mod node;
pub mod notice;
pub mod outage;
pub mod pending;
mod placement;
mod pool;
pub mod problem;
pub mod proof;
mod replicas;
mod sbd;
pub mod single;
mod snapshots;
mod split_brain;
pub mod stability;
pub mod under_way;
mod unfinished;
pub mod vm;
mod web;

use serde::Serialize;

use crate::answers::{Answers, BMC_ONLY_REMEDY, BMC_ONLY_WARNING, HypervisorKind};
use crate::features::{self, Report};
use crate::node::{At, Cmd, Output, Pair, TransportError};
use crate::pair::cluster::{ClusterView, FencingView, OperationView, ResourceView};
use crate::pair::drbd::DiskState;
use crate::pair::drbd::mirror::Mirror;

use loss::Loss;
use move_proof::MigrationTest;
use node::NodeStatus;
use problem::Problem;
use proof::FencingTestStatus;
use vm::VmStatus;

/// The state of the whole pair.
#[derive(Debug, Clone)]
pub struct ClusterStatus {
    /// What each node reports, or why it can't be reached.
    pub nodes: [Result<NodeStatus, TransportError>; 2],
    /// The cluster as seen by a node that has quorum, or by any node if neither has.
    pub view: Option<ClusterView>,
    /// The VMs in the answers, and all others that the cluster has.
    pub vms: Vec<VmStatus>,
    /// The DRBD resources.
    pub mirrors: Vec<Mirror>,
    /// The fencing configuration and state.
    pub fencing: Fencing,
    /// Whether live migration has been tested; `None` if the test does not apply to this pair.
    pub move_proof: Option<MigrationTest>,
    /// What would happen if a node were lost now.
    pub losses: [Loss; 2],
    /// Operations that users and timers are currently running on the pair.
    pub under_way: Vec<under_way::Activity>,
    /// All problems found.
    pub problems: Vec<Problem>,
    /// Shortcomings that do not keep the pair from working.
    pub notices: Vec<notice::Notice>,
    pub(crate) features: Report,
}

/// The fencing configuration and state.
#[derive(Debug, Clone, Serialize)]
pub struct Fencing {
    /// The method in the answers file.
    pub method: &'static str,
    /// `stonith-enabled`; `None` if the cluster does not answer.
    pub enabled: Option<bool>,
    /// The fencing devices of the cluster, each with the nodes it runs on.
    pub devices: Vec<Device>,
    /// The most recent fencing actions, latest first, as text.
    pub history: Vec<String>,
    /// For each node, whether a fencing test has succeeded.
    pub proved: Vec<FencingTestStatus>,
    /// What you have to do if every device has failed, when the last fencing level is manual.
    pub last_level: Option<String>,
    /// A warning about the fencing method, shown for as long as it applies.
    pub warning: Option<String>,
}

/// A fencing device.
#[derive(Debug, Clone, Serialize)]
pub struct Device {
    /// The Pacemaker resource id.
    pub id: String,
    /// The resource agent, such as `stonith:fence_ipmilan`.
    pub agent: String,
    /// The nodes that the device runs on.
    pub nodes: Vec<String>,
    /// Result of the last monitor action, its interval, and since when the result has been the same, by Pacemaker's clock.
    /// Pacemaker records no time for a monitor that returns the same result as the one before.
    pub monitor: Option<String>,
}

/// The data that the status checks evaluate.
#[derive(Clone, Copy)]
pub(crate) struct CheckContext<'a> {
    pub(crate) answers: &'a Answers,
    pub(crate) names: [&'a str; 2],
    pub(crate) nodes: &'a [Result<NodeStatus, TransportError>; 2],
    pub(crate) view: Option<&'a ClusterView>,
    pub(crate) vms: &'a [VmStatus],
    pub(crate) mirrors: &'a [Mirror],
}

impl<'a> CheckContext<'a> {
    /// A node's status; `None` if the node can't be reached.
    pub(crate) fn node(&self, at: At) -> Option<&'a NodeStatus> {
        self.nodes[at].as_ref().ok()
    }

    /// The nodes that can be reached, with their names.
    pub(crate) fn reached(&self) -> impl Iterator<Item = (&'a str, &'a NodeStatus)> {
        self.names.into_iter().zip(self.nodes).filter_map(|(name, node)| Some((name, node.as_ref().ok()?)))
    }

    /// The peer of the node `name`.
    pub(crate) fn peer(&self, name: &str) -> &'a str {
        if self.names[0] == name { self.names[1] } else { self.names[0] }
    }

    /// The node called `name`.
    pub(crate) fn at(&self, name: &str) -> Option<At> {
        At::BOTH.into_iter().find(|at| self.names[*at] == name)
    }

    /// The node that a VM runs on.
    pub(crate) fn host(&self, vm: &VmStatus) -> Option<At> {
        self.at(vm.node.as_deref()?)
    }

    /// Whether the cluster may place VMs on a node.
    pub(crate) fn takes_vms(&self, at: At) -> bool {
        let node = self.view.and_then(|view| view.node(self.names[at]));
        node.is_some_and(|node| node.is_ready() && !node.standby && !node.maintenance)
    }

    /// Whether neither hapair nor the cluster reaches a node.
    pub(crate) fn is_gone(&self, at: At) -> bool {
        self.node(at).is_none() && self.view.and_then(|view| view.node(self.names[at])).is_none_or(|node| !node.online)
    }

    /// Whether libvirt runs on a node, but without the KVM that the guests need.
    pub(crate) fn lacks_kvm(&self, node: &NodeStatus) -> bool {
        self.answers.hypervisor.kind == HypervisorKind::Kvm
            && node.hypervisor == "none"
            && matches!(node.guests, Some(Ok(_)))
    }

    /// The mirror that contains a VM's disks.
    pub(crate) fn mirror_of(&self, vm: &str) -> Option<&'a Mirror> {
        self.mirrors.iter().find(|mirror| mirror.vms.iter().any(|name| name == vm))
    }

    /// Whether DRBD's fence handler has banned a node's copy.
    pub(crate) fn banned(&self, mirror: &Mirror, at: At) -> bool {
        let id = mirror.handler_ban();
        self.view.is_some_and(|view| view.bans.iter().any(|ban| ban.id == id && ban.node == self.names[at]))
    }

    /// Whether DRBD or the cluster knows that a node's copy lacks writes.
    pub(crate) fn is_known_outdated(&self, mirror: &Mirror, at: At) -> bool {
        self.banned(mirror, at)
            || mirror.on(at).is_some_and(|copy| matches!(copy.disk(), DiskState::Outdated | DiskState::Inconsistent))
    }

    /// The VMs that run on the node `name`.
    pub(crate) fn vms_on(&self, name: &str) -> Vec<&'a VmStatus> {
        self.vms.iter().filter(|vm| vm.node.as_deref() == Some(name)).collect()
    }
}

impl ClusterStatus {
    /// Queries both nodes in parallel, with one round trip each.
    pub fn query(answers: &Answers, pair: &Pair) -> Self {
        Self::evaluate(answers, At::both(|at| NodeStatus::query(answers, pair, at)))
    }

    /// Like [`ClusterStatus::query`], but does not query the scheduler or the hypervisor, which may hang on the very VM
    /// that is to be stopped. `extra` runs in the same round trip; its output is empty for a node that can't be
    /// reached.
    pub fn quick_query(answers: &Answers, pair: &Pair, extra: Option<&Cmd>) -> (Self, [Output; 2]) {
        let mut reads = node::reads(answers);
        reads.extend(extra.map(|read| ("extra", read.clone())));
        let replies = At::both(|at| pair.at(at).read_named(reads.clone()));
        let extras = replies.each_ref().map(|reply| reply.as_ref().map(|it| it["extra"].clone()).unwrap_or_default());
        (Self::evaluate(answers, replies.map(|reply| Ok(NodeStatus::parse(answers, &reply?)))), extras)
    }

    /// Queries only Pacemaker, DRBD and hapair's state files, for a command that is in a hurry. The list of problems is not valid.
    pub fn of_cluster_and_mirrors(answers: &Answers, pair: &Pair) -> Self {
        let mut reads = node::reads(answers);
        reads.retain(|(name, _)| ["drbd", "cluster", "cib"].contains(name));
        reads.push(node::notes());
        Self::evaluate(answers, At::both(|at| Ok(NodeStatus::parse(answers, &pair.at(at).read_named(reads.clone())?))))
    }

    /// [`ClusterStatus::view`] together with the node that reported the view.
    pub fn cluster(&self) -> Option<(At, &ClusterView)> {
        best_view(&self.nodes)
    }

    /// [`ClusterStatus::cluster`], if the cluster still needs the command to stop all resources and keep them stopped.
    ///
    /// A cluster without quorum runs nothing, and would not carry out a stop. If an interrupted run has already sent
    /// the command, the nodes may be leaving the cluster, and soon neither can be queried.
    pub fn cluster_to_stop(&self) -> Option<(At, &ClusterView)> {
        self.cluster().filter(|(_, view)| {
            let is_idle =
                view.resources.iter().all(|it| it.nodes.is_empty()) && self.vms.iter().all(|vm| vm.node.is_none());
            // A node that is joining only seems to be in standby, and is about to start its VMs.
            let stays_idle = view.nodes.iter().all(|node| !node.pending && (node.standby || !node.online));
            let is_held = is_idle && stays_idle && !view.stop_all;
            view.quorum && !is_held
        })
    }

    /// Derives the pair's state from what the nodes reported.
    pub fn evaluate(answers: &Answers, nodes: [Result<NodeStatus, TransportError>; 2]) -> Self {
        let view = best_view(&nodes).map(|(_, view)| view.clone());
        let placed = vm::all(answers, view.as_ref(), &nodes);
        let mirrors = replicas::mirrors(
            answers,
            placed.iter().map(|vm| vm.name.clone()),
            nodes.each_ref().map(|node| Some(&node.as_ref().ok()?.replicas)),
        );
        let names = answers.names();
        let seen = CheckContext { answers, names, nodes: &nodes, view: view.as_ref(), vms: &placed, mirrors: &mirrors };
        let judged = |vm: &VmStatus| VmStatus {
            bound: placement::migration_obstacle(seen, vm),
            downtime: outage::downtime(seen, vm),
            ..vm.clone()
        };
        let vms = placed.iter().map(judged).collect();
        let proved = if answers.is_single() { Vec::new() } else { proof::all(seen) };
        let unproved = proof::problems(&proved);
        let fencing = fencing(answers, view.as_ref(), proved);
        let losses = At::BOTH.map(|lost| loss::evaluate(seen, lost));
        let mut problems = unfinished::problems(seen);
        problems.extend(checks::all(seen));
        problems.extend(guest::problems(seen));
        problems.extend(stability::problems(seen));
        problems.extend(hardware::problems(seen));
        problems.extend(snapshots::problems(seen));
        problems.extend(placement::problems(seen));
        problems.extend(loss::problems(seen));
        problems.extend(left::problems(seen));
        problems.extend(bmc::problems(seen));
        problems.extend(sbd::problems(seen));
        problems.extend(loss::quorum_services(seen));
        problems.extend(web::problems(seen));
        let mut features = Report::default();
        for feature in features::ALL {
            (feature.add_problems)(seen, &mut problems);
            (feature.report)(seen, &mut features);
        }
        for (name, node) in seen.reached() {
            for problem in node.handler.problems(answers, name) {
                // When both nodes have the same problem with DRBD's handler, report it once: one command fixes both.
                if !problems.iter().any(|known| known.kind == problem.kind && known.node == problem.node) {
                    problems.push(problem);
                }
            }
        }
        problems.extend(unproved);
        let move_proof = MigrationTest::of(seen).filter(|_| !answers.is_single());
        problems.extend(move_proof.as_ref().and_then(MigrationTest::problem));
        problems.append(&mut features.problems);
        single::replace_problems(seen, &mut problems);
        follows::mark(seen, &mut problems);
        name_the_working_node(seen, &mut problems);
        let under_way = under_way::all(seen);
        let notices = [std::mem::take(&mut features.notices), notice::of_updates(seen)].concat();
        Self { nodes, view, vms, mirrors, fencing, move_proof, losses, under_way, problems, notices, features }
    }

    /// The root causes: problems that are not the consequence of another problem.
    pub fn causes(&self) -> impl Iterator<Item = &Problem> {
        self.problems.iter().filter(|problem| problem.because.is_none())
    }

    pub(crate) fn context<'a>(&'a self, answers: &'a Answers) -> CheckContext<'a> {
        let Self { nodes, view, vms, mirrors, .. } = self;
        CheckContext { answers, names: answers.names(), nodes, view: view.as_ref(), vms, mirrors }
    }

    /// Whether both nodes are unreachable.
    pub fn unreachable(&self) -> bool {
        self.nodes.iter().all(Result::is_err)
    }
}

/// Replaces "either node" in remedies with a node name if the cluster runs on only one node, because Pacemaker's tools
/// only work where the cluster runs.
fn name_the_working_node(seen: CheckContext<'_>, problems: &mut [Problem]) {
    let running: Vec<_> = seen.reached().filter(|(_, node)| node.cluster.is_ok()).collect();
    let [(name, _)] = running[..] else { return };
    for remedy in
        problems.iter_mut().flat_map(|problem| &mut problem.remedies).filter(|remedy| remedy.on == "either node")
    {
        remedy.on = name.to_owned();
    }
}

/// Nodes that don't see each other report different views. The view of the node with quorum counts, because only that node may act.
fn best_view(nodes: &[Result<NodeStatus, TransportError>; 2]) -> Option<(At, &ClusterView)> {
    let views = At::BOTH.into_iter().filter_map(|at| Some((at, nodes[at].as_ref().ok()?.cluster.as_ref().ok()?)));
    views.min_by_key(|(_, view)| !view.quorum)
}

/// The last recurring monitor of a device on the node where it runs. The probes on other nodes don't count: they find nothing.
fn monitor(view: &ClusterView, device: &ResourceView) -> Option<String> {
    let mut all = view.operations.iter().rev();
    let recurring = |operation: &&OperationView| operation.task == "monitor" && operation.interval_ms > 0;
    let here = |operation: &&OperationView| operation.resource == device.id && device.nodes.contains(&operation.node);
    all.find(|operation| recurring(operation) && here(operation)).map(OperationView::describe)
}

fn fencing(answers: &Answers, view: Option<&ClusterView>, proved: Vec<FencingTestStatus>) -> Fencing {
    let method = &answers.fencing.method;
    let mut devices: Vec<Device> = Vec::new();
    for resource in view.iter().flat_map(|view| view.fencing_devices()) {
        match devices.iter_mut().find(|device| device.id == resource.id) {
            Some(device) => device.nodes.extend(resource.nodes.iter().cloned()),
            None => devices.push(Device {
                id: resource.id.clone(),
                agent: resource.agent.clone(),
                nodes: resource.nodes.clone(),
                monitor: view.and_then(|view| monitor(view, resource)),
            }),
        }
    }
    let history = view.iter().flat_map(|view| &view.fencings).take(3).map(FencingView::describe);
    Fencing {
        method: if answers.is_single() { "none" } else { method.name() },
        last_level: method.has_manual_level().then(|| {
            "manual: if every device fails, the VMs of a lost node don't fail over until you confirm that it is off. Do so only when you have SEEN that it is off, with `hapair recover alone SURVIVOR` (if it is still running, both nodes write to the same disks and the data is destroyed)".to_owned()
        }),
        enabled: view.map(|view| view.fencing_enabled),
        devices,
        history: history.collect(),
        proved,
        warning: if answers.is_single() { None } else if method.uses_ssh() {
            Some("fencing uses SSH, which can't switch off a node that is dead, hung or unplugged: the VMs of such a node don't fail over until you confirm that it is off".to_owned())
        } else if answers.fencing.accept_unsafe_softdog && method.needs_watchdog() {
            Some("the answers file allows softdog as the watchdog: with softdog, a node whose kernel hangs does not reset itself".to_owned())
        } else if method.relies_only_on_bmcs() {
            Some(format!("{BMC_ONLY_WARNING}; to avoid this: {BMC_ONLY_REMEDY}"))
        } else {
            None
        },
    }
}

#[cfg(test)]
pub(crate) mod tests;
