//! Presents the snapshots of a VM as folders of pieces. A piece always contains the snapshot's own data, whatever its
//! date: if restic can't use the parent backup, it reads more data, but never wrong data.

use std::fs::File;
use std::io;
use std::num::NonZeroU64;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::fs::{Advice, fadvise};

use crate::features::backup::node::pieces;
use crate::features::backup::node::pieces::{Dates, GROUP, PIECE};
use crate::features::backup::node::view::{Content, ROOT};

/// One snapshot.
pub(super) struct Disk {
    /// The name of the snapshot's folder.
    pub(super) name: String,
    pub(super) file: File,
    pub(super) dates: Dates,
}

pub(super) struct Folders {
    pub(super) disks: Vec<Disk>,
    /// Counts the bytes that were read.
    pub(super) read: Arc<AtomicU64>,
}

// An inode number encodes the disk, one of these kinds, and the number of the group or piece. It is the same in every
// backup.
const DISK: u64 = 1;
const GROUP_OF_PIECES: u64 = 2;
const ONE_PIECE: u64 = 3;

fn inode(disk: usize, kind: u64, number: u64) -> u64 {
    (disk as u64) << 40 | kind << 32 | number
}

impl Folders {
    fn split(&self, inode: u64) -> Option<(usize, &Disk, u64, u64)> {
        let index = pieces::index(inode >> 40);
        Some((index, self.disks.get(index)?, inode >> 32 & 0xff, inode & 0xffff_ffff))
    }
}

fn pieces_in(disk: &Disk, group: u64) -> impl Iterator<Item = u64> {
    (group * GROUP..(group + 1) * GROUP).filter(|piece| disk.dates.date(*piece).is_some())
}

impl Content for Folders {
    fn file(&self, inode: u64) -> Option<(u64, u32)> {
        let (_, disk, ONE_PIECE, piece) = self.split(inode)? else { return None };
        Some((pieces::length(disk.dates.bytes, piece), disk.dates.date(piece)?))
    }

    fn find(&self, folder: u64, name: &str) -> Option<u64> {
        if folder == ROOT {
            return self.disks.iter().position(|disk| disk.name == name).map(|index| inode(index, DISK, 0));
        }
        let ((index, disk, kind, group), number) = (self.split(folder)?, u64::from(name.parse::<u32>().ok()?));
        match kind {
            DISK => pieces_in(disk, number).next().map(|_| inode(index, GROUP_OF_PIECES, number)),
            _ => disk.dates.date(number).filter(|_| number / GROUP == group).map(|_| inode(index, ONE_PIECE, number)),
        }
    }

    fn list(&self, folder: u64) -> Vec<u64> {
        match self.split(folder) {
            Some((index, disk, DISK, _)) => {
                let groups = (0..disk.dates.bytes.div_ceil(GROUP * PIECE))
                    .filter(|group| pieces_in(disk, *group).next().is_some());
                groups.map(|group| inode(index, GROUP_OF_PIECES, group)).collect()
            }
            Some((index, disk, GROUP_OF_PIECES, group)) => {
                pieces_in(disk, group).map(|piece| inode(index, ONE_PIECE, piece)).collect()
            }
            _ => (0..self.disks.len()).map(|index| inode(index, DISK, 0)).collect(),
        }
    }

    fn name(&self, inode: u64) -> String {
        let part = |piece: u64, part: usize| pieces::path(piece).split('/').nth(part).unwrap_or_default().to_owned();
        match self.split(inode) {
            Some((_, _, ONE_PIECE, piece)) => part(piece, 1),
            Some((_, _, GROUP_OF_PIECES, group)) => part(group * GROUP, 0),
            disk => disk.map(|(_, disk, ..)| disk.name.clone()).unwrap_or_default(),
        }
    }

    fn read(&self, inode: u64, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let (_, disk, _, piece) = self.split(inode).ok_or(io::ErrorKind::NotFound)?;
        let (at, length) = (piece * PIECE + offset, buffer.len() as u64);
        disk.file
            .read_exact_at(buffer, at)
            .map_err(|error| io::Error::other(format!("{} can't be read at byte {at}: {error}", disk.name)))?;
        if let Some(length) = NonZeroU64::new(length) {
            let _ = fadvise(&disk.file, at, Some(length), Advice::DontNeed);
        }
        self.read.fetch_add(length, Ordering::Relaxed);
        Ok(())
    }
}
