//! Decides how and when a node responds to the state of its UPS; the rules are in docs/power.md. Times are seconds
//! since the node's boot.

use super::Response;
use super::supply::Supply;
use crate::features::ups::settings::Settings;

/// How long the VMs wait for a booting peer, so that each VM starts on the node where it belongs.
const PEER_BOOT: u64 = 300;

/// Seconds of battery that a node needs to power itself off.
const POWER_OFF: u64 = 90;

/// What a node knows apart from the two UPS readings.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Situation {
    /// The cluster keeps all VMs off because of a low battery.
    pub(super) is_held: bool,
    /// This node is in standby because of its battery.
    pub(super) is_drained: bool,
    /// The peer has left because of a low battery, and waits to be switched on.
    pub(super) has_peer_left: bool,
    /// The peer is a member of the cluster; only known while the VMs are held.
    pub(super) is_peer_online: bool,
    /// A guest uses a mirror on this node.
    pub(super) has_guests: bool,
    /// A guest on the peer writes to a mirror on this node.
    pub(super) has_peer_guests: bool,
    /// `hapair update` is installing packages on this node.
    pub(super) is_upgrading: bool,
}

impl Situation {
    /// Whether this node may lose power, given the responses that are `due`: all guests have been stopped because of
    /// the battery, and the node is not about to power itself off.
    pub(super) fn is_ready_to_lose_power(self, due: &[Response]) -> bool {
        let is_stopped = self.is_held || due.contains(&Response::Stop);
        is_stopped && !self.has_guests && !self.has_peer_guests && !due.contains(&Response::Leave)
    }
}

/// The decisions of one node.
#[derive(Debug, Default)]
pub(super) struct Policy {
    pub(super) own: Supply,
    pub(super) peer: Supply,
    low_since: Option<u64>,
    good_since: Option<u64>,
    /// Whether the last drain during this power failure succeeded.
    pub(super) has_drained: Option<bool>,
}

impl Policy {
    pub(super) fn new(now: u64) -> Self {
        Self { own: Supply::new(now), peer: Supply::new(now), ..Self::default() }
    }

    /// Returns all responses that are due, the most urgent first.
    pub(super) fn decide(&mut self, settings: &Settings, seen: Situation, now: u64) -> Vec<Response> {
        let is_low = self.own.runs_out_within(settings.shutdown_time + settings.move_time);
        self.low_since = is_low.then(|| self.low_since.unwrap_or(now));
        self.good_since = self.own.is_good(settings).then(|| self.good_since.unwrap_or(now));
        self.has_drained = self.has_drained.filter(|_| is_low);
        match (self.low_since, self.good_since) {
            (Some(since), _) => {
                // A node that is switched off in the middle of an upgrade may not boot again.
                let can_wait = seen.is_upgrading && !self.own.runs_out_within(POWER_OFF);
                let due = self.on_low_battery(settings, seen, now - since);
                Vec::from_iter(due.filter(|response| *response != Response::Leave || !can_wait))
            }
            (_, Some(since)) => self.on_mains(settings, seen, now - since),
            _ => Vec::new(),
        }
    }

    fn on_low_battery(&self, settings: &Settings, seen: Situation, seconds: u64) -> Option<Response> {
        let may_leave = !settings.serves_peer && !seen.has_peer_left && !seen.has_guests;
        if seen.is_held && !seen.has_guests {
            return (may_leave && seen.is_peer_online).then_some(Response::Leave);
        }
        // The peer's battery must last twice as long, because a drain doubles the peer's load.
        let needed = 2 * (settings.shutdown_time + settings.move_time);
        let peer_lasts = self.peer.battery().is_none_or(|it| self.peer.reading().is_some() && it.outlasts(needed));
        let can_hand_over = peer_lasts && !seen.has_peer_left && !seen.is_held;
        // Even if the battery is low from the start, the migrations get their time, unless that would leave no time for
        // a shutdown.
        let runtime = self.own.battery().and_then(|it| it.runtime).unwrap_or(u64::MAX);
        let has_time = seconds < settings.move_time && runtime > settings.shutdown_time / 2;
        let is_hopeful = self.has_drained.map_or(has_time, |has_worked| has_worked && seconds < 2 * settings.move_time);
        if self.own.runs_out_within(settings.shutdown_time) && !(can_hand_over && is_hopeful) {
            Some(Response::Stop)
        } else {
            can_hand_over.then_some(if self.has_drained == Some(true) { Response::Leave } else { Response::Drain })
        }
    }

