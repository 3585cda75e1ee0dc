//! The state of the VMs in the answers, and of all other VMs in the cluster.

use serde::Serialize;

use super::guest::GuestState;
use super::node::NodeStatus;
use super::pending;
use crate::answers::{Answers, Vm};
use crate::node::TransportError;
use crate::pair::cluster::{BanView, ClusterView, ResourceView};
use crate::pair::vm_id::{RECORD, VmId};

/// The state of a VM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct VmStatus {
    /// The VM's name, which is also its Pacemaker resource id.
    pub name: String,
    /// `Started`, `Stopped`...; `unknown` if no cluster answers; `not in the CIB`.
    pub role: String,
    /// The node that the VM runs on.
    pub node: Option<String>,
    /// When the VM started on `node`, by Pacemaker's clock.
    pub since: Option<String>,
    /// The start time, formatted for display. The start of the QEMU process is preferred, because Pacemaker also counts
    /// a changed definition as a start.
    #[serde(skip)]
    pub started: Option<String>,
    /// The VM's memory in MiB; `None` if the user wrote the VM's configuration, or the VM is not in the answers.
    pub memory_mib: Option<u64>,
    /// Why the VM can't be live-migrated now; `None` if it can.
    pub bound: Option<String>,
    /// Whether the VM is meant to be stopped.
    pub to_stop: bool,
    /// Why the VM is out of service although it should be running.
    pub downtime: Option<Downtime>,
    /// The state that the hypervisor reports, if the VM is started and the hypervisor answers.
    pub guest: Option<GuestState>,
    /// The changes that take effect at the VM's next restart; known under KVM only.
    pub pending: Vec<String>,
}

/// The names of the VMs in the answers, and then those of the cluster's other VMs.
pub fn names<'a>(answers: &'a Answers, view: Option<&'a ClusterView>) -> impl Iterator<Item = &'a str> {
    let others =
        view.into_iter().flat_map(|view| &view.resources).filter(|it| it.is_vm() && answers.vm(&it.id).is_none());
    answers.vms.iter().map(|vm| vm.name.as_str()).chain(others.map(|resource| resource.id.as_str()))
}

/// The id that the nodes have recorded for a VM.
pub fn id(nodes: &[Result<NodeStatus, TransportError>; 2], vm: &str) -> VmId {
    let record = nodes.iter().flatten().find_map(|node| node.notes.get(&format!("{RECORD}{vm}")));
    record.map(|line| VmId::parse(line)).unwrap_or_default()
}

/// Why a VM that should run does not work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Downtime {
    /// The guest is not running.
    Off,
    /// The guest is paused, or is waiting for its disk.
    Frozen,
}

/// The state of all VMs, without `bound` and `downtime`, which depend on the whole pair.
pub(super) fn all(
    answers: &Answers,
    view: Option<&ClusterView>,
    nodes: &[Result<NodeStatus, TransportError>; 2],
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
                to_stop: resource.is_some_and(ResourceView::is_target_stopped),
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
