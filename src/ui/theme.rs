//! The appearance of dialoguer's prompts. The question itself is printed above the prompt, wrapped to the window.

use std::cell::RefCell;
use std::fmt;

use super::report::style::{Style, Tone};

/// Width of the marker in front of the typed text and of the selected choice.
pub const INDENT: usize = 3;

/// The theme of one prompt.
#[derive(Debug)]
pub struct Theme {
    style: Style,
    width: usize,
    /// The labels of a list, and whether each can be selected. dialoguer gets only the indexes: it would count the
    /// bytes of a long label as columns, and then clear lines that it did not draw.
    choices: Vec<(String, bool)>,
    drawn: RefCell<Vec<Vec<String>>>,
}

impl Theme {
    /// A theme for a text or password prompt.
    pub fn new(style: Style) -> Self {
        Self::list(style, 0, Vec::new())
    }

    /// A theme for a selection among `choices`, `width` columns wide.
    pub fn list(style: Style, width: usize, choices: Vec<(String, bool)>) -> Self {
        Self { style, width, choices, drawn: RefCell::default() }
    }

    /// The lines of the last `count` choices that were drawn.
    pub fn drawn(&self, count: usize) -> Vec<String> {
        self.drawn.borrow().iter().rev().take(count).flatten().cloned().collect()
    }

    /// Renders a choice: the selected choice in full, any other truncated to one line.
    pub fn choice(&self, index: usize, active: bool) -> Vec<String> {
        let (style, Some((text, open))) = (self.style, self.choices.get(index)) else { return Vec::new() };
        let tone = |usual: Tone| if *open { usual } else { Tone::Faint };
        if !active {
            return vec![style.line(tone(Tone::Plain), &format!("   {text}"), self.width)];
        }
        let mut lines = style.wrap(Tone::Plain, text, INDENT, 2, self.width);
        for line in &mut lines {
            *line = style.line(tone(Tone::Strong), line, self.width);
        }
        lines[0] = self.sign() + &lines[0].replacen("   ", "", 1);
        lines
    }

    fn sign(&self) -> String {
        self.style.paint(Tone::Good, if self.style.unicode { " ❯ " } else { " > " })
    }
}

impl dialoguer::theme::Theme for Theme {
    fn format_input_prompt(&self, out: &mut dyn fmt::Write, _: &str, _: Option<&str>) -> fmt::Result {
        out.write_str(&self.sign())
    }

    fn format_password_prompt(&self, out: &mut dyn fmt::Write, _: &str) -> fmt::Result {
        out.write_str(&self.sign())
    }

    /// Leaves room for the page number.
    fn format_select_prompt(&self, out: &mut dyn fmt::Write, _: &str) -> fmt::Result {
        out.write_str("  ")
    }

    fn format_select_prompt_item(&self, out: &mut dyn fmt::Write, number: &str, active: bool) -> fmt::Result {
        let lines = self.choice(number.parse().map_err(|_| fmt::Error)?, active);
        out.write_str(&lines.join("\n"))?;
        self.drawn.borrow_mut().push(lines);
        Ok(())
    }
}
