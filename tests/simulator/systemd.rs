//! systemd: starts and stops the units in the order that their files demand, and runs their commands.

pub(crate) mod control;
mod unit;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use rustix::process::{Pid, Signal};

use crate::call::Reply;
use crate::clock::{SECOND, Time};
use crate::machine::{self, Boot, Daemon};
use crate::world::{self, World};
use crate::{corosync, guest, journal, pacemaker};
use unit::Unit;

/// The only timer units that fire. The others take samples and run schedules, which would only cost time.
const TIMERS: [&str; 3] = ["hapair-alerts.timer", "hapair-catch-up.timer", "hapair-guest-check.timer"];
const PACEMAKER: &str = "pacemaker.service";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    Inactive,
    Activating,
    Active,
    Deactivating,
    Failed,
}

#[derive(Default)]
struct Status {
    state: State,
    since: Time,
    /// The command that is running.
    process: Option<Pid>,
    daemon: Option<Daemon>,
    /// When a timer fires next.
    due: Option<Time>,
}

#[derive(Default)]
pub(crate) struct Manager {
    units: BTreeMap<String, Status>,
    /// The units created by `systemd-run`.
    transient: BTreeMap<String, Unit>,
    has_booted: bool,
    is_stopping: bool,
}

impl Manager {
    fn state(&self, name: &str) -> State {
        self.units.get(name).map_or(State::Inactive, |status| status.state)
    }

    pub(crate) fn is_active(&self, name: &str) -> bool {
        self.state(name) == State::Active
    }

    /// Whether the unit is active, starting or stopping.
    fn is_up(&self, name: &str) -> bool {
        !matches!(self.state(name), State::Inactive | State::Failed)
    }
}

fn status<'a>(world: &'a mut World, node: usize, name: &str) -> &'a mut Status {
    world.on(node).systemd.units.entry(name.to_owned()).or_default()
}

fn set_state(world: &mut World, node: usize, name: &str, state: State) -> Result<()> {
    let (now, was_up, link) =
        (world.now(), world.on(node).systemd.is_up(name), format!("/run/systemd/units/invocation:{name}"));
    let own = status(world, node, name);
    (own.state, own.since) = (state, now);
    if !world.on(node).systemd.is_up(name) {
        world.machines[node].remove(&link);
        *status(world, node, name) = Status { state, ..Status::default() };
    } else if !was_up {
        world.machines[node].link(&link, "0")?;
    }
    Ok(())
}

/// Sorts units into a sequential start or stop order. Pacemaker takes longest, so it comes as late as the unit files
/// allow. During a shutdown, any unit that is not ordered relative to Pacemaker is therefore already gone.
fn in_order(mut units: Vec<Unit>, is_start: bool) -> Vec<Unit> {
    units.sort_by_key(|unit| (unit.name == PACEMAKER, unit.name.starts_with("corosync")));
    let waits_for = |unit: &Unit, other: &Unit| if is_start { unit.is_after(other) } else { other.is_after(unit) };
    let next = || Some(units.remove(units.iter().position(|unit| !units.iter().any(|other| waits_for(unit, other)))?));
    let ordered = std::iter::from_fn(next).collect();
    assert!(units.is_empty(), "the order of {} is a circle", units[0].name);
    ordered
}

/// Starts units together with their dependencies. Returns whether the named units have started.
fn start(boot: Boot, names: &[String]) -> Result<bool> {
    let (mut units, mut queue, mut failed) = (Vec::<Unit>::new(), names.to_vec(), BTreeSet::new());
    while let Some(name) = queue.pop() {
        match boot.query(|world| Unit::load(world, boot.node, &name))?.filter(|unit| !unit.is_masked) {
            Some(unit) if units.iter().all(|it| it.name != name) => {
                queue.extend(unit.list("Wants").chain(unit.list("Requires")).map(str::to_owned));
                units.push(unit);
            }
            Some(_) => {}
            None => drop(failed.insert(name)),
        }
    }
    for unit in in_order(units, true) {
        if unit.list("Requires").any(|name| failed.contains(name)) || !activate(boot, &unit)? {
            failed.insert(unit.name);
        }
    }
    Ok(names.iter().all(|name| !failed.contains(name)))
}

