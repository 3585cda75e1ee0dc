//! Finds typos ("slips") in a file that can't be loaded: places that YAML reads differently from what the author meant.
//! Each typo is reported at its position and corrected in a copy, so that all other problems are reported in the same
//! run.
//!
//! The scanner works line by line and relies on the structure of an answers file. It never runs on a valid file.

use std::ops::Range;

use super::report::suggests_secret;
use crate::answers::edit::in_single_quotes;
use crate::answers::fields;
use crate::answers::tree::{At, Flaw, TAB};

/// Replaces a range of characters with a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Edit {
    pub(crate) range: Range<usize>,
    pub(crate) text: String,
}

#[derive(Debug, Clone)]
pub(crate) struct Typo {
    /// The problem to report.
    pub(crate) flaw: Flaw,
    /// The correction; `None` if it can't be guessed.
    pub(crate) edit: Option<Edit>,
}

/// The scan stops after this many typos.
const MAX_TYPOS: usize = 20;

/// Limits on file size and line length that no answers file reaches. A larger file is not scanned.
const MAX_FILE_BYTES: usize = 64 * 1024;
const LONGEST_LINE: usize = 1000;

/// Characters with a special meaning in YAML at the start of a value.
const INDICATORS: &str = "!&*|>%@`";

/// More characters with a special meaning at the start of a value. Outside a secret they are probably intended.
const STRUCTURE: &str = ",[]{}#?-:";

const QUOTES: &str = "“”„‟‘’‚‛«»‹›";

/// Characters that look like a space, or like nothing.
pub(crate) fn invisible(c: char) -> bool {
    matches!(c, '\u{85}' | '\u{a0}' | '\u{ad}' | '\u{1680}' | '\u{180e}' | '\u{2000}'..='\u{200f}' | '\u{2028}'..='\u{202f}'
        | '\u{205f}'..='\u{2064}' | '\u{2066}'..='\u{2069}' | '\u{3000}' | '\u{feff}')
}

/// All typos in a text, in order.
pub(crate) fn find(source: &str) -> Vec<Typo> {
    if source.len() > MAX_FILE_BYTES || source.split(['\n', '\r']).any(|line| line.len() > LONGEST_LINE) {
        return Vec::new();
    }
    let chars: Vec<char> = source.chars().collect();
    let mut scan = Scan { chars: &chars, line: 0, start: 0, at: 0, end: 0, depth: 0, slips: Vec::new() };
    let mut block: Option<usize> = None;
    while scan.start <= chars.len() && scan.slips.len() < MAX_TYPOS {
        scan.line += 1;
        let ends = |c: &char| matches!(c, '\n' | '\r');
        scan.end = chars[scan.start..].iter().position(ends).map_or(chars.len(), |found| scan.start + found);
        let next = scan.end + usize::from(chars[scan.end..].starts_with(&['\r', '\n']));
        scan.at = scan.start;
        let indent = chars[scan.start..scan.end].iter().take_while(|c| **c == ' ').count();
        let blank = indent == scan.end - scan.start;
        // The lines of a block scalar (`|`) are plain text.
        if block.is_some_and(|outer| !blank && indent <= outer) {
            block = None;
        }
        if !blank && block.is_none() && scan.line() {
            block = Some(indent);
        }
        scan.start = next + 1;
    }
    scan.slips
}

struct Scan<'a> {
    chars: &'a [char],
    /// Number of the current line, and where it starts and ends.
    line: usize,
    start: usize,
    end: usize,
    /// The position of the next character.
    at: usize,
    /// The number of open brackets.
    depth: usize,
    slips: Vec<Typo>,
}

