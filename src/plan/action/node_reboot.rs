//! A planned reboot of a node: once in each run.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::number;
use super::reboot::SYSTEMD;
use super::{Act, ProbeOutputs, Settle, State, WriteCommand};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};

/// Reboots the node, and waits until it answers with another boot id.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeReboot {
    /// Seconds that the node gets to come back.
    #[serde(deserialize_with = "number")]
    pub limit: u64,
}

impl Act for NodeReboot {
    fn title(&self) -> String {
        "reboot".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["cat", "/proc/sys/kernel/random/boot_id"])]
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        match (&seen.memory.boot_before[at], seen.outputs[at]) {
            (None, _) => State::Drift(Change::new(self.title()).risk(Risk::Reboots)),
            // A node that is shutting down may kill the read.
            (Some(before), [boot_id]) if boot_id.ok() && boot_id.line() != *before => State::Satisfied,
            _ => State::drift("the node has not gone down yet"),
        }
    }

    fn writes(&self, at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(vec![WriteCommand::new(at, Cmd::write(SYSTEMD))])
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle {
            reboots: true,
            ..Settle::within(self.limit, "the node to come back", "systemctl is-system-running")
        })
    }
}
