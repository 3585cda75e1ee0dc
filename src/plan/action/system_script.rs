//! A script that the live system runs to install the operating system.
//!
//! The live system notes each finished script in its memory. After a power failure the notes are gone, and the
//! installation starts again from the partitions. That is safe, because the new system has never run.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::{Act, ByHand, ProbeOutputs, State, WriteCommand};
use crate::node::live::MARKER;
use crate::node::{At, Cmd};

/// The folder with a note for each finished script.
pub(super) const NOTES: &str = "/run/hapair-live/done";

/// The checksum of a script with its values. Other answers make the script run again.
fn checksum(texts: &[&str]) -> String {
    format!("{:.16x}", Sha256::digest(texts.concat()))
}

/// A shell condition that holds on an installed system, and on a live system that has run the script.
pub(super) fn is_done(texts: &[&str]) -> String {
    format!("{{ [ ! -e {MARKER} ] || [ -e {NOTES}/{} ]; }}", checksum(texts))
}

/// The command that runs `script` on a live system only, and notes the success under the checksum of `texts`. The script has
/// its own mount namespace, so that its mounts disappear however it ends.
pub(super) fn write(script: &str, texts: &[&str], arguments: &[&str]) -> Cmd {
    let whole = format!(
        "[ -e {MARKER} ] || {{ echo \"this machine does not run hapair's live system\" >&2; exit 1; }}\n\
         {script}\nmkdir -p {NOTES} && : >{NOTES}/{}\n",
        checksum(texts)
    );
    let words = ["flock", "--close", MARKER, "unshare", "--mount", "sh", "-c", &whole, "sh"];
    Cmd::write(words.iter().chain(arguments).copied()).timeout(Duration::from_secs(3600))
}

/// The note in a script that is run by hand, where the live system's commands would not work.
pub(super) fn by_hand(title: &str) -> ByHand {
    let decide = format!(
        "Only on hapair's live system: {title}. Run `hapair step system-start --with-needs`, or install Debian yourself."
    );
    ByHand { decide: Some(decide), ..ByHand::default() }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SystemScript {
    pub title: String,
    /// The script's template, and the rendered script.
    pub template: String,
    #[serde(default)]
    pub content: String,
    /// The script's standard input, which is never shown.
    #[serde(default)]
    pub secret: String,
}

impl Act for SystemScript {
    fn title(&self) -> String {
        self.title.clone()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read_sh(&is_done(&[&self.content, &self.secret]), [""; 0])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        if seen.only(at).ok() { State::Satisfied } else { State::drift(self.title()) }
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let cmd = write(&self.content, &[&self.content, &self.secret], &[]);
        Ok(vec![WriteCommand::new(at, cmd.stdin(self.secret.clone()).secret(!self.secret.is_empty()))])
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(by_hand(&self.title))
    }
}
