//! Presents the disks of a backup as whole images, assembled from the pieces that `restic mount` shows. Data is fetched
//! on demand.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use crate::features::backup::node::pieces;
use crate::features::backup::node::pieces::{PIECE, index};
use crate::features::backup::node::view::{Content, ROOT};

/// The images. Each image's file name is its index in this list.
pub(super) struct Images(pub(super) Vec<Image>);

pub(super) struct Image {
    /// The image's folder of pieces or, in backup format 1, its single file.
    pub(super) path: PathBuf,
    pub(super) has_pieces: bool,
    pub(super) bytes: u64,
}

impl Images {
    fn image(&self, inode: u64) -> Option<&Image> {
        self.0.get(index(inode.checked_sub(ROOT + 1)?))
    }
}

impl Content for Images {
    fn file(&self, inode: u64) -> Option<(u64, u32)> {
        self.image(inode).map(|image| (image.bytes, 1))
    }

    fn find(&self, _folder: u64, name: &str) -> Option<u64> {
        self.list(ROOT).into_iter().find(|inode| self.name(*inode) == name)
    }

    fn list(&self, _folder: u64) -> Vec<u64> {
        (0..self.0.len() as u64).map(|number| ROOT + 1 + number).collect()
    }

    fn name(&self, inode: u64) -> String {
        (inode - ROOT - 1).to_string()
    }

    fn read(&self, inode: u64, mut offset: u64, mut buffer: &mut [u8]) -> io::Result<()> {
        let image = self.image(inode).ok_or(io::ErrorKind::NotFound)?;
        if !image.has_pieces {
            return File::open(&image.path)?.read_exact_at(buffer, offset);
        }
        while !buffer.is_empty() {
            let (part, rest) = buffer.split_at_mut(buffer.len().min(index(PIECE - offset % PIECE)));
            match File::open(image.path.join(pieces::path(offset / PIECE))) {
                Ok(piece) => piece.read_exact_at(part, offset % PIECE)?,
                // A missing piece is a hole, unless restic has exited and the whole mount is gone.
                Err(error) if error.kind() == io::ErrorKind::NotFound && image.path.is_dir() => part.fill(0),
                Err(error) => return Err(error),
            }
            offset += part.len() as u64;
            buffer = rest;
        }
        Ok(())
    }
}
