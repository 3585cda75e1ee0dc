//! Classifies the content of an existing device: empty, created by hapair, or foreign.

use super::{Device, MIN_SIZE, Signature, bytes};
use crate::pair::drbd::Generation;
use crate::pair::refusal::RefusalKind;

/// Facts from sources other than the device. They identify this cluster's data even if the node's own record was lost.
/// Consent to erase never covers such data.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Evidence {
    /// Device UUIDs that the peer or the state folder has recorded for this node.
    pub uuids: Vec<String>,
    /// Name of the cluster, which is also the label of its file system.
    pub cluster: String,
    /// Generation identifiers of the peer's metadata.
    pub peer: Option<Generation>,
}

/// Classification of an existing device's content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DeviceContent {
    /// hapair's DRBD resource is running on the device, or the device has metadata that hapair created.
    Ours,
    /// The device has metadata that hapair created, but the node's record is lost. Contains the source that identified
    /// the metadata.
    Unrecorded(String),
    /// hapair was interrupted while creating metadata; the device contains nothing else.
    Interrupted {
        /// The metadata is complete; only the record is missing.
        complete: bool,
    },
    Empty,
    /// The device contains data, and the answers file consents to erasing it. Contains a description of what will be
    /// lost.
    Erasable(String),
    /// The device contains data, and there is no valid consent to erase it.
    Foreign {
        /// What was found.
        what: String,
        /// What to do next.
        next: String,
    },
}

impl Device {
    /// The device's name in messages: `/dev/disk/by-id/...-part3 (/dev/sda3)`.
    pub fn name(&self) -> String {
        if self.real.is_empty() || self.real == self.path {
            self.path.clone()
        } else {
            format!("{} ({})", self.path, self.real)
        }
    }

    /// The signature of the device's DRBD metadata, if any.
    pub fn drbd(&self) -> Option<&Signature> {
        self.signatures.iter().find(|s| s.kind == "drbd")
    }

    /// The problem and remedy if the device can't be used at all, regardless of the answers file.
    pub fn unusable(&self) -> Option<(String, String)> {
        let (name, size) = (self.name(), bytes(self.size));
        let (what, next) = if self.other {
            (format!("{name} is not a block device"), "name a partition or a logical volume as `device`")
        } else if !self.block || self.attached {
            return None;
        } else if !self.uses.is_empty() {
            (
                format!("{name} ({size}) is in use: {}", self.uses.join(", ")),
                "free it, or name another `device`; hapair never takes a device that is in use",
            )
        } else if self.read_only {
            (format!("{name} is write-protected"), "remove the write protection")
        } else if self.unreadable {
            let next = format!("check `dmesg` and `dd if={} of=/dev/null bs=1M count=1`", self.path);
            return Some((format!("{name} can't be read"), next));
        } else if self.size < MIN_SIZE {
            (format!("{name} has only {size}; at least {} are needed", bytes(MIN_SIZE)), "name a larger `device`")
        } else {
            return None;
        };
        Some((what, next.to_owned()))
    }

    /// Classifies the device's content. Call only if the device is [`Device::block`] and not [`Device::unusable`].
    pub fn classify(&self, erase: &str, evidence: &Evidence) -> DeviceContent {
        let is = |uuid: &str, sig: &Signature| !uuid.is_empty() && sig.uuid.eq_ignore_ascii_case(uuid);
        if self.attached {
            // The signature is read only if there is no record.
            return match (&self.made, self.drbd()) {
                (None, Some(_)) => DeviceContent::Unrecorded("the kernel, which runs DRBD on it".to_owned()),
                _ => DeviceContent::Ours,
            };
        }
        let drbd = self.drbd();
        if let Some(sig) = drbd {
            if self.made.as_ref().is_some_and(|made| is(made, sig)) {
                return DeviceContent::Ours;
            }
            if evidence.uuids.iter().any(|uuid| is(uuid, sig)) {
                return DeviceContent::Unrecorded("its peer, or the state folder".to_owned());
            }
        }
        let others = self.signatures.iter().any(|s| s.kind != "drbd");
        // drbdmeta writes only at the end of the device, so anything at its beginning is not ours.
        if self.making && !others && !self.head {
            return DeviceContent::Interrupted { complete: drbd.is_some() };
        }
        if self.signatures.is_empty() && !self.head && !self.middle && !self.tail {
            return DeviceContent::Empty;
        }
        if let Some((what, next)) = self.protected(evidence) {
            return DeviceContent::Foreign { what, next };
        }
        self.consent(erase)
    }

