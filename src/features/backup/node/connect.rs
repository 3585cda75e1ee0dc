//! Opens the repositories for the first time. The install writes the file `wanted`, which becomes `settings` only once
//! it works, so that a typo does not stop the backups.

use std::fs;
use std::io::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, ensure};

use super::host::{self, ETC, Host};
use super::note;
use super::restic::{Failed, Restic};
use crate::features::backup::protocol::RepositoryChoice;
use crate::node::process::Process;
use crate::run::atomic;

const NONE: &str = "none";
const KNOWN_HOSTS: &str = "/root/.ssh/known_hosts";

pub(super) fn is_done() -> bool {
    let [wanted, settings] = ["wanted", "settings"].map(|name| fs::read(format!("{ETC}/{name}")).ok());
    wanted.is_some() && wanted == settings
}

/// Creates each repository that neither node finds, and checks that both nodes see the same repository.
pub(super) fn run(host: &Host) -> Result<()> {
    let first = wanted(RepositoryChoice::First)?;
    connect(host, RepositoryChoice::First, &first, &["init"])?;
    if let Some(copy) = Restic::read("wanted", RepositoryChoice::Copy)? {
        // Use the same chunker parameters. Otherwise a pair that later backs up into the copy would not deduplicate
        // against the existing data.
        connect(host, RepositoryChoice::Copy, &copy.with_source(&first), &["init", "--copy-chunker-params"])
            .context("backup.copy")?;
    }
    let before = Restic::read("settings", RepositoryChoice::Copy).ok().flatten();
    let place = |copy: Option<Restic>| Some(copy?.setting("RESTIC_REPOSITORY")?.to_owned());
    if place(before) != place(Restic::read("wanted", RepositoryChoice::Copy)?) {
        ["backup-copied", "backup-copy-failed"].into_iter().try_for_each(|name| note::write(name, ""))?;
    }
    Ok(atomic::write(Path::new(&format!("{ETC}/settings")), &fs::read(format!("{ETC}/wanted"))?, 0o600)?)
}

fn wanted(which: RepositoryChoice) -> Result<Restic> {
    Restic::read("wanted", which)?.context("no such repository is set up; run hapair install")
}

fn connect(host: &Host, which: RepositoryChoice, restic: &Restic, init: &[&str]) -> Result<()> {
    let question: &[&str] =
        if which == RepositoryChoice::Copy { &["repository_id", "copy"] } else { &["repository_id"] };
    let ids = || {
        let own = repository_id(which)?;
        let peers = host.ask_peer(question);
        // A peer that is down checks its own repository when it catches up.
        let is_down = peers.code == 255 && host::works_alone();
        anyhow::Ok([own.clone(), if is_down { own } else { host::succeeded("ssh", &peers)? }])
    };
    let mut found = ids()?;
    if found == [NONE; 2] {
        restic.run(init)?;
        found = ids()?;
    }
    let ([own, other], name, peer) = (found, host::name(), &host.peer);
    ensure!(
        own == other,
        "the nodes don't see the same repository ({name}: {own}, {peer}: {other}); a folder must be on storage that both have mounted"
    );
    Ok(())
}

/// Returns the id of a repository in `wanted`, or `none` if the repository does not exist yet.
pub(super) fn repository_id(which: RepositoryChoice) -> Result<String> {
    let restic = wanted(which)?;
    trust_server(&restic)?;
    let output = restic.process(Some("30"), &["--no-lock", "cat", "config"]).output();
    if output.ok() {
        let config: serde_json::Value = serde_json::from_slice(&output.stdout)?;
        return Ok(config["id"].as_str().context("the repository has no id")?.to_owned());
    }
    let said = output.errors();
    let lacks_config = said.contains("unable to open config file")
        && (said.contains("no such file") || said.contains("does not exist"));
    if lacks_config || said.contains("bucket does not exist") {
        Ok(NONE.to_owned())
    } else {
        Err(anyhow!("{}: {}", host::name(), Failed(output)))
    }
}

/// Adds the SFTP server's key to root's known hosts, if the key matches the fingerprint in the answers.
fn trust_server(restic: &Restic) -> Result<()> {
    let [Some(fingerprint), Some(server), Some(port)] =
        ["SFTP_HOST_KEY", "SFTP_HOST", "SFTP_PORT"].map(|name| restic.setting(name))
    else {
        return Ok(());
    };
    let known = fs::read_to_string(KNOWN_HOSTS).unwrap_or_default();
    for key in Process::new(["ssh-keyscan", "-T", "20", "-p", port, server]).output().text().lines() {
        let described = Process::new(["ssh-keygen", "-l", "-f", "-"]).output_with(key.as_bytes()).text();
        if described.split(' ').nth(1) == Some(fingerprint) && !known.lines().any(|line| line == key) {
            let gap = if known.is_empty() || known.ends_with('\n') { "" } else { "\n" };
            writeln!(fs::File::options().append(true).create(true).open(KNOWN_HOSTS)?, "{gap}{key}")?;
        }
    }
    Ok(())
}
