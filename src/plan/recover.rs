//! The plans of `hapair recover`: repairs that may lose data, so the administrator has to decide on them.

pub mod alone;
pub mod split_brain;

use crate::answers::{Answers, Layout, Start};
use crate::node::At;
use crate::pair::cluster::ClusterView;
use crate::pair::drbd::mirror::Mirror;
use crate::plan::action::Action;
use crate::plan::action::command::{Command, script};
use crate::plan::step::Step;
use crate::plan::{PlannedAction, PlannedStep};

const FUNCTIONS: &str = include_str!("recover/functions.sh");

/// Builds a step whose actions are functions of a shell library. Each action runs on one node.
struct StepBuilder {
    library: &'static str,
    actions: Vec<PlannedAction>,
}

impl StepBuilder {
    fn new(library: &'static str) -> Self {
        Self { library, actions: Vec::new() }
    }

    /// Adds the function `name`, with `name_done` as its check.
    fn add(&mut self, at: At, title: impl Into<String>, name: &str, args: &[impl AsRef<str>]) {
        self.add_with_timeout(900, at, title, name, args);
    }

    /// Like `add`, with a timeout in seconds.
    fn add_with_timeout(
        &mut self,
        timeout: u64,
        at: At,
        title: impl Into<String>,
        name: &str,
        args: &[impl AsRef<str>],
    ) {
        let (run, check) = (call(self.library, name), call(self.library, &format!("{name}_done")));
        let command = Command { timeout, ..script(title, &run, &check, args.iter().map(AsRef::as_ref)) };
        let instances = At::BOTH.map(|node| (node == at).then(|| Action::Command(command.clone())));
        self.actions.push(PlannedAction { id: format!("{}-{name}", self.actions.len() + 1), vm: None, instances });
    }

    /// Adds an action that waits for the cluster to start the resources `ids`, unless `ids` is empty.
    fn start(&mut self, at: At, ids: &[String]) {
        if !ids.is_empty() {
            self.add(at, format!("let the cluster start {}", ids.join(", ")), "start_resources", ids);
        }
    }

    fn finish(self, id: String, title: String) -> PlannedStep {
        PlannedStep { step: Step { id, title, ..Step::default() }, skipped: None, actions: self.actions }
    }
}

/// The script that calls one function of a library.
fn call(library: &str, function: &str) -> String {
    format!("{FUNCTIONS}{library}{function} \"$@\"")
}

/// Whether a boot script promotes DRBD and mounts the file system, without the cluster.
fn is_started_by_script(answers: &Answers) -> bool {
    answers.storage.layout == Layout::Ocfs2 && answers.storage.start == Start::Script
}

/// The cluster resources that depend on a mirror.
fn dependent_resources(answers: &Answers, mirror: &Mirror) -> Vec<String> {
    let storage = ["drbd", "fs"].map(|kind| format!("{kind}-{}", mirror.resource));
    storage
        .into_iter()
        .filter(|_| mirror.shared && !is_started_by_script(answers))
        .chain(mirror.vms.iter().cloned())
        .collect()
}

/// Whether the node `name` is in standby, so that it runs no resources.
fn in_standby(view: Option<&ClusterView>, name: &str) -> bool {
    view.and_then(|view| view.node(name)).is_some_and(|node| node.standby)
}
