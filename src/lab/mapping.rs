//! Adapts the user's answers to the lab's machines: names, layout and VMs stay, addresses and sizes are replaced by the lab's.

use std::net::Ipv4Addr;
use std::path::Path;

use super::machines::Sbd;
use super::recorder;
use crate::answers::load::{self, Secrets};
use crate::answers::{
    Accelerator, Answers, Bmc, Connection, Create, Disk, DiskBus, Fencing, FencingMethod, Firmware, HypervisorKind,
    Image, Interface, LabProfile, Layout, Origin, Secret, Vm, VmSource, Witness,
};

/// Cluster addresses of the machines.
pub const CLUSTER: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 77, 0, 1), Ipv4Addr::new(10, 77, 0, 2)];
/// Addresses of the second link.
pub const SECOND: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 78, 0, 1), Ipv4Addr::new(10, 78, 0, 2)];
/// Size of the DRBD partition without any VM: OCFS2 with its two journals, and space for what the proofs write. The
/// partition is smaller than the area that DRBD's activity log covers, so all of it is copied after each loss of a
/// node. That is why it is kept small.
const DATA_MIB: u64 = 256;
/// Size of a VM's disk.
const DISK_BYTES: u64 = 32 << 20;
/// Memory of a VM.
const MEMORY_MIB: u64 = 128;

/// Size of the DRBD partition for this number of disks.
pub fn data_mib(disks: usize) -> u64 {
    DATA_MIB + disks as u64 * (DISK_BYTES >> 20)
}

/// The properties of the machines that the answers depend on.
#[derive(Debug, Clone)]
pub struct LabEnvironment {
    /// Path of the backing device.
    pub device: String,
    /// What runs the VMs on the machines.
    pub hypervisor: LabProfile,
    pub bmcs: [Bmc; 2],
    /// The machines' power strips: see [`Lab::strips`](super::machines::Lab::strips).
    pub strips: [Bmc; 2],
    /// The machines' shared disk and watchdogs.
    pub sbd: Option<Sbd>,
    /// The witness's address, and the watchdog device that the machines use for fencing with the witness.
    pub witness: Option<(String, String)>,
}

/// The demo guest.
fn demo() -> VmSource {
    VmSource::plain(MEMORY_MIB, 1, Disk::new(DISK_BYTES, Image::Demo))
}

/// The tutorial's pair with one VM, as an answers file.
const TUTORIAL: &str = r"
cluster: xencluster
nodes:
  - { name: node1, ssh: root@node1, address: 10.77.0.1 }
  - { name: node2, ssh: root@node2, address: 10.77.0.2 }
storage: { device: /dev/sda3, create: rest, layout: ocfs2 }
hypervisor: { kind: xen }
fencing:
  method: ssh
vms:
  - { name: vm01, memory: 128M, disk: 32M, prefer: node1 }
";

/// The tutorial's pair, with one VM.
pub fn tutorial() -> Answers {
    let mut answers = match load::text(TUTORIAL, Path::new("tutorial"), Path::new("."), &|_| None, Secrets::Leave) {
        Ok(loaded) => loaded.answers,
        Err(problems) => unreachable!("{problems}"),
    };
    answers.fencing.method = FencingMethod::Ipmi { nodes: Box::new(placeholders()) };
    answers
}

/// The answers with another layout, and with that layout's default `initial_sync`.
pub fn with_layout(mut answers: Answers, layout: Layout) -> Answers {
    if answers.storage.layout != layout {
        answers.storage.layout = layout;
        answers.storage.initial_sync = layout.initial_sync();
    }
    answers
}

