//! Runs hapair itself as a child process, which behaves exactly as it would on the command line.

// The child runs on this machine, not through a transport.
#![allow(clippy::disallowed_methods)]

use std::fs::File;
use std::io::{self, PipeReader, Seek as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command};

use rustix::fs::{MemfdFlags, memfd_create};
use rustix::process::{Pid, Signal, kill_process_group};
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

use super::Output;

/// The child gets its own process group, so that a Ctrl-C for the parent doesn't interrupt it.
fn command(args: &[String]) -> Command {
    // This path still works after a package upgrade has replaced the file. It does not exist in the namespace of a rehearsal.
    let own = Path::new("/proc/self/exe");
    let mut command = Command::new(std::env::args_os().next().filter(|_| !own.exists()).unwrap_or_else(|| own.into()));
    command.arg0("hapair").args(args).process_group(0);
    command
}

/// A standard input with this content. It is in memory, because the content may be a password.
fn input(content: &str) -> io::Result<File> {
    let mut file = File::from(memfd_create("input", MemfdFlags::CLOEXEC)?);
    file.write_all(content.as_bytes())?;
    file.rewind()?;
    Ok(file)
}

/// Runs hapair with `args` and waits for it to exit.
pub fn output(args: &[String], stdin: &str) -> io::Result<Output> {
    let output = command(args).stdin(input(stdin)?).output()?;
    Ok(Output { code: output.status.code().unwrap_or(1), stdout: output.stdout, stderr: output.stderr })
}

/// Starts hapair with stdout and stderr in one pipe. The child outlives this process.
pub fn start(args: &[String], stdin: &str, variables: Vec<(&str, String)>) -> io::Result<(Child, PipeReader)> {
    let (reader, writer) = io::pipe()?;
    let child =
        command(args).envs(variables).stdin(input(stdin)?).stdout(writer.try_clone()?).stderr(writer).spawn()?;
    Ok((child, reader))
}

/// A child process that is killed, with its whole process group, when this value is dropped.
#[derive(Debug)]
pub struct ProcessGroup(Child);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // The child may already have exited.
        let _ = kill_process_group(Pid::from_child(&self.0), Signal::KILL);
        let _ = self.0.wait();
    }
}

/// Starts hapair on a new 80x24 pseudo-terminal, and returns the terminal's master side.
pub fn on_terminal(args: &[String]) -> io::Result<(ProcessGroup, File)> {
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
    let master = openpt(flags)?;
    unlockpt(&master)?;
    tcsetwinsize(&master, Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 })?;
    let slave = ioctl_tiocgptpeer(&master, flags)?;
    let mut command = command(args);
    command.env("TERM", "xterm").stdin(slave.try_clone()?).stdout(slave.try_clone()?).stderr(slave);
    Ok((ProcessGroup(command.spawn()?), master.into()))
}
