//! Runs the real agents with their timeouts, repeats the monitors, and records the results as Pacemaker 2.1 does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use anyhow::Result;
use rustix::process::{Pid, Signal};

use super::transition::Action;
use super::{Pacemaker, escape, fencer, of};
use crate::call::Reply;
use crate::clock::{SECOND, Time};
use crate::journal;
use crate::machine::{self, Boot, NAMES};
use crate::world::{self, World};

const MILLISECOND: Time = SECOND / 1000;
const NOT_RUNNING: u8 = 7;

/// How an action has ended: Pacemaker's `op-status`, the agent's exit code, and its reason.
type Outcome = (i8, u8, String);
const PENDING: Outcome = (-1, 193, String::new());
const TIMED_OUT: Outcome = (2, 1, String::new());
const NOT_INSTALLED: Outcome = (7, 5, String::new());

#[derive(Default)]
pub(super) struct Executor {
    /// The keys of the actions that the DC waits for.
    pub(super) unfinished: BTreeSet<String>,
    /// Queued actions. Each resource runs one action at a time.
    queue: Vec<Action>,
    /// By resource: the agent's process, and when it is killed.
    running: BTreeMap<String, Option<(Pid, Time)>>,
    /// By resource: the action, when it is due, and its last exit code.
    monitors: BTreeMap<String, (Action, Time, u8)>,
    /// The fencing devices that are started.
    devices: BTreeSet<String>,
}

pub(super) fn cancel_monitor(own: &mut Pacemaker, resource: &str) {
    own.executor.monitors.remove(resource);
    if let Some((_, operations)) = own.status.history.get_mut(resource) {
        operations.retain(|id, _| !id.starts_with("monitor_"));
    }
}

pub(super) fn has_failed(own: &Pacemaker, resource: &str) -> bool {
    own.status.history.get(resource).is_some_and(|(_, operations)| operations.contains_key("last_failure_0"))
}

pub(super) fn forget_failures(own: &mut Pacemaker, resource: &str) {
    let before = own.status.clone();
    own.status.attributes.retain(|name, _| {
        ["fail-count", "last-failure"].iter().all(|it| !name.starts_with(&format!("{it}-{resource}#")))
    });
    own.status.history.get_mut(resource).map(|(_, operations)| operations.remove("last_failure_0"));
    own.needs_plan |= own.status != before;
}

/// Clears a resource's history. The resource is then probed again, if it still exists.
pub(super) fn forget(own: &mut Pacemaker, resource: &str) {
    forget_failures(own, resource);
    own.executor.monitors.remove(resource);
    own.needs_plan |= own.status.history.remove(resource).is_some();
}

pub(super) fn begin(world: &mut World, node: usize, action: Action) -> Result<()> {
    if action.operation != "monitor" {
        of(world, node).unwrap().executor.monitors.remove(&action.resource["id"]);
    }
    if action.operation != "reload-agent" {
        record(world, node, &action, &PENDING)?;
    }
    let executor = &mut of(world, node).unwrap().executor;
    executor.unfinished.insert(action.key.clone());
    executor.queue.push(action);
    react(world, node);
    Ok(())
}

pub(super) fn react(world: &mut World, node: usize) {
    let (now, boot) = (world.now(), world.on(node).boot);
    let executor = &mut of(world, node).unwrap().executor;
    for (process, _) in executor.running.values().flatten().filter(|(_, limit)| now > *limit) {
        machine::signal(*process, Signal::KILL);
    }
    for (action, due, _) in executor.monitors.values_mut().filter(|(_, due, _)| *due <= now) {
        executor.queue.push(action.clone());
        *due = Time::MAX;
    }
    while let Some(next) =
        executor.queue.iter().position(|action| !executor.running.contains_key(&action.resource["id"]))
    {
        let action = executor.queue.remove(next);
        executor.running.insert(action.resource["id"].clone(), None);
        world::spawn(move || {
            let outcome = if action.resource["class"] == "stonith" {
                boot.query(|world| device(world, node, &action))?
            } else {
                agent(boot, &action)?
            };
            boot.change(|world| finish(world, node, action, &outcome))
        });
    }
}

