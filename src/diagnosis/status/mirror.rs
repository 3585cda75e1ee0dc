//! Problems with DRBD mirrors, and their remedies.

use super::problem::{Kind, Problem};
use super::{CheckContext, member, split_brain};
use crate::answers::Start;
use crate::features::copies::status as copies;
use crate::node::At;
use crate::pair::drbd::mirror::{Mirror, Replica, Volume};
use crate::pair::drbd::{Connection, Device, DiskState};
use crate::pair::lvm;

const NEW_DISK: &str = "none: it sets up a new, empty disk and copies the peer's data to it";

/// Checks every mirror.
pub(super) fn all(seen: CheckContext<'_>, found: &mut Vec<Problem>) {
    for mirror in seen.mirrors {
        let split = split_brain::problem(seen, mirror);
        let is_split = split.is_some();
        found.extend(split);
        for at in At::BOTH {
            let Some(replica) = mirror.on(at) else { continue };
            let side = Side { seen, mirror, replica, at, name: seen.names[at], resource: &mirror.resource };
            let problems = match (replica.is_up(), is_split) {
                (false, _) => vec![side.down()],
                (true, true) => vec![side.diskless()],
                (true, false) => vec![side.connection(), side.diskless(), side.stale()],
            };
            found.extend(problems.into_iter().flatten().map(|problem| problem.about(&mirror.promoter())));
        }
        found.extend(resync(seen, mirror).filter(|_| !is_split));
        found.extend(copies::problem(seen, mirror));
    }
}

/// Reports a resync as one problem, however many volumes and nodes show it.
fn resync(seen: CheckContext<'_>, mirror: &Mirror) -> Option<Problem> {
    let syncing = |at| Some((at, mirror.on(at)?.devices().find(|device| device.syncing())?));
    let (at, device) = At::BOTH.into_iter().find_map(syncing)?;
    let source = device.connection.is_sync_source();
    let target = seen.names[if source { at.peer() } else { at }];
    let done = device.sync.as_ref().map_or(device.connection.to_string(), |sync| format!("{:.0} % done", sync.percent));
    let what = format!(
        "{} on {target} is resynchronising ({done}): until that is finished, only {} has a good copy",
        mirror.resource,
        seen.peer(target)
    );
    let mut problem = Problem::new(Kind::Resync, Some(target), what).about(&mirror.promoter());
    // A paused resync needs resuming only if no other resync is running; otherwise it is just waiting for its turn.
    let mut all = seen.mirrors.iter().filter_map(|mirror| mirror.on(at)).flat_map(Replica::devices);
    if device.connection.is_paused() && !all.any(|other| other.syncing() && !other.connection.is_paused()) {
        // Only the node that paused the resync can resume it, so suggest the command for each node.
        for (name, _) in seen.reached() {
            problem = problem.safe(name, format!("drbdadm resume-sync {}", mirror.resource));
        }
    }
    Some(problem)
}

/// A mirror on one node.
struct Side<'a> {
    seen: CheckContext<'a>,
    mirror: &'a Mirror,
    replica: &'a Replica,
    at: At,
    name: &'a str,
    resource: &'a str,
}

