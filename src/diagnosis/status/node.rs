//! What one node reports about itself.

use std::collections::BTreeMap;

use super::corosync::{self, Link};
use super::guest::{self, Guests};
use super::handler::{self, Handler};
use super::hardware::Hardware;
use super::memory::{self, Memory};
use super::pending::{self, Domain};
use super::replicas::{self, Replicas};
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::features;
use crate::node::named::{Outputs, Reads};
use crate::node::{At, Cmd, Pair, TransportError};
use crate::pair::cluster::scheduler::Forecast;
use crate::pair::cluster::{ClusterView, is_true};
use crate::pair::drbd;
use crate::pair::fencing;
use crate::pair::health::{self, Mount};
use crate::pair::lvm::usage::{self, Usages};
use crate::pair::metrics::{INTERVAL, Sample};
use crate::plan::secrets;

/// crm_mon with the last result of each action, which [`crate::pair::cluster::CRM_MON`] leaves out.
const CRM_MON: [&str; 5] = ["crm_mon", "-1", "--inactive", "--timing-details", "--output-as=xml"];

/// The systemd units that any pair may depend on. Listing a unit that is not installed is harmless, since it can't
/// fail. `drbd.service` is omitted because hapair disables it.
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

/// Detects the hypervisor. Xen identifies itself in sysfs. /dev/kvm doesn't prove that KVM is loaded:
/// kmod-static-nodes.service always creates the device.
const HYPERVISOR: &str = r"cat /sys/hypervisor/type 2>/dev/null || { grep -q '^kvm_\(intel\|amd\) ' /proc/modules && echo kvm; } || echo none";

/// What one node reports about itself.
#[derive(Debug, Clone)]
pub struct NodeStatus {
    /// DRBD, as this node sees it.
    pub drbd: drbd::View,
    /// With the `drbd-per-vm` layout: the VMs' DRBD devices, with their names for `drbdadm`.
    pub vm_devices: Vec<(String, drbd::Device)>,
    /// With the `drbd-per-vm` layout: how full each working pool is.
    pub pools: Usages,
    /// How the shared file system is mounted, if it is.
    pub mount: Option<Mount>,
    /// The cluster as this node sees it, or the error from querying the cluster.
    pub cluster: Result<ClusterView, String>,
    /// The cluster's links from this node.
    pub links: Vec<Link>,
    /// What the node has answered to each query, for the features that evaluate their own queries.
    pub outputs: Outputs,
    /// `xen`, `kvm`, `qemu` (emulation) or `none`.
    pub hypervisor: String,
    /// Load averages.
    pub load: String,
    /// Memory for VMs.
    pub memory: Option<Memory>,
    /// The node's stored fencing records.
    pub fencing: fencing::FencingRecords,
    /// Hash of the fencing configuration in the node's CIB, if the cluster is running.
    pub fencing_configuration: Option<String>,
    /// Whether the fencing configuration in the CIB uses SBD.
    pub fencing_by_sbd: bool,
    /// The state of SBD, or why it is unknown.
    pub sbd: Result<fencing::sbd::Sbd, String>,
    /// Fencing devices and levels in the node's CIB; empty if the cluster is not running.
    pub fencing_objects: Vec<fencing::object::FencingObject>,
    /// The units in [`UNITS`] that systemd reports as failed.
    pub failed_units: Vec<String>,
    /// The handler that DRBD calls when it has lost its peer.
    pub handler: Handler,
    /// Files containing a key that an earlier release of hapair disclosed by printing it.
    pub printed_keys: Vec<String>,
    /// The node's copies of the mirrors.
    pub replicas: Replicas,
    /// What the node's Pacemaker scheduler would do if the peer were lost; `None` if the scheduler was not queried.
    pub forecast: Option<Result<Forecast, String>>,
    /// The state of the node's guests; `None` if the hypervisor was not queried.
    pub guests: Option<Guests>,
    /// The virtual hardware of the node's KVM guests, by name.
    pub domains: BTreeMap<String, Domain>,
    /// The node's disks, file systems and bridges.
    pub hardware: Hardware,
    /// The time at which `hapair node drain` put a node into standby, by node name.
    pub drained: BTreeMap<String, String>,
    /// The notes written by the VM resource agent, `hapair recover` and the backups, by file name.
    pub notes: BTreeMap<String, String>,
}

