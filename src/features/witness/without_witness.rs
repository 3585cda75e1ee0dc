//! While a node can't reach the witness, the pair fences like a pair without one: with its fencing devices alone, and
//! with a fencing delay that favours one node.
//!
//! Each node makes its own changes to the CIB, and takes a second vote only once it has seen those changes in its
//! peer's copy.

use std::fs;

use anyhow::{Context as _, Result};

use super::status::Connection;
use crate::command::print_message;
use crate::command::quorum::{Peer, exists, peer_has, remove};
use crate::node::process::{Process, run};
use crate::pair::cluster::CRM_MON;
use crate::pair::fencing::object::WATCHDOG;
use crate::pair::health::cluster_view;
use crate::pair::quorum::{CHANGE_ID_PREFIX, Fencing, LAST_NODE, NO_VOTE, Settings, WITHOUT_WITNESS};

/// Seconds for which the witness has to be gone, or back, before the fencing is changed.
const STEADY: u64 = 10;
/// Seconds that are added to a device's usual timeout, since there is no watchdog to fall back on if the device is
/// slow.
const WITHOUT_FALLBACK: u64 = 30;

#[derive(Debug, Default)]
pub(crate) struct WithoutWitness {
    /// Whether the witness is connected, and the uptime at which that state began.
    connection: Option<(bool, u64)>,
    /// Whether this node's changes are known to have been removed from the CIB.
    is_clean: bool,
    /// The fencing device that the last change delayed.
    delayed: String,
}

/// Whether this node may take a second vote when it loses its peer.
pub(super) fn is_confirmed() -> bool {
    let path = fs::read_to_string(WITHOUT_WITNESS);
    path.is_ok_and(|path| Process::new(["cibadmin", "-Q", "-l", "--xpath", &path]).output().ok())
}

fn changes_of(node: &str) -> String {
    format!("//instance_attributes[starts-with(@id,'{CHANGE_ID_PREFIX}-{node}')]")
}

fn delete(path: &str) -> Result<()> {
    if Process::new(["cibadmin", "-Q", "-l", "--xpath", path]).output().ok() {
        run(&["cibadmin", "--delete-all", "--force", "--xpath", path])?;
    }
    Ok(())
}

impl WithoutWitness {
    pub(crate) fn follow(&mut self, settings: &Settings, fencing: &Fencing, peer: Peer, now: u64) -> Result<()> {
        let Some(devices) = &fencing.devices else { return Ok(()) };
        // Node names contain no underscore, so one node's ids are never a prefix of the other's.
        let own = format!("{}_", settings.node);
        if peer == Peer::Down && exists(LAST_NODE) && self.connection.take().is_some() {
            // After its next boot, this node has to fence the peer again, and the peer's BMC may have no power.
            return remove(WITHOUT_WITNESS).and_then(|()| delete(&changes_of("")));
        } else if peer != Peer::Joined || exists(NO_VOTE) {
            return Ok(());
        }
        let is_connected = Connection::parse(&Process::new(Connection::QUERY).output()) == Connection::Connected;
        let since = self.connection.filter(|(was, _)| *was == is_connected).map_or(now, |(_, since)| since);
        self.is_clean &= self.connection.replace((is_connected, since)).is_some();
        if now < since + STEADY * settings.pace || is_connected && self.is_clean {
            return Ok(());
        } else if is_connected {
            remove(WITHOUT_WITNESS)?;
            delete(&changes_of(&own))?;
            self.is_clean = true;
            return Ok(());
        }
        self.is_clean = false;
        let delayed = &devices[usize::from(!is_favoured_by_delay(settings)?)];
        let decisive = if fencing.has_watchdog { WATCHDOG } else { delayed };
        let path = format!("//primitive[@id='{decisive}']{}", changes_of(&own));
        if *delayed != self.delayed || !is_confirmed() {
            remove(WITHOUT_WITNESS)?;
            delete(&changes_of(&own))?;
            run(&["cibadmin", "-M", "-c", "-o", "resources", "--xml-text", &changes(&own, fencing, delayed)])?;
            self.delayed.clone_from(delayed);
        }
        if !exists(WITHOUT_WITNESS) && peer_has(settings, &path) {
            fs::write(WITHOUT_WITNESS, path)?;
            print_message(
                "the witness does not answer: until it does, the nodes fence each other by their devices alone",
            );
        }
        Ok(())
    }
}

/// Whether the fencing delay favours this node: it runs more VMs than its peer, or as many and is the first node.
fn is_favoured_by_delay(settings: &Settings) -> Result<bool> {
    let view = cluster_view(&Process::new(CRM_MON).output()).ok().context("the cluster does not answer")?;
    let count = |node: &String| view.resources.iter().filter(|it| it.is_vm() && it.nodes.contains(node)).count();
    Ok((count(&settings.node), settings.is_first) > (count(&settings.peer), false))
}

/// Returns the CIB changes: the watchdog device covers no node, and the device `delayed` waits for as long as the other
/// device may take.
fn changes(own: &str, fencing: &Fencing, delayed: &str) -> String {
    let change = |device: &str, values: &[(&str, String)]| {
        let id = format!("{CHANGE_ID_PREFIX}-{own}{device}");
        let pair =
            |(name, value): &(&str, String)| format!(r#"<nvpair id="{id}-{name}-own" name="{name}" value="{value}"/>"#);
        let pairs: String = values.iter().map(pair).collect();
        format!(
            r#"<primitive id="{device}"><instance_attributes id="{id}" score="2">{pairs}</instance_attributes></primitive>"#
        )
    };
    // A device's timeout is at least twice the time that it took in its proof.
    let added: u64 = fs::read_to_string("/var/lib/hapair/fencing-added").map_or(0, |it| it.trim().parse().unwrap_or(0));
    let head_start = u64::midpoint(fencing.device_seconds, added) + 4;
    // Pacemaker 2.1.5 counts the delay against the device's timeout, and retries a timed-out fencing forever.
    let limit = format!("{}s", head_start + fencing.device_seconds + added + WITHOUT_FALLBACK);
    let of_device = |device: &String| {
        let delay = (device == delayed).then(|| ("pcmk_delay_base", format!("{head_start}s")));
        change(device, &delay.into_iter().chain([("pcmk_reboot_timeout", limit.clone())]).collect::<Vec<_>>())
    };
    let devices: String = fencing.devices.iter().flatten().map(of_device).collect();
    let watchdog = fencing.has_watchdog.then(|| change(WATCHDOG, &[("pcmk_host_list", "no_node".to_owned())]));
    format!("<resources>{devices}{}</resources>", watchdog.unwrap_or_default())
}
