//! The state of the cluster, parsed from `crm_mon -1 --inactive --output-as=xml`.
//!
//! Used by the actions `wait`, `fencing-device` and `verify`, and by `hapair status`.

mod elements;
mod operation;
pub mod scheduler;

use jiff::SignedDuration;
use roxmltree::Document;

use self::elements::{bool_attribute, child, children, failure, node, resource, text};
pub use operation::OperationView;

/// The command whose output [`ClusterView::parse`] reads. It lists stopped resources too, so that missing ones are noticed.
pub const CRM_MON: [&str; 4] = ["crm_mon", "-1", "--inactive", "--output-as=xml"];

/// The shell function `managed ID`: whether Pacemaker has this resource and manages it by itself.
pub const MANAGED: &str = include_str!("cluster/managed.sh");

/// Exit code of Pacemaker's tools when no cluster runs on the node (`CRM_EX_DISCONNECT`).
pub const NOT_CONNECTED: i32 = 102;

/// The cluster as one node sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "crm_mon's own attributes, in any combination")]
pub struct ClusterView {
    /// Name of the designated controller, once one is elected.
    pub dc: Option<String>,
    /// This partition has quorum.
    pub quorum: bool,
    /// `stonith-enabled`.
    pub fencing_enabled: bool,
    /// `maintenance-mode`: the cluster monitors, but changes nothing.
    pub maintenance: bool,
    /// `stop-all-resources`.
    pub stop_all: bool,
    pub nodes: Vec<NodeView>,
    /// Every resource, including each instance of a clone.
    pub resources: Vec<ResourceView>,
    /// Actions that failed and were not cleaned up.
    pub failures: Vec<FailureView>,
    /// The fencing history, latest first.
    pub fencings: Vec<FencingView>,
    /// The results of each resource's actions, in the order in which a node ran them; only with `--timing-details`.
    pub operations: Vec<OperationView>,
    /// Constraints that keep a resource away from a node.
    pub bans: Vec<BanView>,
}

/// A node as the cluster sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "crm_mon's own attributes, in any combination")]
pub struct NodeView {
    pub name: String,
    /// The node is a member, and its daemons are in contact.
    pub online: bool,
    /// The node's state is unknown, so it must be fenced before its resources may start elsewhere.
    pub unclean: bool,
    /// The node is joining the cluster.
    pub pending: bool,
    /// The node runs no resources: it is in standby, or is still joining.
    pub standby: bool,
    /// The node is in maintenance mode: the cluster leaves its resources alone.
    pub maintenance: bool,
    /// The node is leaving the cluster.
    pub shutdown: bool,
}

impl NodeView {
    /// Whether the node is a full member that may run resources.
    pub fn is_ready(&self) -> bool {
        self.online && !self.unclean && !self.pending && !self.shutdown
    }

    /// The node's state, in crm_mon's terms.
    pub fn state_label(&self) -> &'static str {
        match self {
            NodeView { online: false, unclean: true, .. } => "UNCLEAN (offline)",
            NodeView { online: true, unclean: true, .. } => "UNCLEAN (online)",
            NodeView { pending: true, .. } => "pending",
            NodeView { online: false, .. } => "OFFLINE",
            NodeView { shutdown: true, .. } => "shutting down",
            NodeView { standby: true, .. } => "standby",
            NodeView { maintenance: true, .. } => "maintenance",
            NodeView { .. } => "online",
        }
    }
}

/// Id of the resource that a drill adds.
pub const DRILL_COUNTER: &str = "hapair-drill";

/// A resource, or an instance of a clone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "crm_mon's own attributes, in any combination")]
pub struct ResourceView {
    /// Id of the primitive.
    pub id: String,
    /// Id of the clone, if the resource is a clone instance.
    pub clone: Option<String>,
    /// The clone is promotable.
    pub promotable: bool,
    /// Agent: `ocf:heartbeat:Xen`.
    pub agent: String,
    /// `Started`, `Stopped`, `Promoted`, `Unpromoted`, `Starting`...; the old names are translated.
    pub role: String,
    /// The requested role, if any.
    pub target: Option<String>,
    /// The resource's last action failed.
    pub failed: bool,
    /// The cluster can do nothing with the resource until an administrator repairs it.
    pub blocked: bool,
    /// The cluster manages the resource.
    pub managed: bool,
    /// The action in progress on the resource.
    pub pending: Option<String>,
    /// The nodes on which the resource runs.
    pub nodes: Vec<String>,
}

impl ResourceView {
    /// Id of the clone, or of the resource if it has none.
    pub fn top_level_id(&self) -> &str {
        self.clone.as_deref().unwrap_or(&self.id)
    }

