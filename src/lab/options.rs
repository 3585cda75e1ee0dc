//! Command-line options of `hapair rehearse`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use crate::answers::Layout;
use crate::drill::Part;
use crate::screen::report::Format;

/// Kind of throw-away machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Engine {
    /// `qemu` where KVM works, else `uml`
    Auto,
    /// User-Mode Linux: real DRBD, cluster and libvirt, with emulated guests; takes minutes
    Uml,
    /// Full virtual machines with GRUB, and Xen or KVM; takes minutes with KVM, half an hour or more emulated
    Qemu,
}

/// Failure that a rehearsal causes during its install (`make matrix`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Harm {
    /// Kill the installer in each step
    KillSteps,
    /// Kill the installer in each action
    KillActions,
    /// Cut the power of each machine in each step
    Power,
    /// Cut the connection between the installer and a machine in each step, for five seconds
    Silence,
    /// The same, for five minutes
    LongSilence,
}

/// How a node is lost in a rehearsal, and stays away.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Loss {
    /// It breaks: it is off and doesn't start again, but its BMC answers
    Power,
    /// It breaks, and its BMC loses power too
    Mains,
    /// The cable for DRBD is cut; the second cluster link stays up
    Cable,
    /// It is shut down cleanly
    Halt,
}

/// Options of `rehearse`.
#[derive(Debug, Clone, Args)]
pub struct Options {
    /// Rehearse with these answers; addresses and sizes are adapted to the test machines
    #[arg(long, value_name = "FILE")]
    pub answers: Option<PathBuf>,
    /// Kind of test machines
    #[arg(long, value_enum, default_value = "auto")]
    pub engine: Engine,
    /// Debian release of the machines, instead of the one in the answers
    #[arg(long, value_name = "ID", value_parser = ["debian-12", "debian-13"])]
    pub platform: Option<String>,
    /// How the disks of the VMs are mirrored, instead of the layout in the answers [default: drbd-per-vm]
    #[arg(long, value_enum)]
    pub layout: Option<Layout>,
    /// Start from an image that already has the packages; User-Mode Linux does so by default, except for one small package
    #[arg(long)]
    pub preinstalled: bool,
    /// Install every package with apt on the machines, as on a fresh server (takes minutes longer)
    #[arg(long, conflicts_with = "preinstalled")]
    pub with_apt: bool,
    /// Keep the machines running at the end, and print how to log in
    #[arg(long)]
    pub keep: bool,
    /// Save the installed pair in this new folder, and end without the proofs (User-Mode Linux)
    #[arg(long, value_name = "DIR", conflicts_with_all = ["keep", "machines"])]
    pub save: Option<PathBuf>,
    /// Start from a copy of a saved pair instead of fresh machines
    #[arg(long, value_name = "DIR", conflicts_with_all = ["answers", "platform", "layout", "by_hand", "on_node", "swap_bmcs", "harm"])]
    pub load: Option<PathBuf>,
    /// After the install, lose a node for a while in this way; the pair has to keep working [default: power]
    #[arg(long, value_enum, hide = true, value_name = "HOW", num_args = 1.., value_delimiter = ',')]
    pub away: Vec<Loss>,
    /// How long the node stays away at least, in seconds [default: 200 with OCFS2, else until the VM runs again]
    #[arg(long, hide = true, value_name = "SECONDS")]
    pub away_for: Option<u64>,
    /// Leave out the proofs in which one node or both are lost
    #[arg(long, hide = true, conflicts_with = "away")]
    pub no_outage: bool,
    /// Install nothing: start the machines, leave them running and print how to log in, by hand or with the wizard
    #[arg(long, hide = true)]
    pub machines: bool,
    /// Cause failures during the install, and resume it each time
    #[arg(long, value_enum, hide = true, value_name = "HARM")]
    pub harm: Option<Harm>,
    /// Cause the failures in these steps only
    #[arg(long, hide = true, requires = "harm", value_name = "ID", num_args = 1.., value_delimiter = ',')]
    pub harm_in: Vec<String>,
    /// First install with the BMCs of the two nodes swapped: the fencing proof must detect that
    #[arg(long, hide = true)]
    pub swap_bmcs: bool,
    /// First build the pair by hand, with the printed script and the keys that earlier releases printed
    #[arg(long, hide = true, conflicts_with_all = ["harm", "swap_bmcs", "on_node"])]
    pub by_hand: bool,
    /// Run the install on the first machine itself: it resumes by itself after each boot of that machine
    #[arg(long, hide = true, conflicts_with_all = ["harm", "swap_bmcs"])]
    pub on_node: bool,
    /// Run `hapair vm` commands on the running pair: add and remove VMs, take snapshots, grow disks
    #[arg(long, hide = true)]
    pub in_use: bool,
    /// After the proofs: undo everything, install again, and prove the result again
    #[arg(long, hide = true)]
    pub undo: bool,
    /// After the install: run the drill, either all of it or the named parts
    #[arg(long, hide = true, value_name = "NAME", value_enum, num_args = 0.., value_delimiter = ',')]
    pub drill: Option<Vec<Part>>,
    /// Write the drill's report to this file
    #[arg(long, hide = true, value_name = "FILE.html")]
    pub drill_report: Option<PathBuf>,
    /// Emulator to use instead of qemu-system-x86_64
    #[arg(long, value_name = "PATH")]
    pub qemu: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}
