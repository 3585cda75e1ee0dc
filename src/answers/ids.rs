//! Ids in the cluster's configuration (the CIB). Ids must be unique, and a VM's name is also the id of its resource.
//!
//! A VM's parameters, operations and constraints have ids too, and so do hapair's own objects. Loading an object under
//! an id that is in use replaces the existing object: a VM named like a fencing device would remove the fencing. The
//! ids listed here come from `templates/cib/` and from the tools that add objects to the CIB.

use std::collections::HashMap;

use super::fencing::timeout_parameters;
use super::{FencingMethod, Layout, Start, Storage, Vm};

/// Operations any resource may have.
const OPERATIONS: [&str; 7] = ["start", "stop", "monitor", "promote", "demote", "notify", "monitor-promoted"];

/// What the ids of a pair are derived from.
#[derive(Debug, Clone, Copy)]
pub struct Names<'a> {
    pub nodes: [&'a str; 2],
    /// DRBD, and what mounts the file system.
    pub storage: &'a Storage,
    pub method: &'a FencingMethod,
    pub vms: &'a [Vm],
    /// Whether the cluster runs Heartbeat 2.
    pub heartbeat: bool,
}

/// Two objects with the same id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Clash {
    /// Index of the VM that causes the clash; `None` if the name of the DRBD resource causes it.
    pub vm: Option<usize>,
    /// What is wrong, and what to do.
    pub message: String,
}

impl Clash {
    /// The key in the answers file whose value causes the clash.
    pub(super) fn path(&self) -> String {
        self.vm.map_or_else(|| "storage.resource".to_owned(), |vm| format!("vms[{vm}].name"))
    }
}

/// The ids that belong to one VM, or to the pair itself.
#[derive(Default)]
struct Ids(Vec<String>);

impl Ids {
    fn add(&mut self, ids: impl IntoIterator<Item = impl Into<String>>) {
        self.0.extend(ids.into_iter().map(Into::into));
    }

    /// Adds an object, its sets of values, and the values.
    fn sets(&mut self, id: &str, values: &[(&str, &[&str])]) {
        self.add([id]);
        for (set, names) in values {
            self.add([format!("{id}-{set}")]);
            self.add(names.iter().map(|name| format!("{id}-{set}-{name}")));
        }
    }

    /// Adds a resource with its parameters.
    fn resource(&mut self, id: &str, parameters: &[&str]) {
        self.sets(id, &[("params", parameters), ("meta", &["failure-timeout", "target-role", "allow-migrate"])]);
        self.add(OPERATIONS.map(|name| format!("{id}-{name}")));
    }

    fn clone(&mut self, id: &str) {
        const META: [&str; 9] = [
            "promotable",
            "promoted-max",
            "promoted-node-max",
            "clone-max",
            "clone-node-max",
            "notify",
            "interleave",
            "resource-stickiness",
            "globally-unique",
        ];
        self.sets(id, &[("meta", &META)]);
    }

    fn fencing(&mut self, method: &FencingMethod, nodes: [&str; 2], level: Option<usize>) {
        const IPMI: [&str; 14] = [
            "priv",
            "privlvl",
            "hostname",
            "ipaddr",
            "userid",
            "passwd",
            "passwd_method",
            "interface",
            "ip",
            "username",
            "password",
            "lanplus",
            "pcmk_host_list",
            "pcmk_delay_base",
        ];
        let number = level.map_or_else(String::new, |level| format!("{level}-"));
        let mut device = |node: &str, parameters: &[&str]| {
            let id = format!("fence-{number}{node}");
            self.resource(&id, parameters);
            self.add([format!("loc-{id}")]);
            self.add(level.into_iter().flat_map(|level| {
                [format!("level-{node}-{level}"), format!("{id}-once"), format!("{id}-timeout-once")]
            }));
        };
        match method {
            FencingMethod::Ipmi { .. } => nodes.into_iter().for_each(|node| device(node, &IPMI)),
            FencingMethod::Agent { name: agent, nodes: parameters } => {
                for (node, parameters) in nodes.into_iter().zip(parameters.iter()) {
                    let mut names: Vec<&str> = parameters.iter().map(|(name, _)| name.as_str()).collect();
                    names.extend(["pcmk_host_list", "pcmk_delay_base"]);
                    names.sort_unstable();
                    names.dedup();
                    device(node, &names);
                }
                for node in nodes {
                    self.add(
                        timeout_parameters(agent).iter().map(|(limit, _)| format!("fence-{number}{node}-{limit}-own")),
                    );
                }
            }
            FencingMethod::Sbd { .. } => self.resource("fence-sbd", &["sbd_device", "pcmk_delay_base"]),
            FencingMethod::Ssh => {
                self.clone("stonithclone");
                self.resource("stonith-ssh", &["hostlist", "pcmk_delay_base"]);
            }
            FencingMethod::Levels { methods } => {
                for (index, method) in methods.iter().enumerate() {
                    self.fencing(method, nodes, Some(index + 1));
                }
            }
            FencingMethod::Watchdog { .. } => {
                self.resource("watchdog", &[]);
                self.add(["hapair-watchdog", "hapair-watchdog-timeout"]);
                let levels = level.into_iter().flat_map(|level| level..level + 6);
                self.add(levels.flat_map(|level| nodes.map(|node| format!("level-{node}-{level}"))));
            }
            FencingMethod::Manual => {}
        }
    }