/// Adapts the answers to the lab's machines; returns them with one line for each replaced value.
pub fn adapt_answers(mut answers: Answers, ground: &LabEnvironment) -> (Answers, Vec<String>) {
    let mut lines = Vec::new();
    let mut change = |what: String, from: String, to: &str| {
        if from != to {
            lines.push(format!("{what}: {from} becomes {to}"));
        }
    };
    for (index, node) in answers.nodes.iter_mut().enumerate() {
        let place = |key: &str| format!("nodes[{index}].{key}");
        change(place("address"), node.address.to_string(), &CLUSTER[index].to_string());
        node.address = CLUSTER[index];
        let second = node.second_address.map_or_else(|| "none".to_owned(), |address| address.to_string());
        change(place("second_address"), second, &SECOND[index].to_string());
        node.second_address = Some(SECOND[index]);
        change(place("device"), node.device.clone(), &ground.device);
        node.device.clone_from(&ground.device);
        if !std::mem::take(&mut node.interfaces).is_empty() {
            change(place("interfaces"), "a list".to_owned(), "none: the machines have their addresses");
        }
        if !std::mem::take(&mut node.system_disks).is_empty() {
            change(place("system_disks"), "a list".to_owned(), "none: the machines have their system");
        }
        node.erase_system_disks.clear();
        (node.initial_ssh, node.login_user, node.volume_group) = (None, None, None);
        node.erase = None;
        node.host_key = None;
    }
    answers.system = None;
    change("packages.mirror".to_owned(), answers.packages.mirror.clone().unwrap_or_else(|| "none".to_owned()), "none");
    answers.packages.mirror = None;
    if let Create::Bytes(bytes) = answers.storage.create {
        change("storage.create".to_owned(), format!("{} MiB", bytes >> 20), "rest");
        answers.storage.create = Create::Rest;
    }
    if ground.hypervisor == LabProfile::StandIn {
        change("hypervisor".to_owned(), "xen or kvm".to_owned(), "none: a small service stands in for each VM");
    }
    if ground.hypervisor == LabProfile::Uml {
        if answers.hypervisor.kind == HypervisorKind::Xen {
            let instead = "kvm: Xen can't run here, so libvirt and QEMU run the guests (--engine qemu has Xen)";
            change("hypervisor.kind".to_owned(), "xen".to_owned(), instead);
        }
        if answers.hypervisor.accelerator != Accelerator::Tcg {
            change("hypervisor.accelerator".to_owned(), "kvm".to_owned(), "tcg");
        }
    }
    answers.rehearse_on(ground.hypervisor);
    answers.hypervisor.dom0_memory_mib = 1024;
    if let Some(asked) = answers.witness.take() {
        let own = ground.witness.as_ref().map(|(address, _)| address);
        change(
            "witness".to_owned(),
            asked.address,
            own.map_or("none: only --engine uml has a third machine", String::as_str),
        );
        answers.witness = own.map(|address| Witness {
            ssh: Connection::Ssh { user: "root".to_owned(), host: address.clone(), port: None },
            host_key: None,
            address: address.clone(),
        });
    }
    fencing(&mut answers.fencing, ground, &mut change);
    for ups in std::mem::take(&mut answers.ups) {
        change("ups".to_owned(), ups.name(), "none: the machines have no UPS");
    }
    for pool in std::mem::take(&mut answers.pools) {
        change(format!("pools.{}", pool.name), pool.devices[0].clone(), "none: the machines have only the main pool");
    }
    if let Some(encryption) = answers.encryption.take() {
        change(
            "encryption".to_owned(),
            encryption.describe(),
            "none: the machines have neither a TPM nor a Tang server",
        );
    }
    for bond in std::mem::take(&mut answers.bonds) {
        change(format!("bonds.{}", bond.name), bond.members[0].join(", "), "none: the machines have other interfaces");
    }
    for network in std::mem::take(&mut answers.networks) {
        change(format!("networks.{}", network.bridge), network.port(), "none: the machines have other interfaces");
    }
    let mut numbers = (1..=recorder::MOST_GUESTS).filter(|_| ground.hypervisor == LabProfile::Uml);
    for vm in &mut answers.vms {
        shrink_vm(vm, &mut change);
        if let VmSource::Made { disks, .. } = &mut vm.source {
            for disk in disks {
                disk.pool = None;
            }
        }
        connect(vm, numbers.next(), &mut change);
    }
    // The proofs watch the first VM's writes, and a blank disk has no system that could write.
    if let Some(Vm { name, source: VmSource::Made { disks, .. }, .. }) = answers.vms.first_mut()
        && let Some(system) = disks.first_mut().filter(|disk| matches!(disk.image, Image::Blank))
    {
        change(format!("vms.{name}.image"), "blank".to_owned(), "demo");
        system.image = Image::Demo;
    }
    (answers, lines)
}

