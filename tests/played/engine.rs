//! Tests the engine on scripted nodes: ordering, resuming, refusals, and the cost of a second run.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use hapair::exit;
use hapair::node::scripted::{Scripted, fails, succeeds};
use hapair::node::{At, Cmd, Effect, Node, Output, Pair, TransportError};
use hapair::plan::step::Step;
use hapair::plan::{Plan, PlannedAction, PlannedStep};
use hapair::run::cancel::Cancel;
use hapair::run::engine::{Ended, Engine};
use hapair::run::event::{Event, Sink};
use hapair::run::journal::{self, Journal};

/// A machine that tracks only file names: `test -e X`, `touch X`, `mv X Y`. Objects loaded into its CIB count as file
/// names too.
#[derive(Clone, Default)]
struct World {
    files: Arc<Mutex<BTreeSet<String>>>,
    /// Drops the connection at the n-th write: before the write takes effect (even values) or after it (odd values).
    cut: Arc<Mutex<Option<usize>>>,
    writes: Arc<Mutex<usize>>,
    /// A path whose next queries time out, and how many of them.
    late: Arc<Mutex<Option<(String, usize)>>>,
}

impl World {
    fn answer(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        let words: Vec<&str> = cmd.argv.iter().map(String::as_str).collect();
        match words.as_slice() {
            ["test", "-e", path] => {
                if let Some((late, times)) = self.late.lock().unwrap().as_mut()
                    && late == path
                    && *times > 0
                {
                    *times -= 1;
                    return Ok(fails(Output::TIMED_OUT, ""));
                }
                Ok(if self.files.lock().unwrap().contains(*path) { succeeds("") } else { fails(1, "") })
            }
            ["cibadmin", "-Q", ..] => {
                let objects: String = self.files.lock().unwrap().iter().cloned().collect();
                let objects = objects.replace("<resources>", "").replace("</resources>", "");
                Ok(succeeds(format!("<configuration><resources>{objects}</resources></configuration>")))
            }
            ["touch", ..] | ["cibadmin", "-M", ..] => {
                let path = if words[0] == "touch" { words[1].into() } else { String::from_utf8_lossy(&cmd.stdin) };
                let mut writes = self.writes.lock().unwrap();
                let number = *writes;
                *writes += 1;
                let cut = *self.cut.lock().unwrap();
                if cut == Some(2 * number) {
                    return Err(TransportError::Dropped("cut before".to_owned()));
                }
                self.files.lock().unwrap().insert(path.into_owned());
                if cut == Some(2 * number + 1) {
                    return Err(TransportError::Dropped("cut after".to_owned()));
                }
                Ok(succeeds(""))
            }
            ["mv", from, to] => {
                let mut files = self.files.lock().unwrap();
                files.remove(*from);
                files.insert((*to).to_owned());
                Ok(succeeds(""))
            }
            ["false"] => Ok(fails(3, "first line\nno such thing\n")),
            // The engine queries the cluster between the two nodes; no cluster runs here.
            ["sh", "-c", script, ..] if script.contains("crm_mon") => Ok(fails(7, "")),
            _ if cmd.effect == Effect::Read => Ok(succeeds("")),
            other => panic!("an order that nobody gave: {other:?}"),
        }
    }

    fn transport(&self) -> Arc<Scripted> {
        let world = self.clone();
        Arc::new(Scripted::new(move |cmd| world.answer(cmd)))
    }
}

fn step(id: &str, on: &str, files: &[&str]) -> PlannedStep {
    let mut yaml = format!("id: {id}\ntitle: Step {id}\nsection: none\nwhy: a test\non: {on}\nactions:\n");
    for file in files {
        yaml.push_str(&format!(
            "  - command: {{ title: make {file}, run: [touch, {file}], unless: [test, -e, {file}] }}\n"
        ));
    }
    planned(&yaml)
}

fn planned(yaml: &str) -> PlannedStep {
    let step: Step = serde_yaml::from_str(yaml).unwrap();
    let actions = step
        .actions
        .iter()
        .enumerate()
        .map(|(index, entry)| {
            let action = entry.action().unwrap();
            PlannedAction {
                id: format!("{}-{}", index + 1, action.kind()),
                vm: None,
                instances: [Some(action.clone()), Some(action)],
            }
        })
        .collect();
    PlannedStep { step, skipped: None, actions }
}

