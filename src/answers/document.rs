//! The answers as their author wrote them, bundled with the secrets and small files that they refer to. Unlike an
//! answers file, a document is self-contained on any machine.

mod redact;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use anyhow::Result;

use super::load::{self, secret::ENV};
use super::settings::{Change, ReferencedContent, Setting, Settings};
use super::{MASK, Secret, edit, tree};

/// The text of an answers file, and the content of what it refers to.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Document {
    /// The text, including comments and inline secrets.
    pub text: String,
    /// The content of each referenced file and variable. References that could not be read are missing.
    pub named: ReferencedContent,
}

impl std::fmt::Debug for Document {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.redacted())
    }
}

/// Resolves a reference (`env:NAME` or a path) on this machine; `base` is the folder of the answers file.
pub fn read_named(name: &str, base: &Path) -> Option<Secret> {
    match name.strip_prefix(ENV) {
        Some(variable) => std::env::var(variable).ok().map(Secret::new),
        None => load::small_text(name, base).ok().map(Secret::new),
    }
}

impl Document {
    /// Bundles the text with the result of `find` for each reference in the text.
    pub fn new(text: &str, find: impl Fn(&str) -> Option<Secret>) -> Self {
        let settings = Settings::of(text, &ReferencedContent::new());
        let names = settings.iter().filter_map(|setting| setting.name());
        Self { text: text.to_owned(), named: names.filter_map(|name| Some((name.to_owned(), find(name)?))).collect() }
    }

    pub fn settings(&self) -> Settings {
        Settings::of(&self.text, &self.named)
    }

    /// The text with each secret masked, for its owner to edit. Show other people [`Document::redacted`] instead.
    pub fn masked(&self) -> String {
        let settings = self.settings();
        let places = value_ranges(&self.text, settings.iter().filter(|setting| setting.is_secret));
        // Without quotes, YAML would parse the mask as an alias.
        splice(&self.text, places.into_iter().map(|(_, range)| (range, format!("'{MASK}'"))).collect())
    }

    /// The text with new values for the given keys. YAML anchors are preserved.
    pub fn with_values(&self, values: &BTreeMap<String, String>) -> String {
        let settings = self.settings();
        let changed = settings.iter().filter(|it| values.get(&it.key).is_some_and(|new| *new != it.written));
        let words =
            value_ranges(&self.text, changed).into_iter().map(|(key, range)| (range, edit::scalar(&values[key])));
        splice(&self.text, words.collect())
    }

    /// Restores the secrets in an edited copy of [`Document::masked`], wherever a mask remains.
    ///
    /// # Errors
    /// When a mask has moved to a key that had no secret.
    pub fn unmask(&self, edited: &str) -> Result<String> {
        let (own, settings) = (self.settings(), Settings::of(edited, &ReferencedContent::new()));
        let (chars, old): (Vec<char>, _) = (self.text.chars().collect(), value_ranges(&self.text, own.iter()));
        let mut secrets = Vec::new();
        for (key, range) in value_ranges(edited, settings.iter().filter(|setting| setting.written == MASK)) {
            match old.iter().find(|(known, _)| *known == key) {
                Some((_, written)) => secrets.push((range, chars[written.clone()].iter().collect())),
                // A new alias of a secret.
                None if secrets.iter().any(|(anchor, _)| *anchor == range) => {}
                None => {
                    anyhow::bail!("`{key}` is {MASK}, which only stands for a secret that is unchanged; give its value")
                }
            }
        }
        Ok(splice(edited, secrets))
    }

    /// A copy of the document with the logins of `own`, because logins depend on the machine that hapair runs on. Host
    /// keys that the pair has stored are kept, because the node may have been replaced.
    pub fn with_logins(&self, own: &Settings) -> Result<Self> {
        let (theirs, mut text) = (self.settings(), self.text.clone());
        let address = |settings: &Settings| settings.get("witness.address").map(|it| it.written.clone());
        for login in own.iter().filter(|setting| setting.is_login) {
            let is_same_machine = !login.key.starts_with("witness.")
                || (address(own), true) == (address(&theirs), theirs.get("witness.ssh").is_some());
            let stays =
                theirs.get(&login.key).is_some_and(|it| it.written == login.written || it.key.ends_with("host_key"));
            if is_same_machine && !stays {
                text = edit::set(&text, &login.path, &login.written)?;
            }
        }
        // `login_user` installs an SSH key for root, which is useless to someone who logs in as another user.
        for node in ["nodes[0]", "nodes[1]"] {
            let user = format!("{node}.login_user");
            let is_another = own.get(&format!("{node}.ssh")).is_some_and(|it| !it.written.starts_with("root@"));
            if is_another && theirs.get(&user).is_some() && own.get(&user).is_none() {
                text = edit::remove_key(&text, &user)?;
            }
        }
        Ok(Self { text, named: self.named.clone() })
    }

