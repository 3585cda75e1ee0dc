//! The reasons for which an action is refused.

use serde::Serialize;

use crate::node::At;

/// Why an action must not run, or can no longer succeed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Refusal {
    /// Determines the exit code.
    pub kind: RefusalKind,
    /// What was found, where, and how large it is.
    pub what: String,
    /// What to do next.
    pub next: String,
    /// Name of the check under which `hapair check` reports the refusal; `step` if only the step itself performs the
    /// check.
    #[serde(skip)]
    pub check: &'static str,
    /// The part of each node, if the refusal is about both nodes and the next steps differ.
    #[serde(skip)]
    pub parts: Vec<Part>,
}

/// One node's part of a refusal that is about both nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    pub at: At,
    /// Name of the check, as in [`Refusal::check`].
    pub check: &'static str,
    /// What was found there.
    pub what: String,
    /// What to do there.
    pub next: String,
}

impl Refusal {
    /// A refusal that is reported under the check `consent` if consent is missing, and otherwise under `step`.
    pub fn new(kind: RefusalKind, what: impl Into<String>, next: impl Into<String>) -> Self {
        let check = if kind == RefusalKind::Consent { "consent" } else { "step" };
        Self { kind, what: what.into(), next: next.into(), check, parts: Vec::new() }
    }

    /// Limits the refusal of an action on both nodes to one of them.
    #[must_use]
    pub fn only(self, at: At, name: &str) -> Self {
        let part = Part { at, check: self.check, what: self.what, next: self.next.clone() };
        Self { what: format!("{name}: {}", part.what), parts: vec![part], ..self }
    }

    /// Combines the refusals of both nodes.
    #[must_use]
    pub fn and(mut self, other: Self, names: [&str; 2]) -> Self {
        let same = self.next == other.next;
        Self {
            kind: if self.kind == other.kind { self.kind } else { RefusalKind::Preflight },
            what: format!("{}\n{}", self.what, other.what),
            check: if self.kind == RefusalKind::Consent { other.check } else { self.check },
            // If the next step is the same for both nodes, it is reported only once.
            parts: if same {
                Vec::new()
            } else {
                self.parts.extend(other.parts);
                self.parts
            },
            next: if same { self.next } else { format!("{}: {}\n{}: {}", names[0], self.next, names[1], other.next) },
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum RefusalKind {
    /// A device holds data, and the answers don't name the device (exit code 6).
    Consent,
    /// A node does not meet the requirements (exit code 4).
    Preflight,
    /// While hapair was waiting, it became clear that the goal can't be reached (exit code 1).
    Failed,
}