    /// The problem and remedy if the data probably belongs to this cluster, although no record confirms it.
    fn protected(&self, evidence: &Evidence) -> Option<(String, String)> {
        let name = self.name();
        let by_hand = format!("if you don't need its data, erase it by hand: `wipefs -a {}`", self.real);
        let ours = |s: &&Signature| s.kind == "ocfs2" && !s.label.is_empty() && s.label == evidence.cluster;
        if let Some(sig) = self.signatures.iter().find(ours) {
            return Some((
                format!(
                    "{name} ({}) holds the file system of a cluster with this name (OCFS2 \"{}\", UUID {}), but no record of it is left; `erase` does not cover it",
                    bytes(self.size),
                    sig.label,
                    sig.uuid
                ),
                format!(
                    "if it belongs to this cluster, bring its DRBD resource up by hand (`drbdadm up`), then continue; {by_hand}"
                ),
            ));
        }
        let (own, peer) = (self.generation?, evidence.peer?);
        own.related(&peer).then(|| {
            (
                format!(
                    "{name} ({}) is one half of a mirror: its DRBD metadata belongs to the same data as that of its peer; `erase` does not cover a complete mirror",
                    bytes(self.size)
                ),
                format!("if it belongs to this cluster, bring the DRBD resource up by hand on both nodes (`drbdadm up`), then continue; {by_hand}"),
            )
        })
    }

    /// The problem and remedy for a disk without a partition table, on which no partition can be created. A new table
    /// would destroy whole-disk content, which `erase` does not cover, so hapair never creates a table.
    pub fn without_table(&self) -> (RefusalKind, String, String) {
        let disk = &self.table.disk;
        let name = format!("{disk} ({})", bytes(self.table.size));
        if !self.uses.is_empty() {
            return (
                RefusalKind::Preflight,
                format!("{name} has no partition table and is in use as a whole: {}", self.uses.join(", ")),
                "free it, or name another `device`; hapair never takes a device that is in use".to_owned(),
            );
        }
        if !self.signatures.is_empty()
            || (self.table.bare && !self.unreadable && (self.head || self.middle || self.tail))
        {
            return (
                RefusalKind::Consent,
                format!("{name} has no partition table, and the whole disk holds {}", self.content()),
                format!(
                    "name another `device`; hapair never creates a partition table, so `erase` does not cover this. If you don't need its data, erase it by hand: {}",
                    manual_erase_command(disk)
                ),
            );
        }
        if !self.table.bare || self.unreadable {
            return (
                RefusalKind::Preflight,
                format!(
                    "{name} has no partition table that sfdisk can read, and its other content could not be determined"
                ),
                format!("check `dmesg` and `wipefs {disk}` there, or name another `device`"),
            );
        }
        (
            RefusalKind::Preflight,
            format!("{name} has no partition table; nothing else was found on it"),
            format!("if the disk is really empty: `echo 'label: gpt' | sfdisk {disk}` there"),
        )
    }

