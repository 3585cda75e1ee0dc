//! The partition under DRBD: used as it is, or created in the free space after the last partition.

use anyhow::{Result, anyhow};
use serde::{Deserialize, Serialize};

use super::given::{flag, in_words, number};
use crate::answers::MAIN_POOL;
use crate::answers::MAPPED_DEVICE;
use crate::node::{At, Cmd};
use crate::pair::device::{self, Consent, Device, DeviceContent, Target, bytes};
use crate::pair::lvm::{self, Lvm, PoolDeviceState};
use crate::pair::refusal::RefusalKind;
use crate::plan::action::{Act, ByHand, ProbeOutputs, State, WriteCommand};

use super::drbd_metadata::{combine_results, evidence};

/// The preflight check under which this action's refusals are reported.
const CHECK: &str = "backing-device";

/// A pair-wide action, because both sides of DRBD must have the same size. It never writes into a partition, and never
/// changes an existing entry of a partition table.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Partition {
    /// Names of the nodes, in order.
    pub nodes: [String; 2],
    /// Device of each node.
    pub devices: [String; 2],
    /// Consent of each node: serial or by-id name, or empty.
    #[serde(default)]
    pub erase: [String; 2],
    /// The cluster's name. A file system that belongs to this cluster is never erased.
    pub cluster: String,
    /// Whether to create a missing partition, and its size: `no`, `rest` or a number of bytes.
    pub create: String,
    /// The DRBD resource that will use the partition.
    pub resource: String,
    /// The resource's minor number.
    #[serde(deserialize_with = "number")]
    pub minor: u32,
    /// The partition contains LVM's thin pool, and DRBD runs on the pool's volumes.
    #[serde(default, deserialize_with = "flag")]
    pub pool: bool,
}

/// What is to be done on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Todo {
    Nothing,
    /// The partition is in the table, with this number, but the kernel doesn't know it yet.
    Announce(u32),
    /// The partition has to be created in this space.
    Make(Space),
}

/// Free space for the partition.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Space {
    number: u32,
    /// First sector.
    start: u64,
    /// Bytes up to the end of the disk.
    free: u64,
    /// The sector size in bytes.
    sector: u64,
}

