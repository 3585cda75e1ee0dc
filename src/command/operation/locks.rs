//! The locks of one run, and the storing of the answers while the locks are held.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Result;

use super::{Edit, Options};
use crate::exit;
use crate::features;
use crate::node::{At, Cmd, Pair};
use crate::plan::alone;
use crate::plan::secrets::Secrets;
use crate::run::engine::Locks;
use crate::run::failure::{Failure, failed, unreachable};
use crate::run::lock::Held;
use crate::run::log::Log;
use crate::run::record::Claim;
use crate::run::setup::Setup;

/// The pause between two attempts to reacquire the locks.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// How a run treats the locks of another run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Precedence {
    /// The run is refused.
    Normal,
    /// The run takes the locks, which stops the other run.
    Seizes,
    /// The run takes no locks.
    Beside,
}

pub(super) struct RunLocks<'a> {
    pub(super) setup: &'a Setup,
    pub(super) options: &'a Options<'a>,
    pub(super) log: &'a Log,
    pub(super) claim: &'a Claim,
    /// `None` if a node is down.
    pub(super) both: Option<&'a Pair>,
    /// A node that is down, and that will have to catch up on this run.
    pub(super) lost: Option<At>,
    pub(super) edit: Option<Edit<'a>>,
    pub(super) keys: Option<&'a Secrets>,
    pub(super) precedence: Precedence,
    /// Whether the run changes nothing after its job has ended, and so need not reacquire the locks.
    pub(super) ends_with_job: bool,
    /// Whether the run can do without the locks: it only starts jobs, which the nodes' timers also do without a lock,
    /// and no other run was active.
    pub(super) needs_no_lock: bool,
    pub(super) locks_first: bool,
    pub(super) has_begun: AtomicBool,
}

impl RunLocks<'_> {
    /// Stores whatever remains to be stored after a successful run, even if the run had nothing else to do.
    pub(super) fn finish(&self) -> Result<(), Failure> {
        let has_to_commit = |next: &Setup| next.has_to_commit(self.keys).map_err(failure);
        let is_left = match self.edit {
            Some(Edit::Before(next) | Edit::After(next)) => has_to_commit(next)?,
            None => self.catches_up().is_some(),
        };
        if is_left && !self.has_begun.load(Ordering::SeqCst) {
            self.take()?;
        }
        match self.edit {
            Some(Edit::After(next)) if is_left => self.commit(next)?,
            Some(Edit::Before(next)) => next.note_seen().map_err(failure)?,
            _ => return Ok(()),
        }
        self.setup.forget_replaced_secrets(&self.claim.pair, &|text| self.log.note(text)).map_err(failure)
    }

    /// Keeps the lost node from running VMs until it has caught up. Must precede storing the answers, which is the
    /// first change that the node misses.
    fn hold(&self, lost: At) -> Result<(), Failure> {
        let (survivor, command) =
            (self.claim.pair.at(lost.peer()), alone::ban_until_caught_up(&self.setup.answers, lost));
        let output = survivor.exec(&Cmd::write(command.run)).map_err(|why| unreachable(&survivor.name, &why))?;
        if !output.ok() {
            let what = format!("it can't {}: {}", command.title, output.errors().trim());
            return Err(failed(Some(&survivor.name), what, "`hapair status` says what to do"));
        }
        let name = self.setup.answers.names()[lost];
        self.log
            .note(format!("{name} is down; when it is back, it applies this change before it runs any VM"))
            .map_err(failure)
    }

    fn catches_up(&self) -> Option<&Pair> {
        self.both.filter(|_| self.precedence == Precedence::Normal && self.setup.has_to_catch_up())
    }

    fn commit(&self, next: &Setup) -> Result<(), Failure> {
        for feature in features::ALL {
            for note in feature.before_commit(next, &self.claim.pair).map_err(failure)? {
                self.log.note(note).map_err(failure)?;
            }
        }
        next.commit(&self.claim.pair, self.keys, &self.log.command, &|text| self.log.note(text)).map_err(failure)
    }

    /// Tries to reacquire the locks. The inner error names their current holder.
    fn try_resume(&self) -> Result<Result<(), String>, Failure> {
        match self.log.resume(self.setup) {
            Err(error) if error.is::<Held>() => return Ok(Err(error.downcast::<Held>().map_err(failure)?.owner)),
            result => result.map_err(failure)?,
        }
        match self.claim.take() {
            Err(failure) if failure.exit == exit::LOCKED => {
                self.log.pause();
                Ok(Err(failure.what))
            }
            result => result.map(Ok),
        }
    }
}

impl Locks for RunLocks<'_> {
    fn take(&self) -> Result<(), Failure> {
        self.has_begun.store(true, Ordering::SeqCst);
        if self.precedence == Precedence::Seizes {
            self.claim.seize();
            return Ok(());
        }
        if self.precedence == Precedence::Beside || self.needs_no_lock && self.catches_up().is_none() {
            self.claim.announce();
            return Ok(());
        }
        self.claim.take()?;
        self.lost.map_or(Ok(()), |lost| self.hold(lost))?;
        if let Some(Edit::Before(next)) = self.edit {
            // Unless the commit was refused, the file or one node may already contain the edit.
            let is_refusal = |failure: &Failure| [exit::LOCKED, exit::PREFLIGHT].contains(&failure.exit);
            let resume = |failure: &Failure| (!is_refusal(failure)).then(|| self.options.resume.clone());
            return self.commit(next).map_err(|failure| Failure { resume: resume(&failure), ..failure });
        }
        // Commit the unchanged answers first, so that anything that would prevent storing the edit stops the run before
        // its first change.
        if matches!(self.edit, Some(Edit::After(next)) if !std::ptr::eq(next, self.setup)) {
            return self.commit(self.setup);
        }
        // A failure is only a warning: the current run does not depend on the catch-up.
        if let Some(Err(error)) = self.catches_up().map(|pair| self.setup.catch_up(pair, &|text| self.log.note(text))) {
            self.log.note(format!("warning: {error:#}")).map_err(failure)?;
        }
        Ok(())
    }

    fn are_taken_first(&self) -> bool {
        self.locks_first
    }

    fn pause(&self) {
        if self.options.sequence.is_none() {
            self.claim.release();
            self.log.pause();
        }
    }

    fn resume(&self) -> Result<(), Failure> {
        if self.ends_with_job || self.needs_no_lock {
            self.resume_journal();
            return Ok(());
        }
        let mut is_told = false;
        while self.options.sequence.is_none()
            && let Err(other) = self.try_resume()?
        {
            if self.options.cancel.requested() {
                let what = "interrupted while waiting for another run".to_owned();
                return Err(Failure::new(exit::INTERRUPTED, None, what, ""));
            }
            if !std::mem::replace(&mut is_told, true) {
                self.log.note(format!("waiting for another run: {}", other.trim())).map_err(failure)?;
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
        Ok(())
    }

    fn resume_journal(&self) {
        if !self.log.has_journal() {
            // Ignore a journal error: the events still appear on the screen.
            let _ = self.log.resume(self.setup);
        }
    }
}

fn failure(error: anyhow::Error) -> Failure {
    error.downcast().unwrap_or_else(|error| failed(None, format!("{error:#}"), ""))
}
