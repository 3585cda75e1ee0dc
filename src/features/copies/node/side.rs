//! Sends the same request to both nodes at once. The peer runs this program too; each request and each reply is one
//! line of JSON.

use std::fs::{self, File};
use std::io::{self, BufRead as _, Write as _};
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, bail};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rustix::fs::{FlockOperation, OFlags, flock};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::mirror::{self, Mirror};
use crate::disk::Disk;
use crate::features::copies::comparison::{BLOCK, PROGRAM};
use crate::node::At;
use crate::node::process::{Process, Running, one_line, run};
use crate::pair::drbd::{Generation, VOLUME_MINOR_STEP};
use crate::pair::lvm;
use crate::run::atomic;

pub(super) const FOLDER: &str = "/var/lib/hapair";

/// Every request except `Select` applies to the mirror that was selected last.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    Select(String),
    /// The checksum of `length` bytes at each offset; null for data that can't be read.
    Checksums {
        minor: u32,
        offsets: Vec<u64>,
        length: u64,
    },
    /// The content of the block at each offset, in Base64; null for a block that can't be read.
    Blocks {
        minor: u32,
        offsets: Vec<u64>,
    },
    /// Whether a write may have reached only one copy so far.
    IsBusy(u32),
    /// DRBD's data generation identifiers, which change with every resync.
    Generation(u32),
    /// Takes (`true`) or releases (`false`) the lock of the records.
    Lock(bool),
    /// The text of the file whose name is this prefix followed by the resource name; empty if the file does not exist.
    Load(String),
    Store(String, String),
    /// Takes a snapshot of the VM, with this label.
    Snapshot(String),
}

/// Handles requests on the local node.
#[derive(Default)]
struct Side {
    mirror: Mirror,
    lock: Option<File>,
}

impl Side {
    fn answer(&mut self, request: &Request) -> Result<Value> {
        let resource = &self.mirror.resource;
        let path = |start: &str| Path::new(FOLDER).join(format!("{start}{resource}"));
        match request {
            Request::Select(resource) => self.mirror = Mirror::find(resource)?,
            Request::Checksums { minor, offsets, length } => return self.read(*minor, offsets, *length, checksum),
            Request::Blocks { minor, offsets } => {
                return self.read(*minor, offsets, BLOCK, |bytes| BASE64_STANDARD.encode(bytes));
            }
            Request::IsBusy(minor) => return Ok(json!(mirror::healthy(*minor)?.is_busy)),
            Request::Generation(minor) => {
                let line = run(&["drbdadm", "get-gi", &format!("{resource}/{}", minor / VOLUME_MINOR_STEP)])?;
                return Ok(json!(Generation::parse(&line).context("DRBD names no generation")?.to_string()));
            }
            Request::Lock(is_taken) => self.lock = is_taken.then(|| lock("copies.lock")).transpose()?,
            Request::Load(start) => match fs::read_to_string(path(start)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(json!("")),
                text => return Ok(json!(text?)),
            },
            Request::Store(start, text) => atomic::write(&path(start), text.as_bytes(), 0o600)
                .and_then(|()| File::open(FOLDER)?.sync_all())
                .with_context(|| format!("{} can't be written", path(start).display()))?,
            Request::Snapshot(label) => {
                for (minor, backing) in &self.mirror.volumes {
                    let name =
                        lvm::snapshot(self.mirror.vm().context("it is no VM's")?, label, minor / VOLUME_MINOR_STEP);
                    run(&["lvcreate", "-q", "-s", "-kn", "-n", &name, backing.trim_start_matches("/dev/")])?;
                }
            }
        }
        Ok(Value::Null)
    }

    fn read(&self, minor: u32, offsets: &[u64], length: u64, encode: fn(&[u8]) -> String) -> Result<Value> {
        let mut disk = Disk::open(self.mirror.backing(minor)?, OFlags::RDONLY)?;
        let pieces = offsets.iter().map(|offset| disk.read(*offset, length).ok().map(encode)).collect();
        mirror::healthy(minor)?;
        Ok(pieces)
    }
}

/// Returns the checksum of `bytes`, or an empty string for zeros. Most of a thin volume is zeros, which are faster to
/// detect than to hash.
fn checksum(bytes: &[u8]) -> String {
    static ZEROS: [u8; 4096] = [0; 4096];
    let is_empty = bytes.chunks(ZEROS.len()).all(|block| ZEROS.starts_with(block));
    if is_empty { String::new() } else { format!("{:x}", Sha256::digest(bytes)) }
}

/// Waits for the lock of a file in /run/hapair.
pub(super) fn lock(name: &str) -> Result<File> {
    fs::create_dir_all("/run/hapair")?;
    let file = File::create(format!("/run/hapair/{name}"))?;
    flock(&file, FlockOperation::LockExclusive)?;
    Ok(file)
}

/// Serves requests until the peer disconnects.
pub(super) fn serve() -> Result<()> {
    let mut side = Side::default();
    for line in io::stdin().lock().lines() {
        let answer = side.answer(&serde_json::from_str(&line?)?).map_err(|why| format!("{why:#}"));
        writeln!(io::stdout(), "{}", serde_json::to_string(&answer)?)?;
    }
    Ok(())
}

/// Both nodes.
pub(super) struct Sides {
    at: At,
    own: Side,
    peer: Running,
    peer_name: String,
}

impl Sides {
    pub(super) fn connect(at: At, peer_name: &str) -> Result<Self> {
        let options = ["BatchMode=yes", "ConnectTimeout=15", "ServerAliveInterval=10"].map(|option| ["-o", option]);
        let (login, command) = (format!("root@{peer_name}"), format!("{PROGRAM} serve"));
        let peer = Process::new([&["ssh"], options.as_flattened(), &[&login, &command]].concat()).start()?;
        Ok(Self { at, own: Side::default(), peer, peer_name: peer_name.to_owned() })
    }

    /// Sends a request to both nodes, and returns the replies in node order.
    pub(super) fn query_both<T: DeserializeOwned>(&mut self, request: &Request) -> Result<[T; 2]> {
        self.send(request)?;
        let (own, peer) = (self.own.answer(request), self.receive());
        let (own, peer) = (serde_json::from_value(own?)?, serde_json::from_value(peer?)?);
        Ok(if self.at == At::First { [own, peer] } else { [peer, own] })
    }

    /// Sends both nodes a request that returns no value.
    pub(super) fn run_on_both(&mut self, request: &Request) -> Result<()> {
        self.query_both::<()>(request).map(drop)
    }

    pub(super) fn run_on(&mut self, at: At, request: &Request) -> Result<()> {
        if at == self.at { self.own.answer(request) } else { self.send(request).and_then(|()| self.receive()) }
            .map(drop)
    }

    fn send(&mut self, request: &Request) -> Result<()> {
        let line = serde_json::to_string(request)? + "\n";
        // `receive` finds out why the connection has ended.
        let _ = self.peer.input.as_mut().map(|input| input.write_all(line.as_bytes()));
        Ok(())
    }

    fn receive(&mut self) -> Result<Value> {
        // Skip lines that are not replies: the login shell's profile may print its own.
        for line in (&mut self.peer.output).lines() {
            if let Ok(answer) = serde_json::from_str::<Result<Value, String>>(&line?) {
                return answer.map_err(|why| anyhow!("on {}: {why}", self.peer_name));
            }
        }
        bail!("{} does not answer: {}", self.peer_name, one_line(&self.peer.finish()?.errors()))
    }
}
