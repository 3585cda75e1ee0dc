//! The latest backup of each VM, according to the notes on the nodes. The repository is not queried, because it may be
//! remote.

use jiff::Timestamp;
use serde::Serialize;
use serde_json::json;

use crate::answers::Schedule;
use crate::command::status::overview::{Grade, Graded};
use crate::command::status::prometheus::Gauges;
use crate::command::vm::show::property;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::notice::Notice;
use crate::diagnosis::status::problem::{Kind, Problem};
use crate::features::{Below, Report};

/// The backups of one VM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct BackupStatus {
    vm: String,
    /// When the latest backup was made.
    last: Option<Timestamp>,
    /// The error of a failed attempt after the latest backup.
    failed: Option<String>,
    /// Whether the latest backup is older than the schedule allows.
    overdue: bool,
    /// Whether the VM can be backed up, which requires that hapair knows its disks.
    possible: bool,
    /// Whether the VM has `backup: never`.
    excluded: bool,
    /// The number of backups in the repository, as last counted by the nodes.
    count: Option<u64>,
    /// When the oldest backup was made.
    oldest: Option<Timestamp>,
    /// When a backup was last test-booted.
    booted: Option<Timestamp>,
    /// When a later test boot ended without an answer from the guest, although the guest kept writing to its disk.
    boot_unconfirmed: Option<Timestamp>,
    /// The error of a scheduled test boot that failed after `booted` and `boot_unconfirmed`.
    boot_failed: Option<String>,
}

/// The state of the secondary backup repository.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct CopyStatus {
    /// The secondary repository contains every backup made before this time.
    complete: Option<Timestamp>,
    /// The error of a failed copy attempt after `complete`.
    failed: Option<String>,
    /// Whether the secondary repository lags by more than the schedule allows.
    overdue: bool,
}

impl CopyStatus {
    /// Describes the state for display.
    fn describe(&self) -> String {
        let complete = self
            .complete
            .map_or_else(|| "not made yet".to_owned(), |time| format!("complete as of {}", crate::time::show(time)));
        self.failed.as_ref().map_or(complete.clone(), |why| format!("{complete}; the last attempt has failed: {why}"))
    }
}

impl BackupStatus {
    /// Describes the latest backup for display.
    fn describe(&self) -> String {
        let last = match self.last {
            _ if !self.possible => return "not possible, since it has a configuration of your own".to_owned(),
            Some(time) => crate::time::show(time),
            None if self.excluded => "none; it is excluded".to_owned(),
            None => "none yet".to_owned(),
        };
        self.failed.as_ref().map_or(last.clone(), |why| format!("{last}; the last attempt has failed: {why}"))
    }

    /// Describes the number of backups and the last test boot; `None` if there is no backup.
    fn history(&self) -> Option<String> {
        self.last?;
        let kept = self
            .count
            .zip(self.oldest)
            .map(|(count, oldest)| format!("{count} kept since {}; ", crate::time::show(oldest)));
        let booted = match (self.boot_unconfirmed, self.booted) {
            (Some(time), _) => {
                format!("the test boot of {} is not confirmed: the guest did not answer", crate::time::show(time))
            }
            (None, Some(time)) => format!("one booted on {}", crate::time::show(time)),
            (None, None) => "none test-booted yet".to_owned(),
        };
        Some(format!("{}{booted}", kept.unwrap_or_default()))
    }

    /// The rows of the VM's page.
    fn rows(&self, copy: Option<&CopyStatus>) -> Vec<(&'static str, Graded)> {
        let is_good = self.last.is_some() && self.failed.is_none() && !self.overdue;
        let latest = Grade::good_if(is_good, if self.excluded { Grade::Idle } else { Grade::Warning });
        let mut rows = vec![("Latest", latest.with(self.describe()))];
        let boots = self.booted.is_some() && self.boot_unconfirmed.is_none() && self.boot_failed.is_none();
        let all = Grade::good_if(boots, if self.boot_failed.is_some() { Grade::Warning } else { Grade::Idle });
        rows.extend(self.history().map(|history| ("All", all.with(history))));
        if let Some(copy) = copy {
            let is_good = copy.complete.is_some() && copy.failed.is_none() && !copy.overdue;
            rows.push(("Copy", Grade::good_if(is_good, Grade::Warning).with(copy.describe())));
        }
        rows
    }
}

/// The newer of the two nodes' notes called `name`, split into its timestamp and the remaining text.
fn latest<'a>(seen: CheckContext<'a>, name: &str) -> Option<(i64, &'a str)> {
    let timed = |note: &'a String| {
        let (time, rest) = note.split_once(' ').unwrap_or((note, ""));
        Some((time.parse().ok()?, rest))
    };
    seen.reached().filter_map(|(_, node)| timed(node.notes.get(name)?)).max()
}

