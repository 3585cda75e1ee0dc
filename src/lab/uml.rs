//! The lab with User-Mode Linux: each machine is a Linux kernel that runs as an ordinary process. It needs neither KVM
//! nor root. Guests run under libvirt, in QEMU's emulation; Xen is missing.

mod chassis;
mod disks;
mod image;
mod kernel;
mod keys;
mod namespace;
mod network;
mod outlet;
mod process;
pub mod processor;
mod pulse;
mod tools;
pub mod tracer;
mod witness;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};

pub use self::namespace::{enter_command, enter_namespace, inside};
pub use self::tools::{TOOLS, missing};

use self::chassis::Chassis;
use self::disks::Disks;
use self::image::{Base, path_of};
use self::keys::Keys;
use self::network::{Bridge, Network};
use self::outlet::Outlet;
use self::pulse::Pulse;
use self::witness::Witness;
use super::bmc::{self, Bmc, Chassis as _};
use super::command;
use super::machines::{Lab, LabDisks, LabWitness, Link, Login, Machine, MachineSpec, Sbd};
use crate::answers::{self, HypervisorKind, LabProfile};
use crate::cache;

/// Memory of a machine without its guests: the cluster stack takes about 270 MiB, and the rest leaves room for a VM that is
/// added later. Only what a machine uses is taken from the host.
const MEMORY_MIB: u64 = 1280;

/// The softdog device. The User-Mode Linux kernel already has a watchdog of an older kind, so softdog is the second
/// device.
pub const WATCHDOG: &str = "/dev/watchdog1";

/// File names in a saved pair: the disk for SBD, and the version of the kernel whose modules are on the root disks.
const SHARED_DISK: &str = "shared.img";
const KERNEL_VERSION: &str = "kernel";

/// How long a machine stays off during a reset. A real server runs its self-test for a minute before it starts
/// anything. These machines come back almost immediately, while they are still being fenced, which is a harder test for
/// the other node (`templates/boot/o2net.service.tera`).
const RESET_OFF_TIME: Duration = Duration::from_secs(2);

/// Two machines, and the network between them.
#[derive(Debug)]
pub struct Uml {
    folder: PathBuf,
    spec: MachineSpec,
    /// The root disk of a fresh machine.
    image: PathBuf,
    kernel_version: String,
    keys: Keys,
    network: Network,
    // Dropped in this order: a BMC must not switch a machine on while it is being stopped.
    bmcs: [Bmc; 2],
    strips: [Bmc; 2],
    outlets: [Arc<Outlet>; 2],
    machines: [Arc<Chassis>; 2],
    witness: Witness,
    /// A disk that both machines share, for SBD.
    shared: Option<File>,
    /// The disks, and the folders that the machines mount. They are kept open because the machines access them through
    /// this process's file descriptors.
    files: [(Disks, File); 2],
    _packages: File,
    /// Never read; sends its datagrams for as long as the machines run.
    _pulse: Pulse,
}

/// Builds or downloads what the machines need, unless it is in the cache. This needs the network: call it before [`enter_namespace`].
pub fn prepare(spec: &MachineSpec, say: &dyn Fn(&str)) -> Result<()> {
    if let Some(text) = missing() {
        bail!(text);
    }
    image::base(spec, say).map(drop)
}

