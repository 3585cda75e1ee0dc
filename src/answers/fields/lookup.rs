//! Finds fields by their path or their key.

use super::{Field, all};

/// The field at a path of the table, such as `nodes[].ssh`.
pub fn find(path: &str) -> Option<&'static Field> {
    all().find(|field| field.path == path)
}

/// The fields with this key, in any section.
pub(in crate::answers) fn named(key: &str) -> impl Iterator<Item = &'static Field> {
    all().filter(move |field| field.path.rsplit('.').next() == Some(key))
}

/// The path of `key` inside `parent`, where the empty path is the whole file.
pub fn join(parent: &str, key: &str) -> String {
    if parent.is_empty() { key.to_owned() } else { format!("{parent}.{key}") }
}

/// The path of the items of a list of mappings.
pub fn items(list: &str) -> String {
    // A level has the same keys as `fencing`.
    if list == "fencing.levels" { "fencing".to_owned() } else { format!("{list}[]") }
}

/// The fields directly inside `parent`, with their keys.
pub fn children(parent: &str) -> impl Iterator<Item = (&'static str, &'static Field)> {
    all().filter_map(move |field| {
        let rest = field.path.strip_prefix(parent)?;
        let key = if parent.is_empty() { rest } else { rest.strip_prefix('.')? };
        let direct = !key.is_empty() && !key.contains(['.', '[']);
        direct.then_some((key, field))
    })
}
