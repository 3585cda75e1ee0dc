//! A plan with the state of the nodes, as text and as JSON.

use std::fmt::Write as _;

use anyhow::{Result, bail};
use serde_json::json;

use crate::change::Risk;
use crate::node::At;
use crate::plan::action::{JournalFacts, State};
use crate::plan::{Plan, PlannedAction, PlannedStep};
use crate::run::engine::QueryResults;
use crate::run::first_copy::FirstCopy;
use crate::run::session::Session;
use crate::run::setup::Setup;

/// Last line of a plan for a pair that matches the answers.
pub const NOTHING_TO_DO: &str = "Nothing to do: everything is as it should be.";

/// The step that performs the initial sync of a whole device.
pub(super) const FIRST_COPY: &str = "drbd-sync";

/// An action of a plan on a node.
pub struct Entry<'a> {
    /// The action's index in the query results.
    pub index: usize,
    /// The action as it is compared with the node.
    pub action: &'a PlannedAction,
    /// The action as it is shown, without keys and passwords.
    pub shown: &'a PlannedAction,
    pub at: At,
    /// The state of the node; `None` offline.
    pub state: Option<State>,
}

/// A plan with the state of the nodes.
pub struct View<'a> {
    pub names: [String; 2],
    /// Each step, as it is shown, with its actions on each node.
    pub steps: Vec<(&'a PlannedStep, Vec<Entry<'a>>)>,
    /// The results of the query; `None` offline.
    pub looked: Option<QueryResults>,
    /// What else is known about the pair.
    pub memory: JournalFacts,
    /// The estimated duration of the initial sync, if the plan has one.
    pub first_copy: Option<FirstCopy>,
    /// The last line of the text if no node was queried.
    pub offline: &'static str,
}

impl<'a> View<'a> {
    pub(in crate::command) fn new<S>(
        setup: &Setup,
        plan: &'a Plan,
        shown: &'a Plan,
        session: Option<&Session<'_, S>>,
        only: Option<&str>,
    ) -> Result<Self> {
        let steps = plan.steps.iter().zip(&shown.steps);
        let steps: Vec<_> = steps.filter(|(step, _)| only.is_none_or(|id| id == step.step.id)).collect();
        if steps.is_empty() && only.is_some() {
            bail!("the plan has no step");
        }
        let actions: Vec<&PlannedAction> = steps.iter().flat_map(|(step, _)| &step.actions).collect();
        let looked = session.map(|session| session.query(&actions)).transpose()?;
        let memory = session.map(|session| session.memory.clone()).unwrap_or_default();
        let mut viewed = Vec::new();
        let mut index = 0;
        for (step, shown) in steps {
            let mut entries = Vec::new();
            for (action, shown) in step.actions.iter().zip(&shown.actions) {
                entries.extend(action.each().map(|(at, _)| {
                    let state = looked.as_ref().map(|looked| looked.state(index, action, at, &memory));
                    Entry { index, action, shown, at, state }
                }));
                index += 1;
            }
            viewed.push((shown, entries));
        }
        let offline = "No node was contacted: this is what a new pair needs.";
        Ok(Self { names: setup.names(), steps: viewed, looked, memory, first_copy: None, offline })
    }

    /// Whether a step is shown and would change something.
    pub(super) fn would_change(&self, id: &str) -> bool {
        let step = self.steps.iter().find(|(step, _)| step.step.id == id);
        let changes = |entry: &Entry<'_>| matches!(entry.state, Some(State::Drift(_) | State::Unknown(_)));
        step.is_some_and(|(_, entries)| entries.iter().any(changes))
    }

    /// `both`, or the name of a node.
    pub fn whom(&self, pair: bool, at: At) -> &str {
        if pair { "both" } else { &self.names[at] }
    }

