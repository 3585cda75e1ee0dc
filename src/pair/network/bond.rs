//! A bond that replaces its first member, taking over that interface's addresses or its place in a bridge.

use crate::answers::{BondMode, Network};

/// Link monitoring interval in milliseconds.
pub(super) const MONITOR_INTERVAL: u32 = 100;
/// Milliseconds for which a restored link stays unused: a switch port may need 30 s before it forwards.
pub(super) const UP_DELAY: u32 = 35_000;

/// A bond on one node.
#[derive(Debug, Clone, Copy)]
pub struct Bonding<'a> {
    pub name: &'a str,
    /// The interface that the bond replaces. Both nodes prefer this member, so that with direct cables they use the
    /// same link.
    pub first: &'a str,
    /// The other member interfaces.
    pub others: &'a [String],
    pub mode: BondMode,
}

impl Bonding<'_> {
    pub(super) fn members(&self) -> impl Iterator<Item = &str> {
        [self.first].into_iter().chain(self.others.iter().map(String::as_str))
    }

    /// The bond as a [`Network`], because addresses move to a bond in the same way as to a bridge.
    pub(super) fn as_network(&self) -> Network {
        Network { bridge: self.name.to_owned(), interface: self.first.to_owned(), second_interface: None, vlan: None }
    }
}
