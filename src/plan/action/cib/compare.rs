//! Compares the wanted CIB objects with the live CIB, by id.
//!
//! Each wanted element and attribute must be in the live CIB with the same value. Additions by others are left alone,
//! and the order of elements does not matter. An `nvpair` is identified by its set and its name, because
//! `crm_attribute` and the cluster itself assign their own ids.
//!
//! Fencing devices are managed entirely by hapair. A device with a different agent, or with parameters that are not in
//! the answers, is replaced as a whole. Merging would keep parameters meant for the previous agent, and an old
//! `pcmk_host_map` could get the wrong node fenced.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anyhow::{Context, Result, bail};
use roxmltree::{Document, Node};

use crate::pair::quorum;
use crate::plan::action::{fencing_delay, fencing_limit};
use crate::plan::template::attribute;

/// An attribute that is set once and then left to the user: a VM that somebody stopped must stay stopped in a later
/// run.
const LEFT_TO_THE_USER: &str = "target-role";

/// Parameters that are set only on a new resource. Pacemaker restarts a VM whose parameters change, and these
/// parameters are not worth a restart. An existing VM keeps its values, or stays without them.
const ONLY_WHEN_NEW: [&str; 1] = ["migrateuri"];

/// What is missing from the live CIB, and what would be sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Comparison {
    /// Ids that are missing or whose content differs, in the order of the wanted objects.
    pub ids: Vec<String>,
    /// Lines before and after, as a diff.
    pub diff: String,
    /// An object directly below the section (or below one of its sections) is missing altogether.
    pub new_objects: bool,
    /// Fencing devices that are replaced as a whole.
    pub replaced: Vec<Replaced>,
    /// The wanted objects, with the ids that the live CIB uses for the same `nvpair`.
    pub payload: String,
}

/// A fencing device that replaces the one with the same id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Replaced {
    pub id: String,
    /// The XML of the new device.
    pub xml: String,
}

/// Wraps objects in their section element, unless they are already wrapped, so that `cibadmin` loads either all of them
/// or none.
///
/// # Errors
/// When the objects are not well-formed XML. Pacemaker 2.1 would silently load whatever libxml2 can recover from them.
pub(super) fn in_section(section: &str, objects: &str) -> Result<String> {
    let objects = objects.trim();
    if let Ok(document) = Document::parse(objects)
        && document.root_element().has_tag_name(section)
    {
        return Ok(objects.to_owned());
    }
    let wrapped = format!("<{section}>\n{objects}\n</{section}>");
    Document::parse(&wrapped).with_context(|| format!("the objects for {section} are not well-formed XML"))?;
    Ok(wrapped)
}

/// Tag and id of each object, constraints after the resources they refer to.
///
/// # Errors
/// When the objects are not well-formed XML.
pub(super) fn top_level_objects(section: &str, objects: &str) -> Result<Vec<(String, String)>> {
    let wanted = in_section(section, objects)?;
    let wanted = Document::parse(&wanted).context("the wanted objects are not well-formed XML")?;
    Ok(sections(wanted.root_element())
        .into_iter()
        .flat_map(elements)
        .filter_map(|object| Some((object.tag_name().name().to_owned(), object.attribute("id")?.to_owned())))
        .collect())
}

/// The sections of a `<configuration>`, or `root` itself if it is a single section.
fn sections<'a, 'input>(root: Node<'a, 'input>) -> Vec<Node<'a, 'input>> {
    if root.has_tag_name("configuration") { elements(root).collect() } else { vec![root] }
}

