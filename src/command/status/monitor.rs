//! Looks at a pair again and again, over connections that are kept, and notices a dead node about as soon as a new `hapair status` would.
//!
//! A look is work for a node, so a slow one gets few of them. In between it only has to answer a ping, which is the command `true`. A kept
//! connection to a machine without power just falls silent, so a node whose ping is late is tried over a new one. A node that is lost is
//! retried in the background, where it can't hold up the news from the other one.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::judge::status::ClusterStatus;
use crate::judge::status::node::NodeStatus;
use crate::node::{At, Cmd, Lost, Pair};
use crate::run::setup::Setup;

/// The shortest pause between two pings, and the shortest time after which one is late.
const PING: Duration = Duration::from_secs(1);
/// The longest pause, and the longest patience with a node that keeps up.
const SLOW_PING: Duration = Duration::from_secs(2);
/// The longest patience with one that doesn't. A login is much more work than a ping, and would make the next ping later still.
const OVERLOADED_PING: Duration = Duration::from_secs(30);
/// Between two new connections to a node that is silent. One that was made just as the node died fails only at its timeout.
const RETRY: Duration = Duration::from_secs(2);
const RETRIES: usize = 5;
/// How long a look waits for a node that is lost.
const GLANCE: Duration = Duration::from_millis(500);

/// The connections to both nodes of one setup.
pub struct Monitor {
    setup: Arc<Setup>,
    nodes: [Mutex<Connection>; 2],
    /// What each node has last reported.
    reports: Mutex<[Option<Result<NodeStatus, Lost>>; 2]>,
}

type OnLoss<'a> = dyn Fn(ClusterStatus) + Sync + 'a;

enum Connection {
    New,
    Up(Kept),
    /// With the attempt to connect again, if one is under way.
    Down(Lost, Option<Receiver<Result<Pair, Lost>>>),
}

struct Kept {
    pair: Arc<Pair>,
    /// The time after which a ping is late.
    patience: Duration,
    pinged: Instant,
}

impl Monitor {
    /// Does not connect yet.
    pub fn new(setup: Arc<Setup>) -> Self {
        Self { setup, nodes: At::BOTH.map(|_| Mutex::new(Connection::New)), reports: Mutex::default() }
    }

    /// The same as [`ClusterStatus::look`]. If a node is lost meanwhile, `on_loss` is called at once, as in [`Monitor::ping`].
    pub fn look(&self, on_loss: &OnLoss<'_>) -> ClusterStatus {
        let nodes = At::both(|at| {
            let result = self.look_at(at);
            self.report(at, result.clone(), on_loss);
            result
        });
        ClusterStatus::judge(&self.setup.answers, nodes)
    }

    /// Pings the nodes that are due. If one has just been lost, `on_loss` gets the status with that, and with the other's last report.
    pub fn ping(&self, on_loss: &OnLoss<'_>) {
        At::both(|at| {
            let mut connection = self.connection(at);
            if let Connection::Up(kept) = &mut *connection
                && let Err(lost) = kept.ping_if_due(&self.setup, at)
            {
                *connection = Connection::Down(lost.clone(), None);
                self.report(at, Err(lost), on_loss);
            }
        });
    }

    fn report(&self, at: At, result: Result<NodeStatus, Lost>, on_loss: &OnLoss<'_>) {
        let mut reports = self.reports.lock().unwrap_or_else(PoisonError::into_inner);
        let is_loss = result.is_err() && matches!(reports[at], Some(Ok(_)));
        reports[at] = Some(result);
        if is_loss && let [Some(first), Some(second)] = reports.clone() {
            on_loss(ClusterStatus::judge(&self.setup.answers, [first, second]));
        }
    }

