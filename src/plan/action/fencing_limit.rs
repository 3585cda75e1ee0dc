//! Sets the timeout of the first fencing device (`pcmk_reboot_timeout`) from the time that the device took in its
//! proofs.
//!
//! An agent powers a node off and on again, and a timeout in between leaves the node off. Like the fencing delay, the
//! value is in a separate attribute set, and a proof is valid with and without it.

use anyhow::{Context as _, Result};
use roxmltree::Document;
use serde::{Deserialize, Serialize};

use super::fencing_delay::value;
use super::given::{flag, number, words};
use super::probe::first_ok;
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand};
use crate::node::{At, Cmd};
use crate::pair::fencing::{hash, parse, query, record_matches_cib, save_record};

/// The suffix that is appended to a device's id to form the id of the attribute set.
pub const SET: &str = "-measured-limit";
/// The timeout in seconds for a level that has not been timed yet. It is also the longest timeout that gives the next
/// level a chance before OCFS2 resets the survivor.
const UNMEASURED_TIMEOUT: u64 = 100;
/// The file that stores the seconds added to the default timeout. A node that was reset by its watchdog waits that much
/// longer for its fencing to be reported.
const ADDED: &str = "fencing-added";

/// Adapts the fencing timeout to the devices' measured speed.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FencingLimit {
    /// The devices' ids; empty if the answers set the timeout.
    #[serde(deserialize_with = "words")]
    pub devices: Vec<String>,
    /// The default timeout in seconds.
    #[serde(deserialize_with = "number")]
    pub usual: u64,
    /// Whether another fencing level follows these devices.
    #[serde(deserialize_with = "flag")]
    pub followed: bool,
    /// The pair has OCFS2.
    #[serde(deserialize_with = "flag")]
    pub shared: bool,
    /// The fencing proof is skipped.
    #[serde(deserialize_with = "flag")]
    pub skip: bool,
}

impl FencingLimit {
    /// The timeout for a device that took `seconds` in its proof.
    fn for_time(&self, seconds: u64) -> u64 {
        let limit = match (self.followed, self.shared) {
            (true, true) => (2 * seconds).min(UNMEASURED_TIMEOUT),
            (true, false) => 2 * seconds,
            // An agent polls twenty times for a machine that does not power on again.
            (false, _) => 4 * seconds,
        };
        limit.max(self.usual)
    }

    /// The timeout, and the seconds that the measurement has added to the default.
    fn wanted(&self, cib: &str, seen: &ProbeOutputs<'_>) -> (u64, u64) {
        let [_cib, record, _added] = seen.of_both();
        let kept = record.map(parse);
        let proofs = || kept.iter().flat_map(|kept| kept.proofs.values());
        let timed = self.for_time(proofs().filter_map(|proof| proof.device_seconds).max().unwrap_or(0));
        let is_settled = kept.iter().any(|kept| {
            let holds = |recorded: &str| hash(cib, &kept.install).is_ok_and(|now| record_matches_cib(recorded, &now));
            kept.proofs.values().filter(|proof| holds(&proof.configuration)).count() == 2
                || kept.skipped.as_ref().is_some_and(|skipped| holds(&skipped.configuration))
        });
        (if is_settled || self.skip { timed } else { timed.max(UNMEASURED_TIMEOUT) }, timed - self.usual)
    }
}

impl Act for FencingLimit {
    fn title(&self) -> String {
        "give the fencing devices the time that they need".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        let added = Cmd::read(["cat", &format!("/var/lib/hapair/{ADDED}")]);
        vec![Cmd::read(["cibadmin", "-Q", "-o", "configuration"]), query(), added]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [cib, _record, notes] = seen.of_both();
        let text = first_ok(cib).map(|(_, cib)| cib.text()).unwrap_or_default();
        let Ok(cib) = Document::parse(&text) else {
            return State::Unknown("the cluster is not running yet".to_owned());
        };
        let (limit, added) = self.wanted(&text, seen);
        // Allow a tolerance: each update measures again, and gets a slightly different time.
        let is_near = |now: u64, wanted: u64| now.abs_diff(wanted) <= limit / 4;
        let fits = |id: &String| {
            is_near(value(&cib, &format!("{id}{SET}-own")).unwrap_or(self.usual), limit)
                && notes.iter().all(|note| is_near(note.line().parse().unwrap_or(0), added))
        };
        if self.devices.iter().all(fits) {
            State::Satisfied
        } else {
            State::drift(format!("{}: {limit} s", self.title()))
        }
    }

    /// A manual install has no measurements.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [cib, _record, _added] = seen.of_both();
        let (at, cib) = first_ok(cib).context("the cluster does not answer")?;
        let (limit, added) = self.wanted(&cib.text(), seen);
        let device = |id: &String| {
            format!(
                r#"<primitive id="{id}"><instance_attributes id="{id}{SET}" score="1"><nvpair id="{id}{SET}-own" name="pcmk_reboot_timeout" value="{limit}s"/></instance_attributes></primitive>"#
            )
        };
        let objects = format!("<resources>{}</resources>", self.devices.iter().map(device).collect::<String>());
        let load = Cmd::write(["cibadmin", "-M", "-c", "-o", "resources", "--xml-pipe"]).stdin(objects);
        Ok(WriteCommand::both(&save_record(ADDED, &format!("{added}\n"), ""))
            .into_iter()
            .chain([WriteCommand::new(at, load)])
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use super::super::output_of;
    use super::*;

    fn judge(usual: u64, shared: bool, times: &[u64]) -> String {
        let limit = FencingLimit { devices: vec!["a".to_owned()], usual, followed: usual < 120, shared, skip: false };
        let configuration = hash("<c/>", "").unwrap();
        let record = |(number, seconds): (usize, &u64)| {
            let fields = format!(
                "victim= by= method= date= old-boot= new-boot= configuration={configuration} device-seconds={seconds}"
            );
            fields.split(' ').map(|field| format!("fencing-node{number}.proved {field}\n")).collect::<String>()
        };
        let outputs =
            [output_of("<c/>"), output_of(times.iter().enumerate().map(record).collect::<String>()), output_of("")];
        match limit.evaluate(At::First, &ProbeOutputs { outputs: [&outputs, &outputs], ..ProbeOutputs::NOTHING }) {
            State::Drift(change) => change.summary.rsplit(": ").next().unwrap_or_default().to_owned(),
            state => format!("{state:?}"),
        }
    }

    #[test]
    fn a_level_has_time_for_its_proof_and_then_what_that_has_shown() {
        assert_eq!([judge(40, false, &[]), judge(20, false, &[3])], ["100 s"; 2]);
        assert_eq!([judge(40, false, &[3, 24]), judge(120, false, &[]), judge(120, true, &[9, 30])], ["Satisfied"; 3]);
        assert_eq!([judge(40, false, &[50, 65]), judge(40, true, &[50, 65])], ["130 s", "100 s"]);
        assert_eq!(judge(120, false, &[50, 48]), "200 s");
    }
}
