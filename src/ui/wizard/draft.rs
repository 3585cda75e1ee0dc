//! The answers so far: the text of an answers file, and the wizard's own notes.
//!
//! Only the loader of answers files decides what is valid and what is missing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::question::Values;
use crate::answers::fencing::levels;
use crate::answers::load::{self, Loaded, Problem, Problems, Secrets};
use crate::answers::{Secret, edit, tree};

/// Setting this note makes the fencing devices the first level, and the watchdogs the second.
pub(super) const ADD_WATCHDOG: &str = "@add_watchdog";

/// Setting this note to the path of a key removes that key.
pub(super) const REMOVE: &str = "@remove";

/// The answers so far.
#[derive(Debug, Clone, Default)]
pub struct Draft {
    /// The text of the answers file.
    text: String,
    /// `text`, parsed.
    root: Option<tree::Node>,
    /// Folder of the answers file: relative paths in `file:PATH` start there.
    pub base: PathBuf,
    /// Secrets that get files of their own next to the answers file when it is written.
    pub files: BTreeMap<String, Secret>,
    notes: BTreeMap<String, String>,
}

impl Draft {
    /// From the text of an answers file, which may be incomplete or empty.
    pub fn new(text: impl Into<String>, base: PathBuf) -> Self {
        let text = text.into();
        Self { root: tree::parse(&text).root, text, base, ..Self::default() }
    }

    /// Text of the answers file.
    pub fn text(&self) -> &str {
        &self.text
    }

    fn at(&self, path: &str) -> Option<&tree::Value> {
        edit::at(self.root.as_ref()?, path).map(|node| &node.value)
    }

    /// The value of a key or a note.
    pub fn get(&self, path: &str) -> Option<String> {
        if path.starts_with('@') {
            return self.notes.get(path).cloned();
        }
        match self.at(path)? {
            tree::Value::Scalar(text) => Some(text.clone()),
            _ => None,
        }
    }

    /// Whether the key or note has a value.
    pub fn has(&self, path: &str) -> bool {
        if path.starts_with('@') {
            return self.notes.contains_key(path);
        }
        self.at(path).is_some_and(|value| !matches!(value, tree::Value::Null))
    }

    /// Whether `watchdog` is the fencing method or the last fencing level.
    pub fn has_watchdog(&self) -> bool {
        let last = format!("fencing.levels[{}].method", self.count("fencing.levels").saturating_sub(1));
        ["fencing.method", &last].iter().any(|key| self.get(key).is_some_and(|it| it.eq_ignore_ascii_case("watchdog")))
    }

    /// The number of machines to ask about: one if the second node joins later.
    pub fn machines(&self) -> usize {
        if self.get("nodes[1].later").is_some_and(|it| load::value::flag(&it) == Ok(true)) { 1 } else { 2 }
    }

    /// Returns a function that builds the values for the next entry in a node's `interfaces`.
    pub(super) fn next_interface(
        &self,
        n: usize,
    ) -> impl Fn(&str, String, Option<std::net::Ipv4Addr>) -> Values + use<> {
        let list = format!("nodes[{n}].interfaces");
        let path = format!("{list}[{}]", self.count(&list));
        move |card: &str, cidr: String, gateway: Option<std::net::Ipv4Addr>| {
            let keys = [
                ("name", Some(card.to_owned())),
                ("address", Some(cidr)),
                ("gateway", gateway.map(|it| it.to_string())),
            ];
            keys.into_iter().filter_map(|(key, value)| Some((format!("{path}.{key}"), value?))).collect()
        }
    }

    /// How many items a list has; 0 if there is none.
    pub fn count(&self, path: &str) -> usize {
        match self.at(path) {
            Some(tree::Value::List(items)) => items.len(),
            _ => 0,
        }
    }

    /// Returns the draft with these values added. A value for `@secret:NAME` goes to a separate file.
    pub fn with(&self, values: &Values) -> Result<Self> {
        let mut draft = self.clone();
        for (path, value) in values {
            if let Some(name) = path.strip_prefix("@secret:") {
                draft.files.insert(name.to_owned(), Secret::new(value.as_str()));
            } else if path == ADD_WATCHDOG {
                draft.text = levels::with_watchdog(&draft.text)?;
            } else if path == REMOVE {
                draft.text = edit::remove_key(&draft.text, value)?;
            } else if path.starts_with('@') {
                draft.notes.insert(path.clone(), value.clone());
            } else {
                draft.text = edit::set(&draft.text, path, value)?;
            }
        }
        if draft.text != self.text {
            draft.root = tree::parse(&draft.text).root;
        }
        Ok(draft)
    }

    /// Runs the loader on the draft. References to secrets are not resolved, since their files may not be written yet.
    pub fn load(&self) -> Result<Loaded, Problems> {
        let environment = |name: &str| std::env::var(name).ok();
        load::text(&self.text, Path::new("answers"), &self.base, &environment, Secrets::Leave)
    }

    /// Like [`Draft::load`], but resolves the secrets, including those not yet written to files, so that they can be
    /// tested against the BMCs.
    pub fn resolved(&self) -> Result<Loaded, Problems> {
        load::with_unsaved_secrets(&self.text, Path::new("answers"), &self.base, &self.files)
    }

    /// Everything that is wrong or missing.
    pub fn problems(&self) -> Vec<Problem> {
        self.load().err().map(|problems| problems.list).unwrap_or_default()
    }

    /// Checks whether these values would add a problem.
    ///
    /// # Errors
    /// The first new problem, as a sentence.
    pub fn evaluate(&self, values: &Values) -> Result<(), String> {
        let next = self.with(values).map_err(|error| format!("{error:#}"))?;
        let known = self.problems();
        let is_new = |problem: &Problem| {
            !problem.missing && !known.iter().any(|old| (&old.path, &old.message) == (&problem.path, &problem.message))
        };
        let Some(problem) = next.problems().into_iter().find(is_new) else { return Ok(()) };
        // Omit the key's name if the current question is about that key.
        Err(if values.iter().any(|(path, _)| *path == problem.path) {
            problem.message
        } else {
            format!("{}: {}", problem.path, problem.message)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(path: &str, value: &str) -> Values {
        vec![(path.to_owned(), value.to_owned())]
    }

    #[test]
    fn only_wrong_answers_are_reported_and_not_missing_ones() {
        let draft = Draft::new("nodes:\n  - ssh: root@a\n", PathBuf::new());
        assert_eq!(draft.evaluate(&one("cluster", "web")), Ok(()));
        let wrong = draft.evaluate(&one("cluster", "Web_1")).expect_err("a wrong name");
        assert!(wrong.starts_with("`Web_1` is not a cluster name"), "{wrong}");
        let same = draft.evaluate(&one("nodes[1].ssh", "root@a")).expect_err("the same");
        assert!(same.contains("same machine as the first node"), "{same}");
        assert_eq!(draft.evaluate(&one("nodes[1].ssh", "root@b")), Ok(()));
    }

    #[test]
    fn notes_and_secrets_stay_out_of_the_text() {
        let draft = Draft::default().with(&one("@keep", "file")).expect("a note");
        let draft = draft.with(&one("@secret:pw", "geheim")).expect("a secret");
        assert_eq!((draft.text(), draft.get("@keep").as_deref()), ("", Some("file")));
        assert_eq!(draft.files["pw"].reveal(), "geheim");
        assert!(!format!("{draft:?}").contains("geheim"));
    }
}
