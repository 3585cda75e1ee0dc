//! Tracks one UPS over time: which of its readings to trust, and what to assume while it does not respond. Times are
//! seconds since the node's boot.

use crate::features::ups::settings::{FULL, Reading, Settings};

/// A shorter power failure is ignored as a flicker, however weak the battery is.
const FLICKER: u64 = 15;
/// How long mains power must be stable to count as restored. It often comes and goes a few times.
const STEADY: u64 = 30;
/// The longest wait for a recharge. A worn battery may never hold enough charge again.
const LONGEST_RECHARGE: u64 = 900;
/// After this long without contact, a UPS that was last on mains counts as on mains.
const SILENCE: u64 = 120;
/// After this long without contact, a battery that reported no runtime counts as low. A restarting driver is back
/// sooner.
const DEAD_TIME: u64 = 30;
/// After this long without contact, and after twice its last runtime, a battery would be empty. A node that still runs
/// must then be on mains.
const LONG_SILENCE: u64 = 3600;
/// upsd never withdraws a shutdown order. If upsd still runs on mains this long after the order, no shutdown is coming.
const STALE_SHUTDOWN_ORDER: u64 = 600;
/// In percent. Smaller changes of the charge are noise.
const STEP: u64 = 3;
/// A charge that has not dropped by [`STEP`] for this long is no longer falling.
const LONGEST_STEP: u64 = 900;
/// In percent. A runtime that stays constant while the charge changes by this much is a placeholder.
const FROZEN: u64 = 20;

/// A status flag that some devices set spuriously.
#[derive(Debug, Clone, Copy, Default)]
struct Flag {
    since: Option<u64>,
    is_stuck: bool,
}

impl Flag {
    /// For how many seconds the flag has been set.
    fn age(&self, now: u64) -> u64 {
        self.since.map_or(0, |since| now.saturating_sub(since))
    }

    /// Returns whether the flag is set and can be trusted. A flag that was once set spuriously counts as stuck until
    /// the device clears it.
    fn update(&mut self, is_set: bool, has_no_reason: bool, now: u64) -> bool {
        self.since = is_set.then(|| self.since.unwrap_or(now));
        self.is_stuck = is_set && (self.is_stuck || has_no_reason);
        is_set && !self.is_stuck
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Direction {
    Falling,
    Rising,
}

/// The trend of the battery's charge.
#[derive(Debug, Clone, Copy)]
struct Trend {
    direction: Option<Direction>,
    /// When the direction was last confirmed, and the range of the charge since then.
    since: u64,
    lowest: u64,
    highest: u64,
}

impl Trend {
    fn new(direction: Option<Direction>, charge: u64, now: u64) -> Self {
        Self { direction, since: now, lowest: charge, highest: charge }
    }

    fn after(self, charge: u64, now: u64) -> Self {
        if charge + STEP <= self.highest {
            Self::new(Some(Direction::Falling), charge, now)
        } else if charge >= self.lowest + STEP {
            Self::new(Some(Direction::Rising), charge, now)
        } else {
            let direction = self.direction.filter(|it| *it == Direction::Rising || now < self.since + LONGEST_STEP);
            Self { direction, lowest: self.lowest.min(charge), highest: self.highest.max(charge), ..self }
        }
    }
}

/// What a node knows about one UPS.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Supply {
    now: u64,
    /// The last reading, after corrections, and its time.
    last: Option<(Reading, u64)>,
    /// When the UPS last went to mains or to battery.
    since: u64,
    silent_since: Option<u64>,
    low_flag: Flag,
    shutdown_flag: Flag,
    shutdown_order: Flag,
    /// A foreign NUT server is shutting down, and may switch the outlets off.
    is_ordered_off: bool,
    trend: Option<Trend>,
    /// The runtime, and the charge at which the UPS first reported that runtime.
    runtime_at_charge: Option<(u64, u64)>,
    has_told_charge: bool,
    has_told_runtime: bool,
}

impl Supply {
    /// A UPS about which nothing is known before `now`.
    pub(super) fn new(now: u64) -> Self {
        Self { now, since: now, silent_since: Some(now), ..Self::default() }
    }

    /// A UPS whose battery was low just before `now`.
    pub(super) fn after_low_battery(now: u64) -> Self {
        let reading = Reading { on_battery: true, low_battery: true, ..Reading::default() };
        Self { last: Some((reading, now)), ..Self::new(now) }
    }

