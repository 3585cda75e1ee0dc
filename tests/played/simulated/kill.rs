//! Kills the installer at every event of a whole install on simulated nodes, and checks that running the command again
//! reaches the same final state. `hapair undo` is tested the same way.

use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use hapair::plan::Plan;
use hapair::run::cancel::Cancel;
use hapair::run::engine::{Ended, Engine};
use hapair::run::event::{Event, Sink};
use hapair::run::journal::{self, Journal};

use super::model::{Model, World};
use super::whole::{KillPoint, ReferenceRun, StateAfterKill};
use super::{RESUME, folder, installed, plan};

/// A journal whose process dies after event number `at`. From then on nothing is written and nothing is started.
struct Dying {
    journal: Journal,
    at: Option<usize>,
    seen: usize,
    dead: bool,
}

impl Sink for Dying {
    fn event(&mut self, event: &Event) -> anyhow::Result<()> {
        anyhow::ensure!(!self.dead, "killed");
        self.journal.event(event)?;
        // Progress events are not written to the journal.
        if !matches!(event, Event::Waiting { .. } | Event::CommandRuns { .. }) {
            self.dead = self.at == Some(self.seen);
            self.seen += 1;
        }
        anyhow::ensure!(!self.dead, "killed");
        Ok(())
    }
}

/// Runs the plan as a new process would, with only the state folder and the nodes. Also returns the number of events.
pub fn run(model: &Model, plan: &Plan, state: &Path, kill: Option<usize>) -> (Option<Ended>, usize) {
    let (journal, _) = Journal::open(state, "xencluster").unwrap();
    let sink = Mutex::new(Dying { journal, at: kill, seen: 0, dead: false });
    let (pair, cancel) = (model.pair(), Cancel::default());
    let ended = Engine::new(&pair, &sink, &cancel, RESUME.to_owned()).run(plan, None);
    let sink = sink.into_inner().unwrap();
    match (ended, kill) {
        (Ok(ended), None) => (Some(ended), sink.seen),
        (Err(failure), None) => panic!("{failure}"),
        (_, Some(_)) => {
            assert!(sink.dead, "the run had fewer events than that");
            (None, sink.seen)
        }
    }
}

#[test]
fn a_whole_install_on_simulated_nodes() {
    let (model, state) = (Model::new(&plan()), folder());
    let (ended, events) = run(&model, &model.plan, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { changed }) if changed > 50), "{ended:?}");
    let world = model.world();
    assert_eq!((world.create_md, world.force, world.mkfs, world.reboots), ([1, 1], 1, 1, [1, 1]));
    assert_eq!(world.fenced.values().collect::<Vec<_>>(), [&1, &1]);
    for machine in &world.machines {
        let kept = |name: &str| machine.records.contains_key(name);
        assert!(kept("fencing-node1.proved") && kept("fencing-node2.proved") && !kept("fencing-node1.trying"));
    }
    let before = model.transports.each_ref().map(|transport| transport.trips());
    assert_eq!(run(&model, &model.plan, state.path(), None).0, Some(Ended::Done { changed: 0 }));
    let after = model.transports.each_ref().map(|transport| transport.trips());
    assert_eq!([after[0] - before[0], after[1] - before[1]], [1, 1], "a second run costs one round trip");
    println!("{events} events, all steps: {}", model.plan.steps.len());
}

#[test]
fn a_new_version_changes_nothing_on_an_installed_pair() {
    let (model, state) = installed();
    let mut signed = 0;
    {
        let mut world = model.world.lock().unwrap();
        let World { machines, shared, .. } = &mut *world;
        let files = machines.iter_mut().flat_map(|machine| machine.files.values_mut()).chain(shared.values_mut());
        for file in files {
            let text = String::from_utf8_lossy(&file.bytes).into_owned();
            let (this, earlier) = (concat!("Made by hapair ", env!("CARGO_PKG_VERSION")), "Made by hapair 0.0.9");
            if text.contains(this) {
                signed += 1;
                file.bytes = text.replace(this, earlier).into_bytes();
            }
        }
    }
    assert!(signed > 5, "{signed}");
    let before = model.world();
    assert_eq!(run(&model, &model.plan, state.path(), None).0, Some(Ended::Done { changed: 0 }));
    assert!(model.world() == before);
}

