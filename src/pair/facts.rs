//! The facts about a node, read in one round trip. They are independent of the steps and of the other node.
//!
//! [`reads`] returns the commands, and [`evaluate`] turns their outputs into [`Facts`]. Both functions are pure, so the
//! wizard and `preflight` can share this survey. `Setup::survey` runs the survey on both nodes at once. All types are
//! plain data.
//!
//! | for | use |
//! |---|---|
//! | a backing device | [`Facts::disks`]: [`disk::Disk`] with `parts` (what each holds, who uses it) and `gaps` ([`disk::Disk::free_bytes`] is the space that `storage.create` would use); [`Facts::volumes`] for logical volumes |
//! | consent by serial | [`disk::Disk::serial`], or a name from [`disk::Disk::by_id`] or [`disk::DiskPartition::by_id`] |
//! | a cluster link | [`Facts::links`]: [`link::Link`] with `kind`, `carrier`, `megabits`, `addresses`, `default_route` |
//! | the machine | [`Facts::identity`], [`Facts::cpu`], [`Facts::memory_mib`], [`Facts::virtualization`] |
//! | what already exists | [`Facts::presence`], [`Facts::software`], [`Facts::firewall`] |
//!
//! If a tool is missing, its facts are empty or `None`. That is not an error: a node from 2007 simply has fewer facts.

pub mod clock;
pub mod cpu;
pub mod disk;
pub mod firewall;
pub mod hosts_owner;
pub mod identity;
pub mod kernel;
pub mod link;
pub mod presence;
pub mod release;
pub mod setup;
pub mod software;
pub mod versions;
pub mod vm_identity;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use anyhow::{Result, bail};

use self::release::release_title;
use crate::answers::{Connection, Create};
use crate::features;
use crate::node::live::MARKER as LIVE_MARKER;
use crate::node::{Cmd, Output};
use crate::pair::device::split;
use crate::pair::guest_check;

const WEB_UNIT: &str = "/etc/systemd/system/hapair-web.service";
/// A node has this script while its link is encrypted.
const LINK_SCRIPT: &str = "/usr/local/sbin/hapair-link";

/// Files whose first lines are read by one process; missing files are skipped.
const FILES: &[&str] = &[
    "/etc/os-release",
    "/etc/lsb-release",
    "/etc/SuSE-release",
    "/etc/debian_version",
    "/etc/hosts",
    "/etc/machine-id",
    "/etc/ufw/ufw.conf",
    "/etc/ssh/ssh_host_ed25519_key.pub",
    "/etc/ssh/ssh_host_ecdsa_key.pub",
    "/etc/ssh/ssh_host_rsa_key.pub",
    "/etc/ssh/ssh_host_dsa_key.pub",
    "/proc/sys/kernel/random/boot_id",
    "/sys/hypervisor/type",
    "/proc/xen/capabilities",
    "/proc/meminfo",
    "/proc/cpuinfo",
    "/proc/drbd",
    "/sys/devices/system/cpu/online",
    "/sys/class/dmi/id/product_uuid",
    "/sys/class/dmi/id/sys_vendor",
    "/sys/class/dmi/id/product_name",
    LINK_SCRIPT,
    cpu::RECORD,
    guest_check::TABLE,
    WEB_UNIT,
    LIVE_MARKER,
    WATCHDOG_TEST,
];

const WATCHDOG_TEST: &str = "/var/lib/hapair/watchdog-test";

