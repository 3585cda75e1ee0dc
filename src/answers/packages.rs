//! The section `packages`.

use serde::Serialize;

use super::load::read::{Reader, Section};
use super::load::value;

/// Where packages come from.
#[derive(Debug, Clone, Serialize)]
pub struct Packages {
    /// A URL that replaces the nodes' package sources during the install.
    pub mirror: Option<String>,
}

impl Reader<'_> {
    pub(super) fn packages(&mut self, file: &Section<'_>) -> Option<Packages> {
        let section = self.section(file, "packages");
        Some(Packages { mirror: self.take(&section, "mirror", value::mirror)? })
    }
}
