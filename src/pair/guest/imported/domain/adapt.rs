//! The domain of an existing guest, with the pair's disks, network and firmware.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use tera::{Context, Tera};
use xot::Node;

use crate::pair::guest::domain::{child, content, memory};
use crate::pair::guest::imported::GuestResources;
use crate::pair::guest::tree::Tree;

/// The templates for processor, disks, network interfaces and TPM that hapair's own domains also use.
const CPU: &str = include_str!("../../../../../templates/kvm/cpu.xml.tera");
const DISK: &str = include_str!("../../../../../templates/kvm/disk.xml.tera");
const TPM: &str = include_str!("../../../../../templates/kvm/tpm.xml.tera");
const INTERFACE: &str = include_str!("../../../../../templates/kvm/interface.xml.tera");

pub(in crate::pair::guest) fn adapt(text: &str, place: &GuestResources<'_>) -> Result<String, String> {
    edited(text, place).map_err(|error| format!("it is not a libvirt domain: {error:#}"))
}

fn edited(text: &str, place: &GuestResources<'_>) -> Result<String> {
    // Take only the root element, because the XML declaration may name another encoding.
    let document = crate::pair::guest::xml::parse(text).map_err(anyhow::Error::msg)?;
    let root = document.root_element().range();
    let is_resized = size(document.root_element()) != (Some(place.memory_mib), Some(place.vcpus));
    let mut tree = Tree::default();
    let domain = tree.element(&text[root])?;
    let (memory, vcpus) = (place.memory_mib.to_string(), place.vcpus.to_string());
    let mut values =
        vec![("name", &[][..], place.name), ("memory", &[("unit", "MiB")], &memory), ("vcpu", &[], &vcpus)];
    if tree.child(domain, "uuid").is_none() && !place.uuid.is_empty() {
        values.push(("uuid", &[], place.uuid));
    }
    for (name, attributes, text) in values {
        let element = tree.leaf(name, attributes, text)?;
        tree.put(domain, element)?;
    }
    tree.prune(domain, &["currentMemory", "maxMemory", "vcpus"])?;
    let labels = tree.children(domain, &["seclabel"]);
    tree.remove(labels.into_iter().filter(|label| tree.get(*label, "model") == Some("selinux")).collect::<Vec<_>>())?;
    if let Some(old) = tree.child(domain, "cpu").and_then(|cpu| tree.child(cpu, "topology")) {
        topology(&mut tree, old, place.vcpus);
    }
    if place.tcg {
        emulate(&mut tree, domain)?;
    }
    // `host-model` copies the processor of the node where the guest starts, which the other node may be unable to run.
    let mode = tree.child(domain, "cpu").and_then(|cpu| tree.get(cpu, "mode"));
    if mode == Some("host-model") && place.common_cpu.is_some() {
        processor(&mut tree, domain, place.common_cpu)?;
    }
    if let Some(os) = tree.child(domain, "os") {
        firmware(&mut tree, os, place)?;
    }
    // libvirt enables SMM automatically only for a firmware that libvirt selected itself.
    let loader = tree.child(domain, "os").and_then(|os| tree.child(os, "loader"));
    if loader.is_some_and(|loader| tree.get(loader, "secure") == Some("yes")) {
        let features = tree.ensure(domain, "features")?;
        let smm = tree.ensure(features, "smm")?;
        tree.set(smm, "state", "on");
    }
    let devices = tree.child(domain, "devices").context("it has no <devices>")?;
    // Other distributions install the emulator elsewhere; libvirt finds the local one.
    tree.prune(devices, &["emulator"])?;
    plain_memory(&mut tree, domain, devices, is_resized)?;
    disks(&mut tree, devices, place)?;
    let cards = place
        .interfaces
        .iter()
        .map(|(bridge, mac)| json!({"card": {"bridge": bridge, "mac": mac, "model": "virtio", "pci_bus": 0}}));
    let old = tree.children(devices, &["interface"]);
    replace_devices(
        &mut tree,
        devices,
        old,
        INTERFACE,
        cards.collect(),
        &["mac", "source", "target", "alias"],
        "model",
    )?;
    tpm(&mut tree, devices, place)?;
    Ok(format!("{}\n", tree.text(domain)?.trim_end()))
}

