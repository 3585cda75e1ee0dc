//! The pair's own copy of its configuration (docs/configuration.md): a list of revisions on each node, of which the last one counts.

pub mod export;
pub mod proposal;
pub mod revision;
pub mod store;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use self::proposal::Stale;
use self::revision::{FileVersion, Revision};
use crate::answers::Reach;
use crate::answers::design::Design;
use crate::answers::document::Document;
use crate::answers::load::Secrets;
use crate::node::At;

/// Where a command finds the pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// In an answers file.
    File(PathBuf),
    /// Behind these logins, one for each node at most.
    Hosts(Vec<String>),
    /// On this machine, which is one of its nodes.
    ThisNode,
}

impl Source {
    /// The file, if it is one.
    pub fn file(&self) -> Option<&Path> {
        if let Self::File(path) = self { Some(path) } else { None }
    }

    /// The options that name it.
    pub fn options(&self) -> Vec<String> {
        match self {
            Self::File(path) => vec!["--answers".to_owned(), path.display().to_string()],
            Self::Hosts(logins) => logins.iter().flat_map(|login| ["--host".to_owned(), login.clone()]).collect(),
            Self::ThisNode => Vec::new(),
        }
    }

    /// What messages call the answers. Files that they name are looked for beside it, or in the current folder.
    pub(super) fn name(&self) -> &Path {
        self.file().unwrap_or(Path::new("the pair's answers"))
    }
}

/// A file that goes beside the answers: name and content.
pub type Beside = (String, String);

/// What the answers of a command were made from.
#[derive(Debug, Clone)]
pub struct Config {
    /// Where they were found.
    pub source: Source,
    /// The answers as they are written: the file's, unless that is stale.
    pub document: Document,
    /// What the user has to know about that.
    pub notes: Vec<String>,
    /// The options with which another command finds the pair in the same way.
    pub options: Vec<String>,
    /// What each node has answered to [`crate::run::setup::GlobalOptions::read_ahead`], if it was asked.
    pub read_ahead: [Option<crate::node::named::Outputs>; 2],
    /// What the file lacks.
    pub(super) stale: Option<Arc<Stale>>,
    /// In place of the answers' own, which are those of some other machine.
    pub(super) logins: Option<[Reach; 2]>,
    pub(super) secrets: Secrets,
    /// Other users can read the file.
    pub(super) is_open: bool,
    /// The design that the pair has; `None` for a new pair.
    pub(super) installed: Option<Design>,
    /// Files that an edit has added.
    pub(super) beside: Vec<Beside>,
    /// Shared with all edits of these answers, since a command may store several of them.
    pub(super) known: Arc<Mutex<Known>>,
}

/// What a command has last read or written.
#[derive(Debug, Default)]
pub(super) struct Known {
    pub(super) head: Option<Revision>,
    /// A node lacks that revision.
    pub(super) is_behind: bool,
    /// The node that has not answered.
    pub(super) silent: Option<At>,
    pub(super) file: Option<(FileVersion, Document)>,
}

impl Config {
    /// The pair's last revision; `None` if it keeps none yet, or was not asked.
    pub fn head(&self) -> Option<Revision> {
        self.known().head.clone()
    }

    /// The node that did not answer when the pair's revisions were read from its peer.
    pub fn silent(&self) -> Option<At> {
        self.known().silent
    }

    /// Whether the answers are those of the pair, and not those of a file.
    pub(super) fn is_pairs(&self) -> bool {
        self.source.file().is_none() || self.stale.is_some()
    }

    pub(super) fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
