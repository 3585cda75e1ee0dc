//! Sets OCFS2's heartbeat timeout from the time that the fencing devices took in their proofs.
//!
//! DRBD blocks the survivor's own heartbeat until the peer is fenced, so the timeout must be longer than the fencing.
//! The whole timeout then passes again before the peer's VMs start. O2CB accepts a new value only while neither node
//! has the file system mounted.

use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::{flag, number};
use super::probe::first_ok;
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::pair::cluster::CRM_MON;
use crate::pair::fencing::{parse, query};
use crate::pair::health::cluster_view;

/// `/etc/default/o2cb` reads this file, if it exists.
const FILE: &str = "/etc/default/o2cb-measured";
const SCRIPT: &str = include_str!("ocfs2_timeout.sh");
/// The timeout in seconds if there is no measurement, as in `templates/ocfs2/o2cb.tera`.
const USUAL: u64 = 150;
/// The minimum timeout in seconds: the time that DRBD needs to give up on a silent peer and get its fence handler's
/// answer, even if no node is fenced.
const LEAST: u64 = 50;

/// A timeout that fits the fencing.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ocfs2Timeout {
    /// The pair has `timing: fast`, and a single level of fencing, whose time is known.
    #[serde(deserialize_with = "flag")]
    pub is_measured: bool,
    /// Seconds after which the cluster declares a silent node lost.
    #[serde(deserialize_with = "number")]
    pub lost_after: u64,
    /// The factor by which all timeouts are multiplied.
    #[serde(deserialize_with = "number")]
    pub pace: u64,
}

impl Ocfs2Timeout {
    /// The minimum timeout and the ideal timeout, in seconds.
    fn wanted(&self, seen: &ProbeOutputs<'_>) -> (u64, u64) {
        let [_cluster, record, _live] = seen.of_both();
        let proofs = At::BOTH.into_iter().flat_map(|at| parse(record[at]).proofs.into_values());
        let times: Option<Vec<u64>> = proofs.map(|proof| proof.device_seconds).collect();
        let usual = USUAL * self.pace;
        let Some(slowest) = times.filter(|_| self.is_measured).and_then(|times| times.into_iter().max()) else {
            return (usual, usual);
        };
        // Loss detection, then the other node's fencing delay (the device's time plus 4 s), then the device's time.
        let fenced = self.lost_after + 2 * slowest + 4;
        let bound = |seconds: u64| seconds.clamp(LEAST * self.pace, usual).next_multiple_of(2);
        (bound(fenced * 3 / 2), bound(fenced * 2 + 10))
    }
}

/// The timeout that is in effect, in seconds.
fn live(seen: &ProbeOutputs<'_>) -> Option<u64> {
    let [_cluster, _record, live] = seen.of_both();
    live.iter().filter_map(|threshold| Some(threshold.line().parse::<u64>().ok()?.saturating_sub(1) * 2)).min()
}

impl Act for Ocfs2Timeout {
    fn title(&self) -> String {
        "fit OCFS2's timeout to the time that fencing takes".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![
            Cmd::read(CRM_MON),
            query(),
            Cmd::read(["cat", "/sys/kernel/config/cluster/ocfs2/heartbeat/dead_threshold"]),
        ]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let ([cluster, _record, _live], now) = (seen.of_both(), live(seen));
        if !self.is_measured && now.is_none_or(|now| now >= USUAL * self.pace) {
            return State::Satisfied;
        }
        let Some(view) = first_ok(cluster).and_then(|(_, output)| cluster_view(output).ok()) else {
            return State::Unknown("the cluster is not running yet".to_owned());
        };
        let (least, best) = self.wanted(seen);
        let runs_vms = view.resources.iter().any(|it| it.is_vm() && !it.nodes.is_empty());
        match now {
            Some(now) if now >= least && (runs_vms || now <= best + 20) => State::Satisfied,
            Some(now) if runs_vms => State::preflight(
                format!(
                    "OCFS2's timeout of {now} s is too short for this fencing: the loss of one node could reset the other"
                ),
                "stop all VMs, run hapair install, and start them again",
            ),
            None => State::Unknown("O2CB is not online yet".to_owned()),
            Some(_) => State::drift(format!("{}: {best} s", self.title())),
        }
    }

    /// A manual install has no measurements.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let threshold = (self.wanted(seen).1 / 2 + 1).to_string();
        let call = |words: &[&str]| Cmd::write_sh(SCRIPT, words.iter().copied()).timeout(Duration::from_secs(900));
        let write = WriteCommand::both(&call(&["write", FILE, &threshold]));
        Ok(write.into_iter().chain([WriteCommand::new(At::First, call(&["restart"]))]).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::super::output_of;
    use super::*;

    fn wanted(is_measured: bool, times: &[&str]) -> (u64, u64) {
        let record = |(number, seconds): (usize, &&str)| {
            let fields =
                format!("victim= by= method= date= old-boot= new-boot= configuration= device-seconds={seconds}");
            fields.split(' ').map(|field| format!("fencing-node{number}.proved {field}\n")).collect::<String>()
        };
        let outputs =
            [output_of(""), output_of(times.iter().enumerate().map(record).collect::<String>()), output_of("")];
        let seen = ProbeOutputs { outputs: [&outputs, &outputs], ..ProbeOutputs::NOTHING };
        Ocfs2Timeout { is_measured, lost_after: 5, pace: 1 }.wanted(&seen)
    }

    #[test]
    fn the_timeout_follows_the_slowest_device_and_stays_long_without_a_measurement() {
        assert_eq!([wanted(true, &["2", "3"]), wanted(true, &["2", "20"])], [(50, 50), (74, 108)]);
        assert_eq!(
            [wanted(true, &["60"]), wanted(true, &["2", ""]), wanted(true, &[]), wanted(false, &["2"])],
            [(150, 150); 4]
        );
    }
}
