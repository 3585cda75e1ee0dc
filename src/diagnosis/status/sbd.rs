//! Faults that would keep SBD from fencing: a daemon that is not running, a disk that can't be read or has lost its
//! header, an unread message. The cluster notices none of these faults: the SBD fencing device answers from the node
//! that it runs on, and reports the target as dead once the message has timed out, whether or not the target has read
//! the message (sbd(8)).

use super::CheckContext;
use super::node::NodeStatus;
use super::problem::{Kind, Problem};
use crate::answers::{Answers, FencingMethod};
use crate::node::At;
use crate::pair::fencing::sbd::{Disk, Header, Sbd};

const DRAIN_RISK: &str = "the VMs of this node move to the other node";
const RESTART: &str = "systemctl stop pacemaker && systemctl restart corosync && systemctl start pacemaker";
const RESTART_RISK: &str = "the cluster and SBD restart on this node; nothing else runs there, because it is in standby. If SBD can't \
                        read any disk, the watchdog may reset the node";
const UNREAD_MESSAGE_CONSEQUENCE: &str = "if this node is fenced, it keeps running, but its VMs also start on the other node, and both write to the \
                         same disks";

/// Problems with SBD; empty if fencing does not use SBD.
pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    if !seen.answers.fencing.method.needs_watchdog() && !seen.reached().any(|(_, node)| node.fencing_by_sbd) {
        return found;
    }
    for (name, node) in seen.reached() {
        match &node.sbd {
            Ok(sbd) => {
                daemon(name, node, sbd, &mut found);
                watchdog(seen.answers, name, sbd, &mut found);
                for disk in &sbd.disks {
                    check_disk(seen.names, name, sbd, disk, &mut found);
                }
            }
            Err(why) => found.push(
                Problem::new(Kind::SbdUnknown, Some(name), format!("SBD on {name} can't be checked: {why}"))
                    .diagnostic(name, "cat /etc/default/sbd; systemctl status sbd"),
            ),
        }
    }
    two_disks(seen, &mut found);
    messages(seen, &mut found);
    found
}

/// Adds the commands that drain the node, restart its cluster stack together with SBD, and take the node out of
/// standby.
fn add_restart_remedy(problem: Problem, name: &str) -> Problem {
    problem
        .remedy(name, format!("crm_standby -v on -N {name} && crm_resource --wait"), DRAIN_RISK)
        .remedy(name, RESTART, RESTART_RISK)
        .safe(name, format!("crm_standby -D -N {name}"))
}

/// Reports a stopped SBD daemon. SBD starts and stops with Corosync, so it is only expected where the cluster is
/// running.
fn daemon(name: &str, node: &NodeStatus, sbd: &Sbd, found: &mut Vec<Problem>) {
    if sbd.running || node.cluster.is_err() {
        return;
    }
    let task = if sbd.disks.is_empty() { "resets" } else { "reads the messages to" };
    let what =
        format!("the cluster runs on {name} but SBD does not, so nothing {task} {name}: {UNREAD_MESSAGE_CONSEQUENCE}");
    let looked = Problem::new(Kind::SbdStopped, Some(name), what).diagnostic(name, "journalctl -b -u sbd");
    found.push(add_restart_remedy(looked, name));
}

