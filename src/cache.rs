//! Caches artifacts that are expensive to build. Each entry's name contains a hash of all its inputs.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::fs::{FlockOperation, flock};
use sha2::{Digest as _, Sha256};

/// The user's cache folder for hapair, which is created if necessary.
pub fn folder() -> Result<PathBuf> {
    let base = match std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|dir| dir.is_absolute()) {
        Some(dir) => dir,
        None => PathBuf::from(std::env::var_os("HOME").context("no place for images: HOME is not set")?).join(".cache"),
    };
    let folder = base.join("hapair");
    fs::create_dir_all(&folder).with_context(|| format!("creating {}", folder.display()))?;
    Ok(folder)
}

/// Returns the cache entry for these inputs, and builds it first if it does not exist.
///
/// `kind` is the type of entry (`rootfs`), `suffix` is the end of its name (`.tar`, or empty for a folder), and `parts`
/// is everything that the content depends on. `build` receives the path of the file or folder to create. That path is
/// renamed to the entry only after `build` returns `Ok`, so a killed build never leaves a partial entry.
pub fn entry(
    cache: &Path,
    kind: &str,
    suffix: &str,
    parts: &[&str],
    say: &dyn Fn(&str),
    build: impl FnOnce(&Path) -> Result<()>,
) -> Result<PathBuf> {
    fs::create_dir_all(cache).with_context(|| format!("create the cache folder {}", cache.display()))?;
    let path = cache.join(format!("{kind}-{}{suffix}", hash(parts)));
    // Entries appear only when they are complete, so an existing one needs no lock, even while another run builds its own.
    if path.exists() {
        return Ok(path);
    }
    // Two runs may want the same entry: the second one waits for the first. The kernel releases the lock when its owner ends.
    let lock_path = cache.join(format!("{kind}.lock"));
    let lock = File::create(&lock_path).with_context(|| format!("create {}", lock_path.display()))?;
    if flock(&lock, FlockOperation::NonBlockingLockExclusive).is_err() {
        say(&format!("waiting for another run that writes {kind} in {}", cache.display()));
        flock(&lock, FlockOperation::LockExclusive).with_context(|| format!("lock {}", lock_path.display()))?;
    }
    if path.exists() {
        return Ok(path);
    }
    // We hold the lock, so whatever is there under this name was left by a run that was killed.
    let partial = cache.join(format!("{kind}.partial{suffix}"));
    remove(&partial)?;
    if let Err(error) = build(&partial) {
        // Report the build's error, not this one. The next run removes whatever is left.
        let _ = remove(&partial);
        return Err(error);
    }
    fs::rename(&partial, &path).with_context(|| format!("rename {} to {}", partial.display(), path.display()))?;
    Ok(path)
}

/// Removes a file or a folder, if it exists.
pub fn remove(path: &Path) -> Result<()> {
    let result = match fs::symlink_metadata(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        Err(error) => Err(error),
        Ok(about) if about.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
    };
    result.with_context(|| format!("remove {}", path.display()))
}

/// Creates a folder in the cache for the files of one run, and a lock that shows that the run is alive. First removes
/// the folders of killed runs, whose locks nobody holds, because each such folder contains two disks.
pub fn run_folder(cache: &Path) -> Result<(PathBuf, File)> {
    for entry in fs::read_dir(cache).with_context(|| format!("read {}", cache.display()))?.flatten() {
        let path = entry.path();
        if entry.file_name().to_string_lossy().starts_with(RUN) {
            // Without a lock file we don't know whether the run is alive.
            if let Ok(lock) = File::open(path.join(LOCK))
                && flock(&lock, FlockOperation::NonBlockingLockExclusive).is_ok()
            {
                remove(&path)?;
            }
        }
    }
    let folder = tempfile::Builder::new().prefix(RUN).tempdir_in(cache).context("create a folder for this run")?;
    // The file gets its name only when it is locked. Otherwise another run could take this run for dead.
    let lock = tempfile::NamedTempFile::new_in(folder.path()).context("create a lock for this run")?;
    flock(&lock, FlockOperation::NonBlockingLockExclusive).context("lock this run's folder")?;
    let lock = lock.persist(folder.path().join(LOCK)).context("name the lock of this run")?;
    Ok((folder.keep(), lock))
}

/// Prefix of the folders of runs.
const RUN: &str = "run-";
const LOCK: &str = "lock";

/// A hash of these parts that is the same in every run and on every machine: std's hashers don't promise that.
fn hash(parts: &[&str]) -> String {
    // Include the lengths, so that ["ab", "c"] and ["a", "bc"] differ.
    let input: String = parts.iter().map(|part| format!("{}:{part}", part.len())).collect();
    format!("{:.16x}", Sha256::digest(input))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn builds_once_and_forgets_failures() {
        let folder = tempfile::tempdir().unwrap();
        let quiet = |_: &str| {};
        let made = entry(folder.path(), "thing", ".txt", &["a"], &quiet, |path| Ok(fs::write(path, "one")?)).unwrap();
        let again = entry(folder.path(), "thing", ".txt", &["a"], &quiet, |_| anyhow::bail!("built twice")).unwrap();
        assert_eq!(made, again);
        assert_eq!(fs::read_to_string(made).unwrap(), "one");
        let failed = entry(folder.path(), "thing", ".txt", &["b"], &quiet, |path| {
            fs::write(path, "half")?;
            anyhow::bail!("no room")
        });
        assert_eq!(failed.unwrap_err().to_string(), "no room");
        assert!(!folder.path().join("thing.partial.txt").exists());
    }

    #[test]
    fn only_folders_of_dead_runs_are_removed() {
        let cache = tempfile::tempdir().unwrap();
        let unknown = cache.path().join("run-other");
        fs::create_dir(&unknown).unwrap();
        let (dead, lock) = run_folder(cache.path()).unwrap();
        drop(lock);
        let (alive, _lock) = run_folder(cache.path()).unwrap();
        let (last, _last_lock) = run_folder(cache.path()).unwrap();
        assert!(!dead.exists() && alive.exists() && last.exists() && unknown.exists());
    }

    #[test]
    fn the_boundaries_between_parts_count() {
        assert_ne!(hash(&["ab", "c"]), hash(&["a", "bc"]));
    }
}
