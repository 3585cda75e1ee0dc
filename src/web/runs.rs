//! The commands that were started from the page, with their output. They belong to no tab.

use std::collections::VecDeque;
use std::io::{self, BufRead as _, BufReader, PipeReader, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::Serialize;

use crate::node::child;
use crate::run::event::{Event, Sink as _};
use crate::ui::report::plain::Plain;
use crate::ui::report::words;

/// How many finished runs are kept; the journal has the rest.
const KEPT: usize = 20;
/// How many lines of each.
const LINES: usize = 1000;

#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Run {
    id: usize,
    title: String,
    pub(super) command: String,
    output: VecDeque<String>,
    /// What it is doing now.
    activity: String,
    percent: Option<f64>,
    /// `None` while it runs.
    exit_code: Option<i32>,
}

#[derive(Clone)]
struct Shared(Arc<Mutex<Run>>);

#[derive(Default)]
pub(super) struct Runs(Mutex<Vec<Shared>>);

impl Runs {
    /// Starts hapair with these arguments, and returns the number of the run. `then` is called at its end.
    pub(super) fn start(
        &self,
        title: String,
        command: String,
        args: &[String],
        then: impl FnOnce() + Send + 'static,
    ) -> io::Result<usize> {
        let (mut process, output) = child::start(args)?;
        let mut runs = self.lock();
        let id = runs.last().map_or(1, |last| last.lock().id + 1);
        runs.retain(|run| run.lock().id + KEPT > id || run.is_unfinished());
        let run = Shared(Arc::new(Mutex::new(Run { id, title, command, ..Run::default() })));
        runs.push(run.clone());
        std::thread::spawn(move || {
            run.clone().follow(output);
            let code = process.wait().ok().and_then(|status| status.code());
            then();
            run.lock().exit_code = Some(code.unwrap_or(1));
        });
        Ok(id)
    }

    pub(super) fn get(&self, id: usize) -> Option<Run> {
        self.lock().iter().find(|run| run.lock().id == id).map(|run| run.lock().clone())
    }

    /// The latest first, without their output.
    pub(super) fn all(&self) -> Vec<Run> {
        let brief = |run: &Shared| Run { output: VecDeque::new(), ..run.lock().clone() };
        self.lock().iter().rev().map(brief).collect()
    }

    pub(super) fn unfinished(&self) -> Vec<Run> {
        self.all().into_iter().filter(|run| run.exit_code.is_none()).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Shared>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Run> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_unfinished(&self) -> bool {
        self.lock().exit_code.is_none()
    }

    /// Turns the events into the lines that a log would have. What is no event is a message from stderr.
    fn follow(mut self, output: PipeReader) {
        let mut plain = Plain::to(Box::new(self.clone()));
        for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
            // Writing to memory can't fail.
            let Ok(event) = serde_json::from_slice::<Event>(&line) else {
                let _ = self.write(&line);
                continue;
            };
            let _ = plain.event(&event);
            let mut run = self.lock();
            match event {
                Event::ActionStarting { title, .. } => (run.activity, run.percent) = (title, None),
                Event::Waiting { what, progress, .. } => {
                    let detail = progress.as_ref().map(|it| it.detail.as_str()).filter(|detail| !detail.is_empty());
                    run.activity =
                        format!("waiting for {what}{}", detail.map(|it| format!(": {it}")).unwrap_or_default());
                    run.percent = progress.as_ref().and_then(words::percent);
                }
                _ => {}
            }
        }
    }
}

/// Takes whole lines.
impl Write for Shared {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let output = &mut self.lock().output;
        output.extend(String::from_utf8_lossy(bytes).lines().map(str::to_owned));
        output.drain(..output.len().saturating_sub(LINES));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
