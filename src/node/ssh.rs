//! A node over SSH, using the system's own `ssh` (with its agent, configuration and jump hosts).
//!
//! Uses the native-mux mode of the openssh crate: one master connection per node, and commands over its control socket.
//! The master leaves our process group as soon as it is connected, and commands have no local process at all, so Ctrl-C
//! in our terminal reaches neither. Every command goes through [`super::wrap`].
//!
//! All async code of the crate is in this file, hidden from the callers.

use std::num::NonZeroUsize;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use std::{fs, io};

use openssh::{ControlPersist, KnownHosts, Session, SessionBuilder, Stdio};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout};

use super::local::GRACE;
use super::target::{Target, option_path};
use super::wrap::{Stream, Wrapped};
use super::{Cmd, Effect, Line, Output, Transport, TransportError, host_key};

mod follow;

/// After three intervals of silence the connection counts as broken. A node with very busy disks can also be silent for a while.
const ALIVE: Duration = Duration::from_secs(15);

/// How long the ssh master, a local process, may take to confirm that it is running.
const CHECK: Duration = Duration::from_secs(20);

/// If we could not stop the master (because we got SIGKILL), it exits by itself after ten idle minutes.
const IDLE: NonZeroUsize = NonZeroUsize::MIN.saturating_add(599);

/// `sockaddr_un` has room for 107 bytes and a NUL.
const SOCKET_PATH: usize = 107;

/// `/.ssh-connection123456/master`, and the suffix that ssh appends while it binds the socket.
const SOCKET_TAIL: usize = 29 + 17;

/// The line for `sh -c` must fit into one argument; Linux allows 128 KiB.
const LONGEST_LINE: usize = 120_000;

/// A node over SSH. It connects on the first command, and reconnects after a broken connection.
#[derive(Debug)]
pub struct Ssh {
    target: Target,
    session: Mutex<Option<Arc<Session>>>,
}

impl Ssh {
    /// Does not connect yet.
    pub fn new(target: Target) -> Self {
        Self { target, session: Mutex::new(None) }
    }

    /// A session whose master answers. Holds the lock while it connects, so that two threads share one master.
    fn session(&self, runtime: &Runtime) -> Result<Arc<Session>, TransportError> {
        let mut slot = self.session.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(session) = slot.as_ref() {
            // The master exits after an idle time, or when it notices that the connection broke. Because we
            // check first, a command that then fails to start was never partly sent.
            let check = async { timeout(CHECK, session.check()).await };
            if matches!(runtime.block_on(check), Ok(Ok(()))) {
                return Ok(Arc::clone(session));
            }
            *slot = None;
        }
        let session = Arc::new(self.connect(runtime)?);
        *slot = Some(Arc::clone(&session));
        Ok(session)
    }

    fn connect(&self, runtime: &Runtime) -> Result<Session, TransportError> {
        let target = &self.target;
        prepare(&target.control_dir)?;
        let mut builder = SessionBuilder::default();
        builder
            .user(target.user.clone())
            .connect_timeout(target.connect_timeout.max(Duration::from_secs(1)))
            .server_alive_interval(ALIVE)
            .known_hosts_check(KnownHosts::Strict)
            .user_known_hosts_file(option_path(&target.known_hosts))
            .control_directory(&target.control_dir)
            .control_persist(ControlPersist::IdleFor(IDLE));
        if let Some(port) = target.port {
            builder.port(port);
        }
        if let Some(key) = &target.key {
            builder.keyfile(key);
        }
        if let Some(file) = &target.config_file {
            builder.config_file(file);
        }
        let limit = target.connect_timeout + GRACE;
        let mut again = true;
        loop {
            let attempt = async { timeout(limit, builder.connect_mux(&target.host)).await };
            let Ok(result) = runtime.block_on(attempt) else {
                return Err(TransportError::Unreachable(format!(
                    "no connection to {} after {} s",
                    target.host,
                    limit.as_secs()
                )));
            };
            let failure = match result {
                Ok(session) => return Ok(session),
                Err(failure) => failure,
            };
            let text = reason(&failure);
            // Until it is connected, ssh is in our process group. A Ctrl-C that the engine survives ends
            // ssh without any message. That is no reason to give up on the node.
            if text.is_empty() && std::mem::take(&mut again) {
                continue;
            }
            return Err(self.classified(&text));
        }
    }

