//! Detects VMs that are off or frozen although they should be running, and picks the single most useful remedy.

use std::fmt;

use serde::Serialize;

use super::guest::GuestState;
use super::problem::{Kind, PAIR_OPTIONS, Problem, Remedy};
use super::vm::{Downtime, VmStatus};
use super::{CheckContext, ClusterStatus};
use crate::node::At;
use crate::pair::cluster::ClusterView;

/// The maximum number of VMs listed by name; above this, only the count is shown.
const MOST_NAMED: usize = 6;

/// The problems that keep all VMs from working, the most basic one first.
const OF_ALL_VMS: [Kind; 6] = [
    Kind::NodeUnclean,
    Kind::NoQuorum,
    Kind::AllStopped,
    Kind::AddressChangeUnfinished,
    Kind::UpdateUnfinished,
    Kind::NodeStandby,
];

/// VMs that should run and do not work.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Outage {
    /// The VMs whose guests do not run.
    pub off: Vec<String>,
    /// The VMs whose guests are paused, or wait for their disks.
    pub frozen: Vec<String>,
    /// Whether the cluster is ending the outage by itself.
    pub failover_in_progress: bool,
    /// The hapair command that ends the outage; `None` if there is no such command or a failover is in progress.
    pub command: Option<String>,
    /// The node that must be off before `command` is run.
    pub if_off: Option<String>,
}

pub(super) fn downtime(seen: CheckContext<'_>, vm: &VmStatus) -> Option<Downtime> {
    let guest_on = |at: At| seen.node(at)?.guests.as_ref()?.as_ref().ok()?.get(&vm.name).copied();
    let Some(view) = seen.view else {
        // Without a cluster, a VM is known to be off only if both hypervisors report that it is not running.
        let is_empty =
            |at: At| seen.node(at).is_some_and(|node| matches!(node.guests, Some(Ok(_)))) && guest_on(at).is_none();
        return At::BOTH.into_iter().all(is_empty).then_some(Downtime::Off);
    };
    if vm.to_stop || vm.role == "not in the CIB" {
        return None;
    }
    // Until a lost node is fenced, Pacemaker still reports the node's VMs as started.
    let is_lost = |at: &At| view.node(seen.names[*at]).is_some_and(|node| node.unclean) && guest_on(*at).is_none();
    let Some(host) = seen.host(vm).filter(|at| !is_lost(at) && vm.role != "Starting") else {
        return At::BOTH.into_iter().all(|at| guest_on(at).is_none()).then_some(Downtime::Off);
    };
    let copy = seen.mirror_of(&vm.name).and_then(|mirror| mirror.on(host));
    let is_saved = seen.node(host).is_some_and(|node| node.is_paused_on_purpose(&vm.name));
    match vm.guest {
        _ if copy.is_some_and(|copy| copy.devices().any(|device| device.is_suspended)) => Some(Downtime::Frozen),
        Some(GuestState::Crashed) => Some(Downtime::Off),
        Some(GuestState::Paused(_) | GuestState::Suspended) if !is_saved => Some(Downtime::Frozen),
        _ => None,
    }
}

impl ClusterStatus {
    /// The VMs that are off or frozen, except for VMs that a running command has stopped on purpose.
    pub fn outage(&self) -> Option<Outage> {
        let passing = || self.under_way.iter().flat_map(|run| &run.passing);
        let is_planned = |vm: &VmStatus| {
            passing().any(|it| {
                it.resource.as_ref() == Some(&vm.name) || [Kind::AllStopped, Kind::ClusterDown].contains(&it.kind)
            })
        };
        let down: Vec<&VmStatus> = self.vms.iter().filter(|vm| vm.downtime.is_some() && !is_planned(vm)).collect();
        if down.is_empty() || self.problems.is_empty() {
            return None;
        }
        let names = |how| down.iter().filter(|vm| vm.downtime == Some(how)).map(|vm| vm.name.clone()).collect();
        let own = || self.problems.iter().filter(|it| down.iter().any(|vm| it.resource.as_ref() == Some(&vm.name)));
        let failover_in_progress = self.view.as_ref().is_some_and(|view| self.is_fencing(view)) || {
            let is_taken_over = |it: &Problem| {
                it.because
                    .as_ref()
                    .is_some_and(|cause| [Kind::NodeUnreachable, Kind::NodeOffline].contains(&cause.kind))
            };
            let mut waiting = own().filter(|it| it.kind == Kind::ResourceDown).peekable();
            waiting.peek().is_some() && waiting.all(is_taken_over)
        };
        let of_all = OF_ALL_VMS.iter().flat_map(|kind| self.problems.iter().filter(move |it| it.kind == *kind));
        let root = |problem: &Problem| self.problems.iter().find(|it| Some(it.as_cause()) == problem.because);
        // One node in standby stops no VM as long as the other node is available.
        let has_no_host = self.view.iter().flat_map(|view| &view.nodes).all(|node| node.standby || !node.online);
        let applies = |it: &&Problem| has_no_host || ![Kind::NodeStandby, Kind::UpdateUnfinished].contains(&it.kind);
        let causes = of_all.filter(applies).chain(own().map(|it| root(it).unwrap_or(it)));
        let is_hapair = |remedy: &&Remedy| remedy.command.starts_with("hapair ");
        let remedy = causes.flat_map(|it| &it.remedies).find(is_hapair).filter(|_| !failover_in_progress);
        Some(Outage {
            off: names(Downtime::Off),
            frozen: names(Downtime::Frozen),
            failover_in_progress,
            command: remedy.map(|remedy| remedy.command.replace(&format!(" {PAIR_OPTIONS}"), "")),
            if_off: remedy
                .filter(|remedy| remedy.command.starts_with("hapair recover alone"))
                .and_then(|it| it.confirm.clone()),
        })
    }

    /// Whether the cluster is fencing a node, with no sign yet that the fencing will fail.
    fn is_fencing(&self, view: &ClusterView) -> bool {
        let has_failed = |name: &str| {
            let is_its_device = |id: &str| id == format!("fence-{name}") && self.fencing.method != "levels";
            view.failed_fencing(name).is_some() || view.failures.iter().any(|failure| is_its_device(&failure.resource))
        };
        let mut unclean = view.nodes.iter().filter(|node| node.unclean).peekable();
        let may_act = view.quorum && view.fencing_enabled && !view.maintenance;
        may_act && unclean.peek().is_some() && unclean.all(|node| !has_failed(&node.name))
    }
}

/// `OUTAGE: web and mail are off, db is frozen. If you have seen that node1 is off: hapair recover alone node2`
impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let clause = |vms: &[String], state: &str| match vms {
            [] => None,
            [one] => Some(format!("{one} is {state}")),
            _ if vms.len() > MOST_NAMED => Some(format!("{} VMs are {state}", vms.len())),
            [others @ .., last] => Some(format!("{} and {last} are {state}", others.join(", "))),
        };
        let clauses: Vec<String> = clause(&self.off, "off").into_iter().chain(clause(&self.frozen, "frozen")).collect();
        write!(f, "OUTAGE: {}", clauses.join(", "))?;
        match (&self.command, &self.if_off) {
            _ if self.failover_in_progress => write!(f, "; failover in progress"),
            (Some(command), Some(node)) => write!(f, ". If you have seen that {node} is off: {command}"),
            (Some(command), None) => write!(f, ". To end it: {command}"),
            (None, _) => Ok(()),
        }
    }
}
