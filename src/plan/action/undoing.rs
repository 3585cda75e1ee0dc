//! The context that an action gets when it generates its undo commands.

use std::collections::BTreeSet;

/// What is known about the pair.
#[derive(Debug, Clone, Default)]
pub struct UndoFacts {
    /// Root's public key on each node, where it has one.
    pub public_keys: [Option<String>; 2],
    /// The cluster runs on the second node but not on the first: objects are removed from its CIB there.
    pub cluster_on_second: bool,
    /// Each action that a run with this state folder has started.
    pub begun: BTreeSet<StartedAction>,
}

/// An action that a run has started.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StartedAction {
    /// The id of the action's step.
    pub step: String,
    /// The action's title.
    pub title: String,
    /// Name of the node; `None` for an action on both.
    pub node: Option<String>,
}

/// The undo context of a single action on one node.
#[derive(Debug, Clone, Copy)]
pub struct UndoContext<'a> {
    /// A run with this state folder started the action, so what the action sets up did not exist before.
    pub begun: bool,
    /// The cluster itself is not undone, so the objects created in it have to be removed one by one.
    pub cluster_stays: bool,
    /// What is known about the pair as a whole.
    pub known: &'a UndoFacts,
}
