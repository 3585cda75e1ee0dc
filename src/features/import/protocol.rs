//! The data exchanged between `hapair vm import` and its job on the first node.

use serde::{Deserialize, Serialize};

use crate::pair::cluster::ClusterView;
pub use crate::pair::guest::imported::candidate::{Candidate, Disk};

/// The `hapair` subcommand that runs import jobs.
pub const COMMAND: &str = "import-node";
/// The program name followed by [`COMMAND`].
pub const PROGRAM: [&str; 2] = ["hapair", COMMAND];
/// The `kind` of an import job.
pub const JOB: &str = "import";

/// What is imported.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Import {
    /// The source host, as the user named it.
    pub host: String,
    /// The guest as it was when the job started.
    pub guest: Candidate,
    /// The bridges that the user chose for the guest's network interfaces.
    pub bridges: Vec<String>,
    /// The pool that the user chose for the guest's disks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<String>,
}

/// What a job does after bringing the copy up to date.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Goal {
    /// Only copy.
    Copy,
    /// Boot snapshots of the copy with this definition.
    Test(String),
    /// Shut the original down, and copy the remaining changes.
    CutOver,
    /// Copy nothing, and remove the import's state from the original's QEMU.
    Discard,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct JobInput {
    pub import: Import,
    pub goal: Goal,
    /// Seconds for the test's boot, or the original's shutdown.
    pub timeout: u64,
    /// The number and local device of each volume.
    pub targets: Vec<(u32, String)>,
}

impl JobInput {
    /// The device of the volume with this number, if the VM has one.
    pub fn target(&self, volume: u32) -> Option<&str> {
        self.targets.iter().find(|(number, _)| *number == volume).map(|(_, device)| device.as_str())
    }
}

/// Why the cluster would not start a new VM at the moment. A cut-over would then leave the guest off.
pub fn why_nothing_starts(cluster: &ClusterView) -> Option<String> {
    let why = if !cluster.quorum {
        "it has no quorum"
    } else if cluster.maintenance {
        "it is in maintenance mode"
    } else if cluster.stop_all {
        "it has been told to stop all resources"
    } else if cluster.fencing_enabled && cluster.nodes.iter().any(|node| node.unclean) {
        "a node has to be fenced first"
    } else if !cluster.nodes.iter().any(|node| node.is_ready() && !node.standby && !node.maintenance) {
        "each node is off, in standby or in maintenance"
    } else {
        return None;
    };
    Some(format!("the cluster would not start the VM: {why}"))
}

/// The progress of an import; docs/node-record.md describes the format.
#[derive(Debug, Serialize, Deserialize)]
pub struct Record {
    /// [`Self::FORMAT`], or the format of an earlier release.
    pub format: u32,
    pub import: Import,
    /// The copy is valid only while the source still matches this value: the name of QEMU's bitmaps, or the timestamps
    /// of a stopped guest's files.
    pub basis: String,
    /// For each disk, the bytes from its start that have been copied once.
    pub copied: Vec<u64>,
    /// The original's QEMU saves its last writes when it exits.
    pub is_tracked: bool,
    /// The original is off, and the copy is identical to it.
    pub is_complete: bool,
}

impl Record {
    /// Format 1 lacks the guest's `tpm_state`.
    pub const FORMAT: u32 = 2;

    /// The name of a VM's import record on the first node.
    pub fn name(vm: &str) -> String {
        format!("import-of-{vm}")
    }
}
