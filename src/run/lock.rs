//! The lock on the state folder, which allows one run at a time. The lock file names its owner, and the kernel releases
//! the lock when the owner exits.

use std::fs::{File, OpenOptions};
use std::io::{Read as _, Seek as _, Write as _};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use rustix::fs::{FlockOperation, flock};
use rustix::process::{Pid, test_kill_process};

/// How long a lock may outlive its process. A child that the process is starting also holds the lock from fork() to
/// exec() (flock(2)). Another run can run into that on a busy machine, or if the process is killed at that moment.
const RELEASE_GRACE_PERIOD: Duration = Duration::from_secs(10);

/// The lock is held as long as this value lives.
#[derive(Debug)]
pub struct Lock {
    file: File,
}

impl Drop for Lock {
    /// Unlocks explicitly: a child that another thread is just starting has the file open too, and would keep the lock (flock(2)).
    fn drop(&mut self) {
        let _ = flock(&self.file, FlockOperation::Unlock);
    }
}

/// Another run holds the lock.
#[derive(Debug, thiserror::Error)]
#[error("another run holds the lock: {}; wait for it, or stop it", owner.trim())]
pub struct Held {
    /// Process, host, start time and command of that run.
    pub owner: String,
}

impl Lock {
    /// Takes the lock of a state folder.
    ///
    /// # Errors
    /// [`Held`] when another process has the lock. Another error when the folder is not writable.
    pub fn take(state: &Path, command: &str) -> Result<Self> {
        let path = state.join("lock");
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)
            .with_context(|| {
                format!(
                    "opening the lock {}; make sure that you can write to this folder (`ls -la {}`), or choose another state folder with --state-dir",
                    path.display(),
                    state.display()
                )
            })?;
        let began = Instant::now();
        while flock(&file, FlockOperation::NonBlockingLockExclusive).is_err() {
            let mut owner = String::new();
            file.rewind().and_then(|()| file.read_to_string(&mut owner)).context("reading the lock")?;
            if !has_exited(&owner) || began.elapsed() > RELEASE_GRACE_PERIOD {
                return Err(Held { owner }.into());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        let owner = describe_owner(command) + "\n";
        file.set_len(0)
            .and_then(|()| file.rewind())
            .and_then(|()| file.write_all(owner.as_bytes()))
            .with_context(|| format!("writing the lock {}", path.display()))?;
        Ok(Self { file })
    }
}

/// Whether the process named as the owner has exited. Returns false for a process on another machine, which can't be
/// checked.
fn has_exited(owner: &str) -> bool {
    let here = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let named = owner.strip_prefix("process ").and_then(|rest| rest.split_once(" on "));
    let Some((number, rest)) = named else { return false };
    let pid = number.parse().ok().and_then(Pid::from_raw);
    rest.starts_with(&format!("{here}, "))
        && pid.is_some_and(|pid| test_kill_process(pid) == Err(rustix::io::Errno::SRCH))
}

/// Environment variable that names the user for whom a node's web page runs a command.
pub const AUTHOR: &str = "HAPAIR_AUTHOR";

/// The user and machine that run this process. On a node everybody is root, so the SSH client's address is included.
pub fn author() -> String {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    if let Some(named) = variable(AUTHOR) {
        return named;
    }
    let user = ["SUDO_USER", "USER", "LOGNAME"].into_iter().find_map(variable);
    let user = user.unwrap_or_else(|| format!("uid {}", rustix::process::getuid().as_raw()));
    let from = variable("SSH_CONNECTION").and_then(|words| Some(format!(" (from {})", words.split(' ').next()?)));
    format!("{user}@{}{}", rustix::system::uname().nodename().to_string_lossy(), from.unwrap_or_default())
}

/// The parsed parts of a line from [`describe_owner`].
#[derive(Debug, Clone, Copy)]
pub struct LockOwner<'a> {
    /// The process id.
    pub process: u32,
    pub host: &'a str,
    pub since: jiff::Timestamp,
    /// `None` for a line written by an earlier release.
    pub author: Option<&'a str>,
    /// The words after `hapair`.
    pub command: &'a str,
}

impl<'a> LockOwner<'a> {
    /// Returns `None` if the text is not a line from [`describe_owner`].
    pub fn parse(text: &'a str) -> Option<Self> {
        let (head, command) = text.strip_prefix("process ")?.split_once(": hapair ")?;
        let (head, author) = head.split_once(", by ").map_or((head, None), |(head, author)| (head, Some(author)));
        let (process, rest) = head.split_once(" on ")?;
        let (host, since) = rest.split_once(", since ")?;
        Some(Self { process: process.parse().ok()?, host, since: since.parse().ok()?, author, command })
    }
}

/// Describes this run, in one line.
pub fn describe_owner(command: &str) -> String {
    let (host, now) = (rustix::system::uname().nodename().to_string_lossy().into_owned(), jiff::Timestamp::now());
    format!("process {} on {host}, since {now}, by {}: hapair {command}", std::process::id(), author())
        .replace('\n', " ")
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    #[test]
    fn the_error_for_a_state_folder_that_is_not_writable_says_what_to_do() {
        let state = tempfile::tempdir().expect("a folder");
        // File permissions alone would not stop root.
        std::fs::create_dir(state.path().join("lock")).expect("a folder");
        let error = Lock::take(state.path(), "install").expect_err("no file");
        assert!(error.downcast_ref::<Held>().is_none());
        let words = format!("{error:#}");
        let begin = format!("opening the lock {}/lock; make sure that you can write", state.path().display());
        assert!(words.starts_with(&begin) && words.contains("--state-dir: Is a directory"), "{words}");
    }

    #[test]
    fn a_second_run_is_told_who_holds_the_lock() {
        let state = tempfile::tempdir().expect("a folder");
        let first = Lock::take(state.path(), "install").expect("free");
        let error = Lock::take(state.path(), "install").expect_err("held");
        let held = error.downcast_ref::<Held>().expect("held");
        assert!(held.owner.contains(&format!("process {}", std::process::id())), "{}", held.owner);
        drop(first);
        Lock::take(state.path(), "install").expect("free again");
    }

    #[test]
    fn a_lock_held_by_the_child_of_a_dead_process_is_waited_for() {
        let state = tempfile::tempdir().expect("a folder");
        let first = Lock::take(state.path(), "install").expect("free");
        // Simulate a dead owner with a pid above the highest possible one (proc(5), pid_max).
        let path = state.path().join("lock");
        let mine = describe_owner("install");
        let (_, rest) = mine.split_once(" on ").expect("its words");
        let dead = format!("process 4194305 on {rest}");
        std::fs::write(&path, &dead).expect("written");
        let (free, begins) = (AtomicBool::new(false), Barrier::new(2));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                begins.wait();
                Lock::take(state.path(), "install").expect("free after it");
                assert!(free.load(Ordering::SeqCst), "not waited for");
            });
            begins.wait();
            // Give the other thread a chance to take the lock too early.
            std::thread::sleep(Duration::from_millis(100));
            free.store(true, Ordering::SeqCst);
            drop(first);
        });
        // A process on another machine can't be checked.
        assert!(
            has_exited(&dead)
                && !has_exited(&dead.replace(" on ", " on elsewhere-"))
                && !has_exited(&describe_owner("install"))
                && !has_exited("")
        );
    }
}