    pub(in crate::command) fn text(&self) -> String {
        let mut text = String::new();
        let mut changes = 0;
        let mut changing_steps = 0;
        for (step, entries) in &self.steps {
            let mut lines = String::new();
            for nodes in entries.chunk_by(|one, next| one.index == next.index) {
                let told: Vec<(&Entry<'_>, String)> =
                    nodes.iter().filter_map(|entry| Some((entry, change(entry)?))).collect();
                changes += told.len();
                // If both nodes need the same change, it is shown once.
                let once = matches!(told.as_slice(), [(_, first), (_, second)] if first == second);
                for (entry, text) in told.iter().take(if once { 1 } else { 2 }) {
                    let _ = write!(lines, "    {}: {text}", self.whom(once || entry.action.is_pair(), entry.at));
                }
            }
            let state = match (&step.skipped, lines.is_empty()) {
                (Some(why), _) => format!("skipped: {why}"),
                (None, true) => "nothing to do".to_owned(),
                (None, false) => {
                    changing_steps += 1;
                    String::new()
                }
            };
            let state = match &step.step.takes {
                Some(takes) if state.is_empty() => format!(" ({takes})"),
                _ if state.is_empty() => state,
                _ => format!(" - {state}"),
            };
            let _ = writeln!(text, "{}: {}{state}", step.step.id, step.step.title);
            text.push_str(&lines);
            if let Some(copy) = self.first_copy.filter(|_| step.step.id == FIRST_COPY) {
                let _ = writeln!(text, "    both: {}", copy.describe());
            }
        }
        if self.looked.is_none() {
            let _ = writeln!(text, "\n{}", self.offline);
        } else if changes == 0 {
            let _ = writeln!(text, "\n{NOTHING_TO_DO}");
        } else {
            let count = |number: usize, noun: &str| format!("{number} {noun}{}", if number == 1 { "" } else { "s" });
            let (changes, steps) = (count(changes, "change"), count(changing_steps, "step"));
            let _ = writeln!(text, "\n{changes} in {steps}. Nothing was changed.");
        }
        text
    }

    pub(in crate::command) fn json(&self) -> serde_json::Value {
        let steps: Vec<_> = self
            .steps
            .iter()
            .map(|(step, entries)| {
                let actions: Vec<_> = entries.iter().map(|entry| self.json_of(entry)).collect();
                let mut value = json!({"step": step.step.id, "title": step.step.title, "skipped": step.skipped, "actions": actions});
                if let Some(copy) = self.first_copy.filter(|_| step.step.id == FIRST_COPY) {
                    value["first_copy"] = json!(copy);
                    value["first_copy"]["seconds"] = json!(copy.seconds());
                }
                value
            })
            .collect();
        json!({"steps": steps})
    }

    fn json_of(&self, entry: &Entry<'_>) -> serde_json::Value {
        let Entry { action, at, state, .. } = entry;
        let node = (!action.is_pair()).then(|| &self.names[*at]);
        let mut value = json!({"action": action.id, "node": node, "title": title(entry)});
        match state {
            None => {}
            Some(State::Satisfied) => value["state"] = json!("satisfied"),
            Some(State::Drift(change)) => {
                value["state"] = json!("would-change");
                value["change"] = json!(change);
            }
            Some(State::Unknown(why)) => {
                value["state"] = json!("unknown");
                value["why"] = json!(why);
            }
            Some(State::Refused(refusal)) => {
                value["state"] = json!("refused");
                value["refusal"] = json!(refusal);
            }
        }
        value
    }
}

fn title(entry: &Entry<'_>) -> String {
    entry.action.on(entry.at).map(|action| action.title()).unwrap_or_default()
}

/// The change on a node, with its diff on the lines below; `None` if there is no change.
fn change(entry: &Entry<'_>) -> Option<String> {
    Some(match &entry.state {
        Some(State::Satisfied) => return None,
        None => format!("{}\n", title(entry)),
        Some(State::Drift(change)) => {
            let risk = match change.risk {
                Risk::None => "",
                Risk::RestartsCluster => " [restarts the cluster's daemons]",
                Risk::Reboots => " [REBOOTS the node]",
                Risk::DestroysData => " [DESTROYS what the device holds]",
            };
            let diff = change.diff.iter().flat_map(|diff| diff.lines());
            let diff: String = diff.map(|line| format!("        {line}\n")).collect();
            format!("{}{risk}\n{diff}", change.summary)
        }
        Some(State::Unknown(why)) => format!("{} (not known yet: {why})\n", title(entry)),
        Some(State::Refused(refusal)) => format!("REFUSED: {}\n        next: {}\n", refusal.what, refusal.next),
    })
}
