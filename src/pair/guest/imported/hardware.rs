//! Generates a libvirt domain for a guest imported from a host without libvirt.

use std::collections::BTreeSet;

use super::domain::prepare;

/// The virtual hardware that the guest had on its source host.
#[derive(Debug, Default)]
pub(super) struct Hardware {
    pub(super) uuid: Option<String>,
    /// The fields of the SMBIOS table "System Information", by libvirt's names.
    pub(super) system: Vec<(&'static str, String)>,
    pub(super) memory_mib: u64,
    pub(super) sockets: u32,
    /// Cores per socket.
    pub(super) cores: u32,
    /// `pc`, `q35`, or a version of one of the two.
    pub(super) machine: String,
    pub(super) uefi: bool,
    pub(super) secure_boot: bool,
    pub(super) tpm: bool,
    pub(super) is_windows: bool,
    pub(super) has_generation_id: bool,
    pub(super) has_local_clock: bool,
    /// The model of the SCSI controllers.
    pub(super) scsi: &'static str,
    pub(super) disks: Vec<Drive>,
    pub(super) cards: Vec<NetworkInterface>,
}

#[derive(Debug, Default)]
pub(super) struct Drive {
    pub(super) bus: &'static str,
    /// The drive's number on its bus.
    pub(super) number: usize,
    /// Position in the boot order, from 0.
    pub(super) boot: Option<usize>,
    /// Elements such as `serial` and `wwn`, from which Linux derives the disk's name in `/dev/disk/by-id`.
    pub(super) identity: Vec<(&'static str, String)>,
    pub(super) is_read_only: bool,
    pub(super) is_ssd: bool,
}

#[derive(Debug, Default)]
pub(super) struct NetworkInterface {
    pub(super) model: &'static str,
    pub(super) mac: Option<String>,
    pub(super) bridge: Option<String>,
    /// PCI slot on the bus that Proxmox uses. Linux derives the interface name from the slot.
    pub(super) slot: Option<usize>,
    /// Position in the boot order, from 0.
    pub(super) boot: Option<usize>,
    pub(super) is_unplugged: bool,
}

/// The message for a network interface with [`NetworkInterface::is_unplugged`] set.
pub(super) fn stays_unplugged(card: &str) -> String {
    format!(
        "its network interface {card} stays unplugged; to plug it in, delete its <link state=\"down\"/> from the VM's definition"
    )
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('\'', "&apos;").replace(char::is_control, " ")
}

/// The element, if there is a value for it.
fn with(value: Option<&String>, element: impl FnOnce(String) -> String) -> String {
    value.map(|it| element(escaped(it))).unwrap_or_default()
}

fn when(condition: bool, text: &str) -> &str {
    if condition { text } else { "" }
}

fn boot(place: Option<usize>) -> String {
    place.map(|place| format!("<boot order='{}'/>", place + 1)).unwrap_or_default()
}

/// The PCI bridge that leads to `bus` in Proxmox's q35 layout. The firmware numbers bridges by address, so these
/// bridges come before libvirt's own.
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
    pub(super) fn is_q35(&self) -> bool {
        self.machine.contains("q35")
    }

