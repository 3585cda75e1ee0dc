//! The data exchanged between `hapair vm import` and its job on the first node.

use serde::{Deserialize, Serialize};

use super::cluster::ClusterView;

/// The `hapair` subcommand that runs import jobs.
pub const COMMAND: &str = "import-node";
/// The program name followed by [`COMMAND`].
pub const PROGRAM: [&str; 2] = ["hapair", COMMAND];
/// The `kind` of an import job.
pub const JOB: &str = "import";

/// A guest on another host that could be imported.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Candidate {
    /// The guest's id on the source host: a UUID, a number, or the path of its `.vmx`.
    pub id: String,
    /// The guest's name on the source host.
    pub name: String,
    /// `running`, `off` or `suspended`.
    pub state: String,
    /// A cut-over has disabled the guest, so that it can't start again on the source host.
    pub is_disabled: bool,
    /// The command that re-enables the guest on the source host.
    pub way_back: String,
    /// The guest's configuration as a libvirt domain.
    pub definition: String,
    /// In the order in which `definition` lists them.
    pub disks: Vec<Disk>,
    /// Location of the guest's UEFI variables, if they are compatible with the nodes' firmware.
    pub uefi_variables: Option<String>,
    /// The volume or file with the guest's TPM state, if the nodes' swtpm can use that state.
    #[serde(default)]
    pub tpm_state: Option<String>,
    /// The MAC address and Linux name of each network interface that the new hardware would rename.
    #[serde(default)]
    pub card_names: Vec<(String, String)>,
    /// What will be different, each as a sentence.
    pub changes: Vec<String>,
    /// Reasons why the guest can't currently be imported.
    pub obstacles: Vec<String>,
}

/// A disk of a [`Candidate`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// The disk's path, or its volume in Proxmox.
    pub volume: String,
    /// The format that the source host uses. Detection would be unsafe, since a guest can make a raw disk look like any
    /// format.
    pub format: String,
    /// The id of the disk's device in the running QEMU.
    pub device: String,
    pub bytes: u64,
}

/// What is imported.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Import {
    /// The source host, as the user named it.
    pub host: String,
    /// The guest as it was when the job started.
    pub guest: Candidate,
    /// The bridges that the user chose for the guest's network interfaces.
    pub bridges: Vec<String>,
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

/// The input of a job.
#[derive(Debug, Serialize, Deserialize)]
pub struct Order {
    pub import: Import,
    pub goal: Goal,
    /// Seconds for the test's boot, or the original's shutdown.
    pub timeout: u64,
    /// The number and local device of each volume.
    pub targets: Vec<(u32, String)>,
}

impl Order {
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