/// Kills a run of `plan` from `fresh` at every event, resumes it, and compares the final state. Returns a summary line.
pub fn matrix(fresh: &Model, plan: &Plan) -> String {
    let whole = ReferenceRun::new(fresh, plan);
    // Most events change nothing on the nodes. For a group of such kills the engine runs once, and its events are
    // appended to each kill's journal.
    let groups: Vec<&[StateAfterKill]> = whole.kills.chunk_by(StateAfterKill::resumes_like).collect();
    let next = AtomicUsize::new(0);
    let done = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(2, std::num::NonZero::get) {
            scope.spawn(|| {
                while let Some(group) = groups.get(next.fetch_add(1, Ordering::SeqCst)) {
                    let mut events = Vec::new();
                    for kill in *group {
                        let what = format!("killed at event {}, {:?}", kill.at, kill.hit);
                        let (model, state) = whole.killed(fresh, kill);
                        if events.is_empty() {
                            events = whole.assert_resumes(&model, plan, state.path(), kill.between_steps, &what);
                        } else {
                            let (mut journal, _) = Journal::open(state.path(), "xencluster").unwrap();
                            events.iter().try_for_each(|event| journal.event(event)).unwrap();
                        }
                        let lines = Journal::read(state.path(), "xencluster").unwrap();
                        // After a kill between an action's end and its journal entry, the next run just finds the
                        // action done and logs no result for it.
                        let last = kill.hit == KillPoint::Before;
                        assert!(last || journal::unfinished(&lines).is_none(), "{what}");
                        done.fetch_add(1, Ordering::SeqCst);
                    }
                }
            });
        }
    });
    let (done, kills) = (done.into_inner(), whole.kills.len());
    assert_eq!(done, kills);
    format!(
        "{} events x (before, after) = {kills} kills, {done} resumed to the same end state ({:.1} %)",
        kills / 2,
        100.0 * done as f64 / kills as f64
    )
}

#[test]
fn killed_at_every_event_before_and_after_the_same_command_reaches_the_same_end() {
    let plan = plan();
    let line = matrix(&Model::new(&plan), &plan);
    println!("kill matrix on simulated nodes: {line}; metadata, file system and first primary made once in each");
}

/// A running pair whose key was printed gets a new key. Wherever that run is killed, both nodes end up with the same
/// key in their files and daemons, and the cluster is released again.
#[test]
fn a_running_pair_gets_another_key_and_loses_nothing_wherever_that_is_killed() {
    let (fresh, folder) = installed();
    let before = fresh.world();
    let answers = super::model::answers(folder.path(), "password");
    let secrets = hapair::plan::secrets::Secrets::random().unwrap();
    let plan = super::model::plan(&super::model::setup(&answers, folder.path()), &secrets);
    println!("kill matrix of another key: {}", matrix(&fresh, &plan));

    run(&fresh, &plan, folder.path(), None);
    let world = fresh.world();
    assert_eq!(world.cib, before.cib, "what held the cluster back is gone");
    assert_eq!((world.reboots, world.fenced), (before.reboots, before.fenced));
    for (machine, before) in world.machines.iter().zip(&before.machines) {
        assert_eq!(machine.cluster_key, machine.files["/etc/corosync/authkey"].bytes);
        assert_ne!(machine.cluster_key, before.cluster_key);
        assert_eq!((&machine.adjusted, machine.mounted), (&machine.drbd_files(), true));
        assert_ne!(machine.adjusted, before.adjusted);
    }
}
