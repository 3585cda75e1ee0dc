//! What a rehearsal does on its machines. The project's own tests use these hooks to inject faults and to add proofs.

use std::path::PathBuf;
use std::time::Instant;

use anyhow::Result;

use super::Options;
use super::absence::{self, Absence};
use super::guest_proof::GuestProof;
use super::proof::{self, ProofContext};
use super::times::Times;
use crate::answers::Layout;
use crate::command::check::CheckReport;
use crate::run::setup::Setup;

/// The parts of a rehearsal that follow the check of the fresh machines.
pub trait Scenario {
    /// The hapair executable to rehearse, if it is not the currently running program.
    fn program(&self) -> Option<PathBuf> {
        None
    }

    /// Installs the pair, and returns the exit code.
    fn install(&self, stage: &mut ProofContext<'_>, times: &mut Times) -> Result<u8>;

    /// Runs the proofs on the installed pair; the first that fails is the error.
    fn prove(&self, stage: &mut ProofContext<'_>, times: &mut Times) -> Result<()>;

    /// Runs after the second install. `fresh` is what `hapair check` found before the first install.
    fn finish(&self, _setup: &Setup, _fresh: Option<&CheckReport>) -> Result<()> {
        Ok(())
    }
}

/// The default scenario of `hapair rehearse`.
impl Scenario for Options {
    fn install(&self, stage: &mut ProofContext<'_>, _: &mut Times) -> Result<u8> {
        Ok(stage.hapair.run(self.install_command(), stage.cancel)?.code)
    }

    fn prove(&self, stage: &mut ProofContext<'_>, times: &mut Times) -> Result<()> {
        let mut guest = health_and_move(stage, times)?;
        outages(stage, &mut guest, &absence::wanted(&[], &stage.setup.answers, None), times)
    }
}

/// Proves the mirror, the cluster and fencing, and migrates the first VM to the other node and back. Returns that VM's
/// guest, for the proofs that follow.
pub fn health_and_move(stage: &mut ProofContext<'_>, times: &mut Times) -> Result<GuestProof> {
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
        guest.verify_during(stage, "two moves", Some(false), |stage| proof::prove_move(stage, &vm.name))?;
        times.add("proof: move, there and back", began);
    }
    Ok(guest)
}

/// Loses a node in each of these ways, and then cuts the power of both nodes.
pub fn outages(
    stage: &mut ProofContext<'_>,
    guest: &mut GuestProof,
    absences: &[Absence],
    times: &mut Times,
) -> Result<()> {
    for absence in absences {
        let began = Instant::now();
        guest.verify_during(stage, "the loss of its node", absence.restarts_guest(), |stage| absence.prove(stage))?;
        times.add(&format!("proof: {}", absence.title()), began);
    }
    let began = Instant::now();
    guest.verify_during(stage, "the power failure of both nodes", Some(true), proof::prove_power_failure)?;
    times.add("proof: power failure of both", began);
    Ok(())
}
