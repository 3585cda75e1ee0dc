//! The inputs for evaluating an action: the outputs of its reads, and what the journal has recorded.

use crate::node::named::{Outputs, Reads};
use crate::node::{At, Output};

/// The output of an action's reads, for each node in the order of [`Act::reads`].
#[derive(Debug, Clone, Copy)]
pub struct ProbeOutputs<'a> {
    /// Outputs of the first and the second node; empty for a node that was not queried. An action of [`Scope::Node`]
    /// gets only the outputs of its own node.
    pub outputs: [&'a [Output]; 2],
    /// What only the journal knows.
    pub memory: &'a JournalFacts,
}

impl ProbeOutputs<'static> {
    /// No node was queried.
    pub const NOTHING: Self = Self { outputs: [&[], &[]], memory: &JournalFacts::NOTHING };
}

impl<'a> ProbeOutputs<'a> {
    /// Whether the node was queried at all.
    pub fn was_queried(&self, at: At) -> bool {
        !self.outputs[at].is_empty()
    }

    /// The outputs of a node, to be named in the order of the reads: `let [stat, content] = seen.of(at)`.
    pub fn of<const N: usize>(&self, at: At) -> [&'a Output; N] {
        Output::leading(self.outputs[at])
    }

    /// Like [`Self::of`], with the outputs of both nodes for each read.
    pub fn of_both<const N: usize>(&self) -> [[&'a Output; 2]; N] {
        let nodes = At::BOTH.map(|at| self.of::<N>(at));
        std::array::from_fn(|read| nodes.map(|outputs| outputs[read]))
    }

    /// The output of a node, for an action that has one read.
    pub fn only(&self, at: At) -> &'a Output {
        let [output] = self.of(at);
        output
    }

    /// The outputs of a node, keyed by the names in `reads`, which must be the action's own reads.
    pub fn named(&self, at: At, reads: &Reads) -> Outputs {
        reads.iter().map(|(name, _)| *name).zip(self.outputs[at].iter().cloned()).collect()
    }
}

/// The first node on which a read succeeded, with its output.
pub(super) fn first_ok(outputs: [&Output; 2]) -> Option<(At, &Output)> {
    At::BOTH.into_iter().zip(outputs).find(|(_, output)| output.ok())
}

/// Facts that can't be read from the nodes and are stored in the journal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JournalFacts {
    /// Boot id that a node had when this run asked it to reboot.
    pub boot_before: [Option<String>; 2],
    /// Like `boot_before`, from an earlier run whose end is not in the journal.
    pub rebooted: [Option<String>; 2],
    /// Device UUID of the DRBD metadata, as reported by the nodes in this run or an earlier one.
    pub drbd: [Option<String>; 2],
    /// UUID of the file system that was created, as reported by the nodes.
    pub ocfs2: Option<String>,
}

impl JournalFacts {
    const NOTHING: Self = Self { boot_before: [None, None], rebooted: [None, None], drbd: [None, None], ocfs2: None };
}
