//! `hapair-copies`, run on a node: compares the two copies of each mirror, repairs them, and serialises the mirrors'
//! resyncs.
//!
//! The comparison reads the backing devices directly. `drbdadm verify` would mark the differing blocks, and the next
//! reconnect would then overwrite one copy with the other, regardless of which is correct.

mod compare;
mod mirror;
mod record;
mod repair;
mod resync;
mod side;

use std::io::Write as _;

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};

use crate::node::At;
use crate::node::process::Process;
use compare::Extent;
use mirror::Mirror;
use side::Sides;

/// The command line. The wrapper script on the node supplies the options.
#[derive(Debug, Args)]
pub struct Options {
    /// The name of the other node
    #[arg(long)]
    peer: String,
    /// This is the second node
    #[arg(long)]
    second: bool,
    /// The DRBD resource of the shared file system
    #[arg(long, value_name = "RESOURCE")]
    shared: Option<String>,
    #[command(subcommand)]
    job: Job,
}

#[derive(Debug, Subcommand)]
enum Job {
    /// Compare both copies of each healthy mirror
    Compare {
        /// What to compare
        #[arg(value_enum, default_value = "all")]
        extent: Extent,
    },
    /// Succeed if all blocks that `drbdadm verify` has marked have been compared again
    IsExamined,
    /// Write one node's version of the differing blocks to both copies; `hapair recover copies` runs this on the
    /// Primary
    Repair(repair::Options),
    /// Succeed if a mirror has been repaired since this revision of its record
    IsRepaired {
        /// The DRBD resource
        resource: String,
        /// The revision of the mirror's record
        revision: u64,
    },
    /// Remove a deleted disk from a mirror's record
    Forget {
        /// The DRBD resource
        resource: String,
        /// The minor number that the disk had
        minor: u32,
    },
    /// Resynchronise the mirrors from this node one at a time, until all are done
    Resync,
    /// Answer the other node's requests
    Serve,
}

/// Runs one job. Fails if a node or a disk does not respond.
pub fn run(options: &Options) -> Result<()> {
    let connect = || Sides::connect(if options.second { At::Second } else { At::First }, &options.peer);
    match &options.job {
        Job::Compare { extent } => {
            let mut failed = Vec::new();
            for mirror in mirrors(options)? {
                if let Err(why) = compare::run(&mirror, *extent, &connect) {
                    log(&format!("{} was not compared: {why:#}", mirror.resource));
                    failed.push(mirror.resource);
                }
            }
            ensure!(failed.is_empty(), "not compared: {}; `hapair status` says what to do", failed.join(", "));
        }
        Job::IsExamined => {
            let is_examined = |mirror: &Mirror| mirror.marked_kib() <= record::own_state(&mirror.resource).marked_kib;
            ensure!(mirrors(options)?.iter().all(is_examined), "DRBD has marked blocks as different");
        }
        Job::Repair(options) => repair::run(&mut connect()?, options)?,
        Job::IsRepaired { resource, revision } => {
            let state = record::own_state(resource);
            ensure!(state.revision > *revision && state.blocks == 0, "{resource} has not been repaired");
        }
        Job::Forget { resource, minor } => record::forget(&mut connect()?, resource, *minor)?,
        Job::Resync => resync::take_turns()?,
        Job::Serve => side::serve()?,
    }
    Ok(())
}

/// Returns the pair's mirrors, without any other DRBD resources of the node.
fn mirrors(options: &Options) -> Result<Vec<Mirror>> {
    let is_ours = |name: &&str| options.shared.as_deref().map_or(name.starts_with("vm-"), |own| own == *name);
    // drbdadm fails if there is no resource at all, which is not an error here.
    let names = Process::new(["drbdadm", "sh-resources"]).output();
    ensure!(names.ok() || !mirror::proc()?.contains(" ds:"), "drbdadm: {}", names.errors().trim());
    names.text().split_whitespace().filter(is_ours).map(Mirror::find).collect()
}

/// Writes a line to stdout, for the journal. Write errors are ignored.
fn log(text: &str) {
    let _ = writeln!(std::io::stdout(), "{text}");
}
