//! An installed pair as a folder: the machines' disks and keys, the answers and hapair's state. A scenario starts from a
//! copy in a fraction of the time that an install takes.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::command;
use super::machines::{Lab, Machine};
use crate::node::{At, Cmd};
use crate::run::setup::Setup;

const STATE: &str = "state";

/// The answers of a saved pair.
pub(super) fn answers(folder: &Path) -> Result<PathBuf> {
    let file = folder.join(STATE).join("answers.yaml");
    if !file.exists() {
        bail!("{} is not a saved pair; `hapair rehearse --save FOLDER` makes one", folder.display());
    }
    Ok(file)
}

/// Fails unless a pair can be saved under this name.
pub(super) fn check_target(folder: &Path) -> Result<()> {
    if folder.exists() {
        bail!("{} exists already; remove it, or save the pair under another name", folder.display());
    }
    staging(folder).map(drop)
}

/// Creates a staging folder next to the target, so that the target appears only when it is complete.
fn staging(folder: &Path) -> Result<tempfile::TempDir> {
    let folder = std::path::absolute(folder)?;
    let parent = folder.parent().unwrap_or(&folder);
    tempfile::tempdir_in(parent).with_context(|| format!("create a folder in {}", parent.display()))
}

/// Powers both machines off and saves them. A copy then boots like a pair after a power failure.
pub(super) fn save(lab: &mut dyn Lab, setup: &Setup, folder: &Path) -> Result<()> {
    check_target(folder)?;
    lab.disks()?;
    let pair = setup.connect(true)?;
    for at in At::BOTH {
        super::proof::exec(&pair, at, &Cmd::write(["sync"]))?;
    }
    for machine in Machine::BOTH {
        lab.power_off(machine)?;
    }
    let staging = staging(folder)?;
    lab.disks()?.save(staging.path())?;
    copy_folder(&setup.state, &staging.path().join(STATE))?;
    fs::rename(staging.path(), folder).with_context(|| format!("create {}", folder.display()))
}

/// Puts the saved state folder in place.
pub(super) fn restore_state(folder: &Path, setup: &Setup) -> Result<()> {
    copy_folder(&folder.join(STATE), &setup.state)
}

fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    command::run("copy hapair's state", "cp", &[Path::new("-aT"), Path::new("--"), from, to]).map(drop)
}
