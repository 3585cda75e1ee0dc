//! Parses a node's network configuration, and edits it to add a bridge or a static address. Anything not fully
//! understood is refused, because a wrong guess would cut the node off.

mod address;
mod bond;
mod bond_edit;
pub mod cable;
mod hook;
mod ifupdown;
mod netplan;
mod networkd;

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

pub use self::bond::Bonding;
use crate::answers::{Network, StaticAddress};
use crate::node::{Cmd, Output};

/// File contents by path.
pub type Files = BTreeMap<String, String>;

/// Shell functions that list the files of the network managers.
pub const FILES: &str = include_str!("network/files.sh");
const READ: &str = concat!(include_str!("network/files.sh"), include_str!("network/read.sh"));

/// Keeps cloud-init from writing its own file again.
const NO_CLOUD_INIT: (&str, &str) = (
    "/etc/cloud/cloud.cfg.d/99-hapair-network.cfg",
    "# Made by hapair: the network configuration now has a bridge.\nnetwork: {config: disabled}\n",
);

/// The tool that configures an interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Manager {
    /// `/etc/network/interfaces`.
    Ifupdown,
    /// `/etc/systemd/network`.
    Networkd,
    /// `/etc/netplan`, rendered for systemd-networkd.
    Netplan,
}

impl Manager {
    /// The manager's name, as used in messages and by the script on the node.
    pub fn name(self) -> &'static str {
        match self {
            Self::Ifupdown => "ifupdown",
            Self::Networkd => "systemd-networkd",
            Self::Netplan => "netplan",
        }
    }
}

/// The files that give a node the bridge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// The manager that applies the files.
    pub manager: Manager,
    /// The new or changed files.
    pub files: Files,
}

/// Why hapair won't make a change, and what to do instead.
pub type Problem = (String, String);

/// A VLAN that exists on a node or is defined in its configuration files.
struct Vlan {
    name: String,
    id: u16,
    parent: String,
}

/// What a node reports about one network.
#[derive(Debug, Clone, Default)]
pub struct Configuration {
    /// The lines of `read.sh`: a key, and what follows it.
    facts: Vec<(String, String)>,
    /// The configuration files of all managers.
    pub files: Files,
}

/// The query whose output [`Configuration::parse`] parses.
pub fn read(network: &Network) -> Cmd {
    Cmd::read_sh(READ, [&network.bridge, &network.interface, &network.port()])
}

/// Like [`read`], for a network interface that is to get a static address.
pub fn read_address(wanted: &StaticAddress) -> Cmd {
    Cmd::read_sh(READ, [&wanted.interface, &wanted.interface, &wanted.interface, &wanted.address.to_string()])
}

impl Configuration {
    /// From the output of [`read`].
    pub fn parse(output: &Output) -> Self {
        let mut found = Self::default();
        for line in output.text().lines() {
            let (key, value) = line.split_once(' ').unwrap_or((line, ""));
            let Some((content, path)) = value.split_once(' ').filter(|_| key == "file") else {
                found.facts.push((key.to_owned(), value.to_owned()));
                continue;
            };
            match STANDARD.decode(content).ok().and_then(|bytes| String::from_utf8(bytes).ok()) {
                Some(text) => drop(found.files.insert(path.to_owned(), text)),
                None => found.facts.push(("unreadable".to_owned(), path.to_owned())),
            }
        }
        found
    }

    /// The values of all lines with this key.
    pub fn all(&self, key: &str) -> Vec<&str> {
        self.facts.iter().filter(|(name, _)| name == key).map(|(_, value)| value.as_str()).collect()
    }

