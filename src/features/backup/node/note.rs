//! Notes: the one-line files in which a node stores what `hapair status` and the next job have to know.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::host::{self, Host, NOTES};
use crate::run::atomic;

pub(crate) fn path(name: &str) -> PathBuf {
    Path::new(NOTES).join(name)
}

/// Writes a note. An empty `text` removes the note.
pub(super) fn write(name: &str, text: &str) -> Result<()> {
    let file = path(name);
    let done = if text.is_empty() {
        host::remove(&file)
    } else {
        atomic::write(&file, format!("{}\n", host::one_line(text)).as_bytes(), 0o600)
    };
    done.with_context(|| format!("{} can't be written", file.display()))
}

/// Like [`write`], on both nodes. An unreachable peer is skipped.
pub(super) fn write_on_both(host: &Host, name: &str, text: &str) -> Result<()> {
    host.ask_peer(&["note", "--", name, text]);
    write(name, text)
}

/// Returns a note's text, or an empty string if the note does not exist.
pub(crate) fn read(name: &str) -> String {
    fs::read_to_string(path(name)).unwrap_or_default().trim().to_owned()
}

/// Returns the timestamp at the start of a note.
pub(super) fn time(name: &str) -> Option<i64> {
    read(name).split(' ').next()?.parse().ok()
}

/// Returns the sorted names of the notes that have the prefix `start`, with the prefix removed.
pub(super) fn names(start: &str) -> Vec<String> {
    host::names_in(NOTES, start)
}
