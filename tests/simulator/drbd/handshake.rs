//! How two sides of a mirror connect, decide whose data is newer, and resynchronise.

use anyhow::Result;

use super::{Device, Disk, JUST_CREATED, Metadata, Network, both, connected, copy_to_peer, run_handler};
use crate::clock::{SECOND, Time};
use crate::world::{self, World};

const RESYNC: Time = 2 * SECOND;
const SLOW_RESYNC: Time = 90 * SECOND;

/// The state of a side that has just begun to look for its peer.
pub(super) fn waiting(world: &World) -> Network {
    Network::Waiting(world.now() + SECOND / 2)
}

/// Which of two copies is overwritten, if any; or why the connection is dropped.
fn target(copies: [&Device; 2], discards: [bool; 2]) -> Result<Option<usize>, &'static str> {
    let only = |test: &dyn Fn(usize) -> bool| (0..2).find(|side| test(*side) && !test(1 - side));
    let [current, bitmap] = [0, 1].map(|index| copies.map(|copy| copy.state.uuids[index]));
    if let Some(side) = (0..2).find(|side| !copies[*side].has_disk()) {
        let has_seen_other_data = copies[side].is_primary && !copies[side].is_connected && current[0] != current[1];
        return if has_seen_other_data { Err("can only connect to data with the current UUID") } else { Ok(None) };
    }
    let behind = only(&|side| copies[side].state.disk == Disk::Inconsistent);
    if behind.is_none() && (current[0] == current[1] || copies[0].state.disk == Disk::Inconsistent) {
        return Ok(None);
    }
    let behind = behind.or_else(|| only(&|side| copies[1 - side].state.uuids[1..].contains(&current[side])));
    // After a split brain: `discard-zero-changes` and `consensus`, then `--discard-my-data`.
    let unchanged = || {
        (0..2).find(|side| {
            bitmap[0] == bitmap[1] && copies[*side].state.out_of_sync_kib == 0 && !copies[*side].is_primary
        })
    };
    let side = behind.or_else(unchanged).or_else(|| only(&|side| discards[side])).ok_or("split brain")?;
    if copies[side].is_primary && copies[side].state.disk >= Disk::Consistent {
        return Err("shall become SyncTarget, but is Primary");
    }
    Ok(Some(side))
}

pub(super) fn connect(world: &mut World, node: usize, name: &str) {
    let now = world.now();
    let is_waiting = |side: &&mut super::Resource| matches!(side.network, Network::Waiting(since) if since <= now);
    let Some([own, peer]) = both(world, node, name).filter(|sides| sides.iter().all(is_waiting)) else { return };
    let discards = [own.discards_own_data, peer.discards_own_data];
    let is_too_small = |(number, device): (&u32, &Device)| {
        let has_data = |copy: &Device| copy.state.disk >= Disk::Outdated;
        peer.devices
            .get(number)
            .is_some_and(|it| has_data(device) && has_data(it) && it.state.bytes != device.state.bytes)
    };
    let refusal = if own.config.port != peer.config.port {
        return;
    } else if own.devices.iter().any(is_too_small) {
        Some("The peer's disk size is too small!")
    } else if own.config.secret != peer.config.secret {
        Some("authentication of the peer has failed")
    } else if own.config.allows_two_primaries != peer.config.allows_two_primaries {
        Some("incompatible allow-two-primaries settings")
    } else if own.is_primary() && peer.is_primary() && !own.config.allows_two_primaries {
        Some("multiple Primaries are not allowed")
    } else {
        own.devices.iter().find_map(|(number, device)| target([device, peer.devices.get(number)?], discards).err())
    };
    for side in [own, peer] {
        side.network = if refusal.is_some() { Network::StandAlone } else { Network::Connected(now) };
        side.is_suspended &= refusal.is_some();
    }
    if let Some(why) = refusal {
        crate::journal::log(world, node, "kernel", &format!("drbd {name}: {why}"));
    }
}

/// Gives each side the other side's state, and starts and finishes resyncs.
pub(super) fn exchange_states(world: &mut World, node: usize, name: &str) -> Result<()> {
    let (now, nodes, mut finished) = (world.now(), [node, 1 - node], Vec::new());
    let has_failed = nodes.map(|side| world.machines[side].disks.lvm.has_failed);
    let Some([own, peer]) = connected(world, node, name) else { return Ok(()) };
    let discards = [&mut own.discards_own_data, &mut peer.discards_own_data].map(std::mem::take);
    let duration = if own.config.has_fixed_rate || peer.config.has_fixed_rate { SLOW_RESYNC } else { RESYNC };
    for (number, device) in &mut own.devices {
        let Some(other) = peer.devices.get_mut(number) else { continue };
        let mut copies = [device, other];
        let began = copies[0].resync_began.unwrap_or(now);
        let behind = target([copies[0], copies[1]], discards).unwrap_or_else(|_| {
            // A disk that is attached to a connected mirror and does not match is detached again.
            copies[usize::from(copies[0].peer_disk == Disk::Diskless)].state.disk = Disk::Diskless;
            None
        });
        let mut resync_began = behind.map(|_| began);
        if let Some(side) = behind {
            copies[side].state.disk = Disk::Inconsistent;
            if let Some(failed) = has_failed.iter().position(|it| *it) {
                (copies[failed].state.disk, resync_began) = (Disk::Diskless, None);
            } else if now >= began + duration {
                let [current, bitmap, older, _] = copies[1 - side].state.uuids;
                let state =
                    Metadata { uuids: [current, 0, bitmap, older], out_of_sync_kib: 0, ..copies[1 - side].state };
                (copies[0].state, copies[1].state, resync_began) = (state, state, None);
                finished.push((nodes[1 - side], copies[side].backing.clone()));
            }
        }
        for copy in copies.iter_mut().filter(|copy| copy.state.disk > Disk::Inconsistent) {
            copy.state.disk = Disk::UpToDate;
        }
        for side in 0..2 {
            let (state, is_primary, copy) = (copies[1 - side].state, copies[1 - side].is_primary, &mut copies[side]);
            (copy.peer_disk, copy.is_peer_primary, copy.is_connected, copy.resync_began) =
                (state.disk, is_primary, true, resync_began);
            if !copy.has_disk() && state.disk != Disk::Diskless && state.uuids[0] != JUST_CREATED {
                (copy.state.uuids, copy.state.bytes) = (state.uuids, state.bytes);
            }
        }
    }
    let is_whole =
        own.config.has_fencing && own.devices.values().all(|it| it.state.disk.min(it.peer_disk) == Disk::UpToDate);
    finished.iter().try_for_each(|(source, backing)| copy_to_peer(world, *source, backing))?;
    if let Some((source, _)) = finished.pop().filter(|_| is_whole) {
        let (boot, name) = (world.on(source).boot, name.to_owned());
        world::spawn(move || run_handler(boot, &name, "unfence-peer").map(drop));
    }
    Ok(())
}
