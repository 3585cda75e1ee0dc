//! The subcommands of `hapair alerts`.

use clap::Subcommand;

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
