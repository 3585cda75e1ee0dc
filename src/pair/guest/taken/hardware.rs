//! A libvirt domain for a guest of a host that has no libvirt.

/// The little that such a guest's boot depends on.
#[derive(Debug, Default)]
pub(super) struct Hardware {
    pub(super) uuid: Option<String>,
    pub(super) memory_mib: u64,
    pub(super) vcpus: u32,
    pub(super) is_q35: bool,
    pub(super) uefi: bool,
    pub(super) tpm: bool,
    pub(super) is_windows: bool,
    /// The model of its SCSI controller.
    pub(super) scsi: Option<&'static str>,
    /// The bus of each, and its place in the boot order.
    pub(super) disks: Vec<(&'static str, Option<usize>)>,
    pub(super) cards: Vec<Card>,
}

#[derive(Debug, Default)]
pub(super) struct Card {
    pub(super) model: &'static str,
    pub(super) mac: Option<String>,
    pub(super) bridge: Option<String>,
    /// On the bus where Proxmox puts it. Linux names the card after it.
    pub(super) slot: Option<usize>,
}

/// The element, if there is a value for it that needs no escaping.
fn with(value: Option<&String>, element: impl FnOnce(&String) -> String) -> String {
    value
        .filter(|it| it.chars().all(|c| c.is_ascii_alphanumeric() || ":._-".contains(c)))
        .map(element)
        .unwrap_or_default()
}

/// The bridge that leads to this bus in Proxmox's q35. The firmware numbers them by their addresses, so they come before libvirt's own.
fn bridge(bus: u8) -> String {
    let (model, address) = match bus {
        1 => ("pcie-root-port", "bus='0' slot='2' function='0' multifunction='on'".to_owned()),
        2..=4 => ("pcie-root-port", format!("bus='0' slot='2' function='{}'", bus - 1)),
        5 => ("dmi-to-pci-bridge", "bus='0' slot='2' function='4'".to_owned()),
        _ => ("pci-bridge", "bus='5' slot='1'".to_owned()),
    };
    format!("<controller type='pci' index='{bus}' model='{model}'><address type='pci' {address}/></controller>")
}

impl Hardware {
    pub(super) fn domain(&self) -> String {
        let Self { memory_mib, vcpus, .. } = self;
        let uuid = with(self.uuid.as_ref(), |uuid| format!("\n  <uuid>{uuid}</uuid>"));
        let (firmware, machine) =
            (if self.uefi { " firmware='efi'" } else { "" }, if self.is_q35 { "q35" } else { "pc" });
        let clock = if self.is_windows { "localtime" } else { "utc" };
        let devices = self.devices().join("\n    ");
        format!(
            "<domain type='kvm'>
  <name>imported</name>{uuid}
  <memory unit='MiB'>{memory_mib}</memory>
  <vcpu>{vcpus}</vcpu>
  <os{firmware}><type arch='x86_64' machine='{machine}'>hvm</type></os>
  <features><acpi/><apic/></features>
  <cpu mode='host-model'/>
  <clock offset='{clock}'/>
  <devices>
    {devices}
    <serial type='pty'/>
    <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
    <graphics type='vnc'><listen type='socket'/></graphics>
    <video><model type='vga'/></video>
    <input type='tablet' bus='usb'/>
  </devices>
</domain>
"
        )
    }

    fn devices(&self) -> Vec<String> {
        let (mut all, mut letters) = (Vec::new(), [("vd", 'a'..), ("hd", 'a'..), ("sd", 'a'..)]);
        for (number, (bus, order)) in self.disks.iter().enumerate() {
            let (start, letters) = &mut letters[["virtio", "ide"].iter().position(|it| it == bus).unwrap_or(2)];
            let target = format!("<target dev='{start}{}' bus='{bus}'/>", letters.next().unwrap_or_default());
            let boot = order.map(|place| format!("<boot order='{}'/>", place + 1)).unwrap_or_default();
            all.push(format!("<disk type='file' device='disk'><source file='/disk{number}'/>{target}{boot}</disk>"));
        }
        all.extend(self.scsi.map(|model| format!("<controller type='scsi' model='{model}'/>")));
        let bus = if self.is_q35 && self.cards.iter().any(|card| card.slot.is_some()) { 6 } else { 0 };
        all.extend((1..=bus).map(bridge));
        for Card { model, mac, bridge, slot } in &self.cards {
            let mac = with(mac.as_ref(), |mac| format!("<mac address='{mac}'/>"));
            let bridge = with(bridge.as_ref(), |bridge| format!("<source bridge='{bridge}'/>"));
            let slot = slot.map(|slot| format!("<address type='pci' bus='{bus}' slot='{slot}'/>")).unwrap_or_default();
            all.push(format!("<interface type='bridge'>{mac}{bridge}<model type='{model}'/>{slot}</interface>"));
        }
        all.extend(self.tpm.then(|| "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>".to_owned()));
        all
    }
}
