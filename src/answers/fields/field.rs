//! A row of the table of keys.

use crate::answers::load::form::{self, Form};

/// One key.
#[derive(Debug)]
pub struct Field {
    /// Its path, such as `nodes[].ssh`.
    pub path: &'static str,
    /// What its value looks like.
    pub kind: Kind,
    /// Whether it must be given.
    pub need: Need,
    /// The value must not be shown.
    pub secret: bool,
    /// One sentence: what it is for.
    pub doc: &'static str,
}

/// Whether a key must be given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// Always.
    Required,
    /// Under this condition.
    When(&'static str),
    /// No; this is the default.
    Default(&'static str),
    /// No, and there is no default.
    Optional,
}

/// What a value looks like.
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
    /// In words, for "expected ..., found a list".
    pub fn expects(&self) -> String {
        match self {
            Kind::Section => "a mapping (keys with values)".to_owned(),
            Kind::Sections => "a list of mappings, each beginning with `- `".to_owned(),
            Kind::Text(form) => form.expects.to_owned(),
            Kind::Texts(form) => format!("a list, each item {}", form.expects),
        }
    }
}

pub(super) const fn field(path: &'static str, kind: Kind, need: Need, doc: &'static str) -> Field {
    Field { path, kind, need, secret: false, doc }
}

pub(super) const fn text(path: &'static str, form: &'static Form, need: Need, doc: &'static str) -> Field {
    field(path, Kind::Text(form), need, doc)
}

pub(super) const fn secret(path: &'static str, need: Need, doc: &'static str) -> Field {
    Field { path, kind: Kind::Text(&form::SECRET), need, secret: true, doc }
}
