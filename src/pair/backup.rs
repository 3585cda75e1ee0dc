//! What `hapair-backup` on a node reports: the backups in the repository, their manifests, and its jobs. `templates/backup/` is its source.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use serde::{Deserialize, Serialize};

use crate::node::Cmd;

/// The program on the nodes.
pub const PROGRAM: &str = "/usr/local/sbin/hapair-backup";

/// The number under which the state of a TPM is saved that libvirt keeps in a file. A mirrored TPM's has another format.
pub const TPM_FILE: u32 = 18;

/// Where libvirt keeps that.
pub fn tpm_file(uuid: &str) -> String {
    format!("/var/lib/libvirt/swtpm/{uuid}/tpm2/tpm2-00.permall")
}

/// A read of the repository. If it fails, its standard error has the cause and the remedy.
fn restic(arguments: &[&str]) -> Cmd {
    let script = r#"exec 3>&1; said=$(PATIENCE=180 "$0" restic --no-lock "$@" 2>&1 >&3) && exit; ended=$?
[ $ended = 127 ] || printf '%s\n' "$said" | "$0" diagnose >&2; exit $ended"#;
    Cmd::read(["sh", "-c", script, PROGRAM].iter().chain(arguments).copied()).timeout(Duration::from_secs(600))
}

/// A whole backup of one VM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Saved {
    /// The short id of restic's snapshot with its manifest.
    pub id: String,
    /// The VM.
    pub vm: String,
    /// The pair that it ran on.
    pub cluster: String,
    /// The id of that pair's install; the first release with backups did not save it.
    pub install: Option<String>,
    /// When its disks were in this state.
    pub time: jiff::Timestamp,
    /// Size of all its volumes.
    pub bytes: u64,
    /// `frozen`, `running` or `off`.
    pub guest: String,
}

impl Saved {
    /// The command that lists them.
    pub fn read() -> Cmd {
        restic(&["snapshots", "--json", "--tag", "hapair-backup"])
    }

    /// Parses its output, oldest first.
    ///
    /// # Errors
    /// When that is not restic's list.
    pub fn parse(json: &str) -> Result<Vec<Self>> {
        #[derive(Deserialize)]
        struct Snapshot {
            short_id: String,
            #[serde(default)]
            hostname: String,
            tags: Vec<String>,
        }
        let saved = |snapshot: Snapshot| {
            let tag = |key: &str| snapshot.tags.iter().find_map(|tag| tag.strip_prefix(key));
            Some(Self {
                vm: tag("vm=")?.to_owned(),
                time: jiff::Timestamp::from_second(tag("taken=")?.parse().ok()?).ok()?,
                bytes: tag("bytes=")?.parse().ok()?,
                guest: tag("guest=")?.to_owned(),
                install: tag("install=").map(str::to_owned),
                id: snapshot.short_id,
                cluster: snapshot.hostname,
            })
        };
        let snapshots: Option<Vec<Snapshot>> = serde_json::from_str(json).context("restic's list of snapshots")?;
        let mut all: Vec<Self> = snapshots.into_iter().flatten().filter_map(saved).collect();
        all.sort_by_key(|saved| saved.time);
        Ok(all)
    }

    /// The command that prints the id under which a node saves its backups; nothing if its program saves them without one.
    pub fn read_install() -> Cmd {
        Cmd::read(["sh", "-c", r#""$0" install_id 2>/dev/null; exit 0"#, PROGRAM])
    }

    /// The command that prints its manifest.
    pub fn read_manifest(&self) -> Cmd {
        restic(&["dump", &self.id, &format!("/{}.manifest", self.vm)])
    }
}

/// What a word of [`Saved::guest`] means.
pub fn consistency(guest: &str) -> &'static str {
    match guest {
        "frozen" => "file systems frozen",
        "off" => "shut down",
        _ => "as after a power cut",
    }
}

/// What makes a VM the same computer on another pair.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Description {
    /// Its keys in the answers.
    pub keys: Vec<(String, String)>,
    /// The content of its `definition` or `user_data`.
    pub file: Option<String>,
    /// `xen` or `kvm`.
    pub hypervisor: String,
    /// Whether its volumes were DRBD devices.
    pub mirrored: bool,
    /// Its UUID.
    pub uuid: String,
    /// The version of its machine type.
    pub machine_version: String,
    /// Whether it has a screen and a channel for the guest agent.
    pub screen: bool,
    /// The addresses of its network cards.
    pub macs: Vec<String>,
    /// The path of each volume in its configuration.
    pub paths: BTreeMap<u32, String>,
}

/// One volume in a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Volume {
    /// Disks count from 0; the state of UEFI and TPM comes after 15.
    pub number: u32,
    /// Its size.
    pub bytes: u64,
    /// restic's snapshot with its content.
    pub snapshot: String,
}

