//! `hapair vm add --from` with the configuration of an existing guest, from libvirt, xl, VMware or an OVA. The
//! configuration is converted to keys of the answers file, plus an accompanying file for everything that has no key.

use std::path::Path;

use anyhow::Result;
use encoding_rs::UTF_8;

use crate::answers::load::size::SMALLEST_DISK;
use crate::answers::{HypervisorKind, Image, Machine, Origin, Os, Vm, written};
use crate::command::print_message;
use crate::node::Cmd;
use crate::pair::guest::imported::{self, GuestDescription, UEFI_VARIABLES_BYTES, ovf, vmx};
use crate::pair::guest::xml;
use crate::pair::image::{self, File, ReadOptions};
use crate::plan::variables::language;
use crate::run::failure::refused;
use crate::run::setup::Setup;

/// The size limit of a configuration file, in bytes.
const LIMIT: u64 = 64 << 10;

/// An existing guest, in terms of the answers file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Existing {
    /// Keys of the VM.
    pub(super) keys: Vec<(String, String)>,
    /// The name and content of the file next to the answers file. An OVA needs none.
    pub(super) file: Option<(String, String)>,
}

fn refuse(vm: &Vm, what: impl std::fmt::Display, next: &str) -> anyhow::Error {
    refused(None, format!("{}: {what}", vm.name), next).into()
}

/// Reads the guest configuration that a VM's `from` names. Returns `None` if `from` is a disk image. `given` contains
/// the keys that the user has set. Fails, with advice, if the guest can't be imported.
pub(super) fn read(setup: &Setup, vm: &Vm, given: &[(String, String)]) -> Result<Option<Existing>> {
    let Some(Image::From(origin)) = vm.disks().first().map(|disk| &disk.image) else { return Ok(None) };
    let mut pair = None;
    let mut run = |words: &Cmd| setup.read_on_machine(origin.machine, &mut pair, words);
    // An unreachable machine or a missing file is reported later.
    let Ok(output) = run(&ReadOptions::of(vm, origin).read(&origin.path))? else { return Ok(None) };
    let Some(file) = File::parse(&output) else { return Ok(None) };
    warn_of_signature(&origin.path, &file);
    let read = match file.descriptor() {
        Some(name) => Cmd::read(["tar", "--no-wildcards", "--occurrence", "-xOf", &origin.path, "--", name])
            .limit_output(xml::MAX_BYTES + 1),
        None if !file.is_text() || origin.download.is_some() => return Ok(None),
        None if file.bytes > LIMIT => {
            return Err(refuse(vm, format!("{} is larger than a configuration", origin.path), "name the right file"));
        }
        None => Cmd::read(["cat", "--", &origin.path]),
    };
    let Ok(output) = run(&read)? else { return Ok(None) };
    let declared = vmx::encoding(&output.stdout);
    let (text, _, is_malformed) = declared.unwrap_or(UTF_8).decode(&output.stdout);
    // A file that declares its encoding is text. Everything that matters in an OVF descriptor is ASCII, whatever the
    // descriptor's encoding.
    if is_malformed && declared.is_none() && file.descriptor().is_none() {
        let what = format!("{} is neither a disk image nor text in UTF-8", origin.path);
        return Err(refuse(vm, what, "name the right file, or save it as UTF-8"));
    }
    let machine = match origin.machine {
        Machine::First => setup.answers.nodes[0].name.as_str(),
        Machine::Second => setup.answers.nodes[1].name.as_str(),
        Machine::Here => "here",
    };
    if file.descriptor().is_some() {
        let unread =
            |why: &String| print_message(&format!("warning: {}: {why}; only its disk is imported", origin.path));
        let Ok(mut described) = ovf::describe(&text).inspect_err(unread) else { return Ok(None) };
        let disks =
            ovf::disks(&text).map_err(|why| refuse(vm, format!("{}: {why}", origin.path), "export it again"))?;
        // An OVA's networks are only names. Without --bridge the VM gets no network interfaces, and with --bridge at
        // least one.
        if given.iter().any(|(key, _)| *key == "bridge") {
            described.interfaces.resize(described.interfaces.len().max(1), (None, None));
        } else if !described.interfaces.is_empty() {
            described.changes.push("without --bridge, it gets none of its network interfaces".to_owned());
            described.interfaces.clear();
        }
        let own = keys(vm, &described, machine, None, given)?;
        let keys = [disks_of_ova(setup, origin, &disks), own, known_hardware(setup, vm, &described, given)].concat();
        return Ok(Some(Existing { keys, file: None }));
    }
    if vmx::is_vmx(&text) {
        let unfit = |why| refuse(vm, format!("{}: {why}", origin.path), "correct that in VMware, and copy it again");
        let described = vmx::describe(&origin.path, &text).map_err(unfit)?;
        // An untrusted .vmx file could name any file or device of this machine as its disk.
        let folder = Path::new(&origin.path).parent();
        if let Some(path) = described.disks.iter().find(|path| Path::new(path).parent() != folder) {
            let next = "copy that disk beside the .vmx file, and write only its name there";
            return Err(refuse(vm, format!("its disk {path} is in another folder"), next));
        }
        let keys = [keys(vm, &described, machine, None, given)?, known_hardware(setup, vm, &described, given)].concat();
        return Ok(Some(Existing { keys, file: None }));
    }
    let language = language(&setup.answers);
    let unfit = |why| refuse(vm, format!("{}: {why}", origin.path), "correct that, or name its disk image instead");
    let (text, changes) = imported::prepare(language, &text).map_err(unfit)?;
    let described = imported::describe(language, &text).map_err(unfit)?;
    for path in &described.disks {
        let format = origin.format.or_else(|| imported::declared_format(&text, path));
        if let Some(file) =
            run(&ReadOptions { format, ..ReadOptions::default() }.read(path))?.ok().as_ref().and_then(File::parse)
        {
            warn_of_signature(path, &file);
        }
    }
    let mut variables = None;
    if let Some(path) = described.uefi_variables.as_deref().filter(|_| described.uefi) {
        let file = run(&Cmd::read_sh(image::READ, [path]))?.ok().and_then(|output| File::parse(&output));
        let size =
            file.and_then(|file| ReadOptions::default().disk(&file, path, None).ok()).and_then(|disk| disk.bytes);
        if size == Some(UEFI_VARIABLES_BYTES) {
            variables = Some(path);
        } else {
            print_message(&format!(
                "warning: {path} can't be imported: it is missing, or belongs to a firmware of another size. {} begins without boot entries: if it does not start, choose its boot file in the firmware's menu once",
                vm.name
            ));
        }
    }
    let mut keys = keys(vm, &described, machine, variables, given)?;
    let mut with_tpm = vm.clone();
    with_tpm.provisioning.tpm = true;
    if described.packages.contains(&"tpm") && setup.answers.mirrors_tpm(&with_tpm) {
        keys.push(("tpm".to_owned(), "true".to_owned()));
    }
    let ending = if text.trim_start().starts_with('<') { "xml" } else { "cfg" };
    let file = format!("{}.{ending}", vm.name);
    for change in described.changes.iter().chain(&changes) {
        print_message(&format!("{}: {change}", vm.name));
    }
    let keys = keys.into_iter().chain([("definition".to_owned(), file.clone())]).collect();
    Ok(Some(Existing { keys, file: Some((file, text)) }))
}

