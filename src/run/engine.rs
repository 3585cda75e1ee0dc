//! Runs a plan: check, record the intent, apply, check again.
//!
//! It prints nothing and knows neither YAML nor prompts. All checks of a step go to a node in one round trip. Before the first change
//! everything is checked once. So a second run of a finished install costs about as much as that check, and whatever must be refused is
//! refused before anything is changed.

mod apply;
mod batch;
mod look;

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::exit;
use crate::node::{At, Cmd, Lost, Pair};
use crate::pair::refusal::RefusalKind;
use crate::plan::action::{Memory, State};
use crate::plan::step::Target;
use crate::plan::{Plan, PlannedAction, PlannedStep};
use crate::run::cancel::Cancel;
use crate::run::event::{Event, Sink};
use crate::run::failure::Failure;

pub use look::{Judged, Looked, judge, look};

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
    /// The machine that hapair runs on is rebooting on hapair's order.
    Rebooting,
}

/// The locks of a run.
pub trait Locks: Sync {
    /// Called once, before the first change: claims both nodes for this run.
    fn take(&self) -> Result<(), Failure>;

    /// Whether the locks are taken before the first query. Otherwise a run that has work to do queries the nodes twice: once to find
    /// that out, and once more under the locks.
    fn are_taken_first(&self) -> bool;

    /// Lets other runs work while this one only watches something that goes on by itself.
    fn pause(&self);

    /// Takes the locks back, and waits for that.
    fn resume(&self) -> Result<(), Failure>;

    /// Instead of that, for a run that ends: gets its last events into the journal, unless it would have to wait.
    fn resume_journal(&self);
}

/// Runs plans on a pair.
pub struct Engine<'a> {
    /// The nodes.
    pub pair: &'a Pair,
    /// Where events go: first to the journal, then to the reporters.
    pub sink: &'a Mutex<dyn Sink>,
    /// Ctrl-C.
    pub cancel: &'a Cancel,
    /// The command that continues.
    pub resume: String,
    /// The command to repeat instead while nothing has been changed, if that is another one.
    pub retry: Option<String>,
    /// What keeps other runs away.
    pub locks: Option<&'a dyn Locks>,
    /// The node that hapair itself runs on.
    pub local: Option<At>,
    /// The command that lets the run continue by itself after that node's reboot.
    pub continuation: Option<Cmd>,
    /// What earlier runs have learnt, for the actions.
    pub memory: Mutex<Memory>,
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

/// The steps or series from number `first` on that share one check. Those that were done will hardly change anything, so it reaches up to
/// the next one that was not.
fn checked_together<'p, T>(all: &'p [T], was_done: &[bool], first: usize) -> &'p [T] {
    let open = (first..all.len()).find(|later| !was_done[*later]);
    &all[first..open.map_or(all.len(), |last| last + 1)]
}

/// Calls `work` once for an action on the pair, or else for both nodes at the same time. Adds up what it has changed.
fn wherever_it_runs(action: &PlannedAction, work: impl Fn(At) -> Result<usize, Stop> + Sync) -> Result<usize, Stop> {
    if action.is_pair() {
        return work(At::First);
    }
    let mut changed = 0;
    let mut stop = None;
    for result in At::both(work) {
        match result {
            Ok(count) => changed += count,
            // A failure says more than an interruption.
            Err(failed @ Stop::Failed(_)) => stop = Some(failed),
            Err(other) => stop = stop.or(Some(other)),
        }
    }
    stop.map_or(Ok(changed), Err)
}

