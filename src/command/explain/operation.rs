//! The page about an operation, for the first VM and the second node of the answers.

use anyhow::Result;
use serde_json::json;

use super::list;
use crate::answers::{HypervisorKind, Layout};
use crate::command::node::mirrors_in_standby;
use crate::pair::lvm::GROUP;
use crate::plan::PlannedAction;
use crate::plan::operation::{Invocation, Library};
use crate::plan::variables::mirror;
use crate::run::setup::Setup;

pub(super) fn page(setup: &Setup, library: &Library, name: &str) -> Result<String> {
    let (answers, definition) = (&setup.answers, library.definition(name)?);
    let names @ [peer, node] = answers.names();
    let vm = answers.vms.first().map_or("vm01", |vm| &vm.name);
    let variables = json!({
        "vm": vm,
        "vms": vm,
        "movable": if answers.storage.layout == Layout::DrbdPerVm { vm } else { "" },
        "mirror": mirror(vm),
        "group": GROUP,
        "nodes": names,
        "node": node,
        "peer": peer,
        "host": peer,
        "cluster_node": peer,
        "kvm": answers.hypervisor.kind == HypervisorKind::Kvm,
        "evacuation": answers.evacuation_time(),
        "resync_first": mirrors_in_standby(answers),
        "resync_last": !mirrors_in_standby(answers),
    });
    let rendered =
        library.render(&Invocation::new(name, variables).with(definition.example), &setup.templates, names)?;
    let line = |action: &PlannedAction| {
        let nodes: Vec<&str> = action.each().map(|(at, _)| names[at]).collect();
        Some(format!("{}: {}", nodes.join(", "), action.any()?.title()))
    };
    let mut text = format!("Usage: {}\n\n{}\n", definition.usage, definition.why.trim());
    for step in &rendered.plan.steps {
        text.push_str(&format!("\nExample: {}\n", step.step.title));
        list(&mut text, &step.actions.iter().filter_map(line).collect::<Vec<_>>());
    }
    text.extend(rendered.consent.map(|consequences| format!("\nYou have to confirm: {consequences}\n")));
    if !definition.refused.is_empty() {
        text.push_str("\nRefused if:\n");
        list(&mut text, &definition.refused);
    }
    text.push_str("\nWith --dry-run, the command shows what it would do on your pair now.\n");
    Ok(text)
}
