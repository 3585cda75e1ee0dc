//! The connections to the nodes, and to the witness.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;

use super::Setup;
use crate::answers::{NodeAnswers, Reach};
use crate::node::local::Local;
use crate::node::ssh::Ssh;
use crate::node::target::Target;
use crate::node::witness::WithWitness;
use crate::node::{At, Lost, Node, Pair, ReadOnly, Transport, host_key};
use crate::run::failure::unreachable;
use crate::run::state;

impl Setup {
    /// Connections to both nodes; none is made before the first command.
    ///
    /// # Errors
    /// A [`Failure`](crate::run::failure::Failure) with exit code 5 when a host key is not the expected one.
    pub fn connect(&self, may_write: bool) -> Result<Pair> {
        self.pair(may_write, |node| Ok(self.way(node, may_write).map_err(|lost| unreachable(&node.name, &lost))?))
    }

    /// Read-only connections, one of which may be dead: if a node is gone or its host key is not the expected one, every command on it
    /// fails with that reason, and the other node can still be queried.
    ///
    /// # Errors
    /// When the state folder can't be created.
    pub fn connect_what_answers(&self) -> Result<Pair> {
        self.connect_even_one(false)
    }

    /// Like [`Setup::connect_what_answers`], with connections that may write.
    ///
    /// # Errors
    /// When the state folder can't be created.
    pub fn connect_even_one(&self, may_write: bool) -> Result<Pair> {
        self.pair(may_write, |node| Ok(self.way(node, may_write).unwrap_or_else(|lost| Arc::new(lost))))
    }

    fn pair(&self, may_write: bool, way: impl Fn(&NodeAnswers) -> Result<Arc<dyn Transport>>) -> Result<Pair> {
        let nodes = &self.answers.nodes;
        if nodes.iter().any(|node| node.ssh != Reach::Local) {
            // For the list of known host keys.
            state::make(&self.state)?;
        }
        let [first, second] =
            nodes.each_ref().map(|node| anyhow::Ok(Node { name: node.name.clone(), transport: way(node)? }));
        let mut pair = Pair([first?, second?]);
        if let Some(witness) = &self.answers.witness {
            let (target, host_key) = (self.target_of(&witness.ssh), witness.host_key.clone());
            let connect = move || open(target.clone(), host_key.as_deref(), may_write);
            let first = &mut pair.0[At::First].transport;
            *first = Arc::new(WithWitness::new(Arc::clone(first), Box::new(connect)));
        }
        Ok(pair)
    }

    /// How to log in to a node; `None` for the one that hapair itself runs on.
    pub fn target(&self, node: &NodeAnswers) -> Option<Target> {
        self.target_of(&node.ssh)
    }

    /// The same for any machine.
    pub fn target_of(&self, reach: &Reach) -> Option<Target> {
        let target = self.places.target(reach, self.state.join("known_hosts"))?;
        Some(Target { connect_timeout: Duration::from_secs(self.answers.connect_timeout()), ..target })
    }

    /// The connection to a node, or the reason why there is none.
    fn way(&self, node: &NodeAnswers, may_write: bool) -> Result<Arc<dyn Transport>, Lost> {
        open(self.target(node), node.host_key.as_deref(), may_write)
    }
}

fn open(target: Option<Target>, host_key: Option<&str>, may_write: bool) -> Result<Arc<dyn Transport>, Lost> {
    let Some(target) = target else {
        return Ok(guarded(Local::new().sudo(!rustix::process::geteuid().is_root()), may_write));
    };
    host_key::settle(&target, host_key)?;
    Ok(guarded(Ssh::new(target), may_write))
}

fn guarded(transport: impl Transport + 'static, may_write: bool) -> Arc<dyn Transport> {
    if may_write { Arc::new(transport) } else { Arc::new(ReadOnly(transport)) }
}
