//! What `qm config` says about a guest of Proxmox VE.

use std::collections::BTreeMap;

use super::hardware::{Card, Hardware};
use crate::pair::import::{Candidate, Disk};

/// The PCI slot of `net0`; five more follow.
const FIRST_CARD: usize = 18;

type Settings<'a> = BTreeMap<&'a str, &'a str>;

/// Of `first,key=value`.
fn option<'a>(value: &'a str, key: &str) -> Option<&'a str> {
    value.split(',').find_map(|part| part.strip_prefix(key)?.strip_prefix('='))
}

/// The option whose key may be left out.
fn main_option<'a>(value: &'a str, key: &str) -> &'a str {
    option(value, key).or(value.split(',').find(|part| !part.contains('='))).unwrap_or_default()
}

/// The settings `net0`, `net1` and so on.
fn numbered<'a>(all: &Settings<'a>, kind: &str) -> Vec<(usize, &'a str)> {
    (0..256).filter_map(|number| Some((number, *all.get(format!("{kind}{number}").as_str())?))).collect()
}

/// Fills in the definition, the disks without their sizes, the changes and the obstacles.
pub fn describe(guest: &mut Candidate, config: &str) {
    let current = config.lines().take_while(|line| !line.starts_with('['));
    let all: Settings<'_> = current.filter_map(|line| line.split_once(':')).map(|(key, it)| (key, it.trim())).collect();
    let get = |key: &str| all.get(key).copied().unwrap_or_default();
    let count = |key: &str| get(key).parse::<u16>().map_or(1, u32::from);
    let mut hardware = Hardware {
        uuid: option(get("smbios1"), "uuid").map(str::to_owned),
        memory_mib: main_option(get("memory"), "current").parse().unwrap_or(512),
        vcpus: count("sockets") * count("cores"),
        is_q35: get("machine").contains("q35"),
        uefi: get("bios") == "ovmf",
        tpm: all.contains_key("tpmstate0"),
        is_windows: get("ostype").starts_with('w'),
        ..Hardware::default()
    };
    add_disks(guest, &mut hardware, &all);
    for (number, value) in numbered(&all, "net") {
        let mac = value.split([',', '=']).find(|word| word.matches(':').count() == 5);
        let model = ["virtio", "e1000e", "vmxnet3", "rtl8139"].into_iter().find(|it| option(value, it).is_some());
        // A tagged card would land in the untagged network.
        let bridge = option(value, "bridge").filter(|_| option(value, "tag").is_none());
        let slot = (number < 6).then_some(FIRST_CARD + number);
        guest.changes.extend(slot.is_none().then(|| format!("its card net{number} may get another name in the guest")));
        let is_filtered = option(value, "firewall") == Some("1");
        guest.changes.extend(is_filtered.then(|| format!("Proxmox's firewall no longer guards net{number}")));
        let (mac, bridge) = (mac.map(str::to_owned), bridge.map(str::to_owned));
        hardware.cards.push(Card { model: model.unwrap_or("e1000"), mac, bridge, slot });
    }
    let variables = Some(get("efidisk0")).filter(|it| hardware.uefi && option(it, "efitype") == Some("4m"));
    guest.uefi_variables = variables.map(|it| main_option(it, "file").to_owned());
    for (key, value) in &all {
        match key.trim_end_matches(|c: char| c.is_ascii_digit()) {
            "ha" => guest.obstacles.push(format!("Proxmox would start it again: ha-manager remove vm:{}", guest.id)),
            "lock" if !guest.is_disabled => {
                guest.obstacles.push(format!("it is locked ({value}); wait for that, or resume it"));
            }
            "hostpci" | "virtiofs" => guest.obstacles.push(format!("its {key} belongs to that host; remove it")),
            "unused" | "usb" | "args" | "hookscript" => {
                guest.changes.push(format!("its {key} is left behind: {value}"));
            }
            _ => {}
        }
    }
    guest.definition = hardware.domain();
}

