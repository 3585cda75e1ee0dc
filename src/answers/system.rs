//! The section `system`, and the nodes' `system_disks`: the operating system that hapair installs from its image.

use std::net::Ipv4Addr;

use anyhow::Result;
use serde::Serialize;

use super::load::read::{Reader, Section};
use super::load::{net, size, value};
use super::written::File;
use super::{Answers, Connection, MASK, NodeAnswers, Secret};

/// The rest of the system disks, which stores the VMs. A udev rule gives the partition or the RAID this name.
pub const VM_DEVICE: &str = "/dev/disk/by-id/hapair-vms";

/// The settings that both nodes' systems share.
#[derive(Debug, Clone, Serialize)]
pub struct System {
    /// Size of the root file system, if the system disks also store the VMs.
    pub size_mib: u64,
    pub name_servers: Vec<Ipv4Addr>,
    pub time_zone: String,
    /// In the format of crypt(5).
    pub root_password_hash: Option<Secret>,
}

impl System {
    pub(super) fn write(&self, file: &mut File) -> Result<()> {
        file.set("system.size", format!("{}M", self.size_mib))?;
        file.set("system.name_servers", &self.name_servers)?;
        file.set("system.time_zone", &self.time_zone)?;
        file.set("system.root_password_hash", self.root_password_hash.as_ref().map(Secret::reveal))
    }

    pub(super) fn secret(&mut self) -> Option<(String, &mut Secret)> {
        Some(("the hash of root's password".to_owned(), self.root_password_hash.as_mut()?))
    }
}

/// Whether the text is a hash that Debian's login accepts, or stands for a secret that has not been read.
fn is_password_hash(text: &str) -> bool {
    let is_hash = ["$y$", "$6$", "$5$", "$2b$"].iter().any(|method| text.starts_with(method));
    is_hash && value::is_alphanumeric_or(text, "$./=") || text == MASK || super::load::secret::is_reference(text)
}

impl Reader<'_> {
    /// Reads `system`. Returns `None` if hapair installs no system, or the section is invalid.
    pub(super) fn system(&mut self, file: &Section<'_>, nodes: Option<&[NodeAnswers; 2]>) -> Option<System> {
        let section = self.section(file, "system");
        let size_mib = self.take(&section, "size", size::system);
        let name_servers = self.texts(&section, "name_servers", net::server).into_iter().map(|got| got.value).collect();
        let time_zone = self.take(&section, "time_zone", value::time_zone);
        let (key, path) = ("root_password_hash", "system.root_password_hash");
        let root_password_hash = section.entry(key).and_then(|entry| self.secret(entry, path));
        if root_password_hash.as_ref().is_some_and(|hash| !is_password_hash(hash.reveal())) {
            self.problem(section.place(key), path, "is not a password hash; `openssl passwd -6` prints one");
        }
        let is_used = file.has("system") || nodes?.iter().any(|node| !node.system_disks.is_empty());
        is_used.then_some(System { size_mib: size_mib?, name_servers, time_zone: time_zone?, root_password_hash })
    }

    /// Reads a node's list of at most two disks.
    pub(super) fn serial_numbers(&mut self, node: &Section<'_>, key: &str) -> Vec<String> {
        let all = self.texts(node, key, value::serial);
        match &all[..] {
            [_, _, third, ..] => self.refuse(third, "a system has one disk, or two for RAID 1; delete this item"),
            [first, second] if first.value == second.value => {
                self.refuse(second, format!("{} is listed twice; RAID 1 needs two disks", second.value));
            }
            _ => {}
        }
        all.into_iter().map(|got| got.value).collect()
    }
}

/// Finds the keys that don't fit a node's `system_disks`. Returns the key path and message of each.
pub(super) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (index, node) in answers.nodes.iter().enumerate().filter(|(_, node)| !node.later) {
        let mut report = |key: &str, why: String| found.push((format!("nodes[{index}].{key}"), why));
        if node.system_disks.is_empty() {
            if !node.erase_system_disks.is_empty() {
                report("erase_system_disks", "has no effect without `system_disks`; delete this line".to_owned());
            }
            continue;
        }
        let first = &answers.nodes[0];
        if let Some(serial) = node.system_disks.iter().find(|it| index == 1 && first.system_disks.contains(it)) {
            let why =
                format!("{serial} is a system disk of {} too, but a server is recognized by its disks", first.name);
            report("system_disks", why);
        }
        if node.interfaces.is_empty() {
            report("system_disks", "needs `interfaces`, with the addresses of the new system".to_owned());
        }
        if matches!(&node.ssh, Connection::Ssh { user, port, .. } if user != "root" || port.is_some_and(|it| it != 22))
        {
            report("ssh", "the new system has only the user root, on port 22; write root@ADDRESS".to_owned());
        }
    }
    found
}
