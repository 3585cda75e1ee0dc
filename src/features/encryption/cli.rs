//! The subcommands of `hapair encryption`.

use std::path::PathBuf;

use clap::Subcommand;

use super::command::{self, Settings};
use super::recovery_key::{self, KeySource};
use crate::command::invocation::OperationArgs;
use crate::run::setup::GlobalOptions;

/// What to do with the encrypted disks.
#[derive(Debug, Subcommand)]
pub enum EncryptionCommand {
    /// Encrypt the pools of an existing pair, while the VMs run
    ///
    /// One node after the other encrypts its data in place. Snapshots and the disks of removed VMs are kept.
    Enable {
        #[command(flatten)]
        settings: Settings,
        /// Write the recovery key to this new file [default: recovery-key.txt in the state folder; on a node, show the key]
        #[arg(long, value_name = "FILE")]
        key_out: Option<PathBuf>,
        /// Confirm without a prompt: the name of the cluster
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// Get the recovery key, which is handed out only once
    RecoveryKey {
        /// Write the key to this new file [default: show the key on the terminal]
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// Replace the key on all devices by a new one, and hand that one out
        #[arg(long)]
        new: bool,
    },
    /// Check that your recovery key fits all encrypted devices of both nodes
    TestKey(KeySource),
    /// Unlock a node with the recovery key, and let it unlock by itself again if possible
    Unlock {
        /// Name of the node
        node: String,
        #[command(flatten)]
        key: KeySource,
    },
}

pub(crate) fn run(
    args: &OperationArgs,
    global_options: &GlobalOptions,
    order: &EncryptionCommand,
) -> anyhow::Result<u8> {
    let target = args.target(global_options, "encryption")?;
    match order {
        EncryptionCommand::Enable { settings, key_out, confirm } => args.operate(&target, confirm.clone(), |how| {
            command::enable(&target.load(&[])?, settings, key_out.as_deref(), how)
        }),
        EncryptionCommand::RecoveryKey { out, new } => {
            args.operate(&target, None, |how| recovery_key::run(&target.load_live()?, out.as_deref(), *new, how))
        }
        EncryptionCommand::TestKey(key) => recovery_key::test(&target.load_live()?, key),
        EncryptionCommand::Unlock { node, key } => recovery_key::unlock(&target.load_live()?, node, key, args.dry_run),
    }
}
