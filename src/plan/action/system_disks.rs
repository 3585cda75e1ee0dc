//! The system disks of a server that runs hapair's live system: whether they may be used, and their partitions.

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::given::{number, words};
use super::{Act, ByHand, ProbeOutputs, State, WriteCommand, system_script};
use crate::answers::load::size::SMALLEST_SYSTEM_MIB;
use crate::change::{Change, Risk};
use crate::node::live::FIRMWARE;
use crate::node::{At, Cmd, Output};
use crate::pair::device::{self, PROBE, bytes};
use crate::pair::refusal::RefusalKind;

const INSPECT: &str = include_str!("system_disks/inspect.sh");

/// Repeats the inspection right before the disks are written. The arguments are each disk's serial number and its last inspection.
const GUARD: &str = r#"
while [ $# -gt 0 ]; do
    [ "$(inspect "$1")" = "$2" ] || { echo "the disk $1 has changed since the check; nothing was written" >&2; exit 1; }
    shift 2
done
"#;

/// The names of the root partition before and after the new system's first boot. Before it, the disk holds nobody's data.
const NEVER_BOOTED: &str = "hapair-unfinished";
const HAS_BOOTED: &str = "hapair-system";

/// The boot partition and the partition table, and the least space for VMs, in MiB.
const BOOT_MIB: u64 = 514;
const SMALLEST_VM_SPACE_MIB: u64 = 4 << 10;

/// The space that a disk of this size leaves for VMs, in bytes.
pub fn vm_space(disk: u64, root_mib: u64) -> u64 {
    disk.saturating_sub((BOOT_MIB + root_mib) << 20)
}

/// The size in bytes that a system disk must have. `root_mib` is 0 if the disk stores no VMs.
pub fn smallest_disk(root_mib: u64) -> u64 {
    (BOOT_MIB + if root_mib == 0 { SMALLEST_SYSTEM_MIB } else { root_mib + SMALLEST_VM_SPACE_MIB }) << 20
}

/// What was found on a system disk.
pub struct Inspection(String);

/// What the installation would destroy on a disk.
pub struct Loss {
    pub what: String,
    /// The word that gives consent in `erase_system_disks`.
    pub consent: String,
}

impl Inspection {
    /// The read command for the disk with this serial number, on a live system.
    pub fn read(serial: &str) -> Cmd {
        Self::read_unless("false", serial)
    }

    fn read_unless(condition: &str, serial: &str) -> Cmd {
        Cmd::read_sh(&format!("! {condition} || exit 0\n{PROBE}{INSPECT}inspect \"$1\""), [serial])
    }

    pub fn new(output: &Output) -> Self {
        Self(output.text().trim_end().to_owned())
    }

    fn values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix('='))
    }

    fn value<'a>(&'a self, key: &'a str) -> &'a str {
        self.values(key).next().unwrap_or_default()
    }

    /// The problem and the remedy, if the disk can't hold a system whatever the user consents to.
    fn obstacle(&self, serial: &str, root_mib: u64) -> Option<(String, String)> {
        let (disk, least) = (device::parse(&self.0), smallest_disk(root_mib));
        let (what, next) = if !disk.block {
            let count = if self.value("ambiguous").is_empty() { "no disk has" } else { "several disks have" };
            let all: Vec<&str> = self.values("candidate").collect();
            (format!("{count} the serial number {serial}; the disks are: {}", all.join("; ")), "correct `system_disks`")
        } else if !self.value("medium").is_empty() {
            (
                format!("the disk {serial} is the stick that the server was booted from"),
                "name an internal disk in `system_disks`",
            )
        } else if disk.size < least {
            let what = format!("the disk {serial} has {}, but {} are needed", bytes(disk.size), bytes(least));
            (what, if root_mib == 0 { "use a larger disk" } else { "use a larger disk, or lower `system.size`" })
        } else if disk.read_only || disk.unreadable {
            (format!("the disk {serial} is write-protected or can't be read"), "see `dmesg` on the server")
        } else if !disk.uses.is_empty() && self.value("root-name") != NEVER_BOOTED {
            (format!("the disk {serial} is in use: {}", disk.uses.join(", ")), "release the disk, or reboot the server")
        } else {
            return None;
        };
        Some((what, next.to_owned()))
    }

    /// `None` if the disk holds no data.
    pub fn loss(&self, serial: &str) -> Option<Loss> {
        let disk = device::parse(&self.0);
        let (what, consent) = match self.value("root-name") {
            NEVER_BOOTED => return None,
            // The serial number is not enough, because it stays in the answers after the first installation.
            HAS_BOOTED => ("a system that hapair has installed".to_owned(), self.value("table-id")),
            _ if !disk.signatures.is_empty() => {
                let is_table = |kind: &str| ["gpt", "dos", "PMBR"].contains(&kind);
                let kinds = disk.signatures.iter().map(|it| if is_table(&it.kind) { "partitions" } else { &it.kind });
                (crate::plan::unique(kinds).join(" and "), serial)
            }
            _ if disk.head || disk.middle || disk.tail => ("data of an unknown kind".to_owned(), serial),
            _ => return None,
        };
        Some(Loss { what, consent: consent.to_owned() })
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SystemDisks {
    /// Serial numbers.
    #[serde(deserialize_with = "words")]
    pub disks: Vec<String>,
    #[serde(deserialize_with = "words")]
    pub erase: Vec<String>,
    /// Size of the root file system; 0 if it fills the disks.
    #[serde(deserialize_with = "number")]
    pub root_mib: u64,
    /// The network interfaces and the time zone that the new system needs. They are checked before anything is erased.
    #[serde(deserialize_with = "words")]
    pub interfaces: Vec<String>,
    pub time_zone: String,
    /// The script's template, and the rendered script.
    pub template: String,
    #[serde(default)]
    pub content: String,
}

impl SystemDisks {
    fn inspections<'a>(&'a self, at: At, seen: &ProbeOutputs<'a>) -> impl Iterator<Item = (&'a str, Inspection)> {
        self.disks.iter().map(String::as_str).zip(seen.outputs[at].iter().skip(1).map(Inspection::new))
    }

    /// The problem and the remedy, if the server lacks something that the new system needs.
    fn lack(&self, server: &Inspection) -> Option<(String, String)> {
        if server.value("time-zone").is_empty() {
            return Some((
                format!("there is no time zone {}", self.time_zone),
                "correct `system.time_zone`".to_owned(),
            ));
        }
        let working: Vec<&str> = server.values("interface").collect();
        let missing = self.interfaces.iter().find(|name| !working.contains(&name.as_str()))?;
        Some(match server.values("firmware").next() {
            Some(cause) => (
                format!("the network interface {missing} does not work: {cause}"),
                "use another card, or build the image with `--package` and the package that has this firmware"
                    .to_owned(),
            ),
            None => (
                format!("there is no network interface {missing}; the server has {}", working.join(", ")),
                "correct its name under `interfaces`".to_owned(),
            ),
        })
    }
}

