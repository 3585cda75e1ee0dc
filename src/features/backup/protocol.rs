//! Backup data formats, in the repository and on a node. `src/features/backup/node` writes them, and the commands read them.

use std::time::Duration;

use crate::node::Cmd;

/// Path of the backup program on the nodes.
pub const PROGRAM: &str = "/usr/local/sbin/hapair-backup";

/// Volume number for TPM state that libvirt stores in a file. The state of a mirrored TPM has a different format.
pub const TPM_FILE: u32 = 18;

/// Path of the file in which libvirt stores a VM's TPM state.
pub fn tpm_file(uuid: &str) -> String {
    format!("/var/lib/libvirt/swtpm/{uuid}/tpm2/tpm2-00.permall")
}

/// Selects one of a pair's backup repositories.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum RepositoryChoice {
    /// `backup.repository`.
    #[default]
    First,
    /// `backup.copy`.
    Copy,
}

impl RepositoryChoice {
    /// A read-only restic command for this repository. On failure, standard error contains the cause and the remedy.
    pub fn restic(self, arguments: &[&str]) -> Cmd {
        let script = r#"exec 3>&1; said=$(PATIENCE=180 "$0" "$@" 2>&1 >&3) && exit; ended=$?
[ $ended = 127 ] || printf '%s\n' "$said" | "$0" diagnose >&2; exit $ended"#;
        let verb = if self == Self::Copy { "restic_copy" } else { "restic" };
        Cmd::read(["sh", "-c", script, PROGRAM, verb, "--no-lock"].iter().chain(arguments).copied())
            .timeout(Duration::from_secs(600))
    }
}

/// The command that prints the install id with which a node tags its backups. Prints nothing if the node's backup
/// program does not record an id.
pub fn read_install() -> Cmd {
    Cmd::read(["sh", "-c", r#""$0" install_id 2>/dev/null; exit 0"#, PROGRAM])
}

/// The environment variable that identifies the run that started a job.
pub const RUN_VARIABLE: &str = "HAPAIR_RUN";

/// The last job for a VM on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// Unique identifier of the job.
    pub token: String,
    /// `backup`, `restore` or `verify`.
    pub kind: String,
    pub state: JobState,
    /// How many bytes a backup has read.
    pub read: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobState {
    /// Bytes done, total bytes, and seconds.
    Running([u64; 3]),
    /// Contains the job's result.
    Done(String),
    /// Contains the cause and the remedy.
    Failed(String),
}

impl Job {
    /// The command that prints the state of a VM's last job.
    pub fn read(vm: &str) -> Cmd {
        Cmd::read([PROGRAM, "state", vm])
    }

    /// Returns `None` if no job has run.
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

    /// Whether the job is running and is of this kind.
    pub fn runs(&self, kind: &str) -> bool {
        self.kind == kind && matches!(self.state, JobState::Running(_))
    }
}
