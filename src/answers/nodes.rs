//! The list `nodes`: the two machines.

use std::net::Ipv4Addr;

use anyhow::Result;
use serde::Serialize;

use super::HypervisorKind;
use super::load::read::{Located, Reader, Section};
use super::load::{net, value};
use super::system::VM_DEVICE;
use super::written::File;
use super::{Answers, Create, Layout, StaticAddress};

/// The backing device of a node with a `volume_group`: the logical volume `hapair` in that group, mapped under a name
/// that LVM scans for a nested volume group.
pub const MAPPED_DEVICE: &str = "/dev/mapper/hapair_pv";

#[derive(Debug, Clone, Serialize)]
pub struct NodeAnswers {
    /// Host name as `uname -n` will print it: lower case, no dot, no underscore.
    pub name: String,
    /// How to log in to the node.
    pub ssh: Connection,
    /// How to log in until the node has the address in `ssh`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub initial_ssh: Option<Connection>,
    /// The ordinary user through whom hapair installs the SSH key for root.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub login_user: Option<String>,
    /// The `SHA256:...` fingerprint of the node's SSH host key. If given, an unknown key with this fingerprint is
    /// accepted.
    pub host_key: Option<String>,
    /// Address for DRBD, OCFS2 and the first cluster link.
    pub address: Ipv4Addr,
    /// Address for the second cluster link.
    pub second_address: Option<Ipv4Addr>,
    /// The static addresses that hapair assigns to the node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub interfaces: Vec<StaticAddress>,
    /// Serial numbers of the one or two disks on which hapair installs the operating system.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub system_disks: Vec<String>,
    /// Consent to destroy the data on the system disks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub erase_system_disks: Vec<String>,
    /// The user's volume group, in which hapair creates the backing device.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub volume_group: Option<String>,
    /// This node's backing device, `storage.device` unless the node has its own.
    pub device: String,
    /// The disk's serial number or by-id name, as consent to destroy the data on the device.
    pub erase: Option<String>,
    /// The node has not joined yet, so nothing may access the node or its BMC. Until it joins, it is assumed to have
    /// the first node's device.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub later: bool,
}

/// How a node is reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Connection {
    /// hapair runs on this node.
    Local,
    /// `user@host[:port]`.
    Ssh {
        /// Login name; for any user other than `root`, `sudo -n` is used.
        user: String,
        /// Host name or address.
        host: String,
        /// TCP port, if one was given; otherwise the configuration of ssh decides.
        port: Option<u16>,
    },
}

impl std::fmt::Display for Connection {
    /// Formats the login as in the answers file.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Connection::Local => f.write_str("local"),
            Connection::Ssh { user, host, port: None } => write!(f, "{user}@{host}"),
            Connection::Ssh { user, host, port: Some(port) } => write!(f, "{user}@{host}:{port}"),
        }
    }
}

impl NodeAnswers {
    /// Adds the node to an answers file, at `path`.
    pub(super) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        let at = |key: &str| format!("{path}.{key}");
        file.set(&at("name"), &self.name)?;
        file.set(&at("later"), self.later.then_some(true))?;
        file.set(&at("ssh"), self.ssh.to_string())?;
        file.set(&at("initial_ssh"), self.initial_ssh.as_ref().map(Connection::to_string))?;
        file.set(&at("login_user"), &self.login_user)?;
        file.set(&at("host_key"), &self.host_key)?;
        file.set(&at("address"), self.address)?;
        file.set(&at("second_address"), self.second_address)?;
        for (index, interface) in self.interfaces.iter().enumerate() {
            interface.write(file, &at(&format!("interfaces[{index}]")))?;
        }
        file.set(&at("system_disks"), &self.system_disks)?;
        file.set(&at("erase_system_disks"), &self.erase_system_disks)?;
        match &self.volume_group {
            Some(group) => file.set(&at("volume_group"), group)?,
            None => file.set(&at("device"), &self.device)?,
        }
        file.set(&at("erase"), &self.erase)
    }
}

