//! A program that a job starts on its own node. Unlike a [`super::Cmd`], a process may run for days, and its output is
//! a stream.

// The program runs on this machine, not through a transport.
#![allow(clippy::disallowed_methods)]

use std::fs::File;
use std::io::{self, BufReader, PipeReader, Read as _, Seek as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Result, ensure};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::process::{Pid, Signal, kill_process};

use super::Output;
use super::local::{anonymous_file, code};

/// A program that has not been started yet.
#[derive(Debug)]
pub struct Process(Command);

/// A running program, which is interrupted when this value is dropped.
#[derive(Debug)]
pub struct Running {
    child: Child,
    pub input: Option<ChildStdin>,
    pub output: BufReader<ChildStdout>,
    errors: Errors,
    /// The signal that asks the program to end.
    stop: Signal,
}

/// Where the error output of a running program goes.
#[derive(Debug)]
enum Errors {
    All(File),
    Last(Arc<Tail>),
}

/// The last [`Tail::BYTES`] that were written into a pipe.
#[derive(Debug)]
struct Tail {
    pipe: PipeReader,
    bytes: Mutex<Vec<u8>>,
}

impl Tail {
    /// This is also the capacity of a pipe, so one read empties the pipe.
    const BYTES: usize = 64 << 10;

    /// Reads the pipe in the background, until its last writer has closed it.
    fn follow(pipe: PipeReader) -> io::Result<Arc<Self>> {
        rustix::io::ioctl_fionbio(&pipe, true)?;
        let tail = Arc::new(Self { pipe, bytes: Mutex::default() });
        let shared = Arc::clone(&tail);
        std::thread::Builder::new().spawn(move || {
            while shared.read_more() {
                let _ = poll(&mut [PollFd::new(&shared.pipe, PollFlags::IN)], None);
            }
        })?;
        Ok(tail)
    }

    /// Never waits. Returns false at the end of the pipe.
    fn read_more(&self) -> bool {
        let (mut bytes, mut more) = (self.bytes.lock().unwrap_or_else(PoisonError::into_inner), vec![0; Self::BYTES]);
        let count = match (&self.pipe).read(&mut more) {
            Ok(count) => count,
            Err(error) => return matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted),
        };
        bytes.extend(&more[..count]);
        let excess = bytes.len().saturating_sub(Self::BYTES);
        bytes.drain(..excess);
        count > 0
    }

    /// Does not wait for the end of the pipe, because a daemon may hold it open.
    fn content(&self) -> Vec<u8> {
        self.read_more();
        self.bytes.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Process {
    /// The program, and its arguments.
    pub fn new<S: AsRef<str>>(words: impl IntoIterator<Item = S>) -> Self {
        let mut words = words.into_iter();
        let mut command = Command::new(words.next().as_ref().map_or("", AsRef::as_ref));
        for word in words {
            command.arg(word.as_ref());
        }
        Self(command)
    }

    /// Adds environment variables to the inherited ones.
    #[must_use]
    pub fn env<'a>(mut self, variables: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        self.0.envs(variables);
        self
    }

    /// Sets the working directory.
    #[must_use]
    pub fn folder(mut self, folder: &Path) -> Self {
        self.0.current_dir(folder);
        self
    }

    /// Runs the program and waits for it to exit. If the program can't be started, the exit code is 127, as in a shell.
    pub fn output(self) -> Output {
        self.output_with(b"")
    }

    /// Like [`Self::output`], with `input` on standard input.
    pub fn output_with(mut self, input: &[u8]) -> Output {
        // Use files rather than pipes, which a daemon started by the program would hold open.
        let mut run = || {
            let (mut stdin, mut stdout, mut stderr) = (anonymous_file()?, anonymous_file()?, anonymous_file()?);
            stdin.write_all(input)?;
            stdin.rewind()?;
            let status = self.0.stdin(stdin).stdout(stdout.try_clone()?).stderr(stderr.try_clone()?).status()?;
            Ok(Output { code: code(status), stdout: content(&mut stdout)?, stderr: content(&mut stderr)? })
        };
        run().unwrap_or_else(|error| Output {
            code: 127,
            stdout: Vec::new(),
            stderr: self.failed(&error).to_string().into_bytes(),
        })
    }

    /// Starts the program with pipes for its standard input and output.
    pub fn start(self) -> io::Result<Running> {
        // Use a file rather than a pipe, so that a program that outlives this process can still write errors and clean
        // up.
        let file = anonymous_file()?;
        // SIGINT is the one signal at which every release of restic removes its lock.
        self.spawn(file.try_clone()?.into(), Errors::All(file), Signal::INT)
    }

    /// Starts a program whose error output comes from an untrusted machine. Only the last 64 KiB of that output are
    /// stored.
    pub fn start_untrusted(self) -> io::Result<Running> {
        let (reader, writer) = io::pipe()?;
        // Use SIGTERM: if a script started hapair in the background, ssh inherits an ignored SIGINT.
        self.spawn(writer.into(), Errors::Last(Tail::follow(reader)?), Signal::TERM)
    }

    fn spawn(mut self, stderr: Stdio, errors: Errors, stop: Signal) -> io::Result<Running> {
        let started = self.0.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr).spawn();
        let mut child = started.map_err(|error| self.failed(&error))?;
        let output = child.stdout.take().ok_or_else(|| io::Error::other("there is no pipe"))?;
        Ok(Running {
            input: child.stdin.take(),
            output: BufReader::with_capacity(1 << 16, output),
            child,
            errors,
            stop,
        })
    }

    /// Replaces this process with the program (exec). Returns only on failure.
    pub fn replace_this(mut self) -> io::Error {
        let error = self.0.exec();
        self.failed(&error)
    }

    fn failed(&self, error: &io::Error) -> io::Error {
        io::Error::new(error.kind(), format!("{} can't be started: {error}", self.0.get_program().display()))
    }
}

