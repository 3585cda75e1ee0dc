//! Scheduled snapshots, run on a node. The first node takes and expires them as `hapair vm snapshot` would; the second
//! node does so while the first is down. Each node makes room in its own pools.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, ensure};
use jiff::ToSpan as _;
use jiff::civil::DateTime;

use super::query;
use crate::answers::{Schedule, SnapshotSchedule};
use crate::command::operation::{Options, Runner};
use crate::command::{alone, print_message};
use crate::exit;
use crate::node::process::{self, Process};
use crate::pair::lvm::snapshots::{self, LABEL, is_scheduled};
use crate::pair::lvm::{self, Lvm, MAX_DISK_PERCENT, usage};
use crate::plan::vm::VmOperation;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

const SCHEDULES: &str = "/etc/hapair/snapshots.json";
/// Contains a file per VM with the label that was last handled, so that most runs query no node.
const DONE: &str = "/run/hapair/snapshots-done";
/// The path prefix of a per-VM file that says since when (in Unix seconds) and why the VM's snapshot is overdue.
/// `hapair status` reports it.
const MISSED: &str = "/run/hapair/snapshot-missed-";
/// No snapshot is taken once a pool is this full, in percent: the snapshot would soon have to be removed again.
const TOO_FULL: u8 = 75;

/// One run of the timer. `load` reads the pair's answers. Fails on a machine that is not a node.
pub fn run(is_first_node: bool, load: impl FnOnce() -> Result<Setup>, options: &Options<'_>) -> Result<u8> {
    let mut due: BTreeMap<String, SnapshotSchedule> = serde_json::from_slice(&fs::read(SCHEDULES).context(SCHEDULES)?)?;
    for pool in lvm::active_pools() {
        make_room(&pool);
    }
    let now = jiff::Zoned::now().datetime();
    let note = |schedule: &SnapshotSchedule| format!("{} {}", label(schedule.every, now), schedule.keep);
    due.retain(|vm, schedule| fs::read_to_string(format!("{DONE}/{vm}")).ok() != Some(note(schedule)));
    if due.is_empty() {
        return Ok(exit::DONE);
    }
    if !is_first_node && !alone::is_peer_off() {
        // The first node is responsible again, and reports the snapshots that it misses itself.
        for missed in due.keys().map(|vm| format!("{MISSED}{vm}")).filter(|path| Path::new(path).exists()) {
            fs::remove_file(missed)?;
        }
        return Ok(exit::DONE);
    }
    let setup = load();
    fs::create_dir_all(DONE)?;
    for (vm, schedule) in &due {
        let setup = setup.as_ref().map_err(|why| anyhow!("{why:#}"));
        let missed = format!("{MISSED}{vm}");
        match setup.and_then(|setup| take_and_expire(setup, vm, &label(schedule.every, now), schedule.keep, options)) {
            Ok(()) => {
                fs::write(format!("{DONE}/{vm}"), note(schedule))?;
                if fs::exists(&missed)? {
                    fs::remove_file(missed)?;
                }
            }
            Err(why) => {
                print_message(&format!("the snapshot of {vm} is tried again: {why:#}"));
                let earlier = fs::read_to_string(&missed).ok().and_then(|it| it.split(' ').next()?.parse().ok());
                let since = earlier.unwrap_or_else(|| jiff::Timestamp::now().as_second());
                fs::write(missed, format!("{since} {why:#}\n"))?;
            }
        }
    }
    Ok(exit::DONE)
}

/// Returns the snapshot label for the start of the current hour, day or week.
fn label(every: Schedule, now: DateTime) -> String {
    let days = if every == Schedule::Weekly { now.weekday().to_sunday_zero_offset() } else { 0 };
    let hour = if every == Schedule::Hourly { now.hour() } else { 0 };
    now.date().saturating_sub(days.days()).at(hour, 0, 0, 0).strftime(LABEL).to_string()
}

