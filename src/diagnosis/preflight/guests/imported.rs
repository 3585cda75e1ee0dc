//! What an imported guest needs from the nodes once its configuration is adapted to the pair's disks and network.

use crate::answers::{Answers, Firmware, Vm, VmSource};
use crate::pair::guest::imported::{self, GuestResources, adapt};
use crate::pair::guest::{Guest, Language, Need, masked};

/// The requirements of an imported VM; `None` if the VM has no definition.
pub(super) fn guest(answers: &Answers, language: Language, vm: &Vm) -> Option<Guest> {
    let uefi = matches!(vm.source, VmSource::Made { firmware: Firmware::Uefi, .. });
    let cards: Vec<(&str, &str)> = vm.interfaces().iter().map(|card| (card.bridge.as_str(), "")).collect();
    let place = GuestResources {
        uuid: "",
        machine_version: "",
        tcg: false,
        common_cpu: None,
        tpm: answers.mirrors_tpm(vm).then_some("/run/hapair-tpm"),
        name: &vm.name,
        memory_mib: 0,
        vcpus: 1,
        disks: &[],
        block: true,
        interfaces: &cards,
        uefi: uefi.then_some(("", "", "/dev/drbd")),
    };
    let text = adapt(language, &vm.definition()?.text, &place).ok()?;
    let mut guest = Guest::read(language, &text).ok()?;
    guest.needs.retain(|need| !matches!(need, Need::Data(..) | Need::Bridge(_)));
    if language == Language::Libvirt {
        guest.needs.extend([&guest.name, &guest.uuid].into_iter().flatten().cloned().map(Need::Identity));
    }
    // Memory size and MAC addresses come from the answers.
    guest.memory_mib = None;
    guest.macs.clear();
    Some(guest)
}

/// The configuration of a guest that is being imported, for validation by the hypervisor. The configuration omits what
/// only the install provides: disks, firmware and packages.
pub(super) fn config_to_validate(answers: &Answers, language: Language, vm: &Vm) -> Option<Need> {
    let (own, VmSource::Made { memory_mib, vcpus, firmware, .. }) = (vm.definition()?, &vm.source) else { return None };
    let packages = imported::read(language, &own.text).ok()?.packages;
    let place = GuestResources {
        uuid: "",
        machine_version: "",
        tcg: answers.hypervisor.tcg(),
        common_cpu: None,
        tpm: packages.contains(&"tpm").then_some("/run/hapair-tpm"),
        name: &vm.name,
        memory_mib: *memory_mib,
        vcpus: *vcpus,
        disks: &[],
        block: true,
        interfaces: &[],
        uefi: (*firmware == Firmware::Uefi).then_some(("/dev/null", "/dev/null", "/dev/null")),
    };
    let text = adapt(language, &own.text, &place).ok().filter(|_| !packages.contains(&"spice"))?;
    Some(Need::Accepted(language, masked(&text).unwrap_or(text)))
}
