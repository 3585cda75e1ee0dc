//! What was acknowledged, what is on disk, and how long nothing was acknowledged: the figures of a drill.
//!
//! A write is acknowledged once fsync() has returned in the counter and hapair has received the acknowledgement. A
//! write is lost if it was acknowledged and is not on disk afterwards.

use crate::node::At;
use crate::run::outcome::Pause;

/// After this many seconds without an acknowledgement the service counts as down. The counter writes ten times a second.
pub const OUTAGE_SECONDS: f64 = 1.0;

/// A write that was acknowledged.
#[derive(Debug, Clone, PartialEq)]
pub struct Ack {
    /// The write's sequence number.
    pub number: u64,
    /// The index of the counter run that made the write.
    run: usize,
    /// The time of the write, in seconds since its node booted.
    uptime: f64,
}

/// One run of the counter, from a start until it stops.
#[derive(Debug, Clone, PartialEq)]
struct Run {
    id: String,
    node: At,
    /// hapair's clock minus the node's clock, in seconds. The fastest message gives the best estimate.
    offset: f64,
}

/// All acknowledgements, in the order in which they arrived.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Ledger {
    acks: Vec<Ack>,
    /// Runs of a counter that has been removed.
    gone: Vec<String>,
    runs: Vec<Run>,
}

impl Ledger {
    /// Forgets an earlier counter that was removed together with its file. Its acknowledgements can't be on disk any more and don't
    /// count, nor do those that arrive late.
    pub fn forget(&mut self) {
        self.gone.extend(self.runs.drain(..).map(|run| run.id));
        self.acks.clear();
    }

    /// Records a line in which a node acknowledges a write. `now` is the arrival time, in seconds since the drill
    /// started. Any other line is ignored, and a line that arrives twice counts once.
    pub fn record_ack(&mut self, node: At, line: &str, now: f64) {
        let words: Vec<&str> = line.split(' ').collect();
        let ["ack", number, "boot_id", id, "at", uptime] = words.as_slice() else { return };
        let (Ok(number), Ok(uptime)) = (number.parse::<u64>(), uptime.parse::<f64>()) else { return };
        if self.gone.iter().any(|gone| gone == id) {
            return;
        }
        let run = self.runs.iter().position(|run| run.id == *id).unwrap_or_else(|| {
            self.runs.push(Run { id: (*id).to_owned(), node, offset: f64::INFINITY });
            self.runs.len() - 1
        });
        self.runs[run].offset = self.runs[run].offset.min(now - uptime);
        let known = self.acks.iter().rev().find(|ack| ack.run == run).is_some_and(|last| last.number >= number);
        if !known {
            self.acks.push(Ack { number, run, uptime });
        }
    }

    fn at(&self, ack: &Ack) -> f64 {
        self.runs[ack.run].offset + ack.uptime
    }

    /// When the last write was acknowledged, and where.
    pub fn last(&self) -> Option<(f64, At)> {
        let last = self.acks.last()?;
        Some((self.at(last), self.runs[last.run].node))
    }

    /// How many writes were acknowledged between two times.
    pub fn count(&self, from: f64, to: f64) -> u64 {
        self.acks.iter().filter(|ack| (from..to).contains(&self.at(ack))).count() as u64
    }

    /// The nodes that acknowledged writes between two times, in order.
    pub fn nodes(&self, from: f64, to: f64) -> Vec<At> {
        // Order by counter run, since one run ends before the next starts. Single writes don't show the order, because
        // the clocks of two nodes can be compared only to within the latency of a message.
        let first = |run: usize| {
            let times = self.acks.iter().filter(|ack| ack.run == run).map(|ack| self.at(ack));
            times.filter(|at| (from..to).contains(at)).min_by(f64::total_cmp)
        };
        let mut starts: Vec<(f64, At)> =
            self.runs.iter().enumerate().filter_map(|(run, start)| Some((first(run)?, start.node))).collect();
        starts.sort_by(|one, other| one.0.total_cmp(&other.0));
        let mut nodes: Vec<At> = starts.into_iter().map(|(_, node)| node).collect();
        nodes.dedup();
        nodes
    }

