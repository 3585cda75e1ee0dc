//! The actions of the step `encryption` that involve more than one machine.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::SCRIPT;
use super::answers::WITNESS_PORT;
use crate::node::{At, Cmd, Output};
use crate::plan::action::{Act, ByHand, ProbeOutputs, State, WriteCommand};

const TANG: &str = include_str!("tang.sh");

/// Tang on the witness.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TangServer {}

impl Act for TangServer {
    fn title(&self) -> String {
        format!("on the witness: run Tang on TCP port {WITNESS_PORT}")
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let witness =
            (at == At::First).then(|| Cmd::read_sh(&format!("{TANG}\nlook"), [WITNESS_PORT.to_string()]).on_witness());
        [Cmd::read([SCRIPT, "is-sealed"])].into_iter().chain(witness).collect()
    }

    fn evaluates_timeouts(&self) -> bool {
        true
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [sealed, witness] = seen.of(At::First);
        match witness.line().as_str() {
            "ready" => State::Satisfied,
            "missing" => State::drift(self.title()),
            "unfit" => State::preflight(
                "the witness lacks apt or systemd, so hapair can't set up Tang there",
                "run Tang in a container of its own, and give its URL as `encryption.tang`",
            ),
            // Tang was set up earlier. That it is down now is for `status` to report.
            _ if sealed.ok() => State::Satisfied,
            _ => State::preflight(witness.errors().trim(), "check `witness` in the answers, and your login there"),
        }
    }

    fn writes(&self, _at: At, _seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let install =
            Cmd::write_sh(&format!("{TANG}\napply"), [WITNESS_PORT.to_string()]).timeout(Duration::from_secs(1800));
        Ok(vec![WriteCommand::new(At::First, install.on_witness())])
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let decide =
            format!("On the witness: install the package tang, and let tangd.socket listen on port {WITNESS_PORT}.");
        Ok(ByHand { decide: Some(decide), ..ByHand::default() })
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("Tang keeps running on the witness, because the nodes need it to unlock their pools.".to_owned())
    }
}

/// The pair's disk key on both nodes. A node shows the key to hapair only between the two stages, so that no other run reads it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskKey {
    pub stage: Stage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// Creates the key if neither node has one, and lets the node that has it show it.
    Offer,
    /// Seals the offered key on the other node.
    Copy,
}

/// What `hapair-crypt offered` says about a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Holding {
    NoKey,
    Sealed,
    Offered,
}

impl Holding {
    fn of(output: &Output) -> Self {
        match output.text().lines().next() {
            Some("sealed") => Self::Sealed,
            Some("offered") => Self::Offered,
            _ => Self::NoKey,
        }
    }
}

impl Act for DiskKey {
    fn title(&self) -> String {
        match self.stage {
            Stage::Offer => "create the disk key, unless a node has it",
            Stage::Copy => "seal the disk key on the other node too",
        }
        .to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read([SCRIPT, "offered"])]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let nodes = At::BOTH.map(|at| Holding::of(seen.only(at)));
        let is_done = match self.stage {
            Stage::Offer => nodes == [Holding::Sealed; 2] || nodes.contains(&Holding::Offered),
            Stage::Copy => nodes == [Holding::Sealed; 2],
        };
        if is_done { State::Satisfied } else { State::drift(self.title()) }
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let has_key = |at: &At| Holding::of(seen.only(*at)) != Holding::NoKey;
        let (holder, call) =
            (At::BOTH.into_iter().find(has_key), |at, word| WriteCommand::new(at, Cmd::write([SCRIPT, word])));
        let mut writes = Vec::new();
        if self.stage == Stage::Offer {
            writes.extend(holder.is_none().then(|| call(At::First, "new-key")));
            writes.push(call(holder.unwrap_or(At::First), "offer"));
            return Ok(writes);
        }
        let holder = holder.unwrap_or(At::First);
        if !has_key(&holder.peer()) {
            let output = seen.only(holder);
            let key = output.text().lines().nth(1).unwrap_or_default().to_owned();
            ensure!(
                !key.is_empty(),
                "{}; give the new node the recovery key: hapair encryption unlock NODE",
                output.errors().trim()
            );
            writes.push(WriteCommand::new(holder.peer(), Cmd::write([SCRIPT, "seal"]).stdin(key).secret(true)));
        }
        writes.extend(At::BOTH.into_iter().filter(has_key).map(|at| call(at, "withdraw")));
        Ok(writes)
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        let decide = match self.stage {
            Stage::Offer => {
                "On the first node: `hapair-crypt new-key`. Keep the output of `hapair-crypt key` as the recovery key."
            }
            Stage::Copy => "On the second node: give the recovery key to `hapair-crypt seal` on standard input.",
        };
        Ok(ByHand { decide: Some(decide.to_owned()), ..ByHand::default() })
    }

    fn left_after_undo(&self) -> Option<String> {
        Some("The pools stay encrypted, and each node keeps its sealed key. After a reboot, `hapair step encryption` unlocks them.".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::action::output_of;

    fn writes(stage: Stage, texts: [&str; 2]) -> Option<Vec<String>> {
        let [first, second] = texts.map(|text| [output_of(text)]);
        let (action, seen) = (DiskKey { stage }, ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING });
        if action.evaluate(At::First, &seen) == State::Satisfied {
            return Some(Vec::new());
        }
        let describe = |it: WriteCommand| {
            assert!(it.cmd.stdin.is_empty() || it.cmd.secret);
            format!("{} {}{}", it.at.index() + 1, it.cmd.argv[1..].join(" "), String::from_utf8_lossy(&it.cmd.stdin))
        };
        Some(action.writes(At::First, &seen).ok()?.into_iter().map(describe).collect())
    }

    #[test]
    fn a_key_is_created_only_if_neither_node_has_one() {
        assert_eq!(writes(Stage::Offer, ["", ""]).unwrap(), ["1 new-key", "1 offer"]);
        assert_eq!(writes(Stage::Offer, ["none\n", "sealed\n"]).unwrap(), ["2 offer"]);
        assert_eq!(writes(Stage::Offer, ["sealed\n", "sealed\n"]), Some(Vec::new()));
    }

    #[test]
    fn the_offer_ends_with_the_copy_and_no_empty_key_is_sealed() {
        assert_eq!(writes(Stage::Copy, ["none\n", "offered\nKEY"]).unwrap(), ["1 sealKEY", "2 withdraw"]);
        assert_eq!(writes(Stage::Copy, ["sealed\n", "offered\nKEY"]).unwrap(), ["1 withdraw", "2 withdraw"]);
        assert_eq!(writes(Stage::Copy, ["none\n", "offered\n"]), None);
    }
}