fn activate(boot: Boot, unit: &Unit) -> Result<bool> {
    let (node, name, mut result) = (boot.node, unit.name.as_str(), None);
    if let Some(path) = unit.get("ConditionPathExists").and_then(|condition| condition.strip_prefix('!'))
        && boot.query(|world| world.machines[node].path(path).exists())?
    {
        return Ok(true);
    }
    boot.wait(u64::MAX, |world| {
        let manager = &world.on(node).systemd;
        match manager.state(name) {
            State::Activating | State::Deactivating => return false,
            State::Active => result = Some(true),
            _ if manager.is_stopping => result = Some(false),
            _ => set_state(world, node, name, State::Activating).unwrap(),
        }
        true
    })?;
    if let Some(result) = result {
        return Ok(result);
    }
    if let Some(folder) = unit.get("RuntimeDirectory") {
        boot.query(|world| std::fs::create_dir_all(world.machines[node].path(&format!("/run/{folder}"))))??;
    }
    let is_oneshot = unit.get("Type") == Some("oneshot");
    let has_started = execute(boot, unit, "ExecStartPre")? && (!is_oneshot || execute(boot, unit, "ExecStart")?);
    boot.change(|world| {
        if world.on(node).systemd.state(name) != State::Activating {
            return Ok(false);
        } else if !has_started || is_oneshot && unit.get("RemainAfterExit") != Some("yes") {
            return set_state(world, node, name, if has_started { State::Inactive } else { State::Failed })
                .map(|()| has_started);
        }
        set_state(world, node, name, State::Active)?;
        start_daemon(world, node, name)?;
        let after_boot =
            unit.time("OnBootSec").filter(|_| TIMERS.contains(&name)).map(|time| world.on(node).began + time);
        status(world, node, name).due = after_boot.or(unit.time("--on-active").map(|time| world.now() + time));
        if !is_oneshot && !unit.commands("ExecStart").is_empty() {
            let unit = unit.clone();
            world::spawn(move || execute(boot, &unit, "ExecStart").and_then(|_| deactivate(boot, &unit)));
        }
        Ok(true)
    })
}

/// Debian's units have no commands here; the model simulates their daemons.
fn start_daemon(world: &mut World, node: usize, unit: &str) -> Result<()> {
    let program = match unit.trim_end_matches(".service") {
        "corosync" => {
            corosync::start(world, node);
            "corosync"
        }
        "pacemaker" => {
            pacemaker::start(world, node);
            "pacemakerd"
        }
        "ssh" => "sshd",
        "sbd" => "sbd-watch",
        name @ ("libvirtd" | "corosync-qnetd") => name,
        _ => return Ok(()),
    };
    status(world, node, unit).daemon = Some(Daemon::start(&mut world.on(node).command(&[program]))?);
    Ok(())
}

