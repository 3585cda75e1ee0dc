//! Estimates how long the first synchronisation takes: the size of the device divided by the speed of the link.

use crate::answers::{Answers, InitialSync};
use crate::node::At;
use crate::pair::device;
use crate::pair::facts::Facts;

/// Roughly a gigabit link, assumed when neither a measurement nor the driver gives the speed.
const GIGABIT: u64 = 110_000_000;

/// An estimate of the initial synchronisation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
pub struct FirstCopy {
    pub bytes: u64,
    pub bytes_per_second: u64,
    /// Whether the speed was measured. Otherwise the network interfaces reported the speed, or it is a guess.
    pub measured: bool,
}

impl FirstCopy {
    /// The estimate for two nodes; `None` if nothing is copied or the devices are not visible. `measured`: the throughput between the
    /// nodes in bytes per second.
    pub fn expected(answers: &Answers, facts: &[Facts; 2], measured: Option<u64>) -> Option<Self> {
        if answers.storage.initial_sync == InitialSync::Skip {
            return None;
        }
        // DRBD uses the size of the smaller device.
        let sizes = At::BOTH.map(|at| facts[at].size(&answers.nodes[at].device, answers.storage.create));
        let bytes = sizes[0]?.min(sizes[1]?);
        let bytes_per_second = measured.or_else(|| reported_link_speed(answers, facts)).unwrap_or(GIGABIT);
        Some(Self { bytes, bytes_per_second: bytes_per_second.max(1), measured: measured.is_some() })
    }

    /// The duration, provided that the disks keep up with the link.
    pub fn seconds(&self) -> u64 {
        self.bytes / self.bytes_per_second
    }

    /// Describes the estimate, such as `about 2 h 29 min: 1 TiB at 117 MB/s (measured)`.
    pub fn describe(&self) -> String {
        let rate = self.bytes_per_second;
        let how = if self.measured { "measured" } else { "not measured" };
        format!(
            "about {}: {} at {}.{} MB/s ({how}); slower if the disks are",
            duration(self.seconds()),
            device::bytes(self.bytes),
            rate / 1_000_000,
            rate % 1_000_000 / 100_000
        )
    }
}

/// The link speed in bytes per second: the lower of the speeds that the two nodes' network interfaces report.
pub fn reported_link_speed(answers: &Answers, facts: &[Facts; 2]) -> Option<u64> {
    let [first, second] = At::BOTH.map(|at| facts[at].link_bytes_per_second(answers.nodes[at].address));
    Some(first?.min(second?))
}

fn duration(seconds: u64) -> String {
    match (seconds / 3600, seconds / 60 % 60) {
        (0, 0) => format!("{} s", seconds.max(1)),
        (0, minutes) => format!("{minutes} min"),
        (hours, minutes) => format!("{hours} h {minutes} min"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::Create;
    use crate::diagnosis::preflight::samples;

    #[test]
    fn the_measured_link_counts_most() {
        let (mut answers, mut facts) = (samples::answers(), samples::facts());
        let copy = FirstCopy::expected(&answers, &facts, None).expect("an estimate");
        assert_eq!((copy.bytes, copy.bytes_per_second, copy.measured), (2 << 30, 125_000_000, false));
        assert_eq!(copy.describe(), "about 17 s: 2 GiB at 125.0 MB/s (not measured); slower if the disks are");
        facts[0].disks[0].parts[0].bytes = 1 << 40;
        facts[1].disks[0].parts[0].bytes = 1 << 40;
        let copy = FirstCopy::expected(&answers, &facts, Some(11_500_000)).expect("an estimate");
        assert_eq!(copy.describe(), "about 26 h 33 min: 1 TiB at 11.5 MB/s (measured); slower if the disks are");
        facts[1].links.clear();
        let copy = FirstCopy::expected(&answers, &facts, None).expect("an estimate");
        assert_eq!(copy.bytes_per_second, GIGABIT);
        answers.storage.initial_sync = InitialSync::Skip;
        assert_eq!(FirstCopy::expected(&answers, &facts, Some(11_500_000)), None);
    }

    #[test]
    fn a_partition_that_will_be_created_has_a_size_too() {
        let (mut answers, mut facts) = (samples::answers(), samples::facts());
        for facts in &mut facts {
            facts.disks[0].parts.clear();
            facts.disks[0].gaps = vec![crate::pair::facts::disk::Gap { start: 0, bytes: 5 << 30, last: true }];
        }
        let bytes = |answers: &Answers| FirstCopy::expected(answers, &facts, None).map(|copy| copy.bytes);
        assert_eq!(bytes(&answers), None);
        answers.storage.create = Create::Rest;
        assert_eq!(bytes(&answers), Some(5 << 30));
        answers.storage.create = Create::Bytes(1 << 30);
        assert_eq!(bytes(&answers), Some(1 << 30));
        assert_eq!(
            (duration(0), duration(90), duration(7300)),
            ("1 s".to_owned(), "1 min".to_owned(), "2 h 1 min".to_owned())
        );
    }
}
