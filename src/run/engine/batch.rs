//! The same action for several VMs. Their checks share most of their reads, so one round trip serves all of them.

use std::collections::BTreeSet;
use std::time::Instant;

use super::{Engine, Looked, Stop, wherever_it_runs};
use crate::node::At;
use crate::plan::action::State;
use crate::plan::{PlannedAction, PlannedStep};

/// Splits actions into series: those of one kind, each for another VM and with another title. Any other action is a series of its own.
pub(super) fn series(actions: &[PlannedAction]) -> Vec<Vec<&PlannedAction>> {
    let kind = |action: &PlannedAction| {
        let instance = action.vm.as_ref().and(action.any())?;
        Some((instance.kind(), action.is_pair(), instance.can_be_batched()))
    };
    let mut all: Vec<Vec<&PlannedAction>> = Vec::new();
    let (mut vms, mut titles) = (BTreeSet::new(), BTreeSet::new());
    for action in actions {
        let title = action.any().map(|instance| instance.title());
        let is_another = !vms.contains(&action.vm) && !titles.contains(&title);
        match all.last_mut() {
            Some(last) if is_another && kind(action).is_some() && kind(action) == kind(last[0]) => last.push(action),
            _ => {
                all.push(vec![action]);
                vms.clear();
                titles.clear();
            }
        }
        vms.insert(&action.vm);
        titles.insert(title);
    }
    all
}

impl Engine<'_> {
    /// Carries out a series, and returns how many of its actions changed something.
    pub(super) fn series(&self, step: &PlannedStep, series: &[&PlannedAction], seen: &Looked) -> Result<usize, Stop> {
        let memory = self.memory();
        let is_open = |&index: &usize| {
            seen.states(index, series[index], &memory).iter().any(|(_, state)| *state != State::Satisfied)
        };
        let open: Vec<_> =
            (0..series.len()).filter(is_open).map(|index| (series[index], seen.slice(index, 1))).collect();
        if open.len() > 1 && series[0].any().is_some_and(|instance| instance.can_be_batched()) {
            return wherever_it_runs(series[0], |at| self.batch(step, &open, at));
        }
        let mut changed = 0;
        for (action, seen) in open {
            let seen = if changed == 0 { seen } else { self.look(Some(step), &[action])? };
            changed += self.on_both(step, action, &seen)?;
        }
        Ok(changed)
    }

    /// Gives the orders of all, and then checks them.
    fn batch(&self, step: &PlannedStep, open: &[(&PlannedAction, Looked)], at: At) -> Result<usize, Stop> {
        let mut begun: Vec<(&PlannedAction, Instant)> = Vec::new();
        for (action, seen) in open {
            // What was begun is finished first.
            if self.cancel.requested() {
                self.finish(step, &begun, at)?;
                return self.interrupted(step);
            }
            let Some(began) = self.announce(step, action, at, seen)? else { continue };
            for order in self.orders(step, action, at, seen)? {
                self.order(step, action, &order, false)?;
            }
            begun.push((action, began));
        }
        self.finish(step, &begun, at)?;
        Ok(begun.len())
    }

    fn finish(&self, step: &PlannedStep, begun: &[(&PlannedAction, Instant)], at: At) -> Result<(), Stop> {
        let actions: Vec<&PlannedAction> = begun.iter().map(|(action, _)| *action).collect();
        let seen = self.look(Some(step), &actions)?;
        for (index, &(action, began)) in begun.iter().enumerate() {
            if seen.state(index, action, at, &self.memory()) != State::Satisfied {
                let settle = action.on(at).and_then(|instance| instance.settle());
                self.until_satisfied(step, action, at, settle.as_ref())?;
            }
            self.confirm(step, action, at, began)?;
        }
        Ok(())
    }
}
