//! The connections to the nodes, and to the witness.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;

use super::Setup;
use crate::answers::{Connection, NodeAnswers};
use crate::features::witness::transport::WithWitness;
use crate::node::absent::Absent;
use crate::node::fallback::Fallback;
use crate::node::local::Local;
use crate::node::ssh::Ssh;
use crate::node::target::Target;
use crate::node::{At, Cmd, Connect, Node, Pair, ReadOnly, Transport, TransportError, host_key};
use crate::run::config::Source;
use crate::run::failure::unreachable;
use crate::run::state;

/// How long to wait before retrying a node that did not respond.
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// A connection, or why there is none.
pub(super) type Attempt = Result<Arc<dyn Transport>, TransportError>;

/// For each node, an earlier connection attempt and its time.
#[derive(Default)]
pub struct CachedConnections([Mutex<Option<(Instant, Attempt)>>; 2]);

impl std::fmt::Debug for CachedConnections {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Opened")
    }
}

impl Setup {
    /// Connections to both nodes. Each is opened when its first command runs.
    pub fn connect(&self, may_write: bool) -> Result<Pair> {
        let ways = self.transports()?;
        for (node, way) in self.answers.nodes.iter().zip(&ways) {
            way.as_ref().map_err(|lost| unreachable(&node.name, lost))?;
        }
        Ok(self.pair(&ways, may_write))
    }

    /// Read-only connections that tolerate a dead node. If a node is unreachable or has an unexpected host key, every
    /// command on that node fails with that reason, and the other node can still be queried.
    pub fn connect_available_read_only(&self) -> Result<Pair> {
        self.connect_available(false)
    }

    /// Like [`Setup::connect_available_read_only`], with connections that may write.
    pub fn connect_available(&self, may_write: bool) -> Result<Pair> {
        Ok(self.pair(&self.transports()?, may_write))
    }

    /// Connections in which the peer stands in for the `lost` node, which is not contacted.
    pub fn connect_without(&self, lost: At, may_write: bool) -> Result<Pair> {
        state::make(&self.state)?;
        let ways =
            At::BOTH.map(|at| if at == lost { Ok(Arc::new(Absent("it is down")) as _) } else { self.transport_to(at) });
        Ok(self.pair(&ways, may_write))
    }

    fn transports(&self) -> Result<[Attempt; 2]> {
        // The state folder contains the list of known host keys.
        state::make(&self.state)?;
        Ok(At::both(|at| self.transport_to(at)))
    }

    fn pair(&self, ways: &[Attempt; 2], may_write: bool) -> Pair {
        let mut pair = Pair(At::BOTH.map(|at| {
            let transport = ways[at].clone().map_or_else(|lost| Arc::new(lost) as _, |way| guarded(way, may_write));
            Node { name: self.answers.nodes[at].name.clone(), transport }
        }));
        // Commands for the witness are routed through the first node's transport. No operation without the first node
        // needs the witness.
        if let Some(witness) = self.answers.witness.as_ref().filter(|_| pair.absent() != Some(At::First)) {
            let (target, host_key) = (self.target_of(&witness.ssh), witness.host_key.clone());
            let connect = move || Ok(guarded(open(target.clone(), host_key.as_deref())?, may_write));
            let first = &mut pair.0[At::First].transport;
            *first = Arc::new(WithWitness::new(Arc::clone(first), Box::new(connect)));
        }
        pair
    }

    /// How to log in to a node; `None` for the one that hapair itself runs on.
    pub fn target(&self, node: &NodeAnswers) -> Option<Target> {
        self.target_of(&node.ssh)
    }

    /// Like [`Setup::target`], for any machine.
    pub fn target_of(&self, reach: &Connection) -> Option<Target> {
        let target = self.global_options.target(reach, self.state.join("known_hosts"))?;
        Some(Target {
            connect_timeout: Duration::from_secs(self.answers.connect_timeout()),
            pace: self.answers.timeout_factor().try_into().unwrap_or(1),
            clock_rate: self.answers.clock_rate(),
            ..target
        })
    }

