//! The user's configuration (the answers), validated, complete and typed. Nothing in this module contacts a node.
//!
//! [`load`] turns an answers file into [`Answers`] and reports every problem in the file at once,
//! each with its line and column. [`fields`] is the one table of keys: defaults, the JSON Schema
//! and the reference page come from it.

mod bonds;
mod cib;
pub mod design;
mod devices;
mod disk_policy;
pub mod document;
pub mod edit;
pub(crate) mod fencing;
pub mod fields;
mod fixes;
mod guest_check;
mod hypervisor;
pub mod ids;
mod interfaces;
pub mod lab;
mod link;
pub mod load;
mod networks;
mod nodes;
mod order;
mod origin;
mod packages;
mod pools;
mod provisioning;
pub mod schema;
pub mod settings;
pub(crate) mod spelling;
mod storage;
pub mod system;
mod timing;
pub mod tree;
mod user_data;
mod vms;
mod web;
pub mod written;

use std::collections::BTreeSet;

use serde::Serialize;

pub use crate::features::alerts::answers::{Alerts, Verify, WebhookFormat};
pub use crate::features::backup::answers::{Backup, Schedule, TestSchedule};
pub use crate::features::backup::destination::Destination;
pub use crate::features::backup::repository::Repository;
pub use crate::features::encryption::answers::Encryption;
pub use crate::features::ups::answers::{SNMP_DRIVER, Ups, UpsLink, driver_option};
pub use crate::features::witness::answers::Witness;
pub use bonds::{Bond, BondMode};
pub use cib::{Cib, Score};
pub use devices::{Devices, DiskBus, NicModel, PCI_PORTS};
pub use disk_policy::{DiskPolicy, SnapshotSchedule};
pub(crate) use fencing::is_public_parameter;
pub use fencing::{BMC_ONLY_REMEDY, BMC_ONLY_WARNING, Bmc, Fencing, FencingMethod};
pub use fixes::Fix;
pub use guest_check::{GuestCheck, OnHang};
pub use hypervisor::{Accelerator, Hypervisor, HypervisorKind};
pub use interfaces::StaticAddress;
pub use lab::LabProfile;
pub use link::LinkEncryption;
pub use load::{LoadError, Loaded, Problem, Problems, Secrets, file, text};
pub use networks::Network;
pub use nodes::{Connection, MAPPED_DEVICE, NodeAnswers};
pub use order::{StartOrder, start_orders};
pub use origin::{DiskFormat, Download, Machine, Origin};
pub use packages::Packages;
pub use pools::{MAIN_POOL, Pool};
pub use provisioning::{CloudInit, Os, Provisioning, UNMIRRORED_TPM};
pub use storage::{Create, InitialSync, Layout, Start, Storage, SyncRate};
pub use system::System;
pub use timing::{Timeouts, Timing};
pub use vms::{Disk, Firmware, Image, Interface, TextFile, Vm, VmSource};
pub use web::Web;

/// Shown in place of a secret, whatever its length.
pub const MASK: &str = "********";

/// A string that must not be shown: `Debug` and `Serialize` give [`MASK`].
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(zeroize::Zeroizing<String>);

impl Secret {
    /// Replaces the secret with [`MASK`]. References (`env:NAME`, `file:PATH`) are not secret and stay unchanged.
    fn mask(&mut self) {
        if !["env:", "file:"].iter().any(|kind| self.reveal().starts_with(kind)) {
            *self = Self::new(MASK);
        }
    }

    pub fn new(text: impl Into<String>) -> Self {
        Self(zeroize::Zeroizing::new(text.into()))
    }

    /// The clear text. Call this only where the secret is actually used.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(MASK)
    }
}

impl Serialize for Secret {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(MASK)
    }
}

