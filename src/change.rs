//! Describes a change that an action would make, with its risk and progress.

use serde::{Deserialize, Serialize};

/// What an action would change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// One line, without the node's name: `write /etc/hosts`.
    pub summary: String,
    /// Unified diff of a file. Never set for a file that contains a secret.
    pub diff: Option<String>,
    /// What may be lost.
    pub risk: Risk,
    /// Progress, while waiting for the change to finish.
    pub progress: Option<Progress>,
}

impl Change {
    /// A change without diff, risk or progress.
    pub fn new(summary: impl Into<String>) -> Self {
        Self { summary: summary.into(), diff: None, risk: Risk::None, progress: None }
    }

    #[must_use]
    pub fn diff(mut self, diff: impl Into<String>) -> Self {
        self.diff = Some(diff.into());
        self
    }

    #[must_use]
    pub fn risk(mut self, risk: Risk) -> Self {
        self.risk = risk;
        self
    }

    #[must_use]
    pub fn progress(mut self, progress: Progress) -> Self {
        self.progress = Some(progress);
        self
    }
}

/// What a change puts at risk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Risk {
    None,
    /// The cluster's daemons restart.
    RestartsCluster,
    /// The node reboots.
    Reboots,
    /// The data on a device is lost; the user consented by naming the device.
    DestroysData,
}

/// The progress of a long-running change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Progress {
    /// 0 to 100, if known.
    pub percent: Option<f64>,
    /// Seconds left, if known.
    pub eta_seconds: Option<u64>,
    /// Rate or stage, for display: `27,400 K/sec`, `unpacking pacemaker`.
    pub detail: String,
}
