//! Slows down password guessing: from the third failure on, each failure doubles the wait.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const FORGOTTEN_AFTER: Duration = Duration::from_secs(3600);
const MAX_KEYS: usize = 10_000;

pub(super) struct Throttle {
    longest: Duration,
    /// For each key, the number of failures and the time of the last failure.
    failures: BTreeMap<String, (u32, Instant)>,
}

impl Throttle {
    pub(super) fn up_to(seconds: u64) -> Self {
        Self { longest: Duration::from_secs(seconds), failures: BTreeMap::new() }
    }

    pub(super) fn wait(&self, key: &str, now: Instant) -> Duration {
        let Some((count @ 3.., last)) = self.failures.get(key).copied() else { return Duration::ZERO };
        Duration::from_secs(1 << (count - 2).min(20)).min(self.longest).saturating_sub(now - last)
    }

    pub(super) fn fail(&mut self, key: &str, now: Instant) {
        self.failures.retain(|_, (_, last)| now - *last < FORGOTTEN_AFTER);
        let count = self.failures.remove(key).map_or(1, |(count, _)| count.saturating_add(1));
        if self.failures.len() >= MAX_KEYS {
            let least = self.failures.values().copied().min();
            self.failures.retain(|_, it| Some(*it) != least);
        }
        self.failures.insert(key.to_owned(), (count, now));
    }

    pub(super) fn forget(&mut self, key: &str) {
        self.failures.remove(key);
    }
}

#[test]
fn the_wait_doubles_up_to_its_limit_and_is_forgotten() {
    let (mut throttle, now) = (Throttle::up_to(10), Instant::now());
    let mut fail = |now: Instant| {
        throttle.fail("a", now);
        assert!(throttle.wait("b", now).is_zero());
        throttle.wait("a", now).as_secs()
    };
    assert_eq!([now; 7].map(&mut fail), [0, 0, 2, 4, 8, 10, 10]);
    assert_eq!(fail(now + FORGOTTEN_AFTER), 0);
}
