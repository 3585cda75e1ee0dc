//! Displays the events of a run: a live list of steps on a terminal, one line per event elsewhere, JSON lines for
//! programs.
//!
//! The reporter is chosen once, at the start. A reporter never fails, because a run must not stop halfway when its
//! output can't be shown. The journal records everything that matters.

mod bars;
pub mod drilled;
mod frame;
pub mod json;
mod lines;
mod model;
pub mod plain;
pub mod style;
pub mod tty;
pub mod words;
#[cfg(test)]
mod writers;

use crate::run::event::Sink;
use crate::terminal;

/// The values of `--format` for a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum Format {
    /// For people, on stderr: a progress list on a terminal, otherwise one line per event.
    #[default]
    Text,
    /// For programs: one JSON object per line on stdout.
    Json,
}

/// Chooses the reporter for this process. A terminal that can't move its cursor gets plain lines.
pub fn choose_reporter(format: Format) -> Box<dyn Sink> {
    match format {
        Format::Json => Box::new(json::Json::stdout()),
        Format::Text if terminal::can_draw() => Box::new(tty::Tty::stderr()),
        Format::Text => Box::new(plain::Plain::stderr()),
    }
}
