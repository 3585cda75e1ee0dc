//! Runs a plan: check, record the intent, apply, check again.
//!
//! The engine prints nothing and knows nothing about YAML or prompts. All checks of a step go to a node in one round
//! trip. The whole plan is checked once before the first change. As a result, repeating a finished install costs about
//! as much as that one check, and every refusal comes before anything is changed.

mod apply;
mod batch;
mod query;

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::exit;
use crate::node::{At, Cmd, Pair, TransportError};
use crate::pair::refusal::RefusalKind;
use crate::plan::action::{JournalFacts, State};
use crate::plan::step::Target;
use crate::plan::{Plan, PlannedAction, PlannedStep};
use crate::run::cancel::Cancel;
use crate::run::event::{Event, Sink};
use crate::run::failure::{Failure, unreachable};

pub use query::{EvaluatedAction, QueryResults, evaluate, query};

/// How a run ended without a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ended {
    /// All steps are satisfied.
    Done {
        /// Number of actions that changed something.
        changed: usize,
    },
    /// Ctrl-C was pressed, and the current action was finished.
    Interrupted,
    /// The run has rebooted the machine that hapair runs on.
    Rebooting,
}

/// The locks of a run.
pub trait Locks: Sync {
    /// Called once, before the first change: claims both nodes for this run.
    fn take(&self) -> Result<(), Failure>;

    /// Whether the locks are taken before the first query. Otherwise a run that has work to do queries the nodes twice: once to find
    /// that out, and once more under the locks.
    fn are_taken_first(&self) -> bool;

    /// Releases the locks, so that other runs can work while this run only watches a background operation.
    fn pause(&self);

    /// Reacquires the locks, waiting for them if necessary.
    fn resume(&self) -> Result<(), Failure>;

    /// Replaces `resume` for a run that is ending: writes the run's last events to the journal, unless that would
    /// require waiting.
    fn resume_journal(&self);
}

/// Runs plans on a pair.
pub struct Engine<'a> {
    pub pair: &'a Pair,
    /// Where events go: first to the journal, then to the reporters.
    pub sink: &'a Mutex<dyn Sink>,
    pub cancel: &'a Cancel,
    /// The command line with which the user resumes the run.
    pub resume: String,
    /// The command line to suggest instead of `resume` while nothing has been changed, if it differs.
    pub retry: Option<String>,
    /// The locks that exclude other runs.
    pub locks: Option<&'a dyn Locks>,
    /// The node that hapair itself runs on.
    pub local: Option<At>,
    /// The write command that makes the run continue automatically after the `local` node reboots.
    pub continuation: Option<Cmd>,
    /// Information from earlier runs that the actions need.
    pub memory: Mutex<JournalFacts>,
}

/// Why an action was not completed.
#[derive(Debug)]
enum Stop {
    Failed(Box<Failure>),
    Interrupted,
    Rebooting,
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Stop::Failed(Box::new(failure))
    }
}

fn actions_of<'p>(steps: &[&'p PlannedStep]) -> Vec<&'p PlannedAction> {
    steps.iter().flat_map(|step| &step.actions).collect()
}

/// The steps or series, starting at index `first`, that share one check. Items that were already satisfied are unlikely
/// to change anything, so the group extends up to and including the next unsatisfied item.
fn checked_together<'p, T>(all: &'p [T], was_done: &[bool], first: usize) -> &'p [T] {
    let open = (first..all.len()).find(|later| !was_done[*later]);
    &all[first..open.map_or(all.len(), |last| last + 1)]
}

/// Calls `work` once for a pair-wide action, or else for both nodes in parallel. Returns the total number of changes.
fn wherever_it_runs(action: &PlannedAction, work: impl Fn(At) -> Result<usize, Stop> + Sync) -> Result<usize, Stop> {
    if action.is_pair() {
        return work(At::First);
    }
    let mut changed = 0;
    let mut stop = None;
    for result in At::both(work) {
        match result {
            Ok(count) => changed += count,
            // A failure takes precedence over an interruption.
            Err(failed @ Stop::Failed(_)) => stop = Some(failed),
            Err(other) => stop = stop.or(Some(other)),
        }
    }
    stop.map_or(Ok(changed), Err)
}

impl<'a> Engine<'a> {
    pub fn new(pair: &'a Pair, sink: &'a Mutex<dyn Sink>, cancel: &'a Cancel, resume: String) -> Self {
        Self {
            pair,
            sink,
            cancel,
            resume,
            retry: None,
            locks: None,
            local: None,
            continuation: None,
            memory: Mutex::new(JournalFacts::default()),
        }
    }

