//! A case of `tests/cases`: events, each followed by the log that is expected of it. docs/simulated-pair.md has the format.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result, bail, ensure};
use hapair::node::At;

use crate::event::{self, Event, Run};
use crate::lab::{self, Lab, NODES};
use crate::rules::Snapshot;
use crate::scenario::{Restarts, Scenario};
use crate::{Soak, variable};

pub(crate) const FOLDER: &str = "tests/cases";
const INDENT: &str = "    ";
/// The prefix of the line with the variables that select the pair.
pub(crate) const PAIR: &str = "pair: ";
/// The scenario that represents a plain command for the rules. The case's log shows what the command has restarted.
const COMMAND: Scenario = Scenario { name: "command", restarts: Restarts::AsLogged };

pub(crate) fn read(name: &str) -> Result<String> {
    fs::read_to_string(format!("{FOLDER}/{name}")).with_context(|| format!("there is no case {name} in {FOLDER}"))
}

#[test]
#[ignore = "needs a running pair; `make case` and `make replay` start one"]
fn the_log_is_as_expected() -> Result<()> {
    let (mut soak, mut differences, mut kills) = (Soak::start(Lab::attach()?)?, String::new(), 0);
    if let Ok(script) = variable("PUT_BACK") {
        At::BOTH.into_iter().try_for_each(|at| soak.lab.ssh(at, &script).map(drop))?;
    }
    for name in variable("NAME")?.split_whitespace() {
        let (expected, mut log) = (read(name)?, String::new());
        for line in expected.lines().filter(|line| !line.starts_with(INDENT)) {
            log += &format!("{line}\n");
            if !(line.is_empty() || line.starts_with('#') || line.starts_with(PAIR)) {
                let lines = play(&mut soak, line, &mut kills).with_context(|| format!("{name}:\n{log}"))?;
                eprintln!("{name}: {line}: {}", lines.join("; "));
                log.extend(lines.iter().map(|line| format!("{INDENT}{line}\n")));
            }
        }
        if log != expected && lab::is_simulated() && variable("UPDATE_GOLDEN").is_ok() {
            fs::write(format!("{FOLDER}/{name}"), log)?;
        } else {
            differences +=
                &similar::TextDiff::from_lines(&expected, &log).unified_diff().header(name, "this run").to_string();
        }
    }
    ensure!(differences.is_empty(), "the log is not as expected:\n{differences}");
    eprintln!("as expected{}", if kills > 0 { format!(", with {kills} kills") } else { String::new() });
    Ok(())
}

/// Carries out one line, and returns its log.
fn play(soak: &mut Soak, line: &str, kills: &mut usize) -> Result<Vec<String>> {
    let (before, mut log) = (soak.now.clone(), Vec::new());
    match line.split_once(' ') {
        None => soak.step(event::parse(line)?[0])?,
        Some(("killed", rest)) if lab::is_simulated() && variable("KILL").is_ok_and(|it| !it.is_empty()) => {
            soak.lab.switch("kill-before-orders on")?;
            log = play(soak, rest, kills)?;
            let count: usize = soak.lab.switch("kill-before-orders off")?.parse()?;
            ensure!(count > 0, "it has given no order to be killed at");
            *kills += count;
            return Ok(log);
        }
        Some(("killed", rest)) => return play(soak, rest, kills),
        Some((event, rest)) if rest.starts_with("then ") => {
            play(soak, event, kills)?;
            play(soak, &rest["then ".len()..], kills)?;
        }
        Some(("switch", request)) => return soak.lab.switch(request).map(|_| log),
        Some((place, command)) => {
            log = run(&soak.lab, place, command)?;
            soak.restarts.clear();
            soak.alerts.clear();
            soak.check(Event::Scenario(COMMAND, Run::Straight), &before[0].faults)?;
        }
    }
    log.extend(changes(soak, &before));
    Ok(log)
}

/// Runs a command. Returns hapair's exit code and error message if it fails, or a shell command's output.
fn run(lab: &Lab, place: &str, command: &str) -> Result<Vec<String>> {
    let text = match place {
        "hapair" => {
            let output = lab.run_hapair(command)?;
            let said = String::from_utf8_lossy(&output.stderr);
            if output.status.success() {
                return Ok(Vec::new());
            }
            eprintln!("{}", hapair::lab::command::last_lines(&said, 15));
            let why = said
                .lines()
                .find_map(|line| line.split_once("] failed: ").map(|(_, why)| why).or(line.strip_prefix("hapair: ")));
            format!("exit {}: {}", output.status.code().unwrap_or(-1), why.unwrap_or_default())
        }
        "node1$" => lab.ssh(At::First, command)?,
        "node2$" => lab.ssh(At::Second, command)?,
        "desk$" => duct::cmd!("sh", "-c", format!(". tests/lab/lib.sh; {command}"), "case").stdin_null().read()?,
        _ => bail!("a line is an event, or begins with killed, switch, hapair, node1$, node2$ or desk$"),
    };
    Ok(text.lines().map(|line| format!("> {}", line.trim()).trim_end().to_owned()).collect())
}

/// What the event has changed: for the nodes, for each guest and its mirror, and in `status`.
fn changes(soak: &Soak, before: &[Snapshot]) -> Vec<String> {
    let boot_id = |snapshot: &Snapshot, at: At| snapshot.pair.0[at].as_ref().map(|node| node.boot_id.clone());
    let mut lines = Vec::new();
    for at in At::BOTH.into_iter().filter(|at| boot_id(&before[0], *at) != boot_id(&soak.now[0], *at)) {
        lines.push(format!("{} {}", NODES[at], boot_id(&soak.now[0], at).map_or("is off", |_| "has booted")));
    }
    for (old, new) in before.iter().zip(&soak.now) {
        let restart = soak
            .restarts
            .iter()
            .find_map(|it| it.strip_prefix(new.vm.name))
            .map(|cause| format!("; restarted:{cause}"));
        if restart.is_some() || guest(old) != guest(new) {
            lines.push(guest(new) + &restart.unwrap_or_default());
        }
    }
    lines.extend(Some(verdict(&soak.now[0])).filter(|new| *new != verdict(&before[0])));
    lines.extend((!soak.alerts.is_empty()).then(|| format!("alerts: {}", soak.alerts.join(", "))));
    lines
}

fn guest(now: &Snapshot) -> String {
    let place = now.pair.host().map_or("is off".to_owned(), |at| format!("runs on {}", NODES[at]));
    let is_whole = |drbd: &str| drbd.starts_with("cs:Connected") && drbd.ends_with("UpToDate/UpToDate");
    let mirror =
        |at: At| Some(format!("; {}: {}", NODES[at], now.pair.0[at].as_ref().filter(|it| !is_whole(&it.drbd))?.drbd));
    format!("{} {place}{}", now.vm.name, At::BOTH.into_iter().filter_map(mirror).collect::<String>())
}

fn verdict(now: &Snapshot) -> String {
    let causes = Vec::from_iter(BTreeSet::from_iter(now.causes()));
    format!("status: {}", if causes.is_empty() { "healthy".to_owned() } else { causes.join(", ") })
}
