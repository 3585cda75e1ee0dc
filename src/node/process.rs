//! A program that a job starts on its own node. Unlike a [`super::Cmd`] it may run for days, and its output is a stream.

// It runs on this machine, and not through a transport.
#![allow(clippy::disallowed_methods)]

use std::fs::File;
use std::io::{self, BufReader, Read as _, Seek as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Result, ensure};
use rustix::process::{Pid, Signal, kill_process};

use super::Output;
use super::local::{code, nameless};

/// A program that has not been started yet.
#[derive(Debug)]
pub struct Process(Command);

/// One that runs. It is interrupted when this is dropped.
#[derive(Debug)]
pub struct Running {
    child: Child,
    /// Its standard input.
    pub input: Option<ChildStdin>,
    /// Its standard output.
    pub output: BufReader<ChildStdout>,
    errors: File,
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

    /// With these variables beside our own.
    #[must_use]
    pub fn env<'a>(mut self, variables: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        self.0.envs(variables);
        self
    }

    /// In this folder.
    #[must_use]
    pub fn folder(mut self, folder: &Path) -> Self {
        self.0.current_dir(folder);
        self
    }

    /// Runs it to its end. If it can't be started, the code is 127, as in a shell.
    pub fn output(self) -> Output {
        self.output_with(b"")
    }

    /// The same with this on standard input.
    pub fn output_with(mut self, input: &[u8]) -> Output {
        // Files and not pipes, which a daemon that it starts would hold open.
        let mut run = || {
            let (mut stdin, mut stdout, mut stderr) = (nameless()?, nameless()?, nameless()?);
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

    /// Starts it, with pipes for its input and output.
    ///
    /// # Errors
    /// When it can't be started.
    pub fn start(mut self) -> io::Result<Running> {
        let errors = nameless()?;
        let started = self.0.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors.try_clone()?).spawn();
        let mut child = started.map_err(|error| self.failed(&error))?;
        let output = child.stdout.take().ok_or_else(|| io::Error::other("there is no pipe"))?;
        Ok(Running { input: child.stdin.take(), output: BufReader::with_capacity(1 << 16, output), child, errors })
    }

    /// Runs it in place of this process, and returns only if that fails.
    pub fn replace_this(mut self) -> io::Error {
        let error = self.0.exec();
        self.failed(&error)
    }

    fn failed(&self, error: &io::Error) -> io::Error {
        io::Error::new(error.kind(), format!("{} can't be started: {error}", self.0.get_program().display()))
    }
}

impl Running {
    /// Whether it has ended.
    pub fn has_ended(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }

    /// Asks it to end. SIGINT is the one signal at which every release of restic removes its lock.
    pub fn interrupt(&mut self) {
        if !self.has_ended() {
            let _ = kill_process(Pid::from_child(&self.child), Signal::INT);
        }
    }

    /// Waits for its end, and returns its exit code and its errors. Output that was not read is dropped.
    ///
    /// # Errors
    /// When its pipe can't be read.
    pub fn finish(&mut self) -> io::Result<Output> {
        self.input = None;
        io::copy(&mut self.output, &mut io::sink())?;
        Ok(Output { code: code(self.child.wait()?), stdout: Vec::new(), stderr: content(&mut self.errors)? })
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.interrupt();
        let _ = self.finish();
    }
}

/// Runs a program, and returns its output; or what it has said, as an error.
pub fn run(words: &[&str]) -> Result<String> {
    succeeded(words.first().unwrap_or(&""), &Process::new(words).output())
}

/// The same for a program that has ended.
pub fn succeeded(program: &str, output: &Output) -> Result<String> {
    let said = one_line(&output.errors());
    ensure!(
        output.ok(),
        "{}",
        if said.is_empty() { format!("{program} has ended with code {}", output.code) } else { said }
    );
    Ok(output.line())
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
}
