//! A machine's QEMU process, which must not outlive hapair, however hapair exits.

// An emulator is started and ended here, on this host and not on a node.
#![allow(clippy::disallowed_methods)]

use std::fs::{self, File};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc;
use std::thread;

use anyhow::{Context, Result, anyhow};
use duct::Handle;

use super::super::command::last_lines;

/// A started machine.
#[derive(Debug)]
pub(super) struct Process {
    handle: Arc<Handle>,
}

impl Process {
    /// Starts QEMU; its output goes to the file `log`.
    pub(super) fn start(
        qemu: &Path,
        arguments: &[String],
        environment: &[(String, String)],
        log: &Path,
    ) -> Result<Process> {
        let file = File::create(log).with_context(|| format!("create {}", log.display()))?;
        // With `--pdeathsig`, the kernel kills QEMU when the thread that started it ends, so that no machine is left
        // even when hapair is killed. QEMU is therefore started from a dedicated thread, because the caller's thread
        // may end earlier.
        let words: Vec<_> = ["--pdeathsig".into(), "KILL".into(), "--".into(), qemu.as_os_str().to_owned()]
            .into_iter()
            .chain(arguments.iter().map(Into::into))
            .collect();
        let errors = file.try_clone().context("open QEMU's log twice")?;
        let expression =
            duct::cmd("setpriv", words).stdin_null().stdout_file(file).stderr_file(errors).unchecked().before_spawn(
                |command| {
                    use std::os::unix::process::CommandExt as _;
                    // Only hapair gets Ctrl-C from the terminal, and decides what to do.
                    command.process_group(0);
                    Ok(())
                },
            );
        let expression = environment.iter().fold(expression, |it, (name, value)| it.env(name, value));
        let (tell, told) = mpsc::channel();
        thread::Builder::new()
            .name("machine".to_owned())
            .spawn(move || match expression.start() {
                Ok(handle) => {
                    let handle = Arc::new(handle);
                    let _ = tell.send(Ok(Arc::clone(&handle)));
                    let _ = handle.wait();
                }
                Err(error) => drop(tell.send(Err(error))),
            })
            .context("start a thread for a machine")?;
        let handle =
            told.recv().context("wait for a machine's thread")?.context("start `setpriv qemu-system-x86_64`")?;
        Ok(Process { handle })
    }

    pub(super) fn is_running(&self) -> bool {
        matches!(self.handle.try_wait(), Ok(None))
    }

    /// Kills QEMU and waits until it has exited, so that its disk and its ports are free.
    pub(super) fn end(&self) -> Result<()> {
        if self.is_running() {
            self.handle.kill().context("end a machine's QEMU")?;
            self.handle.wait().context("wait for the end of a machine's QEMU")?;
        }
        Ok(())
    }

    /// The error for a QEMU that exited right after starting, with the last lines of its output.
    pub(super) fn startup_error(log: &Path) -> anyhow::Error {
        let said = fs::read_to_string(log).unwrap_or_default();
        anyhow!("QEMU ended right after its start; its last lines:\n{}", last_lines(&said, 8))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // There is nobody left to report a failure to; the kernel ends the process anyway when the thread ends.
        let _ = self.end();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn a_machine_outlives_the_thread_that_asked_for_it_and_ends_when_told() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let process =
            thread::spawn(move || Process::start(Path::new("sleep"), &["1000".to_owned()], &[], &log).unwrap())
                .join()
                .unwrap();
        thread::sleep(Duration::from_millis(200));
        assert!(process.is_running());
        process.end().unwrap();
        assert!(!process.is_running());
    }

    #[test]
    fn its_output_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let process = Process::start(Path::new("ls"), &["/no/such/file".to_owned()], &[], &log).unwrap();
        while process.is_running() {
            thread::sleep(Duration::from_millis(10));
        }
        assert!(Process::startup_error(&log).to_string().contains("/no/such/file"));
    }
}
