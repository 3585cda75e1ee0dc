//! Runs ordinary events in any order on a real pair with real guests, and checks six rules throughout; see
//! docs/soak.md. `tests/lab/run` starts the pair, and then this program inside the pair's network.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::print_stderr)]

mod advice;
mod alerts;
mod case;
mod daily;
mod event;
mod guest;
mod inject;
mod lab;
mod maintenance;
mod observe;
mod overlap;
mod restarts;
mod rules;
mod scenario;
mod server;
mod simulated;
#[path = "../simulator/launch.rs"]
mod simulator;
mod witness;

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use hapair::node::At;

use alerts::Inbox;
use event::{Event, Fault, Faults, Work};
use guest::Guest;
use lab::{Lab, NODES};
use observe::{PairState, until_guests};
use overlap::Interrupted;
use restarts::LastBoot;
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
    let setup = event::Setup { per_vm: variable("LAYOUT")? != "ocfs2", witness, office: lab::vms().len() > 1 };
    event::draw(seed, count.into(), setup, &event::parse(&variable("WITH").unwrap_or_default())?)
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
    let mut soak = Soak::start(lab)?;
    for (index, event) in events.iter().enumerate() {
        let began = Instant::now();
        soak.step(*event).with_context(|| {
            let pair = ["LAYOUT", "PLATFORM", "FROM", "WITNESS", "GUESTS", "HARDWARE"]
                .map(|name| format!("{name}={}", variable(name).unwrap_or_default()))
                .join(" ");
            let target = if lab::is_simulated() { "history" } else { "scenario" };
            format!(
                "{:#?}\n{:#}\nevent {} ({event}) failed; to replay it:\n  make {target} {pair} NAME='{}'",
                soak.now.iter().map(|now| &now.pair).collect::<Vec<_>>(),
                soak.now[0].status["troubles"],
                index + 1,
                event::line(&events[..=index])
            )
        })?;
        eprintln!("{:3} {event:20} {:3} s  {}", index + 1, began.elapsed().as_secs(), soak.summary());
    }
    if soak.now[0].faults.is_empty() {
        soak.inbox.map_or(Ok(()), Inbox::close)?;
    }
    eprintln!("{} events broke no rule", events.len());
    Ok(())
}

struct Soak {
    lab: Lab,
    /// This and the next three fields have one item for each guest.
    guests: Vec<Guest>,
    checkers: Vec<Checker>,
    boots: Vec<LastBoot>,
    now: Vec<Snapshot>,
    /// The guest that the last event was aimed at.
    subject: usize,
    interrupted: Option<Interrupted>,
    inbox: Option<Inbox>,
    /// The problems named in the alerts of the last event.
    alerts: Vec<String>,
    /// The guests that the last event has restarted, with the cause that hapair reports.
    restarts: Vec<String>,
}

impl Soak {
    fn start(lab: Lab) -> Result<Self> {
        let vms = lab::vms();
        let guests = vms.iter().map(|vm| Guest::start(*vm, vms.len().try_into()?)).collect::<Result<Vec<_>>>()?;
        let now = snapshots(&lab, &guests, &Faults::default())?;
        let inbox = (vms.len() == lab::VMS.len()).then(Inbox::open).transpose()?;
        let checkers = vms.iter().map(|_| Checker::default()).collect();
        let (boots, alerts, restarts) = (now.iter().map(LastBoot::of).collect(), Vec::new(), Vec::new());
        Ok(Self { lab, guests, checkers, boots, now, subject: 0, interrupted: None, inbox, alerts, restarts })
    }

    fn step(&mut self, event: Event) -> Result<()> {
        let mut faults = self.now[0].faults.clone();
        // A node whose cluster was stopped runs the cluster again after being fenced.
        for at in At::BOTH.into_iter().filter(|at| self.now[0].pair.0[*at].as_ref().is_some_and(|it| it.pacemaker)) {
            faults.close(Fault::Stopped(at));
        }
        let was_loaded = faults.loaded;
        faults.apply(event);
        self.alerts.clear();
        self.restarts.clear();
        // If a guest or its mirror is busy, the next event targets that same guest.
        if event.is_aimed_at_a_guest() && !was_loaded {
            self.subject = (self.subject + 1) % self.guests.len();
        }
        if let Event::During(work, strike) = event {
            let begun = Interrupted::begin(&self.lab, (work, strike), &mut self.now, self.subject, &faults)?;
            self.interrupted = Some(begun);
        } else if event != Event::GuestReboot || self.now[self.subject].guest.is_some() {
            inject::inject(&self.lab, event, &self.now[self.subject], &faults)?;
        }
        if was_loaded {
            let mut loaded = faults.clone();
            loaded.loaded = true;
            PairState::settled(&self.lab, &loaded)?;
            inject::unload(&self.lab, &faults)?;
        }
        if let Some(interrupted) = self.interrupted.take_if(|_| faults.is_empty()) {
            interrupted.finish(&self.lab)?;
            self.check(Event::Scenario(scenario::FINISH, event::Run::Straight), &faults)?;
        } else {
            self.check(event, &faults)?;
        }
        if faults.is_empty() && !faults.loaded && self.now[0].status["healthy"] != true {
            advice::follow(&self.lab)?;
            // Like an install, advice is planned work that moves nothing.
            self.check(Event::Install, &faults)?;
        }
        Ok(())
    }

