//! The variables that follow from a guest's own definition and from its devices.

use serde_json::Value;

use super::vm::vm_macs;
use super::{VariableSource, language};
use crate::answers::{Firmware, HypervisorKind, Layout, Os, Vm, VmSource};
use crate::pair::guest::imported::{self, GuestDescription, GuestResources, adapt};

impl VariableSource<'_> {
    /// The settings read from an imported guest's definition; the defaults for any other guest.
    pub(super) fn described(&self, vm: &Vm) -> GuestDescription {
        vm.definition().and_then(|own| imported::read(language(self.answers), &own.text).ok()).unwrap_or_default()
    }

    /// Whether new UEFI variables of this VM have Microsoft's keys, which turns Secure Boot on.
    pub(super) fn has_secure_boot(&self, vm: &Vm) -> bool {
        self.answers.hypervisor.kind == HypervisorKind::Kvm
            && matches!(vm.source, VmSource::Made { firmware: Firmware::Uefi, .. })
            && (vm.provisioning.os == Some(Os::Windows) || self.described(vm).secure_boot)
    }

    /// The packages that a guest's devices need but that Debian only recommends.
    pub(super) fn guest_packages(&self, vm: &Vm) -> Vec<&str> {
        let (own, kind) = (&vm.provisioning, self.answers.hypervisor.kind);
        let wanted = [
            ("tpm", own.tpm && kind == HypervisorKind::Kvm),
            ("secure_boot", self.has_secure_boot(vm)),
            ("cloud_init", own.cloud_init.is_some() && kind != HypervisorKind::StandIn),
            ("hvm", (own.os.is_some() || own.cloud_init.is_some()) && kind == HypervisorKind::Xen),
        ];
        let mut groups = self.described(vm).packages;
        groups.extend(wanted.into_iter().filter(|(_, needed)| *needed).map(|(group, _)| group));
        self.platform.packages(&groups)
    }

    /// The definition of an imported guest, adapted to the pair's disks and network; empty if the VM has no definition
    /// of its own.
    pub(super) fn adapted_definition(&self, vm: &Vm, variables: &Value) -> String {
        let (Some(definition), VmSource::Made { memory_mib, vcpus, .. }) = (vm.definition(), &vm.source) else {
            return String::new();
        };
        let volumes = variables["volumes"].as_array().into_iter().flatten();
        let mut disks = Vec::new();
        for ((number, _), volume) in vm.numbered_disks().zip(volumes) {
            disks.resize(number as usize, "");
            disks.extend(volume["path"].as_str());
        }
        let macs = vm_macs(self.answers, vm, &self.id(vm));
        let cards = vm.interfaces().iter().map(|card| card.bridge.as_str());
        let interfaces: Vec<(&str, &str)> = cards.zip(macs.iter().map(String::as_str)).collect();
        let store = variables["uefi_variables"].as_str().filter(|store| !store.is_empty());
        let template = variables["uefi_template"].as_str().unwrap_or_default();
        let place = GuestResources {
            name: &vm.name,
            memory_mib: *memory_mib,
            vcpus: *vcpus,
            disks: &disks,
            block: self.answers.storage.layout == Layout::DrbdPerVm,
            interfaces: &interfaces,
            uuid: variables["uuid"].as_str().unwrap_or_default(),
            machine_version: variables["machine_version"].as_str().unwrap_or_default(),
            tcg: self.answers.hypervisor.tcg(),
            tpm: vm.provisioning.tpm.then(|| variables["tpm_socket"].as_str().unwrap_or_default()),
            common_cpu: self.found.common_cpu.as_deref(),
            uefi: store.map(|store| (self.platform.path("uefi_code"), template, store)),
        };
        // An invalid definition is reported before a plan is made.
        adapt(language(self.answers), &definition.text, &place).unwrap_or_default()
    }
}