    /// Pauses of at least [`OUTAGE_SECONDS`] between two times, each from the last acknowledgement before it to the first one after it.
    pub fn pauses(&self, from: f64, to: f64) -> Vec<Pause> {
        let mut times: Vec<f64> = self.acks.iter().map(|ack| self.at(ack)).collect();
        times.sort_by(f64::total_cmp);
        let before = times.iter().rev().copied().find(|at| *at < from).unwrap_or(from);
        let inside = times.into_iter().filter(|at| (from..to).contains(at));
        let mut pauses = Vec::new();
        let mut last = before;
        for at in inside.chain([to]) {
            if at - last >= OUTAGE_SECONDS {
                pauses.push(Pause { from: last.max(from), to: at });
            }
            last = at;
        }
        pauses
    }

    /// Acknowledged writes that are not on disk; consecutive ones form one [`Loss`].
    pub fn lost(&self, disk: &OnDisk) -> Vec<Loss> {
        let mut losses: Vec<(usize, Loss)> = Vec::new();
        for ack in self.acks.iter().filter(|ack| !disk.holds(&self.runs[ack.run].id, ack.number)) {
            let at = self.at(ack);
            match losses.last_mut() {
                Some((run, loss)) if *run == ack.run && loss.last + 1 == ack.number => {
                    (loss.last, loss.to) = (ack.number, at);
                }
                _ => {
                    let node = self.runs[ack.run].node;
                    losses.push((ack.run, Loss { first: ack.number, last: ack.number, node, from: at, to: at }));
                }
            }
        }
        losses.into_iter().map(|(_, loss)| loss).collect()
    }

    /// Describes the ranges of writes on disk, in file order. `name` returns the name of a node.
    pub fn describe(&self, disk: &OnDisk, name: impl Fn(At) -> String) -> String {
        let whose = |id: &str| {
            self.runs
                .iter()
                .find(|run| run.id == id)
                .map_or_else(|| "an unknown start of the counter".to_owned(), |run| name(run.node))
        };
        let ranges: Vec<String> =
            disk.ranges.iter().map(|(first, last, id)| format!("{first} to {last} of {}", whose(id))).collect();
        ranges.join(", ")
    }
}

/// Consecutive writes of one counter run that were acknowledged and are not on disk.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Loss {
    /// The sequence number of the first lost write.
    pub first: u64,
    /// The sequence number of the last lost write.
    pub last: u64,
    /// The node that made the writes.
    pub node: At,
    /// When the first lost write was acknowledged, in seconds since the drill started.
    pub from: f64,
    /// When the last lost write was acknowledged.
    pub to: f64,
}

impl Loss {
    /// The number of lost writes.
    pub fn count(&self) -> u64 {
        self.last - self.first + 1
    }
}

/// The counter's writes that are on disk.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OnDisk {
    /// The first and last sequence number of each range, and the id of the counter run that wrote it.
    ranges: Vec<(u64, u64, String)>,
    /// The number of lines that are not complete lines of the counter: torn by a power failure, or foreign. An
    /// acknowledged write among them counts as lost.
    pub torn: u64,
}