pub(super) fn render(template: &str, variables: &Value) -> Result<String> {
    Ok(Tera::new().render_str(template, &Context::from_serialize(variables)?, true)?)
}

/// The `<cpu>` of hapair's own domains. `windows` is the number of processors of a Windows guest.
pub(super) fn cpu(common: Option<&[&str]>, windows: Option<u32>) -> Result<String> {
    let hypervisor =
        json!({"accelerator": "kvm", "native_tsc": false, "alike": common.is_none(), "common_cpu": common});
    render(CPU, &json!({"hypervisor": hypervisor, "windows": windows.is_some(), "vm": {"vcpus": windows}}))
}

/// Gives the domain the pair's processor model, preserving the topology and NUMA cells.
pub(super) fn processor(tree: &mut Tree, domain: Node, common: Option<&[&str]>) -> Result<()> {
    let (old, new) = (tree.ensure(domain, "cpu")?, tree.element(&cpu(common, None)?)?);
    let mut gone = vec!["model", "vendor", "cache", "maxphysaddr"];
    // A feature that the guest asks for may be missing on one of two unequal nodes.
    gone.extend(common.map(|_| "feature"));
    Ok(tree.inherit(old, new, &gone)?)
}

/// The domain's memory in MiB and its number of vCPUs.
fn size(domain: roxmltree::Node<'_, '_>) -> (Option<u64>, Option<u32>) {
    (memory(domain), child(domain, "vcpu").and_then(content).and_then(|number| number.parse().ok()))
}

/// Removes memory devices, which need `<maxMemory>`. Also removes the NUMA cells if the guest had memory devices or is
/// resized, because libvirt takes the memory size from the cells and ignores `<memory>`.
fn plain_memory(tree: &mut Tree, domain: Node, devices: Node, is_resized: bool) -> Result<()> {
    let modules = tree.children(devices, &["memory"]);
    let numa = tree.child(domain, "cpu").and_then(|cpu| tree.child(cpu, "numa"));
    if let Some(numa) = numa.filter(|_| is_resized || !modules.is_empty()) {
        let inside = |parent: Option<Node>, name: &str| parent.map(|it| tree.children(it, &[name])).unwrap_or_default();
        let huge = tree.child(domain, "memoryBacking").and_then(|backing| tree.child(backing, "hugepages"));
        let pages = inside(huge, "page").into_iter().filter(|page| tree.get(*page, "nodeset").is_some());
        let of_cells: Vec<Node> = pages.chain(inside(tree.child(domain, "numatune"), "memnode")).collect();
        tree.remove(of_cells.into_iter().chain([numa]))?;
    }
    Ok(tree.remove(modules)?)
}

fn tpm(tree: &mut Tree, devices: Node, place: &GuestResources<'_>) -> Result<()> {
    let old = tree.children(devices, &["tpm"]);
    if let Some(socket) = place.tpm {
        // Preserve the TPM model, for which the guest has drivers.
        let model = old.first().map_or("tpm-crb", |tpm| tree.get(*tpm, "model").unwrap_or("tpm-tis")).to_owned();
        replace_devices(
            tree,
            devices,
            old,
            TPM,
            vec![json!({"vm": {"tpm_socket": socket}})],
            &["backend", "alias"],
            "",
        )?;
        if let Some(tpm) = tree.child(devices, "tpm") {
            tree.set(tpm, "model", &model);
        }
        return Ok(());
    }
    let backends: Vec<Node> = old.into_iter().filter_map(|tpm| tree.child(tpm, "backend")).collect();
    for backend in backends {
        // Otherwise libvirt deletes the state of a transient domain at each stop.
        if tree.get(backend, "type") == Some("emulator") {
            tree.set(backend, "persistent_state", "yes");
        }
    }
    Ok(())
}

/// Makes the topology match the vCPU count. On a mismatch all vCPUs go into one socket, since Windows uses only two
/// sockets.
fn topology(tree: &mut Tree, topology: Node, vcpus: u32) {
    const LEVELS: [&str; 5] = ["cores", "sockets", "dies", "clusters", "threads"];
    let count = |level| tree.get(topology, level).and_then(|count| count.parse().ok()).unwrap_or(1);
    if LEVELS.into_iter().map(count).fold(1, u32::saturating_mul) == vcpus {
        return;
    }
    for level in LEVELS {
        if level == "cores" {
            tree.set(topology, level, &vcpus.to_string());
        } else if tree.get(topology, level).is_some() {
            tree.set(topology, level, "1");
        }
    }
}

