//! The lease: the period during which a node may take over its peer's VMs. After the lease has expired, the peer, if it
//! is alive, lets its VMs write without this node.

use std::fs;

use anyhow::Result;

use super::{Peer, exists, peer_has, print_message};
use crate::node::process::{run, uptime};
use crate::pair::quorum::{LEASE, LEASE_SECONDS, Settings};

/// Seconds that DRBD needs to notice the loss of its peer. After a stall, a node's mirrors still appear connected for
/// this long.
const DRBD_DETECTION_SECONDS: u64 = 30;
/// A gap of more than this many seconds between two checks means that the node has stalled.
const STALL_SECONDS: u64 = 60;

#[derive(Debug, Default)]
pub(super) struct Lease {
    has_expired: bool,
    /// The uptime at the last check.
    looked: Option<u64>,
    /// The uptime until which DRBD may not yet have noticed what happened during a stall.
    waking_until: u64,
}

impl Lease {
    pub(super) fn has_expired(&self) -> bool {
        self.has_expired
    }

    /// Renews the lease if the peer is accounted for. `before` is the uptime from before `peer` was queried.
    pub(super) fn renew(&mut self, settings: &Settings, peer: Peer, before: u64) -> Result<()> {
        let is_peer_accounted_for = peer == Peer::Down || peer == Peer::Joined && peer_has(settings, "//nodes");
        let until: Option<u64> = fs::read_to_string(LEASE).ok().and_then(|text| text.trim().parse().ok());
        if until.is_none() {
            write(0)?;
        }
        let (until, now) = (until.unwrap_or(0), uptime()?);
        if self.looked.replace(now).is_some_and(|looked| now > looked + STALL_SECONDS * settings.pace) {
            self.waking_until = now + DRBD_DETECTION_SECONDS * settings.pace;
        }
        if now > until {
            if !std::mem::replace(&mut self.has_expired, true) && until > 0 {
                print_message(&format!(
                    "{} may have written without this node, which will not take over its VMs",
                    settings.peer
                ));
            }
            distrust_copies(settings)?;
        }
        if is_peer_accounted_for && (now <= until || now > self.waking_until) {
            self.has_expired = false;
            write(before + LEASE_SECONDS * settings.pace)?;
        }
        Ok(())
    }
}

/// Makes DRBD wait for the peer, or for an administrator, before it promotes a replica that may be behind the peer's.
fn distrust_copies(settings: &Settings) -> Result<()> {
    let mirrors = fs::read_to_string("/proc/drbd").unwrap_or_default();
    if mirrors.contains("ro:Secondary/Unknown ds:UpToDate/DUnknown") && exists(&settings.handler) {
        run(&[&settings.handler, "join"])?;
    }
    Ok(())
}

fn write(until: u64) -> Result<()> {
    let new = format!("{LEASE}.new");
    fs::write(&new, format!("{until}\n"))?;
    Ok(fs::rename(new, LEASE)?)
}
