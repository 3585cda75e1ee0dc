//! Operations that were started but not finished. Each is reported as one problem, with the command that finishes it.
//! Anything that the operation left half done is marked as a consequence of that problem, because a separate repair
//! would work against the operation.

use super::CheckContext;
use super::problem::{Kind, Problem, Property};
use crate::pair::unfinished::{ADDRESSES, CATCH_UP, KEYS};

const CONTINUES: &str = "none: it continues where it stopped";

pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let note = |name: &str| seen.reached().find_map(|(_, node)| node.notes.get(name));
    let [_, second] = seen.names;
    let mut found = Vec::new();
    for name in seen.names {
        if let Some(text) = note(&format!("replacing-{name}")) {
            let is_disk = text == "disk";
            let what = format!("the replacement of {name}{} is unfinished", if is_disk { "'s disk" } else { "" });
            let command = format!("node replace{} {name}", if is_disk { "-disk" } else { "" });
            found.push(Problem::new(Kind::ReplacementUnfinished, Some(name), what).hapair(&command, CONTINUES));
        }
    }
    if note("single").is_some_and(|stage| stage == "joining") {
        let what = format!("the join of {second} is unfinished");
        found.push(Problem::new(Kind::JoinUnfinished, Some(second), what).hapair("install", CONTINUES));
    }
    if note(ADDRESSES).is_some() {
        let what = "the change of the nodes' addresses is unfinished";
        let risk = "none if it gets the answers with the new addresses; it needs both nodes";
        found.push(Problem::new(Kind::AddressChangeUnfinished, None, what).hapair("install", risk));
    }
    if note(KEYS).is_some() {
        let what = "the replacement of the keys is unfinished, so the nodes may have different ones";
        found.push(Problem::new(Kind::KeyRotationUnfinished, None, what).hapair("config rotate-keys", CONTINUES));
    }
    found.extend(update(seen));
    if let Some((ahead, _)) = seen.reached().find(|(_, node)| node.notes.contains_key(CATCH_UP)) {
        let name = seen.peer(ahead);
        let what = format!("{name} runs no VM until it has applied what was changed while it was down");
        let risk = format!("none; {ahead} also does this by itself (journalctl -u hapair-catch-up)");
        found.push(Problem::new(Kind::NodeBehind, Some(name), what).hapair("install", &risk));
    }
    for vm in seen.vms.iter().map(|vm| &vm.name) {
        let words = note(&format!("rollback-{vm}")).map(|text| text.split(' ').collect::<Vec<_>>());
        if let Some([label, _, "begun"]) = words.as_deref() {
            let problem = Problem::new(Kind::RollbackUnfinished, None, format!("the rollback of {vm} is unfinished"));
            found.push(problem.about(vm).hapair(&format!("vm rollback {vm} {label}"), CONTINUES).confirmed_by(vm));
        }
    }
    found
}

fn update(seen: CheckContext<'_>) -> Option<Problem> {
    let turn = |work: &str| seen.reached().find_map(|(_, node)| node.notes.get(&format!("turn-{work}")));
    let (name, option) = match (turn("upgrade"), turn("update")) {
        (Some(name), _) => (name, " --release RELEASE"),
        (None, name) => (name?, ""),
    };
    let mut problem = Problem::new(Kind::UpdateUnfinished, Some(name), format!("the update of {name} is unfinished"));
    let is_in_standby = seen.view.and_then(|view| view.node(name)).is_some_and(|node| node.standby);
    if is_in_standby && seen.at(name).is_some_and(|at| seen.is_gone(at.peer())) {
        problem.what.push_str(", and keeps that node in standby");
        problem =
            problem.hapair(&format!("node resume {name}"), "the VMs start on a node whose update is not complete");
    }
    Some(problem.hapair(&format!("update{option}"), CONTINUES).confirmed_by(seen.answers.cluster.as_str()))
}

/// Whether the unfinished operation `cause` causes `effect`, so that finishing the operation also resolves `effect`.
pub(super) fn explains(seen: CheckContext<'_>, cause: &Problem, effect: &Problem) -> bool {
    let is = |kinds: &[Kind]| kinds.contains(&effect.kind);
    let is_same_node = cause.node == effect.node;
    let is_about_vm = seen.vms.iter().any(|vm| effect.resource.as_ref() == Some(&vm.name));
    // A node that is off has to be switched on first, and a lost node has to be fenced.
    if is(&[Kind::NodeUnreachable, Kind::NodeUnclean]) {
        return false;
    }
    let is_half_built = || {
        (effect.kind.has(Property::NodeAway)
            || is(&[Kind::Diskless, Kind::HostKey, Kind::NodeUnknown, Kind::NodeBehind]))
            && is_same_node
            || effect.kind.has(Property::PeerAway)
            || effect.kind.has(Property::Install)
            || is(&[Kind::FencingOff, Kind::FenceHandler, Kind::FencingRunner, Kind::NodeStandby, Kind::BanLeft])
            || is(&[Kind::ResourceDown, Kind::ActionFailed]) && !is_about_vm
    };
    match cause.kind {
        Kind::JoinUnfinished => is_half_built(),
        Kind::ReplacementUnfinished => is_half_built() || is(&[Kind::KeyRotationUnfinished]),
        Kind::UpdateUnfinished => is_same_node && is(&[Kind::NodeStandby, Kind::NodeOffline, Kind::FencingNotProved]),
        Kind::KeyRotationUnfinished => is(&[
            Kind::Maintenance,
            Kind::Standalone,
            Kind::Disconnected,
            Kind::LinkDown,
            Kind::NodeOffline,
            Kind::NoQuorum,
        ]),
        Kind::AddressChangeUnfinished => {
            [Property::NodeAway, Property::PeerAway, Property::PairRestart].into_iter().any(|it| effect.kind.has(it))
        }
        Kind::NodeBehind => is(&[Kind::Standalone, Kind::Disconnected, Kind::DrbdDown]),
        _ => false,
    }
}
