//! When a guest counts as one that keeps crashing. The VMs' agent, `hapair crash-check` and `hapair status` share these numbers.

/// After each run of this many crashes on one node, the peer is tried.
pub const PER_NODE: usize = 3;

/// Seconds for which a crash counts.
pub const PERIOD: i64 = 3600;

/// [`PERIOD`] in messages, after "within".
pub const PERIOD_IN_WORDS: &str = "an hour";
