//! What already exists: DRBD, cluster messaging, a CIB, OCFS2, virtual machines, and daemons that matter.

use std::net::Ipv4Addr;

use crate::node::{Cmd, Output};
use crate::pair::drbd;
use crate::pair::unfit::CorosyncConfig;

/// The default port of sshd.
pub const DEFAULT_SSH_PORT: u16 = 22;

const QUERY: &str = include_str!("presence.sh");

/// The DRBD resources in the kernel; the first versions of `drbdsetup` only know minor numbers.
const DRBD: &str = r#"[ -r /proc/drbd ] || exit 0
cat /proc/drbd
read -r _ version _ </proc/drbd
case $version in
8.0* | 8.2* | 8.3*)
	while read -r minor _; do
		case $minor in [0-9]*:) drbdsetup "/dev/drbd${minor%:}" show 2>/dev/null ;; esac
	done </proc/drbd
	;;
*) exec drbdsetup show 2>/dev/null ;;
esac"#;

/// A DRBD resource in the running kernel.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DrbdDisk {
    /// Name of the resource; empty if DRBD does not report it (8.0).
    pub resource: String,
    /// The resource's backing device, as configured.
    pub disk: String,
}

/// What already exists on a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Presence {
    /// Running daemons and package tools, by the kernel's name for them (at most 15 characters): `corosync`, `pacemakerd`,
    /// `heartbeat`, `chronyd`, `firewalld`, `apt-get`...
    pub runs: Vec<String>,
    /// The minor number of each DRBD resource whose configuration contains it.
    pub drbd_minors: Vec<(String, u32)>,
    /// The pool that DRBD's configuration names for each volume of a VM.
    pub volume_pools: std::collections::BTreeMap<String, String>,
    /// DRBD's backing devices in use.
    pub drbd_disks: Vec<DrbdDisk>,
    /// Minors of the DRBD devices that lack their connection or an up-to-date copy. DRBD 9 reports none.
    pub drbd_degraded: Vec<u32>,
    /// `cluster_name` of corosync.conf; empty if there is none.
    pub corosync_cluster: String,
    /// Node names in corosync.conf.
    pub corosync_nodes: Vec<String>,
    /// Node addresses in corosync.conf, or the network that Corosync binds to.
    pub corosync_addresses: Vec<String>,
    /// Nodes in Heartbeat's ha.cf.
    pub heartbeat_nodes: Vec<String>,
    /// The number of primitives in the CIB on the disk; `None` if there is no CIB.
    pub cib_primitives: Option<u64>,
    /// Name of the OCFS2 cluster in /etc/ocfs2/cluster.conf; empty if there is none.
    pub ocfs2_cluster: String,
    /// Where OCFS2 is mounted.
    pub ocfs2_mounts: Vec<String>,
    /// Where sshd listens: `0.0.0.0:22`, `[::]:22`, `*:22`.
    pub sshd: Vec<String>,
    /// Information about the hypervisor (`xl info`): key and value.
    pub xen_info: Vec<(String, String)>,
}

impl Presence {
    /// Whether a daemon runs.
    pub fn running(&self, name: &str) -> bool {
        self.runs.iter().any(|run| run == name)
    }

    /// A value of `xl info`.
    pub fn xen(&self, key: &str) -> Option<&str> {
        self.xen_info.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str())
    }

    /// The port on which sshd listens at an address, preferring 22 if there are several. `None` if the node does not
    /// report a port.
    pub fn ssh_port(&self, address: Ipv4Addr) -> Option<u16> {
        let own = address.to_string();
        let ports = self.sshd.iter().filter_map(|place| {
            let (address, port) = place.rsplit_once(':')?;
            // An IPv6 socket for any address also accepts IPv4 if there is no separate IPv4 socket.
            ["0.0.0.0", "*", "[::]", &own].contains(&address).then(|| port.parse::<u16>().ok())?
        });
        ports.min_by_key(|port| *port != DEFAULT_SSH_PORT)
    }

    /// Corosync's cluster and the CIB.
    pub fn messaging(&self) -> CorosyncConfig<'_> {
        CorosyncConfig {
            cluster: &self.corosync_cluster,
            nodes: &self.corosync_nodes,
            addresses: &self.corosync_addresses,
            resources: self.cib_primitives.unwrap_or(0),
        }
    }
}

