//! Which node a server is. An image for an unattended install lists the nodes, and each server finds its own by its disks.

use std::net::Ipv4Addr;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::answers::Answers;
use crate::node::live::digest;
use crate::run::failure::refused;

/// Where the live system has the list.
pub(super) const FILE: &str = "/etc/hapair-nodes.json";

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Nodes {
    salt: String,
    pub(super) nodes: Vec<Node>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Node {
    pub(super) name: String,
    /// Digests of the system disks' serial numbers. The numbers are not in the image, because they vouch for the server's host key.
    disks: Vec<String>,
    pub(super) interfaces: Vec<Interface>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Interface {
    pub(super) name: String,
    pub(super) address: Ipv4Addr,
    pub(super) prefix: u8,
    pub(super) gateway: Option<Ipv4Addr>,
}

impl Nodes {
    pub(super) fn of(answers: &Answers) -> Result<Self> {
        let (salt, mut nodes) = (crate::random::hex::<16>()?, Vec::new());
        for node in answers.nodes.iter().filter(|node| !node.system_disks.is_empty()) {
            let disks = node.system_disks.iter().map(|serial| digest(serial, &salt)).collect::<Result<_>>()?;
            let interfaces = node.interfaces.iter().map(|it| Interface {
                name: it.interface.clone(),
                address: it.address,
                prefix: it.prefix,
                gateway: it.gateway,
            });
            nodes.push(Node { name: node.name.clone(), disks, interfaces: interfaces.collect() });
        }
        let what = "no node of the answers has `system_disks`, by which a server knows which node it is".to_owned();
        anyhow::ensure!(
            !nodes.is_empty(),
            refused(None, what, "add the serial numbers of the system disks to each node")
        );
        Ok(Self { salt, nodes })
    }

    /// The node of a server with these disks, and the serial numbers that belong to that node. The error is for the server's console.
    pub(super) fn find(&self, serials: &[String]) -> Result<(&Node, Vec<String>), String> {
        let digests: Vec<_> =
            serials.iter().filter_map(|serial| Some((digest(serial, &self.salt).ok()?, serial))).collect();
        let own = |node: &Node| {
            digests.iter().filter(|(it, _)| node.disks.contains(it)).map(|(_, serial)| (*serial).clone()).collect()
        };
        let mut found =
            self.nodes.iter().map(|node| (node, own(node))).filter(|(_, own): &(_, Vec<String>)| !own.is_empty());
        match (found.next(), found.next()) {
            (Some(only), None) => Ok(only),
            (Some((first, _)), Some((second, _))) => {
                Err(format!("this server has system disks of both {} and {}", first.name, second.name))
            }
            (None, _) => Err("this server has none of the system disks that the image's answers name".to_owned()),
        }
    }
}

#[test]
#[allow(clippy::unwrap_used)]
fn a_server_is_the_node_of_any_of_its_disks() {
    let path = std::path::Path::new("tests/examples/bare-servers.yaml");
    let nodes = Nodes::of(&crate::answers::file(path, crate::answers::Secrets::Leave).unwrap().answers).unwrap();
    let find = |serials: &str| {
        let serials: Vec<String> = serials.split_whitespace().map(str::to_owned).collect();
        nodes.find(&serials).map_or_else(|why| why, |(node, own)| format!("{} {}", node.name, own.join(" ")))
    };
    assert_eq!(find("STICK S4EVNX0A100002"), "node1 S4EVNX0A100002");
    assert_eq!(find("S4EVNX0A200001 S4EVNX0A200002"), "node2 S4EVNX0A200001 S4EVNX0A200002");
    assert!(find("S4EVNX0A100001 S4EVNX0A200001").contains("both node1 and node2"));
    assert!(find("STICK").contains("none of the system disks"));
    assert!(!serde_json::to_string(&nodes).unwrap().contains("S4EVNX"));
}
