//! A libvirt domain in XML (<https://libvirt.org/formatdomain.html>).

use roxmltree::{Document, Node};

use super::{Guest, Need};

/// Directories that libvirt manages itself on each node: it recreates the files that it has put there.
const LIBVIRT_MANAGED_PATHS: [&str; 4] =
    ["/var/lib/libvirt/qemu/channel/", "/var/lib/libvirt/qemu/domain-", "/run/libvirt/", "/var/run/libvirt/"];

pub(super) fn read(text: &str) -> Result<Guest, String> {
    let document = Document::parse(text).map_err(|error| format!("it is not a libvirt domain: {error}"))?;
    let domain = document.root_element();
    if !domain.has_tag_name("domain") {
        return Err(format!(
            "it is not a libvirt domain: it begins with <{}>; `virsh dumpxml NAME` prints one",
            domain.tag_name().name()
        ));
    }
    if let Some(kind) = domain.attribute("type").filter(|kind| !["kvm", "qemu"].contains(kind)) {
        return Err(format!("it is a domain of type {kind}; write <domain type=\"kvm\">"));
    }
    let name = child(domain, "name").and_then(content).map(str::to_owned);
    if let Some(name) = &name {
        found_by_the_agent(text, name)?;
    }
    let mut needs = Vec::new();
    processor(text, domain, &mut needs);
    firmware(domain, &mut needs);
    let pinned = |name| {
        child(domain, name)
            .is_some_and(|it| it.descendants().any(|it| it.has_attribute("cpuset") || it.has_attribute("nodeset")))
    };
    if pinned("cputune") || pinned("numatune") {
        needs.push(Need::Advice(
            "it is tied to certain processors or memory nodes, and starts only on a node that has them".to_owned(),
            "check that both nodes do, or remove <cputune> and <numatune>",
        ));
    }
    if child(domain, "memoryBacking").is_some_and(|backing| child(backing, "hugepages").is_some()) {
        needs.push(Need::Advice(
            "it uses huge pages, and starts only on a node that has reserved enough of them".to_owned(),
            "reserve them on both nodes (vm.nr_hugepages), or remove <hugepages>",
        ));
    }
    needs.extend(
        child(domain, "os").and_then(|os| attribute(os, "type", "machine")).map(|it| Need::Machine(it.to_owned())),
    );
    let mut macs = Vec::new();
    for device in devices(domain) {
        if device.has_tag_name("interface") {
            macs.extend(attribute(device, "mac", "address").map(str::to_ascii_lowercase));
        }
        of_device(device, &mut needs);
    }
    // Options that are passed to QEMU unchanged.
    let own =
        domain.descendants().filter(|node| node.has_tag_name(("http://libvirt.org/schemas/domain/qemu/1.0", "arg")));
    let paths = own.map(|arg| arg.attribute("value").filter(|value| value.starts_with('/')));
    needs.extend(paths.filter_map(|path| file("file for QEMU", path)));
    Ok(Guest {
        name,
        uuid: child(domain, "uuid").and_then(content).map(str::to_ascii_lowercase),
        memory_mib: memory(domain),
        macs,
        needs,
    })
}

/// Checks that the cluster's agent finds the name. It searches the text line by line (VirtualDomain, `VirtualDomain_getconfig`).
fn found_by_the_agent(text: &str, name: &str) -> Result<(), String> {
    let lines: Vec<String> = text
        .lines()
        .filter_map(|line| {
            let line = line.trim_end().strip_suffix("</name>")?;
            let at = line.find("<name>")?;
            // Text in front of the element would become part of the name.
            Some(format!("{}{}", line[..at].trim_end(), &line[at + "<name>".len()..]))
        })
        .collect();
    if lines == [name] {
        return Ok(());
    }
    Err(format!(
        "the cluster's agent expects exactly one line that ends with </name>, and it must be <name>{name}</name>: put the name on a line of its own{}",
        if lines.len() > 1 { ", and put something after every other <name> element on its line" } else { "" }
    ))
}

