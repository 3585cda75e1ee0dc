//! The checks of a running pair, and the problems that they find.

use std::collections::HashSet;

use super::corosync::REPLICATION_LINK;
use super::node::NodeStatus;
use super::problem::{Kind, Problem};
use super::{CheckContext, member, mirror, pool};
use crate::answers::{Answers, Layout, Start};
use crate::node::TransportError;
use crate::pair::cluster::{ClusterView, ResourceView};
use crate::pair::drbd::mirror::{HANDLER_BAN, Mirror};

const NEW_KEY: &str = "none for the VMs, which keep running: both nodes get new keys, and for that minute the cluster is in \
                       maintenance mode and nothing fails over";

/// All problems that these checks find; empty if the pair is healthy.
pub(super) fn all(seen: CheckContext<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for (name, node) in seen.names.into_iter().zip(seen.nodes) {
        match node {
            Err(why) => found.push(unreachable(name, why)),
            Ok(node) => check_node(seen, name, node, &mut found),
        }
    }
    mirror::all(seen, &mut found);
    match seen.view {
        Some(view) => {
            member::all(seen, view, &mut found);
            check_maintenance(view, &mut found);
            check_fencing(seen, view, &mut found);
            check_resources(seen, view, &mut found);
            check_handler_bans(seen, view, &mut found);
        }
        None if seen.reached().next().is_some() => {
            let what = "the cluster is not running on any node, so nothing is monitored and nothing fails over";
            let problem = Problem::new(Kind::ClusterDown, None, what);
            let mut problem = seen.reached().fold(problem, |problem, (name, _)| member::rejoin(seen, problem, name));
            problem.remedies.dedup();
            found.push(problem);
        }
        None => {}
    }
    found
}

fn unreachable(name: &str, why: &TransportError) -> Problem {
    let what = format!("{name}: {why}");
    // With an unexpected host key, the machine that answers may not be the node.
    if matches!(why, TransportError::HostKey(_)) {
        return Problem::new(Kind::HostKey, Some(name), what).remedy(
            name,
            "for key in /etc/ssh/ssh_host_*_key.pub; do ssh-keygen -lf $key; done",
            "none: read-only. Run it on the node's own console, and accept a key only if its fingerprint is one of these",
        );
    }
    let problem = Problem::new(Kind::NodeUnreachable, Some(name), what);
    match why {
        TransportError::Auth(_) => problem.safe(name, "on its console, add your SSH key to /root/.ssh/authorized_keys"),
        TransportError::Shell(_) => problem.safe(name, "chsh -s /bin/bash"),
        TransportError::Sudo(_) => problem.safe(name, "on its console, allow sudo without a password: visudo"),
        _ => member::switch_on(problem, name),
    }
}

fn check_node(seen: CheckContext<'_>, name: &str, node: &NodeStatus, found: &mut Vec<Problem>) {
    let answers = seen.answers;
    for link in node.links.iter().filter(|link| !link.is_up()) {
        let effect = if link.name() == REPLICATION_LINK { "; DRBD needs that link to mirror the disks" } else { "" };
        let what =
            format!("{name} can't reach its peer over {} ({}): {}{effect}", link.name(), link.address, link.state);
        let problem = Problem::new(Kind::LinkDown, Some(name), what).about(&link.name());
        found.push(problem.diagnostic(name, "ip -s link; corosync-cfgtool -s"));
    }
    for unit in &node.failed_units {
        // Suggest no restart: o2cb.service and hapair-o2net.service may only be restarted on a node that runs nothing.
        let look = format!("systemctl status {unit}; journalctl -b -u {unit}");
        let problem = Problem::new(Kind::UnitFailed, Some(name), failed_unit(unit, name)).diagnostic(name, look);
        found.push(if unit == "hapair-drbd.service" {
            problem.remedy(name, "systemctl start hapair-drbd", "none: mirrors that are up stay up")
        } else {
            problem
        });
    }
    if !node.printed_keys.is_empty() {
        let what = format!(
            "{name} uses a key that an earlier release of hapair printed for everybody to read ({}): whoever can reach the \
             cluster's network can join the cluster or write to its disks",
            node.printed_keys.join(", ")
        );
        let drbd = |file: &&String| file.contains("drbd");
        let steps = [
            ("drbd-resource", node.printed_keys.iter().any(|file| drbd(&file))),
            ("messaging", node.printed_keys.iter().any(|file| !drbd(&file))),
        ];
        let problem = Problem::new(Kind::PrintedKey, Some(name), what);
        let with = |problem: Problem, (step, _): (&str, bool)| {
            problem.remedy("here", format!("hapair step {step} --answers FILE"), NEW_KEY)
        };
        found.push(steps.into_iter().filter(|(_, needed)| *needed).fold(problem, with));
    }
    found.extend(super::link::problem(name, node));
    if answers.storage.layout != Layout::Ocfs2 {
        found.extend(node.pools.iter().filter_map(|(pool, room)| pool::problem(name, pool, *room)));
        return;
    }
    match &node.mount {
        Some(mount) if mount.read_only => found.push(read_only(answers, name)),
        Some(_) => {}
        None => found.push(not_mounted(seen, name)),
    }
}