fn plan() -> Plan {
    Plan {
        steps: vec![
            step("hosts", "both", &["/a", "/b"]),
            step("xen-boot", "in-turn", &["/c", "/d"]),
            step("verify", "both", &["/e"]),
        ],
        hash: "test".to_owned(),
    }
}

struct Rig {
    state: tempfile::TempDir,
    worlds: [World; 2],
    transports: [Arc<Scripted>; 2],
    cancel: Cancel,
}

impl Rig {
    fn new() -> Self {
        let worlds = [World::default(), World::default()];
        let transports = [worlds[0].transport(), worlds[1].transport()];
        Self { state: tempfile::tempdir().unwrap(), worlds, transports, cancel: Cancel::default() }
    }

    fn run(&self, plan: &Plan) -> Result<Ended, Box<hapair::run::failure::Failure>> {
        let pair = Pair(
            [0, 1].map(|index| Node { name: format!("node{}", index + 1), transport: self.transports[index].clone() }),
        );
        let (journal, _) = Journal::open(self.state.path(), "test").unwrap();
        let sink: Mutex<Journal> = Mutex::new(journal);
        Engine::new(&pair, &sink, &self.cancel, "hapair install --answers a.yaml".to_owned()).run(plan, None)
    }

    fn files(&self) -> [Vec<String>; 2] {
        [0, 1].map(|index| self.worlds[index].files.lock().unwrap().iter().cloned().collect())
    }

    fn events(&self) -> Vec<Event> {
        Journal::read(self.state.path(), "test").unwrap().into_iter().map(|line| line.event).collect()
    }
}

const ALL: [&str; 5] = ["/a", "/b", "/c", "/d", "/e"];

#[test]
fn a_fresh_pair_gets_everything_and_a_second_run_costs_one_round_trip_each() {
    let rig = Rig::new();
    assert_eq!(rig.run(&plan()).unwrap(), Ended::Done { changed: 10 });
    assert_eq!(rig.files(), [ALL.map(str::to_owned).to_vec(), ALL.map(str::to_owned).to_vec()]);
    let before = rig.transports.each_ref().map(|transport| transport.trips());
    assert_eq!(rig.run(&plan()).unwrap(), Ended::Done { changed: 0 });
    let after = rig.transports.each_ref().map(|transport| transport.trips());
    assert_eq!([after[0] - before[0], after[1] - before[1]], [1, 1]);
}

#[test]
fn steps_that_are_done_cost_no_round_trip_each_after_a_change() {
    let trips = |done: usize| {
        let rig = Rig::new();
        let steps = (0..done).map(|number| step(&format!("done-{number}"), "both", &[&format!("/{number}")]));
        let mut plan = Plan { steps: steps.collect(), hash: "test".to_owned() };
        rig.run(&plan).unwrap();
        plan.steps.insert(0, step("first", "both", &["/first"]));
        plan.steps.push(step("last", "both", &["/last"]));
        let before = rig.transports[0].trips();
        assert_eq!(rig.run(&plan).unwrap(), Ended::Done { changed: 4 });
        rig.transports[0].trips() - before
    };
    assert_eq!(trips(12), trips(1));
}

#[test]
fn a_step_that_was_done_runs_again_if_an_earlier_one_undoes_it() {
    let rig = Rig::new();
    let moving = |id: &str, from: &str, to: &str| {
        let action = format!("command: {{ title: make {to}, run: [mv, {from}, {to}], unless: [test, -e, {to}] }}");
        planned(&format!(
            "{{ id: {id}, title: Step, section: none, why: a test, on: both, actions: [{{ {action} }}] }}"
        ))
    };
    let skipped = PlannedStep { skipped: Some("a test".to_owned()), actions: Vec::new(), ..moving("no", "/x", "/y") };
    let steps = vec![moving("one", "/b", "/a"), moving("two", "/c", "/b"), skipped, step("three", "both", &["/c"])];
    for world in &rig.worlds {
        world.files.lock().unwrap().extend(["/b", "/c"].map(str::to_owned));
    }
    assert_eq!(rig.run(&Plan { steps, hash: "test".to_owned() }).unwrap(), Ended::Done { changed: 6 });
    assert_eq!(rig.files(), [["/a", "/b", "/c"]; 2]);
}

