//! The users of the web page, their roles and their secrets.

pub mod accounts;
pub mod command;
mod grants;
mod store;

use super::Feature;
use crate::node::Pair;
use crate::run::setup::Setup;

pub(super) struct Hooks;

impl Feature for Hooks {
    fn before_commit(&self, next: &Setup, pair: &Pair) -> anyhow::Result<Vec<String>> {
        grants::withdraw(next, pair)
    }
}
