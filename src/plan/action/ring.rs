//! Checks for an existing messaging layer: none, the package's default one-node ring, this pair's ring, or a foreign
//! cluster.
//!
//! Debian's package configures and starts a one-node ring called `debian` on 127.0.0.1. Its state would end up in the
//! pair's cluster, so that ring is removed, but only if no resource was ever defined in it. Any other cluster is
//! refused.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::undoing::UndoContext;
use super::{Act, ProbeOutputs, State, WriteCommand};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::unfit::CorosyncConfig;

const READ: &str = include_str!("ring/read.sh");
const RESET: &str = include_str!("ring/reset.sh");

/// Ensures that this node runs no messaging layer except this cluster's.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ring {
    /// Name of the cluster.
    pub cluster: String,
    /// Names of the cluster's nodes.
    pub nodes: [String; 2],
}

#[derive(Debug, Default)]
struct RingState {
    running: bool,
    cluster: String,
    names: Vec<String>,
    addresses: Vec<String>,
    /// The number of resources in the CIB; `None` if there is no CIB.
    resources: Option<u64>,
}

impl RingState {
    fn parse(text: &str) -> Self {
        let mut found = Self::default();
        for line in text.lines() {
            // `nodelist.node.0.name (str) = node1`, or `name: node1` in the file.
            let mut words = line.split_whitespace();
            let key = words.next().and_then(|word| word.trim_end_matches(':').rsplit('.').next());
            match (key, words.next_back()) {
                (Some("running"), None) => found.running = true,
                (Some(resources), None) => found.resources = found.resources.or(resources.parse().ok()),
                (Some("cluster_name"), Some(name)) => name.clone_into(&mut found.cluster),
                (Some("name"), Some(name)) => found.names.push(name.to_owned()),
                (Some("ring0_addr"), Some(address)) => found.addresses.push(address.to_owned()),
                _ => {}
            }
        }
        found
    }

    fn messaging(&self) -> CorosyncConfig<'_> {
        CorosyncConfig {
            cluster: &self.cluster,
            nodes: &self.names,
            addresses: &self.addresses,
            resources: self.resources.unwrap_or(0),
        }
    }
}

impl Act for Ring {
    fn title(&self) -> String {
        "keep the packages from forming a cluster of one".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read_sh(READ, [] as [&str; 0])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let found = RingState::parse(&seen.only(at).text());
        let messaging = found.messaging();
        if let Some(refusal) = messaging.foreign(&self.cluster, &self.nodes) {
            return State::Refused(refusal);
        }
        if messaging.is_a_cluster() {
            return State::Satisfied;
        }
        if found.running {
            return State::Drift(
                Change::new("stop the cluster of one that the package started, and remove its state")
                    .risk(Risk::RestartsCluster),
            );
        }
        if found.resources.is_some() {
            return State::drift("remove the state of the cluster of one that the package started");
        }
        State::Satisfied
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        const NONE: &str = "[ ! -e /var/lib/pacemaker/cib/cib.xml ]";
        const REMOVE: &str = r"! pidof corosync pacemakerd >/dev/null || { echo 'the cluster is still running: its state was left alone' >&2; exit 1; }
rm -rf /var/lib/corosync/* /var/lib/pacemaker/pengine/* /var/lib/pacemaker/cib/*";
        vec![script("remove the cluster's own state (the CIB)", REMOVE, NONE, [""; 0])]
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(vec![WriteCommand::new(at, Cmd::write_sh(RESET, [] as [&str; 0]))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::pair::refusal::RefusalKind;

    fn judge(text: &str) -> State {
        let ring = Ring { cluster: "xencluster".to_owned(), nodes: ["node1".to_owned(), "node2".to_owned()] };
        let out = [Output { code: 0, stdout: text.into(), stderr: Vec::new() }];
        ring.evaluate(At::First, &ProbeOutputs { outputs: [&out, &[]], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn a_fresh_machine_has_none() {
        assert_eq!(judge(""), State::Satisfied);
        // Installed, and kept from starting.
        assert_eq!(
            judge(
                "totem {\n\tcluster_name: debian\n}\nnodelist {\n\tnode {\n\t\tname: node1\n\t\tring0_addr: 127.0.0.1\n\t}\n}\n"
            ),
            State::Satisfied
        );
    }

    #[test]
    fn the_packages_own_ring_is_removed() {
        let text = "running\nnodelist.node.0.name (str) = node1\nnodelist.node.0.ring0_addr (str) = 127.0.0.1\ntotem.cluster_name (str) = debian\n0\n";
        let State::Drift(change) = judge(text) else { panic!("not drift") };
        assert_eq!(change.risk, Risk::RestartsCluster);
        assert!(matches!(judge("0\n"), State::Drift(_)));
        // Somebody has defined resources in the package's ring.
        assert!(matches!(judge(&text.replace("\n0", "\n9")), State::Refused(_)));
    }

    #[test]
    fn ours_stays_and_a_foreign_one_is_refused() {
        let ours = "running\nnodelist.node.0.name (str) = node2\nnodelist.node.0.ring0_addr (str) = 10.0.0.2\n\
            nodelist.node.1.name (str) = node1\nnodelist.node.1.ring0_addr (str) = 10.0.0.1\n\
            totem.cluster_name (str) = xencluster\n9\n";
        assert_eq!(judge(ours), State::Satisfied);
        let State::Refused(refusal) = judge(&ours.replace("node1", "other")) else { panic!("not refused") };
        assert_eq!(refusal.kind, RefusalKind::Preflight);
        assert!(refusal.what.ends_with("the cluster xencluster of node2 and other"), "{}", refusal.what);
        assert!(matches!(judge(&ours.replace("xencluster", "prod")), State::Refused(_)));
    }
}
