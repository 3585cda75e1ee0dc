//! Runs commands on a machine. The single basic operation is [`Transport::exec`].
//!
//! A command is an argument vector, marked as a read or a write. Code that only reads nodes gets a
//! [`ReadOnly`], which refuses everything that is not marked as a read. So the type system keeps a dry run safe.

pub mod absent;
pub mod batch;
pub mod child;
pub mod fallback;
pub mod host_key;
pub mod interactive;
pub mod live;
pub mod local;
pub mod login;
pub mod named;
pub mod process;
pub mod quote;
pub mod scripted;
pub mod ssh;
pub mod target;
mod together;
pub mod wrap;

use std::fmt;
use std::ops::{Index, IndexMut};
use std::sync::Arc;
use std::time::Duration;

/// Which of the two nodes, in the order of the answers file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum At {
    /// `nodes[0]`.
    First,
    /// `nodes[1]`.
    Second,
}

impl At {
    /// Both, in order.
    pub const BOTH: [At; 2] = [At::First, At::Second];

    /// 0 or 1.
    pub fn index(self) -> usize {
        match self {
            At::First => 0,
            At::Second => 1,
        }
    }

    /// The other node.
    #[must_use]
    pub fn peer(self) -> At {
        match self {
            At::First => At::Second,
            At::Second => At::First,
        }
    }

    /// Runs `work` for both nodes in parallel, and returns the results in order.
    pub fn both<T: Send>(work: impl Fn(At) -> T + Sync) -> [T; 2] {
        std::thread::scope(|scope| {
            let second = scope.spawn(|| work(At::Second));
            let first = work(At::First);
            [first, second.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))]
        })
    }
}

/// Per-node values are stored in arrays of two, indexed by node.
impl<T> Index<At> for [T; 2] {
    type Output = T;

    fn index(&self, at: At) -> &T {
        &self[at.index()]
    }
}

impl<T> IndexMut<At> for [T; 2] {
    fn index_mut(&mut self, at: At) -> &mut T {
        &mut self[at.index()]
    }
}

/// Whether a command changes anything on the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    Read,
    Write,
}

/// A command: a program and its arguments, never a line for a shell to split.
#[derive(Clone, PartialEq, Eq)]
pub struct Cmd {
    /// Program and arguments.
    pub argv: Vec<String>,
    /// Standard input.
    pub stdin: Vec<u8>,
    /// Read or write.
    pub effect: Effect,
    /// How long the command may run on the node before it is killed there (exit code 124).
    pub timeout: Duration,
    /// Standard input holds a secret and is never shown.
    pub secret: bool,
}

impl Cmd {
    /// A command that only reads, with a timeout of one minute.
    pub fn read<S: Into<String>>(argv: impl IntoIterator<Item = S>) -> Self {
        Self {
            argv: argv.into_iter().map(Into::into).collect(),
            stdin: Vec::new(),
            effect: Effect::Read,
            timeout: Duration::from_secs(60),
            secret: false,
        }
    }

    /// A command that changes something, with a timeout of five minutes.
    pub fn write<S: Into<String>>(argv: impl IntoIterator<Item = S>) -> Self {
        Self { effect: Effect::Write, timeout: Duration::from_secs(300), ..Self::read(argv) }
    }

    /// A shell script that only reads; `args` are its `$1`, `$2`...
    pub fn read_sh<S: Into<String>>(script: &str, args: impl IntoIterator<Item = S>) -> Self {
        Self::read(sh(script, args))
    }

    /// A shell script that changes something; `args` are its `$1`, `$2`...
    pub fn write_sh<S: Into<String>>(script: &str, args: impl IntoIterator<Item = S>) -> Self {
        Self::write(sh(script, args))
    }

    /// Sets standard input.
    #[must_use]
    pub fn stdin(mut self, bytes: impl Into<Vec<u8>>) -> Self {
        self.stdin = bytes.into();
        self
    }

    /// Marks standard input as secret.
    #[must_use]
    pub fn secret(mut self, secret: bool) -> Self {
        self.secret = secret;
        self
    }

    /// Truncates the command's standard output to `bytes`, for output whose length an untrusted party controls.
    #[must_use]
    pub fn limit_output(mut self, bytes: usize) -> Self {
        let script = format!(
            r#"exec 4>&1; exit $({{ {{ "$@" 5>&-; echo $? >&5; }} | {{ head -c {bytes} >&4; cat >/dev/null; }}; }} 5>&1)"#
        );
        self.argv.splice(..0, ["sh", "-c", &script, "sh"].map(str::to_owned));
        self
    }

    /// Sets the timeout.
    #[must_use]
    pub fn timeout(mut self, limit: Duration) -> Self {
        self.timeout = limit;
        self
    }

    /// Refuses a command that no machine can run: one without a program, or with a NUL byte in an argument.
    pub fn is_runnable(&self) -> Result<(), TransportError> {
        if self.argv.first().is_none_or(String::is_empty) {
            return Err(TransportError::Refused("a command without a program".to_owned()));
        }
        if self.argv.iter().any(|arg| arg.contains('\0')) {
            return Err(TransportError::Refused(format!("an argument with a NUL byte: {}", self.shown())));
        }
        Ok(())
    }

