//! Problems with a node's cluster membership, and their remedies.

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::answers::{FencingMethod, Layout};
use crate::pair::cluster::ClusterView;
use crate::pair::health::NOT_INSTALLED;

/// Risk of a command that overrides the cluster's safety checks.
const OVERRIDE_RISK: &str = "run it only if you have SEEN that the other node is off (its power, not its network): if it is still \
                    running, both nodes write to the same disks and the data is destroyed";

/// Risk of `hapair recover alone`.
const RECOVER_ALONE_RISK: &str = "run it only if you have SEEN that the other node is off (its power, not its network). If it kept \
                             running after this one went down, its data is newer: the VMs then start without those writes";

/// Adds the remedy for a node that can't be reached.
pub(super) fn switch_on(problem: Problem, name: &str) -> Problem {
    problem.safe(&format!("the console or BMC of {name}"), "see what it is doing; if it is off, switch it on")
}

/// Adds the remedy that brings a node back into the cluster.
pub(super) fn rejoin(seen: CheckContext<'_>, problem: Problem, name: &str) -> Problem {
    match seen.at(name).and_then(|at| seen.node(at)).map(|node| &node.cluster) {
        None => switch_on(problem, name),
        Some(Err(why)) if why == NOT_INSTALLED => problem.hapair("install", "none: it sets up what is missing"),
        Some(_) => problem.safe(name, "systemctl start corosync pacemaker"),
    }
}

/// Adds `hapair recover alone`, which lets a node continue without its peer, unless that command would refuse.
pub(super) fn add_recover_alone_remedy(seen: CheckContext<'_>, problem: Problem, name: &str) -> Problem {
    let Some(at) = seen.at(name).filter(|at| seen.is_gone(at.peer())) else { return problem };
    if !seen.mirrors.is_empty() && seen.mirrors.iter().all(|mirror| seen.is_known_outdated(mirror, at)) {
        return problem;
    }
    problem.hapair(&format!("recover alone {name}"), RECOVER_ALONE_RISK).confirmed_by(seen.peer(name))
}

/// Reports problems with the nodes, as the cluster sees them.
pub(super) fn all(seen: CheckContext<'_>, view: &ClusterView, found: &mut Vec<Problem>) {
    for name in seen.names {
        let Some(node) = view.node(name) else {
            let what = format!("{name} is not known to the cluster");
            found.push(rejoin(seen, Problem::new(Kind::NodeUnknown, Some(name), what), name));
            continue;
        };
        if node.unclean {
            found.push(unclean(seen, name));
        } else if node.standby {
            let problem = Problem::new(Kind::NodeStandby, Some(name), format!("{name} is in standby: it runs nothing"));
            // `node resume` would wait for an offline node.
            found.push(if node.online {
                problem.hapair(&format!("node resume {name}"), "none")
            } else {
                problem.safe("either node", format!("crm_standby -D -N {name}"))
            });
        } else if node.maintenance {
            let what = format!("{name} is in maintenance mode: the cluster leaves it alone");
            found.push(Problem::new(Kind::NodeMaintenance, Some(name), what).remedy(
                "either node",
                format!("crm_attribute -N {name} -n maintenance -D"),
                "the cluster takes control again and acts on the state that it finds",
            ));
        }
        if node.online && !node.unclean && !node.is_ready() {
            let what = format!("{name} is {} the cluster", if node.shutdown { "leaving" } else { "still joining" });
            found.push(Problem::new(Kind::NodeOffline, Some(name), what).diagnostic("either node", "crm_mon -1"));
        } else if !node.online && !node.unclean {
            let what = format!("{name} is off, or its cluster daemons are not running");
            found.push(rejoin(seen, Problem::new(Kind::NodeOffline, Some(name), what), name));
        }
    }
    if !view.quorum {
        found.push(no_quorum(seen));
    }
}

fn unclean(seen: CheckContext<'_>, name: &str) -> Problem {
    let (answers, peer) = (seen.answers, seen.peer(name));
    let why = if matches!(answers.fencing.method, FencingMethod::Ssh) {
        " (SSH can't switch off a node that doesn't respond)"
    } else {
        ""
    };
    let mut what =
        format!("{name} is UNCLEAN: it may still be writing, so its VMs don't fail over until it is fenced{why}");
    // In this layout DRBD asks the cluster (templates/drbd/fencing.res), and O2CB's heartbeat goes through DRBD (templates/ocfs2/o2cb).
    if answers.storage.layout == Layout::Ocfs2 {
        let seconds = 150 * answers.timeout_factor();
        what.push_str(&format!(
            ". There is a time limit: if DRBD has lost {name} too, it blocks all writes on {peer}, including OCFS2's heartbeat, \
             and after at most {seconds} s O2CB resets {peer} with everything that runs there. After that reboot {peer} waits for \
             {name} and starts nothing until it has seen it (wait_for_all: no-quorum)"
        ));
    }
    let problem = Problem::new(Kind::NodeUnclean, Some(name), what);
    if seen.at(name).is_some_and(|at| seen.is_gone(at)) {
        return problem.hapair(&format!("recover alone {peer}"), OVERRIDE_RISK).confirmed_by(name);
    }
    problem.remedy(peer, format!("stonith_admin --reboot {name}"), "the node is power-cycled")
}

/// Explains why the cluster has no quorum. With `two_node`, a single node has quorum unless it has not seen its peer
/// since it started.
fn no_quorum(seen: CheckContext<'_>) -> Problem {
    const DIAGNOSTIC_COMMAND: &str = "corosync-quorumtool -s; corosync-cfgtool -s";
    if seen.view.is_some_and(|view| view.dc.is_none()) {
        // Until a DC is elected, every node counts as unclean, which is no reason to fence a node.
        let what =
            "the cluster is electing its controller (DC), which takes up to a minute, and may not act until then";
        return Problem::new(Kind::NoQuorum, None, what).diagnostic("either node", DIAGNOSTIC_COMMAND);
    }
    let running: Vec<&str> = seen.reached().filter(|(_, node)| node.cluster.is_ok()).map(|(name, _)| name).collect();
    let [left] = running[..] else {
        let why = if seen.answers.witness.is_some() {
            "they reach neither each other nor the witness"
        } else {
            "they have not seen each other since they started (wait_for_all)"
        };
        let what = format!("the cluster runs on both nodes, but neither may act: {why}");
        return Problem::new(Kind::NoQuorum, None, what).diagnostic("each node", DIAGNOSTIC_COMMAND);
    };
    let gone = seen.peer(left);
    let why = if seen.answers.witness.is_some() {
        format!("it has neither the vote of {gone} nor that of the witness")
    } else {
        format!(
            "it has not seen {gone} since it started and waits for it (wait_for_all), because {gone} may be running"
        )
    };
    let what = format!("{left} has no quorum and may not act: {why}");
    let problem = Problem::new(Kind::NoQuorum, None, what).diagnostic(left, DIAGNOSTIC_COMMAND);
    add_recover_alone_remedy(seen, rejoin(seen, problem, gone), left)
}