#[test]
fn what_had_no_time_to_answer_is_asked_once_more_and_nothing_else_is() {
    let rig = Rig::new();
    rig.run(&plan()).unwrap();
    let before = rig.transports.each_ref().map(|transport| transport.log().len());
    *rig.worlds[1].late.lock().unwrap() = Some(("/b".to_owned(), 1));
    assert_eq!(rig.run(&plan()).unwrap(), Ended::Done { changed: 0 });
    let count = |index: usize, path: &str| {
        let asked = &rig.transports[index].log()[before[index]..];
        asked.iter().filter(|cmd| cmd.argv.iter().any(|word| word == path)).count()
    };
    assert_eq!(count(1, "/b"), count(0, "/b") + 1);
    assert_eq!(count(1, "/a"), count(0, "/a"));
}

#[test]
fn what_never_has_time_to_answer_is_not_taken_for_absent() {
    let rig = Rig::new();
    rig.run(&plan()).unwrap();
    let writes = *rig.worlds[1].writes.lock().unwrap();
    *rig.worlds[1].late.lock().unwrap() = Some(("/b".to_owned(), usize::MAX));
    let failure = rig.run(&plan()).unwrap_err();
    assert_eq!(failure.what, "its state is unknown: `test -e /b` timed out");
    assert_eq!(*rig.worlds[1].writes.lock().unwrap(), writes);
}

#[test]
fn the_intent_is_on_disk_before_the_change() {
    let rig = Rig::new();
    rig.run(&plan()).unwrap();
    let events = rig.events();
    for (index, event) in events.iter().enumerate() {
        if let Event::Command { node, command } = event {
            let intent = events[..index].iter().rev().find_map(|event| match event {
                Event::ActionStarting { node: Some(at), title, .. } if at == node => Some(title.clone()),
                _ => None,
            });
            let file = command.rsplit(' ').next().unwrap();
            assert!(intent.is_some_and(|title| title.ends_with(file)), "{command} was announced by nothing");
        }
    }
    assert_eq!(journal::unfinished(&Journal::read(rig.state.path(), "test").unwrap()), None);
}

#[test]
fn cut_at_every_write_before_and_after_it_took_effect_a_second_run_reaches_the_same_end() {
    let mut cuts = 0;
    for node in [0, 1] {
        for cut in 0..2 * ALL.len() {
            let rig = Rig::new();
            *rig.worlds[node].cut.lock().unwrap() = Some(cut);
            let failure = rig.run(&plan()).expect_err("the connection was cut");
            assert_eq!(failure.exit, exit::UNREACHABLE);
            assert_eq!(failure.resume.as_deref(), Some("hapair install --answers a.yaml"));
            *rig.worlds[node].cut.lock().unwrap() = None;
            rig.run(&plan()).expect("the second run");
            assert_eq!(rig.files(), [ALL.map(str::to_owned).to_vec(), ALL.map(str::to_owned).to_vec()]);
            // Only a write whose outcome could not be known was repeated.
            let writes = *rig.worlds[node].writes.lock().unwrap();
            assert_eq!(writes, if cut % 2 == 0 { ALL.len() + 1 } else { ALL.len() });
            cuts += 1;
        }
    }
    assert_eq!(cuts, 20);
}

#[test]
fn one_after_the_other_means_that_the_second_waits_for_the_first() {
    let rig = Rig::new();
    rig.run(&plan()).unwrap();
    let commands: Vec<(String, String)> = rig
        .events()
        .into_iter()
        .filter_map(|event| match event {
            Event::Command { node, command } => Some((node, command)),
            _ => None,
        })
        .filter(|(_, command)| command.ends_with("/c") || command.ends_with("/d"))
        .collect();
    let expected = [("node1", "/c"), ("node1", "/d"), ("node2", "/c"), ("node2", "/d")];
    assert_eq!(commands.len(), expected.len());
    for ((node, command), (at, file)) in commands.iter().zip(expected) {
        assert_eq!((node.as_str(), command.as_str()), (at, format!("touch {file}").as_str()));
    }
}

