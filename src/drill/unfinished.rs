//! The state of a drill, saved while it runs so that the same command can resume an interrupted one.

use std::path::Path;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use crate::run::outcome::{Outcome, Part};
use crate::run::state;

const FILE: &str = "drill.json";

/// A drill that has not finished.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnfinishedDrill {
    /// When the drill started.
    pub began: jiff::Timestamp,
    /// The results so far.
    pub outcomes: Vec<Outcome>,
    /// The part that was running: its changes may still be in effect.
    pub running: Option<Part>,
}

impl UnfinishedDrill {
    /// A drill that starts now.
    pub fn new() -> Self {
        Self { began: jiff::Timestamp::now(), outcomes: Vec::new(), running: None }
    }

    /// Adds a result. Results are in the order of the parts, whenever they were measured.
    pub fn add(&mut self, outcome: Outcome) {
        self.outcomes.push(outcome);
        self.outcomes.sort_by_key(|outcome| outcome.part);
    }

    /// Loads the unfinished drill, if there is one.
    pub fn load(state: &Path) -> Result<Option<Self>> {
        state::load_json(state, FILE, "remove it to start the drill from the beginning")
    }

    /// Saves the drill durably: the file is on disk when this returns.
    pub fn save(&self, state: &Path) -> Result<()> {
        state::save_json(state, FILE, self)
    }

    /// Removes the saved state once the drill has finished. A missing file is not an error.
    pub fn remove(state: &Path) -> Result<()> {
        match std::fs::remove_file(state.join(FILE)) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                Err(error).with_context(|| format!("removing {}", state.join(FILE).display()))
            }
            _ => Ok(()),
        }
    }
}

impl Default for UnfinishedDrill {
    fn default() -> Self {
        Self::new()
    }
}
