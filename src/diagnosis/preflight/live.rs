//! The preflight while a node runs hapair's live system. The install repeats all checks on the installed system.

use super::{Evidence, Finding, preparation};
use crate::answers::system::VM_DEVICE;
use crate::node::At;

/// The checks whose results the installation of the system does not change.
const OF_HARDWARE: [&str; 10] = [
    "same-machine",
    "release",
    "architecture",
    "secure-boot",
    "cpu-vendor",
    "cpu-virtualization",
    "memory",
    "vcpus",
    "raid-controller",
    "fencing-unsafe",
];

/// Keeps the findings that should stop the install before a disk is erased, and adds those about the live system.
pub(super) fn adapt(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let has_addresses = !preparation::is_due(e.answers, e.facts);
    found.retain(|finding| {
        let node = e.answers.nodes.iter().find(|node| Some(&node.name) == finding.node.as_ref());
        match finding.name {
            "backing-device" | "consent" => node.is_some_and(|node| node.device != VM_DEVICE),
            "fencing-reach" | "fencing-login" => has_addresses && finding.error,
            name => OF_HARDWARE.contains(&name),
        }
    });
    for at in At::BOTH {
        let node = &e.answers.nodes[at];
        if e.facts[at].is_live && node.system_disks.is_empty() && !node.later {
            let what = "the server runs from hapair's image, but the answers name no disk for its system".to_owned();
            found.push(Finding::error("system-disks", Some(&node.name), what, "add `system_disks` to the node"));
        }
    }
}
