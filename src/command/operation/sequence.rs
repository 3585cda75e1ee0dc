//! Commands that consist of several runs under one lock, and rolling work on one node after the other.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;

use super::hand_over::{self, HandOverNeeded};
use super::{Operation, Options, Runner};
use crate::diagnosis::status::ClusterStatus;
use crate::exit;
use crate::node::At;
use crate::plan::PlannedAction;
use crate::plan::action::Action;
use crate::plan::action::command::{Command, script};
use crate::run::failure::{Failure, refused};
use crate::run::lock::Lock;
use crate::run::record::{Claim, RENEWED_EVERY};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;
use crate::run::{state, ticker};

/// How long the pair gets to become healthy after the first node's turn.
const SETTLE: Duration = Duration::from_secs(180);

/// Holds the nodes' locks from the first change of a command to its end.
#[derive(Default)]
pub struct Sequence(Mutex<Option<Arc<Claim>>>);

impl Sequence {
    /// Runs `stages` with options that make all runs share one lock. If the stages reach the turn of the node that
    /// hapair runs on, the peer continues by running hapair with the arguments `again`.
    pub(crate) fn run(
        setup: &Setup,
        command: &str,
        again: &[&str],
        options: &Options<'_>,
        stages: impl FnOnce(&Options<'_>) -> Result<u8>,
    ) -> Result<u8> {
        if options.dry_run || options.sequence.is_some() {
            return stages(options);
        }
        state::make(&setup.state)?;
        let (lock, sequence) = (Lock::take(&setup.state, command)?, Self::default());
        let renew = |_| sequence.held().iter().for_each(|claim| claim.renew(options.cancel));
        let result =
            ticker::during(RENEWED_EVERY, renew, || stages(&Options { sequence: Some(&sequence), ..options.clone() }));
        sequence.held().iter().for_each(|claim| claim.release());
        drop(lock);
        match result {
            Err(error) if error.is::<HandOverNeeded>() => hand_over::run(setup, again, options),
            result => result,
        }
    }

    /// Takes over the locks of a run that has ended.
    pub(crate) fn keep(&self, claim: Claim) {
        if claim.is_taken() {
            *self.slot() = Some(Arc::new(claim));
        }
    }

    fn held(&self) -> Option<Arc<Claim>> {
        self.slot().clone()
    }

    fn slot(&self) -> MutexGuard<'_, Option<Arc<Claim>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Rolling work in which each node is drained, restarted and resumed. During a node's turn, both nodes store a mark
/// that names the node. The mark tells a repeated command, run from any machine, where to continue, and that the node's
/// standby belongs to this work.
pub(crate) struct Turns<'a> {
    setup: &'a Setup,
    /// The suffix of the mark's name.
    work: &'static str,
    /// The nodes to work on, in order.
    pub(crate) nodes: Vec<At>,
    interrupted: [bool; 2],
}

/// One node's turn, about to start.
#[derive(Clone, Copy)]
pub(crate) struct Turn<'a> {
    pub(crate) at: At,
    pub(crate) status: &'a ClusterStatus,
    /// Whether the turn was interrupted earlier, and so may have left problems behind.
    pub(crate) is_resumed: bool,
    pub(crate) is_last: bool,
}

/// Checks the preconditions of a turn, and returns the turn's operation.
type Prepare<'p, 'a> = &'p dyn Fn(&Turn<'_>) -> Result<Operation<'a>>;

/// Returns the node whose turn in `work` was interrupted.
pub(crate) fn marked(setup: &Setup, status: &ClusterStatus, work: &str) -> Option<At> {
    let marks = || status.nodes.iter().flatten().filter_map(|node| node.notes.get(&format!("turn-{work}")));
    At::BOTH.into_iter().find(|at| marks().any(|name| name == setup.answers.names()[*at]))
}

impl<'a> Turns<'a> {
    /// Schedules turns for the nodes that are `open`. `begun` flags the open nodes that show signs of an interrupted
    /// turn other than the mark.
    pub(crate) fn new(
        setup: &'a Setup,
        status: &ClusterStatus,
        work: &'static str,
        open: [bool; 2],
        begun: [bool; 2],
    ) -> Self {
        let marked = marked(setup, status, work);
        let interrupted = At::BOTH.map(|at| marked == Some(at) || (open[at] && begun[at]));
        let mut nodes: Vec<At> = At::BOTH.into_iter().filter(|at| open[*at] || interrupted[*at]).collect();
        // The node that hapair runs on goes last, so that one hand-over suffices. Otherwise the node with fewer VMs
        // goes first, which needs the fewest migrations.
        nodes.sort_by_key(|at| (!interrupted[*at], setup.local() == Some(*at), status.losses[*at].taken_over.len()));
        Self { setup, work, nodes, interrupted }
    }

    /// Returns the operation for a node's turn, given the pair's status.
    pub(crate) fn plan<'o>(&self, at: At, status: &ClusterStatus, prepare: Prepare<'_, 'o>) -> Result<Operation<'o>> {
        let (name, is_resumed) = (self.setup.answers.names()[at], self.interrupted[at]);
        // Refuse, because the turn would end a standby that somebody has set deliberately.
        if !is_resumed && status.view.as_ref().and_then(|view| view.node(name)).is_some_and(|node| node.standby) {
            return Err(refused(None, format!("{name} is in standby"), &format!("hapair node resume {name}")).into());
        }
        let mut operation = prepare(&Turn { at, status, is_resumed, is_last: self.nodes.last() == Some(&at) })?;
        let mark = format!("turn-{}", self.work);
        if let Some(first) = operation.plan.steps.first_mut() {
            first
                .actions
                .insert(0, on_both("begin-turn", set_mark(format!("note that it is the turn of {name}"), &mark, name)));
        }
        if let Some(last) = operation.plan.steps.last_mut() {
            last.actions.push(on_both("end-turn", remove_mark(format!("note that {name} has had its turn"), &mark)));
        }
        Ok(operation)
    }

