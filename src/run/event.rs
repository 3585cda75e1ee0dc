//! Everything that is reported to the user, to a program or to the journal, as one enum.
//!
//! The engine creates events and does not know how they are displayed. An event goes to the journal first. The
//! reporters see the event only after it is on disk, and the change that it announces is made after that.

use serde::{Deserialize, Serialize};

use crate::change::{Change, Progress};
use crate::run::failure::Failure;
use crate::run::outcome::Outcome;

/// A step's id and title, for lists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepName {
    /// Id, such as `drbd-sync`.
    pub id: String,
    /// Title, a sentence without a full stop.
    pub title: String,
    /// Hides the step from the progress list. The journal and the JSON output still include the step.
    #[serde(skip)]
    pub is_for_other_pairs: bool,
}

impl StepName {
    /// A step that the progress list shows.
    pub fn new(id: impl Into<String>, title: impl Into<String>) -> Self {
        Self { id: id.into(), title: title.into(), is_for_other_pairs: false }
    }
}

/// Something that happened, or is about to.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// A run starts.
    RunStarted {
        /// hapair's version.
        version: String,
        cluster: String,
        /// `install`, `step drbd-sync`...
        command: String,
        /// Names of the two nodes.
        nodes: [String; 2],
        /// The steps that may run, in order.
        steps: Vec<StepName>,
        /// Hash of the plan: answers, steps, templates and version.
        plan: String,
    },
    /// A node was reached and surveyed.
    NodeReached {
        node: String,
        /// One line: release, kernel, hypervisor, memory.
        summary: String,
    },
    /// A note for the user: a warning, or a choice that was made.
    Note {
        /// The note, one sentence.
        text: String,
    },
    /// A step starts.
    StepStarted {
        /// The step's id.
        step: String,
        title: String,
        /// Number of the step, from 1.
        number: usize,
        /// How many steps there are.
        of: usize,
        /// The approximate duration, in words.
        takes: Option<String>,
    },
    /// A step does not apply to this platform, these answers or this rehearsal engine.
    StepSkipped {
        /// The step's id.
        step: String,
        why: String,
    },
    /// Intent: an action is about to change something. This event is on disk before the change.
    ActionStarting {
        /// The step's id.
        step: String,
        /// The action's number and kind, such as `3-file`.
        action: String,
        /// `None` for a pair-wide action.
        node: Option<String>,
        title: String,
        /// The change that the action will make.
        change: Change,
    },
    /// A command is about to run; its standard input is not shown.
    Command {
        node: String,
        /// The command line as a user would type it.
        command: String,
    },
    /// The command still runs. Not written to the journal.
    CommandRuns {
        node: String,
        /// Seconds so far.
        seconds: u64,
    },
    /// A node is about to be rebooted. This event is on disk before the command is sent.
    Rebooting {
        node: String,
        /// Boot id before the reboot.
        boot_id: String,
    },
    /// Still waiting. Not written to the journal.
    Waiting {
        /// The step's id.
        step: String,
        /// `None` for a pair-wide action.
        node: Option<String>,
        /// What the run is waiting for.
        what: String,
        /// The progress so far.
        progress: Option<Progress>,
        /// Seconds waited so far.
        seconds: u64,
    },
    /// Result: the action was checked again and is satisfied.
    ActionDone {
        /// The step's id.
        step: String,
        /// The action's number and kind, such as `3-file`.
        action: String,
        /// `None` for a pair-wide action.
        node: Option<String>,
        title: String,
        /// Duration of the action.
        seconds: f64,
    },
    /// A step's end state is reached.
    StepDone {
        /// The step's id.
        step: String,
        /// Whether anything was changed.
        changed: bool,
        /// Duration of the step.
        seconds: f64,
    },
    /// The run ends here.
    Failed(Failure),
    /// Ctrl-C was pressed, and the current action was finished.
    Interrupted {
        /// The step's id.
        step: String,
        /// The command line that resumes the run.
        resume: String,
    },
    /// A part of a drill was measured.
    Measured(Box<Outcome>),
    /// A drill is over.
    DrillDone {
        /// Whether every requested part has passed.
        passed: bool,
        /// Duration of the drill.
        seconds: f64,
        /// The result of each part.
        parts: Vec<Outcome>,
        /// Path of the report page.
        report: Option<String>,
    },
    /// Everything that was requested is done.
    RunDone {
        /// How many actions changed something.
        changed: usize,
        /// Duration of the run.
        seconds: f64,
        /// Lines for the user: what was built, and what to do next.
        summary: Vec<String>,
    },
}

/// Receives every event.
pub trait Sink: Send {
    /// Handles an event. The run continues only when this method returns.
    ///
    /// # Errors
    /// When the event can't be recorded. Then nothing more may be changed.
    fn event(&mut self, event: &Event) -> anyhow::Result<()>;
}
