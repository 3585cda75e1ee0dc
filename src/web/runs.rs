//! The commands that were started from the web interface, with their output. A run is independent of any browser tab.

use std::collections::VecDeque;
use std::io::{self, BufRead as _, BufReader, PipeReader, Write};
use std::process::Child;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use rustix::process::{Pid, Signal, kill_process};
use serde::Serialize;

use super::call::{Refusal, Reply};
use super::roles::Person;
use crate::exit;
use crate::run::event::{Event, Sink as _};
use crate::ui::report::plain::Plain;
use crate::ui::report::words;

/// How many finished runs are kept; the journal has the rest.
const MAX_FINISHED_RUNS: usize = 50;
/// How many lines of output are kept for each run.
const LINES: usize = 1000;
/// How long a request waits to learn whether its command is refused.
const REFUSAL_WAIT: Duration = Duration::from_secs(20);

#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Run {
    pub(super) id: usize,
    /// The user who started the run; `None` under `hapair web`, which has no logins.
    user: Option<String>,
    /// The process id, by which `status` identifies the run.
    pub(super) process: u32,
    title: String,
    pub(super) command: String,
    pub(super) output: VecDeque<String>,
    /// What the run is currently doing.
    activity: String,
    percent: Option<f64>,
    /// `None` until the run has ended.
    pub(super) exit_code: Option<i32>,
    cancelled: bool,
    /// The page that the browser opens after a success.
    pub(super) next_page: Option<String>,
    /// Whether the command has passed its checks, and has started an action.
    #[serde(skip)]
    pub(super) has_begun: bool,
    /// Set before the process is reaped, after which its id may belong to another process.
    #[serde(skip)]
    is_ending: bool,
}

#[derive(Clone)]
struct SharedRun(Arc<Mutex<Run>>);

impl Run {
    pub(super) fn new(title: String, command: String, person: &Person) -> Self {
        Self { title, command, user: person.name.clone(), ..Self::default() }
    }

    /// Whether this person may see the run. Access is restricted because the output may show files of the nodes.
    fn is_visible_to(&self, person: &Person) -> bool {
        person.is_administrator() || self.user == person.name
    }
}

/// The runs, and the id that precedes the first run's id.
pub(super) struct Runs(Mutex<Vec<SharedRun>>, usize);

impl Runs {
    pub(super) fn after(number: usize) -> Self {
        Self(Mutex::default(), number)
    }

    /// Assigns an id to a started run, and collects its output. `then` is called with the exit code when the run ends.
    /// Returns as soon as the run has begun its first action or has ended.
    pub(super) fn follow(
        &self,
        run: Run,
        (mut process, output): (Child, PipeReader),
        then: impl FnOnce(i32) + Send + 'static,
    ) -> Run {
        let mut runs = self.lock();
        let id = runs.last().map_or(self.1, |last| last.lock().id) + 1;
        runs.retain(|run| run.lock().id + MAX_FINISHED_RUNS > id || run.is_unfinished());
        let run = SharedRun(Arc::new(Mutex::new(Run { id, process: process.id(), ..run })));
        runs.push(run.clone());
        drop(runs);
        let (started, since) = (run.clone(), Instant::now());
        std::thread::spawn(move || {
            run.clone().follow(output);
            run.lock().is_ending = true;
            // A process that is cancelled before it handles signals has changed nothing.
            let killed = if run.lock().cancelled { exit::INTERRUPTED } else { exit::STEP_FAILED };
            let code = process.wait().ok().and_then(|status| status.code()).unwrap_or(killed.into());
            then(code);
            run.lock().exit_code = Some(code);
        });
        while since.elapsed() < REFUSAL_WAIT && started.is_unfinished() && !started.lock().has_begun {
            std::thread::sleep(Duration::from_millis(10));
        }
        started.lock().clone()
    }

    /// Has the effect of one Ctrl-C: the run stops as soon as that is safe. A second signal would end the run at once, so
    /// none is sent.
    pub(super) fn cancel(&self, id: usize, person: &Person) -> Reply<Run> {
        self.get(id, person)?;
        for shared in self.lock().iter().filter(|run| run.lock().id == id) {
            let mut run = shared.lock();
            if run.is_ending {
                return Err(Refusal(StatusCode::CONFLICT, "This run has already ended.".to_owned()));
            }
            if !std::mem::replace(&mut run.cancelled, true) {
                Pid::from_raw(run.process.try_into()?).map(|pid| kill_process(pid, Signal::TERM)).transpose()?;
            }
        }
        self.get(id, person)
    }

    pub(super) fn get(&self, id: usize, person: &Person) -> Reply<Run> {
        let run = self.lock().iter().find(|run| run.lock().id == id).map(|run| run.lock().clone());
        run.filter(|run| run.is_visible_to(person))
            .ok_or_else(|| Refusal::not_found("This run is no longer kept, or not yours; see the history."))
    }

    /// The runs that this person may see, latest first, without their output.
    pub(super) fn all(&self, person: &Person) -> Vec<Run> {
        let brief = |run: &SharedRun| Run { output: VecDeque::new(), ..run.lock().clone() };
        self.lock().iter().rev().map(brief).filter(|run| run.is_visible_to(person)).collect()
    }

    pub(super) fn unfinished(&self) -> Vec<Run> {
        self.unfinished_of(&Person::with_address(false))
    }

    pub(super) fn unfinished_of(&self, person: &Person) -> Vec<Run> {
        self.all(person).into_iter().filter(|run| run.exit_code.is_none()).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<SharedRun>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SharedRun {
    fn lock(&self) -> MutexGuard<'_, Run> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_unfinished(&self) -> bool {
        self.lock().exit_code.is_none()
    }

    /// Converts the run's events into log lines. A line that is not an event is a message from stderr.
    fn follow(mut self, output: PipeReader) {
        let mut plain = Plain::to(Box::new(self.clone()));
        for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
            // Writing to memory can't fail.
            let Ok(event) = serde_json::from_slice::<Event>(&line) else {
                // The advice to press Ctrl-C again does not apply here.
                let _ = self.write(
                    String::from_utf8_lossy(&line).split("; press Ctrl-C").next().unwrap_or_default().as_bytes(),
                );
                continue;
            };
            let _ = plain.event(&event);
            let mut run = self.lock();
            run.has_begun |= matches!(event, Event::ActionStarting { .. } | Event::Waiting { .. });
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

/// Each write must consist of whole lines.
impl Write for SharedRun {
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
