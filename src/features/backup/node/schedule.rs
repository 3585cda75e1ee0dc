//! The timer's hourly work. Running every hour makes up for anything that has failed or was missed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use jiff::{ToSpan as _, Zoned};

use super::base::{self, Base};
use super::busy::{self, Busy};
use super::host::{self, DAY, Host};
use super::job::Job;
use super::restic::Restic;
use super::vm::{self, Vm};
use super::{Kind, check, note, prune, reader};
use crate::answers::Schedule;
use crate::features::backup::catalog::Snapshot;
use crate::features::backup::protocol::RepositoryChoice;

const PRUNED: &str = "backup-pruned";

/// A little less than a day, so that daily work keeps its hour.
const DAILY: i64 = DAY - 1800;

pub(super) fn run(host: &Host) {
    let steps: [fn(&Host) -> Result<()>; 5] = [tidy, back_up, prune_daily, count_backups, start_long_work];
    for error in steps.into_iter().filter_map(|step| step(host).err()) {
        host::log(&format!("{error:#}"));
    }
}

/// Removes the leftovers of a power failure, and everything that belongs to removed VMs.
fn tidy(host: &Host) -> Result<()> {
    for vm in note::names("scratch-") {
        let (job, _alone) = (Job::of(host, &vm), busy::exclusive(&format!("{vm}.lock"))?);
        if !job.is_active() {
            super::clean(&job);
        }
    }
    let vms = vm::names();
    for kind in ["done", "failed", "kept", "booted", "unconfirmed", "unbooted", "tested"] {
        let start = format!("backup-{kind}-");
        note::names(&start)
            .iter()
            .filter(|vm| !vms.contains(vm))
            .try_for_each(|vm| note::write(&format!("{start}{vm}"), ""))?;
    }
    base::vms().iter().filter(|vm| !vms.contains(vm)).try_for_each(|vm| base::discard(vm))?;
    if host.pair.mount.is_none() { base::sweep() } else { Ok(()) }
}

/// Returns the most recent time at which a backup was due.
fn last_due(schedule: Schedule, (hour, minute): (u16, u16), now: &Zoned) -> Option<i64> {
    let on_day = |back: i32| {
        let day = now.date().checked_sub(back.days()).ok()?;
        day.at(i8::try_from(hour).ok()?, i8::try_from(minute).ok()?, 0, 0).to_zoned(now.time_zone().clone()).ok()
    };
    let mut past = (0..=7).filter_map(on_day).filter(|time| time <= now);
    let time = match schedule {
        Schedule::Hourly | Schedule::Daily => past.next(),
        Schedule::Weekly => past.find(|time| time.weekday() == jiff::civil::Weekday::Sunday),
        Schedule::Never => None,
    };
    let (time, now) = (time?.timestamp().as_second(), now.timestamp().as_second());
    Some(if schedule == Schedule::Hourly { now - (now - time) % 3600 } else { time })
}

fn is_older(note: &str, seconds: i64) -> bool {
    note::time(note).is_none_or(|time| !(0..seconds).contains(&(host::now() - time)))
}

fn back_up(host: &Host) -> Result<()> {
    let (now, mut has_waited) = (Zoned::now(), false);
    let mut tried = BTreeSet::new();
    // Go through the VMs twice: a VM that was migrating at first may have settled while the others were backed up.
    for name in vm::names().into_iter().chain(vm::names()) {
        let (Ok(vm), job) = (Vm::read(&name), Job::of(host, &name)) else { continue };
        let Some(due) = last_due(vm.schedule.unwrap_or(host.pair.schedule), host.pair.at, &now) else { continue };
        let is_open = || note::time(&format!("backup-done-{name}")) < Some(due) && reader::side(host, &vm).is_some();
        if !is_open() || !tried.insert(name.clone()) {
            continue;
        }
        if !has_waited && is_prune_overdue(host) {
            has_waited = true;
            wait_for_prune(host);
        }
        let token = format!("timer-{}", now.timestamp().as_second());
        if let Err(error) = super::start(&job, Kind::Backup, &token, &[], "") {
            host::log(&format!("{name}: {error:#}"));
            continue;
        }
        while job.is_active() {
            std::thread::sleep(Duration::from_secs(2));
        }
        host::log(&format!("{name}: {}", job.state().lines().nth(1).context("the job has left no record")?));
    }
    Ok(())
}

/// Whether a backup on this node has failed for a reason other than a full repository.
pub(super) fn has_failed() -> bool {
    note::names("backup-failed-")
        .iter()
        .any(|vm| !note::read(&format!("backup-failed-{vm}")).contains("repository is full"))
}

/// Seconds since the last prune, or since there is something to prune.
fn unpruned_for() -> i64 {
    note::time(PRUNED).or_else(host::connected_since).map_or(0, |time| host::now() - time)
}

/// Whether a prune may run. After a failed backup, the prune is postponed for up to a week, because it would remove the
/// uploaded data that the next attempt can reuse.
fn may_prune(host: &Host) -> bool {
    !host.pair.append_only && (unpruned_for() > 7 * DAY || !(has_failed() || host.ask_peer(&["has_failed"]).ok()))
}

fn is_prune_overdue(host: &Host) -> bool {
    unpruned_for() > 2 * DAY && may_prune(host)
}

/// Holds back new backups until a prune has run. Otherwise a prune would never get its turn on a pair whose nodes are
/// always busy with backups.
fn wait_for_prune(host: &Host) {
    let began = Instant::now();
    while unpruned_for() > 2 * DAY && began.elapsed() < Duration::from_secs(6 * 3600) {
        match prune::prune_own(host) {
            // The nodes retry at different intervals. Otherwise each would always see the other's lock.
            Err(error) if error.downcast_ref::<Busy>().is_some_and(|busy| busy.0 != busy::READ) => {
                std::thread::sleep(Duration::from_secs(if host.is_first { 20 } else { 33 }));
            }
            Err(error) => return host::log(&format!("{error:#}")),
            Ok(()) => return,
        }
    }
}

