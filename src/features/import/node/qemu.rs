//! Controls the QEMU of a guest that runs while it is copied. QEMU only marks the blocks that the guest writes, so the
//! guest never waits for the link.
//!
//! Each disk has two dirty bitmaps: one records new writes, and [`PENDING`] contains the blocks that are being copied.
//! Bitmaps are lost when QEMU exits. For the shutdown, the writes are therefore also mirrored into a *tracker*: an
//! image that discards the data, and whose bitmap QEMU saves on exit.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::{Value, json};

use super::nbd::Export;
use super::source::{FOLDER, Kind, Source};
use crate::features::import::protocol::Candidate;

/// The prefix of all names that hapair creates inside QEMU.
pub(super) const PREFIX: &str = "hapair-";
pub(super) const PENDING: &str = "hapair-pending";
const GRANULARITY: u64 = 64 << 10;

pub(super) struct Qemu<'a> {
    source: &'a Source,
    guest: &'a Candidate,
    /// The folder in which QEMU may have files.
    folder: String,
    /// The block node of each disk, and hapair's bitmaps on it.
    nodes: Vec<(String, Vec<String>)>,
}

impl<'a> Qemu<'a> {
    /// Queries the guest's disks. Also stops the NBD server that an interrupted job has left running.
    pub(super) fn attach(source: &'a Source, guest: &'a Candidate) -> Result<Self> {
        let mut qemu = Self { source, guest, folder: source.ask(&["folder", &guest.id])?, nodes: Vec::new() };
        if source.output(&["test", "-S", &qemu.socket()])?.ok() {
            let _ = qemu.run("nbd-server-stop", json!({}));
        }
        let drives = qemu.run("query-block", json!({}))?;
        for disk in &guest.disks {
            let is_it =
                |drive: &&Value| text(&drive["qdev"]).split('/').any(|part| !part.is_empty() && part == disk.device);
            let drive = items(&drives).find(is_it);
            let node = &drive
                .with_context(|| format!("its QEMU lacks the disk {}; repeat the command", disk.volume))?["inserted"];
            let bitmaps = items(&node["dirty-bitmaps"]).map(|it| text(&it["name"])).filter(|it| it.starts_with(PREFIX));
            qemu.nodes.push((text(&node["node-name"]), bitmaps.collect()));
        }
        Ok(qemu)
    }

    fn socket(&self) -> String {
        format!("{}/{PREFIX}nbd", self.folder)
    }

    fn run(&self, command: &str, arguments: Value) -> Result<Value> {
        execute(self.source, self.guest, command, arguments)
    }

