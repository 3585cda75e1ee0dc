//! Fencing, using the devices and delays in the CIB: first the BMC, then the watchdog if the cluster has one.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use roxmltree::{Document, Node};

use super::transition::Action;
use super::{Peer, members, of};
use crate::call::{Call, Reply, unknown};
use crate::clock::Time;
use crate::machine::{self, Boot, NAMES};
use crate::world::{self, World};
use crate::{hardware, journal};

type Parameters = BTreeMap<String, String>;

/// An entry of the fencing history.
#[derive(Clone)]
pub(super) struct Fencing {
    target: usize,
    has_succeeded: bool,
    time: Time,
}

pub(super) fn history(fencings: &[Fencing]) -> String {
    let event = |it: &Fencing| {
        let time = jiff::Timestamp::from_nanosecond(it.time.into()).unwrap().strftime("%F %T%.6fZ");
        let (target, by, status) =
            (NAMES[it.target], NAMES[1 - it.target], if it.has_succeeded { "success" } else { "failed" });
        format!(
            "<fence_event action=\"reboot\" target=\"{target}\" origin=\"{by}\" status=\"{status}\" delegate=\"{by}\" completed=\"{time}\"/>\n"
        )
    };
    format!("<fence_history>\n{}</fence_history>\n", fencings.iter().rev().map(event).collect::<String>())
}

/// The node whose BMC answers to a device with these parameters.
pub(super) fn reaches(world: &World, parameters: &Parameters) -> Option<usize> {
    hardware::bmc(parameters.get("ipaddr")?, parameters.get("passwd")?).filter(|node| world.machines[*node].has_bmc)
}

/// All name-value pairs below an element. Pairs in a set with a score override the others.
fn parameters(element: Node<'_, '_>) -> Parameters {
    let mut pairs: Vec<_> = element.descendants().filter(|it| it.has_tag_name("nvpair")).collect();
    pairs.sort_by_key(|pair| pair.parent().is_some_and(|set| set.has_attribute("score")));
    pairs.iter().filter_map(|it| Some((it.attribute("name")?.to_owned(), it.attribute("value")?.to_owned()))).collect()
}

/// The parameters of the device for a node, and the cluster's properties.
fn settings(world: &mut World, node: usize, target: usize) -> Option<(Option<Parameters>, Parameters)> {
    let cib = Document::parse(&of(world, node)?.configuration).ok()?;
    let mut devices = cib.descendants().filter(|it| it.attribute("class") == Some("stonith")).map(parameters);
    let device = devices.find(|it| it.get("pcmk_host_list").is_some_and(|hosts| hosts == NAMES[target]));
    let mut properties = parameters(cib.descendants().find(|it| it.has_tag_name("crm_config"))?);
    // With a host list, the watchdog applies only to the listed hosts.
    let watchdog = cib.descendants().find(|it| it.attribute("type") == Some("fence_watchdog")).map(parameters);
    let is_left_out = watchdog.is_some_and(|it| it.get("pcmk_host_list").is_some_and(|hosts| hosts != NAMES[target]));
    let limit = device.as_ref().and_then(|it| seconds(it, "pcmk_reboot_timeout")).unwrap_or(120);
    let wait = seconds(&properties, "stonith-watchdog-timeout").unwrap_or(0);
    if is_left_out || !levels_allow_watchdog(&cib, target, limit, wait) {
        properties.remove("stonith-watchdog-timeout");
    }
    Some((device, properties))
}

/// Pacemaker 2.1.5 waits for a lost node's watchdog only in the last level, and limits the whole fencing to the other
/// levels' timeouts plus 20%. `limit` is the device's timeout and `wait` the watchdog's, in seconds.
fn levels_allow_watchdog(cib: &Document<'_>, target: usize, limit: u64, wait: u64) -> bool {
    let is_watchdog = |level: &Node<'_, '_>| level.attribute("devices") == Some("watchdog");
    let levels = cib
        .descendants()
        .filter(|it| it.has_tag_name("fencing-level") && it.attribute("target") == Some(NAMES[target]));
    let total: u64 = levels.clone().filter(|level| !is_watchdog(level)).map(|_| limit).sum();
    let last = levels.max_by_key(|level| level.attribute("index"));
    last.is_none_or(|last| is_watchdog(&last) && total * 6 / 5 > limit + wait)
}

fn seconds(parameters: &Parameters, name: &str) -> Option<u64> {
    parameters.get(name)?.trim_end_matches('s').parse().ok()
}

