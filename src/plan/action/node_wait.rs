//! Waits for a state of the cluster or of DRBD. Only one node is queried, so the other node may be down.

use serde::{Deserialize, Serialize};

use super::given::{number, words};
use super::no_standby::without_idle_devices;
use super::wait::waiting;
use super::{Act, ProbeOutputs, Settle, State};
use crate::change::{Change, Progress};
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, ClusterView, ResourceView};
use crate::pair::drbd;
use crate::pair::drbd::mirror::HANDLER_BAN;

/// What to wait for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Goal {
    /// The node is a member of the cluster.
    Online,
    /// The resources run, on whichever node.
    Resources,
    /// All resources run, except those stopped on request.
    Started,
    /// The node is in standby and runs nothing.
    Drained,
    /// The DRBD devices are connected.
    Connected,
    /// Both copies of the DRBD devices are up to date.
    Synced,
    /// The node is ready for a failover: storage and fencing devices run, and DRBD's fence handler has lifted its bans.
    Ready,
}

/// Waits, and changes nothing.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeWait {
    /// What to wait for.
    #[serde(rename = "for")]
    pub goal: Goal,
    /// The node that the goal refers to, which need not be the queried node.
    pub node: String,
    /// Ids of cluster resources, separated by white space.
    #[serde(default, deserialize_with = "words")]
    pub resources: Vec<String>,
    /// Minor numbers of DRBD devices, separated by white space.
    #[serde(default, deserialize_with = "words")]
    pub minors: Vec<String>,
    /// The timeout in seconds.
    #[serde(deserialize_with = "number")]
    pub limit: u64,
}

impl NodeWait {
    fn what(&self) -> String {
        let node = &self.node;
        match self.goal {
            Goal::Online => format!("{node} to join the cluster"),
            Goal::Resources => format!("{} to run", self.resources.join(", ")),
            Goal::Started => "all resources to run".to_owned(),
            Goal::Drained => format!("all resources to leave {node}"),
            Goal::Connected => "DRBD to connect".to_owned(),
            Goal::Synced => "the resync".to_owned(),
            Goal::Ready => format!("{node} to be ready for a failover"),
        }
    }

    fn asks_drbd(&self) -> bool {
        matches!(self.goal, Goal::Connected | Goal::Synced)
    }

    fn evaluate_drbd(&self, proc: &str) -> State {
        let proc = drbd::proc(proc);
        let (mut missing, mut resyncs) = (Vec::new(), Vec::new());
        for minor in &self.minors {
            let Some(device) = minor.parse().ok().and_then(|minor| proc.minor(minor)) else {
                missing.push(format!("drbd{minor} is not up"));
                continue;
            };
            if device.is_in_sync() || (self.goal == Goal::Connected && device.connected()) {
                continue;
            }
            let state = format!("drbd{minor} is {} and {}/{}", device.connection, device.disk, device.peer_disk);
            // Fail only for `Synced`: a device that has not connected yet passes through these states on its way up.
            if self.goal == Goal::Synced && device.needs_repair() {
                return State::failed(state, "`hapair status` says what to do");
            }
            missing.push(state);
            resyncs.extend(&device.sync);
        }
        if missing.is_empty() {
            return State::Satisfied;
        }
        let detail = missing.join("; ");
        State::Drift(Change::new(format!("{}: {detail}", self.title())).progress(Progress {
            percent: resyncs.iter().map(|sync| sync.percent).reduce(f64::min),
            eta_seconds: resyncs.iter().filter_map(|sync| sync.eta_seconds).max(),
            detail,
        }))
    }

