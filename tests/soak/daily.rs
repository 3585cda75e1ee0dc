//! Everyday VM operations: restarts, clones, and adding and removing devices.

use anyhow::{Context as _, Result, ensure};
use hapair::node::At;

use crate::event::{Device, Faults};
use crate::guest;
use crate::lab::{CLUSTER, Lab, VMS, Vm};
use crate::observe::until;
use crate::rules::Snapshot;

/// The guest whose devices change.
const OWNER: Vm = VMS[0];
const MAC: &str = "02:ff:00:00:00:02";
const CLONE: &str = "twin";

/// Runs the commands, and waits for the guest's next boot.
pub(crate) fn restart(lab: &Lab, before: &Snapshot, commands: &[String]) -> Result<()> {
    let old = before.guest.as_ref().map(|guest| &guest.boot_id);
    commands.iter().try_for_each(|command| lab.hapair(command).map(drop))?;
    until("the guest's next boot", || {
        (Some(&guest::ask(before.vm, "size")?.boot_id) != old).then_some(()).context("it is still up")
    })
}

/// Clones the guest. The clone has no network interface, so it is checked through its disk, which must contain the
/// original's records and a tick from a new boot.
pub(crate) fn clone(lab: &Lab, before: &Snapshot) -> Result<()> {
    let original = before.guest.as_ref().context("the guest is off")?;
    let records = guest::ask(before.vm, "read 4096")?.lines;
    lab.hapair(&format!("vm clone {} {CLONE}", before.vm.name))?;
    let read =
        format!("dd if=\"$(drbdadm sh-ll-dev vm-{CLONE}/0)\" bs=1M count=3 iflag=direct status=none | tr -d '\\0'");
    for at in At::BOTH {
        let disk = until("the clone to boot", || {
            let disk = lab.ssh(at, &read)?;
            ensure!(!disk.lines().next().unwrap_or_default().contains(&original.boot_id), "it has the original's tick");
            Ok(disk)
        })?;
        let missing: Vec<_> = records.iter().filter(|record| !disk.lines().any(|line| line == *record)).collect();
        ensure!(missing.is_empty(), "rule 1: the clone lacks {missing:?}");
    }
    lab.hapair(&format!("vm remove {CLONE} --delete-disk --confirm {CLUSTER}")).map(drop)
}

pub(crate) fn attach(lab: &Lab, device: Device) -> Result<()> {
    let name = OWNER.name;
    if device == Device::Card {
        return lab.hapair(&format!("vm nic add {name} br0 --mac {MAC}")).map(drop);
    }
    lab.hapair(&format!("vm disk add {name} 16M"))?;
    // Without the disk, the guest would write to a new file in /dev.
    until("the new disk", || has(device)?.then_some(()).context("the guest does not have it"))?;
    guest::ask(OWNER, "write 0 vdb").map(drop)
}

/// Writes to the added disk, because DRBD notices a failure only on a write and nothing else writes there. The guest
/// may be off.
pub(crate) fn use_added_disk(faults: &Faults) {
    if faults.devices.contains(&Device::Disk) {
        let _ = guest::ask(OWNER, "write 0 vdb");
    }
}

pub(crate) fn detach(lab: &Lab, device: Device) -> Result<()> {
    let name = OWNER.name;
    let command = match device {
        Device::Disk => format!("vm disk remove {name} 2 --confirm {name}"),
        Device::Card => format!("vm nic remove {name} {MAC}"),
    };
    lab.hapair(&command).map(drop)
}

fn has(device: Device) -> Result<bool> {
    let (request, word) = if device == Device::Disk { ("disks", "vdb") } else { ("cards", MAC) };
    Ok(guest::ask(OWNER, request)?.lines.concat().contains(word))
}

/// Checks that the guest, wherever it runs, has exactly the devices that it was given, and the record on the added
/// disk.
pub(crate) fn check_devices(before: &Faults, now: &Snapshot) -> Result<()> {
    let devices = &now.faults.devices;
    if now.guest.is_none() || devices.is_empty() && before.devices.is_empty() {
        return Ok(());
    }
    for device in [Device::Disk, Device::Card] {
        until("the guest's devices", || {
            ensure!(has(device)? == devices.contains(&device), "it should have {devices:?}; wrong is: {device:?}");
            Ok(())
        })?;
    }
    if devices.contains(&Device::Disk) {
        let records = until("the guest", || guest::ask(OWNER, "read 1 vdb"))?.lines;
        ensure!(records == ["record 0"], "rule 1: the added disk has {records:?}");
    }
    Ok(())
}
