//! Changes to the disks of a VM that has a mirror of its own: snapshots, rollback, growth.

use super::{Disks, Found, Instances, on, on_both, refuse};
use crate::node::At;
use crate::pair::cluster::ResourceView;
use crate::pair::device::bytes;
use crate::pair::drbd::{AS_PRIMARY, VOLUMES};
use crate::pair::lvm::{self, GROUP, POOL, PROMISED};
use crate::pair::refusal::Refusal;
use crate::plan::action::command::{Command, script};
use crate::plan::action::disk_copy::COPY;
use crate::plan::variables::{self, backing, mirror};

/// Fill level in percent from which a pool takes no new snapshots. A full pool stops all VMs.
const FULL: u8 = 90;

const SNAPSHOT: &str = include_str!("snapshot.sh");
const RESIZE: &str = include_str!("resize.sh");

impl Found<'_> {
    /// The VM's disks, if both copies of each are equal. `why` says what needs that.
    fn synced_disks(&self, why: &str) -> Result<&Disks, Refusal> {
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
    fn writer(disks: &Disks) -> At {
        let primary = |at: &At| disks.drbd[*at].iter().flatten().any(|device| device.role == "Primary");
        At::BOTH.into_iter().find(primary).unwrap_or(At::First)
    }

    fn holder(&self, label: &str) -> Result<At, Refusal> {
        let all = self.snapshots();
        if let Some((at, _)) = all.iter().find(|(_, known)| *known == label) {
            return Ok(*at);
        }
        let known: Vec<&str> = all.iter().map(|(_, label)| *label).collect();
        let known =
            if known.is_empty() { "it has none".to_owned() } else { format!("its snapshots: {}", known.join(", ")) };
        refuse(format!("{} has no snapshot {label}", self.name), known)
    }

    pub(super) fn snapshot(&self, label: &str) -> Result<Instances, Refusal> {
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
        if used >= FULL {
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
        let words = [GROUP.to_owned(), mirror(self.name)].into_iter().chain(pairs);
        let gap = if disks.volumes.len() > 1 { ", which is disconnected and can't take over meanwhile" } else { "" };
        let command = script(
            format!("snapshot {GROUP}/{} on {}{gap}", lvm::snapshot(self.name, label, 0), self.nodes[at]),
            SNAPSHOT,
            // The last one.
            "for volume; do :; done; LVM_SUPPRESS_FD_WARNINGS=1 lvs \"$1/$volume\" >/dev/null 2>&1",
            words,
        );
        Ok(on(at, &command))
    }

    pub(super) fn forget(&self, label: &str) -> Result<Instances, Refusal> {
        const REMOVE: &str = r#"
export LVM_SUPPRESS_FD_WARNINGS=1
for volume; do
	! lvs "$volume" >/dev/null 2>&1 || lvremove -q -y "$volume" || exit 1
done
"#;
        const REMOVED: &str =
            "export LVM_SUPPRESS_FD_WARNINGS=1; for volume; do ! lvs \"$volume\" >/dev/null 2>&1 || exit 1; done";
        let at = self.holder(label)?;
        let lvm = self.disks.iter().flat_map(|disks| &disks.lvm[at].volumes);
        let (first, others) = (lvm::snapshot(self.name, label, 0), format!("{}+{label}+", self.name));
        let volumes = lvm.filter(|volume| volume.name == first || volume.name.starts_with(&others));
        let volumes = volumes.map(|volume| format!("{GROUP}/{}", volume.name));
        let command = script(format!("remove {GROUP}/{first} on {}", self.nodes[at]), REMOVE, REMOVED, volumes);
        Ok(on(at, &command))
    }

    /// Writes the blocks through DRBD. Its metadata is inside the volume, so replacing the volume beneath it would bring back old
    /// generation numbers.
    pub(super) fn rollback(&self, label: &str, run: &str) -> Result<Instances, Refusal> {
        const NOTE: &str = "mkdir -p /var/lib/hapair && printf '%s\n' \"$2\" >\"/var/lib/hapair/rollback-$1\" && sync";
        const NOTED: &str = "grep -qxF -e \"$2\" -e \"$3\" \"/var/lib/hapair/rollback-$1\" 2>/dev/null";
        // $1 VM, $2 note, $3 resource, $4 program that copies; then MINOR SNAPSHOT of each disk
        const BACK: &str = r#"
vm=$1 note=$2 mirror=$3 copy=$4
shift 4
disks_back() {
	while [ $# -ge 2 ]; do
		[ -e "/dev/$2" ] || lvchange -q -K -a y "$2" || return 1
		read -r sectors <"/sys/block/drbd$1/size"
		perl -e "$copy" "/dev/$2" "/dev/drbd$1" "$((sectors * 512))" || return 1
		shift 2
	done
}
as_primary "$mirror" disks_back "$@" || exit 1
printf '%s\n' "$note" >"/var/lib/hapair/rollback-$vm" && sync
"#;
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
        let [begun, done] = ["begun", "done"].map(|how| format!("{label} {run} {how}"));
        let noted = |text: &str, title: &str| script(title, NOTE, NOTED, [name, text, &done]);
        let mirror = mirror(name);
        let words = [name, &done, &mirror, COPY].into_iter().chain(pairs.iter().map(String::as_str));
        let back = script(
            format!("write the snapshot {label} to the disk of {name}, through DRBD"),
            &format!("{AS_PRIMARY}{BACK}"),
            "grep -qxF \"$2\" \"/var/lib/hapair/rollback-$1\" 2>/dev/null",
            words,
        );
        let back = Command { timeout: 24 * 3600, ..back };
        let mut all = on_both(&noted(&begun, "keep the VM from starting until its disk is complete again"));
        all.extend(on(at, &back));
        all.extend(on_both(&noted(&done, "allow the VM to start again")));
        Ok(all)
    }

    /// Whether the new part of a disk has to be copied. Xen shows it to a running guest at once, so hapair can't write there.
    pub fn grows_with_resync(&self) -> bool {
        !self.kvm && self.runs_on().is_some()
    }

    pub(super) fn grow(&self, number: u32, mib: u64) -> Result<Instances, Refusal> {
        const LARGER: &str = "LVM_SUPPRESS_FD_WARNINGS=1 lvextend -q -L \"$2m\" \"$1\" >/dev/null";
        const IS_LARGER: &str = r#"
size=$(LVM_SUPPRESS_FD_WARNINGS=1 lvs --noheadings --units m --nosuffix -o lv_size "$1" 2>/dev/null) || exit 1
size=${size%%[.,]*}
[ $((size)) -ge "$2" ]
"#;
        const TELL: &str =
            "virsh -q -c qemu:///system blockresize \"$1\" \"/dev/drbd$2\" \"$(($(cat /sys/block/drbd$2/size) / 2))\"";
        const TOLD: &str = r#"
now=$(virsh -q -c qemu:///system domblkinfo "$1" "/dev/drbd$2" 2>/dev/null | sed -n 's/^Capacity: *//p')
read -r sectors <"/sys/block/drbd$2/size"
[ -z "$now" ] || [ "$now" -ge $((sectors * 512)) ]
"#;
        let name = self.name;
        let disks = self.synced_disks("a larger disk")?;
        // The last volume may be that of the UEFI variables.
        if !disks.volumes.contains(&number) || number == variables::UEFI_VOLUME {
            return refuse(
                format!("{name} has no disk {}", number + 1),
                "`disks` in the answers lists its disks; the first is 1",
            );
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
            if !lvm::fits(all, pool) {
                return refuse(
                    format!(
                        "the disks of all VMs would then take {} of the {} in the pool on {node}, and they may take at most {PROMISED} %",
                        bytes(all),
                        bytes(pool),
                    ),
                    format!(
                        "add a disk to the pool there (`vgextend {GROUP}`, `lvextend {GROUP}/{POOL}`), or choose a smaller size"
                    ),
                );
            }
        }
        let writer = Self::writer(disks);
        let minor = (disks.minor + number * VOLUMES).to_string();
        let larger = script(
            format!("enlarge the volume {GROUP}/{volume}"),
            LARGER,
            IS_LARGER,
            [&format!("{GROUP}/{volume}"), &wanted.to_string()],
        );
        let mode = if self.grows_with_resync() { "sync" } else { "clean" };
        let resize = script(
            format!("let DRBD use all of {volume}"),
            &format!("{AS_PRIMARY}{RESIZE}"),
            "read -r sectors <\"/sys/block/drbd$2/size\" && [ $((sectors / 2048)) -ge \"$3\" ]",
            [mirror(name).as_str(), &minor, &mib.to_string(), &format!("{}/{number}", mirror(name)), mode],
        );
        // The device grows once both nodes agree.
        let resize = Command { wait: 120, ..resize };
        let mut all = on_both(&larger);
        all.extend(on(writer, &resize));
        if self.kvm {
            let tell = script(format!("tell {name} that its disk has grown"), TELL, TOLD, [name, &minor]);
            all.extend(on(writer, &tell));
        }
        Ok(all)
    }
}

/// Whether a name is valid for a snapshot. `_` is not allowed, since LVM reserves names that contain it.
pub fn is_label(label: &str) -> bool {
    let usual = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
    !label.is_empty() && label.len() <= 40 && label.chars().all(usual) && !label.starts_with(['-', '.'])
}
