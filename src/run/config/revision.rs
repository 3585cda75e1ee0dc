//! One version of a pair's configuration, as stored on the nodes (docs/node-record.md).

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::answers::design::{self, Design};
use crate::answers::document::Document;
use crate::answers::{LabProfile, Secret};
use crate::plan::secrets::Secrets;

/// Format of a revision's file.
pub const FORMAT: u32 = 1;

/// The content of a revision's file.
#[derive(Clone, Serialize, Deserialize)]
pub struct Content {
    /// [`FORMAT`].
    pub format: u32,
    pub cluster: String,
    /// Name of the previous revision.
    pub parent: Option<String>,
    pub time: jiff::Timestamp,
    /// `user@machine`.
    pub author: String,
    /// The command that created the revision.
    pub command: String,
    /// The answers file with the same content, if the command used a file.
    pub file: Option<FileVersion>,
    /// The answers as they were written.
    pub answers: String,
    /// The secrets and small files that the answers refer to.
    pub named: BTreeMap<String, String>,
    /// The keys of Corosync and DRBD.
    pub keys: Secrets,
    /// The files of `--steps-dir` and `--templates-dir`, as `steps/NAME` and `templates/NAME`.
    #[serde(default)]
    pub overrides: BTreeMap<String, String>,
    /// Set on the machines of a rehearsal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lab: Option<LabProfile>,
    /// The pair's design, which the answers may leave out. Releases up to 0.3.0 did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub design: Option<Design>,
}

/// An answers file on some workstation, at some time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileVersion {
    /// A hash of the workstation's machine id.
    pub machine: String,
    /// The absolute path on that workstation.
    pub path: String,
    /// The file's modification time.
    pub modified: jiff::Timestamp,
}

impl FileVersion {
    /// The current version of a file on this machine.
    pub fn of(path: &std::path::Path) -> Self {
        let id = std::fs::read_to_string("/etc/machine-id").unwrap_or_default();
        let modified = path.metadata().and_then(|it| it.modified()).ok().and_then(|time| time.try_into().ok());
        Self {
            machine: short_hash(format!("hapair {}", id.trim()).as_bytes()),
            // Don't resolve symbolic links: deployment tools point one path at a new file each time.
            path: std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string(),
            modified: modified.unwrap_or_else(jiff::Timestamp::now),
        }
    }

    /// Whether this is the same file as `earlier`, unchanged or edited since. False for an older copy that was
    /// restored.
    pub fn follows(&self, earlier: &Self) -> bool {
        (&self.machine, &self.path) == (&earlier.machine, &earlier.path) && self.modified >= earlier.modified
    }
}

/// Selects which earlier revisions are rewritten. A rewritten revision also loses its comments, since a comment may
/// quote a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forget {
    /// Revisions with a secret that is no longer in use.
    Secrets,
    /// Revisions with such a secret, and revisions with comments.
    SecretsAndComments,
}

/// A revision with its name.
#[derive(Clone)]
pub struct Revision {
    /// The revision number and the checksum of the file: `000007-0f8c1d7a9be14c5f`.
    pub name: String,
    pub content: Content,
    /// The raw file content, which is copied byte for byte: a newer hapair may have written fields that this version
    /// does not know.
    pub(super) line: String,
}

impl std::fmt::Debug for Revision {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Revision({})", self.name)
    }
}

/// The number in a revision's name.
pub fn number(name: &str) -> u64 {
    name.split('-').next().and_then(|number| number.parse().ok()).unwrap_or(0)
}

fn short_hash(bytes: &[u8]) -> String {
    format!("{:x}", Sha256::digest(bytes))[..16].to_owned()
}

impl Revision {
    /// Creates a revision, and derives its name from the parent's number and the checksum of the content.
    pub fn new(content: Content) -> Result<Self> {
        let line = serde_json::to_string(&content)?;
        let name = format!("{:06}-{}", content.parent.as_deref().map_or(0, number) + 1, short_hash(line.as_bytes()));
        Ok(Self { name, content, line })
    }

    /// Parses the file of a revision.
    ///
    /// # Errors
    /// The message says why the revision is unusable, and is worded to follow "its revision N". No error quotes the
    /// file.
    pub(super) fn parse(name: &str, file: &str) -> Result<Self> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        // A revision whose secrets were removed keeps its name, and has its new checksum on a second line.
        let (line, checksum) = file.split_once('\n').unwrap_or((file, name.rsplit('-').next().unwrap_or_default()));
        ensure!(checksum == short_hash(line.as_bytes()), Damaged);
        let Head { format } = serde_json::from_str(line).ok().context(Damaged)?;
        ensure!(format <= FORMAT, "has format {format}, written by a newer hapair; use that version");
        let content = serde_json::from_str(line).ok().context(Damaged)?;
        Ok(Self { name: name.to_owned(), content, line: file.to_owned() })
    }

    /// The revision's file content without the secrets that `head` no longer uses; `None` if there is nothing to
    /// remove.
    pub(super) fn without_replaced_secrets(&self, head: &Self, what: Forget) -> Option<String> {
        let (own, keys) = (self.document(), &self.content.keys);
        let left = own.without_replaced_secrets(&head.document());
        let new_keys = if *keys == head.content.keys { keys.clone() } else { Secrets::placeholders() };
        let is_same = match what {
            Forget::Secrets => own.settings().changes(&left.settings()).is_empty(),
            Forget::SecretsAndComments => left == own,
        };
        if is_same && new_keys == *keys {
            return None;
        }
        let mut fields: serde_json::Value = serde_json::from_str(self.line.lines().next()?).ok()?;
        fields["named"] = left.named.iter().map(|(name, text)| (name.clone(), text.reveal())).collect();
        (fields["answers"], fields["keys"]) = (left.text.into(), serde_json::json!(new_keys));
        let line = fields.to_string();
        Some(format!("{line}\n{}", short_hash(line.as_bytes())))
    }

    /// The revision number, counted from 1.
    pub fn number(&self) -> u64 {
        number(&self.name)
    }

    /// The revision's answers. A reference that the revision does not store resolves to an empty string, never to a
    /// file or a variable of this machine.
    pub fn document(&self) -> Document {
        let Content { answers, named, .. } = &self.content;
        Document::new(answers, |name| Some(Secret::new(named.get(name).map_or("", String::as_str))))
    }

    /// The design that the pair had with this revision.
    pub fn design(&self) -> Design {
        self.content.design.unwrap_or_else(|| {
            let settings = self.document().settings();
            let word = |key: &str| settings.get(key).map(|it| it.written.as_str());
            Design::stored(word(design::LAYOUT), word(design::HYPERVISOR))
        })
    }

    /// One line with the revision's number, time, author and command.
    pub fn describe(&self) -> String {
        let Content { time, author, command, .. } = &self.content;
        let time = crate::time::show(*time);
        format!("revision {}, {time}, by {author}: hapair {command}", self.number())
    }
}

/// The error for a revision file that is corrupt.
#[derive(Debug)]
pub(super) struct Damaged;

impl std::fmt::Display for Damaged {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("is damaged")
    }
}
