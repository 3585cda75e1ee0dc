//! A question's prompt, by dialoguer: a selection, a line of text or a password.

use std::io;

use console::{Term, measure_text_width};
use dialoguer::{Input, Password, Select};

use super::keys::{self, End, Mode};
use super::question::{Choice, ChoiceEffect, Kind};
use crate::terminal;
use crate::ui::report::style::{Style, columns, rows};
use crate::ui::theme::{INDENT, Theme};

/// What the user has entered at a question so far.
#[derive(Debug, Default)]
pub(super) struct Entry {
    /// The selected index in the list.
    pub(super) at: usize,
    /// The typed text; in a list, the first letters of a choice.
    pub(super) text: String,
    /// The validation error for the current input.
    pub(super) wrong: Option<String>,
}

/// Shows the prompt once, in `room` rows of a window of this `size`. Returns what ended the prompt, and how many rows
/// dialoguer left on the screen: dialoguer counts neither the wrapped rows of a long input, nor the rows added when the
/// window gets narrower.
pub(super) fn ask(
    kind: &Kind,
    entry: &mut Entry,
    size: (usize, usize),
    room: usize,
    style: Style,
) -> io::Result<(End, usize)> {
    let (term, theme) = (Term::stderr(), Theme::new(style));
    let width = || terminal::size().1;
    match kind {
        Kind::Choose { choices, .. } => {
            let theme = Theme::list(style, columns(size.1), choices.iter().map(label).collect());
            let tallest = (0..choices.len()).map(|index| theme.choice(index, true).len()).max().unwrap_or(1);
            let paged = choices.len() + tallest - 1 > room;
            let page = if paged { room.saturating_sub(tallest).max(1) } else { choices.len() };
            let select = Select::with_theme(&theme).items(0..choices.len()).default(entry.at).max_length(page);
            let select = if paged { select.with_prompt("") } else { select };
            let (at, end) = keys::run_prompt(Mode::Select, size, || select.report(false).interact_on(&term))?;
            if at != entry.at {
                *entry = Entry { at, ..Entry::default() };
            }
            let drawn = theme.drawn(page);
            Ok((end, rows(&drawn, width()) - drawn.len()))
        }
        Kind::Text { .. } => {
            let input = Input::<String>::with_theme(&theme).with_initial_text(&entry.text).allow_empty(true);
            let (text, end) = keys::run_prompt(Mode::Input, size, || input.report(false).interact_text_on(&term))?;
            entry.text = text;
            Ok((end, (INDENT + measure_text_width(&entry.text) - 1) / width()))
        }
        Kind::Secret { .. } => {
            let password = Password::with_theme(&theme).allow_empty_password(true).report(false);
            let (text, end) = keys::run_prompt(Mode::Password, size, || password.interact_on(&term))?;
            entry.text = text;
            Ok((end, 0))
        }
    }
}

fn label(choice: &Choice) -> (String, bool) {
    match &choice.take {
        ChoiceEffect::Values(_) => (choice.label.clone(), true),
        ChoiceEffect::Disabled(why) => (format!("{} ({why})", choice.label), false),
    }
}

impl Entry {
    /// Handles a key that dialoguer doesn't know.
    pub(super) fn key(&mut self, kind: &Kind, key: char) {
        match (key, kind) {
            // Ctrl-U and Ctrl-W as in a shell.
            ('\x15', _) => self.text.clear(),
            ('\x17', _) => self.text.truncate(self.text.trim_end().rfind(' ').map_or(0, |space| space + 1)),
            ('\x08' | '\x7f', _) => drop(self.text.pop()),
            ('\t', Kind::Text { default: Some(default), .. }) if self.text.is_empty() => self.text.clone_from(default),
            _ if key.is_control() => {}
            _ => self.text.push(key),
        }
        self.wrong = None;
        if let Kind::Choose { choices, .. } = kind
            && !self.text.is_empty()
        {
            let typed = self.text.to_lowercase();
            match choices.iter().position(|choice| choice.label.to_lowercase().starts_with(&typed)) {
                Some(at) => self.at = at,
                None => self.wrong = Some(self.no_match_message()),
            }
        }
    }

    pub(super) fn no_match_message(&self) -> String {
        format!(
            "Nothing in this list begins with `{}`. Move with Up and Down, or delete what you typed with Backspace.",
            self.text
        )
    }
}
