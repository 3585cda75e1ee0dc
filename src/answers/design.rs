//! The design of a pair (its storage layout and hypervisor), and the defaults for an answers file that omits them.
//!
//! Each of the two keys is resolved separately. A value in the file always applies. An omitted key takes the installed
//! pair's value, so that no default ever changes an installed pair. Only a new pair gets [`Design::RECOMMENDED`], or
//! [`Design::TUTORIAL`] on Ubuntu 7.10.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::settings::{ReferencedContent, Settings};
use super::{Answers, HypervisorKind, Layout};

/// The path of the layout in an answers file.
pub const LAYOUT: &str = "storage.layout";
/// The path of the hypervisor in an answers file.
pub const HYPERVISOR: &str = "hypervisor.kind";

/// How a pair mirrors its disks, and what runs its VMs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Design {
    pub layout: Layout,
    pub hypervisor: HypervisorKind,
}

impl Design {
    /// The default for a new pair. The table of fields has matching defaults.
    pub const RECOMMENDED: Self = Self { layout: Layout::DrbdPerVm, hypervisor: HypervisorKind::Kvm };

    /// Xen on OCFS2. Releases up to 0.3.0 defaulted to this design and did not record it, so it also applies to every
    /// record, revision and state folder that names no design.
    pub const TUTORIAL: Self = Self { layout: Layout::Ocfs2, hypervisor: HypervisorKind::Xen };

    /// Every design that an answers file can select.
    pub const ALL: [Self; 4] = [
        Self::TUTORIAL,
        Self { layout: Layout::Ocfs2, ..Self::RECOMMENDED },
        Self { layout: Layout::DrbdPerVm, ..Self::TUTORIAL },
        Self::RECOMMENDED,
    ];

    /// Parses the design stored in a record or a revision. A missing value falls back to [`Design::TUTORIAL`].
    pub fn stored(layout: Option<&str>, hypervisor: Option<&str>) -> Self {
        fn parse<T: DeserializeOwned>(word: Option<&str>) -> Option<T> {
            serde_json::from_value(word?.to_ascii_lowercase().into()).ok()
        }
        Self {
            layout: parse(layout).unwrap_or(Self::TUTORIAL.layout),
            hypervisor: parse(hypervisor).unwrap_or(Self::TUTORIAL.hypervisor),
        }
    }

    /// The layout and the hypervisor, spelled as in an answers file.
    pub fn words(self) -> [String; 2] {
        let words = [serde_json::json!(self.layout), serde_json::json!(self.hypervisor)];
        words.map(|word| word.as_str().unwrap_or_default().to_owned())
    }

    /// Whether the text of an answers file sets both keys, so that its meaning does not depend on the installed pair.
    pub fn is_named_in(text: &str) -> bool {
        let settings = Settings::of(text, &ReferencedContent::new());
        [LAYOUT, HYPERVISOR].iter().all(|key| settings.get(key).is_some())
    }
}

impl Answers {
    /// The design that these answers ask for.
    pub fn design(&self) -> Design {
        Design { layout: self.storage.layout, hypervisor: self.hypervisor.kind }
    }
}
