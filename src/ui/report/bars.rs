//! The changing part of the screen: one bar of indicatif's `MultiProgress` for each row.

use std::io::{self, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle, TermLike};

use super::style::{Style, rows};

/// The length of every bar, in hundredths of a percent.
const LENGTH: u64 = 10_000;

/// A row of text with an optional progress gauge.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Row {
    pub(super) before: String,
    /// The gauge's percentage, and its width in columns.
    pub(super) gauge: Option<(f64, usize)>,
    pub(super) after: String,
}

impl From<String> for Row {
    fn from(before: String) -> Self {
        Self { before, ..Self::default() }
    }
}

pub(super) struct Bars {
    multi: MultiProgress,
    shown: Vec<(ProgressBar, Row)>,
    terminal: Terminal,
    style: Style,
}

impl Bars {
    pub(super) fn new(out: Box<dyn Write + Send>, style: Style) -> Self {
        let state =
            State { out, size: (24, 80), text: String::new(), lines: Vec::new(), drawn: Vec::new(), ended: false };
        let terminal = Terminal(Arc::new(Mutex::new(state)));
        // `draw` triggers each redraw explicitly.
        let target = ProgressDrawTarget::term_like_with_hz(Box::new(terminal.clone()), 1);
        Self { multi: MultiProgress::with_draw_target(target), shown: Vec::new(), terminal, style }
    }

    /// Prints `lines` permanently and redraws `rows` below them. Does nothing if nothing has changed.
    pub(super) fn draw(&mut self, lines: &[String], rows: Vec<Row>, size: (usize, usize)) {
        let resized = std::mem::replace(&mut self.terminal.state().size, size) != size;
        if lines.is_empty() && !resized && rows.iter().eq(self.shown.iter().map(|(_, row)| row)) {
            return;
        }
        let rewrapped = self.terminal.state().rewrapped();
        self.multi.suspend(|| self.terminal.state().print(rewrapped, lines));
        for (bar, _) in self.shown.split_off(rows.len().min(self.shown.len())) {
            self.multi.remove(&bar);
        }
        while self.shown.len() < rows.len() {
            self.shown.push((self.multi.add(ProgressBar::new(LENGTH)), Row::default()));
        }
        for ((bar, old), row) in self.shown.iter_mut().zip(rows).filter(|((_, old), row)| old != row) {
            let (percent, gauge) =
                row.gauge.map_or((0.0, String::new()), |(it, cells)| (it, format!("{{bar:{cells}}}")));
            if let Ok(template) = ProgressStyle::with_template(&format!("{{prefix}}{gauge}{{msg}}")) {
                bar.set_style(template.progress_chars(if self.style.unicode {
                    "█▉▊▋▌▍▎▏░"
                } else {
                    "##-"
                }));
            }
            bar.set_prefix(row.before.clone());
            bar.set_message(row.after.clone());
            #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // 0 to 100, see words::percent
            bar.update(|state| state.set_pos((percent * 100.0) as u64));
            *old = row;
        }
        // Redraws all bars, or clears their area if there are none.
        self.multi.suspend(|| ());
        self.terminal.state().send(self.shown.is_empty());
    }

    /// Leaves the rows as they are, and shows the cursor below them.
    pub(super) fn leave(&mut self) {
        self.multi.set_draw_target(ProgressDrawTarget::hidden());
        let mut state = self.terminal.state();
        state.text = if self.shown.is_empty() { String::new() } else { "\r\n".to_owned() };
        state.send(true);
    }

    /// The rows as they were drawn.
    #[cfg(test)]
    pub(super) fn lines(&self) -> Vec<String> {
        self.terminal.state().drawn.clone()
    }
}

/// A terminal wrapper that works around two limits of indicatif. First, indicatif ends a line by padding it to the edge
/// instead of with a line break, so resizing the window would run the lines together. Second, indicatif writes piece by
/// piece, which flickers.
#[derive(Clone)]
struct Terminal(Arc<Mutex<State>>);