fn device(world: &mut World, node: usize, action: &Action) -> Outcome {
    let (id, answers) = (
        &action.resource["id"],
        action.resource["type"] == "fence_watchdog" || fencer::reaches(world, &action.parameters).is_some(),
    );
    let Some(Executor { devices, .. }) = of(world, node).map(|own| &mut own.executor) else { return TIMED_OUT };
    match action.operation.as_str() {
        "stop" => drop(devices.remove(id)),
        "monitor" if !devices.contains(id) => return (0, NOT_RUNNING, String::new()),
        _ if !answers => return (0, 1, String::new()),
        _ => drop(devices.insert(id.clone())),
    }
    Outcome::default()
}

fn path(action: &Action) -> String {
    format!("/usr/lib/ocf/resource.d/{}/{}", action.resource["provider"], action.resource["type"])
}

fn agent(boot: Boot, action: &Action) -> Result<Outcome> {
    let id = &action.resource["id"];
    let child = boot.query(|world| {
        world.machines[boot.node].path(&path(action)).metadata().ok()?;
        let mut command = world.on(boot.node).command(&[&path(action), &action.operation]);
        command.envs(action.parameters.iter().map(|(name, value)| (format!("OCF_RESKEY_{name}"), value)));
        let (limit, running) =
            (world.now() + action.number("timeout") * MILLISECOND, &mut of(world, boot.node)?.executor.running);
        let child = command.env("OCF_RESOURCE_INSTANCE", id).spawn().unwrap();
        running.insert(id.clone(), Some((Pid::from_child(&child), limit)));
        Some(child)
    })?;
    let Some(child) = child else { return Ok(NOT_INSTALLED) };
    let reply = Reply::from(child.wait_with_output()?);
    let reason = reply.errors.lines().find_map(|line| line.strip_prefix("ocf-exit-reason:")).unwrap_or_default();
    Ok(if reply.code == 255 { TIMED_OUT } else { (0, reply.code, reason.to_owned()) })
}

fn finish(world: &mut World, node: usize, mut action: Action, outcome: &Outcome) -> Result<()> {
    let (now, id, interval, &(_, code, _)) =
        (world.now(), action.resource["id"].clone(), action.number("interval"), outcome);
    let Some(own) = of(world, node) else { return Ok(()) };
    own.executor.running.remove(&id);
    let is_first = own.executor.unfinished.remove(&action.key);
    if !is_first && !own.executor.monitors.contains_key(&id) {
        return Ok(());
    }
    let last = (interval > 0)
        .then(|| own.executor.monitors.insert(id.clone(), (action.clone(), now + interval * MILLISECOND, code)));
    if !is_first && last.flatten().is_some_and(|(.., last)| last == code) {
        return Ok(());
    }
    let (operation, has_failed) = (action.operation.as_str(), u64::from(code) != action.number("op_target_rc"));
    own.needs_plan |= has_failed || !is_first;
    if has_failed && (interval > 0 || matches!(operation, "start" | "stop")) {
        let count = own.status.attributes.entry(format!("fail-count-{id}#{operation}_{interval}")).or_default();
        *count = if interval > 0 { (count.parse().unwrap_or(0) + 1).to_string() } else { "INFINITY".to_owned() };
        own.status.attributes.insert(format!("last-failure-{id}#{operation}_{interval}"), (now / SECOND).to_string());
    }
    let result = match outcome {
        (0, 0, _) => "ok".to_owned(),
        (0, NOT_RUNNING, _) => "not running".to_owned(),
        (2, ..) => "Timed Out".to_owned(),
        (.., reason) => format!("error ({reason})"),
    };
    if interval == 0 || has_failed {
        let operation = if operation == "monitor" && interval == 0 { "probe" } else { operation };
        journal::log(
            world,
            node,
            "pacemaker-controld",
            &format!("notice: Result of {operation} operation for {id} on {}: {result}", NAMES[node]),
        );
    }
    action.operation = operation.replace("reload-agent", "start");
    record(world, node, &action, outcome)
}

