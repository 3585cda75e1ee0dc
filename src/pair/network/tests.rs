#![allow(clippy::unwrap_used)]

use super::*;
use crate::node::scripted::succeeds;

const MAIN: &str = "/etc/network/interfaces";
const ETH0: &str = "/etc/systemd/network/10-eth0.network";
const NETPLAN: &str = "/etc/netplan/50-cloud-init.yaml";

fn network(interface: &str, vlan: Option<u16>) -> Network {
    Network { bridge: "br0".to_owned(), interface: interface.to_owned(), second_interface: None, vlan }
}

/// A node with these facts, and these files: key, path and text.
fn node(facts: &str, files: &[(&str, &str, &str)]) -> Configuration {
    let files: String = files
        .iter()
        .map(|(key, path, text)| format!("{key} {path}\nfile {} {path}\n", STANDARD.encode(text)))
        .collect();
    Configuration::parse(&succeeds(format!(
        "link eth0\nlink eth1\nkind wired\nmac 52:54:00:00:00:01\n{facts}\n{files}"
    )))
}

fn ifupdown(text: &str) -> Result<Edit, Problem> {
    node("address 192.0.2.1", &[("ifupdown", MAIN, text)]).edit(&network("eth0", None))
}

const DEBIAN: &str = "source /etc/network/interfaces.d/*\n\n# The primary network interface\nallow-hotplug eth0\n\
    iface eth0 inet static\n\taddress 192.0.2.1/24\n\tmtu 9000\n\t# by resolvconf\n\tdns-nameservers 192.0.2.53 \\\n\t\t192.0.2.54\n\n\
    iface eth0 inet6 static\n\taddress 2001:db8::1/64\n\nauto eth1\niface eth1 inet dhcp";

#[test]
fn with_ifupdown_the_addresses_move_and_the_rest_stays() {
    let edit = ifupdown(DEBIAN).unwrap();
    assert_eq!(edit.manager, Manager::Ifupdown);
    assert_eq!(
        edit.files[MAIN],
        "source /etc/network/interfaces.d/*\n\n# The primary network interface\nallow-hotplug eth0\n\
         iface eth0 inet manual\n\tmtu 9000\n\nauto br0\niface br0 inet static\n    bridge_ports eth0\n    bridge_hw eth0\n    \
         bridge_stp off\n    bridge_fd 0\n    bridge_maxwait 0\n\taddress 192.0.2.1/24\n\tmtu 9000\n\t# by resolvconf\n\
         \tdns-nameservers 192.0.2.53 \\\n\t\t192.0.2.54\n\n\
         iface br0 inet6 static\n\taddress 2001:db8::1/64\n\nauto eth1\niface eth1 inet dhcp"
    );
    let bond = ifupdown("auto eth0\niface eth0 inet static\n address 192.0.2.1/24\n bond_slaves a b\n").unwrap();
    assert!(
        bond.files[MAIN].starts_with("auto eth0\niface eth0 inet manual\n bond_slaves a b\n\nauto br0\n"),
        "{bond:?}"
    );
}

#[test]
fn a_vlan_leaves_its_interface_alone_even_with_dhcp() {
    let edit = node("", &[("ifupdown", MAIN, DEBIAN)]).edit(&network("eth1", Some(20))).unwrap();
    let added = edit.files[MAIN].strip_prefix(DEBIAN).unwrap();
    assert!(added.starts_with("\n\nauto br0\niface br0 inet manual\n    bridge_ports eth1.20\n"), "{added}");
}

#[test]
fn what_ifupdown_has_and_hapair_does_not_know_is_refused_with_the_lines_to_add() {
    for (old, new, why) in [
        ("eth0 inet static", "eth0 inet dhcp", "by DHCP"),
        ("mtu 9000", "post-up ip address add 10.0.0.1/8 dev $IFACE", "line 7: this `post-up` names eth0"),
        ("mtu 9000", "up ip route add 10.0.0.0/8 dev eth0 && tc qdisc add dev eth0 root fq", "line 7: this `up`"),
        ("mtu 9000", "wpa-ssid office", "line 7: hapair can't tell whether `wpa-ssid`"),
        ("inet dhcp", "inet dhcp\n up iptables -A FORWARD -i eth0 -j DROP", "line 17: this `up` names eth0"),
        ("inet dhcp", "inet dhcp\n up sysctl net.ipv4.conf.eth0.proxy_arp=1", "line 17: this `up` names eth0"),
        ("inet6 static", "inet6 manual\n up ip -6 route add default dev ${IFACE}", "line 13: this `up` names eth0"),
        ("auto eth1", "iface eth0:1 inet static", "alias eth0:1"),
        ("auto eth1", "mapping eth1", "`mapping`"),
        ("auto eth1", "iface br0 inet manual", "not up"),
        ("eth0 inet static", "eth0 inet static inherits base", "inherits base"),
        ("iface eth0", "iface eth7", "in none of its files"),
    ] {
        let (what, next) = ifupdown(&DEBIAN.replace(old, new)).unwrap_err();
        assert!(what.contains(why) && next.contains("bridge_ports eth0"), "{new}: {what}\n{next}");
    }
}

