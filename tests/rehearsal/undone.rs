//! `hapair undo` on the throw-away machines, and what has to be true after it.

use anyhow::{Context, Result, ensure};
use hapair::answers::Layout;
use hapair::command::print;
use hapair::lab::guest_proof::GuestProof;
use hapair::lab::proof::{self, ProofContext};
use hapair::node::{At, Cmd};

use crate::faults::{self, Fault};

/// Undoes everything and installs again; the data must survive. If `killed` is set, `undo` is killed in each of its
/// steps.
pub(super) fn prove(stage: &mut ProofContext<'_>, guest: &mut GuestProof, killed: bool) -> Result<()> {
    let storage = &stage.setup.answers.storage;
    let file = (storage.layout == Layout::Ocfs2).then(|| format!("{}/.kept-by-undo", storage.mount));
    ensure!(
        file.is_some() || guest.is_real(),
        "without a shared mount, only a real guest can tell whether its data stayed"
    );
    if let Some(file) = &file {
        proof::exec(stage.pair, At::First, &Cmd::write_sh("echo kept >\"$1\" && sync", [file]))?;
    }
    let mut count = 0;
    guest.verify_during(stage, "undo and a new install", Some(true), |stage| {
        count = undo(stage, killed)?;
        stage.hapair.run_ok(&["install"], stage.cancel)?;
        stage.reconnect()
    })?;
    if let Some(file) = &file {
        for at in At::BOTH {
            let text = proof::exec(stage.pair, at, &Cmd::read(["cat", file]))?;
            ensure!(text.trim() == "kept", "{}: {file} has changed", stage.pair.at(at).name);
        }
    }
    proof::prove_health(stage)?;
    print(&format!(
        "proof: undo took back {count} things, a second one none; an install made the pair again, with its data\n"
    ))
}

/// Returns how many things were undone.
fn undo(stage: &mut ProofContext<'_>, killed: bool) -> Result<usize> {
    let undo = ["undo", "--confirm", &stage.setup.answers.cluster];
    let count = if killed {
        // Killing it once per step is enough: the tests on simulated nodes cover every event within the steps.
        let count = faults::run(stage, Fault::KillSteps, &[], &undo)?;
        stage.reconnect()?;
        count
    } else {
        stage.hapair.run_ok(&undo, stage.cancel)?.changed()
    };
    for at in At::BOTH {
        proof::exec(stage.pair, at, &Cmd::read_sh(include_str!("undone.sh"), [""; 0]))
            .with_context(|| format!("{} after undo", stage.pair.at(at).name))?;
    }
    let again = stage.hapair.run_ok(&undo, stage.cancel)?.changed();
    ensure!(again == 0, "a second undo reverted {again} things, but there must be nothing left to revert");
    Ok(count)
}
