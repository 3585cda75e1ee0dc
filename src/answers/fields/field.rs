//! A row of the table of keys.

use crate::answers::load::form::{self, Form};

/// The description of one key of the answers file.
#[derive(Debug)]
pub struct Field {
    /// The key's path, such as `nodes[].ssh`.
    pub path: &'static str,
    pub kind: Kind,
    pub need: Requirement,
    /// The value must not be shown.
    pub secret: bool,
    /// The key's description for the user.
    pub doc: &'static str,
}

/// Whether a key must be given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requirement {
    Required,
    /// Required under this condition.
    When(&'static str),
    /// Optional, with this default.
    Default(&'static str),
    /// Optional, without a default.
    Optional,
}

/// The type of a key's value.
#[derive(Debug, Clone, Copy)]
pub enum Kind {
    /// A mapping.
    Section,
    /// A list of mappings.
    Sections,
    /// A single value.
    Text(&'static Form),
    /// A list of single values.
    Texts(&'static Form),
}

impl Kind {
    /// Describes the type for messages such as "expected ..., found a list".
    pub fn expects(&self) -> String {
        match self {
            Kind::Section => "a mapping (keys with values)".to_owned(),
            Kind::Sections => "a list of mappings, each beginning with `- `".to_owned(),
            Kind::Text(form) => form.expects.to_owned(),
            Kind::Texts(form) => format!("a list, each item {}", form.expects),
        }
    }
}

pub(crate) const fn field(path: &'static str, kind: Kind, need: Requirement, doc: &'static str) -> Field {
    Field { path, kind, need, secret: false, doc }
}

pub(crate) const fn text(path: &'static str, form: &'static Form, need: Requirement, doc: &'static str) -> Field {
    field(path, Kind::Text(form), need, doc)
}

pub(crate) const fn secret(path: &'static str, need: Requirement, doc: &'static str) -> Field {
    Field { path, kind: Kind::Text(&form::SECRET), need, secret: true, doc }
}