/// Creates the network and the disks; the machines are still off. Call it inside the namespace.
pub fn new(spec: &MachineSpec, say: &dyn Fn(&str)) -> Result<Uml> {
    if !inside() {
        bail!(
            "the machines must only be created inside their own namespace: otherwise they would change this system's network"
        );
    }
    let Base { image, packages, kernel } = image::base(spec, say)?;
    let kernel_version = kernel.modules.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if let Some(saved) = &spec.saved
        && !fs::read_to_string(saved.join(KERNEL_VERSION)).is_ok_and(|version| version == kernel_version)
    {
        bail!(
            "the pair in {} was not saved with the kernel {kernel_version}: remove it and save a new one",
            saved.display()
        );
    }
    fs::create_dir_all(&spec.scratch).with_context(|| format!("create {}", spec.scratch.display()))?;
    let folder = spec.scratch.join("uml");
    in_memory(&folder, 2 * (MEMORY_MIB + spec.guests_mib + Disks::data_mib(spec)) + witness::MEMORY_MIB + 256)?;
    say("creating the machines' network and disks");
    let tracer = tracer::library(&folder)?;
    let network = Network::new(spec)?;
    let keys = Keys::new(&folder, spec.saved.as_deref())?;
    keys.write_known_hosts(&network)?;
    let make = |machine: Machine| -> Result<(Disks, File)> {
        let seed = seed_folder(&folder, machine);
        image::seed(&seed, spec, machine, &network, &keys)?;
        Ok((Disks::new(&image, spec, machine, &folder)?, open(&seed)?))
    };
    let files = [make(Machine::First)?, make(Machine::Second)?];
    let packages = open(&packages)?;
    let shared = if spec.sbd { Some(image::shared(&folder)?) } else { None };
    if let (Some(saved), Some(shared)) = (&spec.saved, &shared) {
        disks::copy(saved.join(SHARED_DISK), path_of(shared))?;
    }
    let machines = Machine::BOTH.map(|machine| {
        let (disks, seed) = &files[machine.index()];
        let console = folder.join(format!("console-{}.log", machine.index() + 1));
        let mut arguments = kernel_arguments(spec, machine, disks, seed, &packages);
        if let Some(shared) = &shared {
            // `c`: no lock, since the other machine uses it too.
            arguments.push(format!("ubdcct={}", path_of(shared)));
        }
        let processor = processor::for_machine(machine.index());
        Arc::new(Chassis::new(processor, kernel.clone(), arguments, folder.clone(), console, tracer.clone()))
    });
    let chassis = |arguments| {
        let (processor, console) = (processor::for_machine(1), folder.join("console-3.log"));
        Chassis::new(processor, kernel.clone(), arguments, folder.clone(), console, tracer.clone())
    };
    let witness = Witness::new(spec, &folder, &image, &packages, &network, &keys, chassis)?;
    let outlets = machines.each_ref().map(|machine| Arc::new(Outlet::new(Arc::clone(machine))));
    let switch = |name: &str, address: &str, machine: Machine, chassis: Arc<dyn bmc::Chassis>| {
        let own = folder.join(format!("{name}-{}", machine.index() + 1));
        Bmc::start_with_password(&own, address, bmc::PORT, chassis, RESET_OFF_TIME, &keys.bmc_password(address)?)
    };
    let bmc = |machine: Machine| switch("bmc", &network.bmc(machine), machine, machines[machine.index()].clone());
    let strip = |machine: Machine| switch("strip", &network.strip(machine), machine, outlets[machine.index()].clone());
    let addresses = Machine::BOTH.map(|machine| network.address(Bridge::Management, machine));
    Ok(Uml {
        _pulse: Pulse::start(addresses.into_iter().chain([network.witness()]).collect())?,
        witness,
        bmcs: [bmc(Machine::First)?, bmc(Machine::Second)?],
        strips: [strip(Machine::First)?, strip(Machine::Second)?],
        outlets,
        machines,
        spec: spec.clone(),
        image,
        kernel_version,
        keys,
        shared,
        files,
        _packages: packages,
        network,
        folder,
    })
}

/// Mounts a tmpfs that disappears with the namespace, so that nothing is left on a disk, even after a kill. The tmpfs
/// also backs the machines' memory, because /dev/shm is too small for that in many containers.
fn in_memory(folder: &Path, mib: u64) -> Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))?;
    let options = format!("mode=0700,size={mib}M");
    let path = folder.to_string_lossy();
    command::run("mount a folder in memory", "mount", &["-t", "tmpfs", "-o", &options, "none", &path]).map(drop)
}

