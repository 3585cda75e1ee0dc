//! A live migration in a drill. It uses the operation behind `hapair vm move`, so the drill measures what users run.

use std::sync::Mutex;

use anyhow::Result;

use crate::answers::Answers;
use crate::node::{At, Pair};
use crate::plan::operation::Library;
use crate::plan::vm::move_invocation;
use crate::run::cancel::Cancel;
use crate::run::engine::{Ended, Engine};
use crate::run::event::{Event, Sink};
use crate::run::failure::Failure;
use crate::run::setup::Setup;

/// A live migration of the counter or of a VM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Migration {
    /// The id of the cluster resource.
    pub id: String,
    /// The target node.
    pub to: At,
}

/// Discards the engine's events, because the drill reports a migration as one command of its own step.
struct Discard;

impl Sink for Discard {
    fn event(&mut self, _: &Event) -> Result<()> {
        Ok(())
    }
}

impl Migration {
    /// The equivalent `hapair` command line.
    pub fn command_line(&self, answers: &Answers) -> String {
        format!("hapair vm move {} {}", self.id, answers.names()[self.to])
    }

    /// Migrates the resource, and waits until it has arrived. The inner error is the engine's failure.
    pub fn run(&self, setup: &Setup, pair: &Pair, cancel: &Cancel) -> Result<Result<Ended, Box<Failure>>> {
        let nodes = setup.answers.names();
        let invocation = move_invocation(&self.id, nodes, self.to.peer(), self.to);
        let rendered =
            Library::load(setup.global_options.steps_dir.as_deref())?.render(&invocation, &setup.templates, nodes)?;
        Ok(Engine::new(pair, &Mutex::new(Discard), cancel, String::new()).run(&rendered.plan, None))
    }
}