impl Act for SystemDisks {
    fn title(&self) -> String {
        match self.disks.as_slice() {
            [first, second] => format!("partition and format the disks {first} and {second}, as RAID 1"),
            [only] => format!("partition and format the disk {only}"),
            _ => "keep the installed system".to_owned(),
        }
    }

    fn reads(&self, _at: At) -> Vec<Cmd> {
        const SERVER: &str = r#"echo due=yes
[ ! -f "/usr/share/zoneinfo/$1" ] || echo time-zone=yes
ip -br link show up | awk '$1 != "lo" { print "interface=" $1 }'
cards_without_firmware | sed 's/^/firmware=/'"#;
        let is_done = system_script::is_done(&[&self.content]);
        let server = Cmd::read_sh(&format!("! {is_done} || exit 0\n{FIRMWARE}{SERVER}"), [&self.time_zone]);
        std::iter::once(server)
            .chain(self.disks.iter().map(|serial| Inspection::read_unless(&is_done, serial)))
            .collect()
    }

    fn evaluate(&self, at: At, seen: &ProbeOutputs<'_>) -> State {
        let server = Inspection::new(seen.only(at));
        if server.value("due").is_empty() && seen.only(at).ok() {
            return State::Satisfied;
        }
        let disks: Vec<_> = self.inspections(at, seen).collect();
        let sectors = crate::plan::unique(disks.iter().map(|(_, disk)| disk.value("sector")));
        let obstacle = (disks.iter().find_map(|(serial, disk)| disk.obstacle(serial, self.root_mib)))
            .or_else(|| {
                let what =
                    format!("the disks have sectors of {} bytes, so one of them could not boot", sectors.join(" and "));
                (sectors.len() > 1).then(|| (what, "use two disks with the same sector size".to_owned()))
            })
            .or_else(|| self.lack(&server));
        if let Some((what, next)) = obstacle {
            return State::preflight(what, next).under_check("system-disks");
        } else if disks.is_empty() {
            return State::Unknown("the node has no `system_disks`".to_owned());
        }
        let losses: Vec<_> = disks.iter().filter_map(|(serial, disk)| Some((serial, disk.loss(serial)?))).collect();
        let held: Vec<String> =
            losses.iter().map(|(serial, loss)| format!("the disk {serial} holds {}", loss.what)).collect();
        if losses.iter().any(|(_, loss)| !self.erase.contains(&loss.consent)) {
            let consents: Vec<&str> = losses.iter().map(|(_, loss)| loss.consent.as_str()).collect();
            let next = format!(
                "to destroy that data, add this line to the node: erase_system_disks: [{}]",
                consents.join(", ")
            );
            return State::refused(RefusalKind::Consent, held.join(", and "), next);
        }
        State::Drift(if held.is_empty() {
            Change::new(self.title())
        } else {
            Change::new(format!("{}; {}", self.title(), held.join(", and "))).risk(Risk::DestroysData)
        })
    }

    fn writes(&self, at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let disks: Vec<_> = self.inspections(at, seen).collect();
        let arguments: Vec<&str> = disks.iter().flat_map(|(serial, disk)| [*serial, disk.0.as_str()]).collect();
        let script = [PROBE, INSPECT, GUARD, &self.content].concat();
        Ok(vec![WriteCommand::new(at, system_script::write(&script, &[&self.content], &arguments))])
    }

    fn by_hand(&self, _at: At) -> Result<ByHand> {
        Ok(system_script::by_hand(&self.title()))
    }
}

#[cfg(test)]
mod tests;
