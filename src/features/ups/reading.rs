//! One reading of a UPS from `upsc`, with placeholder values for "unknown" removed.

use serde::Serialize;

use crate::node::Output;

/// Percent. If the UPS reports no runtime, its battery counts as low at or below this charge.
const HALF: u64 = 50;
/// Percent. A UPS on mains keeps its battery at least this full.
pub const FULL: u64 = 90;
/// Seconds. If the UPS reports no charge, a runtime above this contradicts the `LB` flag.
const AMPLE_RUNTIME: u64 = 600;
/// Plausible runtimes in seconds. For "unknown", devices report 0 or the largest 16- or 32-bit number, as seconds or as
/// minutes.
const REAL_RUNTIMES: std::ops::Range<u64> = 10..0xFFFE;
/// Volts. No mains supply has a lower voltage.
const LOWEST_MAINS: u64 = 50;

/// The state of a UPS.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Reading {
    /// The mains have failed.
    pub on_battery: bool,
    /// The UPS reports a low battery.
    pub low_battery: bool,
    /// The UPS reports that its battery needs replacing.
    pub worn: bool,
    /// In percent.
    pub charge: Option<u64>,
    /// Seconds for which the battery would last.
    pub runtime: Option<u64>,
    /// Ambiguous indicators, which the watcher compares with earlier readings.
    #[serde(skip)]
    pub signs: Indicators,
}

/// The parts of a reading that mean one thing on some devices and another thing on others.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Indicators {
    /// `LB`, which some devices set permanently or only briefly.
    pub says_low: bool,
    /// `FSD`, "forced shutdown", which some devices set permanently.
    pub says_shutdown: bool,
    /// `FSD` is the first word of the status. upsd puts the flag first when a primary monitor commands a shutdown;
    /// drivers append their own flag.
    pub is_shutdown_ordered: bool,
    /// `OL DISCHRG` outside a calibration. Some devices report this during a power failure, others permanently.
    pub discharges_on_line: bool,
    /// The input voltage is about 0.
    pub has_no_input: bool,
    /// The charge is 0: the battery is empty, or the device never reports its charge.
    pub is_charge_zero: bool,
    /// The runtime is 0: the battery is empty, or the device never reports its runtime.
    pub is_runtime_zero: bool,
}

impl Reading {
    /// The command for [`Reading::parse`].
    pub fn query(source: &str) -> [&str; 4] {
        ["timeout", "4", "upsc", source]
    }

    /// The reading, or why there is none.
    ///
    /// A doubtful value counts only if a second value confirms it. A charge or runtime of 0 needs `LB`. `OL DISCHRG`
    /// needs either `LB` with a battery that is not evidently good, or no input voltage with a battery that is not
    /// full.
    pub fn parse(output: &Output) -> Result<Self, String> {
        let (text, errors) = (output.text(), output.errors());
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
        let number = |key: &str| value(key)?.trim().split('.').next()?.parse::<u64>().ok();
        let flags: Vec<&str> = value("ups.status").unwrap_or_default().split_whitespace().collect();
        let has = |flag: &str| flags.contains(&flag);
        if !["OL", "OB", "FSD", "BYPASS"].into_iter().any(has) {
            let said = errors.lines().find_map(|line| line.strip_prefix("Error: "));
            return Err(said.unwrap_or(if output.ok() { "it tells no state" } else { "no answer" }).to_owned());
        }
        let (charge, runtime) = (number("battery.charge"), number("battery.runtime"));
        let mut reading = Self {
            worn: has("RB"),
            charge: charge.filter(|percent| (1..=100).contains(percent)),
            runtime: runtime.filter(|seconds| REAL_RUNTIMES.contains(seconds)),
            ..Self::default()
        };
        // A calibration drains the battery although mains power is present.
        let is_off_line = !has("CAL") && (has("OB") || !has("OL") && !has("BYPASS"));
        let signs = Indicators {
            says_low: has("LB"),
            says_shutdown: has("FSD"),
            is_shutdown_ordered: flags.first() == Some(&"FSD"),
            discharges_on_line: has("DISCHRG") && !["OB", "CAL", "CHRG"].into_iter().any(has),
            has_no_input: number("input.voltage").is_some_and(|volts| volts < LOWEST_MAINS),
            is_charge_zero: charge == Some(0),
            is_runtime_zero: runtime == Some(0),
        };
        let is_low = signs.says_low && !reading.has_good_numbers();
        if is_low {
            reading.charge = charge.filter(|percent| *percent <= 100);
            reading.runtime = runtime.filter(|seconds| *seconds < REAL_RUNTIMES.end);
        }
        let is_drained = is_low || signs.has_no_input && reading.charge.map_or(signs.says_low, |it| it < FULL);
        reading.on_battery = is_off_line || signs.discharges_on_line && is_drained;
        reading.low_battery = signs.says_low || signs.says_shutdown && reading.on_battery;
        Ok(Self { signs, ..reading })
    }

