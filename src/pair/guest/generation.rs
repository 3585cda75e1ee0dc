//! The VM generation id in a libvirt definition. A domain controller that sees a new id stops reusing its update
//! sequence numbers.

use roxmltree::{Document, Node};

/// Whether the guest already has a generation id, or has Hyper-V enlightenments, which indicate Windows.
pub fn is_wanted(xml: &str) -> bool {
    let is_sign = |node: Node<'_, '_>| node.has_tag_name("genid") || node.has_tag_name("hyperv");
    Document::parse(xml).is_ok_and(|document| document.descendants().any(is_sign))
}

/// The definition with this id, in the form that `steps/operations/new_generation.sh` replaces.
pub fn set(xml: &str, id: &str) -> String {
    let mut text = xml.to_owned();
    let Ok(document) = Document::parse(xml) else { return text };
    let place = |tag: &str| document.root_element().children().find(|node| node.has_tag_name(tag)).map(|it| it.range());
    match (place("genid"), place("name")) {
        (Some(own), _) => text.replace_range(own, &format!("<genid>{id}</genid>")),
        (None, Some(name)) => text.insert_str(name.end, &format!("\n  <genid>{id}</genid>")),
        (None, None) => {}
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_definition_gets_exactly_one() {
        let domain = |inner: &str| format!("<domain><name>dc</name>{inner}</domain>");
        for own in ["", "\n  <genid/>", "\n  <genid>\nold\n</genid>"] {
            assert_eq!(set(&domain(own), "new"), domain("\n  <genid>new</genid>"));
        }
        let signs = ["<genid/>", "<features><hyperv/></features>", "<!-- <genid/> -->"];
        assert_eq!(signs.map(|inner| is_wanted(&domain(inner))), [true, true, false]);
    }
}
