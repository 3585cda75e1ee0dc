//! The variable `supervision`: what follows from all VMs together.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::answers::{Answers, start_orders};

pub(super) fn variables(answers: &Answers, number: impl Fn(&str) -> u32) -> Value {
    let orders = start_orders(&answers.vms).into_iter().map(|groups| groups.map(|group| group.join(",")).join(">"));
    let awaited: BTreeSet<&String> = answers.vms.iter().flat_map(|vm| &vm.order.after).collect();
    let checks: Vec<Value> = (answers.vms.iter().filter_map(|vm| Some((&vm.name, vm.check.as_ref()?))))
        .map(|(name, check)| json!({"vm": name, "check": check, "minor": number(name), "awaited": awaited.contains(name)}))
        .collect();
    json!({
        "orders": orders.collect::<Vec<_>>().join(" "),
        "evacuation": answers.evacuation_time(),
        "checks": checks,
    })
}
