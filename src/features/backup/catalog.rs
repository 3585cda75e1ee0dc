//! restic snapshots, and the backups that they make up. A backup writes its volumes first, then a snapshot with its
//! manifest. restic also saves interrupted uploads, so a backup is complete only if it has a manifest.

use anyhow::{Context as _, Result, bail};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::protocol::RepositoryChoice;
use crate::answers::load::value;
use crate::node::Cmd;
use crate::pair::vm_id::{self, VmId};

/// Tag of a snapshot with a manifest.
pub const MANIFEST: &str = "hapair-backup";
/// Tag of a snapshot with volumes.
pub const VOLUME: &str = "hapair-volume";
/// The restic arguments that list manifest and volume snapshots.
pub const LIST: [&str; 6] = ["snapshots", "--json", "--tag", MANIFEST, "--tag", VOLUME];

/// Seconds by which the clocks of two machines may differ.
const SKEW: i64 = 3600;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Snapshot {
    /// The full snapshot id.
    pub id: String,
    /// The id that the snapshot had before it was copied or retagged.
    #[serde(default)]
    pub original: Option<String>,
    /// Checksum of the snapshot's content. Copying a snapshot does not change the checksum.
    #[serde(default)]
    pub tree: String,
    /// When restic started the snapshot.
    pub time: Timestamp,
    /// Name of the pair that made the snapshot.
    #[serde(default, rename = "hostname")]
    pub cluster: String,
    /// `hapair-backup` or `hapair-volume`, and `KEY=VALUE`.
    #[serde(default)]
    pub tags: Vec<String>,
}

impl Snapshot {
    /// Parses the output of [`LIST`].
    pub fn parse(json: &str) -> Result<Vec<Self>> {
        let all: Option<Vec<Self>> = serde_json::from_str(json).context("restic's list of snapshots")?;
        Ok(all.unwrap_or_default())
    }

    pub fn tag(&self, key: &str) -> Option<&str> {
        self.tags.iter().find_map(|tag| tag.strip_prefix(key)?.strip_prefix('='))
    }

    pub fn vm_id(&self) -> VmId {
        self.tag(vm_id::TAG).map(VmId::parse).unwrap_or_default()
    }

    /// Whether the snapshot contains a manifest rather than volumes.
    pub fn is_manifest(&self) -> bool {
        self.tags.iter().any(|tag| tag == MANIFEST)
    }

    /// The key shared by all snapshots of one backup, even after copying: pair, VM and run.
    pub fn backup_key(&self) -> [&str; 3] {
        [&self.cluster, self.tag("vm").unwrap_or_default(), self.tag("run").unwrap_or_default()]
    }

    /// The point in time at which the disks were captured.
    pub fn captured_at(&self) -> Timestamp {
        self.tag("taken").and_then(|time| Timestamp::from_second(time.parse().ok()?).ok()).unwrap_or(self.time)
    }
}

/// Whether a backup's timestamp is in the future. Anyone with write access to the repository can set any date.
pub fn is_future(taken: Timestamp, now: Timestamp) -> bool {
    taken.as_second() > now.as_second() + SKEW
}

/// A complete backup of one VM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SavedBackup {
    /// Short id of the restic snapshot that contains the manifest.
    pub id: String,
    pub vm: String,
    /// Distinguishes the VM from other VMs with the same name.
    pub vm_id: VmId,
    /// The pair that the VM ran on.
    pub cluster: String,
    /// Install id of the pair. Missing in backups made by the first release that supported backups.
    pub install: Option<String>,
    /// The point in time at which the disks were captured.
    pub time: Timestamp,
    /// Total size of all volumes.
    pub bytes: u64,
    /// `frozen`, `running` or `off`.
    pub guest: String,
    /// The snapshots that contain the volumes.
    #[serde(skip)]
    pub volumes: Vec<Snapshot>,
}

impl SavedBackup {
    /// The backups among these snapshots, oldest first.
    pub fn all(snapshots: &[Snapshot]) -> Vec<Self> {
        let mut volumes = std::collections::HashMap::<_, Vec<Snapshot>>::new();
        for snapshot in snapshots.iter().filter(|it| !it.is_manifest()) {
            volumes.entry(snapshot.backup_key()).or_default().push(snapshot.clone());
        }
        let saved = |snapshot: &Snapshot| {
            Some(Self {
                id: snapshot.id.get(..8)?.to_owned(),
                // Validated because the name becomes part of paths on a node.
                vm: value::vm_name(snapshot.tag("vm")?).ok()?,
                vm_id: snapshot.vm_id(),
                cluster: snapshot.cluster.clone(),
                install: snapshot.tag("install").map(str::to_owned),
                time: snapshot.captured_at(),
                bytes: snapshot.tag("bytes")?.parse().ok()?,
                guest: snapshot.tag("guest")?.to_owned(),
                volumes: volumes.get(&snapshot.backup_key()).cloned().unwrap_or_default(),
            })
        };
        let mut all: Vec<Self> = snapshots.iter().filter(|it| it.is_manifest()).filter_map(saved).collect();
        all.sort_by_key(|saved| saved.time);
        all
    }

