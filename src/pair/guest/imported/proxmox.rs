//! Translates the `qm config` output of a Proxmox VE guest (qm.conf(5)). A [`Ledger`] tracks each key and each of its
//! options.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::NEW_GENERATION;
use super::candidate::{Candidate, Disk};
use super::hardware::{Drive, Hardware, NetworkInterface, stays_unplugged};
use super::ledger::{Ledger, printable};

/// The PCI slot of `net0`; `net1` to `net5` use the following slots.
const FIRST_INTERFACE_SLOT: usize = 18;
/// The newest version of a machine type that the QEMU of every supported release has.
const NEWEST_MACHINE: [u32; 2] = [7, 2];
const INTERFACE_MODELS: &str =
    "virtio e1000 e1000e vmxnet3 rtl8139 pcnet ne2k_pci i82551 i82557b i82559er e1000-82544gc e1000-82545em";

/// Proxmox's own bookkeeping, and values that mean what the pair does anyway. The name comes from `qm list`.
const IRRELEVANT: &str = "name digest meta snaptime vmstatestorage migrate_downtime migrate_speed hotplug onboot=1 acpi=1 kvm=1 tablet=1
    reboot=1 numa=0 balloon=0 freeze=0 template=0 protection=0 cpulimit=0 startdate=now serial0=socket vga=std bios=seabios arch=x86_64";
/// Disk options that describe the volume on the source host, or how the source host performs I/O.
const IRRELEVANT_OF_DISK: &str =
    "size format aio iothread replicate shared media=disk backup=1 discard=on cache=none snapshot=0 ro=0 ssd=0";

/// The options of a value such as `first,key=value`. `main` is the key that may be left out.
fn options(value: &str, main: &str) -> Ledger {
    let parts = value.split(',').map(str::trim).filter(|part| !part.is_empty());
    let mut main = Some(main);
    parts
        .map(|part| part.split_once('=').unwrap_or_else(|| main.take().map_or((part, ""), |key| (key, part))))
        .collect()
}

fn positive<T: std::str::FromStr + Default + PartialOrd>(text: &str) -> Option<T> {
    text.parse().ok().filter(|number| *number > T::default())
}

/// The major and minor number of a version such as `8.1.2`.
fn version(text: &str) -> Option<[u32; 2]> {
    let mut numbers = text.split(['.', '+']).map(|number| number.parse().ok());
    Some([numbers.next()??, numbers.next()??])
}

/// Fills in the definition, the disks without their sizes, the changes and the obstacles.
pub fn describe(guest: &mut Candidate, config: &str) {
    // Snapshots and pending changes follow in sections of their own. Comments are the guest's notes.
    let lines = config.trim_start_matches('\u{feff}').lines().map(str::trim).take_while(|line| !line.starts_with('['));
    let settings = lines.filter(|line| !line.is_empty()).map(|line| match line.split_once(':') {
        _ if line.starts_with('#') => ("description", ""),
        Some((key, value)) => (key.trim(), value.trim()),
        None => (line, ""),
    });
    let mut reader = Reader { all: settings.collect(), guest, hardware: Hardware::default() };
    reader.system();
    reader.machine();
    reader.firmware();
    let order = reader.boot_order();
    reader.disks(&order);
    reader.interfaces(&order);
    reader.left_behind();
    let Reader { all, guest, hardware } = reader;
    guest.changes.extend(all.report("its", IRRELEVANT));
    match hardware.domain() {
        Ok(domain) => guest.definition = domain,
        Err(why) => guest.obstacles.push(why),
    }
}

struct Reader<'a> {
    all: Ledger,
    guest: &'a mut Candidate,
    hardware: Hardware,
}