    /// The connection to a node, or the reason why there is none.
    fn transport_to(&self, at: At) -> Attempt {
        let node = &self.answers.nodes[at];
        if node.later {
            return Ok(Arc::new(Absent("it has not joined yet")));
        }
        match self.opened.0[at].lock().unwrap_or_else(PoisonError::into_inner).take() {
            Some((_, Ok(transport))) => Ok(transport),
            Some((when, Err(lost))) if when.elapsed() < RETRY_DELAY => Err(lost),
            _ => self.open_node(node),
        }
    }

    fn open_node(&self, node: &NodeAnswers) -> Attempt {
        self.recognize_by_disks(node)?;
        let connect = |reach: &Connection| -> Connect {
            let (target, host_key) = (self.target_of(reach), node.host_key.clone());
            Box::new(move || open(target.clone(), host_key.as_deref()))
        };
        match node.initial_ssh.as_ref().map(connect).or_else(|| self.over_second_link(node)) {
            Some(other) => Ok(Arc::new(Fallback::new(connect(&node.ssh), other, self.answers.clock_rate()))),
            None => connect(&node.ssh)(),
        }
    }

    /// A fallback connection over the second link. On a node, the peer's name resolves to DRBD's link, and a broken
    /// cable there must not look like a dead peer.
    fn over_second_link(&self, peer: &NodeAnswers) -> Option<Connect> {
        self.config.as_ref().filter(|config| config.source == Source::ThisNode)?;
        let (target, address) = (self.target(peer)?, peer.second_address?.to_string());
        Some(Box::new(move || Ok(Arc::new(Ssh::new(host_key::at_address(&target, &address)?)))))
    }

    /// The login target at which a node responds but rejects the SSH key, if there is one.
    pub fn target_rejecting_key(&self, node: &NodeAnswers) -> Result<Option<Target>> {
        state::make(&self.state)?;
        for target in [Some(&node.ssh), node.initial_ssh.as_ref()].into_iter().filter_map(|it| self.target_of(it?)) {
            match open(Some(target.clone()), node.host_key.as_deref()).and_then(|it| it.exec(&Cmd::read(["true"]))) {
                Err(TransportError::Auth(_)) => return Ok(Some(target)),
                Err(TransportError::Unreachable(_) | TransportError::HostKey(_)) => {}
                _ => break,
            }
        }
        Ok(None)
    }

    /// Queries the nodes before the main command runs. The main command then reuses the connections, and does not wait
    /// for a dead node again. `look` also returns the error for each node that did not respond.
    pub(super) fn query_first<T>(&self, look: impl FnOnce(&Pair) -> (T, [Option<TransportError>; 2])) -> Result<T> {
        let ways = self.transports()?;
        let (found, lost) = look(&self.pair(&ways, false));
        for (at, (way, lost)) in At::BOTH.into_iter().zip(ways.into_iter().zip(lost)) {
            self.reuse(at, lost.map_or(way, Err));
        }
        Ok(found)
    }

    /// Saves a connection attempt for the next connection to the node.
    pub(super) fn reuse(&self, at: At, attempt: Attempt) {
        *self.opened.0[at].lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), attempt));
    }

    /// Takes the saved connections from another setup for the same nodes.
    pub(super) fn take_connections(&mut self, other: &mut Self) {
        self.opened = std::mem::take(&mut other.opened);
    }
}

/// Opens a connection that may write. A `target` of `None` means this machine.
pub(super) fn open(target: Option<Target>, host_key: Option<&str>) -> Attempt {
    let Some(target) = target else { return Ok(Arc::new(Local::new().sudo(!rustix::process::geteuid().is_root()))) };
    host_key::ensure_known(&target, host_key)?;
    Ok(Arc::new(Ssh::new(target)))
}

fn guarded(transport: Arc<dyn Transport>, may_write: bool) -> Arc<dyn Transport> {
    if may_write || transport.is_absent() { transport } else { Arc::new(ReadOnly(transport)) }
}
