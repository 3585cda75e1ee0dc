//! The ports that KVM's live migration uses on the target node.
//!
//! libvirt controls the migration through SSH, but sends the VM's memory separately. QEMU on the target node receives
//! the memory on the first free port of a range (`migration_port_min` and `migration_port_max` in
//! /etc/libvirt/qemu.conf), one port per VM.

use std::net::Ipv4Addr;

use super::{Port, UsedPorts};
use crate::answers::{Answers, HypervisorKind};

/// First and last port.
const RANGE: (u16, u16) = (49152, 49215);

/// Labels a migration port for use in a finding.
const fn port(number: u16) -> Port {
    Port { tcp: true, number, whose: "KVM's live migration, which uses 49152 to 49215" }
}

/// The migration ports that can be tested because they are free on both nodes.
pub(super) fn free(answers: &Answers, used: &[UsedPorts; 2]) -> Vec<u16> {
    let kvm = answers.hypervisor.kind == HypervisorKind::Kvm;
    let all = (RANGE.0..=RANGE.1).filter(|_| kvm);
    all.filter(|number| !used.iter().any(|used| used.has(port(*number)))).collect()
}

/// The port that is reported for the whole range: the first blocked port, or else the first port tested.
pub(super) fn first(tried: &[(u16, Ipv4Addr, String)]) -> Option<(Port, Ipv4Addr, String)> {
    let closed = tried.iter().find(|(_, _, result)| result != "open");
    closed.or(tried.first()).map(|(number, to, result)| (port(*number), *to, result.clone()))
}
