//! The witness, as the nodes see it. Only the nodes' view matters, so hapair does not query the witness itself.

use serde::Serialize;
use serde_json::{Value, json};

use crate::answers::{Answers, FencingMethod};
use crate::command::node::{NodeOperation, Preconditions, refusal};
use crate::command::status::overview::Grade;
use crate::command::status::prometheus::Gauges;
use crate::diagnosis::status::CheckContext;
use crate::diagnosis::status::problem::{Kind, Problem};
use crate::features::{Below, Panel, Report, table_row};
use crate::node::named::Reads;
use crate::node::{At, Cmd, Output};
use crate::pair::cluster::NodeView;
use crate::pair::quorum::{LAST_NODE, NO_VOTE, WITHOUT_WITNESS};
use crate::run::failure::Failure;

/// A node's connection to the witness.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Connection {
    /// The witness answers.
    Connected,
    /// The witness does not answer.
    Disconnected,
    /// corosync-qdevice does not run.
    Stopped,
}

impl Connection {
    /// The command whose output [`Connection::parse`] reads.
    pub const QUERY: [&str; 2] = ["corosync-qdevice-tool", "-s"];

    /// Parses the output of [`Connection::QUERY`].
    pub fn parse(output: &Output) -> Self {
        match output.text().lines().find_map(|line| line.strip_prefix("State:")).map(str::trim) {
            Some("Connected") => Self::Connected,
            Some(_) => Self::Disconnected,
            None => Self::Stopped,
        }
    }

    /// The state's name, as in the JSON output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Connected => "connected",
            Self::Disconnected => "disconnected",
            Self::Stopped => "stopped",
        }
    }
}

pub(super) fn reads(answers: &Answers) -> Reads {
    answers.witness.iter().map(|_| ("witness", Cmd::read(Connection::QUERY))).collect()
}

/// `None` for a node on which the cluster is not known to run.
fn connection(seen: CheckContext<'_>, at: At) -> Option<Connection> {
    seen.node(at).filter(|node| node.cluster.is_ok())?.outputs.get("witness").map(Connection::parse)
}

/// Describes what a node does when it loses quorum.
fn without_quorum(answers: &Answers) -> &'static str {
    if answers.fencing.method.watchdog().is_some() { "resets itself, with its VMs" } else { "starts no VMs" }
}

/// Whether the service `hapair-quorum` has left this file on a node.
fn has_marker_file(seen: CheckContext<'_>, at: At, path: &str) -> bool {
    seen.node(at).is_some_and(|node| path.rsplit('/').next().is_some_and(|name| node.notes.contains_key(name)))
}

/// Whether watchdog fencing is suspended because a node can't reach the witness.
pub(crate) fn is_suspended(seen: CheckContext<'_>) -> bool {
    At::BOTH.into_iter().any(|at| has_marker_file(seen, at, WITHOUT_WITNESS))
}

/// Whether a node keeps quorum without its peer and without the witness.
fn is_independent(seen: CheckContext<'_>, at: At) -> bool {
    has_marker_file(seen, at, WITHOUT_WITNESS) || has_marker_file(seen, at, LAST_NODE)
}

/// Describes the consequences of losing the witness, or of a loss that has already happened.
fn loss(seen: CheckContext<'_>, nodes: [Option<Connection>; 2]) -> String {
    let effect = without_quorum(seen.answers);
    let last = At::BOTH.into_iter().find(|at| has_marker_file(seen, *at, LAST_NODE));
    match (last, &seen.answers.fencing.method) {
        (Some(at), _) => format!("{} does not need the witness while its peer is down", seen.names[at]),
        _ if is_suspended(seen) => {
            "until the witness answers, the nodes fence each other by their devices alone".to_owned()
        }
        _ if !nodes.contains(&Some(Connection::Connected)) => "the witness has no vote now".to_owned(),
        (_, FencingMethod::Watchdog { .. } | FencingMethod::Sbd { .. } | FencingMethod::Ssh) => {
            format!("if the witness is lost: the VMs keep running; but if a node then crashes, the other one {effect}")
        }
        _ => "if the witness is lost: the VMs keep running, and the nodes fence each other by their devices alone"
            .to_owned(),
    }
}