    /// Processes a reading; `told` is `None` if the UPS did not respond. `is_foreign` is true if the UPS is read from a
    /// NUT server that hapair does not manage.
    pub(super) fn update(&mut self, told: Option<Reading>, is_foreign: bool, now: u64) {
        self.now = now;
        let Some(told) = told else {
            self.silent_since.get_or_insert(now);
            return;
        };
        let mut reading = self.without_placeholders(told);
        reading.on_battery = self.is_on_battery(&told);
        self.apply_flags(&mut reading, is_foreign);
        // Intermittent contact must not make one power failure look like many flickers.
        let is_unbroken = reading.on_battery || self.silent_since.is_none();
        if !(is_unbroken && self.last.is_some_and(|(last, _)| last.on_battery == reading.on_battery)) {
            self.since = now;
        }
        (self.last, self.silent_since) = (Some((reading, now)), None);
    }

    /// Corrects a reading using earlier ones. Only the history can identify a placeholder that looks like a runtime, or
    /// zeros that mean an empty battery.
    fn without_placeholders(&mut self, mut reading: Reading) -> Reading {
        self.has_told_charge |= reading.charge.is_some();
        self.has_told_runtime |= reading.runtime.is_some();
        if let Some((runtime, charge)) = reading.runtime.zip(reading.charge) {
            let first = self.runtime_at_charge.filter(|(earlier, _)| *earlier == runtime).unwrap_or((runtime, charge));
            self.runtime_at_charge = Some(first);
            reading.runtime = reading.runtime.filter(|_| first.1.abs_diff(charge) < FROZEN);
        }
        let signs = reading.signs;
        let has_fallen_to_zero =
            signs.is_charge_zero && self.has_told_charge || signs.is_runtime_zero && self.has_told_runtime;
        if has_fallen_to_zero && !reading.has_numbers() {
            reading.runtime = Some(0);
        }
        reading
    }

    /// Whether the UPS is on battery. With the status `OL DISCHRG`, a charge that falls below full means a power
    /// failure, and a rising charge means mains power.
    fn is_on_battery(&mut self, told: &Reading) -> bool {
        let Some(charge) = told.charge else { return told.on_battery };
        let trend = match self.trend {
            Some(trend) if told.signs.discharges_on_line => trend.after(charge, self.now),
            // A UPS that is able to report `OB` is trusted when it stops reporting it.
            _ if !told.signs.discharges_on_line && told.on_battery => {
                Trend::new(Some(Direction::Rising), charge, self.now)
            }
            _ => Trend::new(None, charge, self.now),
        };
        self.trend = Some(trend);
        match trend.direction.filter(|_| told.signs.discharges_on_line) {
            Some(Direction::Falling) => told.on_battery || charge < FULL,
            // A rising charge is no proof of mains power: a battery also recovers a little when the guests are off.
            Some(Direction::Rising) => told.on_battery && told.signs.has_no_input,
            None => told.on_battery,
        }
    }

    /// Applies the status flags to a reading. A flag that was set spuriously on mains is also ignored in the next power
    /// failure, and the charge and runtime decide instead.
    fn apply_flags(&mut self, reading: &mut Reading, is_foreign: bool) {
        let (signs, now, has_mains) = (reading.signs, self.now, !reading.on_battery);
        let is_contradicted = reading.has_good_numbers();
        let is_low = self.low_flag.update(signs.says_low, has_mains && is_contradicted, now)
            && (!is_contradicted || self.low_flag.age(now) >= FLICKER);
        // hapair's own NUT server runs no monitor, so only a foreign server can order a shutdown.
        let is_order = is_foreign && signs.is_shutdown_ordered;
        let is_old = self.last.is_none() || self.shutdown_order.age(now) >= STALE_SHUTDOWN_ORDER;
        self.is_ordered_off = self.shutdown_order.update(is_order, has_mains && is_old, now);
        let is_shutting_down = self.shutdown_flag.update(signs.says_shutdown && !is_order, has_mains, now);
        reading.on_battery |= self.is_ordered_off;
        reading.low_battery =
            is_low || signs.says_low && !reading.has_numbers() || is_shutting_down || self.is_ordered_off;
    }

    /// Returns the corrected reading, or `None` while the UPS does not respond.
    pub(super) fn reading(&self) -> Option<Reading> {
        self.last.filter(|_| self.silent_since.is_none()).map(|(reading, _)| reading)
    }

