//! An uninterrupted reference run: the state that a kill at each of its events would leave, and the final state that
//! every other run has to reach.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use hapair::plan::Plan;
use hapair::run::cancel::Cancel;
use hapair::run::engine::{Ended, Engine};
use hapair::run::event::{Event, Sink};
use hapair::run::journal::Journal;

use super::folder;
use super::model::{Model, World};

/// When the kill happens, relative to the event's journal write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KillPoint {
    /// While the event is being written (half of its line is on disk): what the event reports has happened, but is not
    /// recorded.
    Before,
    /// After the event is on disk: what the event announces has not happened.
    After,
}

/// What a kill leaves behind.
pub struct StateAfterKill {
    /// Number of the event.
    pub at: usize,
    pub hit: KillPoint,
    /// A step was about to begin.
    pub between_steps: bool,
    world: Arc<World>,
    /// The length of the complete part of the journal, and the partial line after it.
    journal: (usize, Vec<u8>),
}

impl StateAfterKill {
    /// Whether the engine behaves the same after both kills. The engine only writes to the journal, so its behaviour
    /// depends on the nodes alone.
    pub fn resumes_like(&self, other: &Self) -> bool {
        self.between_steps == other.between_steps && (self.at == other.at || self.world == other.world)
    }
}

pub struct ReferenceRun {
    /// Two kills for each event.
    pub kills: Vec<StateAfterKill>,
    /// The nodes as each step found them, in order.
    pub begins: Vec<(String, Arc<World>)>,
    /// The nodes at the end of each step.
    ends: Arc<BTreeMap<String, Arc<World>>>,
    end: World,
    journal: Vec<u8>,
}

/// Writes the journal, and records the nodes' state at each event.
struct Watching {
    journal: Journal,
    path: PathBuf,
    nodes: Arc<Mutex<World>>,
    kills: Vec<StateAfterKill>,
    begins: Vec<(String, Arc<World>)>,
    ends: BTreeMap<String, Arc<World>>,
}

impl Sink for Watching {
    fn event(&mut self, event: &Event) -> anyhow::Result<()> {
        // Progress events are not written to the journal.
        if matches!(event, Event::Waiting { .. } | Event::CommandRuns { .. }) {
            return Ok(());
        }
        let world = Arc::new(self.nodes.lock().unwrap().clone());
        match event {
            Event::StepStarted { step, .. } => self.begins.push((step.clone(), Arc::clone(&world))),
            Event::StepDone { step, .. } => drop(self.ends.insert(step.clone(), Arc::clone(&world))),
            _ => {}
        }
        let length = || std::fs::metadata(&self.path).map(|file| usize::try_from(file.len()).unwrap());
        let mut half = serde_json::to_vec(event)?;
        half.truncate(half.len() / 2);
        let before = (length()?, half);
        self.journal.event(event)?;
        let after = (length()?, Vec::new());
        let (at, between_steps) = (self.kills.len() / 2, matches!(event, Event::StepStarted { .. }));
        for (hit, journal) in [(KillPoint::Before, before), (KillPoint::After, after)] {
            self.kills.push(StateAfterKill { at, hit, between_steps, world: Arc::clone(&world), journal });
        }
        Ok(())
    }
}

/// The journal of a resumed run. It aborts the run once the run has caught up with the reference run.
struct Resumed {
    journal: Journal,
    nodes: Arc<Mutex<World>>,
    ends: Arc<BTreeMap<String, Arc<World>>>,
    changed: bool,
    caught_up: bool,
    events: Vec<Event>,
}

impl Sink for Resumed {
    fn event(&mut self, event: &Event) -> anyhow::Result<()> {
        anyhow::ensure!(!self.caught_up, "nothing more is told");
        self.events.push(event.clone());
        self.journal.event(event)?;
        if let Event::StepDone { step, changed, .. } = event {
            // Until it changes something, a resumed run relies on its initial query, so it does not yet behave like the
            // reference run.
            self.changed |= *changed;
            self.caught_up =
                self.changed && self.ends.get(step).is_some_and(|end| **end == *self.nodes.lock().unwrap());
            anyhow::ensure!(!self.caught_up, "it has caught up");
        }
        Ok(())
    }
}

impl ReferenceRun {
    /// Runs `plan` on a copy of `fresh`.
    pub fn new(fresh: &Model, plan: &Plan) -> Self {
        let (model, state) = (fresh.copy(), folder());
        let (journal, _) = Journal::open(state.path(), "xencluster").unwrap();
        let path = state.path().join("journal.jsonl");
        let nodes = Arc::clone(&model.world);
        let (kills, begins, ends) = (Vec::new(), Vec::new(), BTreeMap::new());
        let sink = Mutex::new(Watching { journal, path, nodes, kills, begins, ends });
        let (pair, cancel) = (model.pair(), Cancel::default());
        let ended = Engine::new(&pair, &sink, &cancel, super::RESUME.to_owned()).run(plan, None);
        assert!(matches!(ended, Ok(Ended::Done { .. })), "{ended:?}");
        let Watching { path, kills, begins, ends, .. } = sink.into_inner().unwrap();
        let journal = std::fs::read(path).unwrap();
        Self { kills, begins, ends: Arc::new(ends), end: model.world(), journal }
    }

    /// The nodes and the state folder as a kill has left them.
    pub fn killed(&self, fresh: &Model, left: &StateAfterKill) -> (Model, tempfile::TempDir) {
        let (model, state) = (fresh.in_state(&left.world), folder());
        let (length, half) = &left.journal;
        std::fs::write(state.path().join("journal.jsonl"), [&self.journal[..*length], half].concat()).unwrap();
        (model, state)
    }

    /// Resumes as a new process would, with only the state folder and the nodes, and asserts that the run reaches the
    /// reference state. Returns the run's events.
    ///
    /// A run's behaviour depends on the nodes alone. So unless `to_the_end` is set, the run stops once it has changed
    /// something and a step ends in the same state as in the reference run; the rest would be identical.
    pub fn assert_resumes(&self, model: &Model, plan: &Plan, state: &Path, to_the_end: bool, what: &str) -> Vec<Event> {
        let (journal, _) = Journal::open(state, "xencluster").unwrap();
        let ends = if to_the_end { Arc::default() } else { Arc::clone(&self.ends) };
        let nodes = Arc::clone(&model.world);
        let sink = Mutex::new(Resumed { journal, nodes, ends, changed: false, caught_up: false, events: Vec::new() });
        let (pair, cancel) = (model.pair(), Cancel::default());
        let ended = Engine::new(&pair, &sink, &cancel, super::RESUME.to_owned()).run(plan, None);
        let Resumed { caught_up, events, .. } = sink.into_inner().unwrap();
        if caught_up {
            return events;
        }
        assert!(matches!(ended, Ok(Ended::Done { .. })), "{what}: {ended:?}");
        let is = model.world();
        for (is, wanted) in is.machines.iter().zip(&self.end.machines) {
            assert_eq!(is.files.keys().collect::<Vec<_>>(), wanted.files.keys().collect::<Vec<_>>(), "{what}");
        }
        for (is, wanted) in is.cib.values().flatten().zip(self.end.cib.values().flatten()) {
            assert_eq!(is, wanted, "{what}");
        }
        assert!(is == self.end, "{what}: another end state");
        events
    }
}
