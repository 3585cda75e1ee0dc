//! The arguments of `hapair config set`, and their effect on the text of the answers.

use std::io::{Read as _, stdin};

use anyhow::{Result, ensure};

use crate::answers::load::value;
use crate::answers::settings::SWITCHES;
use crate::answers::tree::Value;
use crate::answers::{edit, fields};
use crate::exit::WrongUsage;

/// The limit on standard input, in bytes.
const MAX_INPUT: u64 = 64 << 10;

/// A key's path in the answers, and its new value. An empty value removes the key.
pub struct Assignment {
    path: String,
    value: String,
}

impl Assignment {
    /// Errors never quote the value, which may be a password.
    fn parse(text: &str) -> Result<(Self, bool), WrongUsage> {
        let usage = || WrongUsage("write each setting as KEY=VALUE, such as backup.at=03:30".to_owned());
        let (path, value) = text.split_once('=').ok_or_else(usage)?;
        let field = fields::find(&table_path(path)).ok_or_else(|| {
            WrongUsage(format!("the answers have no key {}; `hapair schema` lists all keys", value::quote(path)))
        })?;
        Ok((Self { path: path.to_owned(), value: value.to_owned() }, field.secret))
    }
}

/// Converts `ups[0].port` to `ups[].port`, and `ups[0]` to `ups`.
fn table_path(path: &str) -> String {
    let without_number = |part: &str| match part.strip_suffix(']').and_then(|rest| rest.split_once('[')) {
        Some((key, number)) if number.parse::<usize>().is_ok() => format!("{key}[]"),
        _ => part.to_owned(),
    };
    path.split('.').map(without_number).collect::<Vec<_>>().join(".").trim_end_matches("[]").to_owned()
}

/// Parses the arguments and, if `with_input` is set, the lines of standard input.
pub fn read(arguments: &[String], with_input: bool) -> Result<Vec<Assignment>> {
    let mut all = Vec::new();
    for argument in arguments {
        let (assignment, is_secret) = Assignment::parse(argument)?;
        let Assignment { path, value } = &assignment;
        let is_harmless = !is_secret || value.is_empty() || value.starts_with("file:") || value.starts_with("env:");
        let why =
            format!("{path} is a secret, and other users can read a command line; use --stdin, or give file:PATH");
        ensure!(is_harmless, WrongUsage(why));
        all.push(assignment);
    }
    if with_input {
        let text = std::io::read_to_string(stdin().take(MAX_INPUT))?;
        ensure!((text.len() as u64) < MAX_INPUT, WrongUsage("standard input must be shorter than 64 KiB".to_owned()));
        for line in text.trim_start_matches('\u{feff}').lines().filter(|line| !line.trim().is_empty()) {
            all.push(Assignment::parse(line)?.0);
        }
    }
    Ok(all)
}

/// Returns the text with the assignments applied. New values come first, so that no section is empty in between.
pub(super) fn apply(text: &str, assignments: &[Assignment]) -> Result<String, WrongUsage> {
    let (removed, set): (Vec<_>, Vec<_>) = assignments.iter().partition(|it| it.value.is_empty());
    let text = set.iter().try_fold(text.to_owned(), |text, it| edit::set(&text, &it.path, &it.value));
    // Removing an item renumbers the items after it, so remove from the end.
    let mut paths: Vec<&str> = removed.iter().map(|it| it.path.as_str()).collect();
    paths.sort_by_key(|path| std::cmp::Reverse((path.len(), *path)));
    paths.dedup();
    text.and_then(|text| paths.iter().try_fold(text, |text, path| remove(&text, path)))
        .map_err(|why| WrongUsage(format!("{why:#}")))
}

/// Removes a key or an item, together with any section or list that would be left empty.
fn remove(text: &str, path: &str) -> Result<String> {
    let is_item = path.ends_with(']');
    let parent = path.rsplit_once(if is_item { '[' } else { '.' }).map_or("", |(parent, _)| parent);
    let is_last = match edit::find(text, parent).map(|node| node.value) {
        Some(Value::List(items)) => items.len() == 1,
        Some(Value::Map(entries)) => entries.len() == 1 && !SWITCHES.contains(&parent),
        _ => false,
    };
    match edit::find(text, path) {
        None => Ok(text.to_owned()),
        Some(_) if is_last && !parent.is_empty() => remove(text, parent),
        Some(_) if is_item => edit::remove(text, path),
        Some(_) => edit::remove_key(text, path),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edited(text: &str, line: &str) -> Result<String, String> {
        let arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
        apply(text, &read(&arguments, false).map_err(|why| why.to_string())?).map_err(|why| why.0)
    }

    #[test]
    fn keys_are_set_and_removed_and_no_empty_section_is_left() {
        let text = "cluster: a # mine\nalerts:\n  mail: a@b\nups:\n  - port: x\n  - port: y\n";
        for (line, expected) in [
            ("alerts.mail= ups[0]= ups[1]=", "cluster: a # mine\n"),
            ("alerts.mail= alerts.webhook=file:/w ups=", "cluster: a # mine\nalerts:\n  webhook: file:/w\n"),
            ("alerts= ups[0].port= backup.at=", "cluster: a # mine\nups:\n  - port: y\n"),
            ("alerts= ups= backup.keep.last=5", "cluster: a # mine\nbackup:\n  keep:\n    last: 5\n"),
        ] {
            assert_eq!(edited(text, line).as_deref(), Ok(expected), "{line}");
        }
    }

    #[test]
    fn a_refusal_never_quotes_the_value() {
        for (line, why) in [
            ("backup.password=hidden", "--stdin"),
            ("ups[0].password=hidden", "--stdin"),
            ("backup.pasword=hidden", "no key"),
            ("ups[first].port=hidden", "no key"),
            ("hidden", "KEY=VALUE"),
        ] {
            assert!(edited("", line).is_err_and(|said| said.contains(why) && !said.contains("hidden")), "{line}");
        }
    }
}
