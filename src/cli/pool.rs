//! The subcommands of `hapair pool`.

use clap::Subcommand;

use crate::answers::MAIN_POOL;
use crate::answers::load::value;
use crate::command::invocation::OperationArgs;
use crate::command::pool::{self, Devices};
use crate::run::setup::GlobalOptions;

/// What to do with the pools.
#[derive(Debug, Subcommand)]
pub enum PoolCommand {
    /// List the pools with their devices, their usage and the VMs that use them
    List,
    /// Create a further pool on a disk or partition of each node, while the VMs run
    Add {
        /// Name of the pool, such as fast or archive
        #[arg(value_parser = value::pool)]
        name: String,
        #[command(flatten)]
        devices: Devices,
    },
    /// Add a disk or partition to a pool on each node, while the VMs run
    Grow {
        #[command(flatten)]
        devices: Devices,
        /// The pool to enlarge
        #[arg(long, value_name = "POOL", default_value = MAIN_POOL)]
        pool: String,
    },
    /// Remove an empty pool, and release its devices
    Remove {
        /// Name of the pool
        name: String,
    },
}

/// Runs a subcommand, and returns the exit code.
pub fn run(args: &OperationArgs, global_options: &GlobalOptions, order: &PoolCommand) -> anyhow::Result<u8> {
    let target = args.target(global_options, "pool")?;
    match order {
        PoolCommand::List => pool::list::run(&target.load_live()?, args.format),
        PoolCommand::Add { name, devices } => {
            args.operate(&target, None, |how| pool::add(&target.load(&[])?, name, devices, how))
        }
        PoolCommand::Grow { devices, pool } => {
            args.operate(&target, None, |how| pool::grow(&target.load_live()?, pool, devices, how))
        }
        PoolCommand::Remove { name } => args.operate(&target, None, |how| pool::remove(&target.load(&[])?, name, how)),
    }
}
