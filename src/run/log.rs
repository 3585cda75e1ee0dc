//! The events of a run: each one is in the journal before it is shown.

use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::Result;

use crate::run::event::{Event, Sink};
use crate::run::journal::{Journal, Line};
use crate::run::lock::Lock;
use crate::run::setup::Setup;
use crate::run::state;

/// The state folder, locked for one run, with its journal and the run's screen.
pub struct Log {
    /// The command that this run carries out.
    pub command: String,
    /// The journal of earlier runs.
    pub lines: Vec<Line>,
    sinks: Mutex<Sinks>,
    _lock: Lock,
}

struct Sinks {
    journal: Journal,
    screen: Option<Box<dyn Sink>>,
}

impl Sink for Sinks {
    fn event(&mut self, event: &Event) -> Result<()> {
        let kept = self.journal.event(event);
        if let Some(screen) = &mut self.screen {
            screen.event(event)?;
        }
        kept
    }
}

impl Log {
    /// Locks the state folder for a run of `command`. Nothing is shown yet.
    ///
    /// # Errors
    /// When another run holds the lock (7), or the journal can't be read.
    pub fn begin(setup: &Setup, command: &str) -> Result<Self> {
        state::make(&setup.state)?;
        let lock = Lock::take(&setup.state, command)?;
        let (journal, lines) = Journal::open(&setup.state, &setup.answers.cluster)?;
        let sinks = Mutex::new(Sinks { journal, screen: None });
        Ok(Self { command: command.to_owned(), lines, sinks, _lock: lock })
    }

    /// Shows events on this screen from now on.
    pub fn show_on(&self, screen: Box<dyn Sink>) {
        self.sinks().screen = Some(screen);
    }

    /// Whether events are shown yet.
    pub fn is_shown(&self) -> bool {
        self.sinks().screen.is_some()
    }

    /// Writes an event to the journal, and shows it.
    ///
    /// # Errors
    /// When it can't be written.
    pub fn say(&self, event: &Event) -> Result<()> {
        self.sinks().event(event)
    }

    /// The same for a note.
    ///
    /// # Errors
    /// When it can't be written.
    pub fn note(&self, text: String) -> Result<()> {
        self.say(&Event::Note { text })
    }

    /// Writes a note to the journal only, because the user has read it already.
    ///
    /// # Errors
    /// When it can't be written.
    pub fn keep_note(&self, text: String) -> Result<()> {
        self.sinks().journal.event(&Event::Note { text })
    }

    /// The sink for the engine.
    pub fn sink(&self) -> &Mutex<dyn Sink> {
        &self.sinks
    }

    fn sinks(&self) -> MutexGuard<'_, Sinks> {
        // A screen that panicked has shown its panic. The journal is still in order.
        self.sinks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
