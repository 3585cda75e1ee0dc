//! The `.vmx` file of a guest of VMware. Each key goes through a [`Ledger`].

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use encoding_rs::Encoding;

use super::hardware::{Card, Drive, Hardware, stays_unplugged};
use super::ledger::{Ledger, flag, printable};
use super::{Described, NEW_GENERATION, plugged_in};
use crate::pair::import::{Candidate, Disk};

/// In the order in which its firmware tries them.
const BUSES: [&str; 4] = ["ide", "scsi", "sata", "nvme"];

/// How the values of `guestOS` begin that mean Linux without saying so.
const LINUX: &str = "debian ubuntu centos rhel redhat fedora sles suse opensuse sjds nld oes asianux mandr coreos flatcar vmware-photon";

const OTHER_NAMES: &str = "its network cards may get other names in the guest";

/// VMware's bookkeeping and tools; its own chipset, controllers and screen, which are replaced; and values that mean what the pair does anyway.
pub(super) const IRRELEVANT: &str = ".encoding config.version virtualHW.* displayName nvram extendedConfigFile vmxstats.filename
    uuid.location uuid.action vc.uuid cleanShutdown softPowerOff powerType.* tools.* toolsInstallManager.* toolScripts.* guestInfo.detailed.data
    guestOS.detailed.data guestinfo.vmtools.* guestinfo.vmware.* guestinfo.appInfo guestinfo.driver.* guestOSAltName vmware.tools.*
    vm.createDate vm.lastPowerRequestTimestamp vmotion.* migrate.* monitor.phys_bits_used numa.autosize.* sched.swap.* viv.moid log.* gui.*
    checkpoint.vmState= pciBridge#.* vmci#.* hpet#.present svga.* mks.* *.pciSlotNumber scsi#.present scsi#.virtualDev scsi#.sasWWID
    scsi#.sharedBus=none sata#.present nvme#.present nvme#.subnqnUUID *.redo *.mode=persistent *.mode=independent-persistent *.sharing=none
    *ctkEnabled ethernet#.virtualDev ethernet#.generatedAddressOffset ethernet#.uptCompatibility ethernet#.wakeOnPcktRcv
    ethernet#.allowGuestConnectionControl ethernet#.linkStatePropagation.enable ethernet#.dvs.portId ethernet#.dvs.switchId
    ethernet#.dvs.connectionId ethernet#.shares=normal sched.*.shares=normal sched.*.min=0 sched.mem.minSize=0 sched.cpu.units
    sched.cpu.affinity=all sched.cpu.latencySensitivity=normal sched.*.throughputCap=off sched.*.bandwidthCap=off RemoteDisplay.maxConnections
    firmware=bios bios.bootOrder=hdd cpuid.coresPerSocket=1 mem.hotadd=false vcpu.hotadd=false vhv.enable=false bios.bootRetry.delay
    chipset.motherboardLayout";

/// By the key in lower case. A value has `|22` for a quote, and so on.
fn settings(text: &str) -> BTreeMap<String, String> {
    let decoded = |value: &str| {
        [("|22", "\""), ("|23", "#"), ("|7C", "|")]
            .iter()
            .fold(value.to_owned(), |text, (code, it)| text.replace(code, it))
    };
    let lines = text.trim_start_matches('\u{feff}').lines().filter(|line| !line.trim_start().starts_with('#'));
    let pairs = lines.filter_map(|line| line.split_once('='));
    pairs
        .map(|(key, value)| (key.trim().to_lowercase(), decoded(value.split('"').nth(1).unwrap_or(value.trim()))))
        .collect()
}

/// The text of such a file, in the encoding that the file declares. `None` if it declares none.
pub fn decode(bytes: &[u8]) -> Option<Cow<'_, str>> {
    let label = settings(&String::from_utf8_lossy(bytes)).remove(".encoding")?;
    Some(Encoding::for_label(label.as_bytes())?.decode(bytes).0)
}

/// Whether this text is such a file.
pub fn is_one(text: &str) -> bool {
    let all = settings(text);
    ["config.version", "virtualhw.version", "encryption.keysafe"].iter().any(|key| all.contains_key(*key))
}

/// What the file at `path` says about its guest, which gets one of hapair's own definitions. Of a disk with snapshots it names the latest.
///
/// # Errors
/// When the guest is encrypted or suspended, or has no disk.
pub fn describe(path: &str, text: &str) -> Result<Described, String> {
    let Guest { described: mut guest, mut rest, boot_order, cards, ties, .. } = read(path, text)?;
    // Such a definition boots from its first disk.
    if !boot_order.is_sorted() {
        guest.disks = boot_order.iter().map(|index| guest.disks[*index].clone()).collect();
        guest.changes.push(printable(&format!("it boots from {}, which becomes its first disk", guest.disks[0])));
    }
    guest.changes.extend(cards.iter().filter(|card| card.is_unplugged).map(|card| plugged_in(&card.name)));
    guest.changes.extend(ties.iter().map(|tie| format!("{tie}, which the pair does not keep")));
    guest.changes.extend(new_hardware(&guest));
    rest.take("uuid.bios");
    guest.changes.extend(rest.report("its", IRRELEVANT));
    Ok(guest)
}