/// Placeholders for BMCs: their addresses are only known once the machines have been created.
pub fn placeholders() -> [Bmc; 2] {
    let bmc = |address: &str| Bmc {
        address: address.to_owned(),
        user: "hapair".to_owned(),
        password: Secret::new(""),
        privilege: None,
    };
    [bmc("the machine's BMC"), bmc("the machine's BMC")]
}

/// Adapts the fencing method. `ssh` is unchanged, and so is `sbd` if the machines have a shared disk and watchdogs.
/// Every other method uses the machines' BMCs: `ipmi` directly, and an agent by becoming fence_ipmilan. Multiple levels
/// are adapted in the same way, except that the levels after the first use the machines' power strip.
fn fencing(fencing: &mut Fencing, ground: &LabEnvironment, change: &mut dyn FnMut(String, String, &str)) {
    let from = fencing.method.name().to_owned();
    watchdog(&mut fencing.method, ground, change);
    match (&mut fencing.method, &ground.sbd) {
        (FencingMethod::Sbd { devices, watchdog }, Some(own)) => {
            change("fencing.devices".to_owned(), devices.join(", "), &own.disk);
            change("fencing.watchdog".to_owned(), watchdog.clone(), &own.watchdog);
            *devices = vec![own.disk.clone()];
            watchdog.clone_from(&own.watchdog);
        }
        (method @ FencingMethod::Sbd { .. }, None) => {
            *method = FencingMethod::Ipmi { nodes: Box::new(ground.bmcs.clone()) }
        }
        (FencingMethod::Levels { methods }, _) => {
            for (index, method) in methods.iter_mut().enumerate() {
                // When one level fails, the next must not fail with it.
                let switches = if index == 0 { &ground.bmcs } else { &ground.strips };
                use_bmcs(method, &format!("fencing.levels[{index}]"), switches, change);
            }
        }
        (method, _) => use_bmcs(method, "fencing", &ground.bmcs, change),
    }
    fencing.accept_unsafe_ssh = fencing.method.uses_ssh();
    // A QEMU machine has its own watchdog.
    fencing.accept_unsafe_softdog =
        fencing.method.needs_watchdog() && matches!(ground.hypervisor, LabProfile::StandIn | LabProfile::Uml);
    change("fencing.method".to_owned(), from, fencing.method.name());
}

/// Makes the method `watchdog` use the machines' watchdog device. Without a witness, the machines' BMCs replace the
/// method.
fn watchdog(method: &mut FencingMethod, ground: &LabEnvironment, change: &mut dyn FnMut(String, String, &str)) {
    match (method, &ground.witness) {
        (FencingMethod::Watchdog { watchdog }, Some((_, own))) => {
            change("fencing, watchdog".to_owned(), watchdog.clone(), own);
            watchdog.clone_from(own);
        }
        (method @ FencingMethod::Watchdog { .. }, None) => {
            *method = FencingMethod::Ipmi { nodes: Box::new(placeholders()) }
        }
        (FencingMethod::Levels { methods }, _) => methods.iter_mut().for_each(|level| watchdog(level, ground, change)),
        _ => {}
    }
}

/// Makes one method use the machines' BMCs.
fn use_bmcs(method: &mut FencingMethod, place: &str, bmcs: &[Bmc; 2], change: &mut dyn FnMut(String, String, &str)) {
    match method {
        FencingMethod::Ipmi { nodes } => {
            for (index, (asked, own)) in nodes.iter().zip(bmcs).enumerate() {
                change(format!("{place}, BMC of nodes[{index}]"), asked.address.clone(), &own.address);
            }
            **nodes = bmcs.clone();
        }
        FencingMethod::Agent { name, nodes } => {
            let agent = "fence_ipmilan";
            change(format!("{place}.agent"), name.clone(), &format!("{agent}, with the machines' BMCs"));
            agent.clone_into(name);
            **nodes = bmcs.each_ref().map(|bmc| {
                // The agent's timeout counts the queries to a node that doesn't power on again, and each query takes
                // seconds on an emulated machine.
                [("ip", bmc.address.as_str()), ("username", &bmc.user), ("lanplus", "1"), ("power_timeout", "5")]
                    .map(|(name, value)| (name.to_owned(), Secret::new(value)))
                    .into_iter()
                    .chain([("password".to_owned(), bmc.password.clone())])
                    .collect()
            });
        }
        _ => {}
    }
}

