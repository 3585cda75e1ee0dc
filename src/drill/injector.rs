//! Fault injection at the machines themselves. A drill on a real pair has no injector, and causes its faults by
//! commands on the nodes. A rehearsal has an injector that can disconnect the cables.

use std::fmt;

use anyhow::Result;

/// The connections that an injector can unplug.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Plug {
    /// The cables between the nodes, of both links.
    Links,
    /// The connections of both nodes' BMCs.
    Bmcs,
}

impl Plug {
    pub const ALL: [Plug; 2] = [Plug::Links, Plug::Bmcs];
}

/// Describes the unplugging for the user.
impl fmt::Display for Plug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Plug::Links => "the cables of both links are pulled by hand",
            Plug::Bmcs => "the plugs of both nodes' BMCs are pulled by hand",
        })
    }
}

/// Causes faults at the machines themselves, instead of by commands on the nodes.
pub trait FaultInjector {
    /// Whether this injector can unplug connections. If not, commands on the nodes do the same job.
    fn can_unplug(&self) -> bool {
        false
    }

    /// Unplugs a connection, or plugs it back in if `up` is true.
    fn set(&mut self, _plug: Plug, _up: bool) -> Result<()> {
        Ok(())
    }

    /// Called repeatedly while the drill waits for something.
    fn on_wait(&mut self) -> Result<()> {
        Ok(())
    }
}

/// The injector for a real pair, which does nothing.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoInjector;

impl FaultInjector for NoInjector {}
