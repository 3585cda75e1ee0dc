//! A bridge for the VMs or a bond, perhaps on the interface that hapair logs in through.

use std::time::Duration;

use anyhow::{Result, anyhow};
use serde::{Deserialize, Serialize};

use super::command::Command;
use super::given::{flag, number, words};
use super::network_change::{self, parse, script};
use super::undoing::UndoContext;
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand};
use crate::answers::Network;
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::network::{self, Bonding, Configuration, Edit, Problem};

/// A bridge or a bond on one node. Both take over the addresses of an interface.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bridge {
    pub name: String,
    /// The network interface or bond that the bridge is created on.
    pub interface: String,
    /// The VLAN id on that interface; 0 means no VLAN.
    #[serde(deserialize_with = "number")]
    pub vlan: u16,
    /// The node's address for DRBD. If this address moves to the bridge, the node leaves a running cluster during the
    /// change.
    pub cluster_address: String,
    /// Whether stopping the cluster also releases the storage.
    #[serde(deserialize_with = "flag")]
    pub can_leave: bool,
    /// The VMs, none of which may be stopped when the node leaves the cluster.
    #[serde(deserialize_with = "words")]
    pub vms: Vec<String>,
    /// Addresses, besides the gateways, that must still respond after the change if they responded before.
    #[serde(deserialize_with = "words")]
    pub neighbours: Vec<String>,
    /// The interfaces to which an earlier step gives a static address.
    #[serde(default, deserialize_with = "words")]
    pub readdressed: Vec<String>,
    /// The bonds that earlier actions create.
    #[serde(default, deserialize_with = "words")]
    pub bonds: Vec<String>,
    /// `active-backup` or `lacp` makes this a bond, with `interface` as its first member.
    #[serde(default)]
    pub bond_mode: String,
    /// The bond's other members.
    #[serde(default, deserialize_with = "words")]
    pub bond_others: Vec<String>,
}

impl Bridge {
    fn network(&self) -> Network {
        Network {
            bridge: self.name.clone(),
            interface: self.interface.clone(),
            second_interface: None,
            vlan: Some(self.vlan).filter(|id| *id > 0),
        }
    }

    fn bond(&self) -> Option<Bonding<'_>> {
        let mode = serde_json::from_value(self.bond_mode.as_str().into()).ok()?;
        Some(Bonding { name: &self.name, first: &self.interface, others: &self.bond_others, mode })
    }

    fn edit(&self, node: &Configuration) -> Result<Edit, Problem> {
        self.bond().map_or_else(|| node.edit(&self.network()), |bond| node.edit_bond(&bond))
    }

    fn must_leave(&self, node: &Configuration) -> bool {
        node.get("cluster").is_some()
            && [node.all("address"), node.all("bridge-address")].concat().contains(&self.cluster_address.as_str())
    }

    fn change(&self, node: &Configuration, edit: &Edit) -> Change {
        let risk = if self.must_leave(node) { Risk::RestartsCluster } else { Risk::None };
        let summary = format!("{}, with {}", self.title(), edit.manager.name());
        Change::new(summary).diff(network_change::diff(node, edit)).risk(risk)
    }
}

