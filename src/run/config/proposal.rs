//! Treats an answers file as a proposal: finds the revision that the file is based on, and the later changes that the
//! file would revert.
//!
//! The file itself is not marked, since it may be generated, read-only or under version control. Instead, both the
//! revision and the state folder record which file a revision came from. A file that neither records is assumed to be a
//! copy of the most similar revision.

use std::path::Path;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::revision::{FileVersion, Revision};
use crate::answers::MASK;
use crate::answers::settings::{Change, Settings};
use crate::run::state;

const FILE: &str = "files.json";

/// Records that an answers file contained all settings of a revision.
#[derive(Debug, Serialize, Deserialize)]
struct FileMatch {
    file: FileVersion,
    revision: String,
}

fn file_matches(state: &Path) -> Vec<FileMatch> {
    // Without these records, a file is evaluated by its content alone.
    state::load_json(state, FILE, "").ok().flatten().unwrap_or_default()
}

/// Records in the state folder that a file contains all settings of this revision.
pub fn note_seen(state: &Path, file: FileVersion, revision: &Revision) -> Result<()> {
    let mut all = file_matches(state);
    if all.iter().any(|it| it.revision == revision.name && file.follows(&it.file)) {
        return Ok(());
    }
    all.retain(|it| it.file.path != file.path);
    all.push(FileMatch { file, revision: revision.name.clone() });
    state::make(state)?;
    state::save_json(state, FILE, &all)
}

/// An answers file that lacks changes that were made to the pair.
pub struct Stale {
    own: Settings,
    /// The settings of the revision that the file is based on.
    base: Settings,
    head: Settings,
    /// Descriptions of the revisions after `base`.
    later: Vec<String>,
    /// Whether the file may have been modified since it was last recorded as matching a revision.
    is_edited: bool,
}

impl std::fmt::Debug for Stale {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.difference())
    }
}

impl Stale {
    /// Returns `None` if the file would revert no change. `history` is ordered oldest first.
    pub fn evaluate(own: Settings, file: &FileVersion, state: &Path, history: &[Revision]) -> Option<Self> {
        let seen = file_matches(state);
        let is_seen = |revision: &Revision| {
            let noted = seen.iter().filter(|it| it.revision == revision.name).map(|it| &it.file);
            noted.chain(&revision.content.file).any(|it| file.follows(it))
        };
        let stored = history.iter().filter_map(|revision| revision.content.file.as_ref());
        let is_edited = !seen.iter().map(|it| &it.file).chain(stored).any(|it| it == file);
        let known = history.iter().rposition(is_seen);
        let history = &history[known.unwrap_or(0)..];
        let mut all: Vec<Settings> = history.iter().map(|revision| revision.document().settings()).collect();
        let candidates = all.iter().enumerate().rev();
        let (base, _) = match known {
            // The file may have received later changes by hand, or be a newer copy.
            Some(_) => { candidates }.find(|(_, later)| lacking(&all[0], later, &own).is_empty())?,
            None => candidates
                .min_by_key(|(_, revision)| revision.changes(&own).iter().filter(|it| is_certain(it)).count())?,
        };
        let later = history[base + 1..].iter().map(Revision::describe).collect();
        let (base, head) = (all[base].clone(), all.pop()?);
        (!lacking(&base, &head, &own).is_empty()).then_some(Self { own, base, head, later, is_edited })
    }

    /// The changes that the user made in the file and that the pair does not have.
    pub fn own_changes(&self) -> Vec<Change<'_>> {
        let mut changes = lacking(&self.base, &self.own, &self.head);
        changes.retain(|change| self.is_edited || is_certain(change));
        changes
    }

    /// Whether the pair has also changed the key of `change`, or has added or removed the section that contains the
    /// key.
    pub fn collides(&self, change: &Change<'_>) -> bool {
        let theirs = self.base.changes(&self.head);
        let comes_or_goes =
            |it: &Change<'_>| [&self.base, &self.head, &self.own].iter().any(|settings| !settings.has_part(it.part()));
        theirs.iter().any(|it| it.key == change.key || (it.part() == change.part() && comes_or_goes(it)))
    }

    /// The changes that the file lacks and the revisions that made them, as indented lines.
    pub fn difference(&self) -> String {
        const MOST: usize = 30;
        let changes = lacking(&self.base, &self.head, &self.own);
        let mut lines: Vec<String> = changes.iter().take(MOST).map(|change| format!("    {change}")).collect();
        lines.extend((changes.len() > MOST).then(|| format!("    and {} more", changes.len() - MOST)));
        lines.extend(self.later.iter().rev().take(5).rev().map(|revision| format!("  {revision}")));
        lines.join("\n")
    }
}

/// Whether a difference between a revision and a file is certainly real. If a replaced secret was masked in the
/// revision, the file may still contain that old secret, and must not bring it back.
fn is_certain(change: &Change<'_>) -> bool {
    change.new.is_none() || !change.old.is_some_and(|old| old.value().ends_with(MASK))
}

/// The changes from `old` to `new` that `other` does not have.
fn lacking<'a>(old: &'a Settings, new: &'a Settings, other: &Settings) -> Vec<Change<'a>> {
    old.changes(new).into_iter().filter(|change| !new.agrees(other, change.key)).collect()
}