    /// ssh has one exit code for all errors, but its messages have been the same for decades.
    fn classified(&self, text: &str) -> TransportError {
        let says = |sentences: &[&str]| sentences.iter().any(|sentence| text.contains(sentence));
        if says(&[
            "Host key verification failed",
            "HOST IDENTIFICATION HAS CHANGED",
            "host key is known for",
            "REVOKED HOST KEY",
        ]) {
            return TransportError::HostKey(host_key::explained(&self.target, text));
        }
        let last = text.lines().map(str::trim).rfind(|line| !line.is_empty()).unwrap_or("ssh gave no reason");
        if says(&["Permission denied", "Too many authentication failures", "No supported authentication methods"]) {
            return TransportError::Auth(format!("{last}{}", key_hint(&self.target, text)));
        }
        TransportError::Unreachable(last.to_owned())
    }

    fn forget(&self, session: &Arc<Session>) {
        let mut slot = self.session.lock().unwrap_or_else(PoisonError::into_inner);
        // Another thread may already have opened a new session.
        if slot.as_ref().is_some_and(|current| Arc::ptr_eq(current, session)) {
            *slot = None;
        }
    }
}

impl Transport for Ssh {
    fn exec(&self, cmd: &Cmd) -> Result<Output, TransportError> {
        let paced = (self.target.pace > 1).then(|| cmd.clone().timeout(cmd.timeout * self.target.pace));
        let cmd = paced.as_ref().unwrap_or(cmd);
        let wrapped = Wrapped::new(cmd, self.target.sudo)?;
        let line = wrapped.line();
        if line.len() > LONGEST_LINE {
            return Err(TransportError::Refused(format!(
                "{} bytes of arguments are too many: use standard input",
                line.len()
            )));
        }
        let runtime = runtime()?;
        // The node times the command out by its own clock, and that must happen before the local timeout.
        let limit = (cmd.timeout + GRACE).div_f64(self.clock_rate());
        let mut again = cmd.effect == Effect::Read;
        loop {
            let session = self.session(runtime)?;
            let answer = async { timeout(limit, run(&session, &wrapped, &line, &cmd.stdin)).await };
            let Ok(result) = runtime.block_on(answer) else {
                self.forget(&session);
                return Err(TransportError::Dropped(format!("no answer for {} s", limit.as_secs())));
            };
            if matches!(result, Err(TransportError::Dropped(_))) {
                self.forget(&session);
                // The node may have received the command although we got no answer. After a write the caller has to check;
                // a read can safely run twice.
                if std::mem::take(&mut again) {
                    continue;
                }
            }
            return result;
        }
    }

    fn follow(&self, cmd: &Cmd, silence: Duration, line: &mut Line<'_>) -> Result<(), TransportError> {
        let wrapped = Wrapped::new(cmd, self.target.sudo)?;
        let runtime = runtime()?;
        let session = self.session(runtime)?;
        let result = runtime.block_on(follow::run(&session, &wrapped, silence, line));
        if matches!(result, Err(TransportError::Dropped(_))) {
            self.forget(&session);
        }
        result
    }

    fn reset(&self) {
        *self.session.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    fn is_connected(&self) -> bool {
        // If the lock is held, another thread is connecting or checking the connection.
        self.session.try_lock().is_ok_and(|slot| slot.is_some())
    }

    fn clock_rate(&self) -> f64 {
        self.target.clock_rate
    }
}

/// One runtime for all nodes, with one worker: our threads wait in `block_on`, and the worker does the rest.
fn runtime() -> Result<&'static Runtime, TransportError> {
    static RUNTIME: OnceLock<Result<Runtime, String>> = OnceLock::new();
    RUNTIME
        .get_or_init(|| {
            let mut builder = tokio::runtime::Builder::new_multi_thread();
            builder.worker_threads(1).thread_name("ssh").enable_all().build().map_err(|e| e.to_string())
        })
        .as_ref()
        .map_err(|why| TransportError::Unreachable(format!("can't start the runtime for ssh: {why}")))
}

