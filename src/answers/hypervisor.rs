//! The section `hypervisor`.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::read::{Reader, Section};
use super::load::{form, size};
use super::written::{self, File};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HypervisorKind {
    Xen,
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

/// The hypervisor and its settings.
#[derive(Debug, Clone, Serialize)]
pub struct Hypervisor {
    pub kind: HypervisorKind,
    /// Only for [`HypervisorKind::Kvm`]. The default is not serialized, so that the hashes of stored answers don't
    /// change.
    #[serde(skip_serializing_if = "Accelerator::is_default")]
    pub accelerator: Accelerator,
    /// Memory of dom0, in MiB.
    pub dom0_memory_mib: u64,
}

impl Hypervisor {
    /// Adds the section to an answers file. A file can't select the stand-in, so Xen is written instead; `--lab`
    /// replaces it again.
    pub(super) fn write(&self, file: &mut File) -> Result<()> {
        let kind = if self.kind == HypervisorKind::StandIn { HypervisorKind::Xen } else { self.kind };
        file.set("hypervisor.kind", kind)?;
        file.set("hypervisor.accelerator", self.tcg().then_some(self.accelerator))?;
        file.set("hypervisor.dom0_memory", written::size(self.dom0_memory_mib << 20))
    }

    /// Whether QEMU emulates the guests' processors.
    pub fn tcg(&self) -> bool {
        self.kind == HypervisorKind::Kvm && self.accelerator == Accelerator::Tcg
    }
}

impl Reader<'_> {
    pub(super) fn hypervisor(&mut self, file: &Section<'_>) -> Option<Hypervisor> {
        let section = self.section(file, "hypervisor");
        let kind = match self.implied_design() {
            Some(design) if !section.has("kind") => Some(design.hypervisor),
            _ => self.one_of(&section, "kind", &form::KIND),
        };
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
        Some(Hypervisor { kind: kind?, accelerator: accelerator?, dom0_memory_mib: dom0_memory_mib? })
    }
}
