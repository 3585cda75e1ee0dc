//! The events of a soak, and how a seed becomes a sequence of them.

use std::collections::BTreeSet;
use std::fmt;

use anyhow::{Result, bail};
use hapair::node::At;
use sha2::{Digest as _, Sha256};

use crate::scenario::{Restarts, Scenario};
use crate::witness::is_only_way_of_fencing;

/// How many faults may be open at once.
const MAX_OPEN_FAULTS: usize = 3;
/// The weight of a repair. With a lower weight, the guest would be off for most of a run, when no rule can be broken.
const REPAIR: u64 = 24;
const SECOND_ADMIN: &str = "second-admin";

/// `Cluster` carries DRBD, migrations and Corosync's first link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Link {
    Cluster,
    Second,
}

impl Link {
    pub(crate) fn name(self) -> &'static str {
        if self == Link::Cluster { "cluster" } else { "second" }
    }
}

/// Whether hapair is killed half way through its command, which is then run again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Run {
    Straight,
    Killed,
}

/// A hapair command that a fault interrupts half way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Work {
    Move,
    Backup,
    Update,
    Grow,
    Add,
}

/// The fault that interrupts a [`Work`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Interruption {
    PowerCut(At),
    Cut,
}

impl Interruption {
    pub(crate) fn event(self) -> Event {
        if let Interruption::PowerCut(at) = self { Event::PowerCut(at) } else { Event::Cut(Link::Cluster) }
    }
}

/// A device that is attached to and detached from the first guest while it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Device {
    Disk,
    Card,
}

/// The events of a soak. docs/soak.md describes each event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    PowerCut(At),
    /// The node loses power together with its BMC.
    Unplug(At),
    /// Like `Unplug`, while no witness responds; followed by `recover alone`.
    UnplugUnfenced(At),
    Poweroff(At),
    PowerOn(At),
    Reboot(At),
    NodeReboot(At),
    Standby(At),
    Online(At),
    ClusterStop(At),
    ClusterStart(At),
    Cut(Link),
    Restore(Link),
    DiskFail(At),
    ReplaceDisk(At, Run),
    ReplaceNode(At, Run),
    Blackout(At),
    Upgrade(At),
    WitnessOff,
    WitnessOn,
    /// This node misses writes, and is then the only node left.
    StaleCopy(At),
    Resync,
    SplitBrain,
    Move,
    Grow,
    Snapshot,
    VmRestart,
    VmKill,
    Clone,
    Attach(Device),
    Detach(Device),
    GuestReboot,
    GuestPause,
    GuestBusy,
    Install,
    Update(Run),
    Shutdown(Run),
    PoolGrow(Run),
    Scenario(Scenario, Run),
    FillRoot(At),
    FreeRoot(At),
    During(Work, Interruption),
}

impl Event {
    /// Whether the event targets a single guest. The guests take turns as the target.
    pub(crate) fn is_aimed_at_a_guest(self) -> bool {
        use Event::{During, Grow, GuestBusy, GuestPause, GuestReboot, Move, Resync, Snapshot, SplitBrain};
        matches!(self, Move | Grow | Snapshot | GuestReboot | GuestPause | GuestBusy | Resync | SplitBrain)
            || matches!(self, Event::VmRestart | Event::VmKill | Event::Clone)
            || matches!(self, During(Work::Move | Work::Backup | Work::Grow, _))
    }
}

/// The features of a soak's pair.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Setup {
    pub(crate) per_vm: bool,
    /// The pair has a witness and watchdogs.
    pub(crate) witness: bool,
    /// The pair has several guests. With four guests, it also sends alerts.
    pub(crate) office: bool,
}

/// A scenario that is short and restarts nothing may be drawn like any other event.
fn drawn(name: &'static str, run: Run) -> Event {
    Event::Scenario(Scenario { name, restarts: Restarts::Nothing }, run)
}

