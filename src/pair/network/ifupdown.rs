//! Adds a bridge or a bond to interfaces(5). Comments and all other stanzas are preserved.

use super::bond::{Bonding, MONITOR_INTERVAL, UP_DELAY};
use super::hook::Hook;
use super::{Configuration, Files, Vlan, appended};
use crate::answers::{BondMode, Network};

pub(super) const MAIN: &str = "/etc/network/interfaces";

/// Options that move to the bridge together with the address, in addition to `dns-*`.
const BRIDGE_OPTIONS: &[&str] = &[
    "address",
    "netmask",
    "gateway",
    "broadcast",
    "network",
    "metric",
    "pointopoint",
    "scope",
    "accept-ra",
    "autoconf",
    "privext",
    "dad-attempts",
    "dad-interval",
];

/// Options of the link itself, which stay with the port.
const PORT_OPTIONS: &[&str] = &["mtu", "hwaddress", "slaves", "vlan-raw-device", "vlan-id", "driver-message-level"];

/// Prefixes of further options that stay with the port: the options of ifenslave and ethtool.
const PORT_OPTION_PREFIXES: &[&str] = &["bond-", "offload-", "ethernet-", "hardware-", "link-"];

/// Options that are commands.
const HOOKS: &[&str] = &["pre-up", "up", "post-up", "pre-down", "down", "post-down"];

/// Keywords that end a stanza, in addition to `allow-*`.
const KEYWORDS: &[&str] =
    &["iface", "auto", "mapping", "rename", "source", "source-directory", "no-auto-down", "no-scripts"];

/// A line with its continuations.
pub(super) struct Line<'a> {
    pub(super) number: usize,
    pub(super) text: &'a str,
    pub(super) words: Vec<&'a str>,
}

impl Line<'_> {
    /// The first word; empty for a comment.
    pub(super) fn key(&self) -> String {
        self.words.first().filter(|word| !word.starts_with('#')).map(|word| word.replace('_', "-")).unwrap_or_default()
    }

    pub(super) fn ends_stanza(&self) -> bool {
        let key = self.key();
        KEYWORDS.contains(&key.as_str()) || key.starts_with("allow-")
    }

    /// If the line is a command, classifies its effect on `port`. `is_own` means that the line is in the port's stanza.
    fn hook(&self, port: &str, is_own: bool) -> Option<Hook> {
        HOOKS.contains(&self.key().as_str()).then(|| Hook::of(&self.words[1..], port, is_own))
    }

    fn stranded_hook_message(&self, port: &str, bridge: &str) -> String {
        format!(
            "line {}: this `{}` names {port}, whose addresses and traffic go to {bridge}; make it name {bridge} if it is about those",
            self.number,
            self.key()
        )
    }

    /// The interface name, if this line starts an `iface` stanza.
    fn iface(&self) -> Option<&str> {
        self.words.get(1).copied().filter(|_| self.key() == "iface")
    }
}

pub(super) fn lines(text: &str) -> Vec<Line<'_>> {
    let (mut found, mut start, mut end) = (Vec::new(), 0, 0);
    let mut number = 1;
    for (index, line) in text.split_inclusive('\n').enumerate() {
        end += line.len();
        if !line.trim_end().ends_with('\\') || line.trim_start().starts_with('#') || end == text.len() {
            let text = &text[start..end];
            found.push(Line { number, text, words: text.split_whitespace().filter(|word| *word != "\\").collect() });
            (start, number) = (end, index + 2);
        }
    }
    found
}

/// The interfaces that have a stanza, without the loopback.
pub(super) fn interfaces(node: &Configuration) -> Vec<String> {
    let all = node.files_of("ifupdown").into_iter().flat_map(|(_, text)| lines(text));
    all.filter_map(|line| line.iface().map(str::to_owned)).filter(|name| name != "lo").collect()
}

/// The VLANs whose parent is named by an option.
pub(super) fn vlans(node: &Configuration) -> Vec<Vlan> {
    let vlan = |stanza: &[Line<'_>]| {
        let name = stanza[0].iface()?;
        let option = |key: &str| stanza.iter().find(|line| line.key() == key)?.words.get(1).copied();
        let id = option("vlan-id").or_else(|| name.rsplit(|c: char| !c.is_ascii_digit()).next())?.parse().ok()?;
        Some(Vlan { name: name.to_owned(), id, parent: option("vlan-raw-device")?.to_owned() })
    };
    let of_file = |(_, text): (&str, &str)| {
        lines(text).chunk_by(|_, next| !next.ends_stanza()).filter_map(vlan).collect::<Vec<_>>()
    };
    node.files_of("ifupdown").into_iter().flat_map(of_file).collect()
}

