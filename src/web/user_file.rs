//! This node's list of users, and how it follows its peer's.

use std::fs::{self, File};
use std::net::IpAddr;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use rustix::fs::{FlockOperation, flock};

use crate::node::Output;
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

pub(super) struct UserFile {
    asked: Mutex<Option<Instant>>,
    second_address: Option<IpAddr>,
}

impl UserFile {
    pub(super) fn new(second_address: Option<IpAddr>) -> Self {
        Self { asked: Mutex::default(), second_address }
    }

    /// A node that was away or idle asks its peer before it lets anybody in. While it is in use, nobody waits for that.
    pub(super) fn current(&self) -> Result<Users> {
        let mut asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        let second_address = self.second_address;
        match asked.map(|time| time.elapsed()) {
            Some(age) if age < ASKED_EVERY => return read(),
            Some(age) if age < ASKED_EVERY + Duration::from_secs(5) => {
                drop(std::thread::spawn(move || ask_peer(second_address)));
            }
            _ => ask_peer(second_address)?,
        }
        *asked = Some(Instant::now());
        read()
    }
}

fn ask_peer(second_address: Option<IpAddr>) -> Result<()> {
    let record = fs::read_to_string("/var/lib/hapair/record")?;
    let peer =
        record.lines().find_map(|line| line.strip_prefix("peer=")).filter(|_| !record.contains("\nsingle=alone"));
    let (Some(peer), own) = (peer, serde_json::to_vec(&read()?)?) else { return Ok(()) };
    let ask = |host: String| {
        let options = format!("-oBatchMode=yes -oConnectTimeout=3 -oHostName={host} -oHostKeyAlias={peer} root@{peer}");
        Process::new(["timeout", "20", "ssh"].into_iter().chain(options.split(' ')).chain(EXCHANGE)).output_with(&own)
    };
    let links = [peer.to_owned()].into_iter().chain(second_address.map(|it| it.to_string()));
    // The page is needed most when the peer is down.
    links.map(ask).find(Output::ok).map_or(Ok(()), |output| merge(&output.stdout).map(drop))
}