    fn evaluate_cluster(&self, view: &ClusterView) -> State {
        let name = &self.node;
        let Some(node) = view.node(name) else {
            return waiting(&self.title(), &[format!("{name} is not known to the cluster")]);
        };
        let state = format!("{name} is {}", node.state_label());
        let (mut missing, mut failures) = (Vec::new(), Vec::new());
        match self.goal {
            Goal::Resources => {
                missing = view.missing_resources(&self.resources);
                // Right after the start command, the cluster may still show the old target role.
                let off = view.resources.iter().filter(|it| self.resources.contains(&it.id) && it.is_target_stopped());
                missing.extend(off.map(|resource| format!("{} is off", resource.id)));
                failures = view.permanent_problems(&self.resources, &[]);
            }
            Goal::Started => {
                missing = view.missing_resources(&[]);
                let wanted = view.resources.iter().filter(|it| it.clone.is_none() && !it.is_target_stopped());
                failures = view.permanent_problems(&wanted.map(|it| it.id.clone()).collect::<Vec<_>>(), &[]);
            }
            Goal::Drained => {
                missing.extend((!node.standby || !node.is_ready()).then(|| state.clone()));
                failures.extend((node.unclean || !node.online).then_some(state));
                for resource in view.resources.iter().filter(|resource| resource.nodes.contains(name)) {
                    missing.push(format!("{} is still there", resource.id));
                    if resource.blocked || !resource.managed {
                        failures.push(format!("the cluster can't stop {} on {name}", resource.id));
                    }
                }
            }
            Goal::Ready => {
                missing.extend((node.standby || !node.is_ready()).then_some(state));
                // A stopped VM does not affect the node's readiness, but a VM that is migrating back is waited for.
                let counts = |it: &&ResourceView| it.clone.is_some() || it.pending.is_some() || it.nodes.len() > 1;
                let needed = view.resources.iter().filter(counts).chain(view.fencing_devices());
                let needed: Vec<&str> = needed.map(ResourceView::top_level_id).collect();
                missing.extend(view.down().into_iter().filter(|(id, _)| needed.contains(id)).map(|(_, what)| what));
                let bans = view.bans.iter().filter(|ban| ban.node == *name && ban.id.starts_with(HANDLER_BAN));
                missing.extend(bans.map(|ban| format!("the constraint {} is still set", ban.id)));
            }
            Goal::Online | Goal::Connected | Goal::Synced => missing.extend((!node.is_ready()).then_some(state)),
        }
        if missing.is_empty() {
            State::Satisfied
        } else if failures.is_empty() {
            waiting(&self.title(), &missing)
        } else {
            State::failed(failures.join("; "), "check /var/log/pacemaker/pacemaker.log on that node")
        }
    }
}

impl Act for NodeWait {
    fn title(&self) -> String {
        format!("wait for {}", self.what())
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![if self.asks_drbd() { Cmd::read(["cat", "/proc/drbd"]) } else { Cmd::read(CRM_MON) }]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let [output] = seen.outputs[at] else { return State::Unknown("the node was not asked".to_owned()) };
        if self.asks_drbd() {
            return self.evaluate_drbd(&output.text());
        }
        match ClusterView::parse(&output.text()) {
            Ok(view) if output.ok() => self.evaluate_cluster(&without_idle_devices(view)),
            _ => waiting(&self.title(), &["the cluster does not answer".to_owned()]),
        }
    }

    fn waits_without_lock(&self) -> bool {
        self.goal == Goal::Synced
    }

    fn settle(&self) -> Option<Settle> {
        let shell = if self.asks_drbd() { "drbdadm wait-sync all" } else { "crm_resource --wait" };
        Some(Settle::within(self.limit, self.what(), shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::status::tests::view;
    use crate::pair::cluster::BanView;

    fn wait(goal: Goal) -> NodeWait {
        NodeWait { goal, node: "node1".to_owned(), resources: Vec::new(), minors: vec!["1".to_owned()], limit: 1 }
    }

    fn verdict(state: &State) -> &'static str {
        match state {
            State::Satisfied => "done",
            State::Refused(_) => "failed",
            State::Drift(_) | State::Unknown(_) => "waits",
        }
    }

    #[test]
    fn a_resync_is_waited_for_only_while_it_can_end() {
        for (connection, disks, verdicts) in [
            ("StandAlone", "Outdated/DUnknown", ["waits", "failed"]),
            ("SyncTarget", "Inconsistent/UpToDate", ["done", "waits"]),
            ("Connected", "Diskless/UpToDate", ["done", "failed"]),
            ("Connected", "UpToDate/UpToDate", ["done", "done"]),
        ] {
            let proc = format!(" 1: cs:{connection} ro:Secondary/Primary ds:{disks} C\n");
            assert_eq!(
                [Goal::Connected, Goal::Synced].map(|goal| verdict(&wait(goal).evaluate_drbd(&proc))),
                verdicts,
                "{proc}"
            );
        }
    }

    #[test]
    fn a_node_is_drained_when_it_is_empty_and_ready_when_no_ban_is_left() {
        let verdicts =
            |view: &ClusterView| [Goal::Drained, Goal::Ready].map(|goal| verdict(&wait(goal).evaluate_cluster(view)));
        let mut view = view();
        assert_eq!(verdicts(&view), ["waits", "done"]);
        view.bans.push(BanView { id: format!("{HANDLER_BAN}vm01"), node: "node1".to_owned(), ..BanView::default() });
        assert_eq!(verdicts(&view), ["waits", "waits"]);
        (view.nodes[0].standby, view.resources[0].blocked) = (true, true);
        assert_eq!(verdicts(&view), ["failed", "waits"]);
        view.resources.clear();
        assert_eq!(verdicts(&view), ["done", "waits"]);
    }
}
