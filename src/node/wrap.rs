//! The wrapper around every command, shared by [`super::ssh`] and [`super::local`].
//!
//! SSH loses the output of a command that ends with 127 or by a signal, and cannot distinguish either
//! from a broken connection. So the exit code comes back in band, on standard error, after a nonce that
//! is unique to each call; if it is missing, the result of the command is unknown. Standard output ends with
//! the same nonce: then it is complete, even if a daemon that the command started still holds it open.
//! Both streams begin with the nonce too, so that the output of a login shell's start-up files can be cut off.

use std::time::Duration;

use super::{Cmd, Effect, Output, TransportError, quote};
use crate::random;

/// `printf` is a shell builtin, so the frame costs no fork. Where there is no `timeout` at all (coreutils before 7.0), the words
/// before `env` are dropped: then only the caller stops waiting.
const SCRIPT: &str = concat!(
    r#"n=$1; shift; case $1 in timeout) command -v timeout >/dev/null || while [ "$1" != env ]; do shift; done;; esac; "#,
    r#"printf "%s<\n" "$n"; printf "%s<\n" "$n" >&2; "$@"; c=$?; "#,
    r#"printf "\n%s .\n" "$n"; printf "\n%s %d\n" "$n" "$c" >&2"#,
);

/// A line that precedes the command and detects a non-POSIX login shell. csh would run the lines of a quoted script one
/// by one, and fish would change its backslashes. The two compared words differ only in a POSIX shell.
const SHELL_CHECK: &str = r#"test '\\' = "\\" && exec sh -c 'echo "not a POSIX shell: $SHELL" >&2'"#;
const WRONG_SHELL: &str = "not a POSIX shell: ";

/// A busy node may take longer than the 25 seconds after which `systemctl` gives up, although the request is still carried out.
pub const SYSTEMD_BUS_TIMEOUT: &str = "SYSTEMD_BUS_TIMEOUT=300";

/// The process name of the wrapper around a write command. A later run uses this name to find commands of an
/// interrupted run that are still running on the node (`src/run/record/read.sh`).
pub const WRITE_PROCESS_NAME: &str = "hapair-order";

/// A command in its wrapper.
#[derive(Debug)]
pub struct Wrapped {
    nonce: String,
    argv: Vec<String>,
    limit: Duration,
}

impl Wrapped {
    /// Wraps a command; with `sudo`, all of it runs as root.
    pub fn new(cmd: &Cmd, sudo: bool) -> Result<Self, TransportError> {
        cmd.is_runnable()?;
        let nonce = random::hex::<16>().map_err(|error| TransportError::Refused(error.to_string()))?;
        Ok(Self::with_nonce(cmd, sudo, nonce))
    }

    fn with_nonce(cmd: &Cmd, sudo: bool, nonce: String) -> Self {
        let mut argv: Vec<String> = Vec::new();
        if sudo {
            argv.extend(["sudo", "-n"].map(str::to_owned));
        }
        let name = if cmd.effect == Effect::Write { WRITE_PROCESS_NAME } else { "sh" };
        argv.extend(["sh", "-c", SCRIPT, name, &nonce].map(str::to_owned));
        // A command that ignores SIGTERM is killed ten seconds later. `timeout 0` would mean no limit.
        let seconds = cmd.timeout.as_secs() + u64::from(cmd.timeout.subsec_nanos() > 0);
        argv.extend(["timeout", "-k", "10", &seconds.max(1).to_string()].map(str::to_owned));
        // Programs print English messages, whatever the node's language. `env` also makes sure that
        // a program runs and not a shell builtin.
        argv.extend(["env", "LC_ALL=C", SYSTEMD_BUS_TIMEOUT].map(str::to_owned));
        argv.extend(cmd.argv.iter().cloned());
        Self { nonce, argv, limit: cmd.timeout }
    }

    /// Program and arguments.
    pub fn argv(&self) -> &[String] {
        &self.argv
    }

    /// The wrapped command as text for a login shell, preceded by the shell check.
    pub fn line(&self) -> String {
        format!("{SHELL_CHECK}\n{}", quote::line(&self.argv))
    }

    /// The suffix of the marker line before the output, and the prefix of the marker line after the output.
    pub(super) fn frame(&self) -> (String, String) {
        (format!("{}<", self.nonce), format!("{} ", self.nonce))
    }

