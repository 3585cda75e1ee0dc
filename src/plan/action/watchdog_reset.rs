//! Proves that the watchdog really resets its node, and then enables SBD.
//!
//! The fencing proof does not show this: SBD restarts a node by itself if it can, and relies on the watchdog only if
//! the node hangs.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::command::{Command, script};
use super::given::number;
use super::undoing::UndoContext;
use super::{Act, ProbeOutputs, Settle, State, WriteCommand};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};

const SCRIPT: &str = include_str!("watchdog_reset.sh");

/// Lets the watchdog expire once.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WatchdogReset {
    /// The watchdog device.
    pub device: String,
    /// The watchdog's timeout.
    #[serde(deserialize_with = "number")]
    pub seconds: u64,
    /// The node has been drained, so VMs may run on its peer.
    #[serde(skip)]
    pub drained: bool,
}

fn call(function: &str) -> String {
    format!("{SCRIPT}\n{function} \"$@\"")
}

impl WatchdogReset {
    /// The read of a node's state.
    pub fn read(device: &str) -> Cmd {
        Cmd::read_sh(&call("look"), [device])
    }

    /// Whether the output of [`Self::read`] shows that there is nothing left to do.
    pub fn is_done(device: &str, output: &str) -> bool {
        let lines: Vec<&str> = output.lines().collect();
        let [boot, record, rest @ ..] = &lines[..] else { return false };
        let armed_in = record.strip_prefix(&format!("{device} ")).and_then(|rest| rest.strip_suffix(" armed"));
        armed_in.is_some_and(|then| then != *boot) && rest.contains(&"enabled")
    }
}

impl Act for WatchdogReset {
    fn title(&self) -> String {
        format!("let the watchdog {} reset the node, and enable SBD", self.device)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Self::read(&self.device)]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let text = seen.only(at).text();
        let says = |word: &str| text.lines().any(|line| line == word);
        let has_failed = |line: &str| line.starts_with(&format!("{} ", self.device)) && line.ends_with(" failed");
        if Self::is_done(&self.device, &text) {
            State::Satisfied
        } else if says("running") {
            State::drift("wait for the reset")
        } else if says("guests") && !self.drained {
            State::preflight(
                "the watchdog has to reset this node once, and VMs run on the pair",
                "`hapair witness add` does that for one node after the other, while the VMs keep running",
            )
        } else if text.lines().any(has_failed) {
            State::failed(
                format!(
                    "the watchdog {} did not reset the node within its {} s, so it can't fence",
                    self.device, self.seconds
                ),
                "see `journalctl -u hapair-watchdog-test`; enable the watchdog in the firmware, or name another (`sbd query-watchdog`)",
            )
        } else {
            State::Drift(Change::new(self.title()).risk(Risk::Reboots))
        }
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let begin =
            Cmd::write_sh(&call("begin"), [self.device.clone(), self.seconds.to_string()]).stdin(call("test_reset"));
        let is_running = seen.only(at).text().lines().any(|line| line == "running");
        Ok((!is_running).then(|| WriteCommand::new(at, begin)).into_iter().collect())
    }

    fn settle(&self) -> Option<Settle> {
        let shell = r#"grep -v "$(cat /proc/sys/kernel/random/boot_id)" /var/lib/hapair/watchdog-test | grep -q armed"#;
        Some(Settle { reboots: true, ..Settle::within(1800, "the watchdog to reset the node", shell) })
    }

    fn undo(&self, _at: At, _undoing: &UndoContext<'_>) -> Vec<Command> {
        const RECORD: &str = "/var/lib/hapair/watchdog-test";
        vec![script("disable SBD", r#"systemctl disable sbd && rm "$1""#, r#"[ ! -e "$1" ]"#, [RECORD])]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pair::refusal::RefusalKind;
    use crate::plan::action::output_of;

    fn judge(output: &str, drained: bool) -> State {
        let outputs = [output_of(output)];
        let seen = ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING };
        WatchdogReset { device: "/dev/watchdog".to_owned(), seconds: 15, drained }.evaluate(At::First, &seen)
    }

    #[test]
    fn only_a_new_boot_after_arming_this_device_counts() {
        assert_eq!(judge("new\n/dev/watchdog old armed\nenabled\nguests\n", false), State::Satisfied);
        for open in
            ["old\n/dev/watchdog old armed", "new\n/dev/watchdog old begun", "new\n/dev/watchdog1 old armed", "new\n"]
        {
            assert!(matches!(judge(&format!("{open}\nenabled\n"), false), State::Drift(_)), "{open}");
        }
        let failed = judge("new\n/dev/watchdog old failed\n", false);
        assert!(
            matches!(failed, State::Refused(it) if it.kind == RefusalKind::Failed && it.what.contains("did not reset"))
        );
    }

    #[test]
    fn no_node_is_reset_under_running_vms() {
        assert!(matches!(judge("boot\n\nguests\n", false), State::Refused(it) if it.kind == RefusalKind::Preflight));
        assert!(matches!(judge("boot\n\nguests\n", true), State::Drift(_)));
    }
}
