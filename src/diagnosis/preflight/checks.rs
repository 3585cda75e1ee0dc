//! The table of all checks. Users and scripts rely on the names. `docs/checks.md` is generated from this table.

mod page;

pub use self::page::page;

/// How severe the findings of a check can be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// Findings stop the install.
    Error,
    /// Findings are only reported.
    Warning,
    /// Error or warning, depending on the finding.
    Either,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Check {
    /// Name, for `--ignore`.
    pub name: &'static str,
    pub weight: Severity,
    /// Whether `--ignore` accepts this check. False if the install itself would refuse anyway.
    pub ignorable: bool,
    /// What is checked.
    pub what: &'static str,
    /// Why the check matters.
    pub why: &'static str,
}

use Severity::{Either, Error, Warning};

const fn check(name: &'static str, weight: Severity, what: &'static str, why: &'static str) -> Check {
    Check { name, weight, ignorable: true, what, why }
}

/// A check that can't be ignored, because the install itself would refuse.
const fn mandatory_check(name: &'static str, what: &'static str, why: &'static str) -> Check {
    Check { name, weight: Error, ignorable: false, what, why }
}

/// All checks, in the order in which they run.
pub static CHECKS: &[Check] = &[
    check(
        "layout",
        Error,
        "`storage.layout`: a pair keeps the layout that it was created with, and `drbd-per-vm` needs the DRBD 8.4 of the kernel and VM names that LVM accepts.",
        "Creating another layout would destroy the disks of the VMs.",
    ),
    mandatory_check(
        "same-machine",
        "The boot ids of both nodes.",
        "DRBD would mirror a machine to itself, and losing that machine would mean losing everything.",
    ),
    check(
        "same-machine-id",
        Warning,
        "/etc/machine-id of both nodes.",
        "One disk is a copy of the other: DHCP and the journal can't tell the two machines apart.",
    ),
    check(
        "same-dmi-uuid",
        Warning,
        "The UUIDs of the mainboards, except for placeholders of their vendors.",
        "The nodes should be two machines.",
    ),
    check(
        "same-host-key",
        Warning,
        "The SSH host keys.",
        "Whoever has the key of one node can impersonate the other, and ssh can't detect a wrong address.",
    ),
    check(
        "same-mac",
        Error,
        "The MAC addresses of all interfaces.",
        "A switch sends the frames for both to only one of them: the link works by chance.",
    ),
    mandatory_check(
        "release",
        "/etc/os-release of both nodes, and the platforms that hapair supports.",
        "The names of packages and files and the syntax of configurations depend on the release; two releases don't make one cluster.",
    ),
    check(
        "release-unproved",
        Warning,
        "Whether hapair has ever been run on the release.",
        "If it has not, your first install is the test.",
    ),
    mandatory_check("architecture", "`uname -m` of both nodes.", "A VM can't move between two architectures."),
    check(
        "host-name",
        Warning,
        "`uname -n`, and the names in the answers file.",
        "DRBD and the cluster use the name that `uname -n` prints.",
    ),
    check(
        "name-address",
        Warning,
        "The addresses that both names resolve to, on both nodes (`getent hosts`).",
        "If a node's name resolves to 127.0.1.1, its daemons listen where the peer can't reach them.",
    ),
    check(
        "hosts-owner",
        Either,
        "What else writes /etc/hosts: an error for cloud-init (`manage_etc_hosts`) if the machine's own data say so, a warning for a line in the file that names a configuration management tool.",
        "The nodes' names disappear at the next boot, or the next time that the file is written.",
    ),
    check(
        "root-login",
        Either,
        "`sshd -T` on each node, for root of its peer: PermitRootLogin, AllowUsers, AuthorizedKeysFile and every other setting that matters (only a warning on a running pair).",
        "Live migration logs in as root with a key; otherwise the step `ssh-keys` would stop the install after hours of copying.",
    ),
    mandatory_check(
        "kernel-drbd",
        "`modinfo drbd`, if the module comes with the release's kernel.",
        "Without the module there is no mirror.",
    ),
    check(
        "kernel-ocfs2",
        Error,
        "`modinfo ocfs2`, with `layout: ocfs2`.",
        "Without the module the file system can't be mounted; Debian's cloud kernel does not have it.",
    ),
    check(
        "kernel-dom0",
        Error,
        "CONFIG_XEN_DOM0 of the running kernel, with `hypervisor: xen`.",
        "A kernel without dom0 support does not boot under Xen; Debian's cloud kernel lacks it.",
    ),
    check(
        "drbd-version",
        Warning,
        "The versions of the DRBD module on both nodes.",
        "DRBD 8 and 9 are only partly compatible.",
    ),
    mandatory_check(
        "secure-boot",
        "The EFI variable SecureBoot, with `hypervisor: xen`.",
        "GRUB would not load Xen, which is not signed.",
    ),
    check(
        "cpu-vendor",
        Error,
        "The vendors of the processors.",
        "A running VM can't move between processors of two vendors.",
    ),
    check(
        "cpu-flags",
        Warning,
        "The flags of the processors, if both kernels report them in the same way.",
        "A VM that was started on the node with more features may crash when it moves to the other.",
    ),
    check(
        "cpu-virtualization",
        Error,
        "The flags vmx and svm; under Xen, what `xl info` reports.",
        "The VMs need hardware virtualization.",
    ),
    check(
        "memory",
        Error,
        "The memory of each machine, of all VMs in the answers file, and of dom0. A KVM host needs 1 GiB and 1/128 of its memory; each guest adds 64 MiB, 8 MiB for each processor and 1/256 of its own.",
        "When one node is lost, all VMs must fit on the other.",
    ),
    check(
        "vcpus",
        Warning,
        "The processors of each machine, and the virtual CPUs of all VMs in the answers file.",
        "When one node is lost, the other one runs all VMs.",
    ),
    check(
        "clock",
        Either,
        "The measured difference between the clocks of both nodes: a warning above 1 s, an error above 5 s.",
        "Logs can't be compared, certificates and tickets fail, and the cluster's timers jump when a clock is corrected.",
    ),
    check(
        "sleep",
        Warning,
        "Whether a machine with a desktop or a lid can suspend.",
        "A node that suspends stops its VMs, and its peer switches it off.",
    ),
    check(
        "clock-sync",
        Warning,
        "Whether something (NTP) keeps the clocks synchronized.",
        "Clocks that nothing corrects drift apart.",
    ),
    check(
        "address",
        Error,
        "The addresses in the answers file, and those of the interfaces.",
        "DRBD and the cluster bind to these addresses.",
    ),
    check("link-down", Error, "The carrier of the interfaces with the cluster's addresses.", "No cable, no cluster."),
    check(
        "second-link",
        Warning,
        "Whether there is a second address on a separate interface.",
        "With a single link, one unplugged cable separates the nodes, and one of them is fenced.",
    ),
    check(
        "address-leased",
        Warning,
        "Whether an address of the cluster comes from DHCP.",
        "DRBD and Corosync stay bound to the old address. With a new lease the link is cut, and a node may be fenced.",
    ),
    check(
        "link-shared",
        Warning,
        "Whether the address for DRBD and OCFS2 is on the interface of the default route.",
        "Replication is not encrypted: anyone who can listen on that network can read what the VMs write to their disks, and can change it.",
    ),
    check(
        "port-in-use",
        Error,
        "Sockets on the ports that the pair needs.",
        "DRBD or the cluster can't use a port that is already taken.",
    ),
    check(
        "port",
        Error,
        "Each port that the pair needs, with a real connection from the peer.",
        "A packet filter in between keeps the storage, the cluster or live migration from working.",
    ),
    check(
        "link-mtu",
        Either,
        "Packets of the link's full size that must not be fragmented, and the MTU of both ends.",
        "Small packets pass and large ones are lost: DRBD connects and then hangs.",
    ),
    check(
        "latency",
        Warning,
        "The round-trip time between the nodes: a warning above 5 ms.",
        "Each write of a VM waits for the peer.",
    ),
    check(
        "throughput",
        Warning,
        "The data rate between the nodes, measured for half a second: a warning below 10 MB/s, or below a quarter of the link's nominal speed.",
        "All writes go over that link, and so does the initial copy of the whole device.",
    ),
    check(
        "firewall",
        Warning,
        "nftables, iptables, ufw and firewalld.",
        "What passes today may be blocked after the next reboot, and hapair does not open ports.",
    ),
    check(
        "bridge",
        Error,
        "The bridges that the VMs use, on both nodes; and whether hapair can create those of `networks`.",
        "A VM whose bridge is missing does not start there.",
    ),
    check(
        "vm-config",
        Either,
        "What your own VM configurations need from the machine (kernels, firmware, CDs, networks, devices, processors), on both nodes.",
        "If a VM needs something that only one node has, the other node can't take it over.",
    ),
    check(
        "image-space",
        Error,
        "The data in the disk images that VMs start from, and the room on the mirrored device.",
        "The copy would fail after hours, with a full file system.",
    ),
    check(
        "vm-twice",
        Either,
        "The IP and MAC addresses, UUIDs and disks of all VMs.",
        "Two VMs on one disk destroy its contents; with the same MAC address they get each other's packets; of two VMs with the same UUID, libvirt starts only one.",
    ),
    check(
        "vm-migration",
        Warning,
        "KVM VMs that an earlier version defined, on a running pair.",
        "A migrating VM sends its memory unencrypted.",
    ),
    check(
        "package-source",
        Error,
        "The package sources, with real requests, if packages have to be installed.",
        "An install that stops halfway is worse than none.",
    ),
    check(
        "package-missing",
        Error,
        "Every package that the install needs.",
        "An install that stops halfway is worse than none.",
    ),
    check(
        "package-versions",
        Error,
        "Installed versions of Pacemaker and drbd-utils that are known not to work together.",
        "The install would succeed, but the loss of one node would take both down.",
    ),
    check(
        "package-security",
        Warning,
        "With `packages.mirror`: whether the release's security updates are available, from the mirror or from the node's own sources.",
        "Without them, the packages have publicly known vulnerabilities.",
    ),
    check(
        "package-lock",
        Warning,
        "The locks of dpkg and apt.",
        "Something else is installing packages right now; hapair waits for it.",
    ),
    check(
        "package-unfinished",
        Warning,
        "`dpkg --audit`.",
        "The next install also finishes packages that are only half installed, with whatever side effects that has.",
    ),
    check(
        "disk-space",
        Error,
        "Free space in /usr, /var and /boot, if packages have to be installed.",
        "On a full file system, dpkg leaves packages half installed.",
    ),
    check(
        "package-upgrades",
        Warning,
        "The settings of unattended-upgrades, and policy-rc.d.",
        "An upgrade of Corosync or Pacemaker restarts the cluster on that node; if its peer can't take over just then, all VMs stop.",
    ),
    mandatory_check(
        "clustered",
        "Existing configurations of Corosync, Heartbeat and OCFS2's cluster, and an existing CIB.",
        "A node can only be in one cluster; whatever another cluster runs there would be stopped.",
    ),
    check(
        "drbd-in-use",
        Error,
        "Existing DRBD resources.",
        "Another resource with the same name, or on the same device, is not ours to take.",
    ),
    mandatory_check(
        "backing-device",
        "The device in the answers file, on both nodes: it exists, or there is room to create it; it is large enough, not mounted and not in use.",
        "It becomes one side of the mirror.",
    ),
    check(
        "device-size",
        Warning,
        "The sizes of both backing devices.",
        "DRBD uses the size of the smaller one; the rest of the larger one stays unused.",
    ),
    check(
        "sector-size",
        Either,
        "The logical sector sizes of both backing devices.",
        "A write that is smaller than a sector fails, and DRBD detaches that disk; a partition table is only valid for one sector size.",
    ),
    check(
        "ups",
        Warning,
        "Once NUT is installed: the runtime of each UPS, and what its node does when the power returns.",
        "A battery that is empty too soon crashes the guests, and a server that stays off needs a person.",
    ),
    check(
        "lvm-filter",
        Warning,
        "LVM's `global_filter`, with one mirror per VM.",
        "A guest's volume group that is activated on the host keeps the disk open, and the next stop of that VM gets the node fenced.",
    ),
    check(
        "raid-controller",
        Warning,
        "Whether a node has a hardware RAID controller.",
        "It hides a failed member of its arrays from `status` and the alerts.",
    ),
    check(
        "device-name",
        Warning,
        "Whether the name of a backing device always means the same disk.",
        "Linux names disks in the order in which they answer.",
    ),
    mandatory_check(
        "device-rename",
        "With OCFS2, a new name for a backing device: only on one node at a time, and while both copies are up to date.",
        "DRBD detaches a disk to give it another name, and the VMs need the other copy meanwhile.",
    ),
    check(
        "device-removable",
        Warning,
        "Whether a backing device can be unplugged.",
        "An unplugged USB stick is a failed disk.",
    ),
    mandatory_check(
        "consent",
        "What the backing devices contain, and `erase` in the answers file.",
        "The data would be destroyed; only the answers file can allow that, with the device's serial number.",
    ),
    check(
        "fencing-reach",
        Error,
        "Each BMC, from the node that would use it (RMCP ping, UDP 623); for a fence agent, the address in its parameters; for SBD, its disks and the watchdog.",
        "A node that can't be switched off stops the whole cluster when it fails.",
    ),
    check(
        "fencing-login",
        Error,
        "User and password of each BMC, tried by the node that would use them, if it already has ipmitool. Otherwise a warning says that they have not been tried yet, and the step stonith tries them.",
        "With a wrong password nothing is switched off, and you notice that only when it matters.",
    ),
    check(
        "fencing-privilege",
        Warning,
        "Whether a BMC's user has more rights than to switch the power, if the node that would use it already has ipmitool.",
        "Whoever gets hold of that password controls the BMC: its users, its firmware, the machine's console.",
    ),
    check(
        "fencing-shown",
        Warning,
        "Whether the fence agent exposes its password (fence_ipmilan and its aliases).",
        "Every user on a node can read the process list.",
    ),
    check(
        "fencing-power",
        Warning,
        "Whether all fencing devices are the machines' own BMCs.",
        "A BMC loses power together with its machine: then the cluster can't fence that node. The VMs on the other node freeze as soon as they write.",
    ),
    mandatory_check(
        "fencing-softdog",
        "What kind of watchdog `method: sbd` uses, unless `accept_unsafe: softdog` is set.",
        "A kernel that hangs stops its own timer, too: the node that should reset itself keeps running.",
    ),
    mandatory_check(
        "fencing-unsafe",
        "`fencing.method: ssh` without `accept_unsafe`.",
        "It can't switch off a node that hangs: then both nodes write to the same data.",
    ),
    mandatory_check("step", "Everything else that a step refuses.", "The install would stop there."),
];