impl Side<'_> {
    fn down(&self) -> Option<Problem> {
        let Self { name, resource, mirror, .. } = *self;
        if !mirror.shared && mirror.vms.is_empty() {
            return None;
        }
        let loaded = self.seen.node(self.at)?.drbd.version.is_some();
        let why = if loaded { "" } else { ": the module is not loaded" };
        let what = format!("the DRBD resource {resource} on {name} is not up{why}");
        let problem = Problem::new(Kind::DrbdDown, Some(name), what);
        let blank = |volume: &Volume| loaded && volume.device.is_none() && !has_data(volume);
        Some(if self.replica.volumes.is_empty() || self.replica.volumes.iter().any(blank) {
            problem.hapair(&self.new_disk(), NEW_DISK)
        } else if !mirror.shared {
            problem.safe(
                name,
                format!("modprobe drbd && vgchange -a y {} && drbdadm adjust {resource}", lvm::group(self.pool())),
            )
        } else if self.seen.answers.storage.start == Start::Cluster {
            problem.safe("either node", format!("crm_resource --refresh -r drbd-{resource} -N {name}"))
        } else {
            problem.safe(name, format!("modprobe drbd && drbdadm up {resource}"))
        })
    }

    fn connection(&self) -> Option<Problem> {
        let Self { name, resource, .. } = *self;
        let connection = self.replica.devices().find(|device| !device.connected())?.connection;
        if connection == Connection::StandAlone {
            let what = format!("{resource} on {name} has stopped talking to its peer ({connection})");
            let risk = "none: if the two sides have diverged, DRBD refuses and says so";
            let problem =
                Problem::new(Kind::Standalone, Some(name), what).diagnostic(name, "dmesg | grep -i drbd | tail -n 40");
            return Some(problem.remedy(name, format!("drbdadm connect {resource}"), risk));
        }
        let is_frozen = self.replica.devices().any(|device| device.is_suspended);
        let effect = if is_frozen { "all writes wait until the peer is fenced" } else { "writes go to one side only" };
        let what = format!("{resource} on {name} can't reach its peer ({connection}): {effect}");
        Some(
            Problem::new(Kind::Disconnected, Some(name), what)
                .diagnostic(name, format!("ip -s link; ss -tan; drbdadm dump {resource} | grep address"))
                .remedy(
                    self.seen.peer(name),
                    format!("drbdadm adjust {resource}"),
                    "none; after a fault of the link, DRBD reconnects by itself",
                ),
        )
    }

    /// The hapair command that sets up a new disk. If the peer has no good copy, an interrupted install is the more
    /// likely cause.
    fn new_disk(&self) -> String {
        let has_source = self.mirror.on(self.at.peer()).is_some_and(|copy| copy.disk() == DiskState::UpToDate);
        if has_source {
            format!("node replace-disk {}{}", self.name, lvm::option(self.pool()))
        } else {
            "install".to_owned()
        }
    }

    /// The pool of the first volume that lacks its disk here.
    fn pool(&self) -> &str {
        let lost = self.replica.volumes.iter().find(|volume| volume.device.is_none() || volume.diskless());
        let vm = self.seen.answers.vm(&self.mirror.promoter());
        vm.map_or(crate::answers::MAIN_POOL, |vm| vm.pool_of(lost.map_or(0, |volume| volume.number)))
    }

    fn diskless(&self) -> Option<Problem> {
        let Self { name, resource, .. } = *self;
        let lost: Vec<&Volume> = self.replica.volumes.iter().filter(|volume| volume.diskless()).collect();
        let disk = lost.first()?.disk();
        let served =
            self.replica.all(|device| device.disk == DiskState::UpToDate || device.peer_disk == DiskState::UpToDate);
        let effect = if served { "uses the peer's" } else { "reaches no good copy" };
        let answers = self.seen.answers;
        let pool = answers.pool(self.pool());
        let device = pool.as_ref().map_or(&answers.nodes[self.at].device, |pool| &pool.devices[self.at]);
        let smart =
            format!("for disk in $(lsblk -nrso PATH,TYPE {device} | sed -n 's/ disk$//p'); do smartctl -a $disk; done");
        let replicas = self.seen.mirrors.iter().filter_map(|mirror| mirror.on(self.at));
        let all = replicas.filter(|replica| replica.volumes.iter().any(Volume::diskless)).count();
        let others = if all > 1 { format!("; {all} mirrors there have none") } else { String::new() };
        let what = format!("{resource} on {name} has lost its disk ({disk}) and {effect}{others}");
        let problem =
            Problem::new(Kind::Diskless, Some(name), what).diagnostic(name, format!("dmesg | tail -n 40; {smart}"));
        // Attaching a volume that already has its disk is an error.
        let mut attach = if lost.len() == self.replica.volumes.len() {
            format!("drbdadm attach {resource}")
        } else {
            let each: Vec<_> =
                lost.iter().map(|volume| format!("drbdadm attach {resource}/{}", volume.number)).collect();
            each.join(" && ")
        };
        if lost.iter().any(|volume| volume.inactive) {
            // A thin pool that has seen I/O errors stays failed until it is activated anew.
            attach = format!("vgchange -a n {}; hapair-mirrors", lvm::group(self.pool()));
        } else if all > 1 {
            attach = "hapair-mirrors".to_owned();
        }
        let risk = "none if the same disk works again: what it has missed is copied to it";
        Some(if lost.iter().all(|volume| has_data(volume)) {
            problem.remedy(name, attach, risk).hapair(&self.new_disk(), NEW_DISK)
        } else {
            problem.hapair(&self.new_disk(), NEW_DISK).remedy(name, attach, risk)
        })
    }

    /// Reports a copy that is attached but not usable, and that no resync is repairing.
    fn stale(&self) -> Option<Problem> {
        let Self { name, resource, seen, .. } = *self;
        if self.replica.devices().any(Device::syncing) || self.replica.volumes.iter().any(Volume::diskless) {
            return None;
        }
        let (disk, peer) = (self.replica.disk(), seen.peer(name));
        if self.replica.all(Device::connected) {
            let problem = Problem::new(Kind::NotUpToDate, Some(name), format!("{resource} on {name} is {disk}"));
            let reconnect = format!("drbdadm disconnect {resource}; drbdadm connect {resource}");
            let risk = "none: the good copy is synchronised to this node";
            return (disk != DiskState::UpToDate).then(|| problem.remedy(name, reconnect, risk));
        }
        if !seen.is_gone(self.at.peer()) {
            return None;
        }
        if seen.is_known_outdated(self.mirror, self.at) {
            let state = if seen.banned(self.mirror, self.at) { "banned as out of date" } else { disk.name() };
            let what = format!("{resource} on {name} is {state}: nothing starts on it until {peer} is back");
            return Some(member::switch_on(Problem::new(Kind::NotUpToDate, Some(name), what), peer));
        }
        (disk == DiskState::Consistent).then(|| {
            let what = format!(
                "{resource} on {name} is Consistent: without {peer}, DRBD can't tell whether this copy is the latest, so \
                 nothing starts on it"
            );
            let problem = member::switch_on(Problem::new(Kind::CopyUnconfirmed, Some(name), what), peer);
            member::add_recover_alone_remedy(seen, problem, name)
        })
    }
}

/// Whether the backing device is the one that DRBD used before.
fn has_data(volume: &Volume) -> bool {
    volume.generation.is_some() || volume.inactive
}
