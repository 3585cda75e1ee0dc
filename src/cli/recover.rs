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
    Repair(Repair),
}

/// Recoveries that can lose data.
#[derive(Debug, Subcommand)]
pub enum Repair {
    /// Run the VMs on one node while the other is gone
    ///
    /// For a node that has booted and waits for a peer that won't come back soon. Also for a peer that is off but could
    /// not be fenced, for example because its BMC has no power. First make sure that the peer is powered off. The command
    /// refuses to run if the peer responds, and never uses a copy that is known to be out of date.
    Alone {
        /// The node that has survived
        node: String,
        /// Confirm without a prompt: the name of the node that is gone
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
    },
    /// End a split brain by discarding one node's writes
    ///
    /// First shows how much each node has written, and asks for confirmation. With a mirror for each VM, the discarded copy stays as a
    /// snapshot.
    SplitBrain {
        /// Only the mirror of this VM [default: every mirror with a split brain]
        vm: Option<String>,
        /// The node whose data is kept
        #[arg(long, value_name = "NODE")]
        keep: String,
        /// Confirm without a prompt: the name of the cluster
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
}

impl Repair {
    /// What to do, and the confirmation.
    pub fn request(self) -> (Request, Option<String>) {
        match self {
            Self::Alone { node, confirm } => (Request::Alone { survivor: node }, confirm),
            Self::SplitBrain { vm, keep, confirm } => (Request::SplitBrain { vm, keep }, confirm),
        }
    }
}
