//! Builds the answers entry of a VM that is derived from another VM: restored from a backup, or cloned.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::answers::{Answers, edit};
use crate::command::answers_file::{with_disk, with_vm};

/// The settings needed to recreate an identical VM on another pair. Backups store them as JSON.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Description {
    /// The VM's keys and values in the answers file.
    pub keys: Vec<(String, String)>,
    /// Content of the VM's `definition` or `user_data` file.
    pub file: Option<String>,
    /// `xen` or `kvm`.
    pub hypervisor: String,
    /// Whether the VM's volumes were DRBD devices.
    pub mirrored: bool,
    pub uuid: String,
    /// Version of the VM's machine type.
    pub machine_version: String,
    /// Whether the VM has a display and a guest agent channel.
    pub screen: bool,
    /// MAC addresses of the VM's network interfaces.
    pub macs: Vec<String>,
    /// The path of each volume in the VM's configuration.
    pub paths: BTreeMap<u32, String>,
}

impl Description {
    /// The values of all keys with the prefix `start`.
    pub fn values<'a>(&'a self, start: &'a str) -> impl Iterator<Item = &'a str> {
        self.keys.iter().filter(move |(key, _)| key.starts_with(start)).map(|(_, value)| value.as_str())
    }
}

/// The identity of the new VM.
pub(crate) struct Naming<'a> {
    pub(crate) name: &'a str,
    /// The bridge for all of the VM's network interfaces, or `none`.
    pub(crate) bridge: Option<&'a str>,
    /// Whether the VM replaces the saved machine, rather than being a second machine next to it.
    pub(crate) is_same_computer: bool,
}

/// Returns the answers text with the VM added, and the name and content of the VM's accompanying file, if it has one.
pub(crate) fn add(
    answers: &Answers,
    text: &str,
    description: &Description,
    disks_mib: &[u64],
    naming: &Naming<'_>,
) -> Result<(String, Option<(String, String)>)> {
    let number = answers.vms.len();
    let Naming { name, bridge, is_same_computer } = *naming;
    // A second machine gets no network by default, because it would have the original's addresses.
    let bridge = bridge.or((!is_same_computer).then_some("none"));
    let (mut keys, mut beside, mut macs) = (Vec::new(), None, description.macs.iter().filter(|_| is_same_computer));
    let mut needs = Vec::new();
    for (key, value) in &description.keys {
        match key.rsplit('.').next().unwrap_or(key) {
            "name" | "mac" => {}
            "prefer" if !answers.names().contains(&value.as_str()) => {}
            "pool" if answers.pool(value).is_err() => {}
            // A copy's health check would be answered by the original.
            "check" | "check_timeout" | "on_hang" if !is_same_computer => {}
            after if after.starts_with("after[") => needs.extend(answers.vm(value).map(|_| value.as_str())),
            "bridge" | "pci_bus" | "address" | "gateway" | "dns" if bridge == Some("none") => {}
            "bridge" => {
                keys.push((key.clone(), bridge.unwrap_or(value).to_owned()));
                keys.extend(macs.next().map(|mac| (key.replace("bridge", "mac"), mac.clone())));
            }
            last @ ("definition" | "user_data") => {
                let ending = match (last, description.hypervisor.as_str()) {
                    ("user_data", _) => "user-data",
                    (_, "kvm") => "xml",
                    _ => "cfg",
                };
                // The hypervisor refuses two guests with one UUID.
                let is_kept = |line: &&str| is_same_computer || last == "user_data" || !is_uuid(line);
                let lines = description.file.iter().flat_map(|file| file.lines()).filter(is_kept);
                beside = Some((format!("{name}.{ending}"), lines.map(|line| format!("{line}\n")).collect()));
                keys.push((key.clone(), format!("{name}.{ending}")));
            }
            _ => keys.push((key.clone(), value.clone())),
        }
    }
    // Keep the original instance id. With an id derived from the new UUID, cloud-init would set the restored system up
    // again.
    let has = |start: &str| description.values(start).next().is_some();
    if !is_same_computer && has("cloud_init.") && !has("cloud_init.instance_id") && !description.uuid.is_empty() {
        keys.push(("cloud_init.instance_id".to_owned(), description.uuid.clone()));
    }
    keys.extend(needs.iter().enumerate().map(|(index, vm)| (format!("after[{index}]"), (*vm).to_owned())));
    let mut text = with_vm(&edit::set(text, &format!("vms[{number}].name"), name)?, number, &keys)?;
    // The keys have the size of each disk that a backup leaves out.
    let places = (0..).filter(|place| !has(&format!("disks[{place}].size")));
    for (place, mib) in places.zip(disks_mib) {
        text = with_disk(&text, number, place, mib << 20)?;
    }
    Ok((text, beside))
}