pub(super) fn reads() -> Vec<Cmd> {
    vec![Cmd::read_sh(QUERY, [""; 0]), Cmd::read_sh(DRBD, [""; 0])]
}

pub(super) fn parse(outputs: &[Output]) -> Presence {
    let [seen, mirrors] = super::texts(outputs);
    let drbd_degraded =
        drbd::proc(&mirrors).devices.iter().filter(|it| !it.is_in_sync()).filter_map(|it| it.minor).collect();
    let mut found = Presence { drbd_disks: drbd_disks(&mirrors), drbd_degraded, ..Presence::default() };
    let mut section = String::new();
    for line in seen.lines() {
        if let Some((file, line)) = line.split_once(':').filter(|_| line.starts_with('/')) {
            parse_config_line(file, line, &mut section, &mut found);
            continue;
        }
        let Some((key, value)) = line.split_once('\t') else { continue };
        let value = value.trim();
        match key {
            "runs" if !found.running(value) => found.runs.push(value.to_owned()),
            "sshd" => found.sshd.push(value.to_owned()),
            "xen" => {
                let pair = value.split_once(':').map(|(key, value)| (key.trim().to_owned(), value.trim().to_owned()));
                found.xen_info.extend(pair);
            }
            _ => {}
        }
    }
    found.runs.sort();
    found
}

/// Parses one line of a configuration file or of /proc/mounts. `section` tracks the current DRBD resource or
/// cluster.conf section.
fn parse_config_line(file: &str, line: &str, section: &mut String, found: &mut Presence) {
    if file.ends_with("/cib.xml") {
        found.cib_primitives = found.cib_primitives.max(line.parse().ok());
        return;
    }
    let words: Vec<&str> = line.split_whitespace().collect();
    let [word, value, ..] = words[..] else {
        line.trim().clone_into(section);
        return;
    };
    match (file, word) {
        ("/etc/corosync/corosync.conf", "cluster_name:") => value.clone_into(&mut found.corosync_cluster),
        ("/etc/corosync/corosync.conf", "name:") => found.corosync_nodes.push(value.to_owned()),
        ("/etc/corosync/corosync.conf", "ring0_addr:" | "ring1_addr:" | "bindnetaddr:") => {
            found.corosync_addresses.push(value.to_owned());
        }
        ("/etc/ha.d/ha.cf", "node") => found.heartbeat_nodes.extend(words[1..].iter().map(|name| (*name).to_owned())),
        ("/etc/ocfs2/cluster.conf", "name") if section == "cluster:" => {
            found.ocfs2_cluster = words.last().copied().unwrap_or_default().to_owned();
        }
        ("/proc/mounts", _) => found.ocfs2_mounts.push(value.to_owned()),
        (_, "resource") => value.trim_matches(['"', '{']).clone_into(section),
        (_, "disk") => {
            let volume = crate::pair::lvm::split(value.trim_matches(['"', ';']));
            found.volume_pools.extend(volume.map(|(pool, name)| (name.to_owned(), pool.to_owned())));
        }
        (_, "device") => {
            let minor = words.iter().skip_while(|word| **word != "minor").nth(1);
            let minor = minor.and_then(|minor| minor.trim_end_matches(';').parse().ok());
            found.drbd_minors.extend(minor.map(|minor| (section.clone(), minor)));
        }
        _ => {}
    }
}