/// Fails if a command that stays in its stanza depends on the addresses or traffic that move away from the port.
fn refuse_stranded_hooks(node: &Configuration, network: &Network) -> Result<(), String> {
    let port = network.port();
    for (path, text) in node.files_of("ifupdown") {
        for stanza in lines(text).chunk_by(|_, next| !next.ends_stanza()) {
            let is_own = stanza[0].iface() == Some(&port);
            let moves_routes = is_own && stanza[0].words.get(3) != Some(&"manual");
            let is_stranded = |line: &&Line<'_>| match line.hook(&port, is_own) {
                Some(Hook::Route { names_port: true }) => !moves_routes,
                hook => hook == Some(Hook::Unknown),
            };
            if let Some(line) = stanza.iter().find(is_stranded) {
                return Err(format!("in {path}, {}", line.stranded_hook_message(&port, &network.bridge)));
            }
        }
    }
    Ok(())
}

fn bridge_options(network: &Network) -> String {
    let (port, interface) = (network.port(), &network.interface);
    format!(
        "    bridge_ports {port}\n    bridge_hw {interface}\n    bridge_stp off\n    bridge_fd 0\n    bridge_maxwait 0\n"
    )
}

pub(super) fn by_hand(network: &Network) -> String {
    let (bridge, port) = (&network.bridge, network.port());
    format!(
        "# apt install bridge-utils; then in {MAIN}, instead of the stanza of {port}:\n\
         iface {port} inet manual\nauto {bridge}\niface {bridge} inet static\n{}    \
         # and here the address, gateway and other options that {port} had; without any, write `inet manual`",
        bridge_options(network)
    )
}

pub(super) fn edit(node: &Configuration, network: &Network) -> Result<Files, String> {
    move_addresses(node, network, &bridge_options(network))
}

/// Creates the bond with `ip`, which needs no extra package and can add an interface whether or not the interface's own
/// stanza has brought it up.
pub(super) fn edit_bond(node: &Configuration, bond: &Bonding<'_>) -> Result<Files, String> {
    let Bonding { name, first, mode, others } = *bond;
    let own = if mode == BondMode::Lacp {
        "lacp_rate fast xmit_hash_policy layer3+4".to_owned()
    } else {
        format!("updelay {UP_DELAY} primary {first}")
    };
    let (mtu, mac, mode) = (node.mtu(), node.mac(), mode.kernel_name());
    let mut options = format!(
        "    pre-up ip link add {name} address {mac} mtu {mtu} type bond mode {mode} miimon {MONITOR_INTERVAL}\n"
    );
    // `|| true`, because a failed interface must not keep the bond down.
    options.push_str(&format!("    pre-up ip link set {name} type bond {own} || true\n"));
    for card in bond.members() {
        options.extend(
            ["down", &format!("master {name}"), "up"].map(|it| format!("    pre-up ip link set {card} {it} || true\n")),
        );
    }
    options.push_str(&format!("    post-down ip link delete {name}\n"));
    let mut in_bridge = Files::new();
    for (path, text) in node.files_of("ifupdown") {
        let (mut edited, all) = (String::new(), lines(text));
        for line in &all {
            if line.iface().is_some_and(|card| others.iter().any(|it| it == card))
                && line.words.get(3) != Some(&"manual")
            {
                return Err(format!("{path} has `{}`", line.text.trim()));
            }
            let names_port = ["bridge-ports", "bridge-hw"].contains(&line.key().as_str());
            edited.push_str(&if names_port {
                super::hook::renamed(line.text, first, name)
            } else {
                line.text.to_owned()
            });
        }
        // Put the bond at the top of the file, because it must be up before its bridge.
        in_bridge.extend(
            (edited != text)
                .then(|| (path.to_owned(), format!("auto {name}\niface {name} inet manual\n{options}\n{edited}"))),
        );
    }
    match node.get("master") {
        None => move_addresses(node, &bond.as_network(), &options),
        Some(_) if in_bridge.len() == 1 => Ok(in_bridge),
        Some(bridge) => Err(format!("{first} is in {bridge}, but not by one `bridge_ports`")),
    }
}

