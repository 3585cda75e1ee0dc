//! Runs restic with a repository and its credentials.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use sha2::{Digest as _, Sha256};

use super::diagnose;
use super::host::{self, ETC};
use super::note;
use crate::features::backup::catalog::{LIST, Snapshot};
use crate::features::backup::config::COPY;
use crate::features::backup::protocol::RepositoryChoice;
use crate::node::Output;
use crate::node::process::Process;

/// One repository.
#[derive(Clone)]
pub struct Restic {
    variables: BTreeMap<String, String>,
    /// The host name that restic writes into its locks; `None` on a machine that is not a node.
    host: Option<String>,
}

/// The output of a failed restic run. Displayed as the cause and what to do.
#[derive(Debug)]
pub(super) struct Failed(pub(super) Output);

impl std::fmt::Display for Failed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0.code {
            137 => f.write_str("restic was killed, probably for lack of memory; raise backup.memory in the answers, and run hapair install"),
            127 => write!(f, "{}; install restic", self.0.errors().trim()),
            _ => f.write_str(&diagnose::explain(&self.0.errors())),
        }
    }
}

impl std::error::Error for Failed {}

/// Whether `error` comes from restic and its message passes `test`.
pub(super) fn error_matches(error: &anyhow::Error, test: impl Fn(&str) -> bool) -> bool {
    error.downcast_ref::<Failed>().is_some_and(|failed| test(&failed.0.errors()))
}

pub(super) fn checked(output: Output) -> Result<Output> {
    if output.ok() { Ok(output) } else { Err(Failed(output).into()) }
}

impl Restic {
    /// A repository that is opened from a machine other than a node. restic's own environment variables supply whatever
    /// is not given.
    pub fn elsewhere(repository: &str, password_file: Option<&str>) -> Self {
        let variables = [("RESTIC_REPOSITORY", Some(repository)), ("RESTIC_PASSWORD_FILE", password_file)];
        let given = variables.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
        Self { variables: given.collect(), host: None }
    }

    /// Opens one of the pair's repositories.
    pub(super) fn open(which: RepositoryChoice) -> Result<Self> {
        Self::read("settings", which)?.context("there is no backup.copy; add it to the answers, and run hapair install")
    }

    /// Reads a repository's settings from a file in `/etc/hapair/backup`. Returns `None` if the file has no such
    /// repository.
    pub(super) fn read(file: &str, which: RepositoryChoice) -> Result<Option<Self>> {
        let text = std::fs::read_to_string(format!("{ETC}/{file}"))
            .map_err(|why| anyhow!("{ETC}/{file}: {why}; run hapair install"))?;
        // `unlock` treats a lock as stale if it carries this host's name and its process does not exist here. Another
        // pair may have a node with the same name, so restic is given a host name that no other machine has.
        let record = std::fs::read_to_string(note::path("record")).unwrap_or_default();
        let own = format!("{:x}", Sha256::digest(format!("{}\n{record}", host::install_id())));
        let host = Some(format!("{:.40}-{own:.16}", host::name()));
        Ok(variables(&text, which).map(|variables| Self { variables, host }))
    }

