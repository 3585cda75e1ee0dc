//! An interactive session with guestfish, which opens a guest's file systems in a small VM of its own.

use std::io::{BufRead as _, Read, Write as _};

use anyhow::{Context as _, Result, anyhow, bail};

use super::host;
use crate::node::process::{Process, Running};

/// From an id range that neither Debian nor systemd assigns, below the ids of `hapair-pygrub`.
const USER_AND_GROUP: &str = "2099999999:2099999999";

pub(crate) struct Guestfish {
    process: Running,
    /// A random string that marks the end of each reply, and that a guest can't guess.
    mark: String,
}

/// Quotes an argument. Within guestfish's double quotes, any byte may be written in hexadecimal.
fn quoted(text: &str) -> String {
    let byte =
        |byte: u8| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("\\x{byte:02x}") };
    format!("\"{}\"", text.bytes().map(byte).collect::<String>())
}

fn line(command: &str, arguments: &[&str]) -> String {
    arguments.iter().fold(command.to_owned(), |line, argument| format!("{line} {}", quoted(argument)))
}

impl Guestfish {
    /// `mode` is `--ro` or `--rw`.
    pub(crate) fn start(mode: &str, images: &[String]) -> Result<Self> {
        let words = ["guestfish", mode, "--no-progress-bars", "--format=raw"]
            .into_iter()
            .chain(images.iter().flat_map(|image| ["--add", image]));
        let process =
            Process::new(words).env([("LIBGUESTFS_BACKEND", "direct"), ("LIBGUESTFS_MEMSIZE", "512")]).start()?;
        let mut fish = Self { process, mark: crate::random::hex::<16>()? };
        // The kernel in libguestfs's VM parses data that a guest has written, so QEMU drops root privileges once it has
        // opened its files.
        let qemu = fish.ask("get-hv", &[])?.concat();
        if host::run(&[&qemu, "-help"])?.contains("\n-runas ") {
            fish.ask("config", &["-runas", USER_AND_GROUP])?;
        } else {
            fish.ask("config", &["-run-with", &format!("user={USER_AND_GROUP}")])?;
        }
        fish.ask("config", &["-sandbox", "on,obsolete=deny,spawn=deny"])?;
        fish.ask("run", &[])?;
        Ok(fish)
    }

    /// Runs a command and returns the lines of its reply. A command prefixed with `-` may fail.
    pub(crate) fn ask(&mut self, command: &str, arguments: &[&str]) -> Result<Vec<String>> {
        // Ignore a write error: if guestfish has exited, its own error message says why.
        let _ = writeln!(
            self.process.input.as_ref().context("guestfish has ended")?,
            "{}\necho {}",
            line(command, arguments),
            self.mark
        );
        let mut answer = Vec::new();
        for line in (&mut self.process.output).split(b'\n') {
            let line = String::from_utf8_lossy(&line?).into_owned();
            if line == self.mark {
                return Ok(answer);
            }
            answer.push(line);
        }
        self.finish()?;
        bail!("guestfish has ended too early; try again")
    }

    pub(crate) fn is_true(&mut self, command: &str, arguments: &[&str]) -> Result<bool> {
        Ok(self.ask(command, arguments)? == ["true"])
    }

    /// Runs a final command that writes a file to `-`, and returns that output.
    pub(super) fn stream(&mut self, command: &str, path: &str) -> Result<impl Read> {
        writeln!(self.process.input.take().context("guestfish has ended")?, "{} -", line(command, &[path]))?;
        Ok(&mut self.process.output)
    }

    pub(super) fn finish(&mut self) -> Result<()> {
        let output = self.process.finish()?;
        host::succeeded("guestfish", &output)
            .map(drop)
            .map_err(|why| anyhow!("{why}; if it does not start at all, run libguestfs-test-tool on {}", host::name()))
    }
}
