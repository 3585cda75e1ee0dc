//! The wanted state of a whole file, on a node's own disk or on the shared mount: how it is read, evaluated and
//! written.

use std::borrow::Cow;

use anyhow::{Context, Result};

use super::{with_diff, write};
use crate::change::Change;
use crate::node::{Cmd, Output};
use crate::plan::action::{RenderedFile, State};

/// The wanted state of a file.
#[derive(Debug, Clone)]
pub struct WantedFile<'a> {
    /// Absolute path on the node.
    pub path: &'a str,
    pub bytes: Cow<'a, [u8]>,
    /// Mode, such as 0o644; `None`: mode and owner stay as they are (0644 and root for a new file).
    pub mode: Option<u32>,
    /// `user:group`.
    pub owner: String,
    /// The file contains a secret, so its content is never shown.
    pub secret: bool,
    /// The mount point of the shared file system if the file is on it; otherwise empty. Nothing is written unless that
    /// file system is mounted, because the file would end up on the node's own disk.
    pub guard: &'a str,
}

/// Parses an octal mode of up to four digits. `path` is only for the error message.
pub fn octal(path: &str, mode: &str) -> Result<u32> {
    u32::from_str_radix(mode, 8)
        .ok()
        .filter(|mode| *mode <= 0o7777)
        .with_context(|| format!("{path}: the mode {mode:?} is not an octal number such as \"0644\""))
}

/// The reads whose outputs [`WantedFile::judge`] takes.
pub fn reads(path: &str) -> [Cmd; 2] {
    [Cmd::read(["stat", "-c", "%a %U:%G %F", "--", path]), Cmd::read(["cat", "--", path])]
}

impl WantedFile<'_> {
    /// Compares the current file with the wanted one. The change includes a diff, unless the file is secret.
    pub fn judge(&self, stat: &Output, content: &Output) -> State {
        let path = self.path;
        if !stat.ok() {
            let change = Change::new(format!("write {path}"));
            return State::Drift(if self.secret { change } else { with_diff(change, path, None, &self.bytes) });
        }
        let line = stat.line();
        let mut words = line.splitn(3, ' ');
        let (is_mode, is_owner, kind) =
            (words.next().unwrap_or_default(), words.next().unwrap_or_default(), words.next().unwrap_or_default());
        if kind == "directory" {
            return State::preflight(
                format!("{path} is a folder, but a file belongs there"),
                format!("move the folder {path} away"),
            );
        }
        if !kind.starts_with("regular") {
            return State::drift(format!("replace the {kind} {path} with a file"));
        }
        if !content.ok() || !same(&content.stdout, &self.bytes) {
            let summary = format!("change {path}");
            if self.secret {
                return State::drift(format!("{summary} (content differs; it is secret, so it is not shown)"));
            }
            return State::Drift(with_diff(Change::new(summary), path, Some(&content.stdout), &self.bytes));
        }
        let Some(mode) = self.mode else { return State::Satisfied };
        if u32::from_str_radix(is_mode, 8) != Ok(mode) {
            return State::drift(format!("set the mode of {path} to {mode:04o} (it is {is_mode:0>4})"));
        }
        if is_owner != self.owner {
            return State::drift(format!("set the owner of {path} to {} (it is {is_owner})", self.owner));
        }
        State::Satisfied
    }

    /// The command that writes the file atomically, and backs up an existing file that hapair did not write.
    pub fn write(&self) -> Cmd {
        let mode = self.mode.map_or_else(|| "keep".to_owned(), |mode| format!("{mode:04o}"));
        write(self.path, &mode, &self.owner, self.guard, self.bytes.to_vec()).secret(self.secret)
    }

    /// The file as it would be written.
    pub fn rendered(&self) -> RenderedFile {
        let (path, content) = (self.path.to_owned(), self.bytes.to_vec());
        RenderedFile { path, mode: self.mode.unwrap_or(0o644), content, secret: self.secret }
    }
}

/// Appears in the first lines of the files that hapair makes, followed by its version.
const SIGNATURE: &[u8] = b"Made by hapair ";

/// Whether a file has the wanted content, ignoring the hapair version in its header: upgrading hapair alone must not
/// change anything on a pair.
fn same(there: &[u8], wanted: &[u8]) -> bool {
    there == wanted || without_version(there) == without_version(wanted)
}

fn without_version(text: &[u8]) -> Vec<u8> {
    let (mut kept, mut rest) = (Vec::with_capacity(text.len()), text);
    while let Some(at) = rest.windows(SIGNATURE.len()).position(|part| part == SIGNATURE) {
        let (before, version) = rest.split_at(at + SIGNATURE.len());
        kept.extend_from_slice(before);
        let length = version.iter().take_while(|sign| sign.is_ascii_alphanumeric() || b".+-~".contains(sign)).count();
        rest = &version[length..];
    }
    kept.extend_from_slice(rest);
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_version_that_made_a_file_may_differ() {
        let text =
            |version: &str, rest: &str| format!("#!/bin/sh\n# Made by hapair {version}. See xl.cfg(5).\n{rest}\n");
        let wanted = text("0.1.0", "memory = 512");
        for version in ["0.1.0", "0.9.12", "1.0.0-rc.1"] {
            assert!(same(text(version, "memory = 512").as_bytes(), wanted.as_bytes()), "{version}");
            assert!(!same(text(version, "memory = 256").as_bytes(), wanted.as_bytes()), "{version}");
        }
        assert!(!same(b"memory = 512\n", wanted.as_bytes()));
        assert!(!same(b"version 1\n", b"version 2\n"));
        assert!(same(b"# Made by hapair 0.2.0: on", b"# Made by hapair 0.1.0: on"));
    }
}
