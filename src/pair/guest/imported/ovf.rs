//! The descriptor of an OVA (DMTF DSP0243), with the extensions of VMware and VirtualBox for the firmware.

mod unkept;

use std::collections::HashSet;

use roxmltree::Node;

use super::{GuestDescription, vmx};
use crate::pair::guest::xml;

/// Describes the guest, without its disks. Fails if the descriptor is not XML, or gives the memory in an unknown unit.
pub fn describe(text: &str) -> Result<GuestDescription, String> {
    let document = xml::parse(text).map_err(|error| format!("its descriptor can't be read: {error}"))?;
    let (mut guest, mut adapters) = (GuestDescription::default(), Vec::new());
    for node in document.descendants() {
        let value = |name| node.children().find(|child| child.tag_name().name() == name)?.text().map(str::trim);
        let quantity = value("VirtualQuantity").and_then(|number| number.parse::<u64>().ok());
        match (node.tag_name().name(), value("ResourceType")) {
            ("Config", _) if attribute(node, "key") == Some("firmware") => {
                guest.uefi = attribute(node, "value") == Some("efi");
            }
            ("Config" | "ExtraConfig", _) if attribute(node, "key").is_some_and(is_secure_boot) => {
                guest.secure_boot |= attribute(node, "value").is_some_and(|it| it.eq_ignore_ascii_case("true"));
            }
            ("Firmware", _) => guest.uefi = attribute(node, "type").is_some_and(|kind| kind.starts_with("EFI")),
            ("OperatingSystemSection", _) => {
                let texts = ["OSType", "Description"].map(value).into_iter().chain([attribute(node, "osType")]);
                let is_windows = |text: String| text.starts_with("win") || text.starts_with("microsoft windows");
                guest.is_foreign_windows = texts.flatten().map(str::to_lowercase).any(is_windows);
            }
            ("TrustedPlatformModule", _) if attribute(node, "type") != Some("None") => guest.packages.push("tpm"),
            _ if value("ResourceSubType") == Some("vmware.vtpm") => guest.packages.push("tpm"),
            ("Adapter", _) if attribute(node, "enabled") == Some("true") => {
                adapters.push(attribute(node, "MACAddress"));
            }
            // If there are several configurations, the first one wins.
            (_, Some("3")) => guest.vcpus = guest.vcpus.or(quantity.and_then(|count| count.try_into().ok())),
            (_, Some("4")) if guest.memory_mib.is_none() => {
                let unit = unit(value("AllocationUnits").unwrap_or("MB"))?;
                guest.memory_mib = quantity.map(|count| count.saturating_mul(unit) >> 20);
            }
            (_, Some("10")) => guest.interfaces.push((None, value("Address").map(str::to_ascii_lowercase))),
            _ => {}
        }
    }
    // VirtualBox has the addresses in a section of its own, without colons.
    guest.interfaces.resize(guest.interfaces.len().max(adapters.len()), (None, None));
    for ((_, mac), digits) in guest.interfaces.iter_mut().zip(adapters) {
        let bytes: Option<Vec<&str>> = (0..6).map(|index| digits?.get(2 * index..2 * index + 2)).collect();
        *mac = mac.take().or(bytes.map(|bytes| bytes.join(":").to_lowercase()));
    }
    guest.changes = unkept::changes(document.root_element());
    guest.changes.extend(vmx::new_hardware(&guest));
    Ok(guest)
}

fn is_secure_boot(key: &str) -> bool {
    ["uefi.secureBoot.enabled", "bootOptions.efiSecureBootEnabled"].iter().any(|it| it.eq_ignore_ascii_case(key))
}

/// A disk of the guest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Disk {
    /// A disk stored in the file with this name.
    File(String),
    /// An empty disk of this size in bytes.
    Empty(u64),
}

/// The guest's disks in drive order, followed by disks not attached to a drive. Fails if the descriptor is not XML, or
/// refers to a file that it does not list.
pub fn disks(text: &str) -> Result<Vec<Disk>, String> {
    let document = xml::parse(text).map_err(|error| format!("its descriptor can't be read: {error}"))?;
    let named = |name: &'static str| document.descendants().filter(move |node| node.tag_name().name() == name);
    let file = |id: &str| {
        let name =
            named("File").find(|file| attribute(*file, "id") == Some(id)).and_then(|file| attribute(file, "href"));
        name.map(|name| Disk::File(name.to_owned())).ok_or_else(|| format!("its descriptor lacks the file {id}"))
    };
    let listed = |disk: Node<'_, '_>| {
        if let Some(id) = attribute(disk, "fileRef") {
            return file(id);
        }
        let count = attribute(disk, "capacity").and_then(|count| count.parse::<u64>().ok());
        let count = count.ok_or("its descriptor has an empty disk without a size")?;
        Ok(Disk::Empty(count.saturating_mul(unit(attribute(disk, "capacityAllocationUnits").unwrap_or("byte"))?)))
    };
    let mut unused: Vec<Node<'_, '_>> = named("Disk").filter(|disk| attribute(*disk, "diskId").is_some()).collect();
    let (mut disks, mut seen) = (Vec::new(), HashSet::new());
    // Several configurations may have the same drive.
    for drive in named("HostResource").filter(|drive| seen.insert(drive.text())) {
        let target = drive.text().unwrap_or_default().trim();
        let (kind, id) = target.rsplit_once('/').unwrap_or(("", target));
        let (key, is_file) = if kind.ends_with("file") { ("fileRef", true) } else { ("diskId", false) };
        let is_hard_disk =
            drive.parent().into_iter().flat_map(|item| item.children()).any(|it| {
                it.tag_name().name() == "ResourceType" && matches!(it.text().map(str::trim), Some("17" | "31"))
            });
        match unused.iter().position(|disk| attribute(*disk, key) == Some(id)) {
            Some(index) => disks.push(listed(unused.remove(index))?),
            None if is_hard_disk && is_file => disks.push(file(id)?),
            None if is_hard_disk && !id.is_empty() => return Err(format!("its descriptor lacks the disk {id}")),
            None => {}
        }
    }
    disks.into_iter().map(Ok).chain(unused.into_iter().map(listed)).collect()
}

