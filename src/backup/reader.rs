//! Which node reads a VM's disks: the Secondary as long as it has a good copy, so that the guest does not notice. A file on the shared mount
//! is cloned where it is written.

use super::guest;
use super::host::Host;
use super::vm::Vm;
use crate::node::process::Process;

/// Where the guest is, if it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Here,
    Peer,
}

/// `None` unless this node is the one to read.
pub(super) fn side(host: &Host, vm: &Vm) -> Option<Side> {
    if host.pair.mount.is_none() {
        return of_mirror(&states(&drbd(), vm)?, host.is_first);
    }
    let is_off =
        || locate(&vm.name).contains("NOT running") && (host.is_first || !host.ask_peer(&["is_reader", &vm.name]).ok());
    (host.is_mounted() && (guest::runs_here(host, &vm.name) || is_off())).then_some(Side::Here)
}

/// What the cluster says of where a VM runs.
pub(super) fn locate(vm: &str) -> String {
    let output = Process::new(["crm_resource", "--resource", vm, "--locate"]).output();
    output.text() + &output.errors()
}

pub(super) fn is_up_to_date(vm: &Vm) -> bool {
    states(&drbd(), vm).is_some_and(|states| states.iter().all(|state| state.contains(" ds:UpToDate/")))
}

pub(super) fn drbd() -> String {
    std::fs::read_to_string("/proc/drbd").unwrap_or_default()
}

/// The line of each of its volumes.
fn states<'a>(drbd: &'a str, vm: &Vm) -> Option<Vec<&'a str>> {
    let line = |minor: u32| drbd.lines().find(|line| line.trim_start().starts_with(&format!("{minor}: cs:")));
    vm.volumes.iter().map(|volume| line(volume.minor?)).collect()
}

fn of_mirror(states: &[&str], is_first: bool) -> Option<Side> {
    let (all, any) = (
        |text: &str| states.iter().all(|it| it.contains(text)),
        |text: &str| states.iter().any(|it| it.contains(text)),
    );
    let reads = if !all(" ds:UpToDate/") {
        false
    } else if all("/UpToDate") {
        any("ro:Secondary/Primary") || !any("ro:Primary/") && is_first
    } else {
        // The peer has no good copy. A Secondary that is alone may be the one that is behind.
        !any("ro:Secondary/Unknown")
    };
    reads.then_some(if any("ro:Secondary/Primary") { Side::Peer } else { Side::Here })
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
            // The first node does it.
            ("Connected ro:Secondary/Secondary ds:UpToDate/UpToDate", "", false),
            ("Unconfigured", "", false),
        ] {
            let second = if second.is_empty() { first } else { second };
            let drbd = format!(" 1: cs:{first} C\n 2: cs:{good} C\n1001: cs:{second} C\n");
            assert_eq!(of_mirror(&states(&drbd, &vm).unwrap(), false).is_some(), reads, "{first}, {second}");
        }
        assert_eq!(states(&format!(" 1: cs:{good} C\n"), &vm), None);
    }
}
