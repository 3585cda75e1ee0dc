//! Predicts what would happen if a node were lost now: which VMs would fail over, and what would prevent the failover.

use serde::Serialize;

use super::problem::{Kind, Problem};
use super::{CheckContext, placement};
use crate::answers::{FencingMethod, HypervisorKind, Layout};
use crate::features::witness::status as witness;
use crate::node::At;
use crate::pair::drbd::DiskState;

/// The consequences of losing one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Loss {
    /// The node that would be lost.
    pub node: String,
    /// The VMs on the lost node, which would have to fail over.
    pub taken_over: Vec<String>,
    /// The VMs in `taken_over` that would start on the other node without manual intervention.
    pub would_start: Vec<String>,
    /// Why VMs would not start, or not automatically; empty if nothing prevents the failover.
    pub obstacles: Vec<String>,
    /// What would happen instead if the node had a total power failure; `None` if fencing works without the node's BMC.
    pub without_power: Option<String>,
    /// The node is already lost.
    pub lost_already: bool,
}

/// Works out the consequences of losing a node.
pub(super) fn evaluate(seen: CheckContext<'_>, lost: At) -> Loss {
    let gone = seen.names[lost];
    let offline = || seen.view.is_some_and(|view| view.node(gone).is_none_or(|node| !node.online));
    let (here, left) = (seen.vms_on(gone), seen.names[lost.peer()]);
    let mut obstacles = common_obstacles(seen, lost);
    let possible = obstacles.is_empty();
    let mut would_start = Vec::new();
    for vm in &here {
        let own = placement::failover_obstacles(seen, vm, lost.peer());
        if possible && own.is_empty() {
            would_start.push(vm.name.clone());
        }
        for obstacle in own {
            if !obstacles.contains(&obstacle) {
                obstacles.push(obstacle);
            }
        }
    }
    let unknown: Vec<&str> = here.iter().filter(|vm| vm.memory_mib.is_none()).map(|vm| vm.name.as_str()).collect();
    if !unknown.is_empty() {
        obstacles.push(format!(
            "it is unknown how much memory {} needs, because the configuration is your own: make sure that {left} has enough free memory",
            unknown.join(", ")
        ));
    }
    Loss {
        node: gone.to_owned(),
        taken_over: here.iter().map(|vm| vm.name.clone()).collect(),
        would_start,
        obstacles,
        without_power: without_power(seen, lost),
        lost_already: seen.node(lost).is_none() && offline(),
    }
}

fn without_power(seen: CheckContext<'_>, lost: At) -> Option<String> {
    let (gone, left) = (seen.names[lost], seen.names[lost.peer()]);
    let names = |node: &str| seen.vms_on(node).iter().map(|vm| vm.name.as_str()).collect::<Vec<_>>().join(", ");
    let remedy = format!("until you run `hapair recover alone {left}`");
    let resumes = seen.node(lost.peer()).is_some_and(|node| node.notes.contains_key("lease"));
    let freeze = if resumes { "freeze for up to five minutes".to_owned() } else { format!("freeze {remedy}") };
    let effects = [(names(gone), format!("stay off {remedy}")), (names(left), freeze)];
    let effects: Vec<String> =
        effects.iter().filter(|(vms, _)| !vms.is_empty()).map(|(vms, how)| format!("{vms} would {how}")).collect();
    let method = &seen.answers.fencing.method;
    let is_usable = |level: &&FencingMethod| level.watchdog().is_none() || !witness::is_suspended(seen);
    let needs_bmc = |level: &FencingMethod| matches!(level, FencingMethod::Manual) || level.relies_only_on_bmcs();
    (method.individual_methods().iter().filter(is_usable).all(needs_bmc) && !effects.is_empty())
        .then(|| format!("if {gone} loses its power, its BMC can't be reached: {}", effects.join(", and ")))
}

