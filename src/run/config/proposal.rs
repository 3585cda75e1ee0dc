//! An answers file is a proposal: which revision it has last seen, and which later changes it would take back.
//!
//! The file itself is not marked, since it may be generated, read-only or under version control. A revision notes the file that it came
//! from, and so does the state folder. A file that neither knows is taken for a copy of the revision that it is most like.

use std::path::Path;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::revision::{FileVersion, Revision};
use crate::answers::MASK;
use crate::answers::settings::{Change, Settings};
use crate::run::state;

const FILE: &str = "files.json";

/// That a file had everything of a revision.
#[derive(Debug, Serialize, Deserialize)]
struct Sighting {
    file: FileVersion,
    revision: String,
}

fn sightings(state: &Path) -> Vec<Sighting> {
    // Without them a file is judged by its content.
    state::kept(state, FILE, "").ok().flatten().unwrap_or_default()
}

/// Notes in the state folder that a file has everything of this revision.
///
/// # Errors
/// When that can't be written.
pub fn note_seen(state: &Path, file: FileVersion, revision: &Revision) -> Result<()> {
    let mut all = sightings(state);
    if all.iter().any(|it| it.revision == revision.name && file.follows(&it.file)) {
        return Ok(());
    }
    all.retain(|it| it.file.path != file.path);
    all.push(Sighting { file, revision: revision.name.clone() });
    state::make(state)?;
    state::keep(state, FILE, &all)
}

/// A file that lacks changes of the pair.
pub struct Stale {
    own: Settings,
    /// The revision that it has last seen.
    base: Settings,
    head: Settings,
    /// Descriptions of the revisions after that one.
    later: Vec<String>,
    /// The file may have been written since it has seen a revision.
    is_edited: bool,
}

impl std::fmt::Debug for Stale {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.difference())
    }
}

impl Stale {
    /// `None` if the file takes nothing back. `history` is oldest first.
    pub fn judge(own: Settings, file: &FileVersion, state: &Path, history: &[Revision]) -> Option<Self> {
        let seen = sightings(state);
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
            // It may have got later changes by hand, or be a newer copy.
            Some(_) => { candidates }.find(|(_, later)| lacking(&all[0], later, &own).is_empty())?,
            None => candidates
                .min_by_key(|(_, revision)| revision.changes(&own).iter().filter(|it| is_known(it)).count())?,
        };
        let later = history[base + 1..].iter().map(Revision::describe).collect();
        let (base, head) = (all[base].clone(), all.pop()?);
        (!lacking(&base, &head, &own).is_empty()).then_some(Self { own, base, head, later, is_edited })
    }

    /// What its owner has changed in it, and the pair does not have.
    pub fn own_changes(&self) -> Vec<Change<'_>> {
        let mut changes = lacking(&self.base, &self.own, &self.head);
        changes.retain(|change| self.is_edited || is_known(change));
        changes
    }

    /// Whether the pair has changed that key too, or has added or removed what it belongs to.
    pub fn collides(&self, change: &Change<'_>) -> bool {
        let theirs = self.base.changes(&self.head);
        let comes_or_goes =
            |it: &Change<'_>| [&self.base, &self.head, &self.own].iter().any(|settings| !settings.has_part(it.part()));
        theirs.iter().any(|it| it.key == change.key || (it.part() == change.part() && comes_or_goes(it)))
    }

    /// The changes that it lacks and the revisions that have made them, as indented lines.
    pub fn difference(&self) -> String {
        const MOST: usize = 30;
        let changes = lacking(&self.base, &self.head, &self.own);
        let mut lines: Vec<String> = changes.iter().take(MOST).map(|change| format!("    {change}")).collect();
        lines.extend((changes.len() > MOST).then(|| format!("    and {} more", changes.len() - MOST)));
        lines.extend(self.later.iter().rev().take(5).rev().map(|revision| format!("  {revision}")));
        lines.join("\n")
    }
}

/// Whether a difference between a revision and a file is known to be one. Where the revision has lost a replaced secret, the file may
/// still have that secret, and must not bring it back.
fn is_known(change: &Change<'_>) -> bool {
    change.new.is_none() || !change.old.is_some_and(|old| old.value().ends_with(MASK))
}

/// The changes from `old` to `new` that `other` does not have.
fn lacking<'a>(old: &'a Settings, new: &'a Settings, other: &Settings) -> Vec<Change<'a>> {
    old.changes(new).into_iter().filter(|change| !new.agrees(other, change.key)).collect()
}
