//! Split brain: both nodes have written while disconnected, and one node's writes have to be discarded.

use std::cmp::Reverse;

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::node::At;
use crate::pair::drbd::mirror::{Mirror, Replica};

/// Reports a mirror that has a split brain, or whose recovery from a split brain was interrupted.
pub(super) fn problem(seen: CheckContext<'_>, mirror: &Mirror) -> Option<Problem> {
    let resource = &mirror.resource;
    let begun = seen.reached().find_map(|(_, node)| seen.at(node.recovery_keeps(resource)?));
    let (what, choices) = if let Some(keep) = begun {
        let keeps = seen.names[keep];
        (
            format!("the recovery of {resource} from a split brain, which keeps the data of {keeps}, is not finished"),
            vec![keep],
        )
    } else if mirror.split_brain() {
        let what = format!(
            "split brain: both nodes used {resource} while they were disconnected ({}). Decide whose data to keep, and run \
             ONE of these commands",
            mirror.changes(seen.names)
        );
        (what, likeliest_first(seen, mirror))
    } else {
        return None;
    };
    let vm = if mirror.shared { String::new() } else { format!(" {}", mirror.promoter()) };
    let fate = if mirror.shared { "is lost" } else { "is lost to the VM, but stays there as a snapshot" };
    let problem = Problem::new(Kind::SplitBrain, None, what).about(&mirror.promoter());
    Some(choices.into_iter().fold(problem, |problem, keep| {
        let loser = seen.names[keep.peer()];
        let risk = format!("what {loser} wrote since the split {fate}; a VM that runs on that copy is restarted");
        let command = format!("recover split-brain{vm} --keep {}", seen.names[keep]);
        problem.hapair(&command, &risk).confirmed_by(&seen.answers.cluster)
    }))
}

/// Sorts the nodes by how likely their copy is the one to keep: the copy in use first, then a copy that the cluster has
/// not banned, then the copy with more changes.
fn likeliest_first(seen: CheckContext<'_>, mirror: &Mirror) -> Vec<At> {
    let mut nodes = At::BOTH.to_vec();
    nodes.sort_by_key(|at| {
        let running = seen.vms_on(seen.names[*at]).iter().filter(|vm| mirror.vms.contains(&vm.name)).count();
        Reverse((running, !seen.banned(mirror, *at), mirror.on(*at).and_then(Replica::changed_kib)))
    });
    nodes
}
