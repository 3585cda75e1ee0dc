//! This node's list of users, and its synchronization with the peer's list.
//!
//! The nodes exchange their lists whether or not anybody uses the page: when the broker starts, and whenever this node
//! has a change that the peer has not acknowledged. So a node that was off fetches the changes that it missed, and a
//! node that was disconnected receives them from its peer.

use std::fs::{self, File};
use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use rustix::fs::{FlockOperation, flock};

use crate::command::print_message;
use crate::features::users::accounts::{CONFIRMED, EXCHANGE, FILE, Users};
use crate::node::Output;
use crate::node::process::Process;
use crate::run::atomic;

/// The interval between checks of the file, and between attempts to reach the peer.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// The interval between exchanges without a local change, in case the peer has a change that its own broker can't send.
const SYNC_INTERVAL: Duration = Duration::from_secs(60);

pub(super) fn read() -> Result<Users> {
    Users::parse(&if fs::exists(FILE)? { fs::read(FILE)? } else { Vec::new() })
}

/// Changes the file under a lock, unless `change` fails. Returns the new list and the result of `change`.
pub(super) fn update<T, E: From<anyhow::Error>>(
    change: impl FnOnce(&mut Users) -> Result<T, E>,
) -> Result<(Users, T), E> {
    let folder = lock()?;
    let old = read()?;
    let mut new = old.clone();
    let result = change(&mut new)?;
    new.used_codes.forget_expired(jiff::Timestamp::now());
    if new != old {
        write(&folder, &new).with_context(|| format!("writing {FILE}"))?;
    }
    Ok((new, result))
}

fn lock() -> Result<File> {
    let folder = File::open(atomic::folder(Path::new(FILE)))?;
    flock(&folder, FlockOperation::LockExclusive)?;
    Ok(folder)
}

fn write(folder: &File, users: &Users) -> Result<()> {
    atomic::write(Path::new(FILE), &serde_json::to_vec(users)?, 0o600)?;
    Ok(folder.sync_all()?)
}

/// Adds another list to the file, and returns the result.
pub(super) fn merge(other: &[u8]) -> Result<Users> {
    update(|own| Users::parse(other).map(|other| own.merge(other))).map(|(users, ())| users)
}

/// Whether the peer or root has confirmed the list since this node booted. An unconfirmed list may lack a lock-out.
pub(super) fn is_confirmed() -> bool {
    Path::new(CONFIRMED).exists()
}

/// The other node, which stores the second copy of the list.
#[derive(Clone, Copy)]
pub(super) struct Peer {
    pub(super) second_address: Option<IpAddr>,
}

impl Peer {
    /// Makes the first attempt at an exchange, and keeps the lists equal from then on, in the background.
    pub(super) fn start_sync(self) {
        let attempt = move || {
            let shared =
                self.exchange().inspect_err(|why| print_message(&format!("the users can't be exchanged: {why:#}")));
            (shared.ok().flatten(), Instant::now())
        };
        let (mut shared, mut asked) = attempt();
        std::thread::spawn(move || {
            loop {
                std::thread::sleep(RETRY_AFTER);
                if shared.is_none() || shared != read().ok() || asked.elapsed() >= SYNC_INTERVAL {
                    (shared, asked) = attempt();
                }
            }
        });
    }

    /// Uses up a user's one-time code of this period. Returns whether this login is the only one that has used it, on either node.
    pub(super) fn use_code(self, name: &str, period: u64) -> Result<bool> {
        let login = crate::random::hex::<8>()?;
        // Each node stores its login before it asks the other node. So of two simultaneous logins, at least one sees
        // the other.
        let (_, is_unused) = update(|users| anyhow::Ok(users.used_codes.add(name, period, &login)))?;
        if is_unused {
            self.exchange()?;
        }
        Ok(is_unused && read()?.used_codes.is_only_use(name, period, &login))
    }

    /// Merges the lists of both nodes. Returns the list that the peer has now, or `None` if it does not answer.
    pub(super) fn exchange(self) -> Result<Option<Users>> {
        let (record, own) = (fs::read_to_string("/var/lib/hapair/record")?, read()?);
        let peer =
            record.lines().find_map(|line| line.strip_prefix("peer=")).filter(|_| !record.contains("\nsingle=alone"));
        let shared = match peer {
            None => own,
            Some(peer) => {
                let Some(reply) = self.ask(peer, &serde_json::to_vec(&own)?) else { return Ok(None) };
                merge(&reply.stdout)?;
                Users::parse(&reply.stdout)?
            }
        };
        fs::write(CONFIRMED, "").with_context(|| format!("writing {CONFIRMED}"))?;
        Ok(Some(shared))
    }

    /// Sends the list to the peer over the first cluster link that works.
    fn ask(self, peer: &str, list: &[u8]) -> Option<Output> {
        let over = |host: String| {
            let options =
                format!("-oBatchMode=yes -oConnectTimeout=3 -oHostName={host} -oHostKeyAlias={peer} root@{peer}");
            Process::new(["timeout", "20", "ssh"].into_iter().chain(options.split(' ')).chain(EXCHANGE))
                .output_with(list)
        };
        [peer.to_owned()].into_iter().chain(self.second_address.map(|it| it.to_string())).map(over).find(Output::ok)
    }
}
