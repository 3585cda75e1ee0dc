//! The links between the nodes, and whether traffic passes over them.

use std::collections::HashSet;
use std::net::Ipv4Addr;

use super::{Evidence, Finding, wire};
use crate::answers::LinkEncryption;
use crate::node::At;
use crate::pair::facts::link::{Address, Link};

/// Round trips longer than this are reported, in microseconds.
const MAX_LATENCY_MICROS: u64 = 5000;
/// Links slower than this are reported, in bytes per second.
const MIN_BYTES_PER_SECOND: u64 = 10_000_000;

/// Checks the addresses, the cables and the second link.
pub(super) fn links(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let (name, node, facts) = (e.name(at), &e.answers.nodes[at], &e.facts[at]);
        let second = node.second_address;
        let other = &e.answers.nodes[at.peer()];
        for (key, address, peer) in
            [("address", Some(node.address), Some(other.address)), ("second_address", second, other.second_address)]
        {
            let Some(address) = address else { continue };
            if super::preparation::missing_static_addresses(node, facts).any(|it| it.address == address) {
                continue;
            }
            let Some(link) = facts.link(address) else {
                let own: Vec<String> =
                    facts.links.iter().flat_map(|link| &link.addresses).map(|own| own.address.to_string()).collect();
                let what = format!("no interface has the address {address} (`{key}`); the node has {}", listed(&own));
                let next = "correct the address in the answers file, or let hapair set it: add the network interface to `interfaces` of this node";
                found.push(Finding::error("address", Some(name), what, next));
                continue;
            };
            let own = link.addresses.iter().find(|own| own.address == address);
            if let (Some(own), Some(peer)) = (own, peer)
                && !own.is_same_network(peer)
            {
                let what = format!(
                    "{peer} (`{key}` of {}) is not in the network of {} ({address}/{})",
                    other.name, link.name, own.prefix
                );
                let next = "give both ends of the link addresses in the same network";
                found.push(Finding::error("address", Some(name), what, next));
            }
            // The live system's addresses are not those of the installed system.
            if let (Some(own), Some(peer), false) = (own, peer, facts.is_live)
                && let Some((rival, theirs)) = rival_address(&facts.links, link, *own, peer, key == "address")
            {
                let what = format!(
                    "{address} (`{key}`) shares its network with {theirs} on {rival}, so traffic to {} may use the wrong one",
                    other.name
                );
                let next =
                    format!("give `{key}` a network of its own on both nodes, or remove one of the two addresses");
                found.push(Finding::error("address", Some(name), what, &next));
            }
            if link.dhcp && link.addresses.len() == 1 && !e.answers.is_rehearsal() {
                let what = format!(
                    "{address} (`{key}`) is a lease of DHCP on {}, and this link ends when that changes",
                    link.name
                );
                let next = "let hapair give it a static address (`interfaces` of this node), or reserve this one in the DHCP server";
                found.push(Finding::warning("address-leased", Some(name), what, next));
            }
            if link.carrier == Some(false) || link.state == "down" {
                let what = format!("{} ({address}) has no link", link.name);
                let next = "plug the cable in, and make sure that the other end is switched on";
                found.push(Finding::error("link-down", Some(name), what, next));
            }
        }
        // With a bridge or a bond, the route and the address are both on that interface. A VLAN on the same cable
        // counts as a separate network.
        let has_ipsec = e.platform().is_some_and(|platform| platform.init == "systemd");
        let stays_clear =
            !e.answers.is_rehearsal() && (!has_ipsec || e.answers.link_encryption == LinkEncryption::Never);
        if let Some(link) = facts.link(node.address).filter(|link| link.default_route && stays_clear) {
            let what = format!(
                "{} would send unencrypted data through {} ({}), the interface of the default route",
                if e.uses_ocfs2() { "DRBD and OCFS2" } else { "DRBD" },
                link.name,
                node.address
            );
            let next = if has_ipsec {
                "delete `link_encryption: never`, or give both nodes addresses on a cable that nothing else uses"
            } else {
                "give both nodes addresses in a separate network, on a cable that nothing else uses"
            };
            found.push(Finding::warning("link-shared", Some(name), what, next));
        }
        let own = |address| facts.link(address).map(|link| &link.name);
        if let (Some(second), Some(first)) = (second.and_then(own), own(node.address))
            && first == second
        {
            let what = format!("both links use the interface {first}, and so one cable");
            let next = "give the second link an interface and a cable of its own";
            found.push(Finding::warning("second-link", Some(name), what, next));
        }
    }
    if e.answers.nodes.iter().any(|node| node.second_address.is_none()) {
        let what = "there is only one link".to_owned();
        let next =
            "add `second_address` to both nodes in the answers file; the link to the users' network is good enough";
        found.push(Finding::warning("second-link", None, what, next));
    }
}

