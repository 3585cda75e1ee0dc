//! The state of SBD on a node: its settings, the headers of its disks, and its processes (sbd(8)).
//!
//! None of this is in the CIB, but all of it determines whether a node that is to be fenced goes down in time: the timeouts in
//! the header of the shared disk, the watchdog, the disks themselves.

use std::collections::BTreeMap;

use sha2::{Digest as _, Sha256};

use crate::node::{Cmd, Output};

/// A script fragment with the function `softdog`.
pub const SOFTDOG: &str = include_str!("softdog.sh");
const QUERY: &str = include_str!("sbd.sh");

/// SBD on one node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sbd {
    /// The program is installed.
    pub installed: bool,
    /// The non-empty settings in /etc/default/sbd, by name; `None` if the file exists but can't be read.
    pub settings: Option<BTreeMap<String, String>>,
    /// The disks named in SBD's settings.
    pub disks: Vec<Disk>,
    /// The daemon runs.
    pub running: bool,
    /// The disks on which the daemon monitors this node's slot.
    pub watched: Vec<String>,
    /// The watchdogs that the daemon has open.
    pub held: Vec<String>,
    /// The watchdog device named in SBD's settings, with symbolic links resolved.
    pub watchdog: String,
    /// The watchdog is only a kernel timer, not hardware.
    pub softdog: bool,
}

/// A shared disk, as one node sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disk {
    /// The disk's path in SBD's settings.
    pub path: String,
    pub header: Header,
    /// The slots of the nodes.
    pub slots: Vec<Slot>,
}

/// The header at the beginning of a disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Header {
    /// SBD's header, with the field names of `sbd dump`.
    Read(BTreeMap<String, String>),
    /// The disk can be read, but has no SBD header.
    Missing,
    /// The disk can't be read.
    Unreadable,
}

/// The slot on the disk in which a node receives messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Slot {
    /// The node that owns the slot.
    pub node: String,
    /// `clear`, or the pending message: `reset`, `off`, `exit`...
    pub message: String,
    /// The node that sent the message.
    pub from: String,
}

impl Slot {
    /// Whether the pending message prevents SBD from starting, if SBD is set to start only after a clean stop (`-S 1` of sbd(8)).
    pub fn blocks_start(&self) -> bool {
        !["clear", "exit"].contains(&self.message.as_str())
    }
}

impl Disk {
    /// A field of the header, such as `Timeout (msgwait)`.
    pub fn field(&self, name: &str) -> Option<&str> {
        match &self.header {
            Header::Read(fields) => fields.get(name).map(String::as_str),
            Header::Missing | Header::Unreadable => None,
        }
    }
}

impl Sbd {
    /// A setting; empty if it is not set.
    pub fn setting(&self, name: &str) -> &str {
        self.settings.as_ref().and_then(|settings| settings.get(name)).map_or("", String::as_str)
    }

    /// A hash of everything that determines how SBD takes this node down. `salt` as in [`super::hash`].
    ///
    /// # Errors
    /// What could not be read, with a message for the user: such a part counts neither as changed nor as unchanged.
    pub fn hash(&self, salt: &str) -> Result<String, String> {
        let settings = self.settings.as_ref().ok_or("/etc/default/sbd can't be read")?;
        let mut facts = vec![format!("installed {}", self.installed)];
        // SBD_DELAY_START affects only when a node comes back, not how it goes down, so changing it leaves proofs
        // valid.
        let as_proved = |name: &str, value: &'_ str| if name == "SBD_DELAY_START" { "no" } else { value }.to_owned();
        facts.extend(settings.iter().map(|(name, value)| format!("setting {name}={}", as_proved(name, value))));
        for disk in &self.disks {
            match &disk.header {
                Header::Read(fields) => {
                    facts.extend(fields.iter().map(|(name, value)| format!("disk {} {name}={value}", disk.path)));
                }
                Header::Missing => facts.push(format!("disk {} has no header", disk.path)),
                Header::Unreadable => return Err(format!("{} can't be read", disk.path)),
            }
        }
        Ok(short_hash(&format!("{salt}\n{}", facts.join("\n"))))
    }
}

/// The first eight bytes of a text's hash.
pub(super) fn short_hash(text: &str) -> String {
    Sha256::digest(text).iter().take(8).map(|byte| format!("{byte:02x}")).collect()
}

/// The query whose output [`parse`] parses.
pub fn query() -> Cmd {
    Cmd::read_sh(&format!("{SOFTDOG}{QUERY}"), [] as [&str; 0])
}

/// Parses the output of [`query`].
pub fn parse(output: &Output) -> Result<Sbd, String> {
    let text = output.text();
    if !output.ok() || text.lines().next_back() != Some("end") {
        return Err("it does not report the state of its SBD".to_owned());
    }
    let mut sbd = Sbd { settings: Some(BTreeMap::new()), ..Sbd::default() };
    for line in text.lines() {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        match word {
            "installed" => sbd.installed = true,
            "unread" => sbd.settings = None,
            "setting" => {
                if let (Some(settings), Some((name, value))) = (&mut sbd.settings, rest.split_once('=')) {
                    settings.insert(name.to_owned(), value.to_owned());
                }
            }
            "disk" => {
                let header = Header::Read(BTreeMap::new());
                sbd.disks.push(Disk { path: rest.to_owned(), header, slots: Vec::new() });
            }
            "process" if rest.starts_with("sbd: inquisitor") => sbd.running = true,
            "process" => {
                let watched = rest.strip_prefix("sbd: watcher: ").and_then(|rest| rest.split_once(" - slot"));
                sbd.watched.extend(watched.map(|(disk, _)| disk.to_owned()));
            }
            "holds" => sbd.held.push(rest.to_owned()),
            "watchdog" => rest.clone_into(&mut sbd.watchdog),
            "softdog" => sbd.softdog = true,
            _ => {
                if let Some(disk) = sbd.disks.last_mut() {
                    of_disk(disk, word, rest);
                }
            }
        }
    }
    if let Some(settings) = &mut sbd.settings {
        settings.retain(|_, value| !value.is_empty());
    }
    Ok(sbd)
}

fn of_disk(disk: &mut Disk, word: &str, rest: &str) {
    match (word, &mut disk.header) {
        ("header", Header::Read(fields)) => {
            if let Some((name, value)) = rest.split_once(':').filter(|_| !rest.starts_with('=')) {
                fields.insert(name.trim().to_owned(), value.trim().to_owned());
            }
        }
        ("slot", _) => {
            let mut words = rest.split('\t').skip(1).map(str::to_owned);
            if let (Some(node), Some(message)) = (words.next(), words.next()) {
                disk.slots.push(Slot { node, message, from: words.next().unwrap_or_default() });
            }
        }
        ("gone", header) => *header = Header::Missing,
        ("lost", header) => *header = Header::Unreadable,
        _ => {}
    }
}

#[cfg(test)]
pub(crate) mod tests;
