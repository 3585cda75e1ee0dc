//! `systemctl` and `systemd-run`.

use anyhow::Result;

use super::unit::{FOLDER, Unit};
use super::{State, execute, shut_down, start, status, stop};
use crate::call::{Call, Options, Reply, unknown};
use crate::world::{self, World};

fn full_name(name: &str) -> String {
    if [".service", ".socket", ".timer", ".target", "*"].iter().any(|it| name.ends_with(it)) {
        name.to_owned()
    } else {
        format!("{name}.service")
    }
}

fn matches(patterns: &[String], name: &str) -> bool {
    patterns
        .iter()
        .any(|it| it.split_once('*').map_or(it == name, |(start, end)| name.starts_with(start) && name.ends_with(end)))
}

fn outcome(has_succeeded: bool) -> Reply {
    if has_succeeded { Reply::OK } else { Reply::failure(1, "Job failed, or the unit is missing or masked.") }
}

pub(crate) fn systemctl(call: &Call) -> Result<Reply> {
    let options = call.options(
        "-p= -q|--quiet --all --failed --force --no-legend --no-reload --now --plain --state= --value --wait",
    )?;
    let (boot, node, verb) = (call.boot(), call.boot().node, options.operands.first().copied().unwrap_or("list-units"));
    let names: Vec<String> = options.operands.iter().skip(1).map(|name| full_name(name)).collect();
    let is_named = |name: &str| matches(&names, name);
    Ok(match verb {
        "daemon-reload" | "try-reload-or-restart" => Reply::OK,
        "start" => outcome(start(boot, &names)?),
        "stop" => stop(boot, is_named).map(|_| Reply::OK)?,
        "restart" => outcome(start(boot, &[stop(boot, is_named)?, names.clone()].concat())?),
        "try-restart" => outcome(start(boot, &stop(boot, is_named)?)?),
        "reload" => outcome(
            boot.query(|world| Unit::load(world, node, &names[0]))?
                .map_or(Ok(false), |unit| execute(boot, &unit, "ExecReload"))?,
        ),
        "reboot" | "poweroff" => {
            let (is_reboot, is_forced) = (verb == "reboot", options.has("--force"));
            world::spawn(move || shut_down(boot, is_reboot, is_forced));
            Reply::OK
        }
        "enable" | "disable" | "mask" | "unmask" => {
            let is_done = boot.query(|world| names.iter().all(|name| install(world, node, verb, name).is_some()))?;
            match (verb, is_done && options.has("--now")) {
                ("enable", true) => outcome(start(boot, &names)?),
                (_, true) => stop(boot, is_named).map(|_| Reply::OK)?,
                _ => outcome(is_done),
            }
        }
        _ => {
            boot.wait(u64::MAX, |world| !options.has("--wait") || world.on(node).systemd.has_booted)?;
            let reply = boot.query(|world| query(world, node, verb, &names, &options))??;
            if options.has("-q") { Reply::OK.with_code(reply.code) } else { reply }
        }
    })
}

fn install(world: &mut World, node: usize, verb: &str, name: &str) -> Option<()> {
    let (unit, machine, own) = (Unit::load(world, node, name)?, &mut world.machines[node], format!("{FOLDER}/{name}"));
    match (verb, unit.is_masked) {
        ("enable", true) => return None,
        ("enable", _) => unit.links().iter().try_for_each(|link| machine.link(link, &own)).ok()?,
        ("disable", _) => unit.links().iter().for_each(|link| machine.remove(link)),
        ("mask", _) => machine.link(&own, "/dev/null").ok()?,
        (_, true) => machine.remove(&own),
        (_, false) => {}
    }
    Some(())
}

