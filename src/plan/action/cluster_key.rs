//! Replaces the key of a running cluster: both nodes get the new one, then their daemons load it, and the VMs keep running.
//!
//! A new key that is on disk but not loaded is dangerous: after the next boot of one node, the nodes could not
//! communicate, and one would fence the other. The cluster is therefore put into maintenance mode before the first file
//! is written, and stays in that mode until the daemons have loaded the key. The maintenance mode also shows a later
//! run that this run was interrupted. A node on which the cluster is not running gets its key from the action `file`,
//! as on a fresh pair.

use std::time::Duration;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::cib::MaintenanceHold;
use super::file::File;
use super::file::whole::reads;
use super::probe::first_ok;
use super::{Act, ByHand, ProbeOutputs, RenderedFile, State, WriteCommand};
use crate::node::{At, Cmd};

const RELOAD: &str = include_str!("cluster_key/reload.sh");
const HOLD: MaintenanceHold = MaintenanceHold("hapair-new-key");

/// The key of the cluster's daemons.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterKey {
    /// The path of the key file.
    pub path: String,
    /// Template from which the content is rendered.
    #[serde(default)]
    pub template: Option<String>,
    /// Content of the file.
    #[serde(default)]
    pub content: Option<String>,
    /// `base64` when `content` is binary.
    #[serde(default)]
    pub encoding: String,
    /// The file mode, in octal.
    pub mode: String,
    /// `corosync` or `heartbeat`.
    pub daemon: String,
}

impl ClusterKey {
    fn file(&self) -> File {
        File {
            path: self.path.clone(),
            template: self.template.clone(),
            content: self.content.clone(),
            encoding: self.encoding.clone(),
            mode: self.mode.clone(),
            owner: "root:root".to_owned(),
            secret: true,
        }
    }

    fn wanted(&self) -> Result<RenderedFile> {
        self.file().files().pop().with_context(|| format!("{}: the step names no key", self.path))
    }

    fn runs(at: At, seen: &ProbeOutputs<'_>) -> bool {
        let [_stat, _file, daemon, _cib] = seen.of(at);
        daemon.ok()
    }

    /// Whether the daemon is running while the key file contains a key other than the wanted one.
    fn has_other_key(at: At, seen: &ProbeOutputs<'_>, wanted: &RenderedFile) -> bool {
        let [_stat, file, _daemon, _cib] = seen.of(at);
        Self::runs(at, seen) && file.ok() && file.stdout != wanted.content
    }

    /// A node where the cluster accepts commands, and whether an earlier run left it in maintenance mode.
    fn cluster(seen: &ProbeOutputs<'_>) -> Option<(At, bool)> {
        let [_stat, _file, _daemon, cib] = seen.of_both();
        first_ok(cib).map(|(at, cib)| (at, HOLD.is_in(&cib.text())))
    }
}

