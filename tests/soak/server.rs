//! A webhook receiver or a backup repository, which the pair uses for longer than one event.

use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use anyhow::{Result, ensure};

/// A running server. If it is dropped after a failure, the pair's configuration stays unchanged.
pub(crate) struct Server {
    process: Child,
    pub(crate) folder: PathBuf,
}

impl Server {
    /// Returns when `install` has set up `alerts` or `backups`.
    pub(crate) fn start(kind: &str) -> Result<Self> {
        let mut command = Command::new("tests/lab/serve");
        let mut process = command.arg(kind).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut folder = String::new();
        BufReader::new(process.stdout.as_mut().unwrap()).read_line(&mut folder)?;
        ensure!(!folder.is_empty(), "the {kind} could not be set up: {}", process.wait()?);
        Ok(Self { process, folder: folder.trim().into() })
    }

    /// Stops the server, and removes the alerts or backups from the pair.
    pub(crate) fn end(mut self) -> Result<()> {
        let status = self.process.wait()?;
        ensure!(status.success(), "tests/lab/serve: {status}");
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The server's own children end with the namespace of `tests/lab/run`.
        let _ = self.process.kill();
    }
}