const MAKE: &str = r#"
# $5 number, $6 first sector, $7 sectors, $8 bytes of a sector, $9 consent if the space holds something
disk=$(readlink -f "$2")
save() {
	umask 077
	mkdir -p /var/lib/hapair || exit 1
	n=1
	while [ -e "/var/lib/hapair/partition-table-${disk##*/}-$n.sfdisk" ]; do n=$((n + 1)); done
	saved=/var/lib/hapair/partition-table-${disk##*/}-$n.sfdisk
	printf '%s\n' "$1" >"$saved.new" && mv "$saved.new" "$saved" && sync || exit 1
}
before=$(sfdisk -d "$disk") || exit 1
save "$before"
if [ -n "$9" ]; then
	keep=${saved%.sfdisk}
	per=$((1048576 / $8))
	dd if="$disk" of="$keep.head" bs="$8" skip="$6" count=$per 2>/dev/null &&
		dd if="$disk" of="$keep.tail" bs="$8" skip=$(($6 + $7 - per)) count=$per 2>/dev/null &&
		printf '%s\nconsent=%s\ntime=%s\n' "$now" "$9" "$(date -u +%Y-%m-%dT%H:%M:%SZ)" >"$keep.txt" && sync ||
		{ echo "what is in the free space of $disk could not be saved as $keep.*; nothing was written" >&2; exit 1; }
fi
printf 'start=%s, size=%s\n' "$6" "$7" | sfdisk --append --no-reread -q "$disk" || exit 1
after=$(sfdisk -d "$disk") || exit 1
lost=$(printf '%s\n' "$before" | grep -Fxv -e "$after")
added=$(printf '%s\n' "$after" | grep -Fxv -e "$before")
node=${added%% *}
case $lost$added in
*"
"*) added= ;;
esac
if [ -n "$lost" ] || [ -z "$added" ] || [ "${node##*[!0-9]}" != "$5" ]; then
	printf 'the partition table of %s is not as requested. The old one was saved as %s;\nrestore it with: sfdisk --no-reread --force %s <%s\nlost:\n%s\nafter:\n%s\n' "$disk" "$saved" "$disk" "$saved" "$lost" "$after" >&2
	exit 1
fi
"#;

const ANNOUNCE: &str = r#"
number=$5 disk=$(readlink -f "$2")
partx -u --nr "$number" "$disk" || partx -a --nr "$number" "$disk" || partprobe "$disk" || exit 1
command -v udevadm >/dev/null 2>&1 && udevadm settle --timeout=30
n=0
until [ -b "$1" ]; do
	n=$((n + 1))
	[ $n -le 100 ] || { echo "$disk has partition $number now, but $1 did not appear" >&2; exit 1; }
	sleep 0.1 2>/dev/null || sleep 1
done
"#;

impl Partition {
    fn target(&self, at: At) -> Target<'_> {
        Target { device: &self.devices[at], resource: &self.resource, minor: Some(self.minor) }
    }

    /// What is to be done on one node, regardless of the other.
    fn evaluate_node(&self, at: At, devices: &[Device; 2], seen: &ProbeOutputs<'_>) -> Result<Todo, State> {
        let [_probe, lvm] = seen.of(at);
        let device = &devices[at];
        if self.pool {
            match Lvm::parse(lvm).claim(device, &self.cluster, MAIN_POOL) {
                PoolDeviceState::Free => {}
                PoolDeviceState::Ours | PoolDeviceState::Interrupted => return Ok(Todo::Nothing),
                PoolDeviceState::Refused(kind, what, next) => return Err(State::refused(kind, what, next)),
            }
        }
        if let Some((what, next)) = device.unusable() {
            return Err(State::preflight(what, next));
        }
        if device.block {
            return match device.classify(&self.erase[at], &evidence(&self.cluster, at, devices, seen)) {
                DeviceContent::Foreign { what, next } => Err(State::refused(RefusalKind::Consent, what, next)),
                _ => Ok(Todo::Nothing),
            };
        }
        if self.devices[at] == MAPPED_DEVICE {
            return Err(State::Unknown(format!("{}: the logical volume is not there yet", self.nodes[at])));
        }
        self.evaluate_missing(at, device)
    }

    /// For a missing device: what could be created.
    fn evaluate_missing(&self, at: At, d: &Device) -> Result<Todo, State> {
        let refuse = |what: String, next: &str| Err(State::preflight(what, next));
        let path = &d.path;
        let Some((disk, number)) = device::split(path) else {
            return refuse(
                format!("there is no device {path}"),
                "create it, or name one that exists; hapair only creates partitions",
            );
        };
        let t = &d.table;
        if t.disk.is_empty() {
            return refuse(
                format!("there is no disk {disk}, so no {path} either"),
                "check `lsblk` there and name the right `device`",
            );
        }
        let disk = &t.disk;
        if t.sfdisk.is_empty() {
            return Err(State::Unknown(format!("{}: sfdisk is not installed", self.nodes[at])));
        }
        let table = Entries::parse(&t.dump);
        let Some(label) = table.label else {
            let (kind, what, next) = d.without_table();
            return Err(State::refused(kind, what, next));
        };
        if table.numbers.contains(&number) {
            return Ok(Todo::Announce(number));
        }
        if self.create == "no" {
            return refuse(
                format!("there is no {path}; {disk} has {} partitions", table.numbers.len()),
                "create it by hand, or let hapair create it: `create: rest` (or a size) under `storage`",
            );
        }
        if too_old(&t.sfdisk) {
            return refuse(
                format!("there is no {path}, and sfdisk {} can't append a partition", t.sfdisk),
                &format!("create it by hand, for example with `sfdisk -N{number} {disk}`, and reboot"),
            );
        }
        let first = (1..=128).find(|n| !table.numbers.contains(n)).unwrap_or(129);
        if label == Label::Dos && number > 4 {
            return refuse(
                format!("there is no {path}; hapair does not create logical partitions"),
                "create it by hand, or use a primary partition (1 to 4)",
            );
        }
        if first != number {
            return refuse(
                format!("the next partition of {disk} would be number {first}, not {number}"),
                &format!("name {} as `device`, or create partition {number} by hand", numbered(path, first)),
            );
        }
        let last = table.last_lba.unwrap_or_else(|| (t.size / table.sector).saturating_sub(1));
        // A DOS entry counts sectors in 32 bits.
        let last = if label == Label::Dos { last.min(u64::from(u32::MAX) - 1) } else { last };
        let free = (last + 1).saturating_sub(t.free) * table.sector;
        let size = bytes(free);
        if free < device::MIN_SIZE {
            return refuse(
                format!("there is no {path}, and {disk} has only {size} free after its last partition"),
                "free some space, or name another `device`",
            );
        }
        if !t.holds.is_empty() {
            let what = format!(
                "the free space of {disk} after its last partition ({size}), where {path} would be created, holds {}",
                t.holds.join(" and ")
            );
            let next = if d.identities().is_empty() {
                format!("if this may be lost, create {path} by hand and empty it")
            } else {
                d.how_to_consent()
            };
            let what = match d.consented(&self.erase[at]) {
                Consent::Given => None,
                Consent::Missing(why) if why.is_empty() => Some(what),
                Consent::Missing(why) | Consent::Spent(why) => Some(format!("{what}, and {why}")),
            };
            if let Some(what) = what {
                return Err(State::refused(RefusalKind::Consent, what, next));
            }
        }
        Ok(Todo::Make(Space { number, start: t.free, free, sector: table.sector }))
    }

    /// Size of the partition to create.
    fn size(&self, devices: &[Device; 2], todo: &[Todo; 2]) -> Result<u64, State> {
        let what = |at: At| {
            let (name, device) = (&self.nodes[at], &devices[at]);
            match &todo[at] {
                Todo::Nothing => {
                    format!("{name}: {} has {} bytes ({})", device.name(), device.size, bytes(device.size))
                }
                Todo::Make(Space { free, .. }) => {
                    format!("{name}: {free} bytes ({}) are free for {}", bytes(*free), device.path)
                }
                Todo::Announce(_) => name.clone(),
            }
        };
        let sizes = || At::BOTH.map(what).join("; ");
        let there = match At::BOTH.map(|at| (todo[at] == Todo::Nothing).then_some(devices[at].size)) {
            // Two existing partitions may differ in size, like disks from two manufacturers. DRBD uses the smaller
            // size, and the preflight (`device-size`) reports how much of the larger partition is unused.
            [Some(first), Some(second)] => return Ok(first.min(second)),
            [first, second] => first.or(second),
        };
        let free = |todo: &Todo| if let Todo::Make(space) = todo { Some(space.free) } else { None };
        let room = todo.iter().filter_map(free).min().unwrap_or(0);
        let asked = self.create.parse::<u64>().ok().map(|bytes| bytes >> 20 << 20);
        // As large as the peer's partition, or as large as possible if that does not fit: two disks hardly ever have
        // exactly the same size.
        let wish = asked.unwrap_or_else(|| there.unwrap_or(u64::MAX).min(room >> 20 << 20));
        if asked.zip(there).is_some_and(|(asked, there)| there / 4096 != asked / 4096) {
            return Err(State::preflight(
                format!("`create` asks for {wish} bytes, but the other node's partition has another size. {}", sizes()),
                "use `create: rest`: then the new partition becomes as large as the existing one",
            ));
        }
        if wish > room || wish < device::MIN_SIZE {
            return Err(State::preflight(
                format!("a partition of {} can't be created. {}", bytes(wish), sizes()),
                "choose another size or another device",
            ));
        }
        Ok(wish)
    }

    fn devices(seen: &ProbeOutputs<'_>) -> [Device; 2] {
        let [probe, _lvm] = seen.of_both();
        probe.map(|output| device::parse(&output.text()))
    }

    fn todo(&self, devices: &[Device; 2], seen: &ProbeOutputs<'_>) -> Result<([Todo; 2], u64), State> {
        let one = |at: At| {
            self.evaluate_node(at, devices, seen).map_err(|state| state.under_check(CHECK).only(at, &self.nodes[at]))
        };
        let todo = combine_results(&self.nodes, At::BOTH.map(one))?;
        if todo.iter().any(|todo| matches!(todo, Todo::Announce(_))) {
            return Ok((todo, 0));
        }
        let size = self.size(devices, &todo).map_err(|state| state.under_check(CHECK))?;
        Ok((todo, size))
    }
}

