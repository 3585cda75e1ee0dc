//! Brings the second repository up to date.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use jiff::Zoned;

use super::host::{self, DAY, Host};
use super::restic::{self, Restic};
use super::{busy, diagnose, note, prune};
use crate::features::backup::catalog::Snapshot;
use crate::features::backup::protocol::RepositoryChoice;

/// Copies the backups, and records the outcome on both nodes.
pub(super) fn run(host: &Host) -> Result<()> {
    let (first, copy) = (Restic::open(RepositoryChoice::First)?, Restic::open(RepositoryChoice::Copy)?);
    let _alone = busy::exclusive("copy.lock")?;
    let _busy = busy::keep_from_pruning(host, busy::READ)?;
    let began = host::now();
    let result =
        transfer(host, &first, &copy).and_then(|()| note::write_on_both(host, "backup-copied", &began.to_string()));
    // Expire even after a failure, whose cause may be that the copy is full.
    let result = result.and(expire(host, &copy));
    let failure = result.as_ref().err().map(|error| format!("{} {error:#}", host::now()));
    note::write_on_both(host, "backup-copy-failed", &failure.unwrap_or_default())?;
    result
}

/// Identifies a snapshot across repositories, in which its ids differ.
fn identity(snapshot: &Snapshot) -> ([&str; 3], bool, jiff::Timestamp) {
    (snapshot.backup_key(), snapshot.is_manifest(), snapshot.time)
}

/// Returns the ids of the `wanted` snapshots that are missing from `there`.
fn lacking<'a>(wanted: &[&'a Snapshot], there: &[Snapshot]) -> Vec<&'a str> {
    let there: BTreeSet<_> = there.iter().map(identity).collect();
    wanted.iter().filter(|it| !there.contains(&identity(it))).map(|it| it.id.as_str()).collect()
}

fn transfer(host: &Host, first: &Restic, copy: &Restic) -> Result<()> {
    let (source, mut there, is_own) = (first.snapshots()?, copy.snapshots()?, prune::owner(host));
    // Skip the backups that would expire in the copy right away.
    let known: BTreeSet<_> = source.iter().map(identity).collect();
    let both: Vec<Snapshot> =
        source.iter().chain(there.iter().filter(|it| !known.contains(&identity(it)))).cloned().collect();
    let expired: BTreeSet<_> = prune::policy(host)
        .apply(&both, &is_own, &Zoned::now())
        .manifests
        .into_iter()
        .map(Snapshot::backup_key)
        .collect();
    let manifests: Vec<&Snapshot> =
        source.iter().filter(|it| it.is_manifest() && is_own(it) && !expired.contains(&it.backup_key())).collect();
    let runs: BTreeSet<_> = manifests.iter().map(|it| it.backup_key()).collect();
    let volumes: Vec<&Snapshot> =
        source.iter().filter(|it| !it.is_manifest() && runs.contains(&it.backup_key())).collect();
    let copying = copy.with_source(first);
    // Copy the manifests last, because a backup counts as complete once it has its manifest.
    for wanted in [volumes, manifests] {
        let ids = lacking(&wanted, &there);
        if !ids.is_empty() {
            copy.retry_while_locked(|| copying.run_for(&["copy"], &ids))?;
            // Verify the result: restic only warns about a snapshot that it does not find.
            there = copy.snapshots()?;
            ensure!(lacking(&wanted, &there).is_empty(), "a backup was removed while it was copied; try again");
        }
    }
    Ok(())
}

/// Prunes the copy, at most once a day. Skips the prune while a restore reads from the copy, which shows as a restic
/// lock.
fn expire(host: &Host, copy: &Restic) -> Result<()> {
    const NOTE: &str = "backup-copy-pruned";
    if host.pair.copy_append_only || note::time(NOTE).is_some_and(|time| host::now() - time < DAY - 1800) {
        return Ok(());
    }
    // Postpone the prune for a while after an interrupted copy, because the next attempt can reuse the uploaded data.
    let failure = note::read("backup-copy-failed");
    let is_recent = note::time(NOTE).or_else(host::connected_since).is_some_and(|time| host::now() - time < 7 * DAY);
    if note::time("backup-copied").is_none_or(|time| host::now() - time > DAY)
        && is_recent
        && !failure.contains("is full")
    {
        return Ok(());
    }
    match prune::expire(copy, &prune::policy(host), prune::owner(host), false) {
        Err(error) if restic::error_matches(&error, diagnose::is_locked) => Ok(()),
        result => result.and_then(|_| note::write(NOTE, &host::now().to_string())),
    }
}