/// The facts about a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Facts {
    /// Content of /etc/os-release, or of /etc/lsb-release if os-release is missing.
    pub os_release: String,
    /// The release in one line.
    pub release: String,
    /// The output of `uname -n`.
    pub hostname: String,
    /// Text of /etc/hosts.
    pub hosts: String,
    /// The running kernel and the firmware.
    pub kernel: kernel::Kernel,
    /// What distinguishes this machine from others.
    pub identity: identity::Identity,
    /// `xen` if the node runs under Xen; otherwise empty.
    pub hypervisor: String,
    /// The machine runs hapair's live system, from a USB stick or a virtual CD.
    pub is_live: bool,
    /// The node is Xen's privileged domain.
    pub dom0: bool,
    /// The virtualization that the node itself runs in: `none` on bare metal, `kvm`, `qemu`, `uml`, `xen`...
    pub virtualization: String,
    pub cpu: cpu::Cpu,
    /// Memory available to the kernel in MiB; under Xen, the memory of dom0.
    pub memory_mib: u64,
    /// Memory of the whole machine in MiB, as far as it can be determined.
    pub machine_memory_mib: u64,
    pub clock: clock::Clock,
    /// Network interfaces, without the loopback.
    pub links: Vec<link::Link>,
    /// Whole disks, with their partitions.
    pub disks: Vec<disk::Disk>,
    /// Logical volumes, RAIDs and other devices on top of disks.
    pub volumes: Vec<disk::Volume>,
    /// Cluster software and configuration already present on the node.
    pub presence: presence::Presence,
    /// The sections of the answers whose features are installed on the node.
    pub features: BTreeSet<&'static str>,
    /// An install has set up the guest health checks.
    pub has_checks: bool,
    /// An install has set up the web page.
    pub has_web: bool,
    /// An install has set up IPsec to the peer.
    pub has_link_encryption: bool,
    /// The node's watchdog has been tested for fencing without a shared disk.
    pub has_watchdog: bool,
    /// UUIDs and machine types of VMs.
    pub vm_identities: vm_identity::VmIdentities,
    /// The package manager, and the disk space available to it.
    pub software: software::Software,
    /// System settings left by the OS installer.
    pub setup: setup::SystemSetup,
    /// The packet filter.
    pub firewall: firewall::Firewall,
}

impl Facts {
    /// One line for the user: release, kernel, virtualization, memory.
    pub fn summary(&self) -> String {
        let under = match (self.hypervisor.as_str(), self.virtualization.as_str()) {
            ("xen", _) => "under Xen".to_owned(),
            (_, "" | "none") => "on metal".to_owned(),
            (_, virtualization) => format!("in {virtualization}"),
        };
        let live = if self.is_live { " from hapair's image" } else { "" };
        format!("{}{live}, Linux {} {under}, {} MiB", self.release, self.kernel.release, self.memory_mib)
    }

    /// Whether libvirt would mistake the two machines for the same host, and refuse every migration.
    pub fn has_host_uuid_of(&self, other: &Self) -> bool {
        let [own, others] =
            [self, other].map(|it| it.vm_identities.host_uuid.as_ref().unwrap_or(&it.identity.dmi_uuid));
        !own.is_empty() && own.eq_ignore_ascii_case(others)
    }

    /// The interface that has an address.
    pub fn link(&self, address: Ipv4Addr) -> Option<&link::Link> {
        self.links.iter().find(|link| link.has(address))
    }

    /// Speed of the link that has an address, if its driver reports it.
    pub fn link_bytes_per_second(&self, address: Ipv4Addr) -> Option<u64> {
        self.link(address)?.megabits.map(|megabits| megabits * 125_000)
    }

    /// Path and size of a block device by any of its names: a partition, a whole disk, or a volume.
    pub fn device_size<'a>(&'a self, path: &'a str) -> Option<(&'a str, u64)> {
        if let Some((_, part)) = self.partition(path) {
            return Some((&part.path, part.bytes));
        }
        if let Some(disk) = self.disks.iter().find(|disk| disk.has_path(path)) {
            return Some((path, disk.bytes));
        }
        // /dev/vg0/data is the same as /dev/mapper/vg0-data, where a dash within a name is doubled.
        let mapped = path
            .strip_prefix("/dev/")
            .and_then(|name| name.split_once('/'))
            .map(|(group, volume)| format!("/dev/mapper/{}-{}", group.replace('-', "--"), volume.replace('-', "--")));
        let volume =
            self.volumes.iter().find(|volume| volume.has_path(path) || Some(&volume.path) == mapped.as_ref())?;
        Some((&volume.path, volume.bytes))
    }

    /// Logical sector size in bytes of a device in the answers file. The device need not exist yet.
    pub fn sector_size(&self, device: &str) -> Option<u64> {
        let of_volume = || {
            let (path, _) = self.device_size(device)?;
            self.volumes.iter().find(|volume| volume.path == path).map(|volume| volume.sector)
        };
        self.locate_device(device).map(|(disk, _)| disk.sector).or_else(of_volume).filter(|bytes| *bytes > 0)
    }

    /// The port on which the node's sshd listens at `address`, if not 22. If the node does not report the port, the
    /// port of `reach`, the login that hapair uses, is the fallback.
    pub fn other_ssh_port(&self, address: Ipv4Addr, reach: &Connection) -> Option<u16> {
        let typed = if let Connection::Ssh { port, .. } = reach { *port } else { None };
        self.presence.ssh_port(address).or(typed).filter(|port| *port != presence::DEFAULT_SSH_PORT)
    }

    /// A partition by its path, or by a name under /dev/disk/by-id; with its disk.
    pub fn partition(&self, path: &str) -> Option<(&disk::Disk, &disk::DiskPartition)> {
        self.disks.iter().find_map(|disk| Some((disk, disk.parts.iter().find(|part| part.has_path(path))?)))
    }

    /// The disk and partition of a device in the answers file. The partition is `None` if it does not exist yet, or if
    /// the device is a whole disk.
    pub fn locate_device(&self, device: &str) -> Option<(&disk::Disk, Option<&disk::DiskPartition>)> {
        if let Some((disk, part)) = self.partition(device) {
            return Some((disk, Some(part)));
        }
        let whole = |path: &str| self.disks.iter().find(|disk| disk.has_path(path));
        Some((whole(device).or_else(|| whole(&split(device)?.0))?, None))
    }

    /// Size of a device in the answers: of one that exists, or of the partition that is to be created.
    pub fn size(&self, device: &str, create: Create) -> Option<u64> {
        if let Some((_, bytes)) = self.device_size(device) {
            return Some(bytes);
        }
        let (disk, _) = self.locate_device(device)?;
        match create {
            Create::No => None,
            Create::Rest => Some(disk.free_bytes()).filter(|room| *room > 0),
            Create::Bytes(bytes) => Some(bytes),
        }
    }
}

