//! What the backups consist of, in the repository and on a node. `src/backup` writes it, and the commands read it.

pub mod catalog;
pub mod config;
pub mod manifest;

use std::time::Duration;

use crate::node::Cmd;

/// The program on the nodes.
pub const PROGRAM: &str = "/usr/local/sbin/hapair-backup";

/// The number under which the state of a TPM is saved that libvirt keeps in a file. A mirrored TPM's has another format.
pub const TPM_FILE: u32 = 18;

/// Where libvirt keeps that.
pub fn tpm_file(uuid: &str) -> String {
    format!("/var/lib/libvirt/swtpm/{uuid}/tpm2/tpm2-00.permall")
}

/// Which of a pair's repositories is meant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Which {
    /// `backup.repository`.
    #[default]
    First,
    /// `backup.copy`.
    Copy,
}

impl Which {
    /// A read of the repository. If it fails, its standard error has the cause and the remedy.
    pub fn restic(self, arguments: &[&str]) -> Cmd {
        let script = r#"exec 3>&1; said=$(PATIENCE=180 "$0" "$@" 2>&1 >&3) && exit; ended=$?
[ $ended = 127 ] || printf '%s\n' "$said" | "$0" diagnose >&2; exit $ended"#;
        let verb = if self == Self::Copy { "restic_copy" } else { "restic" };
        Cmd::read(["sh", "-c", script, PROGRAM, verb, "--no-lock"].iter().chain(arguments).copied())
            .timeout(Duration::from_secs(600))
    }
}

/// The command that prints the id under which a node saves its backups; nothing if its program saves them without one.
pub fn read_install() -> Cmd {
    Cmd::read(["sh", "-c", r#""$0" install_id 2>/dev/null; exit 0"#, PROGRAM])
}

/// The variable that tells a job which run has started it.
pub const WHO: &str = "HAPAIR_RUN";

/// The last job for a VM on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// Tells it from all others.
    pub token: String,
    /// `backup`, `restore` or `verify`.
    pub kind: String,
    /// How far it is.
    pub state: JobState,
    /// How many bytes a backup has read.
    pub read: Option<u64>,
}

/// How far a job is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobState {
    /// Bytes that are done, bytes in all, and seconds.
    Running([u64; 3]),
    /// With its result.
    Done(String),
    /// With the cause and the remedy.
    Failed(String),
}

impl Job {
    /// The command that prints it.
    pub fn read(vm: &str) -> Cmd {
        Cmd::read([PROGRAM, "state", vm])
    }

    /// `None` if there has been none.
    pub fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().filter_map(|line| line.split_once(' '));
        let ((token, kind), (state, rest)) = (lines.next()?, lines.next()?);
        let mut numbers = rest.split(' ').map(|word| word.parse().unwrap_or(0));
        let state = match state {
            "running" => JobState::Running([(); 3].map(|()| numbers.next().unwrap_or(0))),
            "done" => JobState::Done(rest.to_owned()),
            _ => JobState::Failed(rest.to_owned()),
        };
        let read = lines.next().and_then(|(_, bytes)| bytes.parse().ok());
        Some(Self { token: token.to_owned(), kind: kind.to_owned(), state, read })
    }

    /// Whether it is a running job of this kind.
    pub fn runs(&self, kind: &str) -> bool {
        self.kind == kind && matches!(self.state, JobState::Running(_))
    }
}
