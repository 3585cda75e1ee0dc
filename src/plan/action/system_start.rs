//! The reboot from hapair's live system into the installed system.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::reboot::SYSTEMD;
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand, system_script};
use crate::change::{Change, Risk};
use crate::node::live::MARKER;
use crate::node::{At, Cmd};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SystemStart {
    /// The template of a script that runs right before the reboot, and the rendered script.
    pub template: String,
    #[serde(default)]
    pub content: String,
}

impl Act for SystemStart {
    fn title(&self) -> String {
        "reboot into the installed system".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        // One command, so that both answers are from the same boot.
        let script = format!(
            "cat /proc/sys/kernel/random/boot_id && if [ -e {MARKER} ]; then echo live; else echo installed; fi"
        );
        vec![Cmd::read_sh(&script, [""; 0])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let text = seen.only(at).text();
        match (text.lines().collect::<Vec<_>>().as_slice(), &seen.memory.boot_before[at]) {
            ([_, "installed"], _) => State::Satisfied,
            ([boot_id, "live"], Some(before)) if boot_id != before => State::failed(
                "the server has started the live system again",
                "remove the stick or the virtual CD, and reboot the server",
            ),
            _ => State::Drift(Change::new(self.title()).risk(Risk::Reboots)),
        }
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let last = system_script::write(&self.content, &[&self.content], &[]);
        Ok(vec![WriteCommand::new(at, last), WriteCommand::new(at, Cmd::write(SYSTEMD))])
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(system_script::by_hand(&self.title()))
    }

    /// The installed system may have other addresses than the live system.
    fn cuts_network(&self) -> bool {
        true
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle { reboots: true, ..Settle::within(20 * 60, "the installed system", format!("[ ! -e {MARKER} ]")) })
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("Debian stays installed on the system disks.".to_owned())
    }
}
