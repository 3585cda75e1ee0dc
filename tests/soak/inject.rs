//! Injects an event, through the machines' switches or with the commands that an administrator would type.

use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, Result, bail, ensure};
use hapair::node::At;

use crate::event::{Event, Fault, Faults, Link};
use crate::lab::{self, CLUSTER, Lab, NODES, Vm};
use crate::observe::{PairState, until};
use crate::rules::Snapshot;
use crate::{advice, daily, guest, maintenance, witness};

const GROWTH_MIB: u64 = 4;
/// Fills the root file system, including the blocks reserved for root. The second file takes what `fallocate` has left.
const FILL_ROOT: &str = r#"fallocate -l 1T /filler 2>/dev/null; cat /dev/zero >/filler.rest 2>/dev/null; sync
    [ "$(stat -f -c %a /)" = 0 ] && ! head -c 1M /dev/zero 2>/dev/null >>/filler.rest"#;

/// `before` is the view of the guest that the event is aimed at. `faults` already includes the event.
pub(crate) fn inject(lab: &Lab, event: Event, before: &Snapshot, faults: &Faults) -> Result<()> {
    let host = before.pair.host().unwrap_or(At::First);
    let (vm, name) = (before.vm, before.vm.name);
    let ssh = |at: At, script: &str| lab.ssh(at, script).map(drop);
    match event {
        Event::PowerCut(at) => lab.machine("power-off", at).map(drop),
        Event::Unplug(at) => lab.machine("unplug", at).map(drop),
        Event::UnplugUnfenced(at) => witness::unplug_unfenced(lab, at, faults),
        Event::WitnessOff | Event::WitnessOn => witness::set_power(lab, event == Event::WitnessOn),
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
                daily::use_added_disk(faults);
                let state = lab.ssh(at, "cat /proc/drbd")?;
                ensure!(state.lines().all(|it| !it.contains("Primary") || it.contains("ds:Diskless")), "{state}");
                Ok(())
            })
        }
        // A simulated node's root file system is in memory, so it is shrunk instead of filled.
        Event::FillRoot(at) if lab::is_simulated() => lab.machine("fill-root", at).map(drop),
        Event::FreeRoot(at) if lab::is_simulated() => lab.machine("free-root", at).map(drop),
        Event::FillRoot(at) => ssh(at, FILL_ROOT),
        Event::FreeRoot(at) => ssh(at, "rm /filler /filler.rest"),
        Event::During(..) => bail!("{event} outlasts its injection: see overlap.rs"),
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
            let all_off = PairState::settled(lab, faults)?.iter().all(|pair| pair.host().is_none());
            ensure!(all_off, "rule 1: a guest started unconfirmed");
            let command = format!("recover alone {}", NODES[lost.peer()]);
            advice::expect(lab, &command)?;
            lab.hapair(&format!("{command} --confirm {}", NODES[lost])).map(drop)
        }
        // Runs the maintainer scripts as an upgrade does.
        Event::Upgrade(at) => ssh(at, "dpkg-reconfigure -f noninteractive corosync pacemaker"),
        Event::Resync => {
            // Slow enough to outlast the next event's migration, for either size of mirror.
            let (rate, mirror) = if lab.per_vm()? { ("700k", format!("vm-{name}")) } else { ("4M", "all".to_owned()) };
            let slowly = format!("drbdadm disk-options --c-plan-ahead=0 --resync-rate={rate} {mirror}");
            ssh(host.peer(), &format!("{slowly} && drbdadm invalidate {mirror}"))
        }
        Event::SplitBrain => {
            ssh(host.peer(), &format!("mirror=vm-{name}\n{}", include_str!("split_brain.sh")))?;
            PairState::settled(lab, faults)?;
            let command = format!("recover split-brain {name} --keep {}", NODES[host]);
            advice::expect(lab, &command)?;
            lab.hapair(&format!("{command} --confirm {CLUSTER}")).map(drop)
        }
        Event::Move => operate(lab, before, &format!("vm move {name} {}", NODES[host.peer()])).map(drop),
        Event::Grow => grow(lab, before),
        Event::Snapshot => {
            // The simulated clock may stand still between two snapshots, so the time alone is no unique name.
            static TAKEN: AtomicUsize = AtomicUsize::new(0);
            let label = format!("soak{}-{}", jiff::Timestamp::now().as_second(), TAKEN.fetch_add(1, Ordering::Relaxed));
            // A long history takes more snapshots than a VM may have.
            operate(lab, before, &format!("vm snapshot {name} {label} --ignore pool-reserve")).map(drop)
        }
        Event::VmRestart => daily::restart(lab, before, &[format!("vm restart {name}")]),
        Event::VmKill => daily::restart(lab, before, &[format!("vm stop {name} --force"), format!("vm start {name}")]),
        Event::Clone => daily::clone(lab, before),
        Event::Attach(device) => daily::attach(lab, device),
        Event::Detach(device) => daily::detach(lab, device),
        Event::GuestReboot => {
            // `events` attributes a reset within 15 seconds of the previous one to the firmware.
            std::thread::sleep(std::time::Duration::from_secs(15));
            let old = until("the guest", || guest::ask(vm, "reboot"))?.boot_id;
            until("the guest's reboot", || {
                (guest::ask(vm, "size")?.boot_id != old).then_some(()).context("it is still up")
            })
        }
        Event::GuestPause => {
            ssh(host, &format!("virsh suspend {name}"))?;
            ensure!(lab.status()?["healthy"] == false, "rule 3: status says healthy while the guest is paused");
            advice::follow(lab)
        }
        Event::GuestBusy => guest::ask(vm, "busy").map(drop),
        Event::Install => lab.hapair("install").map(drop),
    }
}

