//! Keeps the fencing proofs valid when only the address or the login of a BMC changes.
//!
//! Along with the proofs, both nodes record which machine each BMC reports that it belongs to. The proofs stay valid if
//! the new logins reach the same machines, are allowed to switch their power, and nothing else has changed.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::given::flag;
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd, Output};
use crate::pair::fencing::identity::{self, Query};
use crate::pair::fencing::{self, Fields, Proof, record_matches_cib, save_record};

const RECORD: &str = "fencing.bmcs";
/// Querying a BMC takes seconds, so the script runs the query only if the logins differ from the recorded ones and a
/// proof exists.
const IF_NEW: &str = r#"read -r logins
for proof in /var/lib/hapair/fencing-*.proved; do [ -e "$proof" ] || exit 0; done
read -r known 2>/dev/null </var/lib/hapair/fencing.bmcs
[ "$known" = "logins=$logins" ] || exec "$@""#;

/// Records which machine each BMC belongs to.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FencingIdentity {
    /// Names of the nodes.
    pub nodes: [String; 2],
    /// For each node, the queries that it sends to its peer's BMCs, as JSON.
    pub queries: String,
    /// Only refuse swapped BMCs, before they are loaded into the cluster, and record nothing.
    #[serde(default, deserialize_with = "flag")]
    pub only_check: bool,
}

impl std::fmt::Debug for FencingIdentity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("FencingIdentity")
    }
}

/// A BMC's current and recorded identity.
struct Bmc {
    device: String,
    victim: At,
    machine: Option<String>,
    recorded: Option<String>,
    may_switch: bool,
}

impl FencingIdentity {
    fn queries(&self) -> [Vec<Query>; 2] {
        serde_json::from_str(&self.queries).unwrap_or_default()
    }

    /// A hash of the logins. Like the passwords themselves, the hash is stored only in a file that only root can read.
    fn logins(&self) -> String {
        format!("{:x}", Sha256::digest(&self.queries))
    }

    fn record(at: At, seen: &ProbeOutputs<'_>) -> Fields {
        let text = output(seen, at, 2).text();
        text.lines().filter_map(|line| line.split_once('=')).map(|(key, value)| (key.into(), value.into())).collect()
    }

    fn bmcs(&self, seen: &ProbeOutputs<'_>) -> Vec<Bmc> {
        let mut all = Vec::new();
        for (at, queries) in At::BOTH.into_iter().zip(self.queries()) {
            let record = Self::record(at, seen);
            for (Query { device, .. }, reply) in queries.into_iter().zip((3..).map(|index| output(seen, at, index))) {
                let recorded = record.get(&device).cloned();
                let machine = if record.get("logins") == Some(&self.logins()) {
                    recorded.clone()
                } else {
                    identity::machine(reply)
                };
                all.push(Bmc { device, victim: at.peer(), machine, recorded, may_switch: identity::may_switch(reply) });
            }
        }
        all
    }

    /// The remaining writes, and whether they include proofs. The BMC records are written last, so that a run after an
    /// interruption still finds the old records.
    fn missing(&self, seen: &ProbeOutputs<'_>) -> Option<(Vec<WriteCommand>, bool)> {
        let (kept, bmcs) = (At::BOTH.map(|at| fencing::parse(output(seen, at, 0))), self.bmcs(seen));
        let cib = At::BOTH.into_iter().map(|at| output(seen, at, 1)).find(|cib| cib.ok())?.text();
        let devices: Vec<&str> = bmcs.iter().map(|bmc| bmc.device.as_str()).collect();
        let live = fencing::hash(&cib, &kept[0].install).ok()?;
        let rest = fencing::hash_without_logins(&cib, &kept[0].install, &devices).ok()?;
        let is_same = |bmc: &Bmc| {
            let is_unique = bmcs.iter().all(|other| other.victim == bmc.victim || other.machine != bmc.machine);
            bmc.machine.is_some() && bmc.machine == bmc.recorded && bmc.may_switch && is_unique
        };
        let mut orders = Vec::new();
        for (at, victim) in At::BOTH.into_iter().flat_map(|at| self.nodes.iter().map(move |victim| (at, victim))) {
            let (proof, record) = (kept[at].proofs.get(victim)?, Self::record(at, seen));
            if !record_matches_cib(&proof.configuration, &live) {
                let old = record
                    .get("configuration")
                    .filter(|_| record.get("rest") == Some(&rest) && bmcs.iter().all(is_same))?;
                let proof = Proof {
                    configuration: format!("{live}{}", proof.configuration.strip_prefix(old)?),
                    ..proof.clone()
                };
                orders.push(WriteCommand::new(at, save_record(&format!("fencing-{victim}.proved"), &proof.text(), "")));
            }
        }
        let (has_proofs, logins) = (!orders.is_empty(), self.logins());
        for at in At::BOTH {
            let mut fields = vec![("logins", logins.as_str()), ("configuration", &live), ("rest", &rest)];
            let own = bmcs.iter().filter(|bmc| bmc.victim != at);
            fields.extend(own.filter_map(|bmc| Some((bmc.device.as_str(), bmc.machine.as_deref()?))));
            let text = fencing::lines(&fields);
            orders.extend(
                (output(seen, at, 2).text() != text)
                    .then(|| WriteCommand::new(at, fencing::save_secret_record(RECORD, text))),
            );
        }
        (!orders.is_empty() && !self.only_check).then_some((orders, has_proofs))
    }
}

fn output<'a>(seen: &'a ProbeOutputs<'_>, at: At, index: usize) -> &'a Output {
    seen.outputs[at].get(index).unwrap_or(Output::NOT_RUN)
}

impl Act for FencingIdentity {
    fn title(&self) -> String {
        if self.only_check { "check that the BMCs are not swapped" } else { "note which machine each BMC belongs to" }
            .to_owned()
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let ask = |query: &Query| {
            let input = format!("{}\n{}", self.logins(), query.input);
            Cmd::read_sh(IF_NEW, &query.argv).stdin(input).secret(true).timeout(Duration::from_secs(180))
        };
        let (queries, record) = (&self.queries()[at], Cmd::read(["cat", &format!("/var/lib/hapair/{RECORD}")]));
        let known = [fencing::query(), Cmd::read(["cibadmin", "-Q", "-o", "configuration"]), record];
        known.into_iter().filter(|_| !queries.is_empty()).chain(queries.iter().map(ask)).collect()
    }

    fn evaluates_timeouts(&self) -> bool {
        true
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let bmcs = self.bmcs(seen);
        let is_peers = |bmc: &&Bmc| {
            let is_other = bmc.machine.is_some() && bmc.recorded.is_some() && bmc.machine != bmc.recorded;
            is_other && bmcs.iter().any(|other| other.victim != bmc.victim && other.recorded == bmc.machine)
        };
        if let Some(Bmc { victim, .. }) = bmcs.iter().find(is_peers).filter(|_| self.only_check) {
            let what = format!(
                "the BMC that the answers give for {} is that of {}",
                self.nodes[*victim],
                self.nodes[victim.peer()]
            );
            let next = format!(
                "correct its address; if the machines have changed places, delete /var/lib/hapair/{RECORD} on both"
            );
            return State::preflight(what, next);
        }
        match self.missing(seen) {
            None => State::Satisfied,
            Some((_, true)) => {
                State::drift("keep the proofs: the BMCs are the same, and the new logins may switch them")
            }
            Some((_, false)) => State::drift(self.title()),
        }
    }

    /// Only hapair needs the record.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        Ok(self.missing(seen).unwrap_or_default().0)
    }
}
