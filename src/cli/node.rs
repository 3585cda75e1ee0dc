//! The subcommands of `hapair node`.

use clap::{Args, Subcommand};

use crate::command::node::NodeOperation;
use crate::command::replace::{NewBmc, Part, Replacement};

/// What to do with a node.
#[derive(Debug, Subcommand)]
pub enum NodeCommand {
    /// Move all VMs off a node, and keep it in standby
    ///
    /// First checks that every VM can be live-migrated, and that the other node has a good copy of all data.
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
    /// Replace a lost node with a new machine
    ///
    /// The new machine must run the same release and have the old node's addresses. The VMs keep running on the other
    /// node, whose data is copied to the new machine. At the end the new machine is fenced once, and a VM is migrated
    /// to it and back.
    Replace {
        /// Name of the node
        node: String,
        /// Fingerprint of the new machine's SSH host key [default: ask]
        #[arg(long, value_name = "SHA256:...")]
        host_key: Option<String>,
        /// The new machine's disk
        #[command(flatten)]
        disk: NewDisk,
        /// The new machine's BMC
        #[command(flatten)]
        bmc: NewBmc,
    },
    /// Fill a node's new disk with the other node's data
    ///
    /// Swap the disk first. With `drbd-per-vm` the node may stay on; with OCFS2, power the node off for the swap, and
    /// boot it again. The VMs keep running.
    ReplaceDisk {
        /// Name of the node
        node: String,
        /// The disk
        #[command(flatten)]
        disk: NewDisk,
    },
}

/// How a new disk differs from the one in the answers.
#[derive(Debug, Args)]
pub struct NewDisk {
    /// The partition for the mirror [default: the one in the answers; ask if there is no such device]
    #[arg(long, value_name = "PATH")]
    device: Option<String>,
    /// Allow all data on the disk to be destroyed; confirm with the disk's serial number or by-id name
    #[arg(long, value_name = "SERIAL")]
    erase: Option<String>,
}

/// The parsed request of `hapair node`.
#[derive(Debug)]
pub enum NodeRequest {
    /// Planned maintenance.
    Planned(NodeOperation),
    /// Replacement of a machine or a disk.
    Replace(Replacement),
}

impl NodeCommand {
    /// The node's name, and what to do with it.
    pub fn request(self) -> (String, NodeRequest) {
        let replace = |part, host_key, NewDisk { device, erase }, bmc| {
            NodeRequest::Replace(Replacement { part, host_key, device, erase, bmc })
        };
        match self {
            Self::Drain { node } => (node, NodeRequest::Planned(NodeOperation::Drain)),
            Self::Resume { node } => (node, NodeRequest::Planned(NodeOperation::Resume)),
            Self::Reboot { node } => (node, NodeRequest::Planned(NodeOperation::Reboot)),
            Self::Replace { node, host_key, disk, bmc } => (node, replace(Part::Machine, host_key, disk, bmc)),
            Self::ReplaceDisk { node, disk } => (node, replace(Part::Disk, None, disk, NewBmc::default())),
        }
    }
}
