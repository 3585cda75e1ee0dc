//! Records a fencing proof on both nodes: which node was switched off, when, and with which configuration.

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::fencing_case::{FencingTrial, Stage};
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::pair::fencing::save_record;

/// A proof that both nodes have recorded.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FencingProof(pub FencingTrial);

impl Act for FencingProof {
    fn title(&self) -> String {
        if self.0.skip {
            format!("record that the proof that {} can be switched off is skipped", self.0.victim)
        } else {
            format!("record on both nodes that {} was switched off", self.0.victim)
        }
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        self.0.reads()
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let found = match self.0.observe(seen) {
            Ok(found) => found,
            Err(state) => return state,
        };
        match found.stage() {
            Stage::Proved(proof) if At::BOTH.into_iter().all(|at| found.has(at, &proof)) => State::Satisfied,
            Stage::Recovered(proof) => {
                let (words, old, new) = (proof.describe(), proof.old_boot, proof.new_boot);
                State::drift(format!("record: {words}; boot id {old} became {new}"))
            }
            Stage::Skipped if At::BOTH.into_iter().all(|at| found.skipped(at)) => State::Satisfied,
            Stage::Proved(_) | Stage::Skipped => State::drift(self.title()),
            Stage::Wrong(wrong) => State::Unknown(wrong.what),
            _ if self.0.skip => State::drift(self.title()),
            _ => State::Unknown(format!("{} has not been switched off for a proof yet", self.0.victim)),
        }
    }

    /// Only hapair needs the record. An administrator who fences the nodes by hand sees the result directly.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let found = self.0.observe(seen).ok().context("the nodes don't report how far the proof has got")?;
        let mut orders = Vec::new();
        if let Stage::Proved(proof) | Stage::Recovered(proof) = found.stage() {
            let record = save_record(&self.0.file("proved"), &proof.text(), &self.0.file("trying"));
            let without = At::BOTH.into_iter().filter(|at| !found.has(*at, &proof));
            orders.extend(without.map(|at| WriteCommand::new(at, record.clone())));
        } else {
            let without = At::BOTH.into_iter().filter(|at| !found.skipped(*at));
            orders.extend(
                without.map(|at| WriteCommand::new(at, save_record("fencing.skipped", &found.skip_record(), ""))),
            );
        }
        Ok(orders)
    }
}
