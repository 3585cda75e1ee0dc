//! Queries the nodes: sends the read commands of many actions to each node in one round trip.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::node::{At, Cmd, Output, Pair, TransportError};
use crate::plan::action::{Action, JournalFacts, ProbeOutputs, State};
use crate::plan::{PlannedAction, PlannedStep};
use crate::run::failure::{Failure, unanswered};

/// The outputs of the read commands of a list of actions.
#[derive(Debug, Clone)]
pub struct QueryResults {
    outputs: [Arc<Vec<Output>>; 2],
    /// For each action and node, the indexes into `outputs`.
    places: Vec<[Vec<usize>; 2]>,
}

/// The state of an action on a node that it applies to.
#[derive(Debug)]
pub struct EvaluatedAction<'p> {
    pub step: &'p PlannedStep,
    pub action: &'p PlannedAction,
    pub at: At,
    pub state: State,
}

/// Queries both nodes in parallel, and evaluates all actions of these steps.
///
/// # Errors
/// A [`Failure`] with exit code 5 when a node can't be queried.
pub fn evaluate<'p>(
    pair: &Pair,
    steps: impl IntoIterator<Item = &'p PlannedStep> + Clone,
    memory: &JournalFacts,
) -> Result<Vec<EvaluatedAction<'p>>, Failure> {
    let actions: Vec<&PlannedAction> = steps.clone().into_iter().flat_map(|step| &step.actions).collect();
    Ok(query(pair, &actions).map_err(unanswered(pair))?.evaluated(steps, memory))
}

/// Queries both nodes at once for everything that the actions need to know.
///
/// # Errors
/// The first node that could not be queried.
pub fn query(pair: &Pair, actions: &[&PlannedAction]) -> Result<QueryResults, (At, TransportError)> {
    run_reads(pair, actions, |action, at| action.reads(at))
}

/// Like [`query`], for an action whose write commands have already run.
pub(super) fn watch(pair: &Pair, action: &PlannedAction) -> Result<QueryResults, (At, TransportError)> {
    run_reads(pair, &[action], |action, at| action.watches(at))
}

fn run_reads(
    pair: &Pair,
    actions: &[&PlannedAction],
    of: impl Fn(&Action, At) -> Vec<Cmd>,
) -> Result<QueryResults, (At, TransportError)> {
    let mut reads: [Vec<Cmd>; 2] = [Vec::new(), Vec::new()];
    let mut places = Vec::with_capacity(actions.len());
    for action in actions {
        places.push(At::BOTH.map(|at| {
            let Some(instance) = action.on(at) else { return Vec::new() };
            of(instance, at).into_iter().map(|read| add_read(&mut reads[at], read)).collect()
        }));
    }
    let mut outputs = pair.read_both([&reads[0], &reads[1]])?;
    if outputs.iter().flatten().any(|output| output.code == Output::TIMED_OUT) {
        retry_timed_out(pair, &reads, &mut outputs)?;
    }
    Ok(QueryResults { outputs: outputs.map(Arc::new), places })
}

/// Repeats the reads that timed out, and only those: an install must not fail because a node was busy for a minute, or because one
/// slow read came before all others.
fn retry_timed_out(
    pair: &Pair,
    reads: &[Vec<Cmd>; 2],
    outputs: &mut [Vec<Output>; 2],
) -> Result<(), (At, TransportError)> {
    let late = At::BOTH.map(|at| {
        let codes = outputs[at].iter().enumerate();
        codes.filter(|(_, output)| output.code == Output::TIMED_OUT).map(|(index, _)| index).collect::<Vec<usize>>()
    });
    let asked = At::BOTH.map(|at| late[at].iter().map(|index| reads[at][*index].clone()).collect());
    let [first, second]: [Vec<Cmd>; 2] = asked;
    for (at, answers) in At::BOTH.into_iter().zip(pair.read_both([&first, &second])?) {
        for (index, answer) in late[at].iter().zip(answers) {
            outputs[at][*index] = answer;
        }
    }
    Ok(())
}

/// Adds a read command and returns its index. A command that several actions need (/proc/drbd) runs only once.
fn add_read(reads: &mut Vec<Cmd>, read: Cmd) -> usize {
    match reads.iter().position(|known| *known == read) {
        Some(index) => index,
        None => {
            reads.push(read);
            reads.len() - 1
        }
    }
}

