//! The backup configuration that `install` writes to `/etc/hapair/backup` on the nodes.

use serde::{Deserialize, Serialize};

use crate::answers::{Schedule, TestSchedule};

/// Prefix of the lines in the `settings` file that configure the copy repository.
pub const COPY: &str = "COPY_";

/// The file `config.json`.
#[derive(Debug, Clone, Deserialize)]
pub struct NodeConfig {
    /// Name of the other node.
    pub peer: String,
    /// Whether this is the first node in the answers file. The first node runs the tasks that only one node may run.
    pub is_first: bool,
    pub pair: PairConfig,
}

/// The settings that both nodes share.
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
    /// Default schedule for VMs that don't set their own.
    pub schedule: Schedule,
    /// Hour and minute.
    pub at: (u16, u16),
    /// How many latest, daily, weekly and monthly backups to retain.
    pub keep: [u16; 4],
    /// How often backups are tested.
    pub verify: TestSchedule,
    /// Memory limit of a job.
    pub memory_mib: u64,
    /// Whether a job may use more memory on a node with a lot of storage.
    #[serde(default)]
    pub memory_grows: bool,
    /// The nodes remove nothing from the repository.
    pub append_only: bool,
    /// The nodes remove nothing from the copy repository.
    pub copy_append_only: bool,
}
