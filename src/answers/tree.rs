//! A YAML document with the position of every key and value.
//!
//! Every scalar keeps the text that the user typed: `no`, `0123` and `1e3` stay as they are, and
//! the code that reads the field decides what they mean.

use std::borrow::Cow;
use std::collections::HashMap;

use saphyr::{LoadableYamlNode, MarkedYaml, Scalar, YamlData};

/// The maximum file size: larger than any answers file, and small enough to read safely.
pub const LIMIT: usize = 1024 * 1024;

/// Block nesting takes at least one column per level, and the parser allows 255 levels of brackets, so
/// this limits the recursion depth of the destructors and hashes of the parser's tree. The longest SSH key fits.
const LONGEST_LINE: usize = 3000;

/// The parser's stack size: many times what the deepest nesting needs. Only the part in use takes memory.
const STACK: usize = 64 * 1024 * 1024;

/// The nesting limit: deeper than any answers file. Callers walk the tree recursively, on stacks of any size.
const MAX_DEPTH: usize = 32;

/// The parser copies the target of each alias. A file is refused if its aliases could copy more bytes than this,
/// assuming that each alias copies the whole file.
const MAX_ALIAS_BYTES: usize = 64 * LIMIT;

/// Parsing stops after this many duplicate keys.
const MAX_DUPLICATES: u32 = 20;

/// A position in the text: line and column from 1, and the range in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct At {
    /// Line, from 1.
    pub line: usize,
    /// Column in characters, from 1.
    pub column: usize,
    /// The offset of the first character.
    pub start: usize,
    /// The position after the last character.
    pub end: usize,
}

impl At {
    /// The first character of the file.
    pub const START: At = At { line: 1, column: 1, start: 0, end: 0 };

    fn from_marker(marker: saphyr::Marker) -> Self {
        Self { line: marker.line().max(1), column: marker.col() + 1, start: marker.index(), end: marker.index() }
    }
}

/// How a single value was typed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Style {
    /// In quotes.
    pub quoted: bool,
    /// Unquoted, and followed by a comment.
    pub comment: bool,
    /// Unquoted, and followed by a comma with nothing after it: `{ a: b, }`.
    pub comma: bool,
    /// In double quotes, with a backslash that escapes something other than a backslash or a quote.
    pub escaped: bool,
    /// After an anchor (`&name`) that nothing refers to.
    pub anchored: bool,
}

/// A YAML value with its position.
#[derive(Debug, Clone)]
pub struct Node {
    pub at: At,
    /// For an alias (`*name`) of a scalar: the position of the anchor's value.
    pub origin: Option<At>,
    pub style: Style,
    pub value: Value,
}

/// Nodes are equal if their content is equal, regardless of position and style.
impl PartialEq for Node {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

/// The content of a YAML node.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// Nothing, or `~` or `null`.
    Null,
    /// A text as the user typed it, without its quotes.
    Scalar(String),
    List(Vec<Node>),
    /// A mapping, in the order of the file.
    Map(Vec<Entry>),
    /// An unsupported construct that is reported as a flaw, such as a value with a tag (`!secret`).
    Flawed,
}

impl Value {
    /// Describes the value for messages such as "found a list".
    pub fn describe(&self) -> &'static str {
        match self {
            Value::Null => "nothing",
            Value::Scalar(_) => "a single value",
            Value::List(_) => "a list",
            Value::Map(_) => "a mapping (keys with values)",
            Value::Flawed => "something else",
        }
    }
}

/// A key with its value.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The key; empty if it is not a single word.
    pub key: String,
    /// Position of the key.
    pub at: At,
    pub value: Node,
    /// The key appears earlier in this mapping, so this entry must be ignored.
    pub duplicate: bool,
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key && self.value == other.value
    }
}

/// A YAML syntax error, or a YAML construct that answers files don't support.
#[derive(Debug, Clone)]
pub struct Flaw {
    pub at: At,
    /// What is wrong, and what to do.
    pub message: String,
}

impl Flaw {
    fn new(at: At, message: impl Into<String>) -> Self {
        Self { at, message: message.into() }
    }
}

/// A parsed text.
#[derive(Debug, Clone, Default)]
pub struct Tree {
    /// The document; `None` if it could not be parsed or is empty.
    pub root: Option<Node>,
    /// All YAML-level problems in the text.
    pub flaws: Vec<Flaw>,
}

/// The message about a tab where YAML does not allow one.
pub(crate) const TAB: &str =
    "there is a tab in the indentation, where YAML allows only spaces; replace the tab with spaces";