/// Backing devices in the output of `drbdsetup show`: `resource r0 {`, and in it `disk "/dev/sda3";`.
fn drbd_disks(shown: &str) -> Vec<DrbdDisk> {
    let (mut resource, mut disks) = (String::new(), Vec::new());
    for line in shown.lines() {
        let mut words = line.split_whitespace();
        match (words.next(), words.next()) {
            (Some("resource"), Some(name)) => name.trim_matches(['"', '{']).clone_into(&mut resource),
            (Some("disk"), Some(disk)) if disk.contains("/dev/") => disks.push(DrbdDisk {
                resource: resource.clone(),
                disk: disk.trim_end_matches(';').trim_matches('"').to_owned(),
            }),
            _ => {}
        }
    }
    disks
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::succeeds;

    fn presence(text: &str) -> Presence {
        parse(&[succeeds(text)])
    }

    #[test]
    fn a_fresh_node_has_nothing() {
        assert_eq!(
            presence("runs\tsystemd-timesyn\n"),
            Presence { runs: vec!["systemd-timesyn".to_owned()], ..Presence::default() }
        );
        assert!(!presence("").messaging().is_a_cluster());
    }

    // The script's output on node1 of the lab, with a VM.
    #[test]
    fn a_node_of_an_existing_pair_is_recognized() {
        let found = parse(&[
            succeeds(
                "runs\tcorosync\nruns\tpacemakerd\nruns\tcorosync\n\
            /etc/drbd.d/hapair.res:resource r0 {\n/etc/drbd.d/hapair.res:\tdevice /dev/drbd0 minor 0;\n\
            /etc/corosync/corosync.conf:\tcluster_name: pair\n/etc/corosync/corosync.conf:\t\tname: node1\n\
            /etc/corosync/corosync.conf:\t\tring0_addr: 10.77.0.1\n/etc/corosync/corosync.conf:\t\tname: node2\n\
            /etc/corosync/corosync.conf:\t\tring0_addr: 10.77.0.2\n/etc/ocfs2/cluster.conf:node:\n\
            /etc/ocfs2/cluster.conf:\tname = node1\n/etc/ocfs2/cluster.conf:cluster:\n\
            /etc/ocfs2/cluster.conf:\tname = ocfs2\n/proc/mounts:/dev/drbd0 /drbd0 ocfs2 rw 0 0\n\
            /var/lib/pacemaker/cib/cib.xml:7\n\
            xen\ttotal_memory           : 2047\nxen\tfree_memory            : 127\n\
            xen\tvirt_caps              : pv hvm hap gnttab-v1 gnttab-v2\n",
            ),
            succeeds(
                " 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n\
            1: cs:Connected ro:Primary/Primary ds:UpToDate/Diskless C r-----\n\
            2: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n\
            3: cs:WFConnection ro:Primary/Unknown ds:UpToDate/Outdated C r-----\n\
            resource r0 {\n    _this_host {\n        volume 0 {\n            device\t\t\tminor 0;\n            \
            disk\t\t\t\"/dev/sda3\";\n            meta-disk\t\t\tinternal;\n",
            ),
        ]);
        assert_eq!(found.runs, ["corosync", "pacemakerd"]);
        assert_eq!(found.drbd_degraded, [1, 2, 3]);
        assert_eq!(found.drbd_minors, [("r0".to_owned(), 0)]);
        assert_eq!(found.drbd_disks, [DrbdDisk { resource: "r0".to_owned(), disk: "/dev/sda3".to_owned() }]);
        assert_eq!((found.corosync_cluster.as_str(), found.corosync_nodes.len()), ("pair", 2));
        assert!(found.messaging().is_a_cluster());
        assert_eq!((found.cib_primitives, found.ocfs2_cluster.as_str()), (Some(7), "ocfs2"));
        assert_eq!(found.ocfs2_mounts, ["/drbd0"]);
        assert_eq!(found.xen("total_memory"), Some("2047"));
    }

    #[test]
    fn the_default_ring_of_the_package_is_no_cluster() {
        let found = presence(
            "/etc/corosync/corosync.conf:\tcluster_name: debian\n/etc/corosync/corosync.conf:\t\tring0_addr: 127.0.0.1\n",
        );
        assert!(!found.messaging().is_a_cluster());
        assert_eq!(
            presence("/etc/ha.d/ha.cf:node node1 node2\n/var/lib/heartbeat/crm/cib.xml:0\n").heartbeat_nodes,
            ["node1", "node2"]
        );
    }

    #[test]
    fn sshd_may_listen_on_another_port() {
        let port = |text: &str| presence(text).ssh_port(Ipv4Addr::new(10, 0, 0, 1));
        assert_eq!(port("sshd\t0.0.0.0:2222\nsshd\t[::]:2222\n"), Some(2222));
        assert_eq!(port("sshd\t10.0.0.1:2222\nsshd\t[::]:22\n"), Some(22));
        assert_eq!(port("sshd\t192.0.2.1:22\nsshd\t10.0.0.1:2222\n"), Some(2222));
        assert_eq!((port("sshd\t*:22\n"), port("")), (Some(22), None));
    }
}
