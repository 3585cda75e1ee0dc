//! Sets the fencing delay that lets the node with more VMs win when both nodes try to fence each other
//! (`priority-fencing-delay`).
//!
//! Pacemaker adds up the priorities of the resources on each node. A VM counts 10. If each node has its own fencing
//! device, the devices count 2 on the first node and 1 on the second, so there is no tie, and a node in standby has a
//! total of 0. Otherwise the device's own delay breaks a tie, and the priority delay has to be longer than that.
//!
//! The values are in separate attribute sets. They don't affect how a node is powered off, so a fencing proof is valid
//! with and without them.

use anyhow::{Context as _, Result};
use roxmltree::{Document, Node};
use serde::{Deserialize, Serialize};

use super::given::flag;
use super::probe::first_ok;
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand, output_of};
use crate::node::{At, Cmd};
use crate::pair::fencing::{parse, query};

/// The id of the set that overrides the device's own delay.
pub const SET: &str = "hapair-fencing-delay";
/// The id of the property set that contains `priority-fencing-delay`.
const PRIORITY_DELAY_SET: &str = "hapair-head-start";
/// Seconds added to the device's measured time. The favoured node may first have to elect itself controller, and wait
/// for the device's monitor operation.
const MARGIN: u64 = 4;
/// The delay may be this many seconds longer than necessary. Each update measures again, and gets a slightly different
/// time.
const SLACK: u64 = 5;

/// Decides which node fences first in a split.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FencingDelay {
    /// The id of the device that fences the first node; empty if the method has no such device.
    pub device: String,
    /// The id of the device that fences the second node.
    #[serde(default = "second_device")]
    pub second_device: String,
    /// The delay in seconds if there is no measurement.
    #[serde(default = "usual")]
    pub usual: String,
    /// The delay may be shorter than `usual` if the devices were quick enough in their proofs.
    #[serde(deserialize_with = "flag")]
    pub fast: bool,
    /// Whether the pair has a witness. Then only one node has quorum, and only that node fences.
    #[serde(deserialize_with = "flag")]
    pub witness: bool,
}

fn second_device() -> String {
    "{{ fencing.second_device }}".to_owned()
}

fn usual() -> String {
    "{{ fencing_delay }}".to_owned()
}

fn by_id<'a, 'input>(cib: &'a Document<'input>, id: &str) -> Option<Node<'a, 'input>> {
    cib.descendants().find(|node| node.attribute("id") == Some(id))
}

pub(super) fn value(cib: &Document<'_>, id: &str) -> Option<u64> {
    by_id(cib, id)?.attribute("value")?.trim_end_matches('s').parse().ok()
}

/// The device whose delay is overridden.
fn overridden<'a>(cib: &'a Document<'_>) -> Option<&'a str> {
    by_id(cib, SET)?.parent()?.attribute("id")
}

impl FencingDelay {
    /// The ideal delay in seconds, and the range of acceptable delays.
    fn wanted(&self, seen: &ProbeOutputs<'_>) -> (u64, std::ops::RangeInclusive<u64>) {
        let [_cib, record] = seen.of_both();
        let usual: u64 = self.usual.parse().unwrap_or_default();
        let proofs = At::BOTH.into_iter().flat_map(|at| parse(record[at]).proofs.into_values());
        let times: Vec<Option<u64>> = proofs.map(|proof| proof.device_seconds).collect();
        // A device whose proof has no measured time may be the slower device.
        let least = if self.fast && !times.contains(&None) { 0 } else { usual };
        let exactly = |seconds: u64| (seconds, seconds..=seconds);
        match times.into_iter().flatten().max() {
            _ if self.witness => exactly(0),
            _ if self.device.is_empty() => exactly(2 * usual),
            Some(slowest) => {
                let (best, low) = (least.max(slowest + MARGIN), least.max(slowest + MARGIN / 2));
                // A slower device also varies more, and much of its time is the power-on, which the delay need not
                // cover.
                (best, least.max(low - slowest / 8)..=best + SLACK + slowest / 8)
            }
            None => exactly(usual),
        }
    }

    /// Each device with its priority. A device runs on the peer of the node that it fences.
    fn priorities(&self) -> impl Iterator<Item = (&str, u64)> {
        [(self.device.as_str(), 1), (self.second_device.as_str(), 2)].into_iter().filter(|(id, _)| !id.is_empty())
    }

    fn objects(&self, seconds: u64) -> String {
        let device = |(id, priority): (&str, u64)| {
            let no_delay = format!(
                r#"<instance_attributes id="{SET}" score="1"><nvpair id="{SET}-own" name="pcmk_delay_base" value="0s"/></instance_attributes>"#
            );
            format!(
                r#"<primitive id="{id}">{}<meta_attributes id="{id}-tie"><nvpair id="{id}-tie-priority" name="priority" value="{priority}"/></meta_attributes></primitive>"#,
                if id == self.device { no_delay.as_str() } else { "" }
            )
        };
        format!(
            r#"<configuration><crm_config><cluster_property_set id="{PRIORITY_DELAY_SET}"><nvpair id="{PRIORITY_DELAY_SET}-own" name="priority-fencing-delay" value="{seconds}s"/></cluster_property_set></crm_config><resources>{}</resources></configuration>"#,
            self.priorities().map(device).collect::<String>()
        )
    }
}