    /// Renders the domain. [`prepare`] adds what Windows needs, as for a guest imported from libvirt.
    pub(super) fn domain(&self) -> Result<String, String> {
        let Self { memory_mib, sockets, cores, machine, .. } = self;
        let vcpus = sockets.saturating_mul(*cores);
        let uuid = with(self.uuid.as_ref(), |uuid| format!("<uuid>{uuid}</uuid>"));
        let generation = when(self.has_generation_id, "<genid/>");
        let entry = |(name, value): &(&str, String)| format!("<entry name='{name}'>{}</entry>", escaped(value));
        let entries: String = self.system.iter().map(entry).collect();
        let system = format!("<sysinfo type='smbios'><system>{entries}</system></sysinfo>");
        let [system, smbios] = [&system, "<smbios mode='sysinfo'/>"].map(|it| when(!entries.is_empty(), it));
        let firmware = when(self.uefi, " firmware='efi'");
        let secure_boot = when(
            self.secure_boot,
            "<firmware><feature enabled='yes' name='secure-boot'/><feature enabled='yes' name='enrolled-keys'/></firmware>",
        );
        let hyperv = when(self.is_windows, "<hyperv mode='custom'/>");
        let clock = if self.has_local_clock { "localtime" } else { "utc" };
        let devices = self.devices().concat();
        prepare::edited(&format!(
            "<domain type='kvm'>
  <name>imported</name>{uuid}{generation}
  <memory unit='MiB'>{memory_mib}</memory>
  <vcpu>{vcpus}</vcpu>{system}
  <os{firmware}><type arch='x86_64' machine='{machine}'>hvm</type>{secure_boot}{smbios}</os>
  <features><acpi/><apic/>{hyperv}</features>
  <cpu mode='host-model'><topology sockets='{sockets}' cores='{cores}' threads='1'/></cpu>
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
        ))
        .map_err(|error| format!("no libvirt domain can be made of it: {error:#}"))
    }

    /// Controller, target and unit of a SCSI disk, as on Proxmox VE. Left to itself, libvirt would put the eighth disk on a new controller
    /// of another model, for which the guest may have no driver.
    fn scsi_address(&self, number: usize) -> [usize; 3] {
        match self.scsi {
            // This model has room for only seven disks.
            "lsilogic" => [number / 7, 0, number % 7],
            "vmpvscsi" => [0, number, 0],
            _ => [0, 0, number],
        }
    }

    fn devices(&self) -> Vec<String> {
        let (mut all, mut letters) = (Vec::new(), [("vd", 0), ("hd", 0), ("sd", 0)]);
        let mut controllers = BTreeSet::new();
        for (index, drive) in self.disks.iter().enumerate() {
            let Drive { bus, number, .. } = *drive;
            let (start, count) = &mut letters[["virtio", "ide"].iter().position(|it| *it == bus).unwrap_or(2)];
            // libvirt derives the position of an IDE disk from its letter.
            let letter = ('a'..='z').cycle().nth(if bus == "ide" { number } else { *count }).unwrap_or_default();
            *count += 1;
            let ssd = when(drive.is_ssd, " rotation_rate='1'");
            let mut inner = format!("<source file='/disk{index}'/><target dev='{start}{letter}' bus='{bus}'{ssd}/>");
            inner.extend(drive.identity.iter().map(|(name, value)| format!("<{name}>{}</{name}>", escaped(value))));
            inner.extend([when(drive.is_read_only, "<readonly/>"), &boot(drive.boot)]);
            if bus == "scsi" {
                let [controller, target, unit] = self.scsi_address(number);
                controllers.extend(0..=controller);
                inner += &format!(
                    "<address type='drive' controller='{controller}' bus='0' target='{target}' unit='{unit}'/>"
                );
            }
            all.push(format!("<disk type='file' device='disk'>{inner}</disk>"));
        }
        all.extend(
            controllers.iter().map(|index| format!("<controller type='scsi' index='{index}' model='{}'/>", self.scsi)),
        );
        let bus = if self.is_q35() && self.cards.iter().any(|card| card.slot.is_some()) { 6 } else { 0 };
        all.extend((1..=bus).map(bridge));
        for card in &self.cards {
            let mac = with(card.mac.as_ref(), |mac| format!("<mac address='{mac}'/>"));
            let bridge = with(card.bridge.as_ref(), |bridge| format!("<source bridge='{bridge}'/>"));
            let slot =
                card.slot.map(|slot| format!("<address type='pci' bus='{bus}' slot='{slot}'/>")).unwrap_or_default();
            let (model, link, boot) = (card.model, when(card.is_unplugged, "<link state='down'/>"), boot(card.boot));
            all.push(format!(
                "<interface type='bridge'>{mac}{bridge}<model type='{model}'/>{link}{boot}{slot}</interface>"
            ));
        }
        all.extend(self.tpm.then(|| "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>".to_owned()));
        all
    }
}
