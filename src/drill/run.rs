//! Runs the parts of a drill one after the other. For each part: makes sure that the pair is healthy, causes the fault,
//! undoes the fault, waits until the pair is healthy again, and reports the measurements.

mod amiss;
mod lost;
mod moved;
mod pulled;
mod repair;
mod survivor;
mod until;

pub use repair::remedies;

use std::cell::RefCell;
use std::time::{Duration, Instant};

use super::capabilities::Capabilities;
use super::guest;
use super::injector::FaultInjector;
use super::ledger::{Loss, OnDisk};
use super::mirror::Mirror;
use super::order::DrillCommand;
use super::stage::{ScenarioContext, Stage, Until, read_device};
use super::unfinished::UnfinishedDrill;
use super::watch::{PairSnapshot, Watch, drbd_state, mount_state};
use crate::change::{Change, Risk};
use crate::node::{At, Pair};
use crate::plan::platform::Platform;
use crate::run::cancel::Cancel;
use crate::run::event::Event;
use crate::run::failure::{Failure, failed, unreachable};
use crate::run::outcome::{ExecutedCommand, Outcome, Part, Pause, Verdict};
use crate::run::setup::Setup;

/// Maximum seconds until a pair is healthy again: enough for a boot and a resynchronisation.
const RECOVERY_TIMEOUT: f64 = 3600.0;
/// Maximum seconds for the cluster to start the counter.
const START: f64 = 300.0;
/// Seconds of normal operation to record before the fault.
const NORMAL: f64 = 3.0;
/// Pause between two checks.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often the drill reports that it is still waiting.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// Why a drill ended early.
#[derive(Debug)]
pub enum Stop {
    /// Ctrl-C.
    Interrupted,
    /// Something can't be done or undone.
    Failed(Box<Failure>),
    /// An event could not be recorded.
    Error(anyhow::Error),
}

impl From<anyhow::Error> for Stop {
    fn from(error: anyhow::Error) -> Self {
        match error.downcast::<Failure>() {
            Ok(failure) => Stop::Failed(Box::new(failure)),
            Err(error) => Stop::Error(error),
        }
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Stop::Failed(Box::new(failure))
    }
}

/// What a drill needs.
pub struct Drill<'a> {
    pub setup: &'a Setup,
    pub platform: &'a Platform,
    /// The connections to the nodes.
    pub pair: &'a Pair,
    /// What the pair is equipped with.
    pub capabilities: Capabilities,
    /// The pair's mirrors. The counter's mirror is the last.
    pub mirrors: Vec<Mirror>,
    /// Creates and starts the counter, where that takes more than [`guest::start`].
    pub counter: Option<&'a dyn Fn() -> Result<(), Stop>>,
    /// Signals Ctrl-C.
    pub cancel: &'a Cancel,
    /// Watches the pair.
    pub watch: &'a Watch<'a>,
    /// Receives the events.
    pub emit: &'a dyn Fn(&Event) -> anyhow::Result<()>,
    /// The injector that causes faults at the machines themselves; a no-op on a real pair.
    pub hand: &'a RefCell<dyn FaultInjector + 'a>,
}

