//! Causes failures in a rehearsal: the installer is killed in every step or action, the power of each machine is cut in
//! every step, or a machine is unreachable for a while. The same command is run again until the pair is complete. For
//! `make matrix`; see CONTRIBUTING.md.
//!
//! The installer is a separate process here, because only a real SIGKILL leaves nothing behind but the state folder and
//! the nodes. A "place" is a step or an action in which a fault is to be injected. A place counts as hit if one of its
//! actions had been announced and had no result yet when the fault was injected.

// The lab's own programs run on this host and never on a node, so there is no transport for them to go through.
#![allow(clippy::disallowed_methods)]

pub(crate) mod dpkg;
mod silence;
mod tally;
mod watch;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use self::tally::Tally;
use self::watch::Watch;
use hapair::command::print_message;
use hapair::exit;
use hapair::lab::machines::Machine;
use hapair::lab::proof::ProofContext;
use hapair::lab::wait::{Interrupted, Wait};

/// What is injected into an install.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Fault {
    /// Kill the installer in each step
    KillSteps,
    /// Kill the installer in each action
    KillActions,
    /// Cut the power of each machine in each step
    Power,
    /// Cut the connection between the installer and a machine in each step, for five seconds
    Silence,
    /// Cut the connection between the installer and a machine in each step, for five minutes
    LongSilence,
}

/// How long one run of the installer may take, by the nodes' clocks.
const LIMIT: Duration = Duration::from_secs(3600);

/// The longest time that the first machine to lose power in a place stays off. By then an installer that gets no
/// response has exited, and an installer that waits for the machine to return (from a fencing test) can continue.
const LONG_OUTAGE: Duration = Duration::from_secs(180);

/// How long the second machine stays off. It boots before anyone has noticed that it was gone.
const SHORT_OUTAGE: Duration = Duration::from_secs(2);

/// How long a machine is off at most while its BMC resets it.
const RESET: Duration = Duration::from_secs(5);

/// How many consecutive runs may start while a machine is unreachable, because it is rebooting after the previous fault
/// or after being fenced.
const MAX_UNREACHABLE_RUNS: usize = 3;

/// Delays in milliseconds between an action's announcement and the kill. All are shorter than a command takes on these
/// machines, so the kill comes before the result.
const KILL_AFTER: [u64; 4] = [0, 5, 20, 50];

/// Delays in milliseconds between an action's announcement and the power failure. The first failure in a place comes at
/// once: the interrupted work has to be repeated, which gives the other machine's failure something to interrupt.
const CUT_AFTER: [u64; 3] = [0, 40, 150];

