//! The subcommands of `hapair config`.

use std::path::PathBuf;

use clap::Subcommand;

/// What to do.
#[derive(Debug, Subcommand)]
pub enum ConfigCommand {
    /// Print the answers stored on the pair
    Show {
        /// An earlier revision, as `hapair config history` numbers them [default: the last one]
        #[arg(long, value_name = "NUMBER")]
        revision: Option<u64>,
        /// Also show inline secrets and comments
        #[arg(long)]
        secrets: bool,
    },
    /// Change the answers in $EDITOR, and install them
    ///
    /// On a terminal, hapair shows your changes and asks before it installs them.
    Edit {
        /// Skip this preflight check; can be repeated
        #[arg(long, value_name = "NAME")]
        ignore: Vec<String>,
        /// Allow the VMs to be shut down for an address change; confirm with the cluster's name
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// Set or remove keys of the answers, and install the result
    ///
    /// An empty value removes a key, a section or an item of a list. Items are numbered from 0, and the next free number adds an item.
    Set {
        /// A key with its value, such as backup.at=03:30 or networks[0].vlan=20
        #[arg(value_name = "KEY=VALUE", required_unless_present = "stdin")]
        settings: Vec<String>,
        /// Also read a KEY=VALUE from each line of standard input; use this for passwords
        #[arg(long)]
        stdin: bool,
        /// Skip this preflight check; can be repeated
        #[arg(long, value_name = "NAME")]
        ignore: Vec<String>,
        /// Allow the VMs to be shut down for an address change; confirm with the cluster's name
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// List who has changed what, and when
    History,
    /// Remove replaced passwords and keys from the earlier revisions
    ///
    /// The comments of those revisions are removed too. Make sure that you no longer need any old secret, such as the
    /// password of an old repository.
    ForgetSecrets,
    /// Replace the keys of Corosync, DRBD, the encrypted link and the nodes' SSH, while the guests run
    ///
    /// The nodes' host keys stay.
    RotateKeys,
    /// Write the answers to a file, or bring a file up to date
    ///
    /// Secrets and small files that the answers refer to are written next to the file, readable only by you. An
    /// existing file keeps its logins and any changes that you have not installed yet.
    Export {
        /// The file to write
        file: PathBuf,
    },
}
