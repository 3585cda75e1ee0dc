//! Checks for conflicts with what is already in use on the nodes (other clusters, DRBD resources, the backing devices),
//! and for the prerequisites of fencing.

use super::{Evidence, Finding};
use crate::answers::{BMC_ONLY_REMEDY, BMC_ONLY_WARNING, Fix};
use crate::node::At;
use crate::pair::device::bytes;
use crate::pair::drbd::MINOR;
use crate::pair::fencing::login::Login;

/// Reports nodes that belong to another cluster.
pub(super) fn clustered(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let names = e.answers.names();
    for at in At::BOTH {
        let (name, presence) = (e.name(at), &e.facts[at].presence);
        let mut refuse = |what: String, next: &str| found.push(Finding::error("clustered", Some(name), what, next));
        if !presence.heartbeat_nodes.is_empty() && !e.is_cluster_member(at) {
            let next = "use other machines; or, if that cluster is no longer needed, stop heartbeat and remove /etc/ha.d/ha.cf and /var/lib/heartbeat/crm";
            refuse(format!("Heartbeat is configured for {}", presence.heartbeat_nodes.join(" and ")), next);
        } else if let Some(refusal) =
            presence.messaging().foreign(&e.answers.cluster, &names).filter(|_| !e.is_cluster_member(at))
        {
            refuse(refusal.what, &refusal.next);
        }
        let ocfs2 = presence.ocfs2_mounts.iter().find(|place| **place != e.answers.storage.mount);
        if let Some(place) = ocfs2.filter(|_| e.uses_ocfs2()) {
            let next = "a node can only be in one OCFS2 cluster: unmount that file system and remove /etc/ocfs2/cluster.conf, or use other machines";
            refuse(format!("OCFS2 is mounted on {place}, and its cluster {} is online", presence.ocfs2_cluster), next);
        }
    }
}

/// Reports foreign DRBD resources that use this pair's resource name or backing device.
pub(super) fn drbd(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let (name, presence) = (e.name(at), &e.facts[at].presence);
        let (device, resource) = (&e.answers.nodes[at].device, &e.answers.storage.resource);
        for drbd in &presence.drbd_disks {
            let same_disk = same_device(e, at, device, &drbd.disk);
            // DRBD 8.0 does not report the name.
            if drbd.resource.is_empty() || (same_disk && drbd.resource == *resource) {
                continue;
            }
            let what = if drbd.resource == *resource {
                format!("the DRBD resource {resource} is already running, on {}", drbd.disk)
            } else if same_disk {
                format!("{device} is the backing device of the DRBD resource {}", drbd.resource)
            } else {
                continue;
            };
            let next = "choose another `storage.resource` or `device`; or, if that resource is no longer needed, `drbdadm down` it and remove its file";
            found.push(Finding::error("drbd-in-use", Some(name), what, next));
        }
    }
}

/// Reports unsafe renames of backing devices. `drbdadm adjust` compares names, not devices, so it detaches a disk whose
/// name has changed. The peer's copy must serve the VMs meanwhile.
pub(super) fn renamed_devices(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let is_renamed = |at: At| {
        let device = &e.answers.nodes[at].device;
        let mut ours = e.facts[at].presence.drbd_disks.iter().filter(|it| it.resource == e.answers.storage.resource);
        ours.any(|drbd| drbd.disk != *device && same_device(e, at, device, &drbd.disk))
    };
    let is_degraded = |at: At| e.facts[at].presence.drbd_degraded.contains(&MINOR);
    if At::BOTH.into_iter().all(is_renamed) {
        let what =
            "the backing device has a new name on both nodes, so DRBD would detach both disks at once".to_owned();
        let next = "change the `device` of one node and run the install; then do the same for the other";
        found.push(Finding::error("device-rename", None, what, next));
    } else if let Some(at) = At::BOTH.into_iter().find(|at| is_renamed(*at) && is_degraded(*at)) {
        let what = "the backing device has a new name, so DRBD would detach it while the mirror is degraded".to_owned();
        let next = "keep the old `device` until `hapair status` shows both copies up to date";
        found.push(Finding::error("device-rename", Some(e.name(at)), what, next));
    }
}

fn same_device(e: &Evidence<'_>, at: At, one: &str, other: &str) -> bool {
    let both = |is: &dyn Fn(&str) -> bool| is(one) && is(other);
    one == other
        || e.facts[at]
            .disks
            .iter()
            .any(|disk| both(&|it| disk.has_path(it)) || disk.parts.iter().any(|part| both(&|it| part.has_path(it))))
}

