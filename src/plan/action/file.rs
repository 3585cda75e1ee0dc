//! A whole file: its bytes, its mode and its owner.
//!
//! The new file is written next to the old one, synced, and renamed over it, so readers see either the old file or the
//! new one, even after a power failure. The file that existed before hapair is backed up once, under
//! `/var/lib/hapair/backup`. A path where nothing existed is recorded under `/var/lib/hapair/absent`.

pub mod before;
pub mod whole;

use std::borrow::Cow;

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};
use similar::TextDiff;

use self::before::restore_original;
use self::whole::WantedFile;
use super::command::Command;
use super::given::{flag, mode};
use super::undoing::UndoContext;
use super::{Act, ProbeOutputs, RenderedFile, State, WriteCommand};
use crate::change::Change;
use crate::node::{At, Cmd};

/// The script that writes a whole file. Its header describes the arguments.
pub const WRITE: &str = include_str!("file/write.sh");

/// The script that edits a file. Its header describes the arguments.
pub const EDIT: &str = include_str!("file/edit.sh");

/// A whole file from a template, or with fixed content.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// Absolute path on the node.
    pub path: String,
    /// Template from which the content is rendered.
    #[serde(default)]
    pub template: Option<String>,
    /// Content: given in the step, or rendered from the template.
    #[serde(default)]
    pub content: Option<String>,
    /// `base64` when `content` is binary.
    #[serde(default)]
    pub encoding: String,
    /// The file mode, in octal.
    #[serde(default = "mode")]
    pub mode: String,
    /// `user:group`.
    #[serde(default = "owner")]
    pub owner: String,
    /// The file contains a secret, so its content is never shown, not even as a diff.
    #[serde(default, deserialize_with = "flag")]
    pub secret: bool,
}

fn owner() -> String {
    "root:root".to_owned()
}

impl File {
    fn bytes(&self) -> Result<Cow<'_, [u8]>> {
        let content = self
            .content
            .as_deref()
            .with_context(|| format!("{}: the step names neither a template nor content", self.path))?;
        match self.encoding.as_str() {
            "" => Ok(Cow::Borrowed(content.as_bytes())),
            "base64" => {
                base64(content).map(Cow::Owned).with_context(|| format!("{}: its content is not base64", self.path))
            }
            other => bail!("{}: unknown encoding {other}", self.path),
        }
    }

    fn whole(&self) -> Result<WantedFile<'_>> {
        if !self.path.starts_with('/') || self.path.ends_with('/') {
            bail!("{:?} is not the absolute path of a file", self.path);
        }
        let (bytes, mode) = (self.bytes()?, Some(whole::octal(&self.path, &self.mode)?));
        Ok(WantedFile { path: &self.path, bytes, mode, owner: self.owner.clone(), secret: self.secret, guard: "" })
    }
}

impl Act for File {
    fn title(&self) -> String {
        format!("write {}", self.path)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        whole::reads(&self.path).into()
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let [stat, content] = seen.of(at);
        match self.whole() {
            Ok(whole) => whole.judge(stat, content),
            Err(error) => State::preflight(format!("{error:#}"), "fix the step"),
        }
    }

    fn can_be_batched(&self) -> bool {
        true
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        vec![restore_original(&self.path)]
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(vec![WriteCommand::new(at, self.whole()?.write())])
    }

    fn files(&self) -> Vec<RenderedFile> {
        self.whole().iter().map(WantedFile::rendered).collect()
    }
}

/// Writes a whole file atomically, and backs up an existing file that hapair did not write. With the `mode` `keep`,
/// mode and owner stay as they are.
pub fn write_whole(path: &str, mode: &str, owner: &str, bytes: Vec<u8>) -> Cmd {
    write(path, mode, owner, "", bytes)
}

/// Changes a file that others write too: the shell program `edit` gets its current content and `args`, and prints the new
/// content.
pub fn edit(path: &str, edit: &str, args: &[&str]) -> Cmd {
    let key = backup_name(path);
    Cmd::write_sh(EDIT, [path, &key, WRITE, edit].into_iter().chain(args.iter().copied()))
}

fn write(path: &str, mode: &str, owner: &str, guard: &str, bytes: Vec<u8>) -> Cmd {
    let size = bytes.len().to_string();
    Cmd::write_sh(WRITE, [path, mode, owner, &size, &backup_name(path), "", guard]).stdin(bytes)
}

/// Paths that actions other than `file` write with the same script, so that these paths have a backup record too.
pub const RECORDED: [&str; 2] = ["/etc/hosts", "/etc/hostname"];

/// A path encoded as a single file name.
pub fn backup_name(path: &str) -> String {
    path.replace('%', "%25").replace('/', "%2F")
}

