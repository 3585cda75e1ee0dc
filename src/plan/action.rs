//! Actions: the smallest units that are checked, applied and checked again.
//!
//! An action runs nothing itself. It lists the read commands that it needs ([`Act::reads`]), evaluates their output
//! ([`Act::evaluate`]) and lists the write commands that make the missing changes ([`Act::writes`]). The engine runs the
//! commands, and sends all reads of a step to a node in one round trip. After the writes, the engine evaluates the
//! action again, for as long as [`Act::settle`] allows. An action that is not [`State::Satisfied`] by then has failed,
//! whatever its commands returned.
//!
//! The evaluation must cover *everything* that the writes set; otherwise a half-done action would count as done.

pub mod address;
pub mod boot_entry;
pub mod bridge;
pub mod cd;
pub mod cib;
pub mod cluster_key;
pub mod command;
pub mod cross_read;
pub mod disk_copy;
pub mod disk_image;
pub mod drbd_connection;
pub mod drbd_metadata;
pub mod drbd_role;
pub mod drbd_sync;
pub mod drbd_unfence;
pub mod entry;
pub mod fencing_case;
pub mod fencing_cut;
pub mod fencing_delay;
pub mod fencing_device;
pub mod fencing_identity;
pub mod fencing_limit;
pub mod fencing_login;
pub mod fencing_proof;
pub mod fencing_shot;
pub mod file;
pub mod filesystem;
pub(crate) mod given;
pub mod host_names;
pub mod image_import;
pub mod join_ban;
pub mod kernel_module;
mod kinds;
pub mod mount;
mod network_change;
pub mod no_standby;
pub mod node_reboot;
pub mod node_record;
pub mod node_wait;
pub mod ocfs2_timeout;
pub mod own_program;
pub mod packages;
pub mod partition;
pub mod pool_device;
mod probe;
pub mod reboot;
pub mod ring;
pub mod service;
pub mod shared_file;
pub mod ssh_key;
pub mod ssh_login;
pub mod ssh_trust;
pub mod stale_probes;
pub mod system_disks;
pub mod system_script;
pub mod system_start;
pub mod thin_pool;
pub mod thin_volumes;
pub mod undoing;
pub(crate) mod upload;
pub mod verify;
pub mod vm_config;
pub mod vm_order;
pub mod wait;
pub mod watchdog_reset;

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

pub use self::kinds::Action;
pub use self::probe::{JournalFacts, ProbeOutputs};
use self::undoing::UndoContext;
use crate::change::Change;
use crate::node::{At, Cmd, Output};
use crate::pair::refusal::{Refusal, RefusalKind};

/// Whether an action concerns one node or both together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// Runs on each node separately; rendered once per node.
    #[default]
    Node,
    /// Sees both nodes and runs once. Rendered with the first node as `node`.
    Pair,
}

/// The current state of an action.
#[derive(Debug, Clone, PartialEq)]
pub enum State {
    /// Everything that the action sets is already in place.
    Satisfied,
    /// Something is missing. Contains the change that applying the action would make.
    Drift(Change),
    /// The state can't be determined until an earlier step has run. The text names what is missing (`drbdadm is not
    /// installed`).
    Unknown(String),
    /// The action must not be applied.
    Refused(Refusal),
}

impl State {
    /// [`State::Drift`] with a summary, no diff and no risk.
    pub fn drift(summary: impl Into<String>) -> State {
        State::Drift(Change::new(summary))
    }

    /// [`State::Refused`] with what was found and what to do next.
    pub fn refused(kind: RefusalKind, what: impl Into<String>, next: impl Into<String>) -> State {
        State::Refused(Refusal::new(kind, what, next))
    }

    /// Refused: a node does not meet the requirements.
    pub fn preflight(what: impl Into<String>, next: impl Into<String>) -> State {
        Self::refused(RefusalKind::Preflight, what, next)
    }

    /// Refused: the goal can't be reached any more.
    pub fn failed(what: impl Into<String>, next: impl Into<String>) -> State {
        Self::refused(RefusalKind::Failed, what, next)
    }

    /// Makes `hapair check` report a refusal under this check, unless the refusal is about missing consent.
    #[must_use]
    pub fn under_check(self, check: &'static str) -> State {
        match self {
            State::Refused(refusal) if refusal.kind != RefusalKind::Consent => {
                State::Refused(Refusal { check, ..refusal })
            }
            other => other,
        }
    }

    /// Marks a refusal from a pair-wide action as concerning only this node.
    #[must_use]
    pub fn only(self, at: At, name: &str) -> State {
        match self {
            State::Refused(refusal) => State::Refused(refusal.only(at, name)),
            other => other,
        }
    }
}

/// A write command and the node that it runs on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WriteCommand {
    pub at: At,
    /// The command must exit with 0.
    pub cmd: Cmd,
}

impl WriteCommand {
    pub fn new(at: At, cmd: Cmd) -> Self {
        Self { at, cmd }
    }

    /// Runs `cmd` on both nodes.
    pub fn both(cmd: &Cmd) -> [Self; 2] {
        At::BOTH.map(|at| Self::new(at, cmd.clone()))
    }
}

/// A value that only a node can supply, and only once its step is reached. Write commands that are generated earlier
/// contain a placeholder for the value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeValue {
    /// The placeholder: an argument or the whole standard input of a write command.
    pub text: String,
    /// The node that supplies the value.
    pub at: At,
    /// The read command that prints the value.
    pub read: Cmd,
}

