//! What the terminal can show, and text adapted to it: colours, characters, widths.

use console::{measure_text_width, truncate_str};

use crate::change::Risk;
use crate::ui::report::words;

/// The meaning of a text; [`Style`] decides how each tone looks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// Ordinary text.
    Plain,
    /// Most important.
    Strong,
    /// Less important.
    Faint,
    /// Success.
    Good,
    /// A warning.
    Warning,
    /// An error, or data that will be lost.
    Bad,
}

impl From<Risk> for Tone {
    fn from(risk: Risk) -> Tone {
        match risk {
            Risk::None => Tone::Plain,
            Risk::RestartsCluster | Risk::Reboots => Tone::Warning,
            Risk::DestroysData => Tone::Bad,
        }
    }
}

/// What the terminal can show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Style {
    /// Colours and bold.
    pub colour: bool,
    /// Marks and lines beyond ASCII.
    pub unicode: bool,
}

impl Style {
    /// The style for this process, determined by `NO_COLOR`, `TERM` and the locale.
    pub fn detect() -> Self {
        let term = std::env::var("TERM").unwrap_or_default();
        let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let locale = locale(|name| std::env::var(name).ok());
        Self { colour: !no_color, unicode: draws_unicode(&term, &locale) }
    }

    /// Colours a text by its meaning.
    pub fn paint(self, tone: Tone, text: &str) -> String {
        if !self.colour || text.is_empty() {
            return text.to_owned();
        }
        let style = console::Style::new().force_styling(true);
        let style = match tone {
            Tone::Plain => return text.to_owned(),
            Tone::Strong => style.bold(),
            Tone::Faint => style.dim(),
            Tone::Good => style.green(),
            Tone::Warning => style.yellow(),
            Tone::Bad => style.red().bold(),
        };
        style.apply_to(text).to_string()
    }

    /// Reduces a text to one line that is safe to show, with only characters that the terminal can display.
    pub(crate) fn clean(self, text: &str) -> String {
        let text = words::sanitize_line(text);
        if self.unicode || text.is_ascii() {
            return text;
        }
        let mut ascii = String::with_capacity(text.len());
        for character in text.chars() {
            match character {
                '…' => ascii.push_str("..."),
                '–' | '—' => ascii.push('-'),
                '‘' | '’' => ascii.push('\''),
                '“' | '”' => ascii.push('"'),
                character if character.is_ascii() => ascii.push(character),
                _ => ascii.push('?'),
            }
        }
        ascii
    }

    /// One line, truncated to `width`.
    pub(crate) fn line(self, tone: Tone, text: &str, width: usize) -> String {
        self.row(&[(tone, text)], "", width)
    }

    /// A line of left-aligned `parts`, truncated to leave room for the right-aligned text `right`.
    pub(crate) fn row(self, parts: &[(Tone, &str)], right: &str, width: usize) -> String {
        let tail = if self.unicode { "…" } else { "..." };
        let right = self.clean(right);
        let taken = measure_text_width(&right) + 2;
        let (right, mut room) = match width.checked_sub(taken) {
            Some(room) if !right.is_empty() => (right, room),
            _ => (String::new(), width),
        };
        let mut line = String::new();
        for (tone, text) in parts {
            // Trailing spaces separate this part from the next.
            let end = text.trim_end();
            let text = self.clean(end) + &" ".repeat(text.len() - end.len());
            let tail = if tail.chars().count() <= room { tail } else { "" };
            let cut = truncate_str(&text, room, tail);
            line.push_str(&self.paint(*tone, &cut));
            room -= measure_text_width(&cut).min(room);
            if cut != text {
                break;
            }
        }
        if !right.is_empty() {
            line.push_str(&" ".repeat(room + 2));
            line.push_str(&self.paint(Tone::Faint, &right));
        }
        line
    }

    /// Wraps a sentence. The lines after the first are indented by `hang` more columns.
    pub(crate) fn wrap(self, tone: Tone, text: &str, indent: usize, hang: usize, width: usize) -> Vec<String> {
        let text = self.clean(text);
        let mut lines = Vec::new();
        let mut line = " ".repeat(indent);
        for (index, word) in text.split(' ').enumerate() {
            if index > 0 && measure_text_width(&line) + 1 + measure_text_width(word) > width {
                let next = " ".repeat(indent + hang);
                lines.push(std::mem::replace(&mut line, next));
            } else if index > 0 {
                line.push(' ');
            }
            line.push_str(word);
        }
        lines.push(line);
        lines.iter().map(|line| self.paint(tone, line)).collect()
    }
}

/// The number of columns to use. The last column is never used, since writing there may start a new line, and the width
/// is capped so that a duration is not too far from its step.
pub(crate) fn columns(width: usize) -> usize {
    width.saturating_sub(1).clamp(10, 100)
}

/// The number of screen rows that `lines` occupy. Most terminals rewrap lines when the window gets narrower, so there
/// may be more rows than lines.
pub(crate) fn rows(lines: &[String], width: usize) -> usize {
    lines.iter().map(|line| measure_text_width(line).div_ceil(width.max(1)).max(1)).sum()
}

/// The locale that determines the character set: the first of the three variables that is not empty, as in POSIX.
fn locale(get: impl Fn(&str) -> Option<String>) -> String {
    ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(get).find(|value| !value.is_empty()).unwrap_or_default()
}

/// Whether marks and bars may use more than ASCII. The Linux console understands UTF-8, but its fonts lack the marks.
fn draws_unicode(term: &str, locale: &str) -> bool {
    let locale = locale.to_ascii_lowercase();
    term != "linux" && (locale.contains("utf-8") || locale.contains("utf8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unicode_needs_a_locale_and_a_font() {
        assert!(draws_unicode("xterm-256color", "en_US.UTF-8"));
        assert!(draws_unicode("screen", "C.utf8"));
        assert!(!draws_unicode("linux", "en_US.UTF-8"));
        assert!(!draws_unicode("xterm", "POSIX"));
        assert!(!draws_unicode("xterm", ""));
    }

    #[test]
    fn the_first_locale_that_is_not_empty_counts() {
        let set = |name: &str| match name {
            "LC_ALL" => Some(String::new()),
            "LC_CTYPE" => Some("C".to_owned()),
            _ => Some("de_DE.UTF-8".to_owned()),
        };
        assert_eq!(locale(set), "C");
        assert_eq!(locale(|_| None), "");
    }
}
