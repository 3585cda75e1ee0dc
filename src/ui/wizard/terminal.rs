//! Asks questions on the terminal. Each question is drawn below the finished output, and is redrawn after help, an
//! invalid answer or a resize.

use std::io::{self, IsTerminal as _, Write as _};
use std::time::Duration;

use anyhow::{Context as _, Result};
use console::Term;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

use super::asker::{Asker, Interrupted};
use super::keys::End;
use super::prompt::{self, Entry};
use super::question::{Choice, ChoiceEffect, Kind, Question, Reply, Values};
use super::sheet::{answered, heading, sheet};
use crate::answers::MASK;
use crate::terminal;
use crate::ui::report::style::{Style, Tone, columns, rows};

/// Whether questions can be asked: stdin and stderr are a terminal, and it can move its cursor.
pub fn is_interactive() -> bool {
    io::stdin().is_terminal() && terminal::can_draw()
}

/// A guard that turns off echo and line editing. When the guard is dropped, Ctrl-C is a signal again but echo stays
/// off, since type-ahead for the next question may be a password. [`terminal::restore`] turns echo on again.
struct Quiet;

impl Quiet {
    /// If `signals` is true, Ctrl-C remains a signal and is not read as a key.
    fn start(signals: bool) -> Result<Self> {
        let now = tcgetattr(io::stdin()).context("reading the terminal's modes")?;
        let quiet = Self::modes(terminal::original_modes_or_save(now), signals);
        tcsetattr(io::stdin(), OptionalActions::Now, &quiet).context("setting the terminal's modes")?;
        Ok(Self)
    }

    fn modes(before: &Termios, signals: bool) -> Termios {
        let mut quiet = before.clone();
        quiet.local_modes &= !(LocalModes::ECHO | LocalModes::ICANON);
        if !signals {
            quiet.local_modes &= !LocalModes::ISIG;
        }
        quiet
    }
}

impl Drop for Quiet {
    fn drop(&mut self) {
        if let Some(before) = terminal::saved_modes() {
            let _ = tcsetattr(io::stdin(), OptionalActions::Now, &Self::modes(before, true));
        }
    }
}

/// The wizard's terminal.
pub struct Terminal {
    term: Term,
    style: Style,
    /// The heading that was shown last.
    part: &'static str,
    /// Answered questions at the very end of the screen: their lines, and the heading that was shown before them.
    tail: Vec<(Vec<String>, &'static str)>,
}

impl Default for Terminal {
    fn default() -> Self {
        Self::new()
    }
}

impl Terminal {
    /// Draws on stderr, because stdout is for the output of commands.
    pub fn new() -> Self {
        Self { term: Term::stderr(), style: Style::detect(), part: "", tail: Vec::new() }
    }

    /// Erases `rows` rows above the cursor.
    fn erase(&mut self, rows: usize) -> Result<()> {
        self.write(&if rows > 0 { format!("\r\x1b[{rows}A\x1b[J") } else { "\r\x1b[J".to_owned() })
    }

    fn print(&mut self, lines: &[String]) -> Result<()> {
        self.write(&lines.iter().flat_map(|line| [line, "\r\n"]).collect::<String>())
    }

    fn write(&mut self, text: &str) -> Result<()> {
        self.term.write_all(text.as_bytes()).and_then(|()| self.term.flush()).map_err(|_| Interrupted.into())
    }

    fn explain(&mut self, question: &Question) -> Result<()> {
        let (width, style) = self.page();
        let mut lines = vec![String::new()];
        lines.extend(style.wrap(Tone::Strong, &question.text, 1, 0, width));
        for text in std::iter::once("").chain(question.more.lines()) {
            lines.extend(style.wrap(Tone::Plain, text, 1, 0, width));
        }
        lines.push(String::new());
        self.tail.clear();
        self.print(&lines)
    }

    /// Removes the last answer from the screen.
    fn erase_last_answer(&mut self) -> Result<()> {
        let Some((lines, part)) = self.tail.pop() else { return Ok(()) };
        self.part = part;
        self.erase(rows(&lines, terminal::size().1))
    }

