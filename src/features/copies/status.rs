//! Detects mirrors whose two copies differ. DRBD still reports both copies as UpToDate.

use super::comparison::{Comparison, RECORD};
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::problem::{Kind, Problem};
use crate::features::{Below, Report};
use crate::node::{At, TransportError};
use crate::pair::drbd::Connection;
use crate::pair::drbd::mirror::Mirror;

/// The newer of the two nodes' comparison records for `resource`.
pub(super) fn comparison(nodes: &[Result<NodeStatus, TransportError>; 2], resource: &str) -> Option<Comparison> {
    let lines = nodes.iter().flatten().filter_map(|node| node.notes.get(&format!("{RECORD}{resource}")));
    lines.filter_map(|line| serde_json::from_str::<Comparison>(line).ok()).max_by_key(|state| state.revision)
}

/// Reports when the copies were last compared. The text has the oldest date among the mirrors.
pub(super) fn report(seen: CheckContext<'_>, report: &mut Report) {
    let mut dates = Vec::new();
    for (index, mirror) in seen.mirrors.iter().enumerate() {
        let date = comparison(seen.nodes, &mirror.resource).and_then(|state| state.compared);
        report.json.push((format!("/mirrors/{index}"), "compared", serde_json::json!(date)));
        dates.extend(date);
    }
    let text = match (dates.iter().min().map(|date| date.strftime("%F")), seen.mirrors.len() - dates.len()) {
        _ if seen.mirrors.is_empty() || seen.reached().next().is_none() => return,
        (None, _) => "copies: not compared yet\n".to_owned(),
        (Some(date), 0) => format!("copies: compared on {date}\n"),
        (Some(date), new) => format!("copies: compared on {date}; {new} of {} not yet\n", seen.mirrors.len()),
    };
    report.text.push((Below::Fencing, text));
}

pub(crate) fn problem(seen: CheckContext<'_>, mirror: &Mirror) -> Option<Problem> {
    let state = comparison(seen.nodes, &mirror.resource).unwrap_or_default();
    let problem = if state.blocks > 0 { recorded(seen, mirror, &state) } else { only_marked(seen, mirror, &state)? };
    Some(problem.about(&mirror.promoter()))
}

fn recorded(seen: CheckContext<'_>, mirror: &Mirror, state: &Comparison) -> Problem {
    let date = state.found.unwrap_or_default().strftime("%F");
    let mut what = format!("the two copies of {} differ in {}, found on {date}", mirror.resource, state.amount());
    for at in At::BOTH.into_iter().filter(|at| state.unreadable[*at] > 0) {
        what.push_str(&format!("; {} can't read {} of these blocks", seen.names[at], state.unreadable[at]));
    }
    what.push_str(match (state.is_partial, mirror.shared) {
        (false, _) => ". Both versions are kept until you choose. A guest's swap can cause a little of that",
        (true, false) => ". That points to bad hardware; `hapair vm list` shows the snapshots that keep both copies",
        (true, true) => ". That points to bad hardware. Only the first of these blocks are kept, so choose soon",
    });
    let vm = mirror.vms.first().filter(|_| !mirror.shared);
    let errors = "journalctl -k | grep -iE 'i/o error|medium error|hardware error'";
    let mut problem = Problem::new(Kind::CopiesDiffer, None, what).diagnostic("both nodes", errors);
    for keep in At::BOTH.into_iter().filter(|at| state.unreadable[*at] <= state.unreadable[at.peer()]) {
        let command = format!("recover copies {}", vm.map_or("", String::as_str));
        let risk = format!("only if {} is right: its version replaces {}'s", seen.names[keep], seen.names[keep.peer()]);
        problem = problem
            .hapair(&format!("{} --keep {}", command.trim_end(), seen.names[keep]), &risk)
            .confirmed_by(vm.unwrap_or(&seen.answers.cluster));
    }
    problem
}

/// Reports differences that `drbdadm verify` has found but DRBD's handler has not recorded yet.
fn only_marked(seen: CheckContext<'_>, mirror: &Mirror, state: &Comparison) -> Option<Problem> {
    // `ClusterStatus::quick_look` does not read the records, so their absence proves nothing.
    seen.node(At::First).filter(|node| mirror.healthy() && !node.notes.is_empty())?;
    let devices = mirror.on(At::First)?.devices().filter(|device| device.connection == Connection::Connected);
    let kib = Some(devices.filter_map(|device| device.out_of_sync_kib).sum()).filter(|kib| state.marked_kib < *kib)?;
    let what = format!(
        "the two copies of {} differ in {kib} KiB, says DRBD, and its next reconnect overwrites one of them",
        mirror.resource
    );
    Some(Problem::new(Kind::CopiesDiffer, None, what).hapair("install", "none: it records both versions"))
}
