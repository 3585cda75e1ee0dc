//! What an action is judged by: the outputs of its reads, and what the journal knows.

use crate::node::named::{Outputs, Reads};
use crate::node::{At, Output};

/// The output of an action's reads, for each node in the order of [`Act::reads`].
#[derive(Debug, Clone, Copy)]
pub struct ProbeOutputs<'a> {
    /// Outputs of the first and the second node; empty for a node that was not queried. An action of [`Scope::Node`] finds only
    /// its own here.
    pub outputs: [&'a [Output]; 2],
    /// What only the journal knows.
    pub memory: &'a Memory,
}

impl ProbeOutputs<'static> {
    /// No node was queried.
    pub const NOTHING: Self = Self { outputs: [&[], &[]], memory: &Memory::NOTHING };
}

impl<'a> ProbeOutputs<'a> {
    /// Whether the node was queried at all.
    pub fn asked(&self, at: At) -> bool {
        !self.outputs[at].is_empty()
    }

    /// Output number `index` of a node; an empty one with exit code -1 if the node was not queried.
    pub fn get(&self, at: At, index: usize) -> &'a Output {
        self.outputs[at].get(index).unwrap_or(Output::NOT_ASKED)
    }

    /// The outputs of a node by the names of these reads, which are those of the action.
    pub fn named(&self, at: At, reads: &Reads) -> Outputs {
        reads.iter().map(|(name, _)| *name).zip(self.outputs[at].iter().cloned()).collect()
    }

    /// The first node on which read number `index` succeeded, with its output.
    pub fn first_ok(&self, index: usize) -> Option<(At, &'a Output)> {
        At::BOTH.into_iter().map(|at| (at, self.get(at, index))).find(|(_, output)| output.ok())
    }
}

/// What can't be read from the nodes: kept in the journal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Memory {
    /// Boot id that a node had when this run asked it to reboot.
    pub boot_before: [Option<String>; 2],
    /// The same, from an earlier run whose end is not in the journal.
    pub rebooted: [Option<String>; 2],
    /// Device UUID of the DRBD metadata, as reported by the nodes in this run or an earlier one.
    pub drbd: [Option<String>; 2],
    /// UUID of the file system that was created, as reported by the nodes.
    pub ocfs2: Option<String>,
}

impl Memory {
    const NOTHING: Self = Self { boot_before: [None, None], rebooted: [None, None], drbd: [None, None], ocfs2: None };
}