fn read_only(answers: &Answers, name: &str) -> Problem {
    let folder = &answers.storage.mount;
    let what = format!("{folder} is read-only on {name}: OCFS2 switches to read-only after a disk error");
    Problem::new(Kind::MountReadOnly, Some(name), what)
        .diagnostic(name, "dmesg | grep -i ocfs2")
        .hapair(&format!("node drain {name}"), "the VMs of this node move to the other node")
        .remedy(
            "either node, with the file system unmounted on both",
            "fsck.ocfs2 -f /dev/drbd0",
            "all VMs are down while it runs; on a mounted file system it destroys data",
        )
}

fn not_mounted(seen: CheckContext<'_>, name: &str) -> Problem {
    let answers = seen.answers;
    let what = format!("{} is not mounted on {name}", answers.storage.mount);
    if answers.storage.start == Start::Cluster {
        return Problem::new(Kind::NotMounted, Some(name), what).hapair(
            &format!("recover retry fs-{}", answers.storage.resource),
            "none: the cluster retries what failed",
        );
    }
    // See templates/boot/mountdrbd.sh.tera.
    let what = format!("{what}: after a boot, mountdrbd waits for the other node, and Pacemaker waits for mountdrbd");
    let problem = Problem::new(Kind::NotMounted, Some(name), what).diagnostic(name, "systemctl status mountdrbd");
    member::add_recover_alone_remedy(seen, problem, name).safe(name, "systemctl start mountdrbd pacemaker")
}

fn failed_unit(unit: &str, name: &str) -> String {
    let meaning = if unit == "hapair-o2net.service" {
        ": if this node boots before its fencing has finished, it could make the other node reset itself. Does its kernel \
         support policy routing (`ip rule`)?"
    } else {
        ""
    };
    format!("{unit} failed on {name}{meaning}")
}

fn check_maintenance(view: &ClusterView, found: &mut Vec<Problem>) {
    if view.stop_all {
        let what = "the cluster is set to stop all resources, by hand or by a shutdown that was interrupted";
        found.push(Problem::new(Kind::AllStopped, None, what).hapair("startup", "the VMs start"));
    }
    if view.maintenance {
        found.push(
            Problem::new(Kind::Maintenance, None, "the cluster is in maintenance mode: nothing fails over").remedy(
                "either node",
                "crm_attribute -n maintenance-mode -D",
                "the cluster takes control again and acts on the state that it finds",
            ),
        );
    }
}

