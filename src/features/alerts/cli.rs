//! The subcommands of `hapair alerts`.

use clap::Subcommand;

use super::command;
use crate::command::invocation::OperationArgs;
use crate::exit;
use crate::run::setup::GlobalOptions;

/// What to do.
#[derive(Debug, Clone, Copy, Subcommand)]
pub enum AlertsCommand {
    /// Make each node send a test message
    Test,
    /// On a node: send the test message
    #[command(hide = true)]
    Send,
    /// On a node: report what has changed; a timer runs this
    #[command(hide = true)]
    Check,
}

pub(crate) fn run(args: &OperationArgs, global_options: &GlobalOptions, order: AlertsCommand) -> anyhow::Result<u8> {
    let target = args.target(global_options, "alerts")?;
    let setup = target.load_live()?;
    match order {
        AlertsCommand::Test => args.operate(&target, None, |how| command::test(&setup, how)),
        AlertsCommand::Send => command::send(&setup).map(|()| exit::DONE),
        AlertsCommand::Check => command::check(&setup).map(|()| exit::DONE),
    }
}
