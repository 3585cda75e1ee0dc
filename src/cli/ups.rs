//! The subcommands of `hapair ups`.

use clap::Subcommand;

use crate::command::ups::Response;

/// What to do.
#[derive(Debug, Subcommand)]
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
