//! Cuts the power while dpkg is working: on one machine while it unpacks, and on the other while it configures.
//!
//! The other faults come right after an action is announced, when apt has not even begun.

use std::time::Duration;

use anyhow::{Result, bail, ensure};

use super::watch::Watch;
use super::{LIMIT, LONG_OUTAGE, both_back, end, wait};
use hapair::command::print_message;
use hapair::exit;
use hapair::lab::machines::Machine;
use hapair::lab::proof::{ProofContext, exec, report};
use hapair::lab::wait::Wait;
use hapair::node::{At, Cmd};

/// What dpkg does at each cut, in the words of apt's status lines.
const WORK: [&str; 2] = ["Unpacking", "Configuring"];

/// The power is cut once dpkg has unpacked or configured this many packages.
const PACKAGES: usize = 20;

/// Prints the status lines of the package install, if one is running.
const PROGRESS: &str = r#"d=/run/hapair/packages; [ ! -e "$d.pid" ] || [ -e "$d.rc" ] || cat "$d.progress""#;

/// Installs the pair, and cuts the power of both machines in the first package install of each of these steps.
///
/// # Errors
/// When a cut leaves no package unfinished, or when the finished install does.
pub(crate) fn install(stage: &mut ProofContext<'_>, steps: &[String]) -> Result<()> {
    let mut watch = Watch::new(stage.setup.state.join("journal.jsonl"));
    let mut machines = [(Machine::First, At::First), (Machine::Second, At::Second)];
    let mut seen = Vec::new();
    for step in steps {
        watch.begin()?;
        let child = stage.hapair.spawn(&["install"])?;
        let cuts = machines.iter().zip(WORK).try_for_each(|(&(machine, at), work)| {
            until_at_work(stage, &child, &mut watch, step, at, work)?;
            stage.lab.power_off(machine)
        });
        let code = cuts.and_then(|()| wait(&child, stage, LONG_OUTAGE));
        end(&child)?;
        let code = code?;
        ensure!(code == Some(exit::UNREACHABLE.into()), "{step}: without its machines, the installer gave {code:?}");
        both_back(stage)?;
        for (&(_, at), work) in machines.iter().zip(WORK) {
            let (name, left) = (&stage.pair.at(at).name, unfinished(stage, at)?.len());
            ensure!(left > 0, "{step}: the power of {name} was cut too late: dpkg had finished");
            let line = format!("{step}: {name} lost power while {}; {left} packages unfinished", work.to_lowercase());
            print_message(&line);
            seen.push(line);
        }
        machines.reverse();
    }
    stage.hapair.run_ok(&["install"], stage.cancel)?;
    stage.reconnect()?;
    for at in At::BOTH {
        let left = unfinished(stage, at)?;
        ensure!(left.is_empty(), "{}: the install has left unfinished: {}", stage.pair.at(at).name, left.join(", "));
    }
    report("the power was cut while dpkg worked; the same command finished every package", &seen)
}

/// Waits until the installer has reached the step's packages, and dpkg on this node is well into the phase `work`.
fn until_at_work(
    stage: &ProofContext<'_>,
    child: &duct::Handle,
    watch: &mut Watch,
    step: &str,
    at: At,
    work: &str,
) -> Result<()> {
    let mut wait = Wait::new(stage.cancel, "dpkg to be at work", LIMIT, Duration::from_millis(300));
    loop {
        watch.query()?;
        let reached = watch.open.iter().any(|open| open.step == step && open.action.ends_with("-packages"));
        let progress = if reached { exec(stage.pair, at, &Cmd::read_sh(PROGRESS, [""; 0]))? } else { String::new() };
        let count = progress.matches(&format!(":{work} ")).count();
        if count >= PACKAGES {
            return Ok(());
        }
        if child.try_wait()?.is_some() {
            bail!("the installer ended before the cut in {step}: {}", watch.failure.as_deref().unwrap_or("it is done"));
        }
        wait.pause_or_time_out(&format!("{step}: {work}: {count} of {PACKAGES} packages"))?;
    }
}

/// The packages that dpkg has started but not finished, each with its state.
fn unfinished(stage: &ProofContext<'_>, at: At) -> Result<Vec<String>> {
    let states = exec(stage.pair, at, &Cmd::read_sh(r"dpkg-query -W -f '${Package} ${Status}\n'", [""; 0]))?;
    let settled = |line: &str| {
        [" ok installed", " ok config-files", " ok not-installed"].iter().any(|state| line.ends_with(state))
    };
    Ok(states.lines().filter(|line| !settled(line)).map(str::to_owned).collect())
}