/// Every event that can be drawn, with its name and its weight among the events that are possible.
fn table() -> Vec<(Event, String, u64)> {
    let mut rows = Vec::new();
    for at in At::BOTH {
        let of_node = [
            (Event::PowerCut(at), "power-cut", 2),
            (Event::Unplug(at), "unplug", 6),
            (Event::UnplugUnfenced(at), "unplug-unfenced", 4),
            (Event::StaleCopy(at), "stale-copy", 3),
            (Event::Poweroff(at), "poweroff", 1),
            (Event::PowerOn(at), "power-on", REPAIR),
            (Event::Reboot(at), "reboot", 1),
            (Event::NodeReboot(at), "node-reboot", 1),
            (Event::Standby(at), "standby", 5),
            (Event::Online(at), "online", REPAIR),
            (Event::ClusterStop(at), "cluster-stop", 3),
            (Event::ClusterStart(at), "cluster-start", REPAIR),
            (Event::DiskFail(at), "disk-fail", 1),
            (Event::ReplaceDisk(at, Run::Straight), "replace-disk", REPAIR / 2),
            (Event::ReplaceDisk(at, Run::Killed), "replace-disk-killed", REPAIR / 2),
            (Event::ReplaceNode(at, Run::Straight), "replace-node", 2),
            (Event::ReplaceNode(at, Run::Killed), "replace-node-killed", 2),
            (Event::Blackout(at), "blackout", 1),
            (Event::Upgrade(at), "upgrade", 1),
        ];
        rows.extend(of_node.map(|(event, name, weight)| (event, format!("{name}:{}", at.index() + 1), weight)));
    }
    for link in [Link::Cluster, Link::Second] {
        rows.push((Event::Cut(link), format!("cut:{}", link.name()), 6));
        rows.push((Event::Restore(link), format!("restore:{}", link.name()), REPAIR));
    }
    let others = [
        (Event::WitnessOff, "witness-off", 12),
        (Event::WitnessOn, "witness-on", REPAIR),
        (Event::Resync, "resync", 4),
        (Event::SplitBrain, "split-brain", 2),
        (Event::Move, "move", 8),
        (Event::Grow, "grow", 5),
        (Event::Snapshot, "snapshot", 5),
        (Event::VmRestart, "vm-restart", 3),
        (Event::VmKill, "vm-kill", 3),
        (Event::Clone, "clone", 3),
        (Event::Attach(Device::Disk), "disk-add", 4),
        (Event::Detach(Device::Disk), "disk-remove", 8),
        (Event::Attach(Device::Card), "nic-add", 4),
        (Event::Detach(Device::Card), "nic-remove", 8),
        (Event::GuestReboot, "guest-reboot", 4),
        (Event::GuestPause, "guest-pause", 3),
        (Event::GuestBusy, "guest-busy", 2),
        (Event::Install, "install", 1),
        (drawn(SECOND_ADMIN, Run::Straight), SECOND_ADMIN, 24),
    ];
    rows.extend(others.map(|(event, name, weight)| (event, name.to_owned(), weight)));
    for (run, suffix) in [(Run::Straight, ""), (Run::Killed, "-killed")] {
        let commands =
            [(Event::Update(run), "update"), (Event::Shutdown(run), "shutdown"), (Event::PoolGrow(run), "pool-grow")];
        rows.extend(commands.map(|(event, name)| (event, format!("{name}{suffix}"), 1)));
        rows.extend(["backup", "alerts"].map(|name| (drawn(name, run), format!("{name}{suffix}"), 1)));
    }
    for at in At::BOTH {
        rows.push((Event::FillRoot(at), format!("fill-root:{}", at.index() + 1), 8));
        rows.push((Event::FreeRoot(at), format!("free-root:{}", at.index() + 1), REPAIR));
    }
    let strikes = [
        (Interruption::PowerCut(At::First), "power-cut:1"),
        (Interruption::PowerCut(At::Second), "power-cut:2"),
        (Interruption::Cut, "cut:cluster"),
    ];
    let works = [
        (Work::Move, "move"),
        (Work::Backup, "backup"),
        (Work::Update, "update"),
        (Work::Grow, "grow"),
        (Work::Add, "add"),
    ];
    for (work, name) in works {
        rows.extend(strikes.map(|(strike, fault)| (Event::During(work, strike), format!("{name}+{fault}"), 5)));
    }
    rows
}

impl fmt::Display for Event {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Event::Scenario(scenario, Run::Straight) = self {
            return out.pad(scenario.name);
        }
        out.pad(&table().into_iter().find(|row| row.0 == *self).ok_or(fmt::Error)?.1)
    }
}

