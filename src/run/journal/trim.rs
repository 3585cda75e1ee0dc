//! Shortens a long journal: keeps the most recent runs in full, and only the lines of earlier runs that are needed
//! later.

use std::collections::HashMap;

use super::Line;
use crate::run::event::Event;

/// How many runs are kept completely.
pub const RUNS: usize = 20;

/// The lines to keep; `None` if no line can be dropped. From the earlier runs, keeps the first start of each action
/// (for `undo`), the last end of each step (for `status`), and the result of the last drill.
pub(super) fn trimmed(lines: &[Line]) -> Option<Vec<Line>> {
    let starts: Vec<usize> =
        (0..lines.len()).filter(|index| matches!(lines[*index].event, Event::RunStarted { .. })).collect();
    let first = *starts.get(starts.len().checked_sub(RUNS)?).filter(|first| **first > 0)?;
    let mut wanted: HashMap<(&str, &str, Option<&str>), usize> = HashMap::new();
    // Also keep the run's `RunStarted` line, which shows whether the step was completed by an undo.
    let mut run = 0;
    let mut runs: HashMap<&str, usize> = HashMap::new();
    for (index, line) in lines[..first].iter().enumerate() {
        match &line.event {
            Event::RunStarted { .. } => run = index,
            Event::ActionStarting { step, title, node, .. } => {
                wanted.entry((step, title, node.as_deref())).or_insert(index);
            }
            Event::StepDone { step, .. } | Event::StepSkipped { step, .. } => {
                wanted.insert((step, "", None), index);
                runs.insert(step, run);
            }
            Event::DrillDone { .. } => {
                wanted.insert(("", "drill", None), index);
            }
            _ => {}
        }
    }
    let mut stay: Vec<usize> = wanted.into_values().chain(runs.into_values()).chain(first..lines.len()).collect();
    stay.sort_unstable();
    stay.dedup();
    (stay.len() < lines.len()).then(|| stay.into_iter().map(|index| lines[index].clone()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::Change;
    use crate::run::event::Sink as _;
    use crate::run::journal::{Journal, started_actions};

    fn run(number: usize) -> Vec<Event> {
        let (step, node) = (format!("step{}", number % 3), Some("node1".to_owned()));
        let (action, title) = ("1-file".to_owned(), format!("write {}", number % 5));
        vec![
            Event::RunStarted {
                version: "1".to_owned(),
                cluster: "x".to_owned(),
                command: if number == 7 { "undo" } else { "install" }.to_owned(),
                nodes: ["node1".to_owned(), "node2".to_owned()],
                steps: Vec::new(),
                plan: number.to_string(),
            },
            Event::Note { text: "much to read".repeat(20) },
            Event::ActionStarting {
                step: step.clone(),
                action: action.clone(),
                node: node.clone(),
                title: title.clone(),
                change: Change::new("x"),
            },
            Event::ActionDone { step: step.clone(), action, node, title, seconds: 1.0 },
            Event::StepDone { step, changed: true, seconds: 1.0 },
        ]
    }

    #[test]
    fn old_runs_are_dropped_but_the_actions_they_began_are_still_known() {
        let state = tempfile::tempdir().expect("a folder");
        for number in 0..100 {
            let (mut journal, lines) = Journal::open(state.path(), "x").expect("opens");
            assert!(lines.len() <= (RUNS + 1) * 5 + 15 + 6, "{number}: {}", lines.len());
            for event in run(number) {
                journal.event(&event).expect("kept");
            }
        }
        let lines = Journal::read(state.path(), "x").expect("reads");
        assert_eq!(started_actions(&lines).len(), 15, "each action of each step");
        let whole = lines.iter().filter(|line| matches!(&line.event, Event::Note { .. })).count();
        assert_eq!(whole, RUNS + 1);
        assert!(lines.windows(2).all(|pair| pair[0].time <= pair[1].time));
    }

    #[test]
    fn a_short_journal_stays_as_it_is() {
        let state = tempfile::tempdir().expect("a folder");
        let (mut journal, _) = Journal::open(state.path(), "x").expect("opens");
        for event in (0..RUNS).flat_map(run) {
            journal.event(&event).expect("kept");
        }
        assert_eq!(trimmed(&Journal::read(state.path(), "x").expect("reads")), None);
    }
}