    /// Brings the pair to the end state of the steps in `wanted` (all steps if `None`).
    ///
    /// # Errors
    /// The [`Failure`] that ended the run. The sink has received it already.
    pub fn run(&self, plan: &Plan, wanted: Option<&[&str]>) -> Result<Ended, Box<Failure>> {
        let steps: Vec<&PlannedStep> =
            plan.steps.iter().filter(|step| wanted.is_none_or(|ids| ids.contains(&step.step.id.as_str()))).collect();
        match self.steps(&steps) {
            Ok(changed) => Ok(Ended::Done { changed }),
            Err(Stop::Interrupted) => Ok(Ended::Interrupted),
            Err(Stop::Rebooting) => Ok(Ended::Rebooting),
            Err(Stop::Failed(failure)) => {
                // The caller also reports the failure. An error from a full disk must not hide that failure.
                let _ = self.emit(&Event::Failed((*failure).clone()));
                Err(failure)
            }
        }
    }

    /// Runs only the initial check of [`Engine::run`].
    ///
    /// # Errors
    /// The [`Failure`] with which the run would end before its first change. The failure is not sent to the sink.
    pub fn check_only(&self, plan: &Plan) -> Result<(), Box<Failure>> {
        let steps: Vec<&PlannedStep> = plan.steps.iter().collect();
        match self.query(None, &actions_of(&steps)).and_then(|looked| self.check_refusals(&steps, &looked)) {
            Err(Stop::Failed(failure)) => Err(failure),
            _ => Ok(()),
        }
    }

    fn steps(&self, steps: &[&PlannedStep]) -> Result<usize, Stop> {
        let all = actions_of(steps);
        let retry = |stop: Stop| match stop {
            Stop::Failed(failure) => {
                Failure { resume: self.retry.clone().or(Some(self.resume.clone())), ..*failure }.into()
            }
            other => other,
        };
        let take = |locks: &dyn Locks| {
            locks
                .take()
                .map_err(|failure| if failure.resume.is_some() { failure.into() } else { retry(failure.into()) })
        };
        self.locks.filter(|locks| locks.are_taken_first()).map_or(Ok(()), take)?;
        let mut looked = self.query(None, &all).map_err(retry)?;
        let satisfied = self.check_refusals(steps, &looked).map_err(retry)?;
        if let Some(locks) = self.locks.filter(|locks| !satisfied && !locks.are_taken_first()) {
            take(locks)?;
            // Another run may have changed something before the locks were taken, so check again. Actions that continue
            // without the locks can't rely on that check anyway.
            if !all.iter().flat_map(|action| action.each()).all(|(_, action)| action.waits_without_lock()) {
                looked = self.query(None, &all)?;
                self.check_refusals(steps, &looked)?;
            }
        }
        let mut ahead = looked.by_step(steps);
        let was_done: Vec<bool> = steps.iter().zip(&ahead).map(|(step, seen)| self.is_done(step, seen)).collect();
        let mut changed = 0;
        for (index, step) in steps.iter().enumerate() {
            if let Some(why) = &step.skipped {
                ahead.pop_front();
                self.report(&Event::StepSkipped { step: step.step.id.clone(), why: why.clone() })?;
                continue;
            }
            self.report(&Event::StepStarted {
                step: step.step.id.clone(),
                title: step.step.title.clone(),
                number: index + 1,
                of: steps.len(),
                takes: step.step.takes.clone(),
            })?;
            let began = Instant::now();
            if ahead.is_empty() {
                let next = checked_together(steps, &was_done, index);
                ahead = self.query(Some(step), &actions_of(next))?.by_step(next);
            }
            let count = self.step(step, &ahead[0])?;
            ahead.pop_front();
            // A check is valid until something is changed.
            if count > 0 {
                ahead.clear();
            }
            changed += count;
            self.report(&Event::StepDone {
                step: step.step.id.clone(),
                changed: count > 0,
                seconds: began.elapsed().as_secs_f64(),
            })?;
            if self.cancel.requested() && index + 1 < steps.len() {
                return self.interrupted(steps[index + 1]);
            }
        }
        Ok(changed)
    }

    fn is_done(&self, step: &PlannedStep, seen: &QueryResults) -> bool {
        seen.evaluated([step], &self.memory_without_boot_ids()).iter().all(|judged| judged.state == State::Satisfied)
    }

    /// Runs a step, and returns how many of its actions changed something.
    fn step(&self, step: &PlannedStep, seen: &QueryResults) -> Result<usize, Stop> {
        if self.is_done(step, seen) {
            return Ok(0);
        }
        let mut changed = 0;
        match step.step.on {
            Target::Both => changed = self.in_series(step, seen)?,
            Target::InTurn => {
                // Pair-wide actions split the step into parts. One node finishes a part before the other node starts
                // it.
                for part in step.actions.chunk_by(|action, next| !action.is_pair() && !next.is_pair()) {
                    if part[0].is_pair() {
                        let one = self.query(Some(step), &[&part[0]])?;
                        changed += self.on_both(step, &part[0], &one)?;
                        continue;
                    }
                    // The node that hapair runs on comes last.
                    for at in self.local.map_or(At::BOTH, |at| [at.peer(), at]) {
                        let mut here = 0;
                        for action in part {
                            let one = self.query(Some(step), &[action])?;
                            here += self.apply_action(step, action, at, &one)?;
                        }
                        if here > 0 && self.pair.absent().is_none() {
                            self.until_healthy(step, at)?;
                        }
                        changed += here;
                    }
                }
            }
        }
        Ok(changed)
    }

