//! The `.vmx` file of a guest of VMware.

use std::collections::BTreeMap;
use std::path::Path;

use super::Described;
use super::hardware::{Card, Hardware};
use crate::pair::import::{Candidate, Disk};

/// In the order in which its firmware tries them.
const BUSES: [&str; 4] = ["ide", "scsi", "sata", "nvme"];

const OTHER_NAMES: &str = "its network cards may get other names in the guest";

/// By the key in lower case. A value has `|22` for a quote, and so on.
fn settings(text: &str) -> BTreeMap<String, String> {
    let decoded = |value: &str| {
        [("|22", "\""), ("|23", "#"), ("|7C", "|")]
            .iter()
            .fold(value.to_owned(), |text, (code, it)| text.replace(code, it))
    };
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    pairs
        .map(|(key, value)| (key.trim().to_lowercase(), decoded(value.split('"').nth(1).unwrap_or(value.trim()))))
        .collect()
}

/// Whether this text is such a file.
pub fn is_one(text: &str) -> bool {
    let all = settings(text);
    ["config.version", "virtualhw.version", "encryption.keysafe"].iter().any(|key| all.contains_key(*key))
}

/// What the file at `path` says about its guest. Of a disk with snapshots it names the latest.
///
/// # Errors
/// When the guest is encrypted or suspended, or has no disk.
pub fn describe(path: &str, text: &str) -> Result<Described, String> {
    let mut guest = read(path, text)?;
    guest.changes.extend([OTHER_NAMES, "it gets a new UUID"].map(str::to_owned));
    guest.changes.extend(guest.uefi.then(|| "its UEFI begins without boot entries".to_owned()));
    Ok(guest)
}

fn read(path: &str, text: &str) -> Result<Described, String> {
    let all = settings(text);
    let get = |key: &str| all.get(key).map(|value| value.to_lowercase()).filter(|value| !value.is_empty());
    let has = |device: &str| get(&format!("{device}.present")).is_some_and(|value| value == "true");
    if get("checkpoint.vmstate").is_some() {
        return Err("its guest is suspended, so its disks lack what is in its memory; shut it down".to_owned());
    }
    let mut guest = Described {
        memory_mib: get("memsize").and_then(|mib| mib.parse().ok()),
        vcpus: get("numvcpus").and_then(|count| count.parse().ok()),
        uefi: get("firmware").is_some_and(|kind| kind == "efi"),
        is_foreign_windows: get("guestos").is_some_and(|os| os.starts_with("win") || os.starts_with("longhorn")),
        packages: Vec::from_iter(has("vtpm").then_some("tpm")),
        ..Described::default()
    };
    let mut disks = BTreeMap::new();
    for (drive, name) in all.iter().filter_map(|(key, name)| Some((key.strip_suffix(".filename")?, name))) {
        let Some(place) = place(drive).filter(|_| has(drive)) else { continue };
        if get(&format!("{drive}.devicetype")).is_some_and(|kind| kind.contains("cdrom")) {
            guest.changes.push(format!("its CD drive {drive} is removed"));
        } else {
            disks.insert(place, Path::new(path).with_file_name(name).display().to_string());
        }
    }
    if disks.is_empty() {
        return Err("it names no disk, or is encrypted".to_owned());
    }
    guest.disks = disks.into_values().collect();
    for card in (0..10).map(|number| format!("ethernet{number}")).filter(|card| has(card)) {
        let is_static = get(&format!("{card}.addresstype")).is_some_and(|kind| kind == "static");
        let generated = get(&format!("{card}.generatedaddress")).filter(|_| !is_static);
        guest.interfaces.push((None, generated.or_else(|| get(&format!("{card}.address")))));
    }
    Ok(guest)
}

/// Fills in the definition, the disks without their sizes, and the changes of a guest of ESXi.
///
/// # Errors
/// As [`describe`].
pub fn describe_remote(guest: &mut Candidate, text: &str) -> Result<(), String> {
    let mut own = read(&guest.id, text)?;
    if !own.is_foreign_windows {
        guest.card_names = card_names(&settings(text), &own);
    }
    let kept = guest
        .card_names
        .iter()
        .map(|(_, name)| format!("a new file in its /etc/systemd/network keeps the name of {name}"));
    own.changes.extend(kept.chain((guest.card_names.len() < own.interfaces.len()).then(|| OTHER_NAMES.to_owned())));
    let model = if own.is_foreign_windows { "e1000e" } else { "virtio" };
    let hardware = Hardware {
        uuid: settings(text).get("uuid.bios").and_then(|bytes| uuid(bytes)),
        memory_mib: own.memory_mib.unwrap_or(1024),
        vcpus: own.vcpus.unwrap_or(1),
        is_q35: true,
        uefi: own.uefi,
        tpm: own.packages.contains(&"tpm"),
        is_windows: own.is_foreign_windows,
        scsi: None,
        disks: (0..own.disks.len()).map(|place| ("sata", Some(place))).collect(),
        cards: own.interfaces.into_iter().map(|(_, mac)| Card { model, mac, ..Card::default() }).collect(),
    };
    guest.definition = hardware.domain();
    guest.disks =
        own.disks.into_iter().map(|volume| Disk { volume, format: "vmdk".to_owned(), ..Disk::default() }).collect();
    guest.changes = [own.changes, vec![format!("its disks become SATA disks, and its cards {model}")]].concat();
    Ok(())
}