    /// Refuses up front if the work would need a hand-over halfway and the peer can't continue the command.
    pub(crate) fn require_hand_over(&self) -> Result<(), Failure> {
        self.setup.local().filter(|at| self.nodes.contains(at)).map_or(Ok(()), |at| hand_over::check(self.setup, at))
    }

    /// Runs each node's turn as a separate run that starts with a status query. Returns the exit code.
    pub(crate) fn run(&self, options: &Options<'_>, prepare: Prepare<'_, '_>) -> Result<u8> {
        let setup = self.setup;
        self.require_hand_over()?;
        for (number, at) in self.nodes.iter().copied().enumerate() {
            let name = setup.answers.names()[at];
            let runner = Runner::begin(setup, &format!("{} {name}", self.work), options)?;
            let session = runner
                .live(&Setup::connect_available, RequiredNodes::Both("a node has its turn only while both are up"))?;
            let began = Instant::now();
            let operation = loop {
                match self.plan(at, &ClusterStatus::query(&setup.answers, &session.pair), prepare) {
                    Err(_) if options.cancel.requested() => return Ok(exit::INTERRUPTED),
                    Err(_) if number > 0 && began.elapsed() < SETTLE => std::thread::sleep(Duration::from_secs(10)),
                    Err(error) => return Err(error.context(format!("{name} was left alone"))),
                    Ok(operation) => break operation,
                }
            };
            if setup.local() == Some(at) && !options.dry_run {
                return Err(HandOverNeeded.into());
            }
            match runner.execute(&session, operation)? {
                exit::DONE => {}
                code => return Ok(code),
            }
        }
        Ok(exit::DONE)
    }
}

/// The action that runs a command on both nodes.
pub(crate) fn on_both(id: &str, command: Command) -> PlannedAction {
    let instances = [Some(Action::Command(command.clone())), Some(Action::Command(command))];
    PlannedAction { id: id.to_owned(), vm: None, instances }
}

/// Writes a mark of unfinished work into a node's record.
pub(crate) fn set_mark(title: String, name: &str, text: &str) -> Command {
    const SET: &str = r#"cd /var/lib/hapair && echo "$2" >.mark && sync .mark && mv -f .mark "$1" && sync ."#;
    script(title, SET, r#"grep -qsxF "$2" "/var/lib/hapair/$1""#, [name, text])
}

/// Removes a mark that [`set_mark`] has written.
pub(crate) fn remove_mark(title: String, name: &str) -> Command {
    script(title, r#"rm -f "/var/lib/hapair/$1" && sync /var/lib/hapair"#, r#"[ ! -e "/var/lib/hapair/$1" ]"#, [name])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::Connection;
    use crate::diagnosis::status::tests::{GOOD, MOUNTS, answers, node, view};
    use crate::plan::operation::Invocation;
    use crate::run::setup::GlobalOptions;

    fn setup(here: Option<At>) -> Setup {
        let mut answers = answers();
        if let Some(at) = here {
            answers.nodes[at].ssh = Connection::Local;
        }
        Setup::new(answers, GlobalOptions { state_dir: Some("/nowhere".into()), ..GlobalOptions::default() }).unwrap()
    }

    /// A status in which the VM runs on the first node. That node may be in standby, and may be named by the mark of
    /// some work.
    fn status(mark: Option<&str>, standby: bool) -> ClusterStatus {
        let (mut node, mut view) = (node(GOOD, MOUNTS), view());
        view.nodes[0].standby = standby;
        view.resources.iter_mut().filter(|it| it.id == "vm01").for_each(|it| it.nodes = vec!["node1".to_owned()]);
        node.cluster = Ok(view);
        let mut peer = node.clone();
        peer.notes.extend(mark.map(|work| (format!("turn-{work}"), "node1".to_owned())));
        ClusterStatus::evaluate(&answers(), [Ok(node), Ok(peer)])
    }

    #[test]
    fn an_interrupted_node_comes_first_and_the_one_that_hapair_runs_on_last() {
        let order = |here, mark, open| Turns::new(&setup(here), &status(mark, false), "update", open, [false; 2]).nodes;
        assert_eq!(order(None, None, [true; 2]), [At::Second, At::First]);
        assert_eq!(order(Some(At::Second), None, [true; 2]), [At::First, At::Second]);
        assert_eq!(order(Some(At::First), Some("update"), [false, true]), [At::First, At::Second]);
        assert_eq!(order(None, Some("prove"), [false, true]), [At::Second]);
    }

    #[test]
    fn only_its_own_standby_is_ended_and_a_turn_is_marked_from_start_to_end() {
        let setup = setup(None);
        let plan = |mark: Option<&str>| {
            let status = status(mark, true);
            let drain = Invocation::new(
                "node-drain",
                serde_json::json!({"node": "node1", "peer": "node2", "vms": "", "movable": ""}),
            );
            let turns = Turns::new(&setup, &status, "update", [true; 2], [false; 2]);
            turns.plan(At::First, &status, &|_| Operation::load(&setup, &drain)).map(|operation| operation.plan)
        };
        for foreign in [None, Some("prove")] {
            assert!(plan(foreign).unwrap_err().to_string().contains("node1 is in standby"));
        }
        let actions = plan(Some("update")).unwrap().steps.remove(0).actions;
        assert_eq!([actions[0].id.as_str(), &actions[actions.len() - 1].id], ["begin-turn", "end-turn"]);
    }
}
