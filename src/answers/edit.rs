//! Edits values in the text of an answers file and preserves everything else: order, comments, style.
//!
//! The wizard uses this module to fill in the file, so a half-written file keeps what its author wrote. After every
//! change the text is parsed again, and it is an error if the value can't be read back from where it was written.

use std::ops::Range;

use anyhow::{Result, bail};

use super::load::value::is_alphanumeric_or;
use super::tree::{self, Node, Value};

/// Part of a path in an answers file, such as `nodes`, `[0]` or `ssh` in `nodes[0].ssh`.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Part {
    Key(String),
    Item(usize),
}

/// Splits a path such as `nodes[0].ssh` into its parts.
fn parts(path: &str) -> Vec<Part> {
    let mut parts = Vec::new();
    for word in path.split('.') {
        let mut rest = word.split('[');
        parts.extend(rest.next().filter(|key| !key.is_empty()).map(|key| Part::Key(key.to_owned())));
        parts.extend(rest.filter_map(|number| number.trim_end_matches(']').parse().ok()).map(Part::Item));
    }
    parts
}

/// The node at a path.
pub fn find(source: &str, path: &str) -> Option<Node> {
    at(&tree::parse(source).root?, path).cloned()
}

/// The node at a path, in a text that is already parsed.
pub fn at<'a>(root: &'a Node, path: &str) -> Option<&'a Node> {
    parts(path).iter().try_fold(root, child)
}

fn child<'a>(node: &'a Node, part: &Part) -> Option<&'a Node> {
    match (&node.value, part) {
        (Value::Map(entries), Part::Key(key)) => {
            entries.iter().find(|entry| entry.key == *key && !entry.duplicate).map(|entry| &entry.value)
        }
        (Value::List(items), Part::Item(number)) => items.get(*number),
        _ => None,
    }
}

/// The text with `value` at `path`; missing sections and list items are created. An empty list is written as the
/// value `[]`.
///
/// # Errors
/// When the text is not YAML, or something else is in the place of the value.
pub fn set(source: &str, path: &str, value: &str) -> Result<String> {
    if source.contains("\r\n") {
        return with_crlf(source, |text| set(text, path, value));
    }
    let written = write(source, path, value)?;
    let right = match find(&written, path) {
        Some(Node { value: Value::Scalar(text), .. }) => text == value,
        Some(Node { value: Value::List(items), .. }) => items.is_empty() && value == EMPTY_LIST,
        _ => false,
    };
    if !right {
        bail!("`{path}` can't be set in the answers file as it is written; edit the file by hand");
    }
    Ok(written)
}

/// The text with a new, empty section.
pub(super) fn add_section(source: &str, key: &str) -> Option<String> {
    let text = set(source, key, EMPTY_LIST).ok()?;
    let start = find(&text, key)?.at.start;
    Some(splice(&text.chars().collect::<Vec<_>>(), start..start + EMPTY_LIST.len(), "{}"))
}

/// The text without an item of a list, such as `vms[2]`, and without the comments in that item; those above it stay.
///
/// # Errors
/// When there is no such item, or it can't be removed from the text as it is written.
pub fn remove(source: &str, path: &str) -> Result<String> {
    if source.contains("\r\n") {
        return with_crlf(source, |text| remove(text, path));
    }
    let (list, number) = path.rsplit_once('[').unwrap_or((path, ""));
    let number: usize = number.trim_end_matches(']').parse().unwrap_or(usize::MAX);
    let Some(Node { value: Value::List(mut items), at: start, .. }) = find(source, list) else {
        bail!("there is no list `{list}`");
    };
    let Some(item) = items.get(number) else { bail!("there is no `{path}`") };
    let chars: Vec<char> = source.chars().collect();
    let flow = chars.get(start.start) == Some(&'[');
    let after = end(&chars, item);
    let whole_lines = |first: usize| (line_start(&chars, first), chars.len().min(line_end(&chars, after) + 1));
    let (from, to) = if !flow {
        // The dash may be on a line before the item, with a comment after it.
        let before =
            number.checked_sub(1).map_or(line_start(&chars, start.start), |before| end(&chars, &items[before]));
        whole_lines(
            significant_positions(&chars, before..item.at.start).find(|at| chars[*at] == '-').unwrap_or(item.at.start),
        )
    } else if chars[line_start(&chars, item.at.start)..item.at.start].iter().all(|c| c.is_whitespace())
        && significant_positions(&chars, after..line_end(&chars, after)).all(|at| chars[at] == ',')
    {
        whole_lines(item.at.start)
    } else {
        match (items.get(number + 1), number.checked_sub(1).and_then(|before| items.get(before))) {
            (Some(next), _) => (item.at.start, next.at.start),
            (None, Some(before)) => (end(&chars, before), after),
            (None, None) => (item.at.start, after),
        }
    };
    let mut text = splice(&chars, from..to, "");
    if !flow && items.len() == 1 {
        text = set(&text, list, EMPTY_LIST)?;
    }
    let left = match find(&text, list) {
        Some(Node { value: Value::List(left), .. }) => left,
        _ => Vec::new(),
    };
    items.remove(number);
    if left != items {
        bail!("`{path}` can't be removed from the answers file as it is written; edit the file by hand");
    }
    Ok(text)
}

