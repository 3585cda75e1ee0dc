//! Decides whether the link between the nodes needs encryption.

use super::facts::Facts;
use crate::answers::{Answers, LinkEncryption};
use crate::node::At;

/// Whether anything but the peer can send or see packets on the network of the nodes' `address`. A switch that other
/// machines use can't be detected if neither the nodes nor the answers know any of those machines.
pub fn is_shared(answers: &Answers, facts: &[Facts; 2]) -> bool {
    let others = answers.addresses_in_shared_networks();
    At::BOTH.into_iter().any(|at| {
        let (own, peer) = (answers.nodes[at].address, answers.nodes[at.peer()].address);
        facts[at].link(own).is_some_and(|link| {
            // The install may still put the interface into a bond, and either of them into a bridge.
            let bond = answers.bonds.iter().find(|bond| bond.members[at].contains(&link.name));
            let names = [Some(&link.name), bond.map(|bond| &bond.name)];
            let is_bridged = answers.networks.iter().any(|it| names.contains(&Some(&it.on_nodes()[at].interface)));
            let is_direct = matches!(link.addresses[..], [only] if only.is_same_network(peer)
                && !others.iter().any(|other| only.is_same_network(*other)));
            let has_own_cable = !["bridge", "vlan", "wireless"].contains(&link.kind.as_str()) && !link.carries_others;
            is_bridged || link.default_route || link.dhcp || !is_direct || !has_own_cable
        })
    })
}

/// Whether the install encrypts the link. `is_needed` says that the link is shared, or is encrypted already.
pub fn is_wanted(answers: &Answers, is_needed: bool) -> bool {
    match answers.link_encryption {
        _ if answers.is_single() => false,
        LinkEncryption::Auto => is_needed,
        LinkEncryption::Always => true,
        LinkEncryption::Never => false,
    }
}