    /// The command as you would type it in a shell, for messages. Of a longer script only the number of lines is shown, and
    /// standard input is left out. `plan --format sh` shows everything.
    pub fn shown(&self) -> String {
        let words: Vec<String> = self.argv.iter().map(|word| shortened(word)).collect();
        quote::line(&words)
    }
}

/// A word at a readable length: its first line, or the number of lines of a script.
fn shortened(word: &str) -> String {
    const LONGEST: usize = 160;
    let lines = word.lines().count();
    if lines > 2 && word.contains([';', '|', '$']) {
        return format!("(script of {lines} lines)");
    }
    let first = word.lines().next().unwrap_or_default();
    let short: String = first.chars().take(LONGEST).collect();
    if lines > 1 || short.len() < first.len() { format!("{short}...") } else { word.to_owned() }
}

fn sh<S: Into<String>>(script: &str, args: impl IntoIterator<Item = S>) -> Vec<String> {
    let mut words = vec!["sh".to_owned(), "-c".to_owned(), script.to_owned(), "sh".to_owned()];
    words.extend(args.into_iter().map(Into::into));
    words
}

impl fmt::Debug for Cmd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {}", self.effect, self.shown())
    }
}

/// The result of a command. A non-zero exit code is an answer, not an error.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Output {
    /// Exit code; [`Output::TIMED_OUT`] after a timeout, 127 when there is no such program.
    pub code: i32,
    /// Standard output.
    pub stdout: Vec<u8>,
    /// Standard error.
    pub stderr: Vec<u8>,
}

impl Output {
    /// Exit code of a command that timed out, the same as that of `timeout`(1).
    pub const TIMED_OUT: i32 = 124;

    /// Exit code 0.
    pub fn ok(&self) -> bool {
        self.code == 0
    }

    /// Standard output as text; invalid UTF-8 is replaced.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }

    /// Standard output without leading and trailing white space.
    pub fn line(&self) -> String {
        self.text().trim().to_owned()
    }

    /// Standard error as text.
    pub fn errors(&self) -> String {
        String::from_utf8_lossy(&self.stderr).into_owned()
    }
}

/// Why the result of a command is unknown: it may or may not have run.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransportError {
    /// No connection could be made.
    #[error("cannot be reached: {0}")]
    Unreachable(String),
    /// The host key is unknown, or differs from the known one.
    #[error("has a host key that is not accepted: {0}")]
    HostKey(String),
    /// The machine runs hapair's live system, which reports that the machine can't be this node.
    #[error("does not fit the answers: {0}")]
    Mismatch(String),
    /// The node refuses the login.
    #[error("refuses the login: {0}")]
    Auth(String),
    /// The login works, but does not get root access: sudo is missing or refuses.
    #[error("does not grant root access: {0}")]
    Sudo(String),
    /// The login works, but its shell is not a POSIX shell.
    #[error("has a login shell that hapair can't use: {0}")]
    Shell(String),
    /// The connection was lost while the command ran.
    #[error("lost the connection: {0}")]
    Dropped(String),
    /// The command was not sent: it would write to a read-only node, or could not run anywhere.
    #[error("was not sent a command that this run may not give: {0}")]
    Refused(String),
}

impl TransportError {
    /// Whether work that needs only one node may continue without this node. A machine with an unknown host key, such
    /// as a replacement that is not set up yet, is not the node and gets no commands. A refused login is a setup error,
    /// and must not go unnoticed.
    pub fn is_absence(&self) -> bool {
        matches!(self, Self::Unreachable(_) | Self::Dropped(_) | Self::HostKey(_) | Self::Mismatch(_))
    }
}

/// Receives a line; returns false to stop.
pub type Line<'a> = dyn FnMut(&str) -> bool + Send + 'a;

/// Runs commands on one machine.
pub trait Transport: Send + Sync {
    /// Runs a command and waits for it to end.
    ///
    /// # Errors
    /// [`TransportError`] if it is unknown whether the command ran. A non-zero exit code is not an error.
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError>;

    /// Runs many reads, in one round trip if the transport can; the outputs are in the order of the reads.
    ///
    /// # Errors
    /// As [`Transport::exec`]; [`TransportError::Refused`] if a command is not marked as a read.
    fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        batch::exec(self, reads)
    }

    /// Runs a command that only reads and keeps running. Passes on each line as soon as it is printed, until `line` returns
    /// false, the command ends, or nothing arrives for as long as `silence`.
    ///
    /// # Errors
    /// As [`Transport::exec`]; [`TransportError::Dropped`] after the silence.
    fn follow(&self, cmd: &Cmd, silence: Duration, line: &mut Line<'_>) -> Result<(), TransportError> {
        let output = self.exec(&cmd.clone().timeout(silence))?;
        let text = output.text();
        let _ = text.lines().take_while(|text| line(text)).count();
        Ok(())
    }

    /// Drops the connection, so that the next command opens a new one (after a reboot).
    fn reset(&self) {}

    /// Whether there is a connection, as far as is known without asking the node. If so, a command does not have to wait for one.
    fn is_connected(&self) -> bool {
        true
    }

    /// Seconds that pass on the node per local second. Time limits for work on a node are measured in the node's
    /// seconds.
    fn clock_rate(&self) -> f64 {
        1.0
    }

    /// Whether the machine is absent: down, or not yet joined.
    fn is_absent(&self) -> bool {
        false
    }
}

