//! The optional features of a pair, one folder each, and the hooks through which the core calls them.
//!
//! A feature may use the whole core. The core reaches the features through [`ALL`]; `tests/files/imports.rs` lists the exceptions.

pub mod alerts;
pub mod backup;
pub mod copies;
pub mod encryption;
pub mod image;
pub mod import;
pub mod ups;
pub mod users;
pub mod witness;

use anyhow::Result;
use clap::Subcommand;
use serde::Serialize;
use serde_json::Value;

use crate::answers::fields::Field;
use crate::answers::{Answers, Vm};
use crate::command::former_keys::FormerKeys;
use crate::command::invocation::OperationArgs;
use crate::command::node::{NodeOperation, Preconditions};
use crate::command::status::overview::Graded;
use crate::command::status::prometheus::Gauges;
use crate::command::vm::show::Property;
use crate::diagnosis::preflight::Finding;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::notice::Notice;
use crate::diagnosis::status::problem::Problem;
use crate::exit;
use crate::node::named::Reads;
use crate::node::{At, Pair};
use crate::pair::vm_id::VmId;
use crate::run::failure::Failure;
use crate::run::setup::{GlobalOptions, Setup};
use crate::ui::wizard::QuestionContext;
use crate::ui::wizard::question::Question;

/// Every feature that has a hook, in the order of their sections in the answers file.
pub(crate) static ALL: [&Feature; 7] =
    [&encryption::HOOKS, &witness::HOOKS, &alerts::HOOKS, &backup::HOOKS, &ups::HOOKS, &copies::HOOKS, &users::HOOKS];

/// The sections of the answers file that belong to features.
pub(crate) fn sections() -> impl Iterator<Item = &'static Section> {
    ALL.into_iter().filter_map(|feature| feature.section.as_ref())
}

/// A feature's section of the answers file, and how the install treats the section.
pub(crate) struct Section {
    /// The section's key in the answers file, in a step's `when:`, and among the template variables.
    pub(crate) key: &'static str,
    pub(crate) fields: &'static [Field],
    /// The key that follows `fields` on the reference page.
    pub(crate) listed_before: &'static str,
    pub(crate) is_set: fn(&Answers) -> bool,
    pub(crate) variables: fn(&Answers, At) -> Value,
    /// More keys for a step's `when:`. Each is `set` or `none`.
    pub(crate) conditions: &'static [Condition],
    /// The id of the step that installs and removes the feature.
    pub(crate) step: &'static str,
    /// A file that a node has while the feature is installed. If the answers lack the section, the file makes the step remove the feature.
    pub(crate) marker: &'static str,
    /// The step runs again whenever a VM is added, changed or removed.
    pub(crate) follows_vms: bool,
    /// The section can be changed while a node is down.
    pub(crate) changes_alone: bool,
    /// The section is refused until the second node has joined.
    pub(crate) needs_peer: bool,
}

pub(crate) type Condition = (&'static str, fn(&Answers) -> bool);

/// What the features add to `status`, `vm show` and the web page.
#[derive(Debug, Clone, Default)]
pub(crate) struct Report {
    /// Problems that don't affect running VMs. They are listed last.
    pub(crate) problems: Vec<Problem>,
    pub(crate) notices: Vec<Notice>,
    /// Lines for the text of `status`, each with its newline.
    pub(crate) text: Vec<(Below, String)>,
    /// Fields for the JSON of `status`: the JSON pointer of an object, a key and its value.
    pub(crate) json: Vec<(String, &'static str, Value)>,
    pub(crate) panels: Vec<Panel>,
    /// Lines of `vm show`, each with the name of its VM.
    pub(crate) vm_properties: Vec<(String, Property)>,
    /// Rows of a VM's page: the VM, the page's card, a label and a state.
    pub(crate) vm_rows: Vec<(String, &'static str, &'static str, Graded)>,
}

/// The part of the text of `status` that a feature's lines follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Below {
    Links,
    Memory,
    Vms,
    Fencing,
    Losses,
}

/// A line of the table in `status`, which has a column for each node.
pub(crate) fn table_row(title: &str, [first, second]: [String; 2]) -> String {
    format!("{}\n", format!("{title:12} {first:32} {second}").trim_end())
}

/// A feature's states on the web page, between the two nodes.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Panel {
    pub(crate) title: &'static str,
    pub(crate) states: Vec<Graded>,
    /// For something that both nodes are connected to: what its loss would mean.
    pub(crate) loss: Option<String>,
}