impl QueryResults {
    /// The results for `count` actions, starting with number `first`.
    #[must_use]
    pub fn slice(&self, first: usize, count: usize) -> QueryResults {
        QueryResults { outputs: self.outputs.clone(), places: self.places[first..first + count].to_vec() }
    }

    /// Splits the results by step. `steps` must be the steps that were queried.
    pub(super) fn by_step(&self, steps: &[&PlannedStep]) -> VecDeque<QueryResults> {
        self.split(steps.iter().map(|step| step.actions.len()))
    }

    /// Splits the results into consecutive groups. `counts` gives the number of actions in each group.
    pub(super) fn split(&self, counts: impl Iterator<Item = usize>) -> VecDeque<QueryResults> {
        let mut first = 0;
        let own = |count: usize| {
            let seen = self.slice(first, count);
            first += count;
            seen
        };
        counts.map(own).collect()
    }

    /// The states of all actions of `steps`, which must be the steps that were queried.
    pub fn evaluated<'p>(
        &self,
        steps: impl IntoIterator<Item = &'p PlannedStep>,
        memory: &JournalFacts,
    ) -> Vec<EvaluatedAction<'p>> {
        let actions = steps.into_iter().flat_map(|step| step.actions.iter().map(move |action| (step, action)));
        let states = actions.enumerate().flat_map(|(index, (step, action))| {
            let states = self.states(index, action, memory).into_iter();
            states.map(move |(at, state)| EvaluatedAction { step, action, at, state })
        });
        // Whether fencing needs a new proof is known only after the attempt to carry over the old proof.
        let (mut may_keep_proofs, mut has_new_devices) = (false, false);
        let in_order = states.map(|judged| match (judged.action.any(), &judged.state) {
            (Some(Action::FencingIdentity(_)), State::Drift(_)) => {
                may_keep_proofs = true;
                judged
            }
            (Some(Action::FencingShot(_) | Action::FencingCut(_)), State::Drift(_) | State::Refused(_))
                if may_keep_proofs =>
            {
                EvaluatedAction {
                    state: State::Unknown("its proof has not been carried over yet".to_owned()),
                    ..judged
                }
            }
            (Some(Action::Cib(_)), State::Drift(_)) if judged.step.step.id == "stonith" => {
                has_new_devices = true;
                judged
            }
            // A wrong configuration must not block its own correction.
            (Some(Action::FencingShot(_) | Action::FencingCut(_)), State::Refused(_)) if has_new_devices => {
                EvaluatedAction {
                    state: State::Unknown("the cluster still has other fencing devices".to_owned()),
                    ..judged
                }
            }
            _ => judged,
        });
        in_order.collect()
    }

    /// The state of an action on each node that it applies to.
    pub fn states(&self, index: usize, action: &PlannedAction, memory: &JournalFacts) -> Vec<(At, State)> {
        action.each().map(|(at, _)| (at, self.state(index, action, at, memory))).collect()
    }

    /// The state of an action on a node. After a timeout the state is unknown for every kind of action: a missing
    /// response never counts as a missing resource.
    pub fn state(&self, index: usize, action: &PlannedAction, at: At, memory: &JournalFacts) -> State {
        let Some(instance) = action.on(at) else { return State::Satisfied };
        match self.timed_out_read(index, action) {
            Some(late) => State::Unknown(format!("`{late}` timed out")),
            None => self.with(index, memory, |seen| instance.evaluate(at, seen)),
        }
    }

    /// The first of an action's reads that timed out, on either node.
    fn timed_out_read(&self, index: usize, action: &PlannedAction) -> Option<String> {
        At::BOTH.into_iter().find_map(|at| {
            let instance = action.on(at).filter(|instance| !instance.evaluates_timeouts())?;
            let place = |read: &usize| self.outputs[at][*read].code == Output::TIMED_OUT;
            let late = self.places[index][at].iter().position(place)?;
            instance.reads(at).get(late).map(Cmd::shown)
        })
    }

    /// Passes the outputs of one action to `evaluate`.
    pub fn with<T>(&self, index: usize, memory: &JournalFacts, evaluate: impl FnOnce(&ProbeOutputs<'_>) -> T) -> T {
        let own = At::BOTH.map(|at| {
            self.places[index][at].iter().map(|place| self.outputs[at][*place].clone()).collect::<Vec<Output>>()
        });
        evaluate(&ProbeOutputs { outputs: [&own[0], &own[1]], memory })
    }
}
