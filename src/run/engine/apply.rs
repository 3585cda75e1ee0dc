//! Applies one action on one node (or on the pair): records the intent, runs the write commands, and checks until the
//! action is satisfied.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use super::query::watch;
use super::{Engine, QueryResults, Stop};
use crate::change::Change;
use crate::exit;
use crate::node::{At, Cmd, Output, TransportError};
use crate::pair::health;
use crate::pair::refusal::{Refusal, RefusalKind};
use crate::plan::action::{Action, Settle, State, WriteCommand, command};
use crate::plan::{PlannedAction, PlannedStep};
use crate::run::continuation;
use crate::run::event::Event;
use crate::run::failure::Failure;
use crate::run::ticker;

/// How many lines of a failed command's stderr are shown.
const TAIL: usize = 12;
/// Interval between reports that a command is still running.
const STILL_RUNNING_INTERVAL: Duration = Duration::from_secs(15);
/// Interval between queries for a command's progress.
const PROGRESS: Duration = Duration::from_secs(3);
/// Pause between two checks while waiting for the end state.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Longest pause between two checks of a slow node.
const LONGEST_PAUSE: Duration = Duration::from_secs(120);

impl Engine<'_> {
    /// Applies one action. Returns 1 if the action changed something, otherwise 0.
    pub(super) fn apply_action(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        at: At,
        seen: &QueryResults,
    ) -> Result<usize, Stop> {
        let (Some(began), Some(instance)) = (self.record_intent(step, action, at, seen)?, action.on(at)) else {
            return Ok(0);
        };
        let settle = instance.settle();
        let reboots = settle.as_ref().is_some_and(|settle| settle.reboots);
        // A pair-wide action does not always reboot the first node.
        let down = instance.reboots().unwrap_or(at);
        let orders = self.pending_writes(step, action, at, seen)?;
        // A resumed run may only have to wait for a reboot that an earlier run requested.
        if reboots && !orders.is_empty() {
            self.remember_boot(step, down)?;
        }
        if reboots && !orders.is_empty() && self.local == Some(down) {
            return Err(self.reboot_here(step, action, down, &orders));
        }
        let carry_out = || {
            self.run_writes(step, action, &orders, reboots)?;
            let Some(locks) = self.locks.filter(|_| instance.waits_without_lock()) else {
                return self.until_satisfied(step, action, at, settle.as_ref());
            };
            locks.pause();
            self.until_satisfied(step, action, at, settle.as_ref()).inspect_err(|_| locks.resume_journal())?;
            Ok(locks.resume().map_err(|failure| Failure { resume: Some(self.resume.clone()), ..failure })?)
        };
        match (self.local, instance.reboots()) {
            (Some(here), Some(peer)) if here != peer && !orders.is_empty() => {
                self.with_continuation(step, action, here, carry_out)?;
            }
            _ => carry_out()?,
        }
        self.record_result(step, action, at, began)?;
        Ok(1)
    }

    /// Runs the write commands of an action, stopping at the first failure. If `reboots` is set, the last command may
    /// drop its own connection.
    pub(super) fn run_writes(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        orders: &[WriteCommand],
        reboots: bool,
    ) -> Result<(), Stop> {
        if action.any().is_some_and(|instance| instance.nodes_in_parallel()) {
            let own = |at: At| orders.iter().filter(move |order| order.at == at);
            let results = At::both(|at| own(at).try_for_each(|order| self.run_write(step, action, order, false)));
            return results.into_iter().collect();
        }
        (1..)
            .zip(orders)
            .try_for_each(|(number, order)| self.run_write(step, action, order, reboots && number == orders.len()))
    }

    /// Records the intent and returns the start time, or `None` if the action is already satisfied.
    pub(super) fn record_intent(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        at: At,
        seen: &QueryResults,
    ) -> Result<Option<Instant>, Stop> {
        let change = match seen.state(0, action, at, &self.memory()) {
            State::Satisfied => return Ok(None),
            // Something that failed earlier may succeed now.
            State::Refused(refusal) if refusal.kind == RefusalKind::Failed => Change::new(refusal.what),
            State::Refused(refusal) => return Err(self.refused(step, action, at, refusal).into()),
            State::Unknown(why) => {
                let next = "run the earlier steps first, or try again if the node was busy: hapair install";
                return Err(self.failure(step, action, at, format!("its state is unknown: {why}"), next).into());
            }
            State::Drift(change) => change,
        };
        if self.cancel.requested() {
            return self.interrupted(step);
        }
        let Some(instance) = action.on(at) else { return Ok(None) };
        let began = Instant::now();
        self.report(&Event::ActionStarting {
            step: step.step.id.clone(),
            action: action.id.clone(),
            node: self.name(action, at),
            title: instance.title(),
            change: Change { progress: None, ..change },
        })?;
        Ok(Some(began))
    }

    /// Records the result.
    pub(super) fn record_result(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        at: At,
        began: Instant,
    ) -> Result<(), Stop> {
        self.report(&Event::ActionDone {
            step: step.step.id.clone(),
            action: action.id.clone(),
            node: self.name(action, at),
            title: action.on(at).map(|instance| instance.title()).unwrap_or_default(),
            seconds: began.elapsed().as_secs_f64(),
        })
    }

    /// The write commands that a node in the state `seen` still needs.
    pub(super) fn pending_writes(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        at: At,
        seen: &QueryResults,
    ) -> Result<Vec<WriteCommand>, Stop> {
        let Some(instance) = action.on(at) else { return Ok(Vec::new()) };
        let orders = seen.with(0, &self.memory(), |seen| instance.writes(at, seen));
        let mut orders = orders.map_err(|error| self.failure(step, action, at, format!("{error:#}"), ""))?;
        // Commands that run once for the pair are addressed to the first node. If the first node is absent, the second
        // node runs them.
        if self.pair.absent() == Some(At::First) {
            let own: Vec<Cmd> = orders.iter().filter(|it| it.at == At::Second).map(|it| it.cmd.clone()).collect();
            orders.retain(|order| order.at == At::Second || !own.contains(&order.cmd));
            for order in &mut orders {
                order.at = At::Second;
            }
        }
        Ok(orders)
    }

    /// Applies an action that powers off the peer but may hit this machine instead: the slower node loses when the link
    /// is cut, and BMCs can be mixed up. In that case the run continues after the boot, as it does after a planned
    /// reboot. Whatever the result, the continuation unit is removed afterwards, so that later boots don't resume the
    /// run.
    fn with_continuation(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        here: At,
        carry_out: impl FnOnce() -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        let Some(cmd) = &self.continuation else { return carry_out() };
        self.run_write(step, action, &WriteCommand::new(here, cmd.clone()), false)?;
        let ended = carry_out();
        let forgotten = continuation::remove_unit(self.pair.at(here)).map_err(Stop::from);
        ended.and(forgotten.map(drop))
    }

    /// Reboots the machine that this process runs on, after telling the user how the run continues.
    fn reboot_here(&self, step: &PlannedStep, action: &PlannedAction, at: At, orders: &[WriteCommand]) -> Stop {
        let name = &self.pair.at(at).name;
        let go = || -> Result<(), Stop> {
            if let Some(cmd) = &self.continuation {
                self.run_write(step, action, &WriteCommand::new(at, cmd.clone()), false)?;
            }
            let how = if self.continuation.is_some() {
                "the run continues by itself"
            } else {
                "continue with the same command"
            };
            let text = format!("hapair runs on {name}, which reboots now; after the boot {how}: {}", self.resume);
            self.report(&Event::Note { text })?;
            for order in orders {
                self.run_write(step, action, order, true)?;
            }
            self.report(&Event::Interrupted { step: step.step.id.clone(), resume: self.resume.clone() })
        };
        match go() {
            Ok(()) => Stop::Rebooting,
            Err(stop) => stop,
        }
    }

    fn run_write(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        order: &WriteCommand,
        reboots: bool,
    ) -> Result<(), Stop> {
        let node = self.pair.at(order.at);
        // If the skipped command was needed after all, the following check reports that.
        if node.transport.is_absent() {
            return Ok(());
        }
        let name = if order.cmd.is_for_witness() { "the witness" } else { &node.name };
        self.report(&Event::Command { node: name.to_owned(), command: order.cmd.shown() })?;
        let still = |so_far: Duration| {
            // If the sink has failed, the next event reports the error.
            let _ = self.report(&Event::CommandRuns { node: name.to_owned(), seconds: so_far.as_secs() });
        };
        let output =
            match ticker::during(STILL_RUNNING_INTERVAL, still, || self.exec_with_progress(step, action, order)) {
                Ok(output) => output,
                // A reboot may end the connection instead of answering.
                Err(TransportError::Dropped(_)) if reboots => return Ok(()),
                Err(lost) => {
                    let failure = self.connection_failure(Some(step), order.at, &lost);
                    return Err(Failure { command: Some(order.cmd.shown()), ..failure }.into());
                }
            };
        if output.ok() {
            return Ok(());
        }
        if self.cancel.requested() && matches!(action.on(order.at), Some(Action::Command(it)) if !it.cancel.is_empty())
        {
            return self.interrupted(step);
        }
        let what = match output.code {
            Output::TIMED_OUT => {
                format!("the command took longer than {} s and was stopped", order.cmd.timeout.as_secs())
            }
            127 => "this command does not exist on the node".to_owned(),
            code => format!("the command failed with exit code {code}"),
        };
        // The output may contain the secret.
        let (stderr, next) = if order.cmd.secret {
            let hidden = "(not shown: the command was given a secret, which its output may repeat)".to_owned();
            let next = "check the node's own logs, or do by hand there what the action does: that shows the error";
            (vec![hidden], next)
        } else {
            (tail(&output), "fix what the command complains about")
        };
        let failure = Failure {
            node: Some(name.to_owned()),
            command: Some(order.cmd.shown()),
            code: Some(output.code),
            stderr,
            ..self.failure(step, action, order.at, what, next)
        };
        Err(failure.into())
    }

    /// Runs a write command. If the action supports it, reports progress meanwhile and cancels the command on Ctrl-C.
    fn exec_with_progress(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        order: &WriteCommand,
    ) -> Result<Output, TransportError> {
        let node = self.pair.at(order.at);
        let command = match action.on(order.at) {
            Some(Action::Command(command)) if !(command.progress.is_empty() && command.cancel.is_empty()) => command,
            _ => return node.exec(&order.cmd),
        };
        let (read, next) = (Cmd::read(command.progress.clone()), Mutex::new(Instant::now()));
        let report = |so_far: Duration| {
            if self.cancel.requested() && !command.cancel.is_empty() {
                // If cancelling fails, the write command runs to completion.
                let _ = node.exec(&Cmd::write(command.cancel.clone()));
                return;
            }
            if command.progress.is_empty() {
                return;
            }
            let began = Instant::now();
            let Some(mut next) = next.lock().ok().filter(|next| **next <= began) else { return };
            // The write command continues whether or not this query works.
            let progress = node.exec(&read).ok().and_then(|output| command::progress(&output.text()));
            // On a slow node, progress queries must not take time away from the write command.
            *next = began + 10 * began.elapsed();
            if progress.is_some() {
                let _ = self.report(&Event::Waiting {
                    step: step.step.id.clone(),
                    node: self.name(action, order.at),
                    what: "the transfer".to_owned(),
                    progress,
                    seconds: so_far.as_secs(),
                });
            }
        };
        ticker::during(PROGRESS, report, || node.exec(&order.cmd))
    }

    pub(super) fn until_satisfied(
        &self,
        step: &PlannedStep,
        action: &PlannedAction,
        at: At,
        settle: Option<&Settle>,
    ) -> Result<(), Stop> {
        let began = Instant::now();
        let mut is_first_wait = true;
        let cuts_network = action.on(at).is_some_and(|it| it.cuts_network());
        loop {
            let looking = Instant::now();
            let reconnected = if cuts_network { self.reconnect(at) } else { Ok(()) };
            let looked = reconnected.and_then(|()| watch(self.pair, action));
            let pause = if looked.is_ok() && !cuts_network {
                (2 * looking.elapsed()).min(LONGEST_PAUSE)
            } else {
                Duration::ZERO
            };
            let mut next = Vec::new();
            let state = match looked {
                Ok(looked) => {
                    let state = looked.state(0, action, at, &self.memory());
                    if matches!(state, State::Drift(_)) && action.on(at).is_some_and(|it| it.is_incremental()) {
                        next = self.pending_writes(step, action, at, &looked)?;
                    }
                    state
                }
                Err((lost_at, lost)) => match settle {
                    Some(settle)
                        if (settle.reboots || cuts_network)
                            && matches!(lost, TransportError::Unreachable(_) | TransportError::Dropped(_)) =>
                    {
                        self.pair.at(lost_at).transport.reset();
                        State::Unknown(format!("{} does not answer", self.pair.at(lost_at).name))
                    }
                    _ => return Err(self.connection_failure(Some(step), lost_at, &lost).into()),
                },
            };
            let (detail, progress) = match state {
                State::Satisfied => return Ok(()),
                State::Refused(refusal) => return Err(self.refused(step, action, at, refusal).into()),
                State::Drift(change) => (change.summary, change.progress),
                State::Unknown(why) => (why, None),
            };
            let Some(settle) = settle else {
                let what = format!("the commands succeeded, but without the expected result: {detail}");
                let next = "check the node: something undid the change, or manages this in another way";
                return Err(self.failure(step, action, at, what, next).into());
            };
            if began.elapsed().mul_f64(self.pair.at(self.pair.acting_for(at)).transport.clock_rate()) >= settle.limit {
                let what = format!("gave up waiting for {} after {} s: {detail}", settle.what, settle.limit.as_secs());
                let next = if settle.reboots {
                    "check the node's console: is it off, or stuck in its boot loader?"
                } else {
                    "find out what holds it up, then continue"
                };
                return Err(self.failure(step, action, at, what, next).into());
            }
            // Operations on a node continue without hapair, so stopping here is harmless, except in the middle of a
            // reboot.
            if self.cancel.requested() && !settle.reboots {
                return self.interrupted(step);
            }
            self.report(&Event::Waiting {
                step: step.step.id.clone(),
                node: self.name(action, at),
                what: settle.what.clone(),
                progress,
                seconds: began.elapsed().as_secs(),
            })?;
            // The connection that the check used may predate the network change.
            if !next.is_empty() && (!cuts_network || self.reconnect(at).is_ok()) {
                for order in &next {
                    self.run_write(step, action, order, false)?;
                }
                continue;
            }
            // On a slow node a check causes real load. Most of the node's time must go to the operation that the run is
            // waiting for.
            let has_waited = action.on(at).is_some_and(|it| it.watches(at) != it.reads(at));
            // The first wait for an indicator replaces the pause. After that, the indicator may already be set.
            let has_indicator = action.on(at).is_some_and(|it| it.readiness_probe().is_some());
            if !std::mem::replace(&mut is_first_wait, false) || !has_indicator {
                std::thread::sleep(if has_waited {
                    CHECK_INTERVAL.saturating_sub(looking.elapsed())
                } else {
                    CHECK_INTERVAL.max(pause)
                });
            }
            self.wait_for_completion_hint(action, at);
        }
    }

    /// Opens a new connection over a node's network: to the node, or from the node to its peer if hapair runs on the
    /// node.
    fn reconnect(&self, at: At) -> Result<(), (At, TransportError)> {
        let far = if self.local == Some(at) && self.pair.absent().is_none() { at.peer() } else { at };
        let node = self.pair.at(far);
        node.transport.reset();
        node.exec(&Cmd::read(["true"])).map(drop).map_err(|lost| (far, lost))
    }

    /// Polls the action's completion indicator (`sign`), if there is one. The wait is limited, because only a full
    /// check shows what went wrong.
    fn wait_for_completion_hint(&self, action: &PlannedAction, at: At) {
        const LIMIT: Duration = Duration::from_secs(30);
        let Some((shown_by, sign)) = action.on(at).and_then(|instance| instance.readiness_probe()) else { return };
        let node = self.pair.at(if action.is_pair() { self.pair.acting_for(shown_by) } else { at });
        let began = Instant::now();
        while began.elapsed() < LIMIT && !self.cancel.requested() {
            match node.exec(&sign) {
                Ok(output) if output.ok() => return,
                Ok(_) => {}
                Err(_) => node.transport.reset(),
            }
            std::thread::sleep(CHECK_INTERVAL);
        }
    }

    /// Waits until a node that was just changed is healthy again, before its peer is changed.
    pub(super) fn until_healthy(&self, step: &PlannedStep, at: At) -> Result<(), Stop> {
        const LIMIT: Duration = Duration::from_secs(900);
        const EVERY: Duration = Duration::from_secs(3);
        let node = self.pair.at(at);
        let began = Instant::now();
        loop {
            let missing = match node.read_named(health::reads()) {
                Ok(outputs) => match health::node_ready(&outputs) {
                    Ok(()) => return Ok(()),
                    Err(missing) => missing,
                },
                Err(lost) => lost.to_string(),
            };
            if began.elapsed().mul_f64(node.transport.clock_rate()) >= LIMIT {
                let what = format!("still not healthy after {} s: {missing}", LIMIT.as_secs());
                let next = "repair it before its peer is changed";
                return Err(self.run_failure(exit::STEP_FAILED, Some(step), Some(&node.name), what, next).into());
            }
            self.report(&Event::Waiting {
                step: step.step.id.clone(),
                node: Some(node.name.clone()),
                what: format!("the node to be healthy before its peer is changed: {missing}"),
                progress: None,
                seconds: began.elapsed().as_secs(),
            })?;
            std::thread::sleep(EVERY);
        }
    }

    fn remember_boot(&self, step: &PlannedStep, at: At) -> Result<(), Stop> {
        let node = self.pair.at(at);
        let boot_id = node
            .exec(&Cmd::read(["cat", "/proc/sys/kernel/random/boot_id"]))
            .map_err(|lost| self.connection_failure(Some(step), at, &lost))?
            .line();
        self.report(&Event::Rebooting { node: node.name.clone(), boot_id: boot_id.clone() })?;
        self.lock_memory().boot_before[at] = Some(boot_id);
        Ok(())
    }

    fn failure(&self, step: &PlannedStep, action: &PlannedAction, at: At, what: String, next: &str) -> Failure {
        let node = self.name(action, at);
        Failure {
            action: action.on(at).map(|action| action.title()),
            ..self.run_failure(exit::STEP_FAILED, Some(step), node.as_deref(), what, next)
        }
    }

    pub(super) fn refused(&self, step: &PlannedStep, action: &PlannedAction, at: At, refusal: Refusal) -> Failure {
        let exit = match refusal.kind {
            RefusalKind::Consent => exit::CONSENT,
            RefusalKind::Preflight => exit::PREFLIGHT,
            RefusalKind::Failed => exit::STEP_FAILED,
        };
        Failure { exit, ..self.failure(step, action, at, refusal.what, &refusal.next) }
    }
}

/// The last lines of stderr, or of stdout if stderr is empty.
fn tail(output: &Output) -> Vec<String> {
    let errors = output.errors();
    let text = if errors.trim().is_empty() { output.text() } else { errors };
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    lines[lines.len().saturating_sub(TAIL)..].iter().map(|line| (*line).to_owned()).collect()
}
