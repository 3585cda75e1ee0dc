//! Rule 6: `hapair events` explains each restart of a guest by the event that caused it.

use anyhow::{Context as _, Result, ensure};
use hapair::node::At;
use jiff::Timestamp;
use serde_json::Value;

use crate::event::{Event, Fault, Work};
use crate::lab::Lab;
use crate::rules::Snapshot;

const REBOOTED: &str = "vm-rebooted";

/// The boot of a guest that was seen last.
#[derive(Debug)]
pub(crate) struct LastBoot {
    id: Option<String>,
    seen: Timestamp,
    /// The first event after which the guest did not respond.
    culprit: Option<Event>,
    /// A disk had failed. The node with the remaining copy refuses to migrate its guests when it shuts down, which
    /// counts as a failed migration.
    had_one_copy: bool,
}

impl LastBoot {
    pub(crate) fn of(now: &Snapshot) -> Self {
        Self {
            id: now.guest.as_ref().map(|guest| guest.boot_id.clone()),
            seen: Timestamp::now(),
            culprit: None,
            had_one_copy: At::BOTH.into_iter().any(|at| now.faults.has(Fault::Disk(at))),
        }
    }

    /// Returns the explanation, if there was a restart.
    pub(crate) fn check(&mut self, lab: &Lab, event: Event, now: &Snapshot) -> Result<Option<String>> {
        let culprit = *self.culprit.get_or_insert(event);
        let Some(guest) = &now.guest else { return Ok(None) };
        let old = std::mem::replace(self, Self::of(now));
        if old.id.is_none_or(|id| id == guest.boot_id) {
            return Ok(None);
        }
        let told: Value = serde_json::from_str(&lab.hapair(&format!("events {} --format json", now.vm.name))?)?;
        let is_new = |it: &&Value| it["time"].as_str().and_then(|time| time.parse().ok()) > Some(old.seen);
        let new: Vec<&Value> = told["events"].as_array().into_iter().flatten().filter(is_new).collect();
        let story = || new.iter().filter_map(|it| it["text"].as_str()).collect::<Vec<_>>().join("; ");
        let cause = cause(&new).with_context(|| format!("rule 6: nothing explains the restart: {}", story()))?;
        let expected = match culprit {
            Event::Poweroff(_) | Event::Reboot(_) if old.had_one_copy => &["stopped", "failure"],
            _ => causes(culprit),
        };
        ensure!(expected.contains(&cause), "rule 6: {culprit} is told as {cause}, not as {expected:?}: {}", story());
        Ok(Some(format!("{} {cause}", now.vm.name)))
    }
}

/// The cause of the first start or reboot.
fn cause<'a>(events: &[&'a Value]) -> Option<&'a str> {
    let first = events.iter().find(|it| it["kind"] == "vm-started" || it["kind"] == REBOOTED)?;
    if first["kind"] == REBOOTED { Some(REBOOTED) } else { first["outage"]["cause"].as_str() }
}

fn causes(event: Event) -> &'static [&'static str] {
    match event {
        Event::GuestReboot => &[REBOOTED],
        // A migration may fail first, and a guest without a disk may be stopped.
        Event::During(Work::Move | Work::Update, _) | Event::DiskFail(_) => {
            &["node-lost", "node-down", "failure", "stopped"]
        }
        Event::Scenario(..) => &["node-lost", "node-down", "failure", "stopped", "crashed", "hung", REBOOTED],
        Event::PowerCut(_)
        | Event::Unplug(_)
        | Event::Blackout(_)
        | Event::StaleCopy(_)
        | Event::UnplugUnfenced(_)
        | Event::Cut(_)
        | Event::During(..) => &["node-lost", "node-down"],
        _ => &["stopped"],
    }
}

#[test]
fn a_start_without_a_cause_explains_nothing() {
    use serde_json::json;
    let (fenced, unexplained) = (json!({"kind": "node-fenced"}), json!({"kind": "vm-started", "outage": null}));
    let explained = json!({"kind": "vm-started", "outage": {"cause": "node-lost"}});
    assert_eq!(cause(&[&fenced, &explained]), Some("node-lost"));
    assert_eq!(cause(&[&fenced, &unexplained, &explained]), None);
}