/// Parses `source`, which must not begin with a byte order mark.
pub fn parse(source: &str) -> Tree {
    let source = &tabs_to_spaces(source);
    let flaw = match unreadable(source) {
        Some(flaw) => flaw,
        None => match with_large_stack(|| parse_readable(source)) {
            Some(tree) => return tree,
            None => Flaw::new(At::START, "the file could not be parsed; is it an answers file in YAML?"),
        },
    };
    Tree { root: None, flaws: vec![flaw] }
}

/// Replaces the tabs between a key and its value, or before a comment, with spaces: YAML allows tabs there, but the
/// parser does not. All character positions stay the same.
fn tabs_to_spaces(source: &str) -> Cow<'_, str> {
    if !source.contains('\t') {
        return Cow::Borrowed(source);
    }
    let mut text = String::with_capacity(source.len());
    for line in source.split_inclusive('\n') {
        let mut done = line.len() - line.trim_start().len();
        text.push_str(&line[..done]);
        while let Some(found) = line[done..].find('\t') {
            let (before, gap) = line.split_at(done + found);
            let after = gap.trim_start_matches(['\t', ' ']);
            let gap = &gap[..gap.len() - after.len()];
            let quoted = ['"', '\''].iter().any(|quote| before.matches(*quote).count() % 2 == 1);
            let apart = before.trim_end().ends_with([':', '-', ',', '{', '[', '"', '\''])
                || after.is_empty()
                || after.starts_with(['#', ',', '}', ']', '\r', '\n']);
            text.push_str(&before[done..]);
            text.push_str(&if apart && !quoted { " ".repeat(gap.len()) } else { gap.to_owned() });
            done = line.len() - after.len();
        }
        text.push_str(&line[done..]);
    }
    Cow::Owned(text)
}

/// Runs `parse` on a stack that is large enough for the parser's recursion; `None` if it fails anyway.
fn with_large_stack(parse: impl FnOnce() -> Tree + Send) -> Option<Tree> {
    std::thread::scope(|scope| {
        let room = std::thread::Builder::new().stack_size(STACK);
        room.spawn_scoped(scope, parse).ok()?.join().ok()
    })
}

fn parse_readable(source: &str) -> Tree {
    let mut chars: Vec<char> = source.chars().collect();
    let mut duplicates = HashMap::new();
    let mut flaws = Vec::new();
    loop {
        let text: String = chars.iter().collect();
        let error = match MarkedYaml::load_from_str(&text) {
            Ok(documents) => {
                let root = root(&documents, &chars, &duplicates, &mut flaws);
                return Tree { root, flaws };
            }
            Err(error) => error,
        };
        let at = At::from_marker(*error.marker());
        if error.info() != "duplicated key in mapping" {
            flaws.push(explain(error.info(), source, at));
            return Tree { root: None, flaws };
        }
        // The parser stops at the first duplicate. Making the key unique, at the same length, and parsing
        // again reports all duplicates and everything else that is wrong in one run.
        let Some(key) = word_at(&chars, at.start) else {
            flaws.push(Flaw::new(at, "this key appears twice; keep one"));
            return Tree { root: None, flaws };
        };
        let name: String = chars[key.clone()].iter().collect();
        let message = format!("`{name}` appears twice in the same section; keep one of them");
        flaws.push(Flaw::new(At { end: key.end, ..at }, message));
        let round = u32::try_from(duplicates.len()).unwrap_or(u32::MAX);
        let Some(stand_in) = char::from_u32(0xE000 + round).filter(|_| round < MAX_DUPLICATES) else {
            return Tree { root: None, flaws };
        };
        chars[key].fill(stand_in);
        duplicates.insert(at.start, name);
    }
}