impl NodeStatus {
    /// Queries a node in one round trip: [`reads`], plus the scheduler and the hypervisor, which are too slow for a
    /// drill's polling.
    ///
    /// # Errors
    /// Fails if the node can't be reached.
    pub fn query(answers: &Answers, pair: &Pair, at: At) -> Result<Self, TransportError> {
        let mut all = reads(answers);
        all.push(("forecast", Forecast::read(answers.names()[at.peer()])));
        all.extend(guest::read(answers.hypervisor.kind).map(|read| ("guests", read)));
        all.extend((answers.hypervisor.kind == HypervisorKind::Kvm).then(|| ("domains", pending::read())));
        all.push(("hardware", Hardware::read()));
        all.extend(features::ALL.iter().flat_map(|feature| (feature.status_reads)(answers, at)));
        // Read the notes after the guests, because a backup writes its note before it pauses a guest.
        all.push(notes());
        let mut node = Self::parse(answers, &pair.at(at).read_named(all)?);
        for operation in node.cluster.iter_mut().flat_map(|view| &mut view.operations) {
            operation.offset = node.notes.get("offset").cloned().unwrap_or_default();
        }
        if answers.hypervisor.tcg() {
            node.hypervisor = "qemu".to_owned();
        }
        Ok(node)
    }

    /// The latest resource usage of the node and its guests; `None` if the last sample is stale.
    pub fn sample(&self) -> Option<Sample> {
        let sample: Sample = serde_json::from_str(self.notes.get("metrics")?).ok()?;
        self.seconds_since(&sample.time.to_string()).is_some_and(|age| age < 3 * INTERVAL).then_some(sample)
    }

    /// Whether the service that renews the node's lease (its right to take over the peer's VMs) has stopped.
    pub fn is_quorum_service_stopped(&self) -> bool {
        self.cluster.is_ok() && self.notes.contains_key("lease") && !self.notes.contains_key("quorum-service")
    }

    /// Why the hypervisor did not answer.
    pub fn hypervisor_error(&self) -> Option<&str> {
        self.guests.as_ref()?.as_ref().err().map(String::as_str)
    }

    /// Whether hapair itself may have paused this guest for a moment.
    pub(super) fn is_paused_on_purpose(&self, vm: &str) -> bool {
        features::ALL.iter().any(|feature| (feature.pauses)(self, vm))
    }

    /// Seconds elapsed since `time` (a Unix timestamp), by this node's clock.
    pub(crate) fn seconds_since(&self, time: &str) -> Option<i64> {
        self.notes.get("now")?.parse::<i64>().ok()?.checked_sub(time.parse().ok()?)
    }

    /// Seconds since hapair put `node` into standby.
    pub fn drained_for(&self, node: &str) -> Option<i64> {
        self.seconds_since(self.drained.get(node)?)
    }

    /// The node whose data an unfinished `hapair recover split-brain` of this resource keeps.
    pub fn recovery_keeps(&self, resource: &str) -> Option<&str> {
        self.notes.get(&format!("split-brain-{resource}")).map(String::as_str)
    }

    /// Parses the outputs of [`reads`], and of what [`NodeStatus::query`] adds to them.
    pub fn parse(answers: &Answers, outputs: &Outputs) -> Self {
        let kept = fencing::parse(&outputs["fencing"]);
        let replicas = replicas::parse(answers, &outputs["drbd"]);
        let (cib, notes) = (outputs["cib"].text(), outputs["notes"].text());
        let notes = notes.lines().filter_map(|line| line.split_once(' '));
        Self {
            fencing_configuration: outputs["cib"].ok().then(|| fencing::hash(&cib, &kept.install).ok()).flatten(),
            fencing_by_sbd: fencing::uses_sbd(&cib),
            sbd: fencing::sbd::parse(&outputs["sbd"]),
            fencing_objects: fencing::object::objects(&cib).unwrap_or_default(),
            fencing: kept,
            drained: node_attribute(&cib, DRAINED),
            domains: pending::parse(&outputs["domains"].text()),
            hardware: Hardware::parse(&outputs["hardware"].text()),
            vm_devices: if answers.storage.layout == Layout::DrbdPerVm {
                replicas::devices(&replicas)
            } else {
                Vec::new()
            },
            replicas,
            forecast: outputs.get("forecast").map(Forecast::parse),
            guests: outputs.get("guests").map(|output| guest::parse(answers.hypervisor.kind, output)),
            notes: notes.map(|(name, text)| (name.to_owned(), text.to_owned())).collect(),
            pools: outputs.get("pool").map(usage::parse).unwrap_or_default(),
            drbd: drbd::view(&outputs["drbd"], &answers.storage.resource, 0),
            mount: Mount::find(&outputs["mounts"].text(), &answers.storage.mount),
            cluster: health::cluster_view(&outputs["cluster"]).map(|view| with_real_standby(view, &cib)),
            links: corosync::links(&outputs["links"].text()),
            outputs: outputs.clone(),
            hypervisor: outputs["hypervisor"].line(),
            load: outputs["load"].line().split_whitespace().take(3).collect::<Vec<_>>().join(" "),
            memory: memory::parse(&outputs["memory"].text()),
            failed_units: failed_units(&outputs["failed-units"].text()),
            handler: Handler::parse(&outputs["handler"].text()),
            printed_keys: outputs["printed-keys"].text().lines().map(str::to_owned).collect(),
        }
    }
}