fn watchdog(answers: &Answers, name: &str, sbd: &Sbd, found: &mut Vec<Problem>) {
    // `/dev/watchdog` is an alias of `/dev/watchdog0`.
    let one = |path: &str| if path == "/dev/watchdog" { "/dev/watchdog0".to_owned() } else { path.to_owned() };
    if let Some(held) = sbd.held.iter().find(|held| one(held) != one(&sbd.watchdog)) {
        let what = format!("SBD on {name} uses the watchdog {held}, but is configured for {}", sbd.watchdog);
        found.push(add_restart_remedy(Problem::new(Kind::SbdWatchdog, Some(name), what), name));
    }
    if let FencingMethod::Sbd { watchdog, .. } = &answers.fencing.method {
        let set = Some(sbd.setting("SBD_WATCHDOG_DEV")).filter(|set| !set.is_empty()).unwrap_or("/dev/watchdog");
        // Without disks SBD is not set up yet.
        if !sbd.disks.is_empty() && set != watchdog {
            let what =
                format!("SBD on {name} is configured for the watchdog {set}, but the answers file says {watchdog}");
            found.push(
                Problem::new(Kind::SbdWatchdog, Some(name), what).safe("here", "hapair step stonith --answers FILE"),
            );
        }
    }
    if sbd.softdog && !answers.fencing.accept_unsafe_softdog {
        let what = format!(
            "the watchdog {} of {name} is softdog, a software timer in the kernel: it can't reset a node whose kernel hangs",
            sbd.watchdog
        );
        found.push(Problem::new(Kind::SbdSoftdog, Some(name), what).remedy(
            name,
            "modprobe DRIVER (iTCO_wdt, sp5100_tco, ipmi_watchdog...); keep softdog from being loaded; reboot",
            "the node reboots: move its VMs away first",
        ));
    }
}

fn check_disk(names: [&str; 2], name: &str, sbd: &Sbd, disk: &Disk, found: &mut Vec<Problem>) {
    let path = &disk.path;
    let others = if sbd.disks.len() > 1 { " (one of several)" } else { "" };
    match &disk.header {
        Header::Unreadable => {
            let what = format!(
                "{name} can't read the SBD disk {path}{others}: if at most half of SBD's disks can be read, messages are not \
                 delivered, fencing fails, and a node resets itself when its cluster crashes or is stopped"
            );
            found.push(
                Problem::new(Kind::SbdDisk, Some(name), what)
                    .diagnostic(name, format!("ls -l {path}; blockdev --getsize64 {path}; dmesg | tail -n 30"))
                    .safe(name, "restore the path to it (iSCSI: iscsiadm -m session --rescan; multipath -ll)")
                    .diagnostic(name, format!("sbd -d {path} list")),
            );
        }
        Header::Missing => found.push(lost_header_problem(name, sbd, disk)),
        Header::Read(_) => {
            if sbd.running && !sbd.watched.contains(path) {
                let what = format!(
                    "SBD runs on {name} but does not watch {path}, one of its configured disks: {UNREAD_MESSAGE_CONSEQUENCE}"
                );
                // SBD restarts a watcher that has exited after five seconds (`-t` of sbd(8)).
                let look = "sleep 10; systemctl status sbd; journalctl -b -u sbd";
                let looked = Problem::new(Kind::SbdUnwatched, Some(name), what).diagnostic(name, look);
                found.push(add_restart_remedy(looked, name));
            }
            for node in names {
                // `sbd` ignores case, too.
                if !disk.slots.iter().any(|slot| slot.node.eq_ignore_ascii_case(node)) {
                    let what = format!(
                        "{node} has no slot on {path}, as seen from {name}, so no message can reach {node} there"
                    );
                    found.push(
                        Problem::new(Kind::SbdSlot, Some(node), what)
                            .diagnostic(name, format!("sbd -d {path} list; ls -l {path}"))
                            .remedy(
                                node,
                                format!("sbd -d {path} allocate {node}"),
                                "none, if both nodes have the same disk under this name",
                            ),
                    );
                }
            }
        }
    }
}

