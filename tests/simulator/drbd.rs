//! DRBD 8.4 with the options that hapair sets: its states, what it does when a peer or a disk is lost, and where a write goes.

pub(crate) mod admin;
mod config;
mod handshake;

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::time::SystemTime;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::clock::Time;
use crate::lvm;
use crate::machine::Boot;
use crate::world::{self, World};
use config::Config;

/// The disk states, in the kernel's order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Disk {
    #[default]
    Diskless,
    Inconsistent,
    Outdated,
    DUnknown,
    Consistent,
    UpToDate,
}

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Metadata {
    /// The generation UUIDs: the current generation, the generation at which the peer was lost, and two older ones.
    uuids: [u64; 4],
    disk: Disk,
    is_peer_outdated: bool,
    out_of_sync_kib: u64,
    /// The size that both nodes have agreed on.
    bytes: u64,
}

/// The current generation of metadata that has just been made.
const JUST_CREATED: u64 = 4;

#[derive(Debug, Clone, Default)]
pub(crate) struct Device {
    minor: u32,
    pub(crate) backing: String,
    /// For a diskless device, this contains only the last known generation and size.
    state: Metadata,
    is_primary: bool,
    peer_disk: Disk,
    is_peer_primary: bool,
    /// Both nodes have this volume, and have compared their copies.
    is_connected: bool,
    resync_began: Option<Time>,
}

impl Device {
    pub(crate) fn has_disk(&self) -> bool {
        self.state.disk != Disk::Diskless
    }

    fn connection(&self, network: Network) -> &'static str {
        match (self.is_connected, self.resync_began) {
            (false, _) if network == Network::StandAlone => "StandAlone",
            (false, _) => "WFConnection",
            (true, None) => "Connected",
            (true, _) if self.state.disk == Disk::Inconsistent => "SyncTarget",
            (true, _) => "SyncSource",
        }
    }

    fn roles(&self) -> String {
        let role = |is_primary| if is_primary { "Primary" } else { "Secondary" };
        format!("{}/{}", role(self.is_primary), if self.is_connected { role(self.is_peer_primary) } else { "Unknown" })
    }

    fn disks(&self) -> String {
        format!("{:?}/{:?}", self.state.disk, self.peer_disk)
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Network {
    #[default]
    StandAlone,
    /// Tries to connect from this time on.
    Waiting(Time),
    /// The peer was last heard at this time.
    Connected(Time),
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Resource {
    /// The options in effect, which may differ from the files'.
    config: Config,
    network: Network,
    /// All I/O waits for the fence handler.
    is_suspended: bool,
    discards_own_data: bool,
    /// The devices, by volume number.
    pub(crate) devices: BTreeMap<u32, Device>,
}

impl Resource {
    fn is_primary(&self) -> bool {
        self.devices.values().any(|device| device.is_primary)
    }
}

fn resource<'a>(world: &'a mut World, node: usize, name: &str) -> Option<&'a mut Resource> {
    world.machines[node].system.as_mut()?.drbd.get_mut(name)
}

/// The two sides of a mirror, this node's first, if the link between them is up.
fn both<'a>(world: &'a mut World, node: usize, name: &str) -> Option<[&'a mut Resource; 2]> {
    let [own, peer] =
        world.machines.get_disjoint_mut([node, 1 - node]).unwrap().map(|it| it.system.as_mut()?.drbd.get_mut(name));
    Some([own?, peer?]).filter(|_| !world.is_cut[0])
}

/// Like [`both`], but only if the two sides are connected.
fn connected<'a>(world: &'a mut World, node: usize, name: &str) -> Option<[&'a mut Resource; 2]> {
    both(world, node, name).filter(|sides| sides.iter().all(|side| matches!(side.network, Network::Connected(..))))
}

/// Whether the peer has stopped responding, but DRBD has not timed out yet.
fn is_silent(world: &mut World, node: usize, name: &str) -> bool {
    resource(world, node, name).is_some_and(|it| matches!(it.network, Network::Connected(..)))
        && connected(world, node, name).is_none()
}

pub(crate) fn react(world: &mut World, node: usize) -> Result<()> {
    let now = world.now();
    for name in world.on(node).drbd.keys().cloned().collect::<Vec<_>>() {
        let is_silent = is_silent(world, node, &name);
        let own = resource(world, node, &name).unwrap();
        match own.network {
            Network::Connected(heard) if is_silent && now > heard + own.config.patience => {
                lose_peer(world, node, &name);
            }
            Network::Connected(_) if !is_silent => own.network = Network::Connected(now),
            Network::Waiting(_) => handshake::connect(world, node, &name),
            _ => {}
        }
        handshake::exchange_states(world, node, &name)?;
        begin_generations(world, node, &name);
        replicate_writes_of_programs(world, node, &name)?;
    }
    Ok(())
}

