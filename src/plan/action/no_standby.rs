//! Checks for nodes in standby, so that the install never waits for a resource that can't run.

use serde::{Deserialize, Serialize};

use super::{Act, ProbeOutputs, Settle, State};
use crate::node::{At, Cmd};
use crate::pair::cluster::{CRM_MON, ClusterView};

const JOINING: &str = "any node that is joining the cluster";

/// Refuses a pair with a node in standby, and waits for a node that is joining. Does not end the standby, because
/// somebody may be working on that node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NoStandby {
    /// Why the install can't go on; completes "node1 is in standby, so".
    pub reason: String,
}

/// Returns a refusal that names the nodes in standby, if there are any.
pub(super) fn refusal(view: &ClusterView, reason: &str) -> Option<State> {
    // Pacemaker shows a node as in standby until it has joined, whether or not somebody has put it there.
    let names: Vec<&str> =
        view.nodes.iter().filter(|node| node.standby && !node.pending).map(|node| node.name.as_str()).collect();
    let commands: Vec<String> = names.iter().map(|name| format!("crm_standby --node {name} --delete")).collect();
    let verb = if names.len() == 1 { "is" } else { "are" };
    (!names.is_empty()).then(|| {
        State::preflight(
            format!("{} {verb} in standby, so {reason}", names.join(" and ")),
            format!("end the standby, on a node where the cluster runs: {}", commands.join("; ")),
        )
    })
}

/// Waits for a joining node instead of refusing: an install that resumes by itself after a reboot may find its own node
/// joining, and nobody is there to run it again.
fn joining(view: &ClusterView) -> Option<State> {
    let node = view.nodes.iter().find(|node| node.standby && node.pending)?;
    Some(State::drift(format!("wait for {} to join the cluster", node.name)))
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

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let mut views = At::BOTH.into_iter().filter_map(|at| ClusterView::parse(&seen.only(at).text()).ok());
        views.find_map(|view| refusal(&view, &self.reason).or_else(|| joining(&view))).unwrap_or(State::Satisfied)
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle::within(300, JOINING, r#"! crm_mon -1 --output-as=xml 2>/dev/null | grep -q ' pending="true"'"#))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;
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
    fn a_node_that_joins_is_waited_for() {
        let check = NoStandby { reason: "DRBD is down".to_owned() };
        let judge = |set: &[&str]| {
            let mut xml = include_str!("../../../tests/crm_mon/online.xml").to_owned();
            for name in set {
                xml = xml.replacen(&format!(" {name}=\"false\""), &format!(" {name}=\"true\""), 1);
            }
            let (booting, peer) = ([Output::default()], [Output { stdout: xml.into(), ..Output::default() }]);
            check.evaluate(At::First, &ProbeOutputs { outputs: [&booting, &peer], ..ProbeOutputs::NOTHING })
        };
        assert!(matches!(judge(&["standby", "pending"]), State::Drift(_)) && check.settle().is_some());
        assert_eq!(judge(&[]), State::Satisfied);
        assert!(matches!(judge(&["standby"]), State::Refused(_)));
        assert!(matches!(judge(&["standby", "standby", "pending"]), State::Refused(_)));
    }
}
