//! Whether a VM could run on the other node: after a live migration, or after the loss of its own node.

use super::CheckContext;
use super::guest::GuestState;
use super::hardware::missing_bridges;
use super::move_proof::MigrationTest;
use super::problem::{Kind, Problem};
use super::vm::{VmStatus, ban};
use crate::answers::HypervisorKind;
use crate::node::At;
use crate::pair::cluster::BanView;
use crate::pair::drbd::mirror::HANDLER_BAN;
use crate::pair::drbd::{Device, DiskState};
use crate::pair::unfinished::BEHIND;
use crate::plan::action::join_ban;

/// Pacemaker's -INFINITY.
const NEVER: i64 = -1_000_000;

/// Why the cluster would not place a VM on a node.
enum Veto<'a> {
    Constraint(&'a BanView),
    Scheduler,
    /// The scheduler could not be queried.
    Unknown(&'a str),
}

impl<'a> Veto<'a> {
    fn find(seen: CheckContext<'a>, vm: &str, target: At) -> Option<Self> {
        let name = seen.names[target];
        if let Some(ban) = ban(seen.view?, vm, name).filter(|ban| ban.weight <= NEVER) {
            return Some(Self::Constraint(ban));
        }
        // A node that accepts no VMs at all is reported by another check.
        match seen.node(target).filter(|_| seen.takes_vms(target))?.forecast.as_ref()? {
            Ok(forecast) => (!forecast.runs(vm, name)).then_some(Self::Scheduler),
            Err(why) => Some(Self::Unknown(why)),
        }
    }

    fn describe(&self, vm: &str, node: &str) -> String {
        match self {
            Self::Constraint(ban) => format!("{vm} is not allowed to run on {node} (constraint {})", ban.id),
            Self::Scheduler => format!("Pacemaker's scheduler would not start {vm} on {node}"),
            Self::Unknown(why) => format!("it is unknown whether Pacemaker would start {vm} on {node}: {why}"),
        }
    }
}

/// A fault that keeps `vm`, or without one any VM, from working on a node, although the node is in the cluster.
pub(super) fn node_fault(seen: CheckContext<'_>, at: At, vm: Option<&str>) -> Option<String> {
    let (name, node) = (seen.names[at], seen.node(at)?);
    if node.hypervisor_error().is_some() {
        return Some(format!("the hypervisor on {name} does not answer"));
    }
    if seen.lacks_kvm(node) {
        return Some(format!("KVM is not loaded on {name}"));
    }
    let is_used =
        |pool: &str| seen.answers.vms.iter().any(|own| vm.is_none_or(|vm| own.name == vm) && own.uses_pool(pool));
    let (pool, _) = node.pools.iter().find(|(pool, usage)| usage.data >= 100 && is_used(pool))?;
    Some(format!("{} on {name} is full", crate::pair::lvm::describe(pool)))
}

/// A full disk that keeps any VM from starting on a node or migrating to it. VMs that run there can still migrate away.
pub(super) fn full_disk_obstacle(seen: CheckContext<'_>, at: At) -> Option<String> {
    seen.node(at)?.hardware.is_full.then(|| format!("/var/lib on {} is full", seen.names[at]))
}

/// Why a VM can't be live-migrated now; `None` if it can.
pub(super) fn migration_obstacle(seen: CheckContext<'_>, vm: &VmStatus) -> Option<String> {
    let Some((view, source)) = seen.view.zip(seen.host(vm)) else { return Some("it is not running".to_owned()) };
    let (target, name) = (source.peer(), seen.names[source.peer()]);
    let resource = view.resources.iter().find(|resource| resource.id == vm.name)?;
    if !resource.managed {
        return Some("the cluster doesn't manage it".to_owned());
    }
    if resource.failed || resource.blocked {
        return Some("it has failed".to_owned());
    }
    if !seen.takes_vms(target) {
        return Some(format!("{name} is {}", view.node(name).map_or("not in the cluster", |node| node.state_label())));
    }
    if let Some(at) = At::BOTH.into_iter().find(|at| seen.node(*at).is_none()) {
        return Some(format!("{} can't be reached", seen.names[at]));
    }
    if let Some(state @ (GuestState::IO_ERROR | GuestState::Crashed | GuestState::Suspended)) = vm.guest {
        return state.fault().map(|fault| format!("it is {fault}"));
    }
    match Veto::find(seen, &vm.name, target) {
        Some(Veto::Constraint(ban)) => return Some(format!("the constraint {} keeps it away from {name}", ban.id)),
        Some(veto) => return Some(veto.describe("it", name)),
        None => {}
    }
    if let Some(bridge) = missing_bridges(seen, &vm.name, target).next() {
        return Some(format!("{name} lacks the bridge {bridge}"));
    }
    if let Some(MigrationTest::Failed { .. }) = MigrationTest::of(seen) {
        return Some("the last proof of a live move has failed".to_owned());
    }
    let mirror = seen.mirror_of(&vm.name)?;
    if !mirror.replicas.iter().flatten().all(|replica| replica.all(Device::allows_migration)) {
        let state = if mirror.connected() { "is not usable on both nodes" } else { "is not connected" };
        return Some(format!("its mirror {} {state}", mirror.resource));
    }
    At::BOTH
        .into_iter()
        .find_map(|at| node_fault(seen, at, Some(&vm.name)))
        .or_else(|| full_disk_obstacle(seen, target))
        .or_else(|| {
            let free = seen.node(target)?.memory?.free_mib;
            let short = seen.answers.hypervisor.kind != HypervisorKind::StandIn && vm.memory_mib? > free;
            short.then(|| format!("{name} has only {free} MiB of free memory"))
        })
}

/// The obstacles that keep this particular VM, as opposed to all VMs, from starting on the survivor.
pub(super) fn failover_obstacles(seen: CheckContext<'_>, vm: &VmStatus, survivor: At) -> Vec<String> {
    let name = seen.names[survivor];
    let copy = seen.mirror_of(&vm.name).and_then(|mirror| {
        let replica = mirror.on(survivor)?;
        let data = if mirror.shared { "the data" } else { &mirror.resource };
        // A copy that has lost its peer still reports itself as UpToDate.
        let state = match replica.disk() {
            _ if mirror.split_brain() => "one side of a split brain",
            DiskState::UpToDate if replica.all(Device::connected) || seen.node(survivor.peer()).is_none() => {
                return None;
            }
            DiskState::UpToDate => "not connected, so it may lack the latest writes",
            disk => disk.name(),
        };
        Some(format!("{name}'s copy of {data} is {state}"))
    });
    let bridges = missing_bridges(seen, &vm.name, survivor).map(|bridge| format!("{name} lacks the bridge {bridge}"));
    copy.into_iter()
        .chain(bridges)
        .chain(Veto::find(seen, &vm.name, survivor).map(|veto| veto.describe(&vm.name, name)))
        .collect()
}

/// Reports running VMs that would not fail over, unless another check reports the reason.
pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let Some(view) = seen.view.filter(|view| view.quorum && view.fencing_enabled) else { return Vec::new() };
    let down = view.down();
    let check = |vm: &VmStatus| {
        let target = seen.host(vm).filter(|_| !vm.to_stop)?.peer();
        let (id, node) = (vm.name.as_str(), seen.names[target]);
        let veto = Veto::find(seen, id, target)?;
        let what = format!("{}: if {} is lost, it may stay off", veto.describe(id, node), seen.peer(node));
        let problem = Problem::new(Kind::VmNoFailover, Some(node), what).about(id);
        if let Veto::Constraint(ban) = veto {
            let reported =
                [HANDLER_BAN, BEHIND, "cli-ban-", "hapair-recover-"].iter().any(|start| ban.id.starts_with(start));
            if ban.id.starts_with(join_ban::PREFIX) {
                return Some(problem.hapair("install", "none: it finishes setting up that node"));
            }
            let delete = format!("cibadmin -D --xpath \"//rsc_location[@id='{}']\"", ban.id);
            let risk = "hapair did not set this constraint: first find out who did, and why";
            return (!reported).then(|| problem.remedy("either node", delete, risk));
        }
        if down.iter().any(|(resource, _)| *resource == id || resource.ends_with("-clone")) {
            return None;
        }
        let refresh = "none: the cluster forgets old results, such as \"not installed\", and probes the VM there again";
        Some(
            problem
                .diagnostic(node, "crm_simulate --live-check --show-scores")
                .remedy(node, format!("crm_resource --refresh -r {id} -N {node}"), refresh)
                .hapair("install", "none: it restores the agent and the VM's files, if they are missing"),
        )
    };
    seen.vms.iter().filter_map(check).collect()
}
