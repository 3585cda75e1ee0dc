//! `hapair-backup`: the part of the backups that runs on a node, as root. It is called by a timer, by `hapair backup`,
//! and by the node's peer.
//!
//! An error message consists of the cause and, after the last `; `, what to do.

pub(crate) mod base;
pub(crate) mod boot;
mod busy;
mod check;
mod connect;
mod copy;
mod diagnose;
mod fetch;
mod files;
mod guest;
pub(crate) mod guestfish;
pub(crate) mod host;
pub(crate) mod job;
pub(crate) mod note;
pub(crate) mod pieces;
pub mod prune;
mod reader;
pub mod restic;
pub(crate) mod restore;
pub mod retention;
mod save;
mod schedule;
mod snapshot;
pub(crate) mod thin;
mod view;
mod vm;

use std::io::Write as _;

use anyhow::{Result, ensure};
use clap::{CommandFactory as _, FromArgMatches as _, Parser, ValueEnum};

use self::host::Host;
use self::job::Job;
use self::restic::Restic;
use self::vm::Vm;
use super::protocol::RepositoryChoice;
use crate::answers::load::value::vm_name;
use crate::exit;
use crate::features::import::node as import;

/// The hapair subcommand that runs this module.
pub const COMMAND: &str = "backup-node";

/// What a job does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Kind {
    Backup,
    Restore,
    Verify,
    Import,
}

/// Backup tasks on this node
#[derive(Debug, Parser)]
#[command(name = "hapair-backup", bin_name = "hapair-backup", rename_all = "snake_case")]
enum NodeCommand {
    /// Run restic with the pair's repository and password
    #[command(disable_help_flag = true)]
    Restic {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Run restic with the repository and password of backup.copy
    #[command(disable_help_flag = true)]
    ResticCopy {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Do what the schedule asks for; a timer runs this every hour
    Due,
    /// Remove the backups that have expired
    Prune,
    /// Bring backup.copy up to date
    Copy,
    /// Check the repositories, and read a tenth of their data
    Check {
        /// Read all of the data
        #[arg(long)]
        all: bool,
    },
    /// Treat other installs' backups as this install's own, so that they expire
    Adopt {
        /// A backup's id, an install's id, or `unknown`
        which: Vec<String>,
    },
    /// Make this node's next backup of a VM read all its data
    Reset {
        #[arg(value_parser = vm_name)]
        vm: String,
    },
    /// Show the last job for a VM
    State {
        #[arg(value_parser = vm_name)]
        vm: String,
        /// If the job is running, wait a few seconds for it to end
        #[arg(long)]
        wait: bool,
    },
    #[command(hide = true)]
    Start { kind: Kind, vm: String, token: String, arguments: Vec<String> },
    #[command(hide = true)]
    Job { kind: Kind, vm: String, arguments: Vec<String> },
    #[command(hide = true)]
    Clean { vm: String },
    #[command(hide = true)]
    IsReader { vm: String },
    #[command(hide = true)]
    Hold { vm: String },
    #[command(hide = true)]
    Unhold { vm: String },
    #[command(hide = true)]
    Wake { vm: String, how: String },
    #[command(hide = true)]
    Succeeded { vm: String, taken: i64 },
    #[command(hide = true)]
    TestBoot { vm: String },
    #[command(hide = true)]
    Files(files::Request),
    #[command(hide = true)]
    Guests { source: String, names: Vec<String> },
    /// Authorize this node's SSH key on a host that you import VMs from; asks for that host's password
    #[command(hide = true)]
    Login {
        /// The SSH login of the host to import from
        source: String,
    },
    #[command(hide = true)]
    MakeRoom,
    #[command(hide = true)]
    Diagnose,
    #[command(hide = true)]
    Connect,
    #[command(hide = true)]
    IsConnected,
    #[command(hide = true)]
    RepositoryId { copy: Option<String> },
    #[command(hide = true)]
    InstallId,
    #[command(hide = true)]
    IsBusy { work: String },
    #[command(hide = true)]
    Restoring,
    #[command(hide = true)]
    HasFailed,
    #[command(hide = true)]
    Note { name: String, text: Vec<String> },
}

/// Runs the command line that follows [`COMMAND`] or the import subcommand, and returns the exit code.
pub fn main() -> u8 {
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o077));
    let is_import = std::env::args_os().nth(1).is_some_and(|word| word != COMMAND);
    match run(parse(is_import), is_import) {
        Ok(true) => exit::DONE,
        Ok(false) => exit::STEP_FAILED,
        Err(error) => {
            host::log(&format!("{error:#}"));
            exit::STEP_FAILED
        }
    }
}

/// Parses the command line. The help for imports shows only `login`, which is their one subcommand for users.
fn parse(is_import: bool) -> NodeCommand {
    let mut command = NodeCommand::command();
    if is_import {
        command = command.bin_name("hapair import-node").about("Import tasks on this node").mut_subcommands(|it| {
            let is_hidden = it.get_name() != "login";
            it.hide(is_hidden)
        });
    }
    let matches = command.get_matches_from(std::env::args_os().skip(1));
    NodeCommand::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
}

