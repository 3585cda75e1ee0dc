use std::net::Ipv4Addr;

use crate::diagnosis::preflight::samples::Sample;
use crate::diagnosis::preflight::wire::{Port, UsedPorts, ports};
use crate::pair::facts::firewall::Firewall;
use crate::pair::facts::link::Address;

fn peer() -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, 2)
}

fn drbd(sample: &Sample) -> Port {
    ports(&sample.answers, "corosync")[0]
}

fn corosync(sample: &Sample) -> Port {
    ports(&sample.answers, "corosync")[2]
}

#[test]
fn addresses_must_exist_on_an_interface_with_a_link() {
    let mut sample = Sample::default();
    assert!(sample.names().is_empty());
    sample.facts[0].links[0].carrier = Some(false);
    sample.facts[1].links[1].addresses.clear();
    let findings = sample.find();
    let told: Vec<(&str, &str)> = findings.iter().map(|finding| (finding.name, finding.what.as_str())).collect();
    assert_eq!(
        told,
        [
            ("link-down", "eth1 (10.77.0.1) has no link"),
            ("address", "no interface has the address 10.78.0.2 (`second_address`); the node has 10.77.0.2, 192.0.2.2"),
        ]
    );
}

#[test]
fn no_other_address_may_lead_to_the_peer() {
    // The interface with the additional address, its position there, the address, and whether the address is refused.
    for (link, position, address, prefix, is_refused) in [
        (2, 0, [10, 77, 0, 9], 24, true),
        (2, 1, [10, 78, 0, 9], 24, true),
        (0, 0, [10, 77, 0, 9], 24, true),
        (0, 1, [10, 77, 0, 9], 24, false),
        (2, 0, [10, 77, 0, 9], 32, false),
        (2, 0, [10, 77, 0, 9], 16, false),
    ] {
        let mut sample = Sample::default();
        sample.facts[0].links[link].addresses.insert(position, Address { address: address.into(), prefix });
        assert_eq!(sample.names().contains(&"address"), is_refused, "{link} {position} {address:?}/{prefix}");
    }
}

#[test]
fn unencrypted_traffic_belongs_on_a_dedicated_link() {
    let mut sample = Sample::default();
    sample.facts[1].links[0].default_route = true;
    assert!(sample.find().is_empty());
    sample.answers.link_encryption = crate::answers::LinkEncryption::Never;
    let findings = sample.find();
    assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "link-shared", false));
    assert!(
        findings[0]
            .sentence()
            .starts_with("node2: DRBD and OCFS2 would send unencrypted data through eth1 (10.77.0.2)")
    );
    // The second link carries Corosync, which encrypts.
    (sample.facts[1].links[0].default_route, sample.facts[1].links[1].default_route) = (false, true);
    assert!(sample.names().is_empty());
}

#[test]
fn both_ends_must_be_in_the_same_network() {
    let mut sample = Sample::default();
    sample.answers.nodes[1].address = Ipv4Addr::new(10, 78, 5, 2);
    sample.facts[1].links[0].addresses[0].address = Ipv4Addr::new(10, 78, 5, 2);
    sample.asked[0].peer = Vec::new();
    sample.asked[1].own = Vec::new();
    let told: Vec<String> = sample.find().into_iter().map(|finding| finding.sentence()).collect();
    assert_eq!(
        told,
        [
            "node1: 10.78.5.2 (`address` of node2) is not in the network of eth1 (10.77.0.1/24)",
            "node2: 10.77.0.1 (`address` of node1) is not in the network of eth1 (10.78.5.2/24)",
        ]
    );
}

#[test]
fn a_single_link_and_two_links_on_one_cable_are_reported() {
    let mut sample = Sample::default();
    for node in &mut sample.answers.nodes {
        node.second_address = None;
    }
    let findings = sample.find();
    assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "second-link", false));
    let mut sample = Sample::default();
    let moved = sample.facts[0].links[1].addresses.pop().expect("an address");
    sample.facts[0].links[0].addresses.push(moved);
    sample.facts[0].links[0].mtu = 1500;
    sample.facts[1].links[0].mtu = 1500;
    assert_eq!(sample.names(), ["second-link"]);
    assert!(sample.find()[0].what.contains("one cable"));
}

#[test]
fn a_port_in_use_is_refused_unless_it_is_ours() {
    let mut sample = Sample::default();
    sample.asked[1].used = UsedPorts::parse("==> /proc/net/tcp <==\n 0: 00000000:1E6C 00000000:0000 0A\n");
    let findings = sample.find();
    assert_eq!((findings[0].name, findings[0].what.as_str()), ("port-in-use", "TCP 7788 (DRBD) is already in use"));
    let presence = &mut sample.facts[1].presence;
    presence.corosync_cluster = "pair".to_owned();
    presence.corosync_nodes = vec!["node1".to_owned(), "node2".to_owned()];
    presence.corosync_addresses = vec!["10.77.0.1".to_owned()];
    assert!(sample.names().is_empty());
    sample = Sample::default();
    sample.asked[0].used = UsedPorts::parse("==> /proc/net/udp <==\n 0: 0100007F:151D 00000000:0000 07\n");
    assert_eq!(sample.names(), ["port-in-use"]);
    // The package's own single-node ring.
    sample.facts[0].presence.runs = vec!["corosync".to_owned()];
    assert!(sample.names().is_empty());
}