/// Reports a lost header. The new header must have the same timeouts as the headers of the remaining disks.
fn lost_header_problem(name: &str, sbd: &Sbd, disk: &Disk) -> Problem {
    let path = &disk.path;
    let time = |name: &str, usual: &str| {
        let known = sbd.disks.iter().find_map(|disk| disk.field(name));
        known.unwrap_or(usual).to_owned()
    };
    let create =
        format!("sbd -d {path} -1 {} -4 {} create", time("Timeout (watchdog)", "5"), time("Timeout (msgwait)", "10"));
    let what = format!("the SBD disk {path} has lost its header, as seen from {name}: no message can be left there");
    Problem::new(Kind::SbdHeader, Some(name), what)
        .remedy(name, format!("ls -l {path}; wipefs {path}; blkid -p {path}"), "none: read-only; it shows whether something else was written there")
        .remedy(
            "either node",
            create,
            "it overwrites the beginning of the disk: run it only if nothing else is stored there. The timeouts must be the ones that \
             the disk had before. After this, fencing has to be proved again, which switches each node off once",
        )
        .remedy(
            "each node",
            format!("sleep 10; sbd -d {path} list; systemctl status sbd"),
            "none: read-only; it shows whether both nodes have their slots again and SBD watches the disk, which it does by itself",
        )
}

/// Reports a path that refers to a different disk on each node, so that a node never sees its peer's messages.
fn two_disks(seen: CheckContext<'_>, found: &mut Vec<Problem>) {
    let [Some(first), Some(second)] = At::BOTH.map(|at| sbd(seen, at)) else { return };
    for disk in &first.disks {
        let same = second.disks.iter().find(|other| other.path == disk.path);
        let ids = (disk.field("UUID"), same.and_then(|other| other.field("UUID")));
        if let (Some(one), Some(other)) = ids
            && one != other
        {
            let what = format!(
                "{} is one disk on {} ({one}) and a different one on {} ({other}): messages are not delivered",
                disk.path, seen.names[0], seen.names[1]
            );
            found.push(
                Problem::new(Kind::SbdTwoDisks, None, what)
                    .diagnostic("both nodes", format!("ls -l {}; lsblk -o NAME,SERIAL,WWN", disk.path)),
            );
        }
    }
}

/// The state of SBD on a node, if it is known.
fn sbd(seen: CheckContext<'_>, at: At) -> Option<&Sbd> {
    seen.node(at)?.sbd.as_ref().ok()
}

/// Reports messages that should have been read, or that keep their node from starting.
fn messages(seen: CheckContext<'_>, found: &mut Vec<Problem>) {
    for at in At::BOTH {
        let name = seen.names[at];
        // The message counts if either node sees it on the disk.
        let known = || [at, at.peer()].into_iter().filter_map(|at| sbd(seen, at));
        let disks = known().flat_map(|sbd| &sbd.disks);
        let mut slots = disks.flat_map(|disk| disk.slots.iter().map(move |slot| (disk, slot)));
        let waiting = slots.find(|(_, slot)| slot.blocks_start() && slot.node.eq_ignore_ascii_case(name));
        let Some((disk, slot)) = waiting else { continue };
        let what = format!("the message `{}` from {} is waiting for {name} on {}", slot.message, slot.from, disk.path);
        let clear = format!("sbd -d {} message {name} clear", disk.path);
        let running = sbd(seen, at).is_some_and(|sbd| sbd.running);
        // With the start mode `always`, SBD clears its slot itself when it starts.
        let clean = known().next().is_some_and(|sbd| sbd.setting("SBD_STARTMODE") == "clean");
        if running {
            let what = format!(
                "{what} although SBD is running there. If the message stays, SBD does not read it: {UNREAD_MESSAGE_CONSEQUENCE}"
            );
            let looked = Problem::new(Kind::SbdMessage, Some(name), what)
                .diagnostic(name, format!("sleep 10; sbd -d {} list", disk.path));
            found.push(add_restart_remedy(looked, name));
        } else if clean {
            let what =
                format!("{what} and keeps SBD, and with it the cluster, from starting there (SBD_STARTMODE=clean)");
            found.push(
                Problem::new(Kind::SbdMessage, Some(name), what)
                    .remedy(
                        seen.peer(name),
                        clear,
                        "none if the node was switched off or rebooted since then. Otherwise the fencing order is lost, and whatever still runs there is started a second time",
                    )
                    .safe(name, "systemctl start corosync pacemaker"),
            );
        }
    }
}
