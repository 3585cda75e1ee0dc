//! Adds a device to a node's thin pool, with the same safety checks as for the first device.

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::{Act, ProbeOutputs, State, WriteCommand};
use crate::change::{Change, Risk};
use crate::node::named::Reads;
use crate::node::{At, Cmd};
use crate::pair::device::{self, Device, DeviceContent, Evidence, Target};
use crate::pair::lvm::{self, Lvm, POOL};
use crate::pair::refusal::RefusalKind;

/// A device that is part of the pool.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PoolDevice {
    /// The pool's name.
    #[serde(default = "super::thin_pool::main_pool")]
    pub pool: String,
    /// The device's path.
    pub device: String,
    /// Consent: serial or by-id name, or empty.
    #[serde(default)]
    pub erase: String,
}

/// The two halves of the script that adds the device. If the device has to be erased, the erase script goes between
/// them.
const ADD: [&str; 2] = [include_str!("drbd_metadata/make.sh"), include_str!("pool_device.sh")];
/// Extends the pool over 99 % of the device. The rest is the reserve for the pool's metadata.
const EXTEND: &str = r#"lvextend -q -l +99%PVS "$2" "$volume""#;
const EXTENTS_IN_USE: &str = r#"pvs --noheadings -o pv_pe_alloc_count "$volume""#;
/// Sets `$volume` to the physical volume on the device `$1`, which is the unlocked mapping if the device is encrypted.
const PHYSICAL_VOLUME: &str = r#"
export LVM_SUPPRESS_FD_WARNINGS=1
volume=$1
[ ! -e /etc/hapair/disk-key.jwe ] || volume=$(hapair-crypt mapping "$1")
"#;
const SECTOR_SIZES: &str = r#"blockdev --getss "$1" && blockdev --getss "/dev/mapper/$2_tdata""#;

#[derive(Debug, Clone, PartialEq, Eq)]
enum Todo {
    Nothing,
    Extend,
    Add,
    /// The text describes the data that will be lost.
    Erase(String),
}

impl PoolDevice {
    /// `GROUP/pool`, as LVM's commands take it.
    fn volume(&self) -> String {
        format!("{}/{POOL}", lvm::group(&self.pool))
    }

    /// The node's records are named after the resource, so using the name `pool` leaves the first device's records
    /// untouched.
    fn target(&self) -> Target<'_> {
        Target { device: &self.device, resource: "pool", minor: None }
    }

    fn probes(&self) -> Reads {
        vec![
            ("device", device::probe(&self.target())),
            ("lvm", lvm::query_device(&self.device, &self.pool)),
            ("extents", Cmd::read_sh(&format!("{PHYSICAL_VOLUME}{EXTENTS_IN_USE}"), [&self.device])),
            ("sectors", Cmd::read_sh(SECTOR_SIZES, [self.device.clone(), self.volume().replace('/', "-")])),
        ]
    }

    fn todo(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<(Todo, Device), State> {
        let outputs = seen.named(at, &self.probes());
        let (device, lvm) = (device::parse(&outputs["device"].text()), Lvm::parse(&outputs["lvm"]));
        let name = device.name();
        if lvm.pool(&self.pool).is_none() {
            return Err(State::preflight(format!("there is no pool {}", self.volume()), "run hapair install"));
        }
        match lvm.here.as_ref().map(|(group, _)| group.as_str()) {
            Some(group) if group == lvm::group(&self.pool) => {
                return Ok((if outputs["extents"].line() == "0" { Todo::Extend } else { Todo::Nothing }, device));
            }
            None if lvm.encrypted && device.making => return Ok((Todo::Add, device)),
            Some("") if device.making => return Ok((Todo::Add, device)),
            _ => {}
        }
        if !device.block || lvm.logical {
            let what = format!("{name} is neither a partition nor a disk");
            return Err(State::preflight(what, "`lsblk` lists them; hapair creates no partition for this"));
        }
        if let Some((what, next)) = device.unusable() {
            return Err(State::preflight(what, next));
        }
        if let [new, old] = outputs["sectors"].text().split_whitespace().collect::<Vec<_>>()[..]
            && new != old
        {
            let what = format!("{name} has sectors of {new} bytes, and the pool has {old}");
            return Err(State::preflight(what, "use a disk with the same logical sector size"));
        }
        let todo = match device.classify(self.erase.trim(), &Evidence::default()) {
            DeviceContent::Empty | DeviceContent::Interrupted { .. } => Todo::Add,
            DeviceContent::Erasable(what) => Todo::Erase(what),
            DeviceContent::Foreign { what, next } => {
                let next = format!("{next}\n  for this command, that consent is the option --erase");
                return Err(State::refused(RefusalKind::Consent, what, next));
            }
            DeviceContent::Ours | DeviceContent::Unrecorded(_) => {
                return Err(State::preflight(format!("{name} holds a mirror"), "name another device"));
            }
        };
        Ok((todo, device))
    }
}

