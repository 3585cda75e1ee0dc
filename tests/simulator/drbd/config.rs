//! Parses the parts of a resource's files in /etc/drbd.d that the model needs. `tests/files` checks that drbdadm
//! accepts the files.

use std::collections::BTreeMap;

use crate::clock::{SECOND, Time};
use crate::machine::Machine;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Config {
    pub(super) volumes: BTreeMap<u32, Volume>,
    pub(super) handlers: BTreeMap<String, String>,
    pub(super) port: u16,
    pub(super) secret: String,
    pub(super) has_fencing: bool,
    pub(super) allows_two_primaries: bool,
    /// A fixed rate makes a resync slow enough for something else to happen meanwhile.
    pub(super) has_fixed_rate: bool,
    /// The timeout for an unresponsive peer.
    pub(super) patience: Time,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Volume {
    pub(super) minor: u32,
    pub(super) backing: String,
}

impl Config {
    pub(super) fn names(machine: &Machine) -> Vec<String> {
        let files = machine.list("/etc/drbd.d");
        files
            .iter()
            .filter_map(|file| file.strip_suffix(".res"))
            .filter(|name| name.starts_with("vm-"))
            .map(str::to_owned)
            .collect()
    }

    pub(super) fn read(machine: &Machine, name: &str) -> Option<Self> {
        let text = machine.read("/etc/drbd.d/fencing.res") + &machine.read(&format!("/etc/drbd.d/{name}.res"));
        let (mut config, mut number, mut interval, mut tenths) = (Self::default(), 0, 10, 5);
        for (key, value) in text.lines().filter_map(|line| line.trim().split_once(' ')) {
            let value = value.trim_matches([';', '"', '{', ' ']);
            match key {
                "volume" => number = value.parse().ok()?,
                "device" => config.volumes.entry(number).or_default().minor = value.rsplit(' ').next()?.parse().ok()?,
                "disk" if value.starts_with('/') => {
                    config.volumes.get_mut(&number)?.backing = value.rsplit('/').next()?.to_owned();
                }
                "fence-peer" | "unfence-peer" => drop(config.handlers.insert(key.to_owned(), value.to_owned())),
                "address" => config.port = value.rsplit(':').next()?.parse().ok()?,
                "shared-secret" => config.secret = value.to_owned(),
                "fencing" => config.has_fencing = value == "resource-and-stonith",
                "allow-two-primaries" => config.allows_two_primaries = value == "yes",
                "ping-int" => interval = value.parse().ok()?,
                "ping-timeout" => tenths = value.parse().ok()?,
                _ => {}
            }
        }
        config.patience = interval * SECOND + tenths * SECOND / 10;
        Some(config).filter(|config| !config.volumes.is_empty())
    }
}
