//! The subcommands of `hapair vm disk` and `hapair vm nic`.

use clap::Subcommand;

use crate::answers::load::size;
use crate::answers::{self, Image};
use crate::command::vm::devices::DeviceEdit;

/// The VM's name, the edit, and the confirmation.
pub type Parsed = (String, DeviceEdit, Option<String>);

/// What to do with a disk.
#[derive(Debug, Clone, Subcommand)]
pub enum Disk {
    /// Add an empty disk to a VM
    Add {
        /// Name of the VM
        name: String,
        /// Size of the disk, such as 20G
        #[arg(value_parser = size::disk)]
        size: u64,
        /// The pool for the disk [default: the VM's `pool`, or main]
        #[arg(long, value_name = "POOL")]
        pool: Option<String>,
        /// Leave the disk out of the VM's backups
        #[arg(long)]
        no_backup: bool,
    },
    /// Move a disk to another pool, while the VM runs
    ///
    /// The disk is copied on one node after the other, and has only one current copy meanwhile.
    Move {
        /// Name of the VM
        name: String,
        /// Number of the disk, as `vm show` lists it
        number: u32,
        /// Name of the new pool
        pool: String,
    },
    /// Include a disk in the VM's backups, or leave it out
    Change {
        /// Name of the VM
        name: String,
        /// Number of the disk, as `vm show` lists it
        number: u32,
        /// Whether the disk is backed up
        #[arg(long, value_name = "BOOL", action = clap::ArgAction::Set, required = true)]
        backup: bool,
    },
    /// Detach a disk from a VM, and delete the disk
    Remove {
        /// Name of the VM
        name: String,
        /// Number of the disk, as `vm show` lists it
        number: u32,
        /// Confirm without a prompt: the name of the VM
        #[arg(long, value_name = "VM")]
        confirm: Option<String>,
    },
}

/// What to do with a network interface.
#[derive(Debug, Clone, Subcommand)]
pub enum Nic {
    /// Add a network interface to a VM
    Add {
        /// Name of the VM
        name: String,
        /// A bridge that exists on both nodes
        bridge: String,
        /// MAC address of the interface [default: generated]
        #[arg(long, value_name = "ADDRESS")]
        mac: Option<String>,
    },
    /// Remove a network interface from a VM
    Remove {
        /// Name of the VM
        name: String,
        /// Number or MAC address of the interface, as `vm show` lists it
        card: String,
    },
}

impl From<Disk> for Parsed {
    fn from(order: Disk) -> Self {
        match order {
            Disk::Add { name, size, pool, no_backup } => (
                name,
                DeviceEdit::AddDisk(answers::Disk {
                    pool,
                    skips_backup: no_backup,
                    ..answers::Disk::new(size, Image::Blank)
                }),
                None,
            ),
            Disk::Move { name, number, pool } => (name, DeviceEdit::MoveDisk(number, pool), None),
            Disk::Change { name, number, backup } => (name, DeviceEdit::BackUpDisk(number, backup), None),
            Disk::Remove { name, number, confirm } => (name, DeviceEdit::RemoveDisk(number), confirm),
        }
    }
}

impl From<Nic> for Parsed {
    fn from(order: Nic) -> Self {
        match order {
            Nic::Add { name, bridge, mac } => (name, DeviceEdit::AddCard(bridge, mac), None),
            Nic::Remove { name, card } => (name, DeviceEdit::RemoveCard(card), None),
        }
    }
}
