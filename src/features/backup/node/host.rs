//! This node: its configuration, its peer, its programs and files.

use std::io::Write as _;
use std::path::Path;
use std::sync::Mutex;
use std::{fs, io};

use anyhow::Result;
use sha2::{Digest as _, Sha256};

use crate::answers::{Schedule, TestSchedule};
use crate::features::backup::config::{NodeConfig, PairConfig};
use crate::features::backup::protocol::PROGRAM;
use crate::features::import::protocol as import;
use crate::node::process::Process;
pub(crate) use crate::node::process::{one_line, run, succeeded};
use crate::node::{Output, quote};
use crate::pair::lvm::{self, usage};

pub(crate) const ETC: &str = "/etc/hapair/backup";
pub(crate) const NOTES: &str = "/var/lib/hapair";
pub(crate) const RUN: &str = "/run/hapair-backup";

/// In seconds.
pub(crate) const DAY: i64 = 24 * 3600;

/// Whether this node's peer has yet to join.
pub(crate) fn is_single() -> bool {
    fs::read_to_string(format!("{NOTES}/record")).is_ok_and(|record| record.lines().any(|line| line == "single=alone"))
}

/// Whether this node changes the pair without its peer, which is down or has not joined yet.
pub(crate) fn works_alone() -> bool {
    is_single() || Path::new(NOTES).join(crate::pair::unfinished::CATCH_UP).exists()
}

#[derive(Debug, Clone)]
pub(crate) struct Host {
    pub(crate) peer: String,
    pub(crate) is_first: bool,
    pub(crate) pair: PairConfig,
    /// The command line that starts this program.
    pub(crate) program: &'static [&'static str],
    /// The control socket of a persistent SSH connection to the peer.
    pub(crate) connection: Option<String>,
}

impl Host {
    pub(crate) fn load() -> Result<Self> {
        let path = format!("{ETC}/config.json");
        let read = || Ok::<_, anyhow::Error>(serde_json::from_slice(&fs::read(&path)?)?);
        let NodeConfig { peer, is_first, pair } =
            read().map_err(|why| anyhow::anyhow!("{path}: {why}; run hapair install"))?;
        Ok(Self { peer, is_first, pair, program: &[PROGRAM], connection: None })
    }

    /// A configuration for imports, which must work on a pair without backups.
    pub(crate) fn for_imports() -> Self {
        let pair = PairConfig {
            cluster: String::new(),
            hypervisor: "kvm".to_owned(),
            mount: None,
            freeze: false,
            schedule: Schedule::Never,
            at: (0, 0),
            keep: [0; 4],
            verify: TestSchedule::Never,
            memory_mib: 1024,
            memory_grows: true,
            append_only: true,
            copy_append_only: true,
        };
        Self { peer: "the other node".to_owned(), is_first: true, pair, program: &import::PROGRAM, connection: None }
    }

    /// Runs this program on the peer. The exit code is 255 if the peer does not respond.
    pub(crate) fn ask_peer(&self, words: &[&str]) -> Output {
        // Two concurrent calls would each log in, instead of sharing the connection.
        static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
        if is_single() {
            return Output { code: 255, ..Output::default() };
        }
        let _turn = ONE_AT_A_TIME.lock();
        let line = quote::line(&[PROGRAM].iter().chain(words).map(|word| (*word).to_owned()).collect::<Vec<_>>());
        let socket = format!("ControlPath={}", self.connection.as_deref().unwrap_or("none"));
        let options = [
            "BatchMode=yes",
            "ConnectTimeout=10",
            "ServerAliveInterval=5",
            "ControlMaster=auto",
            "ControlPersist=yes",
            &socket,
        ];
        let login = format!("root@{}", self.peer);
        Process::new(
            ["ssh", "-n"]
                .into_iter()
                .chain(options.into_iter().flat_map(|option| ["-o", option]))
                .chain([&*login, &*line]),
        )
        .output()
    }

    /// Whether the shared file system is mounted, or the pair has none.
    pub(crate) fn is_mounted(&self) -> bool {
        self.pair
            .mount
            .as_deref()
            .is_none_or(|mount| Process::new(["findmnt", "--types", "ocfs2", "--mountpoint", mount]).output().ok())
    }