/// The backup status of each VM; empty without `backup` in the answers.
fn all(seen: CheckContext<'_>) -> Vec<BackupStatus> {
    let Some(backup) = &seen.answers.backup else { return Vec::new() };
    let time = |name: &str| latest(seen, name).map(|(time, _)| time);
    let of = |vm: &crate::diagnosis::status::vm::VmStatus| {
        let (name, done) = (&vm.name, time(&format!("backup-done-{}", vm.name)));
        let age = time("now").zip(done.or(time(&format!("backup-since-{name}")))).map(|(now, then)| now - then);
        let failed = latest(seen, &format!("backup-failed-{name}")).filter(|(time, _)| Some(*time) > done);
        let (own, booted) = (seen.answers.vm(name), time(&format!("backup-booted-{name}")));
        let schedule = own.map_or(backup.schedule, |vm| backup.schedule_of(vm));
        let kept = latest(seen, &format!("backup-kept-{name}")).and_then(|(_, rest)| rest.split_once(' '));
        let unconfirmed = time(&format!("backup-unconfirmed-{name}")).filter(|time| Some(*time) > booted);
        let unbooted =
            latest(seen, &format!("backup-unbooted-{name}")).filter(|(time, _)| Some(*time) > booted.max(unconfirmed));
        BackupStatus {
            vm: name.clone(),
            last: timestamp(done),
            failed: failed.map(|(_, why)| why.to_owned()),
            overdue: age.zip(schedule.overdue_hours()).is_some_and(|(age, hours)| age > hours * 3600),
            possible: own.is_none_or(|vm| vm.config().is_none()),
            excluded: own.is_some_and(|vm| vm.backup == Some(Schedule::Never)),
            count: kept.and_then(|(count, _)| count.parse().ok()),
            oldest: timestamp(kept.and_then(|(_, oldest)| oldest.parse().ok()).filter(|oldest| *oldest > 0)),
            booted: timestamp(booted),
            boot_unconfirmed: timestamp(unconfirmed),
            boot_failed: unbooted
                .filter(|_| schedule != Schedule::Never && backup.verify.days().is_some())
                .map(|(_, why)| why.to_owned()),
        }
    };
    seen.vms.iter().map(of).collect()
}

fn timestamp(seconds: Option<i64>) -> Option<Timestamp> {
    Timestamp::from_second(seconds?).ok()
}

/// Hours since the timestamp in the note `name` or, if that note is missing, since the repositories were set up.
fn hours_since(seen: CheckContext<'_>, name: &str) -> i64 {
    let then = latest(seen, name).or_else(|| latest(seen, "backup-connected"));
    latest(seen, "now").zip(then).map_or(0, |((now, _), (then, _))| (now - then) / 3600)
}

/// The state of the secondary repository; `None` without `backup.copy` in the answers.
fn copy(seen: CheckContext<'_>, backups: &[BackupStatus]) -> Option<CopyStatus> {
    seen.answers.backup.as_ref()?.copy.as_ref()?;
    let complete = latest(seen, "backup-copied").map(|(time, _)| time);
    let failed = latest(seen, "backup-copy-failed").filter(|(time, _)| Some(*time) >= complete);
    // The nodes update the secondary repository at least once a day.
    let overdue = backups.iter().any(|it| it.last.is_some()) && hours_since(seen, "backup-copied") >= 36;
    Some(CopyStatus { complete: timestamp(complete), failed: failed.map(|(_, why)| why.to_owned()), overdue })
}

pub(super) fn report(seen: CheckContext<'_>, report: &mut Report) {
    if seen.answers.backup.is_none() {
        let what = "the VMs are not backed up, and a mirror copies every deletion and every damaged file at once";
        let next = "add `backup` to the answers, then run `hapair install`";
        // Listed first, because it is the only notice about losing data.
        report.notices.insert(0, Notice { name: "no-backups", node: None, what: what.to_owned(), next });
    }
    let backups = all(seen);
    let (copy, mut lines) = (copy(seen, &backups), Vec::new());
    for vm in seen.vms.iter().map(|vm| &vm.name) {
        let backup = backups.iter().find(|backup| backup.vm == *vm);
        let latest = backup.map(BackupStatus::describe).unwrap_or_default();
        report.vm_properties.push((vm.clone(), property("latest backup", &latest, "backup", backup)));
        let Some(backup) = backup else { continue };
        lines.push(format!("  {vm:14} {latest}\n"));
        lines.extend(backup.history().map(|history| format!("  {:14} {history}\n", "")));
        let rows = backup.rows(copy.as_ref()).into_iter();
        report.vm_rows.extend(rows.map(|(label, state)| (vm.clone(), "backup", label, state)));
    }
    if !lines.is_empty() {
        lines.extend(copy.iter().map(|copy| format!("  The copy is {}.\n", copy.describe())));
        report.text.push((Below::Vms, format!("\nLatest backups\n{}", lines.concat())));
    }
    report.json.extend([(String::new(), "backups", json!(backups)), (String::new(), "backup_copy", json!(copy))]);
    report.problems.extend(problems(seen, &backups));
}

