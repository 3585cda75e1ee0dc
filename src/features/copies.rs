//! Compares the two copies of each mirror, and repairs blocks that differ.

pub mod command;
pub mod comparison;
pub mod node;
pub mod status;

use super::Feature;

pub(super) static HOOKS: Feature = Feature { report: status::report, ..Feature::NONE };