fn add_disks(guest: &mut Candidate, hardware: &mut Hardware, all: &Settings<'_>) {
    let order = all.get("boot").and_then(|boot| option(boot, "order")).or(all.get("bootdisk").copied());
    for bus in ["scsi", "virtio", "sata", "ide"] {
        for (number, value) in numbered(all, bus) {
            let (device, volume) = (format!("{bus}{number}"), main_option(value, "file"));
            if option(value, "media") == Some("cdrom") {
                guest.changes.extend((volume != "none").then(|| format!("its CD {volume} is left behind")));
                continue;
            }
            if volume.starts_with('/') {
                guest.obstacles.push(format!("its {device} is a device of that host; move it to a storage"));
            }
            if bus == "scsi" {
                hardware.scsi = Some(match all.get("scsihw").copied().unwrap_or_default() {
                    "virtio-scsi-pci" | "virtio-scsi-single" => "virtio-scsi",
                    "pvscsi" => "vmpvscsi",
                    "megasas" => "lsisas1078",
                    _ => "lsilogic",
                });
            }
            let place = order.and_then(|order| order.split(';').position(|it| it == device));
            hardware.disks.push((if bus == "ide" && hardware.is_q35 { "sata" } else { bus }, place));
            let ending = volume.rsplit('.').next().filter(|it| ["qcow2", "vmdk"].contains(it));
            let format = option(value, "format").or(ending).unwrap_or("raw").to_owned();
            guest.disks.push(Disk { volume: volume.to_owned(), format, device, bytes: 0 });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pair::guest::{Language, taken};

    fn described(config: &str) -> Candidate {
        let mut guest = Candidate::default();
        describe(&mut guest, config);
        guest
    }

    #[test]
    fn every_disk_and_card_is_kept_or_named() {
        let guest = described(
            "bios: ovmf\nboot: order=ide2;scsi10\ncores: 2\nsockets: 2\nmemory: current=2048\nefidisk0: lvm:vm-7-disk-0,efitype=4m\n\
             ide2: local:iso/a.iso,media=cdrom\nscsi10: local:7/b.qcow2,size=1G\nscsi2: file=lvm:a,backup=0\nscsihw: virtio-scsi-single\n\
             net0: virtio=BC:24:11:00:00:01,bridge=vmbr0\nnet2: e1000=BC:24:11:00:00:02,bridge=vmbr0,tag=5\nunused0: lvm:c\n[old]\nsata0: lvm:d",
        );
        let disks: Vec<String> =
            guest.disks.iter().map(|it| format!("{} {} {}", it.device, it.volume, it.format)).collect();
        assert_eq!(disks, ["scsi2 lvm:a raw", "scsi10 local:7/b.qcow2 qcow2"]);
        assert_eq!(guest.changes, ["its CD local:iso/a.iso is left behind", "its unused0 is left behind: lvm:c"]);
        assert_eq!(guest.uefi_variables.as_deref(), Some("lvm:vm-7-disk-0"));
        let read = taken::describe(Language::Libvirt, &guest.definition).unwrap();
        assert_eq!((read.memory_mib, read.vcpus, read.uefi), (Some(2048), Some(4), true));
        assert_eq!(read.interfaces[1], (None, Some("bc:24:11:00:00:02".to_owned())));
        for part in
            ["'sdb' bus='scsi'/><boot order='2'/>", "'virtio-scsi'", "'e1000'/><address type='pci' bus='0' slot='20'"]
        {
            assert!(guest.definition.contains(part), "{part}");
        }
    }

    #[test]
    fn what_belongs_to_the_host_is_an_obstacle_and_text_stays_text() {
        for line in ["ha: 1", "lock: backup", "hostpci0: 01:00", "sata1: /dev/sdb"] {
            assert_eq!(described(line).obstacles.len(), 1, "{line}");
        }
        assert!(!described("smbios1: uuid=</uuid><x/>\nnet0: bridge='/><x/>").definition.contains("<x/>"));
    }
}
