//! The subcommands of `hapair witness`.

use clap::Subcommand;

use super::command;
use super::command::NewWitness;
use super::command::image::Image;
use crate::command::invocation::OperationArgs;
use crate::exit;
use crate::run::setup::GlobalOptions;

/// What to do with the witness.
#[derive(Debug, Subcommand)]
pub enum WitnessCommand {
    /// Give a third machine a vote, and fence by the nodes' watchdogs when a BMC does not answer
    ///
    /// The VMs keep running. Each node is drained, reset by its watchdog, and fenced once as a test.
    Add(NewWitness),
    /// Remove the witness's vote, and stop fencing by the watchdogs
    ///
    /// The VMs keep running. If the pair was fenced by watchdogs, each node is drained and fenced once. If the watchdogs are the only
    /// method, change `fencing` in the answers first.
    Remove,
    /// Build a container image that makes a NAS the witness
    ///
    /// The image contains its own keys, and lets root log in with your SSH key. Import the image on the NAS's admin
    /// page.
    Image(Image),
}

pub(crate) fn run(args: &OperationArgs, global_options: &GlobalOptions, order: WitnessCommand) -> anyhow::Result<u8> {
    match order {
        WitnessCommand::Add(new) => {
            let target = args.target(global_options, "witness")?;
            args.operate(&target, None, |how| command::add(&target.source, global_options.clone(), &new, how))
        }
        WitnessCommand::Remove => {
            let target = args.target(global_options, "witness")?;
            args.operate(&target, None, |how| command::remove(&target.load(&[])?, how))
        }
        WitnessCommand::Image(image) => {
            command::image::build(&image, global_options, args.dry_run).map(|()| exit::DONE)
        }
    }
}