/// The value of an attribute, in any namespace.
fn attribute<'a>(node: Node<'a, '_>, name: &str) -> Option<&'a str> {
    node.attributes().find(|attribute| attribute.name() == name).map(|attribute| attribute.value())
}

/// The size of an allocation unit in bytes.
fn unit(name: &str) -> Result<u64, String> {
    match name.replace(' ', "").to_ascii_lowercase().as_str() {
        "byte" | "bytes" => Ok(1),
        "byte*2^10" | "kb" | "kilobytes" => Ok(1 << 10),
        "byte*2^20" | "mb" | "megabytes" => Ok(1 << 20),
        "byte*2^30" | "gb" | "gigabytes" => Ok(1 << 30),
        _ => Err(format!("its descriptor gives a size in an unknown unit, {name}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_disks_come_in_the_order_of_their_drives() {
        let text = "<Envelope xmlns:o='urn:ovf'><File o:id='f1' o:href='data.vmdk'/><File o:id='f2' o:href='root.vmdk'/>
            <Disk o:diskId='c' o:capacity='2' o:capacityAllocationUnits='byte * 2^30'/>
            <Disk o:diskId='b' o:fileRef='f1'/><Disk o:diskId='a' o:fileRef='f2'/>
            <Item><HostResource>ovf:/disk/a</HostResource></Item><Item><HostResource>/disk/b</HostResource></Item></Envelope>";
        let file = |name: &str| Disk::File(name.to_owned());
        assert_eq!(disks(text), Ok(vec![file("root.vmdk"), file("data.vmdk"), Disk::Empty(2 << 30)]));
        assert!(disks(&text.replace("o:id='f2'", "o:id='f3'")).is_err_and(|why| why.contains("f2")));
    }

    #[test]
    fn no_hard_disk_is_left_out_and_no_cd_is_taken_for_one() {
        let with = |kind: u8, target: &str| {
            disks(&format!(
                "<Envelope><File id='f1' href='a'/><File id='f2' href='b'/><Disk diskId='d' fileRef='f1'/>
                <Item><ResourceType>{kind}</ResourceType><HostResource>{target}</HostResource></Item></Envelope>"
            ))
        };
        let files = |names: &str| Ok(names.chars().map(|name| Disk::File(name.into())).collect());
        assert_eq!(
            [with(17, "/file/f2"), with(17, "ovf:/file/f1"), with(15, "ovf:/file/f2")],
            ["ba", "a", "a"].map(files)
        );
        assert!(with(17, "ovf:/disk/e").is_err() && with(31, "ovf:/file/f3").is_err());
    }

    #[test]
    fn a_descriptor_gives_firmware_memory_processors_and_cards() {
        let text = "<Envelope xmlns='urn:ovf' xmlns:r='urn:rasd' xmlns:vmw='urn:vmw'>
            <Item><r:ResourceType>3</r:ResourceType><r:VirtualQuantity>4</r:VirtualQuantity></Item>
            <Item><r:AllocationUnits>byte * 2^30</r:AllocationUnits><r:ResourceType>4</r:ResourceType>
              <r:VirtualQuantity>2</r:VirtualQuantity></Item>
            <EthernetPortItem><r:Address>00:50:56:AA:00:01</r:Address><r:ResourceType>10</r:ResourceType></EthernetPortItem>
            <vmw:Config vmw:key='firmware' vmw:value='efi'/></Envelope>";
        let guest = describe(text).expect("a guest");
        assert_eq!((guest.vcpus, guest.memory_mib, guest.uefi), (Some(4), Some(2048), true));
        assert_eq!(guest.interfaces, [(None, Some("00:50:56:aa:00:01".to_owned()))]);
        assert!(describe(&text.replace("2^30", "9")).is_err_and(|why| why.contains("byte * 9")));
    }

    #[test]
    fn windows_a_tpm_and_the_addresses_of_virtualbox_are_found() {
        let read = |inner: &str| describe(&format!("<Envelope>{inner}</Envelope>")).expect("a descriptor");
        for (system, is_windows) in
            [("osType='winXPProGuest'>", true), ("><OSType>Windows11_64</OSType>", true), ("osType='darwin'>", false)]
        {
            let guest = read(&format!("<OperatingSystemSection {system}</OperatingSystemSection>"));
            assert_eq!(guest.is_foreign_windows, is_windows, "{system}");
        }
        let guest = read(
            "<Adapter MACAddress='080027000001'/><Adapter enabled='true' MACAddress='0800270000AB'/><TrustedPlatformModule type='v2_0'/>",
        );
        assert_eq!(
            (guest.interfaces, guest.packages),
            (vec![(None, Some("08:00:27:00:00:ab".to_owned()))], vec!["tpm"])
        );
    }
}
