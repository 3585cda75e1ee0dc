//! What a node keeps of its last backup of a VM, so that the next one reads only what has changed: the thin snapshots that were read, and
//! which backup they became. Losing any of it costs time, and nothing else.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::pieces::Dates;
use super::{host, job, thin};
use crate::run::atomic;

const FOLDER: &str = "/var/lib/hapair/last-backup";

/// No VM's name begins like this.
const PREFIX: &str = "_backup+";

/// From this percentage on, where `hapair status` would report the pool, no snapshot is kept.
const TOO_FULL: u64 = 80;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Base {
    /// restic's snapshot with the volumes.
    pub(super) parent: String,
    /// The latest date that a piece has in it.
    pub(super) date: u32,
    /// When all data was read the last time.
    pub(super) read_whole: i64,
    /// By their numbers.
    pub(super) volumes: BTreeMap<u32, Kept>,
}

/// One thin snapshot.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Kept {
    pub(super) name: String,
    pub(super) uuid: String,
    /// How many it has allocated.
    pub(super) sectors: u64,
    pub(super) dates: Dates,
}

pub(super) fn snapshot_name(vm: &str, number: u32, run: &str) -> String {
    format!("{PREFIX}{vm}+{number}+{run}")
}

fn path(vm: &str) -> PathBuf {
    PathBuf::from(format!("{FOLDER}/{vm}"))
}

/// The VMs that have one.
pub(super) fn vms() -> Vec<String> {
    host::names_in(FOLDER, "")
}

impl Base {
    pub(super) fn read(vm: &str) -> Option<Self> {
        serde_json::from_slice(&std::fs::read(path(vm)).ok()?).ok()
    }

    /// Takes the place of the earlier one, if there is room.
    pub(super) fn keep(&self, vm: &str) -> Result<()> {
        if self.volumes.is_empty() || thin::percent_used() >= TOO_FULL {
            return Ok(host::remove(&path(vm))?);
        }
        std::fs::create_dir_all(FOLDER)?;
        Ok(atomic::write(&path(vm), &serde_json::to_vec(self)?, 0o600)?)
    }
}

/// The names of the snapshots that are kept for a VM.
pub(super) fn snapshots(vm: &str) -> Vec<String> {
    Base::read(vm).into_iter().flat_map(|base| base.volumes.into_values()).map(|kept| kept.name).collect()
}

pub(super) fn give_up(vm: &str) -> Result<()> {
    if !path(vm).exists() {
        return Ok(());
    }
    host::remove(&path(vm))?;
    sweep()
}

/// Removes the snapshots that neither a job nor a base needs.
pub(super) fn sweep() -> Result<()> {
    for volume in thin::volumes()? {
        let Some((vm, _)) = volume.name.strip_prefix(PREFIX).and_then(|rest| rest.split_once('+')) else { continue };
        // In this order: a job writes its base before it ends.
        if !host::is_active(&job::unit(vm)) && !snapshots(vm).contains(&volume.name) {
            thin::remove(&volume.name)?;
        }
    }
    Ok(())
}

/// A kept snapshot grows with what its guest overwrites. The oldest go first.
pub(super) fn make_room() -> Result<()> {
    let mut all = vms();
    all.sort_by_cached_key(|vm| host::modified(&path(vm)));
    for vm in all.iter().take_while(|_| thin::percent_used() >= TOO_FULL) {
        host::log(&format!("the pool is {TOO_FULL} % full: the next backup of {vm} reads all its data"));
        give_up(vm)?;
    }
    Ok(())
}
