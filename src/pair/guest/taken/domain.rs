//! What the domain of an existing guest of libvirt says about it.

mod adapt;
mod tree;

pub(super) use adapt::adapt;

use roxmltree::{Document, Node};

use super::Described;
use crate::pair::guest::domain::{attribute, child, content, devices, has_uefi, memory};

fn is_disk(node: Node<'_, '_>) -> bool {
    node.has_tag_name("disk") && matches!(node.attribute("device"), None | Some("disk"))
}

pub(super) fn describe(text: &str) -> Result<Described, String> {
    let document = Document::parse(text).map_err(|error| format!("it is not a libvirt domain: {error}"))?;
    let domain = document.root_element();
    if !domain.has_tag_name("domain") {
        return Err(format!("it is not a libvirt domain: it begins with <{}>", domain.tag_name().name()));
    }
    let mut disks = Vec::new();
    for disk in devices(domain) {
        if disk.has_tag_name("disk") && disk.attribute("device") == Some("lun") {
            return Err(
                "it uses a whole SCSI device of the host (device='lun'), which the other node does not have".to_owned()
            );
        }
        if !is_disk(disk) {
            continue;
        }
        let path = ["file", "dev"].iter().find_map(|key| attribute(disk, "source", key));
        let name = attribute(disk, "target", "dev").unwrap_or("?");
        disks.push(path.map(str::to_owned).ok_or_else(|| {
            format!("its disk {name} is not a local file or device; copy it to a file, and write that in <source file='...'/>")
        })?);
    }
    if disks.is_empty() {
        return Err("it has no disk that can be taken over".to_owned());
    }
    let os = child(domain, "os");
    let variables = os.and_then(|os| child(os, "nvram"));
    Ok(Described {
        memory_mib: memory(domain),
        vcpus: child(domain, "vcpu").and_then(content).and_then(|number| number.parse().ok()),
        uefi: os.is_some_and(has_uefi),
        uefi_variables: variables
            .and_then(|file| content(file).or_else(|| attribute(file, "source", "file")))
            .map(str::to_owned),
        disks,
        interfaces: devices(domain)
            .filter(|device| device.has_tag_name("interface"))
            .map(|card| {
                let of = |element, key| attribute(card, element, key).map(str::to_owned);
                // A running guest also shows the bridge of the network that it is connected to, which belongs to libvirt on that machine.
                let bridge = of("source", "bridge").filter(|_| card.attribute("type") == Some("bridge"));
                (bridge, of("mac", "address").map(|mac| mac.to_ascii_lowercase()))
            })
            .collect(),
    })
}
