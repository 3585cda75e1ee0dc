//! Names what a domain loses on the pair, by comparing it with the domain that the pair would run.
//!
//! Every element, attribute and text that is missing or different afterwards is reported, unless [`EXPLAINED`] lists
//! it. A new kind of edit therefore can't go unreported.

use roxmltree::Node;

use crate::pair::guest::domain::{attribute, content};
use crate::pair::guest::imported::ledger::{printable, shown};

/// Paths of elements (`a/b`, with all that is in them) and of attributes (`a/b@c`, `a/b@c=value`, or `a/b@*` for all).
const EXPLAINED: [&str; 3] = [
    // Settings that move to the answers file, or that the pair provides.
    "name memory vcpu@placement os@firmware os/loader os/nvram os/firmware devices/emulator devices/disk@type devices/disk/source@file
     devices/disk/source@dev devices/disk/backingStore devices/interface/mac@address devices/interface/source@bridge
     devices/tpm/backend@type devices/tpm/backend@version=2.0 devices/tpm/backend@persistent_state",
    // Runtime state that libvirt adds while the guest runs.
    "devices/disk/source@index devices/disk/alias devices/interface/alias devices/interface/source@portid devices/tpm/alias",
    // Settings that are reported by their own messages.
    "currentMemory maxMemory vcpus vcpu@current vcpu@cpuset seclabel os/type@machine cpu@* cpu/topology devices/memory
     devices/disk/driver@* devices/interface/vlan",
];

/// One message for each part of `old` that loses something in `new`.
pub(super) fn changes(old: Node<'_, '_>, new: Node<'_, '_>) -> Vec<String> {
    let mut lost = Vec::new();
    compare(old, Some(new), "", &mut lost);
    let sentence = |same: &[(String, String)]| {
        let parts: Vec<&str> = same.iter().map(|(_, part)| part.as_str()).collect();
        printable(&format!("{} loses {}", same[0].0, parts.join(", ")))
    };
    lost.chunk_by(|one, other| one.0 == other.0).map(sentence).collect()
}

fn is_explained(path: &str) -> bool {
    EXPLAINED.iter().flat_map(|list| list.split_whitespace()).any(|it| it == path)
}

/// Appends the owning device and a description of each loss to `lost`.
fn compare(old: Node<'_, '_>, new: Option<Node<'_, '_>>, path: &str, lost: &mut Vec<(String, String)>) {
    if is_explained(path) {
        return;
    }
    let name = old.tag_name().name();
    let is_lost = |it: &roxmltree::Attribute<'_, '_>| {
        let forms = ["*".to_owned(), it.name().to_owned(), format!("{}={}", it.name(), it.value())];
        !forms.iter().any(|form| is_explained(&format!("{path}@{form}")))
            && !new.is_some_and(|new| new.attributes().any(|own| own.name() == it.name() && own.value() == it.value()))
    };
    let attributes: String =
        old.attributes().filter(is_lost).map(|it| format!(" {}", shown(it.name(), it.value()))).collect();
    let has_other_text = content(old).is_some() && content(old) != new.and_then(content);
    let is_gone = new.is_none() && old.attributes().len() == 0;
    if !attributes.is_empty() || has_other_text || is_gone {
        lost.push((owner(old), format!("<{name}{attributes}>")));
    }
    for inner in old.children().filter(Node::is_element) {
        let is_alike = |other: &Node<'_, '_>| other.is_element() && other.tag_name() == inner.tag_name();
        // Match by position: elements are replaced in place, and new elements follow existing ones of the same name.
        let place = inner.prev_siblings().skip(1).filter(is_alike).count();
        let counterpart = new.and_then(|new| new.children().filter(is_alike).nth(place));
        let inner_path = format!("{path}/{}", inner.tag_name().name());
        compare(inner, counterpart, inner_path.trim_start_matches('/'), lost);
    }
}

/// The device that an element belongs to, in words.
fn owner(element: Node<'_, '_>) -> String {
    let Some(device) = element.ancestors().find(|it| it.parent().is_some_and(|it| it.has_tag_name("devices"))) else {
        return "its definition".to_owned();
    };
    match device.tag_name().name() {
        "disk" => format!("its disk {}", attribute(device, "target", "dev").unwrap_or("?")),
        "interface" => {
            format!(
                "its network interface {}",
                device.prev_siblings().filter(|it| it.has_tag_name("interface")).count()
            )
        }
        name => format!("its <{name}>"),
    }
}
