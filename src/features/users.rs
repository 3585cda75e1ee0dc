//! The users of the web page, their roles and their secrets.

pub mod accounts;
pub mod command;
mod grants;
mod store;

use super::Feature;

pub(super) static HOOKS: Feature = Feature { before_commit: grants::withdraw, ..Feature::NONE };
