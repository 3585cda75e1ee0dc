//! Decides which backups expire. Days, weeks and months follow this machine's clock.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Zoned;

use super::host::DAY;
use crate::features::backup::catalog::{Snapshot, is_future};
use crate::pair::vm_id;

/// The retention rules, which apply to each VM separately.
#[derive(Debug, Clone, Default)]
pub struct Policy {
    /// How many of the latest, daily, weekly and monthly backups to keep, in this order. Of each period, the last
    /// backup is kept.
    pub keep: [u16; 4],
    /// All backups younger than this many days are kept.
    pub within_days: u16,
    /// The backups with these short ids are always kept.
    pub needed: Vec<String>,
}

/// The snapshots to remove.
#[derive(Debug, Default)]
pub struct Expired<'a> {
    /// Removed first, so that no backup is listed whose volumes are gone.
    pub manifests: Vec<&'a Snapshot>,
    /// The volumes of the expired backups, and those of interrupted backups.
    pub volumes: Vec<&'a Snapshot>,
}

/// Returns the key of a snapshot's series: the backups of one VM of one install. A later VM of the same name has its
/// own series.
fn series(snapshot: &Snapshot) -> [&str; 4] {
    let [install, name, id] = ["install", "vm", vm_id::TAG].map(|key| snapshot.tag(key).unwrap_or_default());
    [&snapshot.cluster, install, name, id]
}

