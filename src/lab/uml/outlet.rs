//! An outlet of a power strip. The outlet's on/off state is independent of the state of the machine that it supplies.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;

use super::chassis::Chassis;
use crate::lab::bmc;

/// The outlet that supplies a machine.
#[derive(Debug)]
pub(super) struct Outlet {
    machine: Arc<Chassis>,
    on: AtomicBool,
    /// The machine stays off, even with power.
    broken: AtomicBool,
}

impl Outlet {
    /// An outlet that is on.
    pub(super) fn new(machine: Arc<Chassis>) -> Self {
        Self { machine, on: AtomicBool::new(true), broken: AtomicBool::new(false) }
    }

    /// Breaks the machine, or repairs it.
    pub(super) fn set_broken(&self, broken: bool) {
        self.broken.store(broken, Ordering::Relaxed);
    }
}

impl bmc::Chassis for Outlet {
    fn is_on(&self) -> bool {
        self.on.load(Ordering::Relaxed)
    }

    fn power_on(&self) -> Result<()> {
        self.on.store(true, Ordering::Relaxed);
        if self.broken.load(Ordering::Relaxed) { Ok(()) } else { self.machine.power_on() }
    }

    fn power_off(&self) -> Result<()> {
        self.on.store(false, Ordering::Relaxed);
        self.machine.power_off()
    }
}
