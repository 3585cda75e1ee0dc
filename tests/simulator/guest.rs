//! A running guest. A guest with a kernel behaves like the lab's demo guest, and answers the requests of
//! `src/lab/uml/recorder.sh`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::os::unix::fs::FileExt as _;

use anyhow::Result;

use crate::clock::{SECOND, Time};
use crate::drbd::{self, Obstacle};
use crate::journal;
use crate::machine::Daemon;
use crate::world::{self, World};

const BOOT: Time = 3 * SECOND;
const TICK: Time = 2 * SECOND;
const SECTOR: usize = 512;
const SHUTDOWN_SECTOR: u64 = 2040;
const FIRST_RECORD: u64 = 2048;

/// Why a guest is paused; the values are those of `virDomainPausedReason`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pause {
    User = 1,
    Migration = 2,
    IoError = 5,
}

#[derive(Clone)]
pub(crate) struct Disk {
    pub(crate) minor: u32,
    pub(crate) target: String,
    /// The size that QEMU knows of.
    pub(crate) bytes: u64,
}

/// The state that moves with a guest in a live migration.
#[derive(Clone, Default)]
pub(crate) struct Memory {
    /// The guest's definition, as libvirt prints it.
    pub(crate) xml: String,
    pub(crate) disks: Vec<Disk>,
    pub(crate) is_busy: bool,
    pub(crate) pause: Option<Pause>,
    boot_id: String,
    /// When the guest has finished booting; `None` if it has no operating system.
    up_at: Option<Time>,
    next_tick: Time,
    is_shutting_down: bool,
}

impl Memory {
    pub(crate) fn boot(&mut self, boot_id: String, now: Time) {
        (self.boot_id, self.up_at, self.is_busy) =
            (boot_id, self.xml.contains("<kernel>").then_some(now + BOOT), false);
    }

    fn is_up(&self, now: Time) -> bool {
        self.pause.is_none() && self.up_at.is_some_and(|time| time <= now)
    }

    /// A guest that is booting or paused ignores the power button.
    pub(crate) fn press_power_button(&mut self, now: Time) {
        self.is_shutting_down |= self.is_up(now);
    }

    pub(crate) fn macs(&self) -> impl Iterator<Item = &str> {
        self.xml.split("<mac address='").skip(1).map(|rest| &rest[..17])
    }
}

pub(crate) struct Guest {
    pub(crate) qemu: Daemon,
    pub(crate) memory: Memory,
    pub(crate) is_migrating: bool,
    /// Whether the guest's migration has a speed limit.
    pub(crate) is_throttled: bool,
    /// How many passes a migration has made over the guest's memory.
    pub(crate) passes: u32,
}

impl Guest {
    pub(crate) fn uses(&self, minor: u32) -> bool {
        self.memory.disks.iter().any(|disk| disk.minor == minor)
    }
}

pub(crate) fn end(world: &mut World, node: usize, name: &str, how: &str) {
    if world.on(node).guests.remove(name).is_some() {
        world.trace(node, &format!("{name} {how}"));
        for suffix in ["pid", "xml"] {
            world.machines[node].remove(&format!("/run/libvirt/qemu/{name}.{suffix}"));
        }
    }
}

/// Writes a line into a sector; an empty line writes nothing. Returns the disk's file if the disk is usable.
fn write(world: &mut World, node: usize, name: &str, minor: u32, sector: u64, line: &str) -> Option<std::fs::File> {
    let mut bytes = format!("{line}\n").into_bytes();
    bytes.resize(if line.is_empty() { 0 } else { SECTOR }, 0);
    let result = drbd::write(world, node, minor, sector * SECTOR as u64, &bytes);
    if result.as_ref().err() == Some(&Obstacle::IoError) {
        world.trace(node, &format!("{name} is paused by an I/O error"));
        world.on(node).guests.get_mut(name)?.memory.pause = Some(Pause::IoError);
    }
    result.ok()
}

