//! Finds the host access that an imported definition would still have after hapair has substituted the pair's disks and
//! closed the listeners.
//!
//! A definition is compared with an allowlist of the elements, attributes and uses known to stay inside the guest.
//! Everything else is a finding, whether or not it looks dangerous. An element added by a later libvirt or Xen
//! therefore leads to a question for the user, never to access.

mod domain;
mod xl;

use super::imported::{self, GuestResources};
use super::{Language, masked, xml};
use crate::answers::{Firmware, Vm, VmSource};

/// Placeholder for every path that hapair inserts.
const PLACEHOLDER_PATH: &str = "/usr/share/hapair/own";

/// Whether a value can be neither a path nor a list of further options.
fn is_word(value: &str) -> bool {
    value.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:+ ".contains(c))
}

/// The findings in the configuration that the hypervisor would get for this VM; empty if hapair generates the whole
/// configuration.
pub fn host_access_findings(language: Language, vm: &Vm) -> Vec<String> {
    let VmSource::Made { definition: Some(definition), firmware, memory_mib, vcpus, .. } = &vm.source else {
        return Vec::new();
    };
    let mut disks = Vec::new();
    for (number, _) in vm.numbered_disks() {
        disks.resize(number as usize, "");
        disks.push(PLACEHOLDER_PATH);
    }
    let cards =
        vm.interfaces().iter().map(|card| (card.bridge.as_str(), card.mac.as_deref().unwrap_or("00:16:3e:00:00:00")));
    let place = GuestResources {
        name: &vm.name,
        memory_mib: *memory_mib,
        vcpus: *vcpus,
        disks: &disks,
        block: true,
        interfaces: &cards.collect::<Vec<_>>(),
        uuid: "",
        machine_version: "",
        tcg: false,
        common_cpu: None,
        tpm: vm.provisioning.tpm.then_some(""),
        uefi: (*firmware == Firmware::Uefi).then_some((PLACEHOLDER_PATH, PLACEHOLDER_PATH, PLACEHOLDER_PATH)),
    };
    imported::adapt(language, &definition.text, &place)
        .map_or_else(|why| vec![why], |text| findings_in(language, &text, &vm.name))
}

/// Each finding includes all the values involved, so a definition that requests anything else produces different
/// findings.
fn findings_in(language: Language, text: &str, vm: &str) -> Vec<String> {
    let found = match language {
        Language::Libvirt => match xml::parse(text) {
            Ok(document) => {
                let repeated = imported::repeated(document.root_element()).map(|name| format!("a second <{name}>"));
                repeated.into_iter().chain(domain::findings(document.root_element())).collect()
            }
            Err(why) => vec![format!("the definition can't be checked: {why}")],
        },
        Language::Xl => xl::findings(text, vm),
    };
    found.into_iter().map(|finding| masked(&finding).unwrap_or(finding)).collect()
}

#[cfg(test)]
mod tests;