/// Linux names a card after its slot. The bits above the tenth count the functions of that slot's bridge.
fn card_names(all: &BTreeMap<String, String>, guest: &Described) -> Vec<(String, String)> {
    let get = |number: usize, key: &str| all.get(&format!("ethernet{number}.{key}"));
    let present = (0..10).filter(|number| get(*number, "present").is_some_and(|it| it.eq_ignore_ascii_case("true")));
    let named = present.zip(&guest.interfaces).filter_map(|(number, (_, mac))| {
        let slot: u16 = get(number, "pcislotnumber")?.parse().ok()?;
        Some((mac.clone()?, format!("ens{}", slot % 1024 + slot / 1024)))
    });
    named.collect()
}

/// VMware puts these bytes into the firmware's table as they are, and QEMU turns the first three fields around.
fn uuid(text: &str) -> Option<String> {
    let bytes: [&str; 16] = text.split([' ', '-']).collect::<Vec<_>>().try_into().ok()?;
    let turned = |field: &[&str]| field.iter().rev().copied().collect::<String>();
    Some(
        [turned(&bytes[..4]), turned(&bytes[4..6]), turned(&bytes[6..8]), bytes[8..10].concat(), bytes[10..].concat()]
            .join("-"),
    )
}

/// The bytes of the disk with this descriptor; `None` for a mapped device.
pub fn capacity(descriptor: &str) -> Option<u64> {
    let mut extents = descriptor.lines().filter_map(|line| line.strip_prefix("RW ").or(line.strip_prefix("RDONLY ")));
    extents.try_fold(0_u64, |sum, extent| {
        let (sectors, _) = extent.split_once(' ').filter(|(_, kind)| !kind.starts_with("VMFSR"))?;
        sum.checked_add(sectors.parse::<u64>().ok()?.checked_mul(512)?)
    })
}

/// Bus, controller and unit of `scsi0:1`.
fn place(drive: &str) -> Option<[usize; 3]> {
    let (bus, numbers) = BUSES.iter().enumerate().find_map(|(index, bus)| Some((index, drive.strip_prefix(bus)?)))?;
    let (controller, unit) = numbers.split_once(':')?;
    Some([bus, controller.parse().ok()?, unit.parse().ok()?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_disk_that_is_present_is_named_in_its_order() {
        let drive =
            |(drive, name): (&str, &str)| format!("{drive}.present = \"TRUE\"\r\n{drive}.fileName = \"{name}\"\r\n");
        let drives =
            [("scsi0:10", "/vmfs/b.vmdk"), ("scsi0:2", "a |231.vmdk"), ("sata0:0", "c.iso"), ("serial0", "log")];
        let text = drives.map(drive).concat()
            + "virtualHW.version = 19\nsata0:0.deviceType = \"cdrom-image\"\nide0:0.fileName = \"gone.vmdk\"\nguestOS = \"windows9-64\"\n\
               ethernet1.present = \"true\"\nethernet1.generatedAddress = \"00:0C:29:00:00:01\"\nmemsize = \"512\"\n";
        let guest = describe("/srv/a.vmx", &text).expect("a guest");
        assert_eq!(guest.disks, ["/srv/a #1.vmdk", "/vmfs/b.vmdk"]);
        assert_eq!(
            (guest.memory_mib, guest.interfaces),
            (Some(512), vec![(None, Some("00:0c:29:00:00:01".to_owned()))])
        );
        assert!(guest.is_foreign_windows && is_one(&text) && !is_one("name = \"xl\""));
        assert!(
            describe("a.vmx", &(text + "checkpoint.vmState = \"a.vmss\"")).is_err_and(|why| why.contains("suspended"))
        );
    }

    #[test]
    fn a_linux_guests_cards_are_named_after_their_slots() {
        let card = |n: u8, slot: i32| {
            format!("ethernet{n}.present = TRUE\nethernet{n}.address = 0{n}\nethernet{n}.pciSlotNumber = {slot}\n")
        };
        let text =
            ["sata0:0.present = TRUE\nsata0:0.fileName = a\n", &card(0, 192), &card(2, -1), &card(5, 1184)].concat();
        let names = |text: &str| {
            let mut guest = Candidate::default();
            describe_remote(&mut guest, text).unwrap();
            assert!(guest.changes.contains(&OTHER_NAMES.to_owned()));
            guest.card_names.iter().map(|(mac, name)| format!("{mac} {name}")).collect::<Vec<_>>()
        };
        assert_eq!(names(&text), ["00 ens192", "05 ens161"]);
        assert!(names(&(text + "guestOS = windows9srv-64")).is_empty());
    }
}