    /// An empty buffer for the command's standard output or standard error.
    pub(super) fn stream(&self) -> Stream {
        let begin = format!("{}<\n", self.nonce).into_bytes();
        let end = format!("\n{} ", self.nonce).into_bytes();
        Stream { begin, end, bytes: Vec::new(), seen: 0 }
    }

    /// The result of the command without its frame; `took` is how long it ran.
    ///
    /// # Errors
    /// [`TransportError::Sudo`] when sudo refused or is not installed, [`TransportError::Dropped`] when the frame is incomplete.
    pub(super) fn open(&self, stdout: Stream, stderr: Stream, took: Duration) -> Result<Output, TransportError> {
        let code = stderr.word().and_then(|word| word.parse().ok());
        let (Some(mut code), true) = (code, stdout.word().is_some()) else {
            return Err(missing(&stderr.bytes));
        };
        // The command ignored SIGTERM and was killed, and `timeout` died with it.
        if code == 137 && took >= self.limit {
            code = Output::TIMED_OUT;
        }
        Ok(Output { code, stdout: stdout.into_bytes(), stderr: stderr.into_bytes() })
    }
}

fn missing(stderr: &[u8]) -> TransportError {
    let text = String::from_utf8_lossy(stderr);
    let text = text.trim();
    let refused = |line: &str| line.starts_with("sudo: ") || line.contains("not in the sudoers file");
    if text.lines().any(refused) {
        let hint = if text.contains("tty") {
            "remove `requiretty` from its sudoers file"
        } else {
            "allow this user NOPASSWD in its sudoers file, or log in as root"
        };
        return TransportError::Sudo(format!("{text}; {hint}"));
    }
    // A fresh Debian where root has a password has no sudo; the wording of the error depends on the user's login shell.
    if text.lines().any(|line| line.contains("sudo: not found") || line.contains("sudo: command not found")) {
        return TransportError::Sudo(format!("{text}; install the package sudo on the node, or log in as root"));
    }
    if let Some(shell) = text.lines().find_map(|line| line.strip_prefix(WRONG_SHELL)) {
        return TransportError::Shell(shell.to_owned());
    }
    let last = text.lines().last().unwrap_or_default();
    let said = if last.is_empty() { String::new() } else { format!("; its last output was: {last}") };
    TransportError::Dropped(format!("the command did not report its exit code{said}"))
}

/// One output stream of a wrapped command, as it arrives.
#[derive(Debug)]
pub(super) struct Stream {
    begin: Vec<u8>,
    end: Vec<u8>,
    bytes: Vec<u8>,
    seen: usize,
}

impl Stream {
    /// Adds the bytes that were read; true once the frame is closed.
    pub(super) fn push(&mut self, read: &[u8]) -> bool {
        self.bytes.extend_from_slice(read);
        if self.closed().is_some() {
            return true;
        }
        // The end marker may arrive in two pieces, so its possible beginning is searched again.
        self.seen = self.bytes.len().saturating_sub(self.end.len() + 16);
        false
    }

    /// Where the end of the frame begins, and where the word in it begins and ends.
    fn closed(&self) -> Option<(usize, usize, usize)> {
        let start = self.seen + find(self.bytes.get(self.seen..)?, &self.end)?;
        let word = start + self.end.len();
        let len = self.bytes[word..].iter().position(|b| *b == b'\n')?;
        Some((start, word, word + len))
    }

    fn word(&self) -> Option<&str> {
        let (_, start, end) = self.closed()?;
        std::str::from_utf8(&self.bytes[start..end]).ok()
    }

    /// The output without the frame. Output of a daemon that follows the frame belongs to the command.
    fn into_bytes(mut self) -> Vec<u8> {
        if let Some((start, _, end)) = self.closed() {
            self.bytes.drain(start..=end);
        }
        if let Some(start) = find(&self.bytes, &self.begin) {
            self.bytes.drain(..start + self.begin.len());
        }
        self.bytes
    }
}

