//! A separate namespace for a rehearsal, with its own users, network, mounts and processes. It needs no root, and when
//! hapair ends for whatever reason, the kernel ends everything that was started inside.

// This starts hapair itself and no command on a node.
#![allow(clippy::disallowed_methods)]

use std::env;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::sync::mpsc;
use std::thread;

use anyhow::{Context, Result, anyhow, bail};
use rustix::process::{Pid, Signal, kill_process};
use tokio::signal::unix::{SignalKind, signal};

use crate::lab::command;
use crate::lab::program::program_file;

/// Environment variable that is set inside the namespace, so that the inner hapair knows where it is. The value is what
/// [`enter_command`] returns.
const MARK: &str = "HAPAIR_NAMESPACE";

/// Exit code of a program that was ended by Ctrl-C.
const INTERRUPTED: i32 = 130;

/// A script that runs its remaining arguments inside the namespace. `$$` becomes the process id of the keeper (the
/// `unshare` process), since exec doesn't change the id.
const START: &str = r#"export HAPAIR_NAMESPACE="nsenter --target $$ $0"; exec setpriv --pdeathsig KILL unshare "$@""#;

/// The shell script that is process 1 inside the namespace. Process 1 only receives signals that it handles, so hapair
/// itself must not be process 1. The shell also reaps hapair's orphans. When hapair exits, the shell exits too, which
/// ends everything in the namespace.
const INIT_SCRIPT: &str = r#""$0" "$@"; exit $?"#;

/// Whether this process already runs inside the namespace.
pub fn inside() -> bool {
    env::var_os(MARK).is_some()
}

/// The words to put before a command to run it inside the namespace from another terminal; `None` outside.
pub fn enter_command() -> Option<String> {
    env::var(MARK).ok()
}

/// Runs hapair again inside the namespace, with these arguments (without the program's name) and these additional
/// variables, and returns its exit code.
///
/// This outer process keeps running. Whatever ends it, even a kill, also ends everything inside. The inner hapair gets
/// Ctrl-C from the terminal, and SIGTERM is forwarded to it, so that it can stop cleanly; the second signal of either
/// kind ends everything at once.
pub fn enter_namespace(arguments: &[OsString], variables: &[(&str, &OsStr)]) -> Result<i32> {
    let myself = program_file()?;
    let root = rustix::process::geteuid().is_root();
    let (user, door) = if root {
        (&[][..], "--net --mount")
    } else {
        (&["--user", "--map-root-user"][..], "--user --preserve-credentials --net --mount")
    };
    let flags: Vec<&str> = [user, &["--net", "--pid", "--fork", "--kill-child", "--mount-proc"]].concat();
    allowed(&flags)?;
    let words = ["-c", START, door].into_iter().chain(flags).chain(["sh", "-c", INIT_SCRIPT]).map(OsString::from);
    let words: Vec<OsString> = words.chain([myself.into_os_string()]).chain(arguments.iter().cloned()).collect();
    let mut inner = duct::cmd("sh", words).env("PATH", super::tools::path()).unchecked();
    for (name, value) in variables {
        inner = inner.env(name, value);
    }
    let keeper = forward_signals()?;
    let handle = inner.start().context("start hapair in a namespace of its own with setpriv and unshare")?;
    // If the send fails, the signal thread is gone and nobody needs the process id.
    let _ = keeper.send(handle.pids().first().copied().unwrap_or_default());
    let output = handle.wait().context("wait for hapair in its namespace")?;
    // No exit code means that a signal ended the process. Return what a shell returns after SIGKILL.
    Ok(output.status.code().unwrap_or(128 + 9))
}

/// Tries to create the namespace with a command that does nothing, to say clearly what's wrong if that fails.
fn allowed(flags: &[&str]) -> Result<()> {
    let words: Vec<&str> = flags.iter().copied().chain(["true"]).collect();
    let Err(error) = command::run("try a namespace", "unshare", &words) else { return Ok(()) };
    bail!(
        "{error:#}\nThis system doesn't let you create a namespace. Either start the rehearsal as root, or allow it for all \
         users (as root):\n  sysctl kernel.unprivileged_userns_clone=1    (if that setting exists)\n  sysctl \
         kernel.apparmor_restrict_unprivileged_userns=0    (on Ubuntu)\nIn a container, the container itself must be \
         allowed to create namespaces."
    );
}

/// After this call, the first Ctrl-C or SIGTERM doesn't end this process, and SIGTERM is forwarded to the inner hapair.
/// The caller must send the keeper's process id on the returned channel.
fn forward_signals() -> Result<mpsc::Sender<u32>> {
    let (told, keeper) = mpsc::channel::<u32>();
    let (ready, listening) = mpsc::channel();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().context("listen for signals")?;
    thread::Builder::new()
        .name("signals".to_owned())
        .spawn(move || {
            runtime.block_on(async move {
                let streams =
                    signal(SignalKind::interrupt()).and_then(|first| Ok((first, signal(SignalKind::terminate())?)));
                let (mut interrupt, mut terminate) = match streams {
                    Ok(streams) => streams,
                    Err(error) => return drop(ready.send(Err(error))),
                };
                if ready.send(Ok(())).is_err() {
                    return;
                }
                let mut earlier = false;
                loop {
                    let forward = tokio::select! {
                        // The terminal has already sent SIGINT to the inner hapair.
                        _ = interrupt.recv() => false,
                        _ = terminate.recv() => true,
                    };
                    if earlier {
                        std::process::exit(INTERRUPTED);
                    }
                    earlier = true;
                    if let (true, Ok(pid)) = (forward, keeper.recv()) {
                        // The keeper's child is process 1 inside, and its child is hapair. If hapair can't be
                        // signalled, a second SIGTERM ends everything.
                        let _ = child(pid)
                            .and_then(child)
                            .and_then(|pid| i32::try_from(pid).ok())
                            .and_then(Pid::from_raw)
                            .map(|pid| kill_process(pid, Signal::TERM));
                    }
                }
            });
        })
        .context("start a thread that listens for signals")?;
    listening
        .recv()
        .map_err(|_| anyhow!("the thread that listens for signals has ended"))?
        .context("listen for signals")?;
    Ok(told)
}

/// The process id of a process's first child.
pub(super) fn child(pid: u32) -> Option<u32> {
    let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).ok()?;
    children.split_whitespace().next()?.parse().ok()
}