/// Runs a command and causes `fault` in all its places, until a run finishes; prints the table. `steps` restricts the
/// places. Returns how many results the command has added to the journal.
///
/// # Errors
/// When a run fails for any other reason than the injected fault, or a place was never hit.
pub(super) fn run(stage: &mut ProofContext<'_>, fault: Fault, steps: &[String], words: &[&str]) -> Result<usize> {
    let mut watch = Watch::new(stage.setup.state.join("journal.jsonl"));
    let [first, second] = &stage.setup.answers.nodes;
    let names = [first.name.as_str(), second.name.as_str()];
    let mut tally = Tally::new(fault, steps, names);
    let limit = LIMIT.div_f64(stage.setup.answers.clock_rate());
    let mut count = 0;
    let mut away = 0;
    'runs: loop {
        watch.begin()?;
        let began = Instant::now();
        let child = stage.hapair.spawn(words)?;
        // The last power failure in this run, until the run's reaction to it is known.
        let mut cut: Option<String> = None;
        loop {
            let ended = child.try_wait().context("the installer's process")?.map(|output| output.status.code());
            tally.learn(&watch.query()?);
            match (ended, cut.take()) {
                // Success, a failed step or an unreachable node: a power failure must not have any other result.
                (Some(Some(code)), Some(line))
                    if [exit::DONE, exit::STEP_FAILED, exit::UNREACHABLE].map(i32::from).contains(&code) =>
                {
                    tally.record(&format!("{line}, exit {code}, resumed"));
                    continue 'runs;
                }
                (Some(Some(0)), None) => break 'runs,
                (Some(Some(code)), None)
                    if code == i32::from(exit::UNREACHABLE) && count > 0 && away < MAX_UNREACHABLE_RUNS =>
                {
                    away += 1;
                    both_back(stage)?;
                    print_message(&format!("a machine was booting: exit {code}; trying again"));
                    continue 'runs;
                }
                (Some(code), _) => {
                    let code = code.map_or_else(|| "by a signal".to_owned(), |code| format!("with exit code {code}"));
                    let why = watch.failure.as_deref().unwrap_or("it gave no reason");
                    bail!("the installer ended {code} although no fault was injected into this run: {why}");
                }
                (None, _) if stage.cancel.requested() => {
                    end(&child)?;
                    bail!(Interrupted);
                }
                (None, _) if began.elapsed() > limit => {
                    end(&child)?;
                    bail!("the installer was still running after {} s", limit.as_secs());
                }
                (None, pending) => cut = pending,
            }
            let Some((announced, target, fresh)) = tally.next(&watch.open) else {
                std::thread::sleep(Duration::from_millis(5));
                continue;
            };
            let delay = match target.machine {
                None => KILL_AFTER[count % KILL_AFTER.len()],
                Some(_) if fresh => 0,
                Some(_) => CUT_AFTER[count % CUT_AFTER.len()],
            };
            std::thread::sleep(Duration::from_millis(delay));
            if let Some(line) = cut.take() {
                tally.record(&format!("{line}, the run continued"));
            }
            count += 1;
            away = 0;
            let on = announced.node.as_deref().unwrap_or("both");
            let at = format!("{:14} {:22} {on:8} +{delay:3} ms", announced.step, announced.action);
            let late = |hit: bool| if hit { "" } else { " (after its result)" };
            let Some(machine) = target.machine else {
                end(&child)?;
                tally.learn(&watch.query()?);
                let hit = tally.done(&watch.open, None);
                tally.record(&format!("{at}  installer killed{}, resumed", late(hit)));
                continue 'runs;
            };
            let name = names[machine.index()];
            if let Some(seconds) = silence::seconds(fault) {
                stage.lab.set_login(machine, false)?;
                tally.learn(&watch.query()?);
                let hit = tally.done(&watch.open, Some(machine));
                let (ended, what) = silence::wait_out(stage, words, &child, &mut watch, machine, seconds)?;
                tally.record(&format!("{at}  {name} unreachable for {seconds} s{}: {what}", late(hit)));
                if ended {
                    continue 'runs;
                }
                continue;
            }
            stage.lab.power_off(machine)?;
            tally.learn(&watch.query()?);
            let hit = tally.done(&watch.open, Some(machine));
            if fresh {
                wait(&child, stage, LONG_OUTAGE)?;
            } else {
                std::thread::sleep(SHORT_OUTAGE);
            }
            stage.lab.power_on(machine)?;
            both_back(stage)?;
            let how = if fresh { "cut" } else { "cut and back" };
            cut = Some(format!("{at}  power of {name} {how}{}", late(hit)));
        }
    }
    tally.finish(words[0])?;
    Ok(watch.results)
}

/// Waits until both machines answer again. A machine that stays off is switched on, as a user would do: its peer may
/// have lost power between switching it off and on, or its kernel has crashed.
fn both_back(stage: &mut ProofContext<'_>) -> Result<()> {
    let off =
        |stage: &mut ProofContext<'_>| Machine::BOTH.into_iter().filter(|at| !stage.lab.is_on(*at)).collect::<Vec<_>>();
    if !off(stage).is_empty() {
        std::thread::sleep(RESET);
        for machine in off(stage) {
            stage.lab.power_on(machine)?;
        }
    }
    stage.reconnect()
}

/// Waits until the installer has noticed that a machine is gone, and has ended. Returns its exit code, or `None` if it is still running.
fn wait(child: &duct::Handle, stage: &ProofContext<'_>, limit: Duration) -> Result<Option<i32>> {
    let mut wait = Wait::new(stage.cancel, "the installer to end", LIMIT, Duration::from_millis(200));
    let began = Instant::now();
    loop {
        if let Some(output) = child.try_wait().context("the installer's process")? {
            return Ok(Some(output.status.code().unwrap_or(-1)));
        }
        if began.elapsed() > limit {
            return Ok(None);
        }
        if let Err(error) = wait.pause_or_time_out("it is still running") {
            end(child)?;
            return Err(error);
        }
    }
}

/// Kills the installer, and waits until it has exited and released its locks. A process that is writing to a disk may
/// outlive the signal.
fn end(child: &duct::Handle) -> Result<()> {
    child.kill().and_then(|()| child.wait().map(drop)).context("killing the installer")
}