    /// Finds this repository's id for a snapshot named in the manifest. `restic copy` gives each snapshot a new id, and
    /// any writer can claim that a snapshot is such a copy. The match therefore uses the content checksum `tree`, if
    /// the manifest has one.
    ///
    /// # Errors
    /// If no snapshot matches, or if matching snapshots differ in content.
    pub fn find_volume(&self, named: &str, tree: Option<&str>) -> Result<&str> {
        let is_named = |it: &&Snapshot| it.original.iter().chain([&it.id]).any(|id| id.starts_with(named));
        let mut found = self.volumes.iter().filter(is_named).filter(|it| tree.is_none_or(|tree| it.tree == tree));
        let first = found.next().context("the snapshot with its disks is gone")?;
        if let Some(other) = found.find(|it| it.tree != first.tree) {
            bail!(
                "the snapshots {:.8} and {:.8} both claim to have its disks, and differ, so one is forged; the dates of their files on \
                 the server tell which to remove with `restic forget`",
                first.id,
                other.id
            );
        }
        Ok(&first.id)
    }

    /// The command that prints the backup's manifest.
    pub fn read_manifest(&self, which: RepositoryChoice) -> Cmd {
        which
            .restic(&["dump", &self.id, &format!("/{}.manifest", self.vm)])
            .limit_output(super::manifest::MAX_MANIFEST_BYTES + 1)
    }
}

/// Describes a value of [`SavedBackup::guest`] for the user.
pub fn consistency(guest: &str) -> &'static str {
    match guest {
        "frozen" => "file systems frozen",
        "off" => "shut down",
        _ => "as after a power failure",
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn snapshot(id: &str, tags: &str) -> Value {
        json!({"id": id.repeat(32), "time": "2026-01-01T02:00:00.5+01:00", "hostname": "office", "tags": tags.split(' ').collect::<Vec<_>>()})
    }

    fn saved(snapshots: &[Value]) -> Vec<SavedBackup> {
        SavedBackup::all(&Snapshot::parse(&json!(snapshots).to_string()).expect("a list"))
    }

    #[test]
    fn backups_are_listed_by_the_time_of_their_disks() {
        let of =
            |id, vm: &str, taken: u32| snapshot(id, &format!("hapair-backup bytes=5 taken={taken} guest=off vm={vm}"));
        let all = saved(&[of("aa", "web", 20), snapshot("cc", MANIFEST), of("bb", "web", 10), of("dd", "../etc", 5)]);
        assert_eq!(all.iter().map(|saved| saved.id.as_str()).collect::<Vec<_>>(), ["bbbbbbbb", "aaaaaaaa"]);
        assert!(["null", "[]"].iter().all(|empty| Snapshot::parse(empty).is_ok_and(|all| all.is_empty())));
    }

    #[test]
    fn a_volume_is_found_in_a_copy_but_never_in_another_run() {
        let mut copied = snapshot("bb", "hapair-volume vm=web run=1");
        copied["original"] = json!("ee".repeat(32));
        let manifest = snapshot("aa", "hapair-backup bytes=5 guest=off vm=web run=1");
        let all = saved(&[manifest, copied, snapshot("cc", "hapair-volume vm=web run=2")]);
        let found = ["eeeeeeee", "bbbbbbbb", "cccccccc"].map(|id| all[0].find_volume(id, None).ok().map(|id| &id[..2]));
        assert_eq!(found, [Some("bb"), Some("bb"), None]);
    }

    #[test]
    fn a_snapshot_that_only_claims_to_be_the_copy_is_never_taken() {
        let copy = |(id, tree): &(&str, &str)| {
            let mut it = snapshot(id, "hapair-volume vm=web run=1");
            (it["original"], it["tree"]) = (json!("ee".repeat(32)), json!(tree));
            it
        };
        let found = |copies: &[(&str, &str)], tree| {
            let manifest = snapshot("aa", "hapair-backup bytes=5 guest=off vm=web run=1");
            let all = saved(&copies.iter().map(copy).chain([manifest]).collect::<Vec<_>>());
            all[0].find_volume("eeeeeeee", tree).map_or_else(|why| why.to_string(), |id| id[..2].to_owned())
        };
        // The second forged snapshot even has the same short id.
        for forged in [("ff", "forged"), ("ee", "forged")] {
            assert_eq!(found(&[forged, ("bb", "real")], Some("real")), "bb");
            assert!(found(&[forged], Some("real")).contains("is gone"));
            assert!(found(&[forged, ("bb", "real")], None).contains("one is forged"));
        }
        assert_eq!(found(&[("bb", "real"), ("cc", "real")], None), "bb");
    }
}