pub(super) fn report(seen: CheckContext<'_>, report: &mut Report) {
    let Some(address) = seen.answers.witness.as_ref().map(|witness| &witness.address) else {
        return report.json.push((String::new(), "witness", Value::Null));
    };
    let nodes = At::BOTH.map(|at| connection(seen, at));
    let loss = loss(seen, nodes);
    report.json.push((String::new(), "witness", json!({"address": address, "nodes": nodes, "loss": loss})));
    let cells = nodes.map(|it| it.map_or_else(|| "?".to_owned(), |it| format!("{address} {}", it.name())));
    report.text.extend([(Below::Links, table_row("witness", cells)), (Below::Losses, format!("{loss}\n"))]);
    let votes = nodes.iter().any(Option::is_some) && nodes.iter().flatten().all(|it| *it == Connection::Connected);
    let state = if votes {
        Grade::Good.with(format!("{address} votes"))
    } else {
        Grade::Bad.with(format!("{address} is missing"))
    };
    report.panels.push(Panel { title: "Witness", states: vec![state], loss: Some(loss) });
}

pub(super) fn add_metrics(seen: CheckContext<'_>, gauges: &mut Gauges<'_>) {
    gauges.help.push(("witness_up", "Whether the node is connected to the witness."));
    for at in At::BOTH.into_iter().filter(|_| seen.answers.witness.is_some()) {
        if let Some(connection) = connection(seen, at) {
            gauges.flag("witness_up", &[("node", seen.names[at])], connection == Connection::Connected);
        }
    }
}

/// The name of [`check_node_operation`] for `--ignore`.
pub(super) const CHECK: &str = "witness";

/// Checks that the peer keeps quorum when the node goes down. A standby alone takes no vote away.
pub(super) fn check_node_operation(checks: &mut Preconditions<'_>, request: NodeOperation) -> Result<(), Failure> {
    let Preconditions { setup, status, at, name, peer, .. } = *checks;
    let vote = connection(status.context(&setup.answers), at.peer());
    if setup.answers.witness.is_none() || vote != Some(Connection::Disconnected) {
        return Ok(());
    }
    let what = format!(
        "{peer} lacks the witness's vote: if {name} then lost its power, its VMs could not fail over to {peer}"
    );
    match request {
        NodeOperation::Reboot => Err(refusal(what)),
        NodeOperation::Drain => checks.require(CHECK, &[what], &format!("{name} must stay up")),
        NodeOperation::Resume => Ok(()),
    }
}

/// The obstacle to failover if the survivor lacks the witness's vote.
pub(crate) fn obstacle(seen: CheckContext<'_>, survivor: At) -> Option<String> {
    connection(seen, survivor).filter(|it| *it != Connection::Connected && !is_independent(seen, survivor))?;
    Some(format!(
        "{} lacks the witness's vote: alone it has no quorum, and {}",
        seen.names[survivor],
        without_quorum(seen.answers)
    ))
}

pub(crate) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let Some(witness) = &seen.answers.witness else { return Vec::new() };
    let (address, effect) = (&witness.address, without_quorum(seen.answers));
    // A node asks for the vote only once it has joined its peer.
    let is_together = seen.view.is_some_and(|view| view.nodes.iter().all(NodeView::is_ready));
    let asking = At::BOTH.into_iter().filter(|at| is_together || !has_marker_file(seen, *at, NO_VOTE));
    let with = |state: Connection| {
        asking.clone().filter(move |at| connection(seen, *at) == Some(state)).map(|at| seen.names[at])
    };
    let stopped = |name: &str| {
        let what = format!("corosync-qdevice does not run on {name}: if {} is lost, {name} {effect}", seen.peer(name));
        let problem =
            Problem::new(Kind::WitnessStopped, Some(name), what).diagnostic(name, "journalctl -b -u corosync-qdevice");
        problem.hapair("install", "none: it sets up what is missing")
    };
    let mut found: Vec<Problem> = with(Connection::Stopped).map(stopped).collect();
    let apart: Vec<&str> = with(Connection::Disconnected).collect();
    if let Some(first) = apart.first() {
        let only = with(Connection::Connected).next().map(|_| *first);
        let risk = if At::BOTH.into_iter().any(|at| is_independent(seen, at)) {
            "if a node loses its power, its VMs can't fail over automatically".to_owned()
        } else {
            format!("a node that is left alone without its vote {effect}")
        };
        let what = format!("the witness {address} does not answer {}: {risk}", apart.join(" and "));
        let problem = Problem::new(Kind::WitnessLost, only, what)
            .diagnostic(first, "corosync-qdevice-tool -s; journalctl -n 5 -u corosync-qdevice");
        let problem = problem.safe("the witness", "switch it on, or repair the way to its TCP port 5403");
        found.push(
            problem
                .hapair("install", "none: it sets up a witness that was installed anew, or another one in the answers"),
        );
    }
    found
}