/// Runs the commands of one key of a unit, and returns whether they have succeeded.
fn execute(boot: Boot, unit: &Unit, key: &str) -> Result<bool> {
    for (words, may_fail) in unit.commands(key) {
        let child = boot.query(|world| {
            let mut command = world.on(boot.node).command(&words);
            let child = command.envs(unit.list("Environment").filter_map(|it| it.split_once('='))).spawn();
            status(world, boot.node, &unit.name).process = child.as_ref().ok().map(Pid::from_child);
            child
        })??;
        let reply = Reply::from(child.wait_with_output()?);
        boot.change(|world| {
            status(world, boot.node, &unit.name).process = None;
            let said = reply.output + &reply.errors;
            if let Some(file) = unit.get("StandardOutput").and_then(|it| it.strip_prefix("truncate:")) {
                return world.machines[boot.node].write(file, &said);
            }
            said.lines().for_each(|line| journal::log(world, boot.node, unit.name.trim_end_matches(".service"), line));
            Ok(())
        })?;
        if reply.code != 0 && !may_fail {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Stops the units selected by `is_meant`, and all units that require them. Returns their names.
fn stop(boot: Boot, is_meant: impl Fn(&str) -> bool) -> Result<Vec<String>> {
    let mut others: Vec<Unit> = boot.query(|world| {
        let manager = &world.system(boot.node).unwrap().systemd;
        let names = manager.units.keys().filter(|name| manager.is_up(name));
        names.map(|name| Unit::load(world, boot.node, name).unwrap_or_else(|| Unit::new(name, []))).collect()
    })?;
    let mut units: Vec<Unit> = Vec::new();
    let needs =
        |unit: &Unit, other: &Unit| unit.list("Requires").chain(unit.list("PartOf")).any(|name| name == other.name);
    while let Some(next) = others.iter().position(|it| is_meant(&it.name) || units.iter().any(|other| needs(it, other)))
    {
        units.push(others.remove(next));
    }
    in_order(units, false).into_iter().map(|unit| deactivate(boot, &unit).map(|()| unit.name)).collect()
}

fn deactivate(boot: Boot, unit: &Unit) -> Result<()> {
    let (node, name) = (boot.node, unit.name.as_str());
    let before = boot.change(|world| {
        let own = status(world, node, name);
        let is_running = matches!(own.state, State::Active | State::Activating);
        Ok(is_running.then(|| (std::mem::replace(&mut own.state, State::Deactivating), own.process)))
    })?;
    let Some((before, process)) = before else {
        return boot.wait(u64::MAX, |world| status(world, node, name).state != State::Deactivating).map(drop);
    };
    if let Some(process) = process {
        for signal in [if unit.get("KillSignal") == Some("SIGINT") { Signal::INT } else { Signal::TERM }, Signal::KILL]
        {
            machine::signal(process, signal);
            boot.wait(90, |world| status(world, node, name).process.is_none())?;
        }
    }
    if before == State::Active {
        execute(boot, unit, "ExecStop")?;
    }
    if name == PACEMAKER {
        pacemaker::stop(boot, unit.time("TimeoutStopSec").map_or(1800, |time| time / SECOND))?;
    }
    execute(boot, unit, "ExecStopPost")?;
    boot.change(|world| {
        match name {
            "corosync.service" => corosync::stop(world, node),
            "virt-guest-shutdown.target" => end_guests(world, node),
            _ => {}
        }
        set_state(world, node, name, State::Inactive)
    })
}

/// In a shutdown, the guests' scopes wait for nothing but virt-guest-shutdown.target.
fn end_guests(world: &mut World, node: usize) {
    while let Some(name) = world.on(node).guests.keys().next().cloned() {
        guest::end(world, node, &name, "is killed by the shutdown");
    }
}

pub(crate) fn boot(boot: Boot) -> Result<()> {
    start(boot, &["multi-user.target".to_owned()])?;
    boot.change(|world| {
        world.on(boot.node).systemd.has_booted = true;
        Ok(())
    })
}

fn shut_down(boot: Boot, is_reboot: bool, is_forced: bool) -> Result<()> {
    boot.query(|world| {
        world.trace(boot.node, "shutting down");
        world.on(boot.node).systemd.is_stopping = true;
        if !world.on(boot.node).systemd.is_active("virt-guest-shutdown.target") {
            end_guests(world, boot.node);
        }
    })?;
    stop(boot, |_| !is_forced)?;
    boot.sleep(1)?;
    boot.change(|world| {
        journal::log(world, boot.node, "systemd-journald", "Journal stopped");
        (if is_reboot { machine::reset } else { machine::power_off })(world, boot.node);
        Ok(())
    })
}

/// Starts the services whose timers are due.
#[expect(clippy::unnecessary_wraps, reason = "it is one of a list of such functions")]
pub(crate) fn react(world: &mut World, node: usize) -> Result<()> {
    let (now, system) = (world.now(), world.on(node));
    for (name, timer) in &mut system.systemd.units {
        if timer.due.take_if(|due| *due <= now).is_some() {
            let (boot, name) = (system.boot, name.clone());
            world::spawn(move || {
                start(boot, &[name.replace(".timer", ".service")])?;
                boot.change(|world| {
                    let pause = Unit::load(world, node, &name).and_then(|timer| timer.time("OnUnitInactiveSec"));
                    let due =
                        pause.filter(|_| world.on(node).systemd.is_active(&name)).map(|pause| world.now() + pause);
                    status(world, node, &name).due = due;
                    if due.is_none() { set_state(world, node, &name, State::Inactive) } else { Ok(()) }
                })
            });
        }
    }
    Ok(())
}
