//! The whole simulated state, behind one lock. Each activity that takes time is a thread that changes the state step by
//! step and waits in between.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, MutexGuard, OnceLock};

use anyhow::Result;

use crate::clock::{self, Clock, Time};
use crate::machine::{self, Machine, PoweredOff, System};
use crate::{call, corosync, drbd, guest, hardware, pacemaker, ssh, switches, systemd};

static WORLD: OnceLock<Mutex<World>> = OnceLock::new();
static CHANGED: Condvar = Condvar::new();
/// The most recent events, for the report of a failure.
static TRACE: Mutex<VecDeque<String>> = Mutex::new(VecDeque::new());
const TRACE_LINES: usize = 60;

pub(crate) struct World {
    pub(crate) folder: PathBuf,
    pub(crate) image: PathBuf,
    pub(crate) clock: Clock,
    /// The two nodes, then the witness.
    pub(crate) machines: Vec<Machine>,
    /// Whether the cluster link and the second link are cut.
    pub(crate) is_cut: [bool; 2],
    /// The node that has the witness's vote while the two are apart.
    pub(crate) vote: Option<usize>,
    pub(crate) killer: Option<ssh::Killer>,
    /// Injected faults. A call that contains all words of a key fails with the key's message. If there is no message,
    /// the call blocks until the key is removed.
    pub(crate) faults: BTreeMap<String, Option<String>>,
    /// The calls of fake programs on the machines, and how often each was made.
    pub(crate) calls: BTreeMap<String, usize>,
    serial: u64,
}

impl World {
    /// Returns when the machines have booted.
    pub(crate) fn start(folder: &Path, image: PathBuf) -> Result<()> {
        let saved = fs::read(folder.join("machines/world.json")).ok();
        let (time, serial, mut disks): (Time, u64, VecDeque<machine::Disks>) =
            saved.map(|json| serde_json::from_slice(&json)).transpose()?.unwrap_or_default();
        let machines =
            (0..3).map(|node| Machine::new(folder, &image, node, disks.pop_front())).collect::<Result<_>>()?;
        let (folder, clock) = (folder.to_owned(), Clock::new(folder, time)?);
        let (faults, calls) = Default::default();
        let world = Self {
            folder,
            image,
            clock,
            machines,
            is_cut: [false; 2],
            vote: None,
            killer: None,
            faults,
            calls,
            serial,
        };
        WORLD.get_or_init(|| Mutex::new(world));
        std::panic::set_hook(Box::new(|panic| abort(&anyhow::anyhow!("{panic}"))));
        serve("calls", call::answer)?;
        serve("switches", switches::answer)?;
        guest::listen()?;
        hardware::listen()?;
        clock::start()?;
        for node in 0..3 {
            change(|world| machine::boot(world, node))?;
        }
        wait(|world| (0..3).all(|node| world.system(node).is_some_and(|it| it.systemd.is_active("ssh.service"))));
        Ok(())
    }

    pub(crate) fn save(&self) -> Result<()> {
        let disks: Vec<_> = self.machines.iter().map(|machine| &machine.disks).collect();
        Ok(fs::write(self.folder.join("machines/world.json"), serde_json::to_vec(&(self.now(), self.serial, disks))?)?)
    }

    pub(crate) fn now(&self) -> Time {
        self.clock.now
    }

    /// The next value of a counter that only increases.
    pub(crate) fn serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }

    pub(crate) fn uuid(&mut self) -> String {
        format!("{:08x}-0000-4000-8000-000000000000", self.serial())
    }

    /// What runs on a machine, unless it is off.
    pub(crate) fn system(&self, node: usize) -> Option<&System> {
        self.machines[node].system.as_ref()
    }

    /// Like [`Self::system`], for a machine that is known to be running.
    pub(crate) fn on(&mut self, node: usize) -> &mut System {
        self.machines[node].system.as_mut().unwrap()
    }

    /// Records an event on a machine. `TRACE=1` prints it immediately.
    pub(crate) fn trace(&self, node: usize, text: &str) {
        let line = format!("{:6} s  {:7} {text:.300}", self.clock.elapsed_seconds(), machine::NAMES[node]);
        if std::env::var_os("TRACE").is_some_and(|value| !value.is_empty()) {
            return eprintln!("{line}");
        }
        let mut trace = TRACE.lock().unwrap();
        trace.push_back(line);
        if trace.len() > TRACE_LINES {
            trace.pop_front();
        }
    }

    /// What the kernels and the daemons do by themselves.
    fn react(&mut self) -> Result<()> {
        for node in 0..3 {
            machine::react(self, node)?;
        }
        for part in [corosync::react, drbd::react, guest::react, pacemaker::react, systemd::react, drbd::publish] {
            for node in 0..2 {
                if self.system(node).is_some() {
                    part(self, node)?;
                }
            }
        }
        Ok(())
    }
}

pub(crate) fn lock() -> MutexGuard<'static, World> {
    WORLD.get().unwrap().lock().unwrap()
}

/// Changes the world, lets it react, and wakes all waiting threads.
pub(crate) fn change<T>(work: impl FnOnce(&mut World) -> Result<T>) -> Result<T> {
    let mut world = lock();
    // No two things happen at the same time.
    world.clock.tick()?;
    let result = work(&mut world)?;
    world.react()?;
    CHANGED.notify_all();
    Ok(result)
}

pub(crate) fn wait(mut is_ready: impl FnMut(&mut World) -> bool) {
    drop(CHANGED.wait_while(lock(), |world| !is_ready(world)));
}

/// Runs `work` in a new thread. [`PoweredOff`] just ends the thread; any other error ends the simulation.
pub(crate) fn spawn(work: impl FnOnce() -> Result<()> + Send + 'static) {
    std::thread::spawn(|| match work() {
        Err(error) if !error.is::<PoweredOff>() => abort(&error),
        _ => {}
    });
}

/// Opens a socket that all machines see.
pub(crate) fn listen(name: &str) -> Result<UnixListener> {
    Ok(UnixListener::bind(lock().folder.join("shared").join(name))?)
}

fn serve(name: &str, answer: fn(&UnixStream) -> Result<()>) -> Result<()> {
    let listener = listen(name)?;
    spawn(move || listener.incoming().try_for_each(|stream| Ok(stream.map(|stream| spawn(move || answer(&stream)))?)));
    Ok(())
}

/// Ends the simulation with all its processes.
pub(crate) fn abort(error: &anyhow::Error) -> ! {
    for line in TRACE.lock().unwrap().iter() {
        eprintln!("{line}");
    }
    eprintln!("simulator: {error:#}");
    std::process::exit(1)
}
