//! The checker compares the pair before and after an event, and compares `hapair status` with what really happened.
//! Each guest has its own checker. Rule 4 is in `advice.rs`, rule 5 in `alerts.rs`, and rule 6 in `restarts.rs`.

use anyhow::{Result, ensure};
use hapair::node::At;
use serde_json::Value;

use crate::event::{Event, Fault, Faults, Interruption, Link, Work};
use crate::guest::GuestState;
use crate::lab::{NODES, Vm};
use crate::observe::PairState;
use crate::scenario::{Restarts, Scenario};

/// A settled pair, as one guest sees it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Snapshot {
    pub(crate) vm: Vm,
    pub(crate) faults: Faults,
    pub(crate) pair: PairState,
    /// `None` if the guest is off, or has no working disk.
    pub(crate) guest: Option<GuestState>,
    pub(crate) status: Value,
}

impl Snapshot {
    /// The guest's entry in `status`.
    fn status_entry(&self) -> &Value {
        let mut vms = self.status["vms"].as_array().into_iter().flatten();
        vms.find(|vm| vm["name"] == self.vm.name).unwrap_or(&Value::Null)
    }

    /// The problems in `status` that don't follow from another one.
    pub(crate) fn causes(&self) -> Vec<&str> {
        let problems = self.status["troubles"].as_array().into_iter().flatten();
        problems.filter(|it| it["because"].is_null()).filter_map(|it| it["name"].as_str()).collect()
    }

    pub(crate) fn says_can_move(&self) -> bool {
        let vm = self.status_entry();
        vm["node"].is_string() && vm["bound"].is_null()
    }

    fn says_would_start(&self, lost: At) -> bool {
        self.status["losses"][lost.index()]["would_start"]
            .as_array()
            .is_some_and(|vms| vms.iter().any(|vm| vm == self.vm.name))
    }

    /// Checks rules 1 and 3, as far as a single snapshot allows.
    pub(crate) fn check(&self) -> Result<()> {
        if let Some(guest) = &self.guest {
            ensure!(guest.lost.is_empty(), "rule 1: the guest has lost synced records: {:?}", guest.lost);
        }
        let cut = [Link::Cluster, Link::Second].into_iter().any(|link| self.faults.has(Fault::Cut(link)));
        let full = At::BOTH.into_iter().any(|at| self.faults.has(Fault::FullRoot(at)));
        let works = self.guest.is_some() || self.status_entry()["to_stop"] == true;
        let sound = self.pair.redundant() && works && !cut && !full && !self.faults.has(Fault::Witness);
        ensure!(sound || self.status["healthy"] != true, "rule 3: status says healthy");
        let (said, host) = (self.status_entry()["node"].as_str(), self.pair.host().map(|at| NODES[at]));
        ensure!(said == host, "rule 3: status has the guest on {said:?}, but it is on {host:?}");
        let is_named =
            self.status["outage"]["off"].as_array().is_some_and(|off| off.iter().any(|vm| vm == self.vm.name));
        ensure!(!(is_named && self.guest.is_some()), "rule 3: status says that a guest is off, but it answers");
        Ok(())
    }
}

#[derive(Debug, Default)]
pub(crate) struct Checker {
    /// The id of a guest boot that planned work has interrupted. That boot must continue, or have ended with a clean
    /// shutdown.
    interrupted: Option<String>,
    uuid: Option<String>,
}

impl Checker {
    pub(crate) fn check(&mut self, before: &Snapshot, event: Event, after: &Snapshot) -> Result<()> {
        after.check()?;
        self.check_event(before, event, after)?;
        for uuid in before.pair.0.iter().chain(&after.pair.0).flatten().filter_map(|node| node.uuid.as_ref()) {
            let first = self.uuid.get_or_insert_with(|| uuid.clone());
            ensure!(first == uuid, "the guest has become another machine: {first}, then {uuid}");
        }
        Ok(())
    }