/// Checks the sizes and types of the backing devices. The install step checks whether the devices may be used.
pub(super) fn devices(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let sizes = At::BOTH.map(|at| e.facts[at].device_size(&e.answers.nodes[at].device));
    if let [Some((first_path, first)), Some((second_path, second))] = sizes {
        // Partitioning tools align to 1 MiB, so partitions that were made alike may differ by that much.
        if first.abs_diff(second) > 1 << 20 {
            let [one, other] = e.answers.names();
            let what = format!(
                "{first_path} is {} on {one} and {second_path} is {} on {other}: {} will be unused",
                bytes(first),
                bytes(second),
                bytes(first.abs_diff(second))
            );
            let next = "nothing; or make both the same size, if you can use the rest elsewhere";
            found.push(Finding::warning("device-size", None, what, next));
        }
    }
    let seen = At::BOTH.map(|at| e.facts[at].partition(&e.answers.nodes[at].device));
    for (at, seen) in At::BOTH.into_iter().zip(seen) {
        if let Some((disk, part)) = seen.filter(|(disk, _)| disk.removable || disk.transport == "usb") {
            let what = format!("{} is on a removable disk, {} ({})", part.path, disk.path(), disk.model);
            let next = "use an internal disk";
            found.push(Finding::warning("device-removable", Some(e.name(at)), what, next));
        }
    }
}

/// Checks the prerequisites of fencing.
pub(super) fn fencing(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for why in e.answers.refusals() {
        found.push(Finding::error("fencing-unsafe", None, why, "change `fencing` in the answers file"));
    }
    if let Some(agent) = e.answers.fencing.method.agent_that_shows_its_password() {
        let what = format!(
            "{agent} passes the BMC's password to ipmitool on the command line, where every user on the node can read it while the command runs"
        );
        let next = "use `method: ipmi`, which keeps the password hidden; or let nobody but root log in to the nodes";
        found.push(Finding::warning("fencing-shown", None, what, next));
    }
    if e.answers.fencing.method.relies_only_on_bmcs() {
        let reset = if e.uses_ocfs2() { " (OCFS2 resets it after two and a half minutes)" } else { "" };
        found.push(Finding::warning("fencing-power", None, format!("{BMC_ONLY_WARNING}{reset}"), BMC_ONLY_REMEDY));
    }
    for at in At::BOTH {
        let silent = e.asked[at].fencing.iter().any(|(_, answers)| !answers);
        for login in &e.asked[at].logins {
            match login {
                // A BMC that does not answer is reported once, below.
                Login::Fails(what, next) if !silent => {
                    found.push(Finding::error("fencing-login", Some(e.name(at)), what.clone(), next));
                }
                // A rehearsal's BMCs have only one user, and are removed when the rehearsal ends.
                Login::Overprivileged if !e.answers.is_rehearsal() => found.push(excess_privilege_warning(e, at)),
                Login::Fails(..) | Login::Works | Login::Overprivileged | Login::NotTried(_) => {}
            }
        }
        let lacks = |login: &Login| if let Login::NotTried(package) = login { Some(*package) } else { None };
        found.extend(
            e.asked[at].logins.iter().find_map(lacks).filter(|_| !silent).map(|it| untested_login_warning(e, at, it)),
        );
        for (target, answers) in &e.asked[at].fencing {
            let (kind, place) = target.split_once(':').unwrap_or(("", target));
            if *answers || kind == "char" && e.will_fix(at, Fix::Watchdog) {
                continue;
            }
            if kind == "hard" {
                if !e.answers.is_rehearsal() && !e.answers.fencing.accept_unsafe_softdog {
                    let what = format!("the watchdog {place} is softdog, a software timer in the kernel");
                    let next = "load the driver of the mainboard's watchdog (iTCO_wdt, sp5100_tco, ipmi_watchdog...) and unload softdog; or accept it with `accept_unsafe: softdog` under `fencing`";
                    found.push(Finding::error("fencing-softdog", Some(e.name(at)), what, next));
                }
                continue;
            }
            let peer = e.name(at.peer());
            let (what, next) = match kind {
                "bmc" => (
                    format!("the BMC of {peer} ({place}) does not answer on UDP port 623"),
                    "enable IPMI over LAN in the BMC, and make sure that this node can reach it: `ipmitool -I lanplus -H ADDRESS ... power status`; one that has only Redfish needs `method: agent` with `agent: fence_redfish`",
                ),
                "ping" => (
                    format!("the fencing device of {peer} ({place}) does not answer pings"),
                    "make sure that this node can reach it; ignore this if the device never answers pings",
                ),
                "block" => (
                    format!("there is no shared disk {place}"),
                    "connect this node to the disk (iSCSI, a shared controller), with the same by-id name on both nodes",
                ),
                _ if e.facts[at].setup.needs(Fix::Watchdog) => (
                    format!(
                        "there is no watchdog {place}, but hardware for {}",
                        e.facts[at].setup.watchdog_drivers.join(" or ")
                    ),
                    "add `watchdog` to the list `fix` in the answers, and hapair loads that driver",
                ),
                _ => (
                    format!("there is no watchdog {place}"),
                    "load the driver of the mainboard's watchdog, and add it to /etc/modules",
                ),
            };
            found.push(Finding::error("fencing-reach", Some(e.name(at)), what, next));
        }
        let backing = &e.answers.nodes[at].device;
        for (target, _) in &e.asked[at].fencing {
            if let Some(place) = target.strip_prefix("block:").filter(|place| contains_device(e, at, place, backing)) {
                let what = format!("the SBD disk {place} is or contains {backing}, the backing device for DRBD");
                let next = "give SBD a small shared disk of its own: SBD would overwrite data of DRBD";
                found.push(Finding::error("fencing-reach", Some(e.name(at)), what, next));
            }
        }
    }
}

