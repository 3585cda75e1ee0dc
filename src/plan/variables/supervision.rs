//! The variable `supervision`: values derived from all VMs together.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::answers::{Answers, HypervisorKind, start_orders};
use crate::pair::guest_check::{Guest, Table};

pub(super) fn variables(answers: &Answers, number: impl Fn(&str) -> u32) -> Value {
    let orders = start_orders(&answers.vms).into_iter().map(|groups| groups.map(|group| group.join(",")).join(">"));
    let awaited: BTreeSet<&String> = answers.vms.iter().flat_map(|vm| &vm.order.after).collect();
    let guests = answers.vms.iter().filter_map(|vm| {
        let (check, is_awaited) = (vm.check.clone()?, awaited.contains(&vm.name));
        Some(Guest { vm: vm.name.clone(), check, minor: number(&vm.name), is_awaited })
    });
    let checks = Table { is_xen: answers.hypervisor.kind == HypervisorKind::Xen, guests: guests.collect() };
    let snapshots: BTreeMap<_, _> =
        answers.vms.iter().filter_map(|vm| Some((&vm.name, vm.disk_policy.snapshots?))).collect();
    json!({
        "orders": orders.collect::<Vec<_>>().join(" "),
        "evacuation": answers.evacuation_time(),
        "snapshots": format!("{:#}\n", json!(snapshots)),
        "checks": format!("{:#}\n", json!(checks)),
    })
}
