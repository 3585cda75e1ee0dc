//! Every program that is faked. All others on a simulated machine are Debian's own.

use anyhow::Result;

use crate::call::{Call, Reply, unknown};
use crate::machine::NAMES;
use crate::{apt, corosync, drbd, hardware, journal, libvirt, lvm, nut, pacemaker, ssh, systemd};

type Model = fn(&Call) -> Result<Reply>;

const PROGRAMS: [(&str, Model); 18] = [
    ("apt-cache apt-get dpkg dpkg-query dpkg-reconfigure", apt::run),
    ("corosync-cfgtool corosync-cmapctl corosync-qdevice-tool corosync-qnetd-tool corosync-quorumtool", corosync::tool),
    ("certutil corosync-qdevice-net-certutil corosync-qnetd-certutil pk12util", corosync::certificates),
    ("drbdadm", drbd::admin::drbdadm),
    ("drbdsetup", drbd::admin::drbdsetup),
    ("blockdev fallocate lsblk modinfo modprobe nft sbd sfdisk tc timedatectl udevadm wipefs", hardware::run),
    ("ipmitool", hardware::ipmitool),
    ("journalctl logger", journal::run),
    ("upsc", nut::upsc),
    ("virsh", libvirt::virsh),
    (
        "lvchange lvcreate lvextend lvmconfig lvremove lvrename lvs pvcreate pvremove pvs vgchange vgcreate vgextend vgremove vgs",
        lvm::run,
    ),
    ("dmsetup thin_delta", lvm::device_mapper),
    // For these tools the simulator only supplies the cluster's state, and then runs the real program.
    ("cibadmin crm_attribute crm_mon crm_resource crm_simulate crmadmin", pacemaker::tools::run),
    ("stonith_admin", pacemaker::fencer::stonith_admin),
    ("ssh", ssh::ssh),
    ("ssh-keyscan", ssh::keyscan),
    ("systemctl", systemd::control::systemctl),
    ("systemd-run", systemd::control::systemd_run),
];

pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    PROGRAMS.iter().flat_map(|(names, _)| names.split(' '))
}

/// Whether a call, which begins with the name of its machine, has each of these words.
pub(crate) fn has_words(call: &str, words: &str) -> bool {
    words.split(' ').all(|word| call.split(' ').any(|it| it == word))
}

pub(crate) fn run(call: &Call) -> Result<Reply> {
    if let Some(boot) = call.request.boot {
        let line = format!("{} {} {}", NAMES[boot.node], call.program(), call.words().join(" "));
        let mut fault = None;
        boot.wait(u64::MAX, |world| {
            fault = world.faults.iter().find(|(words, _)| has_words(&line, words)).map(|(_, message)| message.clone());
            fault != Some(None)
        })?;
        boot.query(|world| *world.calls.entry(line).or_default() += 1)?;
        if let Some(message) = fault.flatten() {
            return Ok(Reply::failure(1, message));
        }
    }
    let model = PROGRAMS.iter().find(|(names, _)| names.split(' ').any(|name| name == call.program()));
    model.map_or_else(unknown, |(_, model)| model(call))
}
