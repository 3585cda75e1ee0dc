//! Checks of the VMs: whether both nodes provide what each VM's own configuration needs, and whether two VMs share
//! something that must be unique.
//!
//! The install does not change a VM that is already in the cluster, so findings about such a VM are only warnings.

mod imported;

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::{Evidence, Finding};
use crate::answers::{Answers, HypervisorKind, Image, Layout, Machine, Origin, Vm, VmSource};
use crate::node::{At, Cmd, Pair, TransportError};
use crate::pair::device::bytes;
use crate::pair::facts::Facts;
use crate::pair::facts::vm_identity::id_of;
use crate::pair::guest::{Guest, Language, Need, PYGRUB, is_under};
use crate::plan::variables;

const QUERY_HOST: &str = include_str!("guests.sh");

/// `$1` is the path of the configuration. `$2` is the copy on the shared mount, which is read if `$1` does not exist.
const READ_CONFIG: &str = r#"
if [ -e "$2" ]; then echo defined; else echo new; fi
cat -- "$1" 2>/dev/null || cat -- "$2" 2>/dev/null
exit 0
"#;

/// Suffix of a disk image on the shared file system while the copy is incomplete.
const UNFINISHED: &str = ".hapair-new";

/// Path prefixes of files that come from packages, and that may therefore be missing before the install.
const PACKAGED: [&str; 5] =
    ["/usr/lib/xen", "/usr/bin/qemu", "/usr/bin/kvm", "/usr/share/qemu/", "/usr/share/seabios/"];

/// A VM with a configuration that the user wrote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CustomVm {
    /// The VM's name in the answers file.
    pub name: String,
    /// Whether the VM is already defined on the pair.
    pub defined: bool,
    pub guest: Guest,
}

/// The results of the queries about the VMs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Guests {
    /// VMs whose own configuration could be parsed; the install step reports the errors in the other configurations.
    pub own: Vec<CustomVm>,
    /// For each node: a map from what these VMs need (`kind:name`) to its state on that node.
    pub host: [BTreeMap<String, String>; 2],
    /// The disk images that still have to be copied to the shared file system.
    pub images: Images,
    /// KVM VMs that were defined without a migration address.
    pub no_way: Vec<String>,
}

/// Disk images that still have to be copied to the shared file system.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Images {
    /// Bytes of data in the images.
    pub data: u64,
    /// Free bytes on the shared file system; `None` if it is not mounted.
    pub free: Option<u64>,
}

/// Measures the image data that remains to be copied, and the free space at the destination. A volume gets the size
/// given in the answers, so only files are counted. `mounted` is true if the shared file system is mounted.
fn images(pair: &Pair, answers: &Answers, mounted: bool) -> Result<Images, (At, TransportError)> {
    if answers.storage.layout == Layout::DrbdPerVm {
        return Ok(Images::default());
    }
    let disks = answers.vms.iter().flat_map(|vm| vm.numbered_disks().map(move |disk| (vm, disk)));
    let copied: Vec<(Machine, &String, String)> = disks
        .filter_map(|(vm, (number, disk))| {
            let (machine, path) = match &disk.image {
                Image::File { path } => (Machine::First, path),
                Image::From(Origin { machine, path, .. }) => (*machine, path),
                _ => return None,
            };
            Some((machine, path, variables::vm_disk(answers, &vm.name, number as usize)))
        })
        .collect();
    if copied.is_empty() {
        return Ok(Images::default());
    }
    let on = |machine: Machine| -> Vec<String> {
        copied.iter().filter(|(on, ..)| *on == machine).map(|(_, path, _)| format!("data:{path}")).collect()
    };
    let mut first = on(Machine::First);
    if mounted {
        first.push(format!("free:{}", answers.storage.mount));
        first.extend(
            copied.iter().flat_map(|(_, _, target)| [format!("data:{target}"), format!("data:{target}{UNFINISHED}")]),
        );
    }
    let reads = [first, on(Machine::Second)].map(|wants| Cmd::read_sh(QUERY_HOST, wants));
    let [first, second] = pair.read_one(reads.each_ref())?.map(|output| host(&output.text()));
    let size = |on: &BTreeMap<String, String>, path: &str| on.get(&format!("data:{path}"))?.parse::<u64>().ok();
    let data = copied.iter().filter(|(_, _, target)| size(&first, target).is_none()).map(|(machine, path, target)| {
        let data = match machine {
            Machine::First => size(&first, path),
            Machine::Second => size(&second, path),
            Machine::Here => std::fs::metadata(path).ok().map(|file| file.blocks() * 512),
        };
        data.unwrap_or(0).saturating_sub(size(&first, &format!("{target}{UNFINISHED}")).unwrap_or(0))
    });
    let free = first.get(&format!("free:{}", answers.storage.mount)).and_then(|free| free.parse().ok());
    Ok(Images { data: data.sum(), free })
}

