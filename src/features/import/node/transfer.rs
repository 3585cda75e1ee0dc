//! Copies ranges of a disk to a mirror, keeping the mirror thin.

use std::io;
use std::ops::Range;

use anyhow::{Context as _, Result};
use rustix::fs::OFlags;

use super::nbd::Reader;
use crate::disk::{ALIGNMENT, Disk};
use crate::features::backup::node::pieces::{PIECE, index};

/// The smallest block of a thin pool.
const BLOCK: usize = 64 << 10;
static ZEROS: [u8; BLOCK] = [0; BLOCK];
/// The number of parts that are requested at once and then synced. An interruption loses at most one batch.
const BATCH: usize = 256;

/// Splits the ranges into parts within `bounds` that are sorted, don't overlap, and are at most one piece long.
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

/// Returns the total length of ranges that do not overlap.
pub(super) fn length(ranges: &[Range<u64>]) -> u64 {
    ranges.iter().map(|range| range.end - range.start).sum()
}

/// The work for a batch of parts. A part that is empty on both sides is in neither list.
#[derive(Debug, Default)]
pub(super) struct Work {
    pub(super) to_read: Vec<Range<u64>>,
    /// The parts that contain only zeros at the source.
    pub(super) to_clear: Vec<Range<u64>>,
}

impl Work {
    pub(super) fn read_all(parts: &[Range<u64>]) -> Self {
        Self { to_read: parts.to_vec(), to_clear: Vec::new() }
    }
}

/// Copies `parts` to `target`. `sift` decides for each batch which parts to read or clear, `count` receives the length
/// of each part that was read, and `safe` receives the offset up to which everything has been synced to disk.
pub(super) fn run(
    reader: &mut Reader,
    parts: &[Range<u64>],
    target: &str,
    mut sift: impl FnMut(&[Range<u64>]) -> Work,
    count: impl Fn(u64),
    mut safe: impl FnMut(u64) -> Result<()>,
) -> Result<()> {
    // Use direct I/O: through the page cache, DRBD would get a request for every 4 KiB.
    let mut disk = Disk::open(target, OFlags::RDWR)?;
    let unwritable = || format!("{target} can't be written");
    for batch in parts.chunks(BATCH) {
        let Work { to_read, to_clear } = sift(batch);
        for part in to_clear {
            put(&mut disk, part.start, &vec![0; index(part.end - part.start)]).with_context(unwritable)?;
        }
        // While one part is written, ssh already receives the next parts.
        reader.read(&to_read, |start, data| {
            count(data.len() as u64);
            put(&mut disk, start, data).with_context(unwritable)
        })?;
        disk.sync().with_context(unwritable)?;
        safe(batch[batch.len() - 1].end)?;
    }
    Ok(())
}

/// Writes `data` at `start`. Blocks of zeros are written only where the disk has non-zero data.
fn put(disk: &mut Disk, start: u64, data: &[u8]) -> io::Result<()> {
    // The mirror's sectors may be larger than the source's.
    let lead = index(start % ALIGNMENT as u64);
    let (mut at, length) = (start - lead as u64, (lead + data.len()).next_multiple_of(ALIGNMENT));
    if length != data.len() {
        let old = disk.read(at, length as u64)?;
        let whole = [&old[..lead], data, &old[lead + data.len()..]].concat();
        return put(disk, at, &whole);
    }
    let are_empty: Vec<bool> = data.chunks(BLOCK).map(|block| ZEROS.starts_with(block)).collect();
    let mut rest = data;
    for run in are_empty.chunk_by(PartialEq::eq) {
        let (new, later) = rest.split_at(rest.len().min(run.len() * BLOCK));
        if run[0] {
            let old = disk.read(at, new.len() as u64)?.to_vec();
            let mut used = (at..).step_by(BLOCK).zip(old.chunks(BLOCK)).filter(|(_, old)| !ZEROS.starts_with(old));
            used.try_for_each(|(at, old)| disk.write(at, &ZEROS[..old.len()]))?;
        } else {
            disk.write(at, new)?;
        }
        (at, rest) = (at + new.len() as u64, later);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::os::unix::fs::{FileExt as _, MetadataExt as _};

    use super::*;
    use crate::features::import::node::nbd::Export;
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
        for (path, bytes, places) in [(&from, bytes, [7, bytes - 4]), (&to, 9 * PIECE, [3 * PIECE, 5])] {
            let file = File::create(path)?;
            file.set_len(bytes)?;
            places.into_iter().try_for_each(|at| file.write_all_at(b"data", at))?;
        }
        let server = Process::new(["qemu-nbd", "-rtf", "raw", "-k", &socket, &from]).start()?;
        let export = Export { socket, remote_socket: None, name: String::new() };
        let mut ranges = (0..1000).find_map(|_| export.allocated().ok()).context("no server")?;
        assert!(export.open(bytes + 512).is_err());
        ranges.push(PIECE..6 * PIECE);
        let (parts, mut reader) = (parts(ranges, &(0..bytes)), export.open(bytes)?);
        run(&mut reader, &parts, &to, Work::read_all, drop, |_| Ok(()))?;
        assert!(std::fs::read(&to)?.starts_with(&std::fs::read(&from)?));
        assert!(std::fs::metadata(&to)?.blocks() * 512 < PIECE);
        drop(server);
        assert!(run(&mut reader, &parts, &to, Work::read_all, drop, |_| panic!("it counts as safe")).is_err());
        Ok(())
    }

    #[test]
    fn a_part_of_a_sector_leaves_its_neighbours_alone() -> Result<()> {
        let (file, mut expected) = (tempfile::NamedTempFile::new()?, vec![1; 4 * BLOCK]);
        std::fs::write(&file, &expected)?;
        let mut disk = Disk::open(&file.path().to_string_lossy(), OFlags::RDWR)?;
        for (range, byte) in [(512..1024, 2), (3584..7680, 3), (8704..3 * BLOCK + 512, 0), (BLOCK..BLOCK + 512, 4)] {
            put(&mut disk, range.start as u64, &vec![byte; range.len()])?;
            expected[range].fill(byte);
            assert!(std::fs::read(&file)? == expected);
        }
        Ok(())
    }
}
