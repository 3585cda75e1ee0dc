//! The state of the VMs in the answers file.

use serde::Serialize;

use super::guest::GuestState;
use super::node::NodeStatus;
use crate::answers::Answers;
use crate::node::Lost;
use crate::pair::cluster::{BanView, ClusterView, ResourceView};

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
    /// Memory in MiB that it needs; `None` if the user wrote its configuration.
    pub memory_mib: Option<u64>,
    /// Why it can't move now; `None` if it can.
    pub bound: Option<String>,
    /// It is meant to be stopped.
    pub to_stop: bool,
    /// What the hypervisor says about it, if it is started and the hypervisor answers.
    pub guest: Option<GuestState>,
}

/// The state of all VMs, without `bound`, which depends on the whole pair.
pub(super) fn all(
    answers: &Answers,
    view: Option<&ClusterView>,
    nodes: &[Result<NodeStatus, Lost>; 2],
) -> Vec<VmStatus> {
    answers
        .vms
        .iter()
        .map(|vm| {
            let resource = view.and_then(|view| view.resources.iter().find(|resource| resource.id == vm.name));
            let node = resource.and_then(|resource| resource.nodes.first().cloned());
            let since = node.as_ref().and_then(|node| {
                view?
                    .operation(&vm.name, Some(node), &["start", "migrate_from"])
                    .map(|operation| operation.changed.clone())
            });
            let host = answers.names().into_iter().zip(nodes).find(|(name, _)| node.as_deref() == Some(name));
            let guest = host
                .filter(|_| resource.is_some_and(|resource| resource.role == "Started"))
                .and_then(|(_, host)| host.as_ref().ok()?.guests.as_ref()?.as_ref().ok()?.get(&vm.name).copied());
            VmStatus {
                name: vm.name.clone(),
                role: match (view, resource) {
                    (None, _) => "unknown".to_owned(),
                    (Some(_), None) => "not in the CIB".to_owned(),
                    (Some(_), Some(resource)) => resource.role.clone(),
                },
                to_stop: resource.is_some_and(ResourceView::is_to_stop),
                node,
                since,
                memory_mib: vm.memory_mib(),
                bound: None,
                guest,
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
