//! The state of DRBD: `/proc/drbd` of 8.0 to 8.4, `drbdsetup status` of 9, generation identifiers.

pub mod mirror;
mod state;
pub mod word;

pub use self::state::{Connection, DiskState, Role};
use crate::change::Progress;
use crate::node::{Cmd, Output};

/// Minor number of hapair's DRBD resource. Other resources may exist.
pub const MINOR: u32 = 0;

/// The distance between the minor numbers of a VM's volumes: the first has the VM's number, such as 3, the others 1003, 2003...
pub const VOLUME_MINOR_STEP: u32 = 1000;

/// The shell function `as_primary RESOURCE COMMAND...`.
pub const AS_PRIMARY: &str = include_str!("drbd/as_primary.sh");

/// The dialect of the configuration file that a version of the module expects: `8.0` (up to 8.3), `8.4` or `9`.
pub fn dialect(version: &str) -> &'static str {
    let mut parts = version.trim().split('.').map(|part| part.parse::<u32>().unwrap_or(0));
    match (parts.next().unwrap_or(0), parts.next().unwrap_or(0)) {
        (9.., _) => "9",
        (8, 4..) => "8.4",
        _ => "8.0",
    }
}

/// A resynchronisation in progress.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Sync {
    /// 0 to 100.
    pub percent: f64,
    /// KiB that are left to copy, if known.
    pub left_kib: Option<u64>,
    /// Seconds to the end, if known.
    pub eta_seconds: Option<u64>,
    /// KiB per second, if known.
    pub speed_kib: Option<u64>,
    /// The resynchronisation is making no progress.
    pub stalled: bool,
}

impl Sync {
    /// The progress as it is shown to the user.
    pub fn progress(&self) -> Progress {
        let detail = match (self.stalled, self.speed_kib) {
            (true, _) => "stalled".to_owned(),
            (_, Some(kib)) => format!("{} MB/s", tenths(kib)),
            _ => String::new(),
        };
        Progress { percent: Some(self.percent), eta_seconds: self.eta_seconds, detail }
    }
}

fn tenths(kib: u64) -> String {
    let tenths = kib * 1024 / 100_000;
    format!("{}.{}", tenths / 10, tenths % 10)
}

/// A DRBD device, as one node sees it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Device {
    /// Minor number; `None` if it was read from `drbdsetup status` of 9.
    pub minor: Option<u32>,
    /// Connection state.
    pub connection: Connection,
    /// Own role.
    pub role: Role,
    /// The peer's role, `Unknown` while not connected.
    pub peer_role: Role,
    /// State of this node's disk.
    pub disk: DiskState,
    /// State of the peer's disk, `DUnknown` while not connected.
    pub peer_disk: DiskState,
    /// The resynchronisation in progress, if any.
    pub sync: Option<Sync>,
    /// KiB that differ between the two sides; `None` if the module does not report it.
    pub out_of_sync_kib: Option<u64>,
    /// The device's I/O is frozen. Reported only by `/proc/drbd`.
    pub is_suspended: bool,
    /// The device has unfinished requests. Reported only by `/proc/drbd`.
    pub is_busy: bool,
}

impl Device {
    /// The two sides are connected.
    pub fn connected(&self) -> bool {
        self.connection.is_connected()
    }

    /// The two sides are connected, and both disks are up to date.
    pub fn is_in_sync(&self) -> bool {
        self.connected() && self.disk == DiskState::UpToDate && self.peer_disk == DiskState::UpToDate
    }

    /// Whether a VM on this device can be live-migrated: both nodes can access an up-to-date copy, on either node.
    pub fn allows_migration(&self) -> bool {
        self.connection.is_settled() && (self.disk == DiskState::UpToDate || self.peer_disk == DiskState::UpToDate)
    }

    /// Whether DRBD has dropped the connection or a disk, so that waiting won't bring both copies up to date.
    pub fn needs_repair(&self) -> bool {
        self.connection == Connection::StandAlone || self.disk.is_lost() || self.peer_disk.is_lost()
    }

    /// Data is being copied, or about to be.
    pub fn syncing(&self) -> bool {
        self.sync.is_some() || self.connection.is_syncing()
    }
}

/// The content of `/proc/drbd`.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Proc {
    /// Version of the loaded module.
    pub version: Option<String>,
    /// Configured devices.
    pub devices: Vec<Device>,
}

impl Proc {
    pub fn minor(&self, minor: u32) -> Option<&Device> {
        self.devices.iter().find(|d| d.minor == Some(minor))
    }
}