async fn run(session: &Session, wrapped: &Wrapped, line: &str, stdin: &[u8]) -> Result<Output, TransportError> {
    let start = Instant::now();
    let dropped = |e: openssh::Error| TransportError::Dropped(reason(&e));
    let mut command = session.raw_command(line);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = loop {
        match command.spawn().await {
            Ok(child) => break child,
            // sshd's MaxSessions is reached: nothing has run, and a session will become free. The caller's timeout ends the loop.
            Err(e) if reason(&e).contains("refused") => sleep(Duration::from_millis(200)).await,
            Err(e) => return Err(dropped(e)),
        }
    };
    let (Some(mut input), Some(out), Some(err)) = (child.stdin().take(), child.stdout().take(), child.stderr().take())
    else {
        return Err(TransportError::Dropped("ssh provided no pipes".to_owned()));
    };
    // All three pipes are served at the same time, so that none can fill up and block.
    let feed = async move {
        // A command need not read all of its input, so a broken pipe is not an error.
        let _ = input.write_all(stdin).await;
    };
    let mut read = pin!(async { tokio::join!(collect(out, wrapped.stream()), collect(err, wrapped.stream())) });
    // The input need not be written completely: a command may end before it has read it.
    let (stdout, stderr) = tokio::select! {
        streams = &mut read => streams,
        () = feed => read.await,
    };
    let result = wrapped.open(stdout, stderr, start.elapsed());
    // Gives the master time to close its channel, but a daemon must not keep us waiting here.
    let end = timeout(Duration::from_millis(500), child.wait()).await;
    match (result, end) {
        (Err(TransportError::Dropped(_)), Ok(Err(e))) if session.check().await.is_err() => Err(dropped(e)),
        (result, _) => result,
    }
}

/// Reads until the frame is closed or the stream ends.
async fn collect(mut from: impl AsyncRead + Unpin, mut stream: Stream) -> Stream {
    let mut buffer = vec![0; 64 * 1024];
    loop {
        match from.read(&mut buffer).await {
            Ok(0) | Err(_) => return stream,
            Ok(n) if stream.push(&buffer[..n]) => return stream,
            Ok(_) => {}
        }
    }
}

/// The error of openssh with its causes; for a failed connection, only ssh's own message.
fn reason(error: &openssh::Error) -> String {
    match error {
        openssh::Error::Connect(e) if e.kind() == io::ErrorKind::NotFound => {
            format!("the program ssh cannot be run: {e}")
        }
        openssh::Error::Connect(e) => e.to_string(),
        _ => {
            // For multiplexing errors, show only the innermost cause: how ssh's processes communicate is irrelevant to
            // the user.
            let innermost = matches!(error, openssh::Error::SshMux(_));
            let mut text = error.to_string();
            let mut next = std::error::Error::source(error);
            while let Some(cause) = next {
                text = if innermost { cause.to_string() } else { format!("{text}: {cause}") };
                next = cause.source();
            }
            text
        }
    }
}

fn key_hint(target: &Target, text: &str) -> String {
    let Some(key) = &target.key else { return String::new() };
    let problem = text.lines().find(|line| line.contains("Load key") || line.contains("no such identity"));
    format!(
        "; the offered key was {}{}",
        key.display(),
        problem.map(|line| format!(" ({})", line.trim())).unwrap_or_default()
    )
}

/// The default directory for control sockets: `$XDG_RUNTIME_DIR/hapair`, for root `/run/hapair`.
pub fn control_dir() -> PathBuf {
    let user = rustix::process::getuid();
    match std::env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from) {
        Some(dir) if dir.is_absolute() && dir.is_dir() => dir.join("hapair"),
        _ if user.is_root() => PathBuf::from("/run/hapair"),
        _ => PathBuf::from(format!("/tmp/hapair-{}", user.as_raw())),
    }
}

