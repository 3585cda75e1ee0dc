//! Changes to the disks of a VM that has a mirror of its own: snapshots, rollback, growth.

use serde_json::json;

use super::{Disks, POOL_RESERVE, VmState, refuse};
use crate::node::At;
use crate::pair::cluster::ResourceView;
use crate::pair::device::bytes;
use crate::pair::drbd::mirror::HANDLER_BAN;
use crate::pair::drbd::{Device, DiskState, Role, VOLUME_MINOR_STEP};
use crate::pair::lvm;
use crate::pair::lvm::snapshots::is_scheduled;
use crate::pair::refusal::Refusal;
use crate::plan::action::disk_copy::COPY;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::variables::{self, backing};

/// Pool usage in percent at which new snapshots are refused. A full pool stops all VMs.
const FULL: u8 = 90;
/// The maximum number of unscheduled snapshots per VM, so that the operator of one VM can't use up the space of all
/// VMs.
const MAX_MANUAL_SNAPSHOTS: usize = 10;
/// The largest `keep_snapshots`, plus one for the new snapshot that is taken before the oldest expires.
const MAX_SCHEDULED_SNAPSHOTS: usize = 101;

impl VmState<'_> {
    /// Returns the VM's disks if both copies of each are in sync, or if the only reachable copy is up to date. `why`
    /// names the operation that requires this.
    ///
    /// # Errors
    /// When the VM has no mirror of its own, or its copies are in any other state.
    pub fn synced_disks(&self, why: &str) -> Result<&Disks, Refusal> {
        let Some(disks) = &self.disks else {
            return refuse(
                format!(
                    "the disk of {} is a file on the shared mount, and {why} needs a mirror for each VM",
                    self.name
                ),
                "LVM inside the VM can do the same; `layout: drbd-per-vm` is only possible for a new pair",
            );
        };
        for at in self.present() {
            for device in &disks.drbd[at] {
                match device {
                    Some(device) if device.is_in_sync() => {}
                    Some(device) if self.absent.is_some() => self.require_latest_copy(at, device, why)?,
                    Some(device) => {
                        return refuse(
                            format!(
                                "on {} the mirror of {} is {} and {}/{}, but {why} needs two equal copies",
                                self.nodes[at], self.name, device.connection, device.disk, device.peer_disk
                            ),
                            "wait until it has caught up; `hapair status` shows its state",
                        );
                    }
                    None => {
                        return refuse(
                            format!("the mirror of {} is not up on {}", self.name, self.nodes[at]),
                            "hapair install brings it up",
                        );
                    }
                }
            }
        }
        Ok(disks)
    }

    fn require_latest_copy(&self, at: At, device: &Device, why: &str) -> Result<(), Refusal> {
        let (name, node) = (self.name, self.nodes[at]);
        let is_banned = self.view.bans.iter().any(|ban| ban.id == format!("{HANDLER_BAN}{name}") && ban.node == node);
        let state = match device.disk {
            _ if is_banned => "out of date",
            _ if device.is_suspended => "frozen",
            DiskState::UpToDate => return Ok(()),
            disk => disk.name(),
        };
        refuse(
            format!("the copy of {name} on {node} is {state}, but {why} needs the latest data"),
            "`hapair status` says what to do",
        )
    }

    /// The node where the VM's mirror is Primary, or else the first node that can be reached.
    pub(super) fn writer(&self, disks: &Disks) -> At {
        let primary = |at: &At| disks.drbd[*at].iter().flatten().any(|device| device.role == Role::Primary);
        self.present().find(primary).or(self.absent.map(At::peer)).unwrap_or(At::First)
    }

    /// The volume with this number under the VM's mirror on a node.
    pub(super) fn volume<'d>(&self, disks: &'d Disks, at: At, number: u32) -> Result<&'d lvm::Volume, Refusal> {
        let name = backing(self.name, number);
        let missing =
            || refuse(format!("there is no volume {name} on {}", self.nodes[at]), "hapair install creates it");
        disks.lvm[at].volume(&name).map_or_else(missing, Ok)
    }

    pub(super) fn snapshot_node(&self, label: &str) -> Result<At, Refusal> {
        let all = self.snapshots();
        if let Some((at, _)) = all.iter().find(|(_, known)| *known == label) {
            return Ok(*at);
        }
        if let Some(absent) = self.absent {
            let [absent, here] = [absent, absent.peer()].map(|at| self.nodes[at]);
            let what = format!("{} has no snapshot {label} on {here}, and {absent} can't be reached", self.name);
            return refuse(what, format!("try again when {absent} is back"));
        }
        let known: Vec<&str> = all.iter().map(|(_, label)| *label).collect();
        let known =
            if known.is_empty() { "it has none".to_owned() } else { format!("its snapshots: {}", known.join(", ")) };
        refuse(format!("{} has no snapshot {label}", self.name), known)
    }

    pub(super) fn snapshot(&self, label: &str) -> Result<Invocation, Refusal> {
        let disks = self.synced_disks("a snapshot")?;
        // Take the snapshot on the node where the VM does not write, so that the VM is not affected.
        let at = self.absent.unwrap_or(self.writer(disks)).peer();
        if let Some((there, _)) = self.snapshots().into_iter().find(|(_, known)| *known == label) {
            return refuse(
                format!("{} already has a snapshot {label}, on {}", self.name, self.nodes[there]),
                "choose another name, or omit it: then the current time is the name",
            );
        }
        if self.keep_reserve {
            self.require_room_for_snapshot(disks, at, label)?;
        }
        let (mut volumes, several) = (Vec::new(), disks.volumes.len() > 1);
        for number in &disks.volumes {
            volumes.extend([self.volume(disks, at, *number)?.full_name(), lvm::snapshot(self.name, label, *number)]);
        }
        let pauses = several && self.absent.is_some() && self.runs_on().is_some();
        if pauses && !self.kvm {
            let what = "under Xen, one node can't snapshot several disks of a running guest at the same instant";
            return refuse(what, format!("hapair vm stop {}", self.name));
        }
        let variables = json!({
            "label": label,
            "node": self.nodes[at],
            "volumes": volumes,
            "disconnects": several && self.absent.is_none(),
            "pauses": pauses,
            // A scheduled snapshot with the same label is from the same hour, so either snapshot will do.
            "may_collide": self.absent.is_some() && !is_scheduled(label),
            "other_label": format!("{label:.26}.{}", run_id()),
        });
        Ok(Invocation::new("vm-snapshot", variables))
    }

    /// See [`lvm::snapshots`] for the rule.
    fn require_room_for_snapshot(&self, disks: &Disks, at: At, label: &str) -> Result<(), Refusal> {
        let (name, node, lvm) = (self.name, self.nodes[at], &disks.lvm[at]);
        let next =
            |pool: &str| format!("remove a snapshot (`hapair vm list` shows them), or {}", lvm::grow_advice(pool));
        if let Some(lvm::Volume { pool, used, .. }) = disks.pools(name, at).find(|pool| pool.used >= FULL) {
            let what = format!("{} on {node} is {used} % full, and a full pool stops its VMs", lvm::describe(pool));
            return refuse(what, next(pool));
        }
        let count = self.snapshots().iter().filter(|(_, known)| is_scheduled(known) == is_scheduled(label)).count();
        if count >= if is_scheduled(label) { MAX_SCHEDULED_SNAPSHOTS } else { MAX_MANUAL_SNAPSHOTS } {
            return refuse(
                format!("{name} has {count} snapshots of this kind already, and may not have more"),
                format!("remove one with `hapair vm snapshot {name} LABEL --remove`; `hapair vm list` shows them"),
            );
        }
        for lvm::Volume { pool, bytes: size, .. } in disks.pools(name, at).filter(|_| !is_scheduled(label)) {
            let needed: u64 = disks.backing(name, at).filter(|it| it.pool == *pool).map(lvm::Volume::allocated).sum();
            let free = size.saturating_sub(lvm.commitment(pool).total());
            if needed > free {
                let (needed, free, there) = (bytes(needed), bytes(free), lvm::describe(pool));
                return refuse(
                    format!(
                        "a snapshot of {name} can grow to {needed}, but only {free} of {there} on {node} are not reserved for disks and \
                         other snapshots"
                    ),
                    format!("{}; for a snapshot that you will remove soon: --ignore {POOL_RESERVE}", next(pool)),
                );
            }
        }
        Ok(())
    }

    pub(super) fn remove_snapshot(&self, label: &str) -> Result<Invocation, Refusal> {
        let at = self.snapshot_node(label)?;
        let lvm = self.disks.iter().flat_map(|disks| &disks.lvm[at].volumes);
        let (first, others) = (lvm::snapshot(self.name, label, 0), format!("{}+{label}+", self.name));
        let volumes = lvm.filter(|volume| volume.name == first || volume.name.starts_with(&others));
        let volumes: Vec<String> = volumes.map(lvm::Volume::full_name).collect();
        Ok(Invocation::new("vm-snapshot-remove", json!({"label": label, "node": self.nodes[at], "volumes": volumes})))
    }

    /// Rolls back by writing the snapshot's blocks through DRBD. DRBD's metadata is inside the volume, so replacing the
    /// backing volume would restore old generation identifiers.
    pub(super) fn rollback(&self, label: &str) -> Result<Invocation, Refusal> {
        let name = self.name;
        let at = self.snapshot_node(label)?;
        let disks = self.synced_disks("a rollback")?;
        let resource = self.view.resources.iter().find(|resource| resource.id == name);
        if self.runs_on().is_some() || !resource.is_some_and(ResourceView::is_target_stopped) {
            return refuse(
                format!("{name} has to be stopped while its disk is rolled back"),
                format!("hapair vm stop {name}"),
            );
        }
        let lvm = &disks.lvm[at];
        let size = |name: &str| lvm.volume(name).map(|volume| volume.bytes);
        let mut pairs = Vec::new();
        for volume in &disks.volumes {
            let snapshot = lvm::snapshot(name, label, *volume);
            let Some(snapshot) = lvm.volume(&snapshot).filter(|it| Some(it.bytes) == size(&backing(name, *volume)))
            else {
                let first = lvm.volume(&lvm::snapshot(name, label, 0)).map(lvm::Volume::full_name).unwrap_or_default();
                return refuse(
                    format!(
                        "a disk of {name} was added or has grown since {label}: they can't be rolled back as a whole"
                    ),
                    format!("on {}, mount /dev/{first} read-only and copy single files from it", self.nodes[at]),
                );
            };
            pairs.extend([(disks.minor + volume * VOLUME_MINOR_STEP).to_string(), snapshot.full_name()]);
        }
        let variables =
            json!({"label": label, "node": self.nodes[at], "run": run_id(), "copy_program": COPY, "volumes": pairs});
        Ok(Invocation::new("vm-rollback", variables)
            .with(json!({"generation": crate::plan::variables::uuid(&run_id(), label)})))
    }

    /// Whether the added part of a disk needs a resync. Xen exposes the added part to a running guest at once, so
    /// hapair can't write to it.
    fn grows_with_resync(&self) -> bool {
        !self.kvm && self.runs_on().is_some()
    }

    pub(super) fn grow(&self, number: u32, mib: u64) -> Result<Invocation, Refusal> {
        let name = self.name;
        let disks = self.synced_disks("a larger disk")?;
        // The last volumes may contain the UEFI variables and the TPM state, which are not disks.
        if !disks.volumes.contains(&number) || number >= variables::UEFI_VOLUME {
            return refuse(
                format!("{name} has no disk {}", number + 1),
                format!("`hapair vm show {name}` lists its disks"),
            );
        }
        if disks.drbd.iter().flatten().flatten().any(|device| device.connection.is_verifying()) {
            let what =
                format!("the two copies of {name} are being compared, and DRBD does not resize a disk meanwhile");
            return refuse(what, "try again when /proc/drbd no longer says Verify");
        }
        let (volume, pool) = (backing(name, number), self.common_pool(disks, number)?);
        let wanted = variables::volume_mib(mib);
        for at in self.present() {
            let (node, lvm) = (self.nodes[at], &disks.lvm[at]);
            let there = self.volume(disks, at, number)?;
            // LVM allocates whole extents of 4 MiB.
            if there.bytes > (wanted + 4) << 20 {
                return refuse(
                    format!("the disk of {name} is already larger than {}, and a disk can't shrink", bytes(mib << 20)),
                    "choose a larger size",
                );
            }
            if self.keep_reserve
                && let Err(why) = lvm.require_room_for_disks(pool, (wanted << 20).saturating_sub(there.bytes), node)
            {
                return refuse(why, format!("{}, or choose a smaller size", lvm::grow_advice(pool)));
            }
        }
        let variables = json!({
            "node": self.nodes[self.writer(disks)],
            "size": bytes(mib << 20),
            "mib": mib,
            "group": lvm::group(pool),
            "volume": volume,
            "volume_mib": wanted,
            "number": number,
            "minor": disks.minor + number * VOLUME_MINOR_STEP,
            "mode": if self.grows_with_resync() { "sync" } else { "clean" },
        });
        Ok(Invocation::new("vm-grow", variables))
    }
}

/// Whether a name is valid for a snapshot. `_` is not allowed, since LVM reserves names that contain it.
pub fn is_label(label: &str) -> bool {
    let usual = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
    !label.is_empty() && label.len() <= 40 && label.chars().all(usual) && !label.starts_with(['-', '.'])
}
