//! Uploads a file in chunks from the machine where hapair runs to a node. An interrupted upload resumes where it
//! stopped.

use std::io::{Read as _, Seek as _, SeekFrom};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use super::State;
use crate::change::{Change, Progress};
use crate::node::{Cmd, Output};
use crate::pair::device::bytes;

/// Prints the size, creation time and modification time of the node's copy `$1`, and the free space.
const UPLOADED: &str = r#"
stat -c 'there %s %W %Y' -- "$1" 2>/dev/null
df -Pk /var/lib | awk 'NR == 2 { print "free", $4 }'
"#;
/// Appends standard input to the node's copy `$1`, after checking that its size is still `$2`.
const APPEND: &str = r#"
umask 077
mkdir -p "${1%/*}"
size=$(stat -c %s -- "$1" 2>/dev/null)
[ "${size:-0}" = "$2" ] || { echo "$1 has changed meanwhile" >&2; exit 1; }
cat >>"$1"
"#;
/// The size of one chunk in bytes.
const PIECE: u64 = 32 << 20;

/// An upload that is not complete.
pub(super) struct Upload<'a> {
    local: &'a str,
    is_withheld: bool,
    there: u64,
    all: u64,
    seconds: u64,
    free: Option<u64>,
}

/// The read for [`Upload::unfinished`].
pub(super) fn read(remote: &str) -> Cmd {
    Cmd::read_sh(UPLOADED, [remote])
}

/// The free bytes in /var/lib, from the output of [`read`].
pub(super) fn free(output: &Output) -> Option<u64> {
    numbers(output, "free ").first().map(|kib| kib << 10)
}

fn numbers(output: &Output, key: &str) -> Vec<u64> {
    let text = output.text();
    let line = text.lines().find_map(|line| line.strip_prefix(key)).unwrap_or_default();
    line.split_whitespace().map(|word| word.parse().unwrap_or(0)).collect()
}

/// The progress of a copy that has transferred `copied` of `all` bytes in `seconds`.
#[allow(clippy::cast_precision_loss)]
pub(crate) fn progress(copied: u64, all: u64, seconds: u64) -> Progress {
    let rate = copied.checked_div(seconds).filter(|rate| *rate > 0);
    Progress {
        percent: (all > 0).then(|| copied as f64 * 100.0 / all as f64),
        eta_seconds: rate.map(|rate| all.saturating_sub(copied) / rate),
        detail: rate.map_or_else(String::new, |rate| format!("{:.1} MB/s", rate as f64 / 1e6)),
    }
}

impl<'a> Upload<'a> {
    /// Returns `None` if the whole file is on the node, or if the local file does not exist.
    pub(super) fn unfinished(local: &'a str, is_withheld: bool, output: &Output) -> Option<Self> {
        let all = std::fs::metadata(local).ok()?.len();
        let (there, seconds) = match numbers(output, "there ")[..] {
            [there, begun, written] if begun > 0 => (there, written.saturating_sub(begun)),
            [there, ..] => (there, 0),
            [] => (0, 0),
        };
        (there < all).then_some(Self { local, is_withheld, there, all, seconds, free: free(output) })
    }

    /// The change with the upload's progress, or a refusal if the upload is not allowed or the node lacks space.
    pub(super) fn state(&self, change: Change) -> State {
        let (local, left) = (self.local, self.all - self.there);
        match self.free {
            _ if self.is_withheld => State::preflight(
                format!("the pair asks for {local} from this machine, where nobody has named that file"),
                "if it is to go to the nodes, get the answers with `hapair config export FILE`, and run this with --answers FILE",
            ),
            Some(free) if free < left => State::preflight(
                format!(
                    "{local} is first copied to /var/lib/hapair on the first node, and needs {} there; {} are free",
                    bytes(left),
                    bytes(free)
                ),
                "free some space there; or put the file on a node yourself, and name it there",
            ),
            _ if self.there > 0 => State::Drift(change.progress(progress(self.there, self.all, self.seconds))),
            _ => State::Drift(change),
        }
    }

    /// The command that sends the next chunk.
    pub(super) fn next(&self, remote: &str) -> Result<Cmd> {
        ensure!(!self.is_withheld, "{} was not named on this machine", self.local);
        let reading = || format!("reading {}", self.local);
        let mut piece = Vec::new();
        let mut file = std::fs::File::open(self.local).with_context(reading)?;
        file.seek(SeekFrom::Start(self.there))?;
        file.take(PIECE).read_to_end(&mut piece).with_context(reading)?;
        Ok(Cmd::write_sh(APPEND, [remote, &self.there.to_string()]).stdin(piece).timeout(Duration::from_secs(3600)))
    }
}
