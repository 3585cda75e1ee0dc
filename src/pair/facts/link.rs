//! Network interfaces: their type, whether a cable is connected, their addresses.

use std::net::Ipv4Addr;

use super::texts;
use crate::answers::load::net;
use crate::node::{Cmd, Output};

const LINKS: &str = include_str!("link.sh");

/// An address of an interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Address {
    pub address: Ipv4Addr,
    /// Network prefix length, such as 24.
    pub prefix: u8,
}

impl Address {
    /// Whether another address is in the same network.
    pub fn is_same_network(self, other: Ipv4Addr) -> bool {
        net::is_within(other, (self.address, self.prefix.min(32)))
    }
}

/// A network interface.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Link {
    /// Such as `eth0`.
    pub name: String,
    /// MAC address; empty if the interface has none.
    pub mac: String,
    /// `up`, `down`, `unknown`.
    pub state: String,
    /// Whether the interface has a carrier; `None` if the interface is down, so that the carrier can't be determined.
    pub carrier: Option<bool>,
    /// Speed in Mbit/s, if the driver reports it. For a bridge, bond or VLAN, the speed of the slowest underlying
    /// interface.
    pub megabits: Option<u64>,
    /// MTU in bytes; 0 if unknown.
    pub mtu: u32,
    /// `ethernet`, `wireless`, `bridge`, `bond`, `vlan` or `virtual`.
    pub kind: String,
    /// IPv4 addresses.
    pub addresses: Vec<Address>,
    /// The default route uses this interface.
    pub default_route: bool,
    /// Gateway of the default route.
    pub gateway: Option<Ipv4Addr>,
    /// The interface has an address from DHCP.
    pub dhcp: bool,
    /// The interface is part of a bridge or a bond, or has VLANs.
    pub carries_others: bool,
}

impl Link {
    /// Whether this is an unused Ethernet interface.
    pub fn is_idle(&self) -> bool {
        self.kind == "ethernet" && self.addresses.is_empty() && !self.carries_others
    }

    /// Whether the interface has this address.
    pub fn has(&self, address: Ipv4Addr) -> bool {
        self.addresses.iter().any(|own| own.address == address)
    }
}

pub(super) fn reads() -> Vec<Cmd> {
    vec![
        Cmd::read_sh(LINKS, [""; 0]),
        Cmd::read(["ip", "-o", "-4", "addr", "show"]),
        Cmd::read(["ip", "-4", "route", "show"]),
    ]
}

pub(super) fn parse(outputs: &[Output]) -> Vec<Link> {
    let [links, addresses, routes] = texts(outputs);
    let known = |word: &str| if word == "-" { String::new() } else { word.to_owned() };
    let link = |line: &str| {
        let words: Vec<&str> = line.split('\t').collect();
        let [name, mac, state, carrier, speed, mtu, kind, ..] = words[..] else { return None };
        let after =
            |line: &'_ str, word: &str| line.split_whitespace().skip_while(|it| *it != word).nth(1).map(str::to_owned);
        let default =
            routes.lines().find(|line| line.starts_with("default ") && after(line, "dev").as_deref() == Some(name));
        Some(Link {
            name: name.to_owned(),
            mac: known(mac),
            state: known(state),
            carrier: match carrier {
                "1" => Some(true),
                "0" => Some(false),
                _ => None,
            },
            // Drivers report -1 or 65535 if the speed is unknown.
            megabits: speed.parse::<u64>().ok().filter(|speed| (1..1_000_000).contains(speed) && *speed != 65_535),
            mtu: mtu.parse().unwrap_or(0),
            kind: kind.to_owned(),
            addresses: addresses.lines().filter(|line| interface(line) == name).filter_map(parse_address).collect(),
            default_route: default.is_some(),
            gateway: default.and_then(|route| after(route, "via")?.parse().ok()),
            carries_others: words.get(7) == Some(&"lower"),
            dhcp: addresses.lines().any(|line| interface(line) == name && line.contains(" dynamic ")),
        })
    };
    links.lines().filter_map(link).filter(|link| link.name != "lo").collect()
}