impl OnDisk {
    /// Parses the output of [`super::guest::on_disk`]. Fails if the text is malformed or incomplete.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut disk = Self::default();
        let mut whole = false;
        for line in text.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            match words.as_slice() {
                ["torn", lines] => {
                    disk.torn = lines.parse().map_err(|_| format!("the counter can't be read: {line}"))?;
                    whole = true;
                }
                [first, last, run] => match (first.parse(), last.parse()) {
                    (Ok(first), Ok(last)) => disk.ranges.push((first, last, (*run).to_owned())),
                    _ => return Err(format!("the counter can't be read: {line}")),
                },
                _ => return Err(format!("the counter can't be read: {line}")),
            }
        }
        if whole { Ok(disk) } else { Err("the counter could not be read completely".to_owned()) }
    }

    fn holds(&self, run: &str, number: u64) -> bool {
        self.ranges.iter().any(|(first, last, id)| id == run && (*first..=*last).contains(&number))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: &str = "aaaaaaaa-0000-0000-0000-000000000000";
    const B: &str = "bbbbbbbb-0000-0000-0000-000000000000";

    fn heard() -> Ledger {
        let mut ledger = Ledger::default();
        // The first node writes from 100.0 s after its boot. Each message arrives 0.02 s later, except for a late one.
        for tick in 0..20u32 {
            let late = if tick == 5 { 0.4 } else { 0.02 };
            let uptime = 100.0 + f64::from(tick) / 10.0;
            ledger.record_ack(At::First, &format!("ack {tick} boot_id {A} at {uptime:.2}"), uptime - 90.0 + late);
        }
        // After 12 s the second node takes over. It booted at another time.
        for tick in 20..40u32 {
            let uptime = 5.0 + f64::from(tick - 20) / 10.0;
            ledger.record_ack(At::Second, &format!("ack {tick} boot_id {B} at {uptime:.2}"), uptime + 18.92);
        }
        ledger
    }

    #[test]
    fn pauses_do_not_depend_on_the_clocks_of_the_nodes() {
        let ledger = heard();
        let pauses = ledger.pauses(0.0, 25.9);
        assert_eq!(pauses.len(), 2, "{pauses:?}");
        // No acknowledgement arrived before the counter started.
        assert!((pauses[0].to - 10.02).abs() < 0.01, "{pauses:?}");
        assert!((pauses[1].seconds() - 12.0).abs() < 0.05, "{pauses:?}");
        assert_eq!(ledger.nodes(0.0, 100.0), [At::First, At::Second]);
        assert_eq!(ledger.count(0.0, 100.0), 40);
        assert_eq!(ledger.count(11.0, 100.0), 30);
        assert_eq!(ledger.last().map(|(_, node)| node), Some(At::Second));
    }

    #[test]
    fn a_service_that_does_not_come_back_is_down_until_the_end() {
        let pauses = heard().pauses(20.0, 60.0);
        let last = pauses.last().expect("a pause");
        assert!((last.to - 60.0).abs() < f64::EPSILON && last.seconds() > 30.0, "{pauses:?}");
    }

    #[test]
    fn an_acknowledged_write_that_is_not_on_disk_is_lost() {
        let ledger = heard();
        let all = OnDisk::parse(&format!("0 19 {A}\n20 39 {B}\ntorn 0\n")).unwrap();
        assert_eq!(ledger.lost(&all), []);
        let numbers = |disk: &OnDisk| -> Vec<(u64, u64, At)> {
            ledger.lost(disk).iter().map(|loss| (loss.first, loss.last, loss.node)).collect()
        };
        let torn = OnDisk::parse(&format!("0 17 {A}\n18 39 {B}\ntorn 1\n")).unwrap();
        // 18 and 19 are on disk, but the second node wrote them. The first node's writes were lost, and their numbers
        // were reused.
        assert_eq!(numbers(&torn), [(18, 19, At::First)]);
        let described = ledger.describe(&torn, |at| format!("{at:?}"));
        assert_eq!(described, "0 to 17 of First, 18 to 39 of Second");
        let hole = OnDisk::parse(&format!("0 3 {A}\n5 19 {A}\n20 39 {B}\ntorn 0\n")).unwrap();
        assert_eq!(numbers(&hole), [(4, 4, At::First)]);
        assert!((ledger.lost(&hole)[0].from - 10.42).abs() < 0.01);
    }

    #[test]
    fn a_counter_that_was_removed_no_longer_counts() {
        let mut ledger = heard();
        ledger.forget();
        ledger.record_ack(At::First, &format!("ack 20 boot_id {A} at 102.00"), 12.0);
        assert_eq!(ledger.last(), None);
        ledger.record_ack(At::First, "ack 1 boot_id cccccccc-0000-0000-0000-000000000000 at 110.00", 20.0);
        let lost = ledger.lost(&OnDisk::default());
        assert_eq!((ledger.count(0.0, 100.0), lost.len(), lost[0].first, lost[0].count()), (1, 1, 1, 1));
    }

    #[test]
    fn a_line_that_arrives_twice_counts_once() {
        let mut ledger = heard();
        let before = ledger.clone();
        ledger.record_ack(At::Second, &format!("ack 25 boot_id {B} at 5.50"), 70.0);
        ledger.record_ack(At::Second, "alive", 71.0);
        ledger.record_ack(At::Second, "ack x boot_id y at z", 71.0);
        assert_eq!(ledger, before);
    }

    #[test]
    fn incomplete_output_of_the_counter_is_an_error() {
        assert!(OnDisk::parse("0 19 x\n").is_err());
        assert!(OnDisk::parse("awk: cannot open\n").is_err());
    }
}
