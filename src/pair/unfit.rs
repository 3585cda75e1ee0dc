//! Reasons why a machine can't be a node of the pair. `check` and the steps share this code, so that they agree and
//! report each problem once.

use super::refusal::{Refusal, RefusalKind};
use crate::node::Output;

/// The command that prints whether Secure Boot is on: the fifth byte of the firmware's variable is 1.
pub const SECURE_BOOT: [&str; 6] =
    ["od", "-An", "-tu1", "-j4", "-N1", "/sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"];

/// Whether Secure Boot is on, from the output of [`SECURE_BOOT`]. Without UEFI there is no such variable.
pub fn has_secure_boot(output: &Output) -> bool {
    output.ok() && output.line() == "1"
}

/// A node with Secure Boot can't run Xen.
pub fn secure_boot() -> Refusal {
    refuse(
        "secure-boot",
        "Secure Boot is on, and Xen is not signed",
        "turn Secure Boot off in the node's firmware setup",
    )
}

/// The running kernel lacks a module. `advice` says where to get a kernel that has the module.
pub fn without_module(module: &str, release: &str, advice: &str) -> Refusal {
    let check = match module {
        "drbd" => "kernel-drbd",
        "ocfs2" => "kernel-ocfs2",
        _ => "step",
    };
    refuse(check, format!("{} has no module {module}", kernel(release)), advice)
}

/// The running kernel can't be Xen's dom0.
pub fn without_dom0(release: &str, advice: &str) -> Refusal {
    refuse("kernel-dom0", format!("{} can't be Xen's dom0", kernel(release)), advice)
}

/// Kernels for cloud machines lack hardware drivers, OCFS2 and dom0 support.
fn kernel(release: &str) -> String {
    let cloud = if release.contains("-cloud-") { " (a cloud kernel)" } else { "" };
    format!("the kernel {release}{cloud}")
}

/// Corosync's configuration on a node, and whether its cluster was ever used.
#[derive(Debug, Clone, Copy)]
pub struct CorosyncConfig<'a> {
    /// Name of the cluster; empty if there is no configuration.
    pub cluster: &'a str,
    /// Names of the cluster's nodes.
    pub nodes: &'a [String],
    /// Addresses of the cluster's nodes.
    pub addresses: &'a [String],
    /// Number of resources in the CIB.
    pub resources: u64,
}

impl CorosyncConfig<'_> {
    /// Whether the configuration extends beyond this machine. Debian's package configures a single-node ring on
    /// 127.0.0.1.
    pub fn is_a_cluster(&self) -> bool {
        self.addresses.iter().any(|address| !address.starts_with("127."))
    }

    /// Whether the configuration has this cluster name and these nodes.
    pub fn matches(&self, cluster: &str, nodes: &[impl AsRef<str>]) -> bool {
        self.cluster == cluster && same_nodes(self.nodes, nodes)
    }

    /// A refusal if the node is already in use for another cluster.
    pub fn foreign(&self, cluster: &str, nodes: &[impl AsRef<str>]) -> Option<Refusal> {
        if self.is_a_cluster() {
            let refusal = refuse(
                "clustered",
                format!("Corosync is configured for the cluster {} of {}", self.cluster, self.nodes.join(" and ")),
                "use other machines; or, if that cluster is no longer needed, stop pacemaker and corosync on this node and remove /etc/corosync/corosync.conf and /var/lib/pacemaker/cib",
            );
            return (!self.matches(cluster, nodes)).then_some(refusal);
        }
        // The default single-node ring is in use if it has resources.
        (self.resources > 0).then(|| {
            refuse(
                "clustered",
                format!("there is already a CIB with {} resources", self.resources),
                "if that cluster is no longer needed, stop pacemaker and move /var/lib/pacemaker/cib away",
            )
        })
    }
}

/// Whether both lists name the same nodes, in any order.
pub fn same_nodes(theirs: &[String], ours: &[impl AsRef<str>]) -> bool {
    theirs.len() == ours.len() && ours.iter().all(|name| theirs.iter().any(|it| it == name.as_ref()))
}

fn refuse(check: &'static str, what: impl Into<String>, next: &str) -> Refusal {
    Refusal { check, ..Refusal::new(RefusalKind::Preflight, what, next) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    fn judged(cluster: &str, nodes: &str, addresses: &str, resources: u64) -> Option<String> {
        let (nodes, addresses) = (words(nodes), words(addresses));
        let found = CorosyncConfig { cluster, nodes: &nodes, addresses: &addresses, resources };
        found.foreign("pair", &["node1", "node2"]).map(|refusal| refusal.what)
    }

    #[test]
    fn our_own_cluster_and_the_packages_ring_of_one_are_welcome() {
        assert_eq!(judged("", "", "", 0), None);
        assert_eq!(judged("debian", "node1", "127.0.0.1", 0), None);
        assert_eq!(judged("pair", "node2 node1", "10.0.0.2 10.0.0.1", 7), None);
    }

    #[test]
    fn another_cluster_is_refused() {
        let other = "Corosync is configured for the cluster web of node1 and node2";
        assert_eq!(judged("web", "node1 node2", "10.0.0.1 10.0.0.2", 0).as_deref(), Some(other));
        assert!(judged("pair", "node1 other", "10.0.0.1 10.0.0.2", 0).is_some());
        let used = "there is already a CIB with 3 resources";
        assert_eq!(judged("debian", "node1", "127.0.0.1", 3).as_deref(), Some(used));
        assert_eq!(judged("pair", "node1 node2", "127.0.0.1 127.0.0.1", 3).as_deref(), Some(used));
    }
}
