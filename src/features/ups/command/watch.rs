//! The service `hapair-ups`: reads the UPSes, logs their changes for `hapair events`, and starts the responses that the
//! policy asks for.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context as _, Result};

use super::policy::{Policy, Situation};
use super::supply::Supply;
use super::{LEAVING, Response, login};
use crate::command::print_message;
use crate::features::ups::settings::LEFT;
use crate::features::ups::settings::{HOLD, Reading, SETTINGS, SHUTDOWN_FLAG_ADVICE, Settings};
use crate::node::process::{Process, Running, one_line, uptime};
use crate::pair::cluster::CRM_MON;
use crate::pair::health::cluster_view;

const INTERVAL: Duration = Duration::from_secs(5);
/// Seconds before the same response is run again.
const RETRY: u64 = 15;

/// Reads the settings. They are reread each time, because they change with the VMs.
fn settings() -> Result<Settings> {
    let text = fs::read(SETTINGS).with_context(|| format!("this is no node with a UPS: {SETTINGS}"))?;
    Ok(serde_json::from_slice(&text)?)
}

fn read(source: &str) -> Result<Reading, String> {
    Reading::parse(&Process::new(Reading::query(source)).output())
}

/// Reads this node's UPS. If the UPS stops responding during a power failure, it is also read through the peer.
/// Otherwise this node would count down alone and stop the guests, while the peer, which sees that mains power is back,
/// would start them again.
fn read_own(settings: &Settings, supply: &Supply) -> Result<Reading, String> {
    read(&settings.own).or_else(|why| {
        let Some(peer) = settings.second_reader.as_ref().filter(|_| supply.battery().is_some()) else {
            return Err(why);
        };
        let login = format!("root@{peer}");
        let ssh = ["timeout", "6", "ssh", "-n", "-o", "BatchMode=yes", &login];
        Reading::parse(&Process::new(ssh.into_iter().chain(Reading::query(&settings.own))).output()).map_err(|_| why)
    })
}

/// Blocks until this node may join the pair. Fails on a machine that watches no UPS.
pub fn wait_for_mains() -> Result<()> {
    let (settings, is_out) = (settings()?, || Path::new(LEFT).exists() && !Path::new(LEAVING).exists());
    if !is_out() {
        return Ok(());
    }
    // A boot proves that mains power is back, unless the node has rebooted itself, or a peer on another UPS has
    // switched it on.
    let may_be_on_battery = match fs::read_to_string(LEFT)?.trim() {
        "reboot" => true,
        "poweroff" => settings.own != settings.peer,
        _ => false,
    };
    fs::File::create(LEFT)?.sync_all()?;
    let mut supply = if may_be_on_battery { Supply::after_low_battery(uptime()?) } else { Supply::new(uptime()?) };
    while is_out() {
        supply.update(read_own(&settings, &supply).ok(), settings.foreign.contains(&settings.own), uptime()?);
        if supply.is_good(&settings) {
            return Ok(fs::remove_file(LEFT)?);
        }
        sleep(INTERVAL);
    }
    Ok(())
}

/// Runs until an install has replaced the program; systemd then starts the new one. Fails on a machine that watches no
/// UPS.
pub fn run() -> Result<()> {
    let (mut policy, mut jobs, mut noted) = (Policy::new(uptime()?), Jobs::default(), Some((false, false, false)));
    let login = login::start();
    loop {
        let settings = settings()?;
        let own = read_own(&settings, &policy.own);
        let peer = if settings.peer == settings.own { own.clone() } else { read(&settings.peer) };
        let now = uptime()?;
        policy.own.update(own.clone().ok(), settings.foreign.contains(&settings.own), now);
        policy.peer.update(peer.ok(), settings.foreign.contains(&settings.peer), now);
        let reading = policy.own.reading();
        let state = reading.map(|it| (it.on_battery, it.worn, it.signs.says_shutdown));
        if std::mem::replace(&mut noted, state) != state {
            log_change(&reading.ok_or(own.err().unwrap_or_default()));
        }
        if let Some((Response::Drain, has_worked)) = jobs.reap(now) {
            policy.has_drained = Some(has_worked);
        }
        let (seen, is_leaving) = (situation(), Path::new(LEAVING).exists());
        let due = policy.decide(&settings, seen, now);
        // A node that is leaving stays logged in until its shutdown stops this service, which happens after the cluster
        // has stopped.
        login.send(is_leaving || !seen.is_ready_to_lose_power(&due))?;
        if !is_leaving {
            jobs.start_one_of(&due, now)?;
        }
        if jobs.running.is_none() && policy.own.is_good(&settings) && !std::env::current_exe()?.exists() {
            return Ok(());
        }
        sleep(INTERVAL);
    }
}

/// Writes a change of the UPS to the system's log, where `hapair events` finds it.
fn log_change(reading: &Result<Reading, String>) {
    let log = |text: String| Process::new(["logger", "-t", "hapair", &text]).output();
    let words = reading.as_ref().map_or_else(|why| format!("not answering ({why})"), Reading::describe);
    log(format!("the UPS is: {words}"));
    if reading.as_ref().is_ok_and(|it| it.signs.says_shutdown && !it.on_battery) {
        log(format!("the shutdown flag (FSD) is ignored on mains; {SHUTDOWN_FLAG_ADVICE}"));
    }
}

/// Gathers the node's situation. In normal operation, this spawns no process.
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
        has_peer_guests: has("/proc/drbd", "/Primary "),
        is_upgrading: Path::new("/run/systemd/units/invocation:hapair-upgrade.service").is_symlink(),
    }
}

/// Runs the responses as child processes, so that a hanging response can't prevent the guests' shutdown.
#[derive(Default)]
struct Jobs {
    running: Option<(Response, Running)>,
    /// When each response last ended.
    ended: Vec<(Response, u64)>,
}

impl Jobs {
    /// Returns the response that has just ended, if any, and whether it succeeded.
    fn reap(&mut self, now: u64) -> Option<(Response, bool)> {
        let (response, mut job) = self.running.take_if(|(_, job)| job.has_ended())?;
        self.ended.retain(|(earlier, _)| *earlier != response);
        self.ended.push((response, now));
        let output = job.finish().ok()?;
        if !output.ok() {
            print_message(&format!("hapair ups {}: {}", response.verb(), one_line(&output.errors())));
        }
        Some((response, output.ok()))
    }

    /// Starts one of the due responses. They take turns, so that a response that keeps failing does not block the
    /// others.
    fn start_one_of(&mut self, due: &[Response], now: u64) -> Result<()> {
        let is_overtaken =
            |(response, _): &mut (Response, Running)| *response != Response::Stop && due == [Response::Stop];
        if let Some((_, job)) = self.running.take_if(is_overtaken) {
            // Dropping the job interrupts it and waits for it to end, so do that in the background.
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
