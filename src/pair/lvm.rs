//! The state of LVM on a node, for pairs where each VM has its own mirror: who owns a device, the thin pool, and its volumes.

pub mod snapshots;
pub mod usage;

use self::snapshots::Commitment;
use super::device::{Device, bytes};
use super::refusal::RefusalKind;
use crate::answers::MAIN_POOL;
use crate::node::{Cmd, Output};

/// The volume group of the main pool. Each pool has a group of its own, because LVM changes nothing in a group that has
/// lost a disk. The name of a volume is unique among all these groups.
pub const GROUP: &str = "hapair";
/// The name of the thin pool in each volume group.
pub const POOL: &str = "pool";
/// Tag of a volume that has no DRBD metadata yet, so nothing was ever written to it.
pub const NEW: &str = "hapair-new";
/// Tag of a clone's volume until the snapshots on both nodes are known to be from the same point in time.
pub const CLONING: &str = "hapair-cloning";
/// Tag of a volume to which an image still has to be copied.
pub const EMPTY: &str = "hapair-empty";
/// The percentage of the pool that fully allocated disks may use. The rest is for snapshots: a full pool stops all VMs.
pub const MAX_DISK_PERCENT: u64 = 80;

const QUERY: &str = include_str!("lvm.sh");

/// The volume group of a pool.
pub fn group(pool: &str) -> String {
    if pool == MAIN_POOL { GROUP.to_owned() } else { format!("{GROUP}_{pool}") }
}

/// The pool of a volume group; `None` for a group that is not hapair's.
pub fn pool_of(group: &str) -> Option<&str> {
    match group.strip_prefix(GROUP)? {
        "" => Some(MAIN_POOL),
        rest => rest.strip_prefix('_'),
    }
}

/// Runs on a node: the pools that are active there, including those without volumes.
pub fn active_pools() -> Vec<String> {
    let devices = std::fs::read_dir("/dev/mapper").into_iter().flatten().flatten();
    let pool = |name: &str| Some(pool_of(name.strip_suffix("-pool_tdata")?)?.to_owned());
    devices.filter_map(|device| pool(device.file_name().to_str()?)).collect()
}

/// The device of an active volume.
pub fn path(pool: &str, volume: &str) -> String {
    format!("/dev/{}/{volume}", group(pool))
}

/// The pool and the name of the volume at a path: the inverse of [`path`].
pub fn split(path: &str) -> Option<(&str, &str)> {
    let (group, name) = path.strip_prefix("/dev/")?.split_once('/')?;
    Some((pool_of(group)?, name))
}

/// Runs on a node: the pool that has an active volume of this name.
pub fn locate(volume: &str) -> Option<String> {
    active_pools().into_iter().find(|pool| std::path::Path::new(&path(pool, volume)).exists())
}

/// Tag that identifies the cluster to which a volume group belongs.
pub fn tag(cluster: &str) -> String {
    format!("hapair:{cluster}")
}

/// The snapshot of a volume of a VM. The name of a VM never contains a `+`.
pub fn snapshot(vm: &str, label: &str, volume: u32) -> String {
    if volume == 0 { format!("{vm}+{label}") } else { format!("{vm}+{label}+volume_{volume}") }
}

/// Rounds a percentage up, `3.93` to 4: it is safer to overestimate the use of a pool.
fn whole_percent(text: &str) -> u8 {
    let (whole, rest) = text.trim().split_once(['.', ',']).unwrap_or((text.trim(), ""));
    let more = u8::from(rest.bytes().any(|digit| digit != b'0'));
    whole.parse::<u8>().map_or(0, |percent| percent.saturating_add(more).min(100))
}

/// The query for the volumes of all pools, whose output [`Lvm::parse`] parses.
pub fn query() -> Cmd {
    query_device("", MAIN_POOL)
}

/// Like [`query`], but also asks whether `device` belongs to `pool`.
pub fn query_device(device: &str, pool: &str) -> Cmd {
    Cmd::read_sh(QUERY, [device, &group(pool)])
}

/// A logical volume of one of hapair's volume groups.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Volume {
    pub name: String,
    /// The name of the volume's pool.
    pub pool: String,
    /// Size in bytes.
    pub bytes: u64,
    /// `lv_attr` of lvs(8).
    pub attributes: String,
    pub tags: Vec<String>,
    /// Percentage of the volume that is in use.
    pub used: u8,
}

