//! Adds a bridge or a bond to netplan's YAML. netplan merges the addresses of all files, so the port's own file is
//! rewritten; only the comments at the top of that file are preserved.

use serde_yaml::{Mapping, Value};

use super::bond::{Bonding, MONITOR_INTERVAL, UP_DELAY};
use super::{Configuration, Files, Vlan};
use crate::answers::{BondMode, Network};

/// Keys that move to the bridge.
const BRIDGE_KEYS: &[&str] = &[
    "addresses",
    "gateway4",
    "gateway6",
    "nameservers",
    "routes",
    "routing-policy",
    "accept-ra",
    "link-local",
    "ipv6-privacy",
    "critical",
    "dhcp4",
    "dhcp6",
];

/// Keys that stay with the port, in addition to `*-offload`.
const PORT_KEYS: &[&str] = &[
    "match",
    "set-name",
    "mtu",
    "optional",
    "wakeonlan",
    "macaddress",
    "interfaces",
    "parameters",
    "id",
    "link",
    "renderer",
    "emit-lldp",
];

/// The groups that a port can be in.
const GROUPS: [&str; 3] = ["ethernets", "bonds", "vlans"];

/// Where an interface is defined: file index, group and id.
type Location = (usize, &'static str, String);

pub(super) fn by_hand(network: &Network, mac: &str) -> String {
    let (Network { bridge, interface, vlan, .. }, port) = (network, network.port());
    let vlan = vlan.map(|id| format!("  vlans:\n    {port}: {{ id: {id}, link: {interface} }}\n")).unwrap_or_default();
    format!(
        "network:\n{vlan}  bridges:\n    {bridge}:\n      interfaces: [{port}]\n      macaddress: \"{mac}\"\n      \
         parameters: {{ stp: false, forward-delay: 0 }}\n      \
         # and here the addresses, routes and nameservers, which you remove from {port}"
    )
}

pub(super) fn edit(node: &Configuration, network: &Network) -> Result<Files, String> {
    move_addresses(node, network, None)
}

pub(super) fn edit_bond(node: &Configuration, bond: &Bonding<'_>) -> Result<Files, String> {
    move_addresses(node, &bond.as_network(), Some(bond))
}

/// Turns `entry`, which contains the first member, into a bond definition. Other required settings go into
/// `documents[index]`.
fn complete_bond(
    node: &Configuration,
    bond: &Bonding<'_>,
    documents: &mut [(String, Value)],
    index: usize,
    entry: &mut Value,
) -> Result<(), String> {
    let mut members = vec![entry["interfaces"][0].clone()];
    for card in bond.others {
        let (file, group, id) = find(documents, card, None)?.unwrap_or((index, "ethernets", card.clone()));
        let mut keys = documents[file].1["network"][group][id.as_str()].as_mapping().cloned().unwrap_or_default();
        if take_addresses(&mut keys, card)?.contains_key("addresses") {
            return Err(format!("{card} has an address in {}", documents[file].0));
        }
        members.push(id.into());
    }
    let network = &mut documents[index].1["network"];
    // Mark the members optional; otherwise every boot would wait for an unplugged cable.
    for id in &members {
        network["ethernets"][id]["optional"] = true.into();
    }
    if let Some(bridge) = node.get("master") {
        let mut ports = network["bridges"][bridge]["interfaces"].as_sequence_mut().into_iter().flatten();
        *ports
            .find(|port| **port == members[0])
            .ok_or_else(|| format!("{} and {bridge} are not in one file", bond.first))? = bond.name.into();
    }
    let own = match bond.mode {
        BondMode::Lacp => "lacp-rate: fast, transmit-hash-policy: layer3+4".to_owned(),
        BondMode::ActiveBackup => {
            format!("up-delay: {UP_DELAY}, primary: '{}'", members[0].as_str().unwrap_or_default())
        }
    };
    entry["parameters"] =
        yaml(&format!("{{mode: {}, mii-monitor-interval: {MONITOR_INTERVAL}, {own}}}", bond.mode.kernel_name()));
    entry["interfaces"] = members.into();
    entry["mtu"] = node.mtu().into();
    Ok(())
}

/// Moves the port's addresses to a new bridge, or to `bond` if given.
fn move_addresses(node: &Configuration, network: &Network, bond: Option<&Bonding<'_>>) -> Result<Files, String> {
    let kind = bond.map_or("bridges", |_| "bonds");
    let (Network { bridge, interface, vlan, .. }, port) = (network, network.port());
    let mut documents: Vec<(String, Value)> = Vec::new();
    for (path, text) in node.files_of("netplan") {
        let document: Value = serde_yaml::from_str(text).map_err(|error| format!("{path} can't be read: {error}"))?;
        if !document["network"][kind][bridge.as_str()].is_null() {
            return Err(format!("{path} defines {bridge}, but it is not up on {port}"));
        }
        documents.push((path.to_owned(), document));
    }
    let parent = find(&documents, interface, Some(node.mac()))?;
    let own = if vlan.is_some() { find(&documents, &port, None)? } else { parent.clone() };
    let mut moved = Mapping::new();
    let (index, id) = if let Some((index, group, id)) = own {
        let (path, document) = &mut documents[index];
        if let Some(keys) = document["network"][group][id.as_str()].as_mapping_mut() {
            moved = take_addresses(keys, &port).map_err(|why| format!("in {path}, {why}"))?;
            // The bridge will have the same MAC address.
            if !keys.contains_key("set-name")
                && let Some(matched) = keys.get_mut("match").and_then(Value::as_mapping_mut)
                && !matched.contains_key("name")
            {
                matched.insert("name".into(), port.as_str().into());
            }
        }
        (index, id)
    } else if node.get("port-file").is_some() || node.get("interface-file").is_some() && parent.is_none() {
        return Err(format!("{interface} is configured by a `match` that does not name it"));
    } else {
        let path = new_file(bridge, parent.as_ref().map_or("", |(index, ..)| &documents[*index].0));
        documents.push((path, yaml("network: {version: 2}")));
        let index = documents.len() - 1;
        let network = &mut documents[index].1["network"];
        if parent.is_none() {
            network["ethernets"][interface.as_str()] = yaml("{link-local: [], accept-ra: false}");
        }
        if let Some(id) = vlan {
            let entry = &mut network["vlans"][port.as_str()];
            entry["id"] = (*id).into();
            entry["link"] = parent.map_or_else(|| interface.clone(), |(.., id)| id).into();
        }
        (index, port.clone())
    };
    let given = serde_yaml::to_string(&moved).unwrap_or_default();
    if let Some(address) = node.get("address").filter(|address| !given.contains(&format!("{address}/"))) {
        return Err(format!("{port} has the address {address}, which is in none of its files"));
    }
    let mut entry = yaml(if moved.contains_key("addresses") { "{}" } else { "{link-local: [], accept-ra: false}" });
    entry["interfaces"] = vec![id].into();
    entry["macaddress"] = node.mac().into();
    entry["parameters"] = yaml("{stp: false, forward-delay: 0}");
    for (key, value) in moved {
        entry[key] = value;
    }
    if let Some(bond) = bond {
        complete_bond(node, bond, &mut documents, index, &mut entry)?;
    }
    let (path, document) = &mut documents[index];
    if !path.starts_with("/etc/") {
        return Err(format!("{port} is defined in {path}, outside /etc"));
    }
    document["network"][kind][bridge.as_str()] = entry;
    let old = node.files.get(path).map_or("", String::as_str);
    let head: String = old.split_inclusive('\n').take_while(|line| line.starts_with('#')).collect();
    let text = serde_yaml::to_string(document).map_err(|error| format!("{path} can't be written: {error}"))?;
    Ok(Files::from([(path.clone(), head + &text)]))
}

/// The path for a new file that sorts after `parent_file`. netplan reads files in name order, and must know a VLAN's
/// parent before it reads the VLAN.
fn new_file(bridge: &str, parent_file: &str) -> String {
    let (usual, parent) = (format!("90-hapair-{bridge}.yaml"), parent_file.rsplit('/').next().unwrap_or_default());
    if parent < usual.as_str() {
        return format!("/etc/netplan/{usual}");
    }
    format!("/etc/netplan/{}_hapair-{bridge}.yaml", parent.trim_end_matches(".yaml"))
}

/// The VLANs defined in the netplan files that can be parsed.
pub(super) fn vlans(node: &Configuration) -> Vec<Vlan> {
    let documents: Vec<Value> = node.files_of("netplan").into_iter().map(|(_, text)| yaml(text)).collect();
    let vlan = |(name, keys): (&Value, &Value)| {
        let link = keys["link"].as_str()?;
        let cards = documents.iter().map(|document| &document["network"]["ethernets"][link]);
        let parent = cards.flat_map(|card| [&card["set-name"], &card["match"]["name"]]).find_map(Value::as_str);
        let id = keys["id"].as_u64()?.try_into().ok()?;
        Some(Vlan { name: name.as_str()?.to_owned(), id, parent: parent.unwrap_or(link).to_owned() })
    };
    documents
        .iter()
        .filter_map(|document| document["network"]["vlans"].as_mapping())
        .flatten()
        .filter_map(vlan)
        .collect()
}

fn yaml(literal: &str) -> Value {
    serde_yaml::from_str(literal).unwrap_or_default()
}

/// Finds an interface's definition by name, or by MAC address if the definition's `match` has no name.
fn find(documents: &[(String, Value)], name: &str, mac: Option<&str>) -> Result<Option<Location>, String> {
    let mut found: Vec<Location> = Vec::new();
    for (index, (path, document)) in documents.iter().enumerate() {
        let bridges = &document["network"]["bridges"];
        if !bridges.is_null() && !bridges.is_mapping() {
            return Err(format!("`bridges` in {path} is not a mapping"));
        }
        for group in GROUPS {
            for (id, keys) in document["network"][group].as_mapping().into_iter().flatten() {
                let names = [&keys["set-name"], &keys["match"]["name"], id];
                let has_mac =
                    mac.zip(keys["match"]["macaddress"].as_str()).is_some_and(|(a, b)| a.eq_ignore_ascii_case(b));
                let is_unnamed = names[..2].iter().all(|name| name.is_null());
                if has_mac && is_unnamed || names.into_iter().find_map(Value::as_str) == Some(name) {
                    found.push((index, group, id.as_str().unwrap_or_default().to_owned()));
                }
            }
        }
    }
    match &found[..] {
        [(one, ..), (other, ..), ..] => {
            Err(format!("{name} is defined in both {} and {}", documents[*one].0, documents[*other].0))
        }
        _ => Ok(found.pop()),
    }
}

/// Removes and returns the keys that move to the bridge.
fn take_addresses(keys: &mut Mapping, port: &str) -> Result<Mapping, String> {
    let mut moved = Mapping::new();
    for (key, value) in std::mem::take(keys) {
        let name = key.as_str().unwrap_or_default().to_owned();
        // netplan reads YAML 1.1, which has more words for false.
        let off = value.as_bool() == Some(false)
            || value.as_str().is_some_and(|word| ["no", "off", "n", "false"].contains(&word.to_lowercase().as_str()));
        if ["dhcp4", "dhcp6"].contains(&name.as_str()) && !off {
            return Err(format!("{port} gets its address by DHCP"));
        }
        let (is_kept, is_moved) =
            (PORT_KEYS.contains(&name.as_str()) || name.ends_with("-offload"), BRIDGE_KEYS.contains(&name.as_str()));
        if !is_kept && !is_moved {
            return Err(format!("hapair can't tell whether `{name}` belongs to {port} or to its address"));
        }
        if is_moved || name == "mtu" {
            moved.insert(key.clone(), value.clone());
        }
        if is_kept {
            keys.insert(key, value);
        }
    }
    Ok(moved)
}