#[test]
fn links_and_managers_that_can_not_be_used_are_refused() {
    let refusal = |facts: &str| node(facts, &[("ifupdown", MAIN, DEBIAN)]).edit(&network("eth0", None)).unwrap_err();
    assert!(refusal("network-manager").1.contains("nmcli connection add type bridge"));
    assert!(refusal("dhcp 192.0.2.1").0.contains("from DHCP"));
    assert!(refusal("master bond0").0.contains("belongs to bond0"));
    assert!(refusal("link br0").0.contains("an interface br0 already"));
    assert!(refusal("networkd\nport-file /etc/systemd/network/a.network").0.contains("by both"));
    assert!(refusal("file /w== /etc/network/interfaces.d/a").0.contains("not text"));
    let lacking = Configuration::parse(&succeeds("link eno1\nlink eno2\n")).edit(&network("eth0", None)).unwrap_err();
    assert_eq!(lacking.0, "there is no interface eth0; the node has eno1, eno2");
    assert!(node("master br0", &[]).has(&network("eth0", None)));
}

const NETWORKD: &str = "[Match]\nMACAddress=52:54:00:00:00:01\n\n[Link]\nMTUBytes=9000\n\n[Network]\nAddress=192.0.2.1/24\nVLAN=v5\n\n\
    [Route]\nGateway=192.0.2.254\n";

fn networkd(text: &str) -> Result<Edit, Problem> {
    node("networkd\naddress 192.0.2.1", &[("interface-file", ETH0, text), ("port-file", ETH0, text)])
        .edit(&network("eth0", None))
}

#[test]
fn with_networkd_the_bridge_gets_files_of_its_own() {
    let files = networkd(NETWORKD).unwrap().files;
    assert_eq!(
        files[ETH0],
        "[Match]\nName=eth0\nMACAddress=52:54:00:00:00:01\n\n[Link]\nMTUBytes=9000\n\n[Network]\nVLAN=v5\n\n[Network]\nBridge=br0\n"
    );
    assert_eq!(
        files["/etc/systemd/network/00-hapair-br0.network"],
        "[Match]\nName=br0\n\n[Link]\nMTUBytes=9000\n\n[Network]\nAddress=192.0.2.1/24\n\n[Route]\nGateway=192.0.2.254\n"
    );
    assert!(files["/etc/systemd/network/00-hapair-br0.netdev"].ends_with("MACAddress=52:54:00:00:00:01\n"));
    for (old, new, why) in [
        ("VLAN=v5", "DHCP=ipv4", "by DHCP"),
        ("VLAN=v5", "Tunnel=t", "Tunnel="),
        ("[Route]", "[CAKE]", "[CAKE]"),
        ("MACAddress=52:54:00:00:00:01", "Name=e*", "matches only eth0"),
    ] {
        let (what, next) = networkd(&NETWORKD.replace(old, new)).unwrap_err();
        assert!(what.contains(why) && next.contains("Kind=bridge"), "{new}: {what}");
    }
    let tagged =
        node("networkd", &[("interface-file", ETH0, NETWORKD)]).edit(&network("eth0", Some(20))).unwrap().files;
    assert!(tagged[ETH0].contains("Address=192.0.2.1/24") && tagged[ETH0].ends_with("[Network]\nVLAN=eth0.20\n"));
    assert!(tagged["/etc/systemd/network/00-hapair-br0.network"].contains("LinkLocalAddressing=no"));
}

