//! The subcommands of `hapair backup`.

use clap::{Args, Subcommand};

use super::command::choice::Choice;
use super::command::prune;
use super::command::{self, all, files, restore, verify};
use super::protocol::RepositoryChoice;
use crate::command::ignore::may_ignore;
use crate::command::invocation::OperationArgs;
use crate::command::load::Target;
use crate::exit::{self, WrongUsage};
use crate::run::config::Source;
use crate::run::setup::GlobalOptions;
use crate::ui::report::Format;

/// What to do.
#[derive(Debug, Subcommand)]
pub enum BackupCommand {
    /// Back up VMs now, while they run
    ///
    /// The backup runs on a node and continues after Ctrl-C. Run the same command again to follow its progress.
    Run {
        /// Names of the VMs [default: all]
        #[arg(value_name = "VM")]
        vms: Vec<String>,
    },
    /// List the backups in the repository, including those of other pairs
    List {
        /// List only the backups of this VM
        vm: Option<String>,
        #[command(flatten)]
        from: RepositoryArg,
    },
    /// Create a VM from a backup, or overwrite the disks of a stopped VM
    Restore {
        /// Name of the VM in the backup
        #[arg(required_unless_present = "all")]
        vm: Option<String>,
        /// Restore, in order, every VM of the backed-up pair that is missing on this pair
        #[arg(long, conflicts_with_all = ["vm", "name", "confirm"])]
        all: bool,
        /// Id of the backup, as `hapair backup list` shows it; with --all, any backup of the pair to restore [default:
        /// the latest]
        #[arg(long)]
        id: Option<String>,
        /// Use the latest backup taken on or before this day or time, such as '2027-01-31 14:30'
        #[arg(long, value_name = "DATE", value_parser = crate::time::parse_limit, conflicts_with_all = ["id", "all"])]
        date: Option<jiff::Timestamp>,
        #[command(flatten)]
        from: RepositoryArg,
        /// Name of the restored VM; if the original still exists, the copy gets no network interface [default: the name
        /// in the backup]
        #[arg(long = "as", value_name = "NAME")]
        name: Option<String>,
        /// The bridge for the network interfaces of a new VM, or `none` [default: as in the backup]
        #[arg(long)]
        bridge: Option<String>,
        /// Overwrite without a prompt: the name of the VM
        #[arg(long, value_name = "VM")]
        confirm: Option<String>,
    },
    /// Boot a backup on the idle node, without a network, and report whether it comes up
    Verify {
        #[command(flatten)]
        backup: BackupArg,
        /// Seconds to wait for the guest to boot
        #[arg(long, value_name = "SECONDS", default_value_t = 300, value_parser = clap::value_parser!(u64).range(10..=7200))]
        timeout: u64,
    },
    /// List or download the files in a backup
    Files {
        #[command(flatten)]
        backup: BackupArg,
        #[command(flatten)]
        request: files::Request,
    },
    /// On another machine: remove old backups from a repository that the nodes only append to
    ///
    /// Needs restic, but no answers file and no nodes. The retention rules apply to each VM separately, and a backup is
    /// kept if any rule matches it.
    Prune(prune::Request),
}

/// Selects the primary repository or its copy.
#[derive(Debug, Clone, Copy, Args)]
pub struct RepositoryArg {
    /// Read from `backup.copy`
    #[arg(long)]
    copy: bool,
}

impl From<RepositoryArg> for RepositoryChoice {
    fn from(arg: RepositoryArg) -> Self {
        if arg.copy { Self::Copy } else { Self::First }
    }
}

/// Selects a backup.
#[derive(Debug, Args)]
pub struct BackupArg {
    /// Name of the VM in the backup
    vm: String,
    /// Id of the backup, as `hapair backup list` shows it [default: the latest]
    #[arg(long)]
    id: Option<String>,
    /// Use the latest backup taken on or before this day or time, such as '2027-01-31 14:30'
    #[arg(long, value_name = "DATE", value_parser = crate::time::parse_limit, conflicts_with_all = ["id"])]
    date: Option<jiff::Timestamp>,
    #[command(flatten)]
    from: RepositoryArg,
}

impl From<BackupArg> for Choice {
    fn from(BackupArg { vm, id, date, from }: BackupArg) -> Self {
        Self { vm, id, before: date, which: from.into() }
    }
}

pub(crate) fn run(
    args: &OperationArgs,
    global_options: &GlobalOptions,
    ignore: &[String],
    order: BackupCommand,
) -> anyhow::Result<u8> {
    may_ignore(ignore)?;
    let target = match &order {
        // Pruning does not contact a pair, so the source is a placeholder.
        BackupCommand::Prune(_) => Target { source: Source::ThisNode, options: global_options.clone() },
        _ => args.target(global_options, "backup")?,
    };
    let whole = || target.load(ignore);
    let live = || target.load_live_ignoring(ignore, &[]);
    match order {
        BackupCommand::Run { vms } => {
            let setup = live()?;
            args.operate(&target, None, |how| command::run(&setup, &vms, how))
        }
        BackupCommand::List { vm, from } => command::list(&live()?, vm.as_deref(), from.into(), args.format),
        BackupCommand::Verify { backup, timeout } => {
            let setup = live()?;
            args.operate(&target, None, |how| verify::run(&setup, &backup.into(), timeout, how))
        }
        BackupCommand::Files { backup, request } => {
            if args.dry_run || args.format != Format::Text {
                return Err(WrongUsage("backup files has neither --dry-run nor --format".to_owned()).into());
            }
            files::run(&live()?, &backup.into(), &request).map(|()| exit::DONE)
        }
        BackupCommand::Restore { vm: Some(vm), id, date, from, name, bridge, confirm, .. } => {
            let (setup, name) = (whole()?, name.unwrap_or_else(|| vm.clone()));
            let request =
                restore::Request { name, choice: Choice { vm, id, before: date, which: from.into() }, bridge };
            args.operate(&target, confirm, |how| restore::run(&setup, &request, how))
        }
        BackupCommand::Restore { vm: None, id, from, bridge, .. } => {
            args.operate(&target, None, |how| all::run(&whole, &all::Request { id, which: from.into(), bridge }, how))
        }
        BackupCommand::Prune(request) => prune::run(&request, args.dry_run, args.format).map(|()| exit::DONE),
    }
}