/// For a guest from another hypervisor: returns the keys that select hardware for which the guest has drivers, and
/// prints what will change.
fn known_hardware(
    setup: &Setup,
    vm: &Vm,
    described: &GuestDescription,
    given: &[(String, String)],
) -> Vec<(String, String)> {
    let is_kvm = setup.answers.hypervisor.kind == HypervisorKind::Kvm;
    let (is_windows, has_tpm) = (described.is_foreign_windows, described.packages.contains(&"tpm"));
    let wanted = [
        ("os", "windows", is_windows),
        ("disk_bus", "sata", is_windows && is_kvm),
        ("nic_model", "e1000e", is_windows && is_kvm),
        ("tpm", "true", has_tpm && is_kvm),
    ];
    let open = wanted.into_iter().filter(|(key, _, applies)| *applies && given.iter().all(|(own, _)| own != key));
    let keys: Vec<(String, String)> = open.map(|(key, value, _)| (key.to_owned(), value.to_owned())).collect();
    let words: Vec<String> = keys.iter().map(|(key, value)| format!("`{key}: {value}`")).collect();
    let mut changes = described.changes.clone();
    changes.extend((is_windows && !keys.is_empty()).then(|| format!("it is Windows, so it gets {}", words.join(", "))));
    let gets_secure_boot = is_kvm && described.uefi && (is_windows || vm.provisioning.os == Some(Os::Windows));
    if described.secure_boot != gets_secure_boot {
        let (old, new) = if gets_secure_boot { ("off", "on") } else { ("on", "off") };
        changes.push(format!("Secure Boot was {old}, and will be {new}: here, only Windows under KVM has it"));
    }
    changes.push("its disk controllers and network interfaces are replaced by the pair's, and its disks get other names in /dev/disk/by-id".to_owned());
    changes.extend(
        has_tpm.then(|| "the contents of its TPM are not imported: have BitLocker's recovery key at hand".to_owned()),
    );
    for change in changes {
        print_message(&format!("{}: {change}", vm.name));
    }
    keys
}

/// Warns if a raw image starts like another image format. Copied as raw data, such an image would not boot.
fn warn_of_signature(path: &str, file: &File) {
    if let Some(format) = file.resembles() {
        print_message(&format!(
            "warning: {path} is copied as a raw disk, although it begins like a file of the format {format}; if it is one, and no guest has written that, add --disk-format auto"
        ));
    }
}

