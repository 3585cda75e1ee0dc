//! The reboot from hapair's live system into the installed system.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::number;
use super::reboot::SYSTEMD;
use super::system_script::{self, NOTES};
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand};
use crate::change::{Change, Risk};
use crate::node::live::MARKER;
use crate::node::{At, Cmd};

/// Reboots all live systems at once. If hapair runs on one of them, it may not reach the other's new address before its own reboot.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SystemStart {
    /// The index of the node that gets its command last, which is hapair's own if that is a live system.
    #[serde(deserialize_with = "number")]
    pub last: usize,
    /// The template of a script that runs right before the reboot, and the rendered script.
    pub template: String,
    #[serde(default)]
    pub content: String,
}

impl SystemStart {
    fn last(&self) -> At {
        if self.last == 0 { At::First } else { At::Second }
    }
}

impl Act for SystemStart {
    fn title(&self) -> String {
        "reboot into the installed system".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        let script = format!(
            "if [ ! -e {MARKER} ]; then echo installed; elif [ -d {NOTES} ]; then echo live; else echo just-booted; fi"
        );
        vec![Cmd::read_sh(&script, [""; 0])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let states = At::BOTH.map(|at| seen.only(at).line());
        if states == ["installed"; 2] {
            State::Satisfied
        } else if seen.memory.boot_before[self.last()].is_some() && states.iter().any(|state| state == "just-booted") {
            State::failed(
                "a server has started the live system again",
                "remove its stick or virtual CD, and reboot the server",
            )
        } else {
            State::Drift(Change::new(self.title()).risk(Risk::Reboots))
        }
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let live = || [self.last().peer(), self.last()].into_iter().filter(|at| seen.only(*at).line() == "live");
        let before = live().map(|at| WriteCommand::new(at, system_script::write(&self.content, &[&self.content], &[])));
        Ok(before.chain(live().map(|at| WriteCommand::new(at, Cmd::write(SYSTEMD)))).collect())
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(system_script::by_hand(&self.title()))
    }

    fn reboots(&self) -> Option<At> {
        Some(self.last())
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle { reboots: true, ..Settle::within(20 * 60, "the installed system", format!("[ ! -e {MARKER} ]")) })
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("Debian stays installed on the system disks.".to_owned())
    }
}