/// The parameter digest, by which the scheduler detects whether a resource runs with outdated parameters.
fn digest(action: &Action, counts: impl Fn(&str) -> bool) -> Result<String> {
    static KNOWN: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    let pairs = action
        .parameters
        .iter()
        .filter(|(name, _)| counts(name))
        .map(|(name, value)| format!(" {name}=\"{}\"", escape(value)));
    let (text, mut known) = (format!(" <parameters{}/>\n", pairs.collect::<String>()), KNOWN.lock().unwrap());
    if !known.contains_key(&text) {
        known.insert(text.clone(), duct::cmd!("md5sum").stdin_bytes(text.as_str()).read()?[..32].to_owned());
    }
    Ok(known[&text].clone())
}

fn record(world: &mut World, node: usize, action: &Action, outcome: &Outcome) -> Result<()> {
    let (id, operation, interval, (status, code, reason)) =
        (&action.resource["id"], &action.operation, action.number("interval"), outcome);
    let (wanted, call) =
        (action.number("op_target_rc"), if *outcome == PENDING { "-1".to_owned() } else { world.serial().to_string() });
    let key = format!("{}:{wanted}:00000000-0000-0000-0000-000000000000", action.key);
    let is_own = |name: &str| {
        name != "crm_feature_set" && !name.starts_with("CRM_meta_") || name == "CRM_meta_timeout" && interval > 0
    };
    let mut attributes = format!(
        "operation_key=\"{id}_{operation}_{interval}\" operation=\"{operation}\" crm_feature_set=\"3.16.1\" transition-key=\"{key}\" \
         transition-magic=\"{status}:{code};{key}\" exit-reason=\"{}\" on_node=\"{}\" call-id=\"{call}\" rc-code=\"{code}\" \
         op-status=\"{status}\" interval=\"{interval}\" last-rc-change=\"{}\" exec-time=\"0\" queue-time=\"0\" op-digest=\"{}\"",
        escape(reason),
        NAMES[node],
        world.now() / SECOND,
        digest(action, is_own)?
    );
    for end in ["migrate_source", "migrate_target"] {
        attributes.extend(action.parameters.get(&format!("CRM_meta_{end}")).map(|name| format!(" {end}=\"{name}\"")));
    }
    if action.resource["class"] == "ocf" && interval == 0 {
        let agent = world.machines[node].read(&path(action));
        let parameters = agent
            .lines()
            .filter_map(|line| line.strip_prefix("<parameter name=\""))
            .filter(|it| !it.contains("reloadable=\"1\""));
        let fixed: Vec<&str> = parameters.filter_map(|rest| rest.split('"').next()).collect();
        attributes += &format!(
            " op-force-restart=\" {} \" op-restart-digest=\"{}\"",
            fixed.join(" "),
            digest(action, |name| fixed.contains(&name))?
        );
    }
    let has_failed = *outcome != PENDING && u64::from(*code) != wanted;
    // The two halves of a migration are recorded separately from the last operation.
    let has_own = interval > 0 || operation.starts_with("migrate_");
    let usual = if has_own { format!("{operation}_{interval}") } else { "last_0".to_owned() };
    let agent = action
        .resource
        .iter()
        .filter(|(name, _)| *name != "id")
        .map(|(name, value)| format!("{name}=\"{value}\" "))
        .collect();
    let (_, operations) = of(world, node).unwrap().status.history.entry(id.clone()).or_insert((agent, BTreeMap::new()));
    for name in has_failed.then(|| "last_failure_0".to_owned()).into_iter().chain([usual]) {
        operations.insert(name.clone(), format!("<lrm_rsc_op id=\"{id}_{name}\" {attributes}/>\n"));
    }
    Ok(())
}