const UBUNTU: &str = "# By cloud-init.\nnetwork:\n  version: 2\n  ethernets:\n    lan:\n      match: { macaddress: '52:54:00:00:00:01' }\n      \
    set-name: eth0\n      dhcp4: no\n      addresses: [192.0.2.1/24]\n      routes: [{ to: default, via: 192.0.2.254 }]\n";

fn netplan(facts: &str, text: &str, vlan: Option<u16>) -> Result<Edit, Problem> {
    let facts = format!("networkd\ncloud-init\ninterface-file /run/systemd/network/10-netplan-lan.network\n{facts}");
    node(&facts, &[("netplan", NETPLAN, text)]).edit(&network("eth0", vlan))
}

#[test]
fn with_netplan_the_file_of_the_port_is_written_anew() {
    let files = netplan("address 192.0.2.1", UBUNTU, None).unwrap().files;
    assert!(files[NETPLAN].starts_with("# By cloud-init.\n") && files.contains_key(NO_CLOUD_INIT.0), "{files:?}");
    let new: serde_yaml::Value = serde_yaml::from_str(&files[NETPLAN]).unwrap();
    let (port, bridge) = (&new["network"]["ethernets"]["lan"], &new["network"]["bridges"]["br0"]);
    assert!(port["addresses"].is_null() && port["routes"].is_null() && port["set-name"] == "eth0", "{new:?}");
    assert!(bridge["interfaces"][0] == "lan" && bridge["addresses"][0] == "192.0.2.1/24", "{new:?}");
    assert!(bridge["macaddress"] == "52:54:00:00:00:01" && bridge["routes"][0]["via"] == "192.0.2.254", "{new:?}");
    for (new, why) in [("dhcp4: yes", "by DHCP"), ("auth: {}", "`auth`"), ("dhcp4: [", "can't be read")] {
        let (what, next) = netplan("", &UBUNTU.replace("dhcp4: no", new), None).unwrap_err();
        assert!(what.contains(why) && next.contains("interfaces: [eth0]"), "{new}: {what}");
    }
    let tagged = netplan("", UBUNTU, Some(20)).unwrap().files;
    assert_eq!(tagged.keys().collect::<Vec<_>>(), ["/etc/netplan/90-hapair-br0.yaml"]);
    assert!(tagged.values().all(|text| text.contains("link: lan") && text.contains("- eth0.20")), "{tagged:?}");
}

#[test]
fn a_command_goes_where_it_still_works() {
    let with = |line: &str| ifupdown(&DEBIAN.replace("mtu 9000", line)).unwrap().files.remove(MAIN).unwrap();
    for (old, new) in [
        ("up route add -net 10.0.0.0/8 gw 192.0.2.9 eth0", "up route add -net 10.0.0.0/8 gw 192.0.2.9 br0"),
        ("up /sbin/ip -4 route add 10.0.0.0/8 dev eth0 || true", "up /sbin/ip -4 route add 10.0.0.0/8 dev br0 || true"),
        ("post-up ip rule add from 192.0.2.1 table eth01", "post-up ip rule add from 192.0.2.1 table eth01"),
    ] {
        let text = with(old);
        assert!(
            text.split_once("iface br0").is_some_and(|(port, bridge)| !port.contains("up ") && bridge.contains(new)),
            "{text}"
        );
    }
    for line in [
        "post-up sysctl -w vm.swappiness=1",
        "pre-up ethtool -K $IFACE tso off",
        "up tc qdisc add dev eth0.5 root fq",
        "offload-gro off",
    ] {
        let text = with(line);
        assert!(
            text.split_once("iface br0").is_some_and(|(port, bridge)| port.contains(line) && !bridge.contains(line)),
            "{text}"
        );
    }
}

#[test]
fn a_vlan_that_has_another_name_is_not_made_twice() {
    let stanza = |lines: &str| node("", &[("ifupdown", MAIN, &format!("{DEBIAN}\n{lines}"))]);
    let yaml = format!("{UBUNTU}  vlans:\n    dmz: {{ id: 7, link: lan }}\n");
    for (node, name) in [
        (stanza("iface vlan007 inet manual\n vlan_raw_device eth0"), "vlan007"),
        (stanza("iface dmz inet manual\n vlan-raw-device eth0\n vlan-id 7"), "dmz"),
        (node("networkd\nvlan guests 7 eth0", &[]), "guests"),
        (node("networkd", &[("netplan", NETPLAN, &yaml)]), "dmz"),
    ] {
        let (_, next) = node.edit(&network("eth0", Some(7))).unwrap_err();
        assert!(next.contains(&format!("`interface: {name}`")), "{next}");
        assert!(node.edit(&network("eth0", Some(8))).is_ok(), "{name}");
    }
}