    /// The event from the point of view of one guest.
    fn seen_by(&self, guest: usize, event: Event) -> Result<Event> {
        Ok(match event {
            Event::During(Work::Update, _) => event,
            // With OCFS2, the cluster responds to a failed migration with a restart.
            Event::During(Work::Move, _) if guest == self.subject && !self.lab.per_vm()? => event,
            Event::During(_, strike) => strike.event(),
            _ if event.is_aimed_at_a_guest() && guest != self.subject => Event::Install,
            _ => event,
        })
    }

    fn check(&mut self, event: Event, faults: &Faults) -> Result<()> {
        let before = std::mem::replace(&mut self.now, snapshots(&self.lab, &self.guests, faults)?);
        for (guest, (before, now)) in before.iter().zip(&self.now).enumerate() {
            if let Some(host) = now.pair.host().filter(|host| before.pair.host() != Some(*host))
                && self.lab.per_vm()?
            {
                let options = self.lab.ssh(host, "drbdsetup show all")?;
                ensure!(!options.contains("allow-two-primaries"), "rule 1: DRBD still allows a second Primary");
            }
            let event = self.seen_by(guest, event)?;
            self.checkers[guest].check(before, event, now).context(now.vm.name)?;
            self.restarts.extend(self.boots[guest].check(&self.lab, event, now).context(now.vm.name)?);
        }
        daily::check_devices(&before[0].faults, &self.now[0])?;
        if let Some(inbox) = &mut self.inbox {
            self.alerts.extend(inbox.check(&self.lab, &before, event, &self.now)?);
        }
        Ok(())
    }

    fn summary(&self) -> String {
        let guest = |now: &Snapshot| match (now.pair.host(), &now.guest) {
            (Some(at), Some(guest)) => {
                format!("on {}, boot {:.8}, {} records", NODES[at], guest.boot_id, guest.records)
            }
            (Some(at), None) => format!("on {}, without a disk", NODES[at]),
            (None, _) => "off".to_owned(),
        };
        let causes = self.now[0].causes();
        let mut parts = vec![if causes.is_empty() { "healthy".to_owned() } else { causes.join(", ") }];
        parts.extend((!self.alerts.is_empty()).then(|| format!("alerts: {}", self.alerts.join(", "))));
        parts.extend((!self.restarts.is_empty()).then(|| format!("restarts: {}", self.restarts.join(", "))));
        parts.extend(self.now.iter().map(|now| format!("{} {}", now.vm.name, guest(now))));
        parts.join(if self.now.len() > 1 { "\n        " } else { "; " })
    }
}

fn snapshots(lab: &Lab, guests: &[Guest], faults: &Faults) -> Result<Vec<Snapshot>> {
    until_guests("the guests to write", || {
        let pairs = PairState::settled(lab, faults)?;
        let state = |(pair, guest): (&PairState, &Guest)| pair.guest_can_work().then(|| guest.state()).transpose();
        let states = pairs.iter().zip(guests).map(state).collect::<Result<Vec<_>>>()?;
        let status = lab.status()?;
        // The cluster also acts on timers, and `status` can only be compared with a pair that has not changed
        // meanwhile.
        ensure!(PairState::read(lab, faults)? == pairs, "the pair has changed meanwhile");
        let snapshot = |((vm, pair), guest): ((&lab::Vm, PairState), _)| Snapshot {
            vm: *vm,
            faults: faults.clone(),
            pair,
            guest,
            status: status.clone(),
        };
        Ok(lab::vms().iter().zip(pairs).zip(states).map(snapshot).collect())
    })
}