/// Finds another interface and address through which the node may reach `peer` instead of through `own` on `link`. The packet filter
/// drops such traffic. A live migration takes the first address of its interface, so for migrations an earlier address there counts too.
fn rival_address<'a>(
    links: &'a [Link],
    link: &Link,
    own: Address,
    peer: Ipv4Addr,
    has_migrations: bool,
) -> Option<(&'a str, Ipv4Addr)> {
    links.iter().filter(|it| it.state != "down" && (has_migrations || it.name != link.name)).find_map(|it| {
        let mut earlier = it.addresses.iter().take_while(|other| other.address != own.address);
        let rival = earlier.find(|other| other.prefix >= own.prefix && other.is_same_network(peer))?;
        Some((it.name.as_str(), rival.address))
    })
}

fn listed(words: &[String]) -> String {
    if words.is_empty() { "none".to_owned() } else { words.join(", ") }
}

/// Whether the ports are free, and reachable from the peer.
pub(super) fn ports(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let Some(platform) = e.platform() else { return };
    for at in At::BOTH {
        if e.is_cluster_member(at) {
            continue;
        }
        for port in wire::ports(e.answers, &platform.messaging) {
            let theirs = match port.whose {
                // Installing the Corosync package starts a single-node ring, which uses the port.
                "Corosync" => !e.facts[at].presence.running("corosync"),
                "Heartbeat" => !e.facts[at].presence.running("heartbeat"),
                "DRBD" => !e.has_resource(at),
                _ => e.facts[at].presence.ocfs2_cluster.is_empty(),
            };
            if theirs && e.asked[at].used.has(port) {
                let what = format!("{} is already in use", port.describe());
                let next = "find the process with `ss -anp` and stop it; DRBD's port can be changed (`storage.port`)";
                found.push(Finding::error("port-in-use", Some(e.name(at)), what, next));
            }
        }
    }
    for from in At::BOTH {
        let talk = &e.wire.0[from];
        let mut cut_off = HashSet::new();
        for (port, address, result) in &talk.ports {
            let to = e.name(from.peer());
            let mut there = talk.ports.iter().filter(|(_, other, _)| other == address);
            if there.clone().count() > 1 && there.all(|(.., result)| result == "unreachable") {
                let what = format!("there is no route to {to} ({address}), on any port");
                let next =
                    "check the cable between the two, and that it connects the network interfaces with these addresses";
                found.extend(cut_off.insert(address).then(|| Finding::error("port", Some(e.name(from)), what, next)));
                continue;
            }
            let what = match result.as_str() {
                "open" => continue,
                "refused" => format!("{to} ({address}) refuses {}", port.describe()),
                "silent" => format!("{to} ({address}) does not answer on {}", port.describe()),
                "unreachable" => format!("there is no route to {to} ({address}), {}", port.describe()),
                "other" => format!("something other than {to} answers on {address}, {}", port.describe()),
                other => format!("{to} ({address}) can't be tested on {}: {other}", port.describe()),
            };
            let firewall = &e.facts[from.peer()].firewall;
            let next = if result == "other" {
                "find out which machine has that address; two machines may share it"
            } else if firewall.refuses_input {
                "allow it in that node's packet filter (which drops or rejects input), at least from the peer's address"
            } else if port.whose == wire::SSH {
                "start ssh on that node, and make it listen on that port of its cluster address"
            } else {
                "look for a packet filter in between, and check the cables and networks of both addresses"
            };
            found.push(Finding::error("port", Some(e.name(from)), what, next));
        }
    }
}