    /// Whether the resource is a VM, or a rehearsal's stand-in for a VM. The drill counter does not count.
    pub fn is_vm(&self) -> bool {
        let agents = ["hapair:vm", "heartbeat:VirtualDomain", "heartbeat:Xen", "hapair:counter", "hapair:StandIn"];
        self.clone.is_none() && self.id != DRILL_COUNTER && agents.iter().any(|agent| self.agent.ends_with(agent))
    }

    /// Whether the target role is `Stopped`.
    pub fn is_target_stopped(&self) -> bool {
        self.target.as_deref() == Some("Stopped")
    }

    /// Whether the cluster is currently starting the resource.
    pub fn is_starting(&self) -> bool {
        self.role == "Starting" || self.pending.as_deref() == Some("Starting")
    }

    /// Whether the cluster is starting the resource, or will start it once a failure expires. Stopped clone instances
    /// are excluded, because they may have nowhere to run.
    pub fn will_start(&self) -> bool {
        let down = self.failed || !self.is_up();
        self.is_starting()
            || (self.clone.is_none() && down && self.managed && !self.blocked && !self.is_target_stopped())
    }

    /// Whether the resource has the role expected of it when running.
    fn is_up(&self) -> bool {
        match (self.promotable, self.target.as_deref()) {
            (false, _) => self.role == "Started",
            (true, Some("Unpromoted")) => ["Started", "Unpromoted"].contains(&self.role.as_str()),
            (true, _) => self.role == "Promoted",
        }
    }
}

/// A failed action.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FailureView {
    pub resource: String,
    /// Action: `start`, `monitor`...
    pub task: String,
    pub node: String,
    /// What the agent returned (`error`, `not running`), or the status if it did not finish (`Timed Out`).
    pub result: String,
    /// The reason that the agent gave.
    pub reason: String,
}

impl FailureView {
    /// Describes the failure for the user.
    pub fn describe(&self) -> String {
        let reason = if self.reason.is_empty() { String::new() } else { format!(" ({})", self.reason) };
        format!("{} of {} failed on {}: {}{reason}", self.task, self.resource, self.node, self.result)
    }

    /// The command that clears the failure, so that the cluster tries again.
    pub fn cleanup(&self) -> String {
        format!("crm_resource --cleanup -r {}", self.resource)
    }
}

/// An attempt to fence a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FencingView {
    /// The node to be fenced.
    pub target: String,
    /// `reboot`, `off`.
    pub action: String,
    /// `success`, `failed`, `pending`.
    pub status: String,
    /// The node that executed the fencing action.
    pub delegate: String,
    /// Completion time, in Pacemaker's format.
    pub completed: String,
}

impl FencingView {
    /// The event as text.
    pub fn describe(&self) -> String {
        if self.status == "pending" {
            return format!("{} of {}: under way", self.action, self.target);
        }
        format!(
            "{} of {} by {}: {}, {}",
            self.action,
            self.target,
            self.delegate,
            self.status,
            crate::time::reformat(&self.completed)
        )
    }
}

/// A constraint that keeps a resource away from a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BanView {
    pub id: String,
    pub resource: String,
    pub node: String,
    /// The constraint's score, which is negative; -1000000 means never.
    pub weight: i64,
}

impl ClusterView {
    /// Reads the output of [`CRM_MON`].
    pub fn parse(xml: &str) -> Result<Self, String> {
        let document = Document::parse(xml).map_err(|error| format!("crm_mon printed no XML: {error}"))?;
        let root = document.root_element();
        let mut view = Self::default();
        let Some(summary) = child(root, "summary") else {
            // Without its daemons, Pacemaker 3 answers with only its own state, and crm_mon still succeeds.
            return Err(match child(root, "pacemakerd").and_then(|it| it.attribute("state")) {
                Some("init" | "starting_daemons") => "Pacemaker is starting".to_owned(),
                Some("wait_for_ping") => "Pacemaker is waiting for sbd".to_owned(),
                Some("shutting_down" | "shutdown_complete") => "Pacemaker is shutting down".to_owned(),
                _ => format!("crm_mon printed <{}> without a summary", root.tag_name().name()),
            });
        };
        if let Some(dc) = child(summary, "current_dc").filter(|dc| bool_attribute(*dc, "present")) {
            view.dc = Some(text(dc, "name"));
            view.quorum = bool_attribute(dc, "with_quorum");
        }
        if let Some(options) = child(summary, "cluster_options") {
            view.fencing_enabled = bool_attribute(options, "stonith-enabled");
            view.maintenance = bool_attribute(options, "maintenance-mode");
            view.stop_all = bool_attribute(options, "stop-all-resources");
        }
        view.nodes = children(root, "nodes", "node").map(node).collect();
        if let Some(resources) = child(root, "resources") {
            view.resources =
                resources.descendants().filter(|node| node.has_tag_name("resource")).map(resource).collect();
        }
        view.failures = children(root, "failures", "failure").map(failure).collect();
        view.fencings = children(root, "fence_history", "fence_event")
            .map(|event| FencingView {
                target: text(event, "target"),
                action: text(event, "action"),
                status: text(event, "status"),
                delegate: text(event, "delegate"),
                completed: text(event, "completed"),
            })
            .collect();
        view.operations = child(root, "node_history").map(operation::all).unwrap_or_default();
        view.bans = children(root, "bans", "ban")
            .map(|ban| BanView {
                id: text(ban, "id"),
                resource: text(ban, "resource"),
                node: text(ban, "node"),
                weight: text(ban, "weight").parse().unwrap_or_default(),
            })
            .collect();
        Ok(view)
    }

