//! A running pair with a mirror for each VM, on the machines of `pair.rs`: `cluster.pl` stands in for Pacemaker, LVM and libvirt.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::path::Path;

use hapair::pair::metrics::history::{History, SPANS};
use hapair::pair::metrics::{Pool, Sample, Usage};

use super::server::Server;
use crate::pair::Pair;
use crate::sshd::until;

const CIB: &str = r#"<configuration><resources><primitive id="fence-node1" class="stonith" type="fence_ipmilan"><instance_attributes id="p"><nvpair id="c" name="password" value="geheim-eins"/></instance_attributes></primitive></resources></configuration>"#;
const INSTALL: &str = "0f8c1d7a9be14c5fa3c2f1be77d0a6e4";
const PROGRAMS: &str = "crm_mon cibadmin crm_simulate crm_resource corosync-cfgtool dmsetup pvs lvs virsh";

/// Each VM with its node; `archive` has a snapshot.
const FEW: [(&str, &str); 7] = [
    ("web", "node1"),
    ("mail", "node1"),
    ("db", "node2"),
    ("files", "node2"),
    ("dns", "node1"),
    ("git", "node2"),
    ("archive", "node1"),
];

pub(crate) struct Cluster {
    pub(crate) pair: Pair,
    vms: Vec<(String, String)>,
}

fn write(root: &Path, path: &str, text: &str) {
    fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
    fs::write(root.join(path), text).unwrap();
}

impl Cluster {
    pub(crate) fn new() -> Self {
        Self::with_vms(FEW.len())
    }

    pub(super) fn with_vms(count: usize) -> Self {
        let more = (1..).map(|number| (format!("app{number:02}"), format!("node{}", number % 2 + 1)));
        let vms: Vec<_> =
            FEW.map(|(vm, node)| (vm.to_owned(), node.to_owned())).into_iter().chain(more).take(count).collect();
        let cluster = Self { pair: Pair::with(|pair, number| prepare(pair, number, &vms)), vms };
        let listed: Vec<_> =
            cluster.vms.iter().map(|(vm, _)| format!("{{ name: {vm}, memory: 2G, disk: 20G }}")).collect();
        cluster.edit_answers("vms: []", &format!("hypervisor: {{ kind: kvm }}\nvms: [{}]", listed.join(",\n  ")));
        cluster.edit_answers("/dev/sda3 }", "/dev/sda3, layout: drbd-per-vm }");
        cluster.edit_answers("cluster: web", "cluster: office");
        cluster.set_mirrors(|_, _| None);
        cluster
    }

