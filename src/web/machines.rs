//! The VMs and the nodes, as the API describes them.

use serde_json::{Value, json};

use crate::answers::{Answers, Vm, VmSource};
use crate::diagnosis::status::{self, ClusterStatus};
use crate::node::At;
use crate::plan::variables::vm_macs;

/// The elements of a JSON array; none for any other value.
pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The entry of a list with this name; null if there is none.
pub(super) fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    items(list).find(|entry| entry["name"] == name).unwrap_or(&Value::Null)
}

/// The lists `vms` and `nodes`.
pub(super) fn of_status(answers: &Answers, status: &ClusterStatus, overview: &Value) -> Value {
    let vms = status.vms.iter().zip(items(&overview["vms"])).map(|(vm, shown)| {
        let own = answers.vm(&vm.name);
        json!({
            "name": vm.name,
            "state": shown["state"]["text"],
            "node": vm.node,
            "migration_obstacle": vm.bound,
            "mirror_healthy": shown["mirror"]["grade"] == "good",
            "prefer": own.and_then(|own| own.prefer.as_ref()),
            "pending": vm.pending,
            "hardware": own.and_then(|own| hardware(answers, status, own)),
        })
    });
    let nodes = At::BOTH.map(|at| {
        let (name, node, shown) = (answers.names()[at], status.nodes[at].as_ref().ok(), &overview["nodes"][at.index()]);
        let vms = status.vms.iter().filter(|vm| vm.node.as_deref() == Some(name)).map(|vm| &vm.name);
        json!({
            "name": name,
            "reachable": node.is_some(),
            "state": shown["state"]["text"],
            "standby": shown["standby"],
            "memory": node.and_then(|node| node.memory),
            "vms": vms.collect::<Vec<_>>(),
        })
    });
    json!({"vms": vms.collect::<Vec<_>>(), "nodes": nodes})
}

/// `None` for a VM with a configuration of the user's own.
fn hardware(answers: &Answers, status: &ClusterStatus, vm: &Vm) -> Option<Value> {
    let VmSource::Made { memory_mib, vcpus, firmware, interfaces, .. } = &vm.source else { return None };
    let disks = vm.numbered_disks().map(|(number, disk)| {
        json!({"number": number + 1, "bytes": disk.bytes, "pool": vm.pool_of(number), "backup": !disk.skips_backup})
    });
    let cards = (1..).zip(interfaces).zip(vm_macs(answers, vm, &status::vm::id(&status.nodes, &vm.name)));
    let cards = cards.map(|((number, card), mac)| json!({"number": number, "bridge": card.bridge, "mac": mac}));
    let cds = vm.provisioning.iso.iter().chain(&vm.devices.cd).map(|cd| cd.written(&answers.nodes));
    Some(json!({
        "memory_mib": memory_mib,
        "vcpus": vcpus,
        "firmware": firmware,
        "os": vm.provisioning.os,
        "tpm": vm.provisioning.tpm,
        "disks": disks.collect::<Vec<_>>(),
        "interfaces": cards.collect::<Vec<_>>(),
        "cds": cds.collect::<Vec<_>>(),
    }))
}
