//! A plan in the form of a manual: the commands that install a new pair, step by step, with what the reader has to wait for and
//! to decide. `plan --format sh` and docs/walk-through.md are generated from this.
//!
//! Nothing is duplicated here: the commands, the check before them and the wait after them come from the action itself. What only
//! a node can tell at that point ([`Told`]) is read from it there.

pub mod shell;

use anyhow::Result;

use crate::node::{At, Cmd, quote};
use crate::plan::action::Action;
use crate::plan::action::{Order, Scope, Told};
use crate::plan::step::Target;
use crate::plan::{PlannedAction, PlannedStep};

/// On which nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Who {
    /// The same on both.
    Both,
    /// On one.
    One(At),
}

/// One thing to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum What {
    /// Run a command.
    Run(Cmd),
    /// Run a command unless a line of shell succeeds.
    Unless(String, Cmd),
    /// Wait until a line of shell succeeds, up to a limit.
    Wait {
        /// What to wait for, in words.
        what: String,
        /// The line.
        shell: String,
        /// The limit in seconds.
        limit: u64,
    },
    /// Show the output of this read, for the reader to judge.
    Look(Cmd),
    /// The question that the reader has to answer, in words.
    Decide(String),
}

/// One thing to do, and where.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// On which nodes.
    pub who: Who,
    /// What.
    pub what: What,
}

/// An action of a step: its title and what to do. Empty for actions in which hapair only reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// One line for people.
    pub title: String,
    /// In order.
    pub items: Vec<Item>,
    /// Placeholders in them for what the nodes tell at that point.
    pub told: Vec<Told>,
}

/// What a step does on a new pair, in order.
///
/// # Errors
/// When an action can't name its commands without querying a node.
pub fn parts(step: &PlannedStep) -> Result<Vec<(&PlannedAction, Part)>> {
    let mut parts = Vec::new();
    match step.step.on {
        Target::Both => {
            for action in &step.actions {
                parts.push((action, part(action, &At::BOTH)?));
            }
        }
        // One node finishes everything before the other begins.
        Target::InTurn => {
            for at in At::BOTH {
                for action in step.actions.iter().filter(|action| !action.is_pair() || at == At::Second) {
                    let mut part = part(action, &[at])?;
                    if !action.is_pair() {
                        let which = if at == At::First { "the first node" } else { "the second node" };
                        part.title = format!("{which}: {}", part.title);
                    }
                    parts.push((action, part));
                }
            }
        }
    }
    Ok(parts.into_iter().filter(|(_, part)| !part.items.is_empty()).collect())
}

/// What an action does on these nodes.
///
/// # Errors
/// As [`parts`].
pub fn part(action: &PlannedAction, nodes: &[At]) -> Result<Part> {
    let mut part = Part { title: String::new(), items: Vec::new(), told: Vec::new() };
    for (at, instance) in action.each().filter(|(at, _)| action.is_pair() || nodes.contains(at)) {
        if part.title.is_empty() {
            part.title = instance.title();
        }
        let by_hand = instance.by_hand(at)?;
        if let Some(words) = by_hand.decide {
            for at in At::BOTH {
                part.items.extend(
                    instance.reads(at).into_iter().map(|read| Item { who: Who::One(at), what: What::Look(read) }),
                );
            }
            part.items.push(Item { who: Who::One(at), what: What::Decide(words) });
        }
        part.items.extend(by_hand.orders.into_iter().map(|order| ordered(instance, order)));
        part.items.extend(waited(instance, at));
        part.told.extend(by_hand.told);
    }
    part.items = joined(part.items);
    Ok(part)
}

/// A command of an action, with the check that may make it unnecessary.
pub fn ordered(action: &Action, order: Order) -> Item {
    let what = match action {
        Action::Command(command) => What::Unless(script(&command.unless), order.cmd),
        _ => What::Run(order.cmd),
    };
    Item { who: Who::One(order.at), what }
}

/// The wait after an action's commands. Actions that are complete when their commands return need none, nobody cuts the link
/// by hand, and a pair that is built by hand has no cluster yet when it is checked for a standby.
pub fn waited(action: &Action, at: At) -> Option<Item> {
    if matches!(
        action,
        Action::Service(_) | Action::DrbdRole(_) | Action::Mount(_) | Action::FencingCut(_) | Action::NoStandby(_)
    ) {
        return None;
    }
    let settle = action.settle()?;
    let shell = if let Action::Command(command) = action { script(&command.unless) } else { settle.shell };
    // If the action concerns the pair, wait on the first node.
    let at = if action.scope() == Scope::Pair { At::First } else { at };
    Some(Item { who: Who::One(at), what: What::Wait { what: settle.what, shell, limit: settle.limit.as_secs() } })
}

/// A command as a line of shell; for `sh -c SCRIPT`, just the script.
fn script(words: &[String]) -> String {
    match words {
        [shell, option, script] if shell == "sh" && option == "-c" => script.trim().to_owned(),
        _ => quote::line(words),
    }
}

/// Merges identical items for the two nodes into one for both: if the lists of both nodes are the same, or item by item.
fn joined(items: Vec<Item>) -> Vec<Item> {
    let of = |at: At| -> Vec<&What> {
        items.iter().filter(|item| item.who == Who::One(at)).map(|item| &item.what).collect()
    };
    if of(At::First) == of(At::Second) {
        let first = items.iter().filter(|item| item.who == Who::One(At::First));
        return first.map(|item| Item { who: Who::Both, what: item.what.clone() }).collect();
    }
    let mut joined: Vec<Item> = Vec::new();
    for item in items {
        match joined.last_mut() {
            Some(last)
                if (last.who, item.who) == (Who::One(At::First), Who::One(At::Second)) && last.what == item.what =>
            {
                last.who = Who::Both;
            }
            _ => joined.push(item),
        }
    }
    joined
}
