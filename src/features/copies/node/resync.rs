//! Lets only one mirror resynchronise at a time. DRBD's rate limits apply per device, so twelve concurrent resyncs
//! would take twelve times the bandwidth from the guests.
//!
//! `resync-after` would keep a few blocks waiting for hours behind a whole disk, and tie each VM's resource file to
//! another VM.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;

use super::{log, mirror};
use crate::node::process::run;
use crate::pair::drbd::{self, Connection, Device};

const INTERVAL: Duration = Duration::from_secs(1);
/// The number of rounds without a resync before the program exits. DRBD starts the program before the resync, and the
/// next mirror may connect a little later.
const IDLE_ROUNDS: u32 = 20;
/// A resync of at most this size is over before it could be paused.
const SHORT_KIB: u64 = 4 << 10;

pub(super) fn take_turns() -> Result<()> {
    let (mut paused, mut idle) = (BTreeSet::new(), 0);
    while idle < IDLE_ROUNDS {
        std::thread::sleep(INTERVAL);
        let devices = drbd::proc(&mirror::proc()?).devices;
        let waiting = waiting(&devices, &paused);
        for device in &devices {
            let Some(minor) = device.minor else { continue };
            let verb = match (waiting.contains(&minor), paused.contains(&minor)) {
                (true, _) if device.connection == Connection::SyncSource => "pause-sync",
                (false, true) => "resume-sync",
                _ => continue,
            };
            // One device at a time: the kernel accepts no other DRBD command until this mirror has sent what the peer
            // has requested. A failure is only logged, because somebody else may already have made the change.
            if let Err(why) = run(&["drbdsetup", verb, &minor.to_string()]) {
                log(&format!("{verb} of drbd{minor}: {why}"));
            }
        }
        paused = waiting;
        idle = if devices.iter().any(|device| device.connection.is_sync_source()) { 0 } else { idle + 1 };
    }
    Ok(())
}

/// Returns the resyncs that have to wait: all except the one with the least to copy. A resync that has stalled, or that
/// an administrator has paused, does not block the others.
fn waiting(devices: &[Device], paused: &BTreeSet<u32>) -> BTreeSet<u32> {
    let in_queue = |device: &Device| {
        let (minor, kib) = (device.minor?, device.out_of_sync_kib?);
        match device.connection {
            Connection::SyncSource => kib > SHORT_KIB && !device.sync.as_ref().is_some_and(|sync| sync.stalled),
            Connection::PausedSyncS => paused.contains(&minor),
            _ => false,
        }
        .then_some((kib, minor))
    };
    let queue: BTreeSet<(u64, u32)> = devices.iter().filter_map(in_queue).collect();
    queue.into_iter().skip(1).map(|(_, minor)| minor).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waits(states: &[(&str, u64)], paused: &[u32]) -> Vec<u32> {
        let lines = |(minor, (state, mib)): (u32, &(&str, u64))| {
            format!(
                "{minor}: cs:{state} ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n ns:0 oos:{}\n",
                mib << 10
            )
        };
        let devices = drbd::proc(&(1..).zip(states).map(lines).collect::<String>()).devices;
        waiting(&devices, &paused.iter().copied().collect()).into_iter().collect()
    }

    #[test]
    fn the_shortest_resync_runs_and_none_waits_for_nothing() {
        assert_eq!(waits(&[("SyncSource", 900), ("SyncSource", 50), ("SyncSource", 1), ("SyncTarget", 70)], &[]), [1]);
        assert_eq!(waits(&[("SyncSource", 50); 12], &[]).len(), 11);
        assert_eq!(waits(&[("PausedSyncS", 900), ("Connected", 0), ("PausedSyncS", 80)], &[1, 3]), [1]);
        // A resync that an administrator has paused, and one that is disconnected.
        assert!(waits(&[("PausedSyncS", 50), ("SyncSource", 900), ("WFConnection", 950)], &[3]).is_empty());
    }
}