fn check_fencing(seen: CheckContext<'_>, view: &ClusterView, found: &mut Vec<Problem>) {
    if !view.fencing_enabled {
        found.push(
            Problem::new(Kind::FencingOff, None, "fencing is switched off: a VM could run on both nodes at once")
                .remedy(
                    "either node",
                    "crm_attribute -n stonith-enabled -v true",
                    "from then on, a lost node is fenced",
                ),
        );
    }
    for target in seen.names {
        if let Some(event) = view.failed_fencing(target) {
            let what =
                format!("fencing of {target} failed ({}, {})", event.action, crate::time::reformat(&event.completed));
            let mut problem = Problem::new(Kind::FencingFailed, Some(target), what)
                .diagnostic("either node", format!("stonith_admin --history {target} --verbose"));
            // A node that has come back may be running VMs again.
            if view.node(target).is_some_and(|node| node.unclean) {
                let risk = "the node is power-cycled, if its BMC answers now";
                problem = problem.remedy(seen.peer(target), format!("stonith_admin --reboot {target}"), risk);
            }
            found.push(problem.remedy(
                "either node",
                format!("stonith_admin --cleanup --history {target}"),
                "none: it clears the recorded failure; run it when the cause is fixed",
            ));
        }
    }
}

/// Finds constraints that DRBD's fence handler set while a peer's data was outdated, and that outlived the resynchronisation.
fn check_handler_bans(seen: CheckContext<'_>, view: &ClusterView, found: &mut Vec<Problem>) {
    let copies_equal = |id: &str| match seen.mirrors.iter().find(|mirror| mirror.handler_ban() == id) {
        Some(mirror) => mirror.healthy(),
        None => !seen.mirrors.is_empty() && seen.mirrors.iter().all(Mirror::healthy),
    };
    let mut known = HashSet::new();
    let left = view.bans.iter().filter(|ban| ban.id.starts_with(HANDLER_BAN) && copies_equal(&ban.id));
    for ban in left.filter(|ban| known.insert(&ban.id)) {
        let what = format!(
            "{} is still not allowed to be Primary on {}: DRBD forbade it while that side was outdated, but both are UpToDate again ({})",
            ban.resource, ban.node, ban.id
        );
        found.push(Problem::new(Kind::DrbdFenceLeft, None, what).remedy(
            "either node",
            format!("cibadmin -D --xpath \"//rsc_location[@id='{}']\"", ban.id),
            "none as long as both sides are UpToDate and Connected",
        ));
    }
}

fn check_resources(seen: CheckContext<'_>, view: &ClusterView, found: &mut Vec<Problem>) {
    for (id, what) in view.down().into_iter().filter(|_| !view.maintenance) {
        let problem = Problem::new(Kind::ResourceDown, None, what)
            .about(id)
            .diagnostic("either node", format!("crm_resource --why -r {id}"));
        // A resource that is starting, stopping or migrating needs time, and a cleanup would only disturb it.
        let busy = |resource: &ResourceView| resource.pending.is_some() || resource.role.ends_with("ing");
        found.push(if view.resources.iter().any(|resource| resource.top_level_id() == id && busy(resource)) {
            problem
        } else {
            problem.hapair(&format!("recover retry {id}"), "none: the cluster retries what failed")
        });
    }
    for failure in &view.failures {
        let mut what = failure.describe();
        if failure.task.starts_with("migrate_") {
            what = format!(
                "{} could not move live, so the cluster shuts it down and starts it again: {what}",
                failure.resource
            );
        }
        found.push(Problem::new(Kind::ActionFailed, Some(&failure.node), what).about(&failure.resource).hapair(
            &format!("recover retry {}", failure.resource),
            "none: the cluster forgets the failure and checks the resource again",
        ));
    }
    for vm in seen.vms {
        if vm.role == "not in the CIB" {
            found.push(
                Problem::new(Kind::VmMissing, None, format!("{} is in the answers file but not in the CIB", vm.name))
                    .about(&vm.name)
                    .remedy("here", "hapair install --answers FILE", "none: it adds what is missing"),
            );
        }
    }
    for ban in view.bans.iter().filter(|ban| ban.id.starts_with("cli-ban-") && ban.weight < 0) {
        let what = format!(
            "{} is not allowed to run on {}: a constraint is left over from a manual move ({})",
            ban.resource, ban.node, ban.id
        );
        found.push(Problem::new(Kind::BanLeft, None, what).about(&ban.resource).remedy(
            "either node",
            format!("crm_resource --clear -r {}", ban.resource),
            "none, unless the resource prefers another node",
        ));
    }
}
