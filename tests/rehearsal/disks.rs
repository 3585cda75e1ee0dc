//! `hapair vm` on the disks of VMs that each have their own mirror: snapshot, rollback and growth.

use std::time::Duration;

use anyhow::{Context as _, Result, bail};

use hapair::lab::proof::{self, ProofContext, Tick};
use hapair::lab::wait::Wait;
use hapair::node::{At, Cmd};
use hapair::plan::variables::mirror;

/// Name of the snapshot.
const LABEL: &str = "rehearsed";
/// By how much the disk grows, in MiB.
const MORE: u64 = 8;
/// How many ticks the VM writes after the snapshot, so that the rollback is visible.
const TICKS: u64 = 10;

fn vm_command(stage: &ProofContext<'_>, words: &[&str]) -> Result<()> {
    let words: Vec<&str> = std::iter::once("vm").chain(words.iter().copied()).collect();
    stage.hapair.run_ok(&words, stage.cancel).map(drop)
}

fn tick(stage: &ProofContext<'_>, name: &str) -> Result<Tick> {
    proof::ticks(stage.setup, stage.pair, At::First, name)
}

/// Runs the proof on one VM.
///
/// # Errors
/// When a command fails, or the disk doesn't have the expected content.
pub(super) fn prove(stage: &ProofContext<'_>, name: &str) -> Result<()> {
    vm_command(stage, &["snapshot", name, LABEL])?;
    let kept = tick(stage, name)?;
    let mut wait =
        Wait::new(stage.cancel, format!("{name} to keep writing"), Duration::from_secs(120), Duration::from_secs(1));
    let later = loop {
        let now = tick(stage, name)?;
        if now.count >= kept.count + TICKS {
            break now;
        }
        wait.pause_or_time_out(&format!("tick {}", now.count))?;
    };
    if later.boot_id != kept.boot_id {
        bail!("{name} was rebooted for a snapshot");
    }
    vm_command(stage, &["stop", name])?;
    vm_command(stage, &["rollback", name, LABEL, "--confirm", &stage.setup.answers.cluster])?;
    vm_command(stage, &["start", name])?;
    let back = tick(stage, name)?;
    // The guest continues counting from the value on its disk, which must be the value at the snapshot, not at the
    // stop.
    if back.count >= later.count {
        bail!(
            "{name} continues from tick {} after the rollback to tick {}; before that it had reached tick {}",
            back.count,
            kept.count,
            later.count
        );
    }
    let size = |at: At| -> Result<u64> {
        let read = Cmd::read_sh("cat \"/sys/block/$(basename \"$(drbdadm sh-dev \"$1\")\")/size\"", [mirror(name)]);
        Ok(proof::exec(stage.pair, at, &read)?.trim().parse::<u64>()? >> 11)
    };
    let before = size(At::First)?;
    vm_command(stage, &["grow", name, &format!("{}M", before + MORE)])?;
    let after = [size(At::First)?, size(At::Second)?];
    if after.iter().any(|mib| *mib < before + MORE) {
        bail!("the disk of {name} had {before} MiB and now has {after:?}; it must have grown by {MORE} MiB");
    }
    let told = std::fs::read_to_string(&stage.hapair.answers).context("reading the answers")?;
    if !told.contains(&format!("disk: {}M", before + MORE)) {
        bail!("the answers do not say that the disk of {name} has {} MiB:\n{told}", before + MORE);
    }
    vm_command(stage, &["snapshot", name, LABEL, "--remove"])?;
    let grown = tick(stage, name)?;
    if grown.boot_id != back.boot_id {
        bail!("{name} was rebooted for a larger disk");
    }
    proof::report(
        &format!("{name} got a snapshot and a larger disk while it ran, and its disk was rolled back"),
        &[
            format!(
                "tick {} when the snapshot was taken, {} when the VM was stopped, {} after the rollback",
                kept.count, later.count, back.count
            ),
            format!("{before} MiB, then {} MiB", after[0]),
        ],
    )?;
    proof::prove_equal_copies(stage)
}
