//! Copies the running hapair to a node. The copy never replaces a newer one, and hapair's package takes precedence over
//! it.

use std::fs::File;
use std::io::Read as _;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::undoing::UndoContext;
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd, Output};

/// What `hapair build` prints: the version, the time of the commit in seconds (0 if unknown), and a hash of the sources.
pub const BUILD: &str = env!("HAPAIR_BUILD");

/// This path is valid even after an upgrade has replaced the executable.
const RUNNING: &str = "/proc/self/exe";

const SCRIPT: &str = include_str!("own_program.sh");

/// Opens the running executable. Falls back to `argv[0]` and `PATH`, because on the machines of a rehearsal /proc
/// describes other processes.
fn running() -> std::io::Result<File> {
    File::open(RUNNING).or_else(|error| {
        let name = std::env::args_os().next().map(PathBuf::from).unwrap_or_default();
        let folders = std::env::var_os("PATH").unwrap_or_default();
        let in_path = std::env::split_paths(&folders).map(|folder| folder.join(&name)).find(|path| path.is_file());
        File::open(if name.components().count() > 1 { name } else { in_path.ok_or(error)? })
    })
}

/// Whether `build` is the same as `other` or newer. A release without the `build` command prints nothing, and counts as
/// the oldest.
fn is_at_least(build: &str, other: &str) -> bool {
    let age = |build: &str| {
        let mut words = build.split(' ');
        let version: Vec<u64> =
            words.next().unwrap_or_default().split(['.', '-']).map_while(|it| it.parse().ok()).collect();
        (version, words.next().and_then(|time| time.parse::<u64>().ok()))
    };
    build.split(' ').nth(2) == other.split(' ').nth(2) || age(build) > age(other)
}

/// This program, at a path on the node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnProgram {
    /// Absolute path.
    pub path: String,
}

#[derive(Debug, PartialEq, Eq)]
enum Todo {
    Nothing,
    Copy,
    /// The copy would hide the package, which is at least as new.
    Remove,
}

fn value(output: &Output, key: &str) -> Option<String> {
    output.text().lines().find_map(|line| line.strip_prefix(key)).map(|value| value.trim().to_owned())
}

impl OwnProgram {
    fn todo(output: &Output, own: &str) -> Todo {
        let [package, copy, unfit] = ["package", "copy", "unfit"].map(|key| value(output, key));
        match (package.filter(|package| is_at_least(package, own)), copy) {
            (Some(package), Some(copy)) if is_at_least(&package, &copy) => Todo::Remove,
            (Some(_), _) => Todo::Nothing,
            (None, Some(copy)) if is_at_least(&copy, own) => Todo::Nothing,
            _ if unfit.as_deref() == Some(own) => Todo::Nothing,
            _ => Todo::Copy,
        }
    }

    /// If this build does not run on a node, returns the reason, and whether the node has another hapair. `output` is
    /// the output of the action's read.
    pub fn incompatibility(output: &Output) -> Option<(String, bool)> {
        let there: Vec<String> = ["package", "copy"].into_iter().filter_map(|key| value(output, key)).collect();
        let why = value(output, "why").filter(|_| !there.iter().any(|build| is_at_least(build, BUILD)))?;
        Some((why, there.iter().any(|build| !build.is_empty())))
    }
}

impl Act for OwnProgram {
    fn title(&self) -> String {
        format!("copy this hapair to {}", self.path)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read_sh(SCRIPT, ["read", &self.path])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        match Self::todo(seen.only(at), BUILD) {
            Todo::Nothing => State::Satisfied,
            Todo::Copy => State::drift(self.title()),
            Todo::Remove => State::drift(format!("remove {}, which hides hapair's package", self.path)),
        }
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        if Self::todo(seen.only(at), BUILD) == Todo::Remove {
            return Ok(vec![WriteCommand::new(at, Cmd::write(["rm", "-f", "--", &self.path]))]);
        }
        let mut program = Vec::new();
        running().and_then(|mut file| file.read_to_end(&mut program)).with_context(|| format!("reading {RUNNING}"))?;
        let arguments = ["write", &self.path, BUILD, &program.len().to_string()];
        Ok(vec![WriteCommand::new(at, Cmd::write_sh(SCRIPT, arguments).stdin(program))])
    }

    /// A manual install does not copy hapair.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        const REMOVE: &str =
            r#"cd /var/lib/hapair && { [ ! -e program-copied ] || rm -f "$1"; } && rm -f program-copied program-unfit"#;
        const NOTHING: &str = "[ ! -e /var/lib/hapair/program-copied ] && [ ! -e /var/lib/hapair/program-unfit ]";
        vec![script(format!("remove {}", self.path), REMOVE, NOTHING, [&self.path])]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Transport as _;
    use crate::node::local::Local;
    use crate::plan::action::output_of;

    #[test]
    fn a_node_is_never_downgraded() {
        for (there, todo) in [
            ("", Todo::Copy),
            ("copy \n", Todo::Copy),
            ("copy 0.9.0 900 a\n", Todo::Copy),
            ("copy 0.10.0 400 a\n", Todo::Copy),
            ("copy 0.10.0 400 own\n", Todo::Nothing),
            ("copy 0.10.0 600 a\n", Todo::Nothing),
            ("copy 0.11.0 0 a\n", Todo::Nothing),
            ("package 0.9.0 1 a\n", Todo::Copy),
            ("package 1.0.0 1 a\n", Todo::Nothing),
            ("package 1.0.0 1 a\ncopy 0.10.0 500 own\n", Todo::Remove),
            ("package 1.0.0 1 a\ncopy 1.1.0 1 b\n", Todo::Nothing),
            ("unfit 0.10.0 500 own\nwhy no\n", Todo::Nothing),
            ("unfit 0.10.0 500 a\nwhy no\n", Todo::Copy),
        ] {
            assert_eq!(OwnProgram::todo(&output_of(there), "0.10.0 500 own"), todo, "{there}");
        }
    }

    #[test]
    fn a_build_that_does_not_run_is_noted_and_replaces_nothing() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path().display().to_string();
        let (path, script) =
            (format!("{root}/hapair"), SCRIPT.replace("/var/lib/hapair", &root).replace("/usr/bin/", "/nowhere/"));
        let run = |words: &[&str], input: &str| {
            Local::new().exec(&Cmd::write_sh(&script, words.iter().copied()).stdin(input)).expect("an output")
        };
        let write =
            |build: &str, program: &str| run(&["write", &path, build, &program.len().to_string()], program).ok();
        assert!(write("0.0.1 1 old", "#!/bin/sh\necho 0.0.1 1 old\n"));
        assert!(write(BUILD, "#!/bin/sh\necho \"$0: version GLIBC_9 not found\" >&2; exit 1\n"));
        let found = run(&["read", &path], "");
        assert_eq!(value(&found, "copy").as_deref(), Some("0.0.1 1 old"));
        assert_eq!(OwnProgram::todo(&found, BUILD), Todo::Nothing);
        assert_eq!(OwnProgram::incompatibility(&found), Some(("version GLIBC_9 not found".to_owned(), true)));
        assert!(!run(&["write", &path, BUILD, "999"], "#!/bin/sh\n").ok(), "a part of it");
        assert!(write(BUILD, &format!("#!/bin/sh\necho {BUILD}\n")));
        assert_eq!(run(&["read", &path], "").line(), format!("copy {BUILD}"));
    }
}