/// The text without a key and its value, such as `witness` or `vms[0].mac`; the comments above it stay.
///
/// # Errors
/// When there is no such key, or it can't be removed from the text as it is written.
pub fn remove_key(source: &str, path: &str) -> Result<String> {
    if source.contains("\r\n") {
        return with_crlf(source, |text| remove_key(text, path));
    }
    let (parent, key) = path.rsplit_once('.').unwrap_or(("", path));
    let Some(Node { value: Value::Map(entries), at: start, .. }) = find(source, parent) else {
        bail!("there is no `{path}`");
    };
    let Some(number) = entries.iter().position(|entry| entry.key == key) else { bail!("there is no `{path}`") };
    let chars: Vec<char> = source.chars().collect();
    let (first, after) = (entries[number].at.start, end(&chars, &entries[number].value));
    // The first key of an item may follow its dash.
    let begins_line = chars[line_start(&chars, first)..first].iter().all(|c| c.is_whitespace() || *c == '\u{feff}');
    let range = match (entries.get(number + 1), number.checked_sub(1)) {
        _ if chars.get(start.start) != Some(&'{') && begins_line => {
            line_start(&chars, first)..chars.len().min(line_end(&chars, after) + 1)
        }
        (Some(next), _) => first..next.at.start,
        (None, Some(before)) => end(&chars, &entries[before].value)..after,
        (None, None) => first..after,
    };
    let text = splice(&chars, range, "");
    let others = entries.iter().filter(|entry| entry.key != key).map(|entry| (&entry.key, &entry.value));
    match find(&text, parent).map(|node| node.value) {
        Some(Value::Map(left)) if left.iter().map(|entry| (&entry.key, &entry.value)).eq(others) => Ok(text),
        _ => bail!("`{path}` can't be removed from the answers file as it is written; edit the file by hand"),
    }
}

/// Edits a text with CRLF line endings, and gives new lines CRLF endings too.
fn with_crlf(source: &str, edit: impl FnOnce(&str) -> Result<String>) -> Result<String> {
    let lines: Vec<&str> = source.split('\n').map(|line| line.trim_end_matches('\r')).collect();
    Ok(edit(&lines.join("\n"))?.replace('\n', "\r\n"))
}

/// The value that means a list without items.
pub const EMPTY_LIST: &str = "[]";

fn write(source: &str, path: &str, value: &str) -> Result<String> {
    let tree = tree::parse(source);
    if let Some(flaw) = tree.flaws.first() {
        bail!("line {}: {}", flaw.at.line, flaw.message);
    }
    let chars: Vec<char> = source.chars().collect();
    let parts = parts(path);
    let Some(root) = tree.root.filter(|root| !matches!(root.value, Value::Null)) else {
        let mut text = source.trim_end().to_owned();
        if !text.is_empty() {
            text.push('\n');
        }
        return Ok(format!("{text}{}\n", block(&parts, value, 0).join("\n")));
    };
    let mut node = &root;
    // Column of the mapping or list that contains `node`, for a value that does not exist yet.
    let mut indent = 0;
    for (done, part) in parts.iter().enumerate() {
        let rest = &parts[done..];
        match (&node.value, part) {
            (Value::Map(entries), Part::Key(key)) => {
                let flow = chars.get(node.at.start) == Some(&'{');
                let Some(entry) = entries.iter().find(|entry| entry.key == *key && !entry.duplicate) else {
                    return Ok(if flow {
                        into_flow(&chars, node, &inline(rest, value))
                    } else {
                        let column = entries.first().map_or(indent, |entry| entry.at.column - 1);
                        insert_below(&chars, end(&chars, node), &block(rest, value, column))
                    });
                };
                // Remove `~`, `null` and `[]` and write a block instead: a list that grows on one line would soon be
                // unreadable.
                let empty =
                    matches!(&entry.value.value, Value::List(items) if items.is_empty() && !flow && rest.len() > 1);
                let null = matches!(entry.value.value, Value::Null);
                let (from, to) = (after_colon(&chars, entry.at.end), end(&chars, &entry.value));
                let written = chars.get(entry.value.at.start..to).unwrap_or_default().iter().collect::<String>();
                if written == EMPTY_LIST && empty || null && ["~", "null", "Null", "NULL"].contains(&written.as_str()) {
                    return write(&splice(&chars, from..to, ""), path, value);
                }
                if null {
                    let text = if rest.len() == 1 {
                        scalar(value)
                    } else if flow {
                        flow_value(&rest[1..], value)
                    } else {
                        let lines = block(&rest[1..], value, entry.at.column + 1);
                        return Ok(insert_below(&chars, entry.at.end, &lines));
                    };
                    let at = after_colon(&chars, entry.at.end);
                    return Ok(splice(&chars, at..at, &format!(" {text}")));
                }
                indent = entry.at.column + 1;
                node = &entry.value;
            }
            (Value::List(items), Part::Item(number)) if *number < items.len() => node = &items[*number],
            (Value::List(items), Part::Item(_)) => {
                if chars.get(node.at.start) == Some(&'[') {
                    return Ok(into_flow(&chars, node, &flow_value(&rest[1..], value)));
                }
                let first = items.first().map_or(node.at.start, |item| item.at.start);
                let column = dash_column(&chars, node.at.start, first).unwrap_or(indent);
                return Ok(insert_below(&chars, end(&chars, node), &block(rest, value, column)));
            }
            _ => bail!("`{path}` can't be set: `{}` is {}", format_path(&parts[..done]), node.value.describe()),
        }
    }
    match node.value {
        Value::Scalar(_) => Ok(splice(&chars, node.at.start..end(&chars, node), &scalar(value))),
        _ => bail!("`{path}` is {}, not a single value", node.value.describe()),
    }
}