impl Act for ClusterKey {
    fn title(&self) -> String {
        "replace the key of a cluster that is already running".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        let [stat, content] = reads(&self.path);
        vec![stat, content, Cmd::read(["pidof", &self.daemon]), Cmd::read(["cibadmin", "-Q", "-o", "configuration"])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let wanted = match self.wanted() {
            Ok(wanted) => wanted,
            Err(error) => return State::preflight(format!("{error:#}"), "fix the step"),
        };
        if At::BOTH.into_iter().any(|at| Self::has_other_key(at, seen, &wanted)) {
            return State::drift("replace the key of the running cluster, in maintenance mode; its VMs keep running");
        }
        if Self::cluster(seen).is_some_and(|(_, held)| held) {
            return State::drift("end the maintenance mode in which the cluster's key was replaced");
        }
        State::Satisfied
    }

    /// On a fresh pair no cluster is running.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [_stat, file, _daemon, _cib] = seen.of_both();
        let wanted = self.wanted()?;
        let cluster = Self::cluster(seen);
        let mut orders: Vec<WriteCommand> =
            cluster.iter().map(|(at, _)| WriteCommand::new(*at, HOLD.begin())).collect();
        for at in At::BOTH.into_iter().filter(|at| file[*at].stdout != wanted.content) {
            orders.extend(self.file().writes(at, seen)?);
        }
        // Reload on each node separately: a daemon that is not connected would miss a request sent by its peer.
        for at in At::BOTH.into_iter().filter(|at| Self::runs(*at, seen)) {
            orders.push(WriteCommand::new(at, Cmd::write_sh(RELOAD, [&self.daemon]).timeout(Duration::from_secs(120))));
        }
        if let Some((at, held)) = cluster {
            orders.extend(HOLD.end(held).map(|cmd| WriteCommand::new(at, cmd)));
        }
        Ok(orders)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
    use crate::plan::action::JournalFacts;

    const CIB: &str = "<configuration><crm_config/></configuration>";

    fn key() -> ClusterKey {
        serde_yaml::from_str("{path: /etc/corosync/authkey, content: NEW, mode: '0400', daemon: corosync}")
            .expect("parses")
    }

    fn out(code: i32, text: &str) -> Output {
        Output { code, stdout: text.as_bytes().to_vec(), stderr: Vec::new() }
    }

    /// A node with this key in its file, and what its cluster reports if it is running.
    fn node(key: &str, cib: Option<&str>) -> Vec<Output> {
        let stat = out(0, "400 root:root regular file\n");
        match cib {
            Some(cib) => vec![stat, out(0, key), out(0, "4711\n"), out(0, cib)],
            None => vec![stat, out(0, key), out(1, ""), out(102, "")],
        }
    }

    fn todo(nodes: [Vec<Output>; 2]) -> (State, Vec<String>) {
        let (memory, [first, second]) = (JournalFacts::default(), nodes);
        let seen = ProbeOutputs { outputs: [&first, &second], memory: &memory };
        let words = |order: &WriteCommand| {
            let argv = &order.cmd.argv;
            let what = match argv[2].as_str() {
                "-c" => "hold",
                script if script.starts_with("# Writes a whole file") => "write",
                RELOAD => "reload",
                script if script.contains("crm_simulate") => "see that nothing would stop",
                _ if argv[1] == "-D" => "let go",
                other => panic!("{other}"),
            };
            format!("{}: {what}", order.at.index() + 1)
        };
        let orders = key().writes(At::First, &seen).expect("orders");
        (key().evaluate(At::First, &seen), orders.iter().map(words).collect())
    }

    #[test]
    fn both_nodes_have_the_key_before_any_daemon_loads_it_and_the_cluster_is_held_meanwhile() {
        let (state, orders) = todo([node("OLD", Some(CIB)), node("OLD", Some(CIB))]);
        assert!(matches!(state, State::Drift(_)));
        let all = [
            "1: hold",
            "1: write",
            "2: write",
            "1: reload",
            "2: reload",
            "1: see that nothing would stop",
            "1: let go",
        ];
        assert_eq!(orders, all);
    }

    #[test]
    fn an_interrupted_replacement_is_finished() {
        let held =
            CIB.replace("<crm_config/>", "<crm_config><cluster_property_set id=\"hapair-new-key\"/></crm_config>");
        let (state, orders) = todo([node("NEW", Some(&held)), node("NEW", Some(&held))]);
        assert!(matches!(state, State::Drift(_)));
        assert_eq!(orders[1..3], ["1: reload", "2: reload"]);
        let (state, orders) = todo([node("NEW", Some(&held)), node("OLD", Some(&held))]);
        assert!(matches!(state, State::Drift(_)));
        assert_eq!(orders[1..4], ["2: write", "1: reload", "2: reload"]);
    }

    #[test]
    fn a_fresh_pair_and_one_that_has_the_key_are_left_alone() {
        for nodes in [
            [node("NEW", Some(CIB)), node("NEW", Some(CIB))],
            [node("OLD", None), node("", None)],
            // A node that was reinstalled gets the key that its peer has.
            [node("NEW", Some(CIB)), node("", None)],
        ] {
            assert_eq!(todo(nodes).0, State::Satisfied);
        }
    }
}
