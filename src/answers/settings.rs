//! Flattens the text of an answers file into keys and values, so that two versions can be compared regardless of
//! formatting and comments.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::load::{report, secret::ENV};
use super::tree::{self, Node, Value};
use super::{MASK, Secret, edit};

/// The lists whose items are identified by a key instead of by position, since positions shift.
const NAMED_BY: [(&str, &str); 3] = [("vms", "name"), ("bonds", "name"), ("networks", "bridge")];

/// The sections that switch something on even if they have no keys. The presence of such a section is a setting of its own.
pub const SWITCHES: [&str; 1] = ["web"];

/// The content of each file and variable that the answers refer to, keyed by `PATH` or `env:NAME`.
pub type ReferencedContent = BTreeMap<String, Secret>;

/// One key with its value.
#[derive(Clone)]
pub struct Setting {
    /// The key, which is stable across versions: `vms[web].memory`.
    pub key: String,
    /// The key's position in this text: `vms[2].memory`.
    pub path: String,
    /// The value as written, without quotes.
    pub written: String,
    /// The setting describes how one workstation logs in to a machine, and is not a property of the pair.
    pub is_login: bool,
    pub(super) is_secret: bool,
    /// The content of the file or variable that the value refers to.
    content: Option<Secret>,
}

impl Setting {
    /// The file or variable that the value refers to: `PATH` or `env:NAME`.
    pub fn name(&self) -> Option<&str> {
        if self.key.starts_with("vms[") {
            return [".definition", ".user_data"].iter().any(|end| self.key.ends_with(end)).then_some(&self.written);
        }
        self.written.strip_prefix("file:").or(self.written.starts_with(ENV).then_some(&self.written))
    }

    /// The value that makes this setting refer to the given file or variable.
    pub fn reference_to(&self, file: &str) -> String {
        if self.key.starts_with("vms[") || file.starts_with(ENV) { file.to_owned() } else { format!("file:{file}") }
    }

    /// The effective value: the referenced content if known, because the location of a password is irrelevant to the
    /// pair.
    pub fn value(&self) -> &str {
        self.content.as_ref().map_or(&self.written, Secret::reveal)
    }

    /// Whether the value is, or refers to, a password, a key or a URL with a token. A fence agent's other parameters
    /// are masked like credentials, but don't count as credentials.
    pub fn is_credential(&self) -> bool {
        let last = self.key.rsplit('.').next().unwrap_or_default();
        let is_plain =
            self.key.starts_with("vms[") || self.key.starts_with("fencing.") && !report::suggests_secret(last);
        !is_plain && (self.is_secret || self.name().is_some())
    }

    /// The query string of the value's URL, which may be a signature.
    pub(super) fn query(&self) -> Option<&str> {
        Some(self.written.split_once("://")?.1.split_once('?')?.1)
    }

    /// The value with any secret masked.
    pub fn shown(&self) -> String {
        match self.query().and_then(|query| self.written.strip_suffix(query)) {
            _ if self.is_secret => MASK.to_owned(),
            Some(url) => format!("{url}{MASK}"),
            None => self.written.clone(),
        }
    }
}

/// All settings of a text, in the order in which they appear.
#[derive(Clone, Default)]
pub struct Settings {
    all: Vec<Setting>,
    by_key: BTreeMap<String, usize>,
}

/// A key that differs between two versions.
#[derive(Clone, Copy)]
pub struct Change<'a> {
    /// See [`Setting::key`].
    pub key: &'a str,
    /// `None` if the key was added.
    pub old: Option<&'a Setting>,
    /// `None` if the key was removed.
    pub new: Option<&'a Setting>,
}

