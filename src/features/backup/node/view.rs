//! A read-only FUSE file system that this process serves. restic reads only files, and libguestfs only whole disks. The
//! file system presents the data in the form that each needs, so nothing has to be copied first.

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context as _, Result};
use fuser::{
    BackgroundSession, Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, InitFlags,
    KernelConfig, LockOwner, MountOption, OpenFlags, ReplyAttr, ReplyData, ReplyDirectoryPlus, ReplyEntry, ReplyOpen,
    Request,
};

use super::host;
use super::pieces::index;

/// The inode of the top folder.
pub(super) const ROOT: u64 = 1;

/// How long the kernel may cache attributes. Nothing changes while the file system is mounted.
const VALID: Duration = Duration::from_secs(3600);

/// The files and folders, by their inodes.
pub(super) trait Content: Send + Sync + 'static {
    /// The size and the date of a file; `None` for a folder.
    fn file(&self, inode: u64) -> Option<(u64, u32)>;
    fn find(&self, folder: u64, name: &str) -> Option<u64>;
    /// The inodes in a folder, in the same order each time.
    fn list(&self, folder: u64) -> Vec<u64>;
    fn name(&self, inode: u64) -> String;
    /// Fills `buffer`, which never extends beyond the end of the file.
    fn read(&self, inode: u64, offset: u64, buffer: &mut [u8]) -> io::Result<()>;
}

/// A mounted file system, which is unmounted on drop.
pub(super) struct View {
    session: Option<BackgroundSession>,
    folder: PathBuf,
    failure: Arc<OnceLock<String>>,
}

impl View {
    pub(super) fn mount(content: impl Content, folder: &Path) -> Result<Self> {
        std::fs::create_dir_all(folder)?;
        let failure = Arc::default();
        let mut config = fuser::Config::default();
        config.mount_options = vec![MountOption::RO, MountOption::FSName("hapair-backup".to_owned())];
        let session = fuser::spawn_mount(
            Server { content, failure: Arc::clone(&failure), buffer: Mutex::default() },
            folder,
            &config,
        );
        let session = session.map_err(|why| {
            anyhow::anyhow!("FUSE does not work on {}: {why}; load the module `fuse` there", host::name())
        })?;
        Ok(Self { session: Some(session), folder: folder.to_owned(), failure })
    }

    /// Returns the error of the first failed read.
    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }
}

impl Drop for View {
    fn drop(&mut self) {
        drop(self.session.take());
        let _ = std::fs::remove_dir(&self.folder);
    }
}

/// Unmounts a view whose serving process was killed.
pub(super) fn unmount(folder: &Path) -> Result<()> {
    match std::fs::remove_dir(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            host::run(&["umount", "--lazy", "--no-canonicalize", folder.to_str().context("not a path")?]).map(drop)
        }
        _ => Ok(()),
    }
}

struct Server<C> {
    content: C,
    failure: Arc<OnceLock<String>>,
    /// Reused, because allocating memory for each read would cost more than the read.
    buffer: Mutex<Vec<u8>>,
}

impl<C: Content> Server<C> {
    fn attributes(&self, inode: u64) -> FileAttr {
        let file = self.content.file(inode);
        let (size, date) = file.unwrap_or_default();
        let time = UNIX_EPOCH + Duration::from_secs(date.into());
        FileAttr {
            ino: INodeNo(inode),
            size,
            blocks: size.div_ceil(512),
            atime: time,
            mtime: time,
            ctime: time,
            crtime: time,
            kind: if file.is_some() { FileType::RegularFile } else { FileType::Directory },
            perm: if file.is_some() { 0o600 } else { 0o700 },
            nlink: 1,
            uid: 0,
            gid: 0,
            rdev: 0,
            flags: 0,
            blksize: 4096,
        }
    }
}

impl<C: Content> Filesystem for Server<C> {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        config.add_capabilities(InitFlags::FUSE_DO_READDIRPLUS).map_err(|_| io::ErrorKind::Unsupported.into())
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        match name.to_str().and_then(|name| self.content.find(parent.0, name)) {
            Some(inode) => reply.entry(&VALID, &self.attributes(inode), Generation(0)),
            None => reply.error(Errno::ENOENT),
        }
    }

    fn getattr(&self, _: &Request, inode: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        reply.attr(&VALID, &self.attributes(inode.0));
    }

    /// Uses direct I/O, so that the data does not evict what the node needs from the page cache.
    fn open(&self, _: &Request, _: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        reply.opened(FileHandle(0), FopenFlags::FOPEN_DIRECT_IO);
    }

    fn read(
        &self,
        _: &Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        let left = self.content.file(inode.0).map_or(0, |(bytes, _)| bytes.saturating_sub(offset));
        let mut buffer = self.buffer.lock().unwrap_or_else(PoisonError::into_inner);
        buffer.resize(index(left.min(size.into())), 0);
        match self.content.read(inode.0, offset, &mut buffer) {
            Ok(()) => reply.data(&buffer),
            Err(error) => {
                self.failure.get_or_init(|| error.to_string());
                reply.error(Errno::EIO);
            }
        }
    }

    /// Lists a folder together with its entries' attributes, which the kernel would otherwise request one by one.
    fn readdirplus(&self, _: &Request, folder: INodeNo, _: FileHandle, offset: u64, mut reply: ReplyDirectoryPlus) {
        for (next, inode) in (1..).zip(self.content.list(folder.0)).skip(index(offset)) {
            let name = self.content.name(inode);
            let is_full = reply.add(INodeNo(inode), next, name, &VALID, &self.attributes(inode), Generation(0));
            if is_full {
                break;
            }
        }
        reply.ok();
    }
}
