//! The one-line files in which a node keeps what `hapair status` and the next job have to know.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::host::{self, Host, NOTES};
use crate::run::atomic;

pub(super) fn path(name: &str) -> PathBuf {
    Path::new(NOTES).join(name)
}

/// A line for `hapair status`; an empty one removes it.
pub(super) fn write(name: &str, text: &str) -> Result<()> {
    let file = path(name);
    let done = if text.is_empty() {
        host::remove(&file)
    } else {
        atomic::write(&file, format!("{}\n", host::one_line(text)).as_bytes(), 0o600)
    };
    done.with_context(|| format!("{} can't be written", file.display()))
}

/// [`write`] on both nodes, as far as the peer answers.
pub(super) fn write_on_both(host: &Host, name: &str, text: &str) -> Result<()> {
    host.ask_peer(&["note", "--", name, text]);
    write(name, text)
}

/// Empty if there is none.
pub(super) fn read(name: &str) -> String {
    fs::read_to_string(path(name)).unwrap_or_default().trim().to_owned()
}

/// The time with which a note begins.
pub(super) fn time(name: &str) -> Option<i64> {
    read(name).split(' ').next()?.parse().ok()
}

/// The names of those that begin like this, without that beginning, sorted.
pub(super) fn names(start: &str) -> Vec<String> {
    host::names_in(NOTES, start)
}