    /// A resource's latest action with one of these names, successful or not, on one node or on any.
    pub fn operation(&self, resource: &str, node: Option<&str>, tasks: &[&str]) -> Option<&OperationView> {
        self.operations.iter().rev().find(|operation| {
            operation.resource == resource
                && node.is_none_or(|node| operation.node == node)
                && tasks.contains(&operation.task.as_str())
        })
    }

    /// The last attempt to fence a node, if the attempt failed and is still relevant. Pending attempts are ignored.
    pub fn failed_fencing(&self, node: &str) -> Option<&FencingView> {
        /// An attempt that was pending when an administrator confirmed the node as off ends within this time.
        const UNDER_WAY: SignedDuration = SignedDuration::from_mins(15);
        let mut ended = self.fencings.iter().filter(|it| it.target == node && it.status != "pending");
        let failed = ended.next().filter(|it| it.status == "failed")?;
        let time = |event: &FencingView| crate::time::parse_node_time(&event.completed);
        let since_success =
            ended.find(|it| it.status == "success").and_then(|it| Some(time(failed)?.duration_since(time(it)?)));
        let is_settled =
            self.node(node).is_some_and(|it| !it.unclean) && since_success.is_some_and(|it| it < UNDER_WAY);
        (!is_settled).then_some(failed)
    }

    pub fn node(&self, name: &str) -> Option<&NodeView> {
        self.nodes.iter().find(|node| node.name == name)
    }

    /// What is missing until these nodes form a cluster with quorum; empty if nothing is missing.
    pub fn missing_membership(&self, names: &[String]) -> Vec<String> {
        let mut missing: Vec<String> = names
            .iter()
            .filter_map(|name| match self.node(name) {
                None => Some(format!("{name} is not known to the cluster")),
                Some(node) if !node.is_ready() => Some(format!("{name} is {}", node.state_label())),
                Some(_) => None,
            })
            .collect();
        for node in &self.nodes {
            if !names.contains(&node.name) {
                missing.push(format!("{} is in the cluster but not in the answers file", node.name));
            }
        }
        if self.dc.is_none() {
            missing.push("no controller (DC) is elected".to_owned());
        } else if !self.quorum {
            missing.push("this partition has no quorum".to_owned());
        }
        missing
    }

    /// What does not run where it should; empty if everything does. `wanted` names resources or clones that must exist;
    /// if it is empty, all resources in the CIB are checked.
    pub fn missing_resources(&self, wanted: &[String]) -> Vec<String> {
        let mut missing = Vec::new();
        if self.maintenance {
            missing.push("the cluster is in maintenance mode".to_owned());
        }
        for id in wanted {
            if !self.resources.iter().any(|resource| resource.top_level_id() == id || resource.id == *id) {
                missing.push(format!("{id} is not in the CIB"));
            }
            if self.is_set_to_stop(id) {
                missing.push(format!("{id} is set to stop"));
            }
        }
        let named = |top: &str| {
            let mut members = self.resources.iter().filter(|resource| resource.top_level_id() == top);
            wanted.is_empty() || members.any(|member| wanted.iter().any(|id| id == top || *id == member.id))
        };
        missing.extend(self.down().into_iter().filter(|(top, _)| named(top)).map(|(_, what)| what));
        missing
    }

    /// Each resource or clone that does not run where it should, with a description.
    pub fn down(&self) -> Vec<(&str, String)> {
        let mut tops: Vec<&str> = self.resources.iter().map(ResourceView::top_level_id).collect();
        tops.dedup();
        tops.into_iter().flat_map(|top| self.missing_of(top).into_iter().map(move |what| (top, what))).collect()
    }