fn shrink_vm(vm: &mut Vm, change: &mut dyn FnMut(String, String, &str)) {
    let place = |key: &str| format!("vms.{}.{key}", vm.name);
    let own = &mut vm.provisioning;
    for iso in std::mem::take(&mut own.iso) {
        change(place("iso"), iso.path, "none");
    }
    if let Some(cd) = vm.devices.cd.take() {
        change(place("cd"), cd.path, "none");
    }
    if std::mem::take(&mut vm.devices.disk_bus) == DiskBus::Sata {
        change(place("disk_bus"), "sata".to_owned(), "virtio");
    }
    if let Some(cloud) = own.cloud_init.take() {
        change(place("cloud_init"), cloud.user, "none");
    }
    own.os = None;
    match &mut vm.source {
        VmSource::Config { path } => {
            change(place("config"), path.clone(), "a demo guest");
            vm.source = demo();
        }
        VmSource::Made { memory_mib, vcpus, firmware, uefi_variables, definition, disks, .. } => {
            // The UEFI firmware needs more memory than the guest does.
            let most = if *firmware == Firmware::Uefi { 2 * MEMORY_MIB } else { MEMORY_MIB };
            if let Some(definition) = definition.take() {
                change(place("definition"), definition.path, "none");
            }
            *uefi_variables = None;
            if *memory_mib > most {
                change(place("memory"), format!("{memory_mib} MiB"), &format!("{most} MiB"));
                *memory_mib = most;
            }
            *vcpus = 1;
            for (number, disk) in disks.iter_mut().enumerate() {
                let key = |key: &str| if number == 0 { place(key) } else { place(&format!("disks[{number}].{key}")) };
                if disk.bytes > DISK_BYTES {
                    change(key("disk"), format!("{} MiB", disk.bytes >> 20), &format!("{} MiB", DISK_BYTES >> 20));
                    disk.bytes = DISK_BYTES;
                }
                if let Image::File { path } | Image::From(Origin { path, .. }) = &disk.image {
                    // Only the first disk has a system.
                    let (image, word) = if number == 0 { (Image::Demo, "demo") } else { (Image::Blank, "blank") };
                    change(key("image"), path.clone(), word);
                    disk.image = image;
                }
            }
        }
    }
}

