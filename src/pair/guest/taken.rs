//! A guest that existed before the pair: what its configuration says about it, and the same configuration with the pair's own disks and
//! network. Everything else in it stays: UUID, machine type, processor, devices.
//!
//! Every setting of the old configuration is kept, is listed as irrelevant, or is reported before the copy. `ledger` ensures that for the
//! formats that are translated, and `domain::difference` for a libvirt domain. An xl file stays whole, and its replaced keys are reported.

mod domain;
mod hardware;
mod ledger;
pub mod ovf;
pub mod proxmox;
pub mod vmx;
mod xl;

pub use self::domain::disks;
pub(super) use self::domain::repeated;
use super::{Language, listeners};
use crate::answers::DiskFormat;

/// The size of the UEFI variables of the firmware that the nodes have.
pub const UEFI_VARIABLES: u64 = 528 << 10;

/// A restore and a clone depend on hapair's own generation ids, so the guest's old one can't stay.
const NEW_GENERATION: &str =
    "it gets a new generation id, so a domain controller treats its first start here like a restore";

/// The sentence about an unplugged card of a guest that gets one of hapair's own definitions.
fn plugged_in(card: &str) -> String {
    ledger::printable(&format!(
        "its card {card} was unplugged, and will be connected; --bridge none leaves all cards out"
    ))
}

/// The change for a guest with a TPM. `vm import` replaces it where the host hands the TPM's state out.
pub const EMPTY_TPM: &str = "its TPM starts empty: have the recovery key of BitLocker or a similar program at hand";

/// What the answers file needs to know about a guest.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Described {
    /// Memory in MiB.
    pub memory_mib: Option<u64>,
    /// Virtual CPUs.
    pub vcpus: Option<u32>,
    /// It starts with UEFI.
    pub uefi: bool,
    /// Secure Boot is on, so new UEFI variables need Microsoft's keys.
    pub secure_boot: bool,
    /// It runs Windows, and comes from a hypervisor without virtio.
    pub is_foreign_windows: bool,
    /// It is a PV guest of Xen, which can't migrate live.
    pub paravirtual: bool,
    /// The file with its UEFI variables.
    pub uefi_variables: Option<String>,
    /// Paths of its disks, without CDs.
    pub disks: Vec<String>,
    /// Its network cards: the bridge, if it is connected to one, and the MAC address.
    pub interfaces: Vec<(Option<String>, Option<String>)>,
    /// The groups of the platform's packages that it needs beside the hypervisor's.
    pub packages: Vec<&'static str>,
    /// What will be different on the pair, each as a sentence.
    pub changes: Vec<String>,
    /// Why it should not be taken over, although a configuration for the pair can be made of it.
    pub obstacles: Vec<String>,
}

/// What the pair gives a guest.
#[derive(Debug, Clone, Copy, Default)]
pub struct Place<'a> {
    /// Its name.
    pub name: &'a str,
    /// Memory in MiB.
    pub memory_mib: u64,
    /// Virtual CPUs.
    pub vcpus: u32,
    /// Paths of its disks; an empty one for each that was removed.
    pub disks: &'a [&'a str],
    /// The disks are block devices, not files.
    pub block: bool,
    /// Its network cards: bridge and MAC address.
    pub interfaces: &'a [(&'a str, &'a str)],
    /// Its UUID, unless the configuration has one; may be empty.
    pub uuid: &'a str,
    /// The version of its machine type, unless the configuration names one; may be empty.
    pub machine_version: &'a str,
    /// QEMU emulates its processor.
    pub tcg: bool,
    /// If the nodes' processors differ: the features that both have, by libvirt's names.
    pub common_cpu: Option<&'a [&'static str]>,
    /// If the answers give it a TPM: the socket of its swtpm, or an empty text if libvirt starts that.
    pub tpm: Option<&'a str>,
    /// Its UEFI: the firmware, a template of its variables, and the device or file that holds them.
    pub uefi: Option<(&'a str, &'a str, &'a str)>,
}

/// Reads the configuration of a guest that is to be taken over.
///
/// # Errors
/// As [`read`], and the first of its obstacles.
pub fn describe(language: Language, text: &str) -> Result<Described, String> {
    let guest = read(language, text)?;
    guest.obstacles.first().cloned().map_or(Ok(guest), Err)
}

