//! The command line. Scripts rely on it, so commands, options and their values must stay stable.

pub mod completions;
pub mod config;
pub mod man;
pub mod node;
pub mod order;
pub mod pool;
pub mod recover;
pub mod screen;
pub mod vm;

use std::path::PathBuf;

use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use crate::command::invocation::OperationArgs;
use crate::command::{plan, status};
use crate::drill::Part;
use crate::lab;
use crate::run::setup::GlobalOptions;
use crate::ui::report::Format;
use crate::web;

/// The version, with the commit that it was built from, if known.
pub const VERSION: &str = env!("HAPAIR_VERSION");

/// Parses the command line. Exits the program on wrong usage and after printing help.
pub fn parse() -> Cli {
    let mut cli = command();
    let words = order::command_first(&cli, std::env::args_os().collect());
    if words.iter().any(|word| word == "--help" || word == "help") {
        let help = screen::with_options(&cli);
        cli = cli.override_help(help);
    }
    let matches = cli.get_matches_from(words);
    Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
}

/// The definition of the whole command line, for the parser, the man pages and the completions.
pub fn command() -> clap::Command {
    let cli = Cli::command();
    let screen = screen::text(&cli);
    cli.mut_subcommands(with_general_options_last).override_help(screen)
}

/// Lists the options that most commands have under a heading of their own, after the command's own options.
fn with_general_options_last(command: clap::Command) -> clap::Command {
    let group = |option: clap::Arg| match option.get_long() {
        Some("answers" | "format" | "dry-run" | "ignore") => option.help_heading("General options"),
        _ => option,
    };
    command.mut_args(group).mut_subcommands(with_general_options_last)
}

/// Turns two fresh Linux machines into a high-availability pair
#[derive(Debug, Parser)]
#[command(name = "hapair", version = VERSION, help_expected = true, max_term_width = 100, args_conflicts_with_subcommands = true)]
pub struct Cli {
    /// What to do. Without a command, the wizard runs.
    #[command(subcommand)]
    pub command: Option<Command>,
    /// Install from this answers file, like `install --answers FILE`.
    #[command(flatten)]
    pub install: InstallArgs,
    #[command(flatten)]
    pub global_options: GlobalOptions,
}

/// The answers file of a command that needs one; see [`crate::command::answers_file`].
#[derive(Debug, Clone, Args)]
pub struct AnswersArg {
    /// The answers file [default: $HAPAIR_ANSWERS, then ./hapair.yaml, then on a node the stored answers]
    #[arg(long, value_name = "FILE")]
    pub answers: Option<PathBuf>,
}

/// Arguments of `install`; they also work without the word `install`.
#[derive(Debug, Clone, Args)]
pub struct InstallArgs {
    /// The answers file [default of `install`: $HAPAIR_ANSWERS, then ./hapair.yaml, then on a node the stored answers]
    #[arg(long, value_name = "FILE")]
    pub answers: Option<PathBuf>,
    /// When hapair runs on one of the nodes (`ssh: local`): continue automatically after that node reboots into Xen, and after the
    /// fencing test has power-cycled it
    #[arg(long)]
    pub continue_after_reboot: bool,
    #[command(flatten)]
    pub boot: crate::features::image::media::Options,
    #[command(flatten)]
    pub run: RunArgs,
}

/// Arguments of every command that runs steps of the install.
#[derive(Debug, Clone, Args)]
pub struct RunArgs {
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
    /// Show what would be done, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Skip a preflight check, by the name shown in its error message; can be repeated
    #[arg(long, value_name = "NAME")]
    pub ignore: Vec<String>,
    /// Allow VMs even though fencing was never tested; confirm with the cluster's name. `status` keeps reminding you
    #[arg(long, value_name = "CLUSTER")]
    pub skip_fencing_proof: Option<String>,
    /// Allow the VMs to be shut down for an address change; confirm with the cluster's name
    #[arg(long, value_name = "CLUSTER")]
    pub confirm: Option<String>,
}