impl Volume {
    /// The arguments with which a job writes it to `target`.
    pub fn arguments(&self, vm: &str, target: &str) -> String {
        format!("{} {vm}.{}.img {} {target} ", self.snapshot, self.number, self.bytes)
    }
}

/// The last snapshot of a backup, which makes it count.
#[derive(Debug, Clone)]
pub struct Manifest {
    /// The VM.
    pub description: Description,
    /// Its volumes.
    pub volumes: Vec<Volume>,
    /// Its configuration for the hypervisor.
    pub config: String,
}

impl Manifest {
    /// Parses it.
    ///
    /// # Errors
    /// When it is damaged, or of a later release.
    pub fn parse(text: &str) -> Result<Self> {
        ensure!(text.starts_with("hapair-backup 1\n"), "its manifest is not of format 1; a newer hapair may read it");
        let (head, config) = text.split_once("\nconfig\n").context("its manifest is incomplete")?;
        let description = head.lines().find_map(|line| line.strip_prefix("description ")).unwrap_or_default();
        let volume = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
            [number, bytes, id] if id.chars().all(|c| c.is_ascii_hexdigit()) => {
                Ok(Volume { number: number.parse()?, bytes: bytes.parse()?, snapshot: id.to_owned() })
            }
            _ => bail!("its manifest has a damaged line: volume {line}"),
        };
        Ok(Self {
            description: serde_json::from_str(description).context("its manifest does not describe the VM")?,
            volumes: head.lines().filter_map(|line| line.strip_prefix("volume ")).map(volume).collect::<Result<_>>()?,
            config: config.to_owned(),
        })
    }
}

/// The last job for a VM on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// Tells it from all others.
    pub token: String,
    /// `backup`, `restore` or `verify`.
    pub kind: String,
    /// How far it is.
    pub state: JobState,
}

/// How far a job is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobState {
    /// Bytes that are done, bytes in all, and seconds.
    Running([u64; 3]),
    /// With its result.
    Done(String),
    /// With the cause and the remedy.
    Failed(String),
}

impl Job {
    /// The command that prints it.
    pub fn read(vm: &str) -> Cmd {
        Cmd::read([PROGRAM, "state", vm])
    }

    /// `None` if there has been none.
    pub fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().filter_map(|line| line.split_once(' '));
        let ((token, kind), (state, rest)) = (lines.next()?, lines.next()?);
        let mut numbers = rest.split(' ').map(|word| word.parse().unwrap_or(0));
        let state = match state {
            "running" => JobState::Running([(); 3].map(|()| numbers.next().unwrap_or(0))),
            "done" => JobState::Done(rest.to_owned()),
            _ => JobState::Failed(rest.to_owned()),
        };
        Some(Self { token: token.to_owned(), kind: kind.to_owned(), state })
    }

    /// Whether it is a running job of this kind.
    pub fn runs(&self, kind: &str) -> bool {
        self.kind == kind && matches!(self.state, JobState::Running(_))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backups_are_listed_by_the_time_of_their_disks() {
        let snapshot = |id: &str, taken: u32| {
            format!(
                r#"{{"short_id":"{id}","hostname":"office","tags":["hapair-backup","bytes=5","taken={taken}","guest=off","vm=web"]}}"#
            )
        };
        let foreign = r#"{"short_id":"cc","tags":["hapair-backup"]}"#;
        let all = Saved::parse(&format!("[{},{foreign},{}]", snapshot("aa", 20), snapshot("bb", 10))).expect("a list");
        assert_eq!(all.iter().map(|saved| saved.id.as_str()).collect::<Vec<_>>(), ["bb", "aa"]);
        assert!(["null", "[]"].iter().all(|empty| Saved::parse(empty).is_ok_and(|all| all.is_empty())));
    }

    #[test]
    fn a_manifest_is_whole_or_refused() {
        let text = "hapair-backup 1\ndescription {\"paths\":{\"0\":\"/dev/drbd1\"}}\nvolume 0 4096 0ff78386\nconfig\nvolume x\nconfig\n";
        let manifest = Manifest::parse(text).expect("a manifest");
        assert_eq!(manifest.volumes[0].arguments("web", "/dev/drbd2"), "0ff78386 web.0.img 4096 /dev/drbd2 ");
        assert_eq!((manifest.volumes.len(), manifest.config.as_str()), (1, "volume x\nconfig\n"));
        for damaged in [text.replace(" 1\n", " 2\n"), text.replace("config", ""), text.replace("0ff", "--f")] {
            assert!(Manifest::parse(&damaged).is_err(), "{damaged}");
        }
    }
}
