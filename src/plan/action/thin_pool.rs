//! A node's thin pool, which provides the VMs' disks. It is created once, and destroys no data unless the user has
//! consented.

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::drbd_metadata::assumed_probe;
use super::given::number;
use crate::answers::MAIN_POOL;
use crate::change::{Change, Risk};
use crate::node::{At, Cmd};
use crate::pair::device::{self, Device, DeviceContent, Evidence, Target};
use crate::pair::lvm::{self, Lvm, POOL, PoolDeviceState, Volume};
use crate::pair::refusal::RefusalKind;
use crate::plan::action::{Act, ByHand, ProbeOutputs, State, WriteCommand, output_of};

/// LVM's volume group on a node's device, with its pool.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ThinPool {
    /// The pool's name.
    #[serde(default = "main_pool")]
    pub pool: String,
    /// The node's device.
    pub device: String,
    /// Consent: serial or by-id name, or empty.
    #[serde(default)]
    pub erase: String,
    /// The cluster's name, by which the pool is recognised.
    pub cluster: String,
    /// DRBD resource of a pair that was created with the other layout.
    pub resource: String,
    /// The minor number of `resource`.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
    /// For a further pool: the main pool's device, whose sector size this device must have too.
    #[serde(default)]
    pub like: String,
}

pub(super) fn main_pool() -> String {
    MAIN_POOL.to_owned()
}

/// The two halves of the script that creates the pool. If the device has to be erased, the erase script goes between
/// them.
const MAKE: [&str; 2] = [include_str!("drbd_metadata/make.sh"), include_str!("thin_pool/make.sh")];
const SECTOR_SIZES: &str = r#"blockdev --getss "$1" && blockdev --getss "$2""#;
const ZERO: &str = r#"LVM_SUPPRESS_FD_WARNINGS=1 lvchange -q --zero y "$1""#;

/// What is to be done.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Todo {
    Nothing,
    /// Somebody has disabled zeroing, so new volumes would expose the data of old volumes.
    Zero,
    Make,
    /// The text describes the data that will be lost.
    Erase(String),
}

impl ThinPool {
    fn group(&self) -> String {
        lvm::group(&self.pool)
    }

    /// `GROUP/pool`, as LVM's commands take it.
    fn volume(&self) -> String {
        format!("{}/{POOL}", self.group())
    }

    fn target(&self) -> Target<'_> {
        Target { device: &self.device, resource: &self.resource, minor: Some(self.minor) }
    }

    fn todo(&self, at: At, device: &Device, seen: &ProbeOutputs<'_>) -> Result<Todo, State> {
        let [_probe, lvm, sectors] = seen.of(at);
        let refuse = |kind, what: String, next: String| Err(State::refused(kind, what, next));
        let name = device.name();
        let lvm = Lvm::parse(lvm);
        match lvm.claim(device, &self.cluster, &self.pool) {
            PoolDeviceState::Ours if lvm.pool(&self.pool).is_some_and(Volume::zeroes) => return Ok(Todo::Nothing),
            PoolDeviceState::Ours => return Ok(Todo::Zero),
            PoolDeviceState::Interrupted => return Ok(Todo::Make),
            PoolDeviceState::Refused(kind, what, next) => return refuse(kind, what, next),
            PoolDeviceState::Free => {}
        }
        if let Some((what, next)) = device.unusable() {
            return refuse(RefusalKind::Preflight, what, next);
        }
        if !device.block && self.pool != MAIN_POOL {
            let what = format!("there is no disk or partition {} for the pool {}", device.path, self.pool);
            return refuse(
                RefusalKind::Preflight,
                what,
                "`lsblk` lists them; hapair creates no partition for a further pool".to_owned(),
            );
        }
        if let [own, main] = sectors.text().split_whitespace().collect::<Vec<_>>()[..]
            && own != main
        {
            let what = format!(
                "{name} has sectors of {own} bytes, and the main pool has {main}: no disk could move between them"
            );
            return refuse(RefusalKind::Preflight, what, "use a disk with the same logical sector size".to_owned());
        }
        if !device.block {
            return Err(State::Unknown(format!("{} is not there yet", device.path)));
        }
        let evidence = Evidence {
            uuids: seen.memory.drbd[at].iter().cloned().collect(),
            cluster: self.cluster.clone(),
            peer: None,
        };
        let todo = match device.classify(self.erase.trim(), &evidence) {
            // An earlier run has ended before LVM wrote anything.
            DeviceContent::Empty | DeviceContent::Interrupted { complete: false } => Todo::Make,
            DeviceContent::Erasable(what) => Todo::Erase(what),
            DeviceContent::Foreign { what, next } if self.pool != MAIN_POOL => {
                let next = format!(
                    "{next}\n  for a further pool, that consent is the option --erase NODE=SERIAL, or `erase` and `second_erase` under `pools`"
                );
                return refuse(RefusalKind::Consent, what, next);
            }
            DeviceContent::Foreign { what, next } => return refuse(RefusalKind::Consent, what, next),
            DeviceContent::Ours | DeviceContent::Unrecorded(_) | DeviceContent::Interrupted { .. } => {
                return refuse(
                    RefusalKind::Consent,
                    format!(
                        "{name} holds the mirror {} of this pair, which was created as one device for all VMs; hapair does not convert a pair, and `erase` does not cover its data",
                        self.resource
                    ),
                    "keep the `layout` with which the pair was created, or create a new pair on other devices and copy the VMs there".to_owned(),
                );
            }
        };
        if lvm.installed { Ok(todo) } else { Err(State::Unknown("LVM is not installed yet".to_owned())) }
    }
}

