//! The events of a run. Each event is written to the journal before it is displayed.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::Result;

use crate::run::event::{Event, Sink};
use crate::run::journal::{Journal, Line};
use crate::run::lock::Lock;
use crate::run::setup::Setup;
use crate::run::state;

/// The state folder, locked for one run, with the journal and the screen that displays the run's events.
pub struct Log {
    /// The command that this run executes.
    pub command: String,
    /// The journal lines of earlier runs.
    pub lines: Vec<Line>,
    sinks: Mutex<Sinks>,
}

#[derive(Default)]
struct Sinks {
    /// `None` while another run may write to the journal.
    journal: Option<Journal>,
    screen: Option<Box<dyn Sink>>,
    /// `None` also when a sequence of commands holds the lock.
    lock: Option<Lock>,
    doing: Arc<Mutex<String>>,
}

impl Sinks {
    fn write_journal(&mut self, event: &Event) -> Result<()> {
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
        let kept = self.write_journal(event);
        if let Some(screen) = &mut self.screen {
            screen.event(event)?;
        }
        kept
    }
}

impl Log {
    /// Locks the state folder for a run of `command`. Events are not displayed until [`Log::show_on`] is called.
    pub fn begin(setup: &Setup, command: &str) -> Result<Self> {
        state::make(&setup.state)?;
        let lock = Lock::take(&setup.state, command)?;
        let log = Self::begin_locked(setup, command)?;
        log.sinks().lock = Some(lock);
        Ok(log)
    }

    /// Like [`Log::begin`], when this process already holds the lock.
    pub fn begin_locked(setup: &Setup, command: &str) -> Result<Self> {
        let (journal, lines) = Journal::open(&setup.state, &setup.answers.cluster)?;
        let sinks = Mutex::new(Sinks { journal: Some(journal), ..Sinks::default() });
        Ok(Self { command: command.to_owned(), lines, sinks })
    }

    /// A log that only displays events, for a run that can't wait for the state folder's lock.
    pub fn without_journal(command: &str) -> Self {
        Self { command: command.to_owned(), lines: Vec::new(), sinks: Mutex::default() }
    }

    /// Whether this run has exclusive use of the state folder.
    pub fn has_journal(&self) -> bool {
        self.sinks().journal.is_some()
    }

    /// Releases the state folder for other runs. Until [`Log::resume`], events are only displayed.
    pub fn pause(&self) {
        let mut sinks = self.sinks();
        (sinks.journal, sinks.lock) = (None, None);
    }

    /// Locks the state folder again.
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
    pub fn report(&self, event: &Event) -> Result<()> {
        self.sinks().event(event)
    }

    /// Writes a note to the journal, and displays it.
    pub fn note(&self, text: String) -> Result<()> {
        self.report(&Event::Note { text })
    }

    /// Writes a note to the journal only, because the user has already seen it.
    pub fn record_note(&self, text: String) -> Result<()> {
        self.sinks().write_journal(&Event::Note { text })
    }

    /// A shared, continuously updated description of what the run is doing, in the format that a
    /// [`Claim`](super::record::Claim) expects.
    pub fn activity(&self) -> Arc<Mutex<String>> {
        Arc::clone(&self.sinks().doing)
    }

    /// The sink for the engine.
    pub fn sink(&self) -> &Mutex<dyn Sink> {
        &self.sinks
    }

    fn sinks(&self) -> MutexGuard<'_, Sinks> {
        // If a screen panicked, the panic has been printed, and the journal is still consistent.
        self.sinks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
