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
        self.failures.get(key).map_or(Duration::ZERO, |(count, last)| self.remaining(*count, now - *last))
    }

    /// The wait for all keys that begin with `prefix`, counting each key as one failure, and ignoring `free` keys.
    pub(super) fn wait_of_group(&self, prefix: &str, free: u32, now: Instant) -> Duration {
        let keys = self.failures.range(prefix.to_owned()..).take_while(|(key, _)| key.starts_with(prefix));
        let recent = keys.map(|(_, (_, last))| *last).filter(|last| now - *last < FORGOTTEN_AFTER);
        let (count, last) = recent.fold((0_u32, None), |(count, latest), last| (count + 1, latest.max(Some(last))));
        last.map_or(Duration::ZERO, |last| self.remaining(count.saturating_sub(free), now - last))
    }

    fn remaining(&self, failures: u32, waited: Duration) -> Duration {
        let Some(doublings) = failures.checked_sub(3) else { return Duration::ZERO };
        Duration::from_secs(2 << doublings.min(20)).min(self.longest).saturating_sub(waited)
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

#[test]
fn a_group_waits_only_if_many_of_its_keys_fail() {
    let (mut throttle, now) = (Throttle::up_to(900), Instant::now());
    (0..20).for_each(|_| throttle.fail("vpn ann", now));
    assert!(throttle.wait_of_group("vpn ", 2, now).is_zero());
    (0..5).for_each(|number| throttle.fail(&format!("vpn guess{number}"), now));
    assert_eq!(["vpn ", "home "].map(|group| throttle.wait_of_group(group, 2, now).as_secs()), [4, 0]);
}
