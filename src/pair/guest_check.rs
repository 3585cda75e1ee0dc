//! The table that tells a node how to check the health of its guests. The `health` step writes the table.

use serde::{Deserialize, Serialize};

use crate::answers::GuestCheck;

/// Path of the table, which is JSON.
pub const TABLE: &str = "/etc/hapair/guest-checks.json";

/// All checks of a pair.
#[derive(Debug, Serialize, Deserialize)]
pub struct Table {
    /// The guests run under Xen, and not under libvirt.
    pub is_xen: bool,
    /// The VMs that have a check.
    pub guests: Vec<Guest>,
}

/// A VM with a check.
#[derive(Debug, Serialize, Deserialize)]
pub struct Guest {
    pub vm: String,
    /// The check that the guest must pass.
    pub check: GuestCheck,
    /// The DRBD minor of the VM's first disk.
    pub minor: u32,
    /// Another VM is configured to start after this VM.
    pub is_awaited: bool,
}
