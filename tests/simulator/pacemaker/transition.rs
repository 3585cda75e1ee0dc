//! The DC's loop: the real scheduler computes a transition graph from the CIB, and each action runs once its inputs are
//! done.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use roxmltree::{Document, Node};

use super::{executor, fencer, members, of, tools};
use crate::clock::{SECOND, Time};
use crate::machine::NAMES;
use crate::world::World;

/// `cluster-recheck-interval`.
const RECHECK: Time = 900 * SECOND;
const GRAPH: &str = "/run/transition.xml";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Progress {
    Waiting,
    Running,
    Done,
}

#[derive(Clone)]
pub(super) struct Action {
    /// The action's number and its transition's number, which form the start of a transition key.
    pub(super) key: String,
    pub(super) operation: String,
    /// `None` for a pseudo-action, which only orders other actions.
    node: Option<usize>,
    /// The attributes of the action's `primitive`.
    pub(super) resource: BTreeMap<String, String>,
    pub(super) parameters: BTreeMap<String, String>,
    inputs: Vec<String>,
    progress: Progress,
}

impl Action {
    fn parse(synapse: Node<'_, '_>, transition: u64) -> Option<Self> {
        let action = synapse.first_element_child()?.first_element_child()?;
        let key = |it: Node<'_, '_>| Some(format!("{}:{transition}", it.attribute("id")?));
        let attributes = |tag: &str| {
            let all = action.children().filter(|it| it.has_tag_name(tag)).flat_map(|it| it.attributes());
            all.map(|it| (it.name().to_owned(), it.value().to_owned())).collect()
        };
        let node = NAMES.iter().position(|name| action.attribute("on_node") == Some(name));
        Some(Self {
            key: key(action)?,
            operation: action.attribute("operation")?.to_owned(),
            node: node.filter(|_| !action.has_tag_name("pseudo_event")),
            resource: attributes("primitive"),
            parameters: attributes("attributes"),
            inputs: synapse
                .descendants()
                .filter(|it| it.has_tag_name("trigger"))
                .filter_map(|it| key(it.first_element_child()?))
                .collect(),
            progress: Progress::Waiting,
        })
    }

    /// A numeric meta attribute; 0 if it is not set.
    pub(super) fn number(&self, name: &str) -> u64 {
        self.parameters.get(&format!("CRM_meta_{name}")).and_then(|value| value.parse().ok()).unwrap_or(0)
    }

    fn is_migration(&self) -> bool {
        self.operation.starts_with("migrate_")
    }
}

#[derive(Default)]
pub(super) struct Transition {
    actions: Vec<Action>,
    migration_limit: usize,
    recheck_at: Time,
    /// When the scheduler runs next. Simultaneous changes share one transition.
    plan_at: Option<Time>,
}

/// Whether the cluster of this node has nothing left to do.
pub(super) fn is_idle(world: &mut World, node: usize) -> bool {
    let is_idle = |it: &mut super::Pacemaker| {
        it.dc.is_some() && !it.needs_plan && it.transition.plan_at.is_none() && it.transition.actions.is_empty()
    };
    members(world, node).into_iter().all(|member| of(world, member).is_some_and(is_idle))
}

pub(super) fn react(world: &mut World, dc: usize) -> Result<()> {
    if of(world, dc).is_none_or(|own| own.dc != Some(dc)) || super::is_stalled(world, dc) {
        return Ok(());
    }
    let (now, members) = (world.now(), members(world, dc));
    let mut transition = std::mem::take(&mut of(world, dc).unwrap().transition);
    loop {
        for action in transition.actions.iter_mut().filter(|action| action.progress == Progress::Running) {
            let node = if action.operation == "stonith" { dc } else { action.node.unwrap_or(dc) };
            if !members.contains(&node)
                || of(world, node).is_none_or(|it| !it.executor.unfinished.contains(&action.key))
            {
                action.progress = Progress::Done;
            }
        }
        for member in &members {
            if of(world, *member).is_some_and(|it| std::mem::take(&mut it.needs_plan)) || now > transition.recheck_at {
                transition.plan_at.get_or_insert(now + SECOND / 8);
            }
        }
        let running = || transition.actions.iter().filter(|action| action.progress == Progress::Running);
        let is_done =
            |key: &String| transition.actions.iter().any(|it| it.key == *key && it.progress == Progress::Done);
        let may_migrate = running().filter(|it| it.is_migration()).count() < transition.migration_limit;
        let is_ready = |it: &Action| {
            it.progress == Progress::Waiting && it.inputs.iter().all(is_done) && (may_migrate || !it.is_migration())
        };
        if let Some(next) = transition.actions.iter().position(is_ready).filter(|_| transition.plan_at.is_none()) {
            // The DC leaves last.
            let is_own_end = |it: &Action| it.operation == "do_shutdown" && it.node == Some(dc);
            if !is_own_end(&transition.actions[next]) {
                begin(world, dc, &transition.actions[next])?;
            }
            transition.actions[next].progress = Progress::Running;
        } else if running().next().is_some() {
            break;
        } else if transition
            .actions
            .drain(..)
            .any(|it| it.operation == "do_shutdown" && it.node == Some(dc) && it.progress == Progress::Done)
        {
            super::leave(world, dc);
            return Ok(());
        } else if transition.plan_at.is_some_and(|time| time <= now) {
            transition = plan(world, dc)?;
        } else {
            break;
        }
    }
    of(world, dc).unwrap().transition = transition;
    Ok(())
}

fn plan(world: &mut World, dc: usize) -> Result<Transition> {
    super::share_status(world, dc);
    let cib = of(world, dc).unwrap().cib(dc, tools::UNCHECKED);
    let (reply, _) = tools::on_file(
        world,
        dc,
        &["crm_simulate", "--quiet", "--xml-file", tools::FILE, "--save-graph", GRAPH],
        &cib,
        "",
    )?;
    ensure!(reply.code == 0, "the scheduler has failed: {}\n{cib}", reply.errors);
    let (text, number) = (world.machines[dc].read(GRAPH), world.serial());
    let graph = Document::parse(&text)?;
    let graph = graph.root_element();
    let actions = graph.children().filter(Node::is_element).map(|synapse| Action::parse(synapse, number));
    let recheck_by = graph.attribute("recheck-by").and_then(|time| time.parse::<Time>().ok());
    Ok(Transition {
        actions: actions.collect::<Option<_>>().context("the transition graph can't be read")?,
        migration_limit: graph.attribute("migration-limit").and_then(|limit| limit.parse().ok()).unwrap_or(usize::MAX),
        recheck_at: recheck_by
            .map_or(Time::MAX, |time| time * SECOND)
            .clamp(world.now() + SECOND, world.now() + RECHECK),
        plan_at: None,
    })
}

fn begin(world: &mut World, dc: usize, action: &Action) -> Result<()> {
    let Some(node) = action.node else { return Ok(()) };
    match action.operation.as_str() {
        "stonith" => fencer::begin(world, dc, node, action),
        _ if !members(world, dc).contains(&node) => {}
        "do_shutdown" => super::leave(world, node),
        "clear_failcount" => executor::forget_failures(of(world, node).unwrap(), &action.resource["id"]),
        "delete" | "lrm_delete" => executor::forget(of(world, node).unwrap(), &action.resource["id"]),
        "cancel" => executor::cancel_monitor(of(world, node).unwrap(), &action.resource["id"]),
        "start" | "stop" | "monitor" | "migrate_to" | "migrate_from" | "reload-agent" => {
            executor::begin(world, node, action.clone())?;
        }
        other => bail!("the model does not know the scheduler's action {other}"),
    }
    Ok(())
}
