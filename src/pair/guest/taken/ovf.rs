//! The descriptor of an OVA (DMTF DSP0243), with the extensions of VMware and VirtualBox for the firmware.

use roxmltree::{Document, Node};

use super::Described;

/// What it says about the guest, without its disks.
///
/// # Errors
/// When it is not XML, or gives the memory in an unknown unit.
pub fn describe(text: &str) -> Result<Described, String> {
    let document = Document::parse(text).map_err(|error| format!("its descriptor can't be read: {error}"))?;
    let mut guest = Described::default();
    for node in document.descendants() {
        let value = |name| node.children().find(|child| child.tag_name().name() == name)?.text().map(str::trim);
        let quantity = value("VirtualQuantity").and_then(|number| number.parse::<u64>().ok());
        match (node.tag_name().name(), value("ResourceType")) {
            ("Config", _) if attribute(node, "key") == Some("firmware") => {
                guest.uefi = attribute(node, "value") == Some("efi");
            }
            ("Firmware", _) => guest.uefi = attribute(node, "type").is_some_and(|kind| kind.starts_with("EFI")),
            // Of several configurations, the first one counts.
            (_, Some("3")) => guest.vcpus = guest.vcpus.or(quantity.and_then(|count| count.try_into().ok())),
            (_, Some("4")) if guest.memory_mib.is_none() => {
                let unit = unit(value("AllocationUnits").unwrap_or("MB"))?;
                guest.memory_mib = quantity.map(|count| count.saturating_mul(unit) >> 20);
            }
            (_, Some("10")) => guest.interfaces.push((None, value("Address").map(str::to_ascii_lowercase))),
            _ => {}
        }
    }
    Ok(guest)
}

/// In any namespace.
fn attribute<'a>(node: Node<'a, '_>, name: &str) -> Option<&'a str> {
    node.attributes().find(|attribute| attribute.name() == name).map(|attribute| attribute.value())
}

/// In bytes.
fn unit(name: &str) -> Result<u64, String> {
    match name.replace(' ', "").to_ascii_lowercase().as_str() {
        "byte" | "bytes" => Ok(1),
        "byte*2^10" | "kb" | "kilobytes" => Ok(1 << 10),
        "byte*2^20" | "mb" | "megabytes" => Ok(1 << 20),
        "byte*2^30" | "gb" | "gigabytes" => Ok(1 << 30),
        _ => Err(format!("its descriptor gives the memory in an unknown unit, {name}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
