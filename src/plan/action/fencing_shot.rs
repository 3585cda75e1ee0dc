//! One node actually switches the other off, through the cluster and its fencing device, and everything comes back as it was. For
//! one of the two, the cluster may already have done so by itself (`fencing-cut`).
//!
//! The previous state is recorded on both nodes first, so that a killed run can be resumed: a node that was switched off once is
//! not switched off again. `fencing-proof` records the result.

use std::time::Duration;

use anyhow::{Error, Result, anyhow, bail};
use serde::{Deserialize, Serialize};

use super::fencing_case::{Stage, Trial};
use super::wait::{MEMBERS, waiting};
use super::{Act, ByHand, Order, ProbeOutputs, Settle, State, join_ban};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::fencing::keep;

const SHOOT: &str =
    concat!(include_str!("../../pair/fencing/device_time.sh"), include_str!("../../pair/fencing/shoot.sh"));

/// Fencing levels may try several devices, each for four minutes (`shoot.sh`) plus a fifth of that.
const LONGEST: Duration = Duration::from_secs(900);

/// How long the node may take to come back with everything it carried. Servers take minutes to start, emulated ones even longer.
const LIMIT: Duration = Duration::from_secs(2700);

/// A node that its peer switched off.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FencingShot(pub Trial);

impl FencingShot {
    /// `file` records that the order was given.
    fn shoot(&self, victim: At, file: String) -> Order {
        Order::new(victim.peer(), Cmd::write_sh(SHOOT, [self.0.victim.clone(), file]).timeout(LONGEST))
    }
}

impl Act for FencingShot {
    fn title(&self) -> String {
        format!("prove fencing: {} switches {} off", self.0.by(), self.0.victim)
    }

    fn reboots(&self) -> Option<At> {
        self.0.at().ok()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        self.0.reads()
    }

    fn judge(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let found = match self.0.watch(seen) {
            Ok(found) => found,
            Err(state) => return state,
        };
        let (victim, by) = (&self.0.victim, self.0.by());
        match found.stage() {
            Stage::Proved(_) | Stage::Skipped | Stage::Back(_) => State::Satisfied,
            // Skipping the proof does not make up for fencing that was shown not to work.
            Stage::Wrong(wrong) => State::Refused(wrong),
            _ if self.0.skip => State::Satisfied,
            Stage::Returning(missing) => {
                waiting(&format!("{victim} was switched off; wait until everything is as before"), &missing)
            }
            Stage::Open => {
                let vms = found.vms_on_victim();
                if !vms.is_empty() && self.0.renews.is_some() {
                    return State::Unknown(format!("{victim} has not been drained: {} runs there", vms.join(", ")));
                }
                // A refusal now would prevent the first node's proof, for which the VMs had to move here.
                if !vms.is_empty() && found.waits_for_other() {
                    let vms = vms.join(", ");
                    return State::Unknown(format!(
                        "{victim} is switched off after the proof of {by}, once nothing runs on it that would be killed ({vms})"
                    ));
                }
                if !vms.is_empty() {
                    return running(victim, by, &vms, &found.join_bans());
                }
                let obstacles = found.obstacles().join("; ");
                if !obstacles.is_empty() {
                    return State::Unknown(format!(
                        "{victim} is not switched off for a proof while the pair is not healthy: {obstacles}"
                    ));
                }
                let summary = format!("{by} switches {victim} off through its fencing device, without warning");
                State::Drift(Change::new(summary).risk(Risk::Reboots))
            }
        }
    }

    /// Only the order: the records around it are for the proof, which only hapair needs.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let victim = self.0.at().ok().filter(|_| !self.0.skip);
        let orders = victim.map(|victim| self.shoot(victim, self.0.file("by-hand")));
        Ok(ByHand { orders: orders.into_iter().collect(), ..ByHand::default() })
    }

    fn orders(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<Order>> {
        let found = self.0.watch(seen).map_err(unanswered)?;
        // It has been done; all that is left is to wait.
        if matches!(found.stage(), Stage::Returning(_)) {
            return Ok(Vec::new());
        }
        let obstacles = found.obstacles();
        if !obstacles.is_empty() {
            bail!("the pair is not healthy: {}", obstacles.join("; "));
        }
        let (file, note) = (self.0.file("trying"), found.note());
        let mut orders = Vec::from_iter(found.wait_for_devices());
        orders.extend(Order::both(&keep(&file, &note, "")));
        orders.push(self.shoot(found.victim, file));
        Ok(orders)
    }

    /// The mount comes back last, and shell builtins are enough to check for it.
    fn sign(&self) -> Option<(At, Cmd)> {
        const MOUNTED: &str =
            r#"while read -r _ at kind _; do [ "$at $kind" != "$1 ocfs2" ] || exit 0; done </proc/mounts; exit 1"#;
        let victim = self.0.at().ok().filter(|_| !self.0.mount.is_empty())?;
        Some((victim, Cmd::read_sh(MOUNTED, [self.0.mount.clone()])))
    }

    fn settle(&self) -> Option<Settle> {
        Some(Settle {
            what: format!("{} to come back as before after it was switched off", self.0.victim),
            limit: LIMIT,
            reboots: true,
            // The order returns once the node was switched off. The victim itself may not remember that.
            shell: format!("{MEMBERS} && crm_resource --wait --timeout=600s"),
        })
    }
}

/// Why nothing can be ordered, from the state that was found instead of the pair's.
pub(super) fn unanswered(state: State) -> Error {
    match state {
        State::Refused(wrong) => anyhow!("{}; {}", wrong.what, wrong.next),
        State::Unknown(why) => anyhow!(why),
        State::Drift(_) | State::Satisfied => anyhow!("the cluster does not answer yet"),
    }
}

/// No VM is killed for a proof.
fn running(victim: &str, by: &str, vms: &[String], join_bans: &[&str]) -> State {
    // Cleared first: a VM that was moved here for the other node's proof is still banned there, and would stop.
    let send = |vm: &String| {
        format!("crm_resource --clear --resource {vm}; crm_resource --ban --resource {vm} --node {victim}")
    };
    let lift = join_bans.iter().map(|id| join_ban::removal(id).shown());
    let moves: Vec<String> = lift.chain(vms.iter().map(send)).collect();
    State::preflight(
        format!(
            "the current fencing configuration has not been proved, and {} on {victim}: the proof would kill what runs there",
            if let [one] = vms { format!("{one} runs") } else { format!("{} run", vms.join(", ")) }
        ),
        format!(
            "move it to {by} first ({}), run this again, and then `crm_resource --clear --resource ...`; or skip the proof: \
             --skip-fencing-proof CLUSTER",
            moves.join("; ")
        ),
    )
}

#[cfg(test)]
pub(super) mod tests;
