//! Queries a pair repeatedly over persistent connections, and detects a dead node about as quickly as a new `hapair
//! status` would.
//!
//! A status query puts load on a node, so a slow node is queried rarely. In between, the node only has to answer a
//! ping, which is the command `true`. A persistent connection to a machine without power simply goes silent, so a node
//! whose ping is late is also tried over a new connection. A lost node is retried in the background, so that it can't
//! delay updates from the other node.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::node::NodeStatus;
use crate::node::{At, Cmd, Pair, TransportError};
use crate::run::setup::Setup;

/// The shortest pause between two pings, and the shortest time after which a ping is late.
const PING: Duration = Duration::from_secs(1);
/// The longest pause between two pings, and the longest time after which a responsive node's ping is late.
const SLOW_PING: Duration = Duration::from_secs(2);
/// The longest time after which an overloaded node's ping is late. A new login costs much more than a ping, and would
/// delay the next ping even further.
const OVERLOADED_PING: Duration = Duration::from_secs(30);
/// The pause between two new connections to an unresponsive node. A connection that was opened just as the node died
/// fails only at its timeout.
const RETRY: Duration = Duration::from_secs(2);
const RETRIES: usize = 5;
/// How long a query waits for a lost node to reconnect.
const RECONNECT_WAIT: Duration = Duration::from_millis(500);

/// The connections to both nodes of one setup.
pub struct Monitor {
    setup: Arc<Setup>,
    nodes: [Mutex<Connection>; 2],
    /// What each node has last reported.
    reports: Mutex<[Option<Result<NodeStatus, TransportError>>; 2]>,
}

type OnLoss<'a> = dyn Fn(ClusterStatus) + Sync + 'a;

enum Connection {
    New,
    Up(OpenConnection),
    /// The cause of the loss, and the reconnection attempt if one is in progress.
    Down(TransportError, Option<Receiver<Result<Pair, TransportError>>>),
}

struct OpenConnection {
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

    /// Like [`ClusterStatus::query`]. If a node is lost during the query, `on_loss` is called at once, as in
    /// [`Monitor::ping`].
    pub fn query(&self, on_loss: &OnLoss<'_>) -> ClusterStatus {
        let nodes = At::both(|at| {
            let result = self.query_node(at);
            self.report(at, result.clone(), on_loss);
            result
        });
        ClusterStatus::evaluate(&self.setup.answers, nodes)
    }

    /// Pings the nodes that are due. If a node has just been lost, `on_loss` receives a status made of that loss and
    /// the other node's last report.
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

    fn report(&self, at: At, result: Result<NodeStatus, TransportError>, on_loss: &OnLoss<'_>) {
        let mut reports = self.reports.lock().unwrap_or_else(PoisonError::into_inner);
        let is_loss = result.is_err() && matches!(reports[at], Some(Ok(_)));
        reports[at] = Some(result);
        if is_loss && let [Some(first), Some(second)] = reports.clone() {
            on_loss(ClusterStatus::evaluate(&self.setup.answers, [first, second]));
        }
    }

    fn connection(&self, at: At) -> MutexGuard<'_, Connection> {
        self.nodes[at].lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn query_node(&self, at: At) -> Result<NodeStatus, TransportError> {
        let mut connection = self.connection(at);
        let kept = match std::mem::replace(&mut *connection, Connection::New) {
            Connection::New => connect(&self.setup, at).map(OpenConnection::new),
            Connection::Up(kept) => Ok(kept),
            Connection::Down(lost, attempt) => {
                let attempt = attempt.unwrap_or_else(|| {
                    let ((sender, receiver), setup) = (channel(), Arc::clone(&self.setup));
                    in_background(sender, move || connect(&setup, at));
                    receiver
                });
                let Ok(result) = attempt.recv_timeout(RECONNECT_WAIT) else {
                    *connection = Connection::Down(lost.clone(), Some(attempt));
                    return Err(lost);
                };
                result.map(OpenConnection::new)
            }
        };
        let (next, result) = match kept.and_then(|mut kept| Ok((kept.query(&self.setup, at)?, kept))) {
            Ok((status, kept)) => (Connection::Up(kept), Ok(status)),
            Err(lost) => (Connection::Down(lost.clone(), None), Err(lost)),
        };
        *connection = next;
        result
    }
}

impl OpenConnection {
    fn new(pair: Pair) -> Self {
        Self { pair: Arc::new(pair), patience: PING, pinged: Instant::now() }
    }

    fn query(&mut self, setup: &Arc<Setup>, at: At) -> Result<NodeStatus, TransportError> {
        let ((sender, receiver), own, pair) = (channel(), Arc::clone(setup), Arc::clone(&self.pair));
        in_background(sender, move || NodeStatus::query(&own.answers, &pair, at));
        loop {
            if let Ok(result) = receiver.recv_timeout(PING / 4) {
                self.pinged = Instant::now();
                return result;
            }
            self.ping_if_due(setup, at)?;
        }
    }

    fn ping_if_due(&mut self, setup: &Arc<Setup>, at: At) -> Result<(), TransportError> {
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
        // This wait is bounded, because each attempt has its own timeout.
        let result = early
            .unwrap_or_else(|| receiver.recv().unwrap_or_else(|error| Err(TransportError::Dropped(error.to_string()))));
        (self.patience, self.pinged) = (next_patience(self.patience, began.elapsed()), Instant::now());
        result
    }
}

/// Returns the time after which the next ping is late. The time grows at once but shrinks by only a third per ping,
/// because an overloaded node also has fast moments.
fn next_patience(last: Duration, took: Duration) -> Duration {
    let most = if took > SLOW_PING { OVERLOADED_PING } else { SLOW_PING };
    (3 * took).clamp(PING, most).max(last * 2 / 3)
}

fn in_background<T: Send + 'static>(sender: Sender<T>, work: impl FnOnce() -> T + Send + 'static) {
    // The receiver may be gone by the time the work is done.
    std::thread::spawn(move || drop(sender.send(work())));
}

fn ping(pair: &Pair, at: At) -> Result<(), TransportError> {
    pair.at(at).exec(&Cmd::read(["true"])).map(drop)
}

/// Opens new connections, and checks that the connection to the node `at` works.
fn connect(setup: &Setup, at: At) -> Result<Pair, TransportError> {
    let pair =
        setup.connect_available_read_only().map_err(|error| TransportError::Unreachable(format!("{error:#}")))?;
    ping(&pair, at).map(|()| pair)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes ping durations in milliseconds. Returns how many of the pings are late, and the final `patience`.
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
