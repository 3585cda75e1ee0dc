//! The `fencing` section, whose keys depend on the method.

use super::agent::same_plug;
use super::{Fencing, FencingMethod};
use crate::answers::fields;
use crate::answers::load::form;
use crate::answers::load::read::{Reader, Section};
use crate::answers::load::value::{self, quote};
use crate::answers::tree::Entry;

/// The method that each key belongs to; the blocks of the nodes belong to `ipmi` and `agent`.
pub(in crate::answers) const METHOD_OF_KEY: &[(&str, &str)] =
    &[("devices", "sbd"), ("watchdog", "sbd"), ("agent", "agent"), ("levels", "levels")];

/// Where a method is used.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    /// Directly in the section `fencing`.
    Top,
    /// A level other than the last of several.
    Level,
    /// The last of several levels.
    Last,
}

/// Why a method can't be used in this place.
fn misplaced(method: &str, place: Place) -> Option<&'static str> {
    match (method, place) {
        ("levels", Place::Level | Place::Last) => Some("levels can't be nested; list all methods in one place"),
        ("ssh", Place::Level | Place::Last) => Some(
            "can't be one of several levels: it reports success even for a machine that it could not reach, and then nothing \
             makes sure that the machine is off; use ssh alone (in a rehearsal), or leave it out",
        ),
        ("sbd", Place::Level | Place::Last) => Some(
            "can't be one of several levels: it needs its disks and its watchdog as soon as the cluster starts, \
             whatever the other levels do; use sbd alone, or leave it out",
        ),
        ("watchdog", Place::Level) => Some(
            "can only be the last of several levels: it only waits until the node has reset itself, and so never fails",
        ),
        ("manual", Place::Top) => Some(
            "can't be the only method: no VM would fail over until you confirm that the lost node is off; use another \
             method, or make manual the last of several `levels`",
        ),
        ("manual", Place::Level) => Some(
            "can only be the last of several levels: it is for when every method that can switch a machine off has failed",
        ),
        _ => None,
    }
}