    fn connection(&self, at: At) -> MutexGuard<'_, Connection> {
        self.nodes[at].lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn look_at(&self, at: At) -> Result<NodeStatus, Lost> {
        let mut connection = self.connection(at);
        let kept = match std::mem::replace(&mut *connection, Connection::New) {
            Connection::New => connect(&self.setup, at).map(Kept::new),
            Connection::Up(kept) => Ok(kept),
            Connection::Down(lost, attempt) => {
                let attempt = attempt.unwrap_or_else(|| {
                    let ((sender, receiver), setup) = (channel(), Arc::clone(&self.setup));
                    in_background(sender, move || connect(&setup, at));
                    receiver
                });
                let Ok(result) = attempt.recv_timeout(GLANCE) else {
                    *connection = Connection::Down(lost.clone(), Some(attempt));
                    return Err(lost);
                };
                result.map(Kept::new)
            }
        };
        let (next, result) = match kept.and_then(|mut kept| Ok((kept.look(&self.setup, at)?, kept))) {
            Ok((status, kept)) => (Connection::Up(kept), Ok(status)),
            Err(lost) => (Connection::Down(lost.clone(), None), Err(lost)),
        };
        *connection = next;
        result
    }
}

impl Kept {
    fn new(pair: Pair) -> Self {
        Self { pair: Arc::new(pair), patience: PING, pinged: Instant::now() }
    }

    fn look(&mut self, setup: &Arc<Setup>, at: At) -> Result<NodeStatus, Lost> {
        let ((sender, receiver), own, pair) = (channel(), Arc::clone(setup), Arc::clone(&self.pair));
        in_background(sender, move || NodeStatus::look(&own.answers, &pair, at));
        loop {
            if let Ok(result) = receiver.recv_timeout(PING / 4) {
                self.pinged = Instant::now();
                return result;
            }
            self.ping_if_due(setup, at)?;
        }
    }

    fn ping_if_due(&mut self, setup: &Arc<Setup>, at: At) -> Result<(), Lost> {
        if self.pinged.elapsed() < self.patience.min(SLOW_PING) {
            return Ok(());
        }
        let (began, (sender, receiver), pair) = (Instant::now(), channel(), Arc::clone(&self.pair));
        in_background(sender.clone(), move || ping(&pair, at));
        let retry = |_| {
            let setup = Arc::clone(setup);
            in_background(sender.clone(), move || connect(&setup, at).map(drop));
            receiver.recv_timeout(RETRY.max(self.patience)).ok()
        };
        let early = receiver.recv_timeout(self.patience).ok().or_else(|| (0..RETRIES).find_map(retry));
        drop(sender);
        // Each has a timeout of its own.
        let result =
            early.unwrap_or_else(|| receiver.recv().unwrap_or_else(|error| Err(Lost::Dropped(error.to_string()))));
        (self.patience, self.pinged) = (next_patience(self.patience, began.elapsed()), Instant::now());
        result
    }
}

/// It grows at once and shrinks by thirds, because an overloaded node also has quick moments.
fn next_patience(last: Duration, took: Duration) -> Duration {
    let most = if took > SLOW_PING { OVERLOADED_PING } else { SLOW_PING };
    (3 * took).clamp(PING, most).max(last * 2 / 3)
}

fn in_background<T: Send + 'static>(sender: Sender<T>, work: impl FnOnce() -> T + Send + 'static) {
    // Nobody may be waiting for the result any more.
    std::thread::spawn(move || drop(sender.send(work())));
}

fn ping(pair: &Pair, at: At) -> Result<(), Lost> {
    pair.at(at).exec(&Cmd::read(["true"])).map(drop)
}

/// New connections, of which the one to this node works.
fn connect(setup: &Setup, at: At) -> Result<Pair, Lost> {
    let pair = setup.connect_what_answers().map_err(|error| Lost::Unreachable(format!("{error:#}")))?;
    ping(&pair, at).map(|()| pair)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of these pings, in milliseconds, are late, and the patience after them.
    fn after(pings: &[u64]) -> (usize, Duration) {
        pings.iter().map(|ms| Duration::from_millis(*ms)).fold((0, PING), |(late, patience), took| {
            (late + usize::from(took > patience), next_patience(patience, took))
        })
    }

    #[test]
    fn an_overloaded_node_gets_no_login_for_each_ping() {
        assert_eq!(after(&[3000; 20]).0, 1);
        assert_eq!(after(&[4000, 500, 5000, 9000, 1000, 1000, 6000, 12_000]).0, 1);
    }

    #[test]
    fn a_node_that_keeps_up_is_pinged_every_second_or_two() {
        assert_eq!(after(&[10, 10]).1, PING);
        assert_eq!(after(&[1900, 1900]).1, SLOW_PING);
        assert_eq!(after(&[60_000, 10, 10, 10, 10, 10, 10, 10, 10, 10]).1, PING);
    }
}
