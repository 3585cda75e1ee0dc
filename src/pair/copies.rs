//! What the comparison of a mirror's two copies has found: the first line of its record (docs/node-record.md).

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// A record's name is this and the DRBD resource.
pub const RECORD: &str = "copies-";
/// The program on the nodes.
pub const PROGRAM: &str = "/usr/local/sbin/hapair-copies";
/// The copies are compared and repaired in blocks of so many bytes, which is a whole number of sectors on every disk.
pub const BLOCK: u64 = 4096;

/// The state of one mirror's comparison.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Comparison {
    /// Of the record.
    pub format: u32,
    /// Counts the changes. If the nodes have different records, the higher one holds.
    pub revision: u64,
    /// When all of it was last compared.
    pub compared: Option<Timestamp>,
    /// When the oldest difference was found that has not been repaired.
    pub found: Option<Timestamp>,
    /// How many blocks differ, as far as the record keeps them.
    pub blocks: u64,
    /// How many of those each node could not read.
    pub unreadable: [u64; 2],
    /// More differs than the record keeps.
    pub is_partial: bool,
    /// How many blocks the last repair has left alone, since the guest had written them after the finding.
    pub rewritten: u64,
    /// KiB that a `drbdadm verify` has marked, and that have been examined. DRBD keeps its marks until it reconnects.
    pub marked_kib: u64,
}

impl Comparison {
    /// How much differs: `8 KiB`.
    pub fn amount(&self) -> String {
        format!("{}{} KiB", if self.is_partial { "more than " } else { "" }, self.blocks.saturating_mul(BLOCK >> 10))
    }
}