impl Reader<'_> {
    fn report_change(&mut self, change: &str) {
        self.guest.changes.push(printable(change));
    }

    /// Removes a key from the ledger and returns its options. The caller must pass the options to [`Self::close`].
    fn open(&mut self, key: &str, main: &str) -> Ledger {
        options(&self.all.take(key).unwrap_or_default(), main)
    }

    /// Reports the options that were not consumed.
    fn close(&mut self, key: &str, options: Ledger, irrelevant: &str) {
        self.guest.changes.extend(options.report(&format!("its {key}"), irrelevant));
    }

    /// The numbers of the keys `net0`, `net1` and so on.
    fn numbers(&self, kind: &str) -> Vec<usize> {
        (0..256).filter(|number| self.all.peek(&format!("{kind}{number}")).is_some()).collect()
    }

    /// Memory, processors, clock and identity.
    fn system(&mut self) {
        let mut memory = self.open("memory", "current");
        self.hardware.memory_mib = memory.take_with("current", positive).unwrap_or(512);
        self.close("memory", memory, "");
        let Self { all, hardware, .. } = self;
        [hardware.sockets, hardware.cores] =
            ["sockets", "cores"].map(|key| all.take_with(key, positive::<u16>).map_or(1, u32::from));
        hardware.is_windows = all.take("ostype").is_some_and(|system| system.starts_with('w'));
        hardware.has_local_clock = all.take_flag("localtime").unwrap_or(hardware.is_windows);
        hardware.has_generation_id = all.take("vmgenid").is_some_and(|id| id != "0");
        if self.hardware.is_windows && self.hardware.has_generation_id {
            self.report_change(NEW_GENERATION);
        }
        if self.hardware.is_windows && self.hardware.sockets > 1 {
            self.report_change(&format!("the cores of its {} sockets are put into one socket", self.hardware.sockets));
        }
        let mut cpu = self.open("cpu", "cputype");
        if let Some(model) = cpu.take("cputype") {
            self.report_change(&format!("its processor type {model} becomes the pair's processor model"));
        }
        self.close("cpu", cpu, "");
        // Every imported guest has the agent's channel.
        let agent = self.open("agent", "enabled");
        self.close("agent", agent, "enabled fstrim_cloned_disks type=virtio");

        let mut smbios = self.open("smbios1", "");
        let is_uuid = |text: &&str| text.len() == 36 && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
        self.hardware.uuid = smbios.take_with("uuid", |text| Some(text).filter(is_uuid).map(str::to_owned));
        let is_encoded = smbios.take_flag("base64") == Some(true);
        let decoded = |text: &str| {
            let text = if is_encoded { String::from_utf8(STANDARD.decode(text).ok()?).ok()? } else { text.to_owned() };
            (!text.contains(char::is_control)).then_some(text)
        };
        for field in ["manufacturer", "product", "version", "serial", "sku", "family"] {
            self.hardware.system.extend(smbios.take_with(field, decoded).map(|text| (field, text)));
        }
        self.close("smbios1", smbios, "");
    }

    fn machine(&mut self) {
        if let Some(arch) = self.all.take_with("arch", |arch| (arch != "x86_64").then(|| printable(arch))) {
            self.guest.obstacles.push(format!("it is a guest for {arch}, and the nodes are x86_64"));
        }
        let mut machine = self.open("machine", "type");
        let given = machine.take("type").unwrap_or_default();
        self.close("machine", machine, "");
        let (alias, family) = if given.contains("q35") { ("q35", "pc-q35") } else { ("pc", "pc-i440fx") };
        // Proxmox pins a Windows guest's machine version even if the configuration names none, because Windows treats
        // the devices of another version as new hardware.
        let created = options(self.all.peek("meta").unwrap_or_default(), "").take_with("creation-qemu", version);
        let implied = self.hardware.is_windows.then(|| created.filter(|it| *it >= [9, 1]).unwrap_or([5, 1]));
        self.hardware.machine = alias.to_owned();
        match given.rsplit('-').next().and_then(version).or(implied) {
            Some([major, minor]) if ([2, 4]..=NEWEST_MACHINE).contains(&[major, minor]) => {
                self.hardware.machine = format!("{family}-{major}.{minor}");
            }
            Some([major, minor]) => self.report_change(&format!(
                "its machine type {family}-{major}.{minor} becomes the version of the nodes' QEMU; Windows may then find a new network interface, \
                 without its fixed address"
            )),
            None if ["", alias].contains(&given.as_str()) => {}
            None => self.report_change(&format!("its machine type {given} becomes {alias}")),
        }
    }

    fn firmware(&mut self) {
        self.hardware.uefi = self.all.take_with("bios", |kind| (kind == "ovmf").then_some(())).is_some();
        if self.hardware.uefi {
            let mut store = self.open("efidisk0", "file");
            let (volume, kind) = (store.take("file"), store.take("efitype"));
            self.guest.uefi_variables = volume.filter(|_| kind.as_deref() == Some("4m"));
            // Proxmox enrolls no keys in the smaller variable store.
            if store.take_flag("pre-enrolled-keys") == Some(true) && self.guest.uefi_variables.is_some() {
                self.hardware.secure_boot = self.hardware.is_q35();
                if !self.hardware.secure_boot {
                    self.report_change(
                        "it keeps its Secure Boot keys, but only the chipset q35 gets the firmware that protects them",
                    );
                }
            }
            self.close("efidisk0", store, "size format ms-cert");
        }
        self.hardware.tpm = self.all.peek("tpmstate0").is_some();
        let state = self.open("tpmstate0", "file");
        self.close("tpmstate0", state, "file size format version=v2.0");
    }

    /// The guest's boot devices, in order.
    fn boot_order(&mut self) -> Vec<String> {
        let mut boot = self.open("boot", "legacy");
        let disk = self.all.take("bootdisk");
        let order = boot.take("order").or(disk).unwrap_or_default();
        // The older notation has a letter for each kind of device: `c` is the disk, and `d` a CD, which is left behind.
        boot.take_with("legacy", |letters| letters.trim_start_matches('d').starts_with('c').then_some(()));
        self.close("boot", boot, "");
        order.split(';').map(str::to_owned).collect()
    }

    fn disks(&mut self, order: &[String]) {
        let model = |name: &str| match name {
            "virtio-scsi-pci" | "virtio-scsi-single" => Some("virtio-scsi"),
            "pvscsi" => Some("vmpvscsi"),
            "megasas" => Some("lsisas1078"),
            "lsi" => Some("lsilogic"),
            _ => None,
        };
        self.hardware.scsi = self.all.take_with("scsihw", model).unwrap_or("lsilogic");
        for bus in ["scsi", "virtio", "sata", "ide"] {
            for number in self.numbers(bus) {
                let device = format!("{bus}{number}");
                let mut own = self.open(&device, "file");
                let volume = own.take("file").or_else(|| own.take("volume")).unwrap_or_default();
                if own.peek("media") == Some("cdrom") {
                    self.report_change(&match volume.as_str() {
                        "none" => format!("its empty CD drive {device} is removed"),
                        _ => format!("its CD {volume} is left behind"),
                    });
                    continue;
                }
                if volume.starts_with('/') {
                    self.guest.obstacles.push(format!("its {device} is a device of that host; move it to a storage"));
                }
                let boot = order.iter().position(|it| *it == device);
                self.hardware.disks.push(Drive { boot, ..drive(bus, number, self.hardware.is_q35(), &mut own) });
                let ending = volume.rsplit('.').next().filter(|it| ["qcow2", "vmdk"].contains(it));
                let format = own.peek("format").or(ending).unwrap_or("raw").to_owned();
                self.close(&device, own, IRRELEVANT_OF_DISK);
                self.guest.disks.push(Disk { volume, format, device, bytes: 0 });
            }
        }
    }

    fn interfaces(&mut self, order: &[String]) {
        for number in self.numbers("net") {
            let device = format!("net{number}");
            let mut own = self.open(&device, "model");
            // `virtio=ADDRESS` is short for `model=virtio,macaddr=ADDRESS`.
            let short = INTERFACE_MODELS.split(' ').find_map(|model| Some((model, own.take(model)?)));
            let long = own.take_with("model", |name| INTERFACE_MODELS.split(' ').find(|model| *model == name));
            let model = short.as_ref().map(|(model, _)| *model).or(long);
            let is_mac = |value: &&str| value.matches(':').count() == 5;
            let other = own.keys().iter().find_map(|key| own.peek(key).filter(is_mac)).map(str::to_owned);
            let mac = own.take("macaddr").or(short.map(|(_, mac)| mac)).or(other);
            if model.is_none() {
                self.report_change(&format!("its network interface {device} becomes an e1000"));
            }
            let mut bridge = own.take("bridge");
            // On a bridge of the same name, a tagged interface would end up in the untagged network. Removing the
            // bridge forces the user to name one.
            if let Some(tag) = own.take("tag") {
                let bridge = bridge.take().unwrap_or_default();
                self.report_change(&format!("its network interface {device} was in VLAN {tag} of {bridge}; the pair adds no tag, so its bridge has to be in that VLAN"));
            }
            let slot = (number < 6).then_some(FIRST_INTERFACE_SLOT + number);
            if slot.is_none() {
                self.report_change(&format!("its network interface {device} may get another name in the guest"));
            }
            if own.take_flag("firewall") == Some(true) {
                self.report_change(&format!("Proxmox's firewall no longer guards {device}"));
            }
            let is_unplugged = own.take_flag("link_down") == Some(true);
            self.guest.changes.extend(is_unplugged.then(|| stays_unplugged(&device)));
            self.close(&device, own, "mtu=1500");
            let boot = order.iter().position(|it| *it == device);
            self.hardware.cards.push(NetworkInterface {
                model: model.unwrap_or("e1000"),
                mac,
                bridge,
                slot,
                boot,
                is_unplugged,
            });
        }
    }

    /// Reports the keys that need a more specific message than the ledger's generic one.
    fn left_behind(&mut self) {
        for key in self.all.keys() {
            let value = printable(self.all.peek(&key).unwrap_or_default());
            let Candidate { id, obstacles, changes, is_disabled, .. } = &mut *self.guest;
            match key.trim_end_matches(|c: char| c.is_ascii_digit()) {
                "ha" => obstacles.push(format!("Proxmox would start it again: ha-manager remove vm:{id}")),
                // hapair's own cut-over set this lock.
                "lock" if *is_disabled => {}
                "lock" => obstacles.push(format!("it is locked ({value}); wait for that, or resume it")),
                "hostpci" | "virtiofs" => obstacles.push(format!("its {key} belongs to that host; remove it")),
                "unused" | "usb" | "args" | "hookscript" => changes.push(format!("its {key} is left behind: {value}")),
                "parent" => changes.push("its snapshots are left behind".to_owned()),
                "description" => changes.push("its notes are left behind".to_owned()),
                _ => continue,
            }
            self.all.take(&key);
        }
    }
}

