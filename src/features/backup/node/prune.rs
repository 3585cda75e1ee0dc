//! Removes expired backups, and decides which backups belong to this install.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use jiff::Zoned;

use super::host::{self, Host};
use super::restic::{self, Restic};
use super::retention::{Expired, Policy};
use super::{busy, diagnose, note};
use crate::features::backup::catalog::Snapshot;
use crate::features::backup::protocol::RepositoryChoice;

/// The ids of the backups that unfinished restores on this node need.
pub(super) fn restoring() -> Vec<String> {
    let id = |vm: String| note::read(&format!("restore-{vm}")).split_whitespace().next().map(str::to_owned);
    note::names("restore-").into_iter().filter_map(id).collect()
}

/// Returns the pair's retention policy.
pub(super) fn policy(host: &Host) -> Policy {
    let mut needed = restoring();
    needed.extend(host.ask_peer(&["restoring"]).text().split_whitespace().map(str::to_owned));
    Policy { keep: host.pair.keep, within_days: 0, needed }
}

/// Returns a predicate that recognises this install's snapshots.
pub(super) fn owner(host: &Host) -> impl Fn(&Snapshot) -> bool {
    let install = host::install_id();
    move |snapshot| snapshot.cluster == host.pair.cluster && snapshot.tag("install") == Some(&install)
}

/// Prunes the pair's first repository, and records the outcome on both nodes.
pub(super) fn prune_own(host: &Host) -> Result<()> {
    ensure!(
        !host.pair.append_only,
        "the nodes only append to this repository; run `hapair backup prune` on its server"
    );
    let _alone = busy::exclude_jobs(host)?;
    let result = expire(&Restic::open(RepositoryChoice::First)?, &policy(host), owner(host), false);
    match &result {
        Ok(_) => {
            note::write_on_both(host, "backup-prune-failed", "")?;
            note::write_on_both(host, "backup-pruned", &host::now().to_string())?;
        }
        // Another pair is using the repository, which is not a failure.
        Err(error) if restic::error_matches(error, diagnose::is_locked) => {}
        Err(error) => note::write("backup-prune-failed", &format!("{error:#}"))?,
    }
    result.map(drop)
}

/// Applies a policy to the snapshots for which `is_own` holds. Returns the manifests that are removed (or would be, in
/// a dry run), and all snapshots. Fails if restic fails or can't list all snapshots.
pub fn expire(
    restic: &Restic,
    policy: &Policy,
    is_own: impl Fn(&Snapshot) -> bool,
    dry_run: bool,
) -> Result<[Vec<Snapshot>; 2]> {
    let all = restic.snapshots()?;
    let Expired { manifests, volumes } = policy.apply(&all, is_own, &Zoned::now());
    if !dry_run {
        restic.run(&["--quiet", "unlock"])?;
        forget(restic, &manifests)?;
        forget(restic, &volumes)?;
        match restic.run(&["--quiet", "prune"]) {
            // Repacking needs space before it frees any, so retry without repacking.
            Err(error) if restic::error_matches(&error, diagnose::is_full) => {
                restic.run(&["--quiet", "prune", "--max-repack-size", "0"])?
            }
            result => result?,
        };
    }
    Ok([manifests.into_iter().cloned().collect(), all])
}

fn forget(restic: &Restic, snapshots: &[&Snapshot]) -> Result<()> {
    if snapshots.is_empty() {
        return Ok(());
    }
    let ids: Vec<&str> = snapshots.iter().map(|it| it.id.as_str()).collect();
    restic.run_for(&["forget"], &ids)?;
    // Verify the removal: restic 0.18 exits with 0 even if the server has refused.
    let left = restic.run(&["--no-lock", "--quiet", "list", "snapshots"])?.text();
    let left: BTreeSet<&str> = left.lines().collect();
    ensure!(
        !ids.iter().any(|id| left.contains(id)),
        "the server has not removed the old backups; if it only appends, set `append_only: true` and prune on the server"
    );
    Ok(())
}

/// Tags other installs' backups under this pair's name with this install's id. Retagging changes a snapshot's id, so
/// the volumes that a manifest refers to keep their tags, and expire with that manifest.
pub(super) fn adopt(host: &Host, words: &[String]) -> Result<String> {
    const LIST: &str = "hapair backup list shows them";
    ensure!(!words.is_empty(), "name the backups: their ids, the id of their install, or `unknown`; {LIST}");
    let _alone = busy::exclude_jobs(host)?;
    ensure!(
        policy(host).needed.is_empty(),
        "a restore has not finished, and its backup must keep its id; see hapair status"
    );
    let (restic, is_own, cluster) = (Restic::open(RepositoryChoice::First)?, owner(host), &host.pair.cluster);
    let all = restic.snapshots()?;
    let whole: BTreeSet<_> = all.iter().filter(|it| it.is_manifest()).map(Snapshot::backup_key).collect();
    let others = || {
        all.iter().filter(|it| {
            it.cluster == *cluster && !is_own(it) && (it.is_manifest() || !whole.contains(&it.backup_key()))
        })
    };
    let names = |word: &str, it: &Snapshot| {
        let install = it.tag("install").unwrap_or("unknown");
        word == install || word.len() >= 8 && (install.starts_with(word) || it.id.starts_with(word))
    };
    for word in words {
        ensure!(
            others().any(|it| names(word, it)),
            "nothing was changed: {word} names no backup of another install of {cluster}; {LIST}"
        );
    }
    let chosen: Vec<&Snapshot> = others().filter(|it| words.iter().any(|word| names(word, it))).collect();
    let earlier: BTreeSet<String> =
        chosen.iter().map(|it| format!("install={}", it.tag("install").unwrap_or("unknown"))).collect();
    let (own, earlier) = (format!("install={}", host::install_id()), Vec::from_iter(earlier).join(","));
    restic.run_for(
        &["tag", "--add", &own, "--remove", &earlier],
        &chosen.iter().map(|it| it.id.as_str()).collect::<Vec<_>>(),
    )?;
    let count = chosen.iter().filter(|it| it.is_manifest()).count();
    Ok(format!("backups adopted: {count}. They have new ids, and backup.keep applies to them from the next prune on."))
}
