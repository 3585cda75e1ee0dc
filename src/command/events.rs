//! `hapair events`: what has happened to the nodes and the VMs.

use anyhow::Result;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::{print, print_json, print_message};
use crate::diagnosis::timeline::{self, Cause, Event, Outage, journal};
use crate::exit::WrongUsage;
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, DRILL_COUNTER};
use crate::pair::health::cluster_view;
use crate::run::failure::{refused, unreachable};
use crate::run::setup::Setup;
use crate::ui::report::{Format, words};

/// Temporary cluster resources that are not VMs.
const NON_VM_RESOURCES: [&str; 3] = ["watchdog", "stonith-ssh", DRILL_COUNTER];

/// Prints the events of the last `days` days. With `vm`, leaves out the events of other VMs. One reachable node is
/// enough.
///
/// # Errors
/// Exit code 2 if neither the pair nor the journals know the VM, 4 if a node has no systemd journal, 5 if neither node
/// responds.
pub fn run(setup: &Setup, vm: Option<&str>, days: u16, format: Format) -> Result<()> {
    let (answers, (mut events, away)) = (&setup.answers, query(setup, days)?);
    if let Some(name) = vm {
        if answers.vm(name).is_none() && !events.iter().any(|event| event.vm.as_deref() == vm) {
            return Err(WrongUsage(format!("there is no VM {name}; hapair vm list shows them")).into());
        }
        events.retain(|event| event.vm.is_none() || event.vm.as_deref() == vm);
    }
    let since = days_ago(days);
    events.retain(|event| event.time >= since);
    if format == Format::Json {
        return print_json(&format!("{:#}\n", json!({"events": events, "unreachable": away})));
    }
    for node in away {
        print_message(&format!("warning: {node} can't be reached; what only its journal has is missing"));
    }
    if events.is_empty() {
        print_message("The nodes' journals have no event in that time; --days looks further back.");
    }
    print(&events.iter().map(|event| describe(event).join("  ") + "\n").collect::<String>())
}

fn days_ago(days: u16) -> Timestamp {
    Timestamp::now() - SignedDuration::from_hours(24 * i64::from(days))
}

/// Returns all events in the journals and at least `days` days of the audit logs, oldest first, and the name of the
/// unreachable node, if any. Fails like [`run`].
pub fn query(setup: &Setup, days: u16) -> Result<(Vec<Event>, Vec<&str>)> {
    let (answers, pair) = (&setup.answers, setup.connect_available_read_only()?);
    let reads = [journal::reads(days_ago(days.saturating_add(1))), vec![("cluster", Cmd::read(CRM_MON))]].concat();
    let replies = At::both(|at| pair.at(at).read_named(reads.clone()));
    let mut away = Vec::new();
    for (node, reply) in answers.names().into_iter().zip(&replies) {
        match reply {
            // journalctl also exits with 1 when no line matches.
            Ok(outputs)
                if outputs["lines"].ok() || outputs["lines"].code == 1 && outputs["lines"].stderr.is_empty() => {}
            Ok(outputs) => {
                let what = format!("its journal can't be read: {}", outputs["lines"].errors().trim());
                return Err(refused(Some(node), what, "check there that `journalctl` works, and try again").into());
            }
            Err(lost) if lost.is_absence() && away.is_empty() => away.push(node),
            Err(lost) => return Err(unreachable(node, lost).into()),
        }
    }
    let view = replies.iter().flatten().find_map(|outputs| cluster_view(&outputs["cluster"]).ok());
    let others: Vec<&str> =
        view.iter().flat_map(|it| &it.resources).filter(|it| !it.is_vm()).map(|it| it.id.as_str()).collect();
    // Decide by exclusion, so that a VM that has since been removed still counts as a VM.
    let is_other = |id: &str| others.contains(&id) || id.starts_with("fence-") || NON_VM_RESOURCES.contains(&id);
    let is_vm = |id: &str| answers.vm(id).is_some() || view.is_some() && !is_other(id);
    let events = timeline::events(answers.names(), replies.each_ref().map(|it| it.as_ref().ok()), is_vm);
    Ok((events, away))
}

/// Formats an event as its time and its description.
pub fn describe(event: &Event) -> [String; 2] {
    let time = crate::time::show(event.time);
    let outage = event.outage.map(|Outage { cause, seconds }| {
        let length = words::seconds(seconds);
        match cause {
            Cause::Stopped => format!(", {length} after it was stopped"),
            Cause::Crashed => format!(", {length} after its crash was noticed"),
            Cause::Hung => format!(", {length} after its power was cut because it hung"),
            Cause::Failure => format!(", {length} after it was stopped because of a failure"),
            Cause::NodeLost => format!(", {length} after its node was lost"),
            Cause::NodeDown => format!(", at most {length} after its node went down"),
        }
    });
    [time, format!("{}{}", event.text, outage.unwrap_or_default())]
}