/// The obstacles to failover that affect all VMs.
fn common_obstacles(seen: CheckContext<'_>, lost: At) -> Vec<String> {
    let (answers, gone, left) = (seen.answers, seen.names[lost], seen.names[lost.peer()]);
    let Some(survivor) = seen.node(lost.peer()) else { return vec![format!("{left} can't be reached")] };
    let Some(view) = seen.view else { return vec!["the cluster is not running".to_owned()] };
    let mut found = Vec::new();
    match view.node(left) {
        Some(node) if node.is_ready() && !node.standby && !node.maintenance => {}
        Some(node) => found.push(format!("{left} is {}", node.state_label())),
        None => found.push(format!("{left} is not a member of the cluster")),
    }
    if !view.quorum {
        found.push("the cluster has no quorum".to_owned());
    }
    found.extend(witness::obstacle(seen, lost.peer()));
    if survivor.is_quorum_service_stopped() {
        found.push(format!("hapair-quorum.service does not run on {left}"));
    }
    if view.maintenance {
        found.push("the cluster is in maintenance mode".to_owned());
    }
    if !view.fencing_enabled {
        found.push(format!("fencing is off: nothing ensures that {gone} is really down"));
    } else if !view.fencing_devices().any(|device| answers.fencing.method.usable(&device.nodes, left)) {
        found
            .push(format!("no fencing device runs on {left}: nothing fails over until you confirm that {gone} is off"));
    } else if matches!(answers.fencing.method, FencingMethod::Ssh) {
        found.push(format!(
            "SSH can switch {gone} off only while it still responds; otherwise you have to confirm that it is off: hapair recover alone {left}"
        ));
    }
    if answers.storage.layout == Layout::Ocfs2 {
        let disk = survivor.drbd.device.as_ref().map_or(DiskState::NotUp, |device| device.disk);
        if disk != DiskState::UpToDate {
            found.push(format!("{left}'s copy of the data is {disk}"));
        }
        if survivor.mount.as_ref().is_none_or(|mount| mount.read_only) {
            found.push(format!("{} is not writable on {left}", answers.storage.mount));
        }
    }
    found.extend(placement::node_fault(seen, lost.peer(), None));
    found.extend(placement::full_disk_obstacle(seen, lost.peer()));
    if let Some((needed, free)) = memory_short(seen, lost) {
        found.push(format!("{left} has {free} MiB of free memory, but the VMs of {gone} need {needed} MiB"));
    }
    found
}

/// Returns the needed and the free memory in MiB if the peer has too little free memory for the VMs of `lost`. VMs of
/// unknown size are not counted.
fn memory_short(seen: CheckContext<'_>, lost: At) -> Option<(u64, u64)> {
    let needed = seen.vms_on(seen.names[lost]).iter().filter_map(|vm| vm.memory_mib).sum();
    let free = seen.node(lost.peer())?.memory?.free_mib;
    (needed > free).then_some((needed, free))
}

/// Reports each node that would not perform a failover because its lease is not being renewed.
pub(super) fn quorum_services(seen: CheckContext<'_>) -> Vec<Problem> {
    let stopped = |name: &str| {
        let what =
            format!("hapair-quorum.service does not run on {name}, so VMs would not fail over to it automatically");
        Problem::new(Kind::QuorumServiceStopped, Some(name), what)
            .diagnostic(name, "journalctl -b -u hapair-quorum")
            .hapair("install", "none: it starts the service")
    };
    seen.reached().filter(|(_, node)| node.is_quorum_service_stopped()).map(|(name, _)| stopped(name)).collect()
}

/// Reports each node that lacks the free memory to start all of its peer's VMs after a failover. The stand-in VMs of a
/// rehearsal need no memory.
pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    if seen.answers.hypervisor.kind == HypervisorKind::StandIn {
        return Vec::new();
    }
    let short = At::BOTH.into_iter().filter_map(|lost| Some((lost, memory_short(seen, lost)?)));
    short.map(|(lost, memory)| memory_shortage_problem(seen, lost, memory)).collect()
}

fn memory_shortage_problem(seen: CheckContext<'_>, lost: At, (needed, free): (u64, u64)) -> Problem {
    let (gone, left) = (seen.names[lost], seen.names[lost.peer()]);
    let names: Vec<&str> = seen.vms_on(gone).iter().map(|vm| vm.name.as_str()).collect();
    let what = format!(
        "if {gone} is lost, not all of its VMs ({}) can start on {left}: they need {needed} MiB of memory, but only {free} MiB are free there",
        names.join(", ")
    );
    Problem::new(Kind::MemoryShort, Some(left), what)
        .remedy(left, "xl list; virsh list; free -m", "none: read-only; it shows what uses the memory")
        .hapair("vm stop VM", "that VM stops and stays stopped")
        .hapair("vm change VM --memory SIZE", "that VM has to be restarted")
}
