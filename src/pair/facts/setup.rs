//! System settings left by the OS installer that hapair can fix or use.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use crate::answers::Fix;
use crate::node::{Cmd, Output};

/// The shell function `watchdog_drivers`.
pub const WATCHDOG_DRIVERS: &str = include_str!("watchdog_drivers.sh");

/// The shell functions `active_sources` and `sources_are_unfit`.
pub const SOURCES: &str = include_str!("sources.sh");

/// Settings of the system.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SystemSetup {
    /// The repairs that would change something.
    pub wanted: BTreeSet<Fix>,
    /// Watchdog drivers that match the hardware, if the node has no watchdog yet.
    pub watchdog_drivers: Vec<String>,
    /// The node's network is managed by ifupdown.
    pub has_ifupdown: bool,
    /// The free bytes of each volume group; empty once the node has a mirror.
    pub volume_groups: BTreeMap<String, u64>,
    /// LVM looks for volume groups in logical volumes.
    pub scans_volumes: bool,
    /// The node's first name server that a guest could also use; `None` once the node has a mirror.
    pub name_server: Option<Ipv4Addr>,
}

impl SystemSetup {
    /// Whether `fix` would change anything.
    pub fn needs(&self, fix: Fix) -> bool {
        self.wanted.contains(&fix)
    }
}

pub(super) fn reads() -> Vec<Cmd> {
    vec![Cmd::read_sh(&[SOURCES, WATCHDOG_DRIVERS, include_str!("setup.sh")].concat(), [""; 0])]
}

pub(super) fn parse(outputs: &[Output]) -> SystemSetup {
    let [text] = super::texts(outputs);
    let mut found = SystemSetup::default();
    for line in text.lines() {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["sources"] => found.wanted.extend([Fix::Sources]),
            ["no-ntp"] => found.wanted.extend([Fix::Clock]),
            ["sleeps"] => found.wanted.extend([Fix::Sleep]),
            ["watchdog", driver] => {
                found.wanted.insert(Fix::Watchdog);
                found.watchdog_drivers.push(driver.to_owned());
            }
            ["ifupdown"] => found.has_ifupdown = true,
            ["scans-volumes"] => found.scans_volumes = true,
            ["group", name, free] => found.volume_groups.extend(free.parse().ok().map(|free| (name.to_owned(), free))),
            ["nameserver", address, ..] if found.name_server.is_none() => {
                found.name_server = address.parse().ok().filter(|it: &Ipv4Addr| !it.is_loopback());
            }
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::succeeds;

    #[test]
    fn the_name_server_is_the_first_that_a_guest_can_reach() {
        let found = |text: &str| parse(&[succeeds(text)]).name_server.map(|it| it.to_string()).unwrap_or_default();
        assert_eq!(found("nameserver 192.0.2.53\nnameserver 192.0.2.54\n"), "192.0.2.53");
        assert_eq!(found("nameserver 127.0.0.53\nnameserver fe80::1\nnameserver\t192.0.2.54 # office\n"), "192.0.2.54");
        assert_eq!(found("nameserver 127.0.0.1\nnameserver\n"), "");
    }
}
