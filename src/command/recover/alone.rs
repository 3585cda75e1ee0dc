//! Whether a node may go on without its peer, and with which of its copies.

use super::Proposal;
use crate::answers::Answers;
use crate::diagnosis::status::ClusterStatus;
use crate::node::{At, Node, TransportError};
use crate::pair::drbd::mirror::{Mirror, Replica};
use crate::plan::recover::alone;
use crate::run::failure::{Failure, refused, unreachable};

/// The recovery of `survivor`, which is the node `at`.
pub(super) fn propose(answers: &Answers, status: &ClusterStatus, survivor: &Node, at: At) -> Result<Proposal, Failure> {
    let (name, gone) = (answers.names()[at], answers.names()[at.peer()]);
    if let Some(sign) = sign_of_life(status, gone, at.peer()) {
        let next = format!("follow `hapair status` to bring {gone} back into the pair, or switch it off first");
        return Err(refused(None, format!("{gone} is not gone: {sign}"), &next));
    }
    if status.view.as_ref().and_then(|view| view.node(name)).is_some_and(|node| node.standby) {
        let what = format!("{name} is in standby, so it would run nothing");
        return Err(refused(None, what, &format!("hapair node resume {name}")));
    }
    let mirrors: Vec<_> = status.mirrors.iter().filter(|mirror| mirror.shared || !mirror.vms.is_empty()).collect();
    let reads: Vec<_> = mirrors.iter().map(|mirror| alone::objection(mirror, name)).collect();
    let objections = survivor.read_all(&reads).map_err(|lost| unreachable(name, &lost))?;
    let (mut usable, mut left_out) = (Vec::new(), Vec::new());
    for (mirror, output) in mirrors.into_iter().zip(objections) {
        let discarded = status.nodes.iter().flatten().any(|node| node.recovery_keeps(&mirror.resource) == Some(gone));
        let why = match output.line() {
            _ if discarded => "the losing side of a split brain".to_owned(),
            _ if mirror.on(at).is_none_or(|replica| replica.volumes.is_empty()) => "missing".to_owned(),
            _ if !output.ok() => format!("in an unknown state (exit code {})", output.code),
            why => why,
        };
        if why.is_empty() {
            usable.push(mirror);
        } else {
            left_out.push(format!("{name}'s copy of {} is {why}", mirror.resource));
        }
    }
    if usable.is_empty() && !left_out.is_empty() {
        let next = format!("bring {gone} or its disk back, or restore a backup: hapair starts no VM on such a copy");
        return Err(refused(None, left_out.join("; "), &next));
    }
    let left_out: Vec<String> = left_out.iter().map(|why| format!("{why}: its VM stays off.")).collect();
    let resources: Vec<&str> = usable.iter().map(|mirror| mirror.resource.as_str()).collect();
    let with =
        if resources.is_empty() { String::new() } else { format!(", with its copy of {}", resources.join(", ")) };
    let preview = vec![
        format!("{name} will run without {gone}{with}."),
        format!("{gone} must be switched OFF, not just unreachable, or the VMs will run twice."),
        format!("If {gone} kept running after {name} went down, the VMs start without what they wrote in that time."),
    ];
    let summary = vec![format!("{name} runs alone. When {gone} is back, it catches up before it runs any VM.")];
    let is_running = status.view.as_ref().is_some_and(|view| view.dc.is_some() && view.quorum && !view.maintenance)
        && usable.iter().all(|mirror| mirror.on(at).is_some_and(Replica::is_up));
    Ok(Proposal {
        steps: vec![alone::step(answers, at, &usable, is_running)],
        partial: !left_out.is_empty(),
        preview: [preview, left_out.clone()].concat(),
        summary: [summary, left_out].concat(),
    })
}

fn sign_of_life(status: &ClusterStatus, name: &str, at: At) -> Option<String> {
    let member = status.view.as_ref().and_then(|view| view.node(name)).is_some_and(|node| node.online);
    let sign = match &status.nodes[at] {
        Ok(_) => "it answers over SSH",
        Err(TransportError::Unreachable(_)) if status.mirrors.iter().any(Mirror::connected) => {
            "DRBD is connected to it"
        }
        Err(TransportError::Unreachable(_)) if member => "it is a member of the cluster",
        Err(TransportError::Unreachable(_)) => return None,
        Err(other) => return Some(format!("a machine answers at its address, and {other}")),
    };
    Some(sign.to_owned())
}
