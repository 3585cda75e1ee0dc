//! The manifest of a backup (docs/backup-format.md). Anyone with write access to the repository can write a manifest,
//! so its content is untrusted.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, bail, ensure};

use super::protocol::{RepositoryChoice, TPM_FILE};
use crate::answers::load::value;
use crate::answers::{Answers, Layout, MAIN_POOL};
use crate::command::vm::copy::Description;
use crate::plan::variables::UEFI_VOLUME;

/// Maximum size of a manifest in bytes.
pub(crate) const MAX_MANIFEST_BYTES: usize = 1 << 20;

/// Size limit for a disk volume; more than a thin pool can address.
const MAX_DISK_BYTES: u64 = 1 << 48;
/// Size limit for the UEFI and TPM state volumes, which may be restored to a node's root file system.
const MAX_STATE_BYTES: u64 = 32 << 20;
const LAST_DISK: u32 = 15;

/// The keys that a backup writes, with `[]` for an index. Others, such as `from` and `iso`, would name files of the pair.
const KEYS: [&str; 40] = [
    "name",
    "memory",
    "vcpus",
    "firmware",
    "definition",
    "image",
    "disks[].image",
    "disks[].number",
    "disks[].size",
    "disks[].pool",
    "disks[].backup",
    "pool",
    "disk_bus",
    "nic_model",
    "interfaces[].pci_bus",
    "bridge",
    "mac",
    "interfaces[].bridge",
    "interfaces[].mac",
    "os",
    "tpm",
    "cloud_init.user",
    "cloud_init.ssh_keys[]",
    "cloud_init.address",
    "cloud_init.gateway",
    "cloud_init.dns",
    "cloud_init.user_data",
    "cloud_init.instance_id",
    "shutdown_timeout",
    "disk_rate",
    "disk_iops",
    "snapshots",
    "keep_snapshots",
    "after[]",
    "priority",
    "check",
    "check_timeout",
    "on_hang",
    "prefer",
    "backup",
];

impl Description {
    /// The pool of the volume with this number, if this pair has that pool, or else the main pool.
    pub(super) fn pool(&self, answers: &Answers, number: u32) -> String {
        let place = self.paths.keys().position(|own| *own == number).unwrap_or(0);
        let keys = [format!("disks[{place}].pool"), "pool".to_owned()];
        let named = self.keys.iter().find(|(key, pool)| keys.contains(key) && answers.pool(pool).is_ok());
        named.map_or(MAIN_POOL, |(_, pool)| pool).to_owned()
    }

    fn check(&self) -> Result<()> {
        let is_uuid = self.uuid.split('-').map(str::len).eq([8, 4, 4, 4, 12])
            && self.uuid.chars().all(|c| c == '-' || c.is_ascii_hexdigit());
        ensure!(is_uuid, "its manifest has no valid UUID");
        let version = &self.machine_version;
        ensure!(
            version.len() < 16 && version.chars().all(|c| c == '.' || c.is_ascii_digit()),
            "its manifest has no valid machine version"
        );
        ensure!(self.keys.len() <= 1000, "its manifest has over 1000 keys");
        for (key, value) in &self.keys {
            // Allow only a few digits, because a list index of N creates N items.
            let pattern: String = key.chars().filter(|c| !c.is_ascii_digit()).collect();
            let is_known = KEYS.contains(&pattern.as_str()) && key.len() <= pattern.len() + 3;
            let is_allowed = is_known && (!key.ends_with("image") || ["demo", "blank"].contains(&value.as_str()));
            ensure!(is_allowed, "its manifest sets {}, which no backup of this release does", value::quote(key));
        }
        Ok(())
    }
}

/// One volume in a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Volume {
    /// Disks count from 0; the state of UEFI and TPM comes after 15.
    pub number: u32,
    pub bytes: u64,
    /// The restic snapshot that contains the volume.
    pub snapshot: String,
    /// Number of pieces; `None` in format 1, which stores a volume as one file.
    pub pieces: Option<u64>,
}

impl Volume {
    /// The job arguments that restore this volume to `target`. [`Transfer::parse`] parses them.
    pub fn arguments(&self, which: RepositoryChoice, vm: &str, target: &str) -> String {
        let copy = if which == RepositoryChoice::Copy { "copy:" } else { "" };
        let ending = self.pieces.map_or_else(|| ".img".to_owned(), |pieces| format!(":{pieces}"));
        format!("{copy}{} {vm}.{}{ending} {} {target} ", self.snapshot, self.number, self.bytes)
    }
}

