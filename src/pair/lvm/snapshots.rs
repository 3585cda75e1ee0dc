//! The pool space that snapshots may use.
//!
//! Every disk must always be able to fill up completely. A snapshot grows as its VM overwrites the disk, until the
//! snapshot shares no data with the disk. There are therefore two kinds of snapshot:
//!
//! - A *retained* snapshot is never removed by hapair. Its final size is reserved from the start, in addition to the
//!   full size of all disks.
//! - Scheduled snapshots and backup snapshots reserve nothing. They use free space, and are removed when the pool is 80
//!   % full.

use jiff::civil::DateTime;

/// The label of a scheduled snapshot, for strftime. Only snapshots with exactly such a label are ever removed.
pub const LABEL: &str = "auto-%Y-%m-%d-%H%M";

/// Whether the schedule manages the snapshot with this label.
pub fn is_scheduled(label: &str) -> bool {
    DateTime::strptime(LABEL, label).is_ok_and(|time| time.strftime(LABEL).to_string() == label)
}

/// The VM and the label, if a volume with this name is a snapshot of a VM: the inverse of [`super::snapshot`].
pub fn of_volume(name: &str) -> Option<(&str, &str)> {
    let mut parts = name.split('+');
    // Labels contain no `_`, unlike `vm-web+volume_1`. The names of backup snapshots start with `_`.
    parts.next().zip(parts.next()).filter(|(vm, label)| !vm.starts_with('_') && !label.contains('_'))
}

/// The space that a pool must be able to provide, in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Commitment {
    /// The size of all disks when fully allocated.
    pub disks: u64,
    /// The size of all retained snapshots once they share no blocks with their disks.
    pub snapshots: u64,
}

impl Commitment {
    /// Sums up volumes given as (name, size, allocated bytes).
    pub fn of<'a>(volumes: impl IntoIterator<Item = (&'a str, u64, u64)>) -> Self {
        let mut sum = Self::default();
        for (name, size, allocated) in volumes {
            match of_volume(name) {
                Some((_, label)) if !is_scheduled(label) => sum.snapshots += allocated,
                None if name.starts_with("vm-") => sum.disks += size,
                _ => {}
            }
        }
        sum
    }

    pub fn total(self) -> u64 {
        self.disks + self.snapshots
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disks_count_in_full_kept_snapshots_by_their_data_and_others_not_at_all() {
        let counted = |name| Commitment::of([(name, 100, 30)]);
        for disk in ["vm-web", "vm-web+volume_1"] {
            assert_eq!(counted(disk), Commitment { disks: 100, snapshots: 0 }, "{disk}");
        }
        for kept in ["web+old", "web+old+volume_1", "vm-web+old", "web+auto-update", "web+auto-2027-1-1-1300"] {
            assert_eq!(counted(kept), Commitment { disks: 0, snapshots: 30 }, "{kept}");
        }
        for other in ["pool", "web+auto-2027-01-01-1300", "web+auto-2027-01-01-1300+volume_16", "_backup+web+0+7"] {
            assert_eq!(counted(other), Commitment::default(), "{other}");
        }
    }
}
