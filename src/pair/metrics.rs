//! What the guests and the nodes use. Each node takes a sample a minute, and keeps the last one and a history of fixed size.

pub mod counters;
pub mod history;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The last [`Sample`] of a node, as one line of JSON.
pub const LATEST: &str = "/run/hapair/metrics";

/// Seconds between two samples.
pub const INTERVAL: i64 = 60;

/// What a guest or a node has used since the sample before.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Usage {
    /// The share of its processors' time, from 0 to 1.
    pub cpu: f64,
    /// Bytes of the node's memory.
    pub memory: f64,
    /// Bytes a second from its disks.
    pub read: f64,
    /// Bytes a second to them.
    pub written: f64,
    /// Bytes a second from the network.
    pub received: f64,
    /// Bytes a second to it.
    pub sent: f64,
}

impl Usage {
    /// In the order of the fields.
    pub fn values(self) -> [f64; 6] {
        [self.cpu, self.memory, self.read, self.written, self.received, self.sent]
    }
}

/// The data in a thin pool.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pool {
    /// Bytes.
    pub used: u64,
    /// Bytes.
    pub size: u64,
    /// If it keeps growing as in the last week; `None` if it has not grown, or its history is shorter than a day.
    pub full_in_days: Option<u64>,
}

/// One node's sample.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sample {
    /// Seconds since 1970, by that node's clock.
    pub time: i64,
    /// `None` in the first minute after a boot.
    pub node: Option<Usage>,
    /// Its KVM guests, by name.
    pub vms: BTreeMap<String, Usage>,
    /// With a mirror for each VM.
    pub pool: Option<Pool>,
}

/// A number as it is calculated with. Above 2^53 it loses what no graph shows.
#[allow(clippy::cast_precision_loss)]
pub fn real(number: u64) -> f64 {
    number as f64
}

/// The other way; 0 for what is negative.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
pub fn whole(number: f64) -> u64 {
    number.round() as u64
}
