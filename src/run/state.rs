//! The state folder, `$XDG_STATE_HOME/hapair/<cluster>/`, which contains the journal, the secrets, the lock and the
//! known host keys.

use std::fs::{self, DirBuilder, File};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::run::atomic;

/// The path of a cluster's state folder, which is not created here.
pub fn folder(state_dir: Option<&Path>, cluster: &str) -> Result<PathBuf> {
    let base = match state_dir {
        Some(dir) => dir.to_owned(),
        None => match std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|dir| dir.is_absolute()) {
            Some(dir) => dir.join("hapair"),
            None => match std::env::var_os("HOME") {
                Some(home) => PathBuf::from(home).join(".local/state/hapair"),
                None => bail!("no place for the state folder: HOME is not set; choose one with --state-dir"),
            },
        },
    };
    Ok(base.join(cluster))
}

/// Creates the folder, accessible to its owner only.
pub fn make(folder: &Path) -> Result<()> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)
        .with_context(|| format!("creating the state folder {}; choose another one with --state-dir", folder.display()))
}

/// Reads a JSON file in the folder; `None` if the file does not exist. `damaged` tells the user what to do when the
/// file can't be parsed.
pub fn load_json<T: DeserializeOwned>(folder: &Path, name: &str, damaged: &str) -> Result<Option<T>> {
    let path = folder.join(name);
    match fs::read_to_string(&path) {
        Ok(text) => {
            serde_json::from_str(&text).map(Some).with_context(|| format!("{} is damaged; {damaged}", path.display()))
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("reading {}", path.display())),
    }
}

/// Writes a file of the folder atomically, synced to disk and readable by its owner only.
pub fn save_json(folder: &Path, name: &str, content: &impl Serialize) -> Result<()> {
    let path = folder.join(name);
    let write = || {
        atomic::write(&path, &serde_json::to_vec_pretty(content)?, 0o600)?;
        File::open(folder)?.sync_all()
    };
    write().with_context(|| format!("writing {}", path.display()))
}
