//! The events in which a witness, or its absence, decides.

use anyhow::{Result, ensure};
use hapair::node::At;

use crate::event::{Event, Faults, Link};
use crate::inject::inject;
use crate::lab::{Lab, NODES};
use crate::observe::{PairState, until};
use crate::rules::Snapshot;
use crate::{advice, guest};

/// With watchdogs alone, the pair survives no second failure while the witness is down.
pub(crate) fn is_only_way_of_fencing() -> bool {
    std::env::var("WITNESS").is_ok_and(|method| method == "watchdog")
}

pub(crate) fn set_power(lab: &Lab, on: bool) -> Result<()> {
    lab.switch(if on { "power-on witness" } else { "power-off witness" }).map(drop)
}

/// Without a witness nobody can fence the node. The surviving node's guests have to resume writing by themselves, and
/// an administrator starts the other guests.
pub(crate) fn unplug_unfenced(lab: &Lab, lost: At, faults: &Faults) -> Result<()> {
    let guests = PairState::read(lab, &Faults::default())?;
    lab.machine("unplug", lost)?;
    let began = std::time::Instant::now();
    until("the survivor's mirrors to resume", || {
        let is_waiting =
            |pair: &PairState| pair.0.iter().flatten().any(|it| it.qemu && !it.drbd.ends_with("/Outdated"));
        ensure!(!PairState::read(lab, faults)?.iter().any(is_waiting), "they are still frozen");
        Ok(())
    })?;
    ensure!(began.elapsed().as_secs() <= 300, "the guests were frozen for more than five minutes");
    for (before, now) in guests.iter().zip(PairState::read(lab, faults)?) {
        ensure!(now.host() == before.host().filter(|at| *at != lost), "rule 1: a guest has started unconfirmed");
    }
    let command = format!("recover alone {}", NODES[lost.peer()]);
    until("the advice", || advice::expect(lab, &command))?;
    lab.hapair(&format!("{command} --confirm {}", NODES[lost])).map(drop)
}

/// A node that has not rebooted still considers its copy up to date, and the witness has no other node to vote for.
pub(crate) fn stale_copy(lab: &Lab, stale: At, before: &Snapshot) -> Result<()> {
    let (mut faults, writer) = (Faults::default(), stale.peer());
    let mut now = before.clone();
    let mut cause = |event: Event| -> Result<Vec<Option<At>>> {
        faults.apply(event);
        inject(lab, event, &now, &faults)?;
        let mut pairs = PairState::settled(lab, &faults)?;
        let hosts = pairs.iter().map(PairState::host).collect();
        now.pair = pairs.swap_remove(0);
        Ok(hosts)
    };
    cause(Event::ClusterStop(stale))?;
    let hosts = cause(Event::Cut(Link::Cluster))?;
    ensure!(hosts.iter().all(|host| *host == Some(writer)), "a guest does not run on {}", NODES[writer]);
    until("the guest to write alone", || {
        guest::ask(before.vm, "size")?;
        // Check only the first disk of each guest, because nothing writes to an added disk.
        let state = lab.ssh(writer, "grep -A 1 '^ [0-9]:' /proc/drbd")?;
        ensure!(state.contains("Primary/Unknown") && !state.contains("oos:0\n"), "{state}");
        Ok(())
    })?;
    cause(Event::Unplug(writer))?;
    ensure!(
        cause(Event::ClusterStart(stale))?.iter().all(Option::is_none),
        "rule 1: a guest has started on an old copy"
    );
    let votes = lab.ssh(stale, "corosync-quorumtool -s; :")?;
    ensure!(
        votes.contains("Quorate:          No"),
        "rule 1: {} has quorum, though it was not the last node",
        NODES[stale]
    );
    ensure!(lab.status()?["healthy"] == false, "rule 3: status says healthy");
    cause(Event::Restore(Link::Cluster))?;
    cause(Event::PowerOn(writer)).map(drop)
}
