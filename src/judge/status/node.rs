//! What one node reports about itself.

use std::collections::BTreeMap;

use super::corosync::{self, Link};
use super::guest::{self, Guests};
use super::handler::{self, Handler};
use super::hardware::Hardware;
use super::memory::{self, Memory};
use super::pending::{self, Domain};
use super::replicas::{self, Replicas};
use super::ups::UpsStatus;
use super::witness::Connection;
use crate::answers::{Answers, HypervisorKind, Layout};
use crate::node::named::{Outputs, Reads};
use crate::node::{At, Cmd, Lost, Pair};
use crate::pair::cluster::scheduler::Forecast;
use crate::pair::cluster::{ClusterView, is_true};
use crate::pair::drbd;
use crate::pair::fencing;
use crate::pair::health::{self, Mount};
use crate::pair::lvm::usage::{self, Room};
use crate::pair::metrics::{INTERVAL, Sample};
use crate::plan::secrets;

/// crm_mon with the last result of each action, which [`crate::pair::cluster::CRM_MON`] leaves out.
const CRM_MON: [&str; 5] = ["crm_mon", "-1", "--inactive", "--timing-details", "--output-as=xml"];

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
    /// `None` if the answers have no witness.
    pub witness: Option<Connection>,
    /// `None` if the answers have no UPS, or it was not asked.
    pub ups: Option<UpsStatus>,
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
    /// The hardware of its KVM guests, by name.
    pub domains: BTreeMap<String, Domain>,
    /// Its disks, file systems and bridges.
    pub hardware: Hardware,
    /// When `hapair node drain` has put a node into standby, by the node's name.
    pub drained: BTreeMap<String, String>,
    /// What the VMs' agent, `hapair recover` and the backups have noted, by the name of the file.
    pub notes: BTreeMap<String, String>,
}

impl NodeStatus {
    /// Queries a node in one round trip: [`reads`], and also the scheduler and the hypervisor, which take too long for a drill's polling.
    ///
    /// # Errors
    /// Why it can't be reached.
    pub fn look(answers: &Answers, pair: &Pair, at: At) -> Result<Self, Lost> {
        let mut all = reads(answers);
        all.push(("forecast", Forecast::read(answers.names()[at.peer()])));
        all.extend(guest::read(answers.hypervisor.kind).map(|read| ("guests", read)));
        all.extend((answers.hypervisor.kind == HypervisorKind::Kvm).then(|| ("domains", pending::read())));
        all.push(("hardware", Hardware::read()));
        all.extend(UpsStatus::reads(answers, at));
        // After the guests: a backup notes that it pauses one before it does.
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

    /// What it and its guests use, unless the last sample is old.
    pub fn sample(&self) -> Option<Sample> {
        let sample: Sample = serde_json::from_str(self.notes.get("metrics")?).ok()?;
        self.seconds_since(&sample.time.to_string()).is_some_and(|age| age < 3 * INTERVAL).then_some(sample)
    }

    /// Whether nothing renews its right to take over the peer's VMs.
    pub fn is_quorum_service_stopped(&self) -> bool {
        self.cluster.is_ok() && self.notes.contains_key("lease") && !self.notes.contains_key("quorum-service")
    }

    /// Why the hypervisor did not answer.
    pub fn hypervisor_error(&self) -> Option<&str> {
        self.guests.as_ref()?.as_ref().err().map(String::as_str)
    }

    /// Whether a backup may have paused this guest for its snapshots, which lasts a minute at most.
    pub fn backup_pauses(&self, vm: &str) -> bool {
        let since = self.notes.get(&format!("backup-paused-{vm}")).and_then(|time| self.seconds_since(time));
        since.is_some_and(|seconds| (0..75).contains(&seconds))
    }

    /// By this node's clock; `time` is in seconds since 1970.
    pub(super) fn seconds_since(&self, time: &str) -> Option<i64> {
        self.notes.get("now")?.parse::<i64>().ok()?.checked_sub(time.parse().ok()?)
    }

    /// Seconds since hapair has put a node into standby.
    pub fn drained_for(&self, node: &str) -> Option<i64> {
        self.seconds_since(self.drained.get(node)?)
    }

    /// The node whose data an unfinished `hapair recover split-brain` of this resource keeps.
    pub fn recovery_keeps(&self, resource: &str) -> Option<&str> {
        self.notes.get(&format!("split-brain-{resource}")).map(String::as_str)
    }

    /// Parses the outputs of [`reads`], and of what [`NodeStatus::look`] adds to them.
    pub fn parse(answers: &Answers, outputs: &Outputs) -> Self {
        let kept = fencing::parse(&outputs["fencing"]);
        let replicas = replicas::parse(answers, &outputs["drbd"]);
        let (cib, notes) = (outputs["cib"].text(), outputs["notes"].text());
        let notes = notes.lines().filter_map(|line| line.split_once(' '));
        Self {
            fencing_configuration: outputs["cib"].ok().then(|| fencing::hash(&cib, &kept.install).ok()).flatten(),
            fencing_by_sbd: fencing::by_sbd(&cib),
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
            pool: outputs.get("pool").and_then(usage::parse),
            drbd: drbd::view(&outputs["drbd"], &answers.storage.resource, 0),
            mount: Mount::find(&outputs["mounts"].text(), &answers.storage.mount),
            cluster: health::cluster_view(&outputs["cluster"]).map(|view| with_real_standby(view, &cib)),
            links: corosync::links(&outputs["links"].text()),
            witness: outputs.get("witness").map(Connection::parse),
            ups: UpsStatus::parse(outputs, &cib),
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

/// The quick queries to a node; they take one round trip.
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
        ("fencing", fencing::look()),
        ("cib", Cmd::read(["cibadmin", "-Q", "-o", "configuration"])),
        ("failed-units", Cmd::read(failed.into_iter().chain(UNITS))),
        ("sbd", fencing::sbd::look()),
        ("handler", handler::read()),
        ("printed-keys", secrets::printed_read()),
    ];
    reads.extend((answers.storage.layout == Layout::DrbdPerVm).then(|| ("pool", usage::read())));
    reads.extend(answers.witness.as_ref().map(|_| ("witness", Cmd::read(Connection::QUERY))));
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

/// Pacemaker also shows a node as in standby while it joins, though nobody has put it there. Only the CIB tells the two apart.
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