/// Converts the domain to QEMU emulation, removing KVM-only features.
fn emulate(tree: &mut Tree, domain: Node) -> Result<()> {
    tree.set(domain, "type", "qemu");
    let inside = |parent, names| tree.child(domain, parent).map(|parent| tree.children(parent, names));
    let mut gone = inside("features", &["hyperv", "kvm"]).unwrap_or_default();
    let timers = inside("clock", &["timer"]).into_iter().flatten();
    gone.extend(timers.filter(|timer| matches!(tree.get(*timer, "name"), Some("hypervclock" | "kvmclock"))));
    let cpu = tree.child(domain, "cpu");
    gone.extend(cpu.filter(|cpu| tree.get(*cpu, "mode").is_some_and(|mode| mode.starts_with("host-"))));
    Ok(tree.remove(gone)?)
}

/// Replaces `<os>`: machine type, firmware and variables are the pair's.
fn firmware(tree: &mut Tree, old: Node, place: &GuestResources<'_>) -> Result<()> {
    let Some(kind) = tree.child(old, "type") else { return Ok(()) };
    let arch = tree.get(kind, "arch").unwrap_or("x86_64").to_owned();
    let machine = machine_type(tree.get(kind, "machine").unwrap_or("pc"), place.machine_version);
    let mut parts = vec![tree.leaf("type", &[("arch", &arch), ("machine", &machine)], "hvm")?];
    let mut gone = vec!["type", "nvram", "firmware"];
    if let Some((code, template, variables)) = place.uefi {
        let features = tree.child(old, "firmware").map(|it| tree.children(it, &["feature"])).unwrap_or_default();
        let is_secure_boot =
            |it: &Node| tree.get(*it, "name") == Some("secure-boot") && tree.get(*it, "enabled") == Some("yes");
        let secure = features.iter().any(is_secure_boot)
            || tree.child(old, "loader").is_some_and(|loader| tree.get(loader, "secure") == Some("yes"));
        let code = if secure { code.replace(".fd", ".secboot.fd") } else { code.to_owned() };
        let loader = tree.leaf("loader", &[("readonly", "yes"), ("type", "pflash")], &code)?;
        if secure {
            tree.set(loader, "secure", "yes");
        }
        let nvram = if place.block {
            let (nvram, source) =
                (tree.leaf("nvram", &[("type", "block")], "")?, tree.leaf("source", &[("dev", variables)], "")?);
            tree.append(nvram, source)?;
            nvram
        } else {
            tree.leaf("nvram", &[("template", template)], variables)?
        };
        parts.extend([loader, nvram]);
        gone.push("loader");
    }
    let os = tree.leaf("os", &[], "")?;
    parts.into_iter().try_for_each(|part| tree.append(os, part))?;
    Ok(tree.inherit(old, os, &gone)?)
}

/// Whether `machine` is a PC machine type added by another distribution. QEMU's own types have only a number after the
/// chipset.
pub(super) fn is_foreign(machine: &str) -> bool {
    let version = ["pc-i440fx-", "pc-q35-", "pc-"].iter().find_map(|chipset| machine.strip_prefix(chipset));
    version.is_some_and(|version| !version.chars().all(|c| c.is_ascii_digit() || c == '.'))
        || ["rhel", "ubuntu"].iter().any(|name| machine.starts_with(name))
}

fn machine_type(given: &str, version: &str) -> String {
    let machine = match is_foreign(given) {
        false => given,
        true if given.contains("q35") => "q35",
        true => "pc",
    };
    match machine {
        "q35" if !version.is_empty() => format!("pc-q35-{version}"),
        "pc" if !version.is_empty() => format!("pc-i440fx-{version}"),
        _ => machine.to_owned(),
    }
}