pub(super) fn add_metrics(seen: CheckContext<'_>, gauges: &mut Gauges<'_>) {
    let backups = all(seen);
    gauges.help.extend([
        ("backup_timestamp_seconds", "When the latest backup of the VM was taken."),
        ("backup_boot_timestamp_seconds", "When a backup of the VM has last booted, as a test."),
        ("backup_copy_timestamp_seconds", "The second repository has every backup from before this time."),
    ]);
    for (vm, time) in backups.iter().filter_map(|backup| Some((&backup.vm, backup.last?))) {
        gauges.set("backup_timestamp_seconds", &[("vm", vm)], time.as_second());
    }
    for (vm, time) in backups.iter().filter_map(|backup| Some((&backup.vm, backup.booted?))) {
        gauges.set("backup_boot_timestamp_seconds", &[("vm", vm)], time.as_second());
    }
    if let Some(time) = copy(seen, &backups).and_then(|copy| copy.complete) {
        gauges.set("backup_copy_timestamp_seconds", &[], time.as_second());
    }
}

/// Problems with the repositories and the backups in them.
fn repository_problems(seen: CheckContext<'_>, backups: &[BackupStatus]) -> Vec<Problem> {
    let Some((node, _)) = seen.reached().next().filter(|_| !backups.is_empty()) else { return Vec::new() };
    let mut found = Vec::new();
    if let Some(copy) = copy(seen, backups).filter(|copy| copy.overdue) {
        let problem = Problem::new(
            Kind::BackupCopyOverdue,
            None,
            format!("the copy of the backups is overdue: it is {}", copy.describe()),
        );
        found.push(problem.remedy(node, "hapair-backup copy", "none"));
    }
    if let Some((_, place)) = latest(seen, "backup-damaged") {
        let what = format!(
            "restic has found damage in {place}, which later backups may share; docs/backups.md says how to repair it"
        );
        found.push(Problem::new(Kind::BackupDamaged, None, what).remedy(
            node,
            "hapair-backup check --all",
            "none: it names what is damaged",
        ));
    }
    for (vm, why) in backups.iter().filter_map(|it| Some((&it.vm, it.boot_failed.as_ref()?))) {
        let problem =
            Problem::new(Kind::BackupNotBooted, None, format!("the test boot of the backup of {vm} has failed: {why}"));
        found.push(problem.about(vm).hapair(&format!("backup verify {vm}"), "none"));
    }
    found
}

fn problems(seen: CheckContext<'_>, backups: &[BackupStatus]) -> Vec<Problem> {
    let note = |name: &str| seen.reached().find_map(|(node, status)| Some((node, status.notes.get(name)?)));
    let mut found = Vec::new();
    // Report all overdue backups as one problem, because they usually have the same cause.
    let overdue: Vec<&BackupStatus> = backups.iter().filter(|backup| backup.overdue).collect();
    if let Some(first) = overdue.iter().find(|backup| backup.failed.is_some()).or(overdue.first()) {
        let vms: Vec<&str> = overdue.iter().map(|backup| backup.vm.as_str()).collect();
        let what =
            format!("the backup of {} is overdue; the latest of {}: {}", vms.join(", "), first.vm, first.describe());
        found.push(
            Problem::new(Kind::BackupOverdue, None, what).hapair(&format!("backup run {}", vms.join(" ")), "none"),
        );
    }
    let prunes = seen.answers.backup.as_ref().is_some_and(|backup| !backup.destination.append_only);
    let days = hours_since(seen, "backup-pruned") / 24;
    let failed = note("backup-prune-failed").map(|(node, why)| (node, format!("old backups can't be removed: {why}")));
    // The nodes postpone pruning for a week at most.
    let late = seen
        .reached()
        .next()
        .filter(|_| days >= 8)
        .map(|(node, _)| (node, format!("no old backup has been removed for {days} days")));
    if let Some((node, what)) = failed.or(late).filter(|_| prunes && !backups.is_empty() && found.is_empty()) {
        let problem = Problem::new(Kind::BackupNotPruned, None, what);
        found.push(problem.remedy(node, "hapair-backup prune", "none: it keeps what backup.keep asks for"));
    }
    found.extend(repository_problems(seen, backups));
    for vm in seen.vms.iter().map(|vm| &vm.name) {
        let words = note(&format!("restore-{vm}")).map(|(_, note)| note.split(' ').collect::<Vec<_>>());
        if let Some([id, source, _, "begun", options @ ..]) = words.as_deref() {
            let problem =
                Problem::new(Kind::RestoreUnfinished, None, format!("the restore of {vm} has not finished")).about(vm);
            let copy = if options.contains(&"--copy") { " --copy" } else { "" };
            let command = format!("backup restore {source} --id {id}{copy} --as {vm}");
            found.push(problem.hapair(&command, "none: it continues the restore").confirmed_by(vm));
        }
    }
    found
}

