//! Parses the libvirt domain of a guest to be imported.

mod adapt;
mod difference;
pub(super) mod prepare;

pub(super) use adapt::adapt;

use roxmltree::Node;

use super::candidate::Disk;
use super::{GuestDescription, GuestResources};
use crate::pair::guest::domain::{attribute, child, content, devices, has_uefi, memory};
use crate::pair::guest::xml;

fn is_disk(node: Node<'_, '_>) -> bool {
    node.has_tag_name("disk") && matches!(node.attribute("device"), None | Some("disk"))
}

/// The name of an element that occurs twice in the domain. libvirt reads both, but hapair adapts only the first.
pub(in crate::pair::guest) fn repeated(domain: Node<'_, '_>) -> Option<&'static str> {
    ["devices", "os"].into_iter().find(|name| domain.children().filter(|it| it.has_tag_name(*name)).count() > 1)
}

/// The domain's memory devices.
fn modules<'a, 'input>(domain: Node<'a, 'input>) -> impl Iterator<Item = Node<'a, 'input>> {
    devices(domain).filter(|device| device.has_tag_name("memory"))
}

/// Whether the disk at this path is raw; `None` if there is none.
pub(super) fn is_raw(text: &str, path: &str) -> Option<bool> {
    let document = xml::parse(text).ok()?;
    let has_path = |disk: Node<'_, '_>| ["file", "dev"].iter().any(|key| attribute(disk, "source", key) == Some(path));
    let disk = devices(document.root_element()).find(|disk| is_disk(*disk) && has_path(*disk))?;
    Some(matches!(attribute(disk, "driver", "type"), None | Some("raw" | "aio")))
}

/// The disks of a domain, without their sizes.
pub fn disks(text: &str) -> Vec<Disk> {
    let Ok(document) = xml::parse(text) else { return Vec::new() };
    let disk = |disk: Node<'_, '_>| Disk {
        volume: ["file", "dev"].iter().find_map(|key| attribute(disk, "source", key)).unwrap_or_default().to_owned(),
        format: attribute(disk, "driver", "type").unwrap_or("raw").to_owned(),
        device: attribute(disk, "alias", "name").unwrap_or_default().to_owned(),
        bytes: 0,
    };
    devices(document.root_element()).filter(|it| is_disk(*it)).map(disk).collect()
}

/// Whether `<firmware>` turns a feature on or off.
fn firmware_feature(os: Node<'_, '_>, name: &str) -> Option<bool> {
    let feature = child(os, "firmware")?.children().find(|feature| feature.attribute("name") == Some(name))?;
    Some(feature.attribute("enabled") == Some("yes"))
}

/// Whether the path of a firmware or variables template follows a distribution's naming for Secure Boot.
fn is_for_secure_boot(path: &str) -> bool {
    ["secboot", ".ms.", "-ms-"].iter().any(|part| path.contains(part))
}

/// Whether the guest has a Secure Boot firmware whose variables were initialized with Microsoft's keys.
fn has_secure_boot(os: Node<'_, '_>) -> bool {
    let is_capable =
        firmware_feature(os, "secure-boot") == Some(true) || attribute(os, "loader", "secure") == Some("yes");
    let has_keys = firmware_feature(os, "enrolled-keys").or(attribute(os, "nvram", "template").map(is_for_secure_boot));
    is_capable && has_keys.unwrap_or(os.attribute("firmware") == Some("efi"))
}

/// The definition to store for a domain with this description, and the changes that [`describe`] can't see in that definition.
pub(super) fn prepared(text: &str, guest: &GuestDescription) -> Result<(String, Vec<String>), String> {
    let stored = prepare::edited(text).map_err(|error| format!("it is not a libvirt domain: {error:#}"))?;
    let place = GuestResources {
        memory_mib: guest.memory_mib.unwrap_or_default(),
        vcpus: guest.vcpus.unwrap_or(1),
        disks: &vec!["/disk"; guest.disks.len()],
        interfaces: &vec![("", ""); guest.interfaces.len()],
        tpm: guest.packages.contains(&"tpm").then_some("/socket"),
        uefi: guest.uefi.then_some(("/firmware", "/template", "/variables")),
        ..GuestResources::default()
    };
    let running = adapt(&stored, &place)?;
    let (old, new) = (xml::parse(text)?, xml::parse(&running)?);
    let changes = [prepare::changes(old.root_element()), difference::changes(old.root_element(), new.root_element())];
    Ok((stored, changes.concat()))
}