/// What changes for every guest of another hypervisor that gets one of hapair's own definitions.
pub(super) fn new_hardware(guest: &Described) -> Vec<String> {
    let uefi = guest.uefi.then_some("its UEFI begins without boot entries");
    [OTHER_NAMES, "it gets a new UUID"].into_iter().chain(uefi).map(str::to_owned).collect()
}

/// What both ways of taking a guest over need to know.
struct Guest {
    described: Described,
    /// The settings that have not been accounted for.
    rest: Ledger,
    is_linux: bool,
    /// The indices of its disks, in the order in which its firmware tries them.
    boot_order: Vec<usize>,
    /// In the order of the interfaces in `described`.
    cards: Vec<Ethernet>,
    /// What ties it to its host or to another guest, each as the start of a sentence.
    ties: Vec<String>,
}

struct Ethernet {
    name: String,
    is_unplugged: bool,
}

fn read(path: &str, text: &str) -> Result<Guest, String> {
    let mut all = Ledger::from_iter(settings(text));
    if all.peek("checkpoint.vmstate").is_some_and(|file| !file.is_empty()) {
        return Err("its guest is suspended, so its disks lack what is in its memory; shut it down".to_owned());
    }
    let system = all.take("guestos").unwrap_or_default().to_lowercase();
    let uefi = all.take_with("firmware", |kind| kind.eq_ignore_ascii_case("efi").then_some(())).is_some();
    let mut guest = Described {
        memory_mib: all.take_with("memsize", |mib| mib.parse().ok()),
        vcpus: all.take_with("numvcpus", |count| count.parse().ok()),
        uefi,
        secure_boot: all.take_flag("uefi.secureboot.enabled") == Some(true) && uefi,
        is_foreign_windows: system.starts_with("win") || system.starts_with("longhorn"),
        ..Described::default()
    };
    if guest.is_foreign_windows && all.peek("vm.genid").is_some() {
        guest.changes.push(NEW_GENERATION.to_owned());
    }
    for key in ["vm.genid", "vm.genidx"] {
        all.take(key);
    }
    guest.changes.extend(all.take("annotation").map(|_| "its notes are left behind".to_owned()));
    let (mut disks, mut cards, mut ties) = (BTreeMap::new(), BTreeSet::new(), Vec::new());
    for key in all.keys() {
        let is_shared = |value: &str| ["physical", "virtual", "multi-writer"].contains(&value.to_lowercase().as_str());
        let Some((device, property)) = key.rsplit_once('.') else { continue };
        let is_present = all.peek(&format!("{device}.present")).and_then(flag);
        if ["sharedbus", "sharing"].contains(&property) && all.peek(&key).is_some_and(is_shared) {
            all.take(&key);
            ties.push(printable(&format!("its {device} is shared with other guests")));
        }
        let (Some(is_present), "present") = (is_present, property) else { continue };
        let kind = all.peek(&format!("{device}.devicetype")).unwrap_or_default().to_lowercase();
        let name = printable(device);
        match (device.trim_end_matches(|c: char| c.is_ascii_digit()), place(device)) {
            _ if !is_present => {}
            (_, Some(_)) if kind.contains("cdrom") => guest.changes.push(format!("its CD drive {name} is removed")),
            (stem, _) if stem == "pcipassthru" || kind.contains("passthru") => {
                ties.push(format!("its {name} is a device of the old host"));
            }
            (_, Some(place)) => {
                let Some(file) = all.take(&format!("{device}.filename")) else { continue };
                disks.insert(place, (name, Path::new(path).with_file_name(file).display().to_string()));
                all.take(&key);
                all.take(&format!("{device}.devicetype"));
                continue;
            }
            ("ethernet", _) => {
                all.take(&key);
                // By its length first, so that ethernet10 follows ethernet9.
                cards.insert((device.len(), name));
                continue;
            }
            ("vtpm", _) => guest.packages.push("tpm"),
            ("floppy" | "serial" | "parallel" | "sound" | "usb" | "ehci" | "usb_xhci" | "usb:" | "usb_xhci:", _) => {
                guest.changes.push(format!("its device {name} is removed"));
            }
            _ => continue,
        }
        all.take_device(device);
    }
    if disks.is_empty() {
        return Err("it names no disk, or is encrypted".to_owned());
    }
    let (drives, files): (Vec<String>, Vec<String>) = disks.into_values().unzip();
    guest.disks = files;
    let named = |order: &str| -> Option<Vec<usize>> {
        let index = |name: &str| drives.iter().position(|drive| drive.eq_ignore_ascii_case(name.trim()));
        order.split(',').map(index).collect()
    };
    let first = all.take_with("bios.hddorder", named).unwrap_or_default();
    let mut boot_order: Vec<usize> = (0..drives.len()).collect();
    boot_order.sort_by_key(|index| first.iter().position(|it| it == index).unwrap_or(usize::MAX));
    let cards = cards.into_iter().map(|(_, name)| ethernet(name, &mut all, &mut guest)).collect();
    let is_linux = system.contains("linux") || LINUX.split(' ').any(|name| system.starts_with(name));
    Ok(Guest { described: guest, rest: all, is_linux, boot_order, cards, ties })
}

