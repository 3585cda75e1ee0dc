//! With `timing: fast`, the head start of the first node follows from the time that the fencing devices have taken in their proofs.
//!
//! The value is in a set of its own, which outranks the device's usual one. It says nothing about who is switched off, so a proof holds
//! with it and without.

use anyhow::{Context as _, Result};
use roxmltree::Document;
use serde::{Deserialize, Serialize};

use super::given::flag;
use super::{Act, ByHand, Order, ProbeOutputs, State};
use crate::node::{At, Cmd};
use crate::pair::fencing::{look, parse};

/// The id of that set.
pub const SET: &str = "hapair-fencing-delay";
/// Seconds on top of the device's time: the node with the head start may first have to elect itself controller, and to wait for the
/// device's monitor.
const MARGIN: u64 = 4;
/// By how many seconds the delay may be longer than it need be. Each update measures again, and never gets quite the same.
const SLACK: u64 = 5;

/// The delay of the device that switches the first node off.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FencingDelay {
    /// Its id; empty if the method has no such device.
    pub device: String,
    /// `false`: the usual delay.
    #[serde(deserialize_with = "flag")]
    pub fast: bool,
    /// With a witness only one node has quorum, and only that one fences.
    #[serde(deserialize_with = "flag")]
    pub witness: bool,
}

impl FencingDelay {
    /// The delay that it should have, and the shortest one that will do; `None`: the usual one.
    fn wanted(&self, seen: &ProbeOutputs<'_>) -> Option<(u64, u64)> {
        if !self.fast || self.device.is_empty() {
            return None;
        }
        if self.witness {
            return Some((0, 0));
        }
        let proofs = At::BOTH.into_iter().flat_map(|at| parse(seen.get(at, 1)).proofs.into_values());
        // A device whose proof has no time may be the slower one.
        let times: Option<Vec<u64>> = proofs.map(|proof| proof.device_seconds).collect();
        let slowest = times?.into_iter().max()?;
        Some((slowest + MARGIN, slowest + MARGIN / 2))
    }
}

fn current(cib: &str) -> Option<u64> {
    let document = Document::parse(cib).ok()?;
    let set = document.descendants().find(|node| node.attribute("id") == Some(SET))?;
    set.first_element_child()?.attribute("value")?.trim_end_matches('s').parse().ok()
}

impl Act for FencingDelay {
    fn title(&self) -> String {
        "set the head start of the first node when both fence".to_owned()
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        vec![Cmd::read(["cibadmin", "-Q", "-o", "configuration"]), look()]
    }

    fn judge(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let Some((_, cib)) = seen.first_ok(0) else {
            return if self.fast {
                State::Unknown("the cluster is not running yet".to_owned())
            } else {
                State::Satisfied
            };
        };
        match (current(&cib.text()), self.wanted(seen)) {
            (None, None) | (Some(0), Some((0, _))) => State::Satisfied,
            (Some(now), Some((best @ 1.., least))) if (least..=best + SLACK).contains(&now) => State::Satisfied,
            (_, None) => State::drift(format!("{}: the usual one", self.title())),
            (_, Some((best, _))) => State::drift(format!("{}: {best} s", self.title())),
        }
    }

    /// By hand nothing is measured, and the usual delay stays.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(ByHand::default())
    }

    fn orders(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<Order>> {
        let (at, _) = seen.first_ok(0).context("the cluster does not answer")?;
        let Some((seconds, _)) = self.wanted(seen) else {
            let set = format!("//instance_attributes[@id='{SET}']");
            return Ok(vec![Order::new(at, Cmd::write(["cibadmin", "-D", "--xpath", &set]))]);
        };
        let xml = format!(
            r#"<primitive id="{}"><instance_attributes id="{SET}" score="1"><nvpair id="{SET}-own" name="pcmk_delay_base" value="{seconds}s"/></instance_attributes></primitive>"#,
            self.device
        );
        Ok(vec![Order::new(at, Cmd::write(["cibadmin", "-M", "-o", "resources", "--xml-text", &xml]))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::action::says;

    fn judge(fast: bool, witness: bool, set: Option<u64>, proofs: &[&str]) -> String {
        let set = set.map(|seconds| format!(r#"<s id="{SET}"><nvpair value="{seconds}s"/></s>"#)).unwrap_or_default();
        let record = |(number, seconds): (usize, &&str)| {
            let fields = format!(
                "victim= by= method= date= old-boot= new-boot= configuration= seconds=23 device-seconds={seconds}"
            );
            fields.split(' ').map(|field| format!("fencing-node{number}.proved {field}\n")).collect::<String>()
        };
        let outputs = [says(format!("<c>{set}</c>")), says(proofs.iter().enumerate().map(record).collect::<String>())];
        let seen = ProbeOutputs { outputs: [&outputs, &outputs], ..ProbeOutputs::NOTHING };
        match (FencingDelay { device: "fence-node1".to_owned(), fast, witness }).judge(At::First, &seen) {
            State::Drift(change) => change.summary.rsplit(": ").next().unwrap_or_default().to_owned(),
            state => format!("{state:?}"),
        }
    }

    #[test]
    fn the_delay_outlasts_the_slowest_device_and_ignores_small_differences() {
        assert_eq!(judge(true, false, None, &["2"]), "6 s");
        assert_eq!(judge(true, false, Some(6), &["2", ""]), "the usual one");
        assert_eq!(judge(true, false, Some(6), &["2", "12"]), "16 s");
        assert_eq!(judge(true, false, Some(6), &["4", "1"]), "Satisfied");
        assert_eq!(judge(true, false, None, &["", ""]), "Satisfied");
        assert_eq!(judge(true, true, Some(6), &["2"]), "0 s");
        // The witness is gone, or the pair is patient again.
        assert_eq!(judge(true, false, Some(0), &["2"]), "6 s");
        assert_eq!(judge(true, false, Some(0), &[]), "the usual one");
        assert_eq!(judge(false, false, Some(6), &["2"]), "the usual one");
    }
}
