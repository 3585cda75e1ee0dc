//! The current state of a pair: what was found, what is wrong, and how to fix it. Nothing here changes anything.

pub mod backup;
mod bmc;
mod checks;
mod copies;
pub mod corosync;
mod follows;
pub mod guest;
mod handler;
pub mod hardware;
mod left;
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
pub mod proof;
mod replicas;
mod sbd;
pub mod single;
mod snapshots;
mod split_brain;
pub mod stability;
pub mod trouble;
pub mod under_way;
mod unfinished;
pub mod ups;
pub mod vm;
mod web;
pub mod witness;

use serde::Serialize;

use crate::answers::{ANOTHER_WAY, Answers, GOES_WITH_THE_POWER, HypervisorKind};
use crate::node::{At, Cmd, Lost, Output, Pair};
use crate::pair::cluster::{ClusterView, FencingView, OperationView, ResourceView};
use crate::pair::copies::Comparison;
use crate::pair::drbd::DiskState;
use crate::pair::drbd::mirror::Mirror;

use loss::Loss;
use move_proof::MoveProof;
use node::NodeStatus;
use proof::Proved;
use trouble::Trouble;
use vm::VmStatus;

/// The state of the whole pair.
#[derive(Debug, Clone)]
pub struct ClusterStatus {
    /// What each node reports, or why it can't be reached.
    pub nodes: [Result<NodeStatus, Lost>; 2],
    /// The cluster as seen by a node that has quorum, or by any node if neither has.
    pub view: Option<ClusterView>,
    /// The VMs in the answers, and all others that the cluster has.
    pub vms: Vec<VmStatus>,
    /// The DRBD resources.
    pub mirrors: Vec<Mirror>,
    /// What can switch a node off.
    pub fencing: Fencing,
    /// Whether a live move has been tried; `None` if the pair makes no such proof.
    pub move_proof: Option<MoveProof>,
    /// `None` if the answers have no witness.
    pub witness: Option<witness::WitnessStatus>,
    /// What would happen if a node were lost now.
    pub losses: [Loss; 2],
    /// The backups of each VM; empty if the answers ask for none.
    pub backups: Vec<backup::BackupStatus>,
    /// Their second repository, if the answers have one.
    pub backup_copy: Option<backup::CopyStatus>,
    /// What people and timers are doing to it.
    pub under_way: Vec<under_way::Activity>,
    /// Everything that is wrong.
    pub troubles: Vec<Trouble>,
    /// What the pair lacks although it works.
    pub notices: Vec<notice::Notice>,
}

/// What can switch a node off.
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
    /// Whether it is proved that each node can be switched off.
    pub proved: Vec<Proved>,
    /// What you have to do if every device has failed, when the last fencing level is manual.
    pub last_level: Option<String>,
    /// A warning about the fencing method, shown for as long as it applies.
    pub warning: Option<String>,
}

/// A fencing device.
#[derive(Debug, Clone, Serialize)]
pub struct Device {
    /// Its id.
    pub id: String,
    /// `stonith:fence_ipmilan`.
    pub agent: String,
    /// The nodes it runs on.
    pub nodes: Vec<String>,
    /// Result of the last monitor action, its interval, and since when the result has been the same, by Pacemaker's clock.
    /// Pacemaker records no time for a monitor that returns the same result as the one before.
    pub monitor: Option<String>,
}

/// What the checks look at.
#[derive(Clone, Copy)]
struct CheckContext<'a> {
    answers: &'a Answers,
    /// The names of the nodes.
    names: [&'a str; 2],
    nodes: &'a [Result<NodeStatus, Lost>; 2],
    view: Option<&'a ClusterView>,
    vms: &'a [VmStatus],
    mirrors: &'a [Mirror],
}

