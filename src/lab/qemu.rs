//! The lab with QEMU: two full machines with a disk, GRUB and a processor that can run a hypervisor, so that the boot
//! into Xen and the migration of a guest are rehearsed too. Uses KVM where it works, and emulation elsewhere.

mod chassis;
mod clock;
mod disk;
mod emulator;
mod hardware;
mod identity;
mod management;
mod monitor;
mod probe;
mod process;

use std::fmt::Write as _;
use std::fs;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use tempfile::TempDir;

pub use self::emulator::{Bug, Emulator, TOOLS, kvm_works, missing};

use self::chassis::Chassis;
use self::clock::Clock;
use self::hardware::Hardware;
use self::management::HostEndpoint;
use super::bmc::{self, Bmc, Chassis as _};
use super::machines::{Lab, Link, Login, Machine, MachineSpec, Sbd};
use crate::answers::{self, HypervisorKind, LabProfile};
use crate::cache;
use crate::file_server::FileServer;
use crate::random;

/// Options of this engine in addition to the [`MachineSpec`].
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// Emulator to use instead of the one in PATH (`--qemu`).
    pub qemu: Option<PathBuf>,
}

/// Two machines, their network and their package source.
#[derive(Debug)]
pub struct Qemu {
    emulator: Emulator,
    /// Debian release of the machines.
    release: String,
    /// The hypervisor that runs their guests.
    hypervisor: HypervisorKind,
    // Dropped in this order: a BMC must not switch a machine on while it is being stopped.
    bmcs: [Bmc; 2],
    machines: [Arc<Chassis>; 2],
    /// The machines' connections to the BMCs, which are closed when the lab is dropped.
    _management: [HostEndpoint; 2],
    folder: PathBuf,
    scratch: PathBuf,
    /// The package source, which stops when the lab is dropped.
    _server: FileServer,
    /// Holds the sockets if the path of the scratch folder is too long for them.
    _sockets: Option<TempDir>,
}

/// Builds what the machines need, unless it is in the cache, and creates their disks; the machines are still off.
pub fn new(spec: &MachineSpec, options: &Options, say: &dyn Fn(&str)) -> Result<Qemu> {
    if let Some(text) = missing(options.qemu.as_deref()) {
        bail!(text);
    }
    let emulator = Emulator::detect(options.qemu.as_deref())?;
    say(&format!(
        "QEMU {} {}",
        emulator.version,
        if emulator.kvm { "with KVM" } else { "emulates the machines: KVM doesn't work here" }
    ));
    if spec.hypervisor == HypervisorKind::Kvm && emulator.bug == Bug::Unknown {
        bail!("the machines couldn't run any KVM guest: {}; use --engine uml", emulator.no_nesting_reason());
    }
    enough_memory()?;
    let clock = if emulator.kvm { None } else { Some(Clock::start()?) };
    let base = disk::base(spec, say)?;
    let folder = spec.scratch.join("qemu");
    fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
    let (sockets, short) = sockets(&folder)?;
    // QEMU forwards the machines' connections to the loopback address, through `relay.pl`.
    let server = FileServer::start(&base.packages, (Ipv4Addr::LOCALHOST, 0).into())?;
    let relay = folder.join("relay.pl");
    fs::write(&relay, include_str!("qemu/relay.pl")).with_context(|| format!("write {}", relay.display()))?;
    let authorized = identity::key_pair(&login_key(&folder), "hapair rehearse")?;
    let mut known_hosts = String::new();
    let [ssh_first, ssh_second, bmc_first, bmc_second, cluster_first, cluster_second, second_first, second_second] =
        free_ports()?;
    let wires = [[cluster_first, cluster_second], [second_first, second_second]];
    let shared = if spec.sbd { Some(disk::shared(&folder)?) } else { None };
    let mut make = |machine: Machine| -> Result<Hardware> {
        let index = machine.index();
        say(&format!("creating {}'s disk", spec.names[index]));
        let disk = folder.join(format!("disk-{}.raw", index + 1));
        disk::copy(&base, &disk, spec)?;
        let own = folder.join(format!("machine-{}", index + 1));
        let public = identity::write(&own, &disk, spec, machine, &authorized)?;
        let port = [ssh_first, ssh_second][index];
        let key: Vec<&str> = public.split_whitespace().take(2).collect();
        let _ = writeln!(known_hosts, "[{}]:{port} {}", Ipv4Addr::LOCALHOST, key.join(" "));
        let console = folder.join(format!("console-{}.log", index + 1));
        Ok(Hardware {
            machine,
            name: spec.names[index].clone(),
            disk,
            shared: shared.clone(),
            console,
            sockets: sockets.clone(),
            port,
            repository: server.address().port(),
            relay: relay.clone(),
            wires,
        })
    };
    let hardware = [make(Machine::First)?, make(Machine::Second)?];
    fs::write(known_hosts_file(&folder), known_hosts).context("write the machines' host keys")?;
    let ports = [bmc_first, bmc_second];
    let far_end = |hardware: &Hardware| HostEndpoint::start(&hardware.far_end(), &hardware.management(), ports);
    let management = [far_end(&hardware[0])?, far_end(&hardware[1])?];
    let machines = hardware.map(|hardware| {
        let mut arguments = emulator.processor();
        arguments.extend(hardware.arguments());
        let log = folder.join(format!("qemu-{}.log", hardware.machine.index() + 1));
        Arc::new(Chassis::new(emulator.program.clone(), arguments, hardware, log).with_clock(clock.clone()))
    });
    let bmc = |machine: Machine| {
        let (index, chassis) = (machine.index(), Arc::clone(&machines[machine.index()]));
        let own = folder.join(format!("bmc-{}", index + 1));
        Bmc::start(&own, &Ipv4Addr::LOCALHOST.to_string(), ports[index], chassis, Duration::from_secs(1))
    };
    Ok(Qemu {
        bmcs: [bmc(Machine::First)?, bmc(Machine::Second)?],
        machines,
        _management: management,
        emulator,
        folder,
        scratch: spec.scratch.clone(),
        release: spec.release.clone(),
        hypervisor: spec.hypervisor,
        _server: server,
        _sockets: short,
    })
}