impl Running {
    pub fn has_ended(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }

    /// Asks the program to end.
    pub fn interrupt(&mut self) {
        if !self.has_ended() {
            let _ = kill_process(Pid::from_child(&self.child), self.stop);
        }
    }

    /// Waits for the program to exit, and returns its exit code and error output. Unread standard output is discarded.
    pub fn finish(&mut self) -> io::Result<Output> {
        self.input = None;
        io::copy(&mut self.output, &mut io::sink())?;
        let code = code(self.child.wait()?);
        let stderr = match &mut self.errors {
            Errors::All(file) => content(file)?,
            Errors::Last(tail) => tail.content(),
        };
        Ok(Output { code, stdout: Vec::new(), stderr })
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.interrupt();
        let _ = self.finish();
    }
}

/// Runs a program and returns its trimmed standard output. If the program fails, its error output becomes the error.
pub fn run(words: &[&str]) -> Result<String> {
    succeeded(words.first().unwrap_or(&""), &Process::new(words).output())
}

/// Like [`run`], for the output of a program that has already exited.
pub fn succeeded(program: &str, output: &Output) -> Result<String> {
    let said = one_line(&output.errors());
    ensure!(
        output.ok(),
        "{}",
        if said.is_empty() { format!("{program} has ended with code {}", output.code) } else { said }
    );
    Ok(output.line())
}

/// Seconds since this machine has booted.
pub fn uptime() -> Result<u64> {
    Ok(std::fs::read_to_string("/proc/uptime")?.split('.').next().unwrap_or_default().parse()?)
}

/// The words of a text, on one line.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn content(file: &mut File) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::io::BufRead as _;

    use super::*;

    #[test]
    fn a_missing_program_is_an_answer_and_a_dropped_one_ends() {
        let missing = Process::new(["no-such-program"]).output();
        assert!(missing.code == 127 && missing.errors().starts_with("no-such-program can't be started"));
        assert_eq!(Process::new(["cat"]).output_with(b"in").line(), "in");

        let mut cat = Process::new(["sh", "-c", "echo $$; exec cat"]).start().unwrap();
        let pid = (&mut cat.output).lines().next().unwrap().unwrap();
        drop(cat);
        assert!(!Path::new("/proc").join(pid).exists());
    }

    #[test]
    fn only_the_end_of_an_untrusted_error_output_is_kept_and_a_daemon_is_not_waited_for() {
        // The daemon lives as long as the folder.
        let folder = tempfile::tempdir().unwrap();
        let script = r#"while [ -d "$1" ]; do sleep 0.1; done >&2 & head -c 5000000 /dev/zero >&2; echo cause >&2"#;
        let words = ["sh", "-c", script, "sh", folder.path().to_str().unwrap()];
        let errors = Process::new(words).start_untrusted().unwrap().finish().unwrap().stderr;
        assert_eq!(errors.len(), 64 << 10);
        assert!(errors.ends_with(b"\0cause\n"));
    }

    #[test]
    fn a_connection_is_ended_although_it_ignores_sigint() {
        let mut running = Process::new(["sh", "-c", "trap '' INT; echo; exec sleep 60"]).start_untrusted().unwrap();
        io::BufRead::read_line(&mut running.output, &mut String::new()).unwrap();
        running.interrupt();
        assert_ne!(running.finish().unwrap().code, 0);
    }
}
