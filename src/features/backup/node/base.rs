//! The base of an incremental backup: the thin snapshots that a node read for its last backup of a VM, and which backup
//! they became. The next backup then reads only what has changed. Losing a base costs only time.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::pieces::Dates;
use super::{host, job, thin};
use crate::pair::lvm;
use crate::run::atomic;

const FOLDER: &str = "/var/lib/hapair/last-backup";

/// The prefix of the snapshots' names. No VM name can start with it.
const PREFIX: &str = "_backup+";

/// No snapshot is retained once the pool is this full, in percent. `hapair status` reports a pool from this level on.
const TOO_FULL: u64 = 80;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Base {
    /// The id of the restic snapshot that contains the volumes.
    pub(super) parent: String,
    /// The latest date of any piece in that restic snapshot.
    pub(super) date: u32,
    /// When all data was last read, in Unix seconds.
    pub(super) read_whole: i64,
    /// The thin snapshots, by volume number.
    pub(super) volumes: BTreeMap<u32, BaseSnapshot>,
}

/// One thin snapshot.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct BaseSnapshot {
    pub(super) name: String,
    pub(super) uuid: String,
    /// The number of sectors that the snapshot has allocated.
    pub(super) sectors: u64,
    pub(super) dates: Dates,
}

pub(super) fn snapshot_name(vm: &str, number: u32, run: &str) -> String {
    format!("{PREFIX}{vm}+{number}+{run}")
}

fn path(vm: &str) -> PathBuf {
    PathBuf::from(format!("{FOLDER}/{vm}"))
}

/// Returns the VMs that have a base.
pub(super) fn vms() -> Vec<String> {
    host::names_in(FOLDER, "")
}

impl Base {
    pub(super) fn read(vm: &str) -> Option<Self> {
        serde_json::from_slice(&std::fs::read(path(vm)).ok()?).ok()
    }

    /// Replaces the VM's earlier base. If the pool is too full or there are no volumes, removes the base instead.
    pub(super) fn save(&self, vm: &str) -> Result<()> {
        if self.volumes.is_empty() || thin::percent_used(vm) >= TOO_FULL {
            return Ok(host::remove(&path(vm))?);
        }
        std::fs::create_dir_all(FOLDER)?;
        Ok(atomic::write(&path(vm), &serde_json::to_vec(self)?, 0o600)?)
    }
}

/// Returns the names of the snapshots in a VM's base.
pub(crate) fn snapshots(vm: &str) -> Vec<String> {
    Base::read(vm).into_iter().flat_map(|base| base.volumes.into_values()).map(|kept| kept.name).collect()
}

pub(super) fn discard(vm: &str) -> Result<()> {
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
        // The order of these checks matters: a job writes its base before it ends.
        if !host::is_active(&job::unit(vm)) && !snapshots(vm).contains(&volume.name) {
            thin::remove(&volume.path())?;
        }
    }
    Ok(())
}

/// Discards bases, oldest first, until every pool has room. A retained snapshot grows as its guest overwrites data.
pub(super) fn make_room() -> Result<()> {
    let mut all = vms();
    all.sort_by_cached_key(|vm| host::modified(&path(vm)));
    let is_in_full_pool = |vm: &&String| {
        // A snapshot is active only until the node reboots, and it may be in a pool that its disk has left.
        thin::percent_used(vm).max(thin::fullest(snapshots(vm).iter().filter_map(|name| lvm::locate(name)))) >= TOO_FULL
    };
    for vm in all.iter().filter(is_in_full_pool) {
        host::log(&format!("the pool is {TOO_FULL} % full: the next backup of {vm} reads all its data"));
        discard(vm)?;
    }
    Ok(())
}
