//! Shortcomings of a working pair. Unlike a problem, a notice does not affect the exit code and sends no alert.

use std::collections::BTreeSet;

use serde::Serialize;

use super::CheckContext;

/// The maximum number of packages listed by name; the rest are only counted.
const MOST_NAMED: usize = 5;

/// Something that the administrator should know about a pair that works.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Notice {
    /// The name in messages and JSON. Users' programs rely on it.
    pub name: &'static str,
    /// The node, if the notice is about one node.
    pub node: Option<String>,
    pub what: String,
    /// The recommended action.
    pub next: &'static str,
}

pub(super) fn of_updates(seen: CheckContext<'_>) -> Vec<Notice> {
    let mut notices = Vec::new();
    let mut add = |name, node: Option<&str>, what: String, next| {
        notices.push(Notice { name, node: node.map(str::to_owned), what, next });
    };
    for (name, node) in seen.reached() {
        let packages: BTreeSet<&str> =
            node.notes.get("security-updates").into_iter().flat_map(|names| names.split_whitespace()).collect();
        if !packages.is_empty() {
            let named = packages.iter().take(MOST_NAMED).copied().collect::<Vec<_>>().join(", ");
            let more = packages.len().saturating_sub(MOST_NAMED);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let what = format!("{name} has security updates pending: {named}{more}");
            add("security-updates", Some(name), what, "`hapair update` installs them, on one node after the other");
        }
        if node.notes.contains_key("security-updates-stale") {
            let what = format!("{name} could not fetch its package lists, so it may lack security updates");
            let next = "make `apt-get update` succeed there, then run `systemctl start hapair-updates`";
            add("security-updates-unknown", Some(name), what, next);
        }
    }
    notices
}
