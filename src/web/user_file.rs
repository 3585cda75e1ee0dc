//! This node's list of users, and how it follows its peer's.

use std::fs::{self, File};
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use rustix::fs::{FlockOperation, flock};

use crate::node::process::Process;
use crate::pair::users::{EXCHANGE, FILE, Users};
use crate::run::atomic;

/// `hapair user` writes to both nodes, so this only matters for one that it could not reach.
const ASKED_EVERY: Duration = Duration::from_secs(30);

fn read() -> Result<Users> {
    Users::parse(&if fs::exists(FILE)? { fs::read(FILE)? } else { Vec::new() })
}

/// Adds another list to the file, and returns the result.
pub(super) fn merge(other: &[u8]) -> Result<Users> {
    let folder = File::open(atomic::folder(Path::new(FILE)))?;
    flock(&folder, FlockOperation::LockExclusive)?;
    let (own, mut all) = (read()?, Users::parse(other)?);
    all.merge(own.clone());
    if all != own {
        atomic::write(Path::new(FILE), &serde_json::to_vec(&all)?, 0o600).with_context(|| format!("writing {FILE}"))?;
        folder.sync_all()?;
    }
    Ok(all)
}

#[derive(Default)]
pub(super) struct UserFile {
    asked: Mutex<Option<Instant>>,
}

impl UserFile {
    /// A node that was away or idle asks its peer before it lets anybody in. While it is in use, nobody waits for that.
    pub(super) fn current(&self) -> Result<Users> {
        let mut asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        match asked.map(|time| time.elapsed()) {
            Some(age) if age < ASKED_EVERY => return read(),
            Some(age) if age < ASKED_EVERY + Duration::from_secs(5) => drop(std::thread::spawn(ask_peer)),
            _ => ask_peer()?,
        }
        *asked = Some(Instant::now());
        read()
    }
}

fn ask_peer() -> Result<()> {
    let record = fs::read_to_string("/var/lib/hapair/record")?;
    let peer =
        record.lines().find_map(|line| line.strip_prefix("peer=")).filter(|_| !record.contains("\nsingle=alone"));
    let Some(login) = peer.map(|name| format!("root@{name}")) else { return Ok(()) };
    let ssh = ["timeout", "20", "ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=4", &login, &EXCHANGE.join(" ")];
    let output = Process::new(ssh).output_with(&serde_json::to_vec(&read()?)?);
    // The page is needed most when the peer is down.
    if output.ok() { merge(&output.stdout).map(drop) } else { Ok(()) }
}
