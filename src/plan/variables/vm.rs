//! The variables of one VM, and of each of its disks.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::answers::{
    Answers, Disk, DiskBus, Firmware, HypervisorKind, Image, Machine, NicModel, Origin, Vm, VmSource,
};
use crate::pair::drbd::VOLUME_MINOR_STEP;
use crate::pair::image::ReadOptions;
use crate::pair::lvm;
use crate::pair::vm_id::VmId;

/// Folder on the shared mount that holds a VM's disk and configuration.
pub(crate) fn vm_folder(answers: &Answers, vm: &str) -> String {
    let kind = if answers.hypervisor.kind == HypervisorKind::Kvm { "kvm" } else { "xen" };
    format!("{}/{kind}/{vm}", answers.storage.mount)
}

/// Path of a disk image that hapair creates for a VM.
pub fn vm_disk(answers: &Answers, vm: &str, number: usize) -> String {
    format!("{}/{vm}-disk{number}.img", vm_folder(answers, vm))
}

/// MAC addresses of the network interfaces that hapair gives a VM: as set by the user, or else derived from the VM's
/// id.
pub(crate) fn vm_macs(answers: &Answers, vm: &Vm, id: &VmId) -> Vec<String> {
    let cards = vm.interfaces().iter().enumerate();
    cards.map(|(number, card)| card.mac.clone().unwrap_or_else(|| interface_mac(answers, vm, id, number))).collect()
}

/// The derived MAC address of the network interface with the index `place`.
pub(crate) fn interface_mac(answers: &Answers, vm: &Vm, id: &VmId, place: usize) -> String {
    // The first interface is derived from the name alone, so that existing VMs keep their address.
    mac(id.seed(&answers.cluster), &if place == 0 { vm.name.clone() } else { format!("{}/{place}", vm.name) })
}

/// The folder on the first node where a file uploaded from the machine that runs hapair is stored until it is copied
/// into a disk.
pub(crate) const UPLOADS: &str = "/var/lib/hapair/import";

pub(super) fn vm_variables(answers: &Answers, vm: &Vm, id: &VmId) -> Value {
    let dir = vm_folder(answers, &vm.name);
    let (memory_mib, vcpus, firmware) = match &vm.source {
        VmSource::Config { .. } => (0, 0, Firmware::Bios),
        VmSource::Made { memory_mib, vcpus, firmware, .. } => (*memory_mib, *vcpus, *firmware),
    };
    let other =
        vm.prefer.as_ref().and_then(|name| answers.nodes.iter().map(|node| &node.name).find(|node| *node != name));
    let mut volumes: Vec<Value> =
        vm.numbered_disks().map(|(number, disk)| volume(answers, vm, number as usize, disk)).collect();
    let variables =
        if stores_uefi_variables(answers, vm) { format!("{dir}/{}_VARS.fd", vm.name) } else { String::new() };
    if !variables.is_empty() {
        volumes.push(uefi_volume(answers, vm, &variables));
    }
    if answers.mirrors_tpm(vm) {
        let mut state = volume(answers, vm, TPM_VOLUME as usize, &Disk::new(TPM_BYTES, Image::Blank));
        state["disk"] = json!(false);
        volumes.push(state);
    }
    let first = |key: &str| volumes.first().map_or_else(|| json!(""), |volume| volume[key].clone());
    let macs = vm_macs(answers, vm, id);
    let model = vm.devices.nic_model;
    let cards = vm.interfaces().iter().zip(&macs).zip(vm.pci_buses()).map(|((card, mac), bus)| {
        // libvirt would put an e1000 behind a PCI bridge, where its address depends on the other devices.
        let bus = if card.pci_bus.is_some() || model == NicModel::E1000 { bus } else { 0 };
        json!({"bridge": card.bridge, "mac": mac, "model": model, "pci_bus": bus})
    });
    json!({
        "name": vm.name,
        "id": id.record(),
        "memory_mib": memory_mib,
        "vcpus": vcpus,
        "disk_mib": if volumes.is_empty() { json!(0) } else { first("mib") },
        "image": image(vm),
        "source": match &vm.source {
            VmSource::Config { path } => json!(path),
            VmSource::Made { .. } => first("source"),
        },
        "bridge": vm.interfaces().first().map_or("", |card| card.bridge.as_str()),
        "interfaces": cards.collect::<Vec<_>>(),
        "disk_bus": vm.devices.disk_bus,
        "nic_model": model,
        "prefer": vm.prefer.clone().unwrap_or_default(),
        "shutdown_timeout": vm.shutdown_timeout.unwrap_or(Vm::SHUTDOWN_TIMEOUT),
        "other": other.cloned().unwrap_or_default(),
        "dir": dir,
        "config": format!("{dir}/{}.cfg", vm.name),
        "disk": vm_disk(answers, &vm.name, 0),
        "mac": macs.first().cloned().unwrap_or_else(|| interface_mac(answers, vm, id, 0)),
        "volumes": volumes,
        "firmware": firmware,
        // Where the VM's UEFI stores boot entries and other variables. Empty with a BIOS, and with Xen, which stores
        // none.
        "uefi_variables": variables,
    })
}

