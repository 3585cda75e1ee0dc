//! `hapair steps`: the steps in order; with answers, the state of each.

use anyhow::Result;

use crate::pair::facts::Depth;
use crate::plan::PlannedStep;
use crate::plan::action::State;
use crate::plan::step::Catalog;
use crate::run::engine::EvaluatedAction;
use crate::run::session::Session;
use crate::run::setup::Setup;

/// The state of a step on the nodes.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct StepState {
    pub id: String,
    pub title: String,
    /// `done`, `to do`, `refused`, `left out`.
    pub state: &'static str,
    /// The first thing that is missing.
    pub missing: Option<String>,
}

/// Lists the steps without their states, so that no node is contacted.
pub fn list(catalog: &Catalog) -> String {
    let rows: Vec<[String; 3]> = catalog
        .steps
        .iter()
        .enumerate()
        .map(|(index, step)| [format!("{:2}", index + 1), step.id.clone(), step.title.clone()])
        .collect();
    columns(&rows)
}

/// Formats rows with aligned columns.
pub(crate) fn columns<const N: usize>(rows: &[[String; N]]) -> String {
    let widths: [usize; N] =
        std::array::from_fn(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or_default());
    let line = |row: &[String; N]| {
        let cells: Vec<String> = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        format!("{}\n", cells.join("  ").trim_end())
    };
    rows.iter().map(line).collect()
}

/// Queries the state of each step. Fails if a node can't be reached.
pub fn states(setup: &Setup) -> Result<Vec<StepState>> {
    let session = Session::for_query(setup, setup.connect(false)?, Depth::Plan)?;
    let plan = session.plan()?;
    let start = |step: &PlannedStep| StepState {
        id: step.step.id.clone(),
        title: step.step.title.clone(),
        state: if step.skipped.is_some() { "left out" } else { "done" },
        missing: step.skipped.clone(),
    };
    let mut found: Vec<StepState> = plan.steps.iter().map(start).collect();
    for EvaluatedAction { step, action, at, state } in session.evaluate(&plan)? {
        let (word, why) = match state {
            State::Satisfied => continue,
            State::Drift(change) => ("to do", change.summary),
            State::Unknown(why) => ("to do", why),
            State::Refused(refusal) => ("refused", refusal.what),
        };
        let whom = if action.is_pair() { "both" } else { &session.pair.at(at).name };
        for found in found.iter_mut().filter(|found| found.id == step.step.id) {
            if found.state != "refused" {
                found.state = word;
            }
            found.missing.get_or_insert_with(|| format!("{whom}: {why}"));
        }
    }
    Ok(found)
}

/// The list with the state of each step; what is missing is shown below the step's title.
pub fn text(states: &[StepState]) -> String {
    let mut rows: Vec<[String; 4]> = Vec::new();
    for (index, step) in states.iter().enumerate() {
        rows.push([format!("{:2}", index + 1), step.id.clone(), step.state.to_owned(), step.title.clone()]);
        if let Some(missing) = &step.missing {
            rows.push([String::new(), String::new(), String::new(), missing.clone()]);
        }
    }
    columns(&rows)
}