impl Act for Bridge {
    fn title(&self) -> String {
        if self.bond().is_some() {
            return format!("create the bond {} of {} and {}", self.name, self.interface, self.bond_others.join(", "));
        }
        format!("create the bridge {} on {}", self.name, self.network().port())
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![network::read(&self.network())]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let node = parse(at, seen);
        if let Some(state) = network_change::unfinished(&node) {
            return state;
        }
        if let Some((what, next)) = self.bond().and_then(|bond| node.other_mode(&bond)) {
            return State::preflight(what, next).under_check("bridge");
        }
        if node.has(&self.network()) {
            return State::Satisfied;
        }
        if self.bonds.contains(&self.interface) && node.get("kind").is_none() {
            return State::Unknown(format!("the bond {} is not there yet", self.interface));
        }
        if self.readdressed.contains(&self.interface) && node.get("dhcp").is_some() {
            return State::Unknown(format!("{} does not have its static address yet", self.interface));
        }
        let edit = match self.edit(&node) {
            Ok(edit) => edit,
            Err((what, next)) => return State::preflight(what, next).under_check("bridge"),
        };
        if self.must_leave(&node) && !self.can_leave {
            let what = format!("{} carries the shared file system, which the cluster does not manage", self.interface);
            return State::preflight(what, "put the bridge on another interface or on a VLAN").under_check("bridge");
        }
        let hint = match self.bond() {
            Some(_) => "check the cables; `lacp` needs a switch that is set up for it, `active-backup` does not",
            None => "a switch or a provider may not allow bridges on this port",
        };
        network_change::restored(&node, hint).unwrap_or_else(|| State::Drift(self.change(&node, &edit)))
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let node = parse(at, seen);
        if let Some(orders) = network_change::continued(at, &node, &self.name) {
            return Ok(orders);
        }
        let network = self.network();
        let edit = self.edit(&node).map_err(|(what, _)| anyhow!(what))?;
        let leave = Cmd::write(script(["leave"].into_iter().chain(self.vms.iter().map(String::as_str))));
        let port = network.port();
        let others = self.bond_others.join(" ");
        let words = match self.bond() {
            Some(_) => vec!["bond", &self.name, &port, edit.manager.name(), &others],
            None => vec!["begin", &self.name, &port, edit.manager.name()],
        };
        let begin = network_change::begin(words.into_iter().chain(self.neighbours.iter().map(String::as_str)), &edit);
        // The timeout allows for the live migration of large guests.
        let leave = self.must_leave(&node).then(|| leave.timeout(Duration::from_secs(12 * 3600)));
        Ok(leave.into_iter().chain([begin]).map(|cmd| WriteCommand::new(at, cmd)).collect())
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let what =
            format!("The files differ from node to node: {} yourself, or run `hapair step network`.", self.title());
        Ok(ByHand { decide: Some(what), ..ByHand::default() })
    }

    fn is_incremental(&self) -> bool {
        true
    }

    fn cuts_network(&self) -> bool {
        true
    }

    fn settle(&self) -> Option<Settle> {
        let shell = format!("[ -e /sys/class/net/{}/lower_{} ]", self.name, self.network().port());
        Some(Settle::within(network_change::LIMIT, format!("{} to carry a new connection", self.name), shell))
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        vec![network_change::removal(
            format!("remove the {} {}", self.bond().map_or("bridge", |_| "bond"), self.name),
            &self.name,
        )]
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;

    use super::*;
    use crate::pair::refusal::RefusalKind;
    use crate::plan::action::output_of;

    fn outcome(facts: &str) -> (State, Vec<String>) {
        let bridge: Bridge = serde_yaml::from_str(
            "{name: br0, interface: eth0, vlan: 0, cluster_address: 10.0.0.1, can_leave: true, vms: web, neighbours: 10.0.0.2}",
        )
        .expect("parses");
        let file = STANDARD.encode("iface eth0 inet static\n address 10.0.0.1/24\n");
        let outputs = [output_of(format!("kind wired\naddress 10.0.0.1\nifupdown /i\nfile {file} /i\n{facts}"))];
        let seen = ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING };
        let orders = bridge.writes(At::First, &seen).unwrap_or_default();
        (bridge.evaluate(At::First, &seen), orders.iter().map(|order| order.cmd.argv[1..].join(" ")).collect())
    }

    #[test]
    fn a_bridge_counts_only_once_it_is_confirmed() {
        let begin = "begin br0 eth0 ifupdown 10.0.0.2";
        let (state, orders) = outcome("");
        assert!(
            matches!(state, State::Drift(change) if change.diff.as_ref().is_some_and(|it| it.contains("+auto br0")))
        );
        assert_eq!(orders, [begin]);
        assert_eq!(outcome("cluster").1, ["leave web", begin]);
        for (facts, expected) in
            [("busy\npending", ""), ("busy\npending\napplied", "confirm br0"), ("pending", "finish")]
        {
            let (state, orders) = outcome(&format!("{facts}\nmaster br0"));
            assert!(matches!(state, State::Drift(_)) && orders.concat() == expected, "{facts}: {state:?} {orders:?}");
        }
        assert_eq!(outcome("master br0").0, State::Satisfied);
        // The next run tries again.
        let (state, orders) = outcome("failed no new connection confirmed it");
        assert!(matches!(state, State::Refused(refusal) if refusal.kind == RefusalKind::Failed) && orders == [begin]);
    }
}