    fn silence(&self) -> Option<u64> {
        self.silent_since.map(|since| self.now.saturating_sub(since))
    }

    /// Whether the UPS has been unresponsive for longer than a restart of NUT takes.
    pub(super) fn is_lost(&self) -> bool {
        self.silence() >= Some(SILENCE)
    }

    /// Returns the battery's state during a power failure. While the UPS does not respond, the failure is assumed to
    /// continue, and the last runtime is counted down.
    pub(super) fn battery(&self) -> Option<Reading> {
        let (last, time) = self.last.filter(|(last, _)| last.on_battery)?;
        let Some(silence) = self.silence() else { return Some(last) };
        (silence < LONG_SILENCE.max(2 * last.runtime.unwrap_or_default())).then(|| Reading {
            runtime: last.runtime.map(|seconds| seconds.saturating_sub(self.now.saturating_sub(time))),
            low_battery: last.low_battery || last.runtime.is_none() && silence >= DEAD_TIME,
            ..last
        })
    }

    /// Whether the battery runs out within `seconds`, unless mains power returns.
    pub(super) fn runs_out_within(&self, seconds: u64) -> bool {
        let is_no_flicker = self.is_ordered_off || self.now >= self.since + FLICKER;
        is_no_flicker && self.battery().is_some_and(|it| !it.outlasts(seconds))
    }

