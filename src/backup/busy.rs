//! Keeps a prune apart from whatever else uses the repository. Each takes its own lock, and then looks for the other's on both nodes. A job
//! waits; a prune gives way.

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

/// What a prune has given way to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Busy(pub(super) &'static str);

impl std::fmt::Display for Busy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(
            "a backup, restore, verify or copy is running, or old backups are being removed already; try again later",
        )
    }
}

impl std::error::Error for Busy {}

fn lock(name: &str, how: FlockOperation) -> std::io::Result<File> {
    std::fs::create_dir_all(RUN)?;
    let file = File::create(format!("{RUN}/{name}"))?;
    flock(&file, how)?;
    Ok(file)
}

/// Waits until nobody else on this node has that lock.
pub(super) fn exclusive(name: &str) -> Result<File> {
    lock(name, FlockOperation::LockExclusive).with_context(|| format!("{RUN}/{name} can't be locked"))
}

pub(super) fn is_here(work: &str) -> bool {
    // Whoever looks for a prune must not be taken for one.
    let how =
        if work == PRUNE { FlockOperation::NonBlockingLockShared } else { FlockOperation::NonBlockingLockExclusive };
    lock(&format!("{work}.busy"), how).is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
}

fn is_on_peer(host: &Host, work: &str) -> bool {
    host.ask_peer(&["is_busy", work]).line() == "busy"
}

/// Waits until neither node prunes, and keeps both from it as long as the result is kept.
pub(super) fn keep_from_pruning(host: &Host, work: &str) -> Result<File> {
    let held = lock(&format!("{work}.busy"), FlockOperation::LockShared)?;
    while is_here(PRUNE) || is_on_peer(host, PRUNE) {
        std::thread::sleep(Duration::from_secs(20));
    }
    Ok(held)
}

/// Makes new jobs on both nodes wait as long as the result is kept. Fails with [`Busy`] if one runs.
pub(super) fn exclude_jobs(host: &Host) -> Result<File> {
    if is_here(PRUNE) {
        return Err(Busy(PRUNE).into());
    }
    let held = exclusive(&format!("{PRUNE}.busy"))?;
    let job = [READ, BACKUP].into_iter().find(|work| is_here(work) || is_on_peer(host, work));
    job.or_else(|| is_on_peer(host, PRUNE).then_some(PRUNE)).map_or(Ok(held), |work| Err(Busy(work).into()))
}
