//! The service `hapair-ups`: reads the UPSes, notes their changes for `hapair events`, and starts what the policy asks for.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context as _, Result};

use super::policy::{Policy, Situation, Supply};
use super::{LEAVING, Response};
use crate::command::say;
use crate::node::process::{Process, Running, one_line};
use crate::pair::cluster::CRM_MON;
use crate::pair::health::cluster_view;
use crate::pair::ups::{HOLD, Reading, SETTINGS, Settings};

const INTERVAL: Duration = Duration::from_secs(5);
/// Seconds before the same response is run again.
const RETRY: u64 = 15;
/// This node has left because of its battery.
const LEFT: &str = "/var/lib/hapair/ups-left";

/// Anew each time: they change with the VMs.
fn settings() -> Result<Settings> {
    let text = fs::read(SETTINGS).with_context(|| format!("this is no node with a UPS: {SETTINGS}"))?;
    Ok(serde_json::from_slice(&text)?)
}

fn uptime() -> Result<u64> {
    Ok(fs::read_to_string("/proc/uptime")?.split('.').next().unwrap_or_default().parse()?)
}

fn read(source: &str) -> Result<Reading, String> {
    Reading::parse(&Process::new(Reading::query(source)).output())
}

/// Returns when this node may join the pair.
///
/// # Errors
/// On a machine that watches no UPS.
pub fn wait_for_mains() -> Result<()> {
    let (settings, mut supply) = (settings()?, Supply::new(uptime()?));
    while Path::new(LEFT).exists() && !Path::new(LEAVING).exists() {
        supply.update(read(&settings.own).ok(), uptime()?);
        if supply.is_good(&settings) {
            return Ok(fs::remove_file(LEFT)?);
        }
        sleep(INTERVAL);
    }
    Ok(())
}

/// Runs until an install has replaced the program; systemd then starts the new one.
///
/// # Errors
/// On a machine that watches no UPS.
pub fn run() -> Result<()> {
    let (mut policy, mut jobs, mut noted) = (Policy::new(uptime()?), Jobs::default(), Some((false, false)));
    loop {
        let settings = settings()?;
        let own = read(&settings.own);
        let peer = if settings.peer == settings.own { own.clone() } else { read(&settings.peer) };
        let (now, state) = (uptime()?, own.as_ref().ok().map(|it| (it.on_battery, it.worn)));
        if std::mem::replace(&mut noted, state) != state {
            let words = own.as_ref().map_or_else(|why| format!("not answering ({why})"), Reading::words);
            Process::new(["logger", "-t", "hapair", &format!("the UPS is: {words}")]).output();
        }
        policy.own.update(own.ok(), now);
        policy.peer.update(peer.ok(), now);
        if let Some((Response::Drain, has_worked)) = jobs.reap(now) {
            policy.has_drained = Some(has_worked);
        }
        let due = policy.decide(&settings, situation(), now);
        if !Path::new(LEAVING).exists() {
            jobs.start_one_of(&due, now)?;
        }
        if jobs.running.is_none() && policy.own.is_good(&settings) && !std::env::current_exe()?.exists() {
            return Ok(());
        }
        sleep(INTERVAL);
    }
}

/// In good times this starts no process.
fn situation() -> Situation {
    let has = |file: &str, text: &str| fs::read_to_string(file).is_ok_and(|content| content.contains(text));
    let is_held = has("/var/lib/pacemaker/cib/cib.xml", &format!("id=\"{HOLD}\""));
    let view = || cluster_view(&Process::new(["timeout", "10"].into_iter().chain(CRM_MON)).output());
    Situation {
        is_held,
        is_drained: Path::new("/var/lib/hapair/ups-drained").exists(),
        has_peer_left: Path::new("/var/lib/hapair/ups-peer-left").exists(),
        is_peer_online: is_held && view().is_ok_and(|view| view.nodes.iter().all(|node| node.online)),
        has_guests: has("/proc/drbd", " ro:Primary/"),
    }
}

/// The responses run as commands of their own, so that one that hangs can't keep the guests from being shut down.
#[derive(Default)]
struct Jobs {
    running: Option<(Response, Running)>,
    /// When each has last ended.
    ended: Vec<(Response, u64)>,
}

impl Jobs {
    /// The one that has just ended, and whether it has worked.
    fn reap(&mut self, now: u64) -> Option<(Response, bool)> {
        let (response, mut job) = self.running.take_if(|(_, job)| job.has_ended())?;
        self.ended.retain(|(earlier, _)| *earlier != response);
        self.ended.push((response, now));
        let output = job.finish().ok()?;
        if !output.ok() {
            say(&format!("hapair ups {}: {}", response.verb(), one_line(&output.errors())));
        }
        Some((response, output.ok()))
    }

    /// They take turns, so that one that keeps failing holds up no other.
    fn start_one_of(&mut self, due: &[Response], now: u64) -> Result<()> {
        let is_overtaken =
            |(response, _): &mut (Response, Running)| *response != Response::Stop && due == [Response::Stop];
        if let Some((_, job)) = self.running.take_if(is_overtaken) {
            // That interrupts it, and waits for its end.
            std::thread::spawn(|| drop(job));
        }
        let ended = |response: Response| self.ended.iter().find(|(it, _)| *it == response).map(|(_, time)| *time);
        let next = due.iter().copied().min_by_key(|it| ended(*it));
        if let Some(next) =
            next.filter(|it| self.running.is_none() && ended(*it).is_none_or(|time| now >= time + RETRY))
        {
            // In memory, since the root file system may be full.
            let words = ["hapair", "ups", &next.verb(), "--state-dir", "/run/hapair/ups"];
            self.running = Some((next, Process::new(words).folder(Path::new("/")).start()?));
        }
        Ok(())
    }
}
