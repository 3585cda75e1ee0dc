//! Copies parts of a disk to a mirror, so that it stays thin.

use std::fs::File;
use std::num::NonZeroU64;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use anyhow::{Context as _, Result};
use rustix::fs::{Advice, fadvise};

use super::nbd::Reader;
use crate::backup::pieces::PIECE;

/// The smallest block of a thin pool.
const BLOCK: usize = 64 << 10;
static ZEROS: [u8; BLOCK] = [0; BLOCK];
/// So many parts are asked for at once, and then synced. An interruption loses no more.
const BATCH: usize = 256;

/// What these ranges have within `bounds`: in order, nothing twice, and none longer than a piece.
pub(super) fn parts(mut ranges: Vec<Range<u64>>, bounds: &Range<u64>) -> Vec<Range<u64>> {
    ranges.sort_by_key(|range| range.start);
    let (mut parts, mut at) = (Vec::new(), bounds.start);
    for range in ranges {
        at = at.max(range.start);
        while at < range.end.min(bounds.end) {
            let end = (at + 1).next_multiple_of(PIECE).min(range.end).min(bounds.end);
            parts.push(at..end);
            at = end;
        }
    }
    parts
}

/// `count` gets the bytes of each part, and `safe` the place up to which all is on the disk.
pub(super) fn run(
    reader: &mut Reader,
    parts: &[Range<u64>],
    target: &str,
    count: impl Fn(u64),
    mut safe: impl FnMut(u64) -> Result<()>,
) -> Result<()> {
    let unwritable = || format!("{target} can't be written");
    let file = File::options().read(true).write(true).open(target).with_context(unwritable)?;
    for batch in parts.chunks(BATCH) {
        reader.read(batch, |start, data| {
            count(data.len() as u64);
            put(&file, start, data).with_context(unwritable)
        })?;
        file.sync_data().with_context(unwritable)?;
        let _ = fadvise(&file, 0, None, Advice::DontNeed);
        safe(batch[batch.len() - 1].end)?;
    }
    Ok(())
}

fn put(file: &File, start: u64, data: &[u8]) -> std::io::Result<()> {
    let mut old = Vec::new();
    for (at, new) in (start..).step_by(BLOCK).zip(data.chunks(BLOCK)) {
        if ZEROS.starts_with(new) {
            old.resize(new.len(), 0);
            file.read_exact_at(&mut old, at)?;
            if old == new {
                continue;
            }
        }
        file.write_all_at(new, at)?;
    }
    // That starts the writing, while the next part arrives.
    let _ = fadvise(file, start, NonZeroU64::new(data.len() as u64), Advice::DontNeed);
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use super::*;
    use crate::backup::import::nbd::Export;
    use crate::node::process::Process;

    #[test]
    fn parts_cover_each_wanted_byte_once() {
        let ranges = vec![PIECE - 5..2 * PIECE + 9, 0..30, 20..25, 28..40, 9 * PIECE..u64::MAX];
        let expected = [10..30, 30..40, PIECE - 5..PIECE, PIECE..2 * PIECE, 2 * PIECE..2 * PIECE + 7];
        assert_eq!(parts(ranges, &(10..2 * PIECE + 7)), expected);
    }

    #[test]
    fn a_copy_is_equal_and_thin_and_a_lost_server_is_an_error() -> Result<()> {
        let (folder, bytes) = (tempfile::tempdir()?, 8 * PIECE + 512);
        let [from, to, socket] = ["from", "to", "socket"].map(|name| format!("{}/{name}", folder.path().display()));
        for (path, places) in [(&from, [7, bytes - 4]), (&to, [3 * PIECE, 5])] {
            let file = File::create(path)?;
            file.set_len(bytes)?;
            places.into_iter().try_for_each(|at| file.write_all_at(b"data", at))?;
        }
        let server = Process::new(["qemu-nbd", "-rtf", "raw", "-k", &socket, &from]).start()?;
        let export = Export { socket, name: String::new() };
        let mut ranges = (0..1000).find_map(|_| export.allocated().ok()).context("no server")?;
        assert!(export.open(bytes + 512).is_err());
        ranges.push(PIECE..6 * PIECE);
        let (parts, mut reader) = (parts(ranges, &(0..bytes)), export.open(bytes)?);
        run(&mut reader, &parts, &to, drop, |_| Ok(()))?;
        assert!(std::fs::read(&from)? == std::fs::read(&to)?);
        assert!(std::fs::metadata(&to)?.blocks() * 512 < PIECE);
        drop(server);
        assert!(run(&mut reader, &parts, &to, drop, |_| panic!("it counts as safe")).is_err());
        Ok(())
    }
}