/// Reads a sequence as [`line`] writes it.
pub(crate) fn parse(text: &str) -> Result<Vec<Event>> {
    let (rows, scenarios) = (table(), Scenario::names()?);
    let event = |word: &str| match rows.iter().find(|row| row.1 == word) {
        Some(row) => Ok(row.0),
        None if scenarios.iter().any(|name| name == word) => Ok(Event::Scenario(Scenario::load(word)?, Run::Straight)),
        None => {
            let events: Vec<&str> = rows.iter().map(|row| row.1.as_str()).collect();
            bail!(
                "there is no event {word}; there are: {}\nand the scenarios: {}",
                events.join(" "),
                scenarios.join(" ")
            )
        }
    };
    text.split_whitespace().map(event).collect()
}

pub(crate) fn line(events: &[Event]) -> String {
    events.iter().map(Event::to_string).collect::<Vec<_>>().join(" ")
}

/// The faults, in the order in which they are repaired at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    FullRoot(At),
    Witness,
    Cut(Link),
    Off(At),
    Stopped(At),
    Standby(At),
    Disk(At),
}

/// The faults that have been injected and not repaired yet. They depend on the events alone, so a seed always gives the
/// same sequence.
#[derive(Debug, Clone, Default)]
pub(crate) struct Faults {
    open: BTreeSet<Fault>,
    /// The nodes whose copy may have fallen behind since the pair was last healthy.
    behind: BTreeSet<At>,
    /// The last event has left a resync or a busy guest for the next event.
    pub(crate) loaded: bool,
    /// The last event has left a command unfinished, so the repair comes next.
    interrupted: bool,
    pub(crate) devices: BTreeSet<Device>,
}

