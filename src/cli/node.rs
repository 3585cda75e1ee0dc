//! The subcommands of `hapair node`.

use clap::Subcommand;

use crate::command::node::NodeOperation;

/// What to do with a node.
#[derive(Debug, Subcommand)]
pub enum NodeCommand {
    /// Move all VMs off a node, and keep it in standby
    ///
    /// First checks that every VM can move live, and that the other node has a good copy of all data.
    Drain {
        /// Name of the node
        node: String,
    },
    /// End a node's standby, and wait for the resync
    Resume {
        /// Name of the node
        node: String,
    },
    /// Drain a node, reboot it, and resume it
    Reboot {
        /// Name of the node
        node: String,
    },
}

impl NodeCommand {
    /// The node's name, and what to do with it.
    pub fn request(self) -> (String, NodeOperation) {
        match self {
            Self::Drain { node } => (node, NodeOperation::Drain),
            Self::Resume { node } => (node, NodeOperation::Resume),
            Self::Reboot { node } => (node, NodeOperation::Reboot),
        }
    }
}