/// Reads the VMs' own configurations, if there are any, and queries both nodes for what the VMs need.
pub fn query(pair: &Pair, answers: &Answers, facts: &[Facts; 2]) -> Result<Guests, (At, TransportError)> {
    let kvm = answers.hypervisor.kind == HypervisorKind::Kvm;
    let (language, suffix) = if kvm { (Language::Libvirt, "xml") } else { (Language::Xl, "cfg") };
    let configured: Vec<(&str, &str)> =
        answers.vms.iter().filter_map(|vm| Some((vm.name.as_str(), vm.config()?))).collect();
    let is_new = |vm: &Vm| !facts.iter().any(|facts| facts.vm_identities.defined.contains(&vm.name));
    let own = answers.vms.iter().filter_map(|vm| {
        let mut guest = imported::guest(answers, language, vm)?;
        guest.needs.extend(imported::config_to_validate(answers, language, vm).filter(|_| is_new(vm)));
        Some(CustomVm { name: vm.name.clone(), defined: !is_new(vm), guest })
    });
    let (own, mounted) = (own.collect(), super::has_mount(answers, facts));
    let mut guests = Guests { images: images(pair, answers, mounted)?, own, ..Guests::default() };
    if configured.is_empty() && guests.own.is_empty() {
        return Ok(guests);
    }
    let reads: Vec<Cmd> = configured
        .iter()
        .map(|(name, path)| {
            let copy = format!("{}/{name}.{suffix}", variables::vm_folder(answers, name));
            Cmd::read_sh(READ_CONFIG, [*path, copy.as_str()])
        })
        .collect();
    let texts = pair.at(At::First).read_all(&reads).map_err(|lost| (At::First, lost))?;
    for ((name, _), output) in configured.iter().zip(texts) {
        let text = output.text();
        let (state, text) = text.split_once('\n').unwrap_or_default();
        if let Ok(guest) = Guest::read(language, text) {
            guests.own.push(CustomVm { name: (*name).to_owned(), defined: state == "defined", guest });
        }
    }
    let wanted: Vec<String> = guests.own.iter().flat_map(|own| &own.guest.needs).filter_map(query_argument).collect();
    if !wanted.is_empty() {
        let read = Cmd::read_sh(QUERY_HOST, wanted);
        guests.host = pair.read_one([&read, &read])?.map(|output| host(&output.text()));
    }
    Ok(guests)
}

/// Lists the VMs of a running pair that were defined without the migration address that new VMs get.
pub fn without_migration_address(pair: &Pair, answers: &Answers) -> Result<Vec<String>, (At, TransportError)> {
    if answers.hypervisor.kind != HypervisorKind::Kvm || answers.vms.is_empty() {
        return Ok(Vec::new());
    }
    let read = Cmd::read(["cibadmin", "-Q", "-o", "resources"]);
    let output = pair.at(At::First).exec(&read).map_err(|lost| (At::First, lost))?;
    Ok(if output.ok() { vms_lacking_migration_address(&output.text(), answers) } else { Vec::new() })
}

fn vms_lacking_migration_address(cib: &str, answers: &Answers) -> Vec<String> {
    let Ok(document) = roxmltree::Document::parse(cib) else { return Vec::new() };
    let named = |node: roxmltree::Node<'_, '_>| {
        ["migrateuri", "migrate_options", "migration_network_suffix"]
            .iter()
            .any(|name| node.attribute("name") == Some(name))
    };
    document
        .descendants()
        .filter(|node| node.has_tag_name("primitive") && node.attribute("type") == Some("VirtualDomain"))
        .filter(|vm| !vm.descendants().any(named))
        .filter_map(|vm| vm.attribute("id").map(str::to_owned))
        .filter(|id| answers.vms.iter().any(|vm| vm.name == *id))
        .collect()
}