#[test]
fn a_command_that_fails_is_told_with_its_exit_code_and_its_last_words() {
    let rig = Rig::new();
    let yaml = "id: o2cb\ntitle: T\nsection: s\nwhy: w\nactions:\n  - command: { title: break it, run: ['false'], unless: [test, -e, /x] }\n";
    let failure = rig.run(&Plan { steps: vec![planned(yaml)], hash: String::new() }).expect_err("fails");
    assert_eq!(failure.exit, exit::STEP_FAILED);
    assert_eq!(failure.step.as_deref(), Some("o2cb"));
    assert!(failure.node.is_some());
    assert_eq!(failure.command.as_deref(), Some("false"));
    assert_eq!(failure.code, Some(3));
    assert_eq!(failure.stderr, ["first line", "no such thing"]);
    let words = failure.to_string();
    for word in ["step o2cb on node", "exit code: 3", "no such thing", "continue:  hapair install"] {
        assert!(words.contains(word), "{word} is missing in:\n{words}");
    }
}

#[test]
fn what_is_done_and_still_not_so_has_failed() {
    let rig = Rig::new();
    let yaml = "id: o2cb\ntitle: T\nsection: s\nwhy: w\nactions:\n  - command: { title: T, run: [touch, /x], unless: [test, -e, /y] }\n";
    let failure = rig.run(&Plan { steps: vec![planned(yaml)], hash: String::new() }).expect_err("fails");
    assert!(failure.what.contains("without the expected result"), "{}", failure.what);
}

#[test]
fn ctrl_c_stops_before_the_next_change_and_tells_how_to_go_on() {
    let rig = Rig::new();
    rig.cancel.request();
    assert_eq!(rig.run(&plan()).unwrap(), Ended::Interrupted);
    assert_eq!(rig.files(), [Vec::<String>::new(), Vec::new()]);
    assert!(
        rig.events()
            .iter()
            .any(|event| matches!(event, Event::Interrupted { resume, .. } if resume.contains("install")))
    );
}

#[test]
fn a_journal_that_cannot_be_written_stops_everything() {
    struct Full;
    impl Sink for Full {
        fn event(&mut self, _: &Event) -> anyhow::Result<()> {
            anyhow::bail!("no space left on device")
        }
    }
    let rig = Rig::new();
    let pair =
        Pair([0, 1].map(|index| Node { name: format!("node{}", index + 1), transport: rig.transports[index].clone() }));
    let sink = Mutex::new(Full);
    let failure = Engine::new(&pair, &sink, &rig.cancel, String::new()).run(&plan(), None).expect_err("stops");
    assert!(failure.what.contains("no space left"), "{}", failure.what);
    assert_eq!(rig.files(), [Vec::<String>::new(), Vec::new()]);
    assert_eq!(At::First.peer(), At::Second);
}

/// One step that runs `action` for each of `count` VMs. `VM` in `action` is replaced by the VM's name.
fn for_vms(count: usize, action: &str) -> Plan {
    let names: Vec<String> = (1..=count).map(|number| format!("vm{number:02}")).collect();
    let lines: Vec<String> = names.iter().map(|name| format!("  - {}\n", action.replace("VM", name))).collect();
    let mut step = planned(&format!("id: vms\ntitle: T\nsection: s\nwhy: w\nactions:\n{}", lines.concat()));
    for (action, name) in step.actions.iter_mut().zip(names) {
        action.vm = Some(name);
        action.instances[1].take_if(|instance| instance.scope() == hapair::plan::action::Scope::Pair);
    }
    Plan { steps: vec![step], hash: String::new() }
}

const LOAD: &str = r#"cib: { title: VM, section: resources, content: '<resources><primitive id="VM"/></resources>' }"#;
const TOUCH: &str = "command: { title: make VM, run: [touch, /VM], unless: [test, -e, /VM] }";

