//! Finds fields by their path, their key, or a misspelling of it.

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

/// The word in `known` that `word` is most likely a misspelling of.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // A typo is in a short word, and computing the distance takes quadratic time.
    if word.chars().count() > 40 {
        return None;
    }
    let word = word.to_lowercase().replace(['-', ' '], "_");
    // The number of letters to change, add, drop or swap with their neighbour.
    let scored = known.into_iter().map(|known| (strsim::osa_distance(&word, known), known));
    let (distance, known) = scored.min_by_key(|(distance, _)| *distance)?;
    (distance <= 1 + known.len().min(word.len()) / 4).then_some(known)
}