impl Scan<'_> {
    fn peek(&self) -> Option<char> {
        self.char(self.at)
    }

    fn char(&self, at: usize) -> Option<char> {
        (at < self.end).then(|| self.chars[at])
    }

    fn text(&self, from: usize, to: usize) -> String {
        self.chars[from.min(to)..to].iter().collect()
    }

    fn slip(&mut self, at: usize, message: impl Into<String>, edit: Option<Edit>) {
        let at = At { line: self.line, column: at - self.start + 1, start: at, end: at };
        self.slips.push(Typo { flaw: Flaw { at, message: message.into() }, edit });
    }

    /// Reports a typo that is corrected by replacing `range` with `text`.
    fn correct(&mut self, at: usize, message: impl Into<String>, range: Range<usize>, text: impl Into<String>) {
        self.slip(at, message, Some(Edit { range, text: text.into() }));
    }

    /// Reports the value up to `end`, which has to be quoted as a whole.
    fn unquoted(&mut self, end: usize, reason: &str, value: &str) {
        let or = if reason.contains("itself") { ", or" } else { ";" };
        let message =
            format!("{reason}{or} put the whole value in single quotes ('...'), and double any apostrophe in it");
        self.correct(self.at, message, self.at..end, in_single_quotes(value));
    }

    /// Advances to the next character that is not a space, and reports characters that only look like a space.
    fn space(&mut self) {
        while let Some(c) = self.peek().filter(|c| matches!(c, ' ' | '\t') || invisible(*c)) {
            if invisible(c) {
                self.hidden(self.at);
            }
            self.at += 1;
        }
    }

    fn hidden(&mut self, at: usize) {
        let c = self.chars[at];
        let (name, text) = match c {
            '\u{a0}' | '\u{202f}' => ("a no-break space", " "),
            c if c.is_whitespace() => ("an unusual space", " "),
            _ => ("an invisible character", ""),
        };
        let message = format!(
            "there is {name} (U+{:04X}) here, which often comes with text copied from a web page or a document; delete it, and type a plain space if one belongs here",
            u32::from(c)
        );
        self.correct(at, message, at..at + 1, text);
    }

    /// Scans one line. Returns true if a block scalar follows that begins with `|` or `>`.
    fn line(&mut self) -> bool {
        if self.chars[self.start..self.end].starts_with(&['`'; 3]) {
            let message = "this line is part of the page that the answers were copied from; delete it";
            self.correct(self.start, message, self.start..self.end, "");
            return false;
        }
        if self.depth == 0 {
            while self.peek().is_some_and(|c| c == ' ' || c == '\t' || invisible(c)) {
                // A comment may be indented with anything.
                let rest = self.text(self.at, self.end);
                if self.peek() == Some('\t') && !rest.trim_start().is_empty() && !rest.trim_start().starts_with('#') {
                    self.slip(self.at, TAB, None);
                    return false;
                }
                if self.peek().is_some_and(invisible) {
                    self.hidden(self.at);
                }
                self.at += 1;
            }
            while let Some(dash @ ('-' | '–' | '—' | '•')) = self.peek() {
                let spaced = self.char(self.at + 1).is_none_or(|c| c.is_whitespace() || invisible(c));
                if dash == '-' && !spaced && self.known_key(self.at + 1).is_some() {
                    let message = "a space is missing after the dash; a list item begins with `- `";
                    self.correct(self.at, message, self.at + 1..self.at + 1, " ");
                } else if !spaced {
                    break;
                } else if dash != '-' {
                    let message = format!("YAML does not accept `{dash}` as a dash; begin a list item with `- `");
                    self.correct(self.at, message, self.at..self.at + 1, "-");
                }
                self.at += 1;
                self.space();
            }
            if let Some('{' | '[') = self.peek() {
                self.depth += 1;
                self.at += 1;
            } else if !self.pair() {
                return false;
            } else if let Some('|' | '>') = self.peek() {
                return true;
            }
        }
        if self.depth > 0 {
            self.flow();
        }
        false
    }

    /// The key that begins here, and the position after its last character.
    fn key(&self, at: usize) -> Option<(String, usize)> {
        let quote = self.char(at).filter(|c| matches!(c, '"' | '\''));
        let first = at + usize::from(quote.is_some());
        let word = |c: char| c.is_ascii_alphanumeric() || "_-.<>".contains(c);
        let length = self.chars[first.min(self.end)..self.end].iter().take_while(|c| word(**c)).count();
        let end = first + length;
        let closed = quote.is_none() || self.char(end) == quote;
        (length > 0 && closed).then(|| (self.text(first, end), end + usize::from(quote.is_some())))
    }

    /// Like [`Scan::key`], but only for a key of an answers file, followed by a colon.
    fn known_key(&self, at: usize) -> Option<(String, usize)> {
        self.key(at).filter(|(key, end)| known(key) && self.char(*end) == Some(':'))
    }

    /// Scans a key and its value. Returns false if the rest of the line needs no scanning.
    fn pair(&mut self) -> bool {
        let Some((key, end)) = self.key(self.at) else { return false };
        let from = self.at;
        self.at = end;
        let gap = self.chars[end..self.end].iter().take_while(|c| **c == ' ').count();
        match self.char(end + gap) {
            Some(':') => self.at = end + gap + 1,
            Some(sign @ ('=' | '：')) if known(&key) => {
                self.at = end + gap + 1;
                let message = format!("a `:` belongs between a key and its value, not `{sign}`; write `{key}: ...`");
                self.correct(from, message, end + gap..self.at, ": ");
            }
            _ => return false,
        }
        if let Some(next) = self.peek().filter(|c| !c.is_whitespace() && !invisible(*c)) {
            let quoted = self.chars[end - 1] == '"' || self.chars[end - 1] == '\'';
            if !(known(&key) || "{[\"'".contains(next)) || (quoted && self.depth > 0) {
                return false;
            }
            let message = format!("a space is missing after the colon; write `{key}: ...`");
            self.correct(from, message, self.at..self.at, " ");
        }
        self.space();
        self.value(&key)
    }

    /// Scans the value at the current position. Returns false if the rest of the line needs no scanning.
    fn value(&mut self, key: &str) -> bool {
        let secret = secret(key);
        let Some(first) = self.peek() else { return false };
        let end = self.extent(secret);
        // `{ name: , ssh: ... }`
        if end <= self.at {
            return self.depth > 0;
        }
        let text = self.text(self.at, end);
        let reason = match first {
            '"' | '\'' => return self.quoted(first, end),
            '#' if !secret => return false,
            '#' => Some("a `#` after a space begins a comment".to_owned()),
            '{' | '[' if !secret => {
                self.depth += 1;
                self.at += 1;
                return true;
            }
            '|' | '>' if self.depth == 0 && self.text_follows(&text) => return true,
            '*' | '&' if self.anchored(&text) => None,
            '!' if text.starts_with("!!") => None,
            '-' | '?' | ':' if !text[1..].is_empty() && !text[1..].starts_with([' ', '\t']) => None,
            c if secret && (INDICATORS.contains(c) || STRUCTURE.contains(c)) => {
                Some("this value begins with a character that has a special meaning in YAML".to_owned())
            }
            '!' => Some("YAML tags (`!word`) have no meaning here; write the value itself".to_owned()),
            '*' => Some("this alias (`*name`) has no anchor (`&name`) before it; write the value itself".to_owned()),
            '&' => Some("this anchor (`&name`) has no use here; write the value itself".to_owned()),
            c if INDICATORS.contains(c) => Some(format!("`{c}` at the start of a value has a special meaning in YAML")),
            _ => None,
        };
        let inside = || {
            let colon = text.contains(": ") || text.ends_with(':');
            let comma = secret && self.depth > 0 && text.contains([',', '}', ']', '{', '[']);
            let comment = secret && self.depth > 0 && text.contains(" #");
            let cause = if colon {
                "a colon followed by a space begins a new value"
            } else {
                "a comma, a bracket or a `#` ends the value here"
            };
            (colon || comma || comment).then(|| cause.to_owned())
        };
        if let Some(reason) = reason.or_else(inside) {
            self.unquoted(end, &reason, &text);
        } else if !secret {
            self.plain(end);
        }
        self.at = end;
        self.depth > 0
    }

    /// Scans an unquoted value that is not a secret, for invisible characters and typographic quotes.
    fn plain(&mut self, end: usize) {
        let (first, last) = (self.chars[self.at], self.chars[end - 1]);
        if QUOTES.contains(first) {
            let close = if QUOTES.contains(last) && end > self.at + 1 { end - 1 } else { end };
            let text = self.text(self.at + 1, close);
            let message = "YAML reads typographic quotes as part of the value; type plain ones (' or \"), or none";
            self.correct(self.at, message, self.at..end, text);
            return;
        }
        for at in self.at..end {
            if invisible(self.chars[at]) {
                self.hidden(at);
            }
        }
    }

    /// The position after the last character of the value that begins here, as its author meant it.
    fn extent(&self, secret: bool) -> usize {
        let ends = |at: &usize| {
            let (at, rest) = (*at, *at + 1);
            match self.chars[at] {
                '#' => {
                    at > self.at
                        && self.chars[at - 1].is_whitespace()
                        && !(secret && self.depth > 0 && self.closes(rest))
                }
                ',' if self.depth > 0 => !secret || self.begins_pair(rest),
                '}' | ']' if self.depth > 0 => !secret || self.balance(rest) < self.depth,
                _ => false,
            }
        };
        let end = (self.at..self.end).find(ends).unwrap_or(self.end);
        let blank = self.chars[self.at..end].iter().rev().take_while(|c| c.is_whitespace()).count();
        end - blank
    }

    /// Whether a bracket is closed in the rest of the line.
    fn closes(&self, at: usize) -> bool {
        self.chars[at..self.end].iter().any(|c| matches!(c, '}' | ']'))
    }

    /// Whether the next item of a mapping begins here, or the line ends.
    fn begins_pair(&self, at: usize) -> bool {
        let blank = self.chars[at..self.end].iter().take_while(|c| c.is_whitespace()).count();
        let Some((_, end)) = self.key(at + blank) else { return at + blank == self.end };
        self.char(end) == Some(':') && self.char(end + 1).is_none_or(char::is_whitespace)
    }

    /// How many more brackets are closed than opened in the rest of the line.
    fn balance(&self, at: usize) -> usize {
        let rest = &self.chars[at..self.end];
        let count = |set: &str| rest.iter().filter(|c| set.contains(**c)).count();
        count("}]").saturating_sub(count("{["))
    }

    /// Whether `|` or `>` really begins a block scalar, which requires the next non-empty line to be indented further.
    fn text_follows(&self, sign: &str) -> bool {
        let indent = self.chars[self.start..].iter().take_while(|c| **c == ' ').count();
        let after: String = self.chars[self.end..].iter().collect();
        let next = after.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
        sign[1..].chars().all(|c| "+-".contains(c) || c.is_ascii_digit())
            && next.len() - next.trim_start_matches(' ').len() > indent
    }

    /// Whether an anchor has a matching alias in the file, or an alias has a matching anchor.
    fn anchored(&self, text: &str) -> bool {
        let name: String = text[1..].chars().take_while(|c| !c.is_whitespace()).collect();
        let other: Vec<char> = if text.starts_with('*') { "&" } else { "*" }.chars().chain(name.chars()).collect();
        let found = |at: usize| {
            let after = self.chars.get(at + other.len());
            self.chars[at..].starts_with(&other) && after.is_none_or(|c| c.is_whitespace() || ",}]".contains(*c))
        };
        !name.is_empty() && (0..self.chars.len()).any(found)
    }

    /// Scans a quoted value, for text after the closing quote and for backslashes that change its meaning.
    fn quoted(&mut self, quote: char, end: usize) -> bool {
        const ESCAPES: &str = "0abtnvfre \"/\\N_LPxuU";
        let from = self.at;
        let (mut at, mut escape, mut close) = (from + 1, false, None);
        while at < self.end {
            let (c, next) = (self.chars[at], self.char(at + 1));
            if c == '\\' && quote == '"' {
                escape |= next.is_none_or(|next| !ESCAPES.contains(next));
                at += 1;
            } else if c == quote && quote == '\'' && next == Some('\'') {
                at += 1;
            } else if c == quote {
                close = Some(at);
                break;
            }
            at += 1;
        }
        let after = close.map(|close| self.text(close + 1, self.end));
        let after = after.as_deref().map(str::trim_start);
        let ends = |rest: &str| {
            rest.is_empty() || rest.starts_with('#') || (self.depth > 0 && rest.starts_with([',', '}', ']']))
        };
        let trails = after.is_some_and(|rest| !ends(rest));
        let backslash = self.chars[from..self.end].contains(&'\\') && quote == '"';
        let open = close.is_none() && backslash;
        if !(escape || trails || open) {
            self.at = close.map_or(self.end, |close| close + 1);
            return self.depth > 0;
        }
        let reason = if trails && !escape {
            "the closing quote comes before the end of the value"
        } else {
            "a backslash in double quotes changes the character after it"
        };
        // Assume that the last quote closes the value, and that everything before it belongs to the value.
        let end = end.max(from + 1);
        let whole = self.text(from + 1, end);
        self.unquoted(end, reason, whole.strip_suffix(quote).unwrap_or(&whole));
        self.at = end;
        self.depth > 0
    }

    /// Scans the text inside brackets, up to the end of the line.
    fn flow(&mut self) {
        while self.depth > 0 {
            self.space();
            match self.peek() {
                None | Some('#') => return,
                Some('}' | ']') => {
                    self.depth -= 1;
                    self.at += 1;
                }
                Some('{' | '[') => {
                    self.depth += 1;
                    self.at += 1;
                }
                Some(',') => self.at += 1,
                Some(_) => {
                    let from = self.at;
                    if !self.pair() && self.at == from {
                        // An item of a list.
                        self.at = self.extent(false).max(from + 1);
                    }
                }
            }
        }
    }
}

/// Whether answers files have a key of this name.
fn known(key: &str) -> bool {
    secret(key) || fields::named(key).next().is_some()
}

/// Whether the value of a key is a secret.
fn secret(key: &str) -> bool {
    fields::named(key).next().map_or_else(|| suggests_secret(key), |field| field.secret)
}
