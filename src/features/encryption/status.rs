//! Whether each node is unlocked, would unlock again, and has only encrypted pools.

use serde::Serialize;
use serde_json::json;

use super::{SCRIPT, system};
use crate::answers::Answers;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::problem::{Kind, Problem};
use crate::features::{Below, Report, table_row};
use crate::node::named::Reads;
use crate::node::{At, Cmd, Output};

/// What `hapair-crypt state` prints.
#[derive(Debug, Default, Serialize)]
pub(super) struct NodeEncryption {
    /// Why the node is waiting to unlock its disks.
    pub(super) locked: Option<String>,
    /// Why the node would not unlock after a reboot.
    would_not_unlock: Option<String>,
    /// The devices of the pools that are not encrypted.
    pub(super) plain: Vec<String>,
    /// The devices whose data is being encrypted.
    converting: Vec<String>,
    #[serde(skip)]
    pub(super) is_key_given: bool,
}

impl NodeEncryption {
    pub(super) fn read() -> Cmd {
        Cmd::read([SCRIPT, "state"])
    }

    pub(super) fn parse(output: &Output) -> Self {
        let text = output.text();
        let all = |key: &str| {
            text.lines()
                .filter_map(|line| Some(line.strip_prefix(key)?.strip_prefix(' ')?.to_owned()))
                .collect::<Vec<_>>()
        };
        Self {
            locked: all("locked").pop(),
            would_not_unlock: all("test-failed").pop(),
            plain: all("plain"),
            converting: all("converting"),
            is_key_given: !all("key-given").is_empty(),
        }
    }

    fn of(node: &NodeStatus) -> Option<Self> {
        node.outputs.get("encryption").filter(|output| output.ok()).map(Self::parse)
    }

    fn describe(&self) -> &'static str {
        match self {
            Self { locked: Some(_), .. } => "LOCKED",
            _ if !self.plain.is_empty() => "NOT encrypted",
            _ if !self.converting.is_empty() => "being encrypted",
            _ => "encrypted",
        }
    }
}

pub(super) fn reads(answers: &Answers, _at: At) -> Reads {
    answers.encryption.iter().map(|_| ("encryption", NodeEncryption::read())).collect()
}

pub(super) fn add_problems(seen: CheckContext<'_>, found: &mut Vec<Problem>) {
    let nodes: Vec<_> = seen.reached().filter_map(|(name, node)| Some((name, NodeEncryption::of(node)?))).collect();
    let unlock = |name: &str, problem: Problem| {
        problem.hapair(&format!("encryption unlock {name}"), "none: it asks for the recovery key")
    };
    for at in At::BOTH {
        let (name, own) = (seen.names[at], seen.node(at).and_then(NodeEncryption::of));
        // A node with a locked system disk can't be logged in to.
        let is_waiting = seen.node(at).is_none() && system::waiting_at(seen.answers, at).is_some();
        if let Some(cause) = own.and_then(|it| it.locked).or_else(|| is_waiting.then(|| system::cause(seen.answers))) {
            // The node's missing pools, mirrors and cluster follow from the lock, and their remedies would mislead.
            found.retain(|problem| problem.node.as_deref() != Some(name));
            let what = format!("{name} can't unlock its disks, and stays out of the cluster: {cause}. It keeps trying");
            found.insert(0, unlock(name, Problem::new(Kind::Locked, Some(name), what)));
        }
    }
    for (name, node) in &nodes {
        if let Some(cause) = node.would_not_unlock.as_ref().filter(|_| node.locked.is_none()) {
            let what = format!("{name} would not unlock its disks after a reboot: {cause}");
            found.push(unlock(
                name,
                Problem::new(Kind::WouldNotUnlock, Some(name), what).safe(name, "hapair-crypt test"),
            ));
        }
        if !node.plain.is_empty() {
            let what = format!("{} on {name} is part of a pool, and is not encrypted", node.plain.join(", "));
            let problem = Problem::new(Kind::NotEncrypted, Some(name), what);
            found.push(problem.hapair("encryption enable", "the VMs have only one current copy for a moment"));
        }
    }
    // Only one node may have the note, if the other has been replaced.
    if nodes.len() == seen.answers.nodes.iter().filter(|node| !node.later).count()
        && !nodes.iter().any(|(_, node)| node.is_key_given)
    {
        let what =
            "nobody has the recovery key of the encrypted disks: without it, a failed TPM or Tang server loses all VMs";
        found.push(Problem::new(Kind::NoRecoveryKey, None, what).hapair("encryption recovery-key", "none"));
    }
}

pub(super) fn report(seen: CheckContext<'_>, report: &mut Report) {
    let nodes = At::BOTH.map(|at| seen.node(at).and_then(NodeEncryption::of));
    for at in At::BOTH {
        report.json.push((format!("/nodes/{}", at.index()), "encryption", json!(nodes[at])));
    }
    if seen.answers.encryption.is_some() {
        let cells = nodes.map(|node| node.as_ref().map_or("?", NodeEncryption::describe).to_owned());
        report.text.push((Below::Memory, table_row("disks", cells)));
    }
}