impl Faults {
    pub(crate) fn has(&self, fault: Fault) -> bool {
        self.open.contains(&fault)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    pub(crate) fn only(&self, allowed: &[Fault]) -> bool {
        self.open.iter().all(|fault| allowed.contains(fault))
    }

    pub(crate) fn close(&mut self, fault: Fault) {
        self.open.remove(&fault);
    }

    pub(crate) fn apply(&mut self, event: Event) {
        self.interrupted = matches!(event, Event::During(..));
        let event = if let Event::During(_, strike) = event { strike.event() } else { event };
        match event {
            Event::Attach(device) => self.devices.extend([device]),
            Event::Detach(device) => self.devices.retain(|it| *it != device),
            _ => {}
        }
        let (opened, closed) = match event {
            Event::FillRoot(at) => (Some(Fault::FullRoot(at)), vec![]),
            Event::FreeRoot(at) => (None, vec![Fault::FullRoot(at)]),
            Event::PowerCut(at)
            | Event::Unplug(at)
            | Event::UnplugUnfenced(at)
            | Event::Poweroff(at)
            | Event::Blackout(at) => (Some(Fault::Off(at)), vec![Fault::Stopped(at)]),
            Event::Standby(at) => (Some(Fault::Standby(at)), vec![]),
            Event::ClusterStop(at) => (Some(Fault::Stopped(at)), vec![]),
            Event::Cut(link) => (Some(Fault::Cut(link)), vec![]),
            Event::DiskFail(at) => (Some(Fault::Disk(at)), vec![]),
            Event::WitnessOff => (Some(Fault::Witness), vec![]),
            Event::WitnessOn => (None, vec![Fault::Witness]),
            Event::PowerOn(at) => (None, vec![Fault::Off(at)]),
            Event::Online(at) => (None, vec![Fault::Standby(at)]),
            Event::ClusterStart(at) | Event::Reboot(at) => (None, vec![Fault::Stopped(at)]),
            Event::Restore(link) => (None, vec![Fault::Cut(link)]),
            Event::ReplaceDisk(at, _) | Event::ReplaceNode(at, _) => (None, vec![Fault::Off(at), Fault::Disk(at)]),
            _ => (None, vec![]),
        };
        self.open.retain(|fault| !closed.contains(fault));
        self.open.extend(opened);
        match opened {
            Some(Fault::Cut(Link::Cluster)) => self.behind.extend(At::BOTH),
            Some(Fault::Off(at) | Fault::Stopped(at) | Fault::Standby(at) | Fault::Disk(at)) => {
                self.behind.insert(at);
            }
            None if self.open.is_empty() => self.behind.clear(),
            _ => {}
        }
        self.loaded = matches!(event, Event::Resync | Event::GuestBusy);
    }

    /// Whether the event may happen now. No event may destroy the last good copy, because no pair survives that.
    fn allow(&self, event: Event, Setup { per_vm, witness, office }: Setup) -> bool {
        let on = |at: At| !self.has(Fault::Off(at));
        let member = |at: At| on(at) && !self.has(Fault::Stopped(at));
        let can_open = |fault: Fault| self.open.len() < MAX_OPEN_FAULTS && !self.has(fault);
        let only_of = |at: At| self.only(&[Fault::Off(at), Fault::Disk(at)]);
        let evacuates = matches!(event, Event::Move | Event::Standby(_) | Event::Poweroff(_) | Event::Reboot(_));
        // A node with a full disk may have to receive or give up VMs, but is never rebooted.
        let suits_full = |full: At| match event {
            Event::PowerCut(at) => at != full && self.only(&[Fault::FullRoot(full)]),
            Event::FreeRoot(_) | Event::PowerOn(_) | Event::Standby(_) | Event::Online(_) | Event::GuestReboot => true,
            _ => false,
        };
        match event {
            _ if self.interrupted => Some(event) == self.next_repair(),
            _ if self.loaded && !evacuates => false,
            _ if At::BOTH.into_iter().any(|at| self.has(Fault::FullRoot(at)) && !suits_full(at)) => false,
            _ if self.has(Fault::Witness) && is_only_way_of_fencing() => event == Event::WitnessOn,
            Event::FillRoot(_) => office && self.is_empty(),
            Event::FreeRoot(at) => self.has(Fault::FullRoot(at)),
            Event::During(work, _) => office && self.is_empty() && (per_vm || work != Work::Grow),
            // This pair already has alerts set up for the whole run.
            Event::Scenario(Scenario { name: "alerts", .. }, _) if office => false,
            // A replacement needs the witness.
            Event::ReplaceDisk(..) | Event::ReplaceNode(..) if self.has(Fault::Witness) => false,
            // A pair with a witness spends its events on quorum faults instead.
            Event::Scenario(Scenario { name: SECOND_ADMIN, .. }, _) if witness => false,
            Event::WitnessOff => witness && can_open(Fault::Witness),
            Event::WitnessOn => self.has(Fault::Witness),
            Event::Unplug(at) => witness && !self.has(Fault::Witness) && can_open(Fault::Off(at)),
            Event::UnplugUnfenced(_) => per_vm && self.only(&[Fault::Witness]) && witness == self.has(Fault::Witness),
            Event::StaleCopy(_) => witness && self.is_empty(),
            Event::PowerCut(at) | Event::Poweroff(at) => can_open(Fault::Off(at)),
            Event::PowerOn(at) => !on(at),
            Event::Reboot(at) => on(at),
            Event::Standby(at) => member(at) && can_open(Fault::Standby(at)),
            Event::Online(at) => member(at) && member(at.peer()) && self.has(Fault::Standby(at)),
            Event::ClusterStop(at) => on(at) && can_open(Fault::Stopped(at)),
            Event::ClusterStart(at) => self.has(Fault::Stopped(at)),
            Event::Cut(link) => can_open(Fault::Cut(link)),
            Event::Restore(link) => self.has(Fault::Cut(link)),
            Event::DiskFail(at) => on(at) && can_open(Fault::Disk(at)) && !self.behind.contains(&at.peer()),
            Event::ReplaceDisk(at, _) => {
                self.has(Fault::Disk(at)) && only_of(at) && (on(at) || !self.behind.contains(&at.peer()))
            }
            Event::ReplaceNode(at, _) => !on(at) && only_of(at) && !self.behind.contains(&at.peer()),
            Event::Upgrade(at) => member(at),
            Event::Blackout(_)
            | Event::NodeReboot(_)
            | Event::Resync
            | Event::VmRestart
            | Event::VmKill
            | Event::GuestPause
            | Event::GuestBusy
            | Event::Update(_)
            | Event::Shutdown(_)
            | Event::Scenario(..)
            | Event::Install => self.is_empty(),
            Event::SplitBrain | Event::PoolGrow(_) | Event::Clone => per_vm && self.is_empty(),
            Event::Attach(device) => per_vm && self.is_empty() && !self.devices.contains(&device),
            Event::Detach(device) => self.is_empty() && self.devices.contains(&device),
            Event::Grow | Event::Snapshot => per_vm && At::BOTH.into_iter().all(member),
            Event::Move => At::BOTH.into_iter().all(member),
            Event::GuestReboot => self.open.len() < 2,
        }
    }

    fn next_repair(&self) -> Option<Event> {
        let repair = self.open.first().map(|fault| match *fault {
            Fault::FullRoot(at) => Event::FreeRoot(at),
            Fault::Witness => Event::WitnessOn,
            Fault::Cut(link) => Event::Restore(link),
            Fault::Off(at) => Event::PowerOn(at),
            Fault::Stopped(at) => Event::ClusterStart(at),
            Fault::Standby(at) => Event::Online(at),
            Fault::Disk(at) => Event::ReplaceDisk(at, Run::Straight),
        });
        repair.or(self.loaded.then_some(Event::Move))
    }
}

/// Draws at least `count` events, the last of which repair all open faults. The events in `with` are inserted in order,
/// each at the first opportunity after a drawn event.
pub(crate) fn draw(seed: u64, count: usize, setup: Setup, mut with: &[Event]) -> Result<Vec<Event>> {
    let (mut faults, mut events, rows, mut was_drawn) = (Faults::default(), Vec::new(), table(), false);
    loop {
        let has_room = events.len() + faults.open.len() + with.len() < count;
        let wanted = with.split_first().filter(|(event, _)| (was_drawn || !has_room) && faults.allow(**event, setup));
        was_drawn = wanted.is_none();
        let event = if let Some((event, rest)) = wanted {
            with = rest;
            *event
        } else if has_room {
            let possible = rows.iter().filter(|row| faults.allow(row.0, setup) && !with.contains(&row.0));
            let urn: Vec<Event> = possible.flat_map(|row| (0..row.2).map(|_| row.0)).collect();
            // Use a hash, because no library's generator guarantees the same numbers in its next version.
            let hash = Sha256::digest(format!("{seed}/{}", events.len()));
            urn[usize::from(u16::from_be_bytes([hash[0], hash[1]])) % urn.len()]
        } else if let Some(repair) = faults.next_repair() {
            repair
        } else if let Some(event) = with.first() {
            bail!("{event} can't happen on this pair, or not in that order; take it out of WITH");
        } else {
            return Ok(events);
        };
        faults.apply(event);
        events.push(event);
    }
}

#[test]
fn the_events_that_are_asked_for_come_in_their_order() {
    let (setup, with) =
        (Setup { per_vm: true, witness: false, office: true }, parse("disk-add clone disk-remove").unwrap());
    for seed in 0..50 {
        let mut events = draw(seed, 10, setup, &with).unwrap().into_iter();
        assert!(with.iter().all(|wanted| events.any(|event| event == *wanted)), "{seed}");
    }
    assert!(draw(1, 10, Setup { per_vm: false, ..setup }, &with).is_err());
}

#[test]
fn every_seed_keeps_a_good_copy_ends_repaired_and_can_be_replayed() {
    let mut drawn = BTreeSet::new();
    for seed in 0..400 {
        let setup = Setup { per_vm: seed % 2 == 0, witness: seed % 4 == 0, office: seed % 3 != 0 };
        let events = draw(seed, 30, setup, &[]).unwrap();
        assert_eq!(parse(&line(&events)).unwrap(), events);
        let mut faults = Faults::default();
        for event in &events {
            assert!(!faults.interrupted || Some(*event) == faults.next_repair(), "{}", line(&events));
            faults.apply(*event);
            assert!(faults.open.len() <= MAX_OPEN_FAULTS, "{}", line(&events));
            assert!(!At::BOTH.into_iter().all(|at| faults.has(Fault::Disk(at))), "{}", line(&events));
            drawn.insert(event.to_string());
        }
        assert!(faults.is_empty() && events.len() >= 30, "{}", line(&events));
    }
    assert_eq!(drawn.len(), table().len(), "{drawn:?}");
    assert!(parse("move standby:3").unwrap_err().to_string().starts_with("there is no event standby:3;"));
}
