//! The proofs of a rehearsal, in order.

use std::time::Instant;

use anyhow::Result;

use super::guest_proof::GuestProof;
use super::proof::{self, Stage};
use super::times::Times;
use super::{Options, absence, disks, guests, imported};
use crate::answers::Layout;

/// Runs all proofs, in order.
///
/// # Errors
/// The first that fails, with what was seen instead.
pub(super) fn all(stage: &mut Stage<'_>, args: &Options, times: &mut Times) -> Result<()> {
    let began = Instant::now();
    proof::prove_mirror(stage.setup, stage.pair)?;
    proof::prove_mount(stage.setup, stage.pair)?;
    if stage.setup.answers.storage.layout == Layout::DrbdPerVm {
        proof::prove_equal_copies(stage)?;
    }
    proof::prove_cluster(stage)?;
    proof::prove_fencing(stage)?;
    times.add("proof: mirror, mount, cluster", began);
    let mut guest = GuestProof::new(stage)?;
    if let Some(vm) = stage.setup.answers.vms.first() {
        let began = Instant::now();
        guest.through(stage, "two moves", Some(false), |stage| proof::prove_move(stage, &vm.name))?;
        times.add("proof: move, there and back", began);
    }
    if args.in_use {
        let began = Instant::now();
        if let (Layout::DrbdPerVm, Some(vm)) = (stage.setup.answers.storage.layout, stage.setup.answers.vms.first()) {
            disks::prove(stage, &vm.name)?;
        }
        guests::prove(stage)?;
        imported::prove(stage)?;
        times.add("proof: `hapair vm` commands", began);
    }
    if args.no_outage {
        return Ok(());
    }
    for absence in absence::wanted(&args.away, &stage.setup.answers, args.away_for) {
        let began = Instant::now();
        guest.through(stage, "the loss of its node", absence.restarts_guest(), |stage| absence.prove(stage))?;
        times.add(&format!("proof: {}", absence.title()), began);
    }
    let began = Instant::now();
    guest.through(stage, "the power cut of both nodes", Some(true), proof::prove_power_cut)?;
    times.add("proof: power cut of both", began);
    Ok(())
}