impl<'a> CheckContext<'a> {
    /// What a node reports; `None` if it can't be reached.
    fn node(&self, at: At) -> Option<&'a NodeStatus> {
        self.nodes[at].as_ref().ok()
    }

    /// The nodes that can be reached, with their names.
    fn reached(&self) -> impl Iterator<Item = (&'a str, &'a NodeStatus)> {
        self.names.into_iter().zip(self.nodes).filter_map(|(name, node)| Some((name, node.as_ref().ok()?)))
    }

    /// The peer of the node `name`.
    fn peer(&self, name: &str) -> &'a str {
        if self.names[0] == name { self.names[1] } else { self.names[0] }
    }

    /// The node called `name`.
    fn at(&self, name: &str) -> Option<At> {
        At::BOTH.into_iter().find(|at| self.names[*at] == name)
    }

    /// The node that a VM runs on.
    fn host(&self, vm: &VmStatus) -> Option<At> {
        self.at(vm.node.as_deref()?)
    }

    /// Whether the cluster may place VMs on a node.
    fn takes_vms(&self, at: At) -> bool {
        let node = self.view.and_then(|view| view.node(self.names[at]));
        node.is_some_and(|node| node.is_ready() && !node.standby && !node.maintenance)
    }

    /// Whether neither hapair nor the cluster reaches a node.
    fn is_gone(&self, at: At) -> bool {
        self.node(at).is_none() && self.view.and_then(|view| view.node(self.names[at])).is_none_or(|node| !node.online)
    }

    /// Whether libvirt runs on a node, but without the KVM that the guests need.
    fn lacks_kvm(&self, node: &NodeStatus) -> bool {
        self.answers.hypervisor.kind == HypervisorKind::Kvm
            && node.hypervisor == "none"
            && matches!(node.guests, Some(Ok(_)))
    }

    /// The mirror that holds a VM's disks.
    fn mirror_of(&self, vm: &str) -> Option<&'a Mirror> {
        self.mirrors.iter().find(|mirror| mirror.vms.iter().any(|name| name == vm))
    }

    /// Whether DRBD's fence handler has banned a node's copy.
    fn banned(&self, mirror: &Mirror, at: At) -> bool {
        let id = mirror.handler_ban();
        self.view.is_some_and(|view| view.bans.iter().any(|ban| ban.id == id && ban.node == self.names[at]))
    }

    /// Whether DRBD or the cluster knows that a node's copy lacks writes.
    fn known_old(&self, mirror: &Mirror, at: At) -> bool {
        self.banned(mirror, at)
            || mirror.on(at).is_some_and(|copy| matches!(copy.disk(), DiskState::Outdated | DiskState::Inconsistent))
    }

    /// The VMs that run on the node `name`.
    fn vms_on(&self, name: &str) -> Vec<&'a VmStatus> {
        self.vms.iter().filter(|vm| vm.node.as_deref() == Some(name)).collect()
    }
}

impl ClusterStatus {
    /// Queries both nodes in parallel, with one round trip each.
    #[must_use]
    pub fn look(answers: &Answers, pair: &Pair) -> Self {
        Self::judge(answers, At::both(|at| NodeStatus::look(answers, pair, at)))
    }

    /// Like [`ClusterStatus::look`], without asking the scheduler or the hypervisor, which may hang on the very VM that is to be stopped.
    /// `extra` is read in the same round trip; its output is empty for a node that can't be reached.
    #[must_use]
    pub fn quick_look(answers: &Answers, pair: &Pair, extra: Option<&Cmd>) -> (Self, [Output; 2]) {
        let mut reads = node::reads(answers);
        reads.extend(extra.map(|read| ("extra", read.clone())));
        let replies = At::both(|at| pair.at(at).read_named(reads.clone()));
        let extras = replies.each_ref().map(|reply| reply.as_ref().map(|it| it["extra"].clone()).unwrap_or_default());
        (Self::judge(answers, replies.map(|reply| Ok(NodeStatus::parse(answers, &reply?)))), extras)
    }

    /// Queries only Pacemaker, DRBD and hapair's state files, for a command that is in a hurry. The list of problems is not valid.
    #[must_use]
    pub fn of_cluster_and_mirrors(answers: &Answers, pair: &Pair) -> Self {
        let mut reads = node::reads(answers);
        reads.retain(|(name, _)| ["drbd", "cluster", "cib"].contains(name));
        reads.push(node::notes());
        Self::judge(answers, At::both(|at| Ok(NodeStatus::parse(answers, &pair.at(at).read_named(reads.clone())?))))
    }

    /// [`ClusterStatus::view`] with the node that it is from.
    pub fn cluster(&self) -> Option<(At, &ClusterView)> {
        best_view(&self.nodes)
    }

    /// [`ClusterStatus::cluster`], if it still has to be told to stop everything and keep it stopped.
    ///
    /// Without quorum it runs nothing, and would carry out no stop. If an interrupted run has told it already, the nodes may
    /// be leaving it, and soon none can be asked.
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