/// Compares a section with the output of `cibadmin -Q -o configuration`.
///
/// # Errors
/// When either input is not XML, or when a wanted id belongs to something else in the live CIB.
pub(super) fn compare(section: &str, objects: &str, live: &str) -> Result<Comparison> {
    let wanted = in_section(section, objects)?;
    let wanted = Document::parse(&wanted).context("the wanted objects are not well-formed XML")?;
    let live = Document::parse(live).context("cibadmin printed no XML")?;
    let configuration = live.root_element();
    if !configuration.has_tag_name("configuration") {
        bail!("cibadmin printed <{}> instead of the configuration", configuration.tag_name().name());
    }
    let known: BTreeMap<&str, Node<'_, '_>> =
        configuration.descendants().filter_map(|node| node.attribute("id").map(|id| (id, node))).collect();
    let root = wanted.root_element();
    let mut walk = Walk { known: &known, found: Comparison::default() };
    for section in sections(root) {
        let other = counterpart(section, Some(configuration));
        for object in elements(section) {
            let found = counterpart(object, other);
            walk.found.new_objects |= found.is_none();
            walk.element(object, found, object)?;
        }
    }
    let same = if section == "configuration" { Some(configuration) } else { counterpart(root, Some(configuration)) };
    Ok(Comparison { payload: to_xml(root, same, 0), ..walk.found })
}

struct Walk<'w, 'live> {
    known: &'w BTreeMap<&'live str, Node<'live, 'live>>,
    found: Comparison,
}

impl Walk<'_, '_> {
    /// `owner` is the innermost enclosing element with an id. A difference is reported under that id.
    fn element(&mut self, wanted: Node<'_, '_>, live: Option<Node<'_, '_>>, owner: Node<'_, '_>) -> Result<()> {
        let owner = if wanted.attribute("id").is_some() { wanted } else { owner };
        let Some(live) = live else {
            self.require_unused_ids(wanted, None)?;
            self.note(owner);
            self.lines('+', &to_xml(wanted, None, 0));
            return Ok(());
        };
        if needs_replacement(wanted, live) {
            self.require_unused_ids(wanted, Some(live))?;
            self.note(owner);
            let mut xml = to_xml(wanted, None, 0);
            // Settings other than the agent's parameters are kept, such as a request that the device be stopped.
            if !wanted.children().any(|child| child.has_tag_name("meta_attributes")) {
                let sets = live.children().filter(|child| child.has_tag_name("meta_attributes"));
                let meta: String = sets.map(|set| to_xml(set, None, 1)).collect();
                if let Some(end) = xml.rfind("</") {
                    xml.insert_str(end, &meta);
                }
            }
            self.lines('-', &to_xml(live, None, 0));
            self.lines('+', &xml);
            self.found.replaced.push(Replaced { id: owner.attribute("id").unwrap_or_default().to_owned(), xml });
            return Ok(());
        }
        let differs = wanted.attributes().filter(|attribute| attribute.name() != "id").any(|attribute| {
            !is_preserved(wanted, attribute.name()) && live.attribute(attribute.name()) != Some(attribute.value())
        });
        if differs {
            self.note(owner);
            self.lines('-', &tag(live, None));
            self.lines('+', &tag(wanted, Some(live)));
        }
        for child in elements(wanted).filter(|child| !is_skipped_on_existing(*child, Some(live))) {
            self.element(child, counterpart(child, Some(live)), owner)?;
        }
        Ok(())
    }

    /// Checks that the ids of a new element are not in use, except by the element that it replaces. The cluster would
    /// reject a duplicate id with no more explanation than "does not conform".
    fn require_unused_ids(&self, wanted: Node<'_, '_>, replaces: Option<Node<'_, '_>>) -> Result<()> {
        for node in wanted.descendants().filter(Node::is_element) {
            let id = node.attribute("id").filter(|_| !node.has_tag_name("resource_ref"));
            let other = id.and_then(|id| self.known.get(id).map(|other| (id, other)));
            let stays = |other: &Node<'_, '_>| !other.ancestors().any(|above| Some(above) == replaces);
            if let Some((id, other)) = other.filter(|(_, other)| stays(other)) {
                let place = other.parent_element().map(|parent| parent.tag_name().name()).unwrap_or_default();
                bail!("the id {id} is already used by a <{}> in <{place}>", other.tag_name().name());
            }
        }
        Ok(())
    }

