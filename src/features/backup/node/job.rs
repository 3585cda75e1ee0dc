//! A backup, restore or verify of one VM: its unit, its record, its progress, and what it has to remove afterwards.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};

use super::host::{self, Host, RUN};
use super::note;
use super::thin;

#[derive(Debug)]
pub(crate) struct Job<'a> {
    pub(crate) host: &'a Host,
    pub(crate) vm: &'a str,
    /// The bytes processed so far.
    pub(crate) done: Arc<AtomicU64>,
    /// The total bytes to process.
    pub(crate) total: AtomicU64,
}

pub(crate) fn unit(vm: &str) -> String {
    format!("hapair-backup-job-{vm}.service")
}

impl<'a> Job<'a> {
    pub(crate) fn of(host: &'a Host, vm: &'a str) -> Self {
        Self { host, vm, done: Arc::default(), total: AtomicU64::default() }
    }

    pub(crate) fn unit(&self) -> String {
        unit(self.vm)
    }

    pub(crate) fn is_active(&self) -> bool {
        host::is_active(&self.unit())
    }

    /// Whether the job is a finished backup that only has to remove the previous backup's snapshots, which is slow for
    /// large disks.
    pub(crate) fn has_only_to_tidy_up(&self) -> bool {
        let is_backup = self.recorded("").is_some_and(|head| head.ends_with(" backup"));
        self.host.pair.mount.is_none() && is_backup && self.recorded("done ").is_some()
    }

