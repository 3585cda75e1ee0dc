//! `hapair status`: whether the pair is healthy, and if not, what to do. Works with one node down; repairs nothing.

pub mod checkpoints;
mod drift;
pub mod figures;
mod json;
pub mod monitor;
pub mod overview;
pub(crate) mod prometheus;
mod text;

use std::time::Duration;

use anyhow::Result;
use console::Term;

use crate::command::{print, print_json};
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::problem::PAIR_OPTIONS;
use crate::exit;
use crate::node::{Pair, quote};
use crate::run::setup::Setup;

pub use checkpoints::Checkpoint;
pub use drift::Drift;

/// The values of `status --format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    /// For people
    Text,
    /// For programs: one object
    Json,
    /// Metrics, for the textfile collector of node_exporter
    Prometheus,
}

/// How to show the status.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub format: Format,
    /// If set, the status is shown repeatedly, with this pause in between.
    pub watch: Option<Duration>,
    /// Leave out the comparison with the answers.
    pub health_only: bool,
}

/// Everything that is shown.
pub struct StatusReport<'a> {
    pub setup: &'a Setup,
    pub status: ClusterStatus,
    /// What differs from the answers.
    pub drift: Drift,
    /// The last result of each step.
    pub checkpoints: Vec<Checkpoint>,
}

impl StatusReport<'_> {
    /// Adds the differences between the nodes and the answers.
    fn compare(&mut self, pair: &Pair, options: Options) {
        // The comparison needs both nodes, and with one of them down there is something more urgent.
        self.drift = if options.health_only {
            return;
        } else if self.status.under_way.iter().any(|run| !run.passing.is_empty()) {
            Drift::NotLooked("a change is under way".to_owned())
        } else if pair.present().all(|(at, _)| self.status.nodes[at].is_ok()) {
            Drift::query(self.setup, pair)
        } else {
            Drift::NotLooked("a node can't be reached".to_owned())
        };
    }

    /// The exit code: 0 if healthy, 1 if degraded, 5 if no node responds.
    fn code(&self) -> u8 {
        if self.status.unreachable() {
            exit::UNREACHABLE
        } else if self.status.problems.is_empty() && !self.status.is_busy() && self.drift.is_none() {
            exit::DONE
        } else {
            exit::STEP_FAILED
        }
    }
}

/// Prints the status and returns the exit code: 0 if healthy, 1 if degraded, 5 if no node responds. Fails if the
/// journal can't be read.
pub fn run(setup: &Setup, options: Options) -> Result<u8> {
    let Some(pause) = options.watch else {
        let pair = setup.connect_available_read_only()?;
        let mut shown = health(setup, &pair, options)?;
        // The comparison takes most of the time, and a person should not wait for it. A program gets a first line that includes it.
        if options.format == Format::Text && Term::stdout().is_term() {
            print(&text::health(&shown))?;
            let headline = text::headline(&shown);
            shown.compare(&pair, options);
            print(&format!("\n{}", text::drift(&shown.drift)))?;
            Some(text::headline(&shown)).filter(|now| *now != headline).map(|now| print(&(now + "\n"))).transpose()?;
        } else {
            shown.compare(&pair, options);
            show(&shown, options.format)?;
        }
        return Ok(shown.code());
    };
    let term = Term::stdout();
    let mut connected: Option<Pair> = None;
    loop {
        let pair = connected.take().map_or_else(|| setup.connect_available_read_only(), Ok)?;
        let mut shown = health(setup, &pair, options)?;
        shown.compare(&pair, options);
        if shown.status.nodes.iter().all(Result::is_ok) {
            connected = Some(pair);
        }
        if term.is_term() && options.format == Format::Text {
            term.clear_screen()?;
        }
        show(&shown, options.format)?;
        // Ctrl-C may end this at any point, since nothing is being changed.
        std::thread::sleep(pause);
    }
}

fn health<'a>(setup: &'a Setup, pair: &Pair, options: Options) -> Result<StatusReport<'a>> {
    let mut status = ClusterStatus::query(&setup.answers, pair);
    status.separate_expected_problems();
    complete_advice(setup, &mut status, options.format == Format::Json);
    Ok(StatusReport {
        setup,
        status,
        drift: Drift::NotLooked("--health".to_owned()),
        checkpoints: checkpoints::all(setup)?,
    })
}

/// Returns the status as `status --health --format json` prints it, but without the checkpoints.
pub fn as_json(setup: &Setup, mut status: ClusterStatus) -> serde_json::Value {
    status.separate_expected_problems();
    complete_advice(setup, &mut status, true);
    json::render(&StatusReport {
        setup,
        status,
        drift: Drift::NotLooked("--health".to_owned()),
        checkpoints: Vec::new(),
    })
}

/// Completes the hapair commands in the remedies, so that they can be run unchanged. `--confirm` is added only for a
/// program, which has no terminal to be prompted on.
fn complete_advice(setup: &Setup, status: &mut ClusterStatus, for_a_program: bool) {
    let options = setup.config.as_ref().map(|config| quote::line(&config.options));
    for remedy in status.problems.iter_mut().flat_map(|problem| &mut problem.remedies) {
        if let Some(options) = &options {
            remedy.command = remedy.command.replace(&format!(" {PAIR_OPTIONS}"), format!(" {options}").trim_end());
        }
        if let Some(name) = remedy.confirm.as_ref().filter(|_| for_a_program) {
            remedy.command = format!("{} --confirm {}", remedy.command, quote::word(name));
        }
    }
}

fn show(shown: &StatusReport<'_>, format: Format) -> Result<()> {
    let text = render(shown, format);
    if format == Format::Json { print_json(&text) } else { print(&text) }
}

fn render(shown: &StatusReport<'_>, format: Format) -> String {
    match format {
        Format::Text => text::render(shown),
        Format::Json => format!("{:#}\n", json::render(shown)),
        Format::Prometheus => prometheus::render(shown),
    }
}

#[cfg(test)]
mod tests;