impl Volume {
    /// `GROUP/NAME`, as LVM's commands take it.
    pub fn full_name(&self) -> String {
        format!("{}/{}", group(&self.pool), self.name)
    }

    /// Whether the volume is a thin pool.
    pub fn is_pool(&self) -> bool {
        self.attributes.starts_with('t')
    }

    /// Whether the pool zeroes newly allocated blocks. Otherwise a new volume would contain old data, and the two sides of a mirror
    /// would differ.
    pub fn zeroes(&self) -> bool {
        self.attributes.chars().nth(7) == Some('z')
    }

    /// Whether the volume has no DRBD metadata yet.
    pub fn is_new(&self) -> bool {
        self.has_tag(NEW)
    }

    /// Allocated bytes, rounded up. LVM does not report usage for an inactive volume, which therefore counts in full.
    pub fn allocated(&self) -> u64 {
        if self.attributes.chars().nth(4) == Some('a') {
            self.bytes.div_ceil(100) * u64::from(self.used)
        } else {
            self.bytes
        }
    }

    pub fn has_tag(&self, tag: &str) -> bool {
        self.tags.iter().any(|own| own == tag)
    }
}

/// The state of LVM on a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lvm {
    /// The LVM tools are installed.
    pub installed: bool,
    /// The device is itself a logical volume.
    pub logical: bool,
    /// The device is encrypted. [`Lvm::here`] is then about its unlocked content.
    pub encrypted: bool,
    /// If the device is a physical volume: its volume group (empty if there is none) and the group's tags.
    pub here: Option<(String, Vec<String>)>,
    /// Other devices that hold a volume group of the queried pool's name.
    pub elsewhere: Vec<String>,
    /// The volumes of all pools.
    pub volumes: Vec<Volume>,
}

/// Whether a device can be used for the pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PoolDeviceState {
    /// LVM does not use the device.
    Free,
    /// The device contains this cluster's pool.
    Ours,
    /// hapair was interrupted while creating the pool; the device contains no VM data.
    Interrupted,
    /// The device must not be used. Contains the refusal kind, the problem and the remedy.
    Refused(RefusalKind, String, String),
}

impl Lvm {
    /// From the output of [`query`].
    pub fn parse(output: &Output) -> Self {
        let mut found = Self::default();
        let tags = |text: &str| text.split(',').filter(|tag| !tag.is_empty()).map(str::to_owned).collect::<Vec<_>>();
        for (key, value) in output.text().lines().filter_map(|line| line.split_once('=')) {
            match key {
                "installed" => found.installed = true,
                "logical" => found.logical = true,
                "encrypted" => found.encrypted = true,
                "here" => found.here = value.split_once('|').map(|(group, of)| (group.to_owned(), tags(of.trim()))),
                "elsewhere" => found.elsewhere.push(value.to_owned()),
                "volume" => {
                    let parts: Vec<&str> = value.trim().split('|').collect();
                    if let [name, bytes, attributes, of, rest @ ..] = &parts[..]
                        && let Some(pool) = pool_of(rest.get(2).unwrap_or(&GROUP))
                    {
                        found.volumes.push(Volume {
                            pool: pool.to_owned(),
                            name: (*name).to_owned(),
                            bytes: bytes.parse().unwrap_or(0),
                            attributes: (*attributes).to_owned(),
                            tags: tags(of),
                            used: rest.first().map_or(0, |percent| whole_percent(percent)),
                        });
                    }
                }
                _ => {}
            }
        }
        found
    }

    /// The thin pool of this name, if it exists.
    pub fn pool(&self, name: &str) -> Option<&Volume> {
        self.volumes.iter().find(|volume| volume.pool == name && volume.name == POOL && volume.is_pool())
    }

    /// The volume of this name, in whichever pool.
    pub fn volume(&self, name: &str) -> Option<&Volume> {
        self.volumes.iter().find(|volume| volume.name == name)
    }

    /// The space that a pool must be able to provide.
    pub fn commitment(&self, pool: &str) -> Commitment {
        let volumes = self.volumes.iter().filter(|volume| volume.pool == pool && !volume.is_new());
        Commitment::of(volumes.map(|volume| (volume.name.as_str(), volume.bytes, volume.allocated())))
    }