impl Act for FencingDelay {
    fn title(&self) -> String {
        "set the fencing delay, so that the node with more VMs survives when both fence".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["cibadmin", "-Q", "-o", "configuration"]), query()]
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let [cib, _record] = seen.of_both();
        let text = first_ok(cib).map(|(_, cib)| cib.text()).unwrap_or_default();
        let Ok(cib) = Document::parse(&text) else {
            return State::Unknown("the cluster is not running yet".to_owned());
        };
        let (best, enough) = self.wanted(seen);
        let has_head_start = value(&cib, &format!("{PRIORITY_DELAY_SET}-own")).is_some_and(|now| enough.contains(&now));
        let has_no_tie =
            self.priorities().all(|(id, priority)| value(&cib, &format!("{id}-tie-priority")) == Some(priority));
        let has_no_delay = overridden(&cib).unwrap_or_default() == self.device
            && value(&cib, &format!("{SET}-own")).unwrap_or_default() == 0;
        if has_head_start && has_no_tie && has_no_delay {
            State::Satisfied
        } else {
            State::drift(format!("{}: {best} s", self.title()))
        }
    }

    /// A manual install has no measurements.
    fn by_hand(&self, at: At) -> Result<ByHand> {
        ByHand::when(
            self,
            at,
            [vec![output_of("<configuration/>"), output_of("")], vec![output_of(""), output_of("")]],
            Vec::new(),
        )
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [cib, _record] = seen.of_both();
        let (at, cib) = first_ok(cib).context("the cluster does not answer")?;
        let text = cib.text();
        let mut commands = Vec::new();
        // Remove the override from the device of an earlier fencing method.
        if overridden(&Document::parse(&text)?).is_some_and(|device| device != self.device) {
            commands.push(Cmd::write(["cibadmin", "-D", "--xpath", &format!("//instance_attributes[@id='{SET}']")]));
        }
        let load = Cmd::write(["cibadmin", "-M", "-c", "-o", "configuration", "--xml-pipe"]);
        commands.push(load.stdin(self.objects(self.wanted(seen).0)));
        Ok(commands.into_iter().map(|cmd| WriteCommand::new(at, cmd)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn delay(fast: bool, witness: bool) -> FencingDelay {
        let [device, second_device, usual] = ["fence-node1", "fence-node2", "10"].map(str::to_owned);
        FencingDelay { device, second_device, usual, fast, witness }
    }

    fn judge(delay: &FencingDelay, cib: &str, proofs: &[&str]) -> String {
        let record = |(number, seconds): (usize, &&str)| {
            let fields = format!(
                "victim= by= method= date= old-boot= new-boot= configuration= seconds=23 device-seconds={seconds}"
            );
            fields.split(' ').map(|field| format!("fencing-node{number}.proved {field}\n")).collect::<String>()
        };
        let outputs = [output_of(cib), output_of(proofs.iter().enumerate().map(record).collect::<String>())];
        let seen = ProbeOutputs { outputs: [&outputs, &outputs], ..ProbeOutputs::NOTHING };
        match delay.evaluate(At::First, &seen) {
            State::Drift(change) => change.summary.rsplit(": ").next().unwrap_or_default().to_owned(),
            state => format!("{state:?}"),
        }
    }

    #[test]
    fn the_head_start_outlasts_the_slowest_device_and_ignores_small_differences() {
        let (fast, six) = (delay(true, false), delay(true, false).objects(6));
        assert_eq!(judge(&fast, "<c/>", &["2"]), "6 s");
        assert_eq!(judge(&fast, &six, &["2", ""]), "10 s");
        assert_eq!(judge(&fast, &six, &["2", "12"]), "16 s");
        assert_eq!(judge(&fast, &six, &["4", "1"]), "Satisfied");
        assert_eq!(judge(&delay(true, true), &six, &["2"]), "0 s");
        // The witness was removed, or the timing is `patient` again.
        assert_eq!(judge(&fast, &fast.objects(0), &["2"]), "6 s");
        assert_eq!(judge(&delay(false, false), &six, &["2"]), "10 s");
        // With a slow BMC and the default delay, both nodes would be fenced.
        assert_eq!(judge(&delay(false, false), &fast.objects(10), &["50", ""]), "54 s");
        assert_eq!(judge(&delay(false, false), &fast.objects(54), &["50", "56"]), "Satisfied");
    }

    #[test]
    fn a_tie_is_always_broken() {
        let (patient, ten) = (delay(false, false), delay(false, false).objects(10));
        assert_eq!(judge(&patient, &ten, &[]), "Satisfied");
        // A device that was replaced, the delay of an earlier release, and another method.
        for (from, to) in
            [("fence-node2-tie-priority", "x"), ("\"0s\"", "\"6s\""), ("\"fence-node1\"", "\"fence-1-node1\"")]
        {
            assert_eq!(judge(&patient, &ten.replace(from, to), &[]), "10 s", "{from}");
        }
        let sbd = FencingDelay { device: String::new(), second_device: String::new(), ..patient };
        assert_eq!([judge(&sbd, &ten, &[]), judge(&sbd, &sbd.objects(20), &[])], ["20 s", "Satisfied"]);
    }
}