/// Runs a subcommand. Returns the result of a yes/no subcommand, and true for all others.
fn run(verb: NodeCommand, is_import: bool) -> Result<bool> {
    let host = &if is_import { Host::for_imports() } else { Host::load()? };
    let print = |text: &str| if text.is_empty() { Ok(()) } else { writeln!(std::io::stdout(), "{text}") };
    match verb {
        NodeCommand::Restic { arguments } => Restic::open(RepositoryChoice::First)?.exec(&arguments)?,
        NodeCommand::ResticCopy { arguments } => Restic::open(RepositoryChoice::Copy)?.exec(&arguments)?,
        NodeCommand::Due => schedule::run(host),
        NodeCommand::Prune => prune::prune_own(host)?,
        NodeCommand::Copy => copy::run(host)?,
        NodeCommand::Check { all } => check::run(host, all)?,
        NodeCommand::Adopt { which } => print(&prune::adopt(host, &which)?)?,
        NodeCommand::Reset { vm } => base::discard(&vm)?,
        NodeCommand::State { vm, wait } => {
            let job = Job::of(host, &vm);
            if wait {
                job.wait();
            }
            print(&job.state())?;
        }
        NodeCommand::Start { kind, vm, token, arguments } => {
            start(&Job::of(host, &vm), kind, &token, &arguments, &std::io::read_to_string(std::io::stdin())?)?;
        }
        NodeCommand::Job { kind, vm, arguments } => Job::of(host, &vm).run(|job| match kind {
            Kind::Backup => save::run(job),
            Kind::Restore => job.succeed(&restore::run(job, &arguments)?),
            Kind::Verify => job.succeed(&boot::run(job, &arguments)?),
            Kind::Import => job.succeed(&import::run(job)?),
        })?,
        NodeCommand::Clean { vm } => clean(&Job::of(host, &vm)),
        NodeCommand::IsReader { vm } => return Ok(Vm::read(&vm).is_ok_and(|vm| reader::side(host, &vm).is_some())),
        NodeCommand::Hold { vm } => print(&guest::hold(host, &Vm::read(&vm)?)?)?,
        NodeCommand::Unhold { vm } => guest::unhold(host, &vm)?,
        NodeCommand::Wake { vm, how } => guest::wake(host, &vm, &how)?,
        NodeCommand::Succeeded { vm, taken } => save::note_success(&vm, taken)?,
        NodeCommand::TestBoot { vm } => boot::scheduled(host, &vm)?,
        NodeCommand::Files(request) => files::run(&request)?,
        NodeCommand::Guests { source, names } => {
            print(&serde_json::to_string(&import::inventory::list(host, &source, &names)?)?)?;
        }
        NodeCommand::Login { source } => import::source::authorize(&source)?,
        NodeCommand::MakeRoom => base::make_room()?,
        NodeCommand::Diagnose => print(&diagnose::explain(&std::io::read_to_string(std::io::stdin())?))?,
        NodeCommand::Connect => connect::run(host)?,
        NodeCommand::IsConnected => return Ok(connect::is_done()),
        NodeCommand::RepositoryId { copy } => {
            print(&connect::repository_id(copy.map_or(RepositoryChoice::First, |_| RepositoryChoice::Copy))?)?;
        }
        NodeCommand::InstallId => print(&host::install_id())?,
        NodeCommand::IsBusy { work } => {
            let is_busy = busy::is_here(&work);
            print(if is_busy { "busy" } else { "" })?;
            return Ok(is_busy);
        }
        NodeCommand::Restoring => print(&prune::restoring().join("\n"))?,
        NodeCommand::HasFailed => return Ok(schedule::has_failed()),
        NodeCommand::Note { name, text } => note::write(&name, &text.join(" "))?,
    }
    Ok(true)
}

/// Starts a job in its own systemd unit, which outlives hapair and its connection. systemd runs [`clean`] however the
/// job ends.
fn start(job: &Job<'_>, kind: Kind, token: &str, arguments: &[String], input: &str) -> Result<()> {
    let _alone = busy::exclusive(&format!("{}.lock", job.vm))?;
    while job.is_active() && job.has_only_to_tidy_up() {
        std::thread::sleep(std::time::Duration::from_millis(200));
    }
    ensure!(!job.is_active(), "another job for {} is running: systemctl status {}", job.vm, job.unit());
    if job.has_leftovers() {
        clean(job);
    }
    job.start(&format!("{kind:?}").to_lowercase(), token, arguments, input)
}

/// Reverts whatever a job has done to its guest and its node.
fn clean(job: &Job<'_>) {
    let steps: [fn(&Job<'_>) -> Result<()>; 5] =
        [snapshot::release_guest, boot::stop_copy, restore::demote, save::clean, |job| job.clean()];
    for error in steps.into_iter().filter_map(|step| step(job).err()) {
        host::log(&format!("{error:#}"));
    }
}