    /// Returns the path of a file that exists until the job ends or the node reboots.
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        Path::new(RUN).join(self.vm).join(name)
    }

    /// The path of the last job's record. It contains "TOKEN KIND" and, once the job has ended, "done TEXT" or "failed
    /// TEXT". A backup adds "read BYTES".
    fn record(&self) -> PathBuf {
        note::path(&format!("job-{}", self.vm))
    }

    /// The path of the list of things to remove after the job. The list is on disk, so that it survives a power
    /// failure.
    fn scratch(&self) -> PathBuf {
        note::path(&format!("scratch-{}", self.vm))
    }

    /// Finds the record's first line with the prefix `start`, and returns the rest of that line.
    pub(crate) fn recorded(&self, start: &str) -> Option<String> {
        fs::read_to_string(self.record()).ok()?.lines().find_map(|line| line.strip_prefix(start)).map(str::to_owned)
    }

    pub(crate) fn add_to_record(&self, line: &str) -> Result<()> {
        append(&self.record(), &host::one_line(line)).map(drop)
    }

    /// Starts the job's systemd unit. `input` is saved in a file for the job to read.
    pub(crate) fn start(&self, kind: &str, token: &str, arguments: &[String], input: &str) -> Result<()> {
        host::remove(&self.file(""))?;
        fs::create_dir_all(self.file(""))?;
        fs::write(self.file("input"), input)?;
        if let Ok(who) = std::env::var(crate::features::backup::protocol::RUN_VARIABLE) {
            fs::write(self.file("who"), format!("{who}\n"))?;
        }
        note::write(&format!("job-{}", self.vm), &format!("{token} {kind}"))?;
        let words: Vec<&str> = ["job", kind, self.vm].into_iter().chain(arguments.iter().map(String::as_str)).collect();
        self.host.start_unit(
            &self.unit(),
            &[format!("ExecStopPost={} clean {}", self.host.program.join(" "), self.vm)],
            &words,
        )
    }

    /// Does the work, and records a failure.
    pub(crate) fn run(self, work: impl FnOnce(&Job<'_>) -> Result<()>) -> Result<()> {
        // A job uses a persistent connection to the peer, because the guest stays quiesced until a second call has got
        // through.
        let socket = format!("{RUN}/ssh-{}", std::process::id());
        let host = Host { connection: Some(socket.clone()), ..self.host.clone() };
        let job = &Job { host: &host, ..self };
        let (running, ended) = mpsc::channel::<()>();
        let result = std::thread::scope(|scope| {
            scope.spawn(move || job.watch(&ended));
            let _running = running;
            work(job)
        });
        let _ = fs::remove_file(socket);
        if let Err(error) = &result {
            job.add_to_record(&format!("failed {error:#}"))?;
        }
        result
    }

    pub(crate) fn succeed(&self, result: &str) -> Result<()> {
        self.add_to_record(&format!("done {result}"))
    }

    /// Records the progress every second, and exits the process when storage runs out.
    fn watch(&self, ended: &mpsc::Receiver<()>) {
        let began = host::now();
        for second in 1_u64.. {
            let [done, total] = [&*self.done, &self.total].map(|count| count.load(Ordering::Relaxed));
            let (new, progress) = (self.file("progress.new"), self.file("progress"));
            let _ = fs::write(&new, format!("{} {total} {began}\n", done.min(total)))
                .and_then(|()| fs::rename(new, progress));
            if ended.recv_timeout(Duration::from_secs(1)) != Err(mpsc::RecvTimeoutError::Timeout) {
                return;
            }
            if let Some(error) = (second % 5 == 0).then(|| self.check_space().err()).flatten() {
                host::log(&format!("{error:#}"));
                let _ = self.add_to_record(&format!("failed {error:#}"));
                std::process::exit(1);
            }
        }
    }

    fn is_running(&self) -> bool {
        self.is_active() && !self.has_only_to_tidy_up()
    }

    /// Waits until the job has ended, or until it is time to report its progress.
    pub(crate) fn wait(&self) {
        let began = Instant::now();
        while self.is_running() && began.elapsed() < Duration::from_secs(12) {
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// "TOKEN KIND", and then "running DONE ALL SECONDS", "done TEXT" or "failed TEXT"; empty if there has been no job.
    pub(crate) fn state(&self) -> String {
        // Check this before reading the record, because the job may end in between.
        let is_running = self.is_running();
        let Some(head) = self.recorded("") else { return String::new() };
        if is_running {
            let progress = fs::read_to_string(self.file("progress")).unwrap_or_default();
            let mut numbers = progress.split_whitespace().filter_map(|word| word.parse::<i64>().ok());
            let [done, total] = [(); 2].map(|()| numbers.next().unwrap_or(0));
            return format!("{head}\nrunning {done} {total} {}", numbers.next().map_or(0, |began| host::now() - began));
        }
        match (self.recorded("failed "), self.recorded("done ")) {
            (_, Some(text)) => format!(
                "{head}\ndone {text}{}",
                self.recorded("read ").map(|it| format!("\nread {it}")).unwrap_or_default()
            ),
            (Some(why), None) => format!("{head}\nfailed {why}"),
            (None, None) => format!("{head}\nfailed it was interrupted; see journalctl -u {}", self.unit()),
        }
    }

    /// Fails if the pool or file system is nearly full. A full one stops all VMs, so the job must release its space
    /// before that happens.
    pub(crate) fn check_space(&self) -> Result<()> {
        let (place, is_full, next) = match &self.host.pair.mount {
            Some(mount) => {
                ensure!(self.host.is_mounted(), "{mount} is not mounted on {}; see hapair status", host::name());
                let is_full = rustix::fs::statvfs(mount.as_str()).is_ok_and(|room| room.f_bavail < room.f_blocks / 20);
                (mount.clone(), is_full, "delete something there")
            }
            None => (
                format!("the pool on {}", host::name()),
                thin::percent_used(self.vm) >= 95,
                "remove snapshots, or run hapair pool grow",
            ),
        };
        ensure!(!is_full, "{place} is more than 95 % full, so the job has given way to the VMs; {next}");
        Ok(())
    }

    /// Records volumes or files for removal after the job. Call this before creating them.
    pub(crate) fn record_temporary(&self, paths: &[String]) -> Result<()> {
        Ok(append(&self.scratch(), &paths.join("\n"))?.sync_all()?)
    }

    pub(crate) fn has_leftovers(&self) -> bool {
        self.scratch().exists()
    }

    /// Removes everything that was recorded as temporary, except for the volumes in `kept`.
    pub(crate) fn remove_leftovers(&self, kept: &[String]) -> Result<()> {
        let Ok(noted) = fs::read_to_string(self.scratch()) else { return Ok(()) };
        // Both nodes use the same names on the shared mount, so this node's leftover paths may since have been reused
        // by a job on the peer.
        let peer_has_job = || self.host.ask_peer(&["state", self.vm]).text().contains("\nrunning ");
        if self.host.pair.mount.is_some() && (!self.host.is_mounted() || peer_has_job()) {
            return Ok(());
        }
        let remove = |path: &str| match crate::pair::lvm::split(path) {
            Some((_, name)) if kept.iter().any(|kept| kept == name) => Ok(()),
            Some(_) => thin::remove(path),
            None => host::remove(Path::new(path)).with_context(|| format!("{path} can't be removed")),
        };
        let errors: Vec<String> = noted
            .lines()
            .filter(|path| !path.is_empty())
            .filter_map(|path| remove(path).err())
            .map(|it| format!("{it:#}"))
            .collect();
        if !errors.is_empty() {
            bail!("{}", errors.join("\n"));
        }
        Ok(host::remove(&self.scratch())?)
    }

    /// Removes the job's own files, and records a failure if the job was a backup that did not finish.
    pub(crate) fn clean(&self) -> Result<()> {
        let removed = host::remove(&self.file(""));
        if self.recorded("").is_some_and(|head| head.ends_with(" backup")) && self.recorded("done ").is_none() {
            let why = self.recorded("failed ").unwrap_or_else(|| "it was interrupted".to_owned());
            note::write(&format!("backup-failed-{}", self.vm), &format!("{} {why}", host::now()))?;
        }
        Ok(removed?)
    }
}

fn append(path: &Path, line: &str) -> Result<File> {
    let write = || {
        let mut file = File::options().append(true).create(true).open(path)?;
        file.write_all(format!("{line}\n").as_bytes()).map(|()| file)
    };
    write().with_context(|| format!("{} can't be written", path.display()))
}