pub fn find(name: &str) -> Option<&'static Check> {
    CHECKS.iter().find(|check| check.name == name)
}

/// Validates the names given to `--ignore`.
///
/// # Errors
/// Returns a message if a name is unknown or belongs to a check that can't be ignored.
pub fn may_ignore(names: &[String]) -> Result<(), String> {
    for name in names {
        match find(name) {
            None => {
                let known = CHECKS.iter().filter(|check| check.ignorable).map(|check| check.name);
                let near = crate::answers::fields::nearest(name, known.clone())
                    .map(|near| format!(", did you mean {near}?"))
                    .unwrap_or_default();
                return Err(format!(
                    "--ignore {name}: there is no such check{near} (the checks that you can ignore: {})",
                    known.collect::<Vec<_>>().join(", ")
                ));
            }
            Some(check) if !check.ignorable => {
                return Err(format!(
                    "--ignore {name}: this check can't be ignored, because the install itself would refuse. {}",
                    check.why
                ));
            }
            Some(_) => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_check_is_named_once_and_explained() {
        for check in CHECKS {
            assert_eq!(CHECKS.iter().filter(|other| other.name == check.name).count(), 1, "{}", check.name);
            assert!(check.name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-'));
            for text in [check.what, check.why] {
                assert!(text.ends_with('.') && !text.contains('|'), "{}: {text}", check.name);
            }
        }
    }

    #[test]
    fn only_known_checks_that_are_not_firm_may_be_ignored() {
        assert_eq!(may_ignore(&["cpu-flags".to_owned(), "second-link".to_owned()]), Ok(()));
        let error = may_ignore(&["cpu-flag".to_owned()]).expect_err("unknown");
        assert!(error.contains("did you mean cpu-flags?") && error.contains("second-link"), "{error}");
        let error = may_ignore(&["consent".to_owned()]).expect_err("firm");
        assert!(error.contains("can't be ignored"), "{error}");
    }
}
