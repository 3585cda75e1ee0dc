//! The last result of each step in the journal.

use std::collections::HashMap;

use anyhow::Result;
use serde::Serialize;

use crate::plan::step::Step;
use crate::run::event::Event;
use crate::run::failure::Failure;
use crate::run::journal::{Journal, Line};
use crate::run::setup::Setup;

/// A step and how it last ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Checkpoint {
    /// The step's id.
    pub step: String,
    /// The state as text. Scripts read this text in the JSON output of `status`.
    pub state: String,
    /// Whether the step is incomplete.
    pub open: bool,
}

const NOT_RUN: &str = "not run from here";

impl Checkpoint {
    /// Whether a run from this machine has left the step half done, or has undone it.
    pub fn is_unfinished(&self) -> bool {
        self.open && self.state != NOT_RUN
    }

    /// The state with its timestamp formatted for display.
    pub fn words(&self) -> String {
        self.state.split(' ').map(crate::time::reformat).collect::<Vec<_>>().join(" ")
    }
}

/// Reads the journal and returns the checkpoints of all steps.
pub(super) fn all(setup: &Setup) -> Result<Vec<Checkpoint>> {
    let lines = Journal::read(&setup.state, &setup.answers.cluster)?;
    Ok(of_journal(setup, &lines))
}

/// Returns the checkpoints of all steps, from a journal that has already been read.
pub fn of_journal(setup: &Setup, lines: &[Line]) -> Vec<Checkpoint> {
    let mut last: HashMap<&str, (String, bool)> = HashMap::new();
    let mut undoing = false;
    for line in lines {
        let (step, state, open) = match &line.event {
            Event::RunStarted { command, .. } => {
                undoing = command == "undo";
                continue;
            }
            // A step that an undo has completed is no longer in place.
            Event::StepDone { step, .. } if undoing => (step, format!("taken back {:.0}", line.time), true),
            Event::StepDone { step, .. } => (step, format!("done {:.0}", line.time), false),
            Event::StepSkipped { step, why } => (step, format!("left out: {why}"), false),
            Event::Failed(Failure { step: Some(step), .. }) => (step, format!("failed {:.0}", line.time), true),
            Event::StepStarted { step, .. } => (step, "begun, not finished".to_owned(), true),
            _ => continue,
        };
        last.insert(step, (state, open));
    }
    let checkpoint = |step: &Step| {
        let (state, open) = last.remove(step.id.as_str()).unwrap_or_else(|| (NOT_RUN.to_owned(), true));
        Checkpoint { step: step.id.clone(), state, open }
    };
    setup.catalog.steps.iter().map(checkpoint).collect()
}