pub(super) fn child<'a, 'i>(node: Node<'a, 'i>, name: &str) -> Option<Node<'a, 'i>> {
    node.children().find(|child| child.has_tag_name(name))
}

pub(super) fn devices<'a, 'i>(domain: Node<'a, 'i>) -> impl Iterator<Item = Node<'a, 'i>> {
    child(domain, "devices").into_iter().flat_map(|devices| devices.children()).filter(Node::is_element)
}

/// Whether a domain with this `<os>` starts with UEFI.
pub(super) fn has_uefi(os: Node<'_, '_>) -> bool {
    let flash = child(os, "loader").is_some_and(|loader| loader.attribute("type") == Some("pflash"));
    flash || os.attribute("firmware") == Some("efi")
}

pub(super) fn content<'a>(node: Node<'a, '_>) -> Option<&'a str> {
    node.text().map(str::trim).filter(|text| !text.is_empty())
}

pub(super) fn attribute<'a>(node: Node<'a, '_>, element: &str, name: &str) -> Option<&'a str> {
    child(node, element)?.attribute(name).filter(|value| !value.is_empty())
}

/// The need for a file that is only read, if there is one.
fn file(what: &'static str, path: Option<&str>) -> Option<Need> {
    path.map(|path| Need::File(what, path.to_owned()))
}

/// Memory in MiB, from a number with one of libvirt's units.
pub(super) fn memory(domain: Node<'_, '_>) -> Option<u64> {
    let memory = child(domain, "memory")?;
    let number: u64 = content(memory)?.parse().ok()?;
    let bytes = match memory.attribute("unit").unwrap_or("KiB") {
        "b" | "bytes" => 1,
        "KB" => 1000,
        "MB" => 1_000_000,
        "GB" => 1_000_000_000,
        "M" | "MiB" => 1 << 20,
        "G" | "GiB" => 1 << 30,
        "T" | "TiB" => 1 << 40,
        _ => 1 << 10,
    };
    Some(number.saturating_mul(bytes) >> 20)
}

fn processor(text: &str, domain: Node<'_, '_>, needs: &mut Vec<Need>) {
    let cpu = child(domain, "cpu");
    let mode = cpu.and_then(|cpu| cpu.attribute("mode"));
    let named = cpu.filter(|cpu| child(*cpu, "model").is_some() && matches!(mode, None | Some("custom")));
    if let Some(cpu) = named {
        let words: Vec<&str> = text[cpu.range()].split_whitespace().collect();
        needs.push(Need::Processor(words.join(" ")));
    } else if mode == Some("host-passthrough") {
        needs.push(Need::NodesProcessor);
    }
    if mode.is_none() && named.is_none() {
        needs.push(Need::Advice(
            "it names no processor, so QEMU emulates its oldest one: RHEL 9 and similar systems do not boot on that".to_owned(),
            "add <cpu mode=\"host-model\"/> if both nodes have the same processor, otherwise a <model> that both support",
        ));
    }
}

fn firmware(domain: Node<'_, '_>, needs: &mut Vec<Need>) {
    let Some(os) = child(domain, "os") else { return };
    for (element, what) in [("loader", "firmware"), ("kernel", "kernel"), ("initrd", "initrd"), ("dtb", "device tree")]
    {
        needs.extend(file(what, child(os, element).and_then(content).filter(|path| path.starts_with('/'))));
    }
    let table = child(os, "acpi").and_then(|acpi| child(acpi, "table")).and_then(content);
    needs.extend(file("firmware table", table));
    let variables = child(os, "nvram");
    needs.extend(file("firmware", variables.and_then(|nvram| nvram.attribute("template"))));
    let own = variables.and_then(|nvram| {
        content(nvram).or_else(|| ["file", "dev"].into_iter().find_map(|kind| attribute(nvram, "source", kind)))
    });
    match own {
        Some(path) => needs.push(Need::Data("file of UEFI variables", path.to_owned())),
        None if has_uefi(os) => needs.push(Need::Advice(
            "its UEFI stores its variables on the node's own disk: on the other node it starts without them, so without boot entries and keys".to_owned(),
            "name a file for them on the shared mount, in <os>: <nvram>DIRECTORY/NAME_VARS.fd</nvram>",
        )),
        None => {}
    }
}

