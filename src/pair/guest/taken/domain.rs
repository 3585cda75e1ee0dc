//! An existing guest of libvirt.

use std::fmt::Write as _;
use std::ops::Range;

use roxmltree::{Document, Node};

use super::{Described, Place};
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

/// Text that replaces a range of the original.
type Edit = (Range<usize>, String);

/// The children of an element as they are, without those with these names.
fn kept(text: &str, node: Node<'_, '_>, without: &[&str]) -> String {
    let children = node.children().filter(|child| child.is_element() && !without.contains(&child.tag_name().name()));
    children.fold(String::new(), |mut kept, child| {
        let _ = write!(kept, "\n      {}", &text[child.range()]);
        kept
    })
}

fn quoted(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;")
}

fn disk(path: &str, block: bool, rest: &str) -> String {
    let path = quoted(path);
    let (kind, source, driver) = if block {
        ("block", format!("<source dev=\"{path}\"/>"), " discard=\"unmap\" error_policy=\"stop\"")
    } else {
        ("file", format!("<source file=\"{path}\"/>"), "")
    };
    format!(
        "<disk type=\"{kind}\" device=\"disk\">\n      <driver name=\"qemu\" type=\"raw\" cache=\"none\"{driver}/>\n      {source}{rest}\n    </disk>"
    )
}

fn card((bridge, mac): (&str, &str), rest: &str) -> String {
    format!(
        "<interface type=\"bridge\">\n      <mac address=\"{mac}\"/>\n      <source bridge=\"{}\"/>{rest}\n    </interface>",
        quoted(bridge)
    )
}

/// The element `<os>`: firmware and variables are the pair's.
fn system(text: &str, os: Node<'_, '_>, place: &Place<'_>) -> Option<String> {
    let kind = child(os, "type")?;
    // A machine type of another distribution is unknown to this QEMU.
    let machine = kind.attribute("machine").unwrap_or("pc");
    let own =
        !["rhel", "ubuntu", "bionic", "focal", "jammy", "noble", "xenial"].iter().any(|name| machine.contains(name));
    let machine = match own {
        true => machine,
        false if machine.contains("q35") => "q35",
        false => "pc",
    };
    let machine = match (machine, place.machine_version) {
        ("q35", version) if !version.is_empty() => format!("pc-q35-{version}"),
        ("pc", version) if !version.is_empty() => format!("pc-i440fx-{version}"),
        _ => machine.to_owned(),
    };
    let rest = kept(text, os, &["type", "loader", "nvram", "firmware"]);
    let firmware = match place.uefi {
        None => child(os, "loader").map(|loader| format!("\n      {}", &text[loader.range()])).unwrap_or_default(),
        Some((code, template, variables)) => {
            let secure = child(os, "loader").is_some_and(|loader| loader.attribute("secure") == Some("yes"));
            let (code, secure) =
                if secure { (code.replace(".fd", ".secboot.fd"), " secure=\"yes\"") } else { (code.to_owned(), "") };
            let variables = if place.block {
                format!("<nvram type=\"block\"><source dev=\"{variables}\"/></nvram>")
            } else {
                format!("<nvram template=\"{template}\">{variables}</nvram>")
            };
            format!("\n      <loader readonly=\"yes\"{secure} type=\"pflash\">{code}</loader>\n      {variables}")
        }
    };
    let arch = kind.attribute("arch").unwrap_or("x86_64");
    Some(format!("<os>\n      <type arch=\"{arch}\" machine=\"{machine}\">hvm</type>{firmware}{rest}\n  </os>"))
}

/// Makes it a domain that QEMU emulates, without what only KVM offers.
fn emulated(domain: Node<'_, '_>) -> Vec<Edit> {
    let cpu = child(domain, "cpu").filter(|cpu| cpu.attribute("mode").is_some_and(|mode| mode.starts_with("host-")));
    let inside = |name| child(domain, name).into_iter().flat_map(|parent| parent.children());
    let features = inside("features").filter(|feature| ["hyperv", "kvm"].contains(&feature.tag_name().name()));
    let timers = inside("clock").filter(|timer| matches!(timer.attribute("name"), Some("hypervclock" | "kvmclock")));
    let removed = cpu.into_iter().chain(features).chain(timers).map(|element| (element.range(), String::new()));
    removed.chain(domain.attribute_node("type").map(|kind| (kind.range(), "type=\"qemu\"".to_owned()))).collect()
}