/// Starts a new generation on each copy that can be written while the other copy is unavailable.
fn begin_generations(world: &mut World, node: usize, name: &str) {
    let (uuid, own) = (world.now() << 1, resource(world, node, name).unwrap());
    for device in own.devices.values_mut().filter(|it| !own.is_suspended && it.state.disk == Disk::UpToDate) {
        let is_alone = !device.is_connected || device.peer_disk == Disk::Diskless;
        let [current, bitmap, older @ ..] = device.state.uuids;
        if is_alone && (device.is_primary || device.is_peer_primary) && bitmap == 0 {
            device.state.uuids = [uuid + 2 * node as u64, current, older[0], older[1]];
        }
    }
}

fn lose_peer(world: &mut World, node: usize, name: &str) {
    let (boot, network) = (world.on(node).boot, handshake::waiting(world));
    let own = resource(world, node, name).unwrap();
    own.network = network;
    for device in own.devices.values_mut() {
        (device.is_connected, device.is_peer_primary, device.resync_began) = (false, false, None);
        if !matches!(device.peer_disk, Disk::Inconsistent | Disk::Outdated) {
            device.peer_disk = Disk::DUnknown;
        }
    }
    let has_data = own.devices.values().any(|device| device.state.disk >= Disk::Consistent);
    if own.config.has_fencing
        && has_data
        && own.is_primary()
        && own.devices.values().any(|it| it.peer_disk == Disk::DUnknown)
    {
        own.is_suspended = true;
        let name = name.to_owned();
        world::spawn(move || fence_peer(boot, &name).map(drop));
    }
}

/// Runs one of the handlers in DRBD's configuration, and returns its exit code.
fn run_handler(boot: Boot, name: &str, handler: &str) -> Result<u8> {
    let Some(config) = boot.query(|world| Config::read(&world.machines[boot.node], name))? else { return Ok(1) };
    let minors: Vec<String> = config.volumes.values().map(|volume| volume.minor.to_string()).collect();
    let command = config.handlers.get(handler).map_or("true", |it| it);
    let code = boot
        .run(&["sh", "-c", &format!("DRBD_RESOURCE={name} DRBD_MINOR='{}' exec {command}", minors.join(" "))])?
        .code;
    boot.query(|world| world.trace(boot.node, &format!("drbd {name}: {handler} has ended with {code}")))?;
    Ok(code)
}

/// Returns whether the peer's copy now counts as outdated.
fn fence_peer(boot: Boot, name: &str) -> Result<bool> {
    let code = run_handler(boot, name, "fence-peer")?;
    boot.change(|world| {
        let Some(own) = resource(world, boot.node, name) else { return Ok(false) };
        let is_outdated =
            matches!(code, 4 | 7) || code == 5 && own.devices.values().any(|it| it.state.disk == Disk::UpToDate);
        if !is_outdated || matches!(own.network, Network::Connected(..)) {
            return Ok(false);
        }
        own.devices.values_mut().for_each(|device| device.peer_disk = Disk::Outdated);
        own.is_suspended = false;
        Ok(true)
    })
}

/// Why a guest's request has not been carried out.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    Waits,
    IoError,
}

fn find(world: &World, node: usize, minor: u32) -> Option<(&String, u32, &Device)> {
    let mut devices = world
        .system(node)?
        .drbd
        .iter()
        .flat_map(|(name, it)| it.devices.iter().map(move |(number, it)| (name, *number, it)));
    devices.find(|(.., device)| device.minor == minor)
}

/// The size of a device that can be opened.
pub(crate) fn size_if_primary(world: &World, node: usize, minor: u32) -> Option<u64> {
    find(world, node, minor).filter(|(.., device)| device.is_primary).map(|(.., device)| device.state.bytes)
}

/// The good copies that a write to this device reaches, and the name of their volumes. A disk that has failed is detached.
fn copies(world: &mut World, node: usize, minor: u32) -> Result<(Vec<usize>, String), Obstacle> {
    let (name, number, device) = find(world, node, minor).filter(|(.., it)| it.is_primary).ok_or(Obstacle::IoError)?;
    let (name, device, mut good) = (name.clone(), device.clone(), Vec::new());
    let is_full = |side: usize| world.machines[side].disks.lvm.is_full;
    let lacks_room = is_full(node) || device.is_connected && is_full(1 - node);
    if lacks_room || is_silent(world, node, &name) || resource(world, node, &name).unwrap().is_suspended {
        return Err(Obstacle::Waits);
    }
    for side in [node].into_iter().chain(device.is_connected.then(|| 1 - node)) {
        let has_failed = world.machines[side].disks.lvm.has_failed;
        let Some(copy) = resource(world, side, &name).unwrap().devices.get_mut(&number) else { continue };
        if has_failed {
            copy.state.disk = Disk::Diskless;
        } else if copy.state.disk == Disk::UpToDate {
            copy.state.out_of_sync_kib += if copy.peer_disk == Disk::UpToDate { 0 } else { 4 };
            good.push(side);
        }
    }
    if good.is_empty() { Err(Obstacle::IoError) } else { Ok((good, device.backing)) }
}

