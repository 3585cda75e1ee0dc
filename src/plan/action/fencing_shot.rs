//! Proves fencing for real: one node fences the other through the cluster and its fencing device, and the pair recovers
//! completely. For one of the two nodes, the cluster may already have done this by itself (`fencing-cut`).
//!
//! The previous state is recorded on both nodes first, so that a killed run can resume without fencing a node twice.
//! `fencing-proof` records the result.

use std::time::Duration;

use anyhow::{Error, Result, anyhow, bail};
use serde::{Deserialize, Serialize};

use super::fencing_case::{FencingTrial, Stage};
use super::wait::{MEMBERS, waiting};
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand, join_ban};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::fencing::save_record;

const SHOOT: &str =
    concat!(include_str!("../../pair/fencing/device_time.sh"), include_str!("../../pair/fencing/shoot.sh"));

/// Fencing levels may try several devices, each for four minutes (`shoot.sh`) plus a fifth of that.
const FENCING_TIMEOUT: Duration = Duration::from_secs(900);

/// How long the fenced node may take to come back with all its resources. Servers take minutes to start, and emulated
/// servers even longer.
const LIMIT: Duration = Duration::from_secs(2700);

/// Has a node fenced by its peer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FencingShot(pub FencingTrial);

impl FencingShot {
    /// The command that fences the victim. The script records in `file` that fencing was requested.
    fn fence_command(&self, victim: At, file: String) -> WriteCommand {
        WriteCommand::new(victim.peer(), Cmd::write_sh(SHOOT, [self.0.victim.clone(), file]).timeout(FENCING_TIMEOUT))
    }
}

impl Act for FencingShot {
    fn title(&self) -> String {
        format!("prove fencing: {} switches {} off", self.0.fencer_name(), self.0.victim)
    }

    fn reboots(&self) -> Option<At> {
        self.0.at().ok()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        self.0.reads()
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let found = match self.0.watch(seen) {
            Ok(found) => found,
            Err(state) => return state,
        };
        let (victim, by) = (&self.0.victim, self.0.fencer_name());
        match found.stage() {
            Stage::Proved(_) | Stage::Skipped | Stage::Recovered(_) => State::Satisfied,
            // Skipping the proof does not make up for fencing that was shown not to work.
            Stage::Wrong(wrong) => State::Refused(wrong),
            _ if self.0.skip => State::Satisfied,
            Stage::Recovering(missing) => {
                waiting(&format!("{victim} was switched off; wait until everything is as before"), &missing)
            }
            Stage::Open => {
                let vms = found.vms_on_victim();
                if !vms.is_empty() && self.0.renews.is_some() {
                    return State::Unknown(format!("{victim} has not been drained: {} runs there", vms.join(", ")));
                }
                // Don't refuse yet: that would block the first node's proof, for which the VMs had to migrate to this
                // node.
                if !vms.is_empty() && found.waits_for_other() {
                    let vms = vms.join(", ");
                    return State::Unknown(format!(
                        "{victim} is switched off after the proof of {by}, once nothing runs on it that would be killed ({vms})"
                    ));
                }
                if !vms.is_empty() {
                    return refuse_running_vms(victim, by, &vms, &found.join_bans());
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

    /// Only the fencing command. The records before and after it serve the proof, which only hapair needs.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let victim = self.0.at().ok().filter(|_| !self.0.skip);
        let orders = victim.map(|victim| self.fence_command(victim, self.0.file("by-hand")));
        Ok(ByHand { orders: orders.into_iter().collect(), ..ByHand::default() })
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let found = self.0.watch(seen).map_err(observation_error)?;
        // The node was already fenced, so only waiting remains.
        if matches!(found.stage(), Stage::Recovering(_)) {
            return Ok(Vec::new());
        }
        let obstacles = found.obstacles();
        if !obstacles.is_empty() {
            bail!("the pair is not healthy: {}", obstacles.join("; "));
        }
        let (file, note) = (self.0.file("trying"), found.attempt_record());
        let mut orders = Vec::from_iter(found.wait_for_devices());
        orders.extend(WriteCommand::both(&save_record(&file, &note, "")));
        orders.push(self.fence_command(found.victim, file));
        Ok(orders)
    }

    /// The mount comes back last, and shell builtins are enough to check for it.
    fn readiness_probe(&self) -> Option<(At, Cmd)> {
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
            // The fencing command returns only once the node was fenced. The victim itself may have no record of that.
            shell: format!("{MEMBERS} && crm_resource --wait --timeout=600s"),
        })
    }
}

/// Converts the state returned by a failed observation into an error that explains why no commands can be generated.
pub(super) fn observation_error(state: State) -> Error {
    match state {
        State::Refused(wrong) => anyhow!("{}; {}", wrong.what, wrong.next),
        State::Unknown(why) => anyhow!(why),
        State::Drift(_) | State::Satisfied => anyhow!("the cluster does not answer yet"),
    }
}

/// The refusal for a victim that runs VMs: no VM is killed for a proof.
fn refuse_running_vms(victim: &str, by: &str, vms: &[String], join_bans: &[&str]) -> State {
    // Clear old bans first: a VM that was migrated here for the other node's proof is still banned from that node, and
    // would stop.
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