fn take_and_expire(setup: &Setup, name: &str, label: &str, keep: usize, options: &Options<'_>) -> Result<()> {
    let looking = Options { dry_run: true, ..options.clone() };
    let session = Runner::begin(setup, "vm snapshot", &looking)?
        .live(&alone::connect, RequiredNodes::Present("it needs two equal copies"))?;
    let vm = query(&session, name)?;
    let mut pools = vm.disks.iter().flat_map(|disks| vm.present().flat_map(move |at| disks.pools(name, at)));
    let is_full = pools.any(|pool| pool.used >= TOO_FULL);
    // Skip a stopped guest: its snapshots would push out those from before whatever problem it has.
    if vm.view.resources.iter().any(|it| it.id == name && it.is_target_stopped()) {
        return Ok(());
    }
    ensure!(vm.runs_on().is_some(), "the VM does not run");
    let mut older: Vec<&str> = vm.snapshots().into_iter().map(|(_, it)| it).filter(|it| is_scheduled(it)).collect();
    let new = (!older.contains(&label)).then(|| VmOperation::Snapshot(label.to_owned()));
    ensure!(new.is_none() || !is_full, "a pool is {TOO_FULL} % full or more");
    older.retain(|it| *it != label);
    older.sort_unstable();
    let expired =
        older.into_iter().rev().skip(keep.saturating_sub(1)).map(|it| VmOperation::RemoveSnapshot(it.to_owned()));
    for operation in new.into_iter().chain(expired) {
        let arguments = match &operation {
            VmOperation::RemoveSnapshot(old) => vec!["vm", "snapshot", "--remove", name, old],
            _ => vec!["vm", "snapshot", name, label],
        };
        let code = crate::run::audit::during(&arguments, || super::run(setup, name, &operation, options))?;
        ensure!(code == exit::DONE, "`hapair vm snapshot` has failed");
    }
    Ok(())
}

/// Removes this node's oldest scheduled snapshots in a pool until that pool has room again. Waits for neither a lock nor the peer,
/// because a full pool stops its VMs.
fn make_room(pool: &str) {
    let is_full = || usage::measure([pool]).values().any(|it| it.fullest() >= MAX_DISK_PERCENT);
    if !is_full() {
        return;
    }
    let (found, mut snapshots) = (Lvm::parse(&Process::new(lvm::query().argv).output()), BTreeMap::<_, Vec<_>>::new());
    for volume in &found.volumes {
        if let Some((vm, label)) = snapshots::of_volume(&volume.name) {
            snapshots.entry((label, vm)).or_default().push(volume);
        }
    }
    // An unfinished rollback can only be completed from its snapshot.
    let is_rolled_back = |vm: &str| {
        fs::read_to_string(format!("/var/lib/hapair/rollback-{vm}")).is_ok_and(|it| it.ends_with(" begun\n"))
    };
    snapshots.retain(|(label, vm), volumes| {
        is_scheduled(label) && !is_rolled_back(vm) && volumes.iter().any(|volume| volume.pool == pool)
    });
    for ((label, vm), volumes) in snapshots.into_iter().take_while(|_| is_full()) {
        print_message(&match volumes
            .iter()
            .try_for_each(|volume| process::run(&["lvremove", "-q", "-y", &volume.full_name()]).map(drop))
        {
            Ok(()) => {
                format!("the snapshot {label} of {vm} has given way: the pool is {MAX_DISK_PERCENT} % full or more")
            }
            Err(why) => format!("the snapshot {label} of {vm} can't give way: {why}"),
        });
    }
}

#[test]
fn a_period_has_one_label_and_no_other_label_counts() {
    let labels =
        [Schedule::Hourly, Schedule::Daily, Schedule::Weekly].map(|it| label(it, "2027-01-01T13:59".parse().unwrap()));
    assert_eq!(labels, ["auto-2027-01-01-1300", "auto-2027-01-01-0000", "auto-2026-12-27-0000"]);
    assert!(labels.iter().all(|it| is_scheduled(it)));
    assert!(
        !["auto-update", "2027-01-01-1300", "auto-2027-01-01-1300-keep", "auto-2027-1-1-1300"]
            .into_iter()
            .any(is_scheduled)
    );
}
