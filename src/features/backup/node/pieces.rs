//! A disk as restic sees it: a folder with one file (a *piece*) for every MiB that contains data. A file's date is that
//! of the last backup in which the piece changed, so restic takes the unchanged pieces from the parent backup without
//! opening them.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;

use rustix::fs::{SeekFrom, seek};
use serde::{Deserialize, Serialize};

/// The size of a piece. Larger pieces make each change cost more; smaller pieces make restic walk more files.
pub(crate) const PIECE: u64 = 1 << 20;

/// The largest cluster size of OCFS2.
const LARGEST_CLUSTER: u64 = 1 << 20;

/// The number of pieces per folder.
pub(super) const GROUP: u64 = 1024;

/// The path of a piece below the folder of its disk.
pub(super) fn path(piece: u64) -> String {
    format!("{:05}/{piece:08}", piece / GROUP)
}

/// Returns the length of a piece on a disk of `bytes` bytes. Only the last piece can be shorter than [`PIECE`].
pub(super) fn length(bytes: u64, piece: u64) -> u64 {
    bytes.saturating_sub(piece.saturating_mul(PIECE)).min(PIECE)
}

/// Converts a size or an index to `usize`, saturating.
pub(crate) fn index(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

/// A subset of the pieces of a disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PieceSet {
    bytes: u64,
    has: Vec<bool>,
}

impl PieceSet {
    pub(super) fn none(bytes: u64) -> Self {
        Self { bytes, has: vec![false; index(bytes.div_ceil(PIECE))] }
    }

    pub(super) fn all(bytes: u64) -> Self {
        Self { bytes, has: vec![true; index(bytes.div_ceil(PIECE))] }
    }

    /// Returns the pieces of a file that are not holes. Returns all pieces if the file system can't report holes, or
    /// has allocated more than it reports as data.
    pub(super) fn of_file(file: &File, bytes: u64) -> Self {
        let (mut set, mut at, mut shown) = (Self::none(bytes), 0, 0);
        while at < bytes {
            let data = seek(file, SeekFrom::Data(at)).and_then(|start| Ok(start..seek(file, SeekFrom::Hole(start))?));
            match data {
                Ok(range) if range.end > at => {
                    // The last cluster extends beyond the end of the file.
                    at = if range.end < bytes { range.end } else { bytes.next_multiple_of(LARGEST_CLUSTER) };
                    shown += at - range.start;
                    set.add(range);
                }
                Err(rustix::io::Errno::NXIO) => break,
                _ => return Self::all(bytes),
            }
        }
        if file.metadata().is_ok_and(|it| it.blocks() * 512 <= shown) { set } else { Self::all(bytes) }
    }

    /// Adds the pieces that a byte range touches. Anything beyond the disk's end is ignored: it is DRBD's metadata,
    /// which always changes.
    pub(super) fn add(&mut self, range: Range<u64>) {
        let end = range.end.min(self.bytes);
        if range.start < end {
            self.has[index(range.start / PIECE)..index(end.div_ceil(PIECE))].fill(true);
        }
    }

    pub(crate) fn has(&self, piece: u64) -> bool {
        self.has.get(index(piece)) == Some(&true)
    }
}

/// The date of each piece of a disk, in seconds since 1970; 0 for a hole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Runs", into = "Runs")]
pub(super) struct Dates {
    pub(super) bytes: u64,
    dates: Vec<u32>,
}

/// The run-length encoding of [`Dates`]: the disk's size, and each date with the number of consecutive pieces that have
/// it.
#[derive(Serialize, Deserialize)]
struct Runs(u64, Vec<(u32, usize)>);

impl From<Dates> for Runs {
    fn from(Dates { bytes, dates }: Dates) -> Self {
        Self(bytes, dates.chunk_by(|a, b| a == b).map(|run| (run[0], run.len())).collect())
    }
}