    fn storage(&mut self, resource: &str) {
        let (drbd, fs) = (format!("drbd-{resource}"), format!("fs-{resource}"));
        for (id, parameters) in [
            (drbd.as_str(), &["drbd_resource"][..]),
            ("o2cb", &["cluster"]),
            (&fs, &["device", "directory", "fstype", "options"]),
        ] {
            self.clone(&format!("{id}-clone"));
            self.resource(id, parameters);
        }
        self.add([format!("{drbd}-monitor-unpromoted")]);
        self.add(["drbd-before-fs", "fs-with-drbd", "o2cb-before-fs", "fs-with-o2cb"]);
        self.add(["", "-rule", "-expression"].map(|part| format!("drbd-needs-disk{part}")));
        // The constraint that DRBD adds while its peer is outdated (crm-fence-peer.sh).
        let master = format!("{drbd}-clone");
        self.add(["", "rule-", "expr-"].map(|part| format!("drbd-fence-by-handler-{resource}-{part}{master}")));
    }
}

/// The ids of the pair's own objects.
fn of_pair(names: &Names<'_>) -> Vec<String> {
    const PROPERTIES: [&str; 16] = [
        "stonith-enabled",
        "stonith-action",
        "stonith-timeout",
        "symmetric-cluster",
        "no-quorum-policy",
        "cluster-delay",
        "stop-orphan-resources",
        "stop-orphan-actions",
        "migration-limit",
        "load-threshold",
        // Set by the cluster itself.
        "have-watchdog",
        "dc-version",
        "cluster-infrastructure",
        "cluster-name",
        "last-lrm-refresh",
        "maintenance-mode",
    ];
    let mut ids = Ids::default();
    if names.heartbeat {
        ids.add(["bootstrap"]);
        ids.add((1..=10).map(|number| format!("bootstrap{number:02}")));
        // Each object is also loaded from a file with its name.
        ids.add(["stonith"]);
        match names.method {
            FencingMethod::Ipmi { .. } => {
                for node in names.nodes {
                    let id = format!("fence-{node}");
                    let parts = ["op01", "op02", "ia", "hostname", "ipaddr", "userid", "passwd", "interface"];
                    ids.add(parts.map(|part| format!("{id}-{part}")));
                    ids.add(["", "-rule", "-expression"].map(|part| format!("loc-{id}{part}")));
                    ids.add([id, format!("stonith-{node}"), format!("stonith-{node}-location")]);
                }
            }
            _ => {
                ids.add(["stonithclone", "stonithclone-ia", "stonithclone-node_max", "stonith-ssh"]);
                ids.add(["op01", "op02", "ia", "hostlist"].map(|part| format!("stonith-ssh-{part}")));
            }
        }
        return ids.0;
    }
    ids.add(["cib-bootstrap-options"]);
    ids.add(PROPERTIES.map(|name| format!("cib-bootstrap-options-{name}")));
    ids.add(["hapair-shutdown", "hapair-shutdown-escalation", "hapair-head-start", "hapair-head-start-own"]);
    ids.add(["op-options", "op-options-timeout", "rsc-options"]);
    let defaults = ["resource-stickiness", "migration-threshold", "failure-timeout", "is-managed"];
    ids.add(defaults.map(|name| format!("rsc-options-{name}")));
    ids.fencing(names.method, names.nodes, None);
    if names.storage.start == Start::Cluster {
        ids.storage(&names.storage.resource);
    }
    // The temporary resource and constraints of `hapair drill`.
    ids.resource("hapair-drill", &["dir", "per_second", "acks"]);
    ids.add(["hapair-drill-after-fs", "hapair-drill-with-fs"]);
    ids.0
}

fn of_vm(names: &Names<'_>, vm: &Vm) -> Vec<String> {
    let (name, prefers) = (&vm.name, vm.prefer.is_some());
    let mut ids = Ids::default();
    if names.heartbeat {
        ids.add([name.clone(), format!("{name}-location")]);
        let parts = ["op01", "op02", "op03", "op04", "op05", "ia", "attr01", "attr02", "meta01", "meta-attr01"];
        ids.add(parts.map(|part| format!("{name}-{part}")));
        if prefers {
            ids.add(["", "-rule", "-expression"].map(|part| format!("loc-{name}{part}")));
        }
        return ids.0;
    }
    ids.resource(name, &["xmfile", "name", "config", "hypervisor", "migration_transport", "migrateuri", "dir"]);
    ids.add(
        ["migrate_to", "migrate_to-params", "migrate_to-options", "migrate_from"].map(|part| format!("{name}-{part}")),
    );
    if names.storage.layout == Layout::Ocfs2 {
        ids.add([format!("{name}-stop-meta"), format!("{name}-stop-reserve")]);
    }
    if names.storage.layout == Layout::DrbdPerVm {
        // The list includes the constraint that DRBD adds while the peer's copy is outdated
        // (templates/drbd/vm-fence-peer.tera).
        ids.add([format!("{name}-params-minor"), format!("{name}-params-checksum")]);
        ids.add([format!("drbd-fence-by-handler-{name}")]);
    }
    if names.storage.start == Start::Cluster {
        ids.add([format!("fs-before-{name}"), format!("{name}-with-fs")]);
    }
    ids.add([format!("{name}-meta-priority")]);
    if prefers {
        ids.add([format!("loc-{name}")]);
    }
    // Exists while a node is being replaced.
    ids.add([format!("hapair-joining-{name}")]);
    // The constraints that crm_resource creates when the VM is moved manually.
    ids.add([format!("cli-prefer-{name}")]);
    ids.add(names.nodes.map(|node| format!("cli-ban-{name}-on-{node}")));
    ids.0
}

