//! A pair with a witness.

use super::*;
use crate::answers::{Connection, FencingMethod, Witness};

fn evaluate(outputs: [&str; 2]) -> ClusterStatus {
    let mut answers = answers();
    answers.witness = Some(Witness { ssh: Connection::Local, host_key: None, address: "192.0.2.9".to_owned() });
    answers.fencing.method = FencingMethod::Watchdog { watchdog: "/dev/watchdog".to_owned() };
    let nodes = outputs.map(|output| Ok(node_with(&answers, &[("witness", output)])));
    ClusterStatus::evaluate(&answers, nodes)
}

fn of_witness(status: &ClusterStatus) -> Vec<(&str, Option<&str>)> {
    let problems = status.problems.iter().filter(|problem| problem.kind.name().starts_with("witness"));
    problems.map(|problem| (problem.kind.name(), problem.node.as_deref())).collect()
}

#[test]
fn a_node_without_the_vote_can_not_take_over_and_would_reset_itself() {
    let (up, down) = ("QNetd host:\t\t192.0.2.9:5403\nState:\t\t\tConnected\n", "State:\t\t\tConnect failed\n");
    assert_eq!(of_witness(&evaluate([up, up])), []);
    assert_eq!(of_witness(&evaluate([down, down])), [("witness-lost", None)]);
    assert_eq!(of_witness(&evaluate(["", up])), [("witness-stopped", Some("node1"))]);
    let status = evaluate([up, down]);
    assert_eq!(of_witness(&status), [("witness-lost", Some("node2"))]);
    let is_warned = |lost: At| status.losses[lost].obstacles.iter().any(|it| it.contains("resets itself"));
    assert_eq!(At::BOTH.map(is_warned), [true, false]);
    assert!(status.losses[At::First].would_start.is_empty());
}
