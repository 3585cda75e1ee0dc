//! Differences from the answers: files, properties, packages... everything that an install would change.

use serde::Serialize;

use crate::node::Pair;
use crate::pair::facts::Depth;
use crate::plan::action::State;
use crate::run::engine::EvaluatedAction;
use crate::run::session::Session;
use crate::run::setup::Setup;

/// Differences from the answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Drift {
    /// One line each: step, node, what an install would do.
    Found(Vec<String>),
    /// The nodes were not compared with the answers, for the given reason.
    NotLooked(String),
}

impl Drift {
    /// Whether no difference is known. Also true if no comparison was made.
    #[must_use]
    pub fn is_none(&self) -> bool {
        match self {
            Drift::Found(found) => found.is_empty(),
            Drift::NotLooked(_) => true,
        }
    }

    /// Compares both nodes with the whole plan.
    pub fn query(setup: &Setup, pair: &Pair) -> Self {
        Self::found(setup, pair).unwrap_or_else(|error| Drift::NotLooked(format!("{error:#}")))
    }

    fn found(setup: &Setup, pair: &Pair) -> anyhow::Result<Self> {
        if setup.keys()?.is_none() {
            return Ok(Drift::NotLooked("nothing was installed from here, so the secrets are unknown".to_owned()));
        }
        let session = Session::for_query(setup, pair.clone(), Depth::Plan)?;
        let plan = session.plan()?;
        let mut found = Vec::new();
        for EvaluatedAction { step, action, at, state } in session.evaluate(&plan)? {
            let what = match state {
                State::Drift(change) => change.summary,
                State::Refused(refusal) => refusal.what,
                // An unknown state depends on another difference, which is reported.
                State::Unknown(_) | State::Satisfied => continue,
            };
            let whom = if action.is_pair() { "both" } else { &pair.at(at).name };
            found.push(format!("{}, {whom}: {what}", step.step.id));
        }
        Ok(Drift::Found(found))
    }
}
