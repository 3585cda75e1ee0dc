//! A bond that takes the place of its first member: with that card's addresses, or in its bridge.

use crate::answers::{BondMode, Network};

/// Milliseconds between two looks at the links.
pub(super) const MONITOR: u32 = 100;
/// Milliseconds for which a link that is back stays unused: a switch's port may need 30 s until it forwards.
pub(super) const UP_DELAY: u32 = 35_000;

/// A bond on one node.
#[derive(Debug, Clone, Copy)]
pub struct Bonding<'a> {
    /// Its name.
    pub name: &'a str,
    /// The card whose place it takes. Both nodes prefer it, so that with direct cables they agree on one.
    pub first: &'a str,
    /// Its other cards.
    pub others: &'a [String],
    /// How it uses them.
    pub mode: BondMode,
}

impl Bonding<'_> {
    pub(super) fn members(&self) -> impl Iterator<Item = &str> {
        [self.first].into_iter().chain(self.others.iter().map(String::as_str))
    }

    /// The addresses move as they do to a bridge.
    pub(super) fn as_network(&self) -> Network {
        Network { bridge: self.name.to_owned(), interface: self.first.to_owned(), second_interface: None, vlan: None }
    }
}
