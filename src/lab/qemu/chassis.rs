//! A machine with its cables and its power switch, which the lab and the machine's own BMC share.

use std::fs;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::super::bmc;
use super::super::command::last_lines;
use super::super::machines::Link;
use super::clock::Clock;
use super::hardware::{Hardware, interface_name};
use super::monitor::Monitor;
use super::process::Process;

/// A machine's QEMU command line, its process while it has power, and the state of its cables.
#[derive(Debug)]
pub(super) struct Chassis {
    /// The emulator.
    pub(super) program: PathBuf,
    /// The emulator's arguments.
    pub(super) arguments: Vec<String>,
    pub(super) hardware: Hardware,
    /// File with the emulator's own output.
    pub(super) log: PathBuf,
    /// The clock that the machine uses instead of the host's clock.
    clock: Option<Clock>,
    state: Mutex<State>,
}

/// One lock protects both fields, because powering a machine on also sets its links, which must not change meanwhile.
#[derive(Debug)]
struct State {
    process: Option<Process>,
    /// Whether [`Link::Cluster`] and [`Link::Second`] are connected.
    links: [bool; 2],
}

impl State {
    fn running(&self) -> Option<&Process> {
        self.process.as_ref().filter(|process| process.is_running())
    }
}

impl Chassis {
    /// A machine without power.
    pub(super) fn new(program: PathBuf, arguments: Vec<String>, hardware: Hardware, log: PathBuf) -> Self {
        let state = Mutex::new(State { process: None, links: [true, true] });
        Self { program, arguments, hardware, log, clock: None, state }
    }

    /// Gives the machine its own clock.
    pub(super) fn with_clock(self, clock: Option<Clock>) -> Self {
        Self { clock, ..self }
    }

    /// Plugs a cable in or pulls it out; if the machine is off, this takes effect at its next start.
    pub(super) fn set_link(&self, link: Link, up: bool) -> Result<()> {
        let mut state = self.state();
        state.links[position(link)] = up;
        let Some(process) = state.running() else { return Ok(()) };
        self.monitor(process).and_then(|mut monitor| monitor.set_link(interface_name(link), up)).with_context(|| {
            let doing = if up { "plug a cable into" } else { "pull the cable out of" };
            format!("{doing} {}'s network interface", self.hardware.name)
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until QEMU accepts commands, or has ended.
    fn monitor(&self, process: &Process) -> Result<Monitor> {
        let limit = Instant::now() + Duration::from_secs(60);
        loop {
            match Monitor::connect(&self.hardware.monitor()) {
                Ok(monitor) => return Ok(monitor),
                Err(_) if !process.is_running() => return Err(Process::startup_error(&self.log)),
                Err(error) if Instant::now() > limit => return Err(error),
                Err(_) => thread::sleep(Duration::from_millis(50)),
            }
        }
    }

    fn start(&self, links: [bool; 2]) -> Result<Process> {
        let environment = self.clock.as_ref().map(Clock::environment).unwrap_or_default();
        let process = Process::start(&self.program, &self.arguments, &environment, &self.log)?;
        let mut monitor = self.monitor(&process)?;
        for link in [Link::Cluster, Link::Second] {
            monitor.set_link(interface_name(link), links[position(link)])?;
        }
        Ok(process)
    }
}

impl bmc::Chassis for Chassis {
    fn is_on(&self) -> bool {
        self.state().running().is_some()
    }

    fn power_on(&self) -> Result<()> {
        let mut state = self.state();
        if state.running().is_none() {
            let process = self.start(state.links).with_context(|| {
                let console = fs::read(&self.hardware.console).unwrap_or_default();
                let said = last_lines(&String::from_utf8_lossy(&console), 5);
                format!("switch {} on; its console's last lines:\n{said}", self.hardware.name)
            })?;
            state.process = Some(process);
        }
        Ok(())
    }

    fn power_off(&self) -> Result<()> {
        match self.state().process.take() {
            Some(process) => process.end().with_context(|| format!("cut {}'s power", self.hardware.name)),
            None => Ok(()),
        }
    }
}

fn position(link: Link) -> usize {
    match link {
        Link::Cluster => 0,
        Link::Second => 1,
    }
}

#[cfg(test)]
mod tests;
