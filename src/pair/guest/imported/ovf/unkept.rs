//! Reports the settings of an OVF descriptor that the import does not preserve.

use std::collections::HashMap;

use roxmltree::Node;

use super::attribute;
use crate::pair::guest::imported::ledger::{Ledger, flag, printable};
use crate::pair::guest::imported::{plugged_in_message, vmx};

/// Elements that only group others, and are no part of a key.
const WRAPPERS: [&str; 4] = ["VirtualSystem", "VirtualHardwareSection", "Machine", "Hardware"];

/// What [`super::describe`] and [`super::disks`] read.
const READ: &str = "References.* DiskSection.* OperatingSystemSection.* firmware Firmware.type TrustedPlatformModule.* tpm#.*
    processor#.VirtualQuantity memory#.VirtualQuantity card#.Address disk#.HostResource Network.Adapter.enabled Network.Adapter.MACAddress
    uefi.secureBoot.enabled bootOptions.efiSecureBootEnabled";

/// Settings that need no report: labels and descriptions; the old hypervisor's wiring of devices that are replaced;
/// duplicates in VirtualBox's own section; and VMware's defaults.
const IRRELEVANT: &str = "id lang buildId schemaLocation Info *.Info Name *.Description *.Caption *.ElementName *.InstanceID *.ResourceType
    *.ResourceSubType *.AllocationUnits *.VirtualQuantityUnits *.Parent *.AddressOnParent *.AutomaticAllocation *.Reservation=0
    *.Limit=-1 required *.required System.* NetworkSection.* EulaSection.* AnnotationSection.* StorageGroupSection.* *.StorageSection.group
    ProductSection.Product* ProductSection.Vendor* ProductSection.*Version ProductSection.AppUrl controller#.* video#.* vmci#.*
    *.slotInfo.pciSlotNumber *.backing.writeThrough *.wakeOnLanEnabled *.uptCompatibilityEnabled *.connectable.allowGuestControl
    *.guestReadOnly=false processor#.CoresPerSocket=1 version uuid OSType snapshotFolder lastStateChange ExtraData.* MediaRegistry.*
    CPU.count CPU.PAE.* CPU.LongMode.* CPU.X2APIC.* CPU.HardwareVirtEx* Memory.RAMSize Display.* VideoCapture.* Recording.* BIOS.IOAPIC.*
    BIOS.NVRAM.* BIOS.SmbiosUuidLittleEndian.* HID.* Clipboard.* GuestProperties.* StorageControllers.* Network.Adapter.slot
    Network.Adapter.type Network.Adapter.cable Network.Adapter.DisabledModes.* powerOpInfo.* flags.vbsEnabled=false flags.vvtdEnabled=false
    cpuHotAddEnabled=false cpuHotRemoveEnabled=false memoryHotAddEnabled=false nestedHVEnabled=false virtualICH7MPresent=false
    virtualSMCPresent=false vPMCEnabled=false simultaneousThreads=1 cpuAllocation.shares.* memoryAllocation.shares.*";

/// Messages for the user about settings that are not preserved.
pub(super) fn changes(envelope: Node<'_, '_>) -> Vec<String> {
    let mut found = Found::default();
    found.add(envelope, "");
    let mut changes = found.changes;
    let systems = envelope.descendants().filter(|it| it.tag_name().name() == "VirtualSystem").count();
    changes.extend((systems > 1).then(|| format!("it describes {systems} guests, whose disks all go to this one VM")));
    let irrelevant = [READ, IRRELEVANT, vmx::IRRELEVANT].join(" ");
    changes.extend(Ledger::from_iter(found.settings).report("its", &irrelevant));
    changes
}

#[derive(Default)]
struct Found {
    settings: Vec<(String, String)>,
    changes: Vec<String>,
    /// How many devices of each kind have been seen so far.
    counts: HashMap<&'static str, usize>,
}

impl Found {
    /// Makes a setting of each attribute, text and empty element in `element`, whose own key is `path`.
    fn add(&mut self, element: Node<'_, '_>, path: &str) {
        let key = |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
        self.settings.extend(element.attributes().map(|it| (key(it.name()), it.value().to_owned())));
        if !element.children().any(|it| it.is_element()) && element.attributes().len() == 0 || has_text(element) {
            self.settings.push((path.to_owned(), element.text().unwrap_or_default().trim().to_owned()));
        }
        for inner in element.children().filter(Node::is_element) {
            let name = inner.tag_name().name();
            let value = attribute(inner, "value").unwrap_or_default().to_owned();
            match (name, attribute(inner, "key"), text(inner, "ResourceType")) {
                ("Config" | "ExtraConfig", Some(own), _) => self.settings.push((key(own), value)),
                ("Property", Some(own), _) => self.settings.push((format!("property.{own}"), value)),
                (_, _, Some(kind)) => self.add_device(inner, kind),
                // VirtualBox also lists the devices that are switched off.
                ("Adapter", ..) if attribute(inner, "enabled") != Some("true") => {}
                ("Adapter", ..) if attribute(inner, "cable") == Some("false") => {
                    self.changes
                        .push(plugged_in_message(&format!("in slot {}", attribute(inner, "slot").unwrap_or("0"))));
                    self.add(inner, &key(name));
                }
                _ if WRAPPERS.contains(&name) => self.add(inner, path),
                _ => self.add(inner, &key(name)),
            }
        }
    }

    /// `kind` is a ResourceType of DMTF's CIM_ResourceAllocationSettingData.
    fn add_device(&mut self, item: Node<'_, '_>, kind: &str) {
        let kind = match (kind, text(item, "ResourceSubType")) {
            ("3", _) => "processor",
            ("4", _) => "memory",
            ("5" | "6" | "20", _) => "controller",
            ("10", _) => "card",
            ("17" | "31", _) => "disk",
            ("24", _) => "video",
            (_, Some("vmware.vmci")) => "vmci",
            (_, Some("vmware.vtpm")) => "tpm",
            (_, subtype) => {
                let name = text(item, "ElementName").or(text(item, "Caption")).or(subtype).unwrap_or(kind);
                return self.changes.push(printable(&format!("its device \"{name}\" is removed")));
            }
        };
        let count = self.counts.entry(kind).or_default();
        *count += 1;
        let number = count.to_string();
        if kind == "card" && text(item, "AutomaticAllocation").and_then(flag) == Some(false) {
            self.changes.push(plugged_in_message(&number));
        }
        self.add(item, &format!("{kind}{number}"));
    }
}

fn has_text(element: Node<'_, '_>) -> bool {
    element.text().is_some_and(|text| !text.trim().is_empty())
}

fn text<'a>(element: Node<'a, '_>, name: &str) -> Option<&'a str> {
    element.children().find(|child| child.tag_name().name() == name)?.text().map(str::trim)
}
