//! What `hapair vm import` and its job on the first node tell each other.

use serde::{Deserialize, Serialize};

use super::cluster::ClusterView;

/// The word after `hapair` that leads to the jobs of an import.
pub const COMMAND: &str = "import-node";
/// With the program.
pub const PROGRAM: [&str; 2] = ["hapair", COMMAND];
/// The `kind` of such a job.
pub const JOB: &str = "import";

/// A guest of another host.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Candidate {
    /// What its host knows it by: a UUID, a number, or the path of its `.vmx`.
    pub id: String,
    /// Its name there.
    pub name: String,
    /// `running`, `off` or `suspended`.
    pub state: String,
    /// A cut-over has kept it from starting again.
    pub is_disabled: bool,
    /// The command for its host that undoes this.
    pub way_back: String,
    /// As a libvirt domain.
    pub definition: String,
    /// In the order of that.
    pub disks: Vec<Disk>,
    /// Where its UEFI variables are, if they fit the nodes' firmware.
    pub uefi_variables: Option<String>,
    /// The volume or file with the state of its TPM, if the nodes' swtpm can use that state.
    #[serde(default)]
    pub tpm_state: Option<String>,
    /// The MAC address and the name in Linux of each card whose name the new hardware would change.
    #[serde(default)]
    pub card_names: Vec<(String, String)>,
    /// What will be different, each as a sentence.
    pub changes: Vec<String>,
    /// Why it can't be imported now.
    pub obstacles: Vec<String>,
}

/// A disk of such a guest.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// Its path, or its volume in Proxmox.
    pub volume: String,
    /// As its host reads it. A guest can make a raw disk look like anything.
    pub format: String,
    /// The id of its device in the running QEMU.
    pub device: String,
    /// Its size.
    pub bytes: u64,
}

/// What is imported.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Import {
    /// As the user has named it.
    pub host: String,
    /// As it was when the job began.
    pub guest: Candidate,
    /// For its cards, as the user has named them.
    pub bridges: Vec<String>,
}

/// What a job does after it has brought the copy up to date.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Goal {
    /// Nothing.
    Copy,
    /// It boots snapshots with this definition.
    Test(String),
    /// It shuts the original down, and copies the rest.
    CutOver,
    /// It copies nothing, and lets the original's QEMU forget the import.
    Discard,
}

/// The input of a job.
#[derive(Debug, Serialize, Deserialize)]
pub struct Order {
    /// From where.
    pub import: Import,
    /// How far.
    pub goal: Goal,
    /// Seconds for the test's boot, or the original's shutdown.
    pub timeout: u64,
    /// The number and the device of each volume here.
    pub targets: Vec<(u32, String)>,
}

impl Order {
    /// The device of the volume with this number, if the VM has one.
    pub fn target(&self, volume: u32) -> Option<&str> {
        self.targets.iter().find(|(number, _)| *number == volume).map(|(_, device)| device.as_str())
    }
}

/// Why the cluster would not start a new VM now. A cut-over would then leave its guest off.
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

/// How far an import is; docs/node-record.md has the format.
#[derive(Debug, Serialize, Deserialize)]
pub struct Record {
    /// [`Self::FORMAT`], or that of an earlier release.
    pub format: u32,
    /// From where.
    pub import: Import,
    /// The copy counts only while the source still has this: the name of QEMU's bitmaps, or the times of a stopped guest's files.
    pub basis: String,
    /// For each disk, the bytes from its start that have been copied once.
    pub copied: Vec<u64>,
    /// The original's QEMU saves its last writes when it ends.
    pub is_tracked: bool,
    /// The original is off, and the copy equal to it.
    pub is_complete: bool,
}

impl Record {
    /// Format 1 lacks the guest's `tpm_state`.
    pub const FORMAT: u32 = 2;

    /// Its name in the first node's record.
    pub fn name(vm: &str) -> String {
        format!("import-of-{vm}")
    }
}
