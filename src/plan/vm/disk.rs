//! Changes to the disks of a VM that has a mirror of its own: snapshots, rollback, growth.

use serde_json::json;

use super::{Disks, VmState, refuse};
use crate::node::At;
use crate::pair::cluster::ResourceView;
use crate::pair::device::bytes;
use crate::pair::drbd::{Role, VOLUMES};
use crate::pair::lvm::{self, GROUP, POOL, PROMISED};
use crate::pair::refusal::Refusal;
use crate::plan::action::disk_copy::COPY;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::variables::{self, backing};

/// Fill level in percent from which a pool takes no new snapshots. A full pool stops all VMs.
const FULL: u8 = 90;

impl VmState<'_> {
    /// The VM's disks, if both copies of each are equal. `why` says what needs that.
    pub(super) fn synced_disks(&self, why: &str) -> Result<&Disks, Refusal> {
        let Some(disks) = &self.disks else {
            return refuse(
                format!(
                    "the disk of {} is a file on the shared mount, and {why} needs a mirror for each VM",
                    self.name
                ),
                "LVM inside the VM can do the same; `layout: drbd-per-vm` is only possible for a new pair",
            );
        };
        for at in At::BOTH {
            for device in &disks.drbd[at] {
                match device {
                    Some(device) if device.whole() => {}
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

    /// The node where the VM's mirror is Primary, or the first node if it is Primary nowhere.
    pub(super) fn writer(disks: &Disks) -> At {
        let primary = |at: &At| disks.drbd[*at].iter().flatten().any(|device| device.role == Role::Primary);
        At::BOTH.into_iter().find(primary).unwrap_or(At::First)
    }

    pub(super) fn holder(&self, label: &str) -> Result<At, Refusal> {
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
        // On the node where nothing writes to the disks: the VM does not notice.
        let at = Self::writer(disks).peer();
        if let Some((there, _)) = self.snapshots().into_iter().find(|(_, known)| *known == label) {
            return refuse(
                format!("{} already has a snapshot {label}, on {}", self.name, self.nodes[there]),
                "choose another name, or omit it: then the current time is the name",
            );
        }
        let used = disks.lvm[at].pool().map_or(0, |pool| pool.used);
        if self.keep_reserve && used >= FULL {
            return refuse(
                format!(
                    "the pool {GROUP}/{POOL} on {} is {used} % full, and a full pool stops all VMs",
                    self.nodes[at]
                ),
                "remove a snapshot (`hapair vm list` shows them), or add a disk to the pool",
            );
        }
        let pairs = disks
            .volumes
            .iter()
            .flat_map(|volume| [backing(self.name, *volume), lvm::snapshot(self.name, label, *volume)]);
        let (volumes, several) = (pairs.collect::<Vec<_>>(), disks.volumes.len() > 1);
        let variables = json!({"label": label, "node": self.nodes[at], "volumes": volumes, "several": several});
        Ok(Invocation::new("vm-snapshot", variables))
    }

    pub(super) fn remove_snapshot(&self, label: &str) -> Result<Invocation, Refusal> {
        let at = self.holder(label)?;
        let lvm = self.disks.iter().flat_map(|disks| &disks.lvm[at].volumes);
        let (first, others) = (lvm::snapshot(self.name, label, 0), format!("{}+{label}+", self.name));
        let volumes = lvm.filter(|volume| volume.name == first || volume.name.starts_with(&others));
        let volumes: Vec<String> = volumes.map(|volume| format!("{GROUP}/{}", volume.name)).collect();
        Ok(Invocation::new("vm-snapshot-remove", json!({"label": label, "node": self.nodes[at], "volumes": volumes})))
    }

    /// Writes the blocks through DRBD. Its metadata is inside the volume, so replacing the volume beneath it would bring back old
    /// generation numbers.
    pub(super) fn rollback(&self, label: &str) -> Result<Invocation, Refusal> {
        let name = self.name;
        let at = self.holder(label)?;
        let disks = self.synced_disks("a rollback")?;
        let resource = self.view.resources.iter().find(|resource| resource.id == name);
        if self.runs_on().is_some() || !resource.is_some_and(ResourceView::is_to_stop) {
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
            if size(&snapshot) != size(&backing(name, *volume)) {
                let first = lvm::snapshot(name, label, 0);
                return refuse(
                    format!(
                        "a disk of {name} was added or has grown since {label}: they can't be rolled back as a whole"
                    ),
                    format!(
                        "on {}, mount /dev/{GROUP}/{first} read-only and copy single files from it",
                        self.nodes[at]
                    ),
                );
            }
            pairs.extend([(disks.minor + volume * VOLUMES).to_string(), format!("{GROUP}/{snapshot}")]);
        }
        let variables =
            json!({"label": label, "node": self.nodes[at], "run": run_id(), "copy_program": COPY, "volumes": pairs});
        Ok(Invocation::new("vm-rollback", variables)
            .with(json!({"generation": crate::plan::variables::uuid(&run_id(), label)})))
    }

    /// Whether the new part of a disk has to be copied. Xen shows it to a running guest at once, so hapair can't write there.
    fn grows_with_resync(&self) -> bool {
        !self.kvm && self.runs_on().is_some()
    }

    pub(super) fn grow(&self, number: u32, mib: u64) -> Result<Invocation, Refusal> {
        let name = self.name;
        let disks = self.synced_disks("a larger disk")?;
        // The last volumes may be those of the UEFI variables and the TPM.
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
        let volume = backing(name, number);
        let wanted = variables::volume_mib(mib);
        for at in At::BOTH {
            let (node, lvm) = (self.nodes[at], &disks.lvm[at]);
            let Some(there) = lvm.volume(&volume) else {
                return refuse(format!("there is no {GROUP}/{volume} on {node}"), "hapair install creates it");
            };
            // LVM allocates whole extents of 4 MiB.
            if there.bytes > (wanted + 4) << 20 {
                return refuse(
                    format!("the disk of {name} is already larger than {}, and a disk can't shrink", bytes(mib << 20)),
                    "choose a larger size",
                );
            }
            let pool = lvm.pool().map_or(0, |pool| pool.bytes);
            let all = (lvm.promised() + (wanted << 20)).saturating_sub(there.bytes);
            if self.keep_reserve && !lvm::fits(all, pool) {
                return refuse(
                    format!(
                        "the disks of all VMs would then take {} of the {} in the pool on {node}, and they may take at most {PROMISED} %",
                        bytes(all),
                        bytes(pool),
                    ),
                    "add a disk to the pool with `hapair pool grow DEVICE`, or choose a smaller size",
                );
            }
        }
        let variables = json!({
            "node": self.nodes[Self::writer(disks)],
            "size": bytes(mib << 20),
            "mib": mib,
            "volume": volume,
            "volume_mib": wanted,
            "number": number,
            "minor": disks.minor + number * VOLUMES,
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