/// Checks packet sizes, latency and throughput.
pub(super) fn quality(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for from in At::BOTH {
        let talk = &e.wire.0[from];
        let lost: Vec<_> = talk.packets.iter().filter(|(_, _, result)| result != "open").collect();
        for (address, size, result) in &lost {
            let reached = talk.ports.iter().any(|(port, to, result)| !port.tcp && to == address && result == "open");
            // If no packet passes at all, the `port` check reports the failure. If several sizes are lost, only the
            // largest is reported.
            let larger = lost.iter().any(|(to, other, _)| to == address && other > size);
            if reached && !larger {
                let to = e.name(from.peer());
                let what = format!(
                    "a packet of {size} bytes does not reach {to} ({address}) unfragmented ({result}), but small ones do"
                );
                let next =
                    "make every switch in between pass frames of that size, or set the MTU of both interfaces to 1500";
                found.push(Finding::error("link-mtu", Some(e.name(from)), what, next));
            }
        }
    }
    let [one, other] = &e.answers.nodes;
    for (first, second) in [(Some(one.address), Some(other.address)), (one.second_address, other.second_address)] {
        let (Some(first), Some(second)) = (first, second) else { continue };
        if let (Some(a), Some(b)) = (e.facts[0].link(first), e.facts[1].link(second))
            && a.mtu != b.mtu
        {
            let what = format!(
                "{} of {} has an MTU of {}, but {} of {} has {}",
                a.name, one.name, a.mtu, b.name, other.name, b.mtu
            );
            let next = "set both to the same value";
            found.push(Finding::warning("link-mtu", None, what, next));
        }
    }
    if let Some(latency) =
        e.wire.0.iter().filter_map(|talk| talk.latency).min().filter(|latency| *latency > MAX_LATENCY_MICROS)
    {
        let what = format!("a round trip between the nodes takes {}.{} ms", latency / 1000, latency % 1000 / 100);
        let next =
            "connect them directly or through one switch; DRBD in both directions is not made for longer distances";
        found.push(Finding::warning("latency", None, what, next));
    }
    if let Some(rate) = e.wire.rate() {
        let speeds = At::BOTH.map(|at| e.facts[at].link_bytes_per_second(e.answers.nodes[at].address));
        let nominal = speeds.into_iter().flatten().min();
        let slow_for_it = nominal.is_some_and(|nominal| rate < nominal / 4);
        if rate < MIN_BYTES_PER_SECOND || slow_for_it {
            let of = nominal.map(|nominal| format!(" of its nominal {} MB/s", nominal / 1_000_000)).unwrap_or_default();
            let what = format!("the link carries {}.{} MB/s{of}", rate / 1_000_000, rate % 1_000_000 / 100_000);
            let next = "check the cable and the speed that the interfaces negotiated (`ethtool`), or use a faster link";
            found.push(Finding::warning("throughput", None, what, next));
        }
    }
    for from in At::BOTH {
        if let Some(why) = &e.wire.0[from].failed {
            let what = format!("the link to {} could not be measured: {why}", e.name(from.peer()));
            let next = "install perl-base on both nodes, or check ports and MTU by hand";
            found.push(Finding::warning("throughput", Some(e.name(from)), what, next));
        }
    }
}

/// Checks packet filters and the VMs' bridges.
pub(super) fn firewalls_and_bridges(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let firewall = &e.facts[at].firewall;
        let managed = firewall.by == "ufw" || firewall.by == "firewalld";
        // A working pair has already shown that the filter lets its traffic through.
        if (firewall.refuses_input || managed) && !e.is_cluster_member(at) {
            let what = format!("a packet filter is active ({}, {} rules)", firewall.by, firewall.rules);
            let next = "allow the cluster addresses of both nodes permanently, in the filter's own configuration";
            found.push(Finding::warning("firewall", Some(e.name(at)), what, next));
        }
        let mut told = HashSet::new();
        for vm in &e.answers.vms {
            for bridge in vm.interfaces().iter().map(|card| &card.bridge) {
                let there = e.facts[at].links.iter().any(|link| link.name == *bridge && link.kind == "bridge");
                let planned = e.answers.networks.iter().any(|network| network.bridge == *bridge);
                if there || planned || !told.insert(bridge) {
                    continue;
                }
                let what = format!("there is no bridge {bridge}, which {} needs", vm.name);
                let next = "add it to `networks` in the answers and run hapair install, or set `bridge: none`";
                found.push(Finding::error("bridge", Some(e.name(at)), what, next));
            }
        }
    }
}

#[cfg(test)]
mod tests;
