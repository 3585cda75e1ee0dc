//! This machine as a node, and the local programs that the node layer itself needs.

use std::ffi::OsString;
use std::io::{self, Read as _, Seek as _};
use std::os::unix::process::CommandExt as _;
use std::time::{Duration, Instant};

use rustix::fs::{MemfdFlags, OFlags, fcntl_setfl, memfd_create};

use super::wrap::Wrapped;
use super::{Cmd, Output, Transport, TransportError};

/// How long we keep waiting after the command's own timeout before we give up.
pub(super) const GRACE: Duration = Duration::from_secs(30);

/// Runs commands on this machine.
#[derive(Debug, Default)]
pub struct Local {
    sudo: bool,
}

impl Local {
    /// This machine, as the current user.
    pub fn new() -> Self {
        Self::default()
    }

    /// Runs everything as root, through `sudo -n`.
    #[must_use]
    pub fn sudo(mut self, sudo: bool) -> Self {
        self.sudo = sudo;
        self
    }
}

impl Transport for Local {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        let wrapped = Wrapped::new(cmd, self.sudo)?;
        let start = Instant::now();
        let raw = run(wrapped.argv(), &cmd.stdin, cmd.timeout + GRACE)
            .map_err(|e| TransportError::Unreachable(format!("sh can't be started: {e}")))?
            .ok_or_else(|| {
                TransportError::Dropped(format!("the command did not end within {} s", (cmd.timeout + GRACE).as_secs()))
            })?;
        let (mut out, mut err) = (wrapped.stream(), wrapped.stream());
        out.push(&raw.stdout);
        err.push(&raw.stderr);
        wrapped.open(out, err, start.elapsed())
    }
}

/// Runs a program on this machine without the wrapper; `None` when it took too long and was killed.
///
/// The program has its own process group, so Ctrl-C in our terminal does not reach it. Output goes to anonymous files,
/// because a daemon that holds a pipe open could keep us waiting forever.
// Processes are started here; clippy forbids it everywhere else.
#[allow(clippy::disallowed_methods)]
pub(super) fn run<S: Into<OsString> + Clone>(words: &[S], stdin: &[u8], limit: Duration) -> io::Result<Option<Output>> {
    let [program, args @ ..] = words else {
        return Err(io::Error::from(io::ErrorKind::InvalidInput));
    };
    let (mut stdout, mut stderr) = (anonymous_file()?, anonymous_file()?);
    let program: OsString = program.clone().into();
    let mut run = duct::cmd(program, args.iter().cloned())
        .stdout_file(stdout.try_clone()?)
        .stderr_file(stderr.try_clone()?)
        .unchecked()
        .before_spawn(|command| {
            command.process_group(0);
            Ok(())
        });
    // An empty input needs no thread to write it.
    run = if stdin.is_empty() { run.stdin_null() } else { run.stdin_bytes(stdin) };
    let handle = run.start()?;
    let Some(status) = handle.wait_timeout(limit)?.map(|done| done.status) else {
        handle.kill()?;
        return Ok(None);
    };
    let mut output = Output { code: code(status), ..Output::default() };
    stdout.rewind()?;
    stdout.read_to_end(&mut output.stdout)?;
    stderr.rewind()?;
    stderr.read_to_end(&mut output.stderr)?;
    Ok(Some(output))
}

/// An anonymous file. It is in memory, or a node with a full disk would see no output at all. It is opened for
/// appending, so that a program that reopens `/dev/stderr` leaves no hole in the file.
pub(super) fn anonymous_file() -> io::Result<std::fs::File> {
    let file = memfd_create("output", MemfdFlags::CLOEXEC)?;
    fcntl_setfl(&file, OFlags::APPEND)?;
    Ok(file.into())
}

pub(super) fn code(status: std::process::ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt as _;
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn every_exit_code_comes_with_its_output() {
        for code in [0, 3, 124, 126, 127, 137, 255] {
            let cmd = Cmd::read_sh("printf out; printf err >&2; exit $1", [code.to_string()]);
            let out = Local::new().exec(&cmd).unwrap();
            assert_eq!((out.code, out.line(), out.errors()), (code, "out".into(), "err".into()));
        }
        let out = Local::new().exec(&Cmd::read(["no-such-program"])).unwrap();
        assert_eq!(out.code, 127);
        assert!(out.errors().contains("no-such-program"));
    }

    #[test]
    fn the_output_needs_no_room_on_a_disk() {
        let out = run(&["stat", "-L", "-f", "-c", "%T", "/dev/stdout", "/dev/stderr"], b"", GRACE).unwrap().unwrap();
        assert_eq!(out.stdout, b"tmpfs\ntmpfs\n");
    }

    #[test]
    fn a_megabyte_goes_in_and_out() {
        let bytes: Vec<u8> = (0..=255).cycle().take(1_048_576).collect();
        let out = Local::new().exec(&Cmd::read_sh("tee /dev/stderr", [""; 0]).stdin(bytes.clone())).unwrap();
        assert!(out.stdout == bytes && out.stderr == bytes);
        // Input that the command does not read does no harm.
        assert!(Local::new().exec(&Cmd::read(["true"]).stdin(bytes)).unwrap().ok());
    }

    #[test]
    fn time_is_up_on_the_node() {
        let second = Duration::from_secs(1);
        let out = Local::new().exec(&Cmd::read(["sleep", "1000"]).timeout(second)).unwrap();
        assert_eq!(out.code, 124);
        assert_eq!(Local::new().exec(&Cmd::read(["exit", "4"]).timeout(second)).unwrap().code, 127);
        assert_eq!(run(&["sleep", "1000"], b"", second).unwrap(), None);
    }

    #[test]
    fn a_daemon_that_keeps_its_output_open_does_not_hold_us_up() {
        // The daemon runs as long as the folder exists, so waiting for the daemon would take forever.
        let folder = tempfile::tempdir().unwrap();
        let daemon = r#"while [ -d "$1" ]; do sleep 0.1; done & echo started"#;
        let out = Local::new().exec(&Cmd::read_sh(daemon, [folder.path().to_str().unwrap()])).unwrap();
        assert_eq!(out.line(), "started");
    }

    #[test]
    fn it_speaks_english_and_batches() {
        let reads = [Cmd::read_sh("echo $LC_ALL", [""; 0]), Cmd::read(["false"])];
        let outs = Local::new().exec_all(&reads).unwrap();
        assert_eq!((outs[0].line(), outs[1].code), ("C".to_owned(), 1));
    }
}
