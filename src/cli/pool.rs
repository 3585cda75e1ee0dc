//! The subcommands of `hapair pool`.

use clap::Subcommand;

/// What to do with the pool.
#[derive(Debug, Subcommand)]
pub enum PoolCommand {
    /// Add a disk or partition to the pool of each node, while the VMs run
    Grow {
        /// Its path on both nodes; or two paths, for the first node and the second
        #[arg(value_name = "DEVICE", required = true, num_args = 1..=2)]
        devices: Vec<String>,
        /// Your consent to destroy what the device of that node holds: its serial number or by-id name
        #[arg(long, value_name = "NODE=SERIAL")]
        erase: Vec<String>,
    },
}
