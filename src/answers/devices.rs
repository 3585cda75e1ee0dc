//! The keys of a VM that select its virtual hardware under KVM, and the slots of its disks and network interfaces.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::read::{Reader, Section};
use super::load::{form, value};
use super::written::File;
use super::{Answers, Disk, HypervisorKind, NodeAnswers, Origin, Vm};

/// The number of PCI Express ports of a guest. Hot-plugging a device needs a free port, and each port uses part of the
/// guest's I/O address space.
pub const PCI_PORTS: u16 = 12;

/// The bus on which a guest sees its disks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DiskBus {
    /// The fastest bus.
    #[default]
    Virtio,
    /// For a guest without virtio drivers.
    Sata,
}

/// The model of a guest's network interfaces.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NicModel {
    /// The fastest model.
    #[default]
    Virtio,
    /// Intel's 82540EM, for which old systems have drivers.
    E1000,
    /// Intel's 82574L.
    E1000e,
}

impl DiskBus {
    /// The bus's name in libvirt and in the answers file.
    pub fn keyword(self) -> &'static str {
        if self == Self::Sata { "sata" } else { "virtio" }
    }
}

impl NicModel {
    /// The model's name in libvirt and in the answers file.
    pub fn keyword(self) -> &'static str {
        match self {
            Self::Virtio => "virtio",
            Self::E1000 => "e1000",
            Self::E1000e => "e1000e",
        }
    }
}

/// The keys `disk_bus`, `nic_model`, `cd` and `cd_sha256`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Devices {
    /// Applies to all disks of the VM.
    #[serde(skip_serializing_if = "is_default")]
    pub disk_bus: DiskBus,
    /// Applies to all network interfaces of the VM.
    #[serde(skip_serializing_if = "is_default")]
    pub nic_model: NicModel,
    /// The image in the VM's CD drive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cd: Option<Origin>,
    /// Distinguishes CD images that came from the same path. Ignored without `cd`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cd_sha256: Option<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Devices {
    pub(super) fn write(&self, file: &mut File, path: &str, nodes: &[NodeAnswers; 2]) -> Result<()> {
        for (key, word) in [("disk_bus", self.disk_bus.keyword()), ("nic_model", self.nic_model.keyword())] {
            file.set(&format!("{path}.{key}"), Some(word).filter(|word| *word != "virtio"))?;
        }
        file.set(&format!("{path}.cd"), self.cd.as_ref().map(|cd| cd.written(nodes)))?;
        file.set(&format!("{path}.cd_sha256"), self.cd.as_ref().and(self.cd_sha256.as_deref()))
    }
}

impl Vm {
    /// The VM's disks, each with its zero-based volume number. A disk keeps its number when other disks are removed.
    pub fn numbered_disks(&self) -> impl Iterator<Item = (u32, &Disk)> {
        self.disks().iter().scan(0, |number, disk| {
            *number = disk.number.unwrap_or(*number + 1);
            Some((*number - 1, disk))
        })
    }

    /// The PCI bus of each network interface. libvirt assigns the lowest free buses to interfaces that specify none.
    pub fn pci_buses(&self) -> Vec<u16> {
        let cards = self.interfaces();
        let mut free = (1..u16::MAX).filter(|bus| cards.iter().all(|card| card.pci_bus != Some(*bus)));
        cards.iter().filter_map(|card| card.pci_bus.or_else(|| free.next())).collect()
    }
}

impl Reader<'_> {
    pub(super) fn devices(&mut self, section: &Section<'_>) -> Option<Devices> {
        if section.has("definition") {
            let why = ", which has the guest's devices; delete this line";
            self.exclude(section, "definition", &["disk_bus", "nic_model", "cd"], why);
        }
        let disk_bus = self.one_of(section, "disk_bus", &form::DISK_BUS);
        let nic_model = self.one_of(section, "nic_model", &form::NIC_MODEL);
        let cd = match self.read(section, "cd", value::from) {
            Some(got) => Some(self.origin(&got)?),
            None => None,
        };
        if cd.is_some() && !section.has("os") && !section.has("definition") {
            self.missing(section, "os", "`linux` or `windows`, so that the VM keeps its hardware when the CD is gone");
        }
        let cd_sha256 = self.take(section, "cd_sha256", value::sha256);
        Some(Devices { disk_bus: disk_bus?, nic_model: nic_model?, cd, cd_sha256 })
    }
}

/// Finds invalid combinations of the device keys. Returns the key path and message of each.
pub(super) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (index, vm) in answers.vms.iter().enumerate() {
        let mut report = |key: &str, message: &str| found.push((format!("vms[{index}].{key}"), message.to_owned()));
        let Devices { disk_bus, nic_model, cd, .. } = &vm.devices;
        let given = [("disk_bus", !is_default(disk_bus)), ("nic_model", !is_default(nic_model)), ("cd", cd.is_some())];
        let mut of_kvm: Vec<String> = given.iter().filter(|(_, is)| *is).map(|(key, _)| (*key).to_owned()).collect();
        let mut next = 0;
        for (place, (number, disk)) in vm.numbered_disks().enumerate() {
            let key = format!("disks[{place}].number");
            if place == 0 && number != 0 {
                report(&key, "must be 1: the guest boots from this disk");
            } else if number < next {
                report(&key, "must be higher than the number of the disk before it");
            } else if number >= 16 {
                report(&format!("disks[{place}]"), "would have a number above 16; a VM has no more disks");
            }
            of_kvm.extend(disk.number.filter(|_| number > next).map(|_| key));
            next = number + 1;
        }
        for (place, card) in vm.interfaces().iter().enumerate().filter(|(_, card)| card.pci_bus.is_some()) {
            let key = format!("interfaces[{place}].pci_bus");
            if vm.definition().is_some() {
                report(&key, "can't be combined with `definition`, which has the guest's devices; delete this line");
            } else if vm.interfaces()[..place].iter().any(|other| other.pci_bus == card.pci_bus) {
                report(&key, "is the bus of another network interface; give each its own");
            }
            of_kvm.push(key);
        }
        for key in of_kvm.iter().filter(|_| answers.hypervisor.kind == HypervisorKind::Xen) {
            report(key, "needs `hypervisor.kind: kvm`; delete this line");
        }
    }
    found
}
