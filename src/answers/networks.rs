//! The list `networks`: the bridges that hapair creates for the VMs.

use serde::Serialize;

use super::load::read::{Reader, Section};
use super::load::{net, value};

/// The kernel's limit for the name of an interface.
const LONGEST_NAME: usize = 15;

/// A bridge on both nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Network {
    pub bridge: String,
    /// The network interface or bond that connects the bridge to the outside.
    pub interface: String,
    /// The interface's name on the second node, if it differs there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub second_interface: Option<String>,
    /// The VLAN tag of the bridge's traffic on the interface.
    pub vlan: Option<u16>,
}

impl Network {
    /// The network for each of the two nodes, with that node's interface name.
    pub fn on_nodes(&self) -> [Self; 2] {
        [&self.interface, self.second_interface.as_ref().unwrap_or(&self.interface)].map(|name| Self {
            interface: name.clone(),
            second_interface: None,
            ..self.clone()
        })
    }

    /// The interface that becomes a member of the bridge.
    pub fn port(&self) -> String {
        self.vlan.map_or_else(|| self.interface.clone(), |id| format!("{}.{id}", self.interface))
    }
}

impl Reader<'_> {
    pub(super) fn networks(&mut self, file: &Section<'_>) -> Option<Vec<Network>> {
        let sections = if file.has("networks") { self.sections(file, "networks")? } else { Vec::new() };
        if self.legacy && !sections.is_empty() {
            let message = "hapair can't create bridges on ubuntu-7.10, where Xen makes its own; delete this list";
            self.problem(file.place("networks"), "networks", message);
        }
        let mut networks: Vec<Option<Network>> = Vec::new();
        for section in &sections {
            let bridge = self.take(section, "bridge", net::new_bridge);
            let interface = self.take(section, "interface", net::interface);
            let vlan = self.take(section, "vlan", net::vlan);
            let second_interface = self.take(section, "second_interface", net::interface);
            let network =
                bridge.zip(interface).map(|(bridge, interface)| Network { bridge, interface, second_interface, vlan });
            let on_node = |n: usize| {
                let earlier: Vec<Network> = networks.iter().flatten().map(|it| it.on_nodes()[n].clone()).collect();
                let (key, message) = conflict(&network.as_ref()?.on_nodes()[n], earlier.iter())?;
                Some((
                    if n == 1 && key == "interface" && section.has("second_interface") {
                        "second_interface"
                    } else {
                        key
                    },
                    message,
                ))
            };
            if let Some((key, message)) = (0..2).find_map(on_node) {
                self.problem(section.place(key), section.path_of(key), message);
            }
            networks.push(network);
        }
        networks.into_iter().collect()
    }
}

/// Checks a network against the earlier ones. Returns the offending key and a message.
fn conflict<'a>(new: &'a Network, earlier: impl Iterator<Item = &'a Network>) -> Option<(&'static str, String)> {
    let (bridge, port) = (value::quote(&new.bridge), new.port());
    if port.len() > LONGEST_NAME {
        let next = "rename the interface, or create the VLAN yourself and name it as `interface`";
        return Some(("vlan", format!("{port} would be longer than {LONGEST_NAME} characters; {next}")));
    }
    if new.bridge == new.interface {
        return Some(("bridge", format!("{bridge} is the interface itself; name the new bridge, such as br0")));
    }
    { earlier }.find_map(|other| {
        if other.bridge == new.bridge {
            Some(("bridge", format!("{bridge} is listed twice; give each bridge its own name")))
        } else if other.port() == port {
            Some(("interface", format!("{port} belongs to {} already; add a `vlan`, or use that bridge", other.bridge)))
        } else if other.bridge == new.interface || other.interface == new.bridge {
            Some(("interface", "a bridge can't be on another bridge; name a network interface or a bond".to_owned()))
        } else {
            None
        }
    })
}