/// Adds the unified diff of a file to a change; for a binary file, only a note that it is binary.
pub fn with_diff(change: Change, path: &str, old: Option<&[u8]>, new: &[u8]) -> Change {
    let texts = (old.map_or(Ok(""), std::str::from_utf8), std::str::from_utf8(new));
    let (Ok(before), Ok(after)) = texts else {
        return Change { summary: format!("{} (binary)", change.summary), ..change };
    };
    let from = if old.is_some() { path } else { "/dev/null" };
    let diff = TextDiff::from_lines(before, after).unified_diff().context_radius(3).header(from, path).to_string();
    change.diff(diff)
}

fn base64(text: &str) -> Result<Vec<u8>> {
    use base64::Engine as _;
    let whole: String = text.split_whitespace().collect();
    Ok(base64::engine::general_purpose::STANDARD.decode(whole)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    fn file(content: &str) -> File {
        serde_yaml::from_str(&format!("{{path: /etc/x.conf, content: {content:?}}}")).expect("parses")
    }

    fn out(code: i32, text: &[u8]) -> Output {
        Output { code, stdout: text.to_vec(), stderr: Vec::new() }
    }

    fn judge(file: &File, stat: Output, content: Output) -> State {
        let outputs = [stat, content];
        file.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING })
    }

    #[test]
    fn bytes_mode_and_owner_are_all_checked() {
        let file = file("a\nb\n");
        let good = || out(0, b"644 root:root regular file\n");
        assert_eq!(judge(&file, good(), out(0, b"a\nb\n")), State::Satisfied);
        let State::Drift(change) = judge(&file, good(), out(0, b"a\nc\n")) else { panic!("not drift") };
        assert_eq!(change.diff.as_deref(), Some("--- /etc/x.conf\n+++ /etc/x.conf\n@@ -1,2 +1,2 @@\n a\n-c\n+b\n"));
        for stat in ["600 root:root regular file", "644 root:adm regular file", "777 root:root symbolic link"] {
            assert!(matches!(judge(&file, out(0, stat.as_bytes()), out(0, b"a\nb\n")), State::Drift(_)), "{stat}");
        }
        let folder = judge(&file, out(0, b"755 root:root directory\n"), out(1, b""));
        assert!(matches!(folder, State::Refused(_)));
    }

    #[test]
    fn a_new_file_shows_all_its_lines() {
        let State::Drift(change) = judge(&file("a\n"), out(1, b""), out(1, b"")) else { panic!("not drift") };
        assert_eq!(change.summary, "write /etc/x.conf");
        assert_eq!(change.diff.as_deref(), Some("--- /dev/null\n+++ /etc/x.conf\n@@ -0,0 +1 @@\n+a\n"));
    }

    #[test]
    fn a_secret_is_never_shown() {
        let secret = File { secret: true, ..file("key\n") };
        for (stat, content) in [(out(1, b""), out(1, b"")), (out(0, b"644 root:root regular file"), out(0, b"old"))] {
            let State::Drift(change) = judge(&secret, stat, content) else { panic!("not drift") };
            assert_eq!(change.diff, None);
            assert!(!format!("{change:?}").contains("key"));
        }
        let seen = ProbeOutputs { outputs: [&[], &[]], ..ProbeOutputs::NOTHING };
        let orders = secret.writes(At::First, &seen).expect("orders");
        assert!(orders[0].cmd.secret && !orders[0].cmd.shown().contains("key\n"));
    }

    #[test]
    fn binary_content_is_base64() {
        assert_eq!(base64("AAH/\n/g==\n").expect("decodes"), [0, 1, 255, 254]);
        assert_eq!(base64("aGFwYWly").expect("decodes"), b"hapair");
        assert!(base64("a*b").is_err());
        let key = File { encoding: "base64".to_owned(), mode: "0400".to_owned(), ..file("/wD+") };
        assert_eq!(key.files()[0].content, [255, 0, 254]);
        assert_eq!(key.files()[0].mode, 0o400);
        assert_eq!(judge(&key, out(0, b"400 root:root regular file"), out(0, &[255, 0, 254])), State::Satisfied);
    }

    #[test]
    fn the_content_goes_through_stdin() {
        let seen = ProbeOutputs { outputs: [&[], &[]], ..ProbeOutputs::NOTHING };
        let orders = file("a\n").writes(At::Second, &seen).expect("orders");
        assert_eq!(orders[0].at, At::Second);
        assert_eq!(orders[0].cmd.argv[4..], ["/etc/x.conf", "0644", "root:root", "2", "%2Fetc%2Fx.conf", "", ""]);
        assert_eq!(orders[0].cmd.stdin, b"a\n");
    }
}
