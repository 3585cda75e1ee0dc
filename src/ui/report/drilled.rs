//! Shows the results of a drill.

use super::words::{count, duration};
use crate::run::outcome::{Outcome, Verdict};

/// The result of one part, as lines.
pub fn lines(outcome: &Outcome) -> Vec<String> {
    match &outcome.verdict {
        Verdict::Skipped(why) => vec![format!("{}: skipped: {why}", outcome.part)],
        verdict => {
            let mut lines = vec![
                format!(
                    "{}: {}: {} without service, {} writes acknowledged, {} lost",
                    outcome.part,
                    verdict.word(),
                    precise(outcome.seconds_without_service),
                    outcome.acknowledged,
                    outcome.lost
                ),
                format!("  service: {}", outcome.served_by.join(", then ")),
            ];
            if let Verdict::Failed(why) = verdict {
                lines.extend(why.iter().map(|why| format!("  failed: {why}")));
            }
            lines.extend(outcome.moved.iter().map(|moved| format!("  moved: {moved}")));
            if !outcome.booted.is_empty() {
                lines.push(format!("  rebooted: {}", outcome.booted.join(", ")));
            }
            lines.extend(outcome.fenced.iter().map(|fenced| format!("  fenced: {fenced}")));
            lines.extend(outcome.takeover.map(|takeover| format!("  failover: {}", takeover.describe())));
            lines.extend(outcome.drbd.iter().chain(&outcome.ocfs2).map(|line| format!("  {line}")));
            if let Some(seconds) = outcome.redundant_after {
                lines.push(format!("  fully redundant again after {}", duration(seconds)));
            }
            lines
        }
    }
}

/// Seconds with one decimal up to a minute, then like [`duration`].
pub fn precise(seconds: f64) -> String {
    if seconds < 60.0 { format!("{seconds:.1} s") } else { duration(seconds) }
}

/// A table of all parts, for the end of a drill.
pub fn table(outcomes: &[Outcome]) -> Vec<String> {
    let mut lines = vec![format!(
        "{:17} {:8} {:>16} {:>13} {:>5} {:>15}",
        "part", "", "without service", "acknowledged", "lost", "redundant after"
    )];
    lines.extend(outcomes.iter().map(|outcome| {
        if let Verdict::Skipped(why) = &outcome.verdict {
            return format!("{:17} skipped  {why}", outcome.part.id());
        }
        let redundant = outcome.redundant_after.map_or_else(|| "not".to_owned(), duration);
        format!(
            "{:17} {:8} {:>16} {:>13} {:>5} {redundant:>15}",
            outcome.part.id(),
            outcome.verdict.word(),
            precise(outcome.seconds_without_service),
            outcome.acknowledged,
            outcome.lost
        )
    }));
    lines
}

/// The summary that follows the headline at the end of a drill.
pub(super) fn ended(passed: bool, parts: &[Outcome], report: Option<&String>) -> Vec<String> {
    let mut lines: Vec<String> = table(parts).into_iter().map(|line| format!("  {line}")).collect();
    lines.push(match parts.iter().filter(|part| !part.passed()).count() {
        _ if passed => "Every part passed, and no acknowledged write was lost.".to_owned(),
        0 => "Not every part was run.".to_owned(),
        others => format!("{} did not pass.", count(others, "part")),
    });
    lines.extend(report.map(|path| format!("Report: {path}")));
    lines
}
