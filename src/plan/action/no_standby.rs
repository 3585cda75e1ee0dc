//! Nodes in standby: the install never waits for something that can't run there.

use serde::{Deserialize, Serialize};

use super::{Act, ProbeOutputs, State};
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, ClusterView};

/// Refuses a pair with a node in standby. Changes nothing: somebody may be working on that node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NoStandby {
    /// Why the install can't go on; completes "node1 is in standby, so".
    pub reason: String,
}

/// Names the nodes in standby, if there are any.
pub(super) fn refusal(view: &ClusterView, reason: &str) -> Option<State> {
    // Pacemaker shows it as in standby until then, whether or not somebody has put it there.
    if let Some(node) = view.nodes.iter().find(|node| node.standby && node.pending) {
        let what = format!("{} is still joining the cluster, so {reason}", node.name);
        return Some(State::preflight(what, "run this again when it has joined, as `hapair status` shows".to_owned()));
    }
    let names: Vec<&str> = view.nodes.iter().filter(|node| node.standby).map(|node| node.name.as_str()).collect();
    let commands: Vec<String> = names.iter().map(|name| format!("crm_standby --node {name} --delete")).collect();
    let verb = if names.len() == 1 { "is" } else { "are" };
    (!names.is_empty()).then(|| {
        State::preflight(
            format!("{} {verb} in standby, so {reason}", names.join(" and ")),
            format!("end the standby, on a node where the cluster runs: {}", commands.join("; ")),
        )
    })
}

/// Leaves out the fencing devices that are stopped because the only node that may run them is in standby.
pub(super) fn without_idle_devices(mut view: ClusterView) -> ClusterView {
    if let [one, other] = &view.nodes[..]
        && one.standby != other.standby
    {
        let active = if one.standby { &other.name } else { &one.name };
        let banned = |id: &str| view.bans.iter().any(|ban| ban.resource == id && ban.node == *active);
        view.resources.retain(|it| !(it.agent.starts_with("stonith:") && it.nodes.is_empty() && banned(&it.id)));
    }
    view
}

impl Act for NoStandby {
    fn title(&self) -> String {
        "check that no node is in standby".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(CRM_MON)]
    }

    fn judge(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let mut views = At::BOTH.into_iter().filter_map(|at| ClusterView::parse(&seen.only(at).text()).ok());
        views.find_map(|view| refusal(&view, &self.reason)).unwrap_or(State::Satisfied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pair::cluster::{BanView, NodeView, ResourceView};

    fn view(standby: bool) -> ClusterView {
        let node = |name: &str, standby| NodeView { name: name.to_owned(), standby, ..NodeView::default() };
        let mut view = ClusterView { nodes: vec![node("a", false), node("b", standby)], ..ClusterView::default() };
        for name in ["a", "b"] {
            let (id, agent) = (format!("fence-{name}"), "stonith:external/ipmi".to_owned());
            view.bans.push(BanView { resource: id.clone(), node: name.to_owned(), ..BanView::default() });
            view.resources.push(ResourceView { id, agent, ..ResourceView::default() });
        }
        view
    }

    #[test]
    fn a_device_that_has_nowhere_to_run_is_not_waited_for() {
        let left =
            |standby| without_idle_devices(view(standby)).resources.into_iter().map(|it| it.id).collect::<Vec<_>>();
        assert_eq!(left(false), ["fence-a", "fence-b"]);
        assert_eq!(left(true), ["fence-b"]);
    }

    #[test]
    fn the_refusal_names_the_node_and_the_command() {
        assert_eq!(refusal(&view(false), "DRBD is down"), None);
        let Some(State::Refused(refused)) = refusal(&view(true), "DRBD is down") else { panic!("not refused") };
        assert_eq!(refused.what, "b is in standby, so DRBD is down");
        assert!(refused.next.ends_with("crm_standby --node b --delete"));
    }

    #[test]
    fn a_node_that_joins_is_not_told_to_end_its_standby() {
        let mut view = view(true);
        view.nodes[1].pending = true;
        let Some(State::Refused(refused)) = refusal(&view, "DRBD is down") else { panic!("not refused") };
        assert_eq!(refused.what, "b is still joining the cluster, so DRBD is down");
    }
}