/// Precedes the command to type if the partition is missing.
pub const CREATE_HINT: &str = " If it is missing, create it after the last partition, on each node: ";

impl Act for Partition {
    fn title(&self) -> String {
        format!("partition {} of equal size on both nodes", in_words(&self.devices))
    }

    fn reads(&self, at: At) -> Vec<Cmd> {
        let mut reads = vec![device::probe(&self.target(at))];
        reads.extend(self.pool.then(|| lvm::query_device(&self.devices[at], MAIN_POOL)));
        reads
    }

    fn evaluate(&self, _at: At, seen: &ProbeOutputs<'_>) -> State {
        let devices = Self::devices(seen);
        let (todo, size) = match self.todo(&devices, seen) {
            Ok(found) => found,
            Err(state) => return state,
        };
        let change = |at: At| {
            let (node, path, other) = (&self.nodes[at], &devices[at].path, at.peer());
            match &todo[at] {
                Todo::Nothing => None,
                Todo::Announce(_) => Some(format!("make the kernel of {node} recognise {path}")),
                Todo::Make(_) => {
                    let made = format!("create {path} with {} on {node}", bytes(size));
                    let unused = devices[other].size.saturating_sub(size);
                    Some(if todo[other] == Todo::Nothing && unused > 1 << 20 {
                        let (unused, other) = (bytes(unused), &self.nodes[other]);
                        format!(
                            "{made} ({unused} of the partition on {other} will be unused: there is no more space here)"
                        )
                    } else {
                        made
                    })
                }
            }
        };
        let changes: Vec<String> = At::BOTH.into_iter().filter_map(change).collect();
        if changes.is_empty() { State::Satisfied } else { State::drift(changes.join("; ")) }
    }

