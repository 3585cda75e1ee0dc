//! Changes that take effect at a guest's next restart: differences between the answers and the running libvirt domain.

use std::collections::{BTreeMap, BTreeSet};

use crate::answers::{Answers, DiskBus, Firmware, Os, Vm, VmSource, written};
use crate::node::Cmd;
use crate::pair::drbd::VOLUME_MINOR_STEP;
use crate::pair::guest::live::CD_DRIVE;
use crate::pair::vm_id::VmId;
use crate::plan::variables::{UEFI_VOLUME, vm_macs};

/// Reads the hardware from libvirt's runtime files, which migrate with a guest. Only selected elements are extracted,
/// because the whole file may contain a display password.
const READ: &str = r#"cd /run/libvirt/qemu 2>/dev/null && grep -sHoE -e "<memory unit='KiB'>[0-9]+" -e '<vcpu [^>]*>[0-9]+' \
	-e "<(mac address|source bridge|source dev|target dev|model type|clock offset)='[^']*" -e '<(loader|tpm) ' -- *.xml"#;

/// The hardware of a running guest.
#[derive(Debug, Clone, Default)]
pub struct Domain {
    memory_kib: u64,
    vcpus: u32,
    has_uefi: bool,
    has_tpm: bool,
    has_local_clock: bool,
    /// Bridge and MAC address of each network interface.
    cards: Vec<(String, String)>,
    /// The numbers of the guest's mirrored disks, counted from 1.
    disks: BTreeSet<u32>,
    /// The names of the guest's drives, and the models of its devices.
    parts: BTreeSet<String>,
}

pub(super) fn read() -> Cmd {
    Cmd::read_sh(READ, [""; 0])
}

/// The guests in the output of [`read`], by name.
pub(super) fn parse(text: &str) -> BTreeMap<String, Domain> {
    let (mut all, mut mac) = (BTreeMap::<String, Domain>::new(), "");
    for (name, tag) in text.lines().filter_map(|line| line.split_once(".xml:<")) {
        let domain = all.entry(name.to_owned()).or_default();
        let value = tag.rsplit(['>', '\'']).next().unwrap_or_default();
        match tag.split(' ').next().unwrap_or_default() {
            "memory" => domain.memory_kib = value.parse().unwrap_or(0),
            "vcpu" => domain.vcpus = value.parse().unwrap_or(0),
            "loader" => domain.has_uefi = true,
            "tpm" => domain.has_tpm = true,
            "clock" => domain.has_local_clock = value == "localtime",
            "mac" => mac = value,
            "target" | "model" => drop(domain.parts.insert(value.to_owned())),
            "source" if tag.starts_with("source dev") => {
                let number = value.strip_prefix("/dev/drbd").and_then(|minor| minor.parse::<u32>().ok());
                domain
                    .disks
                    .extend(number.map(|minor| minor / VOLUME_MINOR_STEP + 1).filter(|number| *number <= UEFI_VOLUME));
            }
            _ => domain.cards.push((value.to_owned(), mac.to_owned())),
        }
    }
    // Skip incomplete entries from a file that libvirt was still writing.
    all.retain(|_, domain| domain.memory_kib > 0 && domain.vcpus > 0);
    all
}

