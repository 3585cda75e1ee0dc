//! The subcommands of `hapair ups`.

use clap::Subcommand;

use super::command::Response;
use super::command::{self, watch};
use crate::answers::load::Secrets;
use crate::command::invocation::OperationArgs;
use crate::command::node::LIVE_MIGRATION;
use crate::exit;
use crate::run::setup::GlobalOptions;
use crate::run::setup::{Purpose, Setup};

/// What to do.
#[derive(Debug, Clone, Copy, Subcommand)]
pub enum UpsCommand {
    /// The actions that the UPS service triggers.
    #[command(flatten)]
    Respond(Response),
    /// Monitor the UPS and respond to its state; hapair-ups.service runs this
    #[command(hide = true)]
    Watch,
    /// After a boot: wait for mains power, if this node shut down because it was on battery
    #[command(hide = true)]
    Wait,
}

pub(crate) fn run(args: &OperationArgs, global_options: &GlobalOptions, order: UpsCommand) -> anyhow::Result<u8> {
    match order {
        UpsCommand::Watch => watch::run().map(|()| exit::DONE),
        UpsCommand::Wait => watch::wait_for_mains().map(|()| exit::DONE),
        UpsCommand::Respond(response) => {
            let target = args.target(global_options, "ups")?;
            // Restarting one guest that can't migrate live is better than losing all guests.
            let ignore = vec![LIVE_MIGRATION.to_owned()];
            let setup = Setup { ignore, ..target.open(Secrets::Resolve, Purpose::AsWritten)? };
            args.operate(&target, None, |how| command::run(&setup, response, how))
        }
    }
}
