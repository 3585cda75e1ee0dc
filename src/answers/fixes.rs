//! The list `fix`: what hapair may repair on the nodes, instead of warning of it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::load::form;
use super::load::read::{Reader, Section};

/// One repair.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Fix {
    /// Debian's own package sources take the place of the installer's DVD.
    Sources,
    /// An NTP client runs.
    Clock,
    /// The machine can't suspend.
    Sleep,
    /// The driver of its watchdog is loaded.
    Watchdog,
}

impl Fix {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Sources, Self::Clock, Self::Sleep, Self::Watchdog];

    /// As in the answers.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sources => "sources",
            Self::Clock => "clock",
            Self::Sleep => "sleep",
            Self::Watchdog => "watchdog",
        }
    }
}

impl Reader<'_> {
    pub(super) fn fixes(&mut self, file: &Section<'_>) -> BTreeSet<Fix> {
        let names = self.texts(file, "fix", |text| form::FIX.choice(text));
        if self.legacy && !names.is_empty() {
            self.problem(file.place("fix"), "fix", "hapair repairs nothing on ubuntu-7.10; delete this list");
        }
        Fix::ALL.into_iter().filter(|fix| names.iter().any(|got| got.value == fix.name())).collect()
    }
}