/// Returns the commands of one part of the survey. The part's parser consumes one output per command.
type Reads = fn() -> Vec<Cmd>;

/// How much of a node is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    /// What a plan depends on: the release, the kernel, the links, and what already exists.
    Plan,
    /// Everything.
    Whole,
}

/// The parts in the order in which they run, each with the lowest depth that includes it. The clock is first, the slow ones are last.
const PARTS: [(Reads, Depth); 10] = [
    (clock::reads, Depth::Whole),
    (machine_reads, Depth::Plan),
    (kernel::reads, Depth::Plan),
    (link::reads, Depth::Plan),
    (presence::reads, Depth::Plan),
    (vm_identity::reads, Depth::Plan),
    (software::reads, Depth::Whole),
    (setup::reads, Depth::Whole),
    (firewall::reads, Depth::Whole),
    (disk::reads, Depth::Whole),
];

fn machine_reads() -> Vec<Cmd> {
    let markers = features::sections().map(|section| section.marker);
    vec![
        Cmd::read(["head", "-v", "-n", "200"].into_iter().chain(FILES.iter().copied()).chain(markers)),
        Cmd::read(["systemd-detect-virt"]),
    ]
}

/// The commands of the survey: about two dozen, to be run in one round trip.
pub fn reads() -> Vec<Cmd> {
    reads_at_depth(Depth::Whole)
}

/// The commands of a survey of this depth.
pub fn reads_at_depth(depth: Depth) -> Vec<Cmd> {
    PARTS.iter().filter(|(_, least)| *least <= depth).flat_map(|(part, _)| part()).collect()
}

/// Parses the outputs of [`reads`]. Fails if the node does not even report its kernel.
pub fn evaluate(outputs: &[Output]) -> Result<Facts> {
    evaluate_at_depth(Depth::Whole, outputs)
}