    /// Checks that the VMs' disks in a pool can grow by `more` bytes. The error is a sentence about that pool on `node`.
    pub fn require_room_for_disks(&self, pool: &str, more: u64, node: &str) -> Result<(), String> {
        let Commitment { disks, snapshots } = self.commitment(pool);
        let size = self.pool(pool).ok_or_else(|| format!("{} is missing on {node}", describe(pool)))?.bytes;
        let limit = if disks + more > size / 100 * MAX_DISK_PERCENT {
            format!(
                "they may take at most {MAX_DISK_PERCENT} %: the rest is for snapshots, and a full pool stops its VMs"
            )
        } else if disks + more + snapshots > size {
            format!("{} are reserved for the snapshots that `hapair vm list` shows", bytes(snapshots))
        } else {
            return Ok(());
        };
        Err(format!(
            "the VMs' disks would take {} of the {} in {} on {node}, but {limit}",
            bytes(disks + more),
            bytes(size),
            describe(pool)
        ))
    }

    /// Names of a VM's snapshots, including those that have lost a volume together with its pool.
    pub fn snapshots(&self, vm: &str) -> impl Iterator<Item = &str> {
        let mut seen = std::collections::BTreeSet::new();
        let all = self.volumes.iter().filter_map(|volume| snapshots::of_volume(&volume.name));
        all.filter_map(move |(owner, label)| (owner == vm && seen.insert(label)).then_some(label))
    }

    /// Whether a device may hold a pool of this cluster, as far as LVM can tell.
    pub fn claim(&self, device: &Device, cluster: &str, pool: &str) -> PoolDeviceState {
        let (name, own) = (device.name(), group(pool));
        if self.logical {
            return PoolDeviceState::Refused(
                RefusalKind::Preflight,
                format!(
                    "{name} is a logical volume, and LVM does not search logical volumes for volume groups: after a reboot the disks of the VMs would be gone"
                ),
                "name a partition or a whole disk as `device`".to_owned(),
            );
        }
        if let Some((group, tags)) = self.here.as_ref().filter(|(group, _)| *group == own) {
            return if !tags.contains(&tag(cluster)) {
                PoolDeviceState::Refused(
                    RefusalKind::Consent,
                    format!("{name} holds a volume group {group} that does not belong to this cluster"),
                    format!("check what it holds (`lvs {group}`); if you don't need it: `vgremove {group}` there"),
                )
            } else if self.pool(pool).is_some() {
                PoolDeviceState::Ours
            } else {
                PoolDeviceState::Interrupted
            };
        }
        // hapair-crypt gives each encrypted device the cluster's tag as its label.
        let has_label = device.signatures.iter().any(|it| it.kind == "crypto_LUKS" && it.label == tag(cluster));
        if has_label && device.making {
            return PoolDeviceState::Interrupted;
        } else if has_label {
            return PoolDeviceState::Refused(
                RefusalKind::Preflight,
                format!("{name} is an encrypted device of this cluster, and is locked"),
                "`hapair status` says why, and `hapair encryption unlock NODE` unlocks it with the recovery key; on a node with a new system, first run `hapair step encryption`".to_owned(),
            );
        }
        if let Some(other) = self.elsewhere.first() {
            return PoolDeviceState::Refused(
                RefusalKind::Preflight,
                format!(
                    "there is already a volume group {own} on {other}: hapair needs that name for its own group on {name}"
                ),
                format!(
                    "if that is this pair's pool, use the by-id name of {other} as its `device`; if it is used for something else, rename it: `vgrename {own} NAME`"
                ),
            );
        }
        match &self.here {
            Some((group, _)) if group.is_empty() && device.making => PoolDeviceState::Interrupted,
            None if self.encrypted && device.making => PoolDeviceState::Interrupted,
            _ => PoolDeviceState::Free,
        }
    }
}

/// Names a pool in a sentence. Most pairs have only the main pool, and need no name for it.
pub fn describe(pool: &str) -> String {
    if pool == MAIN_POOL { "the pool".to_owned() } else { format!("the pool {pool}") }
}

/// The option that selects a pool in a command, with a leading space; empty for the main pool.
pub fn option(pool: &str) -> String {
    if pool == MAIN_POOL { String::new() } else { format!(" --pool {pool}") }
}