/// Replaces a VM's network interfaces with one interface on the guests' network, or with none if the VM has no guest
/// number.
fn connect(vm: &mut Vm, number: Option<u8>, change: &mut dyn FnMut(String, String, &str)) {
    let VmSource::Made { interfaces, .. } = &mut vm.source else { return };
    let own = number.map(|number| Interface {
        bridge: recorder::BRIDGE.to_owned(),
        mac: Some(recorder::mac(number)),
        pci_bus: None,
    });
    for card in std::mem::replace(interfaces, own.into_iter().collect()) {
        change(format!("vms.{}.bridge", vm.name), card.bridge, number.map_or("none", |_| recorder::BRIDGE));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ground(bmcs: [Bmc; 2]) -> LabEnvironment {
        LabEnvironment {
            device: "/dev/ubdb3".to_owned(),
            hypervisor: LabProfile::StandIn,
            strips: bmcs.clone(),
            bmcs,
            sbd: None,
            witness: None,
        }
    }

    #[test]
    fn ipmi_stays_ipmi_and_ssh_stays_ssh() {
        let bmcs = ["198.18.77.101", "198.18.77.102"].map(|address| Bmc {
            address: address.to_owned(),
            user: "hapair".to_owned(),
            password: Secret::new("0123456789abcdef"),
            privilege: None,
        });
        let ground = ground(bmcs);
        let method = |asked: FencingMethod| {
            let fencing = Fencing {
                method: asked,
                accept_unsafe_ssh: false,
                accept_unsafe_softdog: false,
                skip_proof: false,
                replace: false,
            };
            let (mapped, lines) = adapt_answers(Answers { fencing, ..tutorial() }, &ground);
            assert!(mapped.refusals().is_empty());
            (mapped.fencing.method, lines.join("\n"))
        };
        let FencingMethod::Ipmi { nodes } = method(tutorial().fencing.method).0 else { panic!("not ipmi") };
        assert_eq!((nodes[1].address.as_str(), nodes[1].password.reveal()), ("198.18.77.102", "0123456789abcdef"));
        let sbd = FencingMethod::Sbd { devices: vec!["/dev/sdz".to_owned()], watchdog: "/dev/watchdog".to_owned() };
        let (mapped, lines) = method(sbd);
        assert_eq!(mapped.name(), "ipmi");
        assert!(lines.contains("fencing.method: sbd becomes ipmi"), "{lines}");
        assert_eq!(method(FencingMethod::Ssh).0.name(), "ssh");
        let pdu =
            || FencingMethod::Agent { name: "fence_apc_snmp".to_owned(), nodes: Box::new([Vec::new(), Vec::new()]) };
        let by_agent = |method: &FencingMethod| {
            let FencingMethod::Agent { name, nodes } = method else { panic!("no agent") };
            let of =
                |key: &str| nodes[1].iter().find(|(name, _)| name == key).map(|(_, value)| value.reveal().to_owned());
            assert_eq!(name, "fence_ipmilan");
            assert_eq!(
                (of("ip").as_deref(), of("password").as_deref()),
                (Some("198.18.77.102"), Some("0123456789abcdef"))
            );
        };
        by_agent(&method(pdu()).0);
        let levels = vec![tutorial().fencing.method, pdu(), FencingMethod::Manual];
        let FencingMethod::Levels { methods } = method(FencingMethod::Levels { methods: levels }).0 else {
            panic!("no levels")
        };
        assert_eq!(methods.iter().map(FencingMethod::name).collect::<Vec<_>>(), ["ipmi", "agent", "manual"]);
        by_agent(&methods[1]);
    }

    #[test]
    fn the_first_vm_gets_a_system_if_its_disk_is_blank() {
        let blank = |name| Vm::new(name, VmSource::plain(MEMORY_MIB, 1, Disk::new(DISK_BYTES, Image::Blank)));
        let answers = Answers { vms: vec![blank("web"), blank("db")], ..tutorial() };
        let (mapped, lines) = adapt_answers(answers, &ground(placeholders()));
        assert!(matches!(mapped.vms[0].disks()[0].image, Image::Demo));
        assert!(matches!(mapped.vms[1].disks()[0].image, Image::Blank));
        assert!(lines.join("\n").contains("vms.web.image: blank becomes demo"), "{lines:?}");
    }

    #[test]
    fn sbd_stays_sbd_where_the_machines_have_what_it_needs() {
        let own = Sbd { disk: "/dev/ubdc".to_owned(), watchdog: "/dev/watchdog0".to_owned() };
        let ground = LabEnvironment { sbd: Some(own), ..ground(placeholders()) };
        let mut answers = tutorial();
        answers.fencing.method = FencingMethod::Sbd {
            devices: vec!["/dev/sdy".to_owned(), "/dev/sdz".to_owned()],
            watchdog: "/dev/watchdog".to_owned(),
        };
        let (mapped, lines) = adapt_answers(answers, &ground);
        let FencingMethod::Sbd { devices, watchdog } = mapped.fencing.method else { panic!("not sbd") };
        assert_eq!((devices, watchdog.as_str()), (vec!["/dev/ubdc".to_owned()], "/dev/watchdog0"));
        assert!(lines.contains(&"fencing.devices: /dev/sdy, /dev/sdz becomes /dev/ubdc".to_owned()), "{lines:?}");
        assert!(!lines.iter().any(|line| line.starts_with("fencing.method")), "{lines:?}");
    }

    #[test]
    fn names_and_vms_stay_and_every_change_is_reported() {
        let mut answers = tutorial();
        answers.nodes[0].name = "alpha".to_owned();
        answers.nodes[0].address = Ipv4Addr::new(192, 0, 2, 1);
        let ground = ground(placeholders());
        let (mapped, lines) = adapt_answers(answers, &ground);
        assert_eq!(mapped.nodes[0].name, "alpha");
        assert_eq!(mapped.nodes[0].address, CLUSTER[0]);
        assert_eq!(mapped.vms[0].name, "vm01");
        assert!(lines.contains(&"nodes[0].address: 192.0.2.1 becomes 10.77.0.1".to_owned()), "{lines:?}");
        assert!(lines.iter().any(|line| line.contains("stands in")), "{lines:?}");
    }
}