/// Finds problems that must be reported before the text reaches the YAML parser.
fn unreadable(source: &str) -> Option<Flaw> {
    if source.len() > LIMIT {
        let message =
            "the file is larger than 1 MiB, so it is not an answers file; give the file that `hapair ask` wrote";
        return Some(Flaw::new(At::START, message));
    }
    let aliases = source
        .as_bytes()
        .windows(3)
        .filter(|w| w[1] == b'*' && !w[0].is_ascii_alphanumeric() && w[0] != b'*' && !b"* \t\r\n".contains(&w[2]));
    if aliases.count().saturating_mul(source.len()) > MAX_ALIAS_BYTES {
        let message = "there are too many aliases (`*name`) for an answers file; write out the values instead";
        return Some(Flaw::new(At::START, message));
    }
    let mut at = At::START;
    for c in source.chars() {
        if c.is_control() && !matches!(c, '\n' | '\r' | '\t') {
            let message = format!(
                "the file contains the control character U+{:04X}, so it is not a text file; give an answers file in YAML",
                u32::from(c)
            );
            return Some(Flaw::new(at, message));
        }
        at.start += 1;
        at.end = at.start;
        if matches!(c, '\n' | '\r') {
            at.line += usize::from(c == '\n');
            at.column = 1;
        } else {
            at.column += 1;
        }
        if at.column > LONGEST_LINE {
            let message = format!("the line is longer than {LONGEST_LINE} characters; break it");
            return Some(Flaw::new(At { column: 1, ..at }, message));
        }
    }
    None
}

/// The parser's message in terms that make sense to someone editing the file.
fn explain(info: &str, source: &str, at: At) -> Flaw {
    // The parser reports the start of the token before the tab.
    let tab = source.lines().enumerate().skip(at.line - 1).take(3).find_map(|(n, line)| {
        let indent = &line[..line.len() - line.trim_start().len()];
        indent.find('\t').map(|column| (n + 1, column + 1))
    });
    if let Some((line, column)) = tab {
        return Flaw::new(At { line, column, ..at }, TAB);
    }
    let known = [
        ("tab", "there is a tab where YAML allows only spaces; replace it with spaces"),
        ("quoted scalar", "the quote that opens here is never closed; add the closing quote"),
        ("unknown anchor", "this alias (`*name`) has no anchor (`&name`) before it; write the value itself"),
        ("',' or", "a `[` or `{` before this position is not closed; add the closing bracket"),
        // The message must not quote the character, which may be the first character of a secret.
        (
            "unexpected character",
            "a YAML value can't begin with this character; put the value in single quotes ('...')",
        ),
    ];
    match known.into_iter().find(|(word, _)| info.contains(word)) {
        Some((_, message)) => Flaw::new(at, message),
        None => {
            Flaw::new(at, format!("this is not valid YAML: {info}; compare the indentation with the lines around it"))
        }
    }
}

/// The characters of the plain or quoted key at `start`.
fn word_at(chars: &[char], start: usize) -> Option<std::ops::Range<usize>> {
    let quote = chars.get(start).copied().filter(|c| matches!(c, '"' | '\''));
    let first = start + usize::from(quote.is_some());
    let length = chars
        .get(first..)?
        .iter()
        .take_while(|c| match quote {
            Some(quote) => **c != quote && **c != '\\' && **c != '\n',
            None => c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.' | '/'),
        })
        .count();
    (length > 0).then_some(first..first + length)
}

fn root(
    documents: &[MarkedYaml<'_>],
    chars: &[char],
    duplicates: &HashMap<usize, String>,
    flaws: &mut Vec<Flaw>,
) -> Option<Node> {
    let mut reader = Reader { chars, duplicates, anchors: HashMap::new(), flaws, depth: 0 };
    let root = reader.node(documents.first()?);
    if let Some(second) = documents.get(1) {
        let at = At::from_marker(second.span.start);
        flaws.push(Flaw::new(at, "a second YAML document begins here (`---`); keep one per file"));
    }
    Some(root)
}

struct Reader<'a> {
    chars: &'a [char],
    duplicates: &'a HashMap<usize, String>,
    /// The scalar of each anchor, as typed: an alias of `0123` must not become `123`.
    anchors: HashMap<String, (String, At)>,
    flaws: &'a mut Vec<Flaw>,
    depth: usize,
}

