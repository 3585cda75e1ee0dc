//! What one node reports about itself.

use std::collections::BTreeMap;

use serde::Serialize;

use super::corosync::{self, Link};
use super::guest::{self, Guests};
use super::handler::{self, Handler};
use super::memory::{self, Memory};
use super::pool::{self, Room};
use super::replicas::{self, Replicas};
use crate::answers::{Answers, Layout};
use crate::node::{At, Cmd, Lost, Output, Pair};
use crate::pair::cluster::scheduler::Forecast;
use crate::pair::cluster::{ClusterView, NOT_CONNECTED};
use crate::pair::drbd;
use crate::pair::fencing;
use crate::plan::secrets;

/// crm_mon with the last result of each action, which [`crate::pair::cluster::CRM_MON`] leaves out.
const CRM_MON: [&str; 5] = ["crm_mon", "-1", "--inactive", "--timing-details", "--output-as=xml"];

/// Why the cluster does not answer on a fresh machine.
pub(super) const NOT_INSTALLED: &str = "Pacemaker is not installed";

/// The units that any pair may depend on. A unit that is not installed does no harm here, since it can't fail.
/// `drbd.service` is missing because hapair disables it.
const UNITS: [&str; 8] = [
    "corosync.service",
    "pacemaker.service",
    "sbd.service",
    "o2cb.service",
    "hapair-o2net.service",
    "hapair-drbd.service",
    "mountdrbd.service",
    "xen.service",
];

/// Xen identifies itself. /dev/kvm doesn't prove that KVM is there: kmod-static-nodes.service creates it in any case.
const HYPERVISOR: &str = r"cat /sys/hypervisor/type 2>/dev/null || { grep -q '^kvm_\(intel\|amd\) ' /proc/modules && echo kvm; } || echo none";

/// What one node reports about itself.
#[derive(Debug, Clone)]
pub struct NodeStatus {
    /// DRBD, as this node sees it.
    pub drbd: drbd::View,
    /// The devices of the VMs in the layout with one mirror per VM, with their names for `drbdadm`.
    pub vm_devices: Vec<(String, drbd::Device)>,
    /// How full the pool of the VMs' disks is, in the same layout.
    pub pool: Option<Room>,
    /// How the shared file system is mounted, if it is.
    pub mount: Option<Mount>,
    /// The cluster, as this node sees it, or why it does not answer.
    pub cluster: Result<ClusterView, String>,
    /// The cluster's links from this node.
    pub links: Vec<Link>,
    /// `xen`, `kvm`, `qemu` (emulation) or `none`.
    pub hypervisor: String,
    /// Load averages.
    pub load: String,
    /// Memory for VMs.
    pub memory: Option<Memory>,
    /// What it has recorded about fencing.
    pub fencing: fencing::Kept,
    /// Hash of the fencing configuration in its CIB, if the cluster is running.
    pub fencing_configuration: Option<String>,
    /// That configuration uses SBD.
    pub fencing_by_sbd: bool,
    /// The state of SBD, or why it is unknown.
    pub sbd: Result<fencing::sbd::Sbd, String>,
    /// Fencing devices and levels in its CIB; empty if the cluster is not running.
    pub fencing_objects: Vec<fencing::object::Object>,
    /// Those of [`UNITS`] that systemd reports as failed.
    pub failed_units: Vec<String>,
    /// The handler that DRBD calls when it has lost its peer.
    pub handler: Handler,
    /// Files with a key that an earlier release of hapair printed for everybody to read.
    pub printed_keys: Vec<String>,
    /// Its copies of the mirrors.
    pub replicas: Replicas,
    /// What its scheduler would do if the peer were lost; `None` if it was not asked.
    pub forecast: Option<Result<Forecast, String>>,
    /// Its guests; `None` if the hypervisor was not asked.
    pub guests: Option<Guests>,
    /// What the VMs' agent and `hapair recover` have noted, by the name of the file.
    pub notes: BTreeMap<String, String>,
}

/// A mounted file system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Mount {
    /// The device that is mounted.
    pub device: String,
    /// `ocfs2`.
    pub kind: String,
    /// It is read-only: OCFS2 switches to that after an error.
    pub read_only: bool,
}

impl NodeStatus {
    /// Queries a node in one round trip: [`reads`], and also the scheduler and the hypervisor, which take too long for a drill's polling.
    ///
    /// # Errors
    /// Why it can't be reached.
    pub fn look(answers: &Answers, pair: &Pair, at: At) -> Result<Self, Lost> {
        let kind = answers.hypervisor.kind;
        let mut all = reads(answers);
        let basic = all.len();
        all.push(Cmd::read_sh(include_str!("notes.sh"), [""; 0]));
        let has_vms = !answers.vms.is_empty();
        all.extend(has_vms.then(|| Forecast::read(answers.names()[at.peer()])));
        all.extend(guest::read(kind));
        let outputs = pair.at(at).read_all(&all)?;
        let mut node = Self::parse(answers, outputs.get(..basic).unwrap_or_default())?;
        let mut rest = outputs.iter().skip(basic);
        let notes = rest.next().map(Output::text).unwrap_or_default();
        let notes = notes.lines().filter_map(|line| line.split_once(' '));
        node.notes = notes.map(|(name, text)| (name.to_owned(), text.to_owned())).collect();
        if has_vms {
            node.forecast = rest.next().map(Forecast::parse);
        }
        node.guests = rest.next().map(|output| guest::parse(kind, output));
        if answers.hypervisor.tcg() {
            node.hypervisor = "qemu".to_owned();
        }
        Ok(node)
    }