/// Warns about a BMC user with administrator rights. The password is stored in the cluster's configuration, so it
/// should grant as few rights as possible.
fn excess_privilege_warning(e: &Evidence<'_>, at: At) -> Finding {
    let what = format!("the user for the BMC of {} has full rights there (ADMINISTRATOR)", e.name(at.peer()));
    let mut next = "give that user the level OPERATOR in the BMC, and write `privilege: OPERATOR` next to its password in the answers file".to_owned();
    if e.is_cluster_member(at) {
        next.push_str("; on this running pair, the next install then changes the fencing device and proves it again");
    }
    Finding::warning("fencing-privilege", Some(e.name(at)), what, &next)
}

/// Warns that the BMC login was not tested, because silence could be mistaken for a correct password.
fn untested_login_warning(e: &Evidence<'_>, at: At, package: &str) -> Finding {
    // With Corosync, a later step tests the credentials (steps/07-drbd-resource.yaml).
    let later = if package == "ipmitool" && e.platform().is_some_and(|platform| platform.messaging == "corosync") {
        "; the step drbd-resource tries them before it erases anything"
    } else {
        ""
    };
    let what = format!(
        "the user and password for the BMC of {} have not been tried yet: {package} is not installed{later}",
        e.name(at.peer())
    );
    let next = format!("to try them now, install the package {package} on this node and run `hapair check` again");
    Finding::warning("fencing-login", Some(e.name(at)), what, &next)
}

/// Whether `one` is the partition `backing` or the disk that contains it, under any name.
fn contains_device(e: &Evidence<'_>, at: At, one: &str, backing: &str) -> bool {
    same_device(e, at, one, backing) || e.facts[at].partition(backing).is_some_and(|(disk, _)| disk.has_path(one))
}

#[cfg(test)]
mod tests {
    use crate::answers::FencingMethod;
    use crate::diagnosis::preflight::samples::{self, Sample};
    use crate::pair::facts::disk::Volume;
    use crate::pair::facts::presence::DrbdDisk;
    use crate::pair::fencing::login::Login;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn a_node_of_another_cluster_is_refused_and_one_of_ours_is_not() {
        let mut sample = Sample::default();
        let presence = &mut sample.facts[0].presence;
        presence.corosync_cluster = "web".to_owned();
        presence.corosync_nodes = words("node1 node2");
        presence.corosync_addresses = words("10.77.0.1 10.77.0.2");
        let findings = sample.find();
        assert_eq!((findings[0].name, findings[0].error), ("clustered", true));
        assert_eq!(findings[0].what, "Corosync is configured for the cluster web of node1 and node2");
        sample.facts[0].presence.corosync_cluster = "pair".to_owned();
        assert!(sample.names().is_empty());
        // The single-node ring that comes with the package.
        sample.facts[0].presence.corosync_cluster = "debian".to_owned();
        sample.facts[0].presence.corosync_addresses = words("127.0.0.1");
        assert!(sample.names().is_empty());
        sample.facts[0].presence.cib_primitives = Some(3);
        assert_eq!(sample.names(), ["clustered"]);
        sample.facts[0].presence.heartbeat_nodes = words("node1 other");
        assert!(sample.find()[0].what.contains("Heartbeat"));
    }

