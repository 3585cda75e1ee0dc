//! A copy of the running hapair on a node, so that the node judges the pair exactly as `hapair status` does.

use std::fs::File;
use std::io::Read as _;
use std::path::PathBuf;
use std::sync::LazyLock;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::command::{Command, script};
use super::undoing::Undoing;
use super::{Act, ByHand, Order, ProbeOutputs, State};
use crate::node::{At, Cmd};

/// Also after an upgrade has replaced the file.
const RUNNING: &str = "/proc/self/exe";

/// Among the machines of a rehearsal, /proc is that of other processes.
fn running() -> std::io::Result<File> {
    File::open(RUNNING).or_else(|error| {
        let name = std::env::args_os().next().map(PathBuf::from).unwrap_or_default();
        let folders = std::env::var_os("PATH").unwrap_or_default();
        let in_path = std::env::split_paths(&folders).map(|folder| folder.join(&name)).find(|path| path.is_file());
        File::open(if name.components().count() > 1 { name } else { in_path.ok_or(error)? })
    })
}

static CHECKSUM: LazyLock<Option<String>> = LazyLock::new(|| {
    let mut hash = Sha256::new();
    std::io::copy(&mut running().ok()?, &mut hash).ok()?;
    Some(format!("{:x}", hash.finalize()))
});

/// `$1` path, `$2` checksum; the program is on standard input. A copy that does not run never replaces one that does.
const WRITE: &str = r#"set -e
trap 'rm -f "$1.new"' EXIT
mkdir -p "${1%/*}"
cat >"$1.new"
echo "$2  $1.new" | sha256sum --check --quiet
chmod 755 "$1.new"
"$1.new" --version >/dev/null || { echo "this hapair does not run here" >&2; exit 1; }
sync "$1.new"
mv -f "$1.new" "$1""#;

/// This program, at a path on the node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnProgram {
    /// Absolute path.
    pub path: String,
}

impl Act for OwnProgram {
    fn title(&self) -> String {
        format!("copy this hapair to {}", self.path)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["sha256sum", "--", &self.path])]
    }

    fn judge(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        match &*CHECKSUM {
            None => State::Unknown(format!("{RUNNING} can't be read")),
            Some(sum) if seen.get(at, 0).text().starts_with(sum) => State::Satisfied,
            Some(_) => State::drift(self.title()),
        }
    }

    fn orders(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<Order>> {
        let mut program = Vec::new();
        running().and_then(|mut file| file.read_to_end(&mut program)).with_context(|| format!("reading {RUNNING}"))?;
        let arguments = [self.path.as_str(), CHECKSUM.as_deref().unwrap_or_default()];
        Ok(vec![Order::new(at, Cmd::write_sh(WRITE, arguments).stdin(program))])
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand { decide: Some(format!("the program hapair has been copied to {}", self.path)), ..ByHand::default() })
    }

    fn undo(&self, _at: At, _undoing: &Undoing<'_>) -> Vec<Command> {
        vec![script(format!("remove {}", self.path), r#"rm -f "$1""#, r#"[ ! -e "$1" ]"#, [&self.path])]
    }
}
