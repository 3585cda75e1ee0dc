//! What a guest's definition names of its host, once hapair has given it the pair's disks. Unlike [`super::Guest::needs`] this goes by the
//! form of a value and not by its key, so it also finds what hapair does not know.

use roxmltree::{Document, Node};

use super::taken::{self, Place};
use super::xl::{Assignments, target};
use super::{Language, PYGRUB, is_under};
use crate::answers::{Firmware, Vm, VmSource};

/// Stands for each path that hapair puts in.
const OWN: &str = "/usr/share/hapair/own";
/// What every host has for its guests.
const USUAL: [&str; 4] = ["/usr/bin/qemu-system-x86_64", "/usr/bin/kvm", "/dev/urandom", "/dev/random"];
const USUAL_FOLDERS: [&str; 4] = ["/usr/share", "/dev/pts", "/var/lib/libvirt/qemu/channel", "/machine"];

fn is_foreign_path(value: &str) -> bool {
    value.contains('/') && !USUAL.contains(&value) && !USUAL_FOLDERS.iter().any(|folder| is_under(value, folder))
}

/// Each finding in the text that the hypervisor would get for this VM; none if hapair writes all of that.
pub fn of_host(language: Language, vm: &Vm) -> Vec<String> {
    let VmSource::Made { definition: Some(definition), firmware, memory_mib, vcpus, .. } = &vm.source else {
        return Vec::new();
    };
    let mut disks = Vec::new();
    for (number, _) in vm.numbered_disks() {
        disks.resize(number as usize, "");
        disks.push(OWN);
    }
    let cards =
        vm.interfaces().iter().map(|card| (card.bridge.as_str(), card.mac.as_deref().unwrap_or("00:16:3e:00:00:00")));
    let place = Place {
        name: &vm.name,
        memory_mib: *memory_mib,
        vcpus: *vcpus,
        disks: &disks,
        block: true,
        interfaces: &cards.collect::<Vec<_>>(),
        uuid: "",
        machine_version: "",
        tcg: false,
        common_cpu: None,
        tpm: vm.provisioning.tpm.then_some(""),
        uefi: (*firmware == Firmware::Uefi).then_some((OWN, OWN, OWN)),
    };
    taken::adapt(language, &definition.text, &place).map_or_else(|why| vec![why], |text| of_text(language, &text))
}

fn of_text(language: Language, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    match language {
        Language::Libvirt => {
            if let Ok(document) = Document::parse(text) {
                found.extend(taken::repeated(document.root_element()).map(|name| format!("a second <{name}>")));
                of_element(document.root_element(), &mut found);
            }
        }
        Language::Xl => {
            // xl reads `\057` as a slash.
            found.extend(text.lines().filter(|line| line.contains('\\') && !line.starts_with('#')).map(str::to_owned));
            for (key, value) in Assignments::read(text).each() {
                let is_program = key.starts_with("device_model") && key != "device_model_version"
                    || key.starts_with("bootloader")
                    || key.contains("script");
                let is_replaced = key == "disk" && target(value) == OWN
                    || ["root", "extra", "cmdline", "name"].contains(&key)
                    || value == PYGRUB;
                let is_device =
                    ["pci", "usbdev", "dtdev", "ioports", "irqs", "iomem"].contains(&key) || value.contains("script=");
                if !is_replaced && (is_program || is_device || is_foreign_path(value)) {
                    found.push(format!("{key} = {value}"));
                }
            }
        }
    }
    found
}

fn of_element(element: Node<'_, '_>, found: &mut Vec<String>) {
    let name = element.tag_name().name();
    if ["metadata", "description", "title", "cmdline"].contains(&name) && element.tag_name().namespace().is_none() {
        return;
    }
    let reaches_out =
        element.has_attribute("host") || name == "seclabel" && element.attribute("type") != Some("dynamic");
    if reaches_out || element.tag_name().namespace().is_some() || ["hostdev", "script", "host"].contains(&name) {
        return found.push(format!("<{name}>"));
    }
    let texts = element.children().filter(Node::is_text).filter_map(|it| it.text());
    let values = element.attributes().map(|attribute| attribute.value()).chain(texts).map(str::trim);
    found.extend(values.filter(|value| is_foreign_path(value)).map(|value| format!("<{name}> {value}")));
    for inner in element.children().filter(Node::is_element) {
        of_element(inner, found);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::{Disk, Image, Interface, TextFile};

    fn of_host(language: Language, text: &str) -> Vec<String> {
        let mut source = VmSource::plain(64, 1, Disk::new(1, Image::Blank));
        if let VmSource::Made { definition, firmware, interfaces, .. } = &mut source {
            (*definition, *firmware) = (Some(TextFile { path: String::new(), text: text.to_owned() }), Firmware::Uefi);
            interfaces.push(Interface { bridge: "br0".to_owned(), mac: None, pci_bus: None });
        }
        super::of_host(language, &Vm::new("web", source))
    }

    #[test]
    fn whatever_leads_to_the_host_is_found_and_an_ordinary_guest_has_none() {
        let domain = |more: &str| {
            let text = format!(
                "<domain xmlns:q='urn:q'><metadata><q:os id='http://debian.org/12'/></metadata><os><type/><loader>/usr/share/OVMF/a.fd</loader>\
                 <nvram>/var/lib/a.fd</nvram></os><devices><emulator>/usr/bin/kvm</emulator><disk><source file='/a.qcow2'/></disk>{more}</devices></domain>"
            );
            of_host(Language::Libvirt, &text)
        };
        assert_eq!(domain(""), [""; 0]);
        for more in [
            "</devices><devices><disk type='volume'><source pool='a' volume='b'/></disk>",
            "<rng><backend><!-- -->/etc/shadow</backend></rng>",
            "<unheard of='/usr/share/../../etc'/>",
            "<q:commandline/>",
            "<seclabel type='none'/>",
            "<serial type='tcp'><source host='x'/></serial>",
        ] {
            assert_eq!(domain(more).len(), 1, "{more}");
        }
        let xl = |more: &str| {
            of_host(
                Language::Xl,
                &format!("disk = ['phy:/dev/a,xvda,w']\nroot = '/dev/xvda'\nbootloader = 'pygrub'\n{more}"),
            )
        };
        assert_eq!(
            [
                "",
                "bootloader = 'sh'",
                "serial = 'file:/etc/x'",
                r#"vif = ['a"];bootloader="sh";x=["']"#,
                r"kernel = '\057a'"
            ]
            .map(|it| xl(it).len()),
            [0, 1, 1, 1, 1]
        );
    }
}
