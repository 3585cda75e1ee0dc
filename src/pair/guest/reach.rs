//! What a guest's definition names of its host, beside the disks that hapair replaces. Unlike [`super::Guest::needs`] this goes by the form
//! of a value and not by its key, so it also finds what hapair does not know.

use roxmltree::{Document, Node};

use super::xl::{Assignments, is_cd};
use super::{Language, PYGRUB, is_under};

/// What every host has for its guests.
const USUAL: [&str; 4] = ["/usr/bin/qemu-system-x86_64", "/usr/bin/kvm", "/dev/urandom", "/dev/random"];
const USUAL_FOLDERS: [&str; 4] = ["/usr/share", "/dev/pts", "/var/lib/libvirt/qemu/channel", "/machine"];

fn is_foreign_path(value: &str) -> bool {
    value.contains('/') && !USUAL.contains(&value) && !USUAL_FOLDERS.iter().any(|folder| is_under(value, folder))
}

/// Each finding, as it stands there.
pub fn of_host(language: Language, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    match language {
        Language::Libvirt => {
            if let Ok(document) = Document::parse(text) {
                of_element(document.root_element(), &mut found);
            }
        }
        Language::Xl => {
            for (key, value) in Assignments::read(text).each() {
                let is_program = key.starts_with("device_model") && key != "device_model_version"
                    || key.starts_with("bootloader")
                    || key.contains("script");
                let is_replaced = key == "disk" && !is_cd(value)
                    || ["root", "extra", "cmdline", "name"].contains(&key)
                    || ["pygrub", PYGRUB].contains(&value);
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
    let is_disk = |it: Node<'_, '_>| it.has_tag_name("disk") && matches!(it.attribute("device"), None | Some("disk"));
    let is_replaced =
        ["source", "backingStore"].contains(&name) && element.parent_element().is_some_and(is_disk) || name == "nvram";
    if is_replaced
        || ["metadata", "description", "title", "cmdline"].contains(&name) && element.tag_name().namespace().is_none()
    {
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

    #[test]
    fn whatever_leads_to_the_host_is_found_and_an_ordinary_guest_has_none() {
        let domain = |more: &str| {
            let text = format!(
                "<domain xmlns:q='urn:q'><metadata><q:os id='http://debian.org/12'/></metadata><os><loader>/usr/share/OVMF/a.fd</loader>\
                 <nvram>/var/lib/a.fd</nvram></os><devices><emulator>/usr/bin/kvm</emulator><disk><source file='/a.qcow2'/></disk>{more}</devices></domain>"
            );
            of_host(Language::Libvirt, &text)
        };
        assert_eq!(domain(""), [""; 0]);
        for more in [
            "<disk device='cdrom'><source file='/etc/shadow'/></disk>",
            "<emulator><!-- -->/tmp/x</emulator>",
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
            ["", "bootloader = 'sh'", "serial = 'file:/etc/x'", "disk = ['/etc/shadow,,hdc,cdrom']"]
                .map(|it| xl(it).len()),
            [0, 1, 1, 1]
        );
    }
}
