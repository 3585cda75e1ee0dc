//! The latest backup of each VM, as the nodes have noted it. The repository is not asked: it may be far away.

use jiff::Timestamp;
use serde::Serialize;

use super::CheckContext;
use super::trouble::Trouble;

/// The backups of one VM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct BackupStatus {
    /// The VM.
    pub vm: String,
    /// When the latest one was taken.
    pub last: Option<Timestamp>,
    /// Why the attempt after it has failed.
    pub failed: Option<String>,
    /// Whether it is older than the schedule allows.
    pub overdue: bool,
    /// Whether it can be backed up: hapair knows its disks.
    pub possible: bool,
}

impl BackupStatus {
    /// In words.
    pub fn words(&self) -> String {
        let last = match self.last {
            _ if !self.possible => return "not possible, since it has a configuration of your own".to_owned(),
            Some(time) => local_time(time),
            None => "none yet".to_owned(),
        };
        self.failed.as_ref().map_or(last.clone(), |why| format!("{last}; the last attempt has failed: {why}"))
    }
}

/// By the clock of this machine.
pub fn local_time(time: Timestamp) -> String {
    time.to_zoned(jiff::tz::TimeZone::system()).strftime("%Y-%m-%d %H:%M").to_string()
}

/// The newest of both nodes' notes with this name: its time, and the rest.
fn latest<'a>(seen: CheckContext<'a>, name: &str) -> Option<(i64, &'a str)> {
    let timed = |note: &'a String| {
        let (time, rest) = note.split_once(' ').unwrap_or((note, ""));
        Some((time.parse().ok()?, rest))
    };
    seen.reached().filter_map(|(_, node)| timed(node.notes.get(name)?)).max()
}

/// Empty without `backup` in the answers.
pub(super) fn all(seen: CheckContext<'_>) -> Vec<BackupStatus> {
    let Some(backup) = &seen.answers.backup else { return Vec::new() };
    let time = |name: &str| latest(seen, name).map(|(time, _)| time);
    let of = |vm: &super::vm::VmStatus| {
        let (name, done) = (&vm.name, time(&format!("backup-done-{}", vm.name)));
        let age = time("now").zip(done.or(time(&format!("backup-since-{name}")))).map(|(now, then)| now - then);
        let failed = latest(seen, &format!("backup-failed-{name}")).filter(|(time, _)| Some(*time) > done);
        BackupStatus {
            vm: name.clone(),
            last: done.and_then(|seconds| Timestamp::from_second(seconds).ok()),
            failed: failed.map(|(_, why)| why.to_owned()),
            overdue: age.zip(backup.schedule.overdue_hours()).is_some_and(|(age, hours)| age > hours * 3600),
            possible: seen.answers.vm(name).is_none_or(|vm| vm.config().is_none()),
        }
    };
    seen.vms.iter().map(of).collect()
}

pub(super) fn troubles(seen: CheckContext<'_>, backups: &[BackupStatus]) -> Vec<Trouble> {
    let note = |name: &str| seen.reached().find_map(|(node, status)| Some((node, status.notes.get(name)?)));
    let mut found = Vec::new();
    // One trouble for all: they mostly have one cause.
    let overdue: Vec<&BackupStatus> = backups.iter().filter(|backup| backup.overdue).collect();
    if let Some(first) = overdue.iter().find(|backup| backup.failed.is_some()).or(overdue.first()) {
        let vms: Vec<&str> = overdue.iter().map(|backup| backup.vm.as_str()).collect();
        let what =
            format!("the backup of {} is overdue; the latest of {}: {}", vms.join(", "), first.vm, first.words());
        found.push(Trouble::new("backup-overdue", None, what).hapair(&format!("backup run {}", vms.join(" ")), "none"));
    }
    if let Some((node, why)) = note("backup-prune-failed").filter(|_| !backups.is_empty() && found.is_empty()) {
        let trouble = Trouble::new("backup-not-pruned", None, format!("old backups can't be removed: {why}"));
        found.push(trouble.mend(node, "hapair-backup prune", "none: it keeps what backup.keep asks for"));
    }
    for vm in seen.vms.iter().map(|vm| &vm.name) {
        let words = note(&format!("restore-{vm}")).map(|(_, note)| note.split(' ').collect::<Vec<_>>());
        if let Some([id, source, _, "begun"]) = words.as_deref() {
            let trouble =
                Trouble::new("restore-unfinished", None, format!("the restore of {vm} has not finished")).about(vm);
            let command = format!("backup restore {source} --id {id} --as {vm}");
            found.push(trouble.hapair(&command, "none: it continues the restore").confirmed_by(vm));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use crate::answers::load::{Secrets, text};
    use crate::answers::written;
    use crate::judge::status::ClusterStatus;
    use crate::judge::status::tests::{GOOD, MOUNTS, answers, node};

    fn troubles(schedule: &str, notes: [&[(&str, &str)]; 2]) -> Vec<String> {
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
        ClusterStatus::judge(&answers, nodes).troubles.into_iter().map(|trouble| trouble.what).collect()
    }

    #[test]
    fn a_backup_is_overdue_unless_either_node_knows_a_recent_one() {
        let old = [("backup-done-vm01", "5000"), ("backup-failed-vm01", "6000 it is full")];
        assert!(matches!(&troubles("daily", [&old, &[]])[..], [what] if what.ends_with("has failed: it is full")));
        assert!(matches!(&troubles("daily", [&[], &[]])[..], [what] if what.ends_with("none yet")));
        assert!(troubles("daily", [&old, &[("backup-done-vm01", "190000")]]).is_empty());
        assert!(troubles("weekly", [&old, &[]]).is_empty() && troubles("never", [&[], &[]]).is_empty());
    }
}
