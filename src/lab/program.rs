//! Runs hapair as a user would: as a separate process, with an answers file and options.

// The lab's own programs run on this host and never on a node, so there is no transport for them to go through.
#![allow(clippy::disallowed_methods)]

use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use rustix::io::{FdFlags, fcntl_setfd};

use super::wait::Interrupted;
use super::write_private;
use crate::answers::{Answers, LabProfile, written};
use crate::exit;
use crate::run::cancel::Cancel;
use crate::run::event::Event;
use crate::run::failure::Failure;
use crate::run::journal::{Journal, Line};
use crate::run::setup::{GlobalOptions, Setup};

/// The path of this program's executable, for starting it again.
///
/// A rehearsal takes long enough for a build or an upgrade to replace the file. The running version can then still be
/// started, through an open file descriptor that every child process inherits.
pub(super) fn program_file() -> Result<PathBuf> {
    static OPEN: OnceLock<File> = OnceLock::new();
    let path = std::env::current_exe().context("find hapair's own program file")?;
    if path.exists() {
        return Ok(path);
    }
    let file = File::open("/proc/self/exe").context("open hapair's own program file, which was replaced")?;
    fcntl_setfd(&file, FdFlags::empty()).context("keep hapair's own program file open")?;
    Ok(format!("/proc/self/fd/{}", OPEN.get_or_init(|| file).as_raw_fd()).into())
}

/// hapair, and the options it is started with.
#[derive(Debug, Clone)]
pub struct Program {
    /// The executable; `None` for the currently running program.
    file: Option<PathBuf>,
    /// The answers file to pass.
    pub answers: PathBuf,
    global_options: GlobalOptions,
    state: PathBuf,
    cluster: String,
}

/// How a run ended.
#[derive(Debug)]
pub struct RunResult {
    /// Exit code.
    pub code: u8,
    /// The run's lines in the journal.
    lines: Vec<Line>,
}

impl RunResult {
    /// How many actions changed something.
    pub fn changed(&self) -> usize {
        let done = self.lines.iter().rev().find_map(|line| match line.event {
            Event::RunDone { changed, .. } => Some(changed),
            _ => None,
        });
        done.unwrap_or_default()
    }

    /// The failure that the run reported.
    pub fn failure(&self) -> Option<&Failure> {
        self.lines.iter().rev().find_map(|line| match &line.event {
            Event::Failed(failure) => Some(failure),
            _ => None,
        })
    }
}

impl Program {
    /// Writes the answers file for the pair of a rehearsal.
    pub fn new(file: Option<PathBuf>, setup: &Setup, lab: LabProfile) -> Result<Self> {
        let answers = setup.state.join("answers.yaml");
        write_private(&answers, &written::text(&setup.answers)?)?;
        let global_options = GlobalOptions { lab: Some(lab), ..setup.global_options.clone() };
        Ok(Self { file, answers, global_options, state: setup.state.clone(), cluster: setup.answers.cluster.clone() })
    }

    /// A copy of this program that uses other answers, which are written to a file called `name`.
    pub fn with_answers(&self, answers: &Answers, name: &str) -> Result<Self> {
        let file = self.state.join(name);
        write_private(&file, &written::text(answers)?)?;
        Ok(Self { answers: file, ..self.clone() })
    }

    /// The command line as a user would type it.
    pub fn command_line(&self, command: &str) -> String {
        self.global_options.command(command, &self.answers)
    }

    fn cmd(&self, words: &[&str]) -> Result<duct::Expression> {
        let program = self.file.clone().map_or_else(program_file, Ok)?;
        let mut line: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        line.extend(self.global_options.options(&crate::run::config::Source::File(self.answers.clone())));
        Ok(duct::cmd(program, line).stdin_null().unchecked())
    }

    /// Starts a command, and discards its output.
    pub fn spawn(&self, words: &[&str]) -> Result<duct::Handle> {
        self.cmd(words)?.stdout_null().stderr_null().start().with_context(|| format!("starting hapair {}", words[0]))
    }

    /// Runs a command to completion, and shows its output. Fails if the command can't be started, or on Ctrl-C.
    pub fn run(&self, words: &[&str], cancel: &Cancel) -> Result<RunResult> {
        let before = self.journal()?.len();
        let child = self.cmd(words)?.start().with_context(|| format!("starting hapair {}", words[0]))?;
        let output = loop {
            if let Some(output) = child.wait_timeout(Duration::from_millis(200)).context("waiting for hapair")? {
                break output;
            }
            // The machines are removed as well, so there is no need for a clean stop.
            if cancel.requested() {
                child.kill().context("killing hapair")?;
                bail!(Interrupted);
            }
        };
        let code = output.status.code().and_then(|code| u8::try_from(code).ok());
        let code = code.with_context(|| format!("hapair {} was killed by a signal", words.join(" ")))?;
        let lines = self.journal()?;
        // The journal drops old runs, so it may be shorter than before.
        let lines = if lines.len() > before { lines[before..].to_vec() } else { lines };
        Ok(RunResult { code, lines })
    }

    /// Like [`Program::run`], but the command has to succeed.
    pub fn run_ok(&self, words: &[&str], cancel: &Cancel) -> Result<RunResult> {
        let ran = self.run(words, cancel)?;
        if ran.code != exit::DONE {
            bail!("hapair {} ended with exit code {}", words.join(" "), ran.code);
        }
        Ok(ran)
    }

    fn journal(&self) -> Result<Vec<Line>> {
        Journal::read(&self.state, &self.cluster)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Environment variable that is set when the test runs from a copy of its executable.
    const COPY: &str = "HAPAIR_TEST_COPY";

    #[test]
    fn a_program_whose_file_was_replaced_can_start_itself() {
        let myself = std::env::current_exe().unwrap();
        if std::env::var_os(COPY).is_some() {
            std::fs::remove_file(myself).unwrap();
            let listed = duct::cmd!("sh", "-c", r#""$0" --list"#, program_file().unwrap()).read().unwrap();
            assert!(listed.contains("a_program_whose_file_was_replaced"), "{listed}");
            return;
        }
        assert_eq!(program_file().unwrap(), myself);
        let folder = tempfile::tempdir().unwrap();
        let copy = folder.path().join("copy");
        // A file that this process has open for writing can't be run while another test's child has inherited it (ETXTBSY).
        duct::cmd!("cp", &myself, &copy).run().unwrap();
        duct::cmd!(&copy, "a_program_whose_file_was_replaced").env(COPY, "1").stdout_null().run().unwrap();
        assert!(!copy.exists());
    }
}