/// Moves the port's addresses to a new interface with these options.
fn move_addresses(node: &Configuration, network: &Network, options: &str) -> Result<Files, String> {
    let (bridge, port) = (&network.bridge, network.port());
    let mut home = MAIN;
    let mut files = Files::new();
    for (path, text) in node.files_of("ifupdown") {
        let lines = lines(text);
        for line in &lines {
            let name = line.iface().unwrap_or_default();
            if ["mapping", "rename"].contains(&line.key().as_str()) {
                return Err(format!("{path} has `{}`", line.key()));
            } else if name == bridge {
                return Err(format!("{path} has a stanza for {bridge}, but it is not up on {port}"));
            } else if name.strip_prefix(&port).is_some_and(|rest| rest.starts_with(':')) {
                return Err(format!("{path} has the alias {name}"));
            } else if name == network.interface || name == port {
                // A bond has to be up before its bridge.
                home = path;
            }
        }
        let first = files.is_empty();
        if let Some(text) = readdressed(&lines, network, options, first).map_err(|why| format!("in {path}, {why}"))? {
            files.insert(path.to_owned(), text);
        }
    }
    refuse_stranded_hooks(node, network)?;
    if !files.is_empty() {
        return Ok(files);
    }
    if let Some(address) = node.get("address") {
        return Err(format!("{port} has the address {address}, which is in none of its files"));
    }
    let stanza = format!(
        "auto {bridge}\niface {bridge} inet manual\n{options}    # The node itself stays out of this network.\n    \
         up echo 1 >/proc/sys/net/ipv6/conf/{bridge}/disable_ipv6 || true\n"
    );
    Ok(Files::from([(home.to_owned(), appended(node.files.get(home).map_or("", String::as_str), &stanza))]))
}

/// The text with the port's addresses moved to the bridge; `None` if the text gives the port no address. `first` means
/// that the bridge is not defined yet.
fn readdressed(
    lines: &[Line<'_>],
    network: &Network,
    options: &str,
    mut first: bool,
) -> Result<Option<String>, String> {
    let (bridge, port) = (&network.bridge, network.port());
    let (mut text, mut changed) = (String::new(), false);
    for stanza in lines.chunk_by(|_, next| !next.ends_stanza()) {
        let whole = || stanza.iter().map(|line| line.text);
        let (family, method) = match (stanza[0].iface() == Some(&port), &stanza[0].words[..]) {
            (false, _) | (_, [_, _, _, "manual"]) => {
                text.extend(whole());
                continue;
            }
            (
                _,
                [_, _, family @ "inet", method @ "static"] | [_, _, family @ "inet6", method @ ("static" | "auto")],
            ) => (family, method),
            (_, [.., "dhcp"]) => return Err(format!("{port} gets its address by DHCP")),
            _ => return Err(format!("hapair does not know `{}`", stanza[0].text.trim())),
        };
        let (mut kept, mut moved) = (String::new(), String::new());
        for line in &stanza[1..] {
            let (key, own) = (line.key(), format!("{}\n", line.text.trim_end()));
            match line.hook(&port, true) {
                Some(Hook::Route { .. }) => {
                    moved.push_str(&super::hook::renamed(&own, &port, bridge));
                    continue;
                }
                Some(_) => {
                    kept.push_str(&own);
                    continue;
                }
                None => {}
            }
            let is_kept =
                PORT_OPTIONS.contains(&key.as_str()) || PORT_OPTION_PREFIXES.iter().any(|start| key.starts_with(start));
            let is_moved = key.is_empty() || BRIDGE_OPTIONS.contains(&key.as_str()) || key.starts_with("dns-");
            if !is_kept && !is_moved {
                return Err(format!(
                    "line {}: hapair can't tell whether `{key}` belongs to {port} or to its address",
                    line.number
                ));
            }
            if is_kept {
                kept.push_str(&own);
            }
            if is_moved || key == "mtu" {
                moved.push_str(&own);
            }
        }
        if first || !kept.is_empty() {
            text.push_str(&format!("iface {port} {family} manual\n{kept}\n"));
        }
        let (auto, options) = if first { (format!("auto {bridge}\n"), options) } else { Default::default() };
        text.push_str(&format!("{auto}iface {bridge} {family} {method}\n{options}{moved}"));
        (first, changed) = (false, true);
    }
    Ok(changed.then_some(text))
}
