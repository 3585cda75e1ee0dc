//! A plan in the form of a manual: the commands that install a new pair, step by step, with what the reader has to wait
//! for and to decide. `plan --format sh` and docs/walk-through.md are generated from this.
//!
//! The commands, the check before them and the wait after them all come from the action itself, so nothing is
//! duplicated here. Values that are known only at run time ([`NodeValue`]) are read from the node at that point.

pub mod shell;

use anyhow::Result;

use crate::node::{At, Cmd, quote};
use crate::plan::action::Action;
use crate::plan::action::{NodeValue, Scope, WriteCommand};
use crate::plan::step::Target;
use crate::plan::{PlannedAction, PlannedStep};

/// The nodes that an item applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nodes {
    Both,
    One(At),
}

/// The instruction of an item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Instruction {
    /// Run a command.
    Run(Cmd),
    /// Run a command unless a line of shell succeeds.
    Unless(String, Cmd),
    /// Wait until a line of shell succeeds, up to a limit.
    Wait {
        /// What to wait for, in words.
        what: String,
        /// The shell condition.
        shell: String,
        /// The limit in seconds.
        limit: u64,
    },
    /// Show the output of this query, for the reader to evaluate.
    Query(Cmd),
    /// The question that the reader has to answer, in words.
    Decide(String),
}

/// An instruction and the nodes that it applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    pub who: Nodes,
    pub what: Instruction,
}

/// An action of a step: its title and its instructions. Has no items if hapair only reads during the action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// A one-line description.
    pub title: String,
    pub items: Vec<Item>,
    /// The placeholders in `items` for values that are read from the nodes at run time.
    pub told: Vec<NodeValue>,
}

/// Returns what a step does on a new pair, in order. Fails if an action can't list its commands without querying a
/// node.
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

/// Returns what an action does on the given nodes. Fails like [`parts`].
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
                    instance
                        .reads(at)
                        .into_iter()
                        .map(|read| Item { who: Nodes::One(at), what: Instruction::Query(read) }),
                );
            }
            part.items.push(Item { who: Nodes::One(at), what: Instruction::Decide(words) });
        }
        part.items.extend(by_hand.orders.into_iter().map(|order| write_item(instance, order)));
        part.items.extend(wait_item(instance, at));
        part.told.extend(by_hand.told);
    }
    part.items = merge_nodes(part.items);
    Ok(part)
}

/// Turns an action's write command into an item, with the check that may make the command unnecessary.
pub fn write_item(action: &Action, order: WriteCommand) -> Item {
    let what = match action {
        Action::Command(command) => Instruction::Unless(script(&command.unless), order.cmd),
        _ => Instruction::Run(order.cmd),
    };
    Item { who: Nodes::One(order.at), what }
}

/// Returns the wait that follows an action's commands. There is none for actions that are complete when their commands
/// return, for the link cut (nobody cuts the link by hand), and for the standby check (a pair built by hand has no
/// cluster yet at that point).
pub fn wait_item(action: &Action, at: At) -> Option<Item> {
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
    Some(Item {
        who: Nodes::One(at),
        what: Instruction::Wait { what: settle.what, shell, limit: settle.limit.as_secs() },
    })
}

/// A command as a line of shell; for `sh -c SCRIPT`, just the script.
fn script(words: &[String]) -> String {
    match words {
        [shell, option, script] if shell == "sh" && option == "-c" => script.trim().to_owned(),
        _ => quote::line(words),
    }
}

/// Merges identical items of the two nodes into items for both: the whole lists if they are equal, and otherwise
/// adjacent items.
fn merge_nodes(items: Vec<Item>) -> Vec<Item> {
    let of = |at: At| -> Vec<&Instruction> {
        items.iter().filter(|item| item.who == Nodes::One(at)).map(|item| &item.what).collect()
    };
    if of(At::First) == of(At::Second) {
        let first = items.iter().filter(|item| item.who == Nodes::One(At::First));
        return first.map(|item| Item { who: Nodes::Both, what: item.what.clone() }).collect();
    }
    let mut joined: Vec<Item> = Vec::new();
    for item in items {
        match joined.last_mut() {
            Some(last)
                if (last.who, item.who) == (Nodes::One(At::First), Nodes::One(At::Second))
                    && last.what == item.what =>
            {
                last.who = Nodes::Both;
            }
            _ => joined.push(item),
        }
    }
    joined
}
