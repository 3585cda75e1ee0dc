//! Edits a VM's disks and network interfaces in the text of the answers. The remaining devices keep their numbers and
//! addresses.

use anyhow::Result;

use crate::answers::tree::Value;
use crate::answers::{Answers, Disk, HypervisorKind, Image, edit, written};
use crate::command::answers_file::with_vm;
use crate::pair::vm_id::VmId;
use crate::plan::variables::vm_macs;

/// One VM in the text of these answers.
pub(super) struct Entry<'a> {
    pub(super) answers: &'a Answers,
    pub(super) index: usize,
    pub(super) text: String,
}

impl Entry<'_> {
    fn path(&self, key: &str) -> String {
        format!("vms[{}].{key}", self.index)
    }

    fn has(&self, key: &str) -> bool {
        edit::find(&self.text, &self.path(key)).is_some()
    }

    fn set(&mut self, key: &str, value: &(impl ToString + ?Sized)) -> Result<()> {
        self.text = with_vm(&self.text, self.index, &[(key, value.to_string())])?;
        Ok(())
    }

    /// Removes a key, and returns its value.
    fn take(&mut self, key: &str) -> Result<Option<String>> {
        let Some(node) = edit::find(&self.text, &self.path(key)) else { return Ok(None) };
        self.text = edit::remove_key(&self.text, &self.path(key))?;
        Ok(if let Value::Scalar(text) = node.value { Some(text) } else { None })
    }

    /// Returns the text with one more disk, which is numbered after the last disk.
    pub(super) fn with_disk(mut self, new: &Disk) -> Result<String> {
        let disks = self.answers.vms[self.index].disks();
        if let ([first], false) = (disks, self.has("disks")) {
            // Convert the single-disk keys to a list. Their defaults differ from those in a list, so write the defaults
            // out.
            let size =
                self.take("disk")?.or_else(|| first.image.origin().is_none().then(|| written::size(first.bytes)));
            size.map_or(Ok(()), |size| self.set("disks[0].size", &size))?;
            for key in ["image", "from", "sha256", "member", "format", "other_files"] {
                let value =
                    self.take(key)?.or_else(|| (key == "image" && first.image == Image::Demo).then(|| "demo".into()));
                value.map_or(Ok(()), |value| self.set(&format!("disks[0].{key}"), &value))?;
            }
        }
        let key = |key: &str| format!("disks[{}].{key}", disks.len());
        self.set(&key("size"), &written::size(new.bytes))?;
        new.pool.as_ref().map_or(Ok(()), |pool| self.set(&key("pool"), pool))?;
        if new.skips_backup {
            self.set(&key("backup"), &false)?;
        }
        Ok(self.text)
    }

    /// Returns the text with a key of the disk at index `place` set to `value`.
    pub(super) fn with_disk_key(mut self, place: usize, key: &str, value: &str) -> Result<String> {
        let key = if self.has("disks") { format!("disks[{place}].{key}") } else { key.to_owned() };
        self.set(&key, value)?;
        Ok(self.text)
    }

    pub(super) fn without_disk(mut self, place: usize) -> Result<String> {
        if let Some((number, _)) = self.answers.vms[self.index].numbered_disks().nth(place + 1) {
            self.set(&format!("disks[{}].number", place + 1), &(number + 1))?;
        }
        edit::remove(&self.text, &self.path(&format!("disks[{place}]")))
    }

    fn convert_interfaces_to_list(&mut self) -> Result<()> {
        let bridge = self.take("bridge")?.filter(|_| !self.answers.vms[self.index].interfaces().is_empty());
        let mac = self.take("mac")?;
        [("bridge", bridge), ("mac", mac)].into_iter().try_for_each(|(key, value)| {
            value.map_or(Ok(()), |value| self.set(&format!("interfaces[0].{key}"), &value))
        })
    }

    pub(super) fn with_interface(mut self, bridge: &str, mac: &str, pci_bus: Option<u16>) -> Result<String> {
        self.convert_interfaces_to_list()?;
        let card = format!("interfaces[{}]", self.answers.vms[self.index].interfaces().len());
        self.set(&format!("{card}.bridge"), bridge)?;
        self.set(&format!("{card}.mac"), mac)?;
        pci_bus.map_or(Ok(()), |bus| self.set(&format!("{card}.pci_bus"), &bus))?;
        Ok(self.text)
    }

    pub(super) fn without_interface(mut self, place: usize, id: &VmId) -> Result<String> {
        self.convert_interfaces_to_list()?;
        let vm = &self.answers.vms[self.index];
        let has_buses = self.answers.hypervisor.kind == HypervisorKind::Kvm && vm.definition().is_none();
        let cards = vm_macs(self.answers, vm, id).into_iter().zip(vm.pci_buses()).enumerate();
        let mut without_it = vm.clone();
        without_it.remove_interface(place);
        let others = cards.filter(|(other, _)| *other != place).zip(without_it.pci_buses());
        for ((other, (mac, bus)), next_bus) in others {
            if other > place {
                self.set(&format!("interfaces[{other}].mac"), &mac)?;
            }
            if has_buses && bus != next_bus {
                self.set(&format!("interfaces[{other}].pci_bus"), &bus)?;
            }
        }
        edit::remove(&self.text, &self.path(&format!("interfaces[{place}]")))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use super::*;
    use crate::answers::load;

    const PAIR: &str = "cluster: office\nnodes:\n  - { name: a, ssh: root@a, address: 10.0.0.1 }\n  - { name: b, ssh: root@b, address: 10.0.0.2 }\n\
                        storage: { layout: drbd-per-vm, device: /dev/sdb }\nhypervisor: { kind: kvm }\nfencing: { method: ssh }\nvms:\n";

    fn read(text: &str) -> Answers {
        load::with_unsaved_secrets(text, Path::new("answers"), Path::new("/nowhere"), &BTreeMap::new())
            .expect(text)
            .answers
    }

    fn edited(text: &str, edit: impl FnOnce(Entry<'_>) -> Result<String>) -> String {
        edit(Entry { answers: &read(text), index: 0, text: text.to_owned() }).expect(text)
    }

    #[test]
    fn the_first_disk_stays_what_it_was_in_any_style() {
        for vm in [
            "  - { name: web }\n",
            "  - { disk: 2G, name: web, image: blank }\n",
            "  - disk: 2G # grown\n    name: web\n",
            "  - name: web\r\n    from: a:/web.img\r\n    format: raw\r\n",
            "  - name: web\n    disks:\n      - size: 3G\n",
        ] {
            let text = format!("{PAIR}{vm}");
            let after = read(&edited(&text, |entry| entry.with_disk(&Disk::new(5 << 30, Image::Blank))));
            let [first, second] = after.vms[0].disks() else { panic!("{vm}") };
            assert_eq!((first, second.bytes, &second.image), (&read(&text).vms[0].disks()[0], 5 << 30, &Image::Blank));
        }
    }

    #[test]
    fn disks_keep_their_numbers() {
        let numbers = |text: &str| read(text).vms[0].numbered_disks().map(|(number, _)| number).collect::<Vec<_>>();
        let text = format!(
            "{PAIR}  - {{ name: web, disks: [{{ size: 1G }}, {{ size: 2G }}, {{ size: 3G }}, {{ size: 4G }}] }}\n"
        );
        let text = edited(&text, |entry| entry.without_disk(1));
        assert_eq!(numbers(&text), [0, 2, 3]);
        let text = edited(&edited(&text, |entry| entry.without_disk(1)), |entry| {
            entry.with_disk(&Disk::new(1 << 30, Image::Blank))
        });
        assert_eq!(numbers(&text), [0, 3, 4]);
    }

    #[test]
    fn cards_keep_their_addresses_and_buses() {
        let id = VmId::random().expect("an id");
        let cards = |text: &str| {
            let answers = read(text);
            vm_macs(&answers, &answers.vms[0], &id).into_iter().zip(answers.vms[0].pci_buses()).collect::<Vec<_>>()
        };
        for vm in
            ["bridge: br0", "bridge: none", "interfaces: [{ bridge: a }, { bridge: b, pci_bus: 1 }, { bridge: c }]"]
        {
            let text = format!("{PAIR}  - {{ name: web, {vm} }}\n");
            let more = edited(&text, |entry| entry.with_interface("br1", "02:00:00:00:00:01", Some(12)));
            assert_eq!(cards(&more), [cards(&text), vec![("02:00:00:00:00:01".to_owned(), 12)]].concat());
            for place in 0..cards(&more).len() {
                let mut wanted = cards(&more);
                wanted.remove(place);
                assert_eq!(cards(&edited(&more, |entry| entry.without_interface(place, &id))), wanted, "{vm}: {place}");
            }
        }
    }
}