/// Lists the pending changes, each formatted like `memory: 1G, then 2G`.
pub(super) fn changes(answers: &Answers, vm: &Vm, id: &VmId, live: &Domain) -> Vec<String> {
    let VmSource::Made { memory_mib, vcpus, firmware, definition, interfaces, .. } = &vm.source else {
        return Vec::new();
    };
    let either = |both: [bool; 2], words: [&str; 2]| both.map(|is| words[usize::from(is)].to_owned());
    let cards = |cards: &[(String, String)]| match cards {
        [] => "none".to_owned(),
        _ => cards.iter().map(|(bridge, mac)| format!("{bridge} ({mac})")).collect::<Vec<_>>().join(" and "),
    };
    let wanted: Vec<_> = interfaces.iter().map(|card| card.bridge.clone()).zip(vm_macs(answers, vm, id)).collect();
    let mut all = vec![
        ("memory", [live.memory_kib << 10, memory_mib << 20].map(written::size)),
        ("processors", [live.vcpus, *vcpus].map(|count| count.to_string())),
        ("network", [cards(&live.cards), cards(&wanted)]),
    ];
    if !live.disks.is_empty() {
        let numbers = |all: BTreeSet<u32>| all.iter().map(u32::to_string).collect::<Vec<_>>().join(" and ");
        all.push((
            "disks",
            [live.disks.clone(), vm.numbered_disks().map(|(number, _)| number + 1).collect()].map(numbers),
        ));
    }
    // An imported guest may have these devices without a corresponding key in the answers.
    if definition.is_none() {
        let has = |part: &str| live.parts.contains(part);
        let model = ["e1000", "e1000e"].into_iter().find(|model| has(model)).unwrap_or("virtio");
        all.extend(
            (!live.cards.is_empty()).then(|| ("NIC model", [model, vm.devices.nic_model.keyword()].map(str::to_owned))),
        );
        all.extend(vm.devices.cd.as_ref().map(|_| ("CD drive", either([has(CD_DRIVE), true], ["no", "yes"]))));
        all.extend([
            ("disk bus", either([has("sda") && !has("vda"), vm.devices.disk_bus == DiskBus::Sata], ["virtio", "sata"])),
            ("firmware", either([live.has_uefi, *firmware == Firmware::Uefi], ["bios", "uefi"])),
            ("TPM", either([live.has_tpm, vm.provisioning.tpm], ["no", "yes"])),
            ("os", either([live.has_local_clock, vm.provisioning.os == Some(Os::Windows)], ["linux", "windows"])),
        ]);
    }
    let differs = all.into_iter().filter(|(_, [now, then])| now != then);
    differs.map(|(what, [now, then])| format!("{what}: {now}, then {then}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::{Disk, Image, Interface};
    use crate::node::{Transport as _, local::Local};

    const RUNNING: &str = "<domstatus state='running' reason='booted' pid='7'>\n<vcpus>\n<vcpu id='0' pid='8'/>\n</vcpus>\n\
        <domain type='kvm' id='1'>\n<memory unit='KiB'>1048576</memory>\n<currentMemory unit='KiB'>524288</currentMemory>\n\
        <vcpu placement='static'>1</vcpu>\n<clock offset='utc'/>\n<interface type='bridge'>\n<mac address='52:54:00:00:00:01'/>\n\
        <source bridge='br0'/>\n</interface>\n<source dev='/dev/drbd3'/>\n<source dev='/dev/drbd16003'/>\n<target dev='vda'/>\n<graphics type='vnc' passwd='secret'/>\n</domain>\n</domstatus>\n";

    fn pending(change: impl Fn(&mut Vm)) -> Vec<String> {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join("web.xml"), RUNNING).expect("written");
        let script = READ.replace("/run/libvirt/qemu", &folder.path().to_string_lossy());
        let text = Local::new().exec(&Cmd::read_sh(&script, [""; 0])).expect("an output").text();
        assert!(!text.contains("secret"));
        let mut vm = Vm::new("web", VmSource::plain(1024, 1, Disk::new(1 << 30, Image::Blank)));
        if let VmSource::Made { interfaces, .. } = &mut vm.source {
            interfaces.push(Interface {
                bridge: "br0".to_owned(),
                mac: Some("52:54:00:00:00:01".to_owned()),
                pci_bus: None,
            });
        }
        change(&mut vm);
        changes(&crate::diagnosis::status::tests::answers(), &vm, &VmId::default(), &parse(&text)["web"])
    }

    #[test]
    fn only_what_differs_from_the_running_guest_waits() {
        assert_eq!(pending(|vm| vm.prefer = Some("node2".to_owned())), [""; 0]);
        let other = |vm: &mut Vm| {
            vm.source = VmSource::plain(1536, 2, vm.disks()[0].clone());
            vm.provisioning.tpm = true;
        };
        let network = "network: br0 (52:54:00:00:00:01), then none";
        assert_eq!(pending(other), ["memory: 1G, then 1536M", "processors: 1, then 2", network, "TPM: no, then yes"]);
        let hardware = |vm: &mut Vm| {
            (vm.devices.disk_bus, vm.devices.nic_model) = (DiskBus::Sata, crate::answers::NicModel::E1000);
            if let VmSource::Made { disks, .. } = &mut vm.source {
                disks.push(Disk { number: Some(3), ..disks[0].clone() });
            }
        };
        assert_eq!(
            pending(hardware),
            ["disks: 1, then 1 and 3", "NIC model: virtio, then e1000", "disk bus: virtio, then sata"]
        );
        assert_eq!(pending(|vm| vm.source = VmSource::Config { path: "/web.xml".to_owned() }), [""; 0]);
    }
}