    /// Whether mains power is back, and the battery would last for another shutdown.
    pub(super) fn is_good(&self, settings: &Settings) -> bool {
        let Some(reading) = self.reading() else { return self.is_lost() && self.battery().is_none() };
        let is_charged = reading.outlasts(settings.shutdown_time) || reading.charge >= Some(FULL);
        // A node that has just booted can't distinguish an old shutdown order from one that its peer is still carrying
        // out.
        let may_be_ordered_off =
            self.shutdown_order.since.is_some() && self.shutdown_order.age(self.now) < STALE_SHUTDOWN_ORDER;
        let patience = if is_charged { STEADY } else { LONGEST_RECHARGE };
        !reading.on_battery && !may_be_ordered_off && self.now >= self.since + patience
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::Output;

    /// Each stage consists of a duration in seconds and a reading `STATUS/CHARGE/RUNTIME/VOLTS`, with as many fields as
    /// the UPS reports. An empty reading means no response. Returns the first second at which guests that need 300 s
    /// are stopped, and whether the UPS is good at the end.
    fn watch(is_foreign: bool, stages: &[(u64, &str)]) -> (Option<u64>, bool) {
        let (mut supply, mut now, mut stop) = (Supply::new(0), 0, None);
        for (seconds, stage) in stages {
            let keys = ["ups.status", "battery.charge", "battery.runtime", "input.voltage"];
            let text: String = keys.iter().zip(stage.split('/')).map(|(key, it)| format!("{key}: {it}\n")).collect();
            let told = Reading::parse(&Output { code: 0, stdout: text.into(), stderr: Vec::new() }).ok();
            for _ in 0..*seconds {
                supply.update(told, is_foreign, now);
                stop = stop.or(supply.runs_out_within(300).then_some(now));
                now += 1;
            }
        }
        (stop, supply.is_good(&Settings { shutdown_time: 300, ..Settings::default() }))
    }

    fn stop(stages: &[(u64, &str)]) -> Option<u64> {
        watch(false, stages).0
    }

    #[test]
    fn a_ups_that_goes_silent_on_battery_is_counted_down() {
        assert_eq!(stop(&[(1, "OB/80/700"), (999, "")]), Some(400));
        assert_eq!(stop(&[(1, "OB/99/9000"), (9000, "")]), Some(8700), "a large battery");
        assert_eq!(stop(&[(1, "OB/95"), (999, "")]), Some(31), "no runtime");
        assert_eq!(stop(&[(1, "OB/95/65535"), (999, "WAIT")]), Some(31), "a placeholder, and a driver that hangs");
        assert_eq!(stop(&[(1, "OB/95"), (20, ""), (99, "OB/94")]), None, "the driver has restarted");
        assert_eq!(stop(&[(1, "OB/80/700"), (300, ""), (999, "OL/70/600")]), None, "the mains were back in time");
        assert_eq!(stop(&[(1, "OL/80/100"), (9000, "")]), None, "it was on mains");
        assert_eq!([3000, 3700].map(|seconds| watch(false, &[(1, "OB/80/700"), (seconds, "")]).1), [false, true]);
    }

    #[test]
    fn a_ups_that_discharges_on_line_is_judged_by_its_charge() {
        assert_eq!(stop(&[(99, "OL DISCHRG LB/5/60")]), Some(15));
        assert_eq!(
            stop(&[(9, "OL/100/900/230"), (91, "OL DISCHRG/70/600/230"), (9, "OL DISCHRG/35/290/230")]),
            Some(100)
        );
        assert_eq!(stop(&[(9, "OL/100"), (91, "OL DISCHRG/70"), (9, "OL DISCHRG/50")]), Some(100), "no runtime");
        assert_eq!(watch(false, &[(99, "OL DISCHRG/100/200"), (999, "OL DISCHRG LB/96/190")]), (None, true), "full");
        assert_eq!(watch(false, &[(99, "OL DISCHRG/40/200"), (999, "OL DISCHRG/60/400")]), (None, true), "recharging");
        let cut = [(9, "OL DISCHRG/100/900"), (9, "OB DISCHRG LB/20/100"), (999, "OL DISCHRG LB/25/120")];
        assert_eq!(watch(false, &cut), (None, true), "the flag stays after a flicker");
        let relieved = [(99, "OL DISCHRG LB/20/100/0"), (999, "OL DISCHRG/30/900/0")];
        assert_eq!(watch(false, &relieved), (Some(15), false), "the battery recovers without its load");
    }

    #[test]
    fn a_stuck_flag_stops_nothing_and_hides_no_empty_battery() {
        for flag in ["FSD", "LB"] {
            let [mains, cut, empty] =
                [("OL", 100), ("OB", 90), ("OB", 45)].map(|(status, charge)| format!("ALARM {status} {flag}/{charge}"));
            for is_foreign in [false, true] {
                assert_eq!(watch(is_foreign, &[(999, &mains)]), (None, true), "{flag}");
                assert_eq!(watch(is_foreign, &[(100, &mains), (100, &cut), (9, &empty)]).0, Some(200), "{flag}");
            }
            assert_eq!(stop(&[(50, &mains), (50, "OL/100"), (99, &cut)]), Some(115), "{flag} is set anew in the cut");
        }
        assert_eq!(stop(&[(9, "OL/100"), (999, "FSD OL/100")]), None, "nobody gives orders on hapair's own server");
        assert_eq!(stop(&[(99, "OB/99/2000"), (9, "OB LB/98/1990"), (99, "OB/97/1900")]), None, "for a moment");
        assert_eq!(stop(&[(100, "OL LB"), (99, "OB LB")]), Some(115), "the flag is all that this UPS tells");
    }

    #[test]
    fn a_placeholder_stops_nothing_and_hides_no_empty_battery() {
        for runtime in [0, 1, 9999, 15300, 65535, 3_932_100] {
            let [full, half] = [99, 50].map(|charge| format!("OB/{charge}/{runtime}"));
            assert_eq!(stop(&[(100, &full), (9, &half)]), Some(100), "{runtime}");
        }
        for numbers in ["0/0", "0", "255/3932100", "-1/-1"] {
            let [mains, cut, low] = ["OL", "OB", "OB LB"].map(|status| format!("{status}/{numbers}"));
            assert_eq!(stop(&[(50, &mains), (50, &cut), (9, &low)]), Some(100), "{numbers}");
        }
        assert_eq!(stop(&[(100, "OB/80/900"), (9, "OB/0/0")]), Some(100), "a battery that collapses");
        assert_eq!(stop(&[(100, "OL/100/0"), (99, "OB/255/0")]), None, "one placeholder joins another");
    }

    #[test]
    fn the_order_of_a_foreign_server_is_obeyed_at_once_but_not_for_ever() {
        let foreign = |stages: &[(u64, &str)]| watch(true, stages);
        assert_eq!(foreign(&[(9, "OL/100/900"), (1, "FSD OB/99/890"), (999, "")]), (Some(9), false));
        assert_eq!(foreign(&[(9, "OL/100/900"), (500, "FSD OL/100/900")]), (Some(9), false));
        assert_eq!(foreign(&[(9, "OL/100/900"), (700, "FSD OL/100/900")]), (Some(9), true), "it has never halted");
        assert_eq!([99, 700].map(|seconds| foreign(&[(seconds, "FSD OL/100/900")])), [(None, false), (None, true)]);
    }
}