    /// Changes the bitmaps of all disks atomically. `each` receives a disk's number and block node, and returns bitmap
    /// commands with their arguments.
    fn change(&self, each: impl Fn(usize, &str) -> Vec<(&'static str, Value)>) -> Result<()> {
        let actions = self.nodes.iter().enumerate().flat_map(|(number, (node, _))| each(number, node));
        let actions = actions.map(|(verb, data)| json!({"type": format!("block-dirty-bitmap-{verb}"), "data": data}));
        self.run("transaction", json!({"actions": actions.collect::<Value>()})).map(drop)
    }

    /// Whether every write since [`Self::record`] is known.
    pub(super) fn has_recorded(&self, bitmap: &str) -> bool {
        self.nodes.iter().all(|(_, bitmaps)| bitmaps.iter().any(|name| name == bitmap))
    }

    pub(super) fn record(&self, bitmap: &str) -> Result<()> {
        self.forget()?;
        let add = |node: &str, name| json!({"node": node, "name": name, "granularity": GRANULARITY, "disabled": name == PENDING});
        self.change(|_, node| vec![("add", add(node, bitmap)), ("add", add(node, PENDING))])
    }

    /// Removes everything that earlier jobs have added to QEMU.
    pub(super) fn forget(&self) -> Result<()> {
        self.untrack()?;
        self.change(|number, node| {
            self.nodes[number].1.iter().map(|name| ("remove", json!({"node": node, "name": name}))).collect()
        })
    }

    /// Exports the disks over NBD and calls `copy`, with the writes so far marked in [`PENDING`]. The marks are cleared
    /// only if `copy` succeeds.
    pub(super) fn with_exports<T>(&self, bitmap: &str, copy: impl FnOnce(&[Export]) -> Result<T>) -> Result<T> {
        let clear = |node: &str, name: &str| ("clear", json!({"node": node, "name": name}));
        self.change(|_, node| {
            vec![("merge", json!({"node": node, "target": PENDING, "bitmaps": [bitmap]})), clear(node, bitmap)]
        })?;
        self.run("nbd-server-start", json!({"addr": {"type": "unix", "data": {"path": self.socket()}}}))?;
        let result = self.export().and_then(|exports| copy(&exports));
        let stopped = self.run("nbd-server-stop", json!({}));
        let result = result?;
        stopped.and_then(|_| self.change(|_, node| vec![clear(node, PENDING)]))?;
        Ok(result)
    }

    fn export(&self) -> Result<Vec<Export>> {
        let socket = self.source.forward(&self.socket())?;
        let add = |(number, (node, _)): (usize, &(String, Vec<String>))| {
            let name = format!("{PREFIX}{number}");
            self.run(
                "block-export-add",
                json!({"type": "nbd", "id": name, "name": name, "node-name": node, "bitmaps": [PENDING]}),
            )?;
            Ok(Export { socket: socket.clone(), remote_socket: Some(self.socket()), name })
        };
        self.nodes.iter().enumerate().map(add).collect()
    }

    /// Starts the trackers. From then on, they also mark every block that has not been copied.
    pub(super) fn track(&self, bitmap: &str) -> Result<()> {
        self.untrack()?;
        for (number, ((node, _), disk)) in self.nodes.iter().zip(&self.guest.disks).enumerate() {
            let (name, link) = (format!("{PREFIX}{number}"), tracker_path(self.source, self.guest, number));
            let file = format!("{}/{name}", self.folder);
            self.source.ask(&["tracker", &file, &link, &disk.bytes.to_string()])?;
            let mut image = tracker(&file, disk.bytes);
            image["node-name"] = json!(name);
            self.run("blockdev-add", image)?;
            let mirror = json!({
                "job-id": name, "device": node, "target": name, "sync": "none", "copy-mode": "write-blocking",
                "granularity": GRANULARITY, "on-source-error": "ignore", "on-target-error": "ignore",
            });
            self.run("blockdev-mirror", mirror)?;
        }
        self.change(|number, node| {
            let name = format!("{PREFIX}{number}");
            let earlier = [bitmap, PENDING].map(|name| json!({"node": node, "name": name}));
            vec![
                ("add", json!({"node": name, "name": bitmap, "granularity": GRANULARITY, "persistent": true})),
                ("merge", json!({"node": name, "target": bitmap, "bitmaps": earlier})),
            ]
        })
    }

    /// Undoes [`Self::track`].
    pub(super) fn untrack(&self) -> Result<()> {
        let own = |query: &str, arguments: Value, key: &str| -> Result<Vec<String>> {
            Ok(items(&self.run(query, arguments)?)
                .map(|it| text(&it[key]))
                .filter(|it| it.starts_with(PREFIX))
                .collect())
        };
        let mut attempts = 0..100;
        while let Some(job) = own("query-jobs", json!({}), "id")?.pop() {
            ensure!(
                attempts.next().is_some(),
                "its QEMU does not end the job {job}; shut the guest down for the import"
            );
            let _ = self.run("job-cancel", json!({"id": job}));
            std::thread::sleep(Duration::from_millis(100));
        }
        let nodes = own("query-named-block-nodes", json!({"flat": true}), "node-name")?;
        nodes.iter().try_for_each(|node| self.run("blockdev-del", json!({"node-name": node})).map(drop))
    }
}

fn execute(source: &Source, guest: &Candidate, command: &str, arguments: Value) -> Result<Value> {
    let request = Value::from_iter([("execute", command.into()), ("arguments", arguments)]).to_string();
    let mut reply: Value = serde_json::from_str(&source.ask(&["qmp", &guest.id, &request])?)?;
    if let Some(why) = reply["error"]["desc"].as_str() {
        bail!("its QEMU refuses {command}: {why}; wait for its backup or move, or shut the guest down for the import");
    }
    reply.get_mut("return").map(Value::take).context("its QEMU has not replied")
}

/// Returns QEMU's run state of the guest, such as `running`, `paused` or `suspended`.
pub(super) fn run_state(source: &Source, guest: &Candidate) -> Result<String> {
    Ok(text(&execute(source, guest, "query-status", json!({}))?["status"]))
}

/// Returns the ranges that a guest wrote last before it shut down. Fails if QEMU was killed, since the bitmap is then
/// missing.
pub(super) fn last_writes(source: &Source, guest: &Candidate, number: usize, bitmap: &str) -> Result<Vec<Range<u64>>> {
    let image = tracker(&tracker_path(source, guest, number), guest.disks[number].bytes);
    source.serve_file(image, &["-B", bitmap])?.export.marked(bitmap)
}

/// Returns the path of a disk's tracker, which is on the same file system as QEMU's own folder.
pub(super) fn tracker_path(source: &Source, guest: &Candidate, number: usize) -> String {
    let folder = if source.kind == Kind::Libvirt { "/var/lib/libvirt/qemu" } else { FOLDER };
    format!("{folder}/{PREFIX}{}.{number}", guest.id)
}

/// Returns a tracker's block device options. Locking is off, because AppArmor does not allow QEMU to lock the file.
fn tracker(file: &str, bytes: u64) -> Value {
    let file = json!({"driver": "file", "filename": file, "locking": "off"});
    json!({"driver": "qcow2", "file": file, "data-file": {"driver": "null-co", "size": bytes, "read-zeroes": true}})
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
