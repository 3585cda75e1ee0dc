//! Sets a static address, possibly on the interface that hapair logs in through. The node applies the change like a new
//! bridge, with the same rollback.

use anyhow::{Context as _, Result, anyhow};
use serde::{Deserialize, Serialize};

use super::command::{Command, no_op};
use super::network_change::{self, parse};
use super::undoing::UndoContext;
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand};
use crate::answers::StaticAddress;
use crate::answers::load::net;
use crate::change::Change;
use crate::node::{At, Cmd};
use crate::pair::network;

/// The static address of one network interface.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Address {
    /// The interface name. Empty in the padding entries of the node that gets fewer addresses than its peer.
    pub interface: String,
    /// The address with its prefix length.
    pub address: String,
    /// The default gateway, or empty.
    pub gateway: String,
}

impl Address {
    fn wanted(&self) -> Option<StaticAddress> {
        let (address, prefix) = net::cidr(&self.address).ok()?;
        Some(StaticAddress { interface: self.interface.clone(), address, prefix, gateway: self.gateway.parse().ok() })
    }
}

impl Act for Address {
    fn title(&self) -> String {
        match self.wanted() {
            Some(_) => format!("give {} the address {}", self.interface, self.address),
            None => "keep the other addresses".to_owned(),
        }
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        self.wanted().iter().map(network::read_address).collect()
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let Some(wanted) = self.wanted() else { return State::Satisfied };
        let node = parse(at, seen);
        if let Some(state) = network_change::unfinished(&node) {
            return state;
        }
        let edit = match node.has_static(&wanted) {
            Ok(true) => return State::Satisfied,
            has => has.and_then(|_| node.edit_address(&wanted)),
        };
        let edit = match edit {
            Ok(edit) => edit,
            Err((what, next)) => return State::preflight(what, next).under_check("address"),
        };
        let lease = node.get("dhcp").map(|lease| format!(", instead of {lease} from DHCP")).unwrap_or_default();
        network_change::restored(&node, "check the address, the gateway, and that this machine can reach that address")
            .unwrap_or_else(|| {
                State::Drift(Change::new(self.title() + &lease).diff(network_change::diff(&node, &edit)))
            })
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let node = parse(at, seen);
        if let Some(orders) = network_change::continued(at, &node, &self.interface) {
            return Ok(orders);
        }
        let edit = node.edit_address(&self.wanted().context("no address")?).map_err(|(what, _)| anyhow!(what))?;
        let words = ["readdress", &self.interface, &self.address, &self.gateway];
        Ok(vec![WriteCommand::new(at, network_change::begin(words, &edit))])
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let what =
            format!("The files differ from node to node: {} yourself, or run `hapair step addresses`.", self.title());
        Ok(ByHand { decide: self.wanted().map(|_| what), ..ByHand::default() })
    }

    fn is_incremental(&self) -> bool {
        true
    }

    fn cuts_network(&self) -> bool {
        true
    }

    fn settle(&self) -> Option<Settle> {
        let shell = format!("ip -o address show | grep -qF ' {} '", self.address);
        let what = format!("a new connection, now that {} has {}", self.interface, self.address);
        self.wanted().map(|_| Settle::within(network_change::LIMIT, what, shell))
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        let title = "take back a static address".to_owned();
        vec![if self.wanted().is_some() {
            Command { cuts_network: true, ..network_change::removal(title, &self.interface) }
        } else {
            no_op(title)
        }]
    }
}
