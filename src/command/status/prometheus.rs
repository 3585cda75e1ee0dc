//! The status in Prometheus' text format. `docs/hapair.rules.yml` contains the matching alert rules.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::StatusReport;
use crate::exit;
use crate::features;
use crate::node::At;
use crate::pair::metrics::{Sample, round_to_u64};

const HELP: &[(&str, &str)] = &[
    ("healthy", "Whether hapair status finds nothing wrong."),
    ("status_timestamp_seconds", "When the nodes were asked."),
    ("troubles", "Problems that are not the consequence of another one."),
    ("node_reachable", "Whether the node answers over SSH."),
    ("node_online", "Whether the node is a member of the cluster and takes VMs."),
    ("node_memory_free_bytes", "Memory that is available to VMs that start now."),
    ("link_up", "Whether the node reaches its peer over this link of Corosync."),
    ("pool_used_ratio", "How full the data or the metadata of the thin pool is."),
    ("pool_used_bytes", "Data in the thin pool."),
    ("pool_size_bytes", "Room for data in the thin pool."),
    ("pool_full_in_seconds", "When the thin pool is full, if it keeps growing as in the last week."),
    ("cpu_ratio", "The share of its processors that the VM, or without one the node, has used in the last minute."),
    ("memory_used_bytes", "The node's memory that the VM, or without one the whole node, takes."),
    ("disk_bytes_per_second", "What the VM or the node has read or written in the last minute."),
    ("network_bytes_per_second", "What the VM or the node has received or sent in the last minute."),
    ("mirror_healthy", "Whether both copies are connected and up to date."),
    ("vm_running", "Whether the cluster runs the VM on this node."),
    ("vm_failover_ready", "Whether the running VM would start on the other node if its own were lost."),
];

/// The samples of each gauge.
pub(crate) struct Gauges<'a> {
    /// The name and the description of each metric, in the order of the output.
    pub(crate) help: Vec<(&'static str, &'static str)>,
    cluster: &'a str,
    samples: BTreeMap<&'static str, String>,
}

impl Gauges<'_> {
    pub(crate) fn set(&mut self, name: &'static str, labels: &[(&str, &str)], value: impl std::fmt::Display) {
        let label = |(key, text): &(&str, &str)| {
            format!("{key}=\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
        };
        let labels: Vec<String> = [("cluster", self.cluster)].iter().chain(labels).map(label).collect();
        let _ = writeln!(self.samples.entry(name).or_default(), "hapair_{name}{{{}}} {value}", labels.join(","));
    }

    fn sample(&mut self, node: (&str, &str), sample: &Sample) {
        let vms = sample.vms.iter().map(|(vm, usage)| (vm.as_str(), usage));
        for (vm, usage) in sample.node.iter().map(|usage| ("", usage)).chain(vms) {
            self.set("cpu_ratio", &[node, ("vm", vm)], format!("{:.3}", usage.cpu));
            self.set("memory_used_bytes", &[node, ("vm", vm)], round_to_u64(usage.memory));
            for (name, direction, rate) in [
                ("disk_bytes_per_second", "read", usage.read),
                ("disk_bytes_per_second", "written", usage.written),
                ("network_bytes_per_second", "received", usage.received),
                ("network_bytes_per_second", "sent", usage.sent),
            ] {
                self.set(name, &[node, ("vm", vm), ("direction", direction)], round_to_u64(rate));
            }
        }
        for (name, pool) in &sample.pools {
            let labels = [node, ("pool", name)];
            self.set("pool_used_bytes", &labels, pool.used);
            self.set("pool_size_bytes", &labels, pool.size);
            if let Some(days) = pool.full_in_days {
                self.set("pool_full_in_seconds", &labels, days.saturating_mul(24 * 3600));
            }
        }
    }

    pub(crate) fn flag(&mut self, name: &'static str, labels: &[(&str, &str)], value: bool) {
        self.set(name, labels, u8::from(value));
    }
}

pub(super) fn render(shown: &StatusReport<'_>) -> String {
    let (status, answers) = (&shown.status, &shown.setup.answers);
    let mut gauges = Gauges { help: HELP.to_vec(), cluster: &answers.cluster, samples: BTreeMap::new() };
    gauges.flag("healthy", &[], shown.code() == exit::DONE);
    gauges.set("status_timestamp_seconds", &[], jiff::Timestamp::now().as_second());
    // Count duplicates, because two samples must not have the same labels.
    let mut problems: BTreeMap<_, usize> = BTreeMap::new();
    for problem in status.causes() {
        *problems.entry((problem.kind.name(), problem.node.as_deref(), problem.resource.as_deref())).or_default() += 1;
    }
    for ((name, node, resource), count) in problems {
        let labels = [("name", name), ("node", node.unwrap_or_default()), ("resource", resource.unwrap_or_default())];
        gauges.set("troubles", &labels, count);
    }
    for (at, name) in At::BOTH.into_iter().zip(answers.names()) {
        let node = ("node", name);
        gauges.flag("node_reachable", &[node], status.nodes[at].is_ok());
        if let Some(view) = &status.view {
            let online = view.node(name).is_some_and(|it| it.is_ready() && !it.standby && !it.maintenance);
            gauges.flag("node_online", &[node], online);
            for vm in &status.vms {
                let runs = vm.role == "Started" && vm.node.as_deref() == Some(name);
                gauges.flag("vm_running", &[("vm", &vm.name), node], runs);
            }
        }
        let loss = &status.losses[at];
        for vm in &loss.taken_over {
            gauges.flag("vm_failover_ready", &[("vm", vm)], loss.would_start.contains(vm));
        }
        let Ok(reported) = &status.nodes[at] else { continue };
        gauges.sample(node, &reported.sample().unwrap_or_default());
        if let Some(memory) = reported.memory {
            gauges.set("node_memory_free_bytes", &[node], memory.free_mib << 20);
        }
        for link in &reported.links {
            gauges.flag("link_up", &[node, ("link", &link.number)], link.is_up());
        }
        for (name, pool) in &reported.pools {
            for (part, percent) in [("data", pool.data), ("metadata", pool.metadata)] {
                let ratio = format!("{}.{:02}", percent / 100, percent % 100);
                gauges.set("pool_used_ratio", &[node, ("pool", name), ("part", part)], ratio);
            }
        }
    }
    for mirror in &status.mirrors {
        gauges.flag("mirror_healthy", &[("resource", &mirror.resource)], mirror.healthy());
    }
    for feature in features::ALL {
        (feature.add_metrics)(status.context(answers), &mut gauges);
    }
    let family = |(name, help): &(&str, &str)| {
        let samples = gauges.samples.get(name)?;
        Some(format!("# HELP hapair_{name} {help}\n# TYPE hapair_{name} gauge\n{samples}"))
    };
    gauges.help.iter().filter_map(family).collect()
}
