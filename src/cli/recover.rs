//! The command line of `hapair recover`.

use clap::Subcommand;

use crate::command::recover::Request;

/// What to recover from.
#[derive(Debug, Subcommand)]
pub enum RecoverCommand {
    /// Clear the failures of a VM or another resource, so that the cluster tries it again
    Retry {
        /// Name of the resource, as `status` shows it
        resource: String,
    },
    /// Dismiss the report that a VM had to be forced off
    Dismiss {
        /// Name of the VM
        vm: String,
    },
    /// Repair the blocks in which the two copies of a mirror differ
    ///
    /// Writes one node's version of the differing blocks to both copies, even if a resync has overwritten that version
    /// since the comparison. Blocks that the guest has written since then are kept. With a mirror for each VM, the VM
    /// may be running.
    Copies {
        /// Name of the VM; omit it with OCFS2, where all VMs share one mirror
        vm: Option<String>,
        /// The node whose version is correct
        #[arg(long, value_name = "NODE")]
        keep: String,
        /// Confirm without a prompt: the name of the VM, or with OCFS2 the name of the cluster
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
    },
    /// Recoveries that need a decision
    #[command(flatten)]
    Repair(Request),
}
