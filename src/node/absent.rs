//! A node that a command runs without, because the node is down or has not joined yet. A machine that has not joined
//! may still run another system's guests, so hapair does not connect to it.

use super::{At, Cmd, Node, Output, Transport, TransportError};

/// Fails like a node that is down, with this reason.
pub struct Absent(pub &'static str);

impl Transport for Absent {
    fn exec(&self, _cmd: &Cmd) -> Result<Output, TransportError> {
        Err(TransportError::Unreachable(self.0.to_owned()))
    }

    fn is_absent(&self) -> bool {
        true
    }
}

/// Runs both nodes' reads on the node `at`, so that any comparison finds the two nodes equal.
pub(super) fn read_for_both(node: &Node, at: At, reads: [&[Cmd]; 2]) -> Result<[Vec<Output>; 2], TransportError> {
    let (own, other) = (reads[at], reads[at.peer()]);
    let all: Vec<Cmd> = own.iter().chain(other.iter().filter(|read| !own.contains(read))).cloned().collect();
    let mut outputs = node.read_all(&all)?;
    let peers = other.iter().filter_map(|read| outputs.get(all.iter().position(|it| it == read)?).cloned()).collect();
    outputs.truncate(own.len());
    Ok(if at == At::First { [outputs, peers] } else { [peers, outputs] })
}