#[test]
fn twelve_vms_are_checked_as_often_as_two() {
    let checks = |count: usize| {
        let rig = Rig::new();
        assert_eq!(rig.run(&for_vms(count, LOAD)).unwrap(), Ended::Done { changed: count });
        assert_eq!(journal::unfinished(&Journal::read(rig.state.path(), "test").unwrap()), None);
        rig.transports[0].trips() - count
    };
    assert_eq!(checks(12), checks(2));
}

#[test]
fn the_vms_that_are_there_cost_a_new_one_no_check() {
    let trips = |count: usize| {
        let rig = Rig::new();
        rig.run(&for_vms(count, TOUCH)).unwrap();
        for world in &rig.worlds {
            world.files.lock().unwrap().remove("/vm01");
        }
        let before = rig.transports[0].trips();
        assert_eq!(rig.run(&for_vms(count, TOUCH)).unwrap(), Ended::Done { changed: 2 });
        rig.transports[0].trips() - before
    };
    assert_eq!(trips(12), trips(1));
}

#[test]
fn a_batch_that_is_cut_anywhere_is_finished_by_the_next_run_with_nothing_done_twice() {
    for cut in 0..6 {
        let (rig, plan) = (Rig::new(), for_vms(3, LOAD));
        *rig.worlds[0].cut.lock().unwrap() = Some(cut);
        assert_eq!(rig.run(&plan).unwrap_err().exit, exit::UNREACHABLE);
        let left = 3 - rig.files()[0].len();
        *rig.worlds[0].cut.lock().unwrap() = None;
        assert_eq!((left, rig.run(&plan).unwrap()), (3 - cut.div_ceil(2), Ended::Done { changed: left }));
    }
}

#[test]
fn each_action_of_a_batch_has_to_reach_its_result() {
    let mut rig = Rig::new();
    let world = rig.worlds[0].clone();
    let drops_one = move |cmd: &Cmd| {
        if String::from_utf8_lossy(&cmd.stdin).contains("vm02") { Ok(succeeds("")) } else { world.answer(cmd) }
    };
    rig.transports[0] = Arc::new(Scripted::new(drops_one));
    assert_eq!(rig.run(&for_vms(3, LOAD)).unwrap_err().action.as_deref(), Some("load vm02 into the CIB"));
}

#[test]
fn ctrl_c_in_a_batch_finishes_what_was_begun_and_begins_no_more() {
    let mut rig = Rig::new();
    let (world, cancel) = (rig.worlds[0].clone(), rig.cancel.clone());
    rig.transports[0] = Arc::new(Scripted::new(move |cmd| {
        if String::from_utf8_lossy(&cmd.stdin).contains("vm02") {
            cancel.request();
        }
        world.answer(cmd)
    }));
    assert_eq!((rig.run(&for_vms(4, LOAD)).unwrap(), rig.files()[0].len()), (Ended::Interrupted, 2));
    assert_eq!(journal::unfinished(&Journal::read(rig.state.path(), "test").unwrap()), None);
}

#[test]
fn the_check_after_a_batch_serves_the_actions_that_follow_and_sees_what_it_has_undone() {
    let run = |followers: &[&str], undone: &'static str| {
        let mut rig = Rig::new();
        let mut plan = Plan { steps: vec![step("vms", "both", followers)], hash: String::new() };
        rig.run(&plan).unwrap();
        plan.steps[0].actions.insert(0, for_vms(1, LOAD).steps[0].actions[0].clone());
        let world = rig.worlds[0].clone();
        rig.transports[0] = Arc::new(Scripted::new(move |cmd| {
            if cmd.argv[1] == "-M" {
                world.files.lock().unwrap().remove(undone);
            }
            world.answer(cmd)
        }));
        (rig.run(&plan).unwrap(), rig.transports[0].trips())
    };
    assert_eq!(run(&ALL, ""), (Ended::Done { changed: 1 }, 3), "check, order, check");
    assert_eq!(run(&ALL, "/d").0, Ended::Done { changed: 2 });
}
