//! Compares a libvirt domain with the allowlist `allowed.txt`.

use roxmltree::Node;

use super::{PLACEHOLDER_PATH, is_word};

const ALLOWED: &str = include_str!("allowed.txt");

/// Child elements allowed in every device, in the notation of `allowed.txt`.
const OF_ANY_DEVICE: &str = "alias name\nboot order\nacpi index\n\
    address type domain bus slot function multifunction controller target unit port iobase irq";

/// A line of the allowlist, with the lines indented below it.
struct Rule {
    names: &'static str,
    keys: Vec<Key>,
    children: Vec<Rule>,
}

/// An attribute, or the text, that a rule allows.
struct Key {
    name: &'static str,
    is_required: bool,
    /// `None` for any plain word.
    values: Option<&'static str>,
}

impl Key {
    fn parse(word: &'static str) -> Self {
        let (name, values) = word.split_once('=').map_or((word, None), |(name, values)| (name, Some(values)));
        Self { name: name.trim_start_matches('!'), is_required: name.starts_with('!'), values }
    }

    fn allows(&self, value: &str) -> bool {
        let matches = |pattern: &str| match pattern.strip_suffix('*') {
            Some("") => true,
            Some(folder) => value.strip_prefix(folder).is_some_and(is_word),
            None => value == if pattern == "OWN" { PLACEHOLDER_PATH } else { pattern },
        };
        self.values.map_or_else(|| is_word(value), |values| values.split('|').any(matches))
    }
}

impl Rule {
    fn parse(list: &'static str) -> Vec<Self> {
        let mut roots: Vec<Self> = Vec::new();
        for line in list.lines() {
            let mut words = line.split_whitespace();
            let Some(names) = words.next().filter(|word| !word.starts_with('#')) else { continue };
            let mut siblings = &mut roots;
            for _ in 0..(line.len() - line.trim_start().len()) / 2 {
                siblings = &mut siblings.last_mut().expect("an indented line has a parent").children;
            }
            siblings.push(Self { names, keys: words.map(Key::parse).collect(), children: Vec::new() });
        }
        roots
    }

    fn is_for(&self, element: Node<'_, '_>) -> bool {
        let tag = element.tag_name();
        tag.namespace().is_none() && self.names.split('|').any(|name| name == tag.name())
    }

    fn allows(&self, values: &[(String, String)]) -> bool {
        let is_allowed =
            |(name, value): &(String, String)| self.keys.iter().any(|it| it.name == name && it.allows(value));
        let is_given = |key: &Key| values.iter().any(|(name, _)| name == key.name);
        values.iter().all(is_allowed) && self.keys.iter().filter(|key| key.is_required).all(is_given)
    }
}

/// Prefixes a namespaced name, so that it never matches a name in the allowlist.
fn qualified(element: Node<'_, '_>, namespace: Option<&str>, name: &str) -> String {
    namespace.map_or_else(|| name.to_owned(), |uri| format!("{}:{name}", element.lookup_prefix(uri).unwrap_or(uri)))
}

/// The attributes of an element, and its text with the name `text`. Like libvirt, this joins the parts that comments separate.
fn values(element: Node<'_, '_>) -> Vec<(String, String)> {
    let attributes =
        element.attributes().map(|it| (qualified(element, it.namespace(), it.name()), it.value().to_owned()));
    let text: String = element.children().filter(Node::is_text).filter_map(|it| it.text()).collect();
    let text = text.trim_ascii();
    attributes.chain((!text.is_empty()).then(|| ("text".to_owned(), text.to_owned()))).collect()
}

/// Each element that the list does not allow, as its path with all its values: `devices/serial/log file="/etc/motd"`.
pub(super) fn findings(domain: Node<'_, '_>) -> Vec<String> {
    let mut walk = Walk { of_any_device: &Rule::parse(OF_ANY_DEVICE), found: Vec::new() };
    walk.visit(domain, "", &Rule::parse(ALLOWED).iter().collect::<Vec<_>>());
    walk.found
}

struct Walk<'a> {
    of_any_device: &'a [Rule],
    found: Vec<String>,
}

impl Walk<'_> {
    fn visit(&mut self, element: Node<'_, '_>, parent: &str, rules: &[&Rule]) {
        let tag = element.tag_name();
        let path = format!("{parent}/{}", qualified(element, tag.namespace(), tag.name()));
        // libvirt stores metadata for other programs, and never interprets it.
        if path == "/domain/metadata" {
            return;
        }
        let values = values(element);
        let mut known = rules.iter().filter(|rule| rule.is_for(element));
        let allowing = known.clone().find(|rule| rule.allows(&values));
        if allowing.is_none() {
            let values: String = values.iter().map(|(name, value)| format!(" {name}={value:?}")).collect();
            self.found.push(format!("{}{values}", path.strip_prefix("/domain/").unwrap_or(&path[1..])));
        }
        // Allowed children of a reported element are still not reported.
        let own = allowing.or_else(|| known.next()).into_iter().flat_map(|rule| &rule.children);
        let inner: Vec<&Rule> = own.chain(self.of_any_device.iter().filter(|_| parent == "/domain/devices")).collect();
        for child in element.children().filter(Node::is_element) {
            self.visit(child, &path, &inner);
        }
    }
}