/// Parses `/proc/drbd`. Formats: drbd_proc.c of 8.0.3, 8.3.16 and 8.4.11; DRBD 9 prints only version lines.
pub fn proc(text: &str) -> Proc {
    let mut found = Proc::default();
    for line in text.lines() {
        let line = line.trim();
        if let Some(rest) = line.strip_prefix("version:") {
            found.version = rest.split_whitespace().next().map(str::to_owned);
        } else if let Some((minor, rest)) = line.split_once(": cs:") {
            let Ok(minor) = minor.trim().parse() else { continue };
            let mut device = Device { minor: Some(minor), ..Device::default() };
            for (n, word) in rest.split_whitespace().enumerate() {
                match word.split_once(':') {
                    None if n == 0 => device.connection = Connection::parse(word),
                    // The flags, after the protocol: `r-----` runs, `s-----` is suspended.
                    None => device.is_suspended |= word.starts_with('s'),
                    Some(("st" | "ro", roles)) => (device.role, device.peer_role) = halves(roles, Role::parse),
                    Some(("ds", disks)) => (device.disk, device.peer_disk) = halves(disks, DiskState::parse),
                    _ => {}
                }
            }
            if device.connection != Connection::Unconfigured {
                found.devices.push(device);
            }
        } else if let Some(device) = found.devices.last_mut() {
            if let Some((_, rest)) = line.split_once("sync'ed:") {
                device.sync = Some(synced(rest));
            } else if let Some(kib) = value(line, "oos") {
                device.out_of_sync_kib = kib.parse().ok();
                device.is_busy = value(line, "ap").is_some_and(|requests| requests != "0");
            } else if let Some(sync) = &mut device.sync {
                finish(line, sync);
            }
        }
    }
    found
}

fn halves<T>(pair: &str, parse: fn(&str) -> T) -> (T, T) {
    let (own, peer) = pair.split_once('/').unwrap_or((pair, ""));
    (parse(own), parse(peer))
}

/// `  8.7% (10803/11811)M`: percent, remaining, total.
fn synced(rest: &str) -> Sync {
    let mut sync = Sync::default();
    let (percent, rest) = rest.split_once('%').unwrap_or((rest, ""));
    sync.percent = percent.trim().parse().unwrap_or(0.0);
    if let Some((left, unit)) = rest.trim().trim_start_matches('(').split_once(')') {
        let left: Option<u64> = left.split('/').next().and_then(|n| n.parse().ok());
        sync.left_kib = left.map(|n| if unit.starts_with('M') { n * 1024 } else { n });
    }
    sync
}

/// `finish: 0:18:24 speed: 10,024 (9,876) want: 10,240 K/sec`, `stalled`.
fn finish(line: &str, sync: &mut Sync) {
    if line.contains("stalled") {
        sync.stalled = true;
    }
    let mut words = line.split_whitespace();
    while let Some(word) = words.next() {
        match word {
            "finish:" => {
                sync.eta_seconds = words.next().and_then(|time| {
                    time.split(':').try_fold(0_u64, |sum, part| Some(sum * 60 + part.parse::<u64>().ok()?))
                });
            }
            "speed:" => sync.speed_kib = words.next().and_then(|n| n.replace(',', "").parse().ok()),
            _ => {}
        }
    }
}

/// Parses `drbdsetup status RESOURCE` of 9 (`drbdadm status` of 8.4 prints the same): the first volume and the first peer.
pub fn status(text: &str, resource: &str) -> Option<Device> {
    let mut lines =
        text.lines().skip_while(|line| line.split_whitespace().next() != Some(resource) || line.starts_with(' '));
    let mut device = Device { role: Role::parse(value(lines.next()?, "role")?), ..Device::default() };
    let mut connection = None;
    let mut peer = false;
    for line in lines.take_while(|line| line.starts_with(' ')) {
        if line.contains(" role:") || line.contains(" connection:") || line.starts_with("  peer ") {
            peer = true;
            device.peer_role = value(line, "role").map_or(Role::Unknown, Role::parse);
            connection = value(line, "connection").or(connection);
        }
        if !peer {
            device.disk = value(line, "disk").map_or(device.disk, DiskState::parse);
        }
        device.peer_disk = value(line, "peer-disk").map_or(device.peer_disk, DiskState::parse);
        connection = value(line, "replication").filter(|r| *r != "Off").or(connection);
        if let Some(done) = value(line, "done").and_then(|n| n.parse().ok()) {
            device.sync = Some(Sync { percent: done, ..Sync::default() });
        }
    }
    device.connection = match connection {
        _ if !peer => Connection::StandAlone,
        None | Some("Established") => Connection::Connected,
        Some("Connecting") => Connection::WFConnection,
        Some(other) => Connection::parse(other),
    };
    Some(device)
}

fn value<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    line.split_whitespace().find_map(|word| word.strip_prefix(key)?.strip_prefix(':'))
}

/// The state of one resource on a node; see [`query`].
#[derive(Debug, Clone, Default, PartialEq)]
pub struct View {
    /// Version of the loaded module; `None` if it isn't loaded.
    pub version: Option<String>,
    /// The device; `None` if it isn't up.
    pub device: Option<Device>,
    /// Generation identifiers, read only if the resource is not healthy.
    pub gi: Option<Generation>,
}

