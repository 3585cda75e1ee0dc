//! The table from which a node knows how to ask its guests whether they work. The step `health` writes it.

use serde::{Deserialize, Serialize};

use crate::answers::GuestCheck;

/// Where it is, as JSON.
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
    /// Its name.
    pub vm: String,
    /// What it has to answer.
    pub check: GuestCheck,
    /// The DRBD minor of its first disk.
    pub minor: u32,
    /// Another VM comes after it.
    pub is_awaited: bool,
}
