//! Whether a fencing test has shown that each node can switch off the other, with the current fencing configuration.

use serde::Serialize;

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::pair::fencing::{Configuration, Proof};

/// The fencing test status of one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FencingTestStatus {
    /// The node that would be switched off.
    pub node: String,
    pub state: State,
    /// The last successful test, even if it was for another configuration.
    pub last: Option<Proof>,
    /// When the test was skipped on request, if the skip applies to the current configuration.
    pub skipped: Option<String>,
    /// Why the last test is invalid, or why its validity is unknown.
    pub why: Option<String>,
}

/// Whether a node has a valid fencing test.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// Tested with the current configuration.
    Proved,
    /// Tested only with another configuration or machine.
    Void,
    /// The recorded test may or may not apply to the current configuration.
    Untold,
    /// Skipped on request.
    Skipped,
    /// Never tested.
    Never,
}

impl FencingTestStatus {
    /// Describes the state for display.
    pub fn describe(&self) -> String {
        let node = &self.node;
        let why = self.why.as_deref().unwrap_or("?");
        match (self.state, &self.last) {
            (State::Proved, Some(proof)) => format!("proved: {}", proof.describe()),
            (State::Skipped, _) => format!(
                "NOT PROVED that {node} can be switched off: the proof was skipped on request on {}",
                crate::time::reformat(self.skipped.as_deref().unwrap_or("?"))
            ),
            (State::Untold, Some(proof)) => {
                format!("it is unknown whether the last proof is still valid ({}): {why}", proof.describe())
            }
            (State::Untold, None) => {
                format!(
                    "NOT PROVED that {node} can be switched off; it is unknown whether the proof was skipped on request: {why}"
                )
            }
            (_, Some(proof)) => {
                format!("NOT PROVED that {node} can be switched off: {why} ({})", proof.describe())
            }
            (_, None) => format!("NOT PROVED that {node} can be switched off: it was never tried"),
        }
    }
}

/// The test status of both nodes; empty if the cluster answers on neither node, or has no fencing tests (Heartbeat).
pub(super) fn all(seen: CheckContext<'_>) -> Vec<FencingTestStatus> {
    let known = || seen.reached().map(|(_, node)| node);
    let Some((of, cib)) = known().find_map(|node| Some((node, node.fencing_configuration.as_ref()?))) else {
        return Vec::new();
    };
    let sbd = of.fencing_by_sbd.then(|| {
        seen.nodes.each_ref().map(|node| match node {
            Ok(node) => node.sbd.as_ref().map_err(Clone::clone),
            Err(_) => Err("it can't be reached".to_owned()),
        })
    });
    let now = Configuration::new(cib.clone(), &of.fencing.install, seen.names, sbd);
    seen.names
        .into_iter()
        .zip(seen.nodes)
        .map(|(name, node)| {
            // An unreachable node is assumed not to have been replaced.
            let replaced = |proof: &Proof| node.as_ref().is_ok_and(|node| !proof.is_for(&node.fencing));
            let proofs = || known().filter_map(|node| node.fencing.proofs.get(name));
            let skips = || known().filter_map(|node| node.fencing.skipped.as_ref());
            let skipped = skips()
                .filter(|skipped| now.matches_record(&skipped.configuration) == Some(true))
                .map(|it| it.date.clone())
                .max();
            let is = |wanted: Option<bool>| {
                proofs().find(|proof| now.matches_record(&proof.configuration) == wanted && !replaced(proof))
            };
            let (holds, untold) = (is(Some(true)), is(None));
            let untold_skip = skips().any(|skipped| now.matches_record(&skipped.configuration).is_none());
            let last = holds.or(untold).or_else(|| proofs().max_by(|a, b| a.date.cmp(&b.date))).cloned();
            let (state, why) = match (holds, &skipped, &last) {
                (Some(_), ..) => (State::Proved, None),
                (None, Some(_), _) => (State::Skipped, None),
                _ if untold.is_some() || untold_skip => (State::Untold, Some(now.unknown_reasons())),
                (None, None, Some(last)) if replaced(last) => {
                    (State::Void, Some("the machine was replaced since the last proof".to_owned()))
                }
                (None, None, Some(last)) => (State::Void, Some(now.difference(&last.configuration).to_owned())),
                (None, None, None) => (State::Never, None),
            };
            FencingTestStatus { node: name.to_owned(), state, last, skipped, why }
        })
        .collect()
}

/// Reports one problem for each node without a valid fencing test, with the command that runs the test.
pub(super) fn problems(proved: &[FencingTestStatus]) -> Vec<Problem> {
    const RISK: &str = "each node without a proof is switched off once, without warning; VMs have to be moved away first, and the command says so";
    let open = proved.iter().filter(|one| one.state != State::Proved);
    open.map(|one| {
        if one.state == State::Untold {
            let look = "(. /etc/default/sbd && IFS=';' && for disk in $SBD_DEVICE; do sbd -d \"$disk\" dump; done)";
            return Problem::new(Kind::FencingUntold, Some(&one.node), one.describe())
                .diagnostic("the node named above", look);
        }
        let mut problem = Problem::new(Kind::FencingNotProved, Some(&one.node), one.describe());
        if one.state == State::Skipped {
            problem = problem.remedy(
                "both nodes",
                "rm /var/lib/hapair/fencing.skipped",
                "none: the next command then runs the proof",
            );
        }
        problem.remedy("here", "hapair step boot --answers FILE", RISK)
    })
    .collect()
}