pub(crate) fn react(world: &mut World, node: usize) -> Result<()> {
    let now = world.now();
    for name in world.on(node).guests.keys().cloned().collect::<Vec<_>>() {
        let Guest { qemu, memory, .. } = world.on(node).guests.get_mut(&name).unwrap();
        if !qemu.is_alive() {
            end(world, node, &name, "has been killed");
        } else if let Some(&Disk { minor, .. }) =
            memory.disks.first().filter(|_| memory.is_up(now) && memory.next_tick <= now)
        {
            memory.next_tick = now + TICK;
            let (id, is_last) = (memory.boot_id.clone(), memory.is_shutting_down);
            if write(world, node, &name, minor, if is_last { SHUTDOWN_SECTOR } else { 0 }, &id).is_some() && is_last {
                end(world, node, &name, "has shut down");
            }
        }
        let Some(Guest { memory, .. }) = world.on(node).guests.get(&name) else { continue };
        let state = match memory.pause {
            None => "state='running' reason='booted'",
            Some(Pause::User) => "state='paused' reason='user'",
            Some(Pause::Migration) => "state='paused' reason='migration'",
            Some(Pause::IoError) => "state='paused' reason='ioerror'",
        };
        let status = format!("<domstatus {state}>\n{}</domstatus>\n", as_libvirt_writes(&memory.xml));
        world.machines[node].publish(&format!("/run/libvirt/qemu/{name}.xml"), &status)?;
    }
    Ok(())
}

/// The guests' addresses are those of the loopback device in the simulator's own network.
pub(crate) fn listen() -> Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7000")?;
    // A guest that can't answer hangs up.
    std::thread::spawn(move || listener.incoming().flatten().filter_map(|stream| serve(&stream)).count());
    Ok(())
}

fn serve(mut stream: &TcpStream) -> Option<()> {
    let IpAddr::V4(address) = stream.local_addr().ok()?.ip() else { return None };
    let (suffix, mut request) = (format!(":{:02x}", address.octets()[3]), String::new());
    BufReader::new(stream).read_line(&mut request).ok()?;
    let mut world = world::lock();
    let is_it = |guest: &Guest| {
        guest.memory.is_up(world.now()) && guest.memory.macs().next().is_some_and(|mac| mac.ends_with(&suffix))
    };
    let on = |node: usize| Some((node, world.system(node)?.guests.iter().find(|(_, guest)| is_it(guest))?.0.clone()));
    let (node, name) = (0..2).find_map(on)?;
    let id = world.on(node).guests[&name].memory.boot_id.clone();
    let lines = answer(&mut world, node, &name, &request.split_whitespace().collect::<Vec<_>>())?;
    drop(world);
    stream.write_all(format!("{id}\n{lines}ok\n").as_bytes()).ok()
}

fn answer(world: &mut World, node: usize, name: &str, request: &[&str]) -> Option<String> {
    let (now, id) = (world.now(), world.uuid());
    let memory = &mut world.on(node).guests.get_mut(name)?.memory;
    let disk = memory.disks.iter().find(|disk| request.get(2).is_none_or(|target| disk.target == *target))?.clone();
    let read = |world: &mut World, first: u64, count: usize| {
        let mut bytes = vec![0; count * SECTOR];
        write(world, node, name, disk.minor, 0, "")?.read_at(&mut bytes, first * SECTOR as u64).ok()?;
        let line = |sector| std::ffi::CStr::from_bytes_until_nul(sector).ok()?.to_str().ok();
        Some(bytes.chunks(SECTOR).filter_map(line).collect())
    };
    match request {
        ["write", number, ..] => drop(write(
            world,
            node,
            name,
            disk.minor,
            FIRST_RECORD + number.parse::<u64>().ok()?,
            &format!("record {number}"),
        )?),
        ["read", count, ..] => return read(world, FIRST_RECORD, count.parse().ok()?),
        ["shutdown"] => return read(world, SHUTDOWN_SECTOR, 1),
        ["size"] => return Some(format!("{}\n", disk.bytes / SECTOR as u64)),
        ["disks"] => {
            return Some(
                memory.disks.iter().map(|it| format!("disk {} {}\n", it.target, (it.bytes >> 23) * 8)).collect(),
            );
        }
        ["cards"] => return Some(memory.macs().map(|mac| format!("card {mac}\n")).collect()),
        [load @ ("busy" | "idle")] => memory.is_busy = *load == "busy",
        ["reboot"] => {
            memory.boot(id, now);
            if world.on(node).systemd.is_active("hapair-guest-reboots.service") {
                journal::log(world, node, "hapair", &format!("event 'reboot' for domain '{name}'"));
            }
        }
        _ => panic!("a simulated guest does not know the request {request:?}"),
    }
    Some(String::new())
}

/// libvirt converts the memory of a running guest to KiB, and adds the placement of its processors.
fn as_libvirt_writes(xml: &str) -> String {
    let converted = xml.split_once("<memory unit='MiB'>").and_then(|(before, rest)| {
        let (mib, after) = rest.split_once('<')?;
        Some(format!("{before}<memory unit='KiB'>{}<{after}", mib.parse::<u64>().ok()? << 10))
    });
    converted.unwrap_or_else(|| xml.to_owned()).replace("<vcpu>", "<vcpu placement='static'>")
}
