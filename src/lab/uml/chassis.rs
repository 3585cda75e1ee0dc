//! A machine with its power switch, which the lab and the machine's own BMC share.

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::Result;

use super::kernel::Kernel;
use super::process::Process;
use crate::lab::bmc;

/// A machine's kernel command line, and its process while it has power.
#[derive(Debug)]
pub(super) struct Chassis {
    /// The host processor that the machine is pinned to.
    processor: usize,
    kernel: Kernel,
    /// The kernel's arguments.
    pub(super) arguments: Vec<String>,
    /// The in-memory folder for the machine's files.
    pub(super) folder: PathBuf,
    /// The file that receives the console output.
    pub(super) console: PathBuf,
    /// The library that is preloaded into the kernel; see `tracer.rs`.
    tracer: PathBuf,
    process: Mutex<Option<Process>>,
}

impl Chassis {
    /// A machine without power.
    pub(super) fn new(
        processor: usize,
        kernel: Kernel,
        arguments: Vec<String>,
        folder: PathBuf,
        console: PathBuf,
        tracer: PathBuf,
    ) -> Self {
        Self { processor, kernel, arguments, folder, console, tracer, process: Mutex::new(None) }
    }

    fn process(&self) -> MutexGuard<'_, Option<Process>> {
        self.process.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl bmc::Chassis for Chassis {
    fn is_on(&self) -> bool {
        self.process().as_mut().is_some_and(Process::is_running)
    }

    fn power_on(&self) -> Result<()> {
        let mut process = self.process();
        if !process.as_mut().is_some_and(Process::is_running) {
            let (folder, console, tracer) = (&self.folder, &self.console, &self.tracer);
            *process = Some(Process::start(self.processor, &self.kernel, &self.arguments, folder, console, tracer)?);
        }
        Ok(())
    }

    fn power_off(&self) -> Result<()> {
        match self.process().take() {
            Some(mut process) => process.end(),
            None => Ok(()),
        }
    }
}
