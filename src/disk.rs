//! Reads and writes a device with direct I/O, because the page cache does not see what DRBD or a guest has written.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _};

use anyhow::{Context as _, Result};
use rustix::fs::{Mode, OFlags};

/// Direct I/O needs buffers that are aligned to the sector size.
pub(crate) const ALIGNMENT: usize = 4096;

/// An open device. LVM can't remove the device while it is open.
pub(crate) struct Disk {
    file: File,
    memory: Vec<u8>,
}

impl Disk {
    pub(crate) fn open(path: &str, access: OFlags) -> Result<Self> {
        let is_device = std::fs::metadata(path).is_ok_and(|it| it.file_type().is_block_device());
        let flags = access | OFlags::CLOEXEC | if is_device { OFlags::DIRECT } else { OFlags::empty() };
        let file = rustix::fs::open(path, flags, Mode::empty()).with_context(|| format!("{path} can't be opened"))?;
        Ok(Self { file: file.into(), memory: Vec::new() })
    }

    pub(crate) fn read(&mut self, offset: u64, length: u64) -> io::Result<&[u8]> {
        let buffer = aligned(&mut self.memory, usize::try_from(length).map_err(io::Error::other)?);
        self.file.read_exact_at(buffer, offset)?;
        Ok(buffer)
    }

    pub(crate) fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let buffer = aligned(&mut self.memory, bytes.len());
        buffer.copy_from_slice(bytes);
        self.file.write_all_at(buffer, offset)
    }

    pub(crate) fn sync(&self) -> io::Result<()> {
        self.file.sync_data()
    }
}

fn aligned(memory: &mut Vec<u8>, length: usize) -> &mut [u8] {
    if memory.len() < length + ALIGNMENT {
        *memory = vec![0; length + ALIGNMENT];
    }
    let start = memory.as_ptr().addr().wrapping_neg() % ALIGNMENT;
    &mut memory[start..start + length]
}
