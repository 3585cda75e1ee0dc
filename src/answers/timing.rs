//! The key `timing`: how long the cluster waits for an unresponsive node. docs/takeover.md explains the values.

use serde::{Deserialize, Serialize};

use super::{Answers, FencingMethod, Vm};

/// The timeout of SBD's watchdog, in seconds. It must exceed the quorum device's `sync_timeout`, or SBD resets the
/// node. Neither value depends on `timing`, so that a change of `timing` can never break that rule.
const WATCHDOG: u64 = 15;
/// Seconds after which a node without quorum is certain to be down: 10 for the quorum device, 4 for SBD itself, the
/// watchdog timeout, and a margin.
const SELF_FENCED: u64 = 35;

/// How soon an unresponsive node is considered lost.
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
    /// Seconds after which an unresponsive node is declared lost.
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
    /// Whether the answers set `timing: fast`.
    pub fast: bool,
    /// Corosync's `token` timeout.
    pub token: u64,
    /// Corosync's `consensus` timeout.
    pub consensus: u64,
    /// The watchdog timeout of diskless SBD.
    pub watchdog: u64,
    /// The time after which a node that has lost quorum is assumed to have been reset by its watchdog.
    pub self_fenced: u64,
    /// Uptime before which Pacemaker does not start: a node must not be back before its own fencing has been reported.
    pub boot_wait: u64,
}

impl Answers {
    /// The time in seconds for all VMs to leave a node, or to be shut down or started one after the other. Each VM
    /// contributes its shutdown timeout, one minute, and the time to transfer its memory twice at 0.5 Gbit/s. The sum
    /// is rounded up to a multiple of 20 minutes, Pacemaker's own limit, so that it rarely changes.
    pub fn evacuation_time(&self) -> u64 {
        const MIB_PER_SECOND: u64 = 60;
        /// The memory assumed for a VM with a user-supplied configuration.
        const UNKNOWN_MIB: u64 = 8 << 10;
        let of_vm = |vm: &Vm| {
            let transfer = 2 * vm.memory_mib().unwrap_or(UNKNOWN_MIB) / MIB_PER_SECOND;
            vm.shutdown_timeout.unwrap_or(Vm::SHUTDOWN_TIMEOUT) + 60 + transfer
        };
        (self.vms.iter().map(of_vm).sum::<u64>() * self.timeout_factor()).max(1).next_multiple_of(1200)
    }

    pub fn timeouts(&self) -> Timeouts {
        let (pace, fast) = (self.timeout_factor(), self.timing == Timing::Fast);
        let two_links = self.nodes.iter().all(|node| node.second_address.is_some());
        let (token, consensus) = self.timing.token_and_consensus(two_links);
        let method = &self.fencing.method;
        let devices: u64 = method.individual_methods().iter().map(FencingMethod::seconds_before_watchdog).sum();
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