    #[test]
    fn a_foreign_ocfs2_mount_is_refused() {
        let mut sample = Sample::default();
        sample.facts[0].presence.ocfs2_cluster = "ocfs2".to_owned();
        sample.facts[0].presence.ocfs2_mounts = words("/drbd0");
        assert!(sample.names().is_empty());
        sample.facts[0].presence.ocfs2_mounts = words("/srv/shared");
        assert_eq!(sample.names(), ["clustered"]);
    }

    #[test]
    fn a_foreign_drbd_resource_is_not_taken_over() {
        let mut sample = Sample::default();
        let of = |resource: &str, disk: &str| vec![DrbdDisk { resource: resource.to_owned(), disk: disk.to_owned() }];
        for (disks, names) in [
            (of("r0", "/dev/sda3"), vec![]),
            (of("r1", "/dev/sdb1"), vec![]),
            (of("r0", "/dev/sdb1"), vec!["drbd-in-use"]),
            (of("r7", "/dev/sda3"), vec!["drbd-in-use"]),
            (of("", "/dev/sda3"), vec![]),
        ] {
            sample.facts[1].presence.drbd_disks = disks.clone();
            assert_eq!(sample.names(), names, "{disks:?}");
        }
    }

    #[test]
    fn a_running_mirror_gets_new_device_names_one_node_at_a_time() {
        for (old, new) in [("/dev/sda3", "/dev/disk/by-id/ata-A-part3"), ("/dev/sda", "/dev/disk/by-id/ata-A")] {
            let mut sample = Sample::default();
            for (facts, node) in sample.facts.iter_mut().zip(&mut sample.answers.nodes) {
                facts.disks[0].by_id = words("ata-A");
                facts.disks[0].parts[0].by_id = words("ata-A-part3");
                facts.presence.drbd_disks = vec![DrbdDisk { resource: "r0".to_owned(), disk: old.to_owned() }];
                node.device = new.to_owned();
            }
            assert_eq!(sample.names(), ["device-rename"]);
            assert!(sample.find()[0].error);
            sample.answers.nodes[1].device = old.to_owned();
            assert!(sample.names().is_empty(), "{old}: {:?}", sample.names());
            sample.facts[0].presence.drbd_degraded = vec![7];
            assert!(sample.names().is_empty(), "somebody else's mirror");
            sample.facts[0].presence.drbd_degraded = vec![0];
            assert_eq!(sample.names(), ["device-rename"]);
            sample.answers.nodes[0].device = old.to_owned();
            assert!(sample.names().is_empty(), "degraded, but not renamed");
        }
    }