/// The configuration to store for a guest that is being taken over, and the sentences that say what it loses or gains on the pair, beyond
/// the [`Described::changes`] of the stored configuration.
///
/// # Errors
/// As [`read`], and when it has a setting with which it would not start.
pub fn prepare(language: Language, text: &str) -> Result<(String, Vec<String>), String> {
    let guest = read(language, text)?;
    match language {
        Language::Xl => xl::require_plain_bridges(text).map(|()| (text.to_owned(), Vec::new())),
        Language::Libvirt => domain::prepared(text, &guest),
    }
}

/// Reads a configuration.
///
/// # Errors
/// When it is none, or has a disk that can't be taken over; with a message for the user.
pub fn read(language: Language, text: &str) -> Result<Described, String> {
    let proxmox =
        |line: &str| ["memory: ", "cores: ", "scsi0: ", "virtio0: ", "net0: "].iter().any(|key| line.starts_with(key));
    match language {
        _ if text.contains("schemas.dmtf.org/ovf") && !text.contains("<domain") => {
            Err("it is the descriptor of an OVF package, which only names the disks: name its .ova or its .vmdk file".to_owned())
        }
        _ if text.lines().any(proxmox) && !text.trim_start().starts_with('<') => Err(
            "it is the configuration of a Proxmox VE guest: name its disk, whose path `pvesm path STORAGE:vm-ID-disk-0` prints"
                .to_owned(),
        ),
        Language::Xl if text.trim_start().starts_with('<') => {
            Err("it is a libvirt domain, and this pair runs Xen".to_owned())
        }
        Language::Xl => xl::describe(text),
        Language::Libvirt => domain::describe(text),
    }
    .map(|guest| Described { changes: [guest.changes, listeners::changes(language, text)].concat(), ..guest })
}

/// How a configuration has the disk at this path read; `None` if it has no such disk. Neither libvirt nor xl looks into a disk: without
/// a format it is raw.
pub fn declared_format(text: &str, path: &str) -> Option<DiskFormat> {
    let is_raw = if text.trim_start().starts_with('<') { domain::is_raw(text, path) } else { xl::is_raw(text, path) };
    is_raw.map(|raw| if raw { DiskFormat::Raw } else { DiskFormat::Auto })
}

/// The configuration for the pair.
///
/// # Errors
/// When the text is not a configuration, with a message for the user.
pub fn adapt(language: Language, text: &str, place: &Place<'_>) -> Result<String, String> {
    match language {
        Language::Xl => Ok(xl::adapt(text, place)),
        Language::Libvirt => domain::adapt(text, place),
    }
    .map(|text| listeners::close(language, &text, listeners::Scope::All, &listeners::xen_socket(place.name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_raw_unless_its_configuration_names_another_format() {
        let domain =
            |driver: &str| format!("<domain><devices><disk>{driver}<source dev='/a'/></disk></devices></domain>");
        let xl = |disk: &str| format!("disk = [ '/b,qcow2,xvdb,w', '{disk}' ]");
        let raw = [
            "phy:/a,xvda,w",
            "file:/a,xvda,w",
            "/a,raw,xvda,w",
            "/a,,xvda",
            "tap:aio:/a,xvda,w",
            "vdev=xvda,target=/a",
        ];
        for text in raw.map(xl).into_iter().chain(["", "<driver name='qemu'/>", "<driver type='raw'/>"].map(domain)) {
            assert_eq!(declared_format(&text, "/a"), Some(DiskFormat::Raw), "{text}");
            assert_eq!(declared_format(&text, "/c"), None, "{text}");
        }
        let other = [
            "/a, qcow2, xvda, w",
            "tap:qcow2:/a,xvda,w",
            "tap2:tapdisk:vhd:/a,xvda,w",
            "format=qed,vdev=xvda,target=/a",
        ];
        for text in other.map(xl).into_iter().chain([domain("<driver type='qcow2'/>")]) {
            assert_eq!(declared_format(&text, "/a"), Some(DiskFormat::Auto), "{text}");
        }
    }
}
