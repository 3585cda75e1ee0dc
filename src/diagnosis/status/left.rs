//! Fencing devices and levels in the CIB that are not in the answers file: left over from an earlier method, or added by hand.

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::pair::fencing::object::{ids, unwanted};

const READ_ONLY: &str = "none: read-only. The devices of the answers file must be Started before you remove any other";
const RISK: &str = "the cluster can no longer use it; the remaining fencing has to be proved again (hapair step boot), which \
                    switches each node off once";

/// Reports one problem for each leftover device or level, with the commands that remove it.
pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let wanted = ids(&seen.answers.fencing.method, seen.names);
    let known = seen.reached().find(|(_, node)| !node.fencing_objects.is_empty());
    let Some((_, node)) = known else { return Vec::new() };
    unwanted(&node.fencing_objects, &wanted)
        .into_iter()
        .map(|object| {
            let what = format!("the CIB has the {}, which is not in the answers file: {}", object.words, object.does);
            let looked = Problem::new(Kind::FencingLeft, None, what).remedy("either node", "crm_mon -1", READ_ONLY);
            object.removal.iter().fold(looked, |problem, command| problem.remedy("either node", command, RISK))
        })
        .collect()
}