/// Builds a drive with the options that libvirt can express on the drive's bus.
fn drive(bus: &'static str, number: usize, is_q35: bool, own: &mut Ledger) -> Drive {
    // QEMU numbers all ATA disk positions consecutively, two per port. The chipset's ports come before the ports of
    // Proxmox's SATA controller.
    let ata = |place: usize| Some(format!("QM{:05}", place + 1));
    let default_serial = match (bus, is_q35) {
        ("scsi", _) => Some(format!("drive-scsi{number}")),
        ("sata", true) => ata(12 + 2 * number),
        ("sata", false) => ata(4 + 2 * number),
        ("ide", true) => ata(2 * (number / 2 + number % 2 * 2)),
        ("ide", false) => ata(number),
        _ => None,
    };
    let bus = if bus == "ide" && is_q35 { "sata" } else { bus };
    // libvirt refuses other characters, or passes them on with a backslash.
    let plain =
        |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)).then(|| text.to_owned());
    let mut identity = Vec::from_iter(own.take_with("serial", plain).or(default_serial).map(|it| ("serial", it)));
    let others: &[&'static str] = match bus {
        "scsi" => &["wwn", "vendor", "product"],
        "ide" => &["wwn"],
        _ => &[],
    };
    identity.extend(others.iter().filter_map(|name| Some((*name, own.take_with(name, plain)?))));
    let is_read_only = ["scsi", "virtio"].contains(&bus) && own.take_flag("ro") == Some(true);
    let is_ssd = bus != "virtio" && own.take_flag("ssd") == Some(true);
    Drive { bus, number, boot: None, identity, is_read_only, is_ssd }
}