    /// Why the hypervisor did not answer.
    pub fn hypervisor_error(&self) -> Option<&str> {
        self.guests.as_ref()?.as_ref().err().map(String::as_str)
    }

    /// The node whose data an unfinished `hapair recover split-brain` of this resource keeps.
    pub fn recovery_keeps(&self, resource: &str) -> Option<&str> {
        self.notes.get(&format!("split-brain-{resource}")).map(String::as_str)
    }

    /// Parses the outputs of [`reads`].
    ///
    /// # Errors
    /// If the number of outputs is wrong.
    pub fn parse(answers: &Answers, outputs: &[Output]) -> Result<Self, Lost> {
        let [
            drbd,
            mounts,
            cluster,
            links,
            hypervisor,
            load,
            memory,
            kept,
            cib,
            failed,
            sbd,
            handler,
            printed,
            of_layout @ ..,
        ] = outputs
        else {
            return Err(Lost::Dropped("it returned an unexpected number of outputs".to_owned()));
        };
        let kept = fencing::parse(kept);
        let replicas = replicas::parse(answers, drbd);
        Ok(Self {
            fencing_configuration: Some(cib)
                .filter(|cib| cib.ok())
                .and_then(|cib| fencing::hash(&cib.text(), &kept.install).ok()),
            fencing_by_sbd: fencing::by_sbd(&cib.text()),
            sbd: fencing::sbd::parse(sbd),
            fencing_objects: fencing::object::objects(&cib.text()).unwrap_or_default(),
            fencing: kept,
            vm_devices: if answers.storage.layout == Layout::DrbdPerVm {
                replicas::devices(&replicas)
            } else {
                Vec::new()
            },
            replicas,
            forecast: None,
            guests: None,
            notes: BTreeMap::new(),
            pool: of_layout.first().and_then(pool::parse),
            drbd: drbd::view(drbd, &answers.storage.resource, 0),
            mount: mount(&mounts.text(), &answers.storage.mount),
            cluster: cluster_view(cluster),
            links: corosync::links(&links.text()),
            hypervisor: hypervisor.line(),
            load: load.line().split_whitespace().take(3).collect::<Vec<_>>().join(" "),
            memory: memory::parse(&memory.text()),
            failed_units: failed_units(&failed.text()),
            handler: Handler::parse(&handler.text()),
            printed_keys: printed.text().lines().map(str::to_owned).collect(),
        })
    }
}

/// The quick queries to a node; they take one round trip.
#[must_use]
pub fn reads(answers: &Answers) -> Vec<Cmd> {
    let of_layout = (answers.storage.layout == Layout::DrbdPerVm).then(pool::read);
    let all = [
        replicas::read(answers),
        Cmd::read(["cat", "/proc/mounts"]),
        Cmd::read(CRM_MON),
        corosync::read(),
        Cmd::read_sh(HYPERVISOR, [] as [&str; 0]),
        Cmd::read(["cat", "/proc/loadavg"]),
        memory::read(),
        fencing::look(),
        Cmd::read(["cibadmin", "-Q", "-o", "configuration"]),
        Cmd::read(
            ["systemctl", "list-units", "--all", "--state=failed", "--plain", "--no-legend", "--"]
                .into_iter()
                .chain(UNITS),
        ),
        fencing::sbd::look(),
        handler::read(),
        secrets::printed_read(),
    ];
    all.into_iter().chain(of_layout).collect()
}

/// Names from `systemctl list-units --plain --no-legend` (systemctl(1)): the first word of each line. Without systemd: none.
fn failed_units(list: &str) -> Vec<String> {
    list.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

/// The last mount on a folder, from `/proc/mounts` (fstab(5): blanks in names are `\040`).
fn mount(mounts: &str, folder: &str) -> Option<Mount> {
    mounts.lines().rev().find_map(|line| {
        let words: Vec<&str> = line.split(' ').collect();
        let [device, place, kind, options, ..] = words.as_slice() else { return None };
        (place.replace("\\040", " ") == folder).then(|| Mount {
            device: (*device).to_owned(),
            kind: (*kind).to_owned(),
            read_only: options.split(',').any(|option| option == "ro"),
        })
    })
}

/// The cluster from the output of crm_mon, or why it does not answer.
pub(crate) fn cluster_view(output: &Output) -> Result<ClusterView, String> {
    match output.code {
        0 => ClusterView::parse(&output.text()),
        127 => Err(NOT_INSTALLED.to_owned()),
        NOT_CONNECTED => Err("Pacemaker is not running".to_owned()),
        _ => Err(output.errors().lines().last().unwrap_or("crm_mon printed no error").trim().to_owned()),
    }
}