    fn missing_of(&self, top: &str) -> Vec<String> {
        let members: Vec<&ResourceView> =
            self.resources.iter().filter(|resource| resource.top_level_id() == top).collect();
        let Some(first) = members.first() else { return Vec::new() };
        if first.is_target_stopped() {
            return Vec::new();
        }
        if !first.managed {
            return vec![format!("{top} is not managed by the cluster")];
        }
        if first.clone.is_none() {
            return match first.nodes.as_slice() {
                _ if first.blocked => vec![format!("{top} is blocked")],
                [_] if first.is_up() && !first.failed => Vec::new(),
                [] => vec![format!("{top} is {}", current_activity(first))],
                [one] => vec![format!("{top} is {} on {one}", current_activity(first))],
                several => vec![format!("{top} is on {}: it is moving, or runs twice", several.join(" and "))],
            };
        }
        self.nodes
            .iter()
            .filter(|node| node.online && !node.standby)
            .filter_map(|node| {
                let here: Vec<_> = members.iter().filter(|member| member.nodes.contains(&node.name)).collect();
                match here.as_slice() {
                    [] => Some(format!("{top} does not run on {}", node.name)),
                    all if all.iter().any(|member| member.blocked) => {
                        Some(format!("{top} is blocked on {}", node.name))
                    }
                    all => all
                        .iter()
                        .find(|member| !member.is_up() || member.failed)
                        .map(|member| format!("{top} is {} on {}", current_activity(member), node.name)),
                }
            })
            .collect()
    }

    /// Problems that will not resolve by themselves: blocked resources, and failed actions of resources that do not run where
    /// they should. `heals` names resources whose failures expire soon (a short `failure-timeout`).
    pub fn permanent_problems(&self, wanted: &[String], heals: &[String]) -> Vec<String> {
        let mut hopeless: Vec<String> = self
            .resources
            .iter()
            .filter(|resource| resource.blocked && !resource.is_target_stopped())
            .map(|resource| format!("{} is blocked; {}", resource.id, how_to_clean(&resource.id)))
            .collect();
        hopeless.extend(wanted.iter().filter(|id| self.is_set_to_stop(id)).map(|id| {
            format!(
                "{id} is set to stop (target-role), by an administrator or by an unfinished undo; to let it run: \
                 crm_resource --resource {id} --meta --delete-parameter target-role"
            )
        }));
        let missing = self.missing_resources(wanted);
        for failure in &self.failures {
            // The cluster recovers a resource after a failed monitor, and retries the failed start of a VM on the other node;
            // an instance of a clone has nowhere else to go.
            let instance = self.resources.iter().find(|resource| resource.id == failure.resource);
            let stuck = instance.is_some_and(|resource| {
                let top = format!("{} ", resource.top_level_id());
                missing.iter().any(|line| line.starts_with(&top))
                    && match resource.clone {
                        Some(_) => !self.runs_on(&failure.resource, &failure.node),
                        None => {
                            resource.nodes.is_empty()
                                && resource.pending.is_none()
                                && self.failed_everywhere(&failure.resource)
                        }
                    }
            });
            let lasting = matches!(failure.task.as_str(), "start" | "promote" | "stop" | "migrate_from");
            if stuck && lasting && !heals.contains(&failure.resource) {
                hopeless.push(format!("{}; {}", failure.describe(), how_to_clean(&failure.resource)));
            }
        }
        hopeless.dedup();
        hopeless
    }

    /// Whether this clone, on which other resources depend, is set to stop. Whether a VM is stopped is up to the user.
    fn is_set_to_stop(&self, clone: &str) -> bool {
        self.resources.iter().any(|resource| resource.clone.as_deref() == Some(clone) && resource.is_target_stopped())
    }

    fn runs_on(&self, id: &str, node: &str) -> bool {
        self.resources.iter().any(|resource| resource.id == id && resource.nodes.iter().any(|name| name == node))
    }

    fn failed_everywhere(&self, id: &str) -> bool {
        self.nodes
            .iter()
            .filter(|node| node.is_ready() && !node.standby)
            .all(|node| self.failures.iter().any(|failure| failure.resource == id && failure.node == node.name))
    }

    /// The fencing devices among the resources.
    pub fn fencing_devices(&self) -> impl Iterator<Item = &ResourceView> {
        self.resources.iter().filter(|resource| resource.agent.starts_with("stonith:"))
    }
}

fn how_to_clean(id: &str) -> String {
    format!("after fixing the cause: crm_resource --cleanup -r {id}")
}

/// Whether Pacemaker interprets this value as true.
pub fn is_true(value: &str) -> bool {
    ["true", "1", "yes", "y", "on"].iter().any(|word| value.eq_ignore_ascii_case(word))
}

fn current_activity(resource: &ResourceView) -> String {
    match &resource.pending {
        Some(pending) => pending.to_lowercase(),
        None if resource.failed => format!("{} and failed", resource.role.to_lowercase()),
        None => resource.role.to_lowercase(),
    }
}

#[cfg(test)]
#[path = "cluster/tests.rs"]
mod tests;
