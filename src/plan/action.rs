//! Actions: the smallest units that are checked, applied and checked again.
//!
//! An action runs nothing itself. It lists the reads it needs ([`Act::reads`]), judges their output
//! ([`Act::judge`]) and lists the commands that make the missing changes ([`Act::orders`]). The engine
//! runs them: all reads of a step go to a node in one round trip, and after the orders the action is judged again,
//! as often as [`Act::settle`] allows. If it is not [`State::Satisfied`] by then, it has failed, whatever the commands returned.
//!
//! A judgement covers *everything* that the orders set; otherwise a half-done action would count as done.

pub mod address;
pub mod backup_job;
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
mod given;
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
pub mod thin_pool;
pub mod thin_volumes;
pub mod undoing;
mod upload;
pub mod verify;
pub mod vm_config;
pub mod vm_order;
pub mod wait;
pub mod watchdog_reset;
pub mod witness;

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

pub use self::kinds::Action;
pub use self::probe::{Memory, ProbeOutputs};
use self::undoing::Undoing;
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
    /// Everything it sets is already set.
    Satisfied,
    /// Something is missing; this is what would change.
    Drift(Change),
    /// Can't be determined before an earlier step has run; says what is missing (`drbdadm is not installed`).
    Unknown(String),
    /// Must not be applied.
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
    pub fn under(self, check: &'static str) -> State {
        match self {
            State::Refused(refusal) if refusal.kind != RefusalKind::Consent => {
                State::Refused(Refusal { check, ..refusal })
            }
            other => other,
        }
    }

    /// Marks a refusal by an action on both nodes as one that concerns only this node.
    #[must_use]
    pub fn only(self, at: At, name: &str) -> State {
        match self {
            State::Refused(refusal) => State::Refused(refusal.only(at, name)),
            other => other,
        }
    }
}

/// A command and where it runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Order {
    /// Which node.
    pub at: At,
    /// What runs there; its exit code must be 0.
    pub cmd: Cmd,
}

impl Order {
    /// A command for this node.
    pub fn new(at: At, cmd: Cmd) -> Self {
        Self { at, cmd }
    }

    /// The same command for each node.
    pub fn both(cmd: &Cmd) -> [Self; 2] {
        At::BOTH.map(|at| Self::new(at, cmd.clone()))
    }
}

/// A value that only a node can supply, and only once its step is reached. Orders that are generated earlier contain a
/// placeholder for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Told {
    /// The placeholder: an argument or the whole standard input of an order.
    pub text: String,
    /// The node that supplies the value.
    pub at: At,
    /// The read that returns it.
    pub read: Cmd,
}

/// What an action takes on a fresh pair, for a script that is run by hand.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ByHand {
    /// The same orders that an install gives.
    pub orders: Vec<Order>,
    /// The placeholders in them for values that the nodes will supply.
    pub told: Vec<Told>,
    /// What hapair would judge from its reads; whoever runs the script has to decide it instead.
    pub decide: Option<String>,
}

impl ByHand {
    /// The orders that an action gives on `at` when its reads return `outputs`, in which `told` are only placeholders.
    ///
    /// # Errors
    /// As [`Act::orders`].
    pub fn when(action: &dyn Act, at: At, outputs: [Vec<Output>; 2], told: Vec<Told>) -> Result<Self> {
        let [first, second] = outputs;
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        Ok(Self { orders: action.orders(at, &seen)?, told, decide: None })
    }
}

/// The output of a read that prints this text, for [`ByHand::when`].
pub(crate) fn says(text: impl Into<Vec<u8>>) -> Output {
    Output { stdout: text.into(), ..Output::default() }
}