    fn check_event(&mut self, before: &Snapshot, event: Event, after: &Snapshot) -> Result<()> {
        let event = if let Event::Unplug(at) | Event::UnplugUnfenced(at) = event { Event::PowerCut(at) } else { event };
        match event {
            Event::Scenario(Scenario { restarts: Restarts::AsLogged, .. }, _) => return Ok(()),
            Event::During(Work::Update, strike) => return check_interrupted_update(before, strike, after),
            Event::PowerCut(_)
            | Event::Blackout(_)
            | Event::StaleCopy(_)
            | Event::Cut(Link::Cluster)
            | Event::Scenario(Scenario { restarts: Restarts::Anything, .. }, _)
            | Event::During(..)
            | Event::VmKill
            | Event::GuestReboot => {}
            Event::Cut(Link::Second) if before.faults.has(Fault::Cut(Link::Cluster)) => {}
            Event::Shutdown(_)
            | Event::VmRestart
            | Event::Scenario(Scenario { restarts: Restarts::ThePair, .. }, _) => {
                let (old, new) = (before.guest.as_ref(), after.guest.as_ref());
                let clean = old.is_none_or(|old| new.is_some_and(|new| new.shut_down.as_ref() == Some(&old.boot_id)));
                ensure!(clean, "rule 2: the guest was not shut down cleanly, or has not started again");
                return Ok(());
            }
            _ => return self.check_planned(before, event, after),
        }
        self.interrupted = None;
        let (Some(host), Some(guest)) = (before.pair.host(), &before.guest) else { return Ok(()) };
        let runs = after.guest.is_some();
        if event == Event::PowerCut(host) {
            let said = before.says_would_start(host);
            ensure!(said == runs, "rule 3: status said that it would start on the peer: {said}; it did: {runs}");
        } else if event == Event::PowerCut(host.peer()) && has_good_copy(before, host) {
            ensure!(same_boot(guest, after), "rule 2: the loss of the other node has stopped the guest");
        }
        ensure!(runs || !before.faults.is_empty(), "one fault has left a healthy pair without its guest");
        Ok(())
    }

    fn check_planned(&mut self, before: &Snapshot, event: Event, after: &Snapshot) -> Result<()> {
        let rebooted = match event {
            Event::Poweroff(at)
            | Event::Reboot(at)
            | Event::NodeReboot(at)
            | Event::ReplaceDisk(at, _)
            | Event::ReplaceNode(at, _) => Some(at),
            _ => None,
        };
        let restarts = match event {
            Event::Update(_) => Restarts::BothNodes,
            Event::Scenario(scenario, _) => scenario.restarts,
            _ => Restarts::Nothing,
        };
        for at in At::BOTH.into_iter().filter(|at| rebooted != Some(*at)) {
            if let (Some(old), Some(new)) = (&before.pair.0[at], &after.pair.0[at]) {
                let was = old.boot_id != new.boot_id;
                // A cluster that gets its quorum fences a node that it has not seen leave.
                let peers = before.pair.0[at.peer()].as_ref();
                let is_unseen = !old.pacemaker && (rebooted.is_some() || peers.is_none_or(|peer| !peer.quorum));
                let expected = is_unseen || restarts == Restarts::AnyNode || was == (restarts == Restarts::BothNodes);
                ensure!(expected, "rule 2: {} was reset: {was}", NODES[at]);
            }
        }
        if let (Some(host), Some(guest)) = (before.pair.host(), &before.guest) {
            let evicted = rebooted == Some(host) || [Event::Standby(host), Event::ClusterStop(host)].contains(&event);
            let takes_the_data = rebooted.is_some_and(|at| before.faults.has(Fault::Disk(at.peer())));
            let (said, kept) = (before.says_can_move(), same_boot(guest, after));
            if takes_the_data || (evicted && !said) {
                self.interrupted = Some(guest.boot_id.clone());
            } else {
                ensure!(kept, "rule 2: the guest did not keep running");
            }
            if !takes_the_data && (evicted || event == Event::Move) {
                let moved = kept && (rebooted.is_some() || after.pair.host() == Some(host.peer()));
                ensure!(said == moved, "rule 3: status said that the guest can move: {said}; it did: {moved}");
                let harmless = before.faults.only(&[Fault::Cut(Link::Second), Fault::Disk(host)]);
                ensure!(moved || !harmless, "rule 2: the guest did not move, though the other node was ready");
            }
        }
        if let Some(guest) = &after.guest
            && let Some(boot_id) = self.interrupted.take()
        {
            let clean = guest.boot_id == boot_id || guest.shut_down == Some(boot_id);
            ensure!(clean, "rule 2: the guest could not move, and was not shut down cleanly");
        }
        Ok(())
    }
}

/// `before` shows the guest on the node that the drain has moved it to. The earlier `status` is out of date.
fn check_interrupted_update(before: &Snapshot, strike: Interruption, after: &Snapshot) -> Result<()> {
    let (Some(host), Some(guest), Interruption::PowerCut(lost)) = (before.pair.host(), &before.guest, strike) else {
        return Ok(());
    };
    // The other node is in standby, so no failover happens.
    ensure!(lost == host || same_boot(guest, after), "rule 2: the loss of the drained node has stopped the guest");
    Ok(())
}

fn same_boot(guest: &GuestState, after: &Snapshot) -> bool {
    after.guest.as_ref().is_some_and(|now| now.boot_id == guest.boot_id)
}

fn has_good_copy(snapshot: &Snapshot, at: At) -> bool {
    snapshot.pair.0[at].as_ref().is_some_and(crate::observe::NodeState::has_good_copy)
}