impl Qemu {
    /// Whether a guest can be migrated live between the machines. Under Xen that requires a PVH guest, which needs
    /// working hardware virtualization. PV guests run without it.
    pub fn live_migration(&self) -> bool {
        match self.emulator.bug {
            _ if self.hypervisor == HypervisorKind::Kvm => true,
            Bug::Absent => true,
            Bug::Present => self.runs_in_spite_of_the_fault(),
            Bug::Unknown => false,
        }
    }

    /// Whether PVH guests run despite the emulator's bug. Observed but not explained: with the same emulator, a Debian
    /// 12 PVH guest halted in two of two starts, while a Debian 13 guest (different Xen and kernel) ran in both starts
    /// and migrated once.
    fn runs_in_spite_of_the_fault(&self) -> bool {
        self.release == "trixie"
    }

    /// Whether the machines are emulated. Their guests then need `tsc_mode = "native"`, because Xen can't emulate the
    /// instruction that the emulator reports in place of RDTSCP.
    pub fn emulated(&self) -> bool {
        !self.emulator.kvm
    }
}

impl Lab for Qemu {
    fn engine(&self) -> &'static str {
        "qemu"
    }

    fn hypervisor(&self) -> LabProfile {
        match (self.live_migration(), self.emulated()) {
            (false, _) => LabProfile::EmulatedPv,
            (true, true) => LabProfile::Emulated,
            (true, false) => LabProfile::Whole,
        }
    }

    fn limits(&self) -> Vec<String> {
        let mut limits = Vec::new();
        let version = &self.emulator.version;
        if self.emulated() {
            limits.push("The machines are emulated, because KVM doesn't work here: starting them takes minutes, the cluster's agents get twice the time and run half as often, and the times say nothing about a real pair.".to_owned());
        }
        let reason = match self.emulator.bug {
            _ if self.hypervisor == HypervisorKind::Kvm => None,
            Bug::Absent => None,
            Bug::Present if self.runs_in_spite_of_the_fault() => {
                limits.push(format!("QEMU {version}'s emulation has a bug that halts PVH guests of Debian 12. Those of this release have been seen to run and to migrate in spite of it, but if one halts at its start, try another emulator (--qemu PATH)."));
                None
            }
            Bug::Present => Some(format!(
                "QEMU {version}'s emulation has a bug that halts PVH guests of Debian 12 at once. KVM doesn't have it, and --qemu PATH selects an emulator without it"
            )),
            Bug::Unknown => Some(self.emulator.no_nesting_reason()),
        };
        if let Some(reason) = reason {
            limits.push(format!("PVH guests can't run here, and PV guests can't migrate live, so no live migration is rehearsed: {reason}."));
        }
        limits.push(format!("Each machine has one processor, {} MiB of memory and one disk.", hardware::MEMORY_MIB));
        limits.push(bmc::LIMIT.to_owned());
        limits.push(
            "A power failure loses only what the machine itself hadn't written yet: no disk cache is lost with it."
                .to_owned(),
        );
        limits
    }

    fn data_device(&self) -> String {
        "/dev/sda3".to_owned()
    }

    fn power_on(&mut self, machine: Machine) -> Result<()> {
        self.machines[machine.index()].power_on()
    }

    fn power_off(&mut self, machine: Machine) -> Result<()> {
        self.machines[machine.index()].power_off()
    }

    fn is_on(&mut self, machine: Machine) -> bool {
        self.machines[machine.index()].is_on()
    }

    fn console(&self, machine: Machine) -> &Path {
        &self.machines[machine.index()].hardware.console
    }

    fn set_link(&mut self, link: Link, up: bool) -> Result<()> {
        self.machines.iter().try_for_each(|machine| machine.set_link(link, up))
    }

    fn bmcs(&self) -> [answers::Bmc; 2] {
        Machine::BOTH.map(|machine| answers::Bmc {
            address: management::bmc(machine).to_string(),
            ..self.bmcs[machine.index()].access().clone()
        })
    }

    fn sbd(&self) -> Option<Sbd> {
        let [first, _] = &self.machines;
        let own = || Sbd { disk: hardware::SHARED_DISK.to_owned(), watchdog: hardware::WATCHDOG.to_owned() };
        first.hardware.shared.as_ref().map(|_| own())
    }

    fn set_bmc(&mut self, machine: Machine, up: bool) -> Result<()> {
        self.bmcs[machine.index()].set_powered(up)
    }

    fn set_broken(&mut self, machine: Machine, broken: bool) {
        self.bmcs[machine.index()].set_broken(broken);
    }

    fn power_commands(&self, machine: Machine) -> Vec<String> {
        self.bmcs[machine.index()].executed_commands()
    }

    fn login(&self, machine: Machine) -> Login {
        Login {
            host: Ipv4Addr::LOCALHOST.to_string(),
            port: self.machines[machine.index()].hardware.port,
            key: login_key(&self.folder),
            known_hosts: known_hosts_file(&self.folder),
        }
    }

    fn boot_timeout(&self) -> Duration {
        self.emulator.boot_timeout()
    }

    fn destroy(&mut self) -> Result<()> {
        for bmc in &mut self.bmcs {
            bmc.end()?;
        }
        let ended = Machine::BOTH.map(|machine| self.power_off(machine));
        ended.into_iter().collect::<Result<Vec<()>>>()?;
        cache::remove(&self.scratch)
    }
}

