//! Reads the list `vms`.

use std::collections::HashMap;

use super::{Disk, Firmware, Image, Interface, TextFile, Vm, VmSource};
use crate::answers::load::read::{Located, Reader, Section};
use crate::answers::load::{form, net, size, value};
use crate::answers::tree::Value;
use crate::answers::{MAIN_POOL, Schedule};

/// The limit on disks per VM. More disks can't each be named with a letter.
const MAX_DISKS: usize = 16;

impl Reader<'_> {
    pub(in crate::answers) fn vms(&mut self, file: &Section<'_>, is_xen: bool) -> Option<Vec<Vm>> {
        let sections = if file.has("vms") { self.sections(file, "vms")? } else { Vec::new() };
        if sections.is_empty() {
            self.warn(file.place("vms"), "vms", "there are no VMs; the pair is set up without any");
        }
        let (mut vms, mut names) = (Vec::new(), Vec::new());
        let mut seen: HashMap<String, String> = HashMap::new();
        let mut macs: HashMap<String, String> = HashMap::new();
        for section in &sections {
            let name = self.read(section, "name", value::vm_name);
            self.check_unique_mac(section, &mut macs);
            names.push(name.as_ref().map(|got| got.value.clone()));
            let vm = self.vm(section, name.as_ref().map(|got| got.value.clone()), &mut macs);
            let check = self.guest_check(section, !is_xen);
            let backup = self.one_of(section, "backup", &form::SCHEDULE);
            if backup.is_some_and(|it| it != Schedule::Never) && !file.has("backup") {
                self.warn(
                    section.place("backup"),
                    &section.path_of("backup"),
                    "has no effect without the section `backup`",
                );
            }
            let disk_policy = self.disk_policy(section);
            vms.push(vm.map(|vm| Vm { check, backup, disk_policy, ..vm }));
            let Some(name) = name else { continue };
            if let Some(first) = seen.get(&name.value) {
                self.refuse(&name, format!("is the same as {first}; give each VM its own name"));
            }
            if self.names.iter().flatten().any(|node| *node == name.value) {
                self.refuse(&name, "is also the name of a node; give the VM another name");
            }
            seen.entry(name.value).or_insert(name.path);
        }
        let orders = self.start_orders(&sections, &names);
        vms.into_iter().zip(orders).map(|(vm, order)| Some(Vm { order, ..vm? })).collect()
    }

    /// Refuses a duplicate MAC address: two interfaces with the same address would receive each other's packets.
    fn check_unique_mac(&mut self, section: &Section<'_>, macs: &mut HashMap<String, String>) {
        let Some(entry) = section.entry("mac") else { return };
        // An invalid address is reported where the VM is read.
        let Value::Scalar(text) = &entry.value.value else { return };
        let Ok(mac) = value::mac(text) else { return };
        if let Some(first) = macs.get(&mac) {
            let message = format!("is the same as {first}; give each network interface its own address");
            self.problem(entry.at, section.path_of("mac"), message);
        }
        macs.entry(mac).or_insert_with(|| section.path_of("mac"));
    }

    fn vm(&mut self, section: &Section<'_>, name: Option<String>, macs: &mut HashMap<String, String>) -> Option<Vm> {
        let prefer = self.read(section, "prefer", net::host_label);
        if let (Some(got), [Some(a), Some(b)]) = (&prefer, &self.names)
            && got.value != *a
            && got.value != *b
        {
            self.refuse(got, format!("{} is not the name of a node; use {a} or {b}", value::quote(&got.value)));
        }
        let prefer = prefer.map(|got| got.value);
        let shutdown_timeout =
            self.take(section, "shutdown_timeout", value::timeout).filter(|seconds| *seconds != Vm::SHUTDOWN_TIMEOUT);
        if section.has("config") {
            self.exclude(
                section,
                "config",
                &super::hardware_keys().collect::<Vec<_>>(),
                ", which already sets it; delete one of the two",
            );
            let path = self.take(section, "config", value::config);
            return Some(Vm { prefer, shutdown_timeout, ..Vm::new(name?, VmSource::Config { path: path? }) });
        }
        let memory_mib = self.take(section, "memory", size::vm_memory);
        let vcpus = self.take(section, "vcpus", value::vcpus);
        let firmware = self.one_of(section, "firmware", &form::FIRMWARE);
        let variables = self.read(section, "uefi_variables", value::from);
        if let (Some(got), Some(Firmware::Bios)) = (&variables, firmware) {
            self.refuse(got, "has no effect without `firmware: uefi`; add it, or delete this line");
        }
        let uefi_variables = match variables {
            Some(got) => Some(self.origin(&got)?),
            None => None,
        };
        let definition = match self.read(section, "definition", value::line) {
            Some(got) => Some(self.text_file(got)?),
            None => None,
        };
        let pool = self.take(section, "pool", value::pool);
        let mut disks = if section.has("disks") {
            self.exclude(
                section,
                "disks",
                &["disk", "image", "from", "sha256", "member", "format", "other_files"],
                ", which lists every disk; move it there",
            );
            self.disks(section)
        } else {
            self.disk(section, "disk").map(|disk| vec![disk])
        };
        for disk in disks.iter_mut().flatten() {
            disk.pool = disk.pool.take().or_else(|| pool.clone()).filter(|pool| pool != MAIN_POOL);
        }
        let interfaces = if section.has("interfaces") {
            self.exclude(
                section,
                "interfaces",
                &["bridge", "mac"],
                ", which lists every network interface; move it there",
            );
            self.interfaces(section, macs)
        } else {
            self.interface(section)
        };
        let (provisioning, devices) = (self.provisioning(section), self.devices(section));
        let source = VmSource::Made {
            memory_mib: memory_mib?,
            vcpus: vcpus?,
            firmware: firmware?,
            uefi_variables,
            definition,
            disks: disks?,
            interfaces: interfaces?,
        };
        Some(Vm { prefer, shutdown_timeout, provisioning: provisioning?, devices: devices?, ..Vm::new(name?, source) })
    }

    pub(in crate::answers) fn text_file(&mut self, got: Located<String>) -> Option<TextFile> {
        match self.references.file(&got.value) {
            Ok(text) => Some(TextFile { path: got.value, text }),
            Err(message) => {
                self.problem(got.at, got.path, message);
                None
            }
        }
    }

    /// Reports keys that can't be given together with `key`.
    pub(crate) fn exclude(&mut self, section: &Section<'_>, key: &str, others: &[&str], why: &str) {
        for other in others {
            if let Some(entry) = section.entry(other) {
                self.problem(entry.at, section.path_of(other), format!("can't be combined with `{key}`{why}"));
            }
        }
    }

    fn disks(&mut self, section: &Section<'_>) -> Option<Vec<Disk>> {
        let sections = self.sections(section, "disks")?;
        if sections.is_empty() || sections.len() > MAX_DISKS {
            let message = format!("lists {} disks; a VM has 1 to {MAX_DISKS}", sections.len());
            self.problem(section.place("disks"), section.path_of("disks"), message);
            return None;
        }
        let mut disks = Vec::new();
        for (n, disk) in sections.iter().enumerate() {
            if !disk.has("size") && !disk.has("from") {
                self.missing(disk, "size", "only a disk with `from` gets its size from its image");
            }
            let read = self.disk(disk, "size");
            if n > 0 && matches!(read, Some(Disk { image: Image::Demo, .. })) {
                let message =
                    "only the first disk can be that of the demo guest; write blank, file:/path, or use `from`";
                self.problem(disk.at, disk.path_of("image"), message);
            }
            let number = self.take(disk, "number", value::disk_number);
            let pool = self.take(disk, "pool", value::pool);
            let skips_backup = self.take(disk, "backup", value::flag) == Some(false);
            if n == 0 && skips_backup {
                let message = "the guest boots from this disk, so a backup needs it; to back up no disk, set the VM's `backup` to `never`";
                self.problem(disk.place("backup"), disk.path_of("backup"), message);
            }
            disks.push(read.map(|read| Disk { number, pool, skips_backup, ..read }));
        }
        disks.into_iter().collect()
    }

    /// Reads a disk whose size is at `key`.
    fn disk(&mut self, section: &Section<'_>, key: &str) -> Option<Disk> {
        let bytes = self.take(section, key, size::disk);
        if !section.has("from") {
            for entry in ["sha256", "member", "format", "other_files"].into_iter().filter_map(|key| section.entry(key))
            {
                self.problem(entry.at, section.path_of(&entry.key), "has no effect without `from`; delete this line");
            }
            return Some(Disk::new(bytes?, self.take(section, "image", value::image)?));
        }
        let origin = self.image_origin(section);
        self.exclude(section, "from", &["image"], "; delete one of the two");
        if self.legacy {
            let at = section.entry("from").map_or(section.at, |entry| entry.value.at);
            self.problem(
                at,
                section.path_of("from"),
                "ubuntu-7.10 has no tools for that; use `image` with a raw disk image",
            );
        }
        let bytes = if section.has(key) { bytes } else { Some(0) };
        Some(Disk::new(bytes?, Image::From(origin?)))
    }

    fn interfaces(&mut self, section: &Section<'_>, macs: &mut HashMap<String, String>) -> Option<Vec<Interface>> {
        let mut interfaces = Vec::new();
        for interface in &self.sections(section, "interfaces")? {
            self.check_unique_mac(interface, macs);
            let bridge = self.read(interface, "bridge", value::bridge);
            if let Some(got @ Located { value: None, .. }) = &bridge {
                self.refuse(got, "a network interface needs a bridge; to have no interface, delete this item");
            }
            let mac = self.take(interface, "mac", value::mac);
            let pci_bus = self.take(interface, "pci_bus", value::pci_bus);
            interfaces.push(bridge.and_then(|got| got.value).map(|bridge| Interface { bridge, mac, pci_bus }));
        }
        interfaces.into_iter().collect()
    }

    /// Reads the VM's single network interface, if it has one.
    fn interface(&mut self, section: &Section<'_>) -> Option<Vec<Interface>> {
        let bridge = self.take(section, "bridge", value::bridge);
        let mac = self.read(section, "mac", value::mac);
        if let (Some(got), Some(None)) = (&mac, &bridge) {
            self.refuse(got, "has no effect without a `bridge`; add one, or delete this line");
        }
        let mac = mac.map(|got| got.value);
        Some(bridge?.map(|bridge| Interface { bridge, mac, pci_bus: None }).into_iter().collect())
    }
}