/// The complete configuration of a pair.
#[derive(Debug, Clone, Serialize)]
pub struct Answers {
    /// Name of the cluster: 1 to 15 characters of `a-z0-9-`.
    pub cluster: String,
    /// `auto`, or a platform's id such as `debian-12`.
    pub platform: String,
    /// The two nodes, in the order of the file: the first is node number 0 of OCFS2 and number 1 of Corosync.
    pub nodes: [NodeAnswers; 2],
    /// The operating system that hapair installs on nodes with `system_disks`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub system: Option<System>,
    /// DRBD and the file system.
    pub storage: Storage,
    /// The pools beside the main pool.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pools: Vec<Pool>,
    /// How the nodes unlock their encrypted pools.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encryption: Option<Encryption>,
    #[serde(skip_serializing_if = "LinkEncryption::is_default")]
    pub link_encryption: LinkEncryption,
    pub hypervisor: Hypervisor,
    /// Where packages come from.
    pub packages: Packages,
    /// What hapair may repair on the nodes.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub fix: BTreeSet<Fix>,
    /// How a node is fenced by its peer.
    pub fencing: Fencing,
    /// The third machine that casts the tie-breaking vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub witness: Option<Witness>,
    /// How soon an unresponsive node is considered lost.
    #[serde(skip_serializing_if = "Timing::is_default")]
    pub timing: Timing,
    /// Cluster properties that users may want to tune.
    pub cib: Cib,
    /// The bonds that hapair creates.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bonds: Vec<Bond>,
    /// The bridges that hapair creates.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub networks: Vec<Network>,
    pub vms: Vec<Vm>,
    /// Where alerts are sent when the pair is not healthy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alerts: Option<Alerts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<Backup>,
    /// The UPS units that supply the nodes during a power failure.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ups: Vec<Ups>,
    /// The web interface that the nodes serve.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub web: Option<Web>,
    /// Set only in a rehearsal; an answers file can't set it.
    #[serde(skip)]
    pub lab: Option<LabProfile>,
    /// The file omits the layout or the hypervisor, and was loaded with the defaults of a new pair.
    #[serde(skip)]
    pub assumes_new_pair: bool,
}

impl Answers {
    pub fn names(&self) -> [&str; 2] {
        self.nodes.each_ref().map(|node| node.name.as_str())
    }

    /// Whether the first node runs alone, because the second node joins later.
    pub fn is_single(&self) -> bool {
        self.nodes[1].later
    }

    pub fn vm(&self, name: &str) -> Option<&Vm> {
        self.vms.iter().find(|vm| vm.name == name)
    }

    /// Replaces each inline secret with a placeholder. References to secrets stay unchanged.
    pub fn mask_secrets(&mut self) {
        self.secrets().into_iter().for_each(|(_, secret)| secret.mask());
    }

    /// Each secret, with a description.
    pub fn secrets(&mut self) -> Vec<(String, &mut Secret)> {
        let mut all = self.fencing.method.secrets();
        all.extend(self.alerts.iter_mut().flat_map(Alerts::secrets));
        all.extend(self.backup.iter_mut().flat_map(Backup::secrets));
        all.extend(self.system.iter_mut().filter_map(System::secret));
        all.extend(self.ups.iter_mut().filter_map(Ups::secret));
        all
    }

    /// Reasons to refuse these answers even though they are valid, each as a sentence for the user.
    pub fn refusals(&self) -> Vec<String> {
        let unsafe_ssh = self.fencing.method.uses_ssh() && !self.fencing.accept_unsafe_ssh && !self.is_rehearsal();
        let why = "Fencing over ssh is refused: it cannot switch off a node that hangs or has lost its network, and then both \
                   nodes write to the same data. Set fencing.method to ipmi, sbd or agent, or accept the risk with \
                   `accept_unsafe: ssh` under `fencing`.";
        if unsafe_ssh { vec![why.to_owned()] } else { Vec::new() }
    }

    /// The requested features that the platform does not support, each as a sentence. The loader already reports these
    /// if the file names the platform.
    pub fn unsupported(&self, platform: &str) -> Vec<String> {
        let heartbeat = platform == load::HEARTBEAT;
        // On every other platform, the loader has already reported id clashes.
        let (storage, method, vms) = (&self.storage, &self.fencing.method, &self.vms);
        let clashes = ids::clashes(&ids::Names { nodes: self.names(), storage, method, vms, heartbeat });
        let clashes =
            clashes.into_iter().filter(|_| heartbeat).map(|clash| format!("{}: {}", clash.path(), clash.message));
        load::unsupported(platform, self.hypervisor.kind, method)
            .into_iter()
            .map(|(section, key, message)| format!("{section}.{key}: {message}"))
            .chain(clashes)
            .collect()
    }
}
