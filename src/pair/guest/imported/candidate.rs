//! A guest on another host, as that host describes it. Import records store these types.

use serde::{Deserialize, Serialize};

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