/// The remedy for a pool that is too small.
pub fn grow_advice(pool: &str) -> String {
    format!("add a disk to the pool with `hapair pool grow DEVICE{}`", option(pool))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lvm(text: &str) -> Lvm {
        Lvm::parse(&Output { stdout: text.into(), ..Output::default() })
    }

    const POOL_THERE: &str = "installed=yes\nhere=hapair|hapair:pair\nvolume=pool|1572864000|twi-aotz--||3.93|10.1\n\
        volume=vm-db|37748736|Vwi-a-tz--|hapair-new|0.00|\n";

    #[test]
    fn the_pool_of_this_cluster_is_recognized_by_its_tag() {
        let (found, device) = (lvm(POOL_THERE), Device::default());
        assert_eq!(found.claim(&device, "pair", MAIN_POOL), PoolDeviceState::Ours);
        assert!(found.pool(MAIN_POOL).is_some_and(Volume::zeroes) && found.volume("vm-db").is_some_and(Volume::is_new));
        assert!(matches!(found.claim(&device, "web", MAIN_POOL), PoolDeviceState::Refused(RefusalKind::Consent, ..)));
        assert_eq!(
            lvm("installed=yes\nhere=hapair|hapair:pair\n").claim(&device, "pair", MAIN_POOL),
            PoolDeviceState::Interrupted
        );
        assert!(!lvm(&POOL_THERE.replace("aotz", "aot-")).pool(MAIN_POOL).is_some_and(Volume::zeroes));
        assert_eq!(["0.00", "3.93", "100.00", ""].map(whole_percent), [0, 4, 100, 0]);
        let more = lvm(&format!(
            "{POOL_THERE}volume=db+old|1|Vri---tz-k|||\nvolume=db-2+new|1|Vri---tz-k|||\nvolume=db+volume_1|1|||\n\
             volume=db+old+volume_1|1|||\nvolume=db+half+volume_1|1|||\n"
        ));
        assert_eq!(more.snapshots("db").collect::<Vec<_>>(), ["old", "half"]);
    }

    #[test]
    fn a_logical_volume_or_a_second_group_with_our_name_is_refused() {
        let device = Device::default();
        for text in ["logical=yes\n", "installed=yes\nelsewhere=/dev/sdb1\n"] {
            assert!(
                matches!(
                    lvm(text).claim(&device, "pair", MAIN_POOL),
                    PoolDeviceState::Refused(RefusalKind::Preflight, ..)
                ),
                "{text}"
            );
        }
        assert_eq!(lvm("installed=yes\nhere=data|\n").claim(&device, "pair", MAIN_POOL), PoolDeviceState::Free);
        assert_eq!(lvm("installed=yes\nhere=|\n").claim(&device, "pair", MAIN_POOL), PoolDeviceState::Free);
        assert_eq!(
            lvm("installed=yes\nhere=|\n").claim(&Device { making: true, ..device }, "pair", MAIN_POOL),
            PoolDeviceState::Interrupted
        );
    }

    #[test]
    fn disks_leave_room_for_snapshots() {
        let pool = "volume=pool|1000|twi-aotz--||30|1\nvolume=vm-db|500|Vwi-aotz--||60|\n";
        let fits =
            |volumes: &str, more| lvm(&format!("{pool}{volumes}")).require_room_for_disks(MAIN_POOL, more, "node1");
        assert!(fits("", 300).is_ok() && fits("", 301).is_err_and(|why| why.contains("at most 80 %")));
        let kept = "volume=db+old|500|Vwi-a-tz--||60|\n";
        assert!(
            fits(kept, 200).is_ok() && fits(kept, 201).is_err_and(|why| why.contains("reserved for the snapshots"))
        );
        assert!(fits("volume=db+auto-2027-01-01-0000|500|Vwi-a-tz--||60|\n", 300).is_ok());
        assert!(fits("volume=db+inactive|500|Vwi---tz--|||\n", 1).is_err());
    }

    #[test]
    fn each_pool_has_its_own_room() {
        let found = lvm("volume=pool|1000|twi-aotz--||30|1|hapair\nvolume=vm-db|800|Vwi-aotz--||60||hapair\n\
            volume=pool|500|twi-aotz--||0|1|hapair_slow\nvolume=vm-other|9|-wi-ao----||||hapairs\n");
        let fits = |pool, more| found.require_room_for_disks(pool, more, "node1").is_ok();
        assert_eq!(
            [fits(MAIN_POOL, 1), fits("slow", 400), fits("slow", 401), fits("gone", 1)],
            [false, true, false, false]
        );
        assert_eq!((found.volume("vm-other"), split(&path("slow", "vm-db"))), (None, Some(("slow", "vm-db"))));
    }
}
