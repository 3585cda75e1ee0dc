//! A bridge or a bond in the files of systemd-networkd (systemd.network(5), systemd.netdev(5)).

use super::bond::{Bonding, MONITOR_INTERVAL, UP_DELAY};
use super::{Configuration, Files, appended};
use crate::answers::{BondMode, Network};

const FOLDER: &str = "/etc/systemd/network";

/// Keys of `[Network]` that go to the bridge.
const BRIDGE_KEYS: &[&str] = &[
    "Bridge",
    "Address",
    "Gateway",
    "DNS",
    "Domains",
    "NTP",
    "DHCP",
    "IPv6AcceptRA",
    "IPv6PrivacyExtensions",
    "LinkLocalAddressing",
    "ConfigureWithoutCarrier",
    "IgnoreCarrierLoss",
    "IPForward",
    "DNSSEC",
    "DNSOverTLS",
    "DNSDefaultRoute",
    "LLMNR",
    "MulticastDNS",
];

/// Keys of `[Network]` that stay with the port.
const PORT_KEYS: &[&str] = &["Description", "VLAN", "LLDP", "EmitLLDP", "BindCarrier"];

/// Sections that go to the bridge as a whole.
const MOVED_SECTIONS: &[&str] = &["[Address]", "[Route]", "[RoutingPolicyRule]", "[IPv6AcceptRA]"];

const NO: [&str; 5] = ["no", "false", "none", "off", "0"];

const NO_ADDRESS: &str = "[Network]\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n";

/// The path of a file written by hapair. The name sorts early, because the first file that matches an interface wins.
fn generated_file_path(name: &str, ending: &str) -> String {
    format!("{FOLDER}/00-hapair-{name}.{ending}")
}

fn matching(name: &str) -> String {
    format!("[Match]\nName={name}\n")
}

/// Sets the MAC address, because systemd would otherwise generate one.
fn netdev(bridge: &str, mac: &str) -> String {
    format!("[NetDev]\nName={bridge}\nKind=bridge\nMACAddress={mac}\n")
}

fn vlan_netdev(port: &str, id: u16) -> String {
    format!("[NetDev]\nName={port}\nKind=vlan\n\n[VLAN]\nId={id}\n")
}

pub(super) fn by_hand(network: &Network, mac: &str) -> String {
    let (Network { bridge, interface, vlan, .. }, port) = (network, network.port());
    let vlan = vlan.map(|id| {
        format!(
            "# {}\n{}# in the file of {interface}\n[Network]\nVLAN={port}\n",
            generated_file_path(&port, "netdev"),
            vlan_netdev(&port, id)
        )
    });
    format!(
        "{}# {}\n{}# {}\n{}[Network]\nBridge={bridge}\n# {}, with the addresses and routes that {port} had\n{}",
        vlan.unwrap_or_default(),
        generated_file_path(bridge, "netdev"),
        netdev(bridge, mac),
        generated_file_path(&port, "network"),
        matching(&port),
        generated_file_path(bridge, "network"),
        matching(bridge),
    )
}

pub(super) fn edit(node: &Configuration, network: &Network) -> Result<Files, String> {
    let (Network { bridge, interface, vlan, .. }, port) = (network, network.port());
    let mut files = Files::from([(generated_file_path(bridge, "netdev"), netdev(bridge, node.mac()))]);
    if let Some(id) = vlan.filter(|_| !node.all("link").contains(&port.as_str())) {
        let (path, text) = file_of(node, "interface-file", interface)?;
        files.insert(path, appended(&text, &format!("[Network]\nVLAN={port}\n")));
        files.insert(generated_file_path(&port, "netdev"), vlan_netdev(&port, id));
    }
    move_addresses(node, network, &format!("Bridge={bridge}\n"), files)
}

pub(super) fn edit_bond(node: &Configuration, bond: &Bonding<'_>) -> Result<Files, String> {
    let (name, mac, mtu, mode) = (bond.name, node.mac(), node.mtu(), bond.mode.kernel_name());
    let (options, primary) = match bond.mode {
        BondMode::Lacp => ("LACPTransmitRate=fast\nTransmitHashPolicy=layer3+4".to_owned(), ""),
        BondMode::ActiveBackup => (format!("UpDelaySec={UP_DELAY}ms"), "PrimarySlave=true\n"),
    };
    let device = format!(
        "[NetDev]\nName={name}\nKind=bond\nMACAddress={mac}\nMTUBytes={mtu}\n\n[Bond]\nMode={mode}\nMIIMonitorSec={MONITOR_INTERVAL}ms\n{options}\n"
    );
    // Without `RequiredForOnline=no`, every boot would wait for an unplugged cable.
    let member = format!("Bond={name}\n\n[Link]\nRequiredForOnline=no\n");
    let others = bond
        .others
        .iter()
        .map(|card| (generated_file_path(card, "network"), format!("{}\n[Network]\n{member}", matching(card))));
    move_addresses(
        node,
        &bond.as_network(),
        &format!("{primary}{member}"),
        others.chain([(generated_file_path(name, "netdev"), device)]).collect(),
    )
}