/// The variable `volume` for one disk of a VM, used by actions that are repeated for each disk.
fn volume(answers: &Answers, vm: &Vm, number: usize, disk: &Disk) -> Value {
    // Unique among all disks of all VMs, because a VM's name can't contain a `+`.
    let id = if number == 0 { vm.name.clone() } else { format!("{}+{number}", vm.name) };
    let origin = match &disk.image {
        Image::From(origin) => Some(origin),
        _ => None,
    };
    let letter = char::from(b'a' + u8::try_from(number).unwrap_or(25).min(25));
    let target = match vm.devices.disk_bus {
        DiskBus::Virtio => format!("vd{letter}"),
        // The remaining ports of the first SATA controller are reserved for CDs.
        DiskBus::Sata => format!("sd{}", "abcghijklmnopqrs".chars().nth(number).unwrap_or('z')),
    };
    json!({
        "id": id,
        "number": number,
        // Whether the guest sees the volume as a disk.
        "disk": true,
        "letter": letter,
        "target": target,
        "bus": vm.devices.disk_bus,
        "path": vm_disk(answers, &vm.name, number),
        "mib": disk.bytes.div_ceil(1 << 20),
        "image": image_of(&disk.image),
        "source": match &disk.image {
            Image::From(Origin { machine: Machine::Here, .. }) => format!("{UPLOADS}/{id}.image"),
            Image::File { path } | Image::From(Origin { path, .. }) => path.clone(),
            Image::Demo | Image::Blank => String::new(),
        },
        "member": origin.and_then(|origin| origin.member.as_deref()).unwrap_or_default(),
        "format": origin.map(|origin| ReadOptions::of(vm, origin)).unwrap_or_default().format_argument(),
        "other_files": origin.is_some_and(|origin| origin.other_files),
        "url": origin.and_then(|origin| origin.download.as_ref()).map_or("", |download| download.url.as_str()),
        "source_on_second": origin.is_some_and(|origin| origin.machine == Machine::Second),
        "source_here": origin.filter(|origin| origin.machine == Machine::Here).map_or("", |origin| origin.path.as_str()),
    })
}

/// The additional volume that stores a VM's UEFI variables. Its size is the size of the file that initializes it.
fn uefi_volume(answers: &Answers, vm: &Vm, path: &str) -> Value {
    let origin = match &vm.source {
        VmSource::Made { uefi_variables, .. } => uefi_variables.clone(),
        VmSource::Config { .. } => None,
    };
    let image = origin.map_or(Image::Blank, Image::From);
    let mut store = volume(answers, vm, UEFI_VOLUME as usize, &Disk::new(0, image));
    store["disk"] = json!(false);
    store["path"] = json!(path);
    if store["image"] == "blank" {
        store["image"] = json!("uefi");
    }
    store
}

/// Name of a VM's own DRBD resource and of its volume. The prefix keeps VM names from colliding with words that LVM or DRBD reserve.
pub fn mirror(vm: &str) -> String {
    format!("vm-{vm}")
}

/// Size in MiB of the volume under a disk. DRBD keeps its metadata at the end: 36 KiB, and 32 KiB for each GiB (drbd.conf(5), meta-disk).
pub(crate) fn volume_mib(disk_mib: u64) -> u64 {
    disk_mib + 1 + disk_mib.div_ceil(32 << 10)
}

/// Name of the LVM volume under a volume of a VM's DRBD resource.
pub(crate) fn backing(vm: &str, number: u32) -> String {
    if number == 0 { mirror(vm) } else { format!("{}+volume_{number}", mirror(vm)) }
}

/// The DRBD volume number of a VM's UEFI variables, higher than the number of any disk.
pub(crate) const UEFI_VOLUME: u32 = 16;

/// The DRBD volume number of a VM's TPM state. The VM's resource agent uses this number too.
pub(crate) const TPM_VOLUME: u32 = 17;
const TPM_BYTES: u64 = 4 << 20;

/// Numbers of the volumes of a VM's DRBD resource.
pub(crate) fn volumes(answers: &Answers, vm: &Vm) -> Vec<u32> {
    vm.numbered_disks()
        .map(|(number, _)| number)
        .chain(stores_uefi_variables(answers, vm).then_some(UEFI_VOLUME))
        .chain(answers.mirrors_tpm(vm).then_some(TPM_VOLUME))
        .collect()
}

/// Whether a VM's UEFI variables are stored. Xen does not store them.
fn stores_uefi_variables(answers: &Answers, vm: &Vm) -> bool {
    answers.hypervisor.kind == HypervisorKind::Kvm
        && matches!(vm.source, VmSource::Made { firmware: Firmware::Uefi, .. })
}

