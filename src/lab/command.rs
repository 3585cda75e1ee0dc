//! Runs the host's programs for the lab, with errors that a reader can act on.

// The lab's own programs run on this host and never on a node, so there is no transport for them to go through.
#![allow(clippy::disallowed_methods)]

use std::ffi::OsStr;
use std::fmt::Write as _;

use anyhow::{Context, Result, bail};

/// How many of a failed command's last lines are shown.
const LAST_LINES: usize = 8;

/// What users other than root need in addition, to build an image whose files belong to root.
pub const TOOLS_WITHOUT_ROOT: &[(&str, &str)] = &[("fakeroot", "fakeroot"), ("newuidmap", "uidmap")];

/// A message that lists the missing programs of an engine and their Debian packages; `None` if none are missing.
pub(super) fn missing(engine: &str, tools: &[(&str, &str)], is_there: impl Fn(&str) -> bool) -> Option<String> {
    let others: &[(&str, &str)] = if rustix::process::geteuid().is_root() { &[] } else { TOOLS_WITHOUT_ROOT };
    let absent = tools.iter().chain(others).filter(|(program, _)| !is_there(program));
    let (programs, mut packages): (Vec<&str>, Vec<&str>) = absent.copied().unzip();
    if programs.is_empty() {
        return None;
    }
    packages.sort_unstable();
    packages.dedup();
    Some(format!(
        "A rehearsal with {engine} needs programs that aren't installed: {}.\nInstall them (as root), then try again:\n  apt-get install --no-install-recommends {}",
        programs.join(", "),
        packages.join(" ")
    ))
}

/// Runs a program and returns its standard output. `doing` describes the purpose, for messages ("unpack the root
/// tree").
///
/// # Errors
/// When the program can't be started, or exits with a code other than 0. The error includes the command, the exit code
/// and the last lines of output.
pub fn run<S: AsRef<OsStr>>(doing: &str, program: &str, arguments: &[S]) -> Result<String> {
    run_with_input(doing, program, arguments, &[])
}

/// Like [`run`], with bytes for the program's standard input.
pub fn run_with_input<S: AsRef<OsStr>>(doing: &str, program: &str, arguments: &[S], input: &[u8]) -> Result<String> {
    let words: Vec<&OsStr> = arguments.iter().map(AsRef::as_ref).collect();
    let output = duct::cmd(program, &words)
        .stdin_bytes(input)
        .stdout_capture()
        .stderr_capture()
        .unchecked()
        // Users read these messages and the lab sometimes parses them, so the language must not depend on who runs hapair.
        .env("LC_ALL", "C.UTF-8")
        .run()
        .with_context(|| format!("{doing}: can't start {program} (is it installed, and in PATH?)"))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let mut line = program.to_owned();
    for word in &words {
        let _ = write!(line, " {}", word.to_string_lossy());
    }
    // mmdebstrap and apt report errors on standard error, dpkg-like tools sometimes on standard output.
    let output_text = if output.stderr.is_empty() { &output.stdout } else { &output.stderr };
    bail!(
        "{doing}: this command failed ({}):\n  {line}\n{}",
        output.status,
        last_lines(&String::from_utf8_lossy(output_text), LAST_LINES)
    );
}

/// The last lines of a text, indented for an error message.
pub fn last_lines(text: &str, count: usize) -> String {
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    let mut out = String::new();
    for line in &lines[lines.len().saturating_sub(count)..] {
        let _ = writeln!(out, "  | {line}");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_purpose_the_command_and_its_output() {
        let error = run("list a test folder", "ls", &["/no/such/folder"]).unwrap_err().to_string();
        assert!(error.contains("list a test folder"), "{error}");
        assert!(error.contains("ls /no/such/folder"), "{error}");
        assert!(error.contains("| ls:"), "{error}");
    }

    #[test]
    fn the_last_lines_skip_empty_ones() {
        assert_eq!(last_lines("a\n\nb\nc\n", 2), "  | b\n  | c\n");
    }
}
