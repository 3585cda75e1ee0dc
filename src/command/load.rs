//! Loads as much of a pair's answers as a command needs.

use super::ignore::may_ignore_live;
use super::print_message;
use crate::answers::load::Secrets;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};

/// Opens the answers, and prints any notes about where they come from.
pub fn open(
    source: &Source,
    global_options: GlobalOptions,
    secrets: Secrets,
    purpose: Purpose,
) -> anyhow::Result<Setup> {
    let setup = Setup::open(source, global_options, secrets, purpose)?;
    setup.config()?.notes.iter().for_each(|note| print_message(note));
    Ok(setup)
}

/// Loads the answers without their secrets, and without comparing them with the pair's stored answers.
pub fn load_as_written(source: &Source, global_options: GlobalOptions) -> anyhow::Result<Setup> {
    open(source, global_options, Secrets::Leave, Purpose::AsWritten)
}

/// Loads the answers without their secrets, for a command that contacts no node when it has an answers file.
pub fn load_offline(source: &Source, global_options: GlobalOptions) -> anyhow::Result<Setup> {
    open(source, global_options, Secrets::Leave, Purpose::Offline)
}

/// Loads the pair's answers for a command that builds the install's plan.
pub fn load(source: &Source, global_options: GlobalOptions) -> anyhow::Result<Setup> {
    load_for(Purpose::Follow, source, global_options)
}

/// Loads the answers with their secrets, and with the sizes of the VMs' images.
pub fn load_for(purpose: Purpose, source: &Source, global_options: GlobalOptions) -> anyhow::Result<Setup> {
    let mut setup = open(source, global_options, Secrets::Resolve, purpose)?;
    setup.measure()?;
    Ok(setup)
}

/// Loads the answers for work on a running pair. Neither the BMCs' passwords nor the VMs' images are loaded: they are
/// not needed, and may be unavailable in an emergency.
pub fn load_live(
    source: &Source,
    global_options: GlobalOptions,
    ignore: Vec<String>,
    checks: &[&str],
) -> anyhow::Result<Setup> {
    may_ignore_live(&ignore, checks)?;
    Ok(Setup { ignore, ..open(source, global_options, Secrets::Leave, Purpose::Follow)? })
}