    /// Works out the state from what the nodes reported.
    #[must_use]
    pub fn judge(answers: &Answers, nodes: [Result<NodeStatus, Lost>; 2]) -> Self {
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
        let unproved = proof::troubles(&proved);
        let fencing = fencing(answers, view.as_ref(), proved);
        let losses = At::BOTH.map(|lost| loss::judge(seen, lost));
        let mut troubles = unfinished::troubles(seen);
        troubles.extend(checks::all(seen));
        troubles.extend(guest::troubles(seen));
        troubles.extend(stability::troubles(seen));
        troubles.extend(hardware::troubles(seen));
        troubles.extend(snapshots::troubles(seen));
        troubles.extend(placement::troubles(seen));
        troubles.extend(loss::troubles(seen));
        troubles.extend(left::troubles(seen));
        troubles.extend(bmc::troubles(seen));
        troubles.extend(sbd::troubles(seen));
        troubles.extend(witness::troubles(seen));
        troubles.extend(loss::quorum_services(seen));
        troubles.extend(web::troubles(seen));
        ups::add_troubles(seen, &mut troubles);
        let witness = witness::status(seen);
        for (name, node) in seen.reached() {
            for trouble in node.handler.troubles(answers, name) {
                // When both nodes have the same trouble with DRBD's handler, report it once: one command fixes both.
                if !troubles.iter().any(|known| known.kind == trouble.kind && known.node == trouble.node) {
                    troubles.push(trouble);
                }
            }
        }
        troubles.extend(unproved);
        let move_proof = MoveProof::of(seen).filter(|_| !answers.is_single());
        troubles.extend(move_proof.as_ref().and_then(MoveProof::trouble));
        let backups = backup::all(seen);
        let backup_copy = backup::copy(seen, &backups);
        troubles.extend(backup::troubles(seen, &backups));
        single::replace_troubles(seen, &mut troubles);
        follows::mark(seen, &mut troubles);
        name_the_working_node(seen, &mut troubles);
        let under_way = under_way::all(seen);
        let notices = notice::all(seen);
        Self {
            nodes,
            view,
            vms,
            mirrors,
            fencing,
            move_proof,
            witness,
            losses,
            backups,
            backup_copy,
            under_way,
            troubles,
            notices,
        }
    }

    /// The troubles that are not caused by another one.
    pub fn causes(&self) -> impl Iterator<Item = &Trouble> {
        self.troubles.iter().filter(|trouble| trouble.because.is_none())
    }

    /// What is recorded about the copies of a mirror.
    pub fn comparison(&self, resource: &str) -> Option<Comparison> {
        copies::comparison(&self.nodes, resource)
    }

    /// Neither node can be reached.
    #[must_use]
    pub fn unreachable(&self) -> bool {
        self.nodes.iter().all(Result::is_err)
    }
}

/// Pacemaker's tools only work where the cluster runs.
fn name_the_working_node(seen: CheckContext<'_>, troubles: &mut [Trouble]) {
    let running: Vec<_> = seen.reached().filter(|(_, node)| node.cluster.is_ok()).collect();
    let [(name, _)] = running[..] else { return };
    for mend in troubles.iter_mut().flat_map(|trouble| &mut trouble.mend).filter(|mend| mend.on == "either node") {
        mend.on = name.to_owned();
    }
}

/// Nodes that don't see each other report different views. The view of the node with quorum counts, because only that node may act.
fn best_view(nodes: &[Result<NodeStatus, Lost>; 2]) -> Option<(At, &ClusterView)> {
    let views = At::BOTH.into_iter().filter_map(|at| Some((at, nodes[at].as_ref().ok()?.cluster.as_ref().ok()?)));
    views.min_by_key(|(_, view)| !view.quorum)
}

/// The last recurring monitor of a device on the node where it runs. The probes on other nodes don't count: they find nothing.
fn monitor(view: &ClusterView, device: &ResourceView) -> Option<String> {
    let mut all = view.operations.iter().rev();
    let recurring = |operation: &&OperationView| operation.task == "monitor" && operation.interval_ms > 0;
    let here = |operation: &&OperationView| operation.resource == device.id && device.nodes.contains(&operation.node);
    all.find(|operation| recurring(operation) && here(operation)).map(OperationView::words)
}

fn fencing(answers: &Answers, view: Option<&ClusterView>, proved: Vec<Proved>) -> Fencing {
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
    let history = view.iter().flat_map(|view| &view.fencings).take(3).map(FencingView::words);
    Fencing {
        method: if answers.is_single() { "none" } else { method.name() },
        last_level: method.ends_in_a_person().then(|| {
            "manual: if every device fails, nothing is taken over from a lost node until you confirm that it is off. Do so only when you have SEEN that it is off, with `hapair recover alone SURVIVOR` (if it is still running, both nodes write to the same disks and the data is destroyed)".to_owned()
        }),
        enabled: view.map(|view| view.fencing_enabled),
        devices,
        history: history.collect(),
        proved,
        warning: if answers.is_single() { None } else if method.uses_ssh() {
            Some("fencing uses SSH, which can't switch off a node that is dead, hung or unplugged: nothing is taken over from such a node until you confirm that it is off".to_owned())
        } else if answers.fencing.accept_unsafe_softdog && method.needs_watchdog() {
            Some("the answers file allows softdog as the watchdog: with softdog, a node whose kernel hangs does not reset itself".to_owned())
        } else if method.goes_with_the_power() {
            Some(format!("{GOES_WITH_THE_POWER}; to avoid this: {ANOTHER_WAY}"))
        } else {
            None
        },
    }
}

#[cfg(test)]
pub(crate) mod tests;
