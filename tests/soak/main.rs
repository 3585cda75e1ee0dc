//! Ordinary events in any order on a real pair with a real guest, with four rules checked throughout: docs/soak.md.
//! `tests/lab/run` starts the pair, and this inside its network.
#![allow(missing_docs, clippy::unwrap_used, clippy::disallowed_methods, clippy::print_stderr)]

mod advice;
mod event;
mod guest;
mod inject;
mod lab;
mod maintenance;
mod observe;
mod rules;
mod scenario;
mod witness;

use std::time::Instant;

use anyhow::{Context, Result, ensure};

use event::{Event, Faults};
use guest::Guest;
use lab::{Lab, NODES};
use observe::{PairState, until};
use rules::{Checker, Snapshot};

fn variable(name: &str) -> Result<String> {
    std::env::var(name).with_context(|| format!("{name} is not set: run `make soak`"))
}

fn sequence() -> Result<Vec<Event>> {
    let replay = event::parse(&variable("REPLAY").unwrap_or_default())?;
    if !replay.is_empty() {
        return Ok(replay);
    }
    let seed = variable("SEED")?.parse().context("SEED must be a number")?;
    let count: u8 = variable("EVENTS")?.parse().context("EVENTS must be a number up to 255")?;
    let witness = variable("WITNESS").is_ok_and(|method| !method.is_empty());
    Ok(event::draw(seed, count.into(), event::Setup { per_vm: variable("LAYOUT")? != "ocfs2", witness }))
}

#[test]
#[ignore = "`make soak` runs it"]
fn the_sequence() -> Result<()> {
    let events = sequence()?;
    ensure!(!events.is_empty(), "EVENTS must be at least 1");
    eprintln!("{} events: {}", events.len(), event::line(&events));
    Ok(())
}

#[test]
#[ignore = "needs a running pair; `make soak` starts one"]
fn no_event_breaks_a_rule() -> Result<()> {
    let lab = Lab::attach()?;
    let mut events = sequence()?;
    // Steps or templates have changed since the pair was saved.
    if variable("INSTALL_FIRST").is_ok() {
        events.insert(0, Event::Install);
    }
    let guest = Guest::start()?;
    let mut soak = Soak { now: snapshot(&lab, &guest, &Faults::default())?, lab, guest, checker: Checker::default() };
    for (index, event) in events.iter().enumerate() {
        let began = Instant::now();
        soak.step(*event).with_context(|| {
            let pair = ["LAYOUT", "PLATFORM", "FROM", "WITNESS"]
                .map(|name| format!("{name}={}", variable(name).unwrap_or_default()))
                .join(" ");
            format!(
                "{:#?}\n{:#}\nevent {} ({event}) failed; to replay it:\n  make scenario {pair} NAME='{}'",
                soak.now.pair,
                soak.now.status["troubles"],
                index + 1,
                event::line(&events[..=index])
            )
        })?;
        eprintln!("{:3} {event:16} {:3} s  {}", index + 1, began.elapsed().as_secs(), summary(&soak.now));
    }
    eprintln!("{} events broke no rule", events.len());
    Ok(())
}

struct Soak {
    lab: Lab,
    guest: Guest,
    checker: Checker,
    now: Snapshot,
}

impl Soak {
    fn step(&mut self, event: Event) -> Result<()> {
        let mut faults = self.now.faults.clone();
        faults.apply(event);
        if event != Event::GuestReboot || self.now.guest.is_some() {
            inject::inject(&self.lab, event, &self.now, &faults)?;
        }
        witness::await_resets(&self.lab, &self.now, &faults)?;
        if self.now.faults.loaded {
            let mut loaded = faults.clone();
            loaded.loaded = true;
            PairState::settled(&self.lab, &loaded)?;
            inject::unload(&self.lab, &faults)?;
        }
        self.check(event, &faults)?;
        if faults.is_empty() && !faults.loaded && self.now.status["healthy"] != true {
            advice::follow(&self.lab)?;
            // Like an install, advice is planned work that moves nothing.
            self.check(Event::Install, &faults)?;
        }
        Ok(())
    }

    fn check(&mut self, event: Event, faults: &Faults) -> Result<()> {
        let before = std::mem::replace(&mut self.now, snapshot(&self.lab, &self.guest, faults)?);
        if let Some(host) = self.now.pair.host().filter(|host| before.pair.host() != Some(*host))
            && self.lab.per_vm()?
        {
            let options = self.lab.ssh(host, "drbdsetup show all")?;
            ensure!(!options.contains("allow-two-primaries"), "rule 1: DRBD still allows a second Primary");
        }
        self.checker.check(&before, event, &self.now)
    }
}

fn snapshot(lab: &Lab, guest: &Guest, faults: &Faults) -> Result<Snapshot> {
    until("the guest to write", || {
        let pair = PairState::settled(lab, faults)?;
        let guest = pair.guest_can_work().then(|| guest.state()).transpose()?;
        let status = lab.status()?;
        // The cluster also acts by the clock, and status can only be compared with a pair that held still.
        ensure!(PairState::read(lab, faults)? == pair, "the pair has changed meanwhile");
        Ok(Snapshot { faults: faults.clone(), pair, guest, status })
    })
}

fn summary(now: &Snapshot) -> String {
    let guest = match (now.pair.host(), &now.guest) {
        (Some(at), Some(guest)) => format!("on {}, boot {:.8}, {} records", NODES[at], guest.boot_id, guest.records),
        (Some(at), None) => format!("on {}, without a disk", NODES[at]),
        (None, _) => "off".to_owned(),
    };
    let causes = now.status["troubles"].as_array().into_iter().flatten().filter(|trouble| trouble["because"].is_null());
    let names: Vec<&str> = causes.filter_map(|trouble| trouble["name"].as_str()).collect();
    format!("guest {guest}; {}", if names.is_empty() { "healthy".to_owned() } else { names.join(", ") })
}
