//! Moves a disk of a VM to another pool: on one node after the other, DRBD fills a new volume from the peer's copy.

use serde_json::json;

use super::{Disks, VmState, refuse};
use crate::node::At;
use crate::pair::drbd::{Connection, Device, DiskState, VOLUME_MINOR_STEP};
use crate::pair::lvm;
use crate::pair::refusal::Refusal;
use crate::plan::operation::Invocation;
use crate::plan::variables::{UEFI_VOLUME, backing, mirror};

/// The prefix that a volume gets in its old pool, where the volume stays until the new one is complete.
pub(super) const LEFT_BEHIND: &str = "_moved+";

impl VmState<'_> {
    /// The pool that has this volume on every node that can be reached.
    pub(super) fn common_pool<'d>(&self, disks: &'d Disks, number: u32) -> Result<&'d str, Refusal> {
        let pools = self.present().map(|at| Ok(self.volume(disks, at, number)?.pool.as_str()));
        match pools.collect::<Result<Vec<_>, Refusal>>()?[..] {
            [pool] => Ok(pool),
            [first, second] if first == second => Ok(first),
            _ => refuse(
                format!("the move of a disk of {} to another pool is not finished", self.name),
                "`hapair status` shows the command that finishes the move",
            ),
        }
    }

    /// Prepares the move of the disk with this number, counted from 0. Returns one operation for each node, in order.
    ///
    /// # Errors
    /// When the pool has too little room, or a node's peer has no good copy to fill the new volume from.
    pub fn move_disk(&self, number: u32, pool: &str) -> Result<[Invocation; 2], Refusal> {
        let (name, why) = (self.name, "a move to another pool");
        let disks = self.disks.as_ref().map_or_else(|| self.synced_disks(why), Ok)?;
        // The UEFI variables and the TPM's state go with the first disk.
        let moves = |own: u32| own == number || number == 0 && own >= UEFI_VOLUME;
        let numbers: Vec<u32> = disks.volumes.iter().copied().filter(|own| moves(*own)).collect();
        let is_left =
            |at: At, own: &u32| disks.lvm[at].volume(&format!("{LEFT_BEHIND}{}", backing(name, *own))).is_some();
        // After an interruption, that node's copy is incomplete, and only its peer's copy counts.
        let begun = At::BOTH.into_iter().find(|at| numbers.iter().any(|own| is_left(*at, own)));
        let first = begun.unwrap_or(self.writer(disks).peer());
        let is_source = |device: &Device| {
            let is_connected = device.connection == Connection::Connected || device.syncing();
            device.disk == DiskState::UpToDate && is_connected
        };
        if begun.is_none() || !disks.drbd[first.peer()].iter().all(|device| device.as_ref().is_some_and(is_source)) {
            self.synced_disks(why)?;
        }
        if disks.drbd.iter().flatten().flatten().any(|device| device.connection.is_verifying()) {
            return refuse(
                format!("the two copies of {name} are being compared"),
                "try again when /proc/drbd no longer says Verify",
            );
        }
        let (mut volumes, mut minors, mut needed) = (Vec::new(), Vec::new(), [0; 2]);
        for own in numbers {
            let (source, minor) = (self.volume(disks, first.peer(), own)?, disks.minor + own * VOLUME_MINOR_STEP);
            for at in
                At::BOTH.into_iter().filter(|at| disks.lvm[*at].volume(&source.name).is_none_or(|it| it.pool != pool))
            {
                needed[at] += source.bytes;
            }
            volumes.extend([own.to_string(), minor.to_string(), source.name.clone(), source.bytes.to_string()]);
            minors.push(minor.to_string());
        }
        for at in At::BOTH.into_iter().filter(|at| needed[*at] > 0) {
            if let Err(why) = disks.lvm[at].require_room_for_disks(pool, needed[at], self.nodes[at]) {
                return refuse(why, format!("{}, or choose another pool", lvm::grow_advice(pool)));
            }
        }
        let variables = json!({
            "vm": name,
            "mirror": mirror(name),
            "number": number + 1,
            "pool": pool,
            "group": lvm::group(pool),
            "volumes": volumes,
            "minors": minors.join(" "),
        });
        let on = |at: At| Invocation::new("vm-disk-move", variables.clone()).with(json!({"node": self.nodes[at]}));
        Ok([on(first), on(first.peer())])
    }
}
