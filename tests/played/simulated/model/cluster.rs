//! The simulated cluster: a CIB that stores objects by id, and a status in which every resource runs.

use std::fmt::Write as _;

use hapair::node::scripted::{fails, succeeds};
use hapair::node::{At, Cmd, Output};
use hapair::pair::cluster::NOT_CONNECTED;
use roxmltree::{Document, Node};

use super::World;

fn silent(world: &World, at: At) -> Option<Output> {
    if !world.machines[at].has("pacemaker") {
        return Some(fails(127, "not found"));
    }
    (!world.running(at)).then(|| fails(NOT_CONNECTED, "Connection to cluster failed"))
}

pub fn query(world: &World, at: At) -> Output {
    if let Some(output) = silent(world, at) {
        return output;
    }
    succeeds(configuration(world))
}

fn configuration(world: &World) -> String {
    let mut text = String::from("<configuration>");
    for (section, objects) in &world.cib {
        let _ = write!(text, "<{section}>{}</{section}>", objects.concat());
    }
    text + "</configuration>"
}

/// Simulates `cibadmin -M -c -o SECTION --xml-pipe`, `-D`, and `-R --xpath PLACE`. `-M` must not change the agent of an
/// existing device, because the merge would keep the old agent's parameters.
pub fn change(world: &mut World, at: At, cmd: &Cmd) -> Output {
    if let Some(output) = silent(world, at) {
        return output;
    }
    let text = String::from_utf8(cmd.stdin.clone()).unwrap();
    let document = Document::parse(&text).unwrap();
    let root = document.root_element();
    if cmd.argv[1] == "-R" {
        let id = root.attribute("id").unwrap();
        assert_eq!(cmd.argv[3], format!("//primitive[@id='{id}']"), "it replaces itself");
        let old = world.cib.get_mut("resources").and_then(|all| all.iter_mut().find(|object| object_id(object) == id));
        *old.expect("what is replaced is there") = text[root.range()].to_owned();
        return succeeds("");
    }
    let section = cmd.argv.iter().skip_while(|word| *word != "-o").nth(1).unwrap();
    if cmd.argv[1] == "-D" {
        let id = root.attribute("id").unwrap();
        world.cib.entry(section.clone()).or_default().retain(|object| !object_id(object).eq(id));
        return succeeds("");
    }
    let sections: Vec<Node<'_, '_>> =
        if section == "configuration" { root.children().filter(Node::is_element).collect() } else { vec![root] };
    for section in sections {
        let objects = world.cib.entry(section.tag_name().name().to_owned()).or_default();
        for object in section.children().filter(Node::is_element) {
            let new = merged(object, object);
            match objects.iter_mut().find(|old| object_id(old) == object_id(&new)) {
                Some(old) => *old = merged(Document::parse(old).unwrap().root_element(), object),
                None => objects.push(new),
            }
        }
    }
    succeeds("")
}

/// Merges like Pacemaker: whatever the change does not mention is kept. Equal objects produce equal text.
fn merged(old: Node<'_, '_>, change: Node<'_, '_>) -> String {
    let tag = old.tag_name().name();
    if tag == "primitive" && change.has_attribute("type") {
        assert_eq!(old.attribute("type"), change.attribute("type"), "an agent that is merged with another one");
    }
    let mut text = format!("<{tag}");
    for attribute in old.attributes().filter(|kept| !change.has_attribute(kept.name())).chain(change.attributes()) {
        let _ = write!(
            text,
            " {}",
            &source(if change.has_attribute(attribute.name()) { change } else { old })[attribute.range()]
        );
    }
    let mut children = String::new();
    for child in old.children().filter(Node::is_element) {
        children.push_str(&merged(child, change.children().find(|new| is_same(child, *new)).unwrap_or(child)));
    }
    for new in change.children().filter(|new| new.is_element() && !old.children().any(|child| is_same(child, *new))) {
        children.push_str(&merged(new, new));
    }
    if children.is_empty() { format!("{text}/>") } else { format!("{text}>{children}</{tag}>") }
}

fn source<'input>(node: Node<'_, 'input>) -> &'input str {
    node.document().input_text()
}

fn is_same(one: Node<'_, '_>, other: Node<'_, '_>) -> bool {
    one.tag_name() == other.tag_name() && one.attribute("id") == other.attribute("id")
}

pub fn object_id(object: &str) -> String {
    Document::parse(object).unwrap().root_element().attribute("id").unwrap_or_default().to_owned()
}

/// Whether the CIB has an object.
pub fn has(world: &World, id: &str) -> bool {
    world.cib.values().flatten().any(|object| object_id(object) == id)
}

/// Whether the CIB has a resource.
pub fn has_resource(world: &World, id: &str) -> bool {
    world.cib.get("resources").is_some_and(|all| all.iter().any(|object| object_id(object) == id))
}

pub fn crm_mon(world: &World, at: At) -> Output {
    if let Some(output) = silent(world, at) {
        return output;
    }
    let online = At::BOTH.map(|at| world.running(at));
    let text = configuration(world);
    let document = Document::parse(&text).unwrap();
    let value = |name: &str| {
        document
            .descendants()
            .find(|node| node.attribute("name") == Some(name))
            .and_then(|node| node.attribute("value"))
            .unwrap_or("false")
    };
    let managed = value("maintenance-mode") != "true";
    let mut out = format!(
        "<pacemaker-result><summary><current_dc present=\"true\" name=\"node1\" with_quorum=\"true\"/><cluster_options stonith-enabled=\"{}\" maintenance-mode=\"{}\"/></summary><nodes>",
        value("stonith-enabled"),
        value("maintenance-mode")
    );
    for (number, online) in online.into_iter().enumerate() {
        let _ = write!(
            out,
            "<node name=\"node{0}\" id=\"{0}\" online=\"{online}\" standby=\"false\" maintenance=\"false\" pending=\"false\" unclean=\"false\" shutdown=\"false\" type=\"member\"/>",
            number + 1
        );
    }
    out.push_str("</nodes><resources>");
    for primitive in document.descendants().filter(|node| node.has_tag_name("primitive")) {
        let id = primitive.attribute("id").unwrap();
        let agent = [primitive.attribute("class"), primitive.attribute("provider"), primitive.attribute("type")]
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()
            .join(":");
        let clone = primitive.parent().filter(|parent| parent.has_tag_name("clone"));
        let promotable = clone.is_some_and(|clone| {
            clone
                .descendants()
                .any(|node| node.attribute("name") == Some("promotable") && node.attribute("value") == Some("true"))
        });
        let role = if promotable { "Promoted" } else { "Started" };
        let one = |node: &str| {
            format!(
                "<resource id=\"{id}\" resource_agent=\"{agent}\" role=\"{role}\" active=\"true\" orphaned=\"false\" blocked=\"false\" managed=\"{managed}\" failed=\"false\" nodes_running_on=\"1\"><node name=\"{node}\" id=\"1\" cached=\"true\"/></resource>"
            )
        };
        match clone {
            Some(clone) => {
                let _ = write!(
                    out,
                    "<clone id=\"{}\" multi_state=\"{promotable}\" managed=\"true\" failed=\"false\">{}{}</clone>",
                    clone.attribute("id").unwrap(),
                    one("node1"),
                    one("node2")
                );
            }
            None => out.push_str(&one("node1")),
        }
    }
    out.push_str("</resources></pacemaker-result>");
    succeeds(out)
}
