//! Reads selected ranges of a disk from an NBD server. QEMU's tools can list such ranges, but copy only whole disks.

use std::io::{self, Read as _, Write as _};
use std::ops::Range;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;

use crate::features::backup::node::pieces::index;
use crate::node::process::{Process, succeeded};

const REQUEST: u32 = 0x2560_9513;
const REPLY: u32 = 0x6744_6698;
const BROKEN: &str = "the connection to the source has broken, or its guest has ended; the same command continues";

/// A disk that an NBD server exports.
#[derive(Debug, Clone)]
pub(super) struct Export {
    /// The socket on this node.
    pub(super) socket: String,
    /// The server's own socket, if the server runs on the source.
    pub(super) remote_socket: Option<String>,
    pub(super) name: String,
}

#[derive(Deserialize)]
struct Extent {
    start: u64,
    length: u64,
    zero: bool,
    data: bool,
}

impl Export {
    /// Returns the ranges that may contain non-zero data.
    pub(super) fn allocated(&self) -> Result<Vec<Range<u64>>> {
        self.map("", |extent| !extent.zero)
    }

    /// Returns the ranges that a dirty bitmap has marked.
    pub(super) fn marked(&self, bitmap: &str) -> Result<Vec<Range<u64>>> {
        self.map(&format!(",x-dirty-bitmap=qemu:dirty-bitmap:{bitmap}"), |extent| !extent.data)
    }

    fn map(&self, option: &str, is_wanted: fn(&Extent) -> bool) -> Result<Vec<Range<u64>>> {
        let image = format!("driver=nbd,server.type=unix,server.path={},export={}{option}", self.socket, self.name);
        let output = Process::new(["qemu-img", "map", "--output", "json", "--image-opts", &image]).output();
        succeeded("qemu-img", &output)?;
        let extents: Vec<Extent> = serde_json::from_slice(&output.stdout)?;
        Ok(extents.into_iter().filter(is_wanted).map(|it| it.start..it.start + it.length).collect())
    }

    /// Connects to the export. Fails unless the disk's size is `bytes`.
    pub(super) fn open(&self, bytes: u64) -> Result<Reader> {
        let mut reader = Reader(UnixStream::connect(&self.socket).ok().context(BROKEN)?);
        let size = reader.greet(&self.name).ok().context(BROKEN)?;
        ensure!(size == bytes, "a disk now has {size} bytes, not {bytes}; begin again, after --discard");
        Ok(reader)
    }
}

pub(super) struct Reader(UnixStream);

impl Reader {
    fn take<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.0.read_exact(&mut bytes).map(|()| bytes)
    }

    /// The fixed newstyle handshake, with `NBD_OPT_EXPORT_NAME`. Returns the size.
    fn greet(&mut self, name: &str) -> Result<u64> {
        self.0.set_read_timeout(Some(Duration::from_secs(180)))?;
        ensure!(self.take::<18>()?.starts_with(b"NBDMAGICIHAVEOPT"));
        let length = u32::try_from(name.len())?.to_be_bytes();
        self.0.write_all(&[&b"\0\0\0\x03IHAVEOPT\0\0\0\x01"[..], &length, name.as_bytes()].concat())?;
        let (size, _flags) = (self.take()?, self.take::<2>()?);
        Ok(u64::from_be_bytes(size))
    }

    /// Requests all `parts` at once, so that the link is never idle. They are passed to `put` in any order.
    pub(super) fn read(&mut self, parts: &[Range<u64>], mut put: impl FnMut(u64, &[u8]) -> Result<()>) -> Result<()> {
        let mut requests = Vec::new();
        for (handle, part) in (0_u64..).zip(parts) {
            let length = u32::try_from(part.end - part.start)?.to_be_bytes();
            requests.extend(
                [&REQUEST.to_be_bytes()[..], &[0; 4], &handle.to_be_bytes(), &part.start.to_be_bytes(), &length]
                    .concat(),
            );
        }
        self.0.write_all(&requests).ok().context(BROKEN)?;
        let (mut open, mut data) = (parts.iter().map(Some).collect::<Vec<_>>(), Vec::new());
        for _ in parts {
            let mut head = || io::Result::Ok((self.take()?, self.take()?, self.take()?));
            let (magic, error, handle) = head().ok().context(BROKEN)?;
            let part = open.get_mut(index(u64::from_be_bytes(handle))).and_then(Option::take);
            let part =
                part.filter(|_| magic == REPLY.to_be_bytes()).context("the source has sent what nobody asked for")?;
            ensure!(error == [0; 4], "the source can't read its disk at byte {}; see its kernel's log", part.start);
            data.resize(index(part.end - part.start), 0);
            self.0.read_exact(&mut data).ok().context(BROKEN)?;
            put(part.start, &data)?;
        }
        Ok(())
    }
}
