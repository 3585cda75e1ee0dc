//! Operations that delete or create volumes of an existing VM: removing a disk, and cloning.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::pool::LEFT_BEHIND;
use super::{VmState, refuse};
use crate::pair::drbd::VOLUME_MINOR_STEP;
use crate::pair::lvm::{self, CLONING, Volume};
use crate::pair::refusal::Refusal;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::variables::{UEFI_VOLUME, backing, mirror};

impl VmState<'_> {
    /// Prepares the deletion of a volume that was removed from the answers. Returns the volume's minor number and the
    /// operation.
    ///
    /// # Errors
    /// When the copies of the other volumes are not in sync.
    pub fn delete_disk(&self, number: u32) -> Result<(u32, Invocation), Refusal> {
        let (name, disks) = (self.name, self.synced_disks("the removal of a disk")?);
        let is_its = |volume: &str| match volume.split('+').collect::<Vec<_>>()[..] {
            ["_backup", vm, own, _] => vm == name && own == number.to_string(),
            [vm, label, _] if vm == name => volume == lvm::snapshot(name, label, number),
            _ => volume.trim_start_matches(LEFT_BEHIND) == backing(name, number),
        };
        let all = disks.lvm.iter().flat_map(|lvm| &lvm.volumes);
        let volumes: BTreeSet<String> = all.filter(|it| is_its(&it.name)).map(Volume::full_name).collect();
        let minor = disks.minor + number * VOLUME_MINOR_STEP;
        Ok((minor, Invocation::new("disk-remove", json!({"number": number + 1, "minor": minor, "volumes": volumes}))))
    }

    /// Prepares a clone. Returns the size in MiB and the pool of each disk, and the operation that creates the clone's volumes as
    /// thin snapshots.
    ///
    /// # Errors
    /// When the copies are not in sync, the snapshot does not exist, volumes with the new name exist, or the pool has
    /// too little space.
    pub fn copy_disks(&self, new: &str, label: Option<&str>) -> Result<(Vec<(u64, String)>, Invocation), Refusal> {
        let (name, disks) = (self.name, self.synced_disks("a clone")?);
        let at = label.map_or(Ok(self.writer(disks)), |label| self.snapshot_node(label))?;
        let (mut sizes, mut pairs, mut needed) = (Vec::new(), Vec::new(), BTreeMap::<&str, u64>::new());
        for &number in &disks.volumes {
            let source = label.map_or_else(|| backing(name, number), |label| lvm::snapshot(name, label, number));
            let Some(volume) = disks.lvm[at].volume(&source) else {
                return refuse(format!("{name} has got a disk since that snapshot"), "choose a later one, or none");
            };
            if label.is_none() {
                self.common_pool(disks, number)?;
            }
            // The inverse of `volume_mib`.
            let mib = volume.bytes >> 20;
            sizes.extend(
                (number < UEFI_VOLUME).then(|| (mib.saturating_sub(1 + mib.div_ceil(32 << 10)), volume.pool.clone())),
            );
            *needed.entry(&volume.pool).or_default() += volume.bytes;
            pairs.extend([volume.full_name(), backing(new, number)]);
        }
        for at in self.present() {
            let (node, lvm) = (self.nodes[at], &disks.lvm[at]);
            let has_its_name = |it: &&Volume| it.name.split('+').next() == Some(&mirror(new));
            let is_unused = |it: &Volume| it.is_new() || it.has_tag(CLONING);
            if lvm.volumes.iter().filter(has_its_name).any(|it| !is_unused(it)) || lvm.snapshots(new).next().is_some() {
                let next = format!("choose another name, or delete that disk: hapair vm remove {new} --delete-disk");
                return refuse(format!("{node} has the disk of an earlier VM {new}"), next);
            }
            for (pool, more) in &needed {
                if let Err(why) = lvm.require_room_for_disks(pool, *more, node) {
                    return refuse(format!("with the clone, {why}"), lvm::grow_advice(pool));
                }
            }
        }
        let variables = json!({
            "vm": name,
            "new": new,
            "label": label.unwrap_or_default(),
            "node": self.nodes[at],
            "peer": if self.absent.is_some() { "" } else { self.nodes[at.peer()] },
            "run": run_id(),
            "volumes": pairs,
        });
        Ok((sizes, Invocation::new("vm-clone", variables)))
    }
}