    /// Left to the administrator, because the commands depend on the disks' contents and sizes, and hapair does not use
    /// space that was not explicitly given up.
    fn by_hand(&self, _at: At) -> Result<ByHand> {
        const THERE: &str = r#"[ -b "$1" ] || { echo "there is no $1" >&2; exit 1; }"#;
        let size = self.create.parse::<u64>().map_or("+".to_owned(), |bytes| format!("{}MiB", bytes >> 20));
        let disk = device::split(&self.devices[0]).map_or(String::new(), |(disk, _)| disk);
        let make = if self.create == "no" {
            String::new()
        } else {
            format!("{CREATE_HINT}echo size={size} | sfdisk --append --no-reread {disk} && partx -u {disk}.")
        };
        let decide = format!(
            "{} must exist on both nodes, with the same size, and must not be in use.{make} Everything on it is lost after this.",
            in_words(&self.devices)
        );
        let there = |at: At| WriteCommand::new(at, Cmd::write_sh(THERE, [&self.devices[at]]));
        Ok(ByHand { decide: Some(decide), orders: At::BOTH.map(there).to_vec(), ..ByHand::default() })
    }

    fn left_after_undo(&self) -> Option<String> {
        Some(format!("The partitions {} stay as they are, with everything on them.", self.devices.join(" and ")))
    }

    fn writes(&self, _at: At, seen: &ProbeOutputs<'_>) -> Result<Vec<WriteCommand>> {
        let devices = Self::devices(seen);
        let (todo, size) = self.todo(&devices, seen).map_err(|state| anyhow!("must not be done: {state:?}"))?;
        let mut orders = Vec::new();
        for at in At::BOTH {
            let raw = &devices[at].raw;
            let cmd = match &todo[at] {
                Todo::Nothing => continue,
                Todo::Announce(number) => device::guarded(&self.target(at), raw, ANNOUNCE, &[&number.to_string()]),
                Todo::Make(s) => device::guarded(
                    &self.target(at),
                    raw,
                    &format!("{MAKE}{ANNOUNCE}"),
                    &[
                        &s.number.to_string(),
                        &s.start.to_string(),
                        &(size / s.sector).to_string(),
                        &s.sector.to_string(),
                        if devices[at].table.holds.is_empty() { "" } else { self.erase[at].trim() },
                    ],
                ),
            };
            orders.push(WriteCommand::new(at, cmd));
        }
        Ok(orders)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Label {
    Dos,
    Gpt,
}

/// The relevant parts of `sfdisk -d`.
#[derive(Debug, Default)]
struct Entries {
    label: Option<Label>,
    numbers: Vec<u32>,
    last_lba: Option<u64>,
    sector: u64,
}

impl Entries {
    fn parse(dump: &str) -> Entries {
        let mut e = Entries { sector: 512, ..Entries::default() };
        for line in dump.lines() {
            if let Some((name, _)) = line.split_once(" : ") {
                if !line.contains("size=          0,") {
                    let digits = name.trim_end().rsplit(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
                    e.numbers.extend(digits.parse::<u32>().ok());
                    // Before util-linux 2.26 the dump had no `label:` line, and GPT was not known.
                    e.label = e.label.or(Some(Label::Dos));
                }
            } else if let Some((key, value)) = line.split_once(':') {
                match (key, value.trim()) {
                    ("label", "dos") => e.label = Some(Label::Dos),
                    ("label", "gpt") => e.label = Some(Label::Gpt),
                    ("last-lba", n) => e.last_lba = n.parse().ok(),
                    ("sector-size", n) => e.sector = n.parse().unwrap_or(512),
                    _ => {}
                }
            }
        }
        e
    }
}

/// `sfdisk --append` came with util-linux 2.26.
fn too_old(version: &str) -> bool {
    let mut parts =
        version.split('.').map(|p| p.trim_matches(|c: char| !c.is_ascii_digit()).parse::<u32>().unwrap_or(0));
    (parts.next().unwrap_or(0), parts.next().unwrap_or(0)) < (2, 26)
}

fn numbered(path: &str, number: u32) -> String {
    format!("{}{number}", path.trim_end_matches(|c: char| c.is_ascii_digit()))
}

#[cfg(test)]
#[path = "partition/tests.rs"]
mod tests;