fn property(world: &mut World, node: usize, name: &str, key: &str) -> Result<String> {
    let unit = matches!(key, "LoadState" | "UnitFileState").then(|| Unit::load(world, node, name)).flatten();
    Ok(match (key, unit) {
        ("ActiveState", _) => return Ok(format!("{:?}", world.on(node).systemd.state(name)).to_lowercase()),
        ("ActiveEnterTimestampMonotonic", _) => {
            return Ok((status(world, node, name).since.saturating_sub(world.on(node).began) / 1000).to_string());
        }
        (_, Some(unit)) if unit.is_masked => "masked",
        ("LoadState", unit) => unit.map_or("not-found", |_| "loaded"),
        ("UnitFileState", Some(unit)) => match unit.links().first() {
            None => "static",
            Some(link) if world.machines[node].path(link).is_symlink() => "enabled",
            Some(_) => "disabled",
        },
        ("UnitFileState" | "WantedBy" | "RequiredBy", _) => "",
        ("NeedDaemonReload", _) => "no",
        _ => return unknown(),
    }
    .to_owned())
}

fn query(world: &mut World, node: usize, verb: &str, names: &[String], options: &Options<'_>) -> Result<Reply> {
    let manager = &world.on(node).systemd;
    Ok(match verb {
        "is-system-running" if manager.is_stopping => Reply::line("stopping").with_code(1),
        "is-system-running" if !manager.has_booted => Reply::line("starting").with_code(1),
        "is-system-running" => Reply::line("running"),
        "list-units" if options.has("--failed") || options.get("--state") == Some("failed") => {
            let failed = manager
                .units
                .keys()
                .filter(|it| manager.state(it) == State::Failed && (names.is_empty() || matches(names, it)));
            Reply::lines(failed.map(|name| format!("{name} loaded failed failed {name}")))
        }
        "is-active" | "is-enabled" => {
            let key = if verb == "is-active" { "ActiveState" } else { "UnitFileState" };
            let states = names.iter().map(|name| property(world, node, name, key)).collect::<Result<Vec<_>>>()?;
            Reply::lines(&states).with_code(
                if states.iter().any(|it| ["active", "enabled", "static"].contains(&it.as_str())) { 0 } else { 3 },
            )
        }
        "show" => {
            let mut lines = Vec::new();
            for name in names {
                for key in options.all("-p").flat_map(|keys| keys.split(',')) {
                    let value = property(world, node, name, key)?;
                    lines.push(if options.has("--value") { value } else { format!("{key}={value}") });
                }
                lines.push(String::new());
            }
            Reply::lines(&lines[..lines.len() - 1])
        }
        _ => return unknown(),
    })
}

pub(crate) fn systemd_run(call: &Call) -> Result<Reply> {
    let known = "+ -E|--setenv= -p|--property= -q|--quiet --collect --nice= --no-block --on-active= --on-unit-inactive= --timer-property= \
                 --unit= --working-directory=";
    let (boot, options) = (call.boot(), call.options(known)?);
    let command: Vec<String> = options.operands.iter().map(|word| (*word).to_owned()).collect();
    let variable = |it: &str| {
        format!(
            "Environment={it}{}",
            call.request.variables.get(it).map(|value| format!("={value}")).unwrap_or_default()
        )
    };
    let mut settings: Vec<String> =
        options.all("-p").map(str::to_owned).chain(options.all("-E").map(variable)).collect();
    settings.push(format!("ExecStart={}", hapair::node::quote::line(&command)));
    let times = [("--on-active", "--on-active"), ("--on-unit-inactive", "OnUnitInactiveSec")];
    let times: Vec<String> =
        times.iter().filter_map(|(option, key)| Some(format!("{key}={}", options.get(option)?))).collect();
    let name = boot.query(|world| {
        let service = full_name(options.get("--unit").unwrap_or(&format!("run-{}", world.serial())));
        let (timer, manager) = (service.replace(".service", ".timer"), &mut world.on(boot.node).systemd);
        (!manager.is_up(&service) && !manager.is_up(&timer)).then(|| {
            for (name, settings) in [(&service, &settings), (&timer, &times)] {
                manager.transient.insert(name.clone(), Unit::new(name, settings.iter().map(String::as_str)));
            }
            if times.is_empty() { service } else { timer }
        })
    })?;
    name.map_or_else(
        || Ok(Reply::failure(1, "Failed to start transient unit: it already exists.")),
        |name| start(boot, &[name]).map(outcome),
    )
}