impl Reader<'_> {
    /// Reads `fencing`. A single node fences nobody, so it gets a method without devices. That way nothing can reach
    /// the BMC of a machine that is still in use.
    pub(in crate::answers) fn fencing(&mut self, file: &Section<'_>) -> Option<Fencing> {
        if !self.is_single {
            return self.fencing_section(file);
        } else if file.has("fencing") {
            self.fencing_section(file)?;
        }
        Some(Fencing {
            method: FencingMethod::Ssh,
            accept_unsafe_ssh: true,
            accept_unsafe_softdog: false,
            skip_proof: false,
            replace: false,
        })
    }

    fn fencing_section(&mut self, file: &Section<'_>) -> Option<Fencing> {
        let section = self.section(file, "fencing");
        let accepted = self.read(&section, "accept_unsafe", |text| form::ACCEPT.choice(text));
        let method = self.method(&section, Place::Top)?;
        let word = accepted.as_ref().map_or("", |got| got.value);
        match &accepted {
            Some(got) if word == "ssh" && !method.uses_ssh() => {
                self.warn(got.at, &got.path, "has no effect: the fencing method is not ssh");
            }
            Some(got) if word == "softdog" && !method.needs_watchdog() => {
                self.warn(got.at, &got.path, "has no effect: the fencing uses no watchdog");
            }
            _ => {}
        }
        Some(Fencing {
            method,
            accept_unsafe_ssh: word == "ssh",
            accept_unsafe_softdog: word == "softdog",
            skip_proof: false,
            replace: false,
        })
    }

    fn method(&mut self, section: &Section<'_>, place: Place) -> Option<FencingMethod> {
        let method = self.take(section, "method", |text| {
            let method = form::METHOD.choice(text)?;
            misplaced(method, place).map_or(Ok(method), |why| Err(why.to_owned()))
        });
        self.keys(section, method, place == Place::Top);
        match method? {
            "ipmi" => {
                let mut others = Vec::new();
                let [a, b] = self.blocks(section).map(|node| node.map(|node| self.bmc(&node, &mut others)));
                Some(FencingMethod::Ipmi { nodes: Box::new([a??, b??]) })
            }
            "sbd" => {
                let devices = self.sbd_devices(section);
                let watchdog = self.take(section, "watchdog", value::device);
                Some(FencingMethod::Sbd { devices: devices?, watchdog: watchdog? })
            }
            "watchdog" => Some(FencingMethod::Watchdog { watchdog: self.take(section, "watchdog", value::device)? }),
            "agent" => {
                let name = self.read_required(section, "agent", value::agent).map(|got| got.value);
                let [a, b] = self.blocks(section).map(|node| node.map(|node| self.parameters(&node)));
                let nodes = Box::new([a??, b??]);
                if same_plug(&nodes) {
                    let message =
                        "would switch off the same plug for both nodes; give each node its own plug (or port)";
                    self.problem(section.place("agent"), section.path.as_str(), message);
                }
                Some(FencingMethod::Agent { name: name?, nodes })
            }
            "levels" => self.levels(section),
            "manual" => Some(FencingMethod::Manual),
            _ => Some(FencingMethod::Ssh),
        }
    }

    /// Reports unknown keys, and keys of another method.
    fn keys(&mut self, section: &Section<'_>, method: Option<&str>, top: bool) {
        let fixed = fields::children("fencing").map(|(key, _)| key).filter(|key| *key != "<node>");
        let mut known: Vec<&str> = fixed.filter(|key| top || *key != "accept_unsafe").collect();
        for entry in section.entries {
            let owner = METHOD_OF_KEY.iter().find(|(key, _)| *key == entry.key).map(|(_, owner)| *owner);
            let message = match (owner, method) {
                (Some(owner), Some(method)) if owner != method && method != entry.key => {
                    format!(
                        "belongs to `method: {owner}`, but the method is {method}; delete this key or change the method"
                    )
                }
                (None, Some(method @ ("sbd" | "watchdog" | "levels" | "ssh" | "manual")))
                    if self.block_of(&entry.key).is_some() =>
                {
                    format!("a node's block belongs to ipmi or agent, not to `method: {method}`; delete it")
                }
                _ => continue,
            };
            self.problem(entry.at, section.path_of(&entry.key), message);
        }
        // While a node's name is unknown, any key may be that node's block.
        let [Some(first), Some(second)] = self.names.clone() else { return };
        known.extend([first.as_str(), &second]);
        for entry in section.entries {
            if !known.contains(&entry.key.as_str()) && self.block_of(&entry.key).is_none() {
                self.unknown(section, entry, &known);
            }
        }
    }

    /// The block of each node, by its name or as `node1` and `node2`.
    fn blocks<'t>(&mut self, section: &Section<'t>) -> [Option<Section<'t>>; 2] {
        [0, 1].map(|n| {
            let found: Vec<&'t Entry> = section
                .entries
                .iter()
                .filter(|entry| !entry.duplicate && self.block_of(&entry.key) == Some(n))
                .collect();
            let Some(first) = found.first() else {
                // While the node's name is unknown, its block can't be distinguished from other keys.
                if let Some(name) = self.names[n].clone() {
                    self.missing(section, &name, "a block, named after the node, with what switches this node off");
                }
                return None;
            };
            if let Some(second) = found.get(1) {
                let message = format!("is for the same node as {}; keep one of the two", quote(&first.key));
                self.problem(second.at, section.path_of(&second.key), message);
            }
            let path = section.path_of(&first.key);
            Some(self.mapping(&first.value, first.at, path, "fencing.<node>".to_owned()))
        })
    }

    fn sbd_devices(&mut self, section: &Section<'_>) -> Option<Vec<String>> {
        let key = self.required(section, "devices")?.at;
        let items = self.list(section, "devices")?;
        let path = section.path_of("devices");
        if !(1..=3).contains(&items.len()) {
            self.problem(key, path, "sbd needs one, two or three disks; list them");
            return None;
        }
        let mut devices: Vec<Option<String>> = Vec::new();
        for (n, item) in items.iter().enumerate() {
            let path = format!("{path}[{n}]");
            let Some((text, at)) = self.scalar(item, item.at, &path, &section.field("devices").kind) else {
                devices.push(None);
                continue;
            };
            let device = value::device(text);
            match &device {
                Err(message) => self.problem(at, path, message.as_str()),
                Ok(device) if devices.contains(&Some(device.clone())) => {
                    self.problem(at, path, "is listed twice; each disk for sbd must be a different one");
                }
                Ok(_) => {}
            }
            devices.push(device.ok());
        }
        devices.into_iter().collect()
    }

    fn levels(&mut self, section: &Section<'_>) -> Option<FencingMethod> {
        let key = self.required(section, "levels")?.at;
        let levels = self.sections(section, "levels")?;
        if levels.is_empty() {
            self.problem(key, section.path_of("levels"), "is empty; list at least one method");
        }
        let mut methods = Vec::new();
        for (n, level) in levels.iter().enumerate() {
            let last = n > 0 && n + 1 == levels.len();
            methods.push(self.method(level, if last { Place::Last } else { Place::Level }));
        }
        let methods: Option<Vec<_>> = methods.into_iter().collect();
        let method = FencingMethod::Levels { methods: methods? };
        // Pacemaker has nine levels, and the watchdog takes six: see `templates/cib/fencing-levels.xml.tera`.
        if method.watchdog().is_some() && levels.len() > 4 {
            self.problem(key, section.path_of("levels"), "has too many levels; list at most three before watchdog");
        }
        Some(method)
    }

    /// The node that a key of `fencing` refers to.
    fn block_of(&self, key: &str) -> Option<usize> {
        let fixed = fields::children("fencing").any(|(fixed, _)| fixed == key);
        if fixed { None } else { self.node_named(key) }
    }
}
