//! Tracks the places where a fault can be injected and the places that have been hit, and prints the table.

use std::collections::BTreeSet;

use anyhow::{Result, bail};

use super::watch::Announced;
use crate::faults::Fault;
use hapair::command::{print, print_message};
use hapair::lab::machines::Machine;

/// Where a fault is injected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Target {
    pub(super) key: String,
    /// The machine to hit; `None` hits the installer itself.
    pub(super) machine: Option<Machine>,
}

/// The places where a fault can be injected, and the places that have been hit.
pub(super) struct Tally<'a> {
    fault: Fault,
    /// Restricts the faults to these steps. Empty means all steps.
    steps: &'a [String],
    names: [&'a str; 2],
    places: BTreeSet<String>,
    hit: BTreeSet<String>,
    /// How many faults were injected.
    count: usize,
    table: String,
}

impl<'a> Tally<'a> {
    pub(super) fn new(fault: Fault, steps: &'a [String], names: [&'a str; 2]) -> Self {
        let (places, hit) = (BTreeSet::new(), BTreeSet::new());
        Self { fault, steps, names, places, hit, count: 0, table: String::new() }
    }

    /// Prints the result of one fault, and adds it to the table.
    pub(super) fn record(&mut self, line: &str) {
        print_message(line);
        self.table.push_str(&format!("  {line}\n"));
    }

    /// The targets that an announced action offers: none in a step that wasn't asked for.
    fn targets(&self, announced: &Announced) -> Vec<Target> {
        if !self.steps.is_empty() && !self.steps.contains(&announced.step) {
            return Vec::new();
        }
        let place = announced.place();
        match self.fault {
            Fault::KillSteps => vec![Target { key: place, machine: None }],
            Fault::KillActions => {
                let on = announced.node.as_deref().unwrap_or("both");
                vec![Target { key: format!("{} {} {on}", announced.step, announced.action), machine: None }]
            }
            Fault::Power => {
                let target = |machine: Machine| {
                    let name = self.names[machine.index()];
                    Target { key: format!("{place} {name}"), machine: Some(machine) }
                };
                let mut machines = Machine::BOTH;
                // The machine that runs the action comes first, so that its work is lost and has to be repeated.
                if announced.executing_machine(self.names[1]) == Machine::Second {
                    machines.reverse();
                }
                machines.map(target).to_vec()
            }
            Fault::Silence | Fault::LongSilence => {
                vec![Target { key: place, machine: Some(announced.executing_machine(self.names[1])) }]
            }
        }
    }

    /// Adds the places of these actions.
    pub(super) fn learn(&mut self, announced: &[Announced]) {
        for announced in announced {
            let keys: Vec<String> = self.targets(announced).into_iter().map(|target| target.key).collect();
            self.places.extend(keys);
        }
    }

    /// The next fault to inject, given the open actions; and whether it is the first one in its place.
    pub(super) fn next(&self, open: &[Announced]) -> Option<(Announced, Target, bool)> {
        open.iter().find_map(|announced| {
            let targets = self.targets(announced);
            let fresh = targets.iter().all(|target| !self.hit.contains(&target.key));
            let target = targets.into_iter().find(|target| !self.hit.contains(&target.key))?;
            Some((announced.clone(), target, fresh))
        })
    }

    /// Records that a fault was injected: it hit every action that was open then. Returns whether there was any.
    pub(super) fn done(&mut self, open: &[Announced], machine: Option<Machine>) -> bool {
        let keys: Vec<String> = open
            .iter()
            .flat_map(|announced| self.targets(announced))
            .filter(|target| target.machine == machine)
            .map(|target| target.key)
            .collect();
        let any = !keys.is_empty();
        self.hit.extend(keys);
        self.count += 1;
        any
    }

    /// Prints the table, and checks that no place was left out.
    ///
    /// # Errors
    /// When there was no place for a fault, or a place was never hit.
    pub(super) fn finish(&self, command: &str) -> Result<()> {
        let what = match (command, self.fault) {
            ("undo", _) => "undo killed in each step, between intent and result",
            (_, Fault::KillSteps) => "the installer killed in each step, between intent and result",
            (_, Fault::KillActions) => "the installer killed in each action, between intent and result",
            (_, Fault::Power) => "each machine's power cut in each step",
            (_, Fault::Silence) => "a machine unreachable for five seconds in each step",
            (_, Fault::LongSilence) => "a machine unreachable for five minutes in each step",
        };
        let missed: Vec<&str> = self.places.difference(&self.hit).map(String::as_str).collect();
        let of = self.places.len();
        if of == 0 {
            bail!("{what}: 0 of 0 places; nothing was changed in the steps asked for: {}", self.steps.join(", "));
        }
        if !missed.is_empty() {
            bail!("{what}: {} of {of} places; never hit: {}\n{}", of - missed.len(), missed.join(", "), self.table);
        }
        let only =
            if self.steps.is_empty() { String::new() } else { format!(" (asked for: {})", self.steps.join(", ")) };
        // A run waits out a short silence and doesn't end (matrix/silence.rs checks that).
        let then = if self.fault == Fault::Silence { "each run went on" } else { "each resumed by the same command" };
        print(&format!(
            "proof: {what}: {} times, {then} to the same end\n{}  {of} of {of} places{only}\n",
            self.count, self.table
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn announced(step: &str, action: &str, node: Option<&str>) -> Announced {
        Announced { step: step.to_owned(), action: action.to_owned(), node: node.map(str::to_owned) }
    }

    fn tally(fault: Fault, steps: &[String]) -> Tally<'_> {
        Tally::new(fault, steps, ["node1", "node2"])
    }

    #[test]
    fn each_machine_is_cut_whoever_is_at_work() {
        let mut tally = tally(Fault::Power, &[]);
        let open = [announced("mount", "1-mount", Some("node2"))];
        tally.learn(&open);
        assert_eq!(tally.places.len(), 2);
        let (_, target, first) = tally.next(&open).unwrap();
        assert_eq!((target.machine, first), (Some(Machine::Second), true));
        assert!(tally.done(&open, target.machine));
        let (_, target, first) = tally.next(&open).unwrap();
        assert_eq!((target.key.as_str(), first), ("mount node1", false));
        // An action that already had its result when the power was cut was not interrupted: its place stays open.
        assert!(!tally.done(&[], target.machine));
        assert!(tally.next(&open).is_some());
        tally.done(&open, target.machine);
        assert_eq!(tally.next(&open), None);
    }

    #[test]
    fn the_fencing_shot_is_a_place_of_its_own_and_other_steps_are_left_alone() {
        let steps = ["boot".to_owned()];
        let mut tally = tally(Fault::KillSteps, &steps);
        let open = [announced("vms", "1-cib", None), announced("boot", "14-fencing-shot", None)];
        tally.learn(&open);
        tally.learn(&[announced("boot", "5-file", Some("node1"))]);
        assert_eq!(tally.places.iter().collect::<Vec<_>>(), ["boot", "boot (fencing shot)"]);
        assert!(tally.done(&open, None));
        assert!(tally.finish("install").unwrap_err().to_string().contains("1 of 2 places; never hit: boot"));
    }

    /// The install continues after the fenced node loses power, so cutting that node first would leave no chance to cut
    /// its peer.
    #[test]
    fn in_a_fencing_proof_the_node_that_fences_is_cut_first() {
        let first = |action| tally(Fault::Power, &[]).next(&[announced("boot", action, None)]).unwrap().1.key;
        assert_eq!(first("21-fencing-shot"), "boot (fencing shot) node2");
        assert_eq!(first("24-fencing-cut"), "boot (fencing cut) node1");
        assert_eq!(first("22-fencing-proof"), "boot node1");
    }

    #[test]
    fn two_actions_at_once_are_both_hit_by_one_kill() {
        let mut tally = tally(Fault::KillActions, &[]);
        let open = ["node1", "node2"].map(|node| announced("hosts", "1-host-names", Some(node)));
        tally.learn(&open);
        tally.done(&open, None);
        assert_eq!(tally.next(&open), None);
        assert_eq!(tally.hit.len(), 2);
    }
}