impl Settings {
    /// Extracts the settings of a text. The result is empty if the text is not YAML.
    pub fn of(text: &str, named: &ReferencedContent) -> Self {
        let Some(root) = tree::parse(text).root else { return Self::default() };
        let secrets: BTreeSet<usize> = report::secret_places(&root).iter().map(|at| at.start).collect();
        // Without `address`, the witness's login also determines where the nodes reach the witness.
        let has_address = edit::at(&root, "witness.address").is_some();
        let mut all = Vec::new();
        leaves(&root, "", "", &mut |key, path, node, written| {
            let is_login = match key.rsplit_once('.') {
                Some((owner, "ssh" | "login_user" | "host_key")) if owner.starts_with("nodes[") => true,
                Some(("witness", last)) => last == "host_key" || (last == "ssh" && has_address),
                _ => false,
            };
            let is_secret = secrets.contains(&node.origin.unwrap_or(node.at).start);
            let (key, path, written) = (key.to_owned(), path.to_owned(), written.to_owned());
            let mut setting = Setting { key, path, written, is_login, is_secret, content: None };
            setting.content = setting.name().and_then(|name| named.get(name).cloned());
            all.push(setting);
        });
        Self { by_key: all.iter().enumerate().map(|(index, it)| (it.key.clone(), index)).collect(), all }
    }

    pub fn iter(&self) -> impl Iterator<Item = &Setting> {
        self.all.iter()
    }

    /// Looks up a setting by [`Setting::key`].
    pub fn get(&self, key: &str) -> Option<&Setting> {
        self.by_key.get(key).map(|index| &self.all[*index])
    }

    /// Whether `self` and `other` have the same value for a key, or both lack the key.
    pub fn agrees(&self, other: &Self, key: &str) -> bool {
        self.get(key).map(Setting::value) == other.get(key).map(Setting::value)
    }

    /// What is different in `next`, apart from logins. Removals come first.
    pub fn changes<'a>(&'a self, next: &'a Self) -> Vec<Change<'a>> {
        let removed = self.iter().filter(|it| next.get(&it.key).is_none());
        let differing = removed.chain(next.iter()).filter(|it| !it.is_login && !self.agrees(next, &it.key));
        differing.map(|it| Change { key: &it.key, old: self.get(&it.key), new: next.get(&it.key) }).collect()
    }

    /// Whether the settings contain this section, VM or network; see [`Change::part`].
    pub fn has_part(&self, wanted: &str) -> bool {
        self.path_of_part(wanted).is_some()
    }

    /// Where a section, a VM or a network is in this text: `vms[2]` for `vms[web]`.
    fn path_of_part(&self, wanted: &str) -> Option<&str> {
        self.iter().find(|it| part(&it.key) == wanted).map(|it| part(&it.path))
    }
}

/// The section, VM or network that a key or a path belongs to.
fn part(key: &str) -> &str {
    let end = if key.split('.').next().is_some_and(|first| first.contains('[')) {
        key.find(']').map(|at| at + 1)
    } else {
        key.find('.')
    };
    &key[..end.unwrap_or(key.len())]
}

fn leaves(node: &Node, key: &str, path: &str, found: &mut dyn FnMut(&str, &str, &Node, &str)) {
    if SWITCHES.contains(&key) {
        found(key, path, node, "{}");
    }
    match &node.value {
        Value::Scalar(text) => found(key, path, node, text),
        Value::Map(entries) => {
            let join =
                |parent: &str, last: &str| if parent.is_empty() { last.to_owned() } else { format!("{parent}.{last}") };
            for entry in entries {
                leaves(&entry.value, &join(key, &entry.key), &join(path, &entry.key), found);
            }
        }
        Value::List(items) => {
            let named_by = NAMED_BY.iter().find(|(list, _)| *list == key);
            for (index, item) in items.iter().enumerate() {
                let name = match named_by.and_then(|(_, by)| edit::at(item, by)) {
                    Some(Node { value: Value::Scalar(name), .. }) => name.clone(),
                    _ => index.to_string(),
                };
                leaves(item, &format!("{key}[{name}]"), &format!("{path}[{index}]"), found);
            }
        }
        Value::Null | Value::Flawed => {}
    }
}

