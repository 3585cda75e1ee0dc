//! Undoes an install with a separate plan, derived from the install plan in reverse order.
//!
//! The undo plan consists of `command` actions. Each checks whether there is something to undo, undoes it, and checks
//! again. The same engine and journal therefore serve both plans, and a killed `undo` resumes like a killed install.

use crate::node::At;
use crate::plan::action::command::{Command, no_op, script};
use crate::plan::action::undoing::{StartedAction, UndoContext, UndoFacts};
use crate::plan::action::{Action, Scope};
use crate::plan::step::{Step, Target};
use crate::plan::{Plan, PlannedAction, PlannedStep, lowercase_first, unique};

/// The state of a pair after the whole plan has run. Used to explain how a step is undone without querying a node.
pub fn as_installed(plan: &Plan, names: &[String; 2]) -> UndoFacts {
    let begun = plan.steps.iter().flat_map(|step| {
        step.actions.iter().flat_map(move |action| {
            action.each().map(move |(at, instance)| StartedAction {
                step: step.step.id.clone(),
                title: instance.title(),
                node: (!action.is_pair()).then(|| names[at].clone()),
            })
        })
    });
    // The explanation does not depend on the actual keys.
    UndoFacts {
        public_keys: At::BOTH.map(|_| Some("the key".to_owned())),
        begun: begun.collect(),
        ..UndoFacts::default()
    }
}

/// The plan of an `undo`, and what it leaves behind.
#[derive(Debug, Clone)]
pub struct Undo {
    /// The undo steps, in order of execution.
    pub plan: Plan,
    /// What is left behind, one sentence each.
    pub left: Vec<String>,
}

/// Plans to undo the steps from the last one back to `until`, inclusive. Without `until`, all steps are undone.
pub fn plan(plan: &Plan, until: Option<&str>, names: &[String; 2], known: &UndoFacts) -> Undo {
    let first = until.and_then(|id| plan.steps.iter().position(|step| step.step.id == id)).unwrap_or(0);
    let forms_cluster =
        |step: &PlannedStep| step.actions.iter().any(|action| matches!(action.any(), Some(Action::Ring(_))));
    let cluster_stays = !plan.steps[first..].iter().any(forms_cluster);
    let planned = |number: usize, commands: [Option<Command>; 2]| PlannedAction {
        id: format!("{number}-undo"),
        vm: None,
        instances: commands.map(|command| command.map(Action::Command)),
    };
    let mut steps = Vec::new();
    let all = plan.steps[first..].iter().flat_map(|step| &step.actions);
    let left = unique(all.filter_map(|action| action.any()?.left_after_undo()));
    // If several steps ensure the same state (a connected DRBD, for example), that state is undone with the earliest of
    // those steps.
    let mut seen: Vec<[Option<Command>; 2]> = Vec::new();
    for step in &plan.steps[first..] {
        let mut back: Vec<(bool, Vec<[Option<Command>; 2]>)> = Vec::new();
        for action in &step.actions {
            let mut own = Vec::new();
            for commands in commands(step, action, names, known, cluster_stays) {
                if !seen.contains(&commands) {
                    seen.push(commands.clone());
                    own.push(commands);
                }
            }
            back.push((action.any().is_some_and(|action| action.undo_last()), own));
        }
        back.reverse();
        // A stable sort: it only moves the actions that are undone last to the end of their step.
        back.sort_by_key(|(last, _)| *last);
        let actions: Vec<PlannedAction> = back
            .into_iter()
            .flat_map(|(_, commands)| commands)
            .enumerate()
            .map(|(index, commands)| planned(index + 1, commands))
            .collect();
        if !actions.is_empty() {
            steps.push(PlannedStep { step: undo_step(&step.step), skipped: None, actions });
        }
    }
    steps.reverse();
    // Release the nodes last: until then they belong to this pair and can't be used for another.
    if let (None, Some(last)) = (until, steps.last_mut()) {
        last.actions.push(planned(last.actions.len() + 1, At::BOTH.map(|_| Some(leave()))));
    }
    Undo { plan: Plan { steps, hash: plan.hash.clone() }, left }
}

/// The step as part of an `undo`, with the same id.
fn undo_step(step: &Step) -> Step {
    Step {
        title: format!("Undo: {}", lowercase_first(&step.title)),
        warnings: Vec::new(),
        needs: Vec::new(),
        on: Target::Both,
        takes: None,
        actions: Vec::new(),
        ..step.clone()
    }
}

/// The commands that undo an action, each with its instance on each node. A command for the whole pair has one instance only,
/// on the node where the cluster runs.
fn commands(
    step: &PlannedStep,
    action: &PlannedAction,
    names: &[String; 2],
    known: &UndoFacts,
    cluster_stays: bool,
) -> Vec<[Option<Command>; 2]> {
    let [first, second] = At::BOTH.map(|at| {
        let Some(instance) = action.on(at) else { return Vec::new() };
        let node = (!action.is_pair()).then(|| names[at].clone());
        let begun = known.begun.contains(&StartedAction { step: step.step.id.clone(), title: instance.title(), node });
        instance.undo(at, &UndoContext { begun, cluster_stays, known })
    });
    if action.on(At::Second).is_none() {
        return first.into_iter().map(|command| [Some(command), None]).collect();
    }
    first
        .into_iter()
        .zip(second)
        .map(|(first, second)| match first.scope {
            Scope::Node => [Some(first), Some(second)],
            Scope::Pair if known.cluster_on_second => {
                let second = Command { scope: Scope::Node, ..second };
                [Some(no_op(second.title.clone())), Some(second)]
            }
            Scope::Pair => [Some(first), None],
        })
        .collect()
}

/// Releases a node from its pair. DRBD's metadata and the file system remain, and so do the node's records about them.
fn leave() -> Command {
    const LEAVE: &str = "rm -rf /etc/hapair/config /var/lib/hapair/missed /var/lib/hapair/unfinished-* && \
        rm -f /var/lib/hapair/record /var/lib/hapair/turn-* && sync /var/lib/hapair";
    script("release the node from its pair", LEAVE, "[ ! -e /var/lib/hapair/record ]", [""; 0])
}