fn format_path(parts: &[Part]) -> String {
    let mut text = String::new();
    for part in parts {
        match part {
            Part::Key(key) if text.is_empty() => text.push_str(key),
            Part::Key(key) => text.push_str(&format!(".{key}")),
            Part::Item(number) => text.push_str(&format!("[{number}]")),
        }
    }
    text
}

/// The indented lines of a block that contains the value.
fn block(parts: &[Part], value: &str, indent: usize) -> Vec<String> {
    let space = " ".repeat(indent);
    match parts {
        [] => vec![format!("{space}{}", scalar(value))],
        [Part::Key(key)] => vec![format!("{space}{key}: {}", scalar(value))],
        [Part::Key(key), rest @ ..] => {
            let mut lines = vec![format!("{space}{key}:")];
            lines.extend(block(rest, value, indent + 2));
            lines
        }
        [Part::Item(_), rest @ ..] => {
            let mut lines = block(rest, value, indent + 2);
            if let Some(first) = lines.first_mut() {
                *first = format!("{space}- {}", first.trim_start());
            }
            lines
        }
    }
}

/// Like [`block`], but on one line, for a key inside `{}`.
fn inline(parts: &[Part], value: &str) -> String {
    match parts {
        [Part::Key(key), rest @ ..] => format!("{key}: {}", flow_value(rest, value)),
        _ => flow_value(parts, value),
    }
}

/// A value on one line, with braces where it has keys.
fn flow_value(parts: &[Part], value: &str) -> String {
    match parts {
        [] => scalar(value),
        [Part::Key(_), ..] => format!("{{ {} }}", inline(parts, value)),
        [Part::Item(_), rest @ ..] => format!("[{}]", flow_value(rest, value)),
    }
}

/// A value as YAML, without quotes where every YAML parser reads it the same way.
pub(super) fn scalar(value: &str) -> String {
    if value == EMPTY_LIST {
        return value.to_owned();
    }
    let plain = value.starts_with(|c: char| c.is_ascii_alphanumeric() || "/._".contains(c))
        && is_alphanumeric_or(value, "/._-@:+=")
        && !value.ends_with(':');
    if plain || value.parse::<i64>().is_ok() {
        value.to_owned()
    } else if value.chars().any(char::is_control) {
        // JSON's escapes are valid in YAML too.
        serde_json::Value::from(value).to_string()
    } else {
        in_single_quotes(value)
    }
}

/// A value in single quotes, inside which YAML gives no character a meaning but `'`.
pub(super) fn in_single_quotes(value: &str) -> String {
    format!("'{}'", value.replace('\'', "''"))
}

/// Replaces a character range of the text.
fn splice(chars: &[char], range: Range<usize>, text: &str) -> String {
    let (before, after) = (&chars[..range.start], &chars[range.end..]);
    before.iter().copied().chain(text.chars()).chain(after.iter().copied()).collect()
}

/// Inserts lines after the line that contains `at`.
fn insert_below(chars: &[char], at: usize, lines: &[String]) -> String {
    let end = line_end(chars, at);
    splice(chars, end..end, &format!("\n{}", lines.join("\n")))
}

/// The first position of the line that contains `at`.
fn line_start(chars: &[char], at: usize) -> usize {
    chars[..at].iter().rposition(|c| *c == '\n').map_or(0, |found| found + 1)
}