pub(super) fn describe(text: &str) -> Result<GuestDescription, String> {
    let document = xml::parse(text).map_err(|error| format!("it is not a libvirt domain: {error}"))?;
    let domain = document.root_element();
    if !domain.has_tag_name("domain") {
        return Err(format!("it is not a libvirt domain: it begins with <{}>", domain.tag_name().name()));
    }
    let mut obstacles = Vec::from_iter(repeated(domain).map(|name| format!("it has <{name}> twice; join the two")));
    if let Some(kind) = domain.attribute("type").filter(|kind| !["kvm", "qemu"].contains(kind)) {
        obstacles.push(format!("it is a domain of type {kind}, which KVM can't run"));
    }
    let arch = child(domain, "os").and_then(|os| attribute(os, "type", "arch"));
    if let Some(arch) = arch.filter(|arch| !["x86_64", "i686"].contains(arch)) {
        obstacles.push(format!("it is a guest for {arch}, and the nodes are x86_64"));
    }
    if modules(domain).any(|module| matches!(module.attribute("model"), Some("nvdimm" | "virtio-pmem"))) {
        obstacles.push("it has persistent memory, whose data would not be mirrored; move that to a disk".to_owned());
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
        if disk.descendants().any(|inner| inner.has_tag_name("encryption")) {
            obstacles.push(format!(
                "its disk {name} is encrypted with a key that only this host has; decrypt it first, with qemu-img convert and its \
                 --object secret, and remove <encryption>"
            ));
        }
        if let (Some(pool), Some(volume)) = (attribute(disk, "source", "pool"), attribute(disk, "source", "volume")) {
            return Err(format!(
                "its disk {name} is a volume of a storage pool; write the path that `virsh vol-path --pool {pool} {volume}` prints in \
                 <source file='...'/>"
            ));
        }
        disks.push(path.map(str::to_owned).ok_or_else(|| {
            format!("its disk {name} is not a local file or device; copy it to a file, and write that in <source file='...'/>")
        })?);
    }
    if disks.is_empty() {
        return Err("it has no disk that can be imported".to_owned());
    }
    let os = child(domain, "os");
    let variables = os.and_then(|os| child(os, "nvram"));
    let has = |name: &str, test: fn(Node<'_, '_>) -> bool| devices(domain).any(|it| it.has_tag_name(name) && test(it));
    let packages = [
        ("tpm", has("tpm", |tpm| attribute(tpm, "backend", "type") == Some("emulator"))),
        ("spice", has("graphics", |screen| screen.attribute("type") == Some("spice"))),
    ];
    Ok(GuestDescription {
        is_foreign_windows: false,
        packages: packages.into_iter().filter(|(_, needed)| *needed).map(|(group, _)| group).collect(),
        changes: changes(domain),
        obstacles,
        paravirtual: false,
        memory_mib: memory(domain),
        vcpus: child(domain, "vcpu").and_then(content).and_then(|number| number.parse().ok()),
        uefi: os.is_some_and(has_uefi),
        secure_boot: os.is_some_and(has_secure_boot),
        uefi_variables: variables
            .and_then(|file| content(file).or_else(|| attribute(file, "source", "file")))
            .map(str::to_owned),
        disks,
        interfaces: devices(domain)
            .filter(|device| device.has_tag_name("interface"))
            .map(|card| {
                let of = |element, key| attribute(card, element, key).map(str::to_owned);
                // A running guest on a libvirt network also lists the network's bridge, which belongs to libvirt on the
                // source host.
                let bridge = of("source", "bridge").filter(|_| card.attribute("type") == Some("bridge"));
                (bridge, of("mac", "address").map(|mac| mac.to_ascii_lowercase()))
            })
            .collect(),
    })
}

/// Describes what [`adapt`] removes or replaces, apart from disks and network.
fn changes(domain: Node<'_, '_>) -> Vec<String> {
    let mut changes = Vec::new();
    let text = |name| child(domain, name).and_then(content);
    if text("currentMemory").is_some_and(|current| Some(current) != text("memory")) || text("maxMemory").is_some() {
        changes.push("it gets all its memory from the start, and none can be added while it runs".to_owned());
    }
    if modules(domain).next().is_some() {
        changes.push("its memory devices and its NUMA layout are replaced by plain memory of the same size".to_owned());
    } else if child(domain, "cpu").is_some_and(|cpu| child(cpu, "numa").is_some()) {
        changes.push("it keeps its NUMA layout only as long as its memory and processors are not changed".to_owned());
    }
    if attribute(domain, "vcpu", "current").is_some() || child(domain, "vcpus").is_some() {
        changes.push("it gets all its processors from the start".to_owned());
    }
    if attribute(domain, "vcpu", "cpuset").is_some() {
        changes.push("it is no longer tied to certain processors of its host".to_owned());
    }
    if domain.children().any(|label| label.has_tag_name("seclabel") && label.attribute("model") == Some("selinux")) {
        changes.push("its SELinux label is removed: the nodes have no SELinux".to_owned());
    }
    let machine = child(domain, "os").and_then(|os| attribute(os, "type", "machine"));
    if let Some(machine) = machine.filter(|machine| adapt::is_foreign(machine)) {
        changes
            .push(format!("its machine type {machine} belongs to another distribution, and becomes that of the nodes"));
    }
    for device in devices(domain) {
        let name = attribute(device, "target", "dev").unwrap_or("?");
        let options = child(device, "driver").into_iter().flat_map(|driver| driver.attributes());
        let own: Vec<&str> = options.map(|option| option.name()).filter(|it| !["name", "type"].contains(it)).collect();
        if is_disk(device) && !own.is_empty() {
            changes.push(format!(
                "its disk {name} gets the pair's driver options instead of its own ({})",
                own.join(", ")
            ));
        } else if device.has_tag_name("disk") && !is_disk(device) && child(device, "source").is_some() {
            changes.push(format!("its drive {name} is emptied"));
        } else if device.has_tag_name("tpm") {
            changes.push(super::EMPTY_TPM.to_owned());
        }
    }
    changes
}
