//! The state of the VMs: those of the answers, and all others that the cluster has.

use serde::Serialize;

use super::guest::GuestState;
use super::node::NodeStatus;
use super::pending;
use crate::answers::{Answers, Vm};
use crate::node::Lost;
use crate::pair::cluster::{BanView, ClusterView, ResourceView};
use crate::pair::vm_id::{RECORD, VmId};

/// The state of a VM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct VmStatus {
    /// Its name, which is also the id of its resource.
    pub name: String,
    /// `Started`, `Stopped`...; `unknown` if no cluster answers; `not in the CIB`.
    pub role: String,
    /// The node it runs on.
    pub node: Option<String>,
    /// Since when it has been running there, by Pacemaker's clock.
    pub since: Option<String>,
    /// The same for people, and by its QEMU where there is one: Pacemaker also counts a changed definition as a start.
    #[serde(skip)]
    pub started: Option<String>,
    /// Memory in MiB that it needs; `None` if the user wrote its configuration, or the answers lack it.
    pub memory_mib: Option<u64>,
    /// Why it can't move now; `None` if it can.
    pub bound: Option<String>,
    /// It is meant to be stopped.
    pub to_stop: bool,
    /// Why it does not work although it should run.
    pub downtime: Option<Downtime>,
    /// What the hypervisor says about it, if it is started and the hypervisor answers.
    pub guest: Option<GuestState>,
    /// The changes that wait for its restart; known under KVM only.
    pub pending: Vec<String>,
}

/// The names of the VMs in the answers, and then those of the cluster's other VMs.
pub fn names<'a>(answers: &'a Answers, view: Option<&'a ClusterView>) -> impl Iterator<Item = &'a str> {
    let others =
        view.into_iter().flat_map(|view| &view.resources).filter(|it| it.is_vm() && answers.vm(&it.id).is_none());
    answers.vms.iter().map(|vm| vm.name.as_str()).chain(others.map(|resource| resource.id.as_str()))
}

/// The id that the nodes have recorded for a VM.
pub fn id(nodes: &[Result<NodeStatus, Lost>; 2], vm: &str) -> VmId {
    let record = nodes.iter().flatten().find_map(|node| node.notes.get(&format!("{RECORD}{vm}")));
    record.map(|line| VmId::parse(line)).unwrap_or_default()
}

/// Why a VM that should run does not work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Downtime {
    /// Its guest does not run.
    Off,
    /// Its guest is paused, or waits for its disk.
    Frozen,
}

/// The state of all VMs, without `bound` and `downtime`, which depend on the whole pair.
pub(super) fn all(
    answers: &Answers,
    view: Option<&ClusterView>,
    nodes: &[Result<NodeStatus, Lost>; 2],
) -> Vec<VmStatus> {
    names(answers, view)
        .map(|vm| {
            let resource = view.and_then(|view| view.resources.iter().find(|resource| resource.id == vm));
            let node = resource.and_then(|resource| resource.nodes.first().cloned());
            let start = node.as_ref().and_then(|node| view?.operation(vm, Some(node), &["start", "migrate_from"]));
            let host = answers.names().into_iter().zip(nodes).find(|(name, _)| node.as_deref() == Some(name));
            let host = host
                .filter(|_| resource.is_some_and(|resource| resource.role == "Started"))
                .and_then(|(_, host)| host.as_ref().ok());
            let guest = host.and_then(|host| host.guests.as_ref()?.as_ref().ok()?.get(vm).copied());
            let id = id(nodes, vm);
            let pending =
                host.and_then(|host| Some(pending::changes(answers, answers.vm(vm)?, &id, host.domains.get(vm)?)));
            let qemu = host.and_then(|host| {
                jiff::Timestamp::from_second(host.notes.get(&format!("qemu-{vm}.pid"))?.parse().ok()?).ok()
            });
            VmStatus {
                name: vm.to_owned(),
                role: match (view, resource) {
                    (None, _) => "unknown".to_owned(),
                    (Some(_), None) => "not in the CIB".to_owned(),
                    (Some(_), Some(resource)) => resource.role.clone(),
                },
                to_stop: resource.is_some_and(ResourceView::is_to_stop),
                node,
                since: start.map(|it| it.changed.clone()),
                started: qemu.map(crate::time::show).or(start.map(crate::pair::cluster::OperationView::time)),
                memory_mib: answers.vm(vm).and_then(Vm::memory_mib),
                bound: None,
                downtime: None,
                guest,
                pending: pending.unwrap_or_default(),
            }
        })
        .collect()
}

/// The constraint that keeps a resource away from a node, if there is one.
pub(super) fn ban<'a>(view: &'a ClusterView, resource: &str, node: &str) -> Option<&'a BanView> {
    view.bans
        .iter()
        .filter(|ban| ban.resource == resource && ban.node == node && ban.weight < 0)
        .min_by_key(|ban| ban.weight)
}
