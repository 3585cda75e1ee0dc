//! Reads a VM's own configuration: its name, what it needs from its host, and what distinguishes it from other VMs.
//!
//! A configuration that works on one node may refer to things that only that node has: a kernel, a bridge, a disk, a PCI card.
//! Then the VM starts there, but the other node can't take it over, and nobody would notice before a failover. This module is
//! pure: it only parses text.

mod domain;
pub mod generation;
pub mod imported;
pub mod iotune;
pub mod isolated;
pub mod listeners;
pub mod live;
mod password;
pub mod reach;
mod tree;
mod xl;
pub mod xml;

use serde::{Deserialize, Serialize};

pub use password::masked;

/// Path of the wrapper that runs pygrub without root privileges on a Xen node.
pub const PYGRUB: &str = "/usr/local/sbin/hapair-pygrub";

/// The format of a configuration.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    /// xl.cfg(5), or the format of xm.
    #[default]
    Xl,
    /// libvirt's domain XML.
    Libvirt,
}

/// Something that a VM needs from its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Need {
    /// Data that the guest writes, which must be on the shared mount. Contains a description and the path.
    Data(&'static str, String),
    /// A read-only file, which must be on the shared mount or identical on both nodes. Contains a description and the
    /// path.
    File(&'static str, String),
    /// A file that is created when the VM starts, so its directory must exist. Contains a description and the path.
    CreatedFile(&'static str, String),
    /// A bridge; empty for Xen's default.
    Bridge(String),
    /// A network interface of the host.
    Interface(String),
    /// A network of libvirt.
    Network(String),
    /// A processor that libvirt knows by name: the `<cpu>` element, in one line.
    Processor(String),
    /// A machine type of QEMU.
    Machine(String),
    /// The hypervisor must accept this configuration, which contains no passwords.
    Accepted(Language, String),
    /// The name or UUID of an imported guest. No domain defined in libvirt itself may use the same value.
    Identity(String),
    /// The processor of the node that the VM starts on, with all its features.
    NodesProcessor,
    /// An address on which the VM's display or ports listen.
    Address(String),
    /// Describes something that ties the VM to one node: `a PCI device of the host (0000:03:00.0)`.
    NodeBound(String),
    /// Something that works but deserves a hint. Contains the problem and the remedy.
    Advice(String, &'static str),
}

/// The relevant content of a configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Guest {
    pub name: Option<String>,
    /// The UUID, if the configuration sets one.
    pub uuid: Option<String>,
    /// Memory in MiB.
    pub memory_mib: Option<u64>,
    /// MAC addresses of the guest's network interfaces, in lower case.
    pub macs: Vec<String>,
    /// What the guest needs from its host, in configuration order.
    pub needs: Vec<Need>,
}

impl Guest {
    /// Parses the text of a configuration.
    pub fn read(language: Language, text: &str) -> Result<Self, String> {
        match language {
            Language::Xl => Ok(xl::read(text)),
            Language::Libvirt => domain::read(text),
        }
    }

    /// Why the cluster can't run the guest: its name is not `name`, or its data is not accessible to the other node.
    pub fn problem(&self, name: &str, mount: &str) -> Option<String> {
        match &self.name {
            Some(own) if own == name => {}
            Some(own) => {
                return Some(format!("it is named {own}, but the VM is named {name}: the names must be the same"));
            }
            None => return Some(format!("it does not contain name = \"{name}\"")),
        }
        self.needs.iter().find_map(|need| match need {
            Need::Data(what, path) if !is_under(path, mount) => {
                Some(format!("its {what} {path} is not below {mount}, so the other node can't use it"))
            }
            _ => None,
        })
    }
}

/// Whether a path is below a directory. Paths with `..` never are.
pub fn is_under(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/')) && !path.split('/').any(|part| part == "..")
}
