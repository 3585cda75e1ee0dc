//! Locates the answers that a command uses, and edits their text.

use std::fmt::Display;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use crate::answers::edit;
use crate::answers::written::size;
use crate::exit::WrongUsage;
use crate::run::atomic;
use crate::run::config::{Source, store};

/// The environment variable that names the answers file when no option does.
pub const VARIABLE: &str = "HAPAIR_ANSWERS";

/// The default file name. The wizard suggests it, and it is the last file that commands look for.
pub const DEFAULT_FILE: &str = "hapair.yaml";

/// Locates the answers. In order of precedence: an option, the file that [`VARIABLE`] names, [`DEFAULT_FILE`] in the current
/// folder, and this machine's stored configuration if it is a node. `told` is called with a notice when a file is used
/// that no option named.
pub fn find(
    given: Option<PathBuf>,
    hosts: &[String],
    command: &str,
    told: impl Fn(&str),
) -> Result<Source, WrongUsage> {
    match (given, hosts) {
        (Some(given), []) => return Ok(Source::File(given)),
        (Some(_), _) => {
            return Err(WrongUsage("--host takes the answers from a node: leave out --answers, or --host".to_owned()));
        }
        (None, [_, ..]) => return Ok(Source::Hosts(hosts.to_vec())),
        (None, []) => {}
    }
    if let Some(named) = std::env::var_os(VARIABLE).filter(|name| !name.is_empty()).map(PathBuf::from) {
        told(&format!("answers: {} (from ${VARIABLE})", named.display()));
        return Ok(Source::File(named));
    }
    if Path::new(DEFAULT_FILE).exists() {
        let user = rustix::process::geteuid().as_raw();
        let through_sudo = std::env::var("SUDO_UID").ok().and_then(|uid| uid.parse().ok()).filter(|_| user == 0);
        require_owner(Path::new(DEFAULT_FILE), &[0, user, through_sudo.unwrap_or(user)])?;
        told(&format!("answers: ./{DEFAULT_FILE}"));
        return Ok(Source::File(DEFAULT_FILE.into()));
    }
    if Path::new(store::FOLDER).exists() {
        return Ok(Source::ThisNode);
    }
    Err(WrongUsage(format!(
        "{command} needs an answers file: --answers FILE, ${VARIABLE} or ./{DEFAULT_FILE}; or a pair that is installed: --host root@NODE; \
         to create a file with the wizard: hapair ask"
    )))
}

/// Refuses a file whose owner is not trusted, because the answers' author chooses the hosts and the files that are sent
/// to them. For a symlink, the owners of both the link and its target are checked.
fn require_owner(path: &Path, trusted: &[u32]) -> Result<(), WrongUsage> {
    let mut owners = [path.symlink_metadata(), path.metadata()].into_iter().flatten().map(|it| it.uid());
    let Some(owner) = owners.find(|owner| !trusted.contains(owner)) else { return Ok(()) };
    let path = path.display();
    Err(WrongUsage(format!(
        "./{path} belongs to another user (uid {owner}); if you trust it, name it with --answers {path}, or else work in another folder"
    )))
}

/// Writes a file atomically, with mode 0600, and syncs it to disk.
pub fn write(path: &Path, bytes: &[u8]) -> Result<()> {
    atomic::write(path, bytes, 0o600).with_context(|| format!("writing {}", path.display()))
}

/// Returns the answers text with the size of a VM's disk set to `bytes`. Fails if the text is not a valid answers file.
pub fn with_disk(text: &str, vm: usize, disk: usize, bytes: u64) -> Result<String> {
    let listed = edit::find(text, &format!("vms[{vm}].disks")).is_some();
    let key = if listed { format!("disks[{disk}].size") } else { "disk".to_owned() };
    with_vm(text, vm, &[(&key, size(bytes))])
}

/// Returns the answers text with the given keys of a VM set to new values. The value of `after` is a comma-separated
/// list, or `none`. Fails if the text is not a valid answers file.
pub fn with_vm(text: &str, number: usize, keys: &[(impl Display, String)]) -> Result<String> {
    keys.iter().try_fold(text.to_owned(), |text, (key, value)| match format!("vms[{number}].{key}") {
        path if key.to_string() == "after" => with_list(text, &path, value),
        path => edit::set(&text, &path, value),
    })
}

fn with_list(mut text: String, path: &str, items: &str) -> Result<String> {
    let items: Vec<&str> = items.split([',', ' ']).filter(|item| !item.is_empty() && items != "none").collect();
    for (index, item) in items.iter().enumerate() {
        text = edit::set(&text, &format!("{path}[{index}]"), item)?;
    }
    let surplus = format!("{path}[{}]", items.len());
    while edit::find(&text, &surplus).is_some() {
        text = edit::remove(&text, &surplus)?;
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_another_user_is_not_taken_unasked() {
        let folder = tempfile::tempdir().unwrap();
        let (file, link, user) =
            (folder.path().join("file"), folder.path().join("link"), rustix::process::geteuid().as_raw());
        write(&file, b"").unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        for path in [file, link] {
            assert!(require_owner(&path, &[user]).is_ok());
            assert!(require_owner(&path, &[user + 1]).is_err_and(|why| why.0.contains("--answers")));
        }
    }
}