/// What an action does on a fresh pair, for a script that is run by hand.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ByHand {
    /// The write commands, identical to those of an install.
    pub orders: Vec<WriteCommand>,
    /// The placeholders in `orders` for values that the nodes will supply.
    pub told: Vec<NodeValue>,
    /// A decision that hapair would make from its reads, and that the person who runs the script has to make instead.
    pub decide: Option<String>,
}

impl ByHand {
    /// Collects the write commands that an action generates for `at` when its reads return `outputs`. `told` lists the
    /// placeholders that `outputs` contains.
    pub fn when(action: &dyn Act, at: At, outputs: [Vec<Output>; 2], told: Vec<NodeValue>) -> Result<Self> {
        let [first, second] = outputs;
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        Ok(Self { orders: action.writes(at, &seen)?, told, decide: None })
    }
}

/// The output of a read that prints this text, for [`ByHand::when`].
pub(crate) fn output_of(text: impl Into<Vec<u8>>) -> Output {
    Output { stdout: text.into(), ..Output::default() }
}

/// How to wait for the end state after the write commands, and for how long.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settle {
    /// What to wait for; completes "waiting for": `both nodes to be online`.
    pub what: String,
    pub limit: Duration,
    /// The node reboots, so the connection may be lost while waiting.
    pub reboots: bool,
    /// The end state as a shell command that succeeds once the state is reached; used in `plan --format sh`.
    pub shell: String,
}

impl Settle {
    /// Waits for this many seconds without a reboot.
    pub fn within(seconds: u64, what: impl Into<String>, shell: impl Into<String>) -> Self {
        Self { what: what.into(), limit: Duration::from_secs(seconds), reboots: false, shell: shell.into() }
    }
}

/// What every kind of action implements.
pub trait Act {
    /// One line for the user, without the node's name.
    fn title(&self) -> String;

    /// The commands (all of them [`crate::node::Effect::Read`]) whose outputs [`Act::evaluate`] needs from this node. The
    /// commands must be harmless on any machine, whatever is installed there.
    fn reads(&self, at: At) -> Vec<Cmd>;

    /// Used instead of [`Act::reads`] after the writes have run. The commands have the same outputs, but may block on
    /// the node until the outputs change.
    fn watches(&self, at: At) -> Vec<Cmd> {
        self.reads(at)
    }

    /// Whether the reads test that something else responds (a BMC, the peer's sshd), so that [`Act::evaluate`] interprets
    /// a timeout ([`crate::node::Output::TIMED_OUT`]) itself. For any other action a timeout leaves the state unknown, and
    /// the action is not evaluated.
    fn evaluates_timeouts(&self) -> bool {
        false
    }

    /// Evaluates the current state. Must be pure: the same outputs give the same state. With [`Scope::Node`], `at` is
    /// the action's node; with [`Scope::Pair`], `at` is the first node.
    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State;

    /// The write commands that make the missing changes, in order. Called only after [`State::Drift`]. Empty for an
    /// action that only checks or waits.
    fn writes(&self, _at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(Vec::new())
    }

    /// The write commands for a fresh pair about which nothing is known yet.
    fn by_hand(&self, at: At) -> Result<ByHand> {
        Ok(ByHand { orders: self.writes(at, &ProbeOutputs::NOTHING)?, ..ByHand::default() })
    }

    /// A cheap read on one node that fails as long as the end state ([`Act::settle`]) can't have been reached. The
    /// engine polls this read between two full checks, which leaves the CPU of a freshly booted node to its own
    /// startup. An action of [`Scope::Node`] reads its own node.
    fn readiness_probe(&self) -> Option<(At, Cmd)> {
        None
    }

    /// Whether each round of writes does only part of the work. The engine then calls [`Act::writes`] again until
    /// nothing is missing.
    fn is_incremental(&self) -> bool {
        false
    }

    /// Whether the instances of this action for several VMs are independent of each other and quick to apply. The
    /// engine then checks them all once, runs all their writes, and checks once more. That last check also does the
    /// reads of the next action.
    fn can_be_batched(&self) -> bool {
        false
    }

    /// For a pair-wide action: whether the writes on the two nodes may run in parallel.
    fn nodes_in_parallel(&self) -> bool {
        false
    }

    /// Whether the wait may take hours and needs no lock on the pair, so that other runs may work in the meantime.
    fn waits_without_lock(&self) -> bool {
        false
    }

    /// Whether the writes may disconnect the node. If so, each later check and write uses a new connection, and
    /// connecting may fail for a while.
    fn cuts_network(&self) -> bool {
        false
    }

    /// How long to wait for the end state after the writes; `None` if the end state must be reached at once.
    fn settle(&self) -> Option<Settle> {
        None
    }

    /// For a pair-wide action whose [`Settle`] announces a reboot: the node that is rebooted.
    fn reboots(&self) -> Option<At> {
        None
    }

    /// The commands that undo the action on a node, in order. Empty if undoing is impossible, unnecessary or left to
    /// another action. The lists for both nodes must have the same length. Each command first checks whether there is
    /// anything to undo.
    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<command::Command> {
        Vec::new()
    }

    /// Whether the action is undone after the other actions of its step, because its undo reads what their undo leaves
    /// behind.
    fn undo_last(&self) -> bool {
        false
    }

    /// What remains when everything has been undone, as a sentence.
    fn left_after_undo(&self) -> Option<String> {
        None
    }

    /// Files as they would be written, for `render`: path, mode (octal) and content. Only for actions that write
    /// whole files.
    fn files(&self) -> Vec<RenderedFile> {
        Vec::new()
    }
}

/// A file as it would be written on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenderedFile {
    /// Absolute path on the node.
    pub path: String,
    /// Mode, such as 0o644.
    pub mode: u32,
    pub content: Vec<u8>,
    /// Whether the file contains a secret.
    pub secret: bool,
}