/// Creates the directory, or makes sure that only we can access it: a socket in it amounts to a root login.
fn prepare(dir: &Path) -> Result<(), TransportError> {
    let refuse = |why: String| {
        TransportError::Unreachable(format!("the directory for control sockets, {}, {why}", dir.display()))
    };
    let longest = SOCKET_PATH - SOCKET_TAIL;
    let length = dir.as_os_str().len();
    if length > longest {
        return Err(refuse(format!("has a path of {length} bytes; a socket allows {longest}")));
    }
    if !dir.is_absolute() || dir.to_string_lossy().contains(['%', '"']) {
        return Err(refuse("must have an absolute path without % or quotes".to_owned()));
    }
    let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(dir);
    made.map_err(|e| refuse(format!("cannot be created: {e}")))?;
    let found = fs::symlink_metadata(dir).map_err(|e| refuse(format!("cannot be read: {e}")))?;
    if !found.is_dir() || found.uid() != rustix::process::getuid().as_raw() {
        return Err(refuse("is not a directory that belongs to this user".to_owned()));
    }
    if found.mode() & 0o077 != 0 {
        let closed = fs::set_permissions(dir, fs::Permissions::from_mode(0o700));
        closed.map_err(|e| refuse(format!("is accessible to other users: {e}")))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn ssh() -> Ssh {
        Ssh::new(Target {
            user: "root".into(),
            host: "127.0.0.1".into(),
            port: Some(9),
            key: Some("/k/id".into()),
            known_hosts: "/nowhere/known_hosts".into(),
            config_file: None,
            control_dir: "/run/x".into(),
            connect_timeout: Duration::from_secs(5),
            pace: 1,
            clock_rate: 1.0,
            sudo: false,
        })
    }

    #[test]
    fn ssh_messages_are_classified() {
        let ssh = ssh();
        let unknown = "No ED25519 host key is known for node1.test and you have requested strict checking.\r\n\
                       Host key verification failed.\r\n";
        assert!(matches!(ssh.classified(unknown), TransportError::HostKey(_)));
        assert!(matches!(
            ssh.classified("@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @"),
            TransportError::HostKey(_)
        ));
        let denied = "Load key \"/k/id\": bad permissions\r\nroot@node1.test: Permission denied (publickey).\r\n";
        let TransportError::Auth(why) = ssh.classified(denied) else { panic!() };
        assert!(why.contains("publickey") && why.contains("/k/id") && why.contains("bad permissions"), "{why}");
        for text in [
            "connect to host node1.test port 22: Connection refused",
            "connect to host node1.test port 22: Connection timed out",
            "Could not resolve hostname node1.test: Name or service not known",
            "kex_exchange_identification: Connection closed by remote host",
        ] {
            assert_eq!(
                ssh.classified(&format!("Warning: x\r\n{text}\r\n")),
                TransportError::Unreachable(text.to_owned())
            );
        }
        assert!(matches!(ssh.classified(""), TransportError::Unreachable(_)));
    }

    #[test]
    fn the_socket_directory_is_private_and_its_path_short() {
        let base = tempfile::tempdir().unwrap();
        let dir = base.path().join("a/b");
        prepare(&dir).unwrap();
        assert_eq!(fs::metadata(&dir).unwrap().mode() & 0o777, 0o700);
        fs::set_permissions(&dir, fs::Permissions::from_mode(0o755)).unwrap();
        prepare(&dir).unwrap();
        assert_eq!(fs::metadata(&dir).unwrap().mode() & 0o777, 0o700);
        let Err(TransportError::Unreachable(why)) = prepare(&base.path().join("x".repeat(70))) else { panic!() };
        assert!(why.contains("a socket allows 61"), "{why}");
        assert!(prepare(Path::new("relative")).is_err());
        std::os::unix::fs::symlink(&dir, base.path().join("link")).unwrap();
        assert!(prepare(&base.path().join("link")).is_err());
        assert_eq!(option_path(Path::new("/a b/50%")), "\"/a b/50%%\"");
    }
}
