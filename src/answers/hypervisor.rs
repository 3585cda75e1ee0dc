//! What runs the virtual machines, on real nodes and in a rehearsal.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::read::{Reader, Section};
use super::load::{form, size};
use super::written::{self, File};

/// Kind of hypervisor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HypervisorKind {
    /// Xen.
    Xen,
    /// KVM.
    Kvm,
    /// Only for a rehearsal whose machines can't run a hypervisor; an answers file can't select it.
    StandIn,
}

/// How QEMU runs a guest's code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Accelerator {
    /// On the processor, with hardware virtualization.
    Kvm,
    /// Emulated by QEMU's Tiny Code Generator: slow, but it works on any machine.
    Tcg,
}

impl Accelerator {
    #[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    fn is_default(&self) -> bool {
        *self == Self::Kvm
    }
}

/// What runs the virtual machines.
#[derive(Debug, Clone, Serialize)]
pub struct Hypervisor {
    /// Xen or KVM.
    pub kind: HypervisorKind,
    /// Only for [`HypervisorKind::Kvm`]. The default is left out, so that the hashes of stored answers stay the same.
    #[serde(skip_serializing_if = "Accelerator::is_default")]
    pub accelerator: Accelerator,
    /// Memory of dom0, in MiB.
    pub dom0_memory_mib: u64,
    /// Set only in a rehearsal; an answers file can't set it.
    #[serde(skip)]
    pub lab: Option<LabHypervisor>,
}

impl Hypervisor {
    /// Adds the section to an answers file, without a hypervisor that the file can't select.
    pub(super) fn write(&self, file: &mut File) -> Result<()> {
        if self.kind != HypervisorKind::StandIn {
            file.keyword("hypervisor.kind", self.kind)?;
        }
        if self.tcg() {
            file.keyword("hypervisor.accelerator", self.accelerator)?;
        }
        file.set("hypervisor.dom0_memory", &written::size(self.dom0_memory_mib << 20))
    }

    /// Adapts to these machines of a rehearsal.
    pub fn rehearse_on(&mut self, machines: LabHypervisor) {
        self.lab = Some(machines);
        (self.kind, self.accelerator) = match machines {
            LabHypervisor::StandIn => (HypervisorKind::StandIn, Accelerator::Kvm),
            LabHypervisor::Uml => (HypervisorKind::Kvm, Accelerator::Tcg),
            LabHypervisor::Whole | LabHypervisor::Emulated | LabHypervisor::EmulatedPv => return,
        };
    }

    /// Whether QEMU emulates the guests' processors.
    pub fn tcg(&self) -> bool {
        self.kind == HypervisorKind::Kvm && self.accelerator == Accelerator::Tcg
    }

    /// Whether guests have to be PV guests, which can't be migrated live: the emulator can't run Xen's PVH guests.
    pub fn pv_guests(&self) -> bool {
        self.lab == Some(LabHypervisor::EmulatedPv)
    }

    /// Whether the machines are emulated. If so, guests read the processor's own time stamp counter (`tsc_mode`, xl.cfg(5)),
    /// since Xen can't emulate the instruction that the emulator reports to it.
    pub fn emulated(&self) -> bool {
        matches!(self.lab, Some(LabHypervisor::Emulated | LabHypervisor::EmulatedPv))
    }

    /// Factor for the timeouts and intervals of the cluster and of O2CB. On emulated machines the cluster monitors its
    /// resources less often and with longer timeouts, since starting the agents would otherwise take all the processor's time.
    pub fn pace(&self) -> u64 {
        if self.emulated() { 2 } else { 1 }
    }

    /// Head start of the first node when both try to switch each other off, in seconds (`pcmk_delay_base` of its fencing
    /// device). It has to cover an election, the start of a fence agent and the switching itself. On a rehearsal's machines
    /// processes start so slowly that this was seen to take ten seconds, and then both nodes were switched off.
    pub fn fencing_delay(&self) -> u64 {
        match self.lab {
            None => 10,
            Some(LabHypervisor::Uml) => 15,
            Some(_) => 30,
        }
    }
}

/// What runs the VMs on a rehearsal's machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum LabHypervisor {
    /// Nothing: a small service stands in for each VM.
    StandIn,
    /// libvirt with emulated guests, on User-Mode Linux machines.
    Uml,
    /// Xen or KVM, as on real hardware.
    Whole,
    /// Xen or KVM on emulated machines; see [`Hypervisor::emulated`].
    Emulated,
    /// Xen on an emulator that can't run PVH guests; see [`Hypervisor::pv_guests`].
    EmulatedPv,
}

impl Reader<'_> {
    pub(super) fn hypervisor(&mut self, file: &Section<'_>) -> Option<Hypervisor> {
        let section = self.section(file, "hypervisor");
        let kind = self.one_of(&section, "kind", &form::KIND);
        let dom0_memory_mib = self.take(&section, "dom0_memory", size::dom0_memory);
        let accelerator = self.one_of(&section, "accelerator", &form::ACCELERATOR);
        if accelerator == Some(Accelerator::Tcg) {
            let (at, path) = (section.place("accelerator"), section.path_of("accelerator"));
            if kind == Some(HypervisorKind::Xen) {
                self.problem(at, path, "tcg needs `kind: kvm`; Xen can't emulate a processor");
            } else {
                self.warn(at, &path, "guests are emulated and run many times slower; use tcg only for testing");
            }
        }
        Some(Hypervisor { kind: kind?, accelerator: accelerator?, dom0_memory_mib: dom0_memory_mib?, lab: None })
    }
}
