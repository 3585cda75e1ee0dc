//! The time in which a node may take over its peer's VMs. After that time the peer, if it is alive, lets them write without this node.

use std::fs;

use anyhow::Result;

use super::{Peer, exists, peer_has, say};
use crate::node::process::{run, uptime};
use crate::pair::quorum::{LEASE, LEASE_SECONDS, Settings};

/// Seconds in which DRBD notices that it has lost its peer. A node that has stood still finds its mirrors connected for that long.
const DRBD_PATIENCE: u64 = 30;
/// A pause of more seconds than this between two looks means that the node has stood still.
const STANDSTILL: u64 = 60;

#[derive(Debug, Default)]
pub(super) struct Lease {
    has_expired: bool,
    /// The uptime at the last look.
    looked: Option<u64>,
    /// The uptime until which DRBD may not have noticed what has happened during a standstill.
    waking_until: u64,
}

impl Lease {
    pub(super) fn has_expired(&self) -> bool {
        self.has_expired
    }

    /// `before` is the uptime before `peer` was read.
    pub(super) fn renew(&mut self, settings: &Settings, peer: Peer, before: u64) -> Result<()> {
        let is_peer_accounted_for = peer == Peer::Down || peer == Peer::Joined && peer_has(settings, "//nodes");
        let until: Option<u64> = fs::read_to_string(LEASE).ok().and_then(|text| text.trim().parse().ok());
        if until.is_none() {
            write(0)?;
        }
        let (until, now) = (until.unwrap_or(0), uptime()?);
        if self.looked.replace(now).is_some_and(|looked| now > looked + STANDSTILL * settings.pace) {
            self.waking_until = now + DRBD_PATIENCE * settings.pace;
        }
        if now > until {
            if !std::mem::replace(&mut self.has_expired, true) && until > 0 {
                say(&format!("{} may have written without this node, which will not take over its VMs", settings.peer));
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

/// Makes DRBD wait for the peer, or for a person, before it promotes a copy that the peer may have left behind.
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
