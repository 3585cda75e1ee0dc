//! Tests `hapair drill` as a script sees it: refusals, exit codes and JSON lines. Each drill runs in a child process,
//! on a simulated pair.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, clippy::print_stderr)]

use std::cell::RefCell;
use std::process::{Command, Stdio};
use std::time::Duration;

use hapair::answers::FencingMethod;
use hapair::command::drill::{Options, run_with};
use hapair::drill::injector::NoInjector;
use hapair::drill::unfinished::UnfinishedDrill;
use hapair::plan::secrets::Secrets;
use hapair::run::failure::Failure;
use hapair::run::outcome::{Outcome, Part};
use hapair::ui::report::Format;
use serde_json::Value;

use super::model::Fixture;

const SCENE: &str = "HAPAIR_TEST_SCENE";

/// The entry point of the child process that runs a drill.
#[test]
#[ignore = "only as the child of the other tests here"]
fn child_that_drills() {
    let Ok(scene) = std::env::var(SCENE) else { return };
    // A drill that should have been refused would wait for an hour, even after the parent test has ended.
    std::thread::spawn(|| {
        std::thread::sleep(Duration::from_secs(300));
        std::process::exit(99);
    });
    let resumed = scene == "resumed";
    let stage = Fixture::with(|answers| {
        // Fencing by SSH can't handle the loss of both links.
        if !resumed {
            answers.fencing.method = FencingMethod::Ssh;
        }
    });
    let setup = &stage.setup;
    let mut confirm = Some("xencluster".to_owned());
    match scene.as_str() {
        "unhealthy" => stage.model.lock().unwrap().standby = Some(1),
        "drifted" => {
            stage.model.lock().unwrap().has_record = true;
            hapair::run::state::save_json(&setup.state, "secrets.json", &Secrets::placeholders()).unwrap();
        }
        "nobody consents" => confirm = None,
        "at work" => {
            confirm = None;
            stage.model.lock().unwrap().at_work = 3;
        }
        "another cluster" => confirm = Some("webcluster".to_owned()),
        "resumed" => {
            stage.model.lock().unwrap().device_down = true;
            let outcomes = vec![Outcome::skipped(Part::Power, "no fencing device runs on node1")];
            let kept = UnfinishedDrill { running: Some(Part::Panic), outcomes, ..UnfinishedDrill::new() };
            kept.save(&setup.state).unwrap();
        }
        _ => {}
    }
    let hand = RefCell::new(NoInjector);
    let options = Options {
        only: if resumed { &[Part::Power] } else { &[Part::BothLinks, Part::Standby] },
        report: None,
        run: hapair::command::operation::Options {
            vm: None,
            dry_run: scene == "dry run",
            confirm,
            format: Format::Json,
            cancel: &stage.cancel,
            resume: "hapair drill --answers pair.yaml".to_owned(),
            retry: None,
            sequence: None,
        },
        ground: None,
        hand: &hand,
    };
    let code = run_with(setup, &|| Ok(stage.pair.clone()), &options).unwrap_or_else(|error| {
        eprintln!("{error}");
        error.downcast_ref::<Failure>().unwrap().exit
    });
    eprintln!("at work: {}", stage.model.lock().unwrap().at_work);
    eprintln!("written: {}", stage.model.lock().unwrap().written.len());
    std::process::exit(i32::from(code));
}

/// Runs a drill, and returns its exit code, stdout and stderr.
fn drill(scene: &str) -> (i32, String, String) {
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--ignored", "--exact", "--nocapture", "drill::command::child_that_drills"])
        .env(SCENE, scene)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

#[test]
fn a_pair_that_is_not_healthy_or_not_as_the_answers_say_is_refused_untouched() {
    for (scene, words) in [
        ("unhealthy", "the pair is not healthy, and a drill would make it worse: node2 is in standby"),
        ("drifted", "the pair differs from the answers: "),
    ] {
        let (code, out, err) = drill(scene);
        assert_eq!(code, 4, "{scene}: {err}");
        assert!(err.contains(words) && err.contains("written: 0"), "{scene}: {err}");
        assert!(!out.contains('{'), "{out}");
    }
}

#[test]
fn what_a_run_that_was_ended_left_at_work_is_waited_for() {
    let (code, _, err) = drill("at work");
    assert_eq!(code, 2, "{err}");
    let waited = err.find("waiting for them to end").expect(&err);
    assert!(waited < err.find("Drill on xencluster").expect(&err) && err.contains("at work: 0"), "{err}");
}

#[test]
fn without_consent_nothing_is_done_and_everything_was_shown() {
    for (scene, words) in
        [("nobody consents", "consent with --confirm xencluster"), ("another cluster", "this cluster is xencluster")]
    {
        let (code, out, err) = drill(scene);
        assert_eq!(code, 2, "{scene}: {err}");
        assert!(err.contains(words) && err.contains("written: 0"), "{scene}: {err}");
        assert!(
            err.contains("crm_standby -v on -N node1 -l reboot") && err.contains("skipped: fencing uses SSH"),
            "{err}"
        );
        assert!(!out.contains('{'), "{out}");
    }
}

/// The last JSON line, and the result of each part.
fn last(out: &str) -> (Value, Vec<(String, String)>) {
    let lines = out.lines().filter(|line| line.starts_with('{'));
    let events: Vec<Value> = lines.map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(events.iter().filter(|event| event["event"] == "drill-done").count(), 1);
    let last = events.last().unwrap().clone();
    let word = |part: &Value, key: &str| part[key].as_str().unwrap().to_owned();
    let parts = last["parts"].as_array().unwrap().iter();
    let results = parts.map(|part| (word(part, "part"), word(part, "result"))).collect();
    (last, results)
}

#[test]
fn a_drill_that_goes_on_skips_nothing_for_what_was_down_until_it_was_taken_back() {
    let (code, out, err) = drill("resumed");
    assert_eq!(code, 0, "{err}");
    assert!(err.contains("was ended in panic: what it did is undone first") && !err.contains("skipped:"), "{err}");
    let (last, results) = last(&out);
    assert_eq!((last["event"].as_str(), last["passed"].as_bool()), (Some("drill-done"), Some(true)), "{last}");
    assert_eq!(results, [("power".to_owned(), "passed".to_owned())]);
}

#[test]
fn a_skipped_part_is_exit_1_and_the_last_line_says_what_each_part_gave() {
    let (code, out, err) = drill("consent");
    assert_eq!(code, 1, "{err}");
    let (last, results) = last(&out);
    assert_eq!((last["event"].as_str(), last["passed"].as_bool()), (Some("drill-done"), Some(false)), "{last}");
    let words = |part: &str, result: &str| (part.to_owned(), result.to_owned());
    assert_eq!(results, [words("standby", "passed"), words("both-links", "skipped")]);
}

#[test]
fn a_dry_run_shows_the_faults_and_causes_none() {
    let (code, out, err) = drill("dry run");
    assert_eq!(code, 0, "{err}");
    assert!(out.contains("crm_standby -v on") && err.contains("written: 0"), "{out}\n{err}");
}