/// A volume that a job must read from a repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transfer {
    pub which: RepositoryChoice,
    /// restic's snapshot.
    pub snapshot: String,
    /// The volume's file or folder inside the snapshot.
    pub name: String,
    /// As in [`Volume`].
    pub pieces: Option<u64>,
    pub bytes: u64,
    /// The device or file to write to.
    pub target: String,
}

impl Transfer {
    /// Parses the output of [`Volume::arguments`], for any number of volumes.
    pub fn parse(words: &[String]) -> Result<Vec<Self>> {
        let one = |words: &[String]| {
            let [snapshot, name, bytes, target] = words else { return None };
            let (which, snapshot) = snapshot
                .strip_prefix("copy:")
                .map_or((RepositoryChoice::First, snapshot.as_str()), |id| (RepositoryChoice::Copy, id));
            let (name, pieces) = match name.split_once(':') {
                Some((name, pieces)) => (name, Some(pieces.parse().ok()?)),
                None => (name.as_str(), None),
            };
            Some(Self {
                which,
                snapshot: snapshot.to_owned(),
                name: name.to_owned(),
                pieces,
                bytes: bytes.parse().ok()?,
                target: target.clone(),
            })
        };
        words.chunks(4).map(one).collect::<Option<_>>().context("each volume takes SNAPSHOT FILE BYTES TARGET")
    }
}

/// The content of a backup's last snapshot, which marks the backup as complete.
#[derive(Debug, Clone)]
pub struct Manifest {
    pub description: Description,
    /// All VMs that the pair backed up at the time; `None` in format 1.
    pub vms: Option<Vec<String>>,
    pub volumes: Vec<Volume>,
    /// Content checksum of the snapshot that contains the volumes; releases up to 0.2.0 did not save it.
    pub tree: Option<String>,
    /// The VM's hypervisor configuration.
    pub config: String,
}

impl Manifest {
    /// Renders a manifest in format 2. `description` is JSON, on one line.
    pub fn text(description: &str, vms: &[String], volumes: &[Volume], tree: &str, config: &str) -> String {
        let line =
            |it: &Volume| format!("volume {} {} {} {}\n", it.number, it.bytes, it.snapshot, it.pieces.unwrap_or(0));
        let volumes: String = volumes.iter().map(line).collect();
        format!(
            "hapair-backup 2\ndescription {description}\nvms {}\n{volumes}tree {tree}\nconfig\n{config}",
            vms.join(" ")
        )
    }

    /// The size that each disk gets in the answers.
    pub(crate) fn disks_mib(&self, answers: &Answers) -> Vec<u64> {
        // A mirror is slightly larger than the size in the answers. Subtracting 1 MiB gives a mirror of exactly the old
        // size.
        let mirrored = self.description.mirrored && answers.storage.layout == Layout::DrbdPerVm;
        let mib = |bytes: u64| if mirrored { (bytes >> 20).saturating_sub(1) } else { bytes.div_ceil(1 << 20) };
        self.volumes.iter().filter(|volume| volume.number < UEFI_VOLUME).map(|volume| mib(volume.bytes)).collect()
    }