/// The argument for guests.sh that queries a node for `need`.
fn query_argument(need: &Need) -> Option<String> {
    match need {
        Need::File(_, path) | Need::Data("disk", path) => Some(format!("file:{path}")),
        Need::CreatedFile(_, path) => Some(format!("folder:{}", folder(path))),
        Need::Network(name) => Some(format!("network:{name}")),
        Need::Machine(name) => Some(format!("machine:{name}")),
        Need::Accepted(Language::Libvirt, text) => Some(format!("libvirt:{}", STANDARD.encode(text))),
        Need::Accepted(Language::Xl, text) => Some(format!("xl:{}", STANDARD.encode(text))),
        Need::Identity(name) => Some(format!("domain:{name}")),
        Need::Processor(model) => Some(format!("processor:{model}")),
        _ => None,
    }
}

fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("/", |(folder, _)| if folder.is_empty() { "/" } else { folder })
}

fn host(text: &str) -> BTreeMap<String, String> {
    let parts = text.lines().map(|line| line.split('\t').collect::<Vec<_>>());
    parts
        .filter(|parts| parts.len() == 3)
        .map(|parts| (format!("{}:{}", parts[0], parts[1]), parts[2].to_owned()))
        .collect()
}

pub(super) fn guests(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for own in &e.guests.own {
        let first = found.len();
        for need in &own.guest.needs {
            check_requirement(e, own, need, found);
        }
        // A VM that is already defined works as it is, so nothing about it is an error.
        found[first..].iter_mut().for_each(|finding| finding.error &= !own.defined);
    }
    let sizes = At::BOTH.map(|at| e.facts[at].partition(&e.answers.nodes[at].device).map(|(_, part)| part.bytes));
    let Images { data, free } = e.guests.images;
    let whole = || sizes.into_iter().flatten().min().map(|size| (size, "the mirrored device has only"));
    let room = free.map(|free| (free, "the shared file system has only room for")).or_else(whole);
    if let Some((size, has)) = room.filter(|(size, _)| data > *size) {
        let what = format!("the disk images of the VMs contain {}, but {has} {}", bytes(data), bytes(size));
        let next = "use a larger device, or leave out some VMs";
        found.push(Finding::error("image-space", None, what, next));
    }
    check_duplicates(e, found);
    addresses(e, found);
    for vm in &e.guests.no_way {
        let what = format!(
            "{vm} was defined without a migration address: when it migrates, its memory goes to the name that the other node has for itself"
        );
        let next = format!(
            "to make sure that it goes over the cluster's own link: crm_resource -r {vm} --set-parameter migrateuri --parameter-value tcp://%n; the cluster restarts {vm} for that, so choose a good moment"
        );
        found.push(Finding::warning("vm-migration", None, what, &next));
    }
}