/// A guest's write. Returns a good copy to read from.
pub(crate) fn write(world: &mut World, node: usize, minor: u32, offset: u64, bytes: &[u8]) -> Result<File, Obstacle> {
    let (sides, backing) = copies(world, node, minor)?;
    let write = |side: &usize| {
        let file = File::options().read(true).write(true).open(lvm::file(&world.machines[*side], &backing))?;
        let written = file.metadata()?.modified()?;
        file.write_all_at(bytes, offset)?;
        file.set_modified(written).map(|()| file)
    };
    Ok(sides.iter().map(write).collect::<Result<Vec<_>, _>>().unwrap().swap_remove(0))
}

/// Replicates direct writes of programs to /dev/drbdN, which bypass the simulator. They are detected by the file's
/// modification time, which is otherwise kept at zero.
fn replicate_writes_of_programs(world: &mut World, node: usize, name: &str) -> Result<()> {
    let devices = resource(world, node, name)
        .unwrap()
        .devices
        .values()
        .filter(|it| it.is_primary && it.state.disk == Disk::UpToDate);
    for (minor, backing) in devices.map(|it| (it.minor, it.backing.clone())).collect::<Vec<_>>() {
        let path = lvm::file(&world.machines[node], &backing);
        if path.metadata()?.modified()? != SystemTime::UNIX_EPOCH
            && let Ok((sides, _)) = copies(world, node, minor)
        {
            // dd truncates a regular file, so restore the size.
            let file = File::options().write(true).open(path)?;
            file.set_len(world.machines[node].disks.lvm.volumes[&backing].bytes)?;
            file.set_modified(SystemTime::UNIX_EPOCH)?;
            if sides.contains(&(1 - node)) {
                copy_to_peer(world, node, &backing)?;
            }
        }
    }
    Ok(())
}

fn copy_to_peer(world: &World, node: usize, backing: &str) -> Result<()> {
    let [own, peer] = [node, 1 - node].map(|side| &world.machines[side]);
    let file = lvm::copy(&lvm::file(own, backing), &lvm::file(peer, backing), peer.disks.lvm.volumes[backing].bytes)?;
    Ok(file.set_modified(SystemTime::UNIX_EPOCH)?)
}

/// Writes the state to the disks' metadata, to /proc/drbd and to /sys.
pub(crate) fn publish(world: &mut World, node: usize) -> Result<()> {
    let (machine, mut lines, mut sizes) = (&mut world.machines[node], BTreeMap::new(), Vec::new());
    for own in machine.system.as_ref().unwrap().drbd.values() {
        for device in own.devices.values() {
            if device.has_disk() && !machine.disks.lvm.has_failed {
                let is_peer_outdated = matches!(device.peer_disk, Disk::Inconsistent | Disk::Outdated);
                machine.disks.lvm.volumes.get_mut(&device.backing).unwrap().drbd =
                    Some(Metadata { is_peer_outdated, ..device.state });
            }
            let (protocol, io) =
                (if own.network == Network::StandAlone { ' ' } else { 'C' }, if own.is_suspended { 's' } else { 'r' });
            let progress =
                "\t[=========>..........] sync'ed: 50.0% (16384/32768)K\n\tfinish: 0:00:20 speed: 700 (700) K/sec\n";
            let line = format!(
                "{:2}: cs:{} ro:{} ds:{} {protocol} {io}-----\n    ns:0 nr:0 ap:0 oos:{}\n{}",
                device.minor,
                device.connection(own.network),
                device.roles(),
                device.disks(),
                device.state.out_of_sync_kib,
                device.resync_began.map_or("", |_| progress)
            );
            lines.insert(device.minor, line);
            sizes.push((device.minor, device.state.bytes / 512));
        }
    }
    let ports = machine
        .system
        .iter()
        .flat_map(|it| it.drbd.values())
        .map(|it| format!("0: 0:{:04X} 0:0000 0A\n", it.config.port));
    machine.publish("/sys/proc/net/tcp", &ports.collect::<String>())?;
    for (minor, sectors) in sizes {
        machine.publish(&format!("/sys/block/drbd{minor}/size"), &format!("{sectors}\n"))?;
        machine.publish(&format!("/sys/block/drbd{minor}/queue/logical_block_size"), "512\n")?;
    }
    let text = format!("version: 8.4.11 (api:1/proto:86-101)\n{}", lines.into_values().collect::<String>());
    if let Some(old) = machine.publish("/sys/proc/drbd", &text)? {
        for line in text.lines().filter(|line| line.contains("cs:") && !old.contains(line)) {
            world.trace(node, &format!("drbd{line}"));
        }
    }
    Ok(())
}
