//! Makes an event happen: at the machines' switches, or with the commands that an administrator would type.

use anyhow::{Context, Result, ensure};
use hapair::node::At;

use crate::event::{Event, Fault, Faults, Link};
use crate::lab::{CLUSTER, Lab, NODES, VM};
use crate::observe::{PairState, until};
use crate::rules::Snapshot;
use crate::{advice, guest, maintenance, witness};

const GROWTH_MIB: u64 = 4;

/// `faults` already includes the event.
pub(crate) fn inject(lab: &Lab, event: Event, before: &Snapshot, faults: &Faults) -> Result<()> {
    let host = before.pair.host().unwrap_or(At::First);
    let ssh = |at: At, script: &str| lab.ssh(at, script).map(drop);
    match event {
        Event::PowerCut(at) => lab.machine("power-off", at).map(drop),
        Event::Unplug(at) => lab.machine("unplug", at).map(drop),
        Event::WitnessOff | Event::WitnessOn => witness::set_power(lab, event == Event::WitnessOn, faults),
        Event::StaleCopy(at) => witness::stale_copy(lab, at, before),
        Event::PowerOn(at) => lab.machine("power-on", at).map(drop),
        Event::Poweroff(at) => poweroff(lab, at),
        Event::Reboot(at) => {
            let boot_id = || lab.ssh(at, "cat /proc/sys/kernel/random/boot_id");
            let old = boot_id()?;
            // The connection may end before the answer.
            let _ = ssh(at, "systemctl reboot");
            until("the reboot", || (boot_id()? != old).then_some(()).context("the node is still up"))
        }
        Event::NodeReboot(at) => lab.hapair(&format!("node reboot {}", NODES[at])).map(drop),
        Event::Standby(at) => ssh(at, &format!("crm_standby --node {} --update on", NODES[at])),
        Event::Online(at) => ssh(at, &format!("crm_standby --node {} --delete", NODES[at])),
        Event::ClusterStop(at) => ssh(at, "systemctl stop pacemaker corosync"),
        Event::ClusterStart(at) => ssh(at, "systemctl start pacemaker"),
        Event::Cut(link) => set_link(lab, link, false, before),
        Event::Restore(link) => set_link(lab, link, true, before),
        Event::DiskFail(at) => {
            lab.machine("fail-disk", at)?;
            until("DRBD to notice", || {
                let state = lab.ssh(at, "cat /proc/drbd")?;
                ensure!(!state.contains("Primary") || state.contains("ds:Diskless"), "{state}");
                Ok(())
            })
        }
        Event::ReplaceDisk(at, run) | Event::ReplaceNode(at, run) => {
            if !before.faults.has(Fault::Off(at)) {
                poweroff(lab, at)?;
            }
            maintenance::replace(lab, at, matches!(event, Event::ReplaceNode(..)), run)
        }
        Event::Update(run) => maintenance::update(lab, run),
        Event::Shutdown(run) => maintenance::shutdown(lab, run),
        Event::PoolGrow(run) => maintenance::grow_pool(lab, run),
        Event::Scenario(scenario, run) => scenario.run(run),
        Event::Blackout(lost) => {
            for at in At::BOTH {
                lab.machine("power-off", at)?;
            }
            lab.machine("power-on", lost.peer())?;
            ensure!(PairState::settled(lab, faults)?.host().is_none(), "rule 1: the guest started unconfirmed");
            let command = format!("recover alone {}", NODES[lost.peer()]);
            advice::expect(lab, &command)?;
            lab.hapair(&format!("{command} --confirm {}", NODES[lost])).map(drop)
        }
        // Runs the maintainer scripts as an upgrade does.
        Event::Upgrade(at) => ssh(at, "dpkg-reconfigure -f noninteractive corosync pacemaker"),
        Event::Resync => {
            // Slow enough to outlast the next event's migration, for either size of mirror.
            let rate = if lab.per_vm()? { "700k" } else { "4M" };
            ssh(
                host.peer(),
                &format!("drbdadm disk-options --c-plan-ahead=0 --resync-rate={rate} all && drbdadm invalidate all"),
            )
        }
        Event::SplitBrain => {
            ssh(host.peer(), include_str!("split_brain.sh"))?;
            PairState::settled(lab, faults)?;
            let command = format!("recover split-brain {VM} --keep {}", NODES[host]);
            advice::expect(lab, &command)?;
            lab.hapair(&format!("{command} --confirm {CLUSTER}")).map(drop)
        }
        Event::Move => operate(lab, before, &format!("vm move {VM} {}", NODES[host.peer()])).map(drop),
        Event::Grow => grow(lab, before),
        Event::Snapshot => {
            let label = format!("soak{}", jiff::Timestamp::now().as_second());
            operate(lab, before, &format!("vm snapshot {VM} {label}")).map(drop)
        }
        Event::GuestReboot => {
            let old = until("the guest", || guest::ask("reboot"))?.boot_id;
            until("the guest's reboot", || (guest::ask("size")?.boot_id != old).then_some(()).context("it is still up"))
        }
        Event::GuestPause => {
            ssh(host, &format!("virsh suspend {VM}"))?;
            ensure!(lab.status()?["healthy"] == false, "rule 3: status says healthy while the guest is paused");
            advice::follow(lab)
        }
        Event::GuestBusy => guest::ask("busy").map(drop),
        Event::Install => lab.hapair("install").map(drop),
    }
}