    /// Whether the UPS reports its charge or its runtime.
    pub fn has_numbers(&self) -> bool {
        self.charge.is_some() || self.runtime.is_some()
    }

    /// Whether the charge or runtime is high enough to contradict a low-battery flag.
    pub fn has_good_numbers(&self) -> bool {
        self.charge.map_or(self.runtime > Some(AMPLE_RUNTIME), |percent| percent > HALF)
    }

    /// Whether the battery will last longer than `seconds`. If the UPS reports no runtime, any charge above half counts
    /// as enough.
    pub fn outlasts(&self, seconds: u64) -> bool {
        !self.low_battery && self.runtime.map_or(self.charge.is_none_or(|it| it > HALF), |runtime| runtime > seconds)
    }

    /// `on battery, 80 %, 12 min`
    pub fn describe(&self) -> String {
        let parts = [
            Some(if self.on_battery { "on battery" } else { "on mains" }.to_owned()),
            self.charge.map(|charge| format!("{charge} %")),
            self.runtime.map(|runtime| format!("{} min", runtime / 60)),
            self.worn.then(|| "battery worn".to_owned()),
            self.signs.says_shutdown.then(|| "shutdown flag set".to_owned()),
        ];
        parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Reading, String> {
        Reading::parse(&Output { code: 0, stdout: text.into(), stderr: Vec::new() })
    }

    #[test]
    fn a_ups_is_read_as_its_drivers_write() {
        for (text, words, outlasts) in [
            (
                "battery.charge.low: 10\nbattery.charge: 99.50\nups.status: OL CHRG RB",
                "on mains, 99 %, battery worn",
                true,
            ),
            ("battery.runtime: 300.00\nups.status: ALARM OB DISCHRG", "on battery, 5 min", false),
            ("battery.charge: 50\nbattery.runtime: -1\nups.status: OB", "on battery, 50 %", false),
            ("ups.status: OB CAL", "on mains", true),
            ("battery.runtime: 900\nups.status: OL FSD", "on mains, 15 min, shutdown flag set", true),
            ("battery.runtime: 900\nups.status: FSD OB", "on battery, 15 min, shutdown flag set", false),
        ] {
            assert_eq!(read(text).map(|it| (it.describe(), it.outlasts(300))), Ok((words.to_owned(), outlasts)));
        }
        assert!(read("ups.status: WAIT").is_err() && read("").is_err());
    }

    #[test]
    fn placeholders_count_as_not_told() {
        for (status, charge, runtime, words) in [
            ("OB", "99", "0", "on battery, 99 %"),
            ("OL LB", "100", "0", "on mains, 100 %"),
            ("OB", "255", "3932100", "on battery"),
            ("OB LB", "65535", "4294967295", "on battery"),
            ("OB", "40", "65535", "on battery, 40 %"),
            ("OB", "0", "0", "on battery"),
            ("OB", "0", "1200", "on battery, 20 min"),
            ("OB LB", "0", "0", "on battery, 0 %, 0 min"),
        ] {
            let text = format!("ups.status: {status}\nbattery.charge: {charge}\nbattery.runtime: {runtime}");
            assert_eq!(read(&text).unwrap().describe(), words, "{text}");
        }
    }

    #[test]
    fn a_ups_that_discharges_on_line_is_on_battery_if_a_second_value_says_so() {
        for (rest, on_battery) in [
            (" LB", true),
            (" LB\nbattery.charge: 5", true),
            ("\nbattery.charge: 70\ninput.voltage: 0.0", true),
            ("\nbattery.charge: 100\ninput.voltage: 0.0", false),
            (" LB\nbattery.charge: 100", false),
            (" LB\nbattery.runtime: 2400", false),
            (" LB CAL\nbattery.charge: 5", false),
            (" LB CHRG\nbattery.charge: 5", false),
        ] {
            assert_eq!(read(&format!("ups.status: OL DISCHRG{rest}")).unwrap().on_battery, on_battery, "{rest}");
        }
    }
}
