//! Finds the empty pieces of a disk on the source, so that their zeros do not cross the link.
//!
//! QEMU sees no holes in a block device, such as an LVM thin volume or a zvol. `qemu-io` therefore runs on the source
//! and compares the pieces with zeros.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use serde_json::json;

use super::nbd::Export;
use super::source::Source;
use super::transfer::Work;
use crate::features::backup::node::host;
use crate::features::backup::node::pieces::{PIECE, PieceSet};

/// The number of bytes at the start of a piece that are checked first. Most non-empty pieces have data there, so the
/// source rarely reads its data twice.
const SAMPLE: u64 = 4096;

pub(super) struct Scanner<'a> {
    source: &'a Source,
    /// The export, as a program on the source opens it.
    image: String,
    /// The pieces of the copy that may have data.
    used: PieceSet,
    has_failed: bool,
}

impl<'a> Scanner<'a> {
    /// Returns `None` unless the NBD server runs on the source.
    pub(super) fn new(source: &'a Source, export: &Export, used: PieceSet) -> Option<Self> {
        let server = json!({"type": "unix", "path": export.remote_socket.as_ref()?});
        let image = format!("json:{}", json!({"driver": "nbd", "server": server, "export": export.name}));
        Some(Self { source, image, used, has_failed: false })
    }

    /// Sorts parts into those to read and those to clear. A scan only saves time, so after a failed scan all further
    /// parts are simply read.
    pub(super) fn classify(&mut self, parts: &[Range<u64>]) -> Work {
        let whole = parts.iter().filter(|part| !self.has_failed && part.end - part.start == PIECE);
        let candidates = self.empty_among(&whole.map(|part| part.start).collect(), SAMPLE);
        let empty = candidates.and_then(|starts| self.empty_among(&starts, PIECE)).unwrap_or_else(|why| {
            host::log(&format!("the zeros of this disk cross the link: {why:#}"));
            self.has_failed = true;
            BTreeSet::new()
        });
        let (mut to_clear, to_read): (Vec<_>, _) = parts.iter().cloned().partition(|part| empty.contains(&part.start));
        to_clear.retain(|part| self.used.has(part.start / PIECE));
        Work { to_read, to_clear }
    }

    /// The offsets in `starts` that are followed by `bytes` zeros.
    fn empty_among(&self, starts: &BTreeSet<u64>, bytes: u64) -> Result<BTreeSet<u64>> {
        if starts.is_empty() {
            return Ok(BTreeSet::new());
        }
        let commands: Vec<String> = starts.iter().map(|start| format!("-cread -P 0 {start} {bytes}")).collect();
        let words = ["qemu-io", "-r"].into_iter().chain(commands.iter().map(String::as_str)).chain([&*self.image]);
        // qemu-io also exits with 1 if it has found data.
        let output = self.source.output(&words.collect::<Vec<_>>())?;
        if output.stdout.is_empty() {
            host::succeeded("qemu-io", &output)?;
        }
        Ok(&empty_reads(&output.text(), bytes) & starts)
    }
}

/// Returns the offsets of the reads that found only zeros. Any line other than `qemu-io`'s usual two disqualifies the
/// next read, so that a reworded error message can never make data count as zeros.
fn empty_reads(output: &str, bytes: u64) -> BTreeSet<u64> {
    let (success, mut is_doubtful) = (format!("read {bytes}/{bytes} bytes at offset "), false);
    let mut starts = BTreeSet::new();
    for line in output.lines() {
        if let Some(start) = line.strip_prefix(&success) {
            starts.extend(start.parse::<u64>().ok().filter(|_| !is_doubtful));
            is_doubtful = false;
        } else if !line.ends_with(" ops/sec)") {
            is_doubtful = true;
        }
    }
    starts
}

#[test]
fn a_read_is_empty_only_if_it_has_succeeded_without_a_complaint() {
    let read = |start: u64| {
        format!("read 512/512 bytes at offset {start}\n512 bytes, 1 ops; 00.00 sec (1 MiB/sec and 2.0 ops/sec)\n")
    };
    let output = [
        read(0),
        "Pattern verification failed at offset 512, 512 bytes\n".to_owned() + &read(512),
        read(1024),
        "a complaint of a later release\n".to_owned() + &read(1536),
        "read failed: Input/output error\nread 100/512 bytes at offset 2560\n".to_owned(),
    ];
    assert_eq!(empty_reads(&output.concat(), 512), BTreeSet::from([0, 1024]));
}
