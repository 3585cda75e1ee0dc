//! Atomic file writes.

use std::fs::Permissions;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::Path;

/// Creates or replaces a file with the given mode. The content is on disk when this function returns. On error, the
/// previous file is left unchanged.
pub fn write(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let file = tempfile::Builder::new().permissions(Permissions::from_mode(mode)).tempfile_in(folder(path))?;
    finish(file, path, bytes)
}

/// Replaces a file like [`write()`], and preserves its owner, group and mode as far as the current user may set them.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let old = path.metadata()?;
    let file = tempfile::Builder::new().tempfile_in(folder(path))?;
    // Only root may change a file's owner, but a member of the file's group can still preserve the group.
    let _ = fchown(&file, Some(old.uid()), Some(old.gid())).or_else(|_| fchown(&file, None, Some(old.gid())));
    file.as_file().set_permissions(Permissions::from_mode(old.mode() & 0o777))?;
    finish(file, path, bytes)
}

fn finish(mut file: tempfile::NamedTempFile, path: &Path, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes)?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

/// The folder that contains a file, or `.` if the path is a bare file name.
pub fn folder(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
