//! The design of a pair: its layout and its hypervisor, and what an answers file means that leaves them out.
//!
//! The rule holds for each of the two keys separately. A key that the file names counts. A key that it leaves out means what the pair
//! has, so that no default ever changes an installed pair. Only a new pair gets [`Design::RECOMMENDED`], or [`Design::TUTORIAL`] on
//! Ubuntu 7.10.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::settings::{Named, Settings};
use super::{Answers, HypervisorKind, Layout};

/// The path of the layout in an answers file.
pub const LAYOUT: &str = "storage.layout";
/// The path of the hypervisor in an answers file.
pub const HYPERVISOR: &str = "hypervisor.kind";

/// How a pair mirrors its disks, and what runs its VMs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Design {
    /// How the disks are mirrored.
    pub layout: Layout,
    /// What runs the VMs.
    pub hypervisor: HypervisorKind,
}

impl Design {
    /// What a new pair gets. The table of fields has the same defaults.
    pub const RECOMMENDED: Self = Self { layout: Layout::DrbdPerVm, hypervisor: HypervisorKind::Kvm };

    /// Xen on OCFS2. It was the default up to release 0.3.0, which noted the design nowhere. So it is also the design of every
    /// record, revision and state folder that names none.
    pub const TUTORIAL: Self = Self { layout: Layout::Ocfs2, hypervisor: HypervisorKind::Xen };

    /// Every design that an answers file can select.
    pub const ALL: [Self; 4] = [
        Self::TUTORIAL,
        Self { layout: Layout::Ocfs2, ..Self::RECOMMENDED },
        Self { layout: Layout::DrbdPerVm, ..Self::TUTORIAL },
        Self::RECOMMENDED,
    ];

    /// The design that a record or a revision names with these words. A word that is absent means that of [`Design::TUTORIAL`].
    pub fn stored(layout: Option<&str>, hypervisor: Option<&str>) -> Self {
        fn parse<T: DeserializeOwned>(word: Option<&str>) -> Option<T> {
            serde_json::from_value(word?.to_ascii_lowercase().into()).ok()
        }
        Self {
            layout: parse(layout).unwrap_or(Self::TUTORIAL.layout),
            hypervisor: parse(hypervisor).unwrap_or(Self::TUTORIAL.hypervisor),
        }
    }

    /// The words for the layout and for the hypervisor, as an answers file has them.
    pub fn words(self) -> [String; 2] {
        let words = [serde_json::json!(self.layout), serde_json::json!(self.hypervisor)];
        words.map(|word| word.as_str().unwrap_or_default().to_owned())
    }

    /// Whether a text of answers names both keys, and so means the same for every pair.
    pub fn is_named_in(text: &str) -> bool {
        let settings = Settings::of(text, &Named::new());
        [LAYOUT, HYPERVISOR].iter().all(|key| settings.get(key).is_some())
    }
}

impl Answers {
    /// The design that these answers ask for.
    pub fn design(&self) -> Design {
        Design { layout: self.storage.layout, hypervisor: self.hypervisor.kind }
    }
}