    #[test]
    fn devices_of_different_sizes_and_usb_sticks_are_reported() {
        let mut sample = Sample::default();
        sample.facts[0].disks[0].parts[0].bytes = 3 << 30;
        sample.facts[1].disks[0].transport = "usb".to_owned();
        assert_eq!(sample.names(), ["device-size", "device-removable"]);
        assert!(sample.find()[0].what.ends_with("1 GiB will be unused"), "{}", sample.find()[0].what);
        // Sizes are also compared for whole disks and volumes, under any of their names.
        sample = Sample::default();
        let [first, second] = &mut sample.facts;
        (first.disks[0].bytes, second.disks[0].bytes) = (480_103_981_056, 480_036_519_936);
        second.disks[0].by_id = words("ata-B");
        let volume = |bytes: u64| Volume { path: "/dev/mapper/vg0-the--data".to_owned(), bytes, ..Volume::default() };
        (first.volumes, second.volumes) = (vec![volume(5 << 30)], vec![volume(4 << 30)]);
        for (devices, lost) in [
            (["/dev/sda", "/dev/disk/by-id/ata-B"], "64.3 MiB will be unused"),
            (["/dev/vg0/the-data", "/dev/mapper/vg0-the--data"], "1 GiB will be unused"),
        ] {
            for (node, device) in sample.answers.nodes.iter_mut().zip(devices) {
                node.device = device.to_owned();
            }
            let findings = sample.find();
            assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "device-size", false));
            assert!(findings[0].what.ends_with(lost), "{}", findings[0].what);
        }
    }

    #[test]
    fn fencing_by_bmcs_alone_is_reported() {
        let agent = |name: &str| FencingMethod::Agent { name: name.to_owned(), nodes: Box::default() };
        let mut sample = Sample::default();
        let ipmi = sample.answers.fencing.method.clone();
        for (method, told) in [
            (ipmi.clone(), true),
            (agent("fence_idrac"), true),
            (agent("fence_apc_snmp"), false),
            (FencingMethod::Levels { methods: vec![ipmi.clone(), FencingMethod::Manual] }, true),
            (FencingMethod::Levels { methods: vec![ipmi, agent("fence_apc_snmp")] }, false),
        ] {
            sample.answers.fencing.method = method.clone();
            assert_eq!(sample.all().iter().any(|finding| finding.name == "fencing-power"), told, "{method:?}");
        }
    }

    #[test]
    fn an_agent_that_shows_its_password_is_reported_alone_or_as_a_level() {
        let agent = |name: &str| FencingMethod::Agent { name: name.to_owned(), nodes: Box::default() };
        let mut sample = Sample::default();
        for (method, names) in [
            (agent("fence_ilo4"), vec!["fencing-shown"]),
            (FencingMethod::Levels { methods: vec![agent("fence_ipmilan")] }, vec!["fencing-shown"]),
            (FencingMethod::Levels { methods: vec![agent("fence_apc_snmp"), FencingMethod::Manual] }, vec![]),
        ] {
            sample.answers.fencing.method = method;
            assert_eq!(sample.names(), names);
        }
        assert!(!sample.find().iter().any(|finding| finding.error));
    }

    #[test]
    fn the_requirements_of_fencing_are_checked() {
        let mut sample = Sample::default();
        sample.asked[0].fencing = vec![("bmc:192.0.2.12".to_owned(), true)];
        assert!(sample.names().is_empty());
        for target in ["bmc:192.0.2.12", "ping:192.0.2.12", "block:/dev/disk/by-id/x", "char:/dev/watchdog"] {
            sample.asked[0].fencing = vec![(target.to_owned(), false)];
            assert_eq!(sample.names(), ["fencing-reach"], "{target}");
        }
        for (disk, names) in
            [("/dev/sda3", vec!["fencing-reach"]), ("/dev/sda", vec!["fencing-reach"]), ("/dev/sdz", vec![])]
        {
            sample.asked[0].fencing = vec![(format!("block:{disk}"), true)];
            assert_eq!(sample.names(), names, "{disk}");
        }
        sample.asked[0].fencing = vec![("hard:/dev/watchdog".to_owned(), false)];
        assert_eq!(sample.names(), ["fencing-softdog"]);
        sample.answers.fencing.accept_unsafe_softdog = true;
        assert!(sample.names().is_empty());
        sample.asked[0].fencing.clear();
        sample.asked[0].logins = vec![Login::Fails("the BMC of node2 does not accept the password".to_owned(), "put")];
        assert_eq!(sample.names(), ["fencing-login"]);
        sample.asked[0].logins = vec![Login::Overprivileged];
        assert_eq!((sample.names(), sample.find()[0].error), (vec!["fencing-privilege"], false));
        assert!(sample.find()[0].next.contains("`privilege: OPERATOR` next to its password"));
        sample.answers.lab = Some(crate::answers::LabProfile::Whole);
        assert!(sample.names().is_empty());
        sample.answers.lab = None;
        // A fresh node lacks ipmitool, so the finding reports that the credentials were not tested.
        sample.asked[0].logins = vec![Login::NotTried("ipmitool"); 2];
        assert_eq!(sample.names(), ["fencing-login"]);
        let finding = sample.find().remove(0);
        assert!(
            !finding.error
                && finding.what.starts_with("the user and password for the BMC of node2 have not been tried")
        );
        assert!(finding.what.contains("the step drbd-resource") && finding.next.contains("ipmitool"), "{finding:?}");
        sample = Sample { answers: samples::answers_with("fencing: { method: ssh }"), ..Sample::default() };
        assert_eq!(sample.names(), ["fencing-unsafe"]);
        sample.answers.lab = Some(crate::answers::LabProfile::Whole);
        assert!(sample.names().is_empty());
    }
}