/// Overrides the variables that differ for a VM with its own mirror, none of whose files is on a shared mount.
pub(super) fn set_mirror_variables(vm: &mut Value, number: u32, answers: &Answers) {
    const FOLDER: &str = "/etc/hapair/vms";
    let name = vm["name"].as_str().unwrap_or_default().to_owned();
    vm["number"] = json!(number);
    vm["port"] = json!(u32::from(answers.storage.port) + number);
    vm["mirror"] = json!(mirror(&name));
    vm["disk"] = json!(format!("/dev/drbd{number}"));
    vm["dir"] = json!(format!("{FOLDER}/{name}"));
    let mut volumes = vm["volumes"].as_array().cloned().unwrap_or_default();
    if vm["uefi_variables"] != "" {
        vm["uefi_variables"] = json!(format!("/dev/drbd{}", UEFI_VOLUME * VOLUME_MINOR_STEP + number));
    }
    let single = volumes.len() == 1;
    for volume in &mut volumes {
        let index = volume["number"].as_u64().and_then(|index| u32::try_from(index).ok()).unwrap_or_default();
        let minor = index * VOLUME_MINOR_STEP + number;
        volume["minor"] = json!(minor);
        volume["path"] = json!(format!("/dev/drbd{minor}"));
        volume["backing"] = json!(backing(&name, index));
        // The UEFI variables take half a MiB.
        volume["mib"] = json!(volume["mib"].as_u64().unwrap_or(0).max(1));
        volume["backing_mib"] = json!(volume_mib(volume["mib"].as_u64().unwrap_or(0)));
        // The name by which drbdadm addresses the volume.
        volume["resource"] = json!(if single { mirror(&name) } else { format!("{}/{index}", mirror(&name)) });
    }
    vm["volumes"] = json!(volumes);
    let (definition, ending) = match answers.hypervisor.kind {
        HypervisorKind::Xen => ("xen/vm.cfg.tera", "cfg"),
        HypervisorKind::Kvm => ("kvm/domain.xml.tera", "xml"),
        HypervisorKind::StandIn => ("vm/stand-in.conf.tera", "conf"),
    };
    // The template of the VM's configuration for the hypervisor.
    vm["definition"] = json!(definition);
    vm["config"] = json!(format!("{FOLDER}/{name}/{name}.{ending}"));
}

/// Adds each volume's pool and volume group on each node. A volume that a node has in `configured` stays where it is.
pub(super) fn set_pool_variables(variables: &mut Value, vm: &Vm, configured: &[BTreeMap<String, String>; 2]) {
    for volume in variables["volumes"].as_array_mut().into_iter().flatten() {
        let number = volume["number"].as_u64().and_then(|number| u32::try_from(number).ok()).unwrap_or_default();
        let name = backing(&vm.name, number);
        let pools = configured.each_ref().map(|known| known.get(&name).map_or(vm.pool_of(number), String::as_str));
        volume["pools"] = json!(pools);
        volume["groups"] = json!(pools.map(lvm::group));
    }
}

pub(super) fn image(vm: &Vm) -> &'static str {
    vm.disks().first().map_or("config", |disk| image_of(&disk.image))
}

fn image_of(image: &Image) -> &'static str {
    match image {
        Image::Demo => "demo",
        Image::File { .. } => "file",
        Image::Blank => "blank",
        Image::From(_) => "from",
    }
}

/// A MAC address in Xen's own range (00:16:3e), the same in each run and different for each VM.
pub(super) fn mac(seed: &str, vm: &str) -> String {
    let hash = Sha256::digest(format!("{seed}/{vm}"));
    // Xen's tools also set the top bit of the fourth byte to 0 in the addresses that they generate.
    format!("00:16:3e:{:02x}:{:02x}:{:02x}", hash[0] & 0x7f, hash[1], hash[2])
}

/// A UUID of version 8 (RFC 9562), the same in each run and different for each VM.
pub fn uuid(seed: &str, vm: &str) -> String {
    let mut hash = Sha256::digest(format!("{seed}/{vm}/uuid"));
    hash[6] = hash[6] & 0x0f | 0x80;
    hash[8] = hash[8] & 0x3f | 0x80;
    let hex = format!("{hash:x}");
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &hex[group]).join("-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_uuid_never_changes() {
        assert_eq!(uuid("xencluster", "vm01"), "a96f1608-8152-8dd1-9348-5eb02cc6d0e5");
        assert_ne!(uuid("xencluster", "vm01"), uuid("other", "vm01"));
    }

    #[test]
    fn a_mac_is_stable_and_in_xens_range() {
        assert_eq!(mac("xencluster", "vm01"), mac("xencluster", "vm01"));
        assert_ne!(mac("xencluster", "vm01"), mac("xencluster", "vm02"));
        assert!(mac("a", "b").starts_with("00:16:3e:"));
    }
}
