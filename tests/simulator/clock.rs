//! Simulated time. It almost stands still while any process is busy, and jumps ahead when all processes wait. So a
//! timeout of minutes costs milliseconds, and a busy host never causes a timeout.

use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::FileExt as _;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, SystemTime};

use anyhow::{Result, ensure};

use crate::world;

/// Nanoseconds since 1970, or between two such times.
pub(crate) type Time = u64;
pub(crate) const SECOND: Time = 1_000_000_000;
/// Sleepers that wake within this interval share one jump.
const GRAIN: Time = SECOND / 4;
/// The shortest and the longest pause between two polls of the processes.
const POLL: [Duration; 2] = [Duration::from_micros(300), Duration::from_millis(8)];
/// The test counts as hung after this much simulated time without a request to the switches or a login.
const LIMIT: Time = 3 * 3600 * SECOND;

/// How many processes wait for something in real time.
static HOLDS: AtomicUsize = AtomicUsize::new(0);

pub(crate) struct Clock {
    pub(crate) now: Time,
    began: Time,
    /// When the test last made progress.
    pub(crate) last_progress: Time,
    /// How much real time each jump takes. A program outside the namespaces, such as a browser, needs this pause to
    /// keep up.
    pub(crate) pause: Duration,
    /// The file from which `native/preload.c` reads the time.
    file: File,
    sleepers: Vec<(Time, UnixStream)>,
}

impl Clock {
    pub(crate) fn new(folder: &Path, earliest: Time) -> Result<Self> {
        let now = earliest.max(SystemTime::UNIX_EPOCH.elapsed()?.as_secs() * SECOND);
        let file = File::create(folder.join("shared/time"))?;
        Ok(Self { now, began: now, last_progress: now, pause: Duration::ZERO, file, sleepers: Vec::new() })
    }

    pub(crate) fn elapsed_seconds(&self) -> u64 {
        (self.now - self.began) / SECOND
    }

    pub(crate) fn tick(&mut self) -> Result<()> {
        self.set(self.now + SECOND / 100_000)
    }

    fn set(&mut self, now: Time) -> Result<()> {
        self.now = now;
        Ok(self.file.write_all_at(&now.to_ne_bytes(), 0)?)
    }

    /// Jumps to the next sleeper's wake-up time, but at most to the next second, when the world checks its own timers.
    /// Returns the sleepers to wake.
    fn jump(&mut self) -> Result<Vec<(Time, UnixStream)>> {
        let next = self
            .sleepers
            .iter()
            .map(|(time, _)| time / GRAIN * GRAIN)
            .fold((self.now / SECOND + 1) * SECOND, Time::min);
        self.set(next.max((self.now / GRAIN + 1) * GRAIN))?;
        let is_watched = !self.pause.is_zero();
        ensure!(is_watched || self.now - self.last_progress < LIMIT, "a command has hung for three simulated hours");
        Ok(self.sleepers.extract_if(.., |(time, _)| *time < self.now + GRAIN).collect())
    }
}

pub(crate) fn start() -> Result<()> {
    let alarms = world::listen("alarms")?;
    world::spawn(move || alarms.incoming().try_for_each(|stream| Ok(stream.map(add_sleeper)?)));
    world::spawn(|| {
        let mut tasks = Tasks { last_pid: File::open("/proc/sys/kernel/ns_last_pid")?, known: 0, stats: Vec::new() };
        let mut jumped = std::time::Instant::now();
        loop {
            // Check twice: a task may wake a task that has already been checked, and then fall asleep before being
            // checked itself.
            if HOLDS.load(Relaxed) > 0 || !(tasks.are_idle()? && tasks.are_idle()?) || HOLDS.load(Relaxed) > 0 {
                std::thread::sleep((jumped.elapsed() / 4).clamp(POLL[0], POLL[1]));
                continue;
            }
            let (woken, pause) = world::change(|world| Ok((world.clock.jump()?, world.clock.pause)))?;
            drop(woken);
            std::thread::sleep(pause);
            jumped = std::time::Instant::now();
        }
    });
    Ok(())
}

fn add_sleeper(mut stream: UnixStream) {
    let mut bytes = [0; 8];
    match stream.read_exact(&mut bytes).map(|()| Time::from_ne_bytes(bytes)) {
        Ok(0) => {
            HOLDS.fetch_add(1, Relaxed);
            std::thread::spawn(move || {
                let _ = stream.read(&mut bytes);
                HOLDS.fetch_sub(1, Relaxed);
            });
        }
        Ok(time) => world::lock().clock.sleepers.push((time, stream)),
        // The caller has been killed.
        Err(_) => {}
    }
}

/// All other threads of all processes in the simulator's namespace. Their `stat` files stay open, since they are read
/// thousands of times.
struct Tasks {
    last_pid: File,
    known: u32,
    stats: Vec<File>,
}

impl Tasks {
    fn are_idle(&mut self) -> Result<bool> {
        let mut buffer = [0; 48];
        let length = self.last_pid.read_at(&mut buffer, 0)?;
        let last: u32 = std::str::from_utf8(&buffer[..length])?.trim().parse()?;
        let own = rustix::thread::gettid().as_raw_pid().cast_unsigned();
        // The PIDs have wrapped around.
        let first = if last < self.known { 1 } else { self.known };
        let is_settled = last == self.known;
        if !is_settled {
            let new = (first..=last).filter(|task| *task != own);
            self.stats.extend(new.filter_map(|task| File::open(format!("/proc/{task}/task/{task}/stat")).ok()));
            self.known = last;
        }
        for index in (0..self.stats.len()).rev() {
            let Ok(length) = self.stats[index].read_at(&mut buffer, 0) else {
                self.stats.remove(index);
                continue;
            };
            let Some(end) = buffer[..length].iter().position(|byte| *byte == b')') else { continue };
            // A sleeping restic counts as busy, because Go's timers run in real time.
            if matches!(buffer[end + 2], b'R' | b'D') || buffer[end + 2] == b'S' && buffer[..end].ends_with(b"(restic")
            {
                self.stats[index..].rotate_left(1);
                return Ok(false);
            }
        }
        Ok(is_settled)
    }
}