fn prune_daily(host: &Host) -> Result<()> {
    if is_older(PRUNED, DAILY) && may_prune(host) { prune::prune_own(host) } else { Ok(()) }
}

/// Counts each VM's backups for `hapair status`, and discards the bases whose backup has expired.
fn count_backups(host: &Host) -> Result<()> {
    const NOTE: &str = "backup-counted";
    if !is_older(NOTE, DAILY) && note::time(NOTE) > note::time(PRUNED) {
        return Ok(());
    }
    // Read the bases before listing the snapshots, because a newer base would be missing from that list.
    let bases: Vec<(String, Option<Base>)> = base::vms().into_iter().map(|vm| (vm.clone(), Base::read(&vm))).collect();
    let (now, all, is_own) = (host::now(), Restic::open(RepositoryChoice::First)?.snapshots()?, prune::owner(host));
    for vm in vm::names() {
        let id = vm::id(&vm);
        let is_its = |it: &&Snapshot| it.is_manifest() && is_own(it) && it.tag("vm") == Some(&vm) && it.vm_id() == id;
        let times: Vec<i64> = all.iter().filter(is_its).map(|it| it.captured_at().as_second()).collect();
        note::write(
            &format!("backup-kept-{vm}"),
            &format!("{now} {} {}", times.len(), times.iter().min().unwrap_or(&0)),
        )?;
    }
    for (vm, base) in bases {
        let parent = |base: Option<Base>| base.map(|base| base.parent);
        let listed = parent(base);
        if !listed.as_ref().is_some_and(|id| all.iter().any(|it| it.id.starts_with(id)))
            && parent(Base::read(&vm)) == listed
        {
            base::discard(&vm)?;
        }
    }
    note::write(NOTE, &now.to_string())
}

/// Starts the copy, the check and the test boots. They may take days, so each gets its own unit. The first node runs
/// them as long as it is reachable.
fn start_long_work(host: &Host) -> Result<()> {
    if !host.is_first && host.ask_peer(&["install_id"]).ok() {
        return Ok(());
    }
    let start = |words: &[&str]| {
        let unit = format!("hapair-backup-{}.service", words[0].replace('_', "-"));
        if host::is_active(&unit) { Ok(()) } else { host.start_unit(&unit, &[], words) }
    };
    let vms = vm::names();
    let latest = vms.iter().filter_map(|vm| host::modified(&note::path(&format!("backup-done-{vm}")))).max();
    if Restic::read("settings", RepositoryChoice::Copy)?.is_some()
        && (latest >= note::time("backup-copied") || is_older("backup-copied", DAILY))
    {
        start(&["copy"])?;
    }
    // Run the tests only in the hours after `backup.at`, which the user has chosen as a quiet time. A failed test is
    // retried the next night.
    let is_night = last_due(Schedule::Daily, host.pair.at, &Zoned::now()).is_some_and(|at| host::now() - at < 6 * 3600);
    let Some(period) =
        host.pair.verify.days().filter(|_| is_night && latest.is_some()).map(|days| (days - 1) * DAY + DAILY)
    else {
        return Ok(());
    };
    let has_turn = |tried: &str| is_older(tried, DAY / 2) && note::write(tried, &host::now().to_string()).is_ok();
    if is_older(check::CHECKED, period) && has_turn("backup-check-begun") {
        start(&["check"])?;
    }
    let is_scheduled =
        |name: &str| Vm::read(name).is_ok_and(|vm| vm.schedule.unwrap_or(host.pair.schedule) != Schedule::Never);
    let is_due = |vm: &&String| {
        is_scheduled(vm)
            && note::time(&format!("backup-done-{vm}")).is_some()
            && ["booted", "unconfirmed"].iter().all(|result| is_older(&format!("backup-{result}-{vm}"), period))
    };
    // Pick the VM that has waited longest, so that failing VMs don't starve the others.
    let next = vms.iter().filter(is_due).min_by_key(|vm| note::time(&format!("backup-tested-{vm}")));
    match next.filter(|_| {
        host.is_first && host.pair.hypervisor != "stand-in" && !host::is_active("hapair-backup-test-boot.service")
    }) {
        Some(vm) if has_turn(&format!("backup-tested-{vm}")) => start(&["test_boot", vm]),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_due_from_its_last_time_on() {
        // The clocks go from 2:00 to 3:00 on Sunday, 29 March.
        let zone = jiff::tz::TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        for (schedule, now, due) in [
            (Schedule::Daily, "03-25 02:30", "03-25 02:30"),
            (Schedule::Daily, "03-25 02:29", "03-24 02:30"),
            (Schedule::Daily, "03-29 04:00", "03-29 03:30"),
            (Schedule::Hourly, "03-25 01:10", "03-25 00:30"),
            (Schedule::Hourly, "03-25 17:45", "03-25 17:30"),
            (Schedule::Weekly, "03-22 02:00", "03-15 02:30"),
            (Schedule::Weekly, "03-28 23:00", "03-22 02:30"),
        ] {
            let time = |text: &str| {
                format!("2026-{text}").parse::<jiff::civil::DateTime>().unwrap().to_zoned(zone.clone()).unwrap()
            };
            assert_eq!(
                last_due(schedule, (2, 30), &time(now)),
                Some(time(due).timestamp().as_second()),
                "{schedule:?} at {now}"
            );
        }
        assert_eq!(last_due(Schedule::Never, (2, 30), &Zoned::now()), None);
    }
}
