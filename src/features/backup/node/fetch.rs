//! Writes a volume from the repository to a device or a file. Only blocks that differ are written, so zeros take no
//! space in a thin pool, snapshots keep sharing unchanged blocks, and an interrupted restore catches up quickly.

use std::fs::File;
use std::io::{BufRead as _, Read};
use std::os::unix::fs::FileExt as _;
use std::sync::atomic::Ordering;

use anyhow::{Context as _, Result, ensure};
use rustix::fs::{Advice, fadvise};

use super::diagnose;
use super::job::Job;
use super::pieces::{self, PIECE, PieceSet, index};
use super::restic::{self, Restic};
use crate::features::backup::manifest::Transfer;

/// The smallest block of a thin pool.
const BLOCK: usize = 64 << 10;

/// Sets the job's total number of bytes to read.
pub(super) fn set_total(job: &Job<'_>, transfers: &[Transfer]) {
    let bytes = |it: &Transfer| it.pieces.map_or(it.bytes, |pieces| pieces.saturating_mul(PIECE).min(it.bytes));
    job.total.store(transfers.iter().map(bytes).sum(), Ordering::Relaxed);
}

/// Restores one volume to `target`. `used` contains the pieces of the target that may hold non-zero data.
pub(super) fn run(job: &Job<'_>, transfer: &Transfer, target: &str, used: &PieceSet) -> Result<()> {
    let restic = Restic::open(transfer.which)?;
    // Test whether restic can take a lock, which keeps any pair's prune from moving the data. A full or read-only
    // repository can't be locked, but restoring from it must still work.
    let locked = restic.retry_while_locked(|| restic::checked(restic.process(Some("60"), &["cat", "config"]).output()));
    // Without --quiet, newer restic releases print to standard output that they are waiting for a lock.
    let path = format!("/{}", transfer.name);
    let arguments: Vec<&str> = locked
        .is_err()
        .then_some("--no-lock")
        .into_iter()
        .chain(["--quiet", "dump", &transfer.snapshot, &path])
        .collect();
    let file =
        File::options().read(true).write(true).open(target).with_context(|| format!("{target} can't be opened"))?;
    // Drop the page cache: the other node may have written to the target since this node cached it.
    let _ = fadvise(&file, 0, None, Advice::DontNeed);
    let mut disk = Target {
        job,
        name: target,
        file,
        bytes: transfer.bytes,
        used,
        next: 0,
        old: vec![0; index(PIECE)],
        unsynced: 0,
    };
    restic.retry_while_locked(|| {
        let mut dump = restic.process(None, &arguments).start()?;
        let written = match transfer.pieces {
            Some(count) => disk.restore_pieces(&mut dump.output, count),
            None => disk.restore_image(&mut dump.output),
        };
        // If the stream has ended early, restic's error explains why, so report that error first.
        if written.is_ok() || dump.output.fill_buf()?.is_empty() {
            let output = dump.finish()?;
            ensure!(disk.next == 0 || !diagnose::is_locked(&output.errors()), "restic has lost its lock; try again");
            restic::checked(output)?;
        }
        written
    })?;
    disk.clear_until(transfer.bytes.div_ceil(PIECE))?;
    disk.file.sync_all().with_context(|| format!("{target} can't be written"))
}

struct Target<'a> {
    job: &'a Job<'a>,
    name: &'a str,
    file: File,
    bytes: u64,
    used: &'a PieceSet,
    /// The first piece that has not been processed yet.
    next: u64,
    /// A buffer for the current piece's old content.
    old: Vec<u8>,
    /// The number of pieces written since the last sync.
    unsynced: u32,
}

impl Target<'_> {
    /// Restores backup format 2: a tar archive of pieces, without the holes.
    fn restore_pieces(&mut self, stream: impl Read, count: u64) -> Result<()> {
        let (mut data, mut found) = (vec![0; index(PIECE)], 0);
        for entry in tar::Archive::new(stream).entries()? {
            let mut entry = entry?;
            if entry.header().entry_type().is_dir() {
                continue;
            }
            let number = entry.path()?.file_name().and_then(|name| name.to_str()?.parse::<u64>().ok());
            let fits = |piece: &u64| {
                *piece >= self.next && entry.size() > 0 && entry.size() == pieces::length(self.bytes, *piece)
            };
            let piece = number
                .filter(fits)
                .context("the backup has a file that is no piece of its disk; use another backup")?;
            self.clear_until(piece)?;
            self.restore_next_piece(&mut entry, &mut data)?;
            found += 1;
        }
        ensure!(
            found == count,
            "the backup has {found} pieces of a disk, and its manifest says {count}; use another backup"
        );
        Ok(())
    }

    /// Restores backup format 1: an image of the whole disk.
    fn restore_image(&mut self, mut stream: impl Read) -> Result<()> {
        let mut data = vec![0; index(PIECE)];
        while self.next * PIECE < self.bytes {
            self.restore_next_piece(&mut stream, &mut data)?;
        }
        ensure!(stream.read(&mut [0])? == 0, "the backup has a larger disk than its manifest says; use another backup");
        Ok(())
    }

    fn restore_next_piece(&mut self, stream: &mut impl Read, buffer: &mut [u8]) -> Result<()> {
        let data = &mut buffer[..index(pieces::length(self.bytes, self.next))];
        stream
            .read_exact(data)
            .ok()
            .context("the backup has a smaller disk than its manifest says; use another backup")?;
        self.job.done.fetch_add(data.len() as u64, Ordering::Relaxed);
        self.put(data)
    }

    /// Zeroes the pieces before `piece` that are holes in the backup.
    fn clear_until(&mut self, piece: u64) -> Result<()> {
        while self.next < piece {
            if self.used.has(self.next) {
                self.put(&vec![0; index(pieces::length(self.bytes, self.next))])?;
            } else {
                self.next += 1;
            }
        }
        Ok(())
    }

    fn put(&mut self, data: &[u8]) -> Result<()> {
        let (start, name, old) = (self.next * PIECE, self.name, &mut self.old[..data.len()]);
        if self.used.has(self.next) {
            self.file.read_exact_at(old, start).with_context(|| format!("{name} can't be read at byte {start}"))?;
        } else {
            old.fill(0);
        }
        for ((at, new), old) in (start..).step_by(BLOCK).zip(data.chunks(BLOCK)).zip(old.chunks(BLOCK)) {
            if new != old {
                self.file.write_all_at(new, at).with_context(|| format!("{name} can't be written at byte {at}"))?;
            }
        }
        (self.next, self.unsynced) = (self.next + 1, (self.unsynced + 1) % 64);
        if self.unsynced == 0 {
            self.file.sync_data().with_context(|| format!("{name} can't be written"))?;
            let _ = fadvise(&self.file, 0, None, Advice::DontNeed);
        }
        Ok(())
    }
}
