//! Fencing devices and levels: those that belong to a method, and others that a CIB contains.
//!
//! What is loaded into the CIB stays there until it is removed. So after the method was changed in the answers, the devices of
//! the previous method are still there, and the cluster keeps using them.

use roxmltree::{Document, Node};

use crate::answers::FencingMethod;

/// The id of the device that stands for the watchdogs; Pacemaker accepts no other.
pub const WATCHDOG: &str = "watchdog";
const SBD: &str = "fence-sbd";
const BY_SSH: &str = "stonith-ssh";

/// A fencing device or a level in a CIB.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FencingObject {
    pub id: String,
    /// Description for messages: `fencing device stonith-ssh (external/ssh)`.
    pub words: String,
    /// Describes the object's effect on the cluster.
    pub does: String,
    /// The commands that remove the object. Order matters: the cluster rejects a constraint without its resource.
    pub removal: Vec<String>,
}

/// Ids of the devices and levels that belong to a method, as in `templates/cib/fencing-*`.
pub fn ids(method: &FencingMethod, nodes: [&str; 2]) -> Vec<String> {
    match method {
        FencingMethod::Ipmi { .. } | FencingMethod::Agent { .. } => nodes.map(|node| format!("fence-{node}")).to_vec(),
        FencingMethod::Sbd { .. } => vec![SBD.to_owned()],
        FencingMethod::Ssh => vec![BY_SSH.to_owned()],
        FencingMethod::Watchdog { .. } => vec![WATCHDOG.to_owned()],
        FencingMethod::Levels { methods } => {
            let level = |number: usize| nodes.map(|node| format!("level-{node}-{number}"));
            let of = |(number, method): (usize, &FencingMethod)| match method {
                FencingMethod::Manual => Vec::new(),
                FencingMethod::Watchdog { .. } => {
                    (number..number + 6).flat_map(level).chain([WATCHDOG.to_owned()]).collect()
                }
                _ => nodes
                    .iter()
                    .zip(level(number))
                    .flat_map(|(node, id)| [format!("fence-{number}-{node}"), id])
                    .collect(),
            };
            (1..).zip(methods).flat_map(of).collect()
        }
        FencingMethod::Manual => Vec::new(),
    }
}

/// The id of the device that delays fencing of the first node, if the delay can be derived from the time that a device
/// takes.
pub fn delayed_device_id(method: &FencingMethod, first: &str) -> Option<String> {
    match method {
        FencingMethod::Ipmi { .. } | FencingMethod::Agent { .. } => Some(format!("fence-{first}")),
        FencingMethod::Levels { .. } if method.watchdog().is_none() => Some(format!("fence-1-{first}")),
        _ => None,
    }
}

/// Whether some method has a device or level with this id.
pub fn is_ours(id: &str, nodes: [&str; 2]) -> bool {
    let of_node = |node: &&str| {
        id == format!("fence-{node}")
            || (1..10).any(|n| id == format!("fence-{n}-{node}") || id == format!("level-{node}-{n}"))
    };
    [WATCHDOG, SBD, BY_SSH].contains(&id) || nodes.iter().any(of_node)
}

/// All fencing devices and levels of a CIB, the levels first. `xml` is the CIB's `<configuration>`.
pub fn objects(xml: &str) -> Result<Vec<FencingObject>, String> {
    let document = Document::parse(xml).map_err(|error| format!("cibadmin printed no XML: {error}"))?;
    let all: Vec<Node<'_, '_>> = document.root_element().descendants().filter(Node::is_element).collect();
    let levels = all.iter().filter(|node| node.has_tag_name("fencing-level")).map(|node| level(*node));
    let devices =
        all.iter().filter(|node| node.has_tag_name("primitive") && node.attribute("class") == Some("stonith"));
    Ok(levels.chain(devices.map(|node| device(*node, &all))).collect())
}

/// The objects that are not in `wanted`.
pub fn unwanted<'a>(objects: &'a [FencingObject], wanted: &[String]) -> Vec<&'a FencingObject> {
    objects.iter().filter(|object| !wanted.contains(&object.id)).collect()
}

fn level(node: Node<'_, '_>) -> FencingObject {
    let text = |name: &str| node.attribute(name).unwrap_or_default().to_owned();
    let target = ["target", "target-pattern", "target-value"].into_iter().find_map(|name| node.attribute(name));
    let target = target.unwrap_or("a node");
    FencingObject {
        id: text("id"),
        words: format!("fencing level {} ({target}: {})", text("id"), text("devices")),
        does: format!("as long as {target} has fencing levels, only the devices named in them can fence it"),
        removal: vec![removal("fencing-level", &text("id"))],
    }
}