fn of_device(device: Node<'_, '_>, needs: &mut Vec<Need>) {
    let kind = device.attribute("type").unwrap_or_default();
    match device.tag_name().name() {
        "emulator" => needs.extend(file("emulator", content(device))),
        "disk" => of_disk(device, needs),
        "interface" => of_interface(device, kind, needs),
        "hostdev" => needs.push(Need::NodeBound(format!("a {} device of the host", kind.to_uppercase()))),
        "filesystem" => {
            let path = attribute(device, "source", "dir").unwrap_or("one of its own");
            needs.push(Need::NodeBound(format!("a directory of the host ({path})")));
        }
        "tpm" => match child(device, "backend").and_then(|backend| backend.attribute("type")) {
            Some("passthrough") => needs.push(Need::NodeBound("the host's own TPM".to_owned())),
            Some("external") => {}
            _ => needs.push(Need::Advice(
                "the state of its TPM is not mirrored: when it starts on the other node, and after each stop unless the backend has persistent_state='yes', BitLocker and similar programs ask for their recovery key".to_owned(),
                "keep that key at hand; with `layout: drbd-per-vm`, `tpm: true` mirrors it",
            )),
        },
        // A display without a password gets a socket, regardless of its configured address.
        "graphics" if device.attribute("passwd").is_some_and(|password| !password.is_empty()) => {
            let listens = device.attribute("listen").or_else(|| attribute(device, "listen", "address"));
            needs.extend(listens.map(|address| Need::Address(address.to_owned())));
        }
        "serial" | "parallel" | "console" | "channel" | "redirdev" | "smartcard" => {
            let sources = device.children().filter(|child| child.has_tag_name("source"));
            for source in sources {
                let path = source.attribute("path").filter(|path| !LIBVIRT_MANAGED_PATHS.iter().any(|own| path.starts_with(own)));
                needs.extend(path.filter(|_| kind != "pty").map(|path| {
                    let made = kind == "file" || (kind == "unix" && source.attribute("mode") != Some("connect"));
                    if made {
                        Need::CreatedFile("output of a port", path.to_owned())
                    } else {
                        Need::File("port", path.to_owned())
                    }
                }));
                let binds = source.attribute("mode") == Some("bind");
                needs.extend(source.attribute("host").filter(|_| binds).map(|host| Need::Address(host.to_owned())));
            }
        }
        "memory" => {
            let path = child(device, "source").and_then(|source| child(source, "path")).and_then(content);
            needs.extend(path.map(|path| Need::Data("memory", path.to_owned())));
        }
        _ => {}
    }
}

fn of_disk(disk: Node<'_, '_>, needs: &mut Vec<Need>) {
    let removable = matches!(disk.attribute("device"), Some("cdrom" | "floppy"));
    // A removable drive may be empty, and QEMU itself refuses a disk without a source.
    let Some(source) = child(disk, "source") else { return };
    // A disk's backing files count as part of the disk.
    let backing = disk.descendants().filter(|node| node.has_tag_name("source") && *node != source);
    let backing = backing.filter(|node| node.parent().is_some_and(|parent| parent.has_tag_name("backingStore")));
    for source in std::iter::once(source).chain(backing) {
        let path = ["file", "dev", "dir"].iter().find_map(|key| source.attribute(*key)).filter(|path| !path.is_empty());
        if let Some(path) = path {
            needs.push(if removable { Need::File("CD", path.to_owned()) } else { Need::Data("disk", path.to_owned()) });
        } else if let Some(pool) = source.attribute("pool") {
            let volume = source.attribute("volume").unwrap_or("a volume");
            needs.push(Need::Data("disk", format!("{volume} of the storage pool {pool}")));
        } else if disk.attribute("type") == Some("nvme") {
            needs.push(Need::NodeBound("an NVMe disk of the host".to_owned()));
        }
    }
}