/// The position of the line break after `at`, or the end of the text.
fn line_end(chars: &[char], at: usize) -> usize {
    chars[at.min(chars.len())..].iter().position(|c| *c == '\n').map_or(chars.len(), |found| at + found)
}

/// Adds an item to `{...}` or `[...]`.
fn into_flow(chars: &[char], node: &Node, text: &str) -> String {
    let close = if chars.get(node.at.start) == Some(&'{') { '}' } else { ']' };
    let last = end(chars, node);
    let at = chars[..last.min(chars.len())].iter().rposition(|c| *c == close).unwrap_or(last);
    let last_value = match &node.value {
        Value::List(items) => items.last(),
        Value::Map(entries) => entries.last().map(|entry| &entry.value),
        _ => None,
    };
    let Some(last_value) = last_value else { return splice(chars, at..at, text) };
    let after = end(chars, last_value).min(at);
    let comma = significant_positions(chars, after..at).find(|at| chars[*at] == ',');
    if comma.is_some() && chars[after..at].contains(&'\n') {
        // The collection has one item per line. Insert below the last item, so that a trailing comment stays with its
        // item.
        let line = &chars[line_start(chars, last_value.at.start)..];
        let indent = " ".repeat(line.iter().take_while(|c| **c == ' ').count());
        return insert_below(chars, comma.unwrap_or(after), &[format!("{indent}{text},")]);
    }
    let (at, before) = comma.map_or((after, ","), |comma| (comma + 1, ""));
    let long = at - line_start(chars, at) + text.len() > LONGEST_LINE;
    let indent = chars[line_start(chars, node.at.start)..].iter().take_while(|c| " -".contains(**c)).count() + 2;
    let space = if long { format!("\n{}", " ".repeat(indent)) } else { " ".to_owned() };
    splice(chars, at..at, &format!("{before}{space}{text}"))
}

/// Columns after which `{...}` and `[...]` continue on a new line.
const LONGEST_LINE: usize = 160;

/// The positions in a range between values that are neither white space nor part of a comment.
fn significant_positions(chars: &[char], range: Range<usize>) -> impl Iterator<Item = usize> {
    let mut comment = false;
    range.filter(move |at| {
        comment = (comment || chars[*at] == '#') && chars[*at] != '\n';
        !comment && !chars[*at].is_whitespace()
    })
}

/// The position after the last character of a value, including everything in it.
pub(super) fn end(chars: &[char], node: &Node) -> usize {
    let inner = match &node.value {
        Value::List(items) => items.iter().map(|item| end(chars, item)).max(),
        Value::Map(entries) => entries.iter().map(|entry| entry.at.end.max(end(chars, &entry.value))).max(),
        _ => None,
    };
    // The parser's range of a block extends to the next token, so the real end is computed here.
    let close = chars.get(node.at.start).and_then(|c| match c {
        '{' => Some('}'),
        '[' => Some(']'),
        _ => None,
    });
    let own = match (&node.value, inner, close) {
        (Value::List(_) | Value::Map(_), inner, Some(close)) => {
            let from = inner.unwrap_or(node.at.start + 1).min(chars.len());
            return significant_positions(chars, from..chars.len())
                .find(|at| chars[*at] == close)
                .map_or(from, |at| at + 1);
        }
        (Value::List(_) | Value::Map(_), Some(inner), None) => inner,
        _ => node.at.end.min(chars.len()),
    };
    let text = &chars[node.at.start.min(own)..own];
    // The parser's range of a quoted scalar includes the comment after it.
    if let (Value::Scalar(_), Some(quote @ ('\'' | '"'))) = (&node.value, text.first()) {
        return node.at.start + quoted_length(text, *quote);
    }
    let trailing = text.iter().rev().take_while(|c| c.is_whitespace()).count();
    own - trailing
}

/// The length of a quoted text, including its quotes.
fn quoted_length(text: &[char], quote: char) -> usize {
    let mut at = 1;
    while let Some(c) = text.get(at) {
        match *c {
            '\\' if quote == '"' => at += 1,
            c if c == quote && quote == '\'' && text.get(at + 1) == Some(&quote) => at += 1,
            c if c == quote => return at + 1,
            _ => {}
        }
        at += 1;
    }
    text.len()
}

/// The column of the dash of a list's first item.
fn dash_column(chars: &[char], list: usize, item: usize) -> Option<usize> {
    let at =
        significant_positions(chars, line_start(chars, list.min(item))..item).filter(|at| chars[*at] == '-').last()?;
    Some(at - line_start(chars, at))
}

/// The position after a key's colon.
fn after_colon(chars: &[char], key: usize) -> usize {
    chars[key.min(chars.len())..].iter().position(|c| *c == ':').map_or(key, |found| key + found + 1)
}

#[cfg(test)]
mod tests;
