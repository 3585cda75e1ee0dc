//! The key `timing`: how long a silent node is waited for. docs/takeover.md explains the values.

use serde::{Deserialize, Serialize};

use super::{Answers, FencingMethod, Vm};

/// Seconds for which SBD's watchdog may go unfed. It must exceed the quorum device's `sync_timeout`, or SBD resets the node. So that no
/// change of `timing` can ever get in between the two, neither depends on it.
const WATCHDOG: u64 = 15;
/// Seconds after which a node without quorum is certain to be down: the quorum device's 10, SBD's own 4, the watchdog's, and a margin.
const SELF_FENCED: u64 = 35;

/// How soon a silent node counts as lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Timing {
    /// After a few seconds.
    Fast,
    /// After 22 seconds.
    #[default]
    Patient,
}

impl Timing {
    /// Seconds after which a silent node is declared lost.
    pub fn lost_after(self, two_links: bool) -> u64 {
        let (token, consensus) = self.token_and_consensus(two_links);
        token + consensus
    }

    fn token_and_consensus(self, two_links: bool) -> (u64, u64) {
        match (self, two_links) {
            (Self::Patient, _) => (10, 12),
            (Self::Fast, false) => (5, 2),
            (Self::Fast, true) => (3, 2),
        }
    }

    #[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The timeouts that follow from the answers, in seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Timeouts {
    /// `timing: fast`.
    pub fast: bool,
    /// Corosync's token.
    pub token: u64,
    /// Corosync's consensus.
    pub consensus: u64,
    /// Of SBD's watchdog, without a shared disk.
    pub watchdog: u64,
    /// Until a node that has lost quorum counts as reset by its watchdog.
    pub self_fenced: u64,
    /// Uptime before which Pacemaker does not start: a node must not be back before its own fencing has been reported.
    pub boot_wait: u64,
}

impl Answers {
    /// Seconds in which all VMs can leave a node, or be shut down or started one after the other. For each: its time to shut down, a
    /// minute, and its memory twice over half a gigabit. In steps of 20 minutes, Pacemaker's own limit, so that it rarely changes.
    pub fn evacuation_time(&self) -> u64 {
        const MIB_PER_SECOND: u64 = 60;
        /// For a VM with the user's own configuration.
        const UNKNOWN_MIB: u64 = 8 << 10;
        let of_vm = |vm: &Vm| {
            let transfer = 2 * vm.memory_mib().unwrap_or(UNKNOWN_MIB) / MIB_PER_SECOND;
            vm.shutdown_timeout.unwrap_or(Vm::SHUTDOWN_TIMEOUT) + 60 + transfer
        };
        (self.vms.iter().map(of_vm).sum::<u64>() * self.pace()).max(1).next_multiple_of(1200)
    }

    /// The timeouts of this pair.
    pub fn timeouts(&self) -> Timeouts {
        let (pace, fast) = (self.pace(), self.timing == Timing::Fast);
        let two_links = self.nodes.iter().all(|node| node.second_address.is_some());
        let (token, consensus) = self.timing.token_and_consensus(two_links);
        let method = &self.fencing.method;
        let devices: u64 = method.single().iter().map(FencingMethod::seconds_before_watchdog).sum();
        let boot_wait = if method.watchdog().is_some() { token + consensus + devices + SELF_FENCED + 5 } else { 30 };
        Timeouts {
            fast,
            token: token * pace,
            consensus: consensus * pace,
            watchdog: WATCHDOG * pace,
            self_fenced: SELF_FENCED * pace,
            boot_wait: boot_wait * pace,
        }
    }
}