    pub(super) fn setting(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Returns these settings plus `source` as the repository to read from, for commands that use two repositories.
    pub(super) fn with_source(&self, source: &Self) -> Self {
        let mut variables = source.variables.clone();
        for name in ["REPOSITORY", "PASSWORD"] {
            variables.insert(
                format!("RESTIC_FROM_{name}"),
                source.setting(&format!("RESTIC_{name}")).unwrap_or_default().to_owned(),
            );
        }
        variables.extend(self.variables.clone());
        Self { variables, host: self.host.clone() }
    }

    /// Builds a restic process. `patience` is a timeout in seconds: from 0.17 on, restic retries for 15 minutes before
    /// it reports an error.
    pub(super) fn process(&self, patience: Option<&str>, arguments: &[&str]) -> Process {
        let limit = patience.into_iter().flat_map(|seconds| ["timeout", seconds]);
        let variables = self.variables.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let Some(host) = &self.host else {
            return Process::new(limit.chain(["restic"]).chain(arguments.iter().copied())).env(variables);
        };
        let script = r#"hostname "$0" && PATH=/usr/local/lib/hapair/backup:$PATH exec restic "$@""#;
        // Limit memory: restic's buffers grow with the processors that it uses, and by default Go lets the heap double.
        // More threads than processors also slow restic down.
        let processors = if std::thread::available_parallelism().is_ok_and(|it| it.get() == 1) { "1" } else { "2" };
        let usual = [("RESTIC_CACHE_DIR", "/var/cache/hapair-backup"), ("GOMAXPROCS", processors), ("GOGC", "25")];
        Process::new(limit.chain(["unshare", "--uts", "sh", "-c", script, host]).chain(arguments.iter().copied()))
            .env(variables)
            .env(usual)
    }

    /// Replaces this process with restic. The environment variable `PATIENCE` sets a timeout.
    pub(super) fn exec(&self, arguments: &[String]) -> Result<()> {
        let patience = std::env::var("PATIENCE").ok().filter(|seconds| !seconds.is_empty());
        Err(self
            .process(patience.as_deref(), &arguments.iter().map(String::as_str).collect::<Vec<_>>())
            .replace_this()
            .into())
    }

    pub(super) fn run(&self, arguments: &[&str]) -> Result<Output> {
        checked(self.process(None, arguments).output())
    }

    /// Runs a command on the snapshots `ids`. Does nothing if `ids` is empty, because restic would then apply the
    /// command to all snapshots.
    pub(super) fn run_for(&self, arguments: &[&str], ids: &[&str]) -> Result<()> {
        ids.chunks(1000).try_for_each(|ids| self.run(&[&["--quiet"], arguments, ids].concat()).map(drop))
    }

    /// Retries `attempt` for as long as somebody else has locked the repository exclusively.
    pub(super) fn retry_while_locked<T>(&self, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
        loop {
            match attempt() {
                Err(error) if error_matches(&error, diagnose::is_locked) => {
                    host::log("waiting: the repository is locked");
                }
                result => return result,
            }
            // Remove stale locks, since the lock's holder may have died.
            checked(self.process(Some("60"), &["--quiet", "unlock"]).output())?;
            std::thread::sleep(Duration::from_secs(10));
        }
    }

    /// The checksum of a snapshot's content.
    pub(super) fn tree(&self, id: &str) -> Result<String> {
        let found = Snapshot::parse(&self.run(&["--no-lock", "snapshots", "--json", id])?.text())?.pop();
        Ok(found.context("what was just saved is gone from the repository; try again")?.tree)
    }

    /// Lists all of hapair's snapshots. Fails on any warning: restic skips an unreadable snapshot with only a warning,
    /// and a caller would then treat the rest of that backup as garbage.
    pub(super) fn snapshots(&self) -> Result<Vec<Snapshot>> {
        let output = self.run(&[&["--no-lock"], &LIST[..]].concat())?;
        // The server's login banner is not a warning.
        let errors = output.errors();
        if let Some(warning) =
            errors.lines().find(|line| !line.trim().is_empty() && !line.starts_with("subprocess ssh"))
        {
            bail!(
                "the list of backups may be incomplete: {warning}; if that lasts, check the repository with `hapair-backup check`"
            );
        }
        Snapshot::parse(&output.text())
    }
}

fn variables(settings: &str, which: RepositoryChoice) -> Option<BTreeMap<String, String>> {
    let own = |line: &'_ str| {
        let (name, value) = line.split_once('=')?;
        let name = if which == RepositoryChoice::Copy {
            name.strip_prefix(COPY)?
        } else {
            Some(name).filter(|name| !name.starts_with(COPY))?
        };
        Some((name.to_owned(), value.to_owned()))
    };
    let mut all: BTreeMap<String, String> = settings.lines().filter_map(own).collect();
    let login = all.remove("REST_LOGIN");
    let repository = all.get_mut("RESTIC_REPOSITORY")?;
    // restic 0.14 takes a login only as part of the address.
    if let Some((user, password)) = login.as_ref().and_then(|login| login.split_once(':')) {
        let escape =
            |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") };
        let [user, password] = [user, password].map(|text| text.bytes().map(escape).collect::<String>());
        *repository = repository.replacen("://", &format!("://{user}:{password}@"), 1);
    }
    Some(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_repository_gets_its_own_lines_and_its_login_stays_text() {
        let first = "RESTIC_REPOSITORY=/mnt\nRESTIC_PASSWORD=a=b\n";
        let both = format!("{first}COPY_RESTIC_REPOSITORY=rest:https://vault/pair/\nCOPY_REST_LOGIN=me@x:p/w:ü\n");
        assert_eq!(variables(&both, RepositoryChoice::First), variables(first, RepositoryChoice::First));
        assert_eq!(variables(first, RepositoryChoice::First).unwrap()["RESTIC_PASSWORD"], "a=b");
        let copy: Vec<_> = variables(&both, RepositoryChoice::Copy).unwrap().into_values().collect();
        assert_eq!(copy, ["rest:https://me%40x:p%2Fw%3A%C3%BC@vault/pair/"]);
        assert_eq!(variables(first, RepositoryChoice::Copy), None);
    }
}