    pub(super) fn edit_answers(&self, old: &str, new: &str) {
        let file = self.pair.place().join("web.yaml");
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(old, new)).unwrap();
    }

    /// Waits for its first look at the nodes.
    pub(super) fn serve(&self, options: &[&str]) -> Server {
        let server = Server::start(self.pair.command(&[&["web"], options].concat()));
        until("the nodes have been asked", || !server.get("").text.contains("Asking the nodes"));
        server
    }

    /// See `cluster.pl`.
    pub(super) fn state(&self) -> String {
        fs::read_to_string(self.pair.root(1).join("srv/cluster")).unwrap()
    }

    /// In place, so that it stays one file and is never empty.
    pub(super) fn edit_state(&self, old: &str, new: &str) {
        let text = self.state().replacen(old, new, 1) + &"\n".repeat(old.len());
        fs::File::options()
            .write(true)
            .open(self.pair.root(1).join("srv/cluster"))
            .unwrap()
            .write_all(text.as_bytes())
            .unwrap();
    }

    /// How often node1 has run a command that contains this.
    pub(super) fn calls(&self, part: &str) -> usize {
        fs::read_to_string(self.pair.root(1).join("srv/calls"))
            .unwrap_or_default()
            .lines()
            .filter(|line| line.contains(part))
            .count()
    }

    /// `state` gets the node's number and the VM, and returns its lines in /proc/drbd, unless the mirror is healthy.
    pub(super) fn set_mirrors(&self, state: impl Fn(usize, &str) -> Option<&'static str>) {
        for number in [1, 2] {
            let line = |(index, (vm, host)): (usize, &(String, String))| {
                let role = |node: usize| if *host == format!("node{node}") { "Primary" } else { "Secondary" };
                let healthy = format!(
                    "cs:Connected ro:{}/{} ds:UpToDate/UpToDate C r-----\n    oos:0",
                    role(number),
                    role(3 - number)
                );
                format!(" {}: {}\n", index + 1, state(number, vm).unwrap_or(&healthy))
            };
            let lines: String = self.vms.iter().enumerate().map(line).collect();
            write(&self.pair.root(number), "srv/proc/drbd", &format!("version: 8.4.11 (api:1/proto:86-101)\n{lines}"));
        }
    }

    /// A month of samples in which each VM is busier than the one before it, and the pools grow.
    pub(super) fn add_samples(&self) {
        let now = jiff::Timestamp::now().as_second();
        let usage = |index: u32, time: i64| {
            let load =
                (f64::from(index % 12 + 1) + 0.4 * f64::from(i32::try_from(time / 60 % 97).unwrap()).sin()) / 14.0;
            Usage {
                cpu: load,
                memory: 1.5e9 + 2e8 * load,
                read: 2e6 * load,
                written: 9e5,
                received: 4e5 * load,
                sent: 3e4,
            }
        };
        for number in [1, 2] {
            let root = self.pair.root(number);
            let own = || (0..).zip(&self.vms).filter(|(_, (_, node))| *node == format!("node{number}"));
            let pool = Pool { used: 820 << 30, size: 2000 << 30, full_in_days: Some(140) };
            let vms = own().map(|(index, (vm, _))| (vm.clone(), usage(index, now))).collect();
            let sample = Sample { time: now, node: Some(usage(3, now)), vms, pool: Some(pool) };
            write(
                &self.pair.run_folder(number),
                "hapair/metrics",
                &format!("{}\n", serde_json::to_string(&sample).unwrap()),
            );
            for (index, name) in
                own().take(4).map(|(index, (vm, _))| (index, format!("vm-{vm}"))).chain([(3, "node".into())])
            {
                let times = SPANS.iter().rev().flat_map(|span| {
                    (0..)
                        .take(span.slots)
                        .map(|back: i64| now - back * span.seconds)
                        .collect::<Vec<_>>()
                        .into_iter()
                        .rev()
                });
                for time in times {
                    History::add(&root.join("var/lib/hapair/metrics").join(&name), time, usage(index, time).values())
                        .unwrap();
                }
            }
        }
    }

    /// node2 loses power, and node1 notices.
    pub(crate) fn lose_node2(&self) {
        self.pair.set_power(2, false);
        self.edit_state("", "lost node2\n");
        self.set_mirrors(|_, _| Some("cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n    oos:0"));
    }
}

fn prepare(pair: &Pair, number: usize, vms: &[(String, String)]) {
    let root = pair.root(number);
    let memory = format!("MemTotal: 268435456 kB\nMemAvailable: {} kB\n", (250 - number * 9 - vms.len()) << 20);
    let record = format!(
        "hapair-record=1\ncluster=office\ninstall={INSTALL}\nnode=node{number}\npeer=node{}\nsince=2026-03-01T10:00:00Z\nversion=0.1.0\n",
        3 - number
    );
    for (path, text) in [
        ("srv/cib", CIB),
        ("srv/proc/meminfo", &memory),
        ("srv/proc/loadavg", &format!("0.{number}4 0.31 0.28 1/99 1\n")),
        ("srv/proc/modules", "kvm_intel 1 0\n"),
        ("var/lib/hapair/record", &record),
    ] {
        write(&root, path, text);
    }
    for name in ["self", "sys", "uptime", "mounts", "cpuinfo"] {
        symlink(format!("/mnt/{name}"), root.join("srv/proc").join(name)).unwrap();
    }
    let hash = hapair::pair::fencing::hash(CIB, INSTALL).unwrap();
    for (victim, by) in [("node1", "node2"), ("node2", "node1")] {
        let proof = format!(
            "victim={victim}\nby={by}\nmethod=ipmi\ndate=2026-03-01T10:20:00Z\nseconds=24\nold-boot=a\nnew-boot=b\nconfiguration={hash}\n"
        );
        write(&root, &format!("var/lib/hapair/fencing-{victim}.proved"), &proof);
    }
    for (index, (vm, _)) in vms.iter().enumerate() {
        write(
            &root,
            &format!("etc/drbd.d/vm-{vm}.res"),
            &format!("device /dev/drbd{0} minor {0};\ndisk /dev/hapair/vm-{vm};\n", index + 1),
        );
    }
    if number == 1 {
        write(&root, "srv/cluster", &vms.iter().map(|(vm, node)| format!("vm {vm} {node}\n")).collect::<String>());
    } else {
        fs::hard_link(pair.root(1).join("srv/cluster"), root.join("srv/cluster")).unwrap();
    }
    pair.program(root.join("local/cluster.pl").to_str().unwrap(), include_str!("cluster.pl"));
    for program in PROGRAMS.split(' ') {
        symlink("../cluster.pl", root.join("local/bin").join(program)).unwrap();
    }
}
