//! corosync-qnetd on the witness, and the certificate with which the nodes authenticate to it.
//!
//! The cluster's credentials are stored on the witness and on each node, so a pair whose witness is down can still
//! replace a node.

use std::time::Duration;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use crate::node::{At, Cmd, Output};
use crate::plan::action::{Act, ByHand, NodeValue, ProbeOutputs, State, WriteCommand};

const SERVER: &str = include_str!("action/server.sh");
const CLIENT: &str = include_str!("action/client.sh");

/// A pair's witness, as a step describes it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Witness {
    /// Name of the cluster.
    pub cluster: String,
    /// The address at which the nodes reach the witness.
    pub address: String,
    /// Names of the nodes.
    pub nodes: [String; 2],
}

/// The service on the witness, with credentials for this cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WitnessServer(pub Witness);

/// The cluster's witness credentials on both nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WitnessCertificate(pub Witness);

fn call(script: &str, function: &str) -> String {
    format!("{script}\n{function} \"$@\"")
}

/// The values of the lines that begin with `key`.
fn values(output: &Output, key: &str) -> Vec<String> {
    output.text().lines().filter_map(|line| line.strip_prefix(key)?.strip_prefix(' ')).map(str::to_owned).collect()
}

fn credentials(output: &Output) -> Option<String> {
    values(output, "credentials").pop()
}

fn of_witness<'a>(seen: &ProbeOutputs<'a>) -> &'a Output {
    let [_client, server] = seen.of(At::First);
    server
}

fn of_a_node(seen: &ProbeOutputs<'_>) -> Option<String> {
    let [client, _server] = seen.of_both();
    At::BOTH.into_iter().find_map(|at| credentials(client[at]))
}

impl Witness {
    fn reads(&self, at: At) -> Vec<Cmd> {
        let witness = (at == At::First).then(|| Cmd::read_sh(&call(SERVER, "look"), [&self.cluster]).on_witness());
        [Cmd::read_sh(&call(CLIENT, "look"), [&self.address])].into_iter().chain(witness).collect()
    }

    fn reach(&self, at: At) -> WriteCommand {
        WriteCommand::new(at, Cmd::write_sh(&call(CLIENT, "reach"), [&self.address]))
    }

    fn import(&self, at: At, credentials: String) -> WriteCommand {
        WriteCommand::new(at, Cmd::write_sh(&call(CLIENT, "import"), [&self.address]).stdin(credentials).secret(true))
    }

    /// Returns a refusal if the chosen machine can't be the witness.
    fn objection(&self, seen: &ProbeOutputs<'_>) -> Option<State> {
        const THIRD: &str = "use a third machine, which neither runs on the pair nor depends on it";
        let [client, _server] = seen.of_both();
        let witness = of_witness(seen);
        let shares = |at: At, key: &str| values(witness, key).iter().any(|it| values(client[at], key).contains(it));
        for at in At::BOTH {
            let node = &self.nodes[at];
            if shares(at, "boot") {
                return Some(State::preflight(
                    format!("the witness is {node} itself, and would be lost with it"),
                    THIRD,
                ));
            }
            let mut neighbours = client.iter().flat_map(|node| values(node, "neighbour"));
            if shares(at, "mac") || neighbours.any(|card| values(client[at], "mac").contains(&card)) {
                return Some(State::preflight(
                    format!("the witness is a guest on {node}, and would be lost with it"),
                    THIRD,
                ));
            }
        }
        if values(witness, "system").is_empty() {
            return Some(State::preflight(
                "the witness lacks apt or systemd",
                "use a machine with Debian, or the container of `hapair witness image`",
            ));
        }
        // A witness with a new address is recognised by the credentials that it has issued.
        let holds = |issued: String| client.iter().any(|node| values(node, "holds").contains(&issued));
        let is_own = of_a_node(seen).is_some() || credentials(witness).is_some_and(holds);
        (!is_own && !values(witness, "clients").is_empty()).then(|| {
            State::preflight(
                format!("the witness already serves a cluster with the name {}", self.cluster),
                "that is another pair: use another witness",
            )
        })
    }
}

impl Act for WitnessServer {
    fn title(&self) -> String {
        format!("on the witness {}: install corosync-qnetd, and issue the cluster's certificate", self.0.address)
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        self.0.reads(at)
    }

    fn evaluates_timeouts(&self) -> bool {
        true
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let witness = of_witness(seen);
        match (witness.ok(), of_a_node(seen)) {
            // The witness was set up earlier. That it is down now is for `status` to report.
            (false, Some(_)) => State::Satisfied,
            (false, None) => {
                State::preflight(witness.errors().trim(), "check `witness` in the answers, and your login there")
            }
            (true, _) => self.0.objection(seen).unwrap_or_else(|| {
                let is_ready = !values(witness, "service").is_empty() && credentials(witness).is_some();
                if is_ready { State::Satisfied } else { State::drift(self.title()) }
            }),
        }
    }