pub(super) fn adapt(text: &str, place: &Place<'_>) -> Result<String, String> {
    let document = Document::parse(text).map_err(|error| format!("it is not a libvirt domain: {error}"))?;
    let domain = document.root_element();
    let mut edits: Vec<Edit> = if place.tcg { emulated(domain) } else { Vec::new() };
    for element in domain.children().filter(Node::is_element) {
        let new = match element.tag_name().name() {
            // On a line of its own: the cluster's agent for files on a shared mount searches for it line by line.
            "name" => format!("\n  <name>{}</name>\n ", quoted(place.name)),
            "memory" => format!("<memory unit=\"MiB\">{}</memory>", place.memory_mib),
            "vcpu" => format!("<vcpu>{}</vcpu>", place.vcpus),
            "currentMemory" | "maxMemory" | "vcpus" => String::new(),
            "os" => match system(text, element, place) {
                Some(os) => os,
                None => continue,
            },
            _ => continue,
        };
        edits.push((element.range(), new));
    }
    if let Some(name) = child(domain, "name").filter(|_| child(domain, "uuid").is_none() && !place.uuid.is_empty()) {
        let end = name.range().end;
        edits.push((end..end, format!(" <uuid>{}</uuid>", place.uuid)));
    }
    // A topology has to match the number of CPUs.
    let topology = child(domain, "cpu").and_then(|cpu| child(cpu, "topology"));
    edits.extend(topology.map(|topology| (topology.range(), String::new())));
    let (mut disks, mut cards) = (place.disks.iter(), place.interfaces.iter());
    let mut taken: Vec<&str> = Vec::new();
    for device in devices(domain) {
        taken.extend(attribute(device, "target", "dev"));
        let new = match device.tag_name().name() {
            "disk" if is_disk(device) => disks.next().map_or_else(String::new, |path| {
                let gone = ["driver", "source", "backingStore", "mirror", "alias", "auth", "encryption"];
                disk(path, place.block, &kept(text, device, &gone))
            }),
            // A CD is on one node only.
            "disk" => match child(device, "source") {
                Some(source) => {
                    edits.push((source.range(), String::new()));
                    continue;
                }
                None => continue,
            },
            "interface" => cards
                .next()
                .map_or_else(String::new, |own| card(*own, &kept(text, device, &["mac", "source", "target", "alias"]))),
            // Another distribution has its emulator elsewhere; libvirt knows where it is.
            "emulator" => String::new(),
            _ => continue,
        };
        edits.push((device.range(), new));
    }
    // What was added after the guest was taken over.
    let mut more = String::new();
    let mut free = ('a'..='z').map(|letter| format!("vd{letter}")).filter(|name| !taken.contains(&name.as_str()));
    for path in disks {
        let name = free.next().unwrap_or_default();
        let _ = writeln!(
            more,
            "    {}",
            disk(path, place.block, &format!("\n      <target dev=\"{name}\" bus=\"virtio\"/>"))
        );
    }
    for own in cards {
        let _ = writeln!(more, "    {}", card(*own, "\n      <model type=\"virtio\"/>"));
    }
    if let Some(last) = devices(domain).last().filter(|_| !more.is_empty()) {
        let end = last.range().end;
        edits.push((end..end, format!("\n{}", more.trim_end())));
    }
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    let mut new = String::new();
    let mut done = 0;
    for (range, instead) in edits {
        // Inside an element that is already replaced.
        if range.start < done {
            continue;
        }
        new.push_str(&text[done..range.start]);
        new.push_str(&instead);
        done = range.end;
    }
    new.push_str(&text[done..]);
    // Nothing reads the declaration, and it may name another encoding.
    let body = new.find("<domain").map_or(new.as_str(), |start| &new[start..]);
    Ok(format!("{}\n", body.trim_end()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GUEST: &str = r"<?xml version='1.0'?>
<domain type='kvm' id='3'>
  <name>dc01</name>
  <uuid>c0ffee00-0000-4000-8000-000000000002</uuid>
  <memory unit='KiB'>4194304</memory>
  <currentMemory unit='KiB'>2097152</currentMemory>
  <vcpu placement='static' current='1'>2</vcpu>
  <os firmware='efi'>
    <type arch='x86_64' machine='pc-q35-rhel9.2.0'>hvm</type>
    <loader readonly='yes' type='pflash'>/usr/share/edk2/ovmf/OVMF_CODE.fd</loader>
    <nvram>/var/lib/libvirt/qemu/nvram/dc01_VARS.fd</nvram>
    <boot dev='hd'/>
  </os>
  <clock offset='localtime'/>
  <devices>
    <emulator>/usr/libexec/qemu-kvm</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='qcow2'/>
      <source file='/srv/dc01.qcow2' index='2'/>
      <backingStore/>
      <target dev='sda' bus='sata'/>
    </disk>
    <disk type='file' device='cdrom'><source file='/srv/a.iso'/><target dev='sdb' bus='sata'/></disk>
    <interface type='network'>
      <mac address='52:54:00:AA:00:01'/>
      <source network='default' bridge='virbr0'/>
      <target dev='vnet3'/>
      <model type='e1000e'/>
    </interface>
    <video><model type='qxl'/></video>
  </devices>
</domain>
";

    fn place<'a>(disks: &'a [&'a str], interfaces: &'a [(&'a str, &'a str)]) -> Place<'a> {
        let uefi = Some(("/usr/share/OVMF/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_VARS_4M.fd", "/dev/drbd16001"));
        Place {
            name: "dc",
            memory_mib: 8192,
            vcpus: 4,
            disks,
            block: true,
            interfaces,
            uuid: "",
            machine_version: "",
            tcg: false,
            uefi,
        }
    }

    #[test]
    fn a_guest_of_libvirt_is_described() {
        let found = describe(GUEST).expect("a guest");
        assert_eq!(found.disks, ["/srv/dc01.qcow2"]);
        assert_eq!((found.memory_mib, found.vcpus, found.uefi), (Some(4096), Some(2), true));
        assert_eq!(found.uefi_variables.as_deref(), Some("/var/lib/libvirt/qemu/nvram/dc01_VARS.fd"));
        assert_eq!(found.interfaces, [(None, Some("52:54:00:aa:00:01".to_owned()))]);
        let far = GUEST.replace("<source file='/srv/dc01.qcow2' index='2'/>", "<source protocol='rbd' name='a'/>");
        assert!(describe(&far).is_err_and(|why| why.starts_with("its disk sda is not a local file")));
    }

    #[test]
    fn it_gets_only_the_identity_that_it_lacks() {
        let place = Place { uuid: "derived", machine_version: "7.2", ..place(&["/dev/drbd1"], &[]) };
        let own = adapt(&GUEST.replace("rhel9.2.0", "5.2"), &place).expect("a domain");
        assert!(own.contains("\"pc-q35-5.2\"") && !own.contains("derived"), "{own}");
        let bare = adapt(&GUEST.replace("uuid>", "title>"), &place).expect("a domain");
        assert!(bare.contains("\"pc-q35-7.2\"") && bare.contains("</name>\n  <uuid>derived</uuid>"), "{bare}");
    }

    #[test]
    fn an_emulated_guest_loses_what_needs_kvm() {
        let kvm =
            "<cpu mode='host-passthrough'><topology cores='2'/></cpu><features><acpi/><hyperv/></features><clock ";
        let place = Place { tcg: true, ..place(&["/dev/drbd1"], &[]) };
        let text = adapt(&GUEST.replace("<clock ", kvm), &place).expect("a domain");
        assert!(text.starts_with("<domain type=\"qemu\" "), "{text}");
        assert!(text.contains("<features><acpi/></features>") && !text.contains("<cpu"), "{text}");
    }

    #[test]
    fn the_pair_gives_it_disks_and_network_and_keeps_the_rest() {
        let text =
            adapt(GUEST, &place(&["/dev/drbd1", "/dev/drbd1001"], &[("br0", "52:54:00:aa:00:01")])).expect("a domain");
        let again = describe(&text).expect("a domain");
        assert_eq!(again.disks, ["/dev/drbd1", "/dev/drbd1001"]);
        assert_eq!((again.memory_mib, again.vcpus), (Some(8192), Some(4)));
        assert_eq!(again.interfaces, [(Some("br0".to_owned()), Some("52:54:00:aa:00:01".to_owned()))]);
        for part in [
            "\n  <name>dc</name>\n",
            "<uuid>c0ffee00-",
            "machine=\"q35\"",
            "<target dev='sda' bus='sata'/>",
            "<target dev=\"vda\" bus=\"virtio\"/>",
            "<model type='e1000e'/>",
            "<video><model type='qxl'/></video>",
            "<clock offset='localtime'/>",
            "<nvram type=\"block\"><source dev=\"/dev/drbd16001\"/></nvram>",
        ] {
            assert!(text.contains(part), "{part}\n{text}");
        }
        for gone in ["qcow2", "a.iso", "qemu-kvm", "vnet3", "currentMemory", "rhel"] {
            assert!(!text.contains(gone), "{gone}\n{text}");
        }
        let without = adapt(GUEST, &place(&["/dev/drbd1"], &[])).expect("a domain");
        assert!(!without.contains("<interface"), "{without}");
    }
}
