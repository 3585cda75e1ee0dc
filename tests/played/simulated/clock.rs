//! Checks that no decision depends on the time of day, using a clock that jumps hours backwards and forwards between
//! events.

use std::path::Path;

use hapair::run::engine::Ended;
use hapair::run::event::Event;
use hapair::run::journal::{self, Journal};

use super::kill::run;
use super::model::Model;
use super::undo::undo;
use super::{folder, plan};

/// Rewrites the journal as if the workstation's clock had jumped by hours between lines, in both directions and back to
/// 1970.
fn jumping(state: &Path) {
    let lines = Journal::read(state, "xencluster").unwrap();
    // Use the first journal format, which has no checksums. A run upgrades it to the newest format on opening.
    let mut text = "{\"hapair-journal\":1,\"cluster\":\"xencluster\"}\n".to_owned();
    for (index, mut line) in lines.into_iter().enumerate() {
        let hours = [0, -7, 30, -1, 500_000][index % 5];
        line.time = if hours == 500_000 {
            jiff::Timestamp::UNIX_EPOCH
        } else {
            line.time + jiff::SignedDuration::from_hours(hours)
        };
        text.push_str(&format!("{}\n", serde_json::to_string(&line).unwrap()));
    }
    std::fs::write(state.join("journal.jsonl"), text).unwrap();
}

#[test]
fn an_install_goes_on_and_is_taken_back_whatever_the_journals_times_say() {
    let (wanted, events) = {
        let (model, state) = (Model::new(&plan()), folder());
        let (_, events) = run(&model, &model.plan, state.path(), None);
        (model.world(), events)
    };
    let (model, state) = (Model::new(&plan()), folder());
    for at in [events / 3, events / 4, events / 5] {
        run(&model, &model.plan, state.path(), Some(at));
        let before = Journal::read(state.path(), "xencluster").unwrap();
        jumping(state.path());
        let after = Journal::read(state.path(), "xencluster").unwrap();
        let told = |lines: &[journal::Line]| lines.iter().map(|line| line.event.clone()).collect::<Vec<Event>>();
        assert_eq!(told(&after), told(&before), "their order is that of the lines");
        assert_eq!(journal::unfinished(&after), journal::unfinished(&before));
    }
    let (ended, _) = run(&model, &model.plan, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { .. })), "{ended:?}");
    assert!(model.world() == wanted, "another end state");
    // Only the journal records what a run started, and so what `undo` may stop.
    let other = model.copy();
    run(&other, &undo(&model, &state, None).plan, folder().path(), None);
    jumping(state.path());
    let (ended, _) = run(&model, &undo(&model, &state, None).plan, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { changed }) if changed > 30), "{ended:?}");
    assert!(model.world() == other.world(), "something else was taken back");
}

/// On a node, durations are measured from the boot. The time of day is only printed, or compared with a file's
/// timestamp.
#[test]
fn no_script_for_a_node_counts_by_the_time_of_day() {
    let mut scripts = Vec::new();
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("src")];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|kind| kind == "sh") {
                scripts.push(path);
            }
        }
    }
    assert!(scripts.len() > 15, "{scripts:?}");
    for path in scripts {
        let text = std::fs::read_to_string(&path).unwrap();
        for line in text.lines().filter(|line| line.contains("date +%s") || line.contains("EPOCHSECONDS")) {
            let is_timestamp = line.contains(r#""time":%s"#);
            assert!(is_timestamp || line.contains("now - $(date +%s) + ${last:-0}"), "{}: {line}", path.display());
        }
    }
}