/// Finds invalid combinations of the nodes' keys. Returns the key path and message of each.
pub(super) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let mut found = Vec::new();
    let for_pairs = || crate::features::sections().filter(|section| section.needs_peer);
    for (index, node) in answers.nodes.iter().enumerate() {
        let mut report = |key: &str, why: &str| found.push((format!("nodes[{index}].{key}"), why.to_owned()));
        if node.volume_group.is_some() && answers.storage.layout == Layout::Ocfs2 {
            report("volume_group", "is for `layout: drbd-per-vm`; create a logical volume, and name it as `device`");
        } else if node.volume_group.is_some() && answers.storage.create == Create::No {
            report("volume_group", "needs `create` under `storage`: `rest` for all its free space, or a size");
        }
        if node.later && (answers.storage.layout, answers.hypervisor.kind) != (Layout::DrbdPerVm, HypervisorKind::Kvm) {
            report("later", "needs `layout: drbd-per-vm` under `storage`, and `kind: kvm` under `hypervisor`");
        } else if node.later && for_pairs().any(|section| (section.is_set)(answers)) {
            let keys: Vec<&str> = for_pairs().map(|section| section.key).collect();
            report("later", &format!("rules out `{}`; add them once this node has joined", keys.join("` and `")));
        }
        let is_root = |reach: &Connection| matches!(reach, Connection::Ssh { user, .. } if user == "root");
        if node.login_user.is_some() && !(is_root(&node.ssh) && node.initial_ssh.iter().all(is_root)) {
            report("login_user", "gets your key to root; log in as root@HOST, or delete this line");
        }
        if node.initial_ssh == Some(Connection::Local) {
            report("initial_ssh", "is for a node that is reached over SSH; delete this line");
        } else if node.initial_ssh.is_some() && node.host_key.is_none() && node.system_disks.is_empty() {
            report("initial_ssh", "needs `host_key`, by which hapair knows the node at its new address");
        }
    }
    found
}

/// The keys of a node that could be read.
#[derive(Default)]
struct Draft {
    name: Option<Located<String>>,
    ssh: Option<Located<Connection>>,
    initial_ssh: Option<Connection>,
    login_user: Option<String>,
    host_key: Option<String>,
    interfaces: Vec<StaticAddress>,
    system_disks: Vec<String>,
    erase_system_disks: Vec<String>,
    volume_group: Option<String>,
    address: Option<Located<Ipv4Addr>>,
    second: Option<Located<Ipv4Addr>>,
    device: Option<String>,
    erase: Option<String>,
    later: bool,
}

impl Draft {
    fn finish(self) -> Option<NodeAnswers> {
        let name = self.name?.value;
        let by_name = self.later.then(|| Connection::Ssh { user: "root".to_owned(), host: name.clone(), port: None });
        Some(NodeAnswers {
            name,
            later: self.later,
            ssh: by_name.or(self.ssh.map(|got| got.value))?,
            initial_ssh: self.initial_ssh,
            login_user: self.login_user,
            host_key: self.host_key,
            interfaces: self.interfaces,
            system_disks: self.system_disks,
            erase_system_disks: self.erase_system_disks,
            volume_group: self.volume_group,
            address: self.address?.value,
            second_address: self.second.map(|got| got.value),
            device: self.device?,
            erase: self.erase,
        })
    }
}

