//! `hapair step ID`: runs a single step. Its prerequisites are checked on the nodes, regardless of the journal.

use std::collections::BTreeSet;

use anyhow::{Result, bail};

use crate::exit::WrongUsage;
use crate::node::Pair;
use crate::plan::action::{JournalFacts, State};
use crate::plan::step::{Catalog, Step};
use crate::plan::{Plan, PlannedStep};
use crate::run::engine::{EvaluatedAction, evaluate};
use crate::run::failure::{Failure, refused};

/// Looks up a step by its id. The error message for an unknown id lists all steps.
pub fn known<'a>(catalog: &'a Catalog, id: &str) -> Result<&'a Step> {
    if let Some(step) = catalog.step(id) {
        return Ok(step);
    }
    let ids: Vec<&str> = catalog.steps.iter().map(|step| step.id.as_str()).collect();
    bail!(WrongUsage(format!("there is no step {id}; the steps are {}", ids.join(", "))))
}

/// A required step that is not done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Missing {
    /// The step's id.
    pub step: String,
    /// The node on which the first action is outstanding; `None` if that action concerns both nodes.
    pub node: Option<String>,
    /// What is missing there.
    pub what: String,
}

/// Returns the direct and indirect prerequisites of the step `id` that are not done on the nodes, in plan order.
/// `memory` is what the state folder knows about them, in case a node has lost its own record.
pub fn missing(pair: &Pair, plan: &Plan, id: &str, memory: &JournalFacts) -> Result<Vec<Missing>, Failure> {
    let needed = needed(plan, id);
    let steps = plan.steps.iter().filter(|step| needed.contains(step.step.id.as_str()));
    let mut missing: Vec<Missing> = Vec::new();
    for EvaluatedAction { step, action, at, state } in evaluate(pair, steps, memory)? {
        let what = match state {
            State::Satisfied => continue,
            State::Drift(change) => change.summary,
            State::Unknown(why) => why,
            State::Refused(refusal) => refusal.what,
        };
        if missing.last().is_none_or(|last| last.step != step.step.id) {
            let node = (!action.is_pair()).then(|| pair.at(at).name.clone());
            missing.push(Missing { step: step.step.id.clone(), node, what });
        }
    }
    Ok(missing)
}

/// Ids of all steps that a step needs, directly or not, without the step itself.
fn needed<'a>(plan: &'a Plan, id: &str) -> BTreeSet<&'a str> {
    let mut found = BTreeSet::new();
    let mut open: Vec<&PlannedStep> = plan.step(id).into_iter().collect();
    while let Some(step) = open.pop() {
        for need in &step.step.needs {
            if found.insert(need.as_str()) {
                open.extend(plan.step(need));
            }
        }
    }
    found
}

/// Refuses a step whose prerequisites are not met (exit code 4). The message gives the reason for the first missing
/// step, and the names of the others. `command` expands one of hapair's subcommands to a complete command line.
pub fn refuse(id: &str, missing: &[Missing], command: impl Fn(&str) -> String) -> Result<(), Failure> {
    let Some(first) = missing.first() else { return Ok(()) };
    let mut what = format!("the step {id} needs the step {}, which is not done: {}", first.step, first.what);
    if missing.len() > 1 {
        let others: Vec<&str> = missing[1..].iter().map(|missing| missing.step.as_str()).collect();
        what.push_str(&format!("\n  these are not done either: {}", others.join(", ")));
    }
    let next = format!(
        "run that step first ({}), or add --with-needs to run everything that this step needs",
        command(&format!("step {}", first.step))
    );
    Err(refused(first.node.as_deref(), what, &next))
}
