//! A file on the shared mount, written once by the first node for both nodes.
//!
//! The `file` action would write from both nodes at once. Without the mount the folder would be on the node's own disk,
//! so the mount (`guard`) is checked again right before the write. A file that hapair did not write is backed up on the
//! first node, as with `file`, and is restored before the file system is unmounted. Files that hapair newly created
//! stay on the mount.

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::command::Command;
use super::file::before::restore_shared_original;
use super::file::whole::{self, WantedFile};
use super::given::{flag, mode};
use super::undoing::UndoContext;
use super::{Act, ProbeOutputs, RenderedFile, State, WriteCommand};
use crate::node::{At, Cmd, Output};

/// What stays on the mount after an undo, whoever created it.
pub(super) const STAYS: &str = "The cluster file system stays with the VMs' disks and configurations.";

/// Exits with 0 if the mount point `$1` is mounted, or if `$1` is empty.
const MOUNTED: &str = r#"[ -z "$1" ] || exec grep -qF " $1 ocfs2 " /proc/mounts"#;

/// A file that both nodes see.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedFile {
    /// Absolute path.
    pub path: String,
    /// Template from which the content is rendered.
    #[serde(default)]
    pub template: Option<String>,
    #[serde(default)]
    pub content: Option<String>,
    /// The file mode, in octal.
    #[serde(default = "mode")]
    pub mode: String,
    /// The file contains a secret, so it is never shown, not even as a diff.
    #[serde(default, deserialize_with = "flag")]
    pub secret: bool,
    /// When a change of the file takes effect, for messages; empty means at once.
    #[serde(default)]
    pub holds: String,
    /// Mount point that must be mounted.
    pub guard: String,
}

/// Appends to the summary of a change to an existing file when that change takes effect.
pub(super) fn with_effective_time(state: State, holds: &str) -> State {
    match state {
        State::Drift(mut change) if !holds.is_empty() && change.summary.starts_with("change ") => {
            change.summary = format!("{}; this takes effect {holds}", change.summary);
            State::Drift(change)
        }
        state => state,
    }
}

/// The read that checks whether the shared file system is mounted.
pub(super) fn mounted(guard: &str) -> Cmd {
    Cmd::read_sh(MOUNTED, [guard])
}

/// The state to report unless the shared file system is mounted on both nodes. `mounts` are the nodes' outputs of
/// [`mounted`].
pub(super) fn not_mounted(mounts: [&Output; 2], guard: &str) -> Option<State> {
    let missing: Vec<&str> = At::BOTH
        .into_iter()
        .filter(|at| !mounts[*at].ok())
        .map(|at| if at == At::First { "the first node" } else { "the second node" })
        .collect();
    (!missing.is_empty()).then(|| State::Unknown(format!("{guard} is not mounted on {} yet", missing.join(" and "))))
}

/// Evaluates a file on the shared mount. Both nodes must see the wanted file.
fn evaluate(seen: &ProbeOutputs<'_>, whole: &WantedFile<'_>) -> State {
    let [_mount, stat, content] = seen.of_both();
    let states = At::BOTH.map(|at| whole.judge(stat[at], content[at]));
    states.into_iter().find(|state| *state != State::Satisfied).unwrap_or(State::Satisfied)
}

/// The command that writes the file. It runs on the first node, which therefore stores the backup of the previous file.
pub(super) fn write(whole: &WantedFile<'_>) -> WriteCommand {
    WriteCommand::new(At::First, whole.write())
}

impl SharedFile {
    fn whole(&self) -> Result<WantedFile<'_>> {
        let content = self.content.as_deref().with_context(|| format!("{}: the step names no template", self.path))?;
        let (bytes, mode) = (content.as_bytes().into(), Some(whole::octal(&self.path, &self.mode)?));
        Ok(WantedFile {
            path: &self.path,
            bytes,
            mode,
            owner: "root:root".to_owned(),
            secret: self.secret,
            guard: &self.guard,
        })
    }
}

impl Act for SharedFile {
    fn title(&self) -> String {
        format!("write {} for both nodes", self.path)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        [mounted(&self.guard)].into_iter().chain(whole::reads(&self.path)).collect()
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [mount, _stat, _content] = seen.of_both();
        match self.whole() {
            Ok(whole) => not_mounted(mount, &self.guard)
                .unwrap_or_else(|| with_effective_time(evaluate(seen, &whole), &self.holds)),
            Err(error) => State::preflight(format!("{error:#}"), "fix the step"),
        }
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        vec![restore_shared_original(&self.path, &self.guard)]
    }

    fn left_after_undo(&self) -> Option<String> {
        Some(STAYS.to_owned())
    }

    fn writes(&self, _at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(vec![write(&self.whole()?)])
    }

    fn files(&self) -> Vec<RenderedFile> {
        self.whole().iter().map(WantedFile::rendered).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn out(code: i32, text: &str) -> Output {
        Output { code, stdout: text.into(), stderr: Vec::new() }
    }

    fn judge(first: &[Output], second: &[Output]) -> State {
        let file = SharedFile {
            secret: false,
            path: "/drbd0/xen/vm01/vm01.cfg".to_owned(),
            template: None,
            content: Some("name = \"vm01\"\n".to_owned()),
            mode: mode(),
            holds: "from the next start of vm01 on".to_owned(),
            guard: "/drbd0".to_owned(),
        };
        file.evaluate(At::First, &ProbeOutputs { outputs: [first, second], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn nothing_is_written_without_the_mount() {
        let off = [out(1, ""), out(1, ""), out(1, "")];
        let on = [out(0, ""), out(1, ""), out(1, "")];
        assert_eq!(judge(&on, &off), State::Unknown("/drbd0 is not mounted on the second node yet".to_owned()));
        assert!(matches!(judge(&on, &on), State::Drift(_)));
    }

    #[test]
    fn both_nodes_must_see_the_same() {
        let good = [out(0, ""), out(0, "644 root:root regular file\n"), out(0, "name = \"vm01\"\n")];
        assert_eq!(judge(&good, &good), State::Satisfied);
        let old = [out(0, ""), out(0, "644 root:root regular file\n"), out(0, "name = \"x\"\n")];
        let State::Drift(change) = judge(&good, &old) else { panic!("not drift") };
        assert_eq!(change.summary, "change /drbd0/xen/vm01/vm01.cfg; this takes effect from the next start of vm01 on");
        let diff = change.diff.unwrap_or_default();
        assert!(
            diff.starts_with("--- /drbd0/xen/vm01/vm01.cfg\n") && diff.ends_with("-name = \"x\"\n+name = \"vm01\"\n")
        );
        for stat in ["600 root:root regular file", "644 root:adm regular file", "777 root:root symbolic link"] {
            let other = [out(0, ""), out(0, stat), good[2].clone()];
            assert!(matches!(judge(&other, &other), State::Drift(_)), "{stat}");
        }
        let folder = [out(0, ""), out(0, "755 root:root directory"), out(1, "")];
        assert!(matches!(judge(&folder, &folder), State::Refused(_)));
    }
}