/// The ids of the pair's own objects, and the ids of each VM.
pub fn all(names: &Names<'_>) -> (Vec<String>, Vec<Vec<String>>) {
    (of_pair(names), names.vms.iter().map(|vm| of_vm(names, vm)).collect())
}

/// Objects that would have the same id; each VM is reported once.
pub fn clashes(names: &Names<'_>) -> Vec<Clash> {
    let (pair, vms) = all(names);
    let mut clashes = Vec::new();
    let mut owners: HashMap<&str, Option<usize>> = HashMap::new();
    for id in &pair {
        if owners.insert(id, None).is_some() && clashes.is_empty() {
            let message =
                format!("with this name, two objects of the cluster would have the id {id}; use another, such as r0");
            clashes.push(Clash { vm: None, message });
        }
    }
    for (vm, ids) in vms.iter().enumerate() {
        for id in ids {
            let Some(other) = owners.insert(id, Some(vm)) else { continue };
            // Blame the VM whose name is the id itself. Two VMs with the same name are reported elsewhere.
            let name = |vm: usize| &names.vms[vm].name;
            let (blamed, whose) = match other {
                Some(other) if name(other) == name(vm) => continue,
                Some(other) if name(other) == id => (other, format!("a part of the VM {}", name(vm))),
                Some(other) => (vm, format!("a part of the VM {}", name(other))),
                None => (vm, "an object of its own".to_owned()),
            };
            if clashes.iter().all(|clash| clash.vm != Some(blamed)) {
                let name = name(blamed);
                let what = if name == id {
                    format!("{name} is")
                } else {
                    format!("with the name {name} there would be two objects {id}, which is")
                };
                let message = format!("{what} the cluster's id for {whose}; give the VM another name");
                clashes.push(Clash { vm: Some(blamed), message });
            }
        }
    }
    clashes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::{Create, InitialSync, SyncRate, VmSource};

    /// `vms` contains each VM's name and whether the VM prefers a node.
    fn clash(vms: &[(&str, bool)], method: &FencingMethod, resource: &str) -> Vec<(Option<usize>, String)> {
        let storage = Storage {
            create: Create::No,
            layout: Layout::Ocfs2,
            resource: resource.to_owned(),
            port: 7788,
            mount: "/drbd0".to_owned(),
            initial_sync: InitialSync::Full,
            sync_rate: SyncRate::Auto,
            start: Start::Cluster,
        };
        let vm = |(name, prefers): &(&str, bool)| Vm {
            prefer: prefers.then(|| "node1".to_owned()),
            ..Vm::new(*name, VmSource::Config { path: String::new() })
        };
        let vms: Vec<Vm> = vms.iter().map(vm).collect();
        let names = Names { nodes: ["node1", "node2"], storage: &storage, method, vms: &vms, heartbeat: false };
        clashes(&names).into_iter().map(|clash| (clash.vm, clash.message)).collect()
    }

    #[test]
    fn no_vm_has_the_id_of_another_object_of_the_cluster() {
        let ssh = FencingMethod::Ssh;
        assert_eq!(clash(&[("web", true), ("db", true), ("web2", false)], &ssh, "r0"), []);
        let found = clash(&[("web-monitor", false), ("web", false)], &ssh, "r0");
        let message = "web-monitor is the cluster's id for a part of the VM web; give the VM another name";
        assert_eq!(found, [(Some(0), message.to_owned())]);
        for name in ["stonith-ssh", "o2cb", "drbd-r0-clone", "hapair-drill", "cib-bootstrap-options", "fs-before-web"] {
            let found = clash(&[("web", false), (name, false)], &ssh, "r0");
            assert!(matches!(&found[..], [(Some(1), message)] if message.starts_with(name)), "{name}: {found:?}");
        }
        // An id is in use only if its object exists.
        assert_eq!(clash(&[("web", false), ("loc-web", false), ("fence-node1", false)], &ssh, "r0"), []);
        assert_eq!(clash(&[("web", true), ("loc-web", false)], &ssh, "r0").len(), 1);
        assert_eq!(clash(&[], &ssh, "with-drbd")[0].0, None);
    }
}
