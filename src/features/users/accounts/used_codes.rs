//! The one-time codes that have been used. Both nodes store them, so that a code works once.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::secrets::PERIOD;

/// Seconds for which a used code is stored. A code is valid for 90 seconds; the rest allows for a clock that is set
/// back.
const RETENTION_SECONDS: u64 = 24 * 3600;
/// Using a code also invalidates the codes of this many earlier periods, which can be valid at the same time.
const EARLIER_PERIODS: u64 = 2;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Use {
    user: String,
    period: u64,
    /// A random id that distinguishes two logins with the same code.
    login: String,
}

/// Stores every use, not only the latest period. Otherwise one login while the clock was far ahead would lock the user
/// out.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsedCodes(BTreeSet<Use>);

impl UsedCodes {
    /// Records that a login uses the code of this period, unless the code is used up. Returns whether the use was
    /// recorded.
    pub fn add(&mut self, user: &str, period: u64, login: &str) -> bool {
        self.is_only_use(user, period, login)
            && self.0.insert(Use { user: user.to_owned(), period, login: login.to_owned() })
    }

    /// Whether no other login has used up the code of this period.
    pub fn is_only_use(&self, user: &str, period: u64, login: &str) -> bool {
        let periods = period..=period + EARLIER_PERIODS;
        !self.0.iter().any(|it| it.user == user && it.login != login && periods.contains(&it.period))
    }

    /// Drops the codes that no node would accept any more.
    pub fn forget_expired(&mut self, now: Timestamp) {
        let oldest = now.as_second().unsigned_abs().saturating_sub(RETENTION_SECONDS) / PERIOD;
        self.0.retain(|it| it.period >= oldest);
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[test]
fn a_code_is_used_once_also_by_two_logins_at_the_same_moment() {
    let (mut first, mut second) = (UsedCodes::default(), UsedCodes::default());
    assert!(first.add("ann", 100, "a") && second.add("ann", 100, "b"));
    first.merge(second);
    assert!(!first.is_only_use("ann", 100, "a") && !first.is_only_use("ann", 100, "b"));
    assert!(!first.add("ann", 100, "c") && !first.add("ann", 99, "c"));
    assert!(first.add("bob", 100, "c") && first.add("ann", 101, "d"));
    // The clock was a year ahead, and has been corrected.
    assert!(first.add("ann", 1_000_000, "e") && first.add("ann", 102, "f"));
    first.forget_expired(Timestamp::from_second(30 * 1_000_000).unwrap());
    assert_eq!(first.0.len(), 1);
}
