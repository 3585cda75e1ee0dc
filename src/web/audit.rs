//! The web interface's audit log entries, and the rate limits that keep anybody from filling the node's disk with them.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;

use super::call::{Client, Refusal, Reply};
use crate::run::audit::{Entry, Topic};

/// The time window of the limits below.
const HOUR: Duration = Duration::from_secs(3600);
/// How many entries of one kind are written per hour; further entries are only counted.
const MAX_ENTRIES: u32 = 20;
/// How many runs one operator may start per hour. Every run is logged, so further runs are refused.
const MAX_RUNS: u32 = 600;

/// What has happened in the current hour.
#[derive(Default)]
struct Tally {
    /// Counts by user, topic, and the sentence that summarises the entries of one kind.
    entries: BTreeMap<(String, Topic, String), u32>,
    runs: BTreeMap<String, u32>,
}

fn tally() -> MutexGuard<'static, Tally> {
    static TALLY: Mutex<Tally> = Mutex::new(Tally { entries: BTreeMap::new(), runs: BTreeMap::new() });
    TALLY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Formats an author as `anna (from 192.0.2.7)`.
pub(super) fn author(name: &str, client: &Client) -> String {
    client.address.map_or_else(|| name.to_owned(), |address| format!("{name} (from {address})"))
}

/// Adds `what` a user did, such as "has logged in", to this node's log.
pub(super) fn write(name: &str, client: &Client, topic: Topic, what: &str) {
    let entry = tally().admit(name, &author(name, client), topic, what);
    entry.iter().for_each(Entry::write_here);
}

/// Counts a run of an operator, and refuses it beyond the limit.
pub(super) fn count_run(name: &str) -> Reply<()> {
    tally().count_run(name)
}

/// Writes the counts at the end of each hour. Never returns.
pub(super) fn sum_up_hourly() {
    loop {
        std::thread::sleep(HOUR);
        let past = std::mem::take(&mut *tally());
        past.sums().iter().for_each(Entry::write_here);
    }
}

impl Tally {
    /// Counts an entry, and returns it if it is within the limit. A client controls the text and the address of a
    /// failure, so all failures of a user count as one kind. A success is only grouped with exact repeats, so that no
    /// flood can hide a login from a new address or a console of another VM.
    fn admit(&mut self, name: &str, author: &str, topic: Topic, what: &str) -> Option<Entry> {
        let text = format!("{author} {what:.300}");
        let sort = match topic {
            Topic::FailedLogin => format!("{name} could not log in"),
            Topic::Refusal => format!("{name} was refused"),
            Topic::Login | Topic::Console | Topic::Upload | Topic::Account => text.clone(),
        };
        let count = self.entries.entry((name.to_owned(), topic, sort)).or_default();
        *count = count.saturating_add(1);
        let note = if *count == MAX_ENTRIES { " (for up to an hour, further ones are only counted)" } else { "" };
        (*count <= MAX_ENTRIES).then(|| Entry::Web { user: name.to_owned(), topic, text: text + note })
    }

    fn count_run(&mut self, name: &str) -> Reply<()> {
        let count = self.runs.entry(name.to_owned()).or_default();
        if *count >= MAX_RUNS {
            let why = format!(
                "Only administrators may make more than {MAX_RUNS} changes an hour on a node. Try again later."
            );
            return Err(Refusal(StatusCode::TOO_MANY_REQUESTS, why));
        }
        *count += 1;
        Ok(())
    }

    fn sums(self) -> Vec<Entry> {
        let sum = |((user, topic, sort), count): ((String, Topic, String), u32)| Entry::Web {
            user,
            topic,
            text: format!("{sort} {count} times in the last hour"),
        };
        self.entries.into_iter().filter(|(_, count)| *count > MAX_ENTRIES).map(sum).collect()
    }
}

#[test]
fn a_flood_of_any_sort_is_counted_and_hides_nothing_else() {
    let mut tally = Tally::default();
    let mut written = |topic: Topic, sentence: &dyn Fn(u32) -> (String, String)| {
        (0..1000).map(sentence).filter_map(|(author, what)| tally.admit("vic", &author, topic, &what)).count()
    };
    for topic in [Topic::Refusal, Topic::FailedLogin] {
        assert_eq!(written(topic, &|n| (format!("vic (from {n})"), format!("was refused: {n}"))), 20);
    }
    assert_eq!(written(Topic::Login, &|_| ("vic (from a)".to_owned(), "has logged in".to_owned())), 20);
    assert!(tally.admit("vic", "vic (from b)", Topic::Login, "has logged in").is_some());
    assert!(tally.admit("ann", "ann (from a)", Topic::Refusal, "was refused").is_some());
    assert_eq!((0..1000).filter(|_| tally.count_run("vic").is_ok()).count(), 600);
    assert!(tally.count_run("ann").is_ok());
    let sums = tally.sums();
    let text = "vic (from a) has logged in 1000 times in the last hour".to_owned();
    assert_eq!((sums.len(), &sums[0]), (3, &Entry::Web { user: "vic".to_owned(), topic: Topic::Login, text }));
}
