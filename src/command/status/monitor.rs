//! Looks at a pair again and again, over connections that are kept, and notices a dead node as soon as a new `hapair status` would.
//!
//! A kept connection to a machine without power only falls silent. So a node that is late is tried over a new one, and a node that is lost
//! is retried in the background, where it can't hold up the news from the other one.

use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::judge::status::ClusterStatus;
use crate::judge::status::node::NodeStatus;
use crate::node::{At, Cmd, Lost, Pair};
use crate::run::setup::Setup;

/// How much longer than last time a node may take before it counts as late.
const SLACK: Duration = Duration::from_millis(500);
/// How long to wait after a late node has accepted a new connection.
const PATIENCE: Duration = Duration::from_secs(3);

/// The connections to both nodes of one setup.
pub struct Monitor {
    setup: Arc<Setup>,
    nodes: [Mutex<Connection>; 2],
}

enum Connection {
    New,
    /// With the time that the last look took.
    Up(Arc<Pair>, Duration),
    /// With the attempt to connect again, if one is under way.
    Down(Lost, Option<Receiver<Probe>>),
}

type Probe = Result<Pair, Lost>;

enum Reply {
    Look(Box<Result<NodeStatus, Lost>>),
    Probe(Probe),
}

impl Monitor {
    /// Does not connect yet.
    pub fn new(setup: Arc<Setup>) -> Self {
        Self { setup, nodes: At::BOTH.map(|_| Mutex::new(Connection::New)) }
    }

    /// The same as [`ClusterStatus::look`].
    pub fn look(&self) -> ClusterStatus {
        let nodes = At::both(|at| self.node(at, &mut self.nodes[at].lock().unwrap_or_else(PoisonError::into_inner)));
        ClusterStatus::judge(&self.setup.answers, nodes)
    }

    fn node(&self, at: At, connection: &mut Connection) -> Result<NodeStatus, Lost> {
        let connected = match std::mem::replace(connection, Connection::New) {
            Connection::New => probe(&self.setup, at).map(|pair| (Arc::new(pair), PATIENCE)),
            Connection::Up(pair, usual) => Ok((pair, usual)),
            Connection::Down(lost, attempt) => {
                let attempt = attempt.unwrap_or_else(|| {
                    let (sender, receiver) = channel();
                    self.probe_in_background(at, sender, |probe| probe);
                    receiver
                });
                let Ok(probe) = attempt.recv_timeout(SLACK) else {
                    *connection = Connection::Down(lost.clone(), Some(attempt));
                    return Err(lost);
                };
                probe.map(|pair| (Arc::new(pair), PATIENCE))
            }
        };
        let began = Instant::now();
        let result = connected.and_then(|(pair, usual)| Ok((self.ask(at, &pair, usual)?, pair)));
        *connection = match &result {
            Ok((_, pair)) => Connection::Up(Arc::clone(pair), began.elapsed().min(PATIENCE)),
            Err(lost) => Connection::Down(lost.clone(), None),
        };
        result.map(|(status, _)| status)
    }

    fn ask(&self, at: At, pair: &Arc<Pair>, usual: Duration) -> Result<NodeStatus, Lost> {
        let (sender, replies) = channel();
        let (setup, pair, look) = (Arc::clone(&self.setup), Arc::clone(pair), sender.clone());
        std::thread::spawn(move || drop(look.send(Reply::Look(Box::new(NodeStatus::look(&setup.answers, &pair, at))))));
        let mut wait = usual + SLACK;
        loop {
            match replies.recv_timeout(wait) {
                Ok(Reply::Look(result)) => return *result,
                Ok(Reply::Probe(Err(lost))) => return Err(lost),
                Ok(Reply::Probe(Ok(_))) => wait = PATIENCE,
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
                    self.probe_in_background(at, sender.clone(), Reply::Probe);
                    // The probe has a timeout of its own.
                    wait = Duration::MAX;
                }
            }
        }
    }

    fn probe_in_background<T: Send + 'static>(&self, at: At, sender: Sender<T>, wrap: fn(Probe) -> T) {
        let setup = Arc::clone(&self.setup);
        // Nobody may be waiting for the result any more.
        std::thread::spawn(move || drop(sender.send(wrap(probe(&setup, at)))));
    }
}

/// New connections, of which the one to this node works.
fn probe(setup: &Setup, at: At) -> Probe {
    let pair = setup.connect_what_answers().map_err(|error| Lost::Unreachable(format!("{error:#}")))?;
    pair.at(at).exec(&Cmd::read(["true"]))?;
    Ok(pair)
}