    fn writes(&self, _at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let install = Cmd::write_sh(&call(SERVER, "apply"), [&self.0.cluster]).timeout(Duration::from_secs(1800));
        Ok(vec![WriteCommand::new(At::First, install.on_witness())])
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("corosync-qnetd keeps running on the witness, which may serve other clusters.".to_owned())
    }
}

impl Act for WitnessCertificate {
    fn title(&self) -> String {
        "give both nodes the certificate for the witness".to_owned()
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        self.0.reads(at)
    }

    fn evaluates_timeouts(&self) -> bool {
        true
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [client, _server] = seen.of_both();
        match credentials(of_witness(seen)).or_else(|| of_a_node(seen)) {
            None => State::Unknown("the witness has not issued it yet".to_owned()),
            wanted if At::BOTH.into_iter().all(|at| credentials(client[at]) == wanted) => State::Satisfied,
            _ => State::drift(self.title()),
        }
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [client, _server] = seen.of_both();
        let issued = credentials(of_witness(seen));
        // Test the connection first: a witness that has a vote but can't be reached is worse than none.
        let tests = At::BOTH.into_iter().filter(|_| issued.is_some()).map(|at| self.0.reach(at));
        let wanted = issued.clone().or_else(|| of_a_node(seen)).context("the witness has issued no certificate")?;
        let without = At::BOTH.into_iter().filter(|at| credentials(client[*at]).as_ref() != Some(&wanted));
        Ok(tests.chain(without.map(|at| self.0.import(at, format!("{wanted}\n")))).collect())
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let text = "the credentials that the witness has issued".to_owned();
        let read = Cmd::read(["cat", &format!("/etc/corosync/qnetd/hapair-{}", self.0.cluster)]).on_witness();
        let orders = At::BOTH.into_iter().flat_map(|at| [self.0.reach(at), self.0.import(at, text.clone())]).collect();
        Ok(ByHand { orders, told: vec![NodeValue { text, at: At::First, read }], decide: None })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::action::output_of;

    const READY: &str = "boot w\nmac 52:54:00:00:00:09\nsystem debian\nservice up\ncredentials ca key\n";
    const HAS: &str = "boot n\ncredentials ca key\n";

    /// The state of `WitnessServer`, and the number of write commands of `WitnessCertificate`.
    fn judge(witness: Option<&str>, first: &str, second: &str) -> (String, usize) {
        let own =
            Witness { cluster: "office".to_owned(), address: "w".to_owned(), nodes: ["a", "b"].map(str::to_owned) };
        let lost = Output { code: 255, stderr: b"the witness cannot be reached".to_vec(), ..Output::default() };
        let (first, second) = ([output_of(first), witness.map_or(lost, output_of)], [output_of(second)]);
        let seen = ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING };
        let orders = WitnessCertificate(own.clone()).writes(At::First, &seen).map_or(0, |orders| orders.len());
        match WitnessServer(own).evaluate(At::First, &seen) {
            State::Refused(refusal) => (refusal.what, orders),
            state => (format!("{state:?}"), orders),
        }
    }

    #[test]
    fn a_node_a_guest_and_the_witness_of_a_namesake_are_refused() {
        assert!(judge(Some(READY), "boot n\n", "boot w\n").0.starts_with("the witness is b itself"));
        assert!(judge(Some(READY), "boot n\nmac 52:54:00:00:00:09\n", "").0.starts_with("the witness is a guest on a"));
        let in_a_guest = judge(Some(READY), "neighbour 02:00:00:00:00:01\n", "mac 02:00:00:00:00:01\n");
        assert!(in_a_guest.0.starts_with("the witness is a guest on b"));
        let busy = format!("{READY}clients connected\n");
        assert!(judge(Some(&busy), "", "").0.contains("already serves a cluster with the name office"));
        assert_eq!(judge(Some(&busy), HAS, "").0, "Satisfied");
    }

    #[test]
    fn a_witness_that_is_down_stops_only_the_first_install() {
        assert_eq!(judge(None, "", ""), ("the witness cannot be reached".to_owned(), 0));
        // A new node gets the credentials of its peer, untested.
        assert_eq!(judge(None, HAS, ""), ("Satisfied".to_owned(), 1));
        // A reinstalled witness has different credentials.
        assert_eq!(judge(Some(&READY.replace("ca key", "new key")), HAS, HAS), ("Satisfied".to_owned(), 4));
    }
}
