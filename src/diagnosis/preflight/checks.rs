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
    mandatory_check(
        "system-disks",
        "On a server that runs from hapair's image: whether its system disks, network interfaces and time zone exist and are usable.",
        "The installed system would not start, or could not be reached.",
    ),
    check(
        "layout",
        Error,
        "Whether `storage.layout` is usable: a pair keeps the layout that it was created with, and `drbd-per-vm` needs the kernel's DRBD 8.4 and VM names that LVM accepts.",
        "Creating another layout would destroy the disks of the VMs.",
    ),
    mandatory_check(
        "same-machine",
        "Whether both nodes have the same boot ID, which means that they are one machine.",
        "DRBD would mirror a machine to itself, and losing that machine would mean losing everything.",
    ),
    check(
        "same-machine-id",
        Warning,
        "Whether both nodes have the same /etc/machine-id.",
        "One node's disk is a clone of the other's, so DHCP servers and the systemd journal can't tell the two machines apart.",
    ),
    check(
        "same-dmi-uuid",
        Warning,
        "Whether both mainboards have the same UUID. Placeholder UUIDs from the vendors are ignored.",
        "The nodes must be two separate machines, and an identical UUID suggests one machine or a clone.",
    ),
    check(
        "same-host-key",
        Warning,
        "Whether both nodes have the same SSH host key.",
        "Anyone who has the host key of one node can impersonate the other node, and ssh can't detect a wrong address.",
    ),
    check(
        "same-mac",
        Error,
        "Whether a MAC address occurs on both nodes, on any network interface.",
        "A switch delivers the frames for both interfaces to only one of them, so the link is unreliable.",
    ),
    mandatory_check(
        "release",
        "Whether both nodes run the same release (/etc/os-release), and whether hapair supports that release.",
        "Package names, file names and configuration syntax depend on the release, and nodes with different releases can't form a cluster.",
    ),
    check(
        "release-unproved",
        Warning,
        "Whether hapair has ever been run on the nodes' release.",
        "On an untested release, your install is the first test.",
    ),
    mandatory_check(
        "architecture",
        "Whether both nodes have the same architecture (`uname -m`).",
        "A VM can't migrate between different architectures.",
    ),
    check(
        "host-name",
        Warning,
        "Whether each node's host name (`uname -n`) matches its name in the answers file.",
        "DRBD and the cluster use the name that `uname -n` prints.",
    ),
    check(
        "name-address",
        Warning,
        "The addresses that both node names resolve to, on both nodes (`getent hosts`).",
        "If a node's name resolves to 127.0.1.1, its daemons listen where the peer can't reach them.",
    ),
    check(
        "hosts-owner",
        Either,
        "Whether other software rewrites /etc/hosts. An error if the node's own cloud-init data enable `manage_etc_hosts`; a warning if a line in /etc/hosts names a configuration management tool.",
        "The node names would disappear from /etc/hosts at the next boot, or the next time that the file is rewritten.",
    ),
    check(
        "root-login",
        Either,
        "Whether sshd on each node lets root log in from the peer (`sshd -T`): PermitRootLogin, AllowUsers, AuthorizedKeysFile and every other relevant setting. On a running pair, a finding is only a warning.",
        "Live migration logs in as root with an SSH key. If that login fails, the step `ssh-keys` would stop the install after hours of copying.",
    ),
    mandatory_check(
        "kernel-drbd",
        "Whether the DRBD module is available (`modinfo drbd`), on releases whose kernel includes the module.",
        "Without the DRBD module, the storage can't be mirrored.",
    ),
    check(
        "kernel-ocfs2",
        Error,
        "With `layout: ocfs2`: whether the OCFS2 module is available (`modinfo ocfs2`).",
        "Without the OCFS2 module, the shared file system can't be mounted. Debian's cloud kernel lacks the module.",
    ),
    check(
        "kernel-dom0",
        Error,
        "With Xen: whether the running kernel was built with CONFIG_XEN_DOM0.",
        "A kernel without dom0 support does not boot under Xen. Debian's cloud kernel lacks dom0 support.",
    ),
    check(
        "drbd-version",
        Warning,
        "The versions of the DRBD module on both nodes.",
        "DRBD 8 and 9 are only partly compatible.",
    ),
    mandatory_check(
        "secure-boot",
        "With Xen: whether Secure Boot is enabled (the EFI variable SecureBoot).",
        "With Secure Boot enabled, GRUB would not load Xen, which is not signed.",
    ),
    check(
        "cpu-vendor",
        Error,
        "Whether the processors of both nodes are from the same vendor.",
        "Live migration does not work between processors from different vendors.",
    ),
    check(
        "cpu-flags",
        Warning,
        "Whether the processors of both nodes have the same flags, if both kernels report flags in the same way.",
        "A VM that was started on the node with more processor features may crash when it migrates to the other node.",
    ),
    check(
        "cpu-virtualization",
        Error,
        "Whether the processors support hardware virtualization: the flags vmx and svm, or under Xen the output of `xl info`.",
        "The VMs need hardware virtualization.",
    ),
    check(
        "memory",
        Error,
        "Whether each node has enough memory for all VMs in the answers file, and for dom0. A KVM host needs 1 GiB plus 1/128 of its memory for itself. Each guest has an overhead of 64 MiB, plus 8 MiB for each virtual CPU, plus 1/256 of the guest's memory.",
        "When one node fails, all VMs must fit on the other node.",
    ),
    check(
        "vcpus",
        Warning,
        "The number of processors in each node, compared with the virtual CPUs of the VMs in the answers file.",
        "When one node fails, the other node runs all VMs.",
    ),
    check(
        "clock",
        Either,
        "The measured difference between the clocks of both nodes: a warning above 1 s, an error above 5 s.",
        "If the clocks differ, logs can't be compared, certificates and tickets are rejected, and the cluster's timers jump when a clock is corrected.",
    ),
    check(
        "sleep",
        Warning,
        "Whether a node that has a desktop environment or a laptop lid can suspend.",
        "A node that suspends stops its VMs, and is fenced by its peer.",
    ),
    check(
        "clock-sync",
        Warning,
        "Whether a time service (NTP) keeps the clocks synchronized.",
        "Without time synchronization, the clocks of the nodes drift apart.",
    ),
    check(
        "address",
        Error,
        "Whether the addresses in the answers file match the addresses of the nodes' network interfaces, and no other interface is in their networks.",
        "DRBD and the cluster bind to these addresses.",
    ),
    check(
        "link-down",
        Error,
        "Whether the network interfaces with the cluster's addresses have a carrier.",
        "Without a carrier, the nodes can't communicate over that cluster link.",
    ),
    check(
        "second-link",
        Warning,
        "Whether the nodes have a second cluster link, on a separate network interface.",
        "With a single link, one unplugged cable separates the nodes, and one of them is fenced.",
    ),
    check(
        "address-leased",
        Warning,
        "Whether a cluster address is assigned by DHCP.",
        "If a new lease changes the address, DRBD and Corosync stay bound to the old address. The link then fails, and a node may be fenced.",
    ),
    check(
        "link-shared",
        Warning,
        "With `link_encryption: never`: whether the address for DRBD and OCFS2 is on the interface of the default route.",
        "Replication is not encrypted: anyone with access to that network can read and modify the data that the VMs write to their disks.",
    ),
    check(
        "port-in-use",
        Error,
        "Whether another program uses a port that the pair needs.",
        "DRBD and the cluster can't use a port that is already in use.",
    ),
    check(
        "port",
        Error,
        "Whether each port that the pair needs is reachable, tested with a real connection from the peer.",
        "A packet filter between the nodes can block storage replication, cluster communication or live migration.",
    ),
    check(
        "link-mtu",
        Either,
        "Whether full-size packets cross the link without fragmentation, and whether both ends have the same MTU.",
        "If small packets pass and large packets are lost, DRBD connects and then hangs.",
    ),
    check(
        "latency",
        Warning,
        "The round-trip time between the nodes: a warning above 5 ms.",
        "Each disk write of a VM waits for the peer, so latency slows down every write.",
    ),
    check(
        "throughput",
        Warning,
        "The data rate between the nodes, measured for half a second: a warning below 10 MB/s, or below a quarter of the link's nominal speed.",
        "All disk writes of the VMs go over this link, and so does the initial synchronization of the whole device.",
    ),
    check(
        "firewall",
        Warning,
        "Whether a firewall is active on a node: nftables, iptables, ufw or firewalld.",
        "Traffic that passes now may be blocked after the next reboot, and hapair does not open ports in a firewall.",
    ),
    check(
        "bridge",
        Error,
        "Whether the bridges that the VMs use exist on both nodes, and whether hapair can create the bridges listed in `networks`.",
        "A VM can't start on a node that lacks the VM's bridge.",
    ),
    check(
        "vm-config",
        Either,
        "Whether both nodes have everything that your own VM configurations refer to: kernels, firmware, CDs, networks, devices and processors.",
        "If a VM needs something that only one node has, the VM can't fail over to the other node.",
    ),
    check(
        "image-space",
        Error,
        "Whether the data in the VMs' source disk images fits on the mirrored device.",
        "Copying the images would fail after hours, when the file system is full.",
    ),
    check(
        "vm-twice",
        Either,
        "Whether two VMs share an IP address, a MAC address, a UUID or a disk.",
        "Two VMs that share a disk destroy its contents. Two VMs with the same MAC address receive each other's packets. If two VMs have the same UUID, libvirt starts only one of them.",
    ),
    check(
        "vm-migration",
        Warning,
        "On a running pair: whether an earlier version of hapair defined a KVM VM without a migration address.",
        "Live migration sends the VM's memory unencrypted, and without a migration address it may not use the cluster link.",
    ),
    check(
        "package-source",
        Error,
        "If packages have to be installed: whether the package sources respond to real requests.",
        "Without a working package source, the install would stop halfway.",
    ),
    check(
        "package-missing",
        Error,
        "Whether every package that the install needs is available.",
        "Without a required package, the install would stop halfway.",
    ),
    check(
        "package-versions",
        Error,
        "Whether the installed versions of Pacemaker and drbd-utils are known to be incompatible.",
        "The install would succeed, but the failure of one node would take both nodes down.",
    ),
    check(
        "package-security",
        Warning,
        "With `packages.mirror`: whether the release's security updates are available, from the mirror or from the node's own sources.",
        "Without security updates, the packages have publicly known vulnerabilities.",
    ),
    check(
        "package-lock",
        Warning,
        "Whether another process holds a lock of dpkg or apt.",
        "Another process is installing packages, and hapair has to wait until that process finishes.",
    ),
    check(
        "package-unfinished",
        Warning,
        "Whether any packages are only partly installed (`dpkg --audit`).",
        "The next package installation also completes the partly installed packages, which may have side effects.",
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
        "An upgrade of Corosync or Pacemaker restarts the cluster services on that node. If the VMs can't fail over to the peer at that moment, all VMs stop.",
    ),
    mandatory_check(
        "clustered",
        "Whether a node already has a configuration of Corosync, Heartbeat or an OCFS2 cluster, or a CIB.",
        "A node can belong to only one cluster, and the resources of the other cluster on that node would be stopped.",
    ),
    check(
        "drbd-in-use",
        Error,
        "Whether an existing DRBD resource has the name or the device that the pair needs.",
        "hapair must not overwrite another DRBD resource that has the same name or uses the same device.",
    ),
    mandatory_check(
        "backing-device",
        "The backing device in the answers file, on both nodes: the device must exist or there must be room to create it, and it must be large enough, unmounted and unused.",
        "The backing device stores this node's copy of the mirrored data.",
    ),
    check(
        "device-size",
        Warning,
        "The sizes of both backing devices.",
        "DRBD uses the size of the smaller device, and the rest of the larger device stays unused.",
    ),
    check(
        "sector-size",
        Either,
        "The logical sector sizes of both backing devices.",
        "A write that is smaller than a sector fails, and DRBD then detaches that disk. Also, a partition table is valid for only one sector size.",
    ),
    check(
        "ups",
        Warning,
        "Once NUT is installed: the battery runtime of each UPS, and whether each node powers on when the power returns.",
        "If the battery runs out before the shutdown is complete, the guests crash. A node that stays off after a power failure must be powered on by hand.",
    ),
    check(
        "readable",
        Warning,
        "With `encryption`: what stays unencrypted on each node.",
        "Whoever gets hold of such a disk can read the pair's passwords and keys, and with swap also parts of the guests' memory.",
    ),
    check(
        "lvm-filter",
        Warning,
        "With `drbd-per-vm`: whether LVM's `global_filter` excludes the disks of the VMs.",
        "If the host activates a guest's volume group, the VM's disk stays open, and the node is fenced the next time that the VM stops.",
    ),
    check(
        "raid-controller",
        Warning,
        "Whether a node has a hardware RAID controller.",
        "A hardware RAID controller hides a failed disk in its arrays from `hapair status` and from the alerts.",
    ),
    check(
        "device-name",
        Warning,
        "Whether the name of a backing device always refers to the same disk.",
        "Linux names disks in the order in which it detects them, so a name can refer to another disk after a reboot.",
    ),
    mandatory_check(
        "device-rename",
        "With OCFS2: whether the name of a backing device has changed. The name may change on only one node at a time, and only while both copies are up to date.",
        "DRBD detaches a disk in order to attach it under the new name, and the VMs depend on the other node's copy in the meantime.",
    ),
    check(
        "device-removable",
        Warning,
        "Whether a backing device is removable.",
        "Unplugging a removable device, such as a USB stick, has the same effect as a disk failure.",
    ),
    mandatory_check(
        "consent",
        "Whether a backing device contains data, and whether `erase` in the answers file allows hapair to destroy that data.",
        "The install would destroy the data on the device. Only `erase` in the answers file, with the device's serial number, can allow that.",
    ),
    check(
        "fencing-reach",
        Error,
        "Whether the fencing devices are reachable: each BMC from the node that would use it (RMCP ping, UDP port 623); for a fence agent, the address in its parameters; for SBD, the shared disks and the watchdog.",
        "If a failed node can't be fenced, the whole cluster is blocked.",
    ),
    check(
        "fencing-login",
        Error,
        "Whether each BMC accepts its user and password, tested from the node that would use the BMC. If that node does not have ipmitool yet, a warning says that the login is untested, and the step `stonith` tests it later.",
        "With a wrong password, fencing fails, and you would notice that only when a node fails.",
    ),
    check(
        "fencing-privilege",
        Warning,
        "Whether a BMC user has more rights than power control requires. Checked only if the node that would use the BMC already has ipmitool.",
        "Anyone who obtains that user's password controls the BMC, including its users, its firmware and the machine's console.",
    ),
    check(
        "fencing-shown",
        Warning,
        "Whether the fence agent exposes its password in the process list (fence_ipmilan and its aliases).",
        "Every user on a node can read the process list, and therefore the password.",
    ),
    check(
        "fencing-power",
        Warning,
        "Whether the nodes' own BMCs are the only fencing devices.",
        "A BMC loses power together with its node, and the cluster then can't fence that node. The VMs on the other node freeze as soon as they write to disk.",
    ),
    mandatory_check(
        "fencing-softdog",
        "Whether `method: sbd` would use a software watchdog, unless `accept_unsafe: softdog` is set.",
        "A software watchdog does not fire when the kernel hangs, so a node that should reset itself keeps running.",
    ),
    mandatory_check(
        "fencing-unsafe",
        "Whether `fencing.method: ssh` is set without `accept_unsafe`.",
        "Fencing over SSH can't power off a node that hangs, so both nodes could write to the same data.",
    ),
    mandatory_check(
        "step",
        "Any other condition under which an install step refuses to run.",
        "The install would stop at that step.",
    ),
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
mod tests;
