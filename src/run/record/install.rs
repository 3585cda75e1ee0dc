//! The state folder's part of the record: which install the folder created or adopted, and what the nodes have reported
//! about that install.

use std::collections::BTreeSet;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::NodeRecord;
use crate::answers::Answers;
use crate::answers::design::Design;
use crate::node::At;
use crate::plan::action::JournalFacts;
use crate::plan::secrets::Secrets;
use crate::random;
use crate::run::state;

const FILE: &str = "install.json";

/// Identifies an install and its state folder, and lists what the install created. This copy survives if a node loses
/// its record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Install {
    /// Id of the install: the same in both nodes' records.
    pub id: String,
    /// Id of the state folder.
    pub seat: String,
    /// Device UUID of each node's DRBD metadata.
    #[serde(default)]
    pub drbd: [Option<String>; 2],
    /// UUID of the file system.
    #[serde(default)]
    pub ocfs2: Option<String>,
    /// The pair's design, for commands that can't query the nodes. Releases up to 0.3.0 did not write this field.
    #[serde(default)]
    pub design: Option<Design>,
    /// Ids of other installs with the same cluster name that the state folder has created or adopted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub others: BTreeSet<String>,
}

impl Install {
    /// Loads the install of a state folder, if it has one.
    pub fn load(state: &Path) -> Result<Option<Self>> {
        state::load_json(
            state,
            FILE,
            "choose an empty state folder with --state-dir, and it is recreated from the records on the nodes",
        )
    }

    /// Loads the state folder's install for these nodes. Switches to an install in `others` if the nodes belong to that
    /// install.
    fn load_for(state: &Path, records: &[NodeRecord; 2]) -> Result<Option<Self>> {
        let theirs = records.iter().find_map(|record| Some(&record.belongs.as_ref()?.install));
        Ok(Self::load(state)?.map(|own| match theirs.filter(|id| own.others.contains(*id)) {
            Some(id) => Self { drbd: [None, None], ocfs2: None, ..own.with_id(id.clone()) },
            None => own,
        }))
    }

    fn with_id(mut self, id: String) -> Self {
        self.others.remove(&id);
        self.others.insert(std::mem::replace(&mut self.id, id));
        self
    }

    /// Starts a new install for two nodes that belong to no pair, so that they get neither the id nor the keys of an
    /// earlier pair. The UUIDs are preserved, since the data on the disks may have outlived the operating systems.
    pub fn renew(state: &Path) -> Result<()> {
        Secrets::forget(state)?;
        let Some(own) = Self::load(state)? else { return Ok(()) };
        own.with_id(random::hex::<16>()?).save(state)
    }

    /// Loads or creates the install of a state folder, adds what the nodes have recorded, and saves it.
    /// The second value has notes for the user.
    ///
    /// # Errors
    /// A [`Failure`](crate::run::failure::Failure) when these are not the nodes of this pair; see [`super::evaluate`].
    pub fn load_or_create(state: &Path, answers: &Answers, records: &[NodeRecord; 2]) -> Result<(Self, Vec<String>)> {
        let own = Self::load_for(state, records)?;
        let id = own.as_ref().map(|own| own.id.as_str());
        let owner = own.as_ref().map(|own| own.owner(state)).unwrap_or_default();
        let verdict = super::evaluate(answers, records, id, &owner)?;
        let mut install = match own {
            Some(own) => own,
            None => Self::new(verdict.adopt)?,
        };
        install.merge_records(records);
        install.design = Some(answers.design());
        // The keys in the state folder belong to the pair that the folder was last used for.
        if Self::load(state)?.is_some_and(|last| last.id != install.id) {
            Secrets::forget(state)?;
        }
        install.save(state)?;
        Ok((install, verdict.notes))
    }

    /// What is known about the install, for a read-only command. Saves nothing, and ignores the records of nodes that
    /// belong to another pair.
    pub fn load_read_only(state: &Path, answers: &Answers, records: &[NodeRecord; 2]) -> Result<Self> {
        let own = Self::load_for(state, records)?;
        let id = own.as_ref().map(|own| own.id.as_str());
        let theirs = super::check_membership(answers, records, id).is_ok();
        let mut install = own.unwrap_or_default();
        if theirs {
            install.merge_records(records);
        }
        Ok(install)
    }

    /// The state folder's install, for a dry run. Saves nothing.
    pub fn verified(state: &Path, answers: &Answers, records: &[NodeRecord; 2]) -> Result<Self> {
        let own = Self::load_for(state, records)?;
        super::check_membership(answers, records, own.as_ref().map(|own| own.id.as_str()))?;
        Ok(own.unwrap_or_default())
    }

    /// Creates an install. `id` is the nodes' install id, if they have one. Fails if the system provides no random
    /// bytes.
    pub fn new(id: Option<String>) -> Result<Self> {
        let id = id.map_or_else(random::hex::<16>, Ok)?;
        Ok(Self { id, seat: random::hex::<16>()?, ..Self::default() })
    }

    /// The owner id for the nodes' locks while a run works from this state folder. The folder's own lock already
    /// separates two runs from the same folder, so only a copy of the folder, on this or another machine, has to count
    /// as a different owner.
    pub fn owner(&self, state: &Path) -> String {
        // Don't use the host name, because the step `hosts` may change it.
        let machine = std::fs::read_to_string("/etc/machine-id").unwrap_or_default();
        let path = state.canonicalize().unwrap_or_else(|_| state.to_owned());
        let mut sum = Sha256::new();
        for part in [self.seat.as_bytes(), machine.trim().as_bytes(), path.as_os_str().as_bytes()] {
            sum.update(part);
            sum.update([0]);
        }
        format!("{:x}", sum.finalize())[..32].to_owned()
    }

    /// Copies the UUIDs that the nodes have recorded, and preserves those that the nodes have lost.
    pub fn merge_records(&mut self, records: &[NodeRecord; 2]) {
        for at in At::BOTH {
            let (own, peer) = (&records[at], &records[at.peer()]);
            if let Some(uuid) = own.drbd.as_ref().or(peer.peer.as_ref()) {
                self.drbd[at] = Some(uuid.clone());
            }
        }
        if let Some(uuid) = records[0].ocfs2.as_ref().or(records[1].ocfs2.as_ref()) {
            self.ocfs2 = Some(uuid.clone());
        }
    }

    /// What actions may know about the install.
    pub fn memory(&self) -> JournalFacts {
        JournalFacts { drbd: self.drbd.clone(), ocfs2: self.ocfs2.clone(), ..JournalFacts::default() }
    }

    /// Saves the install in a state folder, atomically.
    pub fn save(&self, state: &Path) -> Result<()> {
        state::save_json(state, FILE, self)
    }
}