    /// Applies the changes that `own` has made to a copy of the document. Also returns the changes that could not be
    /// applied.
    pub fn with_changes<'a>(&self, own: &Self, changes: Vec<Change<'a>>) -> (Self, Vec<Change<'a>>) {
        let (mut merged, mut left) = (self.clone(), Vec::new());
        let wanted = own.settings();
        for change in changes {
            match change.apply(&merged.text, &wanted) {
                Some(text) => {
                    merged.text = text;
                    let name = change.new.and_then(|setting| setting.name());
                    merged.named.extend(name.and_then(|name| Some((name.to_owned(), own.named.get(name)?.clone()))));
                }
                None => left.push(change),
            }
        }
        (merged, left)
    }
}

/// The key of each setting, with the character range of its value. For an alias, the range is the value after the
/// anchor.
fn value_ranges<'a>(text: &str, settings: impl Iterator<Item = &'a Setting>) -> Vec<(&'a str, Range<usize>)> {
    let (root, chars): (_, Vec<char>) = (tree::parse(text).root, text.chars().collect());
    let place = |setting: &'a Setting| {
        let mut node = edit::at(root.as_ref()?, &setting.path)?.clone();
        node.at = node.origin.unwrap_or(node.at);
        if chars.get(node.at.start) == Some(&'&') {
            let mut rest = (node.at.start..node.at.end).skip_while(|at| !chars[*at].is_whitespace());
            node.at.start = rest.find(|at| !chars[*at].is_whitespace())?;
        }
        Some((setting.key.as_str(), node.at.start..edit::end(&chars, &node)))
    };
    settings.filter_map(place).collect()
}

/// Replaces the given character ranges of the text.
fn splice(text: &str, mut words: Vec<(Range<usize>, String)>) -> String {
    words.sort_by_key(|(range, _)| range.start);
    words.dedup_by_key(|(range, _)| range.start);
    let (chars, mut result, mut done) = (text.chars().collect::<Vec<_>>(), String::new(), 0);
    for (range, word) in words {
        result.extend(chars.get(done..range.start).unwrap_or_default());
        result += &word;
        done = done.max(range.end);
    }
    result.extend(&chars[done..]);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "cluster: web # ours\nfencing:\n  method: ipmi\n  node1: { user: a, password: &pw 'it''s • x', address: h }\n  \
                        node2:\n    password: *pw\nbackup:\n  password: file:restic\nalerts: { webhook: \"https://h/T0/x\" }\n";

    fn document(text: &str) -> Document {
        Document::new(text, |name| Some(Secret::new(format!("content of {name}"))))
    }

    #[test]
    fn secrets_are_masked_and_come_back_after_an_edit() {
        let own = document(TEXT);
        let masked = own.masked();
        assert!(!masked.contains("it''s") && !masked.contains("T0"), "{masked}");
        assert!(
            masked.contains("address: h }") && masked.contains("# ours") && masked.contains("file:restic"),
            "{masked}"
        );
        let back = document(&own.unmask(&masked.replace("user: a", "user: b")).expect("a text"));
        let (before, after) = (own.settings(), back.settings());
        let changed: Vec<String> = before.changes(&after).iter().map(ToString::to_string).collect();
        assert_eq!(changed, ["fencing.node1.user: a -> b"]);
        assert_eq!(own.unmask(&masked).expect("a text"), TEXT);
        let moved = own.unmask(&masked.replace("webhook", "heartbeat")).expect_err("no such secret");
        assert!(moved.to_string().contains("alerts.heartbeat"), "{moved}");
    }

    #[test]
    fn it_has_what_the_text_names_and_nothing_else() {
        let text = "backup: { password: env:KEY, repository: /mnt }\nvms:\n- { name: a, definition: a.xml, from: 'file:/disk' }\n\
                    - { name: b, cloud_init: { user_data: ~/b.yaml } }\n";
        assert_eq!(document(text).named.keys().collect::<Vec<_>>(), ["a.xml", "env:KEY", "~/b.yaml"]);
    }

    #[test]
    fn a_workstation_keeps_its_logins_and_learns_new_host_keys() {
        let pair = document("nodes:\n- { name: a, ssh: local }\n- { name: b, ssh: root@b, host_key: new }\n");
        let own = document(
            "nodes:\n- { name: a, ssh: me@a, host_key: own }\n- { name: b, ssh: me@b, host_key: old }\nwitness: { ssh: w, host_key: k }\n",
        );
        let merged = pair.with_logins(&own.settings()).expect("a text").settings();
        let values: Vec<&str> = merged.iter().filter(|it| it.is_login).map(|it| it.written.as_str()).collect();
        assert_eq!(values, ["me@a", "own", "me@b", "new"]);
    }

    #[test]
    fn only_a_workstation_that_logs_in_as_root_inherits_the_way_to_root() {
        let pair = document("nodes:\n- { ssh: root@a, login_user: anna }\n- ssh: root@b\n  login_user: bert\n");
        let users = |own: &str| -> Vec<String> {
            let merged = pair.with_logins(&document(own).settings()).expect("a text").settings();
            merged.iter().filter(|it| it.key.ends_with("login_user")).map(|it| it.written.clone()).collect()
        };
        assert_eq!(users("nodes: [{ ssh: me@a }, { ssh: root@other }]"), ["bert"]);
        assert_eq!(users("nodes: [{ ssh: root@a }, { ssh: local }]"), ["anna"]);
        assert_eq!(users("nodes: []"), ["anna", "bert"]);
    }
}