    fn note(&mut self, owner: Node<'_, '_>) {
        let id = owner.attribute("id").unwrap_or_else(|| owner.tag_name().name()).to_owned();
        if !self.found.ids.contains(&id) {
            self.found.ids.push(id);
        }
    }

    fn lines(&mut self, sign: char, text: &str) {
        for line in text.lines() {
            let _ = writeln!(self.found.diff, "{sign}{line}");
        }
    }
}

fn is_preserved(nvpair: Node<'_, '_>, attribute: &str) -> bool {
    let name = nvpair.attribute("name").filter(|_| attribute == "value" && nvpair.has_tag_name("nvpair"));
    name.is_some_and(|name| name == LEFT_TO_THE_USER || ONLY_WHEN_NEW.contains(&name))
}

/// Whether `nvpair` is an [`ONLY_WHEN_NEW`] parameter that an existing resource lacks. `live` is the live set that the
/// parameter would belong to.
fn is_skipped_on_existing(nvpair: Node<'_, '_>, live: Option<Node<'_, '_>>) -> bool {
    nvpair.has_tag_name("nvpair")
        && nvpair.attribute("name").is_some_and(|name| ONLY_WHEN_NEW.contains(&name))
        && live.is_some()
        && counterpart(nvpair, live).is_none()
}

/// Whether the live fencing device with this id has to be replaced, because it has a different agent or additional
/// parameters.
fn needs_replacement(wanted: Node<'_, '_>, live: Node<'_, '_>) -> bool {
    if !wanted.has_tag_name("primitive") || wanted.attribute("class") != Some("stonith") {
        return false;
    }
    // A timeout set in the answers overrides a measured timeout.
    let is_limit = |id: &str| id.ends_with("-params-pcmk_reboot_timeout");
    let has_limit = wanted.descendants().any(|node| node.attribute("id").is_some_and(is_limit));
    let is_measured = |id: &str| id == fencing_delay::SET || id.ends_with(fencing_limit::SET) && !has_limit;
    let is_kept = |id: &str| is_measured(id) || id.starts_with(quorum::CHANGE_ID_PREFIX);
    let parameters = |device: Node<'_, '_>| -> Vec<(String, String)> {
        let sets = device.children().filter(|child| child.has_tag_name("instance_attributes"));
        let sets = sets.filter(|set| !set.attribute("id").is_some_and(is_kept));
        let text = |node: Node<'_, '_>, name: &str| node.attribute(name).unwrap_or_default().to_owned();
        sets.flat_map(|set| elements(set).map(move |pair| (text(set, "id"), text(pair, "name")))).collect()
    };
    let ours = parameters(wanted);
    ["class", "provider", "type"].iter().any(|name| wanted.attribute(*name) != live.attribute(*name))
        || parameters(live).iter().any(|parameter| !ours.contains(parameter))
}

fn elements<'a, 'input>(node: Node<'a, 'input>) -> impl Iterator<Item = Node<'a, 'input>> {
    node.children().filter(Node::is_element)
}

/// Finds the live counterpart of an element: by set and name for an `nvpair`, by id if the element has one, otherwise
/// by tag.
fn counterpart<'a>(wanted: Node<'_, '_>, parent: Option<Node<'a, 'a>>) -> Option<Node<'a, 'a>> {
    let key = if wanted.has_tag_name("nvpair") { "name" } else { "id" };
    parent?
        .children()
        .filter(|child| child.has_tag_name(wanted.tag_name().name()))
        .find(|child| wanted.attribute(key).is_none() || child.attribute(key) == wanted.attribute(key))
}

/// Serializes an element's start tag on one line. If `live` is given, the element keeps its id from the live CIB.
fn tag(node: Node<'_, '_>, live: Option<Node<'_, '_>>) -> String {
    let mut text = format!("<{}", node.tag_name().name());
    for attribute in node.attributes() {
        let value = match live {
            Some(live) if attribute.name() == "id" || is_preserved(node, attribute.name()) => {
                live.attribute(attribute.name()).unwrap_or(attribute.value())
            }
            _ => attribute.value(),
        };
        let _ = write!(text, " {}=\"{}\"", attribute.name(), escaped(value));
    }
    text.push_str(if elements(node).next().is_some() { ">" } else { "/>" });
    text
}