/// The hooks through which the core calls a feature.
#[allow(clippy::type_complexity, reason = "each signature is used once")]
pub(crate) struct Feature {
    section: Option<Section>,
    /// The wizard's next question about the feature. The question's `part` decides when it is asked.
    pub(crate) question: fn(&QuestionContext<'_>) -> Option<Question>,
    /// The warnings of `hapair check`.
    pub(crate) warnings: fn(&Answers, &Pair) -> Vec<Finding>,
    /// A preflight warning if the feature needs more than the MiB that the named node has left beside all VMs.
    pub(crate) memory_warning: fn(&Answers, &str, u64) -> Option<Finding>,
    /// Adds to the template variables of a VM, which are otherwise complete.
    pub(crate) add_vm_variables: fn(&Answers, &Vm, &VmId, &mut Value),
    /// A precondition of `hapair node`: its name for `--ignore`, and the check.
    pub(crate) node_check: Option<(&'static str, fn(&mut Preconditions<'_>, NodeOperation) -> Result<(), Failure>)>,
    /// Removes a node's former SSH keys from the feature's own machines.
    pub(crate) revoke_keys: fn(&Answers, &Pair, &FormerKeys<'_>) -> Result<()>,
    /// Runs after a whole install has succeeded.
    pub(crate) after_install: fn(&Setup) -> Result<()>,
    before_commit: fn(&Setup, &Pair) -> Result<Vec<String>>,
    /// The queries that `status` adds to its round trip to a node. Their results are in [`NodeStatus::outputs`].
    pub(crate) status_reads: fn(&Answers, At) -> Reads,
    /// Like `status_reads`, for queries that the quick status of a command needs too.
    pub(crate) quick_status_reads: fn(&Answers) -> Reads,
    /// Adds the feature's problems to those that `status` has found.
    pub(crate) add_problems: fn(CheckContext<'_>, &mut Vec<Problem>),
    /// Adds what is shown of the feature. The JSON fields are present even if the answers don't have the feature.
    pub(crate) report: fn(CheckContext<'_>, &mut Report),
    /// Adds the feature's metrics to `status --format prometheus`.
    pub(crate) add_metrics: fn(CheckContext<'_>, &mut Gauges<'_>),
    /// Whether the feature may have paused the named guest for a moment, which is then neither a problem nor an outage.
    pub(crate) pauses: fn(&NodeStatus, &str) -> bool,
    /// For `hapair events`: the name of an event, and the subject of the journal lines `SUBJECT is: STATE` that report the event.
    pub(crate) logged_state: Option<(&'static str, &'static str)>,
}

impl Feature {
    /// Hooks that do nothing.
    const NONE: Self = Self {
        section: None,
        question: |_| None,
        warnings: |_, _| Vec::new(),
        memory_warning: |_, _, _| None,
        add_vm_variables: |_, _, _, _| {},
        node_check: None,
        revoke_keys: |_, _, _| Ok(()),
        after_install: |_| Ok(()),
        before_commit: |_, _| Ok(Vec::new()),
        status_reads: |_, _| Vec::new(),
        quick_status_reads: |_| Vec::new(),
        add_problems: |_, _| {},
        report: |_, _| {},
        add_metrics: |_, _| {},
        pauses: |_, _| false,
        logged_state: None,
    };

    /// Runs under the nodes' locks, before the pair stores the answers of `next`. Returns notes for the user.
    pub(crate) fn before_commit(&self, next: &Setup, pair: &Pair) -> Result<Vec<String>> {
        (self.before_commit)(next, pair)
    }
}

/// The subcommands of the features.
#[derive(Debug, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "there is only one")]
pub enum Command {
    /// Build a bootable image for servers without a system
    ///
    /// The image boots from a USB stick or a BMC's virtual CD, and contains hapair and all packages of a pair. Booting it
    /// writes to no disk.
    Image(image::build::Options),
    /// On the live system: set up the network, or show the console's menu
    #[command(hide = true, subcommand)]
    Live(image::live::LiveCommand),
    /// Manage who may use the nodes' web page and API
    ///
    /// The page is set up by `install`, from the section `web` of the answers file. A change needs only one node to be
    /// up.
    User {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        command: users::command::UserCommand,
    },
    /// Back up, restore and verify VMs
    ///
    /// The repository and the schedule are set up by `install`, from the section `backup` of the answers file.
    Backup {
        #[command(flatten)]
        args: OperationArgs,
        /// Skip this preflight check; can be repeated
        #[arg(long, value_name = "NAME", global = true)]
        ignore: Vec<String>,
        #[command(subcommand)]
        order: backup::cli::BackupCommand,
    },
    /// Add or remove a witness: a third machine with a tie-breaking vote
    Witness {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        order: witness::cli::WitnessCommand,
    },
    /// Encrypt the pools, and unlock a node with the recovery key
    Encryption {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        order: encryption::cli::EncryptionCommand,
    },
    /// Test the alerts by mail and webhook
    ///
    /// Alerts are set up by `install`, from the section `alerts` of the answers file.
    Alerts {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        order: alerts::cli::AlertsCommand,
    },
    /// On a node: respond to a power failure; hapair-ups.service runs this
    #[command(hide = true)]
    Ups {
        #[command(flatten)]
        args: OperationArgs,
        #[command(subcommand)]
        order: ups::cli::UpsCommand,
    },
    /// On a node: compare and repair the copies of the mirrors; hapair-copies runs this
    #[command(hide = true)]
    Copies(copies::node::Options),
}

impl Command {
    /// Runs the subcommand, and returns the exit code.
    pub fn run(self, global_options: &GlobalOptions) -> Result<u8> {
        match self {
            Self::Image(options) => image::build::run(&options, global_options).map(|()| exit::DONE),
            Self::Live(command) => image::live::run(command, global_options),
            Self::User { args, command } => {
                let setup = args.target(global_options, "user")?.load_live()?;
                users::command::run(&setup, &command, args.dry_run, args.format)
            }
            Self::Backup { args, ignore, order } => backup::cli::run(&args, global_options, &ignore, order),
            Self::Witness { args, order } => witness::cli::run(&args, global_options, order),
            Self::Encryption { args, order } => encryption::cli::run(&args, global_options, &order),
            Self::Alerts { args, order } => alerts::cli::run(&args, global_options, order),
            Self::Ups { args, order } => ups::cli::run(&args, global_options, order),
            Self::Copies(options) => copies::node::run(&options).map(|()| exit::DONE),
        }
    }
}

/// Runs the node-side program of backups and imports if the command line names it, and returns its exit code. That program passes
/// options on to restic, so hapair's own parser must not see them.
pub fn run_node_program() -> Option<u8> {
    let word = std::env::args_os().nth(1)?;
    (word == backup::node::COMMAND || word == import::protocol::COMMAND).then(backup::node::main)
}
