//! The list `pools`: the thin pools beside the one on the nodes' `device`.

use anyhow::Result;
use serde::Serialize;

use super::load::read::{Reader, Section};
use super::load::value;
use super::written::File;
use super::{Answers, Layout, Vm};

/// The name of the pool on the nodes' `device`.
pub const MAIN_POOL: &str = "main";

/// Each pool costs a query in every `status`.
const MAX_POOLS: usize = 16;

/// A thin pool that both nodes have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Pool {
    pub name: String,
    /// The disk or partition of each node.
    pub devices: [String; 2],
    /// Each node's consent to erase its device.
    pub erase: [Option<String>; 2],
}

/// The keys of a pool's device and consent, for each node.
const POOL_KEYS: [[&str; 2]; 2] = [["device", "erase"], ["second_device", "second_erase"]];

impl Reader<'_> {
    pub(super) fn pools(&mut self, file: &Section<'_>) -> Option<Vec<Pool>> {
        let sections = if file.has("pools") { self.sections(file, "pools")? } else { Vec::new() };
        if sections.len() > MAX_POOLS {
            let message = format!("lists {} pools; a pair has at most {MAX_POOLS} beside `main`", sections.len());
            self.problem(file.place("pools"), "pools", message);
            return None;
        }
        let pools: Vec<_> = sections.iter().map(|section| self.pool(section)).collect();
        pools.into_iter().collect()
    }

    fn pool(&mut self, section: &Section<'_>) -> Option<Pool> {
        let name = self.take(section, "name", value::pool);
        let [first, second] = POOL_KEYS.map(|[key, _]| self.take(section, key, value::device));
        let erase = POOL_KEYS.map(|[_, key]| self.take(section, key, value::erase));
        Some(Pool { name: name?, devices: [first.clone()?, second.or(first)?], erase })
    }
}

impl Pool {
    /// Adds the pool to an answers file, at `path`.
    pub(super) fn write(&self, file: &mut File, path: &str) -> Result<()> {
        self.keys().into_iter().try_for_each(|(key, value)| file.set(&format!("{path}.{key}"), value))
    }

    /// The pool's keys in an answers file, with their values.
    pub fn keys(&self) -> Vec<(&'static str, &str)> {
        let ([first, second], [[device, erase], [second_device, second_erase]]) = (&self.devices, POOL_KEYS);
        let all = [
            ("name", Some(&self.name)),
            (device, Some(first)),
            (second_device, Some(second).filter(|second| *second != first)),
            (erase, self.erase[0].as_ref()),
            (second_erase, self.erase[1].as_ref()),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key, value?.as_str()))).collect()
    }
}

impl Answers {
    /// All pools, the main pool first. A pair with OCFS2 has none.
    pub fn all_pools(&self) -> Vec<Pool> {
        if self.storage.layout != Layout::DrbdPerVm {
            return Vec::new();
        }
        let nodes = self.nodes.each_ref();
        let (devices, erase) = (nodes.map(|node| node.device.clone()), nodes.map(|node| node.erase.clone()));
        [Pool { name: MAIN_POOL.to_owned(), devices, erase }].into_iter().chain(self.pools.iter().cloned()).collect()
    }

    /// The pool with this name. The error lists the pools that exist.
    pub fn pool(&self, name: &str) -> Result<Pool, String> {
        let all = self.all_pools();
        let names = all.iter().map(|pool| pool.name.as_str()).collect::<Vec<_>>().join(", ");
        all.iter().find(|pool| pool.name == name).cloned().ok_or_else(|| match self.storage.layout {
            Layout::Ocfs2 => WITHOUT_POOLS.to_owned(),
            Layout::DrbdPerVm => {
                format!("there is no pool {}, only {names}; `hapair pool add` creates one", value::quote(name))
            }
        })
    }
}

const WITHOUT_POOLS: &str = "a pair with `layout: ocfs2` keeps all disks in one file system, and has no pools";

impl Vm {
    /// The pool of the volume with this number. The UEFI variables and the TPM's state go with the first disk.
    pub fn pool_of(&self, volume: u32) -> &str {
        let own = self.numbered_disks().find(|(number, _)| *number == volume).map(|(_, disk)| disk);
        own.or(self.disks().first()).map_or(MAIN_POOL, |disk| disk.pool.as_deref().unwrap_or(MAIN_POOL))
    }