/// Runs the scheduler's fencing action. If the DC itself is the target, the peer does the fencing.
pub(super) fn begin(world: &mut World, dc: usize, target: usize, action: &Action) {
    let by = if members(world, dc).contains(&(1 - target)) { 1 - target } else { dc };
    let (boot, by, key, delay) =
        (world.on(dc).boot, world.on(by).boot, action.key.clone(), action.number("priority_fencing_delay"));
    of(world, dc).unwrap().executor.unfinished.insert(key.clone());
    world::spawn(move || {
        let _ = fence(by, target, Some(delay));
        boot.change(|world| {
            if let Some(own) = of(world, dc) {
                own.executor.unfinished.remove(&key);
                own.needs_plan = true;
            }
            Ok(())
        })
    });
}

/// Fences a node. If `delay` is `None`, the device's own delay is skipped too.
fn fence(boot: Boot, target: usize, delay: Option<u64>) -> Result<bool> {
    let (node, name) = (boot.node, NAMES[target]);
    let log = |text: String| boot.query(|world| journal::log(world, node, "pacemaker-fenced", &text));
    let (device, properties) = boot.query(|world| settings(world, node, target))?.unwrap_or_default();
    let device = device.filter(|_| node != target).unwrap_or_default();
    log(format!("Requesting that {} perform 'reboot' action targeting {name}", NAMES[node]))?;
    let delay = delay.map_or(0, |delay| delay + seconds(&device, "pcmk_delay_base").unwrap_or(0));
    if delay > 0 {
        log(format!("Delaying 'reboot' action targeting {name} for {delay}s"))?;
    }
    boot.sleep(delay + 2)?;
    let mut has_succeeded =
        boot.change(|world| Ok(reaches(world, &device).map(|victim| machine::reset(world, victim)).is_some()))?;
    // Pacemaker 2.1.5 allows the device its timeout plus 20%, including the delay, and ignores a later result.
    has_succeeded &= delay + 3 <= seconds(&device, "pcmk_reboot_timeout").unwrap_or(120) * 6 / 5;
    if has_succeeded {
        boot.sleep(1)?;
        log(format!("Operation 'reboot' targeting {name} using fence-{name} returned 0"))?;
    } else {
        boot.sleep(20)?;
        if let Some(timeout) = seconds(&properties, "stonith-watchdog-timeout") {
            boot.change(|world| Ok(members(world, node).contains(&target).then(|| machine::reset(world, target))))?;
            boot.sleep(timeout)?;
            has_succeeded = true;
        }
    }
    // The result is announced through Corosync.
    boot.wait(u64::MAX, |world| !super::is_stalled(world, node))?;
    boot.change(|world| Ok(announce(world, node, target, has_succeeded).is_some() && has_succeeded))
}

fn announce(world: &mut World, node: usize, target: usize, has_succeeded: bool) -> Option<()> {
    let (time, own) = (world.now(), of(world, node)?);
    own.fencings.push(Fencing { target, has_succeeded, time });
    if has_succeeded && own.peer != Peer::Member {
        own.set_peer(Peer::Down, node);
        own.peer_status.history.clear();
    }
    let (verb, result) = if has_succeeded { ("was", "OK") } else { ("was not", "Error") };
    let text = format!(
        "notice: Peer {} {verb} terminated (reboot) by {} on behalf of pacemaker-controld: {result}",
        NAMES[target], NAMES[node]
    );
    journal::log(world, node, "pacemaker-controld", &text);
    Some(())
}

pub(crate) fn stonith_admin(call: &Call) -> Result<Reply> {
    let (boot, node) = (call.boot(), call.boot().node);
    let index = |name: &str| NAMES.iter().position(|it| *it == name).context("no such node");
    let Some(fencings) = boot.query(|world| of(world, node).map(|own| own.fencings.clone()))? else {
        return Ok(Reply::failure(102, "Could not connect to fencer: Transport endpoint is not connected"));
    };
    match call.words()[..] {
        ["--reboot", name, ref rest @ ..] => {
            Ok(Reply::OK.with_code((!fence(boot, index(name)?, (!rest.contains(&"--delay=-1")).then_some(0))?).into()))
        }
        ["--confirm", name] => {
            boot.change(|world| Ok(Reply::OK.with_code(announce(world, node, index(name)?, true).is_none().into())))
        }
        ["--history", _, "--verbose", ..] => {
            Ok(Reply::line(format!("<pacemaker-result>\n{}</pacemaker-result>", history(&fencings))))
        }
        ["--cleanup", "--history", name] => boot.query(|world| {
            for member in members(world, node) {
                of(world, member).unwrap().fencings.retain(|it| NAMES[it.target] != name);
            }
            Reply::OK
        }),
        ["--list", name] => boot.query(|world| {
            let has_device = settings(world, node, index(name)?).is_some_and(|(device, _)| device.is_some());
            Ok(Reply::line(if has_device { "1 fence device found" } else { "0 fence devices found" }))
        })?,
        _ => unknown(),
    }
}
