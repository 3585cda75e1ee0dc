//! The first node of a pair, with a stopped VM `web`. The node's peer is down until a test creates one.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use hapair::features::backup::catalog::{SavedBackup, Snapshot};
use hapair::features::backup::manifest::Manifest;
use hapair::features::backup::protocol::RepositoryChoice;
use serde_json::{Value, json};

use crate::executable;

pub(super) const OWN: &str = "aaaaaaaa11111111";
pub(super) const OTHER: &str = "bbbbbbbb22222222";
pub(super) const PASSWORD: &str = "$(it's) \"text\"\\";
pub(super) const DESCRIPTION: &str = r#"{"uuid":"c0ffee00-0000-4000-8000-000000000002"}"#;
pub(super) const DISK: &str = "shared/web-disk0.img";
pub(super) const MIB: u64 = 1 << 20;

pub(super) struct Node(tempfile::TempDir);

pub(super) fn wait_until(what: &str, mut happened: impl FnMut() -> bool) {
    let began = Instant::now();
    while !happened() {
        assert!(began.elapsed() < Duration::from_secs(300), "{what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

pub(super) fn restic() -> String {
    std::env::var("RESTIC").unwrap_or("/usr/bin/restic".to_owned())
}

impl Node {
    pub(super) fn new() -> Self {
        let node = Self(tempfile::tempdir().unwrap());
        for path in ["etc/hapair/backup/vms", "lib/hapair", "cache", "run/systemd/units", "bin", "shared"] {
            fs::create_dir_all(node.path(path)).unwrap();
        }
        let root = node.root();
        let mounts = [("etc", "/etc"), ("lib", "/var/lib"), ("cache", "/var/cache"), ("run", "/run")];
        let mounts = mounts.map(|(own, place)| format!("mount --bind {root}/{own} {place} && ")).concat();
        let program =
            format!("PATH={root}/bin:/usr/sbin:/usr/bin:/sbin:/bin exec {} backup-node", env!("CARGO_BIN_EXE_hapair"));
        node.write("program", &format!("exec unshare -m sh -c '{mounts}{program} \"$@\"' sh \"$@\"\n"));
        node.configure(&json!({}));
        node.use_repository(&format!("RESTIC_REPOSITORY={root}/my backups\n"));
        node.write("lib/hapair/record", &format!("hapair-record=1\ninstall={OWN}\nnode=node1\n"));
        node.write("web.xml", "<domain/>");
        node.write(
            "etc/hapair/backup/vms/web",
            &format!("description {DESCRIPTION}\nconfig {root}/web.xml\nvolume 0 {root}/{DISK}\n"),
        );
        node.write(DISK, "a disk");
        let cheap_key = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/simulator/restic-cheap-key");
        node.stand_in("restic", &format!("exec '{cheap_key}' {} \"$@\"", restic()));
        node.stand_in("ssh", "exit 255");
        node.stand_in("findmnt", "");
        node.stand_in("crm_resource", "echo 'resource web is NOT running'");
        node.stand_in("cp", "shift; exec /bin/cp --sparse=always \"$@\"");
        // This `systemd-run` runs the unit synchronously.
        let unit = "while [ \"$1\" != /usr/local/sbin/hapair-backup ]; do shift; done; shift";
        node.stand_in(
            "systemd-run",
            &format!(
                "{unit}\nexec >>{root}/journal 2>&1\n({program} \"$@\")\n[ \"$1\" != job ] || {program} clean \"$3\""
            ),
        );
        node
    }

    pub(super) fn with_repository() -> Self {
        let node = Self::new();
        node.run("restic init").unwrap();
        node
    }

    /// Writes the pair's settings: these keys, and defaults for the others.
    pub(super) fn configure(&self, keys: &Value) {
        let mut pair = json!({
            "cluster": "office", "hypervisor": "stand-in", "mount": self.path("shared"), "freeze": true, "schedule": "daily", "at": [2, 0],
            "keep": [1, 0, 0, 0], "verify": "never", "memory_mib": 1024, "append_only": false, "copy_append_only": false,
        });
        pair.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
        self.write(
            "etc/hapair/backup/config.json",
            &json!({"peer": "node2", "is_first": true, "pair": pair}).to_string(),
        );
    }

    pub(super) fn use_repository(&self, settings: &str) {
        for file in ["wanted", "settings"] {
            self.write(&format!("etc/hapair/backup/{file}"), &format!("RESTIC_PASSWORD={PASSWORD}\n{settings}"));
        }
    }

    /// Another machine with the same host name and the same repository.
    pub(super) fn neighbour(&self, install: &str) -> Self {
        let node = Self::new();
        for file in ["etc/hapair/backup/wanted", "etc/hapair/backup/settings"] {
            fs::copy(self.path(file), node.path(file)).unwrap();
        }
        node.write("lib/hapair/record", &format!("hapair-record=1\ninstall={install}\nnode=node2\n"));
        node
    }

    pub(super) fn peer(&self) -> Self {
        let peer = self.neighbour(OWN);
        for (from, to) in [(self, &peer), (&peer, self)] {
            from.stand_in("ssh", &format!("for last; do :; done; eval exec sh {}/program \"${{last#* }}\"", to.root()));
        }
        peer
    }

    /// Connects to the repository as the install does. The peer is down afterwards.
    pub(super) fn connect(&self) -> Result<String, String> {
        let _peer = self.peer();
        let result = self.run("connect");
        self.stand_in("ssh", "exit 255");
        result
    }

    pub(super) fn root(&self) -> String {
        self.0.path().display().to_string()
    }

    pub(super) fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    pub(super) fn write(&self, path: &str, text: &str) {
        fs::write(self.path(path), text).unwrap();
    }

    /// The content of a state file; empty if the file does not exist.
    pub(super) fn note(&self, name: &str) -> String {
        fs::read_to_string(self.path("lib/hapair").join(name)).unwrap_or_default()
    }

    pub(super) fn stand_in(&self, program: &str, script: &str) {
        executable::write(&self.path("bin").join(program), &format!("#!/bin/sh\n{script}\n"));
    }

    /// Runs the program as root in its own PID namespace: it sees no other process, and its leftover processes end with
    /// it.
    pub(super) fn command(&self, words: &str) -> duct::Expression {
        let program = self.path("program");
        let begin = ["-r", "--pid", "--kill-child", "sh", "-c", "sh \"$@\"; exit", "sh", program.to_str().unwrap()];
        duct::cmd("unshare", begin.into_iter().chain(words.split_whitespace())).stderr_to_stdout().unchecked()
    }

    pub(super) fn run_with(&self, words: &str, input: &[u8]) -> Result<String, String> {
        let output = self.command(words).stdin_bytes(input).stdout_capture().run().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        if output.status.success() { Ok(text) } else { Err(text) }
    }

    pub(super) fn run(&self, words: &str) -> Result<String, String> {
        self.run_with(words, b"")
    }

    /// Runs a job for `web`, and returns the result or the error.
    pub(super) fn job(&self, kind: &str, arguments: &str) -> Result<String, String> {
        self.run(&format!("start {kind} web 1 {arguments}"))?;
        let state = self.run("state web")?;
        state.split_once("\ndone ").map(|(_, result)| result.to_owned()).ok_or(state)
    }

    /// Creates a disk of `bytes` bytes with a MiB of random data at each offset in `places`, and returns its content.
    pub(super) fn fill(&self, bytes: u64, places: &[u64]) -> Vec<u8> {
        let disk = File::create(self.path(DISK)).unwrap();
        for place in places {
            let mut state = place ^ bytes;
            let word = |_| {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                (state ^ state >> 32).to_le_bytes()
            };
            disk.write_all_at(&(0..MIB / 8).flat_map(word).collect::<Vec<u8>>(), *place).unwrap();
        }
        disk.set_len(bytes).unwrap();
        self.disk()
    }

    pub(super) fn disk(&self) -> Vec<u8> {
        fs::read(self.path(DISK)).unwrap()
    }

    fn restic_in(&self, which: RepositoryChoice, words: &str) -> String {
        self.run(&format!(
            "{} --no-lock --quiet {words}",
            if which == RepositoryChoice::Copy { "restic_copy" } else { "restic" }
        ))
        .unwrap()
    }

    pub(super) fn snapshots(&self, which: RepositoryChoice) -> Vec<Snapshot> {
        Snapshot::parse(&self.restic_in(which, "snapshots --json")).unwrap()
    }

    /// The arguments of a job that restores the latest backup, found as `hapair backup restore` does.
    pub(super) fn latest(&self, which: RepositoryChoice) -> String {
        let saved = SavedBackup::all(&self.snapshots(which)).pop().unwrap();
        let mut manifest =
            Manifest::parse(&self.restic_in(which, &format!("dump {} /web.manifest", saved.id))).unwrap();
        let mut volume = manifest.volumes.remove(0);
        volume.snapshot = saved.find_volume(&volume.snapshot, manifest.tree.as_deref()).unwrap().to_owned();
        volume.arguments(which, "web", self.path(DISK).to_str().unwrap())
    }

    /// Destroys the disk, restores the latest backup, and returns the disk's content.
    pub(super) fn restored(&self, which: RepositoryChoice) -> Result<Vec<u8>, String> {
        self.write(DISK, "lost");
        self.job("restore", &self.latest(which)).map(|_| self.disk())
    }

    /// Saves a snapshot dated `days` ago, in the format of the first release with backups. An empty `install` omits
    /// that tag.
    pub(super) fn save(&self, pair: &str, install: &str, kind: &str, days: i64, content: &str) {
        let time = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(24 * days);
        let install = if install.is_empty() { String::new() } else { format!(",install={install}") };
        let (name, more) = if kind == "volume" { ("web.0.img", "") } else { ("web.manifest", ",bytes=1,guest=off") };
        let tags = format!("hapair-{kind},vm=web,run={days}{more}{install}");
        let words = format!("restic backup -q --stdin --stdin-filename {name} --host {pair} --tag {tags} --time");
        let command = duct::cmd(
            "unshare",
            ["-r", "sh", &format!("{}/program", self.root())]
                .into_iter()
                .chain(words.split(' '))
                .chain([&*time.strftime("%F %T").to_string()]),
        );
        command.stdin_bytes(content).run().unwrap();
    }

    pub(super) fn save_both(&self, install: &str, days: i64) {
        for kind in ["volume", "backup"] {
            self.save("office", install, kind, days, kind);
        }
    }

    /// For each age in days, the short snapshot ids: the volume's, then the manifest's.
    pub(super) fn ids<const N: usize>(&self, days: [i64; N]) -> [Vec<String>; N] {
        let mut all = self.snapshots(RepositoryChoice::First);
        all.sort_by_key(Snapshot::is_manifest);
        days.map(|days| {
            all.iter().filter(|it| it.tag("run") == Some(&days.to_string())).map(|it| it.id[..8].to_owned()).collect()
        })
    }

    pub(super) fn left<const N: usize>(&self, days: [i64; N]) -> [usize; N] {
        self.ids(days).map(|ids| ids.len())
    }
}
