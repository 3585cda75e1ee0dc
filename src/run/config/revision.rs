//! One version of a pair's configuration, as the nodes keep it (docs/node-record.md).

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
    /// Name of the cluster.
    pub cluster: String,
    /// Name of the revision before it.
    pub parent: Option<String>,
    /// When it was made.
    pub time: jiff::Timestamp,
    /// `user@machine`.
    pub author: String,
    /// The command that made it.
    pub command: String,
    /// The file that has the same answers, if the command had one.
    pub file: Option<FileVersion>,
    /// The answers as they were written.
    pub answers: String,
    /// The secrets and small files that they name.
    pub named: BTreeMap<String, String>,
    /// The keys of Corosync and DRBD.
    pub keys: Secrets,
    /// The files of `--steps-dir` and `--templates-dir`, as `steps/NAME` and `templates/NAME`.
    #[serde(default)]
    pub overrides: BTreeMap<String, String>,
    /// On the machines of a rehearsal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lab: Option<LabProfile>,
    /// The pair's design, which the answers may leave out. Releases up to 0.3.0 did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub design: Option<Design>,
}

/// An answers file on some workstation, at some time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileVersion {
    /// A hash of that machine's id.
    pub machine: String,
    /// Its absolute path there.
    pub path: String,
    /// When it was last written.
    pub modified: jiff::Timestamp,
}

impl FileVersion {
    /// A file on this machine, as it is now.
    pub fn of(path: &std::path::Path) -> Self {
        let id = std::fs::read_to_string("/etc/machine-id").unwrap_or_default();
        let modified = path.metadata().and_then(|it| it.modified()).ok().and_then(|time| time.try_into().ok());
        Self {
            machine: short_hash(format!("hapair {}", id.trim()).as_bytes()),
            // Not through links: deployment tools point one path at ever new files.
            path: std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string(),
            modified: modified.unwrap_or_else(jiff::Timestamp::now),
        }
    }

    /// Whether it is that file, or has come from it by edits. An older copy that was put back has not.
    pub fn follows(&self, earlier: &Self) -> bool {
        (&self.machine, &self.path) == (&earlier.machine, &earlier.path) && self.modified >= earlier.modified
    }
}

/// Which earlier revisions are rewritten. Each loses its comments too, since a comment may quote a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forget {
    /// Those with a secret that is no longer in use.
    Secrets,
    /// Also those that only have comments.
    SecretsAndComments,
}

/// A revision with its name.
#[derive(Clone)]
pub struct Revision {
    /// Its number and the checksum of its file: `000007-0f8c1d7a9be14c5f`.
    pub name: String,
    /// What it says.
    pub content: Content,
    /// Its file, which is copied byte for byte: a newer hapair may have written fields that this one does not know.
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
    /// Names a new revision.
    ///
    /// # Errors
    /// None are known.
    pub fn new(content: Content) -> Result<Self> {
        let line = serde_json::to_string(&content)?;
        let name = format!("{:06}-{}", content.parent.as_deref().map_or(0, number) + 1, short_hash(line.as_bytes()));
        Ok(Self { name, content, line })
    }

    /// Reads the file of a revision.
    ///
    /// # Errors
    /// Why it can't be used, to follow "its revision N". No error quotes the file.
    pub(super) fn parse(name: &str, file: &str) -> Result<Self> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        // One whose secrets were removed keeps its name, and has its new checksum on a second line.
        let (line, checksum) = file.split_once('\n').unwrap_or((file, name.rsplit('-').next().unwrap_or_default()));
        ensure!(checksum == short_hash(line.as_bytes()), Damaged);
        let Head { format } = serde_json::from_str(line).ok().context(Damaged)?;
        ensure!(format <= FORMAT, "has format {format}, written by a newer hapair; use that version");
        let content = serde_json::from_str(line).ok().context(Damaged)?;
        Ok(Self { name: name.to_owned(), content, line: file.to_owned() })
    }

    /// Its file without the secrets that `head` no longer has; `None` if it has none.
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

    /// From 1.
    pub fn number(&self) -> u64 {
        number(&self.name)
    }

    /// Its answers. A name that it lacks stands for an empty text, and so never for a file or a variable of this machine.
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

    /// Which one it is, who made it, when and how.
    pub fn describe(&self) -> String {
        let Content { time, author, command, .. } = &self.content;
        let time = crate::time::show(*time);
        format!("revision {}, {time}, by {author}: hapair {command}", self.number())
    }
}

/// A file that is not what was written.
#[derive(Debug)]
pub(super) struct Damaged;

impl std::fmt::Display for Damaged {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("is damaged")
    }
}