/// Ends what `resync` or `guest-busy` have begun.
pub(crate) fn unload(lab: &Lab, faults: &Faults) -> Result<()> {
    for at in At::BOTH.into_iter().filter(|at| !faults.has(Fault::Off(*at))) {
        lab.ssh(at, "! grep -q ds: /proc/drbd || drbdadm adjust all")?;
    }
    // If the guest is gone, the rules say so.
    let _ = guest::ask("idle");
    Ok(())
}

fn poweroff(lab: &Lab, at: At) -> Result<()> {
    // The connection may end before the answer.
    let _ = lab.ssh(at, "systemctl poweroff");
    until("the shutdown", || (lab.machine("is-on", at)? == "off").then_some(()).context("the node is still on"))?;
    lab.machine("power-off", at).map(drop)
}

/// Nothing but Corosync shows the state of the second link, so this waits until it has noticed.
fn set_link(lab: &Lab, link: Link, up: bool, before: &Snapshot) -> Result<()> {
    lab.switch(&format!("{} {}", if up { "restore" } else { "cut" }, link.name()))?;
    if !before.pair.0.iter().all(|node| node.as_ref().is_some_and(|node| node.pacemaker)) {
        return Ok(());
    }
    until("Corosync to notice", || {
        for at in At::BOTH {
            let key = format!("stats.knet.node{}.link{}.connected", at.peer().index() + 1, link as u8);
            let state = lab.ssh(at, &format!("corosync-cmapctl -m stats -g {key}"))?;
            ensure!(state.trim().ends_with('1') == up, "{state}");
        }
        Ok(())
    })
}

/// Whether the command was carried out. Only a pair with a fault may refuse it.
fn operate(lab: &Lab, before: &Snapshot, command: &str) -> Result<bool> {
    match lab.hapair(command) {
        Err(error) if !before.faults.only(&[Fault::Cut(Link::Second)]) => {
            eprintln!("      refused: {}", format!("{error:#}").trim().lines().last().unwrap_or_default());
            Ok(false)
        }
        result => result.map(|_| true),
    }
}

fn grow(lab: &Lab, before: &Snapshot) -> Result<()> {
    let mib = |sectors: &str| -> Result<u64> { Ok(sectors.trim().parse::<u64>()? >> 11) };
    let at = before.pair.host().unwrap_or(At::First);
    let size = mib(&lab.ssh(at, "cat /sys/block/drbd1/size")?)? + GROWTH_MIB;
    if operate(lab, before, &format!("vm grow {VM} {size}M"))? && before.guest.is_some() {
        let seen = mib(&until("the guest", || guest::ask("size"))?.lines.concat())?;
        ensure!(seen >= size, "the guest sees {seen} MiB of a disk that has grown to {size}");
    }
    Ok(())
}
