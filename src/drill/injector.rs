//! A hand at the machines themselves. A drill on a real pair has none and causes its faults by commands on the nodes; a rehearsal has
//! one that can pull the cables.

use std::fmt;

use anyhow::Result;

/// What can be pulled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Plug {
    /// The cables between the nodes, of both links.
    Links,
    /// The connections of both nodes' BMCs.
    Bmcs,
}

impl Plug {
    /// All plugs.
    pub const ALL: [Plug; 2] = [Plug::Links, Plug::Bmcs];
}

/// What is done to the plug, as the user reads it.
impl fmt::Display for Plug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Plug::Links => "the cables of both links are pulled by hand",
            Plug::Bmcs => "the plugs of both nodes' BMCs are pulled by hand",
        })
    }
}

/// What a hand at the machines can do.
pub trait FaultInjector {
    /// Whether it pulls plugs. If not, commands on the nodes do the same job.
    fn pulls(&self) -> bool {
        false
    }

    /// Pulls a plug, or plugs it back in (`up`).
    ///
    /// # Errors
    /// When it can't be done.
    fn set(&mut self, _plug: Plug, _up: bool) -> Result<()> {
        Ok(())
    }

    /// Called again and again while the drill waits for something.
    ///
    /// # Errors
    /// When it can't be done.
    fn meanwhile(&mut self) -> Result<()> {
        Ok(())
    }
}

/// No hand at all.
#[derive(Debug, Clone, Copy, Default)]
pub struct Nobody;

impl FaultInjector for Nobody {}
