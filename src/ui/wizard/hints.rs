//! The hint shown below each question, by the key that the question sets.

const HINTS: &[(&str, &str)] = &[
    ("cluster", "It appears in alerts and backups, and you type it to confirm what destroys data."),
    (
        "hypervisor.kind",
        "It runs the VMs, and can't be changed later. KVM needs no reboot; Xen needs one of each machine.",
    ),
    ("nodes[].name", "It becomes the machine's host name, and its name in the cluster and in DRBD."),
    ("nodes[].address", "Every write of a VM and every live migration goes through this link; a direct cable is best."),
    ("nodes[].second_address", "With a second link, one broken cable does not get a machine switched off."),
    ("nodes[].interfaces", "The cluster and the VMs' bridge need an address that stays the same."),
    ("nodes[].interfaces[].address", "The machine goes back to DHCP by itself if hapair can't log in afterwards."),
    ("alerts", "A pair hides a failed disk or machine so well that nobody notices, until the second one fails."),
    ("alerts.webhook", "It is kept in a file next to the answers, and is not shown while you type."),
    ("backup", "A mirror copies a deleted file at once, so it is no backup."),
    ("backup.password", "Keep a copy outside the pair: without it, no backup can be restored."),
    ("nodes[].device", "It holds this machine's copy of all the VMs' disks, and nothing else."),
    ("nodes[].erase", "hapair overwrites a device that holds something only if you name it once more."),
    ("storage.create", "It holds the disks and snapshots of all VMs; what you leave stays free."),
    ("networks", "A bridge connects the VMs to your network, whichever machine they run on."),
    ("networks[].vlan", "The switch has to deliver this VLAN tagged to both machines."),
    ("fencing.method", "A machine that stops answering must be off for certain before the other one starts its VMs."),
    ("fencing.<node>.address", "The other machine has to reach this address, also when their own link is down."),
    ("fencing.<node>.user", "This user needs the right to switch the power."),
    ("fencing.<node>.password", "The cluster keeps it on both machines; hapair shows it in no output."),
    ("fencing.devices", "A small disk that both machines reach, through which one tells the other to reset itself."),
    ("fencing.agent", "The program of the package fence-agents that switches your device, such as a power strip."),
    ("fencing.<node>.<parameter>", "What the agent needs to switch this one machine, as its manual page names it."),
    ("fencing.accept_unsafe", "A machine that hangs can't be switched off over SSH, so this is for trying things out."),
    ("witness.ssh", "It is a third Debian machine, or a NAS with the container of `hapair witness image`."),
    ("witness.address", "Both machines must reach it there, by another way than their own link."),
    ("vms", "You can add VMs at any time later, with `hapair vm add`."),
    ("vms[].name", "You name the VM by it in every command; it can't be changed later."),
    ("vms[].image", "This is what its disk holds at its first start."),
    ("vms[].from", "It is copied to the VM's disk, and is not changed itself."),
    ("vms[].iso", "It is copied to both machines, and stays in the drive until you eject it."),
    ("vms[].config", "hapair uses it as it is, and creates no disk for it."),
    ("vms[].memory", "Each machine needs enough memory for all VMs, since it may have to run them alone."),
    ("vms[].vcpus", "You can change this later; it takes a restart of the VM."),
    ("vms[].disk", "Both machines keep a copy of it. It can grow later, but never shrink."),
    ("vms[].bridge", "Without a bridge, the VM has no network interface."),
    (
        "vms[].sha256",
        "The publisher lists it beside the image, often in SHA256SUMS; a damaged download is then refused.",
    ),
    (
        "vms[].cloud_init.ssh_keys",
        "A cloud image has no password: you log in with the key whose .pub file you name here.",
    ),
    ("vms[].cloud_init.address", "Without one, the VM asks the DHCP server of your network."),
    ("vms[].cloud_init.gateway", "Your router's address, through which the VM reaches other networks."),
    ("vms[].cloud_init.dns", "The server that looks up names for the VM; often your router too."),
    ("web", "Colleagues then see the pair, and work with their VMs, in a browser and without being root."),
    (
        "vms[].prefer",
        "The VM starts there if it can. After a failover it stays on the other machine until you move it.",
    ),
];

/// The hint for `key`; `None` if the key's own description is sufficient.
pub(super) fn of(key: &str) -> Option<&'static str> {
    HINTS.iter().find(|(known, _)| *known == key).map(|(_, hint)| *hint)
}

#[test]
fn each_hint_belongs_to_a_key_and_to_no_other() {
    for (key, hint) in HINTS {
        assert!(crate::answers::fields::find(key).is_some(), "{key}");
        assert_eq!(HINTS.iter().filter(|(other, text)| other == key || text == hint).count(), 1, "{key}");
    }
}
