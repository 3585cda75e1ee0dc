//! Decides which node reads a VM's disks: the Secondary as long as it has a good copy, so that the guest is not
//! affected. A file on the shared mount is cloned on the node that writes to it.

use super::guest;
use super::host::Host;
use super::vm::Vm;
use crate::node::process::Process;
use crate::pair::drbd::{self, Device, DiskState, Proc, Role};

/// Where the guest is, if it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Here,
    Peer,
}

/// Returns where the guest is, or `None` if this node should not read the VM's disks.
pub(super) fn side(host: &Host, vm: &Vm) -> Option<Side> {
    if super::host::is_single() {
        return is_up_to_date(vm).then_some(Side::Here);
    } else if host.pair.mount.is_none() {
        return of_mirror(&devices(&drbd(), vm)?, host.is_first);
    }
    let is_off =
        || locate(&vm.name).contains("NOT running") && (host.is_first || !host.ask_peer(&["is_reader", &vm.name]).ok());
    (host.is_mounted() && (guest::runs_here(host, &vm.name) || is_off())).then_some(Side::Here)
}

/// Returns the output of `crm_resource --locate` for a VM.
pub(super) fn locate(vm: &str) -> String {
    let output = Process::new(["crm_resource", "--resource", vm, "--locate"]).output();
    output.text() + &output.errors()
}

pub(super) fn is_up_to_date(vm: &Vm) -> bool {
    devices(&drbd(), vm).is_some_and(|devices| devices.iter().all(|it| it.disk == DiskState::UpToDate))
}

pub(super) fn drbd() -> Proc {
    drbd::proc(&std::fs::read_to_string("/proc/drbd").unwrap_or_default())
}

/// Returns the DRBD device of each of the VM's volumes.
fn devices<'a>(drbd: &'a Proc, vm: &Vm) -> Option<Vec<&'a Device>> {
    vm.volumes.iter().map(|volume| drbd.minor(volume.minor?)).collect()
}

fn of_mirror(devices: &[&Device], is_first: bool) -> Option<Side> {
    let is_secondary_of = |role: Role| devices.iter().any(|it| it.role == Role::Secondary && it.peer_role == role);
    let reads = if devices.iter().any(|it| it.disk != DiskState::UpToDate) {
        false
    } else if devices.iter().all(|it| it.peer_disk == DiskState::UpToDate) {
        is_secondary_of(Role::Primary) || is_first && devices.iter().all(|it| it.role != Role::Primary)
    } else {
        // The peer has no good copy, so this node reads, unless it is a disconnected Secondary, which may be out of
        // date.
        !is_secondary_of(Role::Unknown)
    };
    reads.then_some(if is_secondary_of(Role::Primary) { Side::Peer } else { Side::Here })
}

#[cfg(test)]
mod tests {
    use super::super::vm::Volume;
    use super::*;

    #[test]
    fn only_a_copy_that_is_known_to_be_good_is_read() {
        let volumes = [1, 1001].map(|minor| Volume { number: 0, source: String::new(), minor: Some(minor) }).to_vec();
        let vm = Vm { name: String::new(), description: String::new(), config: String::new(), schedule: None, volumes };
        let good = "Connected ro:Secondary/Primary ds:UpToDate/UpToDate";
        for (first, second, reads) in [
            (good, good, true),
            (good, "SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate", false),
            ("Connected ro:Primary/Secondary ds:UpToDate/UpToDate", "", false),
            (
                "Connected ro:Primary/Secondary ds:UpToDate/UpToDate",
                "SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent",
                true,
            ),
            ("WFConnection ro:Primary/Unknown ds:UpToDate/Outdated", "", true),
            ("WFConnection ro:Secondary/Unknown ds:UpToDate/DUnknown", "", false),
            ("Connected ro:Secondary/Primary ds:UpToDate/Diskless", "", true),
            ("Connected ro:Primary/Secondary ds:Diskless/UpToDate", "", false),
            // With both nodes Secondary, the first node reads.
            ("Connected ro:Secondary/Secondary ds:UpToDate/UpToDate", "", false),
            ("Unconfigured", "", false),
        ] {
            let second = if second.is_empty() { first } else { second };
            let drbd = drbd::proc(&format!(" 1: cs:{first} C\n 2: cs:{good} C\n1001: cs:{second} C\n"));
            let side = devices(&drbd, &vm).and_then(|devices| of_mirror(&devices, false));
            assert_eq!(side.is_some(), reads, "{first}, {second}");
        }
        assert_eq!(devices(&drbd::proc(&format!(" 1: cs:{good} C\n")), &vm), None);
    }
}