impl<'a> Engine<'a> {
    /// An engine that has done nothing yet.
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
            memory: Mutex::new(Memory::default()),
        }
    }

    /// Brings about the end state of the steps in `wanted` (all if `None`).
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
                // The caller reports the failure too. A full disk must not hide it.
                let _ = self.emit(&Event::Failed((*failure).clone()));
                Err(failure)
            }
        }
    }

    /// Only the check with which [`Engine::run`] begins.
    ///
    /// # Errors
    /// The [`Failure`] with which that would end before its first change. The sink has not received it.
    pub fn refuse(&self, plan: &Plan) -> Result<(), Box<Failure>> {
        let steps: Vec<&PlannedStep> = plan.steps.iter().collect();
        match self.look(None, &actions_of(&steps)).and_then(|looked| self.refusals(&steps, &looked)) {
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
        let mut looked = self.look(None, &all).map_err(retry)?;
        let satisfied = self.refusals(steps, &looked).map_err(retry)?;
        if let Some(locks) = self.locks.filter(|locks| !satisfied && !locks.are_taken_first()) {
            take(locks)?;
            // Another run may have changed something in the meantime. What goes on without the locks can't rely on them anyway.
            if !all.iter().flat_map(|action| action.each()).all(|(_, action)| action.goes_on_alone()) {
                looked = self.look(None, &all)?;
                self.refusals(steps, &looked)?;
            }
        }
        let mut ahead = looked.by_step(steps);
        let was_done: Vec<bool> = steps.iter().zip(&ahead).map(|(step, seen)| self.is_done(step, seen)).collect();
        let mut changed = 0;
        for (index, step) in steps.iter().enumerate() {
            if let Some(why) = &step.skipped {
                ahead.pop_front();
                self.say(&Event::StepSkipped { step: step.step.id.clone(), why: why.clone() })?;
                continue;
            }
            self.say(&Event::StepStarted {
                step: step.step.id.clone(),
                title: step.step.title.clone(),
                number: index + 1,
                of: steps.len(),
                takes: step.step.takes.clone(),
            })?;
            let began = Instant::now();
            if ahead.is_empty() {
                let next = checked_together(steps, &was_done, index);
                ahead = self.look(Some(step), &actions_of(next))?.by_step(next);
            }
            let count = self.step(step, &ahead[0])?;
            ahead.pop_front();
            // A check is valid until something is changed.
            if count > 0 {
                ahead.clear();
            }
            changed += count;
            self.say(&Event::StepDone {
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

    fn is_done(&self, step: &PlannedStep, seen: &Looked) -> bool {
        seen.judged([step], &self.lasting()).iter().all(|judged| judged.state == State::Satisfied)
    }

    /// Runs a step, and returns how many of its actions changed something.
    fn step(&self, step: &PlannedStep, seen: &Looked) -> Result<usize, Stop> {
        if self.is_done(step, seen) {
            return Ok(0);
        }
        let mut changed = 0;
        match step.step.on {
            Target::Both => changed = self.in_series(step, seen)?,
            Target::InTurn => {
                // Actions on the pair as a whole separate the parts that one node finishes before the other begins.
                for part in step.actions.chunk_by(|action, next| !action.is_pair() && !next.is_pair()) {
                    if part[0].is_pair() {
                        let one = self.look(Some(step), &[&part[0]])?;
                        changed += self.on_both(step, &part[0], &one)?;
                        continue;
                    }
                    // The node that hapair runs on comes last.
                    for at in self.local.map_or(At::BOTH, |at| [at.peer(), at]) {
                        let mut here = 0;
                        for action in part {
                            let one = self.look(Some(step), &[action])?;
                            here += self.instance(step, action, at, &one)?;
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

    fn on_both(&self, step: &PlannedStep, action: &PlannedAction, seen: &Looked) -> Result<usize, Stop> {
        wherever_it_runs(action, |at| self.instance(step, action, at, seen))
    }

    /// Refuses what can't be done before the first change, and names all of it at once. Returns whether there is nothing to do.
    fn refusals(&self, steps: &[&PlannedStep], looked: &Looked) -> Result<bool, Stop> {
        let judged = looked.judged(steps.iter().copied(), &self.lasting());
        let satisfied = judged.iter().all(|judged| judged.state == State::Satisfied);
        let mut refused = judged.into_iter().filter_map(|Judged { step, action, at, state }| match state {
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

    fn known(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn memory(&self) -> Memory {
        self.known().clone()
    }

    /// The memory without what concerns a single action only: a reboot that it ordered.
    fn lasting(&self) -> Memory {
        Memory { boot_before: [None, None], ..self.memory() }
    }

    fn name(&self, action: &PlannedAction, at: At) -> Option<String> {
        (!action.is_pair()).then(|| self.pair.at(at).name.clone())
    }

    fn emit(&self, event: &Event) -> anyhow::Result<()> {
        // A reporter that panicked has shown its panic. The journal is still in order.
        self.sink.lock().unwrap_or_else(PoisonError::into_inner).event(event)
    }

    fn say(&self, event: &Event) -> Result<(), Stop> {
        self.emit(event).map_err(|error| {
            let next = "free some space on the disk, or make the state folder writable";
            self.ended(exit::STEP_FAILED, None, None, format!("{error:#}"), next).into()
        })
    }

    /// Ends the run after Ctrl-C; `step` is where it continues.
    fn interrupted<T>(&self, step: &PlannedStep) -> Result<T, Stop> {
        self.say(&Event::Interrupted { step: step.step.id.clone(), resume: self.resume.clone() })?;
        Err(Stop::Interrupted)
    }

    fn look(&self, step: Option<&PlannedStep>, actions: &[&PlannedAction]) -> Result<Looked, Stop> {
        look(self.pair, actions).map_err(|(at, lost)| self.lost(step, at, &lost).into())
    }

    fn lost(&self, step: Option<&PlannedStep>, at: At, lost: &Lost) -> Failure {
        let node = &self.pair.at(at).name;
        let next = match lost {
            Lost::Unreachable(_) | Lost::Dropped(_) => {
                format!("make sure that {node} is on and answers SSH; the next run checks again what ran there")
            }
            Lost::HostKey(_) => "compare the fingerprint on the node's own console before you accept it".to_owned(),
            Lost::Auth(_) => format!("install your key on {node} with ssh-copy-id"),
            Lost::Shell(_) => format!("run `chsh -s /bin/bash` on {node} as that user"),
            Lost::Sudo(_) => format!("allow this user to use sudo without a password on {node}"),
            Lost::Refused(_) => "this is a bug in hapair: please report it".to_owned(),
        };
        self.ended(exit::UNREACHABLE, step, Some(node), lost.to_string(), &next)
    }

    /// Why the run ends here, with the command that continues.
    fn ended(&self, exit: u8, step: Option<&PlannedStep>, node: Option<&str>, what: String, next: &str) -> Failure {
        Failure {
            step: step.map(|step| step.step.id.clone()),
            resume: Some(self.resume.clone()),
            ..Failure::new(exit, node, what, next)
        }
    }
}