impl Reader<'_> {
    pub(super) fn nodes(
        &mut self,
        file: &Section<'_>,
        shared: bool,
        device: Option<&Located<String>>,
    ) -> Option<[NodeAnswers; 2]> {
        let mut drafts: Vec<Draft> = Vec::new();
        if !file.has("nodes") {
            let why = "the two machines, each with name, ssh and address";
            self.missing(file, "nodes", why);
        } else if let Some(nodes) = self.sections(file, "nodes") {
            if nodes.len() != 2 {
                let message = format!("lists {}, but a pair has exactly two nodes", nodes.len());
                self.problem(file.place("nodes"), "nodes", message);
                // The wizard can ask for the missing nodes.
                if let (0 | 1, Some(problem)) = (nodes.len(), self.problems.last_mut()) {
                    problem.missing = true;
                }
            }
            for node in &nodes {
                let interfaces = self.static_addresses(node, drafts.first().map_or(&[], |first| &first.interfaces));
                if self.legacy && !interfaces.is_empty() {
                    let message = "hapair can't set addresses on ubuntu-7.10; delete this list";
                    self.problem(node.place("interfaces"), node.path_of("interfaces"), message);
                }
                drafts.push(Draft { interfaces, ..self.node(node, shared, device) });
            }
        }
        if let (Some(got), true) = (device, drafts.len() == 2) {
            let path = "storage.device";
            if drafts.iter().all(|draft| draft.device.as_ref().is_some_and(|d| *d != got.value)) {
                self.warn(got.at, path, "is not used: both nodes have their own `device`");
            }
        }
        let mut drafts = drafts.into_iter();
        let mut pair = [drafts.next().unwrap_or_default(), drafts.next().unwrap_or_default()];
        if let [first, second @ Draft { later: true, .. }] = &mut pair {
            (second.device, second.volume_group, second.erase) =
                (first.device.clone(), first.volume_group.clone(), first.erase.clone());
            (second.initial_ssh, second.login_user, self.is_single) = (None, None, true);
        }
        self.compare(&pair);
        self.names = pair.each_ref().map(|draft| draft.name.as_ref().map(|got| got.value.clone()));
        let addresses = pair.iter().flat_map(|draft| [&draft.address, &draft.second]);
        self.addresses = addresses.flatten().map(|got| got.value).collect();
        let [first, second] = pair.map(Draft::finish);
        Some([first?, second?])
    }

    fn node(&mut self, node: &Section<'_>, shared: bool, device: Option<&Located<String>>) -> Draft {
        let own = self.take(node, "device", value::device);
        let group = self.read(node, "volume_group", value::volume_group);
        if let Some(got) = group.as_ref().filter(|_| node.has("device")) {
            self.refuse(got, "takes the place of `device`; delete one of the two");
        }
        let own = if node.has("volume_group") { Some(MAPPED_DEVICE.to_owned()) } else { own };
        let has_system = node.has("system_disks");
        let later = self.read(node, "later", value::flag).filter(|got| got.value);
        if let Some(got) = later.as_ref().filter(|got| got.path.starts_with("nodes[0]")) {
            self.refuse(got, "is for the second node; list the machine that you have first");
        }
        let later = later.is_some();
        if !later && !shared && !has_system && !node.has("device") && !node.has("volume_group") {
            let why = "set `storage.device` for both nodes, or `device` for each node";
            self.missing(node, "device", why);
        }
        Draft {
            name: self.read(node, "name", net::host_label),
            later,
            ssh: if later { self.read(node, "ssh", net::reach) } else { self.read_required(node, "ssh", net::reach) },
            initial_ssh: self.take(node, "initial_ssh", net::reach),
            login_user: self.take(node, "login_user", net::login_user),
            interfaces: Vec::new(),
            system_disks: self.serial_numbers(node, "system_disks"),
            erase_system_disks: self.serial_numbers(node, "erase_system_disks"),
            volume_group: group.map(|got| got.value),
            host_key: self.take(node, "host_key", net::host_key),
            address: self.read(node, "address", net::address),
            second: self.read(node, "second_address", net::address),
            device: own.or_else(|| device.map(|got| got.value.clone())).or(has_system.then(|| VM_DEVICE.to_owned())),
            erase: self.take(node, "erase", value::erase),
        }
    }

    /// The index of the node with this name. `node1` and `node2` are always accepted as aliases.
    pub(super) fn node_named(&self, name: &str) -> Option<usize> {
        let own = self.names.iter().position(|own| own.as_deref() == Some(name));
        own.or_else(|| ["node1", "node2"].iter().position(|usual| *usual == name))
    }

    /// Checks the two nodes against each other: names, logins and addresses must differ, and each link's ends must
    /// match.
    fn compare(&mut self, [one, two]: &[Draft; 2]) {
        if let (Some(a), Some(b)) = (&one.name, &two.name)
            && a.value == b.value
        {
            self.refuse(b, "is also the name of the first node; give the second node its own");
        }
        if let (Some(a), Some(b)) = (&one.ssh, &two.ssh) {
            let message = match (&a.value, &b.value) {
                (Connection::Local, Connection::Local) => {
                    Some("only one node can be the machine that hapair runs on; write user@host")
                }
                (Connection::Ssh { host: a, port: x, .. }, Connection::Ssh { host: b, port: y, .. })
                    if a.eq_ignore_ascii_case(b) && x == y =>
                {
                    Some("is the same machine as the first node; give the login of the second")
                }
                _ => None,
            };
            if let Some(message) = message {
                self.refuse(b, message);
            }
        }
        let given: Vec<_> = [&one.address, &one.second, &two.address, &two.second].into_iter().flatten().collect();
        for (n, got) in given.iter().enumerate() {
            if let Some(same) = given[..n].iter().find(|other| other.value == got.value) {
                let message = format!("{} is already used as {}; each address must be unique", got.value, same.path);
                self.refuse(got, message);
            }
        }
        if let (Some(alone), None) | (None, Some(alone)) = (&one.second, &two.second) {
            let other = if one.second.is_some() { "second" } else { "first" };
            let message =
                format!("a second link needs an address on both nodes; give the {other} node one too, or delete this");
            self.refuse(alone, message);
        }
        for (a, b) in [(&one.address, &two.address), (&one.second, &two.second)] {
            if let (Some(a), Some(b)) = (a, b) {
                // No private network is larger than 10.0.0.0/8.
                if a.value.octets()[0] != b.value.octets()[0] {
                    let message = format!(
                        "{} is in a different network from {} ({}); both ends of a cluster link must be in the same network",
                        b.value, a.value, a.path
                    );
                    self.refuse(b, message);
                } else if a.value.octets()[1] != b.value.octets()[1] {
                    let message = format!(
                        "{} and {} ({}) seem to be in different networks; both ends of a cluster link must be in the same network",
                        b.value, a.value, a.path
                    );
                    self.warn(b.at, &b.path, &message);
                }
            }
        }
    }
}
