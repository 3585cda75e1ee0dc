//! Resource usage of the guests and nodes. Each node takes one sample per minute, and stores the latest sample and a
//! fixed-size history.

pub mod counters;
pub mod history;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The last [`Sample`] of a node, as one line of JSON.
pub const LATEST: &str = "/run/hapair/metrics";

/// Seconds between two samples.
pub const INTERVAL: i64 = 60;

/// The resource usage of a guest or node since the previous sample.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Usage {
    /// Fraction of processor time used, from 0 to 1.
    pub cpu: f64,
    /// Bytes of the node's memory.
    pub memory: f64,
    /// Bytes per second read from disk.
    pub read: f64,
    /// Bytes per second written to disk.
    pub written: f64,
    /// Bytes per second received from the network.
    pub received: f64,
    /// Bytes per second sent to the network.
    pub sent: f64,
}

impl Usage {
    /// In the order of the fields.
    pub fn values(self) -> [f64; 6] {
        [self.cpu, self.memory, self.read, self.written, self.received, self.sent]
    }
}

/// Data usage of a thin pool, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pool {
    pub used: u64,
    pub size: u64,
    /// Days until the pool is full at last week's growth rate; `None` if it has not grown, or has less than a day of
    /// history.
    pub full_in_days: Option<u64>,
}

/// One node's sample.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sample {
    /// Seconds since 1970, by the node's clock.
    pub time: i64,
    /// `None` in the first minute after a boot.
    pub node: Option<Usage>,
    /// The node's KVM guests, by name.
    pub vms: BTreeMap<String, Usage>,
    /// The pools by name, if each VM has its own mirror.
    pub pools: BTreeMap<String, Pool>,
}

/// Converts to floating point. The precision lost above 2^53 is invisible in a graph.
#[allow(clippy::cast_precision_loss)]
pub fn to_f64(number: u64) -> f64 {
    number as f64
}

/// Rounds to an integer; negative numbers become 0.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
pub fn round_to_u64(number: f64) -> u64 {
    number.round() as u64
}
