//! The status of a single node whose peer has not joined yet.

use super::CheckContext;
use super::problem::{Kind, Problem};

/// Instructions for adding the second machine.
pub const HOW_TO_JOIN: &str = "give it a fresh system, put its `ssh` in the place of `later`, add `fencing`";

/// Replaces all problems that merely follow from the missing peer with a single problem.
pub(super) fn replace_problems(seen: CheckContext<'_>, problems: &mut Vec<Problem>) {
    const EXPECTED: [Kind; 6] = [
        Kind::Disconnected,
        Kind::LinkDown,
        Kind::FencingOff,
        Kind::CopyUnconfirmed,
        Kind::DrbdFenceLeft,
        Kind::VmNoFailover,
    ];
    if !seen.answers.is_single() {
        return;
    }
    let [first, second] = seen.names;
    problems.retain(|it| it.node.as_deref() != Some(second) && !EXPECTED.contains(&it.kind));
    let what =
        format!("nothing is redundant: {second} has not joined yet, so the VMs and their data are lost with {first}");
    let risk = "each node is switched off once, after its guests have moved";
    problems.push(Problem::new(Kind::NotRedundant, None, what).safe(second, HOW_TO_JOIN).hapair("install", risk));
}