fn is_uuid(line: &str) -> bool {
    let line = line.trim();
    (line.starts_with("<uuid>") && line.ends_with("</uuid>"))
        || line.split('=').next().is_some_and(|key| key.trim() == "uuid")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::answers::{Secret, Vm, load, written};
    use crate::features::backup::manifest::{Manifest, Volume};
    use crate::plan::variables::volume_mib;

    const PAIR: &str = "cluster: office\nnodes:\n  - { name: a, ssh: root@a, address: 10.0.0.1 }\n  - { name: b, ssh: root@b, address: 10.0.0.2 }\n\
                        storage: { layout: drbd-per-vm, device: /dev/sdb }\nhypervisor: { kind: kvm }\nfencing: { method: ssh }\n";

    fn read(text: &str, file: Option<(String, String)>) -> Answers {
        let files: BTreeMap<_, _> = file.into_iter().map(|(name, text)| (name, Secret::new(text))).collect();
        load::with_unsaved_secrets(text, Path::new("answers"), Path::new("/nowhere"), &files).expect(text).answers
    }

    /// Saves a VM with these keys and this file `own`, and restores it on an empty pair.
    fn restored(keys: &str, own: &str, bytes: u64, naming: &Naming<'_>) -> Vm {
        let old = read(&format!("{PAIR}vms: [{{ name: web, {keys} }}]\n"), Some(("own".to_owned(), own.to_owned())));
        let vm = &old.vms[0];
        let description = Description {
            keys: written::vm_keys(&vm.for_restore(), &old.nodes).expect("keys"),
            file: vm.own_file().map(|file| file.text.clone()),
            hypervisor: "kvm".to_owned(),
            mirrored: true,
            uuid: "c0ffee".to_owned(),
            macs: vec!["02:00:00:00:00:01".to_owned(), "02:00:00:00:00:02".to_owned()],
            ..Description::default()
        };
        let volumes = (0..)
            .take(vm.disks().len())
            .map(|number| Volume { number, bytes, snapshot: String::new(), pieces: None })
            .collect();
        let manifest = Manifest { description, vms: None, volumes, tree: None, config: String::new() };
        let pair = read(PAIR, None);
        let (text, file) = add(&pair, PAIR, &manifest.description, &manifest.disks_mib(&pair), naming).expect("a VM");
        read(&text, file).vms.remove(0)
    }

    const SAME: Naming<'_> = Naming { name: "web", bridge: None, is_same_computer: true };
    const COPY: Naming<'_> = Naming { name: "copy", bridge: None, is_same_computer: false };

    #[test]
    fn only_the_same_computer_gets_its_addresses_back() {
        let keys = "disks: [{ size: 1G, from: 'a:/gone.img' }, { size: 1G }], interfaces: [{ bridge: br0 }, { bridge: br1 }], \
                    cloud_init: { user: me, address: 192.0.2.5/24, user_data: own }";
        let same = restored(keys, "#!/bin/sh\nuuid = 1", 1 << 30, &SAME);
        assert_eq!(same.interfaces()[1].mac.as_deref(), Some("02:00:00:00:00:02"));
        assert!(same.disks().iter().all(|disk| disk.image.origin().is_none()));
        let copy = restored(keys, "#!/bin/sh\nuuid = 1", 1 << 30, &COPY);
        assert!(copy.interfaces().is_empty() && copy.own_file().is_some_and(|file| file.text.contains("uuid")));
        let instance = |vm: &Vm| vm.provisioning.cloud_init.clone().and_then(|cloud| cloud.instance_id);
        assert_eq!([instance(&same), instance(&copy)], [None, Some("c0ffee".to_owned())]);
        let connected = restored(keys, "#cloud-config", 1 << 30, &Naming { bridge: Some("test"), ..COPY });
        assert!(connected.interfaces().iter().all(|card| card.bridge == "test" && card.mac.is_none()));
    }

    #[test]
    fn a_second_computer_gets_a_uuid_of_its_own() {
        let domain = "<domain>\n  <uuid>c0ffee</uuid>\n</domain>";
        let has_uuid = |naming| {
            restored("definition: own", domain, 1 << 30, naming).own_file().map(|it| it.text.contains("c0ffee"))
        };
        assert_eq!([has_uuid(&SAME), has_uuid(&COPY)], [Some(true), Some(false)]);
    }

    #[test]
    fn a_mirror_comes_back_with_its_old_size() {
        for mib in [32, 33, 34, 35, 20 << 10, 32 << 10, 64 << 10, 4 << 20] {
            let backing = volume_mib(mib).next_multiple_of(4);
            // drbd.conf(5): 36 KiB, and 32 KiB for each GiB.
            let device = (backing << 20) - (36 << 10) - (backing << 5).next_multiple_of(4096);
            let disk = restored("disk: 1G", "", device, &SAME).disks()[0].bytes >> 20;
            assert_eq!(volume_mib(disk).next_multiple_of(4), backing, "{mib}");
        }
    }
}
