//! Cuts the cluster link without requesting any fencing: the cluster itself has to fence one of the two nodes.
//!
//! An explicit fencing request proves that the device works. This action proves that the cluster uses the device, and
//! that the nodes don't fence each other. Only Corosync's UDP traffic is cut, and only for a while, by a rule that
//! removes itself. The action runs after an explicit request has proved the other direction. It replaces the request
//! for the node that loses a split: the node whose device has no delay. If the outcome does not prove that direction,
//! the next action, `fencing-shot`, requests the fencing.

use std::time::Duration;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::fencing_case::{FencingTrial, LinkCutStage};
use super::fencing_shot::{FencingShot, observation_error};
use super::wait::waiting;
use super::{Act, ByHand, ProbeOutputs, Settle, State, WriteCommand};
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::fencing::save_record;

const CUT: &str = concat!(include_str!("../../pair/fencing/device_time.sh"), include_str!("../../pair/fencing/cut.sh"));
/// Drills use the same script to cut links.
const LINK: &str = include_str!("../../drill/link.sh");
const UNLINK: &str = include_str!("../../drill/unlink.sh");

/// Seconds after which the link is restored, whichever node is down by then. A peer is considered lost after 22 s
/// (`templates/corosync/`); fencing levels may try several devices, each for two minutes.
const SECONDS: u64 = 300;

/// Proves that the cluster fences a node by itself while the link is cut.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FencingCut(pub FencingTrial);

impl Act for FencingCut {
    fn title(&self) -> String {
        format!("prove fencing with the cluster link cut: the cluster switches {} off by itself", self.0.victim)
    }

    fn reboots(&self) -> Option<At> {
        self.0.at().ok()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        self.0.reads()
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        if self.0.skip || self.0.method == "ssh" {
            return State::Satisfied;
        }
        let found = match self.0.watch(seen) {
            Ok(found) => found,
            Err(state) => return state,
        };
        match found.cut() {
            LinkCutStage::Over => State::Satisfied,
            LinkCutStage::Wrong(wrong) => State::Refused(wrong),
            LinkCutStage::Returning(who, missing) => {
                waiting(&format!("the cluster switched {who} off; wait until everything is as before"), &missing)
            }
            // Either node may lose, and no VM is killed for a proof. Leave the proof to an explicit request, before
            // which the VMs are migrated away.
            LinkCutStage::Open if found.runs_vms() => State::Satisfied,
            // After a node was replaced, don't put the surviving node at risk either.
            LinkCutStage::Open if found.is_replacement() => State::Satisfied,
            LinkCutStage::Open => {
                let obstacles = found.obstacles();
                if !obstacles.is_empty() {
                    return State::Unknown(format!(
                        "the cluster link is not cut for a proof while the pair is not healthy: {}",
                        obstacles.join("; ")
                    ));
                }
                let summary = format!(
                    "cut the cluster link for at most {SECONDS} s; the cluster then switches {} off without warning",
                    self.0.victim
                );
                State::Drift(Change::new(summary).risk(Risk::Reboots))
            }
        }
    }

    /// Empty, because the outcome has to be watched from outside the pair. A manual install fences each node by an
    /// explicit request.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let found = self.0.observe(seen).map_err(observation_error)?;
        // The node was already fenced, so only waiting remains.
        if matches!(found.cut(), LinkCutStage::Returning(..)) {
            return Ok(Vec::new());
        }
        let obstacles = found.obstacles();
        if !obstacles.is_empty() {
            bail!("the pair is not healthy: {}", obstacles.join("; "));
        }
        let (file, note) = (self.0.file("trying"), format!("{}way=cut\n", found.attempt_record()));
        // The fencing devices must be running as soon as the link is cut.
        let mut orders = Vec::from_iter(found.wait_for_devices());
        orders.extend(WriteCommand::both(&save_record(&file, &note, "")));
        let words =
            [&self.0.victim, &file, &SECONDS.to_string(), LINK, UNLINK, self.0.fencer_name()].map(str::to_owned);
        let links = self.0.links.iter().filter(|address| !address.is_empty());
        let cuts = links.flat_map(|address| [address.clone(), "udp".to_owned()]);
        let cut = Cmd::write_sh(CUT, words.into_iter().chain(cuts)).timeout(Duration::from_secs(SECONDS + 120));
        orders.push(WriteCommand::new(found.victim.peer(), cut));
        Ok(orders)
    }

    fn readiness_probe(&self) -> Option<(At, Cmd)> {
        FencingShot(self.0.clone()).readiness_probe()
    }

    fn settle(&self) -> Option<Settle> {
        // The text names no node, because either node may lose.
        let what = "the node that the cluster switched off to come back as before".to_owned();
        FencingShot(self.0.clone()).settle().map(|settle| Settle { what, ..settle })
    }
}

#[cfg(test)]
mod tests;