#[test]
fn a_port_that_does_not_answer_is_refused() {
    for (result, words) in [
        ("open", ""),
        ("refused", "node2 (10.77.0.2) refuses TCP 7788 (DRBD)"),
        ("silent", "node2 (10.77.0.2) does not answer on TCP 7788 (DRBD)"),
        ("unreachable", "there is no route to node2 (10.77.0.2), TCP 7788 (DRBD)"),
        ("other", "something other than node2 answers on 10.77.0.2, TCP 7788 (DRBD)"),
        ("error-13", "node2 (10.77.0.2) can't be tested on TCP 7788 (DRBD): error-13"),
    ] {
        let mut sample = Sample::default();
        sample.wire.0[0].ports = vec![(drbd(&sample), peer(), result.to_owned())];
        let findings = sample.find();
        assert_eq!(findings.first().map_or("", |finding| finding.what.as_str()), words);
        assert!(findings.iter().all(|finding| finding.name == "port" && finding.error));
    }
    let mut sample = Sample::default();
    sample.wire.0[0].ports = vec![(drbd(&sample), peer(), "silent".to_owned())];
    sample.facts[1].firewall = Firewall { by: "nftables".to_owned(), refuses_input: true, rules: 9 };
    assert_eq!(sample.names(), ["port", "firewall"]);
    assert!(sample.find()[0].next.contains("packet filter (which drops or rejects input)"));
}

#[test]
fn large_packets_must_pass_where_small_ones_do() {
    let mut sample = Sample::default();
    let port = corosync(&sample);
    sample.wire.0[0].packets = vec![(peer(), 9000, "silent".to_owned()), (peer(), 1500, "open".to_owned())];
    // No packet passes at all, which is left to the `port` check.
    assert!(sample.names().is_empty());
    sample.wire.0[0].ports = vec![(port, peer(), "open".to_owned())];
    let findings = sample.find();
    assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "link-mtu", true));
    assert!(findings[0].what.starts_with("a packet of 9000 bytes does not reach node2 (10.77.0.2)"));
    sample.wire.0[0].packets[1].2 = "silent".to_owned();
    assert_eq!(sample.names(), ["link-mtu"]);
    sample.wire.0[0].packets.clear();
    sample.facts[1].links[0].mtu = 1500;
    let findings = sample.find();
    assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "link-mtu", false));
    assert_eq!(findings[0].what, "eth1 of node1 has an MTU of 9000, but eth1 of node2 has 1500");
}

#[test]
fn a_slow_link_is_reported() {
    let mut sample = Sample::default();
    for talk in &mut sample.wire.0 {
        (talk.latency, talk.rate) = (Some(200), Some(110_000_000));
    }
    assert!(sample.names().is_empty());
    sample.wire.0[1].rate = Some(11_700_000);
    assert_eq!(sample.find()[0].what, "the link carries 11.7 MB/s of its nominal 125 MB/s");
    for facts in &mut sample.facts {
        facts.links[0].megabits = None;
    }
    assert!(sample.names().is_empty());
    sample.wire.0[1].rate = Some(1_200_000);
    sample.wire.0[0].latency = Some(5400);
    sample.wire.0[1].latency = Some(5300);
    let told: Vec<String> = sample.find().into_iter().map(|finding| finding.what).collect();
    assert_eq!(told, ["a round trip between the nodes takes 5.3 ms", "the link carries 1.2 MB/s"]);
    sample = Sample::default();
    sample.wire.0[0].failed = Some("perl is not installed".to_owned());
    assert_eq!(sample.find()[0].what, "the link to node2 could not be measured: perl is not installed");
}

#[test]
fn packet_filters_and_missing_bridges_are_reported() {
    let mut sample = Sample::default();
    sample.facts[0].firewall = Firewall { by: "nftables".to_owned(), refuses_input: false, rules: 3 };
    assert!(sample.names().is_empty());
    sample.facts[0].firewall.by = "ufw".to_owned();
    assert_eq!(sample.names(), ["firewall"]);
    sample = Sample::default();
    sample.facts[1].links.retain(|link| link.kind != "bridge");
    let findings = sample.find();
    assert_eq!((findings[0].name, findings[0].what.as_str()), ("bridge", "there is no bridge br0, which vm01 needs"));
}

#[test]
fn a_lease_never_becomes_an_address_of_the_cluster_unnoticed() {
    let mut sample = Sample::default();
    sample.facts[1].links[0].dhcp = true;
    let findings: Vec<_> = sample.find().iter().map(|finding| (finding.name, finding.error)).collect();
    assert_eq!(findings, [("address-leased", false)]);
}

#[test]
fn a_missing_cable_is_one_finding_and_not_one_for_each_port() {
    let mut sample = Sample::default();
    let address = sample.answers.nodes[1].address;
    let ports = ports(&sample.answers, "corosync").into_iter();
    sample.wire.0[0].ports = ports.map(|port| (port, address, "unreachable".to_owned())).collect();
    let findings = sample.find();
    assert!(matches!(&findings[..], [only] if only.next.contains("check the cable")), "{findings:?}");
}

#[test]
fn only_a_link_that_nothing_else_uses_has_its_own_cable() {
    let is_shared = |change: fn(&mut Sample)| {
        let mut sample = Sample::default();
        change(&mut sample);
        crate::pair::link_encryption::is_shared(&sample.answers, &sample.facts)
    };
    assert!(!is_shared(|_| {}));
    assert!(is_shared(|it| it.facts[1].links[0].default_route = true));
    assert!(is_shared(|it| it.facts[0].links[0].kind = "vlan".to_owned()));
    assert!(is_shared(|it| it.facts[0].links[0].carries_others = true));
    assert!(is_shared(|it| it.answers.nodes[1].address = [10, 99, 0, 2].into()));
    assert!(is_shared(|it| it.answers.nodes[0].ssh = crate::answers::load::net::reach("root@10.77.0.1").unwrap()));
    assert!(is_shared(|it| it.answers.networks.push(crate::answers::Network {
        bridge: "br0".to_owned(),
        interface: "eth1".to_owned(),
        second_interface: None,
        vlan: Some(7),
    })));
}
