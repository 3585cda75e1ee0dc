//! Mutual exclusion between a prune and everything else that uses the repository. Each side takes its own lock, and
//! then checks for the other side's lock on both nodes. On a conflict, a job waits and a prune gives up.

use std::fs::File;
use std::time::Duration;

use anyhow::{Context as _, Result};
use rustix::fs::{FlockOperation, flock};

use super::host::{Host, RUN};

/// Held by backups.
pub(super) const BACKUP: &str = "backup";
/// Held by restores, verifies, copies and checks, which an overdue prune does not wait for.
pub(super) const READ: &str = "read";
const PRUNE: &str = "prune";

/// The error of a prune that has yielded, with the kind of work that it yielded to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a backup, restore, verify or copy is running, or old backups are being removed already; try again later")]
pub(super) struct Busy(pub(super) &'static str);

fn lock(name: &str, how: FlockOperation) -> std::io::Result<File> {
    std::fs::create_dir_all(RUN)?;
    let file = File::create(format!("{RUN}/{name}"))?;
    flock(&file, how)?;
    Ok(file)
}

/// Takes an exclusive lock on this node, waiting until the lock is free.
pub(super) fn exclusive(name: &str) -> Result<File> {
    lock(name, FlockOperation::LockExclusive).with_context(|| format!("{RUN}/{name} can't be locked"))
}

pub(super) fn is_here(work: &str) -> bool {
    // Probe the prune lock in shared mode, so that the probe itself is not mistaken for a prune.
    let how =
        if work == PRUNE { FlockOperation::NonBlockingLockShared } else { FlockOperation::NonBlockingLockExclusive };
    lock(&format!("{work}.busy"), how).is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
}

fn is_on_peer(host: &Host, work: &str) -> bool {
    host.ask_peer(&["is_busy", work]).line() == "busy"
}

/// Waits until neither node prunes, and prevents prunes on both nodes until the returned file is dropped.
pub(super) fn keep_from_pruning(host: &Host, work: &str) -> Result<File> {
    let held = lock(&format!("{work}.busy"), FlockOperation::LockShared)?;
    while is_here(PRUNE) || is_on_peer(host, PRUNE) {
        std::thread::sleep(Duration::from_secs(20));
    }
    Ok(held)
}

/// Makes new jobs on both nodes wait until the returned file is dropped. Fails with [`Busy`] if a job is running.
pub(super) fn exclude_jobs(host: &Host) -> Result<File> {
    if is_here(PRUNE) {
        return Err(Busy(PRUNE).into());
    }
    let held = exclusive(&format!("{PRUNE}.busy"))?;
    let job = [READ, BACKUP].into_iter().find(|work| is_here(work) || is_on_peer(host, work));
    job.or_else(|| is_on_peer(host, PRUNE).then_some(PRUNE)).map_or(Ok(held), |work| Err(Busy(work).into()))
}
