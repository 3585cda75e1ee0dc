//! What `install` tells the nodes about their backups, in `/etc/hapair/backup`.

use serde::{Deserialize, Serialize};

use crate::answers::{Schedule, TestSchedule};

/// In the file `settings`, the lines of the copy begin with this.
pub const COPY: &str = "COPY_";

/// The file `config.json`.
#[derive(Debug, Clone, Deserialize)]
pub struct NodeConfig {
    /// Name of the other node.
    pub peer: String,
    /// Whether this is the first node of the answers, which does what only one may do.
    pub is_first: bool,
    /// The rest.
    pub pair: PairConfig,
}

/// What is the same on both nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PairConfig {
    /// Name of the pair.
    pub cluster: String,
    /// `xen` or `kvm`; in a rehearsal also `stand-in`.
    pub hypervisor: String,
    /// The shared file system; `None` if each VM has a mirror of its own.
    pub mount: Option<String>,
    /// Whether a guest agent freezes the guest's file systems.
    pub freeze: bool,
    /// For the VMs that have none of their own.
    pub schedule: Schedule,
    /// Hour and minute.
    pub at: (u16, u16),
    /// The latest, daily, weekly and monthly backups that are kept.
    pub keep: [u16; 4],
    /// How often backups are tested.
    pub verify: TestSchedule,
    /// The most that a job may take.
    pub memory_mib: u64,
    /// It may take more on a node with much storage.
    #[serde(default)]
    pub memory_grows: bool,
    /// The nodes remove nothing from the repository.
    pub append_only: bool,
    /// Nor from its copy.
    pub copy_append_only: bool,
}
