//! A DRBD resource with its replicas on both nodes: either the shared resource under OCFS2, or the resource of one VM.

use super::{Device, DiskState, Generation};
use crate::node::At;

/// Id prefix of the constraint with which DRBD's fence handler prevents the cluster from using an outdated replica.
pub const HANDLER_BAN: &str = "drbd-fence-by-handler-";

/// A DRBD resource.
#[derive(Debug, Clone, Default)]
pub struct Mirror {
    /// The resource name for `drbdadm`.
    pub resource: String,
    /// The VMs in the answers file whose disks are on this mirror.
    pub vms: Vec<String>,
    /// The mirror contains the shared file system.
    pub shared: bool,
    /// The copy on each node; `None` if the node can't be reached.
    pub replicas: [Option<Replica>; 2],
}

/// One node's copy of a mirror.
#[derive(Debug, Clone, Default)]
pub struct Replica {
    /// Empty if the node has no configuration for the resource.
    pub volumes: Vec<Volume>,
}

/// One volume on one node.
#[derive(Debug, Clone, Default)]
pub struct Volume {
    /// Volume number within the resource.
    pub number: u32,
    /// `None` if the volume is not up.
    pub device: Option<Device>,
    /// Read only while the volume is disconnected or diskless. Also `None` if the metadata can't be read.
    pub generation: Option<Generation>,
    /// LVM lists the backing volume, but its DRBD metadata can't be read.
    pub inactive: bool,
}

impl Volume {
    pub fn disk(&self) -> DiskState {
        self.device.as_ref().map_or(DiskState::NotUp, |device| device.disk)
    }

    /// Whether DRBD runs without the local disk.
    pub fn diskless(&self) -> bool {
        self.disk().is_lost()
    }

    /// KiB that have changed here since the copies were last equal.
    pub fn changed_kib(&self) -> Option<u64> {
        self.device.as_ref()?.out_of_sync_kib
    }

    /// The generation identifiers, if they decide the direction of the next resync. An Inconsistent disk is always the
    /// target.
    fn deciding_generation(&self) -> Option<Generation> {
        let connected = self.device.as_ref().is_some_and(Device::connected);
        self.generation.filter(|_| !connected && !self.diskless() && self.disk() != DiskState::Inconsistent)
    }
}

impl Replica {
    /// The devices that are up.
    pub fn devices(&self) -> impl Iterator<Item = &Device> {
        self.volumes.iter().filter_map(|volume| volume.device.as_ref())
    }

    /// Whether every volume is up and passes the test.
    pub fn all(&self, test: impl Fn(&Device) -> bool) -> bool {
        !self.volumes.is_empty() && self.volumes.iter().all(|volume| volume.device.as_ref().is_some_and(&test))
    }

    /// Whether every volume is up.
    pub fn is_up(&self) -> bool {
        self.all(|_| true)
    }

    /// The worst disk state among the volumes.
    pub fn disk(&self) -> DiskState {
        let rank = |disk: &DiskState| DiskState::COMPLETE.iter().position(|known| known == disk);
        self.volumes.iter().map(Volume::disk).min_by_key(rank).unwrap_or(DiskState::NotUp)
    }

    /// The device that is furthest from healthy.
    pub fn worst(&self) -> Option<&Device> {
        self.devices()
            .min_by_key(|device| (device.connected(), device.disk == DiskState::UpToDate, device.is_in_sync()))
    }

    /// KiB that have changed here since the copies were last equal. After a crash this includes DRBD's activity log.
    pub fn changed_kib(&self) -> Option<u64> {
        self.volumes.iter().map(Volume::changed_kib).sum()
    }
}

impl Mirror {
    /// The replica on a node; `None` if the node can't be reached.
    pub fn on(&self, at: At) -> Option<&Replica> {
        self.replicas[at].as_ref()
    }

    /// Both copies are connected and up to date.
    pub fn healthy(&self) -> bool {
        At::BOTH.into_iter().all(|at| self.on(at).is_some_and(|replica| replica.all(Device::is_in_sync)))
    }

    /// Whether any volume is connected, as either node sees it.
    pub fn connected(&self) -> bool {
        self.replicas.iter().flatten().flat_map(Replica::devices).any(Device::connected)
    }

    /// Whether both nodes have written independently of each other.
    pub fn split_brain(&self) -> bool {
        let [Some(first), Some(second)] = &self.replicas else { return false };
        first.volumes.iter().any(|one| {
            let other = second.volumes.iter().find(|other| other.number == one.number);
            let both = one.deciding_generation().zip(other.and_then(Volume::deciding_generation));
            both.is_some_and(|(one, other)| one.split_from(&other))
        })
    }

    /// The cluster resource that promotes the mirror to Primary: the VM, or DRBD's clone.
    pub fn promoter(&self) -> String {
        if self.shared {
            format!("drbd-{}-clone", self.resource)
        } else {
            self.resource.strip_prefix("vm-").unwrap_or(&self.resource).to_owned()
        }
    }

    /// Id of the constraint that the fence handler creates for this mirror.
    pub fn handler_ban(&self) -> String {
        let resource = if self.shared { format!("{}-", self.resource) } else { String::new() };
        format!("{HANDLER_BAN}{resource}{}", self.promoter())
    }

    /// How much each node has written on its own: `node1 has changed up to 12 MiB, node2 ...`.
    pub fn changes(&self, names: [&str; 2]) -> String {
        let of = |at: At| match self.on(at).and_then(Replica::changed_kib) {
            None => format!("{} has changed an unknown amount", names[at]),
            Some(0) => format!("{} has changed nothing", names[at]),
            Some(kib @ ..1024) => format!("{} has changed up to {kib} KiB", names[at]),
            Some(kib) => format!("{} has changed up to {} MiB", names[at], kib.div_ceil(1024)),
        };
        At::BOTH.map(of).join(", ")
    }
}