impl Change<'_> {
    /// Applies this change to another text, or returns `None` if that is not possible. `wanted` contains all settings
    /// of the version that the change comes from.
    pub(super) fn apply(&self, text: &str, wanted: &Settings) -> Option<String> {
        let (there, own) = (Settings::of(text, &ReferencedContent::new()), part(self.key));
        let Some(new) = self.new else {
            return match there.path_of_part(own) {
                _ if there.get(self.key).is_none() => Some(text.to_owned()),
                Some(path) if wanted.path_of_part(own).is_none() && path.ends_with(']') => {
                    edit::remove(text, path).ok()
                }
                Some(path) if wanted.path_of_part(own).is_none() => edit::remove_key(text, path).ok(),
                _ => None,
            };
        };
        if SWITCHES.contains(&self.key) {
            return if there.has_part(own) { Some(text.to_owned()) } else { edit::add_section(text, own) };
        }
        let place = match (there.path_of_part(own), own.split_once('[')) {
            (Some(path), _) => path.to_owned(),
            (None, None) => own.to_owned(),
            (None, Some((list, _))) => {
                let items: BTreeSet<&str> =
                    there.iter().map(|it| part(&it.path)).filter(|it| it.starts_with(&format!("{list}["))).collect();
                format!("{list}[{}]", items.len())
            }
        };
        edit::set(text, &format!("{place}{}", &self.key[own.len()..]), &new.written).ok()
    }

    /// The section, VM or network that the changed key belongs to.
    pub fn part(&self) -> &str {
        part(self.key)
    }
}

/// Formats the change with secrets masked.
impl fmt::Display for Change<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.key;
        match (self.old.map(Setting::shown), self.new.map(Setting::shown)) {
            (Some(old), Some(new)) if old == new => write!(f, "{key}: {new} (its content has changed)"),
            (Some(old), Some(new)) => write!(f, "{key}: {old} -> {new}"),
            (None, new) => write!(f, "{key}: {} (added)", new.unwrap_or_default()),
            (Some(old), None) => write!(f, "{key}: {old} (removed)"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(old: &str, new: &str) -> Vec<String> {
        let named: ReferencedContent = [("a", "same"), ("env:B", "same"), ("c", "other")]
            .map(|(name, text)| (name.to_owned(), Secret::new(text)))
            .into();
        Settings::of(old, &named).changes(&Settings::of(new, &named)).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn layout_order_logins_and_the_place_of_a_secret_are_no_changes() {
        let old =
            "nodes: [{name: a, ssh: local}]\nvms: [{name: x, memory: 1G}, {name: y}]\nbackup: {password: 'file:a'}\n";
        let new = "# note\r\nbackup:\r\n  password: env:B\r\nvms:\r\n- name: y\r\n- memory: '1G'\r\n  name: x\r\nnodes:\r\n- {name: a, ssh: me@a, host_key: k}\r\nnetworks: []\r\n";
        assert_eq!(changes(old, new), [""; 0]);
    }

    #[test]
    fn a_section_without_keys_switches_the_web_page_on() {
        const OFF: &str = "cluster: büro\n";
        let settings = |text: &str| Settings::of(text, &ReferencedContent::new());
        for section in ["web: {}", "web:", "web: { proxies: [] }", "web:\n  port: 8443"] {
            let on = format!("{OFF}{section}\n");
            assert_eq!(changes(OFF, &on)[0], "web: {} (added)");
            for (old, new) in [(OFF, &*on), (&on, OFF)] {
                let (before, after) = (settings(old), settings(new));
                let apply = |text: String, change: &Change<'_>| change.apply(&text, &after).unwrap();
                assert_eq!(changes(&before.changes(&after).iter().fold(old.to_owned(), apply), new), [""; 0]);
            }
        }
        assert_eq!(changes("web: {}", "web: { port: 8443 }"), ["web.port: 8443 (added)"]);
    }

    #[test]
    fn changes_name_their_vm_and_no_secret() {
        let old = "vms: [{name: x}, {name: y, memory: 1G}]\nbackup: {password: one}\nalerts: {webhook: 'file:a'}\n";
        let new = "vms: [{name: y, memory: 2G, prefer: a}]\nbackup: {password: two}\nalerts: {webhook: 'file:c'}\n";
        let expected = [
            "vms[x].name: x (removed)",
            "vms[y].memory: 1G -> 2G",
            "vms[y].prefer: a (added)",
            "backup.password: ******** (its content has changed)",
            "alerts.webhook: file:a -> file:c",
        ];
        assert_eq!(changes(old, new), expected);
    }
}