    /// Classifies a device with unknown data, depending on whether `erase` in the answers file names the device.
    fn consent(&self, erase: &str) -> DeviceContent {
        let what = self.content();
        let (name, size) = (self.name(), bytes(self.size));
        match self.consented(erase) {
            Consent::Given => DeviceContent::Erasable(format!("{what} on {name}, {size}")),
            Consent::Missing(why) => DeviceContent::Foreign {
                what: format!(
                    "{name} ({size}) holds {what}{}",
                    if why.is_empty() { String::new() } else { format!(", and {why}") }
                ),
                next: self.how_to_consent(),
            },
            Consent::Spent(why) => DeviceContent::Foreign {
                what: format!("{name} ({size}) holds {what}, and {why}"),
                next: format!(
                    "check what it holds; if you don't need it, erase it by hand: {}",
                    manual_erase_command(&self.real)
                ),
            },
        }
    }

    /// Whether a consent covers this device.
    pub fn consented(&self, erase: &str) -> Consent {
        let known = self.identities();
        // The consent may be the full path of a link, or only its name.
        let erase = erase.trim();
        let named =
            erase.strip_prefix("/dev/disk/by-id/").or(erase.strip_prefix("/dev/disk/by-partuuid/")).unwrap_or(erase);
        if named.is_empty() {
            return Consent::Missing(String::new());
        }
        if !known.iter().any(|id| id == named) {
            return Consent::Missing(format!("`erase: {erase}` names another device: this one is {}", list(&known)));
        }
        if self.spent.iter().any(|id| id == named) {
            return Consent::Spent(format!(
                "the consent `erase: {erase}` is used up: hapair has since created DRBD metadata on this disk, so this data is newer"
            ));
        }
        Consent::Given
    }

    /// Instructions for consenting, in the answers file, to erasing this device.
    pub fn how_to_consent(&self) -> String {
        let known = self.identities();
        match known.first() {
            Some(first) => format!(
                "if you don't need this data, write `erase: {first}` for this node in the answers file (known names: {})",
                list(&known)
            ),
            None => format!(
                "it has neither a serial nor a by-id name, so the answers can't name it; if you don't need this data, erase it by hand: {}",
                manual_erase_command(&self.real)
            ),
        }
    }

    /// The serial numbers and by-id names by which `erase` can name the device.
    pub fn identities(&self) -> Vec<String> {
        let mut all = self.serials.clone();
        all.extend(self.names.iter().cloned());
        all.dedup();
        all
    }

    /// Describes what was found on the device.
    pub fn content(&self) -> String {
        let mut found: Vec<String> = Vec::new();
        for sig in &self.signatures {
            let words = match sig.kind.as_str() {
                "drbd" => format!("DRBD metadata that hapair did not create here (device UUID {})", sig.uuid),
                "dos" | "gpt" | "PMBR" => format!("a partition table ({})", sig.kind),
                "LVM2_member" => "an LVM physical volume".to_owned(),
                "linux_raid_member" => "a member of a software RAID".to_owned(),
                "crypto_LUKS" => "a LUKS volume".to_owned(),
                "swap" => "swap space".to_owned(),
                kind if sig.label.is_empty() => kind.to_owned(),
                kind => format!("{kind} labelled \"{}\"", sig.label),
            };
            if !found.contains(&words) {
                found.push(words);
            }
        }
        if found.is_empty() {
            let place = match (self.head, self.tail) {
                (true, true) => "its first and last MiB are not empty",
                (true, false) => "its first MiB is not empty",
                (false, true) => "its last MiB is not empty",
                (false, false) => "between its first and last MiB it is not empty",
            };
            found.push(format!("data of an unknown kind ({place})"));
        }
        found.join(" and ")
    }
}

/// Whether `erase` in the answers file names a device.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Consent {
    Given,
    /// `erase` does not name the device. Contains the reason, which is empty if `erase` is not set.
    Missing(String),
    /// `erase` names the device, but the consent was already used. Contains the explanation.
    Spent(String),
}

/// How to erase a device by hand.
fn manual_erase_command(device: &str) -> String {
    format!("`wipefs -a {device} && dd if=/dev/zero of={device} bs=1M` (or `blkdiscard -z {device}`)")
}

fn list(known: &[String]) -> String {
    if known.is_empty() { "without a serial or by-id name".into() } else { known.join(", ") }
}
