//! Turns the options that all operations share into a pair to work on and a run.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;

use super::operation::Options;
use super::{answers_file, command_line, print_message};
use crate::exit::WrongUsage;
use crate::run::cancel::Cancel;
use crate::run::config::Source;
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

/// Finds the source of the answers for a command that needs a pair. Prints the file's path if no option named the file.
pub fn needed(given: Option<PathBuf>, global_options: &GlobalOptions, command: &str) -> Result<Source, WrongUsage> {
    answers_file::find(given, &global_options.hosts, command, print_message)
}

/// Runs an operation with the options of the command line.
pub fn operate(
    source: &Source,
    args: &OperationArgs,
    confirm: Option<String>,
    run: impl FnOnce(&Options<'_>) -> Result<u8>,
) -> Result<u8> {
    let cancel = Cancel::listen()?;
    run(&Options { dry_run: args.dry_run, confirm, format: args.format, ..Options::new(&cancel, command_line(source)) })
}
