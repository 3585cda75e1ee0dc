//! Breaks the duration of a failover down into stages, from the survivor's journal.

use crate::node::Cmd;
use crate::run::outcome::Failover;

/// The read for [`parse`], which covers the last `seconds` of the journal.
pub fn read(seconds: f64) -> Cmd {
    Cmd::read_sh(include_str!("takeover.sh"), [format!("{:.0}", seconds + 10.0)])
}

/// Parses the output of [`read`]. `ago`: seconds from the fault until the output arrived. `services`: the VMs and the
/// counter. Returns `None` if no node was fenced.
pub fn parse(text: &str, ago: f64, services: &[&str]) -> Option<Failover> {
    let mut stages: Vec<(&str, f64, &str)> = Vec::new();
    for line in text.lines() {
        let mut words = line.split(' ');
        stages.push((words.next()?, words.next()?.parse().ok()?, words.next().unwrap_or_default()));
    }
    let zero = stages.pop().filter(|(stage, ..)| *stage == "now")?.1 - ago;
    let after = |from: f64| {
        stages.iter().map(move |(stage, time, name)| (*stage, time - zero, *name)).filter(move |it| it.1 >= from)
    };
    let first = |wanted: &str, from: f64| after(from).find(|it| it.0 == wanted).map(|it| it.1);
    let lost = first("lost", 0.0)?;
    let fenced = first("fenced", lost)?;
    // Events after the next loss of a node belong to the next fault, or to the recovery.
    let end = first("lost", fenced).unwrap_or(f64::MAX);
    let starts =
        after(fenced).filter(|(stage, time, name)| *stage == "started" && *time < end && services.contains(name));
    let started = starts.map(|it| it.1).next_back();
    let promoted = first("promoted", fenced).filter(|time| Some(*time) <= started);
    let writing = after(0.0).filter(|it| it.0 == "writing" && it.1 < end).map(|it| it.1).next_back();
    Some(Failover { lost, fenced, promoted, started, writing })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stages_count_from_the_fault_and_end_with_the_next_one() {
        let text = "started 95.0 web\nlost 105.0\nfenced 109.0\nstarted 109.5 fence-node2\nwriting 110.0\npromoted 111.0\n\
                    started 113.0 web\nlost 190.0\nstarted 195.0 web\nnow 200.0\n";
        let takeover =
            Failover { lost: 5.0, fenced: 9.0, promoted: Some(11.0), started: Some(13.0), writing: Some(10.0) };
        assert_eq!(parse(text, 100.0, &["web"]), Some(takeover));
        // A node that was shut down leaves without being fenced.
        assert_eq!(parse("lost 105.0\nnow 200.0\n", 100.0, &["web"]), None);
    }
}
