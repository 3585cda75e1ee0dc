//! Reads keys from the tree and collects the problems with them.

use std::net::Ipv4Addr;
use std::path::Path;

use serde::de::DeserializeOwned;

use super::report::{Problem, suggests_secret};
use super::secret::{self, References};
use super::{form, typo, value};
use crate::answers::design::Design;
use crate::answers::fields::{self, Field, Form, Kind, Requirement};
use crate::answers::tree::{At, Entry, Node, Style, Tree, Value};
use crate::answers::{Answers, Secret};

/// After this many problems, unknown keys are not reported any more, because each is compared with all known keys.
const MAX_UNKNOWN_KEYS: usize = 100;

/// A value with its position, for checks that compare values.
pub(crate) struct Located<T> {
    pub(crate) value: T,
    pub(crate) at: At,
    pub(crate) path: String,
}

/// A mapping that is being read.
pub(crate) struct Section<'t> {
    /// Path in messages, such as `nodes[1]`.
    pub(crate) path: String,
    /// Path in the table of fields, such as `nodes[]`.
    pub(crate) pattern: String,
    /// Where a missing key is reported.
    pub(crate) at: At,
    pub(crate) entries: &'t [Entry],
    /// The value is not a mapping. That problem has already been reported.
    pub(crate) broken: bool,
}

impl<'t> Section<'t> {
    pub(crate) fn entry(&self, key: &str) -> Option<&'t Entry> {
        self.entries.iter().find(|entry| entry.key == key && !entry.duplicate)
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.entry(key).is_some()
    }

    /// The position of a key, or of the section if it does not have the key.
    pub(crate) fn place(&self, key: &str) -> At {
        self.entry(key).map_or(self.at, |entry| entry.at)
    }

    /// Looks up a key of this section in the table of fields.
    pub(crate) fn field(&self, key: &str) -> &'static Field {
        let path = fields::join(&self.pattern, key);
        fields::find(&path).unwrap_or_else(|| panic!("{path} is not in the table of fields"))
    }

    /// Whether a key follows an unquoted clear-text secret, and so may be part of the secret: `{ password: one, two:
    /// three }`.
    pub(crate) fn follows_secret(&self, entry: &Entry) -> bool {
        let before = self.entries.iter().take_while(|other| other.at.start < entry.at.start);
        before.filter(|other| other.at.line == entry.at.line).any(|other| {
            let clear = matches!(&other.value.value, Value::Scalar(text) if !secret::is_reference(text));
            clear && suggests_secret(&other.key) && !other.value.style.quoted
        })
    }

    pub(crate) fn path_of(&self, key: &str) -> String {
        fields::join(&self.path, key)
    }
}

/// Reads values, and collects problems and warnings.
pub(crate) struct Reader<'a> {
    pub(crate) problems: Vec<Problem>,
    pub(crate) warnings: Vec<String>,
    /// Paths of the secrets that are in the file in clear text.
    pub(crate) clear: Vec<String>,
    /// Paths of the secrets that come from the environment.
    pub(crate) from_environment: Vec<String>,
    pub(crate) references: References<'a>,
    pub(crate) name: &'a Path,
    /// The platform uses Heartbeat 2, which passes secrets on unchanged.
    pub(crate) legacy: bool,
    /// The design of the pair that the answers are for; `None` for a new pair.
    pub(crate) installed: Option<Design>,
    /// The second node joins later.
    pub(crate) is_single: bool,
    /// The nodes' names, as far as they are known.
    pub(crate) names: [Option<String>; 2],
    /// The nodes' own addresses.
    pub(crate) addresses: Vec<Ipv4Addr>,
}