/// A backup pauses a guest for its snapshots, which lasts a minute at most.
pub(super) fn pauses(node: &NodeStatus, vm: &str) -> bool {
    let since = node.notes.get(&format!("backup-paused-{vm}")).and_then(|time| node.seconds_since(time));
    since.is_some_and(|seconds| (0..75).contains(&seconds))
}

#[cfg(test)]
mod tests {
    use crate::answers::load::{Secrets, text};
    use crate::answers::written;
    use crate::diagnosis::status::ClusterStatus;
    use crate::diagnosis::status::tests::{GOOD, MOUNTS, answers, node};

    fn problems(schedule: &str, notes: [&[(&str, &str)]; 2]) -> Vec<String> {
        let file = written::text(&answers()).expect("answers");
        let file = format!("{file}backup: {{repository: /mnt, password: x, schedule: {schedule}}}\n");
        let here = std::path::Path::new(".");
        let answers = text(&file, here, here, &|_| None, Secrets::Leave).expect("valid").answers;
        let nodes = notes.map(|notes| {
            let mut node = node(GOOD, MOUNTS);
            let all = notes.iter().chain(&[("now", "200000"), ("backup-since-vm01", "1000")]);
            node.notes = all.map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
            Ok(node)
        });
        ClusterStatus::evaluate(&answers, nodes).problems.into_iter().map(|problem| problem.what).collect()
    }

    #[test]
    fn a_backup_is_overdue_unless_either_node_knows_a_recent_one() {
        let old = [("backup-done-vm01", "5000"), ("backup-failed-vm01", "6000 it is full")];
        assert!(matches!(&problems("daily", [&old, &[]])[..], [what] if what.ends_with("has failed: it is full")));
        assert!(matches!(&problems("daily", [&[], &[]])[..], [what] if what.ends_with("none yet")));
        assert!(problems("daily", [&old, &[("backup-done-vm01", "190000")]]).is_empty());
        assert!(problems("weekly", [&old, &[]]).is_empty() && problems("never", [&[], &[]]).is_empty());
    }

    #[test]
    fn a_late_copy_or_prune_damage_and_a_failed_boot_are_reported() {
        let with = |keys: &str, notes: &[(&str, &str)]| {
            problems(&format!("weekly{keys}"), [&[("backup-done-vm01", "190000")], notes])
        };
        let (copy, long_ago) = (", copy: {repository: /far}", ("backup-connected", "-900000"));
        for (keys, notes, expected) in [
            (copy, &[("backup-copied", "100000")][..], ""),
            (copy, &[("backup-copied", "9000"), ("backup-copy-failed", "9900 no route")], "has failed: no route"),
            ("", &[long_ago], "for 12 days"),
            (", append_only: true", &[long_ago], ""),
            ("", &[("backup-damaged", "5 backup.copy")], "damage in backup.copy"),
            ("", &[("backup-unbooted-vm01", "7 it hangs"), ("backup-booted-vm01", "6")], "has failed: it hangs"),
            ("", &[("backup-unbooted-vm01", "7 it hangs"), ("backup-booted-vm01", "8")], ""),
            ("", &[("backup-unbooted-vm01", "7 it hangs"), ("backup-unconfirmed-vm01", "8")], ""),
            (", verify: never", &[("backup-unbooted-vm01", "7 it hangs")], ""),
        ] {
            let found = with(keys, notes);
            assert!(
                found.len() == usize::from(!expected.is_empty()) && found.concat().contains(expected),
                "{notes:?}: {found:?}"
            );
        }
    }
}