impl Act for PoolDevice {
    fn title(&self) -> String {
        format!("add {} to the pool {}", self.device, self.volume())
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        self.probes().into_iter().map(|(_, read)| read).collect()
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        match self.todo(at, seen) {
            Err(state) => state,
            Ok((Todo::Nothing, _)) => State::Satisfied,
            Ok((Todo::Extend | Todo::Add, device)) => {
                State::drift(format!("{}: {} more", self.title(), device::bytes(device.size)))
            }
            Ok((Todo::Erase(what), _)) => {
                State::Drift(Change::new(format!("ERASE {what}, then {}", self.title())).risk(Risk::DestroysData))
            }
        }
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let (script, device) = match self.todo(at, seen) {
            Err(state) => bail!("must not be done: {state:?}"),
            Ok((Todo::Nothing, _)) => return Ok(Vec::new()),
            Ok((Todo::Extend, device)) => (None, device),
            Ok((Todo::Add, device)) => (Some(ADD.concat()), device),
            Ok((Todo::Erase(_), device)) => (Some(ADD.join(device::ERASE)), device),
        };
        let more = ["", self.erase.trim(), &lvm::group(&self.pool)];
        let add = script.map(|script| device::guarded(&self.target(), &device.raw, &script, &more));
        let extend = Cmd::write_sh(&format!("{PHYSICAL_VOLUME}{EXTEND}"), [self.device.clone(), self.volume()]);
        Ok(add.into_iter().chain([extend]).map(|cmd| WriteCommand::new(at, cmd)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::action::output_of;

    const EMPTY: &str =
        "device=/dev/sdb\nkind=block\nreal=/dev/sdb\nsize=1073741824\nhead=zero\ntail=zero\nmiddle=zero\n";
    const LVM: &str = "installed=yes\nvolume=pool|1073741824|twi-aotz--||3.93|10.1\n";

    fn todo(erase: &str, outputs: [&str; 4]) -> Result<Todo, RefusalKind> {
        let (action, outputs) = (
            PoolDevice { pool: "main".into(), device: "/dev/sdb".into(), erase: erase.into() },
            outputs.map(output_of),
        );
        match action.todo(At::First, &ProbeOutputs { outputs: [&outputs, &[]], ..ProbeOutputs::NOTHING }) {
            Ok((todo, _)) => Ok(todo),
            Err(State::Refused(refusal)) => Err(refusal.kind),
            Err(other) => panic!("{other:?}"),
        }
    }

    #[test]
    fn each_half_done_state_is_continued() {
        let member = format!("{LVM}here=hapair|hapair:pair\n");
        assert_eq!(todo("", [EMPTY, LVM, "", "512\n512\n"]), Ok(Todo::Add));
        assert_eq!(todo("", [EMPTY, &member, "  0\n", ""]), Ok(Todo::Extend));
        assert_eq!(todo("", [EMPTY, &member, "  253\n", ""]), Ok(Todo::Nothing));
    }

    #[test]
    fn data_needs_consent_and_other_sectors_are_refused() {
        let full = EMPTY.replace("head=zero", "sig=0x438,1234,data,ext4\nserial=S1\nhead=data");
        assert_eq!(todo("", [&full, LVM, "", ""]), Err(RefusalKind::Consent));
        assert!(matches!(todo("S1", [&full, LVM, "", ""]), Ok(Todo::Erase(_))));
        assert_eq!(todo("", [EMPTY, LVM, "", "4096\n512\n"]), Err(RefusalKind::Preflight));
        assert_eq!(todo("", ["device=/dev/sdb\nkind=missing\n", LVM, "", ""]), Err(RefusalKind::Preflight));
    }
}