#[test]
fn with_networkd_the_boot_waits_for_the_bridge_and_an_address_may_have_a_peer() {
    let with = |old: &str, new: &str| {
        let files = networkd(&NETWORKD.replace(old, new)).unwrap().files;
        [ETH0, "/etc/systemd/network/00-hapair-br0.network"].map(|path| files[path].contains(new))
    };
    assert_eq!(with("MTUBytes=9000", "RequiredForOnline=routable"), [false, true]);
    assert_eq!(with("MTUBytes=9000", "RequiredForOnline=no"), [true, true]);
    assert_eq!(with("Address=192.0.2.1/24\nVLAN=v5", "[Address]\nAddress=192.0.2.1\nPeer=192.0.2.9/32"), [false, true]);
    assert!(networkd(&NETWORKD.replace("Address=192.0.2.1/24", "[Route]\nDestination=192.0.2.1/32")).is_err());
}

#[test]
fn netplan_finds_a_card_by_its_mac_address_and_reads_the_new_file_last() {
    let text = UBUNTU.replace("set-name: eth0", "large-receive-offload: false");
    let new: serde_yaml::Value = serde_yaml::from_str(&netplan("", &text, None).unwrap().files[NETPLAN]).unwrap();
    let port = &new["network"]["ethernets"]["lan"];
    assert!(
        port["match"]["name"] == "eth0" && port["large-receive-offload"] == false && port["addresses"].is_null(),
        "{new:?}"
    );
    for path in ["/etc/netplan/90-z.yaml", "/etc/netplan/zz.yaml", "/lib/netplan/office.yaml"] {
        let files = node("networkd", &[("netplan", path, UBUNTU)]).edit(&network("eth0", Some(20))).unwrap().files;
        assert!(files.keys().all(|new| new.rsplit('/').next() > path.rsplit('/').next()), "{files:?}");
    }
}

#[test]
fn no_part_of_a_file_causes_a_panic() {
    for end in 0..DEBIAN.len() {
        let edit = ifupdown(&DEBIAN[..end]);
        assert!(edit.is_err() || edit.is_ok_and(|edit| edit.files[MAIN].contains("auto br0\n")), "{end}");
        let _ = (networkd(&NETWORKD[..end.min(NETWORKD.len())]), netplan("", &UBUNTU[..end.min(UBUNTU.len())], None));
    }
}

#[test]
fn a_bond_takes_the_place_of_its_first_member_and_can_get_a_bridge() {
    let others = ["eth1".to_owned()];
    let bond = Bonding { name: "bond0", first: "eth0", others: &others, mode: crate::answers::BondMode::ActiveBackup };
    let edit = |facts: &str, text: &str| node(facts, &[("ifupdown", MAIN, text)]).edit_bond(&bond);
    let own = "iface eth0 inet static\n address 192.0.2.1/24\n";
    let text = &edit("address 192.0.2.1\nmtu 9000", own).unwrap().files[MAIN];
    assert!(text.contains("mtu 9000 type bond") && text.ends_with("delete bond0\n address 192.0.2.1/24\n"), "{text}");
    assert!(node("address 192.0.2.1", &[("ifupdown", MAIN, text)]).edit(&network("bond0", None)).is_ok());

    let bridged = "master br0\nin-bridge\nupper eth0 br0";
    let text = &edit(bridged, "auto br0\niface br0 inet manual\n bridge_ports eth0 eth00\n").unwrap().files[MAIN];
    assert!(text.starts_with("auto bond0") && text.ends_with("bridge_ports bond0 eth00\n"), "{text}");
    for (facts, text, why) in [
        ("", DEBIAN, "iface eth1 inet dhcp"),
        ("upper eth0 eth0.20", own, "eth0 carries eth0.20"),
        ("upper eth1 br1", own, "eth1 carries br1"),
        ("dhcp 192.0.2.1", own, "from DHCP"),
        (bridged, own, "not by one `bridge_ports`"),
    ] {
        assert!(edit(facts, text).unwrap_err().0.contains(why), "{why}");
    }
}
