//! Live-migrates VMs, and determines from the cluster's history how they got from one node to the other.

use super::super::migration::Migration;
use super::super::watch::PairSnapshot;
use super::{Drill, Stop};
use crate::answers::Answers;
use crate::node::At;
use crate::run::engine::Ended;
use crate::run::event::Event;
use crate::run::outcome::ExecutedCommand;

impl Drill<'_> {
    /// Runs a live migration and adds it to `commands`. Returns the reason if the migration failed.
    pub(super) fn migrate(
        &self,
        migration: &Migration,
        commands: &mut Vec<ExecutedCommand>,
    ) -> Result<Option<String>, Stop> {
        let (node, command) = (self.name(migration.to.peer()), migration.command_line(&self.setup.answers));
        commands.push(ExecutedCommand { node: node.clone(), command: command.clone() });
        (self.emit)(&Event::Command { node, command: command.clone() })?;
        match migration.run(self.setup, self.pair, self.cancel)? {
            Ok(Ended::Done { .. }) => Ok(None),
            Ok(Ended::Interrupted | Ended::Rebooting) => Err(Stop::Interrupted),
            Err(failure) => {
                Ok(Some(format!("this command failed: {command}: {} {}", failure.what, failure.stderr.join(" "))))
            }
        }
    }
}

/// A VM that has changed nodes.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Move {
    vm: String,
    nodes: [String; 2],
    /// The operation that brought the VM up on the new node: `migrate_from` or `start`; `None` if the cluster has no
    /// record of it.
    task: Option<String>,
}

/// Determines how each VM in `vms` got to the node that is paired with it.
pub(super) fn find(answers: &Answers, now: &PairSnapshot, vms: &[(&str, At)]) -> Vec<Move> {
    let name = |at: At| answers.nodes[at].name.clone();
    let moved = |(vm, to): &(&str, At)| {
        let nodes = [name(to.peer()), name(*to)];
        // A live migration records no `start` on its target. If the migration failed and the VM was started instead,
        // the `start` is the later operation.
        let task = now.view().and_then(|view| view.operation(vm, Some(&nodes[1]), &["start", "migrate_from"]));
        Move { vm: (*vm).to_owned(), nodes, task: task.map(|operation| operation.task.clone()) }
    };
    vms.iter().map(moved).collect()
}

impl Move {
    fn live(&self) -> bool {
        self.task.as_deref() == Some("migrate_from")
    }

    /// The move as text for the user.
    pub(super) fn describe(&self) -> String {
        let how = match &self.task {
            Some(_) if self.live() => "live",
            Some(_) => "stopped and started again",
            None => "not known how",
        };
        let [from, to] = &self.nodes;
        format!("{} from {from} to {to}: {how}", self.vm)
    }

    /// What is wrong with the move, on a pair whose hypervisor supports live migration.
    pub(super) fn problem(&self) -> Option<String> {
        if self.live() {
            return None;
        }
        let how = match &self.task {
            Some(_) => "was stopped and started again",
            None => "got there in a way of which the cluster has no record",
        };
        let [from, to] = &self.nodes;
        Some(format!("{} did not move live from {from} to {to}: it {how}", self.vm))
    }
}
