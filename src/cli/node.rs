//! The subcommands of `hapair node`.

use clap::Subcommand;

use crate::command::replace::{NewBmc, NewDisk, NewSystem};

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
    /// The new machine must run the same release with the old node's addresses, or be booted from hapair's image. The
    /// VMs keep running on the other node, whose data is copied to the new machine. At the end the new machine is fenced once, and a VM is migrated
    /// to it and back.
    Replace {
        /// Name of the node
        node: String,
        /// Fingerprint of the new machine's SSH host key [default: ask]
        #[arg(long, value_name = "SHA256:...")]
        host_key: Option<String>,
        #[command(flatten)]
        disk: NewDisk,
        #[command(flatten)]
        bmc: NewBmc,
        #[command(flatten)]
        system: NewSystem,
    },
    /// Fill a node's new disk with the other node's data
    ///
    /// Swap the disk first. With `drbd-per-vm` the node may stay on; with OCFS2, power the node off for the swap, and
    /// boot it again. The VMs keep running.
    ReplaceDisk {
        /// Name of the node
        node: String,
        #[command(flatten)]
        disk: NewDisk,
    },
}