/// Serializes an element as lines of XML. If `live` is given, the elements keep their ids from the live CIB.
fn to_xml(node: Node<'_, '_>, live: Option<Node<'_, '_>>, depth: usize) -> String {
    let indent = "  ".repeat(depth);
    // A device that is replaced as a whole keeps none of the old ids.
    let live = live.filter(|live| !needs_replacement(node, *live));
    let inner = elements(node).filter(|child| !is_skipped_on_existing(*child, live));
    let inner: String = inner.map(|child| to_xml(child, counterpart(child, live), depth + 1)).collect();
    let end = if inner.is_empty() { String::new() } else { format!("{indent}</{}>\n", node.tag_name().name()) };
    format!("{indent}{}\n{inner}{end}", tag(node, live))
}

/// Escapes an attribute value, including tabs and line breaks, which XML parsers would normalise to spaces.
fn escaped(value: &str) -> String {
    attribute(value).replace('\n', "&#10;").replace('\r', "&#13;").replace('\t', "&#9;")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As printed by Pacemaker 2.1.5 after the first start of a pair.
    const LIVE: &str = r#"<configuration>
  <crm_config>
    <cluster_property_set id="cib-bootstrap-options">
      <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
      <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
      <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
      <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="xencluster"/>
    </cluster_property_set>
  </crm_config>
  <nodes>
    <node id="1" uname="node1"/>
    <node id="2" uname="node2"/>
  </nodes>
  <resources>
    <primitive id="vm01" class="ocf" provider="heartbeat" type="Xen">
      <meta_attributes id="vm01-meta">
        <nvpair id="vm01-meta-target-role" name="target-role" value="Stopped"/>
        <nvpair id="other" name="priority" value="5"/>
      </meta_attributes>
      <operations>
        <op id="vm01-monitor" name="monitor" interval="10s" timeout="20s"/>
      </operations>
    </primitive>
  </resources>
  <constraints/>
</configuration>"#;

    const PROPERTIES: &str = r#"<cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
    </cluster_property_set>"#;

    /// A KVM guest as it was defined before `migrateuri` was set.
    #[test]
    fn an_existing_vm_is_not_restarted_for_a_better_migration_path() {
        let vm = |more: &str, timeout: &str| {
            format!(
                r#"<primitive id="k1" class="ocf" provider="heartbeat" type="VirtualDomain"><instance_attributes id="k1-params"><nvpair id="k1-params-config" name="config" value="/drbd0/kvm/k1/k1.xml"/>{more}</instance_attributes><operations><op id="k1-start" name="start" interval="0s" timeout="{timeout}"/></operations></primitive>"#
            )
        };
        let way = |to: &str| format!(r#"<nvpair id="k1-params-migrateuri" name="migrateuri" value="{to}"/>"#);
        let live = |vm: &str| format!("<configuration><resources>{vm}</resources></configuration>");
        let wanted = vm(&way("tcp://%n"), "300s");
        for old in [vm("", "300s"), vm(&way("tcp://%n-fast"), "300s"), wanted.clone()] {
            assert!(compare("resources", &wanted, &live(&old)).expect("compares").ids.is_empty(), "{old}");
        }
        // The VM does not get `migrateuri` when another of its settings changes, either.
        let found = compare("resources", &wanted, &live(&vm("", "90s"))).expect("compares");
        assert_eq!(found.ids, ["k1-start"]);
        assert!(
            !found.payload.contains("migrateuri") && found.payload.contains("k1-params-config"),
            "{}",
            found.payload
        );
        let found = compare("resources", &wanted, &live("")).expect("compares");
        assert!(found.payload.contains("tcp://%n"), "{}", found.payload);
    }

    #[test]
    fn a_missing_property_is_named() {
        let found = compare("crm_config", PROPERTIES, LIVE).expect("compares");
        assert_eq!(found.ids, ["cib-bootstrap-options-stonith-enabled"]);
        assert_eq!(
            found.diff,
            "+<nvpair id=\"cib-bootstrap-options-stonith-enabled\" name=\"stonith-enabled\" value=\"true\"/>\n"
        );
        assert!(!found.new_objects);
        assert!(found.payload.starts_with("<crm_config>\n  <cluster_property_set id=\"cib-bootstrap-options\">\n"));
    }

    #[test]
    fn a_property_with_another_id_counts() {
        let live = LIVE.replace(
            "</cluster_property_set>",
            "<nvpair id=\"made-by-crm_attribute\" name=\"stonith-enabled\" value=\"false\"/></cluster_property_set>",
        );
        let found = compare("crm_config", PROPERTIES, &live).expect("compares");
        assert_eq!(
            found.diff,
            "-<nvpair id=\"made-by-crm_attribute\" name=\"stonith-enabled\" value=\"false\"/>\n\
             +<nvpair id=\"made-by-crm_attribute\" name=\"stonith-enabled\" value=\"true\"/>\n"
        );
        assert!(found.payload.contains("id=\"made-by-crm_attribute\" name=\"stonith-enabled\" value=\"true\""));
        let live = live.replace("name=\"stonith-enabled\" value=\"false\"", "name=\"stonith-enabled\" value=\"true\"");
        assert!(compare("crm_config", PROPERTIES, &live).expect("compares").ids.is_empty());
    }

    const VM: &str = r#"<configuration>
        <resources><primitive id="vm01" class="ocf" provider="heartbeat" type="Xen">
            <operations><op id="vm01-monitor" name="monitor" interval="10s" timeout="120s"/></operations>
            <meta_attributes id="vm01-meta"><nvpair id="vm01-meta-target-role" name="target-role" value="Started"/></meta_attributes>
        </primitive></resources>
        <constraints><rsc_location id="loc-vm01" rsc="vm01" node="node1" score="100"/></constraints>
    </configuration>"#;

    #[test]
    fn order_and_additions_by_others_do_not_matter() {
        let found = compare("configuration", VM, LIVE).expect("compares");
        assert_eq!(found.ids, ["vm01-monitor", "loc-vm01"]);
        assert!(found.new_objects, "the constraint is new");
        assert!(found.diff.contains("-<op id=\"vm01-monitor\" name=\"monitor\" interval=\"10s\" timeout=\"20s\"/>\n+"));
    }

    #[test]
    fn a_vm_that_was_stopped_on_request_stays_stopped() {
        let found = compare("configuration", VM, LIVE).expect("compares");
        assert!(!found.diff.contains("target-role"));
        assert!(found.payload.contains("name=\"target-role\" value=\"Stopped\""));
    }

    #[test]
    fn an_id_that_is_already_taken_gives_a_clear_error() {
        let objects = "<clone id=\"vm01\"><primitive id=\"x\" class=\"ocf\" provider=\"p\" type=\"t\"/></clone>";
        let error = compare("resources", objects, LIVE).expect_err("clash");
        assert_eq!(error.to_string(), "the id vm01 is already used by a <primitive> in <resources>");
    }

    const DEVICE: &str = r#"<configuration><resources><primitive id="fence-node1" class="stonith" type="fence_apc">
        <instance_attributes id="fence-node1-params"><nvpair id="fence-node1-params-ip" name="ip" value="192.0.2.9"/></instance_attributes>
        <operations><op id="fence-node1-monitor" name="monitor" interval="60s"/></operations>
    </primitive></resources></configuration>"#;

    fn beside(device: &str) -> String {
        LIVE.replace("</resources>", &format!("{device}</resources>"))
    }

    #[test]
    fn a_device_with_another_agent_keeps_no_old_parameters() {
        let live = beside(
            r#"<primitive id="fence-node1" class="stonith" type="external/ipmi"><instance_attributes id="fence-node1-params"><nvpair id="fence-node1-params-passwd" name="passwd" value="old"/><nvpair id="x-ip" name="ip" value="192.0.2.9"/></instance_attributes><meta_attributes id="m"><nvpair id="m-t" name="target-role" value="Stopped"/></meta_attributes></primitive>"#,
        );
        let found = compare("configuration", DEVICE, &live).expect("compares");
        assert_eq!(found.ids, ["fence-node1"]);
        let [device] = &found.replaced[..] else { panic!("{found:?}") };
        assert_eq!(device.id, "fence-node1");
        assert!(!device.xml.contains("passwd") && device.xml.contains("type=\"fence_apc\""), "{}", device.xml);
        // The requested role is not a parameter of the agent.
        assert!(device.xml.contains("name=\"target-role\" value=\"Stopped\""), "{}", device.xml);
        assert!(Document::parse(&device.xml).is_ok(), "{}", device.xml);
        assert!(found.diff.contains("-    <nvpair id=\"fence-node1-params-passwd\" name=\"passwd\" value=\"old\"/>"));
        // The payload is loaded after the replacement, so it uses the ids that exist by then.
        assert!(found.payload.contains("id=\"fence-node1-params-ip\"") && !found.payload.contains("x-ip"));
    }

    #[test]
    fn foreign_parameters_are_removed_from_a_device_but_not_from_other_resources() {
        let same = DEVICE.replace("<configuration><resources>", "").replace("</resources></configuration>", "");
        assert!(compare("configuration", DEVICE, &beside(&same)).expect("compares").ids.is_empty());
        let more = |device: &str, pair: &str| {
            device.replace("</instance_attributes>", &format!("{pair}</instance_attributes>"))
        };
        let pair = r#"<nvpair id="left" name="pcmk_host_map" value="node1:3"/>"#;
        let found = compare("configuration", DEVICE, &beside(&more(&same, pair))).expect("compares");
        assert_eq!((found.ids.len(), found.replaced.len()), (1, 1));
        // Parameters in a second set count, too.
        let set =
            r#"</instance_attributes><instance_attributes id="other"><nvpair id="o" name="ip" value="192.0.2.8"/>"#;
        assert_eq!(compare("configuration", DEVICE, &beside(&more(&same, set))).expect("compares").replaced.len(), 1);
        // A different value is merged; and a resource that is not a fencing device keeps what others added.
        let found =
            compare("configuration", DEVICE, &beside(&same.replace("192.0.2.9", "192.0.2.7"))).expect("compares");
        assert_eq!((found.ids.as_slice(), found.replaced.len()), (&["fence-node1-params-ip".to_owned()][..], 0));
        let vm = |text: &str| text.replace("class=\"stonith\"", "class=\"ocf\"");
        let found = compare("configuration", &vm(DEVICE), &beside(&vm(&more(&same, pair)))).expect("compares");
        assert!(found.ids.is_empty() && found.replaced.is_empty());
    }

    #[test]
    fn malformed_xml_is_refused() {
        // Cut off in the middle of an nvpair: Pacemaker 2.1.5 accepts this, without the value.
        let cut = &PROPERTIES[..PROPERTIES.len() - 45];
        assert!(compare("crm_config", cut, LIVE).is_err());
        assert!(compare("crm_config", "<a id=\"″\"><b></a>", LIVE).is_err());
    }

    #[test]
    fn the_payload_is_escaped() {
        let objects = "<meta_attributes id=\"m\"><nvpair id=\"p\" name=\"passwd\" value=\"a&amp;b&lt;&quot;\"/></meta_attributes>";
        let found = compare("rsc_defaults", objects, LIVE).expect("compares");
        assert!(found.payload.contains("value=\"a&amp;b&lt;&quot;\""));
        assert!(found.new_objects);
    }
}