    /// The memory limit of a job.
    pub(crate) fn memory_mib(&self) -> u64 {
        let storage = match &self.pair.mount {
            _ if !self.pair.memory_grows => None,
            Some(mount) => rustix::fs::statvfs(mount.as_str()).ok().map(|it| it.f_blocks * it.f_frsize),
            None => Some(usage::measure(lvm::active_pools()).values().map(|pool| pool.size_bytes).sum()),
        };
        self.pair.memory_mib.max(memory_for(storage.unwrap_or(0)))
    }

    /// Starts this program in its own systemd unit, with lower priority than the guests for processor, disk and memory.
    pub(crate) fn start_unit(&self, unit: &str, properties: &[String], words: &[&str]) -> Result<()> {
        let memory = format!("MemoryMax={}M", self.memory_mib());
        // The job continues if one of its programs is OOM-killed: it can do without `thin_delta`, and it reports why
        // restic has ended.
        let usual =
            ["IOSchedulingPriority=7", "OOMPolicy=continue", "OOMScoreAdjust=1000", "KillSignal=SIGINT", &memory];
        let properties = usual
            .into_iter()
            .chain(properties.iter().map(String::as_str))
            .flat_map(|property| ["--property", property]);
        let begin = ["systemd-run", "--quiet", "--collect", "--nice=10", "--unit", unit].into_iter().chain(properties);
        run(&begin.chain(self.program.iter().chain(words).copied()).collect::<Vec<_>>()).map(drop)
    }
}

/// Returns the memory in MiB that a job needs for `storage` bytes. `thin_delta` needs up to 1.1 GiB per TiB of storage,
/// and a prune 0.45 GiB per TiB in the repository.
fn memory_for(storage: u64) -> u64 {
    (storage >> 30) * 3 / 2
}

pub(crate) fn is_active(unit: &str) -> bool {
    Path::new(&format!("/run/systemd/units/invocation:{unit}")).is_symlink()
}

/// Writes a line to stderr, which ends up in the journal.
pub(crate) fn log(text: &str) {
    let _ = writeln!(io::stderr(), "{text}");
}

pub(crate) fn name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

pub(crate) fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

/// Returns the id that distinguishes this pair from others of the same name. A pair that was built by hand has no
/// record, so its id is derived from its Corosync key.
pub(crate) fn install_id() -> String {
    let record = fs::read_to_string(format!("{NOTES}/record")).unwrap_or_default();
    let id = record.lines().find_map(|line| line.strip_prefix("install=")).filter(|id| !id.is_empty());
    let of_key =
        || format!("{:x}", Sha256::digest(fs::read("/etc/corosync/authkey").unwrap_or_default()))[..32].to_owned();
    id.map_or_else(of_key, str::to_owned)
}

/// Returns the sorted names in a folder that have the prefix `start`, with the prefix removed.
pub(crate) fn names_in(folder: &str, start: &str) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| Some(entry.file_name().to_str()?.strip_prefix(start)?.to_owned()));
    let mut names: Vec<String> = names.filter(|name| !name.starts_with('.')).collect();
    names.sort();
    names
}

/// Returns a file's modification time, in Unix seconds.
pub(crate) fn modified(path: &Path) -> Option<i64> {
    Some(jiff::Timestamp::try_from(path.metadata().ok()?.modified().ok()?).ok()?.as_second())
}

/// Removes a file or a folder, if it exists.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Returns the time since which the node has used the current repositories.
pub(crate) fn connected_since() -> Option<i64> {
    modified(&Path::new(ETC).join("settings"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pool_of_four_tib_leaves_room_for_its_mappings_and_three_times_its_size_in_backups() {
        let status = format!("0 {} thin-pool 1 10/4096 1/67108864 - rw", 4_u64 << 31);
        let pool =
            usage::parse(&Output { stdout: format!("hapair {status}").into(), ..Output::default() })["main"].size_bytes;
        assert_eq!(memory_for(pool), 6144);
    }
}
