//! The events of a run: each one is in the journal before it is shown.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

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
}

#[derive(Default)]
struct Sinks {
    /// `None` while another run may write to it.
    journal: Option<Journal>,
    screen: Option<Box<dyn Sink>>,
    /// `None` if a sequence holds it, too.
    lock: Option<Lock>,
    doing: Arc<Mutex<String>>,
}

impl Sinks {
    fn keep(&mut self, event: &Event) -> Result<()> {
        self.journal.as_mut().map_or(Ok(()), |journal| journal.event(event))
    }
}

impl Sink for Sinks {
    fn event(&mut self, event: &Event) -> Result<()> {
        let doing = match event {
            Event::ActionStarting { title, .. } => Some(format!("- {title}")),
            Event::Waiting { what, progress, .. } => {
                let percent =
                    progress.as_ref().and_then(|it| it.percent).map_or("-".to_owned(), |it| format!("{it:.0}"));
                Some(format!("{percent} waiting for {what}"))
            }
            _ => None,
        };
        if let (Some(text), Ok(mut kept)) = (doing, self.doing.lock()) {
            *kept = text.replace(char::is_control, " ");
        }
        let kept = self.keep(event);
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
        let log = Self::begin_locked(setup, command)?;
        log.sinks().lock = Some(lock);
        Ok(log)
    }

    /// The same when this process holds the lock already.
    ///
    /// # Errors
    /// When the journal can't be read.
    pub fn begin_locked(setup: &Setup, command: &str) -> Result<Self> {
        let (journal, lines) = Journal::open(&setup.state, &setup.answers.cluster)?;
        let sinks = Mutex::new(Sinks { journal: Some(journal), ..Sinks::default() });
        Ok(Self { command: command.to_owned(), lines, sinks })
    }

    /// For a run that can't wait for the state folder: its events are only shown.
    pub fn without_journal(command: &str) -> Self {
        Self { command: command.to_owned(), lines: Vec::new(), sinks: Mutex::default() }
    }

    /// Whether it has the state folder to itself.
    pub fn has_journal(&self) -> bool {
        self.sinks().journal.is_some()
    }

    /// Leaves the state folder to other runs. Until [`Log::resume`], events are only shown.
    pub fn pause(&self) {
        let mut sinks = self.sinks();
        (sinks.journal, sinks.lock) = (None, None);
    }

    /// Locks the state folder again.
    ///
    /// # Errors
    /// As [`Log::begin`].
    pub fn resume(&self, setup: &Setup) -> Result<()> {
        let new = Self::begin(setup, &self.command)?;
        let (mut own, mut new) = (self.sinks(), new.sinks());
        (own.journal, own.lock) = (new.journal.take(), new.lock.take());
        Ok(())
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
        self.sinks().keep(&Event::Note { text })
    }

    /// Always what the run is doing, as a [`Claim`](super::record::Claim) takes it.
    pub fn doing(&self) -> Arc<Mutex<String>> {
        Arc::clone(&self.sinks().doing)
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
