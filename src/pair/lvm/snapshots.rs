//! The room that snapshots may take in a pool.
//!
//! The rule: every disk can always be filled completely. A snapshot grows as its VM overwrites the disk, until it holds on its own all the
//! data that it began with. So each snapshot is of one of two kinds:
//!
//! - A *kept* snapshot is never removed by hapair. Its final size is reserved from the start, beside the full size of all disks.
//! - Scheduled snapshots and those of backups reserve nothing. They use free space, and are removed when the pool is 80 % full.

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
    // Labels have no `_`, unlike `vm-web+volume_1`. The names of backups' snapshots begin with one.
    parts.next().zip(parts.next()).filter(|(vm, label)| !vm.starts_with('_') && !label.contains('_'))
}

/// What a pool has to be able to hold, in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Commitment {
    /// All disks when they are full.
    pub disks: u64,
    /// All kept snapshots when they no longer share a block.
    pub snapshots: u64,
}

impl Commitment {
    /// From each volume's name, its size, and the bytes that it has allocated.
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

    /// Both together.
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