fn login_key(folder: &Path) -> PathBuf {
    folder.join("login")
}

fn known_hosts_file(folder: &Path) -> PathBuf {
    folder.join("known_hosts")
}

/// A folder for sockets, whose paths may have at most 107 bytes in the kernel.
fn sockets(folder: &Path) -> Result<(PathBuf, Option<TempDir>)> {
    if folder.as_os_str().len() < 80 {
        return Ok((folder.to_owned(), None));
    }
    let short = tempfile::Builder::new().prefix("hapair-").tempdir().context("create a folder for sockets")?;
    Ok((short.path().to_owned(), Some(short)))
}

/// Ports on 127.0.0.1 that are free for both TCP and UDP. They are below the kernel's ephemeral range, because an
/// outgoing connection could take an ephemeral port while a machine is off.
pub(crate) fn free_ports<const COUNT: usize>() -> Result<[u16; COUNT]> {
    let mut free = Vec::with_capacity(COUNT);
    for _ in 0..100 * COUNT {
        let port = 20000 + u16::from_ne_bytes(random::bytes()?) % 10000;
        let place = (Ipv4Addr::LOCALHOST, port);
        if !free.contains(&port) && TcpListener::bind(place).is_ok() && UdpSocket::bind(place).is_ok() {
            free.push(port);
        }
        if let Ok(ports) = <[u16; COUNT]>::try_from(free.as_slice()) {
            return Ok(ports);
        }
    }
    bail!("found no {COUNT} free ports between 20000 and 29999 on 127.0.0.1 for the machines' SSH, links and BMCs")
}

/// Checks that there is enough memory for both machines and for QEMU itself. On a host that swaps, no time limit is
/// reliable.
fn enough_memory() -> Result<()> {
    let text = fs::read_to_string("/proc/meminfo").context("read how much memory is free")?;
    let available = text
        .lines()
        .find_map(|line| line.strip_prefix("MemAvailable:")?.split_whitespace().next()?.parse::<u64>().ok());
    let needed = 2 * (hardware::MEMORY_MIB + 700);
    match available {
        Some(kib) if kib / 1024 < needed => {
            bail!(
                "two machines need {needed} MiB of memory, but only {} MiB are free; close other programs, or use --engine uml",
                kib / 1024
            )
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_paths_get_a_short_folder_for_sockets() {
        let short = Path::new("/tmp/x");
        assert_eq!(sockets(short).unwrap().0, short);
        let (path, kept) = sockets(&PathBuf::from("/").join("x".repeat(100))).unwrap();
        assert!(kept.is_some() && path.as_os_str().len() < 80);
    }

    #[test]
    fn ports_are_free_and_low() {
        let ports: [u16; 8] = free_ports().unwrap();
        assert!(ports.iter().all(|port| (20000..30000).contains(port)), "{ports:?}");
        assert!(ports.iter().enumerate().all(|(index, port)| !ports[..index].contains(port)), "{ports:?}");
    }
}
