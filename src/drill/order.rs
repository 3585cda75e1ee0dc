//! A command of a drill, with the text that the user sees for it.

use crate::node::{At, Cmd};

/// A command on a node.
#[derive(Debug, Clone)]
pub struct DrillCommand {
    pub at: At,
    /// The command as you would type it, or a description where that is shorter.
    pub typed: String,
    pub cmd: Cmd,
}

impl DrillCommand {
    /// A command that is shown to the user as `typed`.
    pub fn new(at: At, typed: impl Into<String>, cmd: Cmd) -> Self {
        Self { at, typed: typed.into(), cmd }
    }

    /// A command that is shown as it is.
    pub fn plain(at: At, cmd: Cmd) -> Self {
        Self { at, typed: cmd.shown(), cmd }
    }
}
