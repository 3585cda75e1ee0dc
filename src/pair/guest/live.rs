//! The devices of a running KVM guest, and whether they can be hot-plugged.

use roxmltree::{Document, Node};

use super::domain::{attribute, devices};
use crate::node::Cmd;

/// The name of the CD drive that a guest always has.
pub const CD_DRIVE: &str = "sdf";

/// One device of a guest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Device {
    /// The disk on this block device.
    Disk(String),
    /// The network interface with this MAC address.
    Interface(String),
}

impl Device {
    fn find<'a, 'i>(&self, domain: &'a Document<'i>) -> Option<Node<'a, 'i>> {
        devices(domain.root_element()).find(|node| match self {
            Self::Disk(path) => node.has_tag_name("disk") && attribute(*node, "source", "dev") == Some(path),
            Self::Interface(mac) => attribute(*node, "mac", "address") == Some(mac),
        })
    }

    /// The device's XML element in a definition.
    pub fn element<'i>(&self, definition: &'i str) -> Option<&'i str> {
        Some(&definition[self.find(&Document::parse(definition).ok()?)?.range()])
    }

    /// Whether the definition puts the device on a bus that doesn't support hot-plugging.
    pub fn is_fixed_in(&self, definition: &str) -> bool {
        let Ok(domain) = Document::parse(definition) else { return false };
        self.find(&domain).is_some_and(|node| matches!(attribute(node, "target", "bus"), Some("sata" | "ide")))
    }

    /// The path or MAC address that identifies the device in libvirt's live definition.
    pub fn id(&self) -> &str {
        let (Self::Disk(id) | Self::Interface(id)) = self;
        id
    }
}

/// The live definition of a running guest.
#[derive(Debug, Clone)]
pub struct LiveDefinition(pub String);

impl LiveDefinition {
    /// The command that prints the live definition; prints nothing if the guest is not running on the node.
    pub fn read(vm: &str) -> Cmd {
        Cmd::read_sh(
            r#"[ ! -e "/run/libvirt/qemu/$1.pid" ] || virsh -q -r -c qemu:///system dumpxml --domain "$1""#,
            [vm],
        )
    }

    /// Bus numbers of the guest's empty PCI Express ports, in order; `None` for a machine type that needs no ports.
    pub fn free_ports(&self) -> Option<Vec<u16>> {
        let document = Document::parse(&self.0).ok()?;
        let all = || devices(document.root_element());
        all().find(|node| node.attribute("model") == Some("pcie-root"))?;
        let bus = |node| {
            let is_pci = attribute(node, "address", "type") == Some("pci");
            u16::from_str_radix(attribute(node, "address", "bus").filter(|_| is_pci)?.strip_prefix("0x")?, 16).ok()
        };
        let used: Vec<u16> = all().filter_map(bus).collect();
        let ports = all().filter(|node| node.attribute("model") == Some("pcie-root-port"));
        Some(ports.filter_map(|port| port.attribute("index")?.parse().ok()).filter(|bus| !used.contains(bus)).collect())
    }

    /// Whether the guest has [`CD_DRIVE`].
    pub fn has_cd_drive(&self) -> bool {
        self.0.contains(&format!("<target dev='{CD_DRIVE}'"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DOMAIN: &str = "<domain><os><nvram><source dev='/dev/drbd16001'/></nvram></os><devices>\
        <disk><source dev='/dev/drbd1'/><target bus='sata'/><address type='drive' bus='0x09'/></disk>\
        <disk><source dev='/dev/drbd1001'/><target bus='virtio'/><address type='pci' bus='0x0a'/></disk>\
        <controller index='0' model='pcie-root'/><controller index='9' model='pcie-root-port'/>\
        <controller index='10' model='pcie-root-port'/><controller index='11' model='pcie-root-port'/>\
        <interface><mac address='02:00:00:00:00:01'/></interface></devices></domain>";

    #[test]
    fn a_port_is_free_unless_a_pci_device_is_behind_it() {
        assert_eq!(LiveDefinition(DOMAIN.to_owned()).free_ports(), Some(vec![9, 11]));
        assert_eq!(LiveDefinition(DOMAIN.replace("pcie-root'", "pci-root'")).free_ports(), None);
    }

    #[test]
    fn a_device_is_found_by_its_whole_path_or_address() {
        let disk = |minor: u32| Device::Disk(format!("/dev/drbd{minor}"));
        assert_eq!([1, 1001, 100].map(|minor| disk(minor).is_fixed_in(DOMAIN)), [true, false, false]);
        assert_eq!(disk(16001).element(DOMAIN), None);
        let card = Device::Interface("02:00:00:00:00:01".to_owned()).element(DOMAIN);
        assert_eq!(card, Some("<interface><mac address='02:00:00:00:00:01'/></interface>"));
    }
}
