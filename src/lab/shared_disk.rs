//! Prepares SBD's shared disk in a rehearsal. hapair never writes to that disk, so the install stops where the disk is
//! needed, and prints the command to run.

use anyhow::{Result, bail};

use super::proof::{self, ProofContext};
use crate::command::print;
use crate::exit;
use crate::node::{At, Cmd};

/// Runs the install, which must stop and report that `disks` are not prepared. Then prepares the disks as a user would,
/// with `sbd create` (sbd(8)) on one node. The next install continues from there.
pub(super) fn prepare(stage: &ProofContext<'_>, disks: &[String]) -> Result<()> {
    let ran = stage.hapair.run(&["install"], stage.cancel)?;
    let Some(failure) = ran.failure().filter(|failure| {
        let words = format!("{} {}", failure.what, failure.stderr.join(" "));
        ran.code == exit::STEP_FAILED && words.contains("is not prepared") && words.contains("create")
    }) else {
        bail!("the install did not notice that a shared disk is not prepared for SBD: exit code {}", ran.code);
    };
    print(&format!(
        "proof: a disk that is not prepared for SBD is noticed before the cluster relies on it\n  {}\n",
        failure.stderr.join("\n  ")
    ))?;
    for disk in disks {
        // Four times the usual timeouts: here, a machine that gets no processor time for five seconds isn't dead.
        proof::exec(stage.pair, At::First, &Cmd::write(["sbd", "-d", disk, "-1", "20", "-4", "40", "create"]))?;
    }
    Ok(())
}
