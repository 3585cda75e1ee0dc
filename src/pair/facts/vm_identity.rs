//! The settings that keep a VM's hardware identity stable across starts: its UUID and its machine type version.

use std::collections::{BTreeMap, BTreeSet};

use crate::node::{Cmd, Output};
use crate::pair::vm_id::{RECORD, VmId};

/// The identity of one VM, as far as it is known.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VmIdentity {
    /// What the guest reads as the UUID of its mainboard.
    pub uuid: Option<String>,
    /// The end of QEMU's machine type: `7.2` in `pc-q35-7.2`.
    pub machine_version: Option<String>,
    /// The VM was created with a display, a guest agent channel and a random number source.
    pub screen: bool,
    /// The VM generation id. A change tells the guest that its disks were rolled back.
    pub generation: Option<String>,
}

/// The VM identities known to one node, by VM name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VmIdentities {
    recorded: BTreeMap<String, VmIdentity>,
    running: BTreeMap<String, VmIdentity>,
    ids: BTreeMap<String, VmId>,
    /// The resources in the node's cluster, including VMs.
    pub defined: BTreeSet<String>,
    /// The node's own UUID, if libvirt is told not to use the mainboard's.
    pub host_uuid: Option<String>,
}

/// The identities of a pair's VMs. A guest without a record keeps the identity that it runs with.
pub fn of_pair([first, second]: [&VmIdentities; 2]) -> BTreeMap<String, VmIdentity> {
    let by_rising_priority = [&second.running, &first.running, &second.recorded, &first.recorded];
    by_rising_priority.into_iter().flat_map(BTreeMap::clone).collect()
}

/// The id of a VM; `None` for a new VM. An existing VM without a recorded id is identified by its name, so that its
/// addresses don't change.
pub fn id_of(nodes: [&VmIdentities; 2], vm: &str) -> Option<VmId> {
    let exists = || nodes.iter().any(|node| node.defined.contains(vm) || node.recorded.contains_key(vm));
    nodes.iter().find_map(|node| node.ids.get(vm).cloned()).or_else(|| exists().then(VmId::default))
}

pub(super) fn reads() -> Vec<Cmd> {
    vec![Cmd::read_sh(include_str!("vm_identity.sh"), [""; 0])]
}

pub(super) fn parse(outputs: &[Output]) -> VmIdentities {
    let [text] = super::texts(outputs);
    let mut found = VmIdentities::default();
    for (file, line) in text.lines().filter_map(|line| line.split_once(':')) {
        if file == "cib" {
            found.defined.insert(line.to_owned());
        } else if let Some(vm) = file.strip_prefix("/var/lib/hapair/").and_then(|name| name.strip_prefix(RECORD)) {
            found.ids.insert(vm.to_owned(), VmId::parse(line));
        } else if line.starts_with("host_uuid") {
            found.host_uuid = line.split(['"', '\'']).nth(1).map(str::to_owned);
        }
        let between = |start: &str, end: &str| file.strip_prefix(start)?.strip_suffix(end).map(str::to_owned);
        let identity = if let Some(name) = between("/var/lib/hapair/identity-", ".conf") {
            found.recorded.entry(name).or_default()
        } else if let Some(name) = between("/run/libvirt/qemu/", ".xml").or_else(|| between("xl/", "")) {
            found.running.entry(name).or_default()
        } else {
            continue;
        };
        // The values go into definitions unquoted.
        let plain =
            |value: &&str| !value.is_empty() && value.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c));
        let after = |starts: &[&str]| starts.iter().find_map(|start| line.strip_prefix(start)).filter(plain);
        identity.screen |= line == "screen=true";
        if let Some(uuid) = after(&["uuid=", "<uuid>"]).filter(|uuid| uuid.len() == 36) {
            identity.uuid.get_or_insert_with(|| uuid.to_owned());
        } else if let Some(id) = after(&["generation="]).filter(|id| id.len() == 36) {
            identity.generation = Some(id.to_owned());
        } else if let Some(version) = after(&["machine-version=", "machine='pc-q35-", "machine='pc-i440fx-"]) {
            identity.machine_version.get_or_insert_with(|| version.to_owned());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::succeeds;

    const UUID: &str = "c0ffee00-0000-4000-8000-000000000002";

    #[test]
    fn only_a_vm_that_neither_node_knows_is_new() {
        let id = "0123456789abcdef0123456789abcdef";
        let peer = parse(&[succeeds(format!(
            "/var/lib/hapair/vm-id-web:{id}\n/var/lib/hapair/vm-id-kept:by-name\ncib:web\ncib:old\n\
             /var/lib/hapair/identity-half.conf:uuid={UUID}\n"
        ))]);
        let of = |vm| id_of([&VmIdentities::default(), &peer], vm).map(|id| id.record().to_owned());
        assert_eq!(of("web").as_deref(), Some(id));
        assert_eq!(["kept", "old", "half"].map(|vm| of(vm).unwrap()), ["by-name"; 3]);
        assert_eq!(of("new"), None);
    }

    #[test]
    fn a_guest_keeps_what_it_runs_with_unless_a_node_has_a_record() {
        let running = parse(&[succeeds(format!(
            "/run/libvirt/qemu/web.xml:<uuid>{UUID}\n/run/libvirt/qemu/web.xml:machine='pc-q35-7.2\nxl/db:uuid={UUID}\n"
        ))]);
        let identity = |version: Option<&str>| VmIdentity {
            uuid: Some(UUID.to_owned()),
            machine_version: version.map(str::to_owned),
            ..VmIdentity::default()
        };
        let found = of_pair([&VmIdentities::default(), &running]);
        assert_eq!((&found["web"], &found["db"]), (&identity(Some("7.2")), &identity(None)));
        let file = "/var/lib/hapair/identity-web.conf";
        let recorded = parse(&[succeeds(format!("{file}:uuid={UUID}\n{file}:machine-version=10.0\n"))]);
        assert_eq!(of_pair([&running, &recorded])["web"], identity(Some("10.0")));
    }
}