fn seed_folder(folder: &Path, machine: Machine) -> PathBuf {
    folder.join(format!("seed-{}", machine.index() + 1))
}

fn open(path: &Path) -> Result<File> {
    File::open(path).with_context(|| format!("open {}", path.display()))
}

fn kernel_arguments(spec: &MachineSpec, machine: Machine, disks: &Disks, seed: &File, packages: &File) -> Vec<String> {
    let number = machine.index() + 1;
    let mut arguments =
        common_arguments(&format!("node{number}"), MEMORY_MIB + spec.guests_mib, &disks.root(), seed, packages);
    arguments.push(format!("ubdbc{}={}", if spec.discards { "" } else { "t" }, disks.data()));
    arguments.extend(
        Bridge::ALL
            .into_iter()
            .enumerate()
            .map(|(index, bridge)| interface_argument(index, &bridge.plug(machine), number)),
    );
    arguments
}

fn common_arguments(id: &str, memory_mib: u64, root: &str, seed: &File, packages: &File) -> Vec<String> {
    vec![
        format!("mem={memory_mib}M"),
        format!("umid={id}"),
        // `t`: no discards. They are split into pieces of 32 KiB and executed one after the other, so mkfs.ocfs2 would
        // take minutes, and DRBD would lose its peer meanwhile. `c`: no locks. A machine that resets itself may find
        // its own old lock, and would hang forever.
        format!("ubdact={root}"),
        "root=/dev/ubda".to_owned(),
        "rw".to_owned(),
        "con=null".to_owned(),
        "con0=null,fd:1".to_owned(),
        // No unused terminals: systemd keeps a unit for each, and reads them all again at each `daemon-reload`.
        "pty.legacy_count=0".to_owned(),
        "init=/sbin/hapair-init".to_owned(),
        format!("hapair_seed={}", path_of(seed)),
        format!("hapair_packages={}", path_of(packages)),
    ]
}

/// The kernel argument for a network interface. The MAC address is the same after each start, because the other
/// machines cache it.
fn interface_argument(index: usize, plug: &str, machine: usize) -> String {
    format!("vec{index}:transport=raw,ifname={plug},depth=64,gro=1,mac=02:68:61:70:{index:02x}:{machine:02x}")
}

impl Uml {
    /// The disks of a machine that is off.
    fn idle_disks(&self, machine: Machine) -> Result<&Disks> {
        if self.machines[machine.index()].is_on() {
            bail!("{} is running: switch it off first", self.spec.names[machine.index()]);
        }
        Ok(&self.files[machine.index()].0)
    }
}

impl LabDisks for Uml {
    fn set_failed(&self, machine: Machine, failed: bool) -> Result<()> {
        self.files[machine.index()].0.set_failed(failed)
    }

    fn replace_data_disk(&self, machine: Machine) -> Result<()> {
        self.files[machine.index()].0.reset_data(&self.spec)
    }

    fn replace_machine(&self, machine: Machine) -> Result<()> {
        self.replace_data_disk(machine)?;
        self.idle_disks(machine)?.reset_root(&self.image)?;
        self.keys.renew(machine)?;
        self.keys.write_known_hosts(&self.network)?;
        image::seed(&seed_folder(&self.folder, machine), &self.spec, machine, &self.network, &self.keys)
    }

    fn save(&self, folder: &Path) -> Result<()> {
        for machine in Machine::BOTH {
            self.idle_disks(machine)?.save(machine, folder)?;
        }
        if let Some(shared) = &self.shared {
            disks::copy(path_of(shared), folder.join(SHARED_DISK))?;
        }
        self.witness.save(folder)?;
        self.keys.save(folder)?;
        fs::write(folder.join(KERNEL_VERSION), &self.kernel_version).context("save the kernel's version")
    }
}