impl Drill<'_> {
    /// Runs all requested parts that are not done yet, and saves the results after each.
    ///
    /// # Errors
    /// Why the drill ended early. The results so far are in `kept`.
    pub fn all(&self, parts: &[Part], kept: &mut UnfinishedDrill) -> Result<(), Stop> {
        if parts.iter().any(|part| self.capabilities.refuse(*part).is_none()) {
            self.start_counter()?;
        }
        for (index, part) in parts.iter().copied().enumerate() {
            if kept.outcomes.iter().any(|outcome| outcome.part == part) {
                continue;
            }
            (self.emit)(&Event::StepStarted {
                step: part.id().to_owned(),
                title: part.title().to_owned(),
                number: index + 1,
                of: parts.len(),
                takes: None,
            })?;
            if let Some(why) = self.capabilities.refuse(part) {
                (self.emit)(&Event::StepSkipped { step: part.id().to_owned(), why: why.clone() })?;
                kept.add(Outcome::skipped(part, &why));
                kept.save(&self.setup.state)?;
                continue;
            }
            kept.running = Some(part);
            kept.save(&self.setup.state)?;
            let began = Instant::now();
            let outcome = self.part(part)?;
            kept.running = None;
            kept.add(outcome.clone());
            kept.save(&self.setup.state)?;
            let lost = outcome.lost > 0;
            let seconds = began.elapsed().as_secs_f64();
            (self.emit)(&Event::Measured(Box::new(outcome)))?;
            (self.emit)(&Event::StepDone { step: part.id().to_owned(), changed: true, seconds })?;
            if lost {
                let what = "acknowledged writes were lost: the drill stops here".to_owned();
                let next = "find out why before you do anything else with this pair: check the disks' caches, DRBD's \
                            protocol and the file system; the numbers are in the report";
                return Err(failed(None, what, next).into());
            }
        }
        Ok(())
    }

    /// Undoes what an interrupted drill may have left, then determines the pair's capabilities again: a part must not
    /// be skipped because of something that was down only until this repair.
    ///
    /// # Errors
    /// A failure that names what could not be undone, and the commands to undo it.
    pub fn restore(&mut self, kept: &mut UnfinishedDrill) -> Result<(), Stop> {
        let Some(part) = kept.running else { return Ok(()) };
        self.note(format!("{part} was interrupted: its changes are undone first"))?;
        // Don't wait for the counter, which may have been killed too. It is started again later.
        self.recover(part, false)?;
        kept.running = None;
        kept.save(&self.setup.state)?;
        if let Some(status) = self.watch.now().status {
            self.capabilities = Capabilities::new(&self.setup.answers, &status);
        }
        Ok(())
    }

    fn note(&self, text: String) -> anyhow::Result<()> {
        (self.emit)(&Event::Note { text })
    }

    /// Starts the counter, after removing a counter that a killed drill left behind.
    fn start_counter(&self) -> Result<(), Stop> {
        let left = At::both(|at| self.pair.at(at).exec(&guest::leftovers_query()).is_ok_and(|output| output.ok()));
        if left.contains(&true) {
            self.note("an earlier drill left its counter: it is removed first".to_owned())?;
            self.remove_guest()?;
            self.watch.forget_counter();
        }
        match self.counter {
            Some(start) => start()?,
            None => guest::start(self.setup, self.platform)?.iter().try_for_each(|order| self.run(order))?,
        }
        let counts = self.wait("start", "the counter to start counting", START, |now| now.serves().then_some(()))?;
        counts.ok_or_else(|| {
            let what =
                format!("the counter ({}) is not counting: {}", guest::ID, self.watch.now().problems().join("; "));
            failed(None, what, "run `crm_mon -1 -f` on a node to see why").into()
        })
    }

    /// Stops the counter and removes everything that belongs to it.
    pub fn remove_guest(&self) -> Result<(), Stop> {
        for order in guest::remove(self.setup, self.platform) {
            self.run(&order)?;
        }
        Ok(())
    }

    fn name(&self, at: At) -> String {
        self.pair.at(at).name.clone()
    }

    fn run(&self, order: &DrillCommand) -> Result<(), Stop> {
        let node = self.pair.at(order.at);
        (self.emit)(&Event::Command { node: node.name.clone(), command: order.typed.clone() })?;
        let output = node.exec(&order.cmd).map_err(|lost| unreachable(&node.name, &lost))?;
        for line in output.text().lines().filter(|line| !line.is_empty() && line.ends_with("again")) {
            self.note(line.to_owned())?;
        }
        if output.ok() {
            return Ok(());
        }
        let mut failure = failed(Some(&node.name), "the command failed".to_owned(), "see its output for the reason");
        failure.command = Some(order.typed.clone());
        failure.code = Some(output.code);
        failure.stderr = output.errors().lines().rev().take(5).map(str::to_owned).collect();
        failure.stderr.reverse();
        Err(failure.into())
    }

    /// Waits until `done` returns a value, for at most `limit` seconds. Ctrl-C ends the wait.
    fn wait<T>(
        &self,
        step: &str,
        what: &str,
        limit: f64,
        mut done: impl FnMut(&PairSnapshot) -> Option<T>,
    ) -> Result<Option<T>, Stop> {
        let (began, deadline) = (Instant::now(), self.watch.time() + limit);
        let mut spoken = Instant::now();
        loop {
            let now = self.watch.now();
            if let Some(done) = done(&now) {
                return Ok(Some(done));
            }
            if self.cancel.requested() {
                return Err(Stop::Interrupted);
            }
            if now.at > deadline {
                return Ok(None);
            }
            self.hand.borrow_mut().on_wait()?;
            if spoken.elapsed() >= REPORT_INTERVAL {
                spoken = Instant::now();
                let missing = now.problems();
                let silent = (!now.serves()).then_some("the counter is not writing");
                let missing = missing
                    .first()
                    .map(String::as_str)
                    .or(silent)
                    .map(|first| format!(" ({first})"))
                    .unwrap_or_default();
                (self.emit)(&Event::Waiting {
                    step: step.to_owned(),
                    node: None,
                    what: format!("{what}{missing}"),
                    progress: None,
                    seconds: began.elapsed().as_secs(),
                })?;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn part(&self, part: Part) -> Result<Outcome, Stop> {
        let since = self.watch.time();
        self.watch.forget();
        let before = self.healthy(part, since, true)?;
        let target = serving(&before)?;
        let began = jiff::Timestamp::now();
        let mut seen: Vec<String> = Vec::new();
        let mut commands: Vec<ExecutedCommand> = Vec::new();
        let mut moved: Vec<String> = Vec::new();
        let start = self.watch.time();
        let known = fencings(&before);
        let count = self.stages(part, &before)?.len();
        self.watch.forget();
        if part.may_crash_a_node() && !self.capabilities.mirrored {
            self.run(&read_device(target.peer()))?;
        }
        let what = "a few seconds of normal operation";
        self.wait(part.id(), what, 60.0, |now| (now.at - start >= NORMAL && now.serves()).then_some(()))?;
        let mut fault_at: Option<f64> = None;
        'stages: for index in 0..count {
            // A part that has failed causes no further faults, but VMs that were migrated away still migrate back.
            if !seen.is_empty() && part != Part::Migrate {
                break;
            }
            // Each stage starts on a healthy pair, wherever the service runs by then. The two stages of `migrate` (away
            // and back) share one starting state.
            let now = if index == 0 || part == Part::Migrate {
                before.clone()
            } else {
                self.healthy(part, self.watch.time(), true)?
            };
            let stage = self.stages(part, &now)?.swap_remove(index).with(&*self.hand.borrow());
            let serving = serving(&now)?;
            let typed = stage.orders.iter().map(|order| order.typed.clone());
            let moves = stage.migrations.iter().map(|migration| migration.command_line(&self.setup.answers));
            let faults: Vec<String> = stage.plugs.iter().map(ToString::to_string).chain(moves).chain(typed).collect();
            (self.emit)(&Event::ActionStarting {
                step: part.id().to_owned(),
                action: format!("{}-harm", index + 1),
                node: Some(self.name(serving)),
                title: part.title().to_owned(),
                change: Change::new(faults.join("; ")).risk(if matches!(stage.until, Until::Booted(_)) {
                    Risk::Reboots
                } else {
                    Risk::None
                }),
            })?;
            if !stage.plugs.is_empty() {
                fault_at.get_or_insert(self.watch.time());
                self.pull(stage.plugs, &mut commands)?;
            }
            for migration in &stage.migrations {
                fault_at.get_or_insert(self.watch.time());
                if let Some(failure) = self.migrate(migration, &mut commands)? {
                    seen.push(failure);
                    break 'stages;
                }
            }
            for order in &stage.orders {
                commands.push(ExecutedCommand { node: self.name(order.at), command: order.typed.clone() });
                fault_at.get_or_insert(self.watch.time());
                match self.run(order) {
                    Err(Stop::Failed(failure)) if matches!(stage.until, Until::Booted(_)) && failure.code.is_none() => {
                    }
                    Err(Stop::Failed(failure)) => {
                        seen.push(format!("this command failed: {}: {}", order.typed, failure.stderr.join(" ")));
                        break 'stages;
                    }
                    other => other?,
                }
            }
            moved.extend(self.until(part, stage.until, &now, &mut seen)?);
            if let (Part::MovePower, Until::Booted(at)) = (part, stage.until) {
                self.run(&self.scenario(At::First, &[]).unban(at.peer()))?;
            }
            (self.emit)(&Event::ActionDone {
                step: part.id().to_owned(),
                action: format!("{}-harm", index + 1),
                node: Some(self.name(serving)),
                title: part.title().to_owned(),
                seconds: self.watch.time() - fault_at.unwrap_or(start),
            })?;
        }
        let zero = fault_at.unwrap_or(start);
        let held = self.watch.time() - zero;
        let redundant = self.recover(part, true)?;
        let after = self.watch.now();
        self.note(format!("{part}: the pair is healthy again, {:.0} s after the fault", (redundant - zero).max(0.0)))?;
        seen.extend(amiss::unnoticed(part, &self.watch.noticed(), held));
        // Copy the ledger before reading the disk: a write that is acknowledged during the read may be missing from the
        // result without being lost.
        let ledger = self.watch.ledger();
        let disk = self.on_disk()?;
        let end = after.at;
        let names = |nodes: Vec<At>| nodes.into_iter().map(|at| self.name(at)).collect::<Vec<_>>();
        let pauses = ledger.pauses(zero, end);
        let lost = ledger.lost(&disk);
        let losses = self.losses(part, &lost, &ledger, &disk, zero);
        let outcome = Outcome {
            part,
            verdict: Verdict::Passed,
            began,
            commands,
            seconds: end - zero,
            // `fold` instead of `sum`, because the sum of an empty list is -0.0.
            seconds_without_service: pauses.iter().map(Pause::seconds).fold(0.0, |sum, each| sum + each),
            pauses: pauses.into_iter().map(|pause| Pause { from: pause.from - zero, to: pause.to - zero }).collect(),
            acknowledged: ledger.count(start, end),
            lost: lost.iter().map(Loss::count).sum(),
            losses,
            torn: disk.torn,
            served_by: names(ledger.nodes(start, end)),
            moved,
            booted: At::BOTH
                .into_iter()
                .filter(|at| before.boot_ids[*at] != after.boot_ids[*at])
                .map(|at| self.name(at))
                .collect(),
            fenced: fencings(&after).into_iter().filter(|fencing| !known.contains(fencing)).collect(),
            takeover: self.failover(&before, &after, zero),
            drbd: self.describe_nodes(&after, |node| drbd_state(node).0, "DRBD"),
            ocfs2: if self.capabilities.mirrored {
                Vec::new()
            } else {
                self.describe_nodes(&after, |node| mount_state(node).0, &self.setup.answers.storage.mount)
            },
            redundant_after: Some((redundant - zero).max(0.0)),
            story: self.watch.timeline(start, zero),
        };
        let nodes = [target, target.peer()].map(|at| self.name(at));
        seen.extend(amiss::find(&outcome, &nodes, &self.capabilities));
        Ok(outcome.evaluated(seen))
    }

    fn stages(&self, part: Part, now: &PairSnapshot) -> Result<Vec<Stage>, Stop> {
        let serving = serving(now)?;
        let answers = &self.setup.answers;
        let vms: Vec<(String, At)> =
            answers.vms.iter().filter_map(|vm| now.host(answers, &vm.name).map(|at| (vm.name.clone(), at))).collect();
        Ok(self.scenario(serving, &vms).stages(part, &self.capabilities.bmcs))
    }

    fn scenario<'b>(&'b self, serving: At, vms: &'b [(String, At)]) -> ScenarioContext<'b> {
        ScenarioContext { answers: &self.setup.answers, serving, vms, mirrors: &self.mirrors }
    }

    /// The node on which the counter's data can be read. If the counter has its own mirror, only the node that runs the
    /// counter can read it.
    fn reader(&self) -> At {
        let runs = self.watch.now().acknowledged.map(|(_, at)| at);
        runs.filter(|_| self.capabilities.mirrored).unwrap_or(At::First)
    }

    fn on_disk(&self) -> Result<OnDisk, Stop> {
        let node = self.pair.at(self.reader());
        let output = node.exec(&guest::on_disk(self.setup)).map_err(|lost| unreachable(&node.name, &lost))?;
        if !output.ok() {
            let what = format!("the counter can't be read (exit code {}): {}", output.code, output.errors().trim());
            return Err(failed(Some(&node.name), what, "check the storage that it writes to").into());
        }
        OnDisk::parse(&output.text())
            .map_err(|why| failed(Some(&node.name), why, "check the storage that it writes to").into())
    }

    fn describe_nodes(
        &self,
        now: &PairSnapshot,
        say: impl Fn(&crate::diagnosis::status::node::NodeStatus) -> String,
        what: &str,
    ) -> Vec<String> {
        let Some(status) = &now.status else { return Vec::new() };
        At::BOTH
            .into_iter()
            .zip(&status.nodes)
            .map(|(at, node)| {
                let state = node.as_ref().map_or_else(ToString::to_string, &say);
                format!("{what} on {}: {state}", self.name(at))
            })
            .collect()
    }
}

/// The node that runs the counter.
fn serving(now: &PairSnapshot) -> Result<At, Stop> {
    let node = now.acknowledged.filter(|_| now.serves()).map(|(_, at)| at);
    node.ok_or_else(|| {
        failed(None, "the counter is not running".to_owned(), "run crm_mon to see why hapair-drill is not running")
            .into()
    })
}

/// The fencing events in the cluster's history, the oldest first.
fn fencings(now: &PairSnapshot) -> Vec<String> {
    let events = now.view().into_iter().flat_map(|view| view.fencings.iter().rev());
    events
        .map(|event| {
            format!("{} of {} by {}: {}, {}", event.action, event.target, event.delegate, event.status, event.completed)
        })
        .collect()
}
