//! The journal as a page shows it: the install's steps, the last runs, and the last drill.

use anyhow::Result;
use serde::Serialize;
use serde_json::{Value, json};

use crate::command::status::checkpoints;
use crate::command::status::overview::{Grade, Graded};
use crate::run::event::Event;
use crate::run::journal::{Journal, Line, RUNS};
use crate::run::outcome::{Outcome, Verdict};
use crate::run::setup::Setup;
use crate::time;
use crate::ui::report::words::duration;

#[derive(Debug, Serialize)]
struct PastRun {
    began: String,
    title: String,
    result: Graded,
    /// The titles of the actions that have changed something.
    changes: Vec<String>,
}

pub(super) fn read(setup: &Setup) -> Result<Value> {
    let lines = Journal::read(&setup.state, &setup.answers.cluster)?;
    let steps = setup.catalog.steps.iter().zip(checkpoints::of_journal(setup, &lines)).map(|(step, checkpoint)| {
        let grade = match checkpoint.state.split(' ').next() {
            Some("done") => Grade::Good,
            Some("failed") => Grade::Bad,
            Some("begun,") => Grade::Warning,
            _ => Grade::Idle,
        };
        json!({"id": step.id, "title": step.title, "state": grade.with(checkpoint.words())})
    });
    let drill = lines.iter().rev().find_map(|line| match &line.event {
        Event::DrillDone { parts, .. } => {
            Some(json!({"ended": time::show(line.time), "parts": parts.iter().map(drill_part).collect::<Vec<_>>()}))
        }
        _ => None,
    });
    let is_unfinished = checkpoints::of_journal(setup, &lines).iter().any(checkpoints::Checkpoint::is_unfinished);
    Ok(
        json!({"is_unfinished": is_unfinished, "steps": steps.collect::<Vec<_>>(), "runs": runs(&lines), "drill": drill}),
    )
}

/// The most recent runs, latest first. The journal contains only fragments of earlier runs.
fn runs(lines: &[Line]) -> Vec<PastRun> {
    let mut runs: Vec<PastRun> = Vec::new();
    for line in lines {
        if let Event::RunStarted { command, steps, .. } = &line.event {
            let title = if let [only] = &steps[..] { only.title.clone() } else { format!("hapair {command}") };
            let result = Grade::Warning.with("not finished");
            runs.push(PastRun { began: time::show(line.time), title, result, changes: Vec::new() });
        }
        let Some(run) = runs.last_mut() else { continue };
        match &line.event {
            Event::ActionDone { title, node, .. } => {
                run.changes.push(format!("{}: {title}", node.as_deref().unwrap_or("both nodes")));
            }
            Event::RunDone { changed: 0, .. } => run.result = Grade::Good.with("nothing to do"),
            Event::RunDone { seconds, .. } | Event::DrillDone { passed: true, seconds, .. } => {
                run.result = Grade::Good.with(format!("done in {}", duration(*seconds)));
            }
            Event::DrillDone { .. } => run.result = Grade::Bad.with("failed"),
            // Only an unfinished run can fail: a later run that was refused before it started has no `RunStarted`
            // event.
            Event::Failed(failure) if run.result.grade == Grade::Warning => {
                run.result = Grade::Bad.with(format!("failed: {}", failure.what));
            }
            Event::Interrupted { .. } => run.result = Grade::Idle.with("interrupted"),
            _ => {}
        }
    }
    runs.into_iter().rev().take(RUNS).collect()
}

fn drill_part(outcome: &Outcome) -> Value {
    let (result, measured) = match &outcome.verdict {
        Verdict::Passed => (Grade::Good.with("passed"), true),
        Verdict::Failed(why) => (Grade::Bad.with(format!("failed: {}", why.join("; "))), true),
        Verdict::Skipped(why) => (Grade::Idle.with(format!("skipped: {why}")), false),
    };
    json!({
        "name": outcome.part,
        "result": result,
        "outage": if measured { duration(outcome.seconds_without_service) } else { String::new() },
        "lost": if measured { format!("{} of {}", outcome.lost, outcome.acknowledged) } else { String::new() },
    })
}
