//! The events that only a pair with a witness and watchdogs has.

use anyhow::{Context, Result, ensure};
use hapair::node::At;

use crate::event::{Event, Fault, Faults, Link};
use crate::guest;
use crate::inject::inject;
use crate::lab::{Lab, NODES};
use crate::observe::{PairState, until};
use crate::rules::Snapshot;

/// Returns when each node that runs the cluster has noticed.
pub(crate) fn set_power(lab: &Lab, on: bool, faults: &Faults) -> Result<()> {
    lab.switch(if on { "power-on witness" } else { "power-off witness" })?;
    let members = At::BOTH.into_iter().filter(|at| !faults.has(Fault::Off(*at)) && !faults.has(Fault::Stopped(*at)));
    for at in members {
        until("the nodes to notice", || {
            let state = lab.ssh(at, "corosync-qdevice-tool -s")?;
            ensure!(state.contains("Connected") == on, "{state}");
            Ok(())
        })?;
    }
    Ok(())
}

/// A node that loses quorum must reset itself, or its peer could not take it for dead.
pub(crate) fn await_resets(lab: &Lab, before: &Snapshot, faults: &Faults) -> Result<()> {
    if !faults.leave_no_quorum() {
        return Ok(());
    }
    for at in At::BOTH.into_iter().filter(|at| !faults.has(Fault::Off(*at)) && !faults.has(Fault::Stopped(*at))) {
        let Some(node) = before.pair.0[at].as_ref().filter(|node| node.quorum) else { continue };
        let is_reset = || Ok(lab.ssh(at, "cat /proc/sys/kernel/random/boot_id")?.trim() != node.boot_id);
        until("the watchdog", || {
            is_reset().and_then(|reset| reset.then_some(()).context("rule 1: it runs on without quorum"))
        })?;
    }
    Ok(())
}

/// A node that has never rebooted still takes its copy for up to date, and with the witness it gets quorum alone.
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
        // The first disk of each guest: one that was added is not written to.
        let state = lab.ssh(writer, "grep -A 1 '^ [0-9]:' /proc/drbd")?;
        ensure!(state.contains("Primary/Unknown") && !state.contains("oos:0\n"), "{state}");
        Ok(())
    })?;
    cause(Event::Unplug(writer))?;
    ensure!(
        cause(Event::ClusterStart(stale))?.iter().all(Option::is_none),
        "rule 1: a guest has started on an old copy"
    );
    ensure!(
        lab.ssh(stale, "corosync-quorumtool -s")?.contains("Quorate:          Yes"),
        "{} has no quorum",
        NODES[stale]
    );
    ensure!(lab.status()?["healthy"] == false, "rule 3: status says healthy");
    cause(Event::Restore(Link::Cluster))?;
    cause(Event::PowerOn(writer)).map(drop)
}