    /// The value of the first line with this key.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.all(key).first().copied()
    }

    /// The files that were listed under this key.
    fn files_of(&self, key: &str) -> Vec<(&str, &str)> {
        self.all(key).into_iter().filter_map(|path| Some((path, self.files.get(path)?.as_str()))).collect()
    }

    /// The MAC address of the interface.
    fn mac(&self) -> &str {
        self.get("mac").unwrap_or_default()
    }

    /// Whether the bridge exists and contains its port, regardless of who created it.
    pub fn has(&self, network: &Network) -> bool {
        self.get("master") == Some(&network.bridge)
    }

    /// Computes the file changes that add the bridge. Fails if the node can't have this bridge, or hapair can't write
    /// the configuration safely.
    pub fn edit(&self, network: &Network) -> Result<Edit, Problem> {
        self.refuse_links(network)?;
        self.refuse_second_vlan(network)?;
        let Network { bridge, interface, .. } = network;
        if self.get("network-manager").is_some() {
            let what = format!("{interface} is managed by NetworkManager, which hapair does not configure");
            return Err((what, by_hand(&with_nmcli(network, self.mac()))));
        }
        let manager = self.manager(network)?;
        let edited = match (self.get("unreadable"), self.get("dhcp"), manager) {
            (Some(path), ..) => Err(format!("{path} is not text in UTF-8, or larger than 256 KiB")),
            (_, Some(address), _) => Err(format!("{} has its address {address} from DHCP", network.port())),
            (.., Manager::Ifupdown) => ifupdown::edit(self, network),
            (.., Manager::Networkd) => networkd::edit(self, network),
            (.., Manager::Netplan) => netplan::edit(self, network),
        };
        let files = edited.map_err(|why| {
            let lines = match manager {
                Manager::Ifupdown => ifupdown::by_hand(network),
                Manager::Networkd => networkd::by_hand(network, self.mac()),
                Manager::Netplan => netplan::by_hand(network, self.mac()),
            };
            (format!("hapair does not add {bridge} to the configuration of {}: {why}", manager.name()), by_hand(&lines))
        })?;
        Ok(self.persistent_edit(manager, files))
    }

    /// Builds the edit, adding a file that stops cloud-init from reverting it if necessary.
    fn persistent_edit(&self, manager: Manager, mut files: Files) -> Edit {
        if files.keys().any(|path| path.contains("cloud-init")) && self.get("cloud-init").is_some() {
            files.insert(NO_CLOUD_INIT.0.to_owned(), NO_CLOUD_INIT.1.to_owned());
        }
        Edit { manager, files }
    }

    fn refuse_links(&self, network: &Network) -> Result<(), Problem> {
        let (Network { bridge, interface, .. }, port) = (network, network.port());
        let refuse = |what: String, next: &str| Err((what, next.to_owned()));
        match (self.get("kind"), self.get("master")) {
            (None, _) => refuse(
                format!("there is no interface {interface}; the node has {}", self.all("link").join(", ")),
                "name one that both nodes have, or rename it on one of them (systemd.link(5))",
            ),
            (Some("bridge"), _) => refuse(
                format!("{interface} is a bridge already"),
                "remove this network from the answers, and name that bridge as `bridge` of the VMs",
            ),
            (Some("wireless"), _) => {
                refuse(format!("{interface} is wireless, and can't be in a bridge"), "name a wired interface")
            }
            (_, Some(master)) => refuse(
                format!("{port} belongs to {master} already"),
                "if that is a bond, name it as `interface`; if it is a bridge, use it for the VMs",
            ),
            _ if self.all("link").contains(&bridge.as_str()) => refuse(
                format!("there is an interface {bridge} already, but it is not a bridge on {port}"),
                "choose another name for the bridge",
            ),
            _ => Ok(()),
        }
    }

    /// The kernel allows one device for each VLAN of an interface.
    fn refuse_second_vlan(&self, network: &Network) -> Result<(), Problem> {
        let live = self.all("vlan").into_iter().filter_map(|line| match line.split(' ').collect::<Vec<_>>()[..] {
            [name, id, parent] => Some(Vlan { name: name.to_owned(), id: id.parse().ok()?, parent: parent.to_owned() }),
            _ => None,
        });
        let is_same = |vlan: &Vlan| Some(vlan.id) == network.vlan && vlan.parent == network.interface;
        let mut all = live.chain(ifupdown::vlans(self)).chain(netplan::vlans(self));
        let Some(Vlan { name, id, parent }) = all.find(|vlan| is_same(vlan) && vlan.name != network.port()) else {
            return Ok(());
        };
        Err((
            format!("VLAN {id} on {parent} is the interface {name} already"),
            format!("write `interface: {name}` for this network, without `vlan`"),
        ))
    }

    /// The manager that configures the interface, or else the manager that the node uses for its other interfaces.
    fn manager(&self, network: &Network) -> Result<Manager, Problem> {
        let networkd = self.get("networkd").is_some();
        let generated = |path: &str| path.contains("/10-netplan-");
        let applied = [self.all("interface-file"), self.all("port-file")].concat();
        let netplan = networkd && !self.all("netplan").is_empty();
        let names = ifupdown::interfaces(self);
        let claims = [
            (Manager::Netplan, applied.iter().any(|path| generated(path)), netplan),
            (
                Manager::Ifupdown,
                names.contains(&network.interface) || names.contains(&network.port()),
                !names.is_empty(),
            ),
            (Manager::Networkd, applied.iter().any(|path| !generated(path)), networkd),
        ];
        let owners: Vec<Manager> = claims.iter().filter(|(_, owns, _)| *owns).map(|(manager, ..)| *manager).collect();
        if let [one, other, ..] = owners[..] {
            let what = format!("{} is configured by both {} and {}", network.interface, one.name(), other.name());
            return Err((what, "remove it from one of them".to_owned()));
        }
        let in_use = claims.iter().find(|(.., used)| *used).map(|(manager, ..)| *manager);
        owners.first().copied().or(in_use).ok_or_else(|| {
            let what = "the network is configured by none of ifupdown, systemd-networkd and netplan".to_owned();
            (what, format!("create the bridge {} on {} yourself, then continue", network.bridge, network.port()))
        })
    }
}

fn by_hand(lines: &str) -> String {
    let lines: String = lines.trim_end().lines().map(|line| format!("\n    {line}")).collect();
    format!("create the bridge yourself, at the node's console, and then continue; hapair accepts it as it is:{lines}")
}

fn with_nmcli(network: &Network, mac: &str) -> String {
    let Network { bridge, interface, vlan, .. } = network;
    let port = match vlan {
        Some(id) => format!("type vlan ifname {} dev {interface} id {id}", network.port()),
        None => format!("type ethernet ifname {interface}"),
    };
    let addresses = if vlan.is_some() {
        "ipv4.method disabled"
    } else {
        "ipv4.method manual ipv4.addresses ADDRESS/PREFIX ipv4.gateway GATEWAY"
    };
    format!(
        "nmcli connection add type bridge con-name {bridge} ifname {bridge} stp no bridge.mac-address {mac} {addresses}\n\
         nmcli connection add {port} con-name {bridge}-port master {bridge}\n\
         nmcli connection up {bridge}-port"
    )
}

/// The text with a block at its end, after an empty line.
fn appended(text: &str, block: &str) -> String {
    if text.trim().is_empty() { block.to_owned() } else { format!("{}\n\n{block}", text.trim_end()) }
}

#[cfg(test)]
mod tests;
