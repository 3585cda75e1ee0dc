//! Compares the two copies of each mirror, and repairs blocks that differ.

pub mod command;
pub mod comparison;
pub mod node;
pub mod status;

use super::{Feature, Report};
use crate::diagnosis::status::CheckContext;

pub(super) struct Hooks;

impl Feature for Hooks {
    fn report(&self, seen: CheckContext<'_>, report: &mut Report) {
        status::report(seen, report);
    }
}
