//! Thresholds for deciding that a guest is in a crash loop, shared by the VM resource agent, `hapair crash-check` and
//! `hapair status`.

/// After every run of this many crashes on one node, the guest is tried on the peer.
pub const PER_NODE: usize = 3;

/// Seconds for which a crash counts.
pub const PERIOD: i64 = 3600;

/// [`PERIOD`] in messages, after "within".
pub const PERIOD_IN_WORDS: &str = "an hour";