/// What to do.
#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "there is only one")]
pub enum Command {
    /// Only ask the questions and write the answers file
    ///
    /// Asks only for what is missing. Inspects both machines, but changes nothing on them.
    Ask {
        /// An answers file to complete; what it already contains is kept
        #[arg(long, value_name = "FILE")]
        answers: Option<PathBuf>,
    },
    /// Install unattended, or continue an interrupted install
    ///
    /// Never prompts. Run it again to continue after an interruption; on a finished pair it changes nothing.
    Install(InstallArgs),
    /// Check both nodes before an install
    ///
    /// Lists everything that would prevent an install, and how to fix it. Changes nothing.
    Check {
        #[command(flatten)]
        answers: AnswersArg,
        /// Skip this check; can be repeated
        #[arg(long, value_name = "NAME")]
        ignore: Vec<String>,
    },
    /// Show what would change, with diffs
    ///
    /// Changes nothing.
    Plan {
        #[command(flatten)]
        answers: AnswersArg,
        #[command(flatten)]
        options: plan::Options,
    },
    /// Write the configuration files to a folder
    ///
    /// Writes DIR/<node>/<absolute path>, without contacting a node. Single lines that hapair adds to existing files (/etc/hosts,
    /// authorized_keys) and the cluster's own objects are not included: `plan --offline` shows them.
    Render {
        #[command(flatten)]
        answers: AnswersArg,
        /// Folder to write to
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Run a single step
    ///
    /// Refuses to run if an earlier step that it needs has not been done.
    Step {
        /// Id of the step; `hapair steps` lists them
        id: String,
        #[command(flatten)]
        answers: AnswersArg,
        /// First run the steps that it needs, if they have not been done
        #[arg(long)]
        with_needs: bool,
        #[command(flatten)]
        run: RunArgs,
    },
    /// List the steps; with --answers, the state of each
    Steps {
        /// The answers file
        #[arg(long, value_name = "FILE")]
        answers: Option<PathBuf>,
    },
    /// Explain what a step or an operation does, and why
    Explain {
        /// Id of a step (`hapair steps` lists them), or an operation such as vm-move or node-drain
        id: String,
        /// Use the values of this pair instead of the tutorial's
        #[arg(long, value_name = "FILE")]
        answers: Option<PathBuf>,
    },
    /// Show the pair's health, and how to fix what is wrong
    ///
    /// Exit code 0 for a healthy pair, 1 for a degraded one, 5 when no node answers.
    Status {
        #[command(flatten)]
        answers: AnswersArg,
        /// Output format
        #[arg(long, value_enum, default_value = "text")]
        format: status::Format,
        /// Refresh at this interval until Ctrl-C; without a number, every 2 seconds
        #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "2", value_parser = clap::value_parser!(u64).range(1..=3600))]
        watch: Option<u64>,
        /// Show only the health; skip the slow comparison of the nodes with the answers
        #[arg(long)]
        health: bool,
    },
    /// Show what has happened to the nodes and the VMs, and why
    Events {
        /// Hide the events of all VMs except this one
        vm: Option<String>,
        #[command(flatten)]
        answers: AnswersArg,
        /// How many days of events to show
        #[arg(long, value_name = "COUNT", default_value_t = 7, value_parser = clap::value_parser!(u16).range(1..=3650))]
        days: u16,
        /// Output format
        #[arg(long, value_enum, default_value = "text")]
        format: Format,
    },
    /// Write the state and the events to a file, for a support request
    ///
    /// The file contains no passwords or keys.
    Report {
        #[command(flatten)]
        answers: AnswersArg,
        /// The file to create [default: named after the pair and the current time]
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        /// How many days of events to include
        #[arg(long, value_name = "COUNT", default_value_t = crate::command::report::DAYS, value_parser = clap::value_parser!(u16).range(1..=3650))]
        days: u16,
    },
    /// Watch and manage the pair in a browser
    ///
    /// Listens on 127.0.0.1 until Ctrl-C, and prints an address with a token. Whoever has that address is root on both nodes.
    Web {
        #[command(flatten)]
        answers: AnswersArg,
        #[command(flatten)]
        options: web::Options,
    },
    /// On a node: serve the web page; hapair-web.service runs this
    #[command(hide = true, subcommand)]
    WebService(web::service::Part),
    /// Show, edit or export the answers stored on the pair
    ///
    /// Both nodes store the answers, including every earlier revision.
    Config {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        order: config::ConfigCommand,
    },
    /// Manage VMs: add, change, start, stop, move, snapshot
    ///
    /// `snapshot`, `rollback` and `grow` need a mirror for each VM (`layout: drbd-per-vm`).
    Vm {
        #[command(flatten)]
        args: OperationArgs,
        /// Skip this check; can be repeated
        #[arg(long, value_name = "NAME", global = true)]
        ignore: Vec<String>,
        #[command(subcommand)]
        order: vm::VmCommand,
    },
    /// Drain, resume, reboot or replace a node
    ///
    /// For planned work: the VMs keep running on the other node.
    Node {
        #[command(flatten)]
        args: OperationArgs,
        /// Skip this check; can be repeated
        #[arg(long, value_name = "NAME", global = true)]
        ignore: Vec<String>,
        #[command(subcommand)]
        order: node::NodeCommand,
    },
    /// Update the packages of both nodes, one node after the other
    ///
    /// Shows the packages and asks for confirmation. Each node is drained, upgraded, and restarted through its fencing device; the VMs
    /// keep running. Run it again to continue after an interruption.
    Update {
        /// Upgrade to this release, which must directly follow the installed one; under Xen each guest is restarted
        /// once
        #[arg(long, value_name = "ID")]
        release: Option<String>,
        #[command(flatten)]
        args: OperationArgs,
        /// Skip this check; can be repeated
        #[arg(long, value_name = "NAME")]
        ignore: Vec<String>,
        /// Confirm without a prompt: the name of the cluster
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// List, add, enlarge and remove the pools for the VMs' disks
    Pool {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        order: pool::PoolCommand,
    },
    /// Shut the VMs down, and power both nodes off
    ///
    /// The VMs start by themselves once both nodes have booted again.
    Shutdown {
        #[command(flatten)]
        args: OperationArgs,
        /// Confirm without a prompt: the name of the cluster
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// Switch both nodes on, and wait until the VMs run
    Startup {
        #[command(flatten)]
        args: OperationArgs,
    },
    /// Recover from a lost node or a split brain
    ///
    /// `hapair status` reports when a recovery is needed. `alone` and `split-brain` ask for confirmation; run them
    /// again to continue after an interruption.
    Recover {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        case: recover::RecoverCommand,
    },
    /// Cause failures on purpose and measure the impact
    ///
    /// Tests one failure after another on a running pair, and repairs the pair after each. Asks for confirmation first.
    Drill {
        #[command(flatten)]
        args: OperationArgs,
        /// Run only this part; can be repeated
        #[arg(long, value_name = "NAME", value_enum)]
        only: Vec<Part>,
        /// Write an HTML report with a timeline for each part
        #[arg(long, value_name = "FILE.html")]
        report: Option<PathBuf>,
        /// Confirm without a prompt: the name of the cluster
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// Remove what was installed; VM data stays
    ///
    /// Undoes the steps in reverse order. First shows what will be removed and what stays, and asks for confirmation.
    Undo {
        #[command(flatten)]
        args: OperationArgs,
        /// Undo only this step and all later ones
        #[arg(long, value_name = "ID")]
        until: Option<String>,
        /// Confirm without a prompt: the name of the cluster
        #[arg(long, value_name = "CLUSTER")]
        confirm: Option<String>,
    },
    /// Run a real install on two throw-away machines
    ///
    /// The machines run on this computer and are deleted at the end. Nothing else on it is changed.
    Rehearse(lab::Options),
    #[command(flatten)]
    Feature(crate::features::Command),
    /// Print the JSON Schema of the answers file
    Schema,
    /// Print the identifier of this build
    #[command(hide = true)]
    Build,
    /// On a node: run the guests' health checks; a timer runs this
    #[command(hide = true)]
    GuestCheck {
        /// Instead, wait until this guest responds, if another VM starts after it
        #[arg(long, value_name = "VM")]
        wait: Option<String>,
    },
    /// On a node: delete scheduled snapshots if the pool fills up; a timer runs this
    #[command(hide = true)]
    ScheduledSnapshots {
        /// Take and expire the snapshots even while the other node is up
        #[arg(long)]
        take: bool,
    },
    /// On a node: record guest crashes, and move a guest that keeps crashing; a timer runs this
    #[command(hide = true)]
    CrashCheck,
    /// On a node: apply on the peer what was changed while the peer was down; a timer runs this
    #[command(hide = true)]
    CatchUp,
    /// On a node: adjust the node's quorum votes and its permission to fail over the peer's VMs; systemd runs this
    #[command(hide = true, subcommand)]
    Quorum(crate::command::quorum::QuorumCommand),
    /// On a node: record the resource usage of the node and its guests
    #[command(hide = true)]
    Sample,
    /// Print the completion script for a shell
    #[command(hide = true)]
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Write the man pages to a folder
    #[command(hide = true)]
    Man {
        /// The folder
        dir: PathBuf,
    },
}