impl Policy {
    /// Evaluates the snapshots for which `is_own` holds, and returns the expired ones.
    pub fn apply<'a>(&self, all: &'a [Snapshot], is_own: impl Fn(&Snapshot) -> bool, now: &Zoned) -> Expired<'a> {
        let age = |snapshot: &Snapshot| now.timestamp().as_second() - snapshot.captured_at().as_second();
        let (manifests, volumes): (Vec<_>, Vec<_>) = all.iter().partition(|it| it.is_manifest());
        let has_volumes: BTreeSet<_> = volumes.iter().map(|it| it.backup_key()).collect();
        let mut of_series = BTreeMap::<_, Vec<&Snapshot>>::new();
        // Ignore backups dated in the future, which would push out all real backups.
        for manifest in manifests.iter().filter(|it| is_own(it) && !is_future(it.captured_at(), now.timestamp())) {
            of_series.entry(series(manifest)).or_default().push(manifest);
        }
        let mut expired = Expired::default();
        for backups in of_series.values_mut() {
            backups.sort_by_key(|it| std::cmp::Reverse((it.captured_at(), it.time)));
            let (mut left, mut last_periods) = (self.keep, [None; 4]);
            for (number, backup) in (0..).zip(backups.iter()) {
                let date = backup.captured_at().to_zoned(now.time_zone().clone()).date();
                let (year, week) = (date.year(), date.iso_week_date());
                let periods = [
                    (0, number),
                    (year, date.day_of_year().into()),
                    (week.year(), week.week().into()),
                    (year, i32::from(date.month())),
                ];
                let mut stays = age(backup) < i64::from(self.within_days) * DAY
                    || self.needed.iter().any(|id| backup.id.starts_with(id));
                // A backup without volumes can't be restored, so it does not count towards any rule.
                for rule in (0..4).filter(|_| has_volumes.contains(&backup.backup_key())) {
                    if left[rule] > 0 && last_periods[rule].replace(periods[rule]) != Some(periods[rule]) {
                        left[rule] -= 1;
                        stays = true;
                    }
                }
                expired.manifests.extend((!stays).then_some(*backup));
            }
        }
        let removed: BTreeSet<&str> = expired.manifests.iter().map(|it| it.id.as_str()).collect();
        let gone: BTreeSet<_> = expired.manifests.iter().map(|it| it.backup_key()).collect();
        let stays: BTreeSet<_> =
            manifests.iter().filter(|it| !removed.contains(it.id.as_str())).map(|it| it.backup_key()).collect();
        // Volumes without a manifest may belong to a long backup that is about to finish, unless a later backup exists.
        let is_rubbish = |volume: &Snapshot| {
            let is_replaced =
                of_series.get(&series(volume)).is_some_and(|backups| backups[0].captured_at() > volume.time);
            is_own(volume) && age(volume) > if is_replaced { 2 * DAY } else { 30 * DAY }
        };
        expired.volumes = volumes
            .into_iter()
            .filter(|it| !stays.contains(&it.backup_key()) && (gone.contains(&it.backup_key()) || is_rubbish(it)))
            .collect();
        expired
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A Wednesday.
    fn now() -> Zoned {
        "2026-03-04T12:00:00Z".parse::<jiff::Timestamp>().unwrap().to_zoned(jiff::tz::TimeZone::UTC)
    }

    /// Each word is a backup, given as its age in hours. The suffix `m` means only a manifest, `v` only volumes, `o`
    /// another install, and `n` a later VM of the same name. Returns the words of the manifests and of the volumes that
    /// expire.
    fn expired(policy: &Policy, backups: &str) -> [String; 2] {
        let mut all = Vec::new();
        for word in backups.split(' ') {
            let hours: i64 = word.trim_end_matches(['m', 'v', 'o', 'n']).parse().unwrap();
            for (kind, _) in [("hapair-volume", 'm'), ("hapair-backup", 'v')]
                .into_iter()
                .filter(|(_, without)| !word.ends_with(*without))
            {
                let tags = [
                    kind,
                    "vm=web",
                    &format!("run={word}"),
                    if word.ends_with('o') { "install=b" } else { "install=a" },
                    if word.ends_with('n') { "vm-id=later" } else { "" },
                ];
                let time = now().timestamp() - jiff::SignedDuration::from_hours(hours);
                all.push(Snapshot {
                    tree: String::new(),
                    id: format!("{word}/{kind}"),
                    original: None,
                    time,
                    cluster: String::new(),
                    tags: tags.map(str::to_owned).into(),
                });
            }
        }
        let found = policy.apply(&all, |it| it.tag("install") == Some("a"), &now());
        [found.manifests, found.volumes]
            .map(|all| all.iter().filter_map(|it| it.tag("run")).collect::<Vec<_>>().join(" "))
    }

    fn keeping(keep: [u16; 4]) -> Policy {
        Policy { keep, ..Policy::default() }
    }

    #[test]
    fn each_rule_keeps_the_last_backup_of_its_periods() {
        let all = "1 2 13 14 37 61 62 85 900";
        assert_eq!(expired(&keeping([2, 0, 0, 0]), all), ["13 14 37 61 62 85 900"; 2]);
        assert_eq!(expired(&keeping([0, 3, 0, 0]), all), ["2 14 61 62 85 900"; 2]);
        assert_eq!(expired(&keeping([0, 0, 2, 0]), all), ["2 13 14 37 62 85 900"; 2]);
        assert_eq!(expired(&keeping([2, 2, 0, 9]), all), ["14 37 61 62"; 2]);
    }

    #[test]
    fn no_forged_or_broken_backup_takes_the_place_of_a_good_one() {
        let last = keeping([1, 0, 0, 0]);
        assert_eq!(expired(&last, "-9000 1o 2m 3v 5 6"), ["2m 6", "6"]);
        assert_eq!(expired(&Policy { within_days: 2, ..last.clone() }, "1 2 47 49"), ["49"; 2]);
        assert_eq!(expired(&Policy { needed: vec!["2/".to_owned()], ..last }, "1 2 3"), ["3"; 2]);
    }

    #[test]
    fn a_later_vm_of_the_same_name_pushes_out_no_backup_of_the_earlier_one() {
        assert_eq!(expired(&keeping([2, 0, 0, 0]), "1n 2n 3n 4 5 6"), ["6 3n", "3n 6"]);
    }

    #[test]
    fn volumes_without_a_manifest_go_only_when_none_can_come() {
        assert_eq!(expired(&keeping([9; 4]), "1 47v 49v")[1], "49v");
        assert_eq!(expired(&keeping([9; 4]), "100v 200 900v")[1], "900v");
        assert_eq!(expired(&keeping([9; 4]), "100v 900v")[1], "900v");
    }
}
