//! The subcommands of `hapair pool`.

use clap::Subcommand;

/// What to do with the pool.
#[derive(Debug, Subcommand)]
pub enum PoolCommand {
    /// Add a disk or partition to the pool of each node, while the VMs run
    Grow {
        /// Path of the device on both nodes; or two paths, for the first and the second node
        #[arg(value_name = "DEVICE", required = true, num_args = 1..=2)]
        devices: Vec<String>,
        /// Allow all data on a node's device to be destroyed; confirm with the device's serial number or by-id name
        #[arg(long, value_name = "NODE=SERIAL")]
        erase: Vec<String>,
    },
}
