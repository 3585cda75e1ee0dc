//! Something that is wrong, with the commands that fix it and their risks. hapair never runs them by itself: most of them
//! need somebody who knows what happened.

mod kind;

use serde::Serialize;

pub use self::kind::{Kind, Property};

/// Something that is wrong.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Trouble {
    /// Its kind.
    #[serde(rename = "name")]
    pub kind: Kind,
    /// The node, if it is about one node.
    pub node: Option<String>,
    /// The cluster's resource or clone, or the node's disk, array, file system, bridge or link, if it is about one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// Description.
    pub what: String,
    /// The commands that fix it, in this order.
    pub mend: Vec<Mend>,
    /// The trouble that causes this one; both end together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub because: Option<Cause>,
}

/// The trouble that causes another one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Cause {
    /// Its kind.
    #[serde(rename = "name")]
    pub kind: Kind,
    /// The node that it is about, if it is about one.
    pub node: Option<String>,
    /// The resource that it is about, if it is about one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
}

/// A command that fixes something.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Mend {
    /// Where to run it.
    pub on: String,
    /// The command, or what to do by hand.
    pub command: String,
    /// What can go wrong, or what it costs.
    pub risk: String,
    /// The name that the command asks for before it acts.
    #[serde(skip)]
    pub confirm: Option<String>,
}

/// Stands for the options with which a hapair command finds this pair.
pub const PAIR_OPTIONS: &str = "--answers FILE";

impl Trouble {
    /// How its consequences refer to it.
    pub fn as_cause(&self) -> Cause {
        Cause { kind: self.kind, node: self.node.clone(), resource: self.resource.clone() }
    }

    pub(super) fn new(kind: Kind, node: Option<&str>, what: impl Into<String>) -> Self {
        Self { kind, node: node.map(str::to_owned), resource: None, what: what.into(), mend: Vec::new(), because: None }
    }

    pub(super) fn mend(mut self, on: &str, command: impl Into<String>, risk: &str) -> Self {
        self.mend.push(Mend { on: on.to_owned(), command: command.into(), risk: risk.to_owned(), confirm: None });
        self
    }

    /// Names the cluster's resource that it is about.
    pub(super) fn about(self, resource: &str) -> Self {
        Self { resource: Some(resource.to_owned()), ..self }
    }

    /// Adds one of hapair's own commands.
    pub(super) fn hapair(self, command: &str, risk: &str) -> Self {
        self.mend("here", format!("hapair {command} {PAIR_OPTIONS}"), risk)
    }

    /// Notes the name that the last command asks for.
    pub(super) fn confirmed_by(mut self, name: &str) -> Self {
        if let Some(mend) = self.mend.last_mut() {
            mend.confirm = Some(name.to_owned());
        }
        self
    }

    /// Adds a command without a risk.
    pub(super) fn safe(self, on: &str, command: impl Into<String>) -> Self {
        self.mend(on, command, "none")
    }

    /// Adds a command that only shows what is wrong.
    pub(super) fn look(self, on: &str, command: impl Into<String>) -> Self {
        self.mend(on, command, "none: read-only")
    }
}