/// Adds the files that move the port's addresses to a new interface, which the port joins through the `membership`
/// lines.
fn move_addresses(
    node: &Configuration,
    network: &Network,
    membership: &str,
    mut files: Files,
) -> Result<Files, String> {
    let (bridge, port) = (&network.bridge, network.port());
    if let Some(path) = node.get("drop-ins") {
        return Err(format!("{path} has drop-ins"));
    }
    if node.files.contains_key(&generated_file_path(bridge, "netdev")) {
        return Err(format!("{} exists, but {bridge} is not up on {port}", generated_file_path(bridge, "netdev")));
    }
    let (path, text) = file_of(node, "port-file", &port)?;
    let (kept, moved) = split(&text, &port).map_err(|why| format!("in {path}, {why}"))?;
    if let Some(address) = node.get("address").filter(|address| !assigns_address(&moved, address)) {
        return Err(format!("{port} has the address {address}, which is not in {path}"));
    }
    files.insert(path, appended(&kept, &format!("[Network]\n{membership}")));
    let moved = if moved.contains('=') { moved.as_str() } else { NO_ADDRESS };
    files.insert(generated_file_path(bridge, "network"), appended(&matching(bridge), moved));
    Ok(files)
}

/// The path and text of the file that configures only this interface, or of a new file if the interface has none.
fn file_of(node: &Configuration, key: &str, name: &str) -> Result<(String, String), String> {
    let Some((path, text)) = node.files_of(key).pop() else {
        return Ok((generated_file_path(name, "network"), format!("{}\n{NO_ADDRESS}", matching(name))));
    };
    let matches: Vec<(&str, &str)> =
        entries(text).filter_map(|(section, line)| pair(line).filter(|_| section == "[Match]")).collect();
    let is_own = |(key, value): &(&str, &str)| match *key {
        "Name" => *value == name,
        "MACAddress" | "PermanentMACAddress" => value.eq_ignore_ascii_case(node.mac()),
        _ => false,
    };
    if !path.starts_with(FOLDER) || !matches.iter().any(is_own) {
        return Err(format!("{path} is not a file in {FOLDER} that matches only {name}"));
    }
    // The bridge and the VLANs will have the same MAC address.
    let named = matches.iter().any(|(key, _)| *key == "Name");
    Ok((path.to_owned(), if named { text.to_owned() } else { text.replacen("[Match]", matching(name).trim_end(), 1) }))
}

/// Each line with the header of its section.
fn entries(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().scan("", |section, line| {
        if line.trim().starts_with('[') {
            *section = line.trim();
        }
        Some((*section, line))
    })
}

fn pair(line: &str) -> Option<(&str, &str)> {
    let (key, value) = line.split_once('=').filter(|_| !line.trim_start().starts_with(['#', ';']))?;
    Some((key.trim(), value.trim()))
}

/// Whether `text` assigns `address`. A point-to-point address has no prefix length.
fn assigns_address(text: &str, address: &str) -> bool {
    text.lines().filter_map(pair).any(|(key, value)| key == "Address" && value.split('/').next() == Some(address))
}

/// Splits a file into the part that stays with the port and the part that moves to the bridge's file.
fn split(text: &str, port: &str) -> Result<(String, String), String> {
    let (mut kept, mut moved, mut link) = (String::new(), String::new(), String::new());
    for (section, line) in entries(text) {
        let (is_kept, is_moved) = match (section, pair(line)) {
            _ if line.ends_with('\\') => return Err("a line is continued with a backslash".to_owned()),
            ("[Network]", Some(("DHCP", value))) if !NO.contains(&value) => {
                return Err(format!("{port} gets its address by DHCP"));
            }
            ("[Network]", Some((key, _))) if PORT_KEYS.contains(&key) => (true, false),
            ("[Network]", Some((key, _))) if BRIDGE_KEYS.contains(&key) => (false, true),
            ("[Network]", Some((key, _))) => {
                return Err(format!("hapair can't tell whether {key}= belongs to {port} or to its address"));
            }
            ("[Network]", None) => (line.trim() == section, true),
            ("[Link]", Some(("MTUBytes", size))) => {
                link.push_str(&format!("MTUBytes={size}\n"));
                (true, false)
            }
            // A port never gets an address, so each boot would wait for one.
            ("[Link]", Some((key @ ("RequiredForOnline" | "RequiredFamilyForOnline"), value))) => {
                link.push_str(&format!("{key}={value}\n"));
                (NO.contains(&value), false)
            }
            ("" | "[Match]" | "[Link]", _) => (true, false),
            _ if MOVED_SECTIONS.contains(&section) => (false, true),
            _ => return Err(format!("hapair does not know the section {section}")),
        };
        for (wanted, part) in [(is_kept, &mut kept), (is_moved, &mut moved)] {
            if wanted {
                part.push_str(&format!("{line}\n"));
            }
        }
    }
    let kept = kept.trim_end().trim_end_matches("[Network]").to_owned();
    let link = if link.is_empty() { link } else { format!("[Link]\n{link}\n") };
    Ok((kept, if moved.contains('=') { link + &moved } else { String::new() }))
}
