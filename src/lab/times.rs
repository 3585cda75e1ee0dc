//! How long the parts of a rehearsal took.

use std::fmt;
use std::time::Instant;

use anyhow::Result;

use crate::run::event::Event;
use crate::run::journal::Journal;
use crate::run::setup::Setup;

/// How long each part took, one line per part.
#[derive(Debug, Default)]
pub struct Times(String);

impl Times {
    fn line(&mut self, what: &str, time: &str) {
        self.0.push_str(&format!("  {what:30} {time}\n"));
    }

    /// Adds a part that started at `began` and ends now.
    pub fn add(&mut self, what: &str, began: Instant) {
        self.line(what, &format!("{:7.1} s", began.elapsed().as_secs_f64()));
    }

    /// Adds the steps of the first install, from the journal. A step's time is the sum over all runs that completed the
    /// step, up to the first run that finished. The time that a killed run spent in its last step isn't included.
    pub fn steps(&mut self, setup: &Setup) -> Result<()> {
        let lines = Journal::read(&setup.state, &setup.answers.cluster)?;
        for (step, time) in step_times(lines.into_iter().map(|line| line.event)) {
            match time {
                Ok(seconds) => self.line(&step, &format!("{seconds:7.1} s")),
                Err(why) => self.line(&step, &why),
            }
        }
        Ok(())
    }
}

/// The seconds of each step, or why it was skipped, in order.
fn step_times(events: impl Iterator<Item = Event>) -> Vec<(String, Result<f64, String>)> {
    let mut steps: Vec<(String, Result<f64, String>)> = Vec::new();
    for event in events {
        let (step, time) = match event {
            Event::StepDone { step, seconds, .. } => (step, Ok(seconds)),
            Event::StepSkipped { step, why } => (step, Err(why)),
            Event::RunDone { .. } => break,
            _ => continue,
        };
        match (steps.iter_mut().find(|(known, _)| *known == step), time) {
            (Some((_, Ok(sum))), Ok(seconds)) => *sum += seconds,
            (Some(_), _) => {}
            (None, time) => steps.push((step, time)),
        }
    }
    steps
}

impl fmt::Display for Times {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_of_several_runs_is_one_line() {
        let done = |step: &str, seconds: f64| Event::StepDone { step: step.to_owned(), changed: true, seconds };
        let skipped = || Event::StepSkipped { step: "xen".to_owned(), why: "no hypervisor here".to_owned() };
        let end = Event::RunDone { changed: 1, seconds: 1.0, summary: Vec::new() };
        let events =
            [done("hosts", 2.0), skipped(), done("hosts", 0.5), skipped(), done("vms", 1.0), end, done("vms", 9.0)];
        assert_eq!(
            step_times(events.into_iter()),
            [
                ("hosts".to_owned(), Ok(2.5)),
                ("xen".to_owned(), Err("no hypervisor here".to_owned())),
                ("vms".to_owned(), Ok(1.0))
            ]
        );
    }
}