fn check_requirement(e: &Evidence<'_>, own: &CustomVm, need: &Need, found: &mut Vec<Finding>) {
    let (vm, mount) = (&own.name, &e.answers.storage.mount);
    let is = |at: At| query_argument(need).and_then(|key| e.guests.host[at].get(&key)).map_or("", String::as_str);
    let mounted = At::BOTH.iter().all(|at| e.facts[*at].presence.ocfs2_mounts.contains(mount));
    let mut error = |name: &'static str, at: Option<At>, what: String, next: &str| {
        found.push(Finding::error(name, at.map(|at| e.name(at)), what, next));
    };
    match need {
        Need::Data("disk", path) if is_under(path, mount) => {
            if !mounted {
                let what = format!("the disk {path} of {vm} can't exist yet: {mount} has not been created");
                let next = "leave this VM out of the answers file for now; when the pair is running, copy the disk, add the VM, and install again";
                found.push(Finding::warning("vm-config", None, what, next));
            } else if is(At::First) == "no" {
                let next = format!("copy it there, or correct the configuration of {vm}");
                error("vm-config", None, format!("there is no disk {path}, which {vm} needs"), &next);
            }
        }
        Need::File(_, path) if is_under(path, mount) && !mounted => {}
        Need::File(what, path) => {
            let missing: Vec<At> = At::BOTH.into_iter().filter(|at| is(*at) == "no").collect();
            for at in &missing {
                let comes = PACKAGED.iter().any(|folder| path.starts_with(folder)) && !e.is_cluster_member(*at);
                if !comes {
                    let next = remedy(what, e, vm);
                    error("vm-config", Some(*at), format!("there is no {path}, the {what} of {vm}"), &next);
                }
            }
            let differs = ["kernel", "initrd", "CD"].contains(what) && is(At::First) != is(At::Second);
            if missing.is_empty() && differs {
                let next = remedy(what, e, vm);
                let what = format!("{path}, the {what} of {vm}, is not the same file on both nodes");
                found.push(Finding::warning("vm-config", None, what, &next));
            }
        }
        Need::CreatedFile(what, path) => {
            for at in At::BOTH.into_iter().filter(|at| is(*at) == "no") {
                let next = format!("mkdir -p {} on that node", folder(path));
                error("vm-config", Some(at), format!("there is no folder for {path}, the {what} of {vm}"), &next);
            }
        }
        Need::Bridge(name) | Need::Interface(name) => {
            for at in At::BOTH {
                let bridge = matches!(need, Need::Bridge(_));
                // The kernel reports Open vSwitch bridges as virtual interfaces.
                let kind = |kind: &str| !bridge || kind == "bridge" || (kind == "virtual" && !name.is_empty());
                let there =
                    e.facts[at].links.iter().any(|link| (name.is_empty() || link.name == *name) && kind(&link.kind));
                let planned = e.answers.networks.iter().any(|it| bridge && (name.is_empty() || it.bridge == *name));
                if !there && !planned {
                    let what = match (bridge, name.as_str()) {
                        (true, "") => format!("there is no bridge, but {vm} needs one"),
                        (true, name) => format!("there is no bridge {name}, which {vm} needs"),
                        (false, name) => format!("there is no interface {name}, which {vm} needs"),
                    };
                    let next = format!(
                        "create it in the node's network configuration, or use another one in the configuration of {vm}"
                    );
                    error("bridge", Some(at), what, &next);
                }
            }
        }
        Need::Network(name) => {
            for at in At::BOTH {
                let (what, next) = match is(at) {
                    "no" => (
                        "there is no",
                        format!(
                            "define it there: virsh net-dumpxml {name} on the other node, virsh net-define on this one; then virsh net-autostart {name}; or use a bridge"
                        ),
                    ),
                    "by-hand" => ("nothing starts the", format!("virsh net-autostart {name}; virsh net-start {name}")),
                    _ => continue,
                };
                error("vm-config", Some(at), format!("{what} libvirt network {name} at boot, which {vm} needs"), &next);
            }
        }
        Need::Processor(_) => {
            for at in At::BOTH.into_iter().filter(|at| is(*at) == "no") {
                let next = format!(
                    "in the configuration of {vm}, name a model that both nodes have: virsh hypervisor-cpu-baseline finds it"
                );
                let what = format!("its processor lacks something that the <cpu> of {vm} asks for");
                error("vm-config", Some(at), what, &next);
            }
        }
        Need::Machine(name) => {
            for at in At::BOTH.into_iter().filter(|at| is(*at) == "no") {
                let next =
                    format!("in the configuration of {vm}, name one that `qemu-system-x86_64 -machine help` lists");
                error(
                    "vm-config",
                    Some(at),
                    format!("its QEMU has no machine type {name}, which {vm} asks for"),
                    &next,
                );
            }
        }
        Need::Accepted(..) => {
            for (at, why) in At::BOTH.into_iter().filter_map(|at| Some((at, is(at).strip_prefix("refused ")?))) {
                let next = format!("correct the configuration of {vm}, or give the node what it asks for");
                error("vm-config", Some(at), format!("its hypervisor would not start {vm}: {why}"), &next);
            }
        }
        Need::Identity(_) => {
            for at in At::BOTH.into_iter().filter(|at| !["", "no"].contains(&is(*at))) {
                let what = format!(
                    "libvirt still has the domain {}, with the name or UUID of {vm}: it could run from its old disk",
                    is(at)
                );
                let next = format!("virsh undefine --keep-nvram {} on that node; its disks stay", is(at));
                let finding = Finding::warning("vm-config", Some(e.name(at)), what, &next);
                if !found.iter().any(|known| known.node == finding.node && known.sentence() == finding.sentence()) {
                    found.push(finding);
                }
            }
        }
        // Only a warning, like any other difference between the processors.
        Need::NodesProcessor => {
            if !e.facts[At::First].cpu.is_compatible_with(&e.facts[At::Second].cpu) {
                found.push(Finding::warning(
                    "vm-config",
                    None,
                    format!("{vm} gets the processor of the node that it starts on, and the nodes have different ones: it may crash when it migrates"),
                    "in its configuration, name a <model> that both nodes have: virsh hypervisor-cpu-baseline finds it",
                ));
            }
        }
        Need::Address(address) if !is_node_independent(address) => error(
            "vm-config",
            None,
            format!("{vm} listens on {address}, which only one node can have: the VM does not start on the other"),
            "use 127.0.0.1 or 0.0.0.0; `hapair vm console --vnc` reaches a screen on either",
        ),
        Need::NodeBound(what) => error(
            "vm-config",
            None,
            format!("{vm} has {what}: it can't migrate live, and on the other node that may be something else"),
            "remove it from the configuration; with --ignore vm-config, the VM can only be stopped and started on the other node",
        ),
        Need::Advice(what, next) => found.push(Finding::warning("vm-config", None, format!("{vm}: {what}"), next)),
        Need::Address(_) | Need::Data(..) => {}
    }
}