impl Act for ThinPool {
    fn title(&self) -> String {
        format!("create the thin pool {} for the VMs' disks on {}", self.volume(), self.device)
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        let sectors = (!self.like.is_empty()).then(|| Cmd::read_sh(SECTOR_SIZES, [&self.device, &self.like]));
        [device::probe(&self.target()), lvm::query_device(&self.device, &self.pool)]
            .into_iter()
            .chain(sectors)
            .collect()
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let [probe, _lvm] = seen.of(at);
        let device = device::parse(&probe.text());
        let (name, size, pool) = (device.name(), device::bytes(device.size), self.volume());
        match self.todo(at, &device, seen) {
            Err(state) => state,
            Ok(Todo::Nothing) => State::Satisfied,
            Ok(Todo::Zero) => State::drift(format!("make {pool} zero new blocks")),
            Ok(Todo::Make) => State::drift(format!("create the thin pool {pool} on {name}, {size}")),
            Ok(Todo::Erase(what)) => State::Drift(
                Change::new(format!(
                    "ERASE {what} (named by `erase: {}`), then create the thin pool {pool} there",
                    self.erase.trim()
                ))
                .risk(Risk::DestroysData),
            ),
        }
    }

    fn by_hand(&self, at: At) -> Result<ByHand> {
        let told = assumed_probe(at, &self.target(), self.erase.trim());
        let outputs = At::BOTH.map(|_| vec![output_of(told.text.as_str()), output_of("installed=yes")]);
        ByHand::when(self, at, outputs, vec![told])
    }

    fn left_after_undo(&self) -> Option<String> {
        let group = self.group();
        Some(format!(
            "The volume group {group} on {} stays, with the disks of the VMs: an install with the same answers finds them again. To remove it, run `vgremove {group}` on each node.",
            self.device
        ))
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let [probe, _lvm] = seen.of(at);
        let device = device::parse(&probe.text());
        let script = match self.todo(at, &device, seen) {
            Err(state) => bail!("must not be done: {state:?}"),
            Ok(Todo::Nothing) => return Ok(Vec::new()),
            Ok(Todo::Zero) => return Ok(vec![WriteCommand::new(at, Cmd::write_sh(ZERO, [self.volume()]))]),
            Ok(Todo::Make) => MAKE.concat(),
            Ok(Todo::Erase(_)) => MAKE.join(device::ERASE),
        };
        let more = ["", self.erase.trim(), &self.group(), &lvm::tag(&self.cluster)];
        Ok(vec![WriteCommand::new(at, device::guarded(&self.target(), &device.raw, &script, &more))])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY: &str =
        "device=/dev/sda3\nkind=block\nreal=/dev/sda3\nsize=1073741824\nhead=zero\ntail=zero\nmiddle=zero\n";

    fn judge(erase: &str, device: &str, lvm: &str) -> (State, String) {
        let pool = ThinPool {
            pool: main_pool(),
            like: String::new(),
            device: "/dev/sda3".into(),
            erase: erase.into(),
            cluster: "pair".into(),
            resource: "r0".into(),
            minor: 0,
        };
        let outputs = [output_of(device), output_of(lvm)];
        let seen = ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING };
        let orders = pool.writes(At::First, &seen);
        let text = orders.iter().flatten().map(|order| order.cmd.argv.join("\n")).collect();
        (pool.evaluate(At::First, &seen), text)
    }

    #[test]
    fn an_empty_device_becomes_a_pool_that_zeroes() {
        let (state, orders) = judge("", EMPTY, "installed=yes\n");
        assert!(matches!(state, State::Drift(change) if change.risk < Risk::DestroysData));
        assert!(orders.contains("--zero y") && !orders.contains("wipefs -q -a") && orders.ends_with("hapair:pair"));
        assert!(matches!(judge("", &format!("{EMPTY}making=yes\n"), "installed=yes\n").0, State::Drift(_)));
        assert!(matches!(judge("", EMPTY, "").0, State::Unknown(_)));
    }

    #[test]
    fn what_holds_something_is_erased_only_with_consent() {
        let full = EMPTY.replace("head=zero", "sig=0x438,1234,data,ext4\nserial=S1\nhead=data");
        let refused = |state| matches!(state, State::Refused(refusal) if refusal.kind == RefusalKind::Consent);
        assert!(refused(judge("", &full, "installed=yes\n").0));
        let (state, orders) = judge("S1", &full, "installed=yes\n");
        assert!(matches!(state, State::Drift(change) if change.risk == Risk::DestroysData));
        assert!(orders.find("wipefs -q -a").unwrap() < orders.find("pvcreate").unwrap());
        // The single mirror of a pair with the other layout, even if LVM isn't installed.
        assert!(refused(judge("S1", &format!("{EMPTY}attached=r0\nmade=AB\n"), "").0));
    }

    #[test]
    fn an_existing_pool_is_left_as_it_is() {
        let there = "installed=yes\nhere=hapair|hapair:pair\nvolume=pool|1073741824|twi-aotz--||3.93|10.1\n";
        let used = format!("{EMPTY}use=/dev/sda3 is held by dm-0\n");
        assert_eq!(judge("", &used, there).0, State::Satisfied);
        assert!(judge("", &used, &there.replace("otz", "ot-")).1.contains("lvchange"));
        assert!(matches!(judge("", &used, "installed=yes\nhere=data|\n").0, State::Refused(_)));
    }
}