fn disks(tree: &mut Tree, devices: Node, place: &GuestResources<'_>) -> Result<()> {
    let drives = tree.children(devices, &["disk"]);
    let target = |drive: &Node| tree.get(tree.child(*drive, "target")?, "dev");
    let taken: Vec<&str> = drives.iter().filter_map(target).collect();
    let (old, removable): (Vec<Node>, Vec<Node>) =
        drives.iter().partition(|drive| matches!(tree.get(**drive, "device"), None | Some("disk")));
    // Existing disks keep their target names; disks added later get unused names.
    let free = ('a'..='z').filter(|letter| !taken.contains(&format!("vd{letter}").as_str()));
    let letters = old.iter().map(|_| 'a').chain(free);
    let storage = json!({"layout": if place.block { "drbd-per-vm" } else { "ocfs2" }});
    let volume = |(path, letter)| json!({"storage": storage, "volume": {"path": path, "target": format!("vd{letter}"), "bus": "virtio"}});
    let volumes = place.disks.iter().zip(letters).filter(|(path, _)| !path.is_empty()).map(volume).collect();
    let is_removed = |number: &usize| place.disks.get(*number) == Some(&"");
    let (removed, old): (Vec<_>, Vec<_>) = old.into_iter().enumerate().partition(|(number, _)| is_removed(number));
    tree.remove(removed.into_iter().map(|(_, drive)| drive))?;
    let old = old.into_iter().map(|(_, drive)| drive).collect();
    // Empty the removable drives, because a CD exists on only one node.
    removable.into_iter().try_for_each(|drive| tree.prune(drive, &["source"]))?;
    let gone = ["driver", "source", "backingStore", "mirror", "alias", "auth", "encryption"];
    replace_devices(tree, devices, old, DISK, volumes, &gone, "target")
}

/// Replaces the `old` devices with one device rendered from `template` for each of `values`. Each new device inherits
/// the children of the old device, except those named in `gone`. The template's element named `default` is used only
/// for added devices.
fn replace_devices(
    tree: &mut Tree,
    devices: Node,
    old: Vec<Node>,
    template: &str,
    values: Vec<Value>,
    gone: &[&str],
    default: &str,
) -> Result<()> {
    let mut old = old.into_iter();
    for variables in values {
        let new = tree.element(&render(template, &variables)?)?;
        match old.next() {
            Some(old) => {
                tree.prune(new, &[default])?;
                tree.inherit(old, new, gone)?;
            }
            None => tree.append(devices, new)?,
        }
    }
    Ok(tree.remove(old)?)
}

#[cfg(test)]
mod tests {
    use super::super::describe;
    use super::*;
    use crate::pair::guest::{Language, imported};