fn device(node: Node<'_, '_>, all: &[Node<'_, '_>]) -> FencingObject {
    let id = node.attribute("id").unwrap_or_default();
    let agent = node.attribute("type").unwrap_or_default();
    // A clone or a group can't be empty, so it is removed together with its last member.
    let mut top = node;
    while let Some(parent) = top.parent_element().filter(|parent| {
        parent.has_tag_name("clone")
            || (parent.has_tag_name("group")
                && parent.children().filter(|child| child.has_tag_name("primitive")).count() == 1)
    }) {
        top = parent;
    }
    let names: Vec<&str> = node
        .ancestors()
        .take_while(|above| top.parent() != Some(*above))
        .filter_map(|above| above.attribute("id"))
        .collect();
    let about = |constraint: &&Node<'_, '_>| {
        let in_section = constraint.parent_element().is_some_and(|section| section.has_tag_name("constraints"));
        in_section
            && ["rsc", "with-rsc", "first", "then"]
                .iter()
                .any(|key| constraint.attribute(*key).is_some_and(|rsc| names.contains(&rsc)))
    };
    let element = |node: Node<'_, '_>| removal(node.tag_name().name(), node.attribute("id").unwrap_or_default());
    let mut removal: Vec<String> = all.iter().filter(about).map(|constraint| element(*constraint)).collect();
    removal.push(element(top));
    FencingObject {
        id: id.to_owned(),
        words: format!("fencing device {id} ({agent})"),
        does: if agent == "external/ssh" {
            "it reports success even for a node that it can't reach, and then the cluster starts a second copy of what still runs there"
                .to_owned()
        } else {
            "the cluster may use it to switch a node off, and trusts the result".to_owned()
        },
        removal,
    }
}

fn removal(tag: &str, id: &str) -> String {
    format!("cibadmin -D --xpath \"//{tag}[@id='{id}']\"")
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The result of `templates/cib/fencing-ssh.xml.tera`.
    pub(crate) const SSH: &str =
        r#"<clone id="stonithclone"><primitive id="stonith-ssh" class="stonith" type="external/ssh"/></clone>"#;

    /// A `<configuration>` with these resources, constraints and levels.
    pub(crate) fn cib(resources: &str, constraints: &str, levels: &str) -> String {
        format!(
            "<configuration><crm_config/><nodes/><resources>{resources}</resources><constraints>{constraints}</constraints><fencing-topology>{levels}</fencing-topology></configuration>"
        )
    }

    fn left(xml: &str, wanted: &[&str]) -> Vec<FencingObject> {
        let wanted: Vec<String> = wanted.iter().map(|id| (*id).to_owned()).collect();
        let objects = objects(xml).unwrap();
        unwanted(&objects, &wanted).into_iter().cloned().collect()
    }

    #[test]
    fn the_devices_of_every_method_are_recognised() {
        let is_known = |id: &str| is_ours(id, ["node1", "node2"]);
        for id in ["fence-sbd", "stonith-ssh", "watchdog", "fence-node2", "fence-2-node1", "level-node1-3"] {
            assert!(is_known(id), "{id}");
        }
        assert!(!is_known("fence-pdu") && !is_known("fence-node3"));
    }

    #[test]
    fn a_clone_is_removed_as_a_whole() {
        let xml = cib(SSH, "", "");
        assert!(left(&xml, &["stonith-ssh"]).is_empty());
        let found = left(&xml, &["fence-node1", "fence-node2"]);
        assert_eq!(found[0].words, "fencing device stonith-ssh (external/ssh)");
        assert!(found[0].does.contains("reports success"));
        assert_eq!(found[0].removal, ["cibadmin -D --xpath \"//clone[@id='stonithclone']\""]);
    }

    #[test]
    fn levels_are_removed_before_constraints_and_constraints_before_devices() {
        let device = r#"<primitive id="fence-1-node1" class="stonith" type="external/ipmi"/>"#;
        let place = r#"<rsc_location id="loc-fence-1-node1" rsc="fence-1-node1" node="node1" score="-INFINITY"/><rsc_location id="other" rsc="vm01" node="node1" score="1"/>"#;
        let level = r#"<fencing-level id="level-node1-1" target="node1" index="1" devices="fence-1-node1"/>"#;
        let found = left(&cib(device, place, level), &["fence-node1"]);
        assert_eq!(found[0].words, "fencing level level-node1-1 (node1: fence-1-node1)");
        let removal: Vec<&str> = found.iter().flat_map(|object| &object.removal).map(String::as_str).collect();
        assert_eq!(
            removal,
            [
                "cibadmin -D --xpath \"//fencing-level[@id='level-node1-1']\"",
                "cibadmin -D --xpath \"//rsc_location[@id='loc-fence-1-node1']\"",
                "cibadmin -D --xpath \"//primitive[@id='fence-1-node1']\"",
            ]
        );
    }

    #[test]
    fn other_resources_are_not_fencing_devices() {
        let counter = r#"<primitive id="hapair-drill" class="ocf" provider="hapair" type="StandIn"/>"#;
        assert!(objects(&cib(counter, "", "")).unwrap().is_empty());
        assert!(objects("none").is_err());
    }
}
