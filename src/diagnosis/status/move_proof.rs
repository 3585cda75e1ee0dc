//! Whether live migration between the nodes has been tested, according to the records of
//! `templates/kvm/prove-move.tera`.

use serde::Serialize;

use super::CheckContext;
use super::problem::{Kind, Problem};
use crate::time;

/// The result of the live migration test. The variants are ordered from best to worst.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum MigrationTest {
    /// A guest has migrated to the peer and back.
    Proved {
        /// Time of the test: RFC 3339, UTC.
        date: String,
        /// Seconds from the guest's start until it had migrated back.
        seconds: u64,
    },
    /// At least one node has never been tested.
    Never,
    /// A node's mainboard or UUID has changed since the test.
    Void,
    /// The last attempt failed.
    Failed {
        date: String,
        /// libvirt's error message.
        why: String,
    },
}

impl MigrationTest {
    /// The worse of the two nodes' states; `None` if neither node has the test script, as under Xen.
    pub(super) fn of(seen: CheckContext<'_>) -> Option<Self> {
        let parse = |line: &String| match line.splitn(3, ' ').collect::<Vec<_>>()[..] {
            ["proved", date, seconds] => Self::Proved { date: date.to_owned(), seconds: seconds.parse().unwrap_or(0) },
            ["failed", date, ref why @ ..] => Self::Failed { date: date.to_owned(), why: why.concat() },
            ["void"] => Self::Void,
            _ => Self::Never,
        };
        seen.reached().filter_map(|(_, node)| node.notes.get("move-proof")).map(parse).max()
    }

    /// Describes the state, for display after "live move:".
    pub fn describe(&self) -> String {
        match self {
            Self::Proved { date, seconds } => {
                format!("proved on {}, there and back in {seconds} s", time::reformat(date))
            }
            Self::Never => "NOT PROVED: it was never tried".to_owned(),
            Self::Void => "NOT PROVED: a node's mainboard or its UUID for libvirt has changed since".to_owned(),
            Self::Failed { date, why } => format!("FAILED on {}: {why}", time::reformat(date)),
        }
    }

    pub(super) fn problem(&self) -> Option<Problem> {
        let problem = Problem::new(Kind::MoveNotProved, None, format!("live move: {}", self.describe()));
        let risk = "none: it gives equal nodes different UUIDs, and moves a small guest of its own";
        (!matches!(self, Self::Proved { .. })).then(|| problem.hapair("install", risk))
    }
}