    fn on_mains(&self, settings: &Settings, seen: Situation, seconds: u64) -> Vec<Response> {
        // A UPS that is cabled to a powered-off node can't be read. That node is switched on, so that it can check its
        // UPS itself.
        let is_unknown = self.peer.is_lost();
        let peer_has_mains = self.peer.reading().is_some_and(|it| !it.on_battery);
        let may_start =
            if seen.is_peer_online { self.peer.is_good(settings) } else { !peer_has_mains || seconds >= PEER_BOOT };
        let due = [
            (Response::Resume, seen.is_drained),
            (Response::Start, seen.is_held && may_start),
            (Response::Wake, seen.has_peer_left && (peer_has_mains || is_unknown)),
        ];
        due.into_iter().filter(|(_, is_due)| *is_due).map(|(response, _)| response).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::features::ups::settings::Reading;
    use Response::{Drain, Leave, Start, Stop, Wake};

    /// Each stage consists of a duration in seconds and the runtimes of both UPSes. A runtime is negative on battery,
    /// and 0 if the UPS can't be read.
    fn after(stages: &[(u64, [i64; 2])], seen: Situation) -> Vec<Response> {
        let settings = Settings { shutdown_time: 300, move_time: 100, ..Settings::default() };
        let (mut policy, mut now, mut due) = (Policy::new(0), 0, Vec::new());
        for runtimes in stages.iter().flat_map(|(seconds, runtimes)| (0..*seconds).map(move |_| runtimes)) {
            now += 1;
            for (supply, runtime) in [&mut policy.own, &mut policy.peer].into_iter().zip(runtimes) {
                let reading =
                    Reading { on_battery: *runtime < 0, runtime: Some(runtime.unsigned_abs()), ..Reading::default() };
                supply.update((*runtime != 0).then_some(reading), false, now);
            }
            due = policy.decide(&settings, seen, now);
        }
        due
    }

    #[test]
    fn guests_move_while_the_peer_lasts_and_stop_in_time_otherwise() {
        let busy = |stages: &[(u64, [i64; 2])]| after(stages, Situation { has_guests: true, ..Situation::default() });
        assert_eq!(busy(&[(60, [900, 900]), (14, [-10, -10])]), [], "a flicker");
        let silent_for = |seconds| busy(&[(60, [-500, -500]), (seconds, [0, 0])]);
        assert_eq!([190, 200].map(silent_for), [vec![], vec![Stop]], "contact is lost");
        assert_eq!(busy(&[(60, [-500, 900]), (110, [0, 900])]), [Drain], "contact to one UPS is lost");
        assert_eq!(busy(&[(9, [-200, -200]), (9, [0, 0]), (1, [-200, -200])]), [Stop], "contact comes and goes");
        assert_eq!(busy(&[(60, [-400, 900])]), [Drain]);
        assert_eq!(busy(&[(60, [-400, -450])]), [], "the peer would not last");
        assert_eq!(busy(&[(60, [-300, -450])]), [Stop]);
        assert_eq!(busy(&[(60, [-250, 900])]), [Drain]);
        assert_eq!(busy(&[(200, [-250, 900])]), [Stop], "the moves take too long");
        assert_eq!(busy(&[(20, [-100, 900])]), [Stop], "no time for them");
    }

    #[test]
    fn the_last_node_stays_on_and_starts_the_guests_when_the_battery_can_carry_them() {
        let held = Situation { is_held: true, is_peer_online: true, ..Situation::default() };
        let alone = Situation { has_peer_left: true, is_peer_online: false, ..held };
        assert_eq!([held, alone].map(|seen| after(&[(60, [-9, -9])], seen)), [vec![Leave], vec![]]);
        assert_eq!(after(&[(60, [-9, -9]), (20, [900, 900])], held), []);
        assert_eq!(after(&[(60, [-9, -9]), (600, [0, 0])], held), [Leave], "the switch has gone first");
        assert_eq!(after(&[(130, [0, 0])], held), [Start], "it has booted, so there is power");
        assert_eq!([600, 910].map(|seconds| after(&[(seconds, [99, 99])], held)), [vec![], vec![Start]]);
        assert_eq!([60, 340].map(|seconds| after(&[(seconds, [900, 900])], alone)), [vec![Wake], vec![Start, Wake]]);
        assert_eq!([held, alone].map(|seen| after(&[(60, [900, -9])], seen)), [vec![], vec![Start]]);
    }

    #[test]
    fn a_node_stays_on_for_an_upgrade_while_its_battery_allows() {
        let upgrading = Situation { is_held: true, is_peer_online: true, is_upgrading: true, ..Situation::default() };
        assert_eq!([200, 80].map(|left| after(&[(60, [-left, -left])], upgrading)), [vec![], vec![Leave]]);
    }

    #[test]
    fn a_foreign_server_is_kept_waiting_until_the_pair_is_down() {
        let held = Situation { is_held: true, ..Situation::default() };
        assert!(held.is_ready_to_lose_power(&[]));
        assert!(!held.is_ready_to_lose_power(&[Leave]));
        assert!(!Situation { has_guests: true, ..held }.is_ready_to_lose_power(&[Stop]));
        assert!(!Situation { has_peer_guests: true, ..held }.is_ready_to_lose_power(&[]));
        assert!(!Situation::default().is_ready_to_lose_power(&[]), "a guest may come at any time");
    }
}