fn of_interface(card: Node<'_, '_>, kind: &str, needs: &mut Vec<Need>) {
    let source = |key: &str| attribute(card, "source", key).map(str::to_owned);
    match kind {
        "bridge" => needs.push(Need::Bridge(source("bridge").unwrap_or_default())),
        "network" => needs.extend(source("network").map(Need::Network)),
        "direct" => needs.extend(source("dev").map(Need::Interface)),
        "hostdev" => needs.push(Need::NodeBound("a network interface of the host".to_owned())),
        "vhostuser" => needs.extend(source("path").map(|path| Need::File("socket of a network interface", path))),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOWS: &str = r"<domain type='kvm'>
  <name>dc01</name>
  <uuid>C0FFEE00-0000-4000-8000-000000000002</uuid>
  <memory unit='GiB'>8</memory>
  <os firmware='efi'>
    <type arch='x86_64' machine='q35'>hvm</type>
    <nvram>/drbd0/kvm/dc01/dc01_VARS.fd</nvram>
  </os>
  <cpu mode='host-model'/>
  <devices>
    <disk type='file' device='disk'><source file='/drbd0/kvm/dc01/dc01.img'/><target dev='sda' bus='sata'/></disk>
    <disk type='file' device='cdrom'><target dev='sdb' bus='sata'/><readonly/></disk>
    <interface type='bridge'><mac address='52:54:00:AA:00:01'/><source bridge='br0'/><model type='e1000e'/></interface>
    <graphics type='vnc' port='-1' passwd='hush'/>
    <channel type='unix'><source mode='bind' path='/run/libvirt/qemu/channel/1-dc01/org.qemu.guest_agent.0'/></channel>
  </devices>
</domain>
";

    #[test]
    fn uefi_variables_may_be_on_a_block_device() {
        let text =
            "<domain><os firmware='efi'><nvram type='block'><source dev='/dev/drbd16001'/></nvram></os></domain>";
        let variables = Need::Data("file of UEFI variables", "/dev/drbd16001".to_owned());
        assert!(read(text).expect("a domain").needs.contains(&variables));
    }

    #[test]
    fn a_windows_guest_is_accepted() {
        let guest = read(WINDOWS).expect("a domain");
        assert_eq!(guest.problem("dc01", "/drbd0"), None);
        assert_eq!((guest.memory_mib, guest.macs.as_slice()), (Some(8192), &["52:54:00:aa:00:01".to_owned()][..]));
        assert_eq!(guest.uuid.as_deref(), Some("c0ffee00-0000-4000-8000-000000000002"));
        let data = |what, path: &str| Need::Data(what, path.to_owned());
        assert_eq!(
            guest.needs,
            [
                data("file of UEFI variables", "/drbd0/kvm/dc01/dc01_VARS.fd"),
                Need::Machine("q35".to_owned()),
                data("disk", "/drbd0/kvm/dc01/dc01.img"),
                Need::Bridge("br0".to_owned())
            ]
        );
    }

    #[test]
    fn data_on_one_node_is_refused_wherever_it_is_named() {
        for (old, new) in [
            ("/drbd0/kvm/dc01/dc01.img", "/var/lib/libvirt/images/dc01.img"),
            ("/drbd0/kvm/dc01/dc01_VARS.fd", "/var/lib/libvirt/qemu/nvram/dc01_VARS.fd"),
            ("<source file='/drbd0/kvm/dc01/dc01.img'/>", "<source pool='default' volume='dc01.img'/>"),
            ("<source file='/drbd0/kvm/dc01/dc01.img'/>", "<source dev='/dev/vg0/dc01'/>"),
            (
                "<target dev='sda' bus='sata'/>",
                "<backingStore type='file'><format type='raw'/><source file='/srv/base.img'/></backingStore>",
            ),
        ] {
            let text = WINDOWS.replace(old, new);
            assert_ne!(text, WINDOWS);
            let complaint = read(&text).expect("a domain").problem("dc01", "/drbd0");
            assert!(complaint.is_some_and(|text| text.contains("is not below /drbd0")), "{new}");
        }
    }

    #[test]
    fn needs_from_the_host_are_found() {
        let of = |devices: &str| {
            let text = format!(
                "<domain type='kvm'>\n<name>a</name>\n<cpu mode='host-model'/><devices>{devices}</devices></domain>"
            );
            read(&text).expect("a domain").needs
        };
        let file = |what, path: &str| vec![Need::File(what, path.to_owned())];
        assert_eq!(of("<hostdev type='pci'/>"), [Need::NodeBound("a PCI device of the host".to_owned())]);
        assert_eq!(of("<emulator>/usr/libexec/qemu-kvm</emulator>"), file("emulator", "/usr/libexec/qemu-kvm"));
        assert_eq!(of("<disk type='file' device='cdrom'><source file='/srv/a.iso'/></disk>"), file("CD", "/srv/a.iso"));
        assert_eq!(of("<serial type='dev'><source path='/dev/ttyS0'/></serial>"), file("port", "/dev/ttyS0"));
        assert_eq!(
            of("<serial type='file'><source path='/var/log/vm/a.log'/></serial>"),
            [Need::CreatedFile("output of a port", "/var/log/vm/a.log".to_owned())]
        );
        assert_eq!(
            of("<interface type='network'><source network='default'/></interface>"),
            [Need::Network("default".to_owned())]
        );
        assert_eq!(
            of("<interface type='direct'><source dev='eth0'/></interface>"),
            [Need::Interface("eth0".to_owned())]
        );
        assert_eq!(
            of("<graphics type='vnc' passwd='hush'><listen type='address' address='192.0.2.1'/></graphics>"),
            [Need::Address("192.0.2.1".to_owned())]
        );
        assert_eq!(of("<graphics type='vnc' listen='0.0.0.0'/>"), []);
        assert!(matches!(
            &of("<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>")[..],
            [Need::Advice(..)]
        ));
    }

    #[test]
    fn a_named_processor_and_the_nodes_own_are_needs() {
        let of =
            |cpu: &str| read(&format!("<domain type='kvm'>\n<name>a</name>\n{cpu}</domain>")).expect("a domain").needs;
        let named = "<cpu mode='custom' match='exact'>\n\t<model>Haswell</model>\n</cpu>";
        let line = "<cpu mode='custom' match='exact'> <model>Haswell</model> </cpu>";
        assert_eq!(of(named), [Need::Processor(line.to_owned())]);
        assert_eq!(of("<cpu mode='host-passthrough'/>"), [Need::NodesProcessor]);
        assert_eq!(of("<cpu mode='host-model'/>"), []);
        assert!(matches!(&of("")[..], [Need::Advice(..)]));
    }

    #[test]
    fn invalid_domains_and_hidden_names_are_reported() {
        for (text, said) in [
            ("name = \"vm01\"\n", "it is not a libvirt domain"),
            ("<network><name>a</name></network>", "it begins with <network>"),
            ("<domain type='xen'>\n<name>a</name>\n</domain>", "write <domain type=\"kvm\">"),
            ("<domain type='kvm'><name>a</name><memory>1</memory></domain>", "a line of its own"),
            (
                "<domain type='kvm'>\n<name>a</name>\n<metadata><x><name>b</name>\n</x></metadata></domain>",
                "exactly one line",
            ),
        ] {
            let error = read(text).expect_err(text);
            assert!(error.contains(said), "{error}");
        }
        // What virt-install prints.
        assert!(read("<domain type='kvm'>\n  <name>a</name>\n  <memory>1</memory>\n</domain>").is_ok());
    }
}