fn is_node_independent(address: &str) -> bool {
    address.starts_with("127.") || ["0.0.0.0", "::", "::1", "localhost", "", "*"].contains(&address)
}

/// Advice for a file that is missing on one node or differs between the nodes.
fn remedy(what: &str, e: &Evidence<'_>, vm: &str) -> String {
    let folder = variables::vm_folder(e.answers, vm);
    match what {
        "kernel" | "initrd" if e.uses_xen() => {
            format!(
                "copy it to {folder} and use that path; or set bootloader = \"{PYGRUB}\", which reads the guest's own kernel"
            )
        }
        "CD" => format!("remove the CD from the drive, or copy it to {folder} and use that path"),
        "firmware" => "install the package that has it on both nodes (for UEFI: ovmf)".to_owned(),
        "emulator" => "use /usr/bin/qemu-system-x86_64, or remove the line".to_owned(),
        _ => format!("copy it to {folder} and use that path, so that both nodes have the same file"),
    }
}

/// Reports MAC addresses, UUIDs and disks that are used twice.
fn check_duplicates(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let mut seen: BTreeMap<(&str, String), &str> = BTreeMap::new();
    for vm in &e.answers.vms {
        let own = e.guests.own.iter().find(|own| own.name == vm.name);
        let mut has: Vec<(&str, String)> = Vec::new();
        match (&vm.source, own) {
            (VmSource::Made { disks, .. }, own) => {
                has.extend(own.and_then(|own| own.guest.uuid.clone()).map(|uuid| ("UUID", uuid)));
                // A new VM's generated MAC addresses are random, so only its explicit addresses can be checked.
                let macs = match id_of(e.facts.each_ref().map(|facts| &facts.vm_identities), &vm.name) {
                    Some(id) => variables::vm_macs(e.answers, vm, &id),
                    None => vm.interfaces().iter().filter_map(|card| card.mac.clone()).collect(),
                };
                has.extend(macs.into_iter().map(|mac| ("MAC address", mac)));
                let disks = 0..disks.len();
                has.extend(disks.map(|number| ("disk", variables::vm_disk(e.answers, &vm.name, number))));
            }
            (_, Some(CustomVm { guest, .. })) => {
                has.extend(guest.macs.iter().map(|mac| ("MAC address", mac.clone())));
                has.extend(guest.uuid.iter().map(|uuid| ("UUID", uuid.clone())));
                has.extend(guest.needs.iter().filter_map(|need| match need {
                    Need::Data("disk", path) => Some(("disk", path.clone())),
                    _ => None,
                }));
            }
            _ => {}
        }
        let defined = own.is_some_and(|own| own.defined);
        for (what, value) in has {
            let node = e.facts.iter().zip(&e.answers.nodes).find(|(facts, _)| {
                what == "MAC address" && facts.links.iter().any(|link| link.kind == "ethernet" && link.mac == value)
            });
            let other = node.map(|(_, node)| node.name.as_str()).or_else(|| seen.get(&(what, value.clone())).copied());
            if let Some(other) = other {
                let what = format!("{} has the same {what} as {other}: {value}", vm.name);
                let next = "give each of them its own";
                found.push(Finding { error: !defined, ..Finding::error("vm-twice", None, what, next) });
            }
            seen.entry((what, value)).or_insert(&vm.name);
        }
    }
}

/// Reports a VM whose cloud-init address already belongs to a node.
fn addresses(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for vm in &e.answers.vms {
        let Some((address, _)) = vm.provisioning.cloud_init.as_ref().and_then(|cloud| cloud.address) else { continue };
        for at in At::BOTH.into_iter().filter(|at| e.facts[*at].link(address).is_some()) {
            let what = format!("{} would get the address {address}, which this node has", vm.name);
            found.push(Finding::error("vm-twice", Some(e.name(at)), what, "choose a free one"));
        }
    }
}

#[cfg(test)]
mod tests;
