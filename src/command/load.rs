//! Loads as much of a pair's answers as a command needs.

use super::ignore::may_ignore_live;
use super::say;
use crate::answers::load::Secrets;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};

/// Opens the answers, and prints any notes about where they come from.
pub fn open(source: &Source, places: GlobalOptions, secrets: Secrets, purpose: Purpose) -> anyhow::Result<Setup> {
    let setup = Setup::open(source, places, secrets, purpose)?;
    setup.config()?.notes.iter().for_each(|note| say(note));
    Ok(setup)
}

/// Loads the answers without their secrets, and without comparing them with the pair's stored answers.
pub fn as_it_is(source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    open(source, places, Secrets::Leave, Purpose::AsWritten)
}

/// Loads the answers without their secrets, for a command that contacts no node when it has an answers file.
pub fn load_offline(source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    open(source, places, Secrets::Leave, Purpose::Offline)
}

/// Loads the pair's answers for a command that builds the install's plan.
pub fn load(source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    load_for(Purpose::Follow, source, places)
}

/// Loads the answers with their secrets, and with the sizes of the VMs' images.
pub fn load_for(purpose: Purpose, source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    let mut setup = open(source, places, Secrets::Resolve, purpose)?;
    setup.measure()?;
    Ok(setup)
}

/// Loads the answers for work on a running pair. Neither the BMCs' passwords nor the VMs' images are loaded: they are
/// not needed, and may be unavailable in an emergency.
pub fn load_live(
    source: &Source,
    places: GlobalOptions,
    ignore: Vec<String>,
    checks: &[&str],
) -> anyhow::Result<Setup> {
    may_ignore_live(&ignore, checks)?;
    Ok(Setup { ignore, ..open(source, places, Secrets::Leave, Purpose::Follow)? })
}