fn find(bytes: &[u8], mark: &[u8]) -> Option<usize> {
    bytes.windows(mark.len()).position(|window| window == mark)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn wrapped(cmd: &Cmd, sudo: bool) -> Wrapped {
        Wrapped::with_nonce(cmd, sudo, "NONCE".to_owned())
    }

    fn open(stdout: &[u8], stderr: &[u8], took: u64) -> Result<Output, TransportError> {
        let wrapped = wrapped(&Cmd::read(["x"]), false);
        let (mut out, mut err) = (wrapped.stream(), wrapped.stream());
        // Byte by byte.
        for byte in stdout {
            out.push(&[*byte]);
        }
        for byte in stderr {
            err.push(&[*byte]);
        }
        wrapped.open(out, err, Duration::from_secs(took))
    }

    #[test]
    fn a_command_has_its_time_limit_and_its_language() {
        let cmd = Cmd::read(["ls", "a b"]).timeout(Duration::from_millis(1500));
        for sudo in [false, true] {
            let line = wrapped(&cmd, sudo).line();
            let (head, tail) = line.split_once(" sh NONCE ").unwrap();
            assert_eq!(head.contains("\nsudo -n sh -c 'n=$1;"), sudo);
            assert_eq!(tail, "timeout -k 10 2 env LC_ALL=C SYSTEMD_BUS_TIMEOUT=300 ls 'a b'");
        }
        let zero = wrapped(&cmd.timeout(Duration::ZERO), false);
        assert!(zero.argv().contains(&"1".to_owned()));
    }

    #[test]
    fn the_frame_is_taken_off_exactly() {
        let out = open(b"NONCE<\n\0\xff\nNONCE .\n", b"NONCE<\noops\n\nNONCE 127\n", 0).unwrap();
        assert_eq!(out, Output { code: 127, stdout: b"\0\xff".to_vec(), stderr: b"oops\n".to_vec() });
        let out = open(b"NONCE<\n\nNONCE .\nlater", b"NONCE<\n\nNONCE 255\nlater", 0).unwrap();
        assert_eq!(out, Output { code: 255, stdout: b"later".to_vec(), stderr: b"later".to_vec() });
        let out = open(b"NONCE<\nx NONCE .\n\nNONCE<\n\nNONCE .\n", b"NONCE<\n\nNONC\nNONCE 0\n", 0).unwrap();
        assert_eq!((out.text(), out.errors()), ("x NONCE .\n\nNONCE<\n".into(), "\nNONC".into()));
        let out = open(b"Welcome!\nNONCE<\nx\nNONCE .\n", b"rc: noNONCE<\ny\nNONCE 0\n", 0).unwrap();
        assert_eq!((out.text(), out.errors()), ("x".into(), "y".into()));
    }

    #[test]
    fn a_command_killed_after_its_timeout_has_exit_code_124() {
        assert_eq!(open(b"\nNONCE .\n", b"\nNONCE 137\n", 59).unwrap().code, 137);
        assert_eq!(open(b"\nNONCE .\n", b"\nNONCE 137\n", 70).unwrap().code, 124);
    }

    #[test]
    fn without_the_end_of_the_frame_the_result_is_unknown() {
        let dropped = |out: &[u8], err: &[u8]| matches!(open(out, err, 0), Err(TransportError::Dropped(_)));
        assert!(dropped(b"", b""));
        assert!(dropped(b"abc", b"\nNONCE 0\n"));
        assert!(dropped(b"\nNONCE .\n", b"\nNONCE 0"));
        assert!(dropped(b"\nNONCE .\n", b"\nNONCE x\n"));
        let Err(TransportError::Sudo(why)) = open(b"", b"sudo: a password is required\n", 0) else { panic!() };
        assert!(why.contains("NOPASSWD"));
        let Err(TransportError::Sudo(why)) = open(b"", b"sudo: sorry, you must have a tty to run sudo\n", 0) else {
            panic!()
        };
        assert!(why.contains("requiretty"));
        for none in ["sh: 1: sudo: not found\n", "bash: line 1: sudo: command not found\n"] {
            let Err(TransportError::Sudo(why)) = open(b"", none.as_bytes(), 127) else { panic!() };
            assert!(why.contains("install the package sudo"));
        }
    }

    #[test]
    #[allow(clippy::disallowed_methods)]
    fn another_kind_of_shell_is_named_and_runs_nothing() {
        let line = wrapped(&Cmd::read_sh("true\necho ran\n! false", [""; 0]), false).line();
        let run =
            |shell: &str| std::process::Command::new(shell).args(["-c", &line]).env("SHELL", shell).output().unwrap();
        for output in ["dash", "bash"].map(run) {
            assert_eq!(open(&output.stdout, &output.stderr, 0).unwrap().line(), "ran");
        }
        let output = run("tcsh");
        assert!(
            output.stdout.is_empty()
                && matches!(missing(&output.stderr), TransportError::Shell(name) if name == "tcsh")
        );
    }
}
