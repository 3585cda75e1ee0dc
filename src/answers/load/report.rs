//! Formats the problems of an answers file, each with its source line and with secrets masked.

use std::fmt;
use std::path::PathBuf;

use super::value::masked;
use crate::answers::tree::{At, Node, Value};
use crate::answers::{MASK, fields};

/// Replaces each character of a secret in [`Problems::source`]. A run of these characters is shown as `********`, so
/// that not even the secret's length is revealed.
const HIDDEN: char = '\u{2022}';

/// How many characters of a long line are shown.
const WIDTH: usize = 100;

/// One problem in an answers file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// Line, from 1.
    pub line: usize,
    /// Column in characters, from 1.
    pub column: usize,
    /// The key, such as `nodes[1].address`; empty for the file as a whole.
    pub path: String,
    /// What is wrong, and what to do.
    pub message: String,
    /// The key is missing, so the wizard can ask for it.
    pub missing: bool,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: ", self.line, self.column)?;
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.message)
    }
}

/// All problems in one file.
#[derive(Debug, Clone)]
pub struct Problems {
    /// The file, as given by the user.
    pub file: PathBuf,
    /// The file's text with every secret masked, so that it is safe to print and to log.
    pub source: String,
    /// Every problem, in the order of the file.
    pub list: Vec<Problem>,
}

impl Problems {
    /// The missing keys.
    pub fn missing(&self) -> impl Iterator<Item = &str> {
        self.list.iter().filter(|p| p.missing).map(|p| p.path.as_str())
    }
}

impl std::error::Error for Problems {}

impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = lines(&self.source);
        for (n, problem) in self.list.iter().enumerate() {
            if n > 0 {
                writeln!(f)?;
            }
            write!(f, "{}:{problem}", self.file.display())?;
            let line = lines.get(problem.line - 1).copied().unwrap_or_default();
            if line.trim().is_empty() {
                continue;
            }
            let (shown, caret) = excerpt(line, problem.column);
            write!(f, "\n{:>5} | {shown}\n      | {:caret$}^", problem.line, "")?;
        }
        Ok(())
    }
}

/// Lines as YAML counts them: `\n`, `\r\n` and a lone `\r` each end one.
fn lines(source: &str) -> Vec<&str> {
    let mut lines = Vec::new();
    for line in source.split('\n') {
        lines.extend(line.strip_suffix('\r').unwrap_or(line).split('\r'));
    }
    lines
}

/// The part of a line around `column`, and the number of characters before the caret.
fn excerpt(line: &str, column: usize) -> (String, usize) {
    let from = if column > WIDTH { column - WIDTH / 2 } else { 1 };
    let mut shown = String::new();
    let mut width = 0;
    let mut caret = 0;
    let mut hidden = false;
    for (n, c) in (1..).zip(line.chars()) {
        if n == column {
            caret = width;
        }
        if n < from || n >= from + WIDTH {
            continue;
        }
        if c == HIDDEN {
            if !hidden {
                shown.push_str(MASK);
                width += MASK.len();
            }
        } else {
            shown.push(if c.is_control() { ' ' } else { c });
            width += 1;
        }
        hidden = c == HIDDEN;
        // The caret of a problem inside a secret stays at the first star.
        if hidden && n < column {
            caret = width - MASK.len();
        }
    }
    if column > line.chars().count() {
        caret = width;
    }
    (shown, caret)
}

/// A range to hide.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hidden {
    at: At,
    /// Also hide the rest of the line, which may contain more of the secret than YAML parsed as the value.
    rest: bool,
}

/// `source` with the ranges made unreadable.
pub(super) fn hide(source: &str, ranges: &[Hidden]) -> String {
    let mut chars: Vec<char> = source.chars().collect();
    for Hidden { at, rest } in ranges {
        let after = chars.get(at.end..).unwrap_or_default();
        let line = after.iter().take_while(|c| !matches!(c, '\n' | '\r')).count();
        // The parser's range of the last value extends into the next line.
        let ended = chars.get(at.start..at.end).unwrap_or_default().iter().any(|c| matches!(c, '\n' | '\r'));
        let only_closed = after[..line].iter().all(|c| " \t,}]".contains(*c));
        let end = if *rest && !ended && !only_closed { at.end + line } else { at.end };
        let range = chars.get_mut(at.start..end).unwrap_or_default();
        // The parser's ranges extend to the next token.
        let end = range.iter().rposition(|c| !c.is_whitespace()).map_or(0, |last| last + 1);
        for c in &mut range[..end] {
            if !matches!(c, '\n' | '\r') {
                *c = HIDDEN;
            }
        }
    }
    chars.into_iter().collect()
}

