//! The subcommands of `hapair backup`.

use clap::{Args, Subcommand};

use crate::command::backup::Choice;

/// What to do.
#[derive(Debug, Subcommand)]
pub enum BackupCommand {
    /// Back up VMs now, while they run
    ///
    /// The work is done on a node, and goes on after Ctrl-C; the same command watches it again.
    Run {
        /// Names of the VMs [default: all]
        #[arg(value_name = "VM")]
        vms: Vec<String>,
    },
    /// List the backups in the repository, also those of other pairs
    List {
        /// Only those of this VM
        vm: Option<String>,
    },
    /// Make a VM from a backup, or overwrite the disks of one that is stopped
    Restore {
        /// The backup
        #[command(flatten)]
        which: Which,
        /// Its name on this pair; beside the original it gets no network card [default: its name in the backup]
        #[arg(long = "as", value_name = "NAME")]
        name: Option<String>,
        /// The bridge for the network cards of a new VM, or `none` [default: as in the backup]
        #[arg(long)]
        bridge: Option<String>,
        /// Overwrite without a prompt: the name of the VM
        #[arg(long, value_name = "VM")]
        confirm: Option<String>,
    },
    /// Boot a backup on the idle node, without a network, and report whether it comes up
    Verify {
        /// The backup
        #[command(flatten)]
        which: Which,
        /// Seconds that the guest gets to come up
        #[arg(long, value_name = "SECONDS", default_value_t = 300, value_parser = clap::value_parser!(u64).range(10..=7200))]
        timeout: u64,
    },
}

/// Which backup is meant.
#[derive(Debug, Args)]
pub struct Which {
    /// Name of the VM in the backup
    vm: String,
    /// Id of the backup, as `hapair backup list` shows it [default: the latest]
    #[arg(long)]
    id: Option<String>,
}

impl From<Which> for Choice {
    fn from(Which { vm, id }: Which) -> Self {
        Self { vm, id }
    }
}