/// Opens a connection when it is first needed.
pub type Connect = Box<dyn Fn() -> Result<Arc<dyn Transport>, TransportError> + Send + Sync>;

/// A machine that may only be read.
pub struct ReadOnly<T>(pub T);

impl<T: Transport> Transport for ReadOnly<T> {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        match cmd.effect {
            Effect::Read => self.0.exec(cmd),
            Effect::Write => Err(TransportError::Refused(cmd.shown())),
        }
    }

    fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        batch::only_reads(reads)?;
        self.0.exec_all(reads)
    }

    fn follow(&self, cmd: &Cmd, silence: Duration, line: &mut Line<'_>) -> Result<(), TransportError> {
        batch::only_reads(std::slice::from_ref(cmd))?;
        self.0.follow(cmd, silence, line)
    }

    fn reset(&self) {
        self.0.reset();
    }

    fn is_connected(&self) -> bool {
        self.0.is_connected()
    }

    fn clock_rate(&self) -> f64 {
        self.0.clock_rate()
    }
}

impl<T: Transport + ?Sized> Transport for Arc<T> {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        T::exec(self, cmd)
    }

    fn exec_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        T::exec_all(self, reads)
    }

    fn follow(&self, cmd: &Cmd, silence: Duration, line: &mut Line<'_>) -> Result<(), TransportError> {
        T::follow(self, cmd, silence, line)
    }

    fn reset(&self) {
        T::reset(self);
    }

    fn is_connected(&self) -> bool {
        T::is_connected(self)
    }

    fn clock_rate(&self) -> f64 {
        T::clock_rate(self)
    }

    fn is_absent(&self) -> bool {
        T::is_absent(self)
    }
}

/// A machine that can't be reached, with the reason. For work that continues with the other node alone.
impl Transport for TransportError {
    fn exec(&self, _cmd: &Cmd) -> Result<Output, TransportError> {
        Err(self.clone())
    }
}

/// A node's name and transport.
#[derive(Clone)]
pub struct Node {
    /// Name as in the answers.
    pub name: String,
    pub transport: Arc<dyn Transport>,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Node {
    /// Runs a command; see [`Transport::exec`].
    pub fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        self.transport.exec(cmd)
    }

    /// Runs many reads in one round trip; the outputs are in the order of the reads.
    pub fn read_all(&self, reads: &[Cmd]) -> Result<Vec<Output>, TransportError> {
        self.transport.exec_all(reads)
    }
}

/// The two nodes.
#[derive(Debug, Clone)]
pub struct Pair(pub [Node; 2]);

impl Pair {
    /// One of the nodes.
    pub fn at(&self, at: At) -> &Node {
        &self.0[at]
    }

    /// The node that is down or has not joined yet, if any. Its peer answers reads on its behalf.
    pub fn absent(&self) -> Option<At> {
        At::BOTH.into_iter().find(|at| self.at(*at).transport.is_absent())
    }

    /// The nodes that are not absent.
    pub fn present(&self) -> impl Iterator<Item = (At, &Node)> {
        At::BOTH.into_iter().map(|at| (at, self.at(at))).filter(|(_, node)| !node.transport.is_absent())
    }

    /// This node, or its peer if this node is absent.
    pub fn acting_for(&self, at: At) -> At {
        if self.absent() == Some(at) { at.peer() } else { at }
    }

    /// Like [`Pair::read_both`], with one read for each node.
    pub fn read_one(&self, reads: [&Cmd; 2]) -> Result<[Output; 2], (At, TransportError)> {
        let outputs = self.read_both(reads.map(std::slice::from_ref))?;
        Ok(outputs.map(|mut outputs| outputs.pop().unwrap_or_else(|| Output::NOT_RUN.clone())))
    }

    /// Runs reads on both nodes in parallel, one round trip each; the outputs are in the order of the reads.
    pub fn read_both(&self, reads: [&[Cmd]; 2]) -> Result<[Vec<Output>; 2], (At, TransportError)> {
        if let Some(at) = self.absent().map(At::peer) {
            return absent::read_for_both(self.at(at), at, reads).map_err(|lost| (at, lost));
        }
        let [first, second] = At::both(|at| self.at(at).read_all(reads[at]));
        Ok([first.map_err(|lost| (At::First, lost))?, second.map_err(|lost| (At::Second, lost))?])
    }
}
