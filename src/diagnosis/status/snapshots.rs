//! Detects snapshots that could use up the space that the VMs' disks need, scheduled snapshots that were missed, and
//! disks that are in another pool than the answers say.

use std::collections::{BTreeMap, BTreeSet};

use super::CheckContext;
use super::problem::{Kind, PAIR_OPTIONS, Problem};
use crate::answers::Vm;
use crate::pair::device::bytes;
use crate::pair::lvm::snapshots::{self, Commitment};
use crate::pair::lvm::{self, POOL};
use crate::plan::variables::backing;

/// Seconds for which a scheduled snapshot may be overdue before it is reported. A snapshot has to wait for a resync, a
/// live migration or another command.
const GRACE_SECONDS: i64 = 15 * 60;

pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for (name, node) in seen.reached() {
        found.extend(node.pools.keys().filter_map(|pool| overcommitted(name, pool, &node.notes)));
        for vm in seen.answers.vms.iter().filter(|vm| vm.disk_policy.snapshots.is_some()).map(|vm| &vm.name) {
            let note = node.notes.get(&format!("snapshot-missed-{vm}")).and_then(|note| note.split_once(' '));
            let Some((seconds, why)) = note.and_then(|(since, why)| Some((node.seconds_since(since)?, why))) else {
                continue;
            };
            if seconds >= GRACE_SECONDS {
                let what =
                    format!("the scheduled snapshot of {vm} has been overdue for {} minutes: {why}", seconds / 60);
                let problem = Problem::new(Kind::SnapshotMissed, None, what).about(vm);
                found.push(problem.diagnostic(name, "journalctl -u hapair-snapshots -n 20"));
            }
        }
    }
    found.extend(seen.answers.vms.iter().flat_map(|vm| misplaced(seen, vm)));
    found
}

/// The prefix of the notes with the status of a pool's active volumes.
fn prefix(pool: &str) -> String {
    format!("device-{}-", lvm::group(pool))
}

/// Reports the disks that are not in their pool: the answers were edited by hand, or a move was interrupted.
fn misplaced(seen: CheckContext<'_>, vm: &Vm) -> Vec<Problem> {
    let problem = |(number, _)| {
        let (wanted, device) = (vm.pool_of(number), backing(&vm.name, number).replace('-', "--"));
        let (name, pool, wanted) = seen.reached().find_map(|(name, node)| {
            let find = |device: &str| {
                node.pools.keys().find(|pool| node.notes.contains_key(&format!("{}{device}:", prefix(pool))))
            };
            // The answers get the new pool only at the end of a move, so the move's target is where the volume is.
            let pool = find(&device)?;
            let is_moving = find(&format!("_moved+{device}")).is_some();
            (is_moving || pool != wanted).then_some((name, pool, if is_moving { pool.as_str() } else { wanted }))
        })?;
        let what = if pool == wanted {
            format!("the move of disk {} of {} to the pool {pool} is not finished on {name}", number + 1, vm.name)
        } else {
            format!("disk {} of {} is in the pool {pool} on {name}, but the answers name {wanted}", number + 1, vm.name)
        };
        let with = |problem: Problem, pool: &str| {
            let risk = format!("the disk has only one current copy while it moves to the pool {pool}");
            problem.hapair(&format!("vm disk move {} {} {pool}", vm.name, number + 1), &risk)
        };
        let targets = BTreeSet::from([wanted, pool]);
        Some(targets.into_iter().fold(Problem::new(Kind::DiskMisplaced, None, what).about(&vm.name), with))
    };
    vm.numbered_disks().filter_map(problem).collect()
}

/// Reports snapshots that could overfill the pool. hapair refuses to create such snapshots, but they can come from an
/// earlier release, a recovery or `--ignore`, and only the administrator may remove them.
fn overcommitted(node: &str, name: &str, notes: &BTreeMap<String, String>) -> Option<Problem> {
    // `dmsetup status`: `hapair-vm--web: 0 2105344 thin 12800 2105343`, with the size and the allocated sectors.
    let (prefix, mut pool, mut volumes) = (prefix(name), None, Vec::new());
    for (device, status) in notes {
        let Some(name) = device.strip_prefix(&prefix).filter(|name| !name.starts_with('-')) else { continue };
        let name = name.trim_end_matches(':').replace("--", "-");
        let words: Vec<&str> = status.split(' ').collect();
        let number = |place: usize| Some(words.get(place)?.parse::<u64>().ok()? * 512);
        if name == format!("{POOL}-tpool") {
            pool = number(1);
        } else if words.get(2) == Some(&"thin") {
            volumes.extend(number(1).zip(number(3)).map(|(size, allocated)| (name, size, allocated)));
        }
    }
    let promised = Commitment::of(volumes.iter().map(|(name, size, allocated)| (name.as_str(), *size, *allocated)));
    let pool = pool.filter(|pool| promised.snapshots > 0 && promised.total() > *pool)?;
    let all = volumes.iter().filter_map(|(name, ..)| snapshots::of_volume(name));
    let kept: BTreeSet<String> = all
        .filter(|(_, label)| !snapshots::is_scheduled(label))
        .map(|(vm, label)| format!("{label} of {vm}"))
        .collect();
    let what = format!(
        "{} on {node} has {}, but the VMs' disks can take {} and their snapshots can grow to {}: a full pool stops its VMs. The \
         snapshots are {}",
        lvm::describe(name),
        bytes(pool),
        bytes(promised.disks),
        bytes(promised.snapshots),
        Vec::from_iter(kept).join(", ")
    );
    let grow = format!("hapair pool grow DISK{} {PAIR_OPTIONS}", lvm::option(name));
    let problem = Problem::new(Kind::PoolOvercommitted, Some(node), what);
    let problem = problem.hapair("vm snapshot VM LABEL --remove", "that snapshot is lost");
    Some(problem.remedy("or here, with a new DISK in each node", grow, "none: a disk that holds anything is refused"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(snapshot: &str, allocated: u64) -> Option<String> {
        let devices = [
            ("hapair-pool-tpool", "0 1000 thin-pool 1 10/4096 1/10 - rw".to_owned()),
            ("hapair-pool", "0 1000 linear".to_owned()),
            ("hapair-vm--web", "0 800 thin 300 799".to_owned()),
            ("hapair--2-db+old", "0 800 thin 800 799".to_owned()),
            (snapshot, format!("0 800 thin {allocated} 799")),
        ];
        let notes = devices.map(|(name, status)| (format!("device-{name}:"), status)).into();
        overcommitted("node2", "main", &notes).map(|problem| problem.what)
    }

    #[test]
    fn a_snapshot_is_reported_long_before_it_fills_the_pool() {
        let what = with("hapair-web+before--upgrade", 300).expect("a trouble");
        assert!(what.ends_with("The snapshots are before-upgrade of web"), "{what}");
        assert_eq!(with("hapair-web+before--upgrade", 200), None);
        assert_eq!(with("hapair-web+auto--2027--01--01--0000", 300), None);
        assert_eq!(with("hapair-_backup+web+0+7", 300), None);
    }
}