    pub fn uses_pool(&self, pool: &str) -> bool {
        self.disks().iter().any(|disk| disk.pool.as_deref().unwrap_or(MAIN_POOL) == pool)
    }
}

/// Finds pools that clash, and disks in pools that don't exist. Returns the key path and message of each.
pub(super) fn conflicts(answers: &Answers) -> Vec<(String, String)> {
    let (all, mut found) = (answers.all_pools(), Vec::new());
    if all.is_empty() && !answers.pools.is_empty() {
        found.push(("pools".to_owned(), format!("{WITHOUT_POOLS}; delete this list")));
    }
    for (index, pool) in all.iter().skip(1).enumerate() {
        let (earlier, path) = (&all[..=index], |key: &str| format!("pools[{index}].{key}"));
        if earlier.iter().any(|other| other.name == pool.name) {
            found.push((path("name"), format!("there is already a pool {}; choose another name", pool.name)));
        }
        let shared = |n: usize| Some((n, earlier.iter().find(|other| other.devices[n] == pool.devices[n])?));
        if let Some((n, other)) = (0..2).find_map(shared) {
            let key = if pool.devices[0] == pool.devices[1] { "device" } else { POOL_KEYS[n][0] };
            found.push((path(key), format!("is the device of the pool {}; name another disk", other.name)));
        }
    }
    for (index, vm) in answers.vms.iter().enumerate() {
        for (place, disk) in vm.disks().iter().enumerate() {
            let key = if vm.disks().len() > 1 { format!("disks[{place}].pool") } else { "pool".to_owned() };
            let why = disk.pool.as_ref().and_then(|pool| answers.pool(pool).err());
            found.extend(why.map(|why| (format!("vms[{index}].{key}"), why)));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use crate::answers::{Answers, load, written};

    const PAIR: &str = "cluster: office\nnodes:\n  - { name: a, ssh: root@a, address: 10.0.0.1 }\n  \
                        - { name: b, ssh: root@b, address: 10.0.0.2 }\nfencing: { method: ssh }\n";
    const PER_VM: &str = "storage: { device: /dev/sdb }\n";

    fn read(text: &str) -> Result<Answers, String> {
        let loaded = load::with_unsaved_secrets(text, Path::new("answers"), Path::new("/nowhere"), &BTreeMap::new());
        loaded.map(|it| it.answers).map_err(|problems| problems.to_string())
    }

    #[test]
    fn a_disk_is_in_its_own_pool_or_in_that_of_its_vm() {
        let text = format!(
            "{PAIR}{PER_VM}pools: [{{ name: archive, device: /dev/sdc, second_device: /dev/sdd }}]\nvms:\n  - name: web\n  \
             - {{ name: db, pool: archive, disks: [{{ size: 1G }}, {{ size: 1G, pool: main, backup: false }}] }}\n"
        );
        let answers = read(&text).expect("answers");
        let [web, db] = &answers.vms[..] else { panic!("not two VMs") };
        assert_eq!(
            [web.pool_of(0), db.pool_of(0), db.pool_of(1), db.pool_of(16)],
            ["main", "archive", "main", "archive"]
        );
        let again = read(&written::text(&answers).expect("a text")).expect("the written answers");
        assert_eq!((&again.pools, again.vms[1].disks()), (&answers.pools, db.disks()));
    }

    #[test]
    fn pools_that_cannot_work_are_refused() {
        for (text, why) in [
            ("pools: [{ name: main, device: /dev/sdc }]", "already a pool main"),
            ("pools: [{ name: slow-disks, device: /dev/sdc }]", "not the name of a pool"),
            ("pools: [{ name: slow, device: /dev/sdc, second_device: /dev/sdb }]", "device of the pool main"),
            ("vms: [{ name: web, pool: slow }]", "only main"),
            ("vms: [{ name: web, disks: [{ size: 1G, backup: false }, { size: 1G }] }]", "boots from"),
        ] {
            let problems = read(&format!("{PAIR}{PER_VM}{text}\n")).expect_err(text);
            assert!(problems.contains(why), "{problems}");
        }
        let shared = "storage: { device: /dev/sdb, layout: ocfs2 }\npools: [{ name: slow, device: /dev/sdc }]\n";
        assert!(read(&format!("{PAIR}{shared}")).is_err_and(|why| why.contains("has no pools")));
    }
}