/// Ends the load that `resync` or `guest-busy` has started.
pub(crate) fn unload(lab: &Lab, faults: &Faults) -> Result<()> {
    for at in At::BOTH.into_iter().filter(|at| !faults.has(Fault::Off(*at))) {
        lab.ssh(at, "! grep -q ds: /proc/drbd || drbdadm adjust all")?;
    }
    for vm in lab::vms() {
        // If the guest is gone, the rules report that.
        let _ = guest::ask(*vm, "idle");
    }
    Ok(())
}

fn poweroff(lab: &Lab, at: At) -> Result<()> {
    // The connection may end before the answer.
    let _ = lab.ssh(at, "systemctl poweroff");
    until("the shutdown", || (lab.machine("is-on", at)? == "off").then_some(()).context("the node is still on"))?;
    lab.machine("power-off", at).map(drop)
}

/// Cuts or restores a link. Only Corosync shows the state of the second link, so this waits until Corosync has noticed.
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

/// The next size of the guest's first disk, in MiB.
pub(crate) fn larger(lab: &Lab, before: &Snapshot) -> Result<u64> {
    let at = before.pair.host().unwrap_or(At::First);
    let minor = before.pair.0[at].as_ref().context("the node is off")?.minor;
    Ok(mib(&lab.ssh(at, &format!("cat /sys/block/drbd{minor}/size"))?)? + GROWTH_MIB)
}

fn mib(sectors: &str) -> Result<u64> {
    Ok(sectors.trim().parse::<u64>()? >> 11)
}

pub(crate) fn check_size(vm: Vm, size: u64) -> Result<()> {
    let seen = mib(&until("the guest", || guest::ask(vm, "size"))?.lines.concat())?;
    ensure!(seen >= size, "the guest sees {seen} MiB of a disk that has grown to {size}");
    Ok(())
}

fn grow(lab: &Lab, before: &Snapshot) -> Result<()> {
    let size = larger(lab, before)?;
    if operate(lab, before, &format!("vm grow {} {size}M", before.vm.name))? && before.guest.is_some() {
        check_size(before.vm, size)?;
    }
    Ok(())
}