/// The interface in a line such as `4: eth0.7@ens4    inet ...`.
fn interface(line: &str) -> &str {
    let word = line.split_whitespace().nth(1).unwrap_or_default();
    word.split('@').next().unwrap_or_default()
}

/// The address in a line such as `2: ens3    inet 10.0.2.15/24 brd ... scope global ens3\ ...`.
fn parse_address(line: &str) -> Option<Address> {
    let word = line.split_whitespace().skip_while(|word| *word != "inet").nth(1)?;
    let (address, prefix) = word.split_once('/').unwrap_or((word, "32"));
    Some(Address { address: address.parse().ok()?, prefix: prefix.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(texts: [&str; 3]) -> Vec<Link> {
        parse(&texts.map(|text| Output { stdout: text.as_bytes().to_vec(), ..Output::default() }))
    }

    // Combined from two lab machines: an emulated node with a bridge, and Debian 12 on one of our machines.
    const LINKS: &str = "br0\t02:fc:00:00:00:09\tup\t1\t-\t1500\tbridge\nens3\t52:54:00:12:34:56\tup\t1\t-1\t1500\tethernet\n\
        ens4\t52:54:00:12:34:57\tup\t1\t1000\t9000\tethernet\nens5\t52:54:00:12:34:58\tdown\t-\t-\t1500\tethernet\n\
        eth0.7\t52:54:00:12:34:57\tdown\t0\t-\t1500\tvlan\nlo\t00:00:00:00:00:00\tunknown\t1\t-\t65536\tvirtual\n";
    const IP_ADDR: &str = "1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever\n\
        5: br0    inet 10.0.2.15/24 brd 10.0.2.255 scope global br0\\       valid_lft forever preferred_lft forever\n\
        3: ens4    inet 10.77.0.1/24 brd 10.77.0.255 scope global ens4\\       valid_lft forever preferred_lft forever\n\
        6: eth0.7@ens4    inet 10.78.0.1/30 scope global eth0.7\\       valid_lft forever preferred_lft forever\n";
    const ROUTES: &str = "default via 10.0.2.2 dev br0 \n10.0.2.0/24 dev br0 proto kernel scope link src 10.0.2.15 \n";

    #[test]
    fn interfaces_are_parsed() {
        let links = parsed([LINKS, IP_ADDR, ROUTES]);
        let names: Vec<&str> = links.iter().map(|link| link.name.as_str()).collect();
        assert_eq!(names, ["br0", "ens3", "ens4", "ens5", "eth0.7"]);
        let [bridge, first, second, third, vlan] = &links[..] else { panic!("{links:?}") };
        assert!(bridge.default_route && bridge.kind == "bridge" && bridge.has(Ipv4Addr::new(10, 0, 2, 15)));
        assert_eq!((bridge.gateway, first.gateway), (Some(Ipv4Addr::new(10, 0, 2, 2)), None));
        assert_eq!((first.megabits, first.carrier), (None, Some(true)));
        assert_eq!((second.megabits, second.mtu), (Some(1000), 9000));
        assert_eq!((third.carrier, third.state.as_str(), third.addresses.len()), (None, "down", 0));
        assert_eq!((vlan.kind.as_str(), vlan.carrier), ("vlan", Some(false)));
        assert_eq!(vlan.addresses, [Address { address: Ipv4Addr::new(10, 78, 0, 1), prefix: 30 }]);
    }

    #[test]
    fn an_address_reaches_its_own_network() {
        let own = Address { address: Ipv4Addr::new(10, 78, 0, 1), prefix: 30 };
        assert!(own.is_same_network(Ipv4Addr::new(10, 78, 0, 2)));
        assert!(!own.is_same_network(Ipv4Addr::new(10, 78, 0, 5)));
        assert!(Address { prefix: 0, ..own }.is_same_network(Ipv4Addr::new(1, 1, 1, 1)));
        assert!(!Address { prefix: 32, ..own }.is_same_network(Ipv4Addr::new(10, 78, 0, 2)));
    }

    #[test]
    fn without_ip_there_are_no_addresses() {
        let links = parsed([LINKS, "", ""]);
        assert_eq!((links.len(), links[2].addresses.len()), (5, 0));
        assert!(parsed(["", IP_ADDR, ROUTES]).is_empty());
    }
}