/// Adds a network card to the guest.
fn ethernet(name: String, all: &mut Ledger, guest: &mut Described) -> Ethernet {
    let is_unplugged = all.take_flag(&format!("{name}.startconnected")) == Some(false);
    let mut take = |key: &str| all.take(&format!("{name}.{key}")).filter(|value| !value.is_empty());
    let is_static = take("addresstype").is_some_and(|kind| kind.eq_ignore_ascii_case("static"));
    let mac = take("generatedaddress").filter(|_| !is_static).or(take("address"));
    guest.interfaces.push((None, mac.map(|mac| mac.to_lowercase())));
    // The file does not tell the VLAN of a port group.
    if let Some(network) = take("networkname").or(take("dvs.portgroupid")) {
        let change = format!(
            "its card {name} was in the port group \"{network}\"; its bridge has to be in that network and VLAN"
        );
        guest.changes.push(printable(&change));
    }
    Ethernet { name, is_unplugged }
}

/// Fills in the definition, the disks without their sizes, the changes and the obstacles of a guest of ESXi.
///
/// # Errors
/// As [`describe`].
pub fn describe_remote(guest: &mut Candidate, text: &str) -> Result<(), String> {
    let Guest { described: mut own, mut rest, is_linux, boot_order, cards, ties } = read(&guest.id, text)?;
    guest.obstacles.extend(ties.iter().map(|tie| format!("{tie}, which the pair can't keep; remove that")));
    // Linux names a card after its slot. The bits above the tenth count the functions of that slot's bridge.
    let name = |(card, (_, mac)): (&Ethernet, &(_, Option<String>))| {
        let slot: u16 = rest.peek(&format!("{}.pcislotnumber", card.name))?.parse().ok()?;
        Some((mac.clone()?, format!("ens{}", slot % 1024 + slot / 1024)))
    };
    guest.card_names = cards.iter().zip(&own.interfaces).filter(|_| is_linux).filter_map(name).collect();
    let kept = guest
        .card_names
        .iter()
        .map(|(_, name)| format!("a new file in its /etc/systemd/network keeps the name of {name}"));
    own.changes.extend(kept.chain((guest.card_names.len() < own.interfaces.len()).then(|| OTHER_NAMES.to_owned())));
    own.changes.extend(cards.iter().filter(|card| card.is_unplugged).map(|card| stays_unplugged(&card.name)));
    let (is_windows, vcpus) = (own.is_foreign_windows, own.vcpus.unwrap_or(1));
    let divisor = |count: &str| count.parse().ok().filter(|cores| vcpus.checked_rem(*cores) == Some(0));
    let cores = rest.take_with("cpuid.corespersocket", divisor).unwrap_or(1);
    if is_windows && cores < vcpus {
        own.changes.push(format!("the cores of its {} sockets are put into one socket", vcpus / cores));
    }
    let model = if is_windows { "e1000e" } else { "virtio" };
    let drive = |number| Drive {
        bus: "sata",
        number,
        boot: boot_order.iter().position(|it| *it == number),
        ..Drive::default()
    };
    let card =
        |(card, (_, mac)): (&Ethernet, _)| Card { model, mac, is_unplugged: card.is_unplugged, ..Card::default() };
    let is_utc = rest.take_with("rtc.difffromutc", |seconds| (seconds == "0").then_some(())).is_some();
    let hardware = Hardware {
        uuid: rest.take_with("uuid.bios", uuid),
        memory_mib: own.memory_mib.unwrap_or(1024),
        sockets: vcpus / cores,
        cores,
        machine: "q35".to_owned(),
        uefi: own.uefi,
        secure_boot: own.secure_boot,
        tpm: own.packages.contains(&"tpm"),
        is_windows,
        has_local_clock: is_windows && !is_utc,
        disks: (0..own.disks.len()).map(drive).collect(),
        cards: cards.iter().zip(own.interfaces).map(card).collect(),
        ..Hardware::default()
    };
    guest.definition = hardware.domain()?;
    guest.disks =
        own.disks.into_iter().map(|volume| Disk { volume, format: "vmdk".to_owned(), ..Disk::default() }).collect();
    own.changes.push(format!("its disks become SATA disks with other names in /dev/disk/by-id, and its cards {model}"));
    own.changes.extend(rest.report("its", IRRELEVANT));
    guest.changes.extend(own.changes);
    Ok(())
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
        for linux in ["debian11-64", "other5xLinux-64", "rhel9-64"] {
            assert_eq!(names(&format!("{text}guestOS = {linux}")), ["00 ens192", "05 ens161"]);
        }
        for other in ["windows9srv-64", "freebsd13-64", "solaris11-64", "other"] {
            assert!(names(&format!("{text}guestOS = {other}")).is_empty(), "{other}");
        }
    }
}