/// Like [`evaluate`], for the outputs of [`reads_at_depth`]. Facts that were not read are empty.
pub fn evaluate_at_depth(depth: Depth, outputs: &[Output]) -> Result<Facts> {
    let mut rest = outputs;
    let [clock, machine, kernel, links, presence, vms, software, setup, firewall, disks] =
        PARTS.map(|(part, least)| {
            if least > depth {
                return &[][..];
            }
            let (own, others) = rest.split_at(part().len().min(rest.len()));
            rest = others;
            own
        });
    let [files, virt] = texts(machine);
    let file = |path: &str| section(&files, path);
    let line = |path: &str| file(path).trim().to_owned();
    // os-release exists since 2012; before that each distribution had its own file.
    let os_release = ["/etc/os-release", "/etc/lsb-release", "/etc/SuSE-release", "/etc/debian_version"]
        .map(&file)
        .into_iter()
        .find(|text| !text.trim().is_empty())
        .unwrap_or_default();
    let Some((hostname, kernel)) = kernel::parse(kernel, &file("/proc/drbd")) else {
        let uname = kernel.first().cloned().unwrap_or_default();
        bail!("it does not report its kernel; uname printed: {:?} {:?}", uname.line(), uname.errors().trim());
    };
    let cpuinfo = file("/proc/cpuinfo");
    let cpu = cpu::Cpu { recorded: line(cpu::RECORD), ..cpu::parse(&cpuinfo, &file("/sys/devices/system/cpu/online")) };
    let hypervisor = line("/sys/hypervisor/type");
    let presence = presence::parse(presence);
    let blocks = disk::parse(disks);
    let memory_mib = file("/proc/meminfo")
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:")?.split_whitespace().next()?.parse::<u64>().ok())
        .unwrap_or(0)
        / 1024;
    let mut facts = Facts {
        release: release_title(&os_release),
        os_release: os_release.clone(),
        hostname,
        hosts: file("/etc/hosts"),
        kernel,
        identity: identity::Identity {
            boot_id: line("/proc/sys/kernel/random/boot_id"),
            machine_id: line("/etc/machine-id"),
            dmi_uuid: line("/sys/class/dmi/id/product_uuid"),
            product: format!("{} {}", line("/sys/class/dmi/id/sys_vendor"), line("/sys/class/dmi/id/product_name"))
                .trim()
                .to_owned(),
            host_keys: ["ed25519", "ecdsa", "rsa", "dsa"]
                .iter()
                .filter_map(|kind| {
                    crate::node::host_key::fingerprint(&file(&format!("/etc/ssh/ssh_host_{kind}_key.pub")))
                })
                .collect(),
        },
        dom0: hypervisor == "xen" && file("/proc/xen/capabilities").contains("control_d"),
        virtualization: virtualization(virt.trim(), &cpuinfo, &cpu, &hypervisor),
        hypervisor,
        cpu,
        memory_mib,
        machine_memory_mib: presence.xen("total_memory").and_then(|mib| mib.parse().ok()).unwrap_or(memory_mib),
        clock: clock::parse(clock),
        links: link::parse(links),
        disks: blocks.disks,
        volumes: blocks.volumes,
        features: features::sections().filter(|it| !file(it.marker).is_empty()).map(|it| it.key).collect(),
        is_live: !file(LIVE_MARKER).is_empty(),
        has_link_encryption: !file(LINK_SCRIPT).is_empty(),
        has_web: !file(WEB_UNIT).is_empty(),
        has_checks: !file(guest_check::TABLE).is_empty(),
        has_watchdog: !file(WATCHDOG_TEST).is_empty(),
        vm_identities: vm_identity::parse(vms),
        software: software::parse(software),
        setup: setup::parse(setup),
        firewall: firewall::parse(firewall, &file("/etc/ufw/ufw.conf"), presence.running("firewalld")),
        presence,
    };
    facts.mark_drbd();
    Ok(facts)
}

impl Facts {
    /// Adds DRBD to the users of its backing devices, because sysfs does not show it.
    fn mark_drbd(&mut self) {
        for drbd in &self.presence.drbd_disks {
            let word = format!("DRBD {}", drbd.resource).trim_end().to_owned();
            for part in self.disks.iter_mut().flat_map(|disk| &mut disk.parts).filter(|part| part.has_path(&drbd.disk))
            {
                part.uses.push(word.clone());
            }
            for volume in self.volumes.iter_mut().filter(|volume| volume.has_path(&drbd.disk)) {
                volume.uses.push(word.clone());
            }
        }
    }
}

/// The standard output of each command of one survey part; empty for commands that were not run.
fn texts<const N: usize>(outputs: &[Output]) -> [String; N] {
    std::array::from_fn(|index| outputs.get(index).map(Output::text).unwrap_or_default())
}

/// The lines of one file in the output of `head -v`.
fn section(text: &str, path: &str) -> String {
    let head = format!("==> {path} <==");
    let mut lines: Vec<&str> =
        text.lines().skip_while(|line| *line != head).skip(1).take_while(|line| !line.starts_with("==> /")).collect();
    // head prints an empty line before the next file.
    if lines.last() == Some(&"") {
        lines.pop();
    }
    lines.iter().flat_map(|line| [*line, "\n"]).collect()
}

fn virtualization(detected: &str, cpuinfo: &str, cpu: &cpu::Cpu, hypervisor: &str) -> String {
    if cpuinfo.contains("User Mode Linux") {
        "uml".to_owned()
    } else if !detected.is_empty() {
        detected.to_owned()
    } else if hypervisor.is_empty() {
        if cpu.flags.contains("hypervisor") { "unknown" } else { "none" }.to_owned()
    } else {
        hypervisor.to_owned()
    }
}

#[cfg(test)]
mod tests;
