//! Finds the answers of the pair that a command line names, and loads as much of them as the command needs.

use std::path::PathBuf;

use anyhow::Result;

use super::ignore::{may_ignore, may_ignore_live};
use super::{answers_file, print_message};
use crate::answers::load::Secrets;
use crate::run::config::Source;
use crate::run::setup::{GlobalOptions, Purpose, Setup};

/// The pair that a command works on.
pub struct Target {
    pub source: Source,
    pub options: GlobalOptions,
}

impl Target {
    /// Finds the source of the answers. Prints the file's path if no option named the file.
    pub fn find(given: Option<PathBuf>, options: &GlobalOptions, command: &str) -> Result<Self> {
        let source = answers_file::find(given, &options.hosts, command, print_message)?;
        Ok(Self { source, options: options.clone() })
    }

    /// Opens the answers, and prints any notes about where they come from.
    pub fn open(&self, secrets: Secrets, purpose: Purpose) -> Result<Setup> {
        let setup = Setup::open(&self.source, self.options.clone(), secrets, purpose)?;
        setup.config()?.notes.iter().for_each(|note| print_message(note));
        Ok(setup)
    }

    /// Loads the answers without their secrets, and without comparing them with the pair's stored answers.
    pub fn load_as_written(&self) -> Result<Setup> {
        self.open(Secrets::Leave, Purpose::AsWritten)
    }

    /// Loads the answers without their secrets, for a command that contacts no node when it has an answers file.
    pub fn load_offline(&self) -> Result<Setup> {
        self.open(Secrets::Leave, Purpose::Offline)
    }

    /// Loads the pair's answers for a command that builds the install's plan. `ignore` names preflight checks.
    pub fn load(&self, ignore: &[String]) -> Result<Setup> {
        may_ignore(ignore)?;
        Ok(Setup { ignore: ignore.to_vec(), ..self.load_for(Purpose::Follow)? })
    }

    /// Loads the answers with their secrets, and with the sizes of the VMs' images.
    pub fn load_for(&self, purpose: Purpose) -> Result<Setup> {
        let mut setup = self.open(Secrets::Resolve, purpose)?;
        setup.measure()?;
        Ok(setup)
    }

    /// Loads the answers for work on a running pair. Neither the BMCs' passwords nor the VMs' images are loaded: they
    /// are not needed, and may be unavailable in an emergency.
    pub fn load_live(&self) -> Result<Setup> {
        self.open(Secrets::Leave, Purpose::Follow)
    }

    /// Like [`Self::load_live`], for a command that has `checks` of its own.
    pub fn load_live_ignoring(&self, ignore: &[String], checks: &[&str]) -> Result<Setup> {
        may_ignore_live(ignore, checks)?;
        Ok(Setup { ignore: ignore.to_vec(), ..self.load_live()? })
    }
}
