//! The section `storage`: DRBD and the file system on it.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::load::read::{Reader, Section};
use super::load::{form, net, size, value};
use super::written::{self, File};

/// Size of the partition to create.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Create {
    /// Never create the partition; it must already exist.
    No,
    /// All free space after the last partition.
    Rest,
    /// This many bytes.
    Bytes(u64),
}

/// How the disks of the VMs are mirrored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Layout {
    /// One mirror for all VMs, with the cluster file system OCFS2, written by both nodes
    Ocfs2,
    /// One mirror per VM, written by one node at a time
    DrbdPerVm,
}

impl Layout {
    /// The default of `initial_sync`. `drbd-per-vm` can skip the sync, because a new thin volume reads as zeros on both
    /// nodes.
    pub fn initial_sync(self) -> InitialSync {
        match self {
            Layout::Ocfs2 => InitialSync::Full,
            Layout::DrbdPerVm => InitialSync::Skip,
        }
    }
}

/// How the first synchronisation is done.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum InitialSync {
    /// Copy the whole device once.
    Full,
    /// Declare both sides identical; only for devices that were both just created.
    Skip,
}

/// Resynchronisation rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum SyncRate {
    /// Derived from the speed of the link.
    Auto,
    /// Bytes per second.
    BytesPerSecond(u64),
}

/// What promotes DRBD and mounts the file system after a reboot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Start {
    /// Clones in the CIB.
    Cluster,
    /// The tutorial's boot script.
    Script,
}

/// DRBD and the file system.
#[derive(Debug, Clone, Serialize)]
pub struct Storage {
    /// Whether to create a missing partition, and its size.
    pub create: Create,
    /// One device with OCFS2, or a device for each VM.
    pub layout: Layout,
    /// Name of the DRBD resource.
    pub resource: String,
    /// DRBD's TCP port.
    pub port: u16,
    pub mount: String,
    pub initial_sync: InitialSync,
    pub sync_rate: SyncRate,
    /// What promotes DRBD and mounts the file system after a reboot.
    pub start: Start,
}

impl Reader<'_> {
    pub(super) fn storage(&mut self, storage: &Section<'_>) -> Option<Storage> {
        let create = self.take(storage, "create", size::create);
        let layout = match self.implied_design() {
            Some(design) if !storage.has("layout") => Some(design.layout),
            _ => self.one_of(storage, "layout", &form::LAYOUT),
        };
        let resource = self.take(storage, "resource", value::resource);
        let port = self.take(storage, "port", net::port);
        let mount = self.take(storage, "mount", value::mount);
        let initial_sync = if storage.has("initial_sync") {
            self.one_of(storage, "initial_sync", &form::SYNC)
        } else {
            layout.map(Layout::initial_sync)
        };
        let legacy = self.legacy;
        let sync_rate = self.take(storage, "sync_rate", |text| match size::rate(text)? {
            SyncRate::BytesPerSecond(rate) if legacy && rate > size::HIGHEST_RATE_OF_8_0 => Err(format!(
                "{} is more than DRBD 8.0 supports; write 683M (bytes per second) or less",
                value::quote(text)
            )),
            rate => Ok(rate),
        });
        let start = self.one_of(storage, "start", &form::START);
        Some(Storage {
            create: create?,
            layout: layout?,
            resource: resource?,
            port: port?,
            mount: mount?,
            initial_sync: initial_sync?,
            sync_rate: sync_rate?,
            start: start?,
        })
    }
}

impl Storage {
    /// Adds the section to an answers file.
    pub(super) fn write(&self, file: &mut File) -> Result<()> {
        match self.create {
            Create::Bytes(bytes) => file.set("storage.create", written::size(bytes))?,
            create => file.set("storage.create", create)?,
        }
        file.set("storage.layout", self.layout)?;
        file.set("storage.resource", &self.resource)?;
        file.set("storage.port", self.port)?;
        file.set("storage.mount", &self.mount)?;
        file.set("storage.initial_sync", self.initial_sync)?;
        match self.sync_rate {
            SyncRate::BytesPerSecond(bytes) => file.set("storage.sync_rate", written::size(bytes))?,
            rate @ SyncRate::Auto => file.set("storage.sync_rate", rate)?,
        }
        file.set("storage.start", self.start)
    }
}