/// The node attribute that `steps/operations/standby.sh` sets.
const DRAINED: &str = "hapair-drained";

/// The fast status commands for a node, which run in one round trip.
#[must_use]
pub fn reads(answers: &Answers) -> Reads {
    let failed = ["systemctl", "list-units", "--all", "--state=failed", "--plain", "--no-legend", "--"];
    let mut reads = vec![
        ("drbd", replicas::read(answers)),
        ("mounts", Cmd::read(["cat", "/proc/mounts"])),
        ("cluster", Cmd::read(CRM_MON)),
        ("links", corosync::read()),
        ("hypervisor", Cmd::read_sh(HYPERVISOR, [] as [&str; 0])),
        ("load", Cmd::read(["cat", "/proc/loadavg"])),
        ("memory", memory::read()),
        ("fencing", fencing::query()),
        ("cib", Cmd::read(["cibadmin", "-Q", "-o", "configuration"])),
        ("failed-units", Cmd::read(failed.into_iter().chain(UNITS))),
        ("sbd", fencing::sbd::query()),
        ("handler", handler::read()),
        ("printed-keys", secrets::public_keys_query()),
    ];
    reads.extend(
        (answers.storage.layout == Layout::DrbdPerVm)
            .then(|| ("pool", usage::read(answers.all_pools().iter().map(|pool| &pool.name)))),
    );
    reads.extend(features::ALL.iter().flat_map(|feature| (feature.quick_status_reads)(answers)));
    reads
}

/// The query for [`NodeStatus::notes`].
pub(super) fn notes() -> (&'static str, Cmd) {
    ("notes", Cmd::read_sh(include_str!("notes.sh"), [""; 0]))
}

/// Names from `systemctl list-units --plain --no-legend` (systemctl(1)): the first word of each line. Without systemd: none.
fn failed_units(list: &str) -> Vec<String> {
    list.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

/// Corrects the standby flag of joining nodes. Pacemaker also shows a node as in standby while it joins; only the CIB
/// shows whether standby was really requested.
fn with_real_standby(mut view: ClusterView, cib: &str) -> ClusterView {
    for node in view.nodes.iter_mut().filter(|node| node.pending && !cib.trim().is_empty()) {
        node.standby = node_attribute(cib, "standby").get(&node.name).is_some_and(|value| is_true(value));
    }
    view
}

/// The values of a permanent node attribute, by the node's name.
fn node_attribute(cib: &str, name: &str) -> BTreeMap<String, String> {
    let Ok(document) = roxmltree::Document::parse(cib) else { return BTreeMap::new() };
    let pairs = document.descendants().filter(|pair| pair.attribute("name") == Some(name));
    let of_node = |pair: roxmltree::Node<'_, '_>| {
        Some((
            pair.ancestors().find_map(|node| node.attribute("uname"))?.to_owned(),
            pair.attribute("value")?.to_owned(),
        ))
    };
    pairs.filter_map(of_node).collect()
}

#[test]
fn a_node_that_joins_is_in_standby_only_if_somebody_has_put_it_there() {
    use crate::pair::cluster::NodeView;
    for (pending, value, standby) in [(true, "off", false), (true, "on", true), (true, "True", true), (false, "", true)]
    {
        let cib = format!(r#"<nodes><node uname="a"><a><nvpair name="standby" value="{value}"/></a></node></nodes>"#);
        let nodes =
            ["a", "b"].map(|name| NodeView { name: name.into(), standby: true, pending, ..NodeView::default() });
        let shown = ClusterView { nodes: nodes.into(), ..ClusterView::default() };
        assert!(with_real_standby(shown.clone(), "").nodes[0].standby, "the CIB has not answered");
        let view = with_real_standby(shown, &cib);
        assert_eq!([view.nodes[0].standby, view.nodes[1].standby], [standby, !pending], "{pending} {value}");
    }
}