impl Reader<'_> {
    /// Reads a whole file. Returns `None` only if a problem has been recorded.
    pub(crate) fn tree(&mut self, tree: &Tree) -> Option<Answers> {
        for flaw in &tree.flaws {
            self.problem(flaw.at, "", flaw.message.as_str());
        }
        match &tree.root {
            Some(root) => self.answers(root),
            None => {
                if tree.flaws.is_empty() {
                    let message = "the file is empty; `hapair ask` writes a complete one";
                    self.problem(At::START, "", message);
                }
                None
            }
        }
    }

    pub(crate) fn problem(&mut self, at: At, path: impl Into<String>, message: impl Into<String>) {
        self.problems.push(Problem {
            line: at.line,
            column: at.column,
            path: path.into(),
            message: message.into(),
            missing: false,
        });
    }

    /// Reports a value that is well-formed but not acceptable.
    pub(crate) fn refuse<T>(&mut self, got: &Located<T>, message: impl Into<String>) {
        self.problem(got.at, got.path.as_str(), message);
    }

    pub(crate) fn warn(&mut self, at: At, path: &str, message: &str) {
        let name = self.name.display();
        self.warnings.push(format!("{name}:{}:{}: {path}: {message}", at.line, at.column));
    }

    pub(crate) fn missing(&mut self, section: &Section<'_>, key: &str, why: &str) {
        if section.broken {
            return;
        }
        let path = section.path_of(key);
        self.problems.push(Problem {
            line: section.at.line,
            column: section.at.column,
            message: format!("is missing: {why}"),
            missing: true,
            path,
        });
    }

    /// The entry at `key`. Reports a problem if the entry is missing.
    pub(crate) fn required<'t>(&mut self, section: &Section<'t>, key: &str) -> Option<&'t Entry> {
        let entry = section.entry(key);
        if entry.is_none() {
            self.missing(section, key, section.field(key).doc);
        }
        entry
    }

    /// The mapping at `key` of `parent`. An absent or empty mapping has no entries.
    pub(crate) fn section<'t>(&mut self, parent: &Section<'t>, key: &str) -> Section<'t> {
        let (path, pattern) = (parent.path_of(key), fields::join(&parent.pattern, key));
        match parent.entry(key) {
            Some(entry) => self.mapping(&entry.value, entry.at, path, pattern),
            None => Section { path, pattern, at: parent.at, entries: &[], broken: parent.broken },
        }
    }

    /// Reads a value as a mapping and reports its unknown keys. The keys of `fencing` are not checked here, because
    /// they depend on the method.
    pub(crate) fn mapping<'t>(&mut self, node: &'t Node, at: At, path: String, pattern: String) -> Section<'t> {
        let mut broken = false;
        let entries: &[Entry] = match &node.value {
            Value::Map(entries) => entries,
            Value::Null => &[],
            other => {
                broken = true;
                self.wrong_type(node.at, &path, &Kind::Section, other);
                &[]
            }
        };
        let section = Section { path, pattern, at, entries, broken };
        if !section.pattern.starts_with("fencing") {
            let known: Vec<&str> = fields::children(&section.pattern).map(|(key, _)| key).collect();
            self.known_only(&section, &known);
        }
        section
    }

    fn wrong_type(&mut self, at: At, path: &str, kind: &Kind, found: &Value) {
        // A flawed value has already been reported.
        if !matches!(found, Value::Flawed) {
            let message = format!("expected {}, found {}", kind.expects(), found.describe());
            self.problem(at, path, message);
        }
    }

    /// The items of the list at `key`. Reports a problem and returns `None` if the value is not a list.
    pub(crate) fn list<'t>(&mut self, section: &Section<'t>, key: &str) -> Option<&'t [Node]> {
        let entry = section.entry(key)?;
        match &entry.value.value {
            Value::List(items) => Some(items),
            Value::Null => Some(&[]),
            other => {
                self.wrong_type(entry.value.at, &section.path_of(key), &section.field(key).kind, other);
                None
            }
        }
    }

    /// The items of the list at `key`, each of which is a mapping.
    pub(crate) fn sections<'t>(&mut self, section: &Section<'t>, key: &str) -> Option<Vec<Section<'t>>> {
        let (path, pattern) = (section.path_of(key), fields::items(&fields::join(&section.pattern, key)));
        let items = self.list(section, key)?.iter().enumerate();
        Some(items.map(|(n, item)| self.mapping(item, item.at, format!("{path}[{n}]"), pattern.clone())).collect())
    }

    /// Reports every key of a section that is not in `known`.
    pub(crate) fn known_only(&mut self, section: &Section<'_>, known: &[&str]) {
        for entry in section.entries.iter().filter(|entry| !known.contains(&entry.key.as_str())) {
            self.unknown(section, entry, known);
        }
    }

    pub(crate) fn unknown(&mut self, section: &Section<'_>, entry: &Entry, known: &[&str]) {
        // An empty key is the placeholder for a key that is not a single word, which has already been reported.
        if entry.key.is_empty() || entry.duplicate || self.problems.len() >= MAX_UNKNOWN_KEYS {
            return;
        }
        let elsewhere = fields::named(&entry.key).find(|field| field.path.contains('.'));
        let help = if entry.key == "<<" {
            "merge keys are not supported; write the keys out".to_owned()
        } else if let Some(near) = fields::nearest(&entry.key, known.iter().copied()) {
            format!("did you mean `{near}`?")
        } else if let Some(field) = elsewhere {
            format!("did you mean `{}`?", field.path)
        } else {
            format!("the keys here are {}", known.join(", "))
        };
        if section.follows_secret(entry) {
            let message = format!(
                "unknown key; {help}. If it is part of the secret before it, put the whole secret in single quotes ('...')"
            );
            self.problem(entry.at, section.path.as_str(), message);
            return;
        }
        let shown = if entry.key.len() > 40 { "..." } else { &value::masked(&entry.key) };
        let path = section.path_of(&shown.escape_debug().to_string());
        self.problem(entry.at, path, format!("unknown key; {help}"));
    }

    pub(crate) fn scalar<'t>(&mut self, node: &'t Node, key: At, path: &str, kind: &Kind) -> Option<(&'t str, At)> {
        match &node.value {
            Value::Scalar(text) => return Some((text, node.at)),
            Value::Null => {
                let message = format!("has no value; give {} or delete the line", kind.expects());
                self.problem(key, path, message);
            }
            other => self.wrong_type(node.at, path, kind, other),
        }
        None
    }

    /// Parses the value of a key. The table says whether the key is required, optional or has a default.
    pub(crate) fn read<T>(
        &mut self,
        section: &Section<'_>,
        key: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Option<Located<T>> {
        let (path, field) = (section.path_of(key), section.field(key));
        let entry = match field.need {
            Requirement::Default(text) if !section.has(key) => {
                return parse(text).ok().map(|value| Located { value, at: section.at, path });
            }
            Requirement::Required => self.required(section, key)?,
            _ => section.entry(key)?,
        };
        let (text, at) = self.scalar(&entry.value, entry.at, &path, &field.kind)?;
        match parse(text) {
            Ok(value) => Some(Located { value, at, path }),
            Err(message) => {
                self.problem(at, path, message);
                None
            }
        }
    }

    /// Like [`Reader::read`], without the position.
    pub(crate) fn take<T>(
        &mut self,
        section: &Section<'_>,
        key: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Option<T> {
        self.read(section, key, parse).map(|got| got.value)
    }

    /// Like [`Reader::read`], for a key that is required because of the value of another key.
    pub(crate) fn read_required<T>(
        &mut self,
        section: &Section<'_>,
        key: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Option<Located<T>> {
        self.required(section, key)?;
        self.read(section, key, parse)
    }

    /// Reads one of the words of `form`, and converts it to the `T` that has this name in JSON.
    pub(crate) fn one_of<T: DeserializeOwned>(&mut self, section: &Section<'_>, key: &str, form: &Form) -> Option<T> {
        self.take(section, key, |text| {
            serde_json::from_value(form.choice(text)?.into()).map_err(|error| error.to_string())
        })
    }

    /// A secret: in clear text, from the environment or from a file.
    pub(crate) fn secret(&mut self, entry: &Entry, path: &str) -> Option<Secret> {
        let (text, at) = self.scalar(&entry.value, entry.at, path, &Kind::Text(&form::SECRET))?;
        if !secret::is_reference(text) && suggests_secret(&entry.key) {
            self.clear.push(path.to_owned());
            if let Some(doubt) = secret_warning(text, entry.value.style) {
                self.warn(at, path, doubt);
            }
        }
        if text.starts_with(secret::ENV) {
            self.from_environment.push(path.to_owned());
        }
        match self.references.secret(text) {
            Ok((secret, _)) if !self.legacy && secret.reveal().ends_with(char::is_whitespace) => {
                let message = "the secret ends with a space, which Pacemaker strips before the fence agent gets it; delete the \
                               space, or choose a password without one";
                self.problem(at, path, message);
                None
            }
            Ok((secret, warning)) => {
                if secret.reveal().contains(typo::invisible) {
                    let message = "this secret contains an invisible character, such as a no-break space; if it got there by \
                                   copying, type the secret again";
                    self.warn(at, path, message);
                }
                if let Some(warning) = warning {
                    self.warn(at, path, &warning);
                }
                Some(secret)
            }
            Err(message) if entry.value.style.escaped => {
                let more = "a backslash in double quotes changes the character after it: put the whole secret in single quotes ('...')";
                self.problem(at, path, format!("{message}; {more}"));
                None
            }
            Err(message) => {
                self.problem(at, path, message);
                None
            }
        }
    }
}

/// A warning if YAML may read a clear-text secret differently than its author meant. Never quotes the secret.
fn secret_warning(text: &str, style: Style) -> Option<&'static str> {
    const QUOTES: [char; 14] = ['“', '”', '„', '‟', '‘', '’', '‚', '‛', '«', '»', '‹', '›', '「', '」'];
    if style.comment {
        Some(
            "a comment follows this secret; if the `#` is part of the secret, put the whole secret in single quotes ('...')",
        )
    } else if style.comma {
        Some(
            "a comma with nothing after it follows this secret; if it is part of the secret, put the whole secret in single quotes ('...')",
        )
    } else if style.escaped {
        Some(
            "a backslash in double quotes changes the character after it; if it is part of the secret, put the whole secret \
             in single quotes ('...')",
        )
    } else if style.anchored {
        Some(
            "YAML reads the first word, with its `&`, as an anchor; if it is part of the secret, put the whole secret in single \
             quotes ('...')",
        )
    } else if text.starts_with(QUOTES) && text.ends_with(QUOTES) {
        Some("the typographic quotes around this secret are part of it; if that is not intended, type plain ones (')")
    } else {
        None
    }
}
