//! The backup settings that `install` writes for each VM to `/etc/hapair/backup/vms`: see `templates/backup/vm.tera`.

use anyhow::{Context as _, Result};

use super::host::{self, ETC};
use super::note;
use crate::answers::Schedule;
use crate::pair::lvm;
use crate::pair::vm_id::{RECORD, VmId};

#[derive(Debug, Clone)]
pub(super) struct Vm {
    pub(super) name: String,
    /// The VM's description as JSON, for the manifest.
    pub(super) description: String,
    /// The path of the VM's definition file.
    pub(super) config: String,
    /// The VM's own schedule; `None` if it follows the pair's schedule.
    pub(super) schedule: Option<Schedule>,
    pub(super) volumes: Vec<Volume>,
}

#[derive(Debug, Clone)]
pub(super) struct Volume {
    pub(super) number: u32,
    /// The thin volume that backs the mirror, or the volume's file.
    pub(super) source: String,
    /// The DRBD minor number.
    pub(super) minor: Option<u32>,
}

/// Returns the names of all VMs that are backed up.
pub(super) fn names() -> Vec<String> {
    host::names_in(&format!("{ETC}/vms"), "")
}

/// Returns the id of the VM that currently has this name.
pub(super) fn id(name: &str) -> VmId {
    VmId::parse(&note::read(&format!("{RECORD}{name}")))
}

impl Vm {
    pub(super) fn read(name: &str) -> Result<Self> {
        let text = std::fs::read_to_string(format!("{ETC}/vms/{name}")).ok();
        text.and_then(|text| Self::parse(name, &text))
            .with_context(|| format!("the backups of {name} are not set up here; run hapair install"))
    }

    fn parse(name: &str, text: &str) -> Option<Self> {
        let lines = |start: &'static str| text.lines().filter_map(move |line| line.strip_prefix(start));
        let volume = |line: &str| {
            let mut words = line.split(' ');
            let (number, source) = (words.next()?.parse().ok()?, words.next()?);
            // While a disk moves, this node may have the disk in another pool than the settings say.
            let moved = lvm::split(source).and_then(|(_, name)| Some(lvm::path(&lvm::locate(name)?, name)));
            let source = moved.unwrap_or_else(|| source.to_owned());
            Some(Volume { number, source, minor: words.next().and_then(|minor| minor.parse().ok()) })
        };
        Some(Self {
            name: name.to_owned(),
            description: lines("description ").next()?.to_owned(),
            config: lines("config ").next()?.to_owned(),
            schedule: lines("schedule ").next().and_then(|word| serde_json::from_value(word.into()).ok()),
            volumes: lines("volume ").map(volume).collect::<Option<_>>()?,
        })
    }
}
