//! Files that are written as a whole or not at all.

use std::fs::Permissions;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::Path;

/// Writes or replaces a file, with this mode. Its content is on disk when this returns.
///
/// # Errors
/// When it can't be written; what was there before is still there then.
pub fn write(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let file = tempfile::Builder::new().permissions(Permissions::from_mode(mode)).tempfile_in(folder(path))?;
    finish(file, path, bytes)
}

/// Replaces a file, which keeps its owner, group and mode, as far as this user may set them.
///
/// # Errors
/// As [`write()`].
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let old = path.metadata()?;
    let file = tempfile::Builder::new().tempfile_in(folder(path))?;
    // Only root may give a file away; a member of its group can still keep that.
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

/// The folder of a file. The path may be only its name.
pub fn folder(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