    #[test]
    fn its_tpm_is_not_wiped_at_a_stop() {
        let guest =
            GUEST.replace("<video>", "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm><video>");
        let with = |tpm| adapt(&guest, &GuestResources { tpm, ..place(&["/dev/drbd1"], &[]) }).expect("a domain");
        assert!(with(None).contains(r#"type="emulator" version="2.0" persistent_state="yes""#), "{}", with(None));
        let mirrored = with(Some("/run/socket"));
        assert!(mirrored.contains(r#"path="/run/socket""#) && !mirrored.contains("emulator"), "{mirrored}");
        assert!(mirrored.contains(r#"<tpm model="tpm-tis">"#), "{mirrored}");
    }

    const GUEST: &str = r"<?xml version='1.0'?>
<domain type='kvm' id='3'>
  <name>dc01</name>
  <uuid>c0ffee00-0000-4000-8000-000000000002</uuid>
  <memory unit='KiB'>4194304</memory>
  <currentMemory unit='KiB'>2097152</currentMemory>
  <vcpu placement='static' current='1'>2</vcpu>
  <os firmware='efi'>
    <type arch='x86_64' machine='pc-q35-rhel9.2.0'>hvm</type>
    <loader readonly='yes' type='pflash'>/usr/share/edk2/ovmf/OVMF_CODE.fd</loader>
    <nvram>/var/lib/libvirt/qemu/nvram/dc01_VARS.fd</nvram>
    <boot dev='hd'/>
  </os>
  <clock offset='localtime'/>
  <devices>
    <emulator>/usr/libexec/qemu-kvm</emulator>
    <disk type='file' device='disk'>
      <driver name='qemu' type='qcow2'/>
      <source file='/srv/dc01.qcow2' index='2'/>
      <backingStore/>
      <target dev='sda' bus='sata'/>
    </disk>
    <disk type='file' device='cdrom'><source file='/srv/a.iso'/><target dev='sdb' bus='sata'/></disk>
    <interface type='network'>
      <mac address='52:54:00:AA:00:01'/>
      <source network='default' bridge='virbr0'/>
      <target dev='vnet3'/>
      <model type='e1000e'/>
    </interface>
    <video><model type='qxl'/></video>
  </devices>
</domain>
";

    fn place<'a>(disks: &'a [&'a str], interfaces: &'a [(&'a str, &'a str)]) -> GuestResources<'a> {
        let uefi = Some(("/usr/share/OVMF/OVMF_CODE_4M.fd", "/usr/share/OVMF/OVMF_VARS_4M.fd", "/dev/drbd16001"));
        GuestResources {
            name: "dc",
            memory_mib: 8192,
            vcpus: 4,
            disks,
            block: true,
            interfaces,
            uuid: "",
            machine_version: "",
            tcg: false,
            common_cpu: None,
            tpm: None,
            uefi,
        }
    }

    #[test]
    fn a_guest_of_libvirt_is_described() {
        let found = describe(GUEST).expect("a guest");
        assert_eq!(found.disks, ["/srv/dc01.qcow2"]);
        assert_eq!((found.memory_mib, found.vcpus, found.uefi), (Some(4096), Some(2), true));
        assert_eq!(found.uefi_variables.as_deref(), Some("/var/lib/libvirt/qemu/nvram/dc01_VARS.fd"));
        assert_eq!(found.interfaces, [(None, Some("52:54:00:aa:00:01".to_owned()))]);
        let far = GUEST.replace("<source file='/srv/dc01.qcow2' index='2'/>", "<source protocol='rbd' name='a'/>");
        assert!(describe(&far).is_err_and(|why| why.starts_with("its disk sda is not a local file")));
    }

    #[test]
    fn it_gets_only_the_identity_that_it_lacks() {
        let place = GuestResources { uuid: "derived", machine_version: "7.2", ..place(&["/dev/drbd1"], &[]) };
        let own = adapt(&GUEST.replace("rhel9.2.0", "5.2"), &place).expect("a domain");
        assert!(own.contains("\"pc-q35-5.2\"") && !own.contains("derived"), "{own}");
        let bare = adapt(&GUEST.replace("uuid>", "title>"), &place).expect("a domain");
        assert!(bare.contains("\"pc-q35-7.2\"") && bare.contains("<uuid>derived</uuid>"), "{bare}");
    }

    #[test]
    fn an_emulated_guest_loses_what_needs_kvm() {
        let kvm =
            "<cpu mode='host-passthrough'><topology cores='2'/></cpu><features><acpi/><hyperv/></features><clock ";
        let place = GuestResources { tcg: true, ..place(&["/dev/drbd1"], &[]) };
        let text = adapt(&GUEST.replace("<clock ", kvm), &place).expect("a domain");
        assert!(text.starts_with("<domain type=\"qemu\" "), "{text}");
        assert!(text.contains("<acpi/>") && !text.contains("hyperv") && !text.contains("<cpu"), "{text}");
    }

    #[test]
    fn the_pair_gives_it_disks_and_network_and_keeps_the_rest() {
        let text =
            adapt(GUEST, &place(&["/dev/drbd1", "/dev/drbd1001"], &[("br0", "52:54:00:aa:00:01")])).expect("a domain");
        let again = describe(&text).expect("a domain");
        assert_eq!(again.disks, ["/dev/drbd1", "/dev/drbd1001"]);
        assert_eq!((again.memory_mib, again.vcpus), (Some(8192), Some(4)));
        assert_eq!(again.interfaces, [(Some("br0".to_owned()), Some("52:54:00:aa:00:01".to_owned()))]);
        for part in [
            "\n  <name>dc</name>\n",
            "<uuid>c0ffee00-",
            "machine=\"q35\"",
            "<target dev=\"sda\" bus=\"sata\"/>",
            "<target dev=\"vda\" bus=\"virtio\"/>",
            "<model type=\"e1000e\"/>",
            "<model type=\"qxl\"/>",
            "<clock offset=\"localtime\"/>",
            "<nvram type=\"block\">\n      <source dev=\"/dev/drbd16001\"/>",
        ] {
            assert!(text.contains(part), "{part}\n{text}");
        }
        for gone in ["qcow2", "a.iso", "qemu-kvm", "vnet3", "currentMemory", "rhel"] {
            assert!(!text.contains(gone), "{gone}\n{text}");
        }
        let without = adapt(GUEST, &place(&["/dev/drbd1"], &[])).expect("a domain");
        assert!(!without.contains("<interface"), "{without}");
    }

    #[test]
    fn text_stays_text_and_other_namespaces_stay_as_they_are() {
        let note = "<metadata><my:a xmlns:my='urn:my' my:b='1 &amp; 2'>x &lt; y</my:a></metadata><clock ";
        let text = adapt(&GUEST.replace("<clock ", note), &place(&["/srv/a&\"b"], &[("b<r", "52:54:00:aa:00:01")]));
        let text = text.expect("a domain");
        assert!(text.contains(r#"<my:a xmlns:my="urn:my" my:b="1 &amp; 2">x &lt; y</my:a>"#), "{text}");
        let again = describe(&text).expect("a domain");
        assert_eq!((again.disks[0].as_str(), again.interfaces[0].0.as_deref()), ("/srv/a&\"b", Some("b<r")));
    }

    #[test]
    fn topology_and_secure_boot_are_kept_and_what_is_not_is_reported() {
        let own =
            "<cpu><topology sockets='1' cores='2' threads='2'/></cpu><features/><seclabel model='selinux'/><clock ";
        let secure = "<firmware><feature enabled='yes' name='secure-boot'/></firmware><boot ";
        let guest = GUEST.replace("<clock ", own).replace("<boot ", secure);
        let with = |vcpus| adapt(&guest, &GuestResources { vcpus, ..place(&["/dev/drbd1"], &[]) }).expect("a domain");
        for part in [r#"sockets="1" cores="2" threads="2""#, ".secboot.fd", r#"<smm state="on"/>"#] {
            assert!(with(4).contains(part), "{part}\n{}", with(4));
        }
        assert!(with(6).contains(r#"sockets="1" cores="6" threads="1""#) && !with(6).contains("selinux"));
        let changes = describe(&guest).expect("a guest").changes.join("\n");
        for part in ["all its memory", "all its processors", "SELinux", "pc-q35-rhel9.2.0", "drive sdb is emptied"] {
            assert!(changes.contains(part), "{part}\n{changes}");
        }
    }

    #[test]
    fn memory_devices_and_numa_cells_never_contradict_its_size() {
        let numa = "<cpu><numa><cell id='0' cpus='0-1' memory='4194304'/></numa></cpu><numatune><memnode cellid='0'/></numatune><clock ";
        let cells = GUEST.replace("<clock ", numa);
        let dimm = cells.replace("<video>", "<memory model='dimm'><target><node>0</node></target></memory><video>");
        let left = |guest: &str, memory_mib| {
            let text = adapt(guest, &GuestResources { memory_mib, vcpus: 2, ..place(&["/dev/drbd1"], &[]) })
                .expect("a domain");
            ["<cell ", "<memnode ", "dimm"].map(|part| text.contains(part))
        };
        assert_eq!(
            [left(&cells, 4096), left(&cells, 8192), left(&dimm, 4096)],
            [[true, true, false], [false; 3], [false; 3]]
        );
        assert!(describe(&dimm).expect("a guest").changes.join("").contains("memory devices"));
        assert!(imported::describe(Language::Libvirt, &dimm.replace("dimm", "nvdimm")).is_err());
    }

    #[test]
    fn what_would_not_run_is_refused_with_the_cause() {
        for (old, new, why) in [
            ("type='kvm'", "type='xen'", "of type xen"),
            ("x86_64", "aarch64", "for aarch64"),
            ("<backingStore/>", "<encryption format='luks'/>", "its disk sda is encrypted"),
            ("file='/srv/dc01.qcow2'", "pool='p' volume='v'", "virsh vol-path --pool p v"),
        ] {
            let found = imported::describe(Language::Libvirt, &GUEST.replace(old, new));
            assert!(found.is_err_and(|said| said.contains(why)), "{why}");
        }
    }
}
