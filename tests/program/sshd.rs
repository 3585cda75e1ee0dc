//! A real sshd on loopback, with all its files in a temporary folder.
#![allow(dead_code, clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use hapair::node::target::Target;

use crate::screen::TIMEOUT;

/// A running sshd. Dropping it kills the server and its sessions.
pub(crate) struct Sshd {
    pub(crate) dir: tempfile::TempDir,
    pub(crate) port: u16,
    child: Option<Child>,
}

impl Sshd {
    /// Starts sshd. `extra` contains additional configuration lines, in which HERE stands for the temporary folder.
    pub(crate) fn start(extra: &str) -> Self {
        // Use /tmp regardless of TMPDIR, because the path of a control socket must be short.
        let dir = tempfile::Builder::new().prefix("sshd").tempdir_in("/tmp").unwrap();
        let port = free_port();
        let mut sshd = Self { dir, port, child: None };
        sshd.keygen("host");
        sshd.keygen("user");
        sshd.keygen("stranger");
        fs::copy(sshd.path("user.pub"), sshd.path("authorized")).unwrap();
        // Choose a cheap key exchange, since the default costs more CPU time than the rest of these tests. Set HOME to
        // skip the user's ~/.bashrc, which bash reads for each SSH command and which can be just as slow.
        let config = format!(
            "KexAlgorithms curve25519-sha256\nPort {port}\nListenAddress 127.0.0.1\nHostKey {0}/host\nPidFile {0}/pid\nAuthorizedKeysFile {0}/authorized\n\
             StrictModes no\nUsePAM no\nPasswordAuthentication no\nPermitRootLogin prohibit-password\nSetEnv HOME={0}\n{1}\n",
            sshd.dir.path().display(),
            extra.replace("HERE", &sshd.dir.path().display().to_string())
        );
        fs::write(sshd.path("config"), config).unwrap();
        // Isolate the tests from the user's own SSH configuration.
        fs::write(
            sshd.path("client"),
            format!(
                "UserKnownHostsFile {0}/users\nGlobalKnownHostsFile {0}/global\nIdentityAgent none\n",
                sshd.dir.path().display()
            ),
        )
        .unwrap();
        sshd.up();
        fs::write(sshd.path("known"), sshd.known_line()).unwrap();
        sshd
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn keygen(&self, name: &str) {
        let _ = fs::remove_file(self.path(name));
        let made =
            Command::new("ssh-keygen").args(["-q", "-t", "ed25519", "-N", "", "-f"]).arg(self.path(name)).status();
        assert!(made.expect("ssh-keygen: apt-get install -y openssh-client").success());
    }

    pub(crate) fn known_line(&self) -> String {
        format!("[127.0.0.1]:{} {}", self.port, fs::read_to_string(self.path("host.pub")).unwrap())
    }

    /// The target with which hapair logs in to this sshd, using an authorized key.
    pub(crate) fn target(&self) -> Target {
        Target {
            user: whoami(),
            host: "127.0.0.1".to_owned(),
            port: Some(self.port),
            key: Some(self.path("user")),
            known_hosts: self.path("known"),
            config_file: Some(self.path("client")),
            control_dir: self.path("c"),
            connect_timeout: TIMEOUT,
            pace: 1,
            clock_rate: 1.0,
            sudo: false,
        }
    }

    pub(crate) fn up(&mut self) {
        let unpacked = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/tools/sshd");
        let (program, options) = if unpacked.join("usr/sbin/sshd").exists() {
            (unpacked.join("usr/sbin/sshd"), helpers(&unpacked))
        } else {
            (PathBuf::from("/usr/sbin/sshd"), Vec::new())
        };
        assert!(program.exists(), "no {}: run tests/tools test, as `make test` does", program.display());
        // As root, sshd needs /run/sshd, so create that folder in a private mount namespace.
        let mut command = if rustix::process::getuid().is_root() {
            let mut command = Command::new("unshare");
            // An sshd that was only unpacked lacks the user `sshd`, so add the user to a private copy of /etc/passwd.
            let script = "mount -t tmpfs tmpfs /run && mkdir /run/sshd && if ! grep -q ^sshd: /etc/passwd; then \
                          cp /etc/passwd /run/passwd && echo sshd:x:65533:65534::/run/sshd:/bin/false >>/run/passwd && \
                          mount --bind /run/passwd /etc/passwd; fi && exec \"$@\"";
            command.args(["-m", "sh", "-c", script, "sh"]);
            command.arg(program);
            command
        } else {
            Command::new(program)
        };
        // OpenSSH 9.8, which introduced sshd-session, blocks clients that connect without logging in as often as these
        // tests do.
        let session = "usr/lib/openssh/sshd-session";
        if unpacked.join(session).exists() || Path::new("/").join(session).exists() {
            command.args(["-o", "PerSourcePenalties=no"]);
        }
        let log = fs::File::create(self.path("log")).unwrap();
        command.args(["-D", "-e", "-f"]).arg(self.path("config")).args(options).stdin(Stdio::null()).stderr(log);
        self.child = Some(command.spawn().unwrap());
        until("sshd listens", || {
            let log = fs::read_to_string(self.path("log")).unwrap();
            assert!(self.child.as_mut().unwrap().try_wait().unwrap().is_none(), "sshd does not start: {log}");
            log.contains("Server listening on 127.0.0.1")
        });
    }

    /// Ends the listener and every connection.
    pub(crate) fn down(&mut self) {
        if let Some(mut child) = self.child.take() {
            let sessions = children(child.id());
            let _ = child.kill();
            let _ = child.wait();
            sessions.into_iter().for_each(kill);
        }
    }

    /// Kills every connection, but not the listener.
    pub(crate) fn cut(&self) -> usize {
        let sessions = children(self.child.as_ref().unwrap().id());
        let count = sessions.len();
        // The unprivileged half of a session also holds the socket, so kill that process first.
        sessions.iter().flat_map(|pid| children(*pid)).filter(|pid| is_sshd(*pid)).for_each(kill);
        sessions.into_iter().for_each(kill);
        count
    }
}

impl Drop for Sshd {
    fn drop(&mut self) {
        self.down();
    }
}

/// The options that tell a newer sshd where its helper programs are when they are not installed.
fn helpers(unpacked: &Path) -> Vec<String> {
    [("SshdSessionPath", "sshd-session"), ("SshdAuthPath", "sshd-auth")]
        .into_iter()
        .map(|(option, name)| (option, unpacked.join("usr/lib/openssh").join(name)))
        .filter(|(_, path)| path.exists())
        .flat_map(|(option, path)| ["-o".to_owned(), format!("{option}={}", path.display())])
        .collect()
}

/// A free port outside the ephemeral range.
pub(crate) fn free_port() -> u16 {
    // Remember the ports handed out: a port also looks free before its test has started the server, or while the server
    // is stopped.
    static GIVEN: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
    loop {
        let port = 10000 + u16::from_ne_bytes(hapair::random::bytes().unwrap()) % 10000;
        if GIVEN.lock().unwrap().insert(port) && TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

/// Waits until a condition is true.
pub(crate) fn until(what: &str, mut so: impl FnMut() -> bool) {
    let start = Instant::now();
    while !so() {
        assert!(start.elapsed() < TIMEOUT, "{what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

pub(crate) fn whoami() -> String {
    let out = Command::new("id").arg("-un").output().unwrap();
    String::from_utf8(out.stdout).unwrap().trim().to_owned()
}

/// Fields of /proc/PID/stat from the state on: state, parent, group, session...
pub(crate) fn stat(pid: u32) -> Option<Vec<String>> {
    let text = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    Some(text.rsplit_once(") ")?.1.split(' ').map(str::to_owned).collect())
}

fn processes() -> Vec<u32> {
    fs::read_dir("/proc").unwrap().flatten().filter_map(|e| e.file_name().to_str()?.parse().ok()).collect()
}

fn children(parent: u32) -> Vec<u32> {
    let is_child = |pid: &u32| stat(*pid).is_some_and(|stat| stat[1] == parent.to_string());
    processes().into_iter().filter(is_child).collect()
}

fn is_sshd(pid: u32) -> bool {
    fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name.starts_with("sshd"))
}

/// The processes whose command line contains this text.
pub(crate) fn with_argument(text: &str) -> Vec<u32> {
    let holds = |pid: &u32| {
        fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| String::from_utf8_lossy(&line).contains(text))
    };
    processes().into_iter().filter(holds).filter(|pid| *pid != std::process::id()).collect()
}

fn kill(pid: u32) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw) {
        let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
    }
}