impl Lab for Uml {
    fn engine(&self) -> &'static str {
        "uml"
    }

    fn hypervisor(&self) -> LabProfile {
        if self.spec.hypervisor == HypervisorKind::StandIn { LabProfile::StandIn } else { LabProfile::Uml }
    }

    fn limits(&self) -> Vec<String> {
        vec![
            "User-Mode Linux has neither Xen nor KVM's acceleration: QEMU has to emulate the processor of a guest.".to_owned(),
            "Their kernel is the package user-mode-linux of their release, not the kernel that a server of that release runs, and they have no boot loader.".to_owned(),
            "Starting a process takes about twenty times as long as on real hardware; these times say nothing about a real pair.".to_owned(),
            bmc::LIMIT.to_owned(),
            "A power failure loses only what the machine itself hadn't written yet: no disk cache is lost with it.".to_owned(),
        ]
    }

    fn data_device(&self) -> String {
        "/dev/ubdb3".to_owned()
    }

    fn power_on(&mut self, machine: Machine) -> Result<()> {
        self.machines[machine.index()].power_on()
    }

    fn power_off(&mut self, machine: Machine) -> Result<()> {
        self.machines[machine.index()].power_off()?;
        network::flush_neighbour(&self.network.address(Bridge::Management, machine))
    }

    fn is_on(&mut self, machine: Machine) -> bool {
        self.machines[machine.index()].is_on()
    }

    fn console(&self, machine: Machine) -> &Path {
        &self.machines[machine.index()].console
    }

    fn disks(&self) -> Result<&dyn LabDisks> {
        Ok(self)
    }

    fn witness(&self) -> Option<&dyn LabWitness> {
        Some(&self.witness)
    }

    fn bmcs(&self) -> [answers::Bmc; 2] {
        self.bmcs.each_ref().map(|bmc| bmc.access().clone())
    }

    fn power_strips(&self) -> [answers::Bmc; 2] {
        self.strips.each_ref().map(|strip| strip.access().clone())
    }

    fn set_power_strips(&mut self, up: bool) -> Result<()> {
        self.strips.iter_mut().try_for_each(|strip| strip.set_powered(up))
    }

    fn sbd(&self) -> Option<Sbd> {
        self.shared.as_ref().map(|_| Sbd { disk: "/dev/ubdc".to_owned(), watchdog: WATCHDOG.to_owned() })
    }

    fn set_bmc(&mut self, machine: Machine, up: bool) -> Result<()> {
        self.bmcs[machine.index()].set_powered(up)
    }

    fn set_broken(&mut self, machine: Machine, broken: bool) {
        self.bmcs[machine.index()].set_broken(broken);
        self.outlets[machine.index()].set_broken(broken);
    }

    fn power_commands(&self, machine: Machine) -> Vec<String> {
        self.bmcs[machine.index()].executed_commands()
    }

    fn set_link(&mut self, link: Link, up: bool) -> Result<()> {
        network::set(link.into(), &Machine::BOTH, up)
    }

    fn set_login(&mut self, machine: Machine, up: bool) -> Result<()> {
        network::set(Bridge::Management, &[machine], up)
    }

    fn login(&self, machine: Machine) -> Login {
        Login {
            host: self.network.address(Bridge::Management, machine),
            port: 22,
            key: self.keys.login(),
            known_hosts: self.keys.known_hosts(),
        }
    }

    fn boot_timeout(&self) -> Duration {
        Duration::from_secs(240)
    }

    fn destroy(&mut self) -> Result<()> {
        for bmc in self.bmcs.iter_mut().chain(&mut self.strips) {
            bmc.end()?;
        }
        for machine in Machine::BOTH {
            self.power_off(machine)?;
        }
        self.witness.set_power(false)?;
        network::remove()?;
        let path = self.folder.to_string_lossy();
        command::run("unmount the folder in memory", "umount", &["--lazy", &path])?;
        cache::remove(&self.spec.scratch)
    }
}