/// The positions of the secrets in a valid document.
pub(in crate::answers) fn secret_places(root: &Node) -> Vec<At> {
    let mut found = Vec::new();
    secrets(root, "", &mut found);
    found.into_iter().map(|hidden| hidden.at).collect()
}

/// Finds the secrets of a document.
pub(super) fn secrets(node: &Node, pattern: &str, found: &mut Vec<Hidden>) {
    match &node.value {
        Value::Map(entries) => {
            for entry in entries {
                let path = fields::join(pattern, &entry.key);
                let known = fields::find(&path);
                if known.map_or_else(|| may_be_secret(&entry.key, pattern), |field| field.secret) {
                    hide_leaves(&entry.value, suggests_secret(&entry.key), found);
                } else if known.is_none() && pattern == "fencing" {
                    secrets(&entry.value, "fencing.<node>", found);
                } else {
                    secrets(&entry.value, &path, found);
                }
            }
        }
        Value::List(items) => {
            let pattern = fields::items(pattern);
            for item in items {
                secrets(item, &pattern, found);
            }
        }
        // A URL with a password is refused, and the error would show the password. A URL under an unknown key may be a
        // secret webhook.
        Value::Scalar(text)
            if text.contains("://") && (text.contains('@') || fields::find(pattern).is_none())
                || masked(text) != *text =>
        {
            found.push(Hidden { at: node.origin.unwrap_or(node.at), rest: true });
        }
        Value::Null | Value::Scalar(_) | Value::Flawed => {}
    }
}

/// An unknown key may be a misspelling of a secret key, and a fence agent may give its secrets any name.
fn may_be_secret(key: &str, pattern: &str) -> bool {
    pattern == "fencing.<node>" || suggests_secret(key)
}

/// Whether the name of a key suggests that its value is secret.
pub(in crate::answers) fn suggests_secret(key: &str) -> bool {
    let key = key.to_lowercase();
    ["pass", "pwd", "secret", "token", "community", "key"].iter().any(|word| key.contains(word))
        || fields::nearest(&key, ["password"]).is_some()
}

fn hide_leaves(node: &Node, told: bool, found: &mut Vec<Hidden>) {
    match &node.value {
        Value::Scalar(text) if text.starts_with("env:") || text.starts_with("file:") => {}
        Value::Scalar(_) | Value::Null | Value::Flawed => {
            let rest = told && !node.style.quoted;
            found.push(Hidden { at: node.origin.unwrap_or(node.at), rest });
        }
        Value::List(items) => items.iter().for_each(|item| hide_leaves(item, told, found)),
        Value::Map(entries) => {
            for entry in entries {
                found.push(Hidden { at: entry.at, rest: told });
                hide_leaves(&entry.value, told, found);
            }
        }
    }
}

/// Masks a text that can't be parsed. Secrets can't be identified by their keys there, so each line is hidden from the
/// first word that might be sensitive.
pub(super) fn hide_unparsed(source: &str) -> String {
    let mut text = String::with_capacity(source.len());
    for line in source.split_inclusive(['\n', '\r']) {
        let keep = safe_prefix_length(line);
        let (shown, rest) = line.split_at(keep);
        text.push_str(shown);
        text.extend(rest.chars().map(|c| if matches!(c, '\n' | '\r') { c } else { HIDDEN }));
    }
    text
}

/// How many bytes of a line are safe to show. The whole line is safe if all its keys are known and not secret.
fn safe_prefix_length(line: &str) -> usize {
    let code = line.trim_end();
    let lower = code.to_ascii_lowercase();
    let told = ["pass", "secret", "token"].iter().filter_map(|word| lower.find(word)).min();
    let mut shown = code.len() - code.trim_start_matches([' ', '\t', '-', '#']).len();
    let mut keys = 0;
    for (colon, _) in code.match_indices(':') {
        let after = &code[colon + 1..];
        if !after.is_empty() && !after.starts_with([' ', '\t']) {
            continue;
        }
        let key = code[..colon].rsplit(|c: char| !c.is_alphanumeric() && c != '_').next();
        let key = key.unwrap_or_default();
        match fields::named(key).map(|field| field.secret).reduce(|a, b| a || b) {
            Some(false) => shown = line.len(),
            Some(true) => return colon + 1,
            // What looks like a key may be part of a secret.
            None => return told.unwrap_or(colon).min(colon - key.len()),
        }
        keys += 1;
    }
    if keys == 0 { shown } else { told.unwrap_or(shown).min(shown) }
}
