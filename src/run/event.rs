//! Everything that is reported to the user, to a program or to the journal, as one enum.
//!
//! The engine creates events and does not know how they are shown. An event goes to the journal first. Only when it is on disk do the
//! reporters see it, and only then is the change that it announces made.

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
    /// The progress list leaves it out; the journal and JSON don't.
    #[serde(skip)]
    pub is_for_other_pairs: bool,
}

impl StepName {
    /// Of a step that is listed.
    pub fn new(id: impl Into<String>, title: impl Into<String>) -> Self {
        Self { id: id.into(), title: title.into(), is_for_other_pairs: false }
    }
}

/// Something that happened, or is about to.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// A run begins.
    RunStarted {
        /// hapair's version.
        version: String,
        /// Name of the cluster.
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
        /// Its name.
        node: String,
        /// One line: release, kernel, hypervisor, memory.
        summary: String,
    },
    /// A note for the user: a warning, or a choice that was made.
    Note {
        /// The note, one sentence.
        text: String,
    },
    /// A step begins.
    StepStarted {
        /// Id.
        step: String,
        /// Title.
        title: String,
        /// Number of the step, from 1.
        number: usize,
        /// How many steps there are.
        of: usize,
        /// Roughly how long it takes, in words.
        takes: Option<String>,
    },
    /// A step does not apply to this platform, these answers or this rehearsal engine.
    StepSkipped {
        /// Id.
        step: String,
        /// Why.
        why: String,
    },
    /// Intent: an action is about to change something. This event is on disk before the change.
    ActionStarting {
        /// Step's id.
        step: String,
        /// Action's number and kind, `3-file`.
        action: String,
        /// Node's name; `None` for an action on both.
        node: Option<String>,
        /// Title of the action.
        title: String,
        /// What it will change.
        change: Change,
    },
    /// A command is about to run; its standard input is not shown.
    Command {
        /// Node's name.
        node: String,
        /// As you would type it.
        command: String,
    },
    /// The command still runs. Not written to the journal.
    CommandRuns {
        /// Node's name.
        node: String,
        /// Seconds so far.
        seconds: u64,
    },
    /// A node is told to reboot. This event is on disk before the command is sent.
    Rebooting {
        /// Node's name.
        node: String,
        /// Boot id before the reboot.
        boot_id: String,
    },
    /// Still waiting. Not written to the journal.
    Waiting {
        /// Step's id.
        step: String,
        /// Node's name; `None` for an action on both.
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
        /// Step's id.
        step: String,
        /// Action's number and kind.
        action: String,
        /// Node's name; `None` for an action on both.
        node: Option<String>,
        /// Title of the action.
        title: String,
        /// Seconds it took.
        seconds: f64,
    },
    /// A step's end state is reached.
    StepDone {
        /// Id.
        step: String,
        /// Whether anything was changed.
        changed: bool,
        /// Seconds it took.
        seconds: f64,
    },
    /// The run ends here.
    Failed(Failure),
    /// Ctrl-C was pressed, and the current action was finished.
    Interrupted {
        /// Step's id.
        step: String,
        /// The command that continues.
        resume: String,
    },
    /// A part of a drill was measured.
    Measured(Box<Outcome>),
    /// A drill is over.
    DrillDone {
        /// Whether every requested part has passed.
        passed: bool,
        /// Seconds it took.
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
        /// Seconds it took.
        seconds: f64,
        /// Lines for the user: what was built, and what to do next.
        summary: Vec<String>,
    },
}

/// Receives every event.
pub trait Sink: Send {
    /// Takes an event. The run continues only when this returns.
    ///
    /// # Errors
    /// When the event can't be recorded. Then nothing more may be changed.
    fn event(&mut self, event: &Event) -> anyhow::Result<()>;
}