/// How long to wait for the end state after the orders, and how.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settle {
    /// What to wait for; completes "waiting for": `both nodes to be online`.
    pub what: String,
    /// Time limit.
    pub limit: Duration,
    /// The node reboots, so the connection may be lost while waiting.
    pub reboots: bool,
    /// The same condition for a shell, used in `plan --format sh`: a command that succeeds once the condition is met.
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

    /// Commands (all of them [`crate::node::Effect::Read`]) whose outputs [`Act::judge`] needs from this node.
    /// They must be harmless on any machine, whatever is installed there.
    fn reads(&self, at: At) -> Vec<Cmd>;

    /// Takes the place of [`Act::reads`] once the orders are given. It has the same outputs, and may wait on the node until they change.
    fn watches(&self, at: At) -> Vec<Cmd> {
        self.reads(at)
    }

    /// True if its reads test whether something else answers (a BMC, the peer's sshd): then [`Act::judge`] interprets a timeout
    /// ([`crate::node::Output::LATE`]). After a timeout nothing is known about any other action, so it is not judged.
    fn judges_silence(&self) -> bool {
        false
    }

    /// Determines the current state. Pure: the same outputs give the same state. `at` is the node of an action of
    /// [`Scope::Node`]; for [`Scope::Pair`] it is the first.
    fn judge(&self, at: At, seen: &ProbeOutputs<'_>) -> State;

    /// The commands that make the missing changes, in order; called only after [`State::Drift`]. None for an action that only
    /// checks or waits.
    ///
    /// # Errors
    /// When the orders can't be derived from what was seen.
    fn orders(&self, _at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<Order>> {
        Ok(Vec::new())
    }

    /// The same orders for a fresh pair of which nothing is known yet.
    ///
    /// # Errors
    /// When they can't be determined without querying a node.
    fn by_hand(&self, at: At) -> Result<ByHand> {
        Ok(ByHand { orders: self.orders(at, &ProbeOutputs::NOTHING)?, ..ByHand::default() })
    }

    /// A cheap read of one node that fails as long as the end state ([`Act::settle`]) can't have been reached yet. It runs between two
    /// full checks, so that a node that has just booted can use its processor for its own startup. An action of [`Scope::Node`] reads
    /// its own node.
    fn sign(&self) -> Option<(At, Cmd)> {
        None
    }

    /// Its orders do only a part of the work each time: they are given again until nothing is missing.
    fn in_parts(&self) -> bool {
        false
    }

    /// Repeated for several VMs, it neither needs nor disturbs what it does for another one, and its orders are soon over. So the orders
    /// for all are given after one check, and are followed by one, which also reads for the next action.
    fn can_be_batched(&self) -> bool {
        false
    }

    /// For an action on both nodes: the orders of one need not wait for those of the other.
    fn nodes_in_parallel(&self) -> bool {
        false
    }

    /// What it waits for may take hours and needs no lock on the pair, so other runs may work meanwhile.
    fn goes_on_alone(&self) -> bool {
        false
    }

    /// Its orders may cut the node off. From then on each check and order gets a new connection, and may fail to get one for a while.
    fn cuts_network(&self) -> bool {
        false
    }

    /// How long to wait for the end state after the orders; `None`: it must be reached at once.
    fn settle(&self) -> Option<Settle> {
        None
    }

    /// For an action on both nodes: which one its orders reboot, if its [`Settle`] says that they reboot one.
    fn reboots(&self) -> Option<At> {
        None
    }

    /// The commands that undo it on a node, in order; none where that is impossible, unnecessary or left to another action. The
    /// lists of both nodes have the same length. Each command first checks whether there is anything to undo.
    fn undo(&self, _at: At, _undoing: &Undoing<'_>) -> Vec<command::Command> {
        Vec::new()
    }

    /// Whether it is undone after the other actions of its step, because it reads what they leave behind.
    fn undo_last(&self) -> bool {
        false
    }

    /// What remains when everything has been undone, as a sentence.
    fn left(&self) -> Option<String> {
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
    /// Content.
    pub content: Vec<u8>,
    /// Holds a secret.
    pub secret: bool,
}
