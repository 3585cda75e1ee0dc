//! Imports running guests from libvirt, Proxmox and ESXi. The copying uses the job runner of the backups.

pub mod command;
pub mod node;
pub mod protocol;
