//! The subcommands of `hapair witness`.

use clap::Subcommand;

use crate::command::witness::NewWitness;

/// What to do with the witness.
#[derive(Debug, Subcommand)]
pub enum WitnessCommand {
    /// Give a third Debian machine a vote, while the VMs run
    ///
    /// If `fencing` in the answers names `watchdog`, this sets that up too: each node is drained, reset by its watchdog, and fenced.
    Add(NewWitness),
    /// Take its vote away, while the VMs run
    ///
    /// If the pair was fenced by watchdogs, change `fencing` in the answers first: each node is then drained and fenced by the new method.
    Remove,
}
