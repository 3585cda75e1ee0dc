//! Adds the watchdog level to the section `fencing` in the text of an answers file, and removes it again.

use anyhow::Result;

use crate::answers::edit;
use crate::answers::tree::{Node, Value};

/// The key that stays directly below `fencing`, whatever the method.
const ACCEPT: &str = "accept_unsafe";

fn method_at(text: &str, path: &str) -> Option<String> {
    match edit::find(text, &format!("{path}.method"))?.value {
        Value::Scalar(method) => Some(method.to_ascii_lowercase()),
        _ => None,
    }
}

/// The path of each level, or of the only method.
fn levels(text: &str) -> Vec<String> {
    match edit::find(text, "fencing.levels").map(|node| node.value) {
        Some(Value::List(items)) => (0..items.len()).map(|index| format!("fencing.levels[{index}]")).collect(),
        _ => vec!["fencing".to_owned()],
    }
}

/// Each scalar below a YAML node, with its path.
fn values(node: &Node, path: &str) -> Vec<(String, String)> {
    match &node.value {
        Value::Scalar(text) => vec![(path.to_owned(), text.clone())],
        Value::Map(entries) => entries.iter().flat_map(|it| values(&it.value, &format!("{path}.{}", it.key))).collect(),
        _ => Vec::new(),
    }
}

/// Adds the level `watchdog` after the `ipmi` and `agent` levels, replacing a level `manual`. With any other method the
/// text is unchanged.
pub(crate) fn with_watchdog(text: &str) -> Result<String> {
    let mut levels = levels(text);
    let mut text = text.to_owned();
    if let Some(manual) = levels.pop_if(|last| method_at(&text, last).as_deref() == Some("manual")) {
        return edit::set(&text, &format!("{manual}.method"), "watchdog");
    }
    if !levels.iter().all(|level| matches!(method_at(&text, level).as_deref(), Some("ipmi" | "agent"))) {
        return Ok(text);
    }
    if let (Some(Value::Map(entries)), "fencing") = (edit::find(&text, "fencing").map(|it| it.value), &*levels[0]) {
        let moved: Vec<_> = entries.iter().filter(|entry| entry.key != ACCEPT).collect();
        for (path, value) in moved.iter().flat_map(|it| values(&it.value, &format!("fencing.levels[0].{}", it.key))) {
            text = edit::set(&text, &path, &value)?;
        }
        // Remove in reverse order, because an alias must be removed before its anchor.
        for entry in moved.iter().rev().filter(|entry| entry.key != "method") {
            text = edit::remove_key(&text, &format!("fencing.{}", entry.key))?;
        }
        text = edit::set(&text, "fencing.method", "levels")?;
    }
    edit::set(&text, &format!("fencing.levels[{}].method", levels.len()), "watchdog")
}

/// Sets the device of the watchdog, which must be the last level or the only method.
pub(crate) fn with_device(text: &str, device: &str) -> Result<String> {
    edit::set(text, &format!("{}.watchdog", levels(text).pop().unwrap_or_default()), device)
}

/// Removes the level `watchdog` if it follows other levels.
pub(crate) fn without_watchdog(text: &str) -> Result<String> {
    match levels(text).as_slice() {
        [_, .., last] if method_at(text, last).as_deref() == Some("watchdog") => edit::remove(text, last),
        _ => Ok(text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fencing(text: &str) -> serde_yaml::Value {
        serde_yaml::from_str::<serde_yaml::Value>(text).expect("YAML")["fencing"].clone()
    }

    #[test]
    fn the_devices_become_the_first_level_however_they_are_written() {
        let bmcs = "method: ipmi, a: { address: h, password: 'x: #y' }, b: { address: i, password: 'x: #y' }";
        let [one, both] = ["", ", { method: watchdog }"]
            .map(|more| fencing(&format!("fencing: {{ method: levels, levels: [{{ {bmcs} }}{more}] }}")));
        let block = "# ours\nfencing:\n  a:\n    address: h\n    password: &pw 'x: #y'\n  method: ipmi\n  b: { address: i, password: *pw }\nvms: []\n";
        let manual = format!("fencing: {{ method: levels, levels: [{{ {bmcs} }}, {{ method: manual }}] }}\n");
        for text in [block, &block.replace('\n', "\r\n"), &format!("fencing: {{ {bmcs} }}\n"), &manual] {
            let edited = with_watchdog(text).expect("a text");
            assert_eq!(fencing(&edited), both, "{edited}");
            assert_eq!(with_watchdog(&edited).expect("a text"), edited);
            assert_eq!(fencing(&without_watchdog(&edited).expect("a text")), one);
        }
    }

    #[test]
    fn other_methods_stay() {
        for text in ["fencing: { method: sbd }\n", "fencing: { method: watchdog }\n", "cluster: a\n"] {
            assert_eq!([with_watchdog(text), without_watchdog(text)].map(Result::unwrap), [text; 2]);
        }
    }
}
