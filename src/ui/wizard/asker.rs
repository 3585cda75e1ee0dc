//! The interface through which the wizard asks: a terminal, or a script in tests.

use anyhow::Result;

use super::question::{Question, Reply, Values};
use crate::ui::report::style::{Style, Tone};

/// Ctrl-C, or the terminal was closed: nothing was changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("interrupted; nothing was changed")]
pub struct Interrupted;

/// Asks one question at a time, and shows messages in between.
pub trait Asker {
    /// Asks until `judge` accepts the answer. An error from `judge` is shown next to the question.
    ///
    /// # Errors
    /// [`Interrupted`].
    fn ask(&mut self, question: &Question, judge: &dyn Fn(&Values) -> Result<(), String>) -> Result<Reply>;

    /// Prints a message that stays on the screen.
    fn print(&mut self, tone: Tone, text: &str);

    /// Prints lines verbatim; they stay on the screen.
    fn show(&mut self, lines: &[String]);

    /// Runs `work` while showing a busy indicator, and returns the result of `work`.
    fn busy(&mut self, what: &str, work: &mut dyn FnMut() -> Result<()>) -> Result<()>;

    /// The usable width in columns, and what the terminal can show.
    fn page(&self) -> (usize, Style);
}
