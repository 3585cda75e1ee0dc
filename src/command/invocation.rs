//! Turns the options that all operations share into a pair to work on and a run.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;

use super::command_line;
use super::load::Target;
use super::operation::Options;
use crate::run::cancel::Cancel;
use crate::run::setup::GlobalOptions;
use crate::ui::report::Format;

/// Arguments of the operations on a running pair.
#[derive(Debug, Clone, Args)]
pub struct OperationArgs {
    /// The answers file [default: $HAPAIR_ANSWERS, then ./hapair.yaml, then on a node the stored answers]
    #[arg(long, value_name = "FILE", global = true)]
    pub answers: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "text", global = true)]
    pub format: Format,
    /// Show what would be done, and change nothing
    #[arg(long, global = true)]
    pub dry_run: bool,
}

impl OperationArgs {
    pub fn target(&self, options: &GlobalOptions, command: &str) -> Result<Target> {
        Target::find(self.answers.clone(), options, command)
    }

    /// Runs an operation with the options of the command line.
    pub fn operate(
        &self,
        target: &Target,
        confirm: Option<String>,
        run: impl FnOnce(&Options<'_>) -> Result<u8>,
    ) -> Result<u8> {
        let cancel = Cancel::listen()?;
        let defaults = Options::new(&cancel, command_line(&target.source));
        run(&Options { dry_run: self.dry_run, confirm, format: self.format, ..defaults })
    }
}
