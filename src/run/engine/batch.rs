//! Actions whose checks share a round trip: the same action for several VMs, and consecutive files. The check after
//! their write commands also serves as the check before the next action.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Instant;

use super::{Engine, QueryResults, Stop, checked_together, wherever_it_runs};
use crate::exit;
use crate::node::At;
use crate::plan::action::{Action, State};
use crate::plan::{PlannedAction, PlannedStep};

/// The index of an action whose write commands have run, and the time at which its intent was recorded.
type StartedAction = (usize, Instant);

/// Splits actions into series. A series consists of consecutive actions of one kind that have distinct titles and,
/// except for files, belong to distinct VMs. Any other action forms a series of its own.
fn series(actions: &[PlannedAction]) -> Vec<Vec<&PlannedAction>> {
    let is_file = |action: &PlannedAction| matches!(action.any(), Some(Action::File(_)));
    let kind = |action: &PlannedAction| {
        let instance = action.any().filter(|_| action.vm.is_some() || is_file(action))?;
        Some((instance.kind(), action.is_pair(), instance.can_be_batched()))
    };
    let mut all: Vec<Vec<&PlannedAction>> = Vec::new();
    let (mut vms, mut titles) = (BTreeSet::new(), BTreeSet::new());
    for action in actions {
        let title = action.any().map(|instance| instance.title());
        let is_another = (is_file(action) || !vms.contains(&action.vm)) && !titles.contains(&title);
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
    /// Applies a step on both nodes in parallel, and returns how many actions changed something. `seen` is the result
    /// of the step's check.
    pub(super) fn in_series(&self, step: &PlannedStep, seen: &QueryResults) -> Result<usize, Stop> {
        let all = series(&step.actions);
        let mut ahead = seen.split(all.iter().map(Vec::len));
        let was_done: Vec<bool> =
            all.iter().zip(&ahead).map(|(it, seen)| self.unsatisfied(it, seen).is_empty()).collect();
        let mut changed = 0;
        for (index, series) in all.iter().enumerate() {
            let seen = match ahead.pop_front() {
                Some(seen) => seen,
                None => {
                    let next = checked_together(&all, &was_done, index);
                    let looked = self.query(Some(step), &next.concat())?;
                    ahead = looked.split(next.iter().map(Vec::len)).split_off(1);
                    looked.slice(0, series.len())
                }
            };
            let open = self.unsatisfied(series, &seen);
            if open.is_empty() {
                continue;
            }
            // A check is valid until something is changed.
            ahead.clear();
            if series[0].any().is_some_and(|instance| instance.can_be_batched()) {
                let next = checked_together(&all, &was_done, index + 1);
                let (count, looked) = self.batch(step, &open, &next.concat())?;
                ahead.extend(looked.iter().flat_map(|looked| looked.split(next.iter().map(Vec::len))));
                changed += count;
                continue;
            }
            for (number, (action, seen)) in open.into_iter().enumerate() {
                let seen = if number == 0 { seen } else { self.query(Some(step), &[action])? };
                changed += self.on_both(step, action, &seen)?;
            }
        }
        Ok(changed)
    }

    /// The actions of a series that are not satisfied, each with its part of the check.
    fn unsatisfied<'p>(
        &self,
        series: &[&'p PlannedAction],
        seen: &QueryResults,
    ) -> Vec<(&'p PlannedAction, QueryResults)> {
        let memory = self.memory();
        let is_open = |&index: &usize| {
            seen.states(index, series[index], &memory).iter().any(|(_, state)| *state != State::Satisfied)
        };
        (0..series.len()).filter(is_open).map(|index| (series[index], seen.slice(index, 1))).collect()
    }

    /// Runs the write commands of all `open` actions on both nodes, and then checks those actions together with the
    /// actions in `next`. Returns the number of changes and the check result for `next`. That result is `None` if an
    /// action still had to be waited for after the check.
    fn batch(
        &self,
        step: &PlannedStep,
        open: &[(&PlannedAction, QueryResults)],
        next: &[&PlannedAction],
    ) -> Result<(usize, Option<QueryResults>), Stop> {
        let begun = [OnceLock::new(), OnceLock::new()];
        let given = wherever_it_runs(open[0].0, |at| {
            let mut own = Vec::new();
            let result = self.run_batch_writes(step, open, at, &mut own);
            let count = begun[at].get_or_init(|| own).len();
            result.map(|()| count)
        });
        let begun = begun.map(|own| own.into_inner().unwrap_or_default());
        let actions: Vec<&PlannedAction> = open.iter().map(|(action, _)| *action).collect();
        match given {
            Ok(count) => Ok((count, self.finish(step, &actions, &begun, next)?)),
            Err(Stop::Interrupted) => {
                self.finish(step, &actions, &begun, &[])?;
                self.interrupted(step)
            }
            Err(stop) => {
                // Record the successful actions in the journal, unless the check would only wait for an unreachable
                // node. The first failure is the one to report.
                if !matches!(&stop, Stop::Failed(failure) if failure.exit == exit::UNREACHABLE) {
                    let _ = self.finish(step, &actions, &begun, &[]);
                }
                Err(stop)
            }
        }
    }

    fn run_batch_writes(
        &self,
        step: &PlannedStep,
        open: &[(&PlannedAction, QueryResults)],
        at: At,
        begun: &mut Vec<StartedAction>,
    ) -> Result<(), Stop> {
        for (index, (action, seen)) in open.iter().enumerate() {
            if self.cancel.requested() {
                return Err(Stop::Interrupted);
            }
            let Some(began) = self.record_intent(step, action, at, seen)? else { continue };
            self.run_writes(step, action, &self.pending_writes(step, action, at, seen)?, false)?;
            begun.push((index, began));
        }
        Ok(())
    }

    fn finish(
        &self,
        step: &PlannedStep,
        actions: &[&PlannedAction],
        begun: &[Vec<StartedAction>; 2],
        next: &[&PlannedAction],
    ) -> Result<Option<QueryResults>, Stop> {
        if begun.iter().all(Vec::is_empty) {
            return Ok(None);
        }
        let seen = self.query(Some(step), &[actions, next].concat())?;
        let waits = wherever_it_runs(actions[0], |at| {
            let mut waits = 0;
            for &(index, began) in &begun[at] {
                let action = actions[index];
                if seen.state(index, action, at, &self.memory()) != State::Satisfied {
                    let settle = action.on(at).and_then(|instance| instance.settle());
                    self.until_satisfied(step, action, at, settle.as_ref())?;
                    waits += 1;
                }
                self.record_result(step, action, at, began)?;
            }
            Ok(waits)
        })?;
        Ok((waits == 0).then(|| seen.slice(actions.len(), next.len())))
    }
}
