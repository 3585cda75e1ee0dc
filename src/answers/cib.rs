//! The section `cib`.

use serde::Serialize;

use super::load::read::{Reader, Section};
use super::load::value;

/// A Pacemaker score: a number or INFINITY, as written in the CIB.
pub type Score = String;

/// Cluster properties that users may want to tune.
#[derive(Debug, Clone, Serialize)]
pub struct Cib {
    /// `resource-stickiness`.
    pub stickiness: Score,
    /// `default-resource-failure-stickiness` of Heartbeat 2; elsewhere `migration-threshold`.
    pub failure_stickiness: Score,
}

impl Cib {
    /// Whether a VM fails back to its preferred node. The preference has the score 100.
    pub fn fails_back(&self) -> bool {
        self.stickiness.parse::<i64>().is_ok_and(|score| score < 100)
    }
}

impl Reader<'_> {
    pub(super) fn cib(&mut self, file: &Section<'_>) -> Option<Cib> {
        let section = self.section(file, "cib");
        let stickiness = self.take(&section, "stickiness", value::stickiness);
        let failure_stickiness = self.take(&section, "failure_stickiness", value::failure_stickiness);
        Some(Cib { stickiness: stickiness?, failure_stickiness: failure_stickiness? })
    }
}
