//! The elements of crm_mon's XML.

use roxmltree::Node;

use super::{FailureView, NodeView, ResourceView, is_true};

pub(super) fn node(node: Node<'_, '_>) -> NodeView {
    NodeView {
        name: text(node, "name"),
        online: bool_attribute(node, "online"),
        unclean: bool_attribute(node, "unclean"),
        pending: bool_attribute(node, "pending"),
        standby: bool_attribute(node, "standby") || bool_attribute(node, "standby_onfail"),
        maintenance: bool_attribute(node, "maintenance"),
        shutdown: bool_attribute(node, "shutdown"),
    }
}

pub(super) fn resource(node: Node<'_, '_>) -> ResourceView {
    let clone = node.ancestors().find(|parent| parent.has_tag_name("clone"));
    ResourceView {
        id: text(node, "id"),
        clone: clone.map(|clone| text(clone, "id")),
        promotable: clone.is_some_and(|clone| bool_attribute(clone, "multi_state")),
        agent: text(node, "resource_agent"),
        role: normalize_role(&text(node, "role")),
        target: node.attribute("target_role").map(normalize_role),
        failed: bool_attribute(node, "failed") && !bool_attribute(node, "failure_ignored"),
        blocked: bool_attribute(node, "blocked"),
        managed: bool_attribute(node, "managed"),
        pending: node.attribute("pending").map(str::to_owned),
        nodes: node.children().filter(|node| node.has_tag_name("node")).map(|node| text(node, "name")).collect(),
    }
}

pub(super) fn failure(node: Node<'_, '_>) -> FailureView {
    // `op_key` is RESOURCE_TASK_INTERVAL; a resource's id may hold underscores itself.
    let key = text(node, "op_key");
    let resource = key.rsplitn(3, '_').nth(2).unwrap_or(&key);
    // migrate_to and migrate_from contain an underscore themselves.
    let task = text(node, "task");
    let resource = resource.strip_suffix("_migrate").unwrap_or(resource).to_owned();
    let status = text(node, "status");
    FailureView {
        resource,
        task,
        node: text(node, "node"),
        result: if status.is_empty() || status == "complete" { text(node, "exitstatus") } else { status },
        reason: unescaped(&text(node, "exitreason")),
    }
}

/// Translates the role names of Pacemaker 2.0 (Master, Slave) to those of 2.1 (Promoted, Unpromoted).
fn normalize_role(role: &str) -> String {
    match role {
        "Master" => "Promoted",
        "Slave" => "Unpromoted",
        other => other,
    }
    .to_owned()
}

pub(super) fn child<'a, 'input>(node: Node<'a, 'input>, name: &str) -> Option<Node<'a, 'input>> {
    node.children().find(|child| child.has_tag_name(name))
}

pub(super) fn children<'a, 'input>(
    root: Node<'a, 'input>,
    list: &str,
    item: &'static str,
) -> impl Iterator<Item = Node<'a, 'input>> {
    child(root, list).into_iter().flat_map(|list| list.children()).filter(move |child| child.has_tag_name(item))
}

pub(super) fn text(node: Node<'_, '_>, name: &str) -> String {
    node.attribute(name).unwrap_or_default().to_owned()
}

pub(super) fn bool_attribute(node: Node<'_, '_>, name: &str) -> bool {
    node.attribute(name).is_some_and(is_true)
}

/// The crm_mon of Pacemaker 2.1.5 escapes an agent's reason twice.
fn unescaped(reason: &str) -> String {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&amp;", "&")];
    entities.iter().fold(reason.to_owned(), |text, (entity, character)| text.replace(entity, character))
}
