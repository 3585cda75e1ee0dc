//! A node's list `interfaces`: the static addresses that hapair assigns to the node's network interfaces.

use std::net::Ipv4Addr;

use anyhow::Result;
use serde::Serialize;

use super::load::net;
use super::load::read::{Reader, Section};
use super::written::File;

/// The static address of one network interface.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct StaticAddress {
    /// The interface's name on its node.
    pub interface: String,
    pub address: Ipv4Addr,
    /// The network's prefix length.
    pub prefix: u8,
    /// The default gateway.
    pub gateway: Option<Ipv4Addr>,
}

impl StaticAddress {
    /// The address in CIDR notation: `192.0.2.10/24`.
    pub fn cidr(&self) -> String {
        format!("{}/{}", self.address, self.prefix)
    }

    pub(super) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        file.set(&format!("{path}.name"), &self.interface)?;
        file.set(&format!("{path}.address"), self.cidr())?;
        file.set(&format!("{path}.gateway"), self.gateway)
    }
}

impl Reader<'_> {
    /// Reads a node's `interfaces`. `taken` contains the other node's addresses.
    pub(super) fn static_addresses(&mut self, node: &Section<'_>, taken: &[StaticAddress]) -> Vec<StaticAddress> {
        let mut all: Vec<StaticAddress> = Vec::new();
        for section in &self.sections(node, "interfaces").unwrap_or_default() {
            let (name, cidr) = (self.read(section, "name", net::interface), self.read(section, "address", net::cidr));
            let gateway = self.read(section, "gateway", net::server);
            let (Some(name), Some(cidr)) = (name, cidr) else { continue };
            let (address, prefix) = cidr.value;
            if all.iter().any(|other| other.interface == name.value) {
                self.refuse(
                    &name,
                    format!("{} is listed twice; hapair gives a network interface one address", name.value),
                );
            }
            if all.iter().chain(taken).any(|other| other.address == address) {
                self.refuse(&cidr, format!("{address} is listed twice; each address must be unique"));
            } else if let Some(other) =
                all.iter().find(|it| net::is_within(address, (it.address, it.prefix.min(prefix))))
            {
                let message =
                    format!("is in the network of {}; give each interface a network of its own", other.interface);
                self.refuse(&cidr, message);
            }
            match &gateway {
                Some(got) if got.value == address || !net::is_within(got.value, cidr.value) => {
                    self.refuse(
                        got,
                        format!("{} is not another address in the network of {address}/{prefix}", got.value),
                    );
                }
                Some(got) if all.iter().any(|other| other.gateway.is_some()) => {
                    self.refuse(got, "a node has one default gateway; delete this line");
                }
                _ => {}
            }
            all.push(StaticAddress { interface: name.value, address, prefix, gateway: gateway.map(|got| got.value) });
        }
        all
    }
}
