//! The list `fix`: what hapair may repair on the nodes, instead of only warning about it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::load::form;
use super::load::read::{Reader, Section};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Fix {
    /// Replace the installer's DVD with Debian's package sources.
    Sources,
    /// Set up an NTP client.
    Clock,
    /// Prevent the machine from suspending.
    Sleep,
    /// Load the watchdog driver.
    Watchdog,
}

impl Fix {
    pub const ALL: [Self; 4] = [Self::Sources, Self::Clock, Self::Sleep, Self::Watchdog];

    /// The fix's name in the answers file.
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
