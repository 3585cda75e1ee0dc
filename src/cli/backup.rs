//! The subcommands of `hapair backup`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::command::backup::choice::Choice;
use crate::command::backup::prune;
use crate::pair::backup::Which;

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
        /// The repository
        #[command(flatten)]
        from: RepositoryArg,
    },
    /// Make a VM from a backup, or overwrite the disks of one that is stopped
    Restore {
        /// Name of the VM in the backup
        #[arg(required_unless_present = "all")]
        vm: Option<String>,
        /// Every VM of the saved pair that this one lacks, in their order
        #[arg(long, conflicts_with_all = ["vm", "name", "confirm"])]
        all: bool,
        /// Id of the backup, as `hapair backup list` shows it; with --all, any of that pair [default: the latest]
        #[arg(long)]
        id: Option<String>,
        /// The latest backup that was taken on that day or earlier; or until a time, such as '2027-01-31 14:30'
        #[arg(long, value_name = "DATE", value_parser = crate::time::parse_limit, conflicts_with_all = ["id", "all"])]
        date: Option<jiff::Timestamp>,
        /// The repository
        #[command(flatten)]
        from: RepositoryArg,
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
        backup: BackupArg,
        /// Seconds that the guest gets to come up
        #[arg(long, value_name = "SECONDS", default_value_t = 300, value_parser = clap::value_parser!(u64).range(10..=7200))]
        timeout: u64,
    },
    /// List the files in a backup, or fetch some
    Files {
        /// The backup
        #[command(flatten)]
        backup: BackupArg,
        /// A file or a folder, as the guest sees it
        #[arg(default_value = "/")]
        path: String,
        /// Fetch it into this folder
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
        /// Only this file system, such as /dev/sdb1, for one that the guest's fstab does not mount
        #[arg(long, value_name = "DEVICE")]
        filesystem: Option<String>,
    },
    /// On another machine: remove old backups from a repository that the nodes only append to
    ///
    /// Needs restic, and neither answers nor nodes. The rules count for each VM, and one is enough to keep a backup.
    Prune(prune::Request),
}

/// Which repository is meant.
#[derive(Debug, Clone, Copy, Args)]
pub struct RepositoryArg {
    /// Read from `backup.copy`
    #[arg(long)]
    copy: bool,
}

impl From<RepositoryArg> for Which {
    fn from(arg: RepositoryArg) -> Self {
        if arg.copy { Self::Copy } else { Self::First }
    }
}

/// Which backup is meant.
#[derive(Debug, Args)]
pub struct BackupArg {
    /// Name of the VM in the backup
    vm: String,
    /// Id of the backup, as `hapair backup list` shows it [default: the latest]
    #[arg(long)]
    id: Option<String>,
    /// The latest backup that was taken on that day or earlier; or until a time, such as '2027-01-31 14:30'
    #[arg(long, value_name = "DATE", value_parser = crate::time::parse_limit, conflicts_with_all = ["id"])]
    date: Option<jiff::Timestamp>,
    /// The repository
    #[command(flatten)]
    from: RepositoryArg,
}

impl From<BackupArg> for Choice {
    fn from(BackupArg { vm, id, date, from }: BackupArg) -> Self {
        Self { vm, id, before: date, which: from.into() }
    }
}
