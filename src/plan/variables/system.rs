//! The variable `system`: the operating system that hapair installs on one node.

use serde_json::{Value, json};

use crate::answers::system::VM_DEVICE;
use crate::answers::{Answers, Connection, Secret, StaticAddress};
use crate::node::At;

pub(super) fn variables(answers: &Answers, at: At, live: &[At]) -> Value {
    let (Some(system), node) = (&answers.system, &answers.nodes[at]) else { return Value::Null };
    let interface = |it: &StaticAddress| {
        let gateway = it.gateway.map(|gateway| gateway.to_string()).unwrap_or_default();
        json!({ "name": it.interface, "address": it.cidr(), "gateway": gateway })
    };
    let last = live.iter().max_by_key(|at| answers.nodes[**at].ssh == Connection::Local);
    json!({
        "last_to_reboot": last.map_or(0, |at| at.index()),
        "disks": node.system_disks.join(" "),
        "erase": node.erase_system_disks.join(" "),
        // With 0, the root file system fills the disks.
        "root_mib": if node.device == VM_DEVICE { system.size_mib } else { 0 },
        "interfaces": node.interfaces.iter().map(interface).collect::<Vec<_>>(),
        "name_servers": system.name_servers,
        "time_zone": system.time_zone,
        "root_password_hash": system.root_password_hash.as_ref().map_or("", Secret::reveal),
    })
}
