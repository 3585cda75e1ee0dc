//! `hapair check` on the rehearsal's machines: it must accept fresh machines.

use anyhow::{Result, bail};

use crate::command::check::{self, CheckReport};
use crate::command::print;
use crate::exit;
use crate::run::setup::Setup;

/// Checks the fresh machines, over read-only connections.
pub fn fresh(setup: &Setup) -> Result<CheckReport> {
    let checked = check::check_pair(setup, &setup.connect(false)?)?;
    print(&format!("hapair check, on the fresh machines:\n{}", indented(&checked.text(setup))))?;
    if checked.code() != exit::DONE {
        bail!("`hapair check` rejects the fresh machines");
    }
    if checked.wire.rate().is_none() || checked.wire.0.iter().any(|talk| talk.ports.len() < 4) {
        bail!("`hapair check` could not measure the network between the machines: {:?}", checked.wire);
    }
    Ok(checked)
}

fn indented(text: &str) -> String {
    text.lines().flat_map(|line| ["  ", line, "\n"]).collect()
}
