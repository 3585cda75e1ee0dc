//! What NUT says about a UPS, and what a node's watcher has to know about the pair.

use serde::{Deserialize, Serialize};

use crate::answers::{Answers, UpsLink};
use crate::node::{At, Output};

/// The [`Settings`] on a node.
pub const SETTINGS: &str = "/etc/hapair/ups.json";
/// The id of the cluster's `stop-all-resources` while a low battery is the reason for it.
pub const HOLD: &str = "hapair-ups-hold";
/// What a live move carries at least.
const MOVED_MIB_PER_SECOND: u64 = 60;

/// What one node watches.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// Its own UPS, as `upsc` takes it.
    pub own: String,
    /// That of the peer, which may be the same.
    pub peer: String,
    /// The peer reads its UPS through this node, which therefore stays on.
    pub serves_peer: bool,
    /// Seconds that all guests need to shut down.
    pub shutdown_time: u64,
    /// Seconds that they need to move.
    pub move_time: u64,
}

impl Settings {
    /// `None` for a pair without a UPS.
    pub fn of(answers: &Answers, at: At) -> Option<Self> {
        let (own, peer) = (answers.ups_of(at.index())?, answers.ups_of(at.peer().index())?);
        let serves_peer = peer.cable() == Some(at.index());
        let [own, peer] = [own, peer].map(|ups| match (&ups.link, ups.cable()) {
            (UpsLink::Server(server), _) => server.clone(),
            (_, Some(node)) if node != at.index() => format!("{}@{}", ups.name(), answers.nodes[node].address),
            _ => format!("{}@127.0.0.1", ups.name()),
        });
        let moves = answers.vms.iter().map(|vm| 15 + vm.memory_mib().unwrap_or_default() / MOVED_MIB_PER_SECOND);
        let move_time = (60 + moves.sum::<u64>()) * answers.pace();
        Some(Self { own, peer, serves_peer, shutdown_time: answers.shutdown_time(), move_time })
    }
}

/// The state of a UPS.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Reading {
    /// The mains have failed, or its NUT server is about to switch it off.
    pub on_battery: bool,
    /// It says so itself.
    pub low_battery: bool,
    /// It asks for a new battery.
    pub worn: bool,
    /// In percent.
    pub charge: Option<u64>,
    /// Seconds for which the battery would last.
    pub runtime: Option<u64>,
}

impl Reading {
    /// The command for [`Reading::parse`].
    pub fn query(source: &str) -> [&str; 4] {
        ["timeout", "4", "upsc", source]
    }

    /// The reading, or why there is none.
    pub fn parse(output: &Output) -> Result<Self, String> {
        let (text, errors) = (output.text(), output.errors());
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
        let number = |key: &str| value(key)?.trim().split('.').next()?.parse().ok();
        let has = |flag: &str| value("ups.status").is_some_and(|status| status.split(' ').any(|it| it == flag));
        if !["OL", "OB", "FSD", "BYPASS"].into_iter().any(has) {
            let said = errors.lines().find_map(|line| line.strip_prefix("Error: "));
            return Err(said.unwrap_or(if output.ok() { "it tells no state" } else { "no answer" }).to_owned());
        }
        Ok(Self {
            // A calibration empties the battery while the mains are there.
            on_battery: has("OB") && !has("CAL") || has("FSD"),
            low_battery: has("LB") || has("FSD"),
            worn: has("RB"),
            charge: number("battery.charge"),
            runtime: number("battery.runtime"),
        })
    }

    /// Whether the battery is good for more than so many seconds. Of one that tells no runtime, the first half is.
    pub fn outlasts(&self, seconds: u64) -> bool {
        !self.low_battery && self.runtime.map_or(self.charge.is_none_or(|it| it > 50), |runtime| runtime > seconds)
    }

    /// `on battery, 80 %, 12 min`
    pub fn words(&self) -> String {
        let parts = [
            Some(if self.on_battery { "on battery" } else { "on mains" }.to_owned()),
            self.charge.map(|charge| format!("{charge} %")),
            self.runtime.map(|runtime| format!("{} min", runtime / 60)),
            self.worn.then(|| "battery worn".to_owned()),
        ];
        parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ups_is_read_as_its_drivers_write() {
        let read = |text: &str| Reading::parse(&Output { code: 0, stdout: text.into(), stderr: Vec::new() });
        for (text, words, outlasts) in [
            (
                "battery.charge.low: 10\nbattery.charge: 99.50\nups.status: OL CHRG RB",
                "on mains, 99 %, battery worn",
                true,
            ),
            ("battery.runtime: 300.00\nups.status: ALARM OB DISCHRG", "on battery, 5 min", false),
            ("battery.charge: 50\nbattery.runtime: -1\nups.status: OB", "on battery, 50 %", false),
            ("ups.status: OB CAL", "on mains", true),
            ("battery.runtime: 900\nups.status: FSD OL", "on battery, 15 min", false),
        ] {
            assert_eq!(read(text).map(|it| (it.words(), it.outlasts(300))), Ok((words.to_owned(), outlasts)));
        }
        assert!(read("ups.status: WAIT").is_err() && read("").is_err());
    }
}
