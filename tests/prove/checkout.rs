//! A snapshot of the git repository's state.

use std::path::Path;

use anyhow::{Context, Result};
use sha2::{Digest as _, Sha256};

use crate::catalogue::Proof;
use crate::{page, passes};

pub(crate) struct Checkout {
    pub(crate) commit: String,
    /// The path of each file in the commit, with its mode and the hash of its content.
    files: Vec<(String, String)>,
    /// Files that were added, changed or deleted since the commit.
    pub(crate) uncommitted: Vec<String>,
}

impl Checkout {
    pub(crate) fn read(root: &Path) -> Result<Self> {
        let git = |words: &str| {
            let command = duct::cmd("git", words.split(' ')).dir(root).env("GIT_OPTIONAL_LOCKS", "0");
            command.read().context("passes are recorded by commit, so this needs a git clone")
        };
        // Ignore the files that record passes; otherwise recording a pass would make the pass stale.
        let counts = |path: &str| path != page::FILE && path != passes::FILE;
        let tree = git("ls-tree -r -z HEAD")?;
        let files = tree.split('\0').filter_map(|line| line.split_once('\t')).filter(|(_, path)| counts(path));
        let status = git("status --porcelain -z --no-renames --untracked-files=all")?;
        let uncommitted = status.split('\0').filter_map(|line| line.get(3..)).filter(|path| counts(path));
        Ok(Self {
            commit: git("rev-parse --short=8 HEAD")?,
            files: files.map(|(content, path)| (path.to_owned(), content.to_owned())).collect(),
            uncommitted: uncommitted.map(str::to_owned).collect(),
        })
    }

    /// A hash of the proof's command, and of its inputs as they are committed.
    pub(crate) fn hash(&self, proof: &Proof) -> String {
        let mut hash = Sha256::new_with_prefix(&proof.command);
        for (path, content) in self.files.iter().filter(|(path, _)| proof.has_input(path)) {
            hash.update(format!("\0{path}\0{content}"));
        }
        format!("{:.16x}", hash.finalize())
    }
}