    /// Fails if the manifest is damaged, contains something that no backup writes, or comes from a later release.
    pub fn parse(text: &str) -> Result<Self> {
        anyhow::ensure!(text.len() <= MAX_MANIFEST_BYTES, "its manifest is larger than 1 MiB, which none of hapair is");
        let has_pieces = match text.lines().next() {
            Some("hapair-backup 1") => false,
            Some("hapair-backup 2") => true,
            _ => bail!("its manifest is not of format 1 or 2; a newer hapair may read it"),
        };
        let (head, config) = text.split_once("\nconfig\n").context("its manifest is incomplete")?;
        let lines = |start: &'static str| head.lines().filter_map(move |line| line.strip_prefix(start));
        let description: Description = serde_json::from_str(lines("description ").next().unwrap_or_default())
            .context("its manifest does not describe the VM")?;
        description.check()?;
        let mut numbers = BTreeSet::new();
        let mut volume = |line: &str| {
            let mut words = line.split(' ');
            let number = words.next()?.parse().ok().filter(|number| *number <= TPM_FILE && numbers.insert(*number))?;
            let most = if number <= LAST_DISK { MAX_DISK_BYTES } else { MAX_STATE_BYTES };
            let bytes = words.next()?.parse().ok().filter(|bytes| *bytes <= most)?;
            let snapshot =
                words.next().filter(|id| id.len() >= 8 && id.chars().all(|c| c.is_ascii_hexdigit()))?.to_owned();
            let pieces = if has_pieces { Some(words.next()?.parse().ok()?) } else { None };
            words.next().is_none().then_some(Volume { number, bytes, snapshot, pieces })
        };
        let damaged = |line: &str| format!("its manifest has a damaged line: volume {}", value::quote(line));
        let volumes: Vec<Volume> =
            lines("volume ").map(|line| volume(line).with_context(|| damaged(line))).collect::<Result<_>>()?;
        ensure!(numbers.contains(&0), "its manifest names no disk");
        let vms = lines("vms ").next().map(|names| names.split(' ').map(str::to_owned).collect());
        let tree = lines("tree ").next().map(str::to_owned);
        Ok(Self { description, vms, volumes, tree, config: config.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::{load, written};

    const VM: &str =
        r#"{"uuid":"c0ffee00-0000-4000-8000-000000000002","machine_version":"7.2","keys":[["memory","1G"]]}"#;

    fn transfers(volume: &Volume, which: RepositoryChoice) -> Vec<Transfer> {
        let words: Vec<String> =
            volume.arguments(which, "web", "/dev/drbd2").split_whitespace().map(str::to_owned).collect();
        Transfer::parse(&words).expect("arguments")
    }

    #[test]
    fn both_formats_are_read() {
        let first = Manifest::parse(&format!(
            "hapair-backup 1\ndescription {VM}\nvolume 0 4096 0ff78386\nconfig\nvolume x\nconfig\n"
        ))
        .expect("format 1");
        assert_eq!(
            first.volumes[0].arguments(RepositoryChoice::First, "web", "/dev/drbd2"),
            "0ff78386 web.0.img 4096 /dev/drbd2 "
        );
        assert_eq!((first.volumes.len(), first.config.as_str(), first.vms), (1, "volume x\nconfig\n", None));

        let volumes = [Volume { pieces: Some(1), ..first.volumes[0].clone() }];
        let second = Manifest::parse(&Manifest::text(VM, &["web".to_owned()], &volumes, "ab", "x")).expect("format 2");
        assert_eq!((&second.volumes[..], second.vms), (&volumes[..], Some(vec!["web".to_owned()])));
        let [job] = &transfers(&volumes[0], RepositoryChoice::Copy)[..] else { panic!("not one volume") };
        assert_eq!(
            (job.which, job.snapshot.as_str(), job.name.as_str(), job.pieces),
            (RepositoryChoice::Copy, "0ff78386", "web.0", Some(1))
        );
    }

    #[test]
    fn what_no_backup_writes_is_refused() {
        let text = format!("hapair-backup 2\ndescription {VM}\nvolume 0 4096 0ff78386 1\nconfig\n");
        Manifest::parse(&text).expect("a manifest");
        for (own, other) in [
            ("backup 2", "backup 3"),
            ("config", ""),
            ("0ff", "--f"),
            ("86 1", "86"),
            ("volume 0", "volume 19"),
            ("config", "volume 0 1 0ff78386 1\nconfig"),
            ("4096", "18446744073709551615"),
            ("c0ffee00", "../../.."),
            ("7.2", "7\\\"/>"),
            ("memory", "from"),
            ("memory", "iso[0]"),
            ("memory", "config"),
            ("memory", "after[99999999]"),
            ("memory\",\"1G", "disks[1].image\",\"file:/etc/shadow"),
        ] {
            assert!(Manifest::parse(&text.replace(own, other)).is_err(), "{other}");
        }
    }

    #[test]
    fn every_key_of_every_example_may_be_restored() {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/answers/good");
        for path in folder
            .read_dir()
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|it| it.extension().is_some_and(|it| it == "yaml"))
        {
            let text = std::fs::read_to_string(&path).unwrap();
            let answers = load::text(&text, &path, &folder, &|_| None, load::Secrets::Leave).unwrap().answers;
            for vm in answers.vms.iter().filter(|vm| vm.config().is_none()) {
                let keys = written::vm_keys(&vm.for_restore(), &answers.nodes).unwrap();
                Description { keys, ..serde_json::from_str(VM).unwrap() }.check().unwrap();
            }
        }
    }

    #[test]
    fn only_a_disk_may_be_large() {
        let is_read = |number: u32, bytes: u64| {
            let volumes = format!("volume 0 4096 0ff78386 1\nvolume {number} {bytes} 0ff78386 1");
            Manifest::parse(&format!("hapair-backup 2\ndescription {VM}\n{volumes}\nconfig\n")).is_ok()
        };
        assert_eq!([15, 16, 17, 18].map(|number| is_read(number, 1 << 30)), [true, false, false, false]);
        assert!(is_read(17, 8 << 20));
    }
}
