//! A second node that has not joined yet. Its machine may still run another system's guests, so it gets no connection.

use super::{Cmd, Lost, Node, Output, Transport};

/// Fails like a node that is down.
pub struct Absent;

impl Transport for Absent {
    fn exec(&self, _cmd: &Cmd) -> Result<Output, Lost> {
        Err(Lost::Unreachable("it has not joined yet".to_owned()))
    }

    fn is_absent(&self) -> bool {
        true
    }
}

/// The one node answers for both, so whatever compares the two finds them alike.
pub(super) fn read_for_both(node: &Node, [own, other]: [&[Cmd]; 2]) -> Result<[Vec<Output>; 2], Lost> {
    let all: Vec<Cmd> = own.iter().chain(other.iter().filter(|read| !own.contains(read))).cloned().collect();
    let mut outputs = node.read_all(&all)?;
    let second = other.iter().filter_map(|read| outputs.get(all.iter().position(|it| it == read)?).cloned()).collect();
    outputs.truncate(own.len());
    Ok([outputs, second])
}