    /// The result of pressing Enter with the current input: the values and the input that gave them, or an error
    /// message.
    fn parse_entry(question: &Question, entry: &Entry) -> Result<(Values, String), String> {
        match &question.kind {
            Kind::Choose { choices, .. } => match choices.get(entry.at) {
                Some(choice) if !choice.label.to_lowercase().starts_with(&entry.text.to_lowercase()) => {
                    Err(entry.no_match_message())
                }
                Some(Choice { label, take: ChoiceEffect::Values(values) }) => Ok((values.clone(), label.clone())),
                Some(Choice { take: ChoiceEffect::Disabled(why), .. }) => Err(format!("This can't be used: {why}.")),
                None => Err("There is nothing to choose from.".to_owned()),
            },
            Kind::Text { default, check } => {
                let typed = entry.text.trim().to_owned();
                let text = if typed.is_empty() { default.clone().unwrap_or_default() } else { typed };
                if text.is_empty() && default.is_none() {
                    return Err("Type an answer; there is no default.".to_owned());
                }
                check(&text).map(|values| (values, text))
            }
            Kind::Secret { check } => {
                if entry.text.is_empty() {
                    return Err("Type it; your input is not shown.".to_owned());
                }
                check(&entry.text).map(|values| (values, entry.text.clone()))
            }
        }
    }
}

impl Asker for Terminal {
    fn ask(&mut self, question: &Question, judge: &dyn Fn(&Values) -> Result<(), String>) -> Result<Reply> {
        let _quiet = Quiet::start(false)?;
        let secret = matches!(question.kind, Kind::Secret { .. });
        let list = if let Kind::Choose { default, .. } = question.kind { Some(default) } else { None };
        let mut entry = Entry { at: list.unwrap_or(0), ..Entry::default() };
        loop {
            let (size, new) = (terminal::size(), self.part != question.part);
            let above = sheet(question, entry.wrong.as_deref(), new, size, self.style);
            self.print(&above)?;
            // The cursor needs a row of its own.
            let room = size.0.saturating_sub(above.len() + 1);
            let (end, left) =
                prompt::ask(&question.kind, &mut entry, size, room, self.style).map_err(|_| Interrupted)?;
            self.erase(left + rows(&above, terminal::size().1))?;
            match end {
                End::Interrupt => return Err(Interrupted.into()),
                End::Escape => return self.erase_last_answer().map(|()| Reply::Back),
                End::Resize => {}
                End::Key('?') if list.is_some() || entry.text.is_empty() => self.explain(question)?,
                End::Key(key) => entry.key(&question.kind, key),
                End::Enter if secret && entry.text == "?" => self.explain(question)?,
                End::Enter => {
                    match Self::parse_entry(question, &entry).and_then(|taken| judge(&taken.0).map(|()| taken)) {
                        Ok((values, input)) => {
                            let mut lines = if new { heading(question.part, self.style).to_vec() } else { Vec::new() };
                            lines.push(answered(question, if secret { MASK } else { &input }, size.1, self.style));
                            self.print(&lines)?;
                            self.tail.push((lines, std::mem::replace(&mut self.part, question.part)));
                            return Ok(Reply::Answer { input, values });
                        }
                        Err(wrong) => entry.wrong = Some(wrong),
                    }
                }
            }
        }
    }

    fn print(&mut self, tone: Tone, text: &str) {
        let (width, style) = self.page();
        let lines: Vec<String> = text.lines().flat_map(|line| style.wrap(tone, line, 1, 2, width)).collect();
        self.show(&lines);
    }

    fn show(&mut self, lines: &[String]) {
        self.tail.clear();
        let _ = self.print(lines);
    }

    fn busy(&mut self, what: &str, work: &mut dyn FnMut() -> Result<()>) -> Result<()> {
        let _quiet = Quiet::start(true)?;
        let bar = indicatif::ProgressBar::new_spinner().with_message(what.to_owned());
        let ticks = if self.style.unicode { "⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏ " } else { "|/-\\ " };
        if let Ok(style) = indicatif::ProgressStyle::with_template(" {spinner} {wide_msg} {elapsed}") {
            bar.set_style(style.tick_chars(ticks));
        }
        bar.enable_steady_tick(Duration::from_millis(120));
        let result = work();
        bar.finish_and_clear();
        result
    }

    fn page(&self) -> (usize, Style) {
        (columns(terminal::size().1), self.style)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        terminal::restore();
    }
}
