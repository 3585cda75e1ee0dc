//! Which answers file a command uses, and how it is written.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow};

use crate::answers::edit;
use crate::answers::written::size;
use crate::encoding;
use crate::exit::WrongUsage;
use crate::run::atomic;
use crate::run::setup::Setup;

/// Names the file if no option does.
pub const VARIABLE: &str = "HAPAIR_ANSWERS";

/// The name that the wizard suggests, and the last one that is tried.
pub const USUAL: &str = "hapair.yaml";

/// The given file, the one that [`VARIABLE`] names, or [`USUAL`] in the current folder. `told` is called with the choice unless
/// an option named the file.
///
/// # Errors
/// When there is none of them; the message mentions the wizard.
pub fn find(given: Option<PathBuf>, command: &str, told: impl Fn(&str)) -> Result<PathBuf, WrongUsage> {
    if let Some(given) = given {
        return Ok(given);
    }
    if let Some(named) = std::env::var_os(VARIABLE).filter(|name| !name.is_empty()).map(PathBuf::from) {
        told(&format!("answers: {} (from ${VARIABLE})", named.display()));
        return Ok(named);
    }
    if Path::new(USUAL).exists() {
        told(&format!("answers: ./{USUAL}"));
        return Ok(USUAL.into());
    }
    Err(WrongUsage(format!(
        "{command} needs an answers file: --answers FILE, ${VARIABLE} or ./{USUAL}; to create one with the wizard: hapair ask"
    )))
}

/// Writes a file atomically, with mode 0600. It is on disk when this returns.
///
/// # Errors
/// When it can't be written; the message names it.
pub fn write(path: &Path, bytes: &[u8]) -> Result<()> {
    atomic::write(path, bytes, 0o600).with_context(|| format!("writing {}", path.display()))
}

/// Like [`write()`], for a file that exists: it keeps its owner and permissions, and a link to it stays a link.
///
/// # Errors
/// When it can't be written; the message names it.
pub fn rewrite(path: &Path, bytes: &[u8]) -> Result<()> {
    path.canonicalize()
        .and_then(|file| atomic::replace(&file, bytes))
        .with_context(|| format!("writing {}", path.display()))
}

/// Updates the size of a VM's disk in the answers file, if the disk is described there. The first VM and the first disk have the number 0.
///
/// # Errors
/// When the answers file can't be read or written.
pub fn keep_disk(setup: &Setup, vm: usize, disk: usize, bytes: u64) -> Result<()> {
    match &setup.file {
        Some(file) if !setup.answers.vms[vm].disks().is_empty() => {
            rewrite(file, with_disk(&text(file)?, vm, disk, bytes)?.as_bytes())
        }
        _ => Ok(()),
    }
}

/// The text with the size of a VM's disk set to this.
///
/// # Errors
/// When the text is not a valid answers file.
pub fn with_disk(text: &str, vm: usize, disk: usize, bytes: u64) -> Result<String> {
    let listed = edit::find(text, &format!("vms[{vm}].disks")).is_some();
    let key = if listed { format!("disks[{disk}].size") } else { "disk".to_owned() };
    with_vm(text, vm, &[(&key, size(bytes))])
}

/// The text of an answers file.
///
/// # Errors
/// When it can't be read, or is not UTF-8.
pub fn text(file: &Path) -> Result<String> {
    let bytes = std::fs::read(file).with_context(|| format!("reading {}", file.display()))?;
    let text = encoding::decode(&bytes).map_err(|at| anyhow!("{}: not UTF-8 from byte {at} on", file.display()))?;
    Ok(text.into_owned())
}

/// The text with these keys of a VM set to new values.
///
/// # Errors
/// When the text is not a valid answers file.
pub fn with_vm(text: &str, number: usize, keys: &[(impl Display, String)]) -> Result<String> {
    keys.iter().try_fold(text.to_owned(), |text, (key, value)| edit::set(&text, &format!("vms[{number}].{key}"), value))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

    use super::*;

    #[test]
    fn a_changed_file_keeps_its_permissions_and_its_links() {
        let folder = tempfile::tempdir().expect("a folder");
        let (file, link) = (folder.path().join("pair.yaml"), folder.path().join("hapair.yaml"));
        write(&file, b"one").expect("written");
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o666)).expect("a mode");
        std::os::unix::fs::symlink("pair.yaml", &link).expect("a link");
        // Fails for anybody but root, and then the owner stays the same all the more.
        let _ = std::os::unix::fs::chown(&file, Some(1234), Some(1234));
        let owner = || file.metadata().map(|it| (it.uid(), it.gid())).expect("the file");
        let before = owner();
        rewrite(&link, b"two").expect("written");
        assert!(link.is_symlink());
        assert_eq!(owner(), before);
        assert_eq!(std::fs::read(&file).expect("the file"), b"two");
        assert_eq!(file.metadata().expect("the file").mode() & 0o777, 0o666);
    }
}
