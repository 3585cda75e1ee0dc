//! A problem, with the commands that fix it and their risks. hapair never runs these commands by itself, because most
//! of them need an administrator who knows what happened.

mod kind;

use serde::Serialize;

pub use self::kind::{Kind, Property};

/// A problem found on a running pair.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Problem {
    #[serde(rename = "name")]
    pub kind: Kind,
    /// The affected node, if the problem concerns a single node.
    pub node: Option<String>,
    /// The affected cluster resource or clone, or the node's affected disk, array, file system, bridge or link, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    pub what: String,
    /// The remedies, in the order in which to run them.
    #[serde(rename = "mend")]
    pub remedies: Vec<Remedy>,
    /// The root cause, if this problem follows from another and ends together with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub because: Option<Cause>,
}

/// Identifies the problem that causes another problem.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Cause {
    #[serde(rename = "name")]
    pub kind: Kind,
    /// The affected node, if any.
    pub node: Option<String>,
    /// The affected resource, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
}

/// A remedy: one command that helps to diagnose or fix a problem.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Remedy {
    /// Where to run the command.
    pub on: String,
    /// The command, or what to do by hand.
    pub command: String,
    /// What can go wrong, or what the command costs.
    pub risk: String,
    /// The name that the command asks for before it acts.
    #[serde(skip)]
    pub confirm: Option<String>,
}

/// Placeholder for the options with which a hapair command finds this pair.
pub const PAIR_OPTIONS: &str = "--answers FILE";

impl Problem {
    /// The reference to this problem that its consequences store in `because`.
    pub fn as_cause(&self) -> Cause {
        Cause { kind: self.kind, node: self.node.clone(), resource: self.resource.clone() }
    }

    pub(crate) fn new(kind: Kind, node: Option<&str>, what: impl Into<String>) -> Self {
        Self {
            kind,
            node: node.map(str::to_owned),
            resource: None,
            what: what.into(),
            remedies: Vec::new(),
            because: None,
        }
    }

    pub(crate) fn remedy(mut self, on: &str, command: impl Into<String>, risk: &str) -> Self {
        self.remedies.push(Remedy { on: on.to_owned(), command: command.into(), risk: risk.to_owned(), confirm: None });
        self
    }

    /// Sets the affected resource.
    pub(crate) fn about(self, resource: &str) -> Self {
        Self { resource: Some(resource.to_owned()), ..self }
    }

    /// Adds one of hapair's own commands.
    pub(crate) fn hapair(self, command: &str, risk: &str) -> Self {
        self.remedy("here", format!("hapair {command} {PAIR_OPTIONS}"), risk)
    }

    /// Records the name that the most recently added command asks for as confirmation.
    pub(crate) fn confirmed_by(mut self, name: &str) -> Self {
        if let Some(remedy) = self.remedies.last_mut() {
            remedy.confirm = Some(name.to_owned());
        }
        self
    }

    /// Adds a command without a risk.
    pub(crate) fn safe(self, on: &str, command: impl Into<String>) -> Self {
        self.remedy(on, command, "none")
    }

    /// Adds a read-only diagnostic command.
    pub(crate) fn diagnostic(self, on: &str, command: impl Into<String>) -> Self {
        self.remedy(on, command, "none: read-only")
    }
}