impl Reader<'_> {
    fn node(&mut self, yaml: &MarkedYaml<'_>) -> Node {
        self.depth += 1;
        let node = self.node_at_depth(yaml);
        self.depth -= 1;
        node
    }

    fn node_at_depth(&mut self, yaml: &MarkedYaml<'_>) -> Node {
        let at = At { end: yaml.span.end.index(), ..At::from_marker(yaml.span.start) };
        let (mut origin, mut style) = (None, Style::default());
        let value = match &yaml.data {
            YamlData::Sequence(_) | YamlData::Mapping(_) if self.depth > MAX_DEPTH => {
                self.flaws.push(Flaw::new(at, "this is nested too deeply for an answers file"));
                Value::Flawed
            }
            YamlData::Sequence(items) => Value::List(items.iter().map(|item| self.node(item)).collect()),
            YamlData::Mapping(entries) => {
                Value::Map(entries.iter().map(|(key, value)| self.entry(key, value)).collect())
            }
            YamlData::Value(scalar) => {
                let (value, anchor) = self.scalar(scalar, at);
                origin = anchor;
                style = self.style(&value, at);
                value
            }
            YamlData::Representation(text, _, _) => Value::Scalar(text.to_string()),
            YamlData::Tagged(..) | YamlData::BadValue | YamlData::Alias(_) => {
                self.flaws.push(Flaw::new(at, "YAML tags (`!word`) have no meaning here; write the value itself"));
                Value::Flawed
            }
        };
        Node { at, origin, style, value }
    }

    fn entry(&mut self, key: &MarkedYaml<'_>, value: &MarkedYaml<'_>) -> Entry {
        let node = self.node(key);
        let text = match node.value {
            Value::Scalar(text) => text,
            Value::Null => {
                let typed = self.slice(node.at);
                if typed.is_empty() {
                    self.flaws.push(Flaw::new(node.at, "a key is missing before this colon"));
                }
                typed
            }
            Value::List(_) | Value::Map(_) | Value::Flawed => {
                let message = "a key must be a single word; put values that contain `{` or `[` in quotes";
                self.flaws.push(Flaw::new(node.at, message));
                String::new()
            }
        };
        let original =
            self.duplicates.get(&node.at.start).filter(|_| text.starts_with(|c| ('\u{E000}'..'\u{F8FF}').contains(&c)));
        Entry {
            duplicate: original.is_some(),
            key: original.cloned().unwrap_or(text),
            at: node.at,
            value: self.node(value),
        }
    }

    /// The scalar as typed, and for an alias the position of its anchor.
    fn scalar(&mut self, scalar: &Scalar<'_>, at: At) -> (Value, Option<At>) {
        let typed = self.slice(at);
        if let Some(name) = typed.strip_prefix('*') {
            if matches!(scalar, Scalar::Null) {
                return (Value::Null, None);
            }
            if let Some((text, anchor)) = self.anchors.get(name) {
                return (Value::Scalar(text.clone()), Some(*anchor));
            }
        }
        let mut rest = typed.as_str();
        let mut anchor = None;
        while let Some(c) = rest.chars().next().filter(|c| matches!(c, '&' | '!')) {
            let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
            if c == '&' {
                anchor = Some(word[1..].to_owned());
            }
            rest = after.trim_start();
        }
        let value = match scalar {
            Scalar::Null => return (Value::Null, None),
            Scalar::String(text) => text.to_string(),
            Scalar::Boolean(_) | Scalar::Integer(_) | Scalar::FloatingPoint(_) => rest.trim_end().to_owned(),
        };
        if let Some(name) = anchor {
            self.anchors.insert(name, (value.clone(), at));
        }
        (Value::Scalar(value), None)
    }

    fn style(&self, value: &Value, at: At) -> Style {
        let Value::Scalar(value) = value else { return Style::default() };
        let typed = self.chars.get(at.start..).unwrap_or_default();
        match typed.first() {
            Some('"') => {
                let mut style = Style { quoted: true, ..Style::default() };
                let mut inner = typed[1..].iter().take(at.end.saturating_sub(at.start + 1));
                while let Some(c) = inner.next().filter(|c| **c != '"') {
                    if *c == '\\' {
                        style.escaped |= inner.next().is_some_and(|next| !matches!(next, '\\' | '"'));
                    }
                }
                style
            }
            Some('\'') => Style { quoted: true, ..Style::default() },
            Some('&') => {
                let name: Vec<char> = typed[1..].iter().copied().take_while(|c| !c.is_whitespace()).collect();
                let alias: Vec<char> = std::iter::once('*').chain(name).collect();
                Style { anchored: !self.chars.windows(alias.len()).any(|part| part == alias), ..Style::default() }
            }
            _ => {
                let after = typed.get(value.chars().count()..).unwrap_or_default();
                let gap = after.iter().take_while(|c| matches!(c, ' ' | '\t')).count();
                let next = after[gap..].first();
                let last = || after[gap + 1..].iter().find(|c| !c.is_whitespace());
                Style {
                    comment: gap > 0 && next == Some(&'#'),
                    comma: next == Some(&',') && last().is_some_and(|c| matches!(c, '}' | ']')),
                    ..Style::default()
                }
            }
        }
    }

    fn slice(&self, at: At) -> String {
        self.chars.get(at.start..at.end).unwrap_or_default().iter().collect()
    }
}
