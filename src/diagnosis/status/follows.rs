//! Links problems to their root cause. A secondary problem disappears with its cause: for example, an inactive node
//! also takes down its side of every mirror and link.

use super::corosync::REPLICATION_LINK;
use super::problem::{Cause, Kind, Problem, Property};
use super::vm::ban;
use super::{CheckContext, guest, unfinished};
use crate::answers::{Answers, Layout, Start};
use crate::node::At;
use crate::pair::cluster::{ClusterView, ResourceView};

/// Sets `because` to the root cause on every problem that is caused by another problem.
pub(super) fn mark(seen: CheckContext<'_>, problems: &mut [Problem]) {
    mark_inactive_nodes(seen, problems);
    mark_effects(problems, |cause, effect| unfinished::explains(seen, cause, effect));
    mark_effects(problems, |cause, effect| leads_to(seen, cause, effect));
    mark_effects(problems, |cause, effect| is_part_of_failover(seen, cause, effect));
    // This runs last, so that the consequences of a disconnected mirror are also attributed to the failed link.
    mark_effects(problems, |cause, effect| {
        (cause.kind, effect.kind) == (Kind::LinkDown, Kind::Disconnected)
            && cause.resource.as_deref() == Some(REPLICATION_LINK)
    });
}

fn mark_effects(problems: &mut [Problem], leads_to: impl Fn(&Problem, &Problem) -> bool) {
    for index in 0..problems.len() {
        let effect = &problems[index];
        let root = |cause: &&Problem| cause.because.is_none() && *cause != effect && leads_to(cause, effect);
        let Some(cause) = problems.iter().find(root).filter(|_| effect.because.is_none()) else { continue };
        let (cause, effect) = (Some(cause.as_cause()), Some(effect.as_cause()));
        problems[index].because = cause.clone();
        for indirect in problems.iter_mut().filter(|problem| problem.because == effect) {
            indirect.because = cause.clone();
        }
    }
}

/// Whether `effect` can't be repaired, or needs no repair of its own, as long as `cause` lasts.
fn leads_to(seen: CheckContext<'_>, cause: &Problem, effect: &Problem) -> bool {
    let same_resource = cause.resource == effect.resource;
    let same_node = cause.node == effect.node;
    let fencing = |id: &String| seen.view.is_some_and(|view| view.fencing_devices().any(|device| device.id == *id));
    let shared = seen.answers.storage.layout == Layout::Ocfs2 && !effect.resource.as_ref().is_some_and(fencing);
    match (cause.kind, effect.kind) {
        (Kind::NoQuorum, Kind::NodeUnclean | Kind::ResourceDown | Kind::CopyUnconfirmed)
        | (Kind::NodeUnclean | Kind::AllStopped, Kind::ResourceDown) => true,
        (Kind::NoQuorum | Kind::ClusterDown | Kind::AllStopped, Kind::DrbdDown | Kind::NotMounted) => {
            cluster_runs_storage(seen.answers)
        }
        (Kind::Standalone | Kind::DrbdDown, Kind::Disconnected)
        | (Kind::RestoreUnfinished | Kind::RollbackUnfinished, Kind::ResourceDown | Kind::ActionFailed)
        | (Kind::VmUnstable, Kind::ActionFailed | Kind::ResourceDown | Kind::VmNoFailover | Kind::VmCrashed) => {
            same_resource
        }
        // All mirrors of a node are on one disk, and one command reattaches them all.
        (Kind::Diskless, Kind::Diskless) => same_node && cause.resource < effect.resource,
        // Both ends of one broken link.
        (Kind::Disconnected, Kind::Disconnected) | (Kind::LinkDown, Kind::LinkDown) => {
            same_resource && cause.node.as_deref() == Some(seen.names[0])
        }
        (
            Kind::SplitBrain | Kind::CopyUnconfirmed | Kind::NotUpToDate,
            Kind::ResourceDown | Kind::ActionFailed | Kind::NotMounted,
        ) => same_resource || shared,
        (Kind::Resync | Kind::Standalone | Kind::Disconnected, Kind::ResourceDown | Kind::NotMounted) => {
            same_resource || shared
        }
        // The constraint drbd-needs-disk moves all resources off a diskless node.
        (Kind::Diskless, Kind::NotMounted) => same_node && cluster_runs_storage(seen.answers),
        (Kind::Diskless, Kind::ResourceDown) => {
            effect.resource.as_ref().is_some_and(|id| id.ends_with("-clone")) && shared
        }
        (Kind::BmcCertificate, Kind::ActionFailed | Kind::ResourceDown) => {
            let is_its_device = |id: &String| cause.node.as_ref().is_some_and(|node| id.ends_with(&format!("-{node}")));
            effect.resource.as_ref().is_some_and(|id| fencing(id) && is_its_device(id))
        }
        (Kind::PoolFull, Kind::HypervisorDown) => same_node,
        (kind, effect) if kind.has(Property::LeftCluster) => {
            effect.has(Property::PeerAway) || same_node && effect.has(Property::NodeAway) || effect == Kind::ClusterDown
        }
        _ => false,
    }
}

