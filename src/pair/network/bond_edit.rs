//! Checks whether a node can get a bond, and computes the changes to its configuration files.

use super::bond::Bonding;
use super::{Configuration, Edit, Manager, Problem, ifupdown, netplan, networkd};

impl Configuration {
    /// The problem to report if the bond already exists with a different mode.
    pub fn other_mode(&self, bond: &Bonding<'_>) -> Option<Problem> {
        let own =
            self.get("bond-mode").filter(|own| self.has(&bond.as_network()) && *own != bond.mode.kernel_name())?;
        let next = "hapair does not change a bond that exists: correct `mode`, or the node's own files";
        Some((format!("{} has the mode {own}", bond.name), next.to_owned()))
    }

    /// Computes the file changes that add the bond. Fails if the node can't have this bond, or hapair can't write the
    /// configuration safely.
    pub fn edit_bond(&self, bond: &Bonding<'_>) -> Result<Edit, Problem> {
        let Bonding { name, first, .. } = *bond;
        if let Some(what) = self.member_problem(bond) {
            return Err((
                what,
                "correct `bonds`: the first member may have addresses or a bridge, the others nothing".to_owned(),
            ));
        }
        let refuse = |why: String| {
            let next = "create the bond yourself, at the node's console, and then continue; hapair accepts it as it is";
            (format!("hapair does not create {name}: {why}"), next.to_owned())
        };
        if self.get("network-manager").is_some() {
            return Err(refuse(format!("{first} is managed by NetworkManager")));
        }
        let manager = self.manager(&bond.as_network()).map_err(|(what, _)| refuse(what))?;
        let edited = match (self.get("unreadable"), self.get("dhcp"), manager) {
            (Some(path), ..) => Err(format!("{path} is not text in UTF-8, or larger than 256 KiB")),
            (_, Some(address), _) => Err(format!("{first} has its address {address} from DHCP")),
            (.., Manager::Ifupdown) => ifupdown::edit_bond(self, bond),
            (.., Manager::Networkd) => networkd::edit_bond(self, bond),
            (.., Manager::Netplan) => netplan::edit_bond(self, bond),
        };
        Ok(self.persistent_edit(manager, edited.map_err(refuse)?))
    }

    fn member_problem(&self, bond: &Bonding<'_>) -> Option<String> {
        let (links, bridge) = (self.all("link"), self.get("in-bridge").and(self.get("master")));
        let mut uppers = self.all("upper").into_iter().filter_map(|line| line.split_once(' '));
        let is_taken = |(card, upper): &(&str, &str)| {
            bond.members().any(|it| it == *card) && (*card, Some(*upper)) != (bond.first, bridge)
        };
        if let Some(card) = bond.members().find(|card| !links.contains(card)) {
            Some(format!("there is no interface {card}; the node has {}", links.join(", ")))
        } else if links.contains(&bond.name) {
            Some(format!("there is an interface {} already, but {} is no member of it", bond.name, bond.first))
        } else if self.get("kind") != Some("wired") {
            Some(format!("{} is a bridge or wireless", bond.first))
        } else if let Some((card, upper)) = uppers.find(is_taken) {
            Some(format!("{card} carries {upper}"))
        } else {
            bond.members()
                .skip(1)
                .find(|card| self.all("addressed").contains(card))
                .map(|card| format!("{card} has an address"))
        }
    }

    /// The interface's MTU. A bond applies its own MTU to all members.
    pub(super) fn mtu(&self) -> u32 {
        self.get("mtu").and_then(|mtu| mtu.parse().ok()).unwrap_or(1500)
    }
}
