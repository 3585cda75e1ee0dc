//! The configuration stored on the pair (docs/configuration.md): a list of revisions on each node. The last revision is
//! the current one.

pub mod export;
pub mod proposal;
pub mod revision;
pub mod store;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use self::proposal::Stale;
use self::revision::{FileVersion, Revision};
use crate::answers::Connection;
use crate::answers::design::Design;
use crate::answers::document::Document;
use crate::answers::load::Secrets;
use crate::node::At;

/// Where a command finds the pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// In an answers file.
    File(PathBuf),
    /// Through these SSH logins, at most one for each node.
    Hosts(Vec<String>),
    /// On this machine, which is one of the pair's nodes.
    ThisNode,
}

impl Source {
    /// The path of the answers file, if the source is a file.
    pub fn file(&self) -> Option<&Path> {
        if let Self::File(path) = self { Some(path) } else { None }
    }

    /// The command-line options that select this source.
    pub fn options(&self) -> Vec<String> {
        match self {
            Self::File(path) => vec!["--answers".to_owned(), path.display().to_string()],
            Self::Hosts(logins) => logins.iter().flat_map(|login| ["--host".to_owned(), login.clone()]).collect(),
            Self::ThisNode => Vec::new(),
        }
    }

    /// The name of the answers in messages. Files that the answers refer to are looked up next to this path, or in the
    /// current folder.
    pub(super) fn name(&self) -> &Path {
        self.file().unwrap_or(Path::new("the pair's answers"))
    }
}

/// A file to write next to the answers file: name and content.
pub type CompanionFile = (String, String);

/// The input from which a command's answers were built.
#[derive(Debug, Clone)]
pub struct Config {
    pub source: Source,
    /// The text of the answers: from the file, or from the pair if the file is stale.
    pub document: Document,
    /// Notes for the user about where the answers came from.
    pub notes: Vec<String>,
    /// The options with which another command finds the pair in the same way.
    pub options: Vec<String>,
    /// Each node's replies to [`crate::run::setup::GlobalOptions::read_ahead`], if the node was queried.
    pub read_ahead: [Option<crate::node::named::Outputs>; 2],
    /// Set if the answers file lacks changes that the pair has.
    pub(super) stale: Option<Arc<Stale>>,
    /// Logins that replace the ones in the answers, which were written for another machine.
    pub(super) logins: Option<[Connection; 2]>,
    pub(super) secrets: Secrets,
    /// Whether other users can read the answers file.
    pub(super) is_open: bool,
    /// The design of the installed pair; `None` for a new pair.
    pub(super) installed: Option<Design>,
    /// Files that an edit has added.
    pub(super) beside: Vec<CompanionFile>,
    /// Shared by all edits of these answers, since one command may store several edits.
    pub(super) known: Arc<Mutex<LastSeen>>,
}

/// The revision and the answers file that a command last read or wrote.
#[derive(Debug, Default)]
pub(super) struct LastSeen {
    pub(super) head: Option<Revision>,
    /// Whether a node lacks the `head` revision.
    pub(super) is_behind: bool,
    /// The node that did not respond.
    pub(super) silent: Option<At>,
    pub(super) file: Option<(FileVersion, Document)>,
}

impl Config {
    /// The pair's latest revision; `None` if the pair stores none yet, or was not queried.
    pub fn head(&self) -> Option<Revision> {
        self.last_seen().head.clone()
    }

    /// The node that did not answer when the pair's revisions were read from its peer.
    pub fn unresponsive_node(&self) -> Option<At> {
        self.last_seen().silent
    }

    /// Whether the answers come from the pair rather than from a file.
    pub(super) fn is_from_pair(&self) -> bool {
        self.source.file().is_none() || self.stale.is_some()
    }

    pub(super) fn last_seen(&self) -> MutexGuard<'_, LastSeen> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
