//! The key `link_encryption`: whether the TCP traffic between the nodes goes through IPsec.

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

use super::{Answers, Connection, FencingMethod};

/// When the link between the nodes is encrypted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LinkEncryption {
    /// Unless the link has a cable of its own. An encrypted link stays encrypted.
    #[default]
    Auto,
    Always,
    Never,
}

impl LinkEncryption {
    pub fn is_default(&self) -> bool {
        *self == Self::Auto
    }
}

impl Answers {
    /// The addresses and host names of the BMCs.
    pub fn bmc_hosts(&self) -> Vec<&str> {
        self.fencing
            .method
            .individual_methods()
            .iter()
            .flat_map(|method| match method {
                FencingMethod::Ipmi { nodes } => nodes.iter().map(|bmc| bmc.address.as_str()).collect(),
                FencingMethod::Agent { nodes, .. } => {
                    let parameters =
                        nodes.iter().flatten().filter(|(name, _)| ["ip", "ipaddr"].contains(&name.as_str()));
                    // Only a plain address or name can go into a packet filter's rules.
                    parameters
                        .map(|(_, host)| host.reveal())
                        .filter(|host| super::load::net::host(host).is_ok())
                        .collect()
                }
                _ => Vec::new(),
            })
            .collect()
    }

    /// The addresses that show that other machines use a network: those of the BMCs and the witness, and those at which
    /// another computer logs in to the nodes.
    pub fn addresses_in_shared_networks(&self) -> Vec<Ipv4Addr> {
        let is_remote = self.nodes.iter().all(|node| node.ssh != Connection::Local);
        let logins = self.nodes.iter().filter(|_| is_remote).filter_map(|node| match &node.ssh {
            Connection::Ssh { host, .. } => Some(host.as_str()),
            Connection::Local => None,
        });
        let hosts = logins.chain(self.bmc_hosts()).chain(self.witness.iter().map(|witness| witness.address.as_str()));
        hosts.filter_map(|host| host.parse().ok()).collect()
    }
}