struct State {
    out: Box<dyn Write + Send>,
    /// Rows and columns.
    size: (usize, usize),
    /// Output that has not been written yet.
    text: String,
    /// The lines that indicatif is drawing, and (`drawn`) the lines of the previous frame.
    lines: Vec<String>,
    drawn: Vec<String>,
    /// Whether the last line is complete.
    ended: bool,
}

impl State {
    /// The number of extra rows, unknown to indicatif, that the drawn lines occupy after the window became narrower.
    fn rewrapped(&self) -> usize {
        rows(&self.drawn, self.size.1) - self.drawn.len()
    }

    fn print(&mut self, up: usize, lines: &[String]) {
        self.shift(up, 'A');
        // Clear everything at once, not line by line: a line whose end was cleared may still count as full when the
        // terminal rewraps.
        self.text.push_str("\r\x1b[J");
        self.text.extend(lines.iter().flat_map(|line| [line, "\r\n"]));
    }

    fn shift(&mut self, count: usize, direction: char) {
        if count > 0 {
            self.text.push_str(&format!("\x1b[{count}{direction}"));
        }
    }

    /// Sends the frame in a single write, so that a half-drawn screen is never seen, not even after a kill. Errors are
    /// ignored, because a closed terminal is no reason to stop a run.
    fn send(&mut self, cursor: bool) {
        // Synchronised output: terminals that support it show everything at once, others ignore it.
        let text = format!("\x1b[?2026h{}\x1b[?25{}\x1b[?2026l", self.text, if cursor { 'h' } else { 'l' });
        self.text.clear();
        let _ = self.out.write_all(text.as_bytes()).and_then(|()| self.out.flush());
    }
}

impl Terminal {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[allow(clippy::unnecessary_wraps, reason = "as the methods of the trait")]
    fn shift(&self, count: usize, direction: char) -> io::Result<()> {
        self.state().shift(count, direction);
        Ok(())
    }
}

impl std::fmt::Debug for Terminal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Terminal")
    }
}

impl TermLike for Terminal {
    /// Wider than any row, so that indicatif counts each row as one line. Rows are truncated to the window, never
    /// wrapped.
    fn width(&self) -> u16 {
        256
    }
    fn height(&self) -> u16 {
        u16::MAX
    }
    fn move_cursor_up(&self, count: usize) -> io::Result<()> {
        self.shift(count, 'A')
    }
    fn move_cursor_down(&self, count: usize) -> io::Result<()> {
        self.shift(count, 'B')
    }
    fn move_cursor_right(&self, count: usize) -> io::Result<()> {
        self.shift(count, 'C')
    }
    fn move_cursor_left(&self, count: usize) -> io::Result<()> {
        self.shift(count, 'D')
    }
    fn write_line(&self, text: &str) -> io::Result<()> {
        self.state().text.push_str(&format!("{text}\r\n"));
        Ok(())
    }
    fn write_str(&self, text: &str) -> io::Result<()> {
        let mut state = self.state();
        if text.bytes().all(|byte| byte == b' ') {
            state.ended = true;
            return Ok(());
        }
        let start = if std::mem::take(&mut state.ended) { "\r\n" } else { "" };
        // The row may have been laid out for the previous window size.
        let text = console::truncate_str(text, state.size.1, "");
        // No automatic line breaks: a character that is wider than expected must not start a new row, since rows are counted.
        state.text.push_str(&format!("{start}\x1b[?7l{text}\x1b[?7h"));
        state.lines.push(text.into_owned());
        Ok(())
    }
    fn clear_line(&self) -> io::Result<()> {
        self.state().text.push_str("\r\x1b[2K");
        Ok(())
    }
    fn flush(&self) -> io::Result<()> {
        let mut state = self.state();
        (state.drawn, state.ended) = (std::mem::take(&mut state.lines), false);
        Ok(())
    }
}
