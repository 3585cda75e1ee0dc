//! Answers in which the BMCs of the two nodes are swapped: the BMCs answer, user and password are right, and only the
//! fencing proof can detect the mistake.

use anyhow::{Result, bail};

use hapair::answers::FencingMethod;
use hapair::command::print;
use hapair::exit;
use hapair::lab::proof::{self, ProofContext};

/// Runs an install with swapped BMCs, which the fencing test has to stop with a clear message. Fails if the machines
/// have no BMCs.
pub(super) fn prove(stage: &mut ProofContext<'_>) -> Result<()> {
    let mut answers = stage.setup.answers.clone();
    let FencingMethod::Ipmi { nodes } = &mut answers.fencing.method else {
        bail!("only machines with BMCs can have them swapped");
    };
    nodes.reverse();
    let ran = stage.hapair.with_answers(&answers, "mixed-up.yaml")?.run(&["install"], stage.cancel)?;
    let named = |what: &str| what.contains("the fencing device of") || what.contains("both were rebooted");
    match ran.failure() {
        Some(failure) if ran.code == exit::STEP_FAILED && named(&failure.what) => {
            print(&format!("proof: swapped BMCs are detected before any VM is defined\n  {}\n", failure.what))?;
        }
        other => bail!("the swapped BMCs were not detected: exit code {}, {other:?}", ran.code),
    }
    // The surviving node still wants to fence its peer, and resets itself instead. That stops once the nodes find each
    // other after a boot.
    stage.reconnect()?;
    let names = stage.setup.names();
    proof::until(stage, proof::RECOVERY_TIMEOUT, "both nodes to find each other again", |view| {
        view.missing_membership(&names)
    })
}