/// The keys of all disks in an OVA.
fn disks_of_ova(setup: &Setup, origin: &Origin, disks: &[ovf::Disk]) -> Vec<(String, String)> {
    let several = disks.iter().filter(|disk| matches!(disk, ovf::Disk::File(_))).count() > 1;
    let unlisted = [ovf::Disk::File(String::new())];
    let mut keys = Vec::new();
    for (number, disk) in if disks.is_empty() { &unlisted } else { disks }.iter().enumerate() {
        let own = match disk {
            ovf::Disk::Empty(bytes) => {
                vec![("size", Some(written::size(bytes.next_multiple_of(1 << 20).max(SMALLEST_DISK))))]
            }
            ovf::Disk::File(name) => vec![
                ("from", Some(origin.written(&setup.answers.nodes))),
                ("sha256", origin.download.as_ref().and_then(|download| download.sha256.clone())),
                ("format", origin.format.map(|format| format.keyword().to_owned())),
                ("member", several.then(|| name.clone())),
            ],
        };
        keys.extend(own.into_iter().filter_map(|(key, value)| Some((format!("disks[{number}].{key}"), value?))));
    }
    keys
}

/// Returns the keys that describe the guest. The user's settings take precedence.
fn keys(
    vm: &Vm,
    described: &GuestDescription,
    machine: &str,
    variables: Option<&str>,
    given: &[(String, String)],
) -> Result<Vec<(String, String)>> {
    let own = |key: &str| given.iter().find(|(name, _)| *name == key).map(|(_, value)| value.as_str());
    let mut keys: Vec<(String, String)> = Vec::new();
    let mut add = |key: &str, value: String| keys.push((key.to_owned(), value));
    if let (None, Some(mib)) = (own("memory"), described.memory_mib) {
        add("memory", format!("{mib}M"));
    }
    if let (None, Some(number)) = (own("vcpus"), described.vcpus) {
        add("vcpus", number.to_string());
    }
    if described.uefi && own("firmware").is_none() {
        add("firmware", "uefi".to_owned());
    }
    if let Some(path) = variables {
        add("uefi_variables", format!("{machine}:{path}"));
    }
    for (number, path) in described.disks.iter().enumerate() {
        add(&format!("disks[{number}].from"), format!("{machine}:{path}"));
        for key in ["format", "other_files"] {
            if let Some(value) = own(key) {
                add(&format!("disks[{number}].{key}"), value.to_owned());
            }
        }
    }
    if let Some(size) = own("disk") {
        add("disks[0].size", size.to_owned());
    }
    if own("bridge") == Some("none") {
        return Ok(keys);
    }
    let unbridged = described.interfaces.iter().any(|(bridge, _)| bridge.is_none());
    for (number, (bridge, mac)) in described.interfaces.iter().enumerate() {
        // If some interfaces lack a bridge, --bridge applies only to those, and the others stay on their networks.
        let bridge = bridge.as_deref();
        let Some(bridge) = (if unbridged { bridge.or(own("bridge")) } else { own("bridge").or(bridge) }) else {
            let what = format!("its network interface {} is not connected to a bridge", number + 1);
            return Err(refuse(vm, what, "name a bridge that exists on both nodes: --bridge br0, or --bridge none"));
        };
        add(&format!("interfaces[{number}].bridge"), bridge.to_owned());
        if let Some(mac) = own("mac").filter(|_| number == 0).or(mac.as_deref()) {
            add(&format!("interfaces[{number}].mac"), mac.to_owned());
        }
    }
    Ok(keys)
}

/// Whether this key of a new VM is dropped in favour of the keys derived from the guest's own configuration.
pub(super) fn replaced(key: &str) -> bool {
    ["from", "sha256", "format", "other_files", "disk", "bridge", "mac"].contains(&key)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::preflight::samples;

    #[test]
    fn an_existing_guest_becomes_keys_of_the_answers() {
        let vm = samples::answers().vms.remove(0);
        let guest = GuestDescription {
            memory_mib: Some(4096),
            vcpus: Some(2),
            uefi: true,
            uefi_variables: None,
            disks: vec!["/srv/a.qcow2".to_owned(), "/dev/vg0/b".to_owned()],
            interfaces: vec![(None, Some("52:54:00:00:00:01".to_owned())), (Some("br-wan".to_owned()), None)],
            ..GuestDescription::default()
        };
        let of = |given: &[(String, String)]| {
            let keys = keys(&vm, &guest, "node2", Some("/srv/VARS.fd"), given).map_err(|error| format!("{error:#}"))?;
            Ok::<_, String>(keys.into_iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" "))
        };
        assert!(of(&[]).is_err_and(|why| why.contains("network interface 1 is not connected to a bridge")));
        let given = [("bridge", "br0"), ("memory", "8G")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(
            of(&given).expect("keys"),
            "vcpus=2 firmware=uefi uefi_variables=node2:/srv/VARS.fd disks[0].from=node2:/srv/a.qcow2 disks[1].from=node2:/dev/vg0/b \
             interfaces[0].bridge=br0 interfaces[0].mac=52:54:00:00:00:01 interfaces[1].bridge=br-wan"
        );
    }
}
