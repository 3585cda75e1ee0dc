//! Loads as much of a pair's answers as a command needs.

use super::ignore::may_ignore_live;
use super::say;
use crate::answers::load::Secrets;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};

/// Finds the answers, and says what the user has to know about where they are from.
///
/// # Errors
/// When the answers can't be read, or are not valid.
pub fn open(source: &Source, places: GlobalOptions, secrets: Secrets, purpose: Purpose) -> anyhow::Result<Setup> {
    let setup = Setup::open(source, places, secrets, purpose)?;
    setup.config()?.notes.iter().for_each(|note| say(note));
    Ok(setup)
}

/// The answers without their secrets, and without a comparison with the pair's.
///
/// # Errors
/// When the answers can't be read, or are not valid.
pub fn as_it_is(source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    open(source, places, Secrets::Leave, Purpose::AsWritten)
}

/// The answers without their secrets, for a command that asks no node if it has a file.
///
/// # Errors
/// When the answers can't be read, or are not valid.
pub fn load_offline(source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    open(source, places, Secrets::Leave, Purpose::Offline)
}

/// The pair's answers for a command that makes the install's plan.
///
/// # Errors
/// When the answers can't be read, or are not valid.
pub fn load(source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    load_for(Purpose::Follow, source, places)
}

/// The answers with their secrets, and with the sizes of the VMs' images.
///
/// # Errors
/// When the answers can't be read, or are not valid.
pub fn load_for(purpose: Purpose, source: &Source, places: GlobalOptions) -> anyhow::Result<Setup> {
    let mut setup = open(source, places, Secrets::Resolve, purpose)?;
    setup.measure()?;
    Ok(setup)
}

/// The pair's answers for work on it while it runs. Neither the BMCs' passwords nor the VMs' images are needed, and in an emergency they
/// may not be at hand.
///
/// # Errors
/// When the answers can't be read, or are not valid.
pub fn load_live(
    source: &Source,
    places: GlobalOptions,
    ignore: Vec<String>,
    checks: &[&str],
) -> anyhow::Result<Setup> {
    may_ignore_live(&ignore, checks)?;
    Ok(Setup { ignore, ..open(source, places, Secrets::Leave, Purpose::Follow)? })
}
