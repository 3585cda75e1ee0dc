//! Draws the usage history of a VM or a node as SVG paths.

use std::fmt::Write as _;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use crate::command::status::figures::{percent, rate, size};
use crate::node::{At, Pair};
use crate::pair::metrics::history::{History, SPANS, Span, series};
use crate::pair::metrics::to_f64;

/// The height of a graph's `viewBox`. The width is the number of time slots.
const HEIGHT: f64 = 100.0;

struct Graph {
    title: &'static str,
    /// For each line, the index of its value in a time slot, and its name.
    lines: &'static [(usize, &'static str)],
    words: fn(f64) -> String,
    /// The minimum of the graph's top value, so that an idle guest's noise does not look like peaks.
    least: f64,
}

const MACHINE_GRAPHS: &[Graph] = &[
    Graph { title: "Processor", lines: &[(0, "")], words: percent, least: 1.0 },
    Graph { title: "Memory", lines: &[(1, "")], words: size, least: 1_048_576.0 },
    Graph { title: "Disks", lines: &[(2, "read"), (3, "written")], words: rate, least: 65_536.0 },
    Graph { title: "Network", lines: &[(4, "received"), (5, "sent")], words: rate, least: 65_536.0 },
];

const POOL_GRAPHS: &[Graph] = &[Graph { title: "Pool", lines: &[(0, "used"), (1, "size")], words: size, least: 1.0 }];

/// The VM or node that the graphs describe.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    Vm(String),
    /// The node's index.
    Node(usize),
}

/// The graphs for each time span. A node that does not respond leaves gaps.
pub(super) fn read(pair: &Pair, subject: &Subject) -> Value {
    let of = |at: At, name: &str| {
        pair.at(at).exec(&History::read(name)).map(|it| History::parse(&it.text())).unwrap_or_default()
    };
    let sources = match subject {
        Subject::Vm(name) => vec![(At::both(|at| of(at, &format!("vm-{name}"))).to_vec(), MACHINE_GRAPHS)],
        Subject::Node(number) => [("node", MACHINE_GRAPHS), ("pool", POOL_GRAPHS)]
            .map(|(name, graphs)| (vec![of(At::BOTH[*number], name)], graphs))
            .to_vec(),
    };
    let now = Timestamp::now().as_second();
    let spans = SPANS.map(|span| {
        let times = &times(span, now);
        let axis = [0, 1, 2, 3].map(|third| &times[third * (span.slots - 1) / 3]);
        let drawn = sources.iter().flat_map(|(histories, graphs)| {
            let slots = series(histories, span, now);
            graphs.iter().filter_map(move |graph| graph.draw(&slots, times))
        });
        json!({"name": span.name, "width": span.slots, "axis": axis, "graphs": drawn.collect::<Vec<_>>()})
    });
    json!(spans)
}

/// The time at which each slot begins, as text.
fn times(span: Span, now: i64) -> Vec<String> {
    let format = if span.name == "month" { "%b %-d, %H:%M" } else { "%H:%M" };
    let text = |back: i64| {
        let time = Timestamp::from_second((now / span.seconds - back) * span.seconds).unwrap_or_default();
        time.to_zoned(TimeZone::system()).strftime(format).to_string()
    };
    let mut all: Vec<String> = (0..).take(span.slots).map(text).collect();
    all.reverse();
    all
}

impl Graph {
    fn draw(&self, slots: &[Option<[f64; 6]>], times: &[String]) -> Option<Value> {
        let last = slots.iter().rev().flatten().next()?;
        let values = |place: usize| slots.iter().flatten().map(move |slot| slot[place]);
        let highest = self.lines.iter().flat_map(|(place, _)| values(*place)).fold(self.least, f64::max);
        let top = highest.log2().ceil().exp2();
        let line = |(place, name): &(usize, &str)| {
            let peak = values(*place).fold(0.0, f64::max);
            json!({"name": name, "path": path(slots, *place, top), "last": (self.words)(last[*place]), "peak": (self.words)(peak)})
        };
        let reading = |(slot, time): (&Option<[f64; 6]>, &String)| {
            let value = |slot: [f64; 6]| {
                let parts = self.lines.iter().map(|(place, name)| format!("{name} {}", (self.words)(slot[*place])));
                parts.collect::<Vec<_>>().join(", ")
            };
            format!("{time}: {}", slot.map_or("no sample".to_owned(), value).trim())
        };
        Some(json!({
            "title": self.title,
            "top": (self.words)(top),
            "lines": self.lines.iter().map(line).collect::<Vec<_>>(),
            "readings": slots.iter().zip(times).map(reading).collect::<Vec<_>>().join("|"),
        }))
    }
}

/// The SVG path of one line, with gaps where no node has a sample.
fn path(slots: &[Option<[f64; 6]>], place: usize, top: f64) -> String {
    let (mut text, mut is_down) = (String::new(), false);
    for (left, slot) in (0..).map(to_f64).zip(slots) {
        if let Some(y) = slot.map(|values| HEIGHT - values[place] / top * HEIGHT) {
            let _ = if is_down { write!(text, "L{} {y:.1}", left + 1.0) } else { write!(text, "M{left} {y:.1}h1") };
        }
        is_down = slot.is_some();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_stays_a_gap_and_nothing_leaves_the_frame() {
        let slots = [Some([0.5; 6]), Some([1.0; 6]), None, Some([0.0; 6]), None];
        let graph = MACHINE_GRAPHS[0].draw(&slots, &["1", "2", "3"].map(str::to_owned)).expect("a graph");
        assert_eq!(graph["readings"], "1: 50 %|2: 100 %|3: no sample");
        assert_eq!(
            graph["lines"][0],
            json!({"name": "", "path": "M0 50.0h1L2 0.0M3 100.0h1", "last": "0 %", "peak": "100 %"})
        );
        assert_eq!(MACHINE_GRAPHS[0].draw(&[None], &[]), None);
    }
}