/// Whether `effect` will resolve itself once the VMs of a lost node have started on the survivor, which takes minutes
/// with many VMs or with OCFS2. The remedy for `effect` would only disturb the failover. A start that fails or times
/// out does not count as part of the failover.
fn is_part_of_failover(seen: CheckContext<'_>, cause: &Problem, effect: &Problem) -> bool {
    let Some(view) = seen.view.filter(|view| view.quorum && view.fencing_enabled) else { return false };
    let is_lost = |at: &At| {
        [Kind::NodeUnreachable, Kind::NodeOffline].contains(&cause.kind)
            && cause.node.as_deref() == Some(seen.names[*at])
            && view.node(seen.names[*at]).is_some_and(|node| !node.online && !node.unclean)
    };
    let Some(survivor) = At::BOTH.into_iter().find(is_lost).map(At::peer) else { return false };
    let (name, Some(node)) = (seen.names[survivor], seen.node(survivor)) else { return false };
    let Some(Ok(forecast)) = &node.forecast else { return false };
    let is_coming = |id: &&str| {
        seen.vms.iter().any(|vm| vm.name == *id)
            && forecast.runs(id, name)
            && view.resources.iter().any(|it| it.id == *id && it.managed && !it.failed && !it.blocked)
            && !view.failures.iter().any(|failure| failure.resource == *id && failure.node == name)
    };
    let mut coming = view.down().into_iter().map(|(id, _)| id).filter(is_coming);
    match effect.kind {
        Kind::ResourceDown => coming.any(|id| effect.resource.as_deref() == Some(id)),
        // libvirt can't report the state of a guest whose start is waiting for the lost node's locks.
        Kind::HypervisorDown => {
            seen.answers.storage.layout == Layout::Ocfs2
                && effect.node.as_deref() == Some(name)
                && node.hypervisor_error().is_some_and(guest::is_timeout)
                && coming.next().is_some()
        }
        _ => false,
    }
}

/// Whether Pacemaker manages the storage. DRBD and the mount started by a boot script, and per-VM mirrors, stay up
/// without the cluster.
fn cluster_runs_storage(answers: &Answers) -> bool {
    answers.storage.layout == Layout::Ocfs2 && answers.storage.start == Start::Cluster
}

fn mark_inactive_nodes(seen: CheckContext<'_>, problems: &mut [Problem]) {
    let Some(view) = seen.view else { return };
    for at in At::BOTH {
        let away = InactiveNode {
            answers: seen.answers,
            view,
            name: seen.names[at],
            peer: seen.names[at.peer()],
            peer_tells_sbd: seen.node(at.peer()).is_some_and(|node| node.sbd.is_ok()),
        };
        let Some(cause) = away.cause(problems) else { continue };
        for problem in problems.iter_mut().filter(|problem| problem.because.is_none()) {
            if problem.kind != cause && away.explains(cause, problem) {
                problem.because = Some(Cause { kind: cause, node: Some(away.name.to_owned()), resource: None });
            }
        }
    }
}

/// A node that may be inactive.
struct InactiveNode<'a> {
    answers: &'a Answers,
    view: &'a ClusterView,
    name: &'a str,
    peer: &'a str,
    /// Whether the peer has reported its SBD settings.
    peer_tells_sbd: bool,
}

impl InactiveNode<'_> {
    /// The problem that makes the node inactive; `None` if the node is active. A node that the cluster can reach but
    /// hapair can't is still active.
    fn cause(&self, problems: &[Problem]) -> Option<Kind> {
        let offline = self.view.node(self.name).is_none_or(|node| !node.online);
        let causes = [
            (Kind::Locked, true),
            (Kind::NodeUnreachable, offline),
            (Kind::NodeOffline, true),
            (Kind::NodeStandby, true),
        ];
        let found = |kind| problems.iter().any(|one| one.kind == kind && one.node.as_deref() == Some(self.name));
        causes.into_iter().find(|(kind, counts)| *counts && found(*kind)).map(|(kind, _)| kind)
    }

    fn explains(&self, cause: Kind, problem: &Problem) -> bool {
        let on = |node: &str| problem.node.as_deref() == Some(node);
        let storage = matches!(cause, Kind::NodeUnreachable | Kind::Locked) || cluster_runs_storage(self.answers);
        let is_off = cause == Kind::NodeUnreachable && self.view.node(self.name).is_some_and(|node| !node.unclean);
        match problem.kind {
            Kind::NodeOffline => on(self.name),
            Kind::NodeBehind => cause != Kind::NodeStandby && on(self.name),
            // A power failure also takes down the server's BMC. The failed fencing matters only until the node is known
            // to be off.
            Kind::FencingFailed => is_off && on(self.name),
            Kind::ActionFailed => is_off && self.concerns_own_fencing_device(problem),
            // A node that boots brings its mirrors up first, and connects them later.
            Kind::DrbdDown | Kind::Standalone | Kind::NotMounted => storage && on(self.name),
            Kind::Disconnected => storage && on(self.peer),
            Kind::LinkDown => cause != Kind::NodeStandby && on(self.peer),
            Kind::FencingUntold => cause == Kind::NodeUnreachable && self.peer_tells_sbd,
            Kind::ResourceDown => {
                let is_peer_off = self.view.node(self.peer).is_some_and(|node| !node.online && !node.unclean);
                is_off && self.concerns_own_fencing_device(problem)
                    || cause == Kind::NodeStandby && is_peer_off
                    || self.view.fencing_devices().any(|device| self.needs(device, problem))
            }
            _ => false,
        }
    }

    /// Whether the problem concerns a fencing device that switches this node off.
    fn concerns_own_fencing_device(&self, problem: &Problem) -> bool {
        let is_its = |id: &String| {
            id.ends_with(&format!("-{}", self.name)) && self.view.fencing_devices().any(|it| it.id == *id)
        };
        problem.resource.as_ref().is_some_and(is_its)
    }

    /// Whether the problem concerns a fencing device that may only run on this node, such as the device that fences the
    /// peer.
    fn needs(&self, device: &ResourceView, problem: &Problem) -> bool {
        problem.resource.as_ref() == Some(&device.id)
            && device.nodes.is_empty()
            && ban(self.view, &device.id, self.peer).is_some()
    }
}
