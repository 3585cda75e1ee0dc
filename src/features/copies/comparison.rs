//! The result of comparing a mirror's two copies: the first line of the comparison record (docs/node-record.md).

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// Prefix of a record's name; the DRBD resource name follows.
pub const RECORD: &str = "copies-";
/// Path of the comparison program on the nodes.
pub const PROGRAM: &str = "/usr/local/sbin/hapair-copies";
/// Block size in bytes for comparison and repair; a whole number of sectors on every disk.
pub const BLOCK: u64 = 4096;

/// The state of one mirror's comparison.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Comparison {
    /// Format version of the record.
    pub format: u32,
    /// Incremented on every change. If the nodes' records differ, the higher revision wins.
    pub revision: u64,
    /// When the whole mirror was last compared.
    pub compared: Option<Timestamp>,
    /// When the oldest unrepaired difference was found.
    pub found: Option<Timestamp>,
    /// Number of differing blocks listed in the record.
    pub blocks: u64,
    /// How many of the differing blocks each node could not read.
    pub unreadable: [u64; 2],
    /// More blocks differ than the record lists.
    pub is_partial: bool,
    /// How many blocks the last repair skipped because the guest wrote them after the difference was found.
    pub rewritten: u64,
    /// KiB marked by `drbdadm verify` that have already been examined. DRBD keeps its marks until it reconnects.
    pub marked_kib: u64,
}

impl Comparison {
    /// How much differs: `8 KiB`.
    pub fn amount(&self) -> String {
        format!("{}{} KiB", if self.is_partial { "more than " } else { "" }, self.blocks.saturating_mul(BLOCK >> 10))
    }
}
