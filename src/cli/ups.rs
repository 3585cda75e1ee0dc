//! The subcommands of `hapair ups`.

use clap::Subcommand;

use crate::command::ups::Response;

/// What to do.
#[derive(Debug, Subcommand)]
pub enum UpsCommand {
    /// What the service runs when its time has come.
    #[command(flatten)]
    Respond(Response),
    /// Read the UPS, and respond to it; hapair-ups.service runs this
    #[command(hide = true)]
    Watch,
    /// After a boot: wait for the mains, if this node has left because of its battery
    #[command(hide = true)]
    Wait,
}
