//! Command-line options of `hapair rehearse`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use crate::answers::Layout;
use crate::ui::report::Format;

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
    #[arg(long, value_name = "DIR", conflicts_with_all = ["answers", "platform", "layout"])]
    pub load: Option<PathBuf>,
    /// Install nothing: start the machines, leave them running and print how to log in, by hand or with the wizard
    #[arg(long, hide = true)]
    pub machines: bool,
    /// Enlarge the data disks by this many GiB; only written data takes up space
    #[arg(long, value_name = "GIB", default_value_t = 0, hide = true)]
    pub spare_gib: u32,
    /// Enable discard on the data disks of User-Mode Linux machines (too slow for mkfs.ocfs2)
    #[arg(long, hide = true)]
    pub discards: bool,
    /// Emulator to use instead of qemu-system-x86_64
    #[arg(long, value_name = "PATH")]
    pub qemu: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}

impl Options {
    /// The arguments for `hapair install` with the requested output format.
    pub(super) fn install_command(&self) -> &'static [&'static str] {
        if self.format == Format::Json { &["install", "--format", "json"] } else { &["install"] }
    }
}
