//! Waits that may take many minutes on emulated machines. A wait reports what is still missing, and Ctrl-C ends it.

use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use crate::command::print_message;
use crate::run::cancel::Cancel;

/// How often to report that we are still waiting.
const REPORT_EVERY: Duration = Duration::from_secs(30);
/// Longest pause after a slow query.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// The error for Ctrl-C. After this error, the rehearsal only shuts the machines down.
#[derive(Debug, thiserror::Error)]
#[error("interrupted")]
pub struct Interrupted;

/// A wait for one condition, with a time limit.
#[derive(Debug)]
pub struct Wait<'a> {
    cancel: &'a Cancel,
    what: String,
    limit: Duration,
    every: Duration,
    began: Instant,
    reported: Instant,
    query_began: Instant,
    /// Pause after a query, as a multiple of the time that the query took.
    rest: u32,
}

impl<'a> Wait<'a> {
    /// Starts the clock. `what` completes "waiting for"; `limit` is the longest time to wait, `every` the pause between queries.
    pub fn new(cancel: &'a Cancel, what: impl Into<String>, limit: Duration, every: Duration) -> Self {
        let now = Instant::now();
        Self { cancel, what: what.into(), limit, every, began: now, reported: now, query_began: now, rest: 0 }
    }

    /// Pauses for longer after a slow query: on a slow machine, each query takes processor time from what we are waiting for.
    #[must_use]
    pub fn with_backoff(self) -> Self {
        Self { rest: 4, ..self }
    }

    /// Call this when the condition isn't met yet; `missing` describes what was seen instead. Pauses until the next
    /// query is due.
    ///
    /// # Errors
    /// When the time limit is exceeded (the message includes `missing`), or [`Interrupted`] after Ctrl-C.
    pub fn pause_or_time_out(&mut self, missing: &str) -> Result<()> {
        if self.cancel.requested() {
            bail!(Interrupted);
        }
        let seconds = self.began.elapsed().as_secs();
        if self.began.elapsed() > self.limit {
            bail!("gave up waiting for {} after {seconds} s: {missing}", self.what);
        }
        if self.reported.elapsed() >= REPORT_EVERY {
            self.reported = Instant::now();
            print_message(&format!("still waiting for {} after {seconds} s: {missing}", self.what));
        }
        std::thread::sleep((self.rest * self.query_began.elapsed()).min(LONGEST_PAUSE).max(self.every));
        self.query_began = Instant::now();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ends_when_its_time_is_up_and_on_ctrl_c() {
        let cancel = Cancel::default();
        let moment = Duration::from_millis(20);
        let mut wait = Wait::new(&cancel, "the pair", moment, moment);
        wait.pause_or_time_out("node1 is off").unwrap();
        let late = wait.pause_or_time_out("node1 is off").unwrap_err().to_string();
        assert!(late.contains("gave up waiting for the pair after 0 s: node1 is off"), "{late}");
        cancel.request();
        let mut wait = Wait::new(&cancel, "the pair", Duration::from_secs(60), moment);
        assert!(wait.pause_or_time_out("").unwrap_err().is::<Interrupted>());
    }
}