    fn on_both(&self, step: &PlannedStep, action: &PlannedAction, seen: &QueryResults) -> Result<usize, Stop> {
        wherever_it_runs(action, |at| self.apply_action(step, action, at, seen))
    }

    /// Reports all refusals together, before the first change. Returns whether everything is already satisfied.
    fn check_refusals(&self, steps: &[&PlannedStep], looked: &QueryResults) -> Result<bool, Stop> {
        let judged = looked.evaluated(steps.iter().copied(), &self.memory_without_boot_ids());
        let satisfied = judged.iter().all(|judged| judged.state == State::Satisfied);
        let mut refused = judged.into_iter().filter_map(|EvaluatedAction { step, action, at, state }| match state {
            State::Refused(refusal) if refusal.kind != RefusalKind::Failed => {
                Some(self.refused(step, action, at, refusal))
            }
            _ => None,
        });
        let Some(mut first) = refused.next() else { return Ok(satisfied) };
        let mut others: Vec<String> = Vec::new();
        for other in refused {
            let whom = other.node.as_deref().unwrap_or("both nodes");
            let line = format!("\n  and on {whom}: {} ({})", other.what, other.next);
            if !others.contains(&line) {
                others.push(line);
            }
        }
        first.what.push_str(&others.concat());
        first.what.push_str("\n  nothing was changed");
        Err(first.into())
    }

    fn lock_memory(&self) -> MutexGuard<'_, JournalFacts> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn memory(&self) -> JournalFacts {
        self.lock_memory().clone()
    }

    /// The memory without the boot ids, which matter only to the action that requested a reboot.
    fn memory_without_boot_ids(&self) -> JournalFacts {
        JournalFacts { boot_before: [None, None], ..self.memory() }
    }

    fn name(&self, action: &PlannedAction, at: At) -> Option<String> {
        (!action.is_pair()).then(|| self.pair.at(at).name.clone())
    }

    fn emit(&self, event: &Event) -> anyhow::Result<()> {
        // If a reporter panicked, the panic has been printed, and the journal is still consistent.
        self.sink.lock().unwrap_or_else(PoisonError::into_inner).event(event)
    }

    fn report(&self, event: &Event) -> Result<(), Stop> {
        self.emit(event).map_err(|error| {
            let next = "free some space on the disk, or make the state folder writable";
            self.run_failure(exit::STEP_FAILED, None, None, format!("{error:#}"), next).into()
        })
    }

    /// Ends the run after Ctrl-C; `step` is where it continues.
    fn interrupted<T>(&self, step: &PlannedStep) -> Result<T, Stop> {
        self.report(&Event::Interrupted { step: step.step.id.clone(), resume: self.resume.clone() })?;
        Err(Stop::Interrupted)
    }

    fn query(&self, step: Option<&PlannedStep>, actions: &[&PlannedAction]) -> Result<QueryResults, Stop> {
        query(self.pair, actions).map_err(|(at, lost)| self.connection_failure(step, at, &lost).into())
    }

    fn connection_failure(&self, step: Option<&PlannedStep>, at: At, lost: &TransportError) -> Failure {
        let node = &self.pair.at(at).name;
        let next = match lost {
            TransportError::Unreachable(_) | TransportError::Dropped(_) => {
                format!("make sure that {node} is on and answers SSH; the next run checks again what ran there")
            }
            TransportError::HostKey(_) | TransportError::Mismatch(_) => unreachable(node, lost).next,
            TransportError::Auth(_) => format!("install your key on {node} with ssh-copy-id"),
            TransportError::Shell(_) => format!("run `chsh -s /bin/bash` on {node} as that user"),
            TransportError::Sudo(_) => format!("allow this user to use sudo without a password on {node}"),
            TransportError::Refused(_) => "this is a bug in hapair: please report it".to_owned(),
        };
        self.run_failure(exit::UNREACHABLE, step, Some(node), lost.to_string(), &next)
    }

    /// Builds the failure that ends the run, including the command that resumes it.
    fn run_failure(
        &self,
        exit: u8,
        step: Option<&PlannedStep>,
        node: Option<&str>,
        what: String,
        next: &str,
    ) -> Failure {
        Failure {
            step: step.map(|step| step.step.id.clone()),
            resume: Some(self.resume.clone()),
            ..Failure::new(exit, node, what, next)
        }
    }
}