/// The query whose output [`view`] parses. Covers only this resource, even if others exist.
pub fn query(resource: &str, minor: u32) -> Cmd {
    const QUERY: &str = r#"
[ -r /proc/drbd ] || exit 0
state() {
	text= own=
	while IFS= read -r line; do
		text="$text$line
"
		# Other resources do not matter here.
		case $line in *"$2: cs:"*) [ "${line%%:*}" -eq "$2" ] && own=$line ;; esac
	done </proc/drbd
	case $text in "version: 8"*) ;; *) own=$(drbdsetup status "$1" 2>/dev/null) ;; esac
}
state "$1" "$2"
printf '%s' "$text"
case $text in "version: 8"*) ;; *) printf '=== status\n%s\n' "$own" ;; esac
case $own in
*ds:UpToDate/UpToDate* | *cs:Sync* | *replication:Sync* | *peer-disk:UpToDate*) ;;
*)
	gi=$(drbdadm get-gi "$1" 2>/dev/null </dev/null)
	# The identifiers change while DRBD connects: compared with an older state they would look like a split brain.
	before=$own
	state "$1" "$2"
	[ "${before%% ro:*}" != "${own%% ro:*}" ] || printf '=== gi\n%s\n' "$gi"
	;;
esac
"#;
    Cmd::read_sh(QUERY, [resource, &minor.to_string()])
}

/// Parses the output of [`query`].
pub fn view(output: &Output, resource: &str, minor: u32) -> View {
    let text = output.text();
    let mut parts = text.split("=== ");
    let found = proc(parts.next().unwrap_or_default());
    let mut view = View { device: found.minor(minor).cloned(), version: found.version, ..View::default() };
    for part in parts {
        let (name, body) = part.split_once('\n').unwrap_or((part, ""));
        match name {
            "status" => view.device = status(body, resource),
            "gi" => view.gi = Generation::parse(body),
            _ => {}
        }
    }
    view
}

/// Generation identifiers: current, bitmap, and two from the history.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Generation([u64; 4]);

/// Omits the role bit.
impl std::fmt::Display for Generation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0.map(|id| format!("{:016X}", id & !1)).join(":"))
    }
}

impl Generation {
    /// `drbdadm get-gi`: `0000000000000004:0000000000000000:0000000000000000:0000000000000000:0:0:...`.
    pub fn parse(text: &str) -> Option<Generation> {
        let line = text.lines().map(str::trim).find(|line| line.matches(':').count() >= 3)?;
        let mut all = [0; 4];
        let mut parts = line.split(':');
        for slot in &mut all {
            *slot = u64::from_str_radix(parts.next()?, 16).ok()?;
        }
        Some(Generation(all))
    }

    /// The current identifier, without the bit that shows the role.
    pub fn current(&self) -> u64 {
        self.0[0] & !1
    }

    /// The metadata is as `create-md` leaves it: no data was ever written (UUID_JUST_CREATED in drbd.h).
    pub fn fresh(&self) -> bool {
        self.0[0] == 4
    }

    /// Whether both generations belong to the same data: they are equal, or one is an ancestor of the other.
    pub fn related(&self, peer: &Generation) -> bool {
        let empty = |g: &Generation| g.0[0] & !1 == 0;
        !self.fresh() && !peer.fresh() && !empty(self) && !empty(peer) && !self.split_from(peer)
    }

    /// Both sides have written independently: neither has the other's data among its ancestors. The lowest bit of an
    /// identifier only shows whether the node was Primary.
    pub fn split_from(&self, peer: &Generation) -> bool {
        let clean = |g: &Generation| g.0.map(|id| id & !1);
        let (a, b) = (clean(self), clean(peer));
        !self.fresh() && !peer.fresh() && a[0] != b[0] && !a[1..].contains(&b[0]) && !b[1..].contains(&a[0])
    }
}

/// The command with which one side reconnects and discards what it wrote on its own.
pub fn discard(resource: &str, dialect: &str) -> String {
    if dialect == "8.0" {
        format!("drbdadm -- --discard-my-data connect {resource}")
    } else {
        format!("drbdadm connect --discard-my-data {resource}")
    }
}

/// Describes a split brain, and how an administrator resolves it. hapair never does that itself, because one side loses data.
pub fn split_brain(resource: &str, nodes: &[String; 2], dialect: &str) -> (String, String) {
    let [first, second] = nodes;
    let discard = discard(resource, dialect);
    (
        format!(
            "split brain: {first} and {second} both wrote to {resource} while they were disconnected, so their data differs"
        ),
        format!(
            "decide which node's changes to discard; on that node stop everything that uses {resource}, then run `drbdadm disconnect {resource}; drbdadm secondary {resource}; {discard}`, and on the other node `drbdadm connect {resource}`"
        ),
    )
}

#[cfg(test)]
#[path = "drbd/tests.rs"]
mod tests;
