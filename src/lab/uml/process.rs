//! Starts, monitors and kills a machine's process, together with all processes that belong to the machine.

// The process outlives the call that starts it and is killed by its process id, which duct's handle can't do.
#![allow(clippy::disallowed_methods)]

use std::fs::File;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, kill_process};

use super::kernel::Kernel;

/// A running machine, which is process 1 of its own PID namespace. Each process inside the machine is also a process of
/// the host, and all of them end with process 1.
#[derive(Debug)]
pub(super) struct Process {
    /// `unshare`, which waits for the machine.
    keeper: Child,
}

impl Process {
    /// Starts User-Mode Linux with these kernel arguments on one processor. Its files go to `folder`, which has to be
    /// in memory, because the machine's memory is there. `tracer` is from [`super::tracer::library`].
    pub(super) fn start(
        processor: usize,
        kernel: &Kernel,
        arguments: &[String],
        folder: &Path,
        console: &Path,
        tracer: &Path,
    ) -> Result<Process> {
        let log = File::options()
            .create(true)
            .append(true)
            .open(console)
            .with_context(|| format!("open {}", console.display()))?;
        let errors = log.try_clone().context("open the console's file twice")?;
        let keeper = Command::new("unshare")
            .args(["--pid", "--fork", "--kill-child", "taskset", "--cpu-list", &processor.to_string()])
            // The kernel and its programs wake each other at every system call. Batch scheduling keeps the woken
            // process from preempting the other one, for which it would then have to wait.
            .args(["chrt", "--batch", "0", "env"])
            // Set these variables only for the kernel: `unshare` and `env` are host programs that need the host's
            // libraries.
            .arg(format!("LD_LIBRARY_PATH={}", kernel.folder.display()))
            .arg(format!("LD_PRELOAD={}", tracer.display()))
            .arg(&kernel.program)
            .args(arguments)
            .env("PATH", super::tools::path())
            // The kernel writes its control socket to $HOME and the machine's memory to $TMPDIR.
            .env("HOME", folder)
            .env("TMPDIR", folder)
            // The kernel looks for its loader in the current folder.
            .current_dir(&kernel.folder)
            .stdin(Stdio::null())
            .stdout(log)
            .stderr(errors)
            // Only hapair gets Ctrl-C from the terminal, and decides what to do.
            .process_group(0)
            .spawn()
            .context("start a machine with `unshare`")?;
        Ok(Process { keeper })
    }

    pub(super) fn is_running(&mut self) -> bool {
        matches!(self.keeper.try_wait(), Ok(None))
    }

    /// Kills the machine and waits until all its processes are gone, so that its disks are free.
    pub(super) fn end(&mut self) -> Result<()> {
        if !self.is_running() {
            return Ok(());
        }
        // Kill the machine rather than its keeper (`unshare`). The keeper then exits only after the host's kernel has
        // ended all of the machine's processes.
        match machine(self.keeper.id()) {
            Some(pid) => kill_process(pid, Signal::KILL).context("end a machine")?,
            // Not started yet: there is only the keeper, and --kill-child does the rest.
            None => self.keeper.kill().context("end a machine that was just being started")?,
        }
        self.keeper.wait().context("wait for a machine's end")?;
        Ok(())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // There is nobody left to report a failure to, and the end of the namespace ends the machine anyway.
        let _ = self.end();
    }
}

/// The keeper's only child.
fn machine(keeper: u32) -> Option<Pid> {
    Pid::from_raw(i32::try_from(super::namespace::child(keeper)?).ok()?)
}
