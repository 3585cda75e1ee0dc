//! The subcommands of `hapair config`.

use std::path::PathBuf;

use clap::Subcommand;

/// What to do.
#[derive(Debug, Subcommand)]
pub enum ConfigCommand {
    /// Print the answers that the pair keeps
    Show {
        /// An earlier revision, as `hapair config history` numbers them [default: the last one]
        #[arg(long, value_name = "NUMBER")]
        revision: Option<u64>,
        /// Show the secrets that are written in them too, and the comments
        #[arg(long)]
        secrets: bool,
    },
    /// Change the answers in $EDITOR, and install them
    ///
    /// On a terminal it shows what you have changed, and asks before it installs.
    Edit {
        /// Skip this preflight check; can be repeated
        #[arg(long, value_name = "NAME")]
        ignore: Vec<String>,
        /// Confirm with the cluster's name that the VMs may be shut down for new addresses
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// List who has changed what, and when
    History,
    /// Remove replaced passwords and keys from the earlier revisions
    ///
    /// Their comments go too. Make sure that you no longer need any, such as the password of an old repository.
    ForgetSecrets,
    /// Replace the keys of Corosync, DRBD and the nodes' SSH, while the guests run
    ///
    /// The nodes' host keys stay.
    RotateKeys,
    /// Write the answers to a file, or bring a file up to date
    ///
    /// The secrets and small files that they name are written beside it, readable by you only. A file that exists keeps its logins, and
    /// the changes that you have not installed yet.
    Export {
        /// The file to write
        file: PathBuf,
    },
}