impl From<Runs> for Dates {
    fn from(Runs(bytes, runs): Runs) -> Self {
        Self { bytes, dates: runs.into_iter().flat_map(|(date, count)| std::iter::repeat_n(date, count)).collect() }
    }
}

impl Dates {
    /// Gives each allocated piece the date `now`, unless the piece is unchanged and has the same length as before.
    /// `earlier` contains the previous dates and the changed pieces. `now` must be later than every date in the parent
    /// backup.
    pub(super) fn new(allocated: &PieceSet, earlier: Option<(&Self, &PieceSet)>, now: u32) -> Self {
        let bytes = allocated.bytes;
        let kept = |piece: u64| {
            let (old, changed) = earlier?;
            old.date(piece).filter(|_| !changed.has(piece) && length(old.bytes, piece) == length(bytes, piece))
        };
        let date = |piece: u64| if allocated.has(piece) { kept(piece).unwrap_or(now) } else { 0 };
        Self { bytes, dates: (0..bytes.div_ceil(PIECE)).map(date).collect() }
    }

    /// Sets the date of all allocated pieces to `now`.
    pub(super) fn renew(&mut self, now: u32) {
        self.dates.iter_mut().filter(|date| **date != 0).for_each(|date| *date = now);
    }

    pub(super) fn date(&self, piece: u64) -> Option<u32> {
        self.dates.get(index(piece)).copied().filter(|date| *date != 0)
    }

    /// Returns the pieces that are not holes.
    pub(super) fn pieces(&self) -> impl Iterator<Item = u64> {
        (0..).zip(&self.dates).filter_map(|(piece, date)| (*date != 0).then_some(piece))
    }

    /// Returns the total size of the pieces dated `date` or later.
    pub(super) fn bytes_since(&self, date: u32) -> u64 {
        self.pieces().filter(|piece| self.date(*piece) >= Some(date)).map(|piece| length(self.bytes, piece)).sum()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt as _;

    use super::*;

    fn set(bytes: u64, pieces: &[u64]) -> PieceSet {
        let mut set = PieceSet::none(bytes);
        for piece in pieces {
            set.add(piece * PIECE..piece * PIECE + 1);
        }
        set
    }

    #[test]
    fn only_a_piece_that_is_the_same_keeps_its_date() {
        let (small, large) = (4 * PIECE + 512, 6 * PIECE);
        let first = Dates::new(&set(small, &[0, 1, 2, 4]), None, 7);
        // 1 was written, 2 discarded, 3 is new, and the disk has grown over what was DRBD's metadata.
        let second = Dates::new(&set(large, &[0, 1, 3, 4, 5]), Some((&first, &set(large, &[1, 2]))), 8);
        assert_eq!(second.dates, [7, 8, 0, 8, 8, 8]);
        assert_eq!([first.bytes_since(1), second.bytes_since(8)], [3 * PIECE + 512, 4 * PIECE]);
        assert_eq!(serde_json::from_str::<Dates>(&serde_json::to_string(&second).unwrap()).unwrap(), second);
    }

    #[test]
    fn a_range_counts_for_each_piece_that_it_touches_within_the_disk() {
        let mut found = PieceSet::none(3 * PIECE + 1);
        found.add(PIECE - 1..PIECE + 1);
        found.add(3 * PIECE + 1..9 * PIECE);
        assert_eq!(found, set(3 * PIECE + 1, &[0, 1]));
    }

    #[test]
    fn the_holes_of_a_file_are_left_out() {
        let file = tempfile::tempfile().unwrap();
        file.set_len(9 * PIECE).unwrap();
        for at in [PIECE, 2 * PIECE - 1, 5 * PIECE - 1] {
            file.write_all_at(b"xx", at).unwrap();
        }
        assert_eq!(PieceSet::of_file(&file, 9 * PIECE), set(9 * PIECE, &[1, 2, 4, 5]));
        rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), 7 * PIECE, 4096).unwrap();
        assert_eq!(PieceSet::of_file(&file, 9 * PIECE), PieceSet::all(9 * PIECE));
    }
}
