//! Checks of the machines: they must be distinct, and have the same release and architecture and the right host names.

use super::{Evidence, Finding};
use crate::answers::Fix;
use crate::node::At;
use crate::pair::facts::hosts_owner;
use crate::pair::unfit;

/// Checks that the nodes are two different machines, and that neither is a clone of the other.
pub(super) fn identity(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let [one, other] = e.answers.names();
    let [first, second] = e.facts.each_ref().map(|facts| &facts.identity);
    if first.boot_id == second.boot_id && !first.boot_id.is_empty() {
        let what = format!("{one} and {other} are one and the same machine (boot id {})", first.boot_id);
        let next = "correct the `ssh` values of the nodes in the answers file";
        found.push(Finding::error("same-machine", None, what, next));
        return;
    }
    if !first.machine_id.is_empty() && first.machine_id == second.machine_id {
        let what = format!("both nodes have the machine id {}", first.machine_id);
        let next = "on one of them: rm /etc/machine-id && systemd-machine-id-setup, then reboot";
        found.push(Finding::warning("same-machine-id", None, what, next));
    }
    if let (Some(uuid), true) = (first.unique_dmi(), first.unique_dmi() == second.unique_dmi()) {
        let what = format!("both mainboards have the UUID {uuid} ({})", first.product);
        let next = "make sure that these are the machines you mean; a cloned virtual machine needs a UUID of its own";
        found.push(Finding::warning("same-dmi-uuid", None, what, next));
    }
    if let Some(key) = first.host_keys.iter().find(|key| second.host_keys.contains(key)) {
        let what = format!("both nodes have the SSH host key {key}");
        let next = "on one of them: rm /etc/ssh/ssh_host_* && ssh-keygen -A, then restart ssh and accept the new key";
        found.push(Finding::warning("same-host-key", None, what, next));
    }
    for link in e.facts[0].links.iter().filter(|link| link.kind == "ethernet" && !link.mac.is_empty()) {
        if let Some(twin) = e.facts[1].links.iter().find(|twin| twin.kind == "ethernet" && twin.mac == link.mac) {
            let what = format!("{} of {one} and {} of {other} have the MAC address {}", link.name, twin.name, link.mac);
            let next = "give one of them another MAC address; a cloned virtual machine needs new ones";
            found.push(Finding::error("same-mac", None, what, next));
        }
    }
}

/// Checks that both nodes have the same supported release and architecture.
pub(super) fn release(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let [one, other] = e.answers.names();
    for (at, why) in At::BOTH.into_iter().zip(e.platforms) {
        if let Err(why) = why {
            found.push(Finding::error("release", Some(e.name(at)), why.clone(), "install a supported release"));
        }
    }
    if let [Ok(first), Ok(second)] = &e.platforms
        && first.id != second.id
    {
        let what = format!("{one} is {} and {other} is {}", first.id, second.id);
        let next = "install the same release on both";
        found.push(Finding::error("release", None, what, next));
    }
    let unproved = e.platform().and_then(|platform| platform.groups.get("advice")?.get("unproved"));
    // A finished pair has already shown that it works.
    if let Some(what) = unproved.filter(|_| !At::BOTH.iter().all(|at| e.is_cluster_member(*at))) {
        let next = "try it first on two machines that you can afford to lose; docs/platforms.md says what was run and which names are unconfirmed";
        found.push(Finding::warning("release-unproved", None, what.clone(), next));
    }
    for why in e.platform().map(|platform| e.answers.unsupported(&platform.id)).unwrap_or_default() {
        found.push(Finding::error("release", None, why, "change the answers file, or install another release"));
    }
    let [first, second] = e.facts.each_ref().map(|facts| facts.kernel.machine.as_str());
    if first != second {
        let what = format!("the nodes are {first} and {second}");
        let next = "use two machines with the same architecture";
        found.push(Finding::error("architecture", None, what, next));
    }
    for at in At::BOTH {
        let machine = &e.facts[at].kernel.machine;
        if machine != "x86_64" {
            let what = format!("its architecture is {machine}; hapair uses Xen for x86_64");
            let next = "use x86_64 machines";
            found.push(Finding::error("architecture", Some(e.name(at)), what, next));
        }
    }
}

/// Checks the host names, and the addresses that the names resolve to.
pub(super) fn names(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let (own, is) = (e.name(at), &e.facts[at].hostname);
        if own != *is {
            let hint = if own.eq_ignore_ascii_case(is) { " (only the case differs)" } else { "" };
            let what = format!("`uname -n` says {is}, the answers file says {own}{hint}");
            let next = "nothing, if that is the machine you mean: the step `hosts` renames it";
            found.push(Finding::warning("host-name", Some(own), what, next));
        }
        for (of, leads) in [(at, &e.asked[at].own), (at.peer(), &e.asked[at].peer)] {
            let wanted = e.answers.nodes[of].address;
            // A name that does not resolve yet is normal; a name that resolves to another address is not.
            if let Some(elsewhere) = leads.iter().find(|address| **address != wanted) {
                let what = format!("here the name {} resolves to {elsewhere}, not to {wanted}", e.name(of));
                let next = "nothing: the step `hosts` writes the cluster's addresses into /etc/hosts";
                found.push(Finding::warning("name-address", Some(own), what, next));
            }
        }
    }
}

/// Reports another program that manages /etc/hosts: hapair's lines would disappear at the next boot, or the next time
/// that the program runs.
pub(super) fn hosts_owner(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    for at in At::BOTH {
        let (name, asked) = (e.name(at), &e.asked[at]);
        let lines = e.answers.nodes.each_ref().map(|node| format!("{} {}", node.address, node.name)).join("; ");
        // The step `hosts` can override a setting in cloud-init's own configuration files, so that case is not
        // reported.
        if let Some(cloud_init) = asked.cloud_init.as_ref().filter(|cloud_init| !cloud_init.can_be_overridden()) {
            let what = format!(
                "cloud-init rewrites /etc/hosts at each boot, without the nodes' names (manage_etc_hosts: {} in {})",
                cloud_init.value, cloud_init.file
            );
            let next = "set `manage_etc_hosts: false` where that comes from (the machine's user data), then run `cloud-init clean` or reboot; or, if the machine no longer needs cloud-init: touch /etc/cloud/cloud-init.disabled";
            found.push(Finding {
                error: !e.is_cluster_member(at),
                ..Finding::error("hosts-owner", Some(name), what, next)
            });
            continue;
        }
        let right = [(at, &asked.own), (at.peer(), &asked.peer)]
            .iter()
            .all(|(of, leads)| leads.contains(&e.answers.nodes[*of].address));
        if let Some(line) = hosts_owner::written_by(&e.facts[at].hosts).filter(|_| !right) {
            let what = format!("something else writes /etc/hosts, too; the file says \"{line}\"");
            let next = format!(
                "add these lines where the file comes from, or they disappear when it is written again: {lines}"
            );
            found.push(Finding::warning("hosts-owner", Some(name), what, &next));
        }
    }
}

/// Whether the kernels have what the pair needs.
pub(super) fn kernel(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    let Some(platform) = e.platform() else { return };
    let other = platform.kernel_advice();
    for at in At::BOTH {
        let (name, kernel) = (e.name(at), &e.facts[at].kernel);
        if platform.ships_drbd() && kernel.drbd.is_none() {
            found.push(Finding::refusal(name, unfit::without_module("drbd", &kernel.release, other)));
        }
        if e.uses_ocfs2() && kernel.ocfs2 == Some(false) {
            found.push(Finding::refusal(name, unfit::without_module("ocfs2", &kernel.release, other)));
        }
        if e.uses_xen() && kernel.dom0 == Some(false) && platform.ships_drbd() {
            found.push(Finding::refusal(name, unfit::without_dom0(&kernel.release, other)));
        }
        if e.uses_xen() && kernel.secure_boot {
            found.push(Finding::refusal(name, unfit::secure_boot()));
        }
    }
    if let [Some(first), Some(second)] = e.facts.each_ref().map(|facts| facts.kernel.drbd.as_deref()) {
        let major = |version: &str| version.split('.').take(2).collect::<Vec<_>>().join(".");
        if major(first) != major(second) {
            let [one, other] = e.answers.names();
            let what = format!("the DRBD module is {first} on {one} and {second} on {other}");
            let next = "bring both nodes to the same kernel: apt-get upgrade, then reboot";
            found.push(Finding::warning("drbd-version", None, what, next));
        }
    }
}

/// Thresholds of clock skew for a warning and for an error, in milliseconds.
const SKEW: [i64; 2] = [1000, 5000];

/// Checks clock skew and time synchronization.
pub(super) fn clock(e: &Evidence<'_>, found: &mut Vec<Finding>) {
    if let [Some(first), Some(second)] = e.asked.each_ref().map(|asked| asked.clock) {
        let skew = (first.millis - second.millis).abs();
        // Subtract the measurement uncertainty, so that a slow connection is not mistaken for a wrong clock.
        let sure = skew - first.unsure - second.unsure;
        if sure > SKEW[0] && !At::BOTH.into_iter().any(|at| e.will_fix(at, Fix::Clock)) {
            let (ahead, behind) =
                if first.millis > second.millis { (At::First, At::Second) } else { (At::Second, At::First) };
            let what = format!(
                "the clock of {} is {}.{} s ahead of that of {}",
                e.name(ahead),
                skew / 1000,
                skew % 1000 / 100,
                e.name(behind)
            );
            let next = "synchronize both clocks with NTP: apt-get install chrony (or systemd-timesyncd), then check `timedatectl`";
            found.push(Finding { error: sure > SKEW[1], ..Finding::warning("clock", None, what, next) });
        }
    }
    for at in At::BOTH {
        if e.facts[at].clock.synchronized == Some(false) && !e.will_fix(at, Fix::Clock) {
            let what = "its clock is not synchronized (according to `timedatectl`)".to_owned();
            let next = if e.facts[at].setup.needs(Fix::Clock) {
                "add `clock` to the list `fix` in the answers, or install an NTP client yourself"
            } else {
                "make sure that its NTP client finds its servers"
            };
            found.push(Finding::warning("clock-sync", Some(e.name(at)), what, next));
        }
    }
}

#[cfg(test)]
mod tests {

    use crate::diagnosis::preflight::asked::Offset;
    use crate::diagnosis::preflight::samples::{self, Sample};
    use crate::pair::facts::Facts;

    #[test]
    fn other_owners_of_the_hosts_file_are_reported() {
        use crate::pair::facts::hosts_owner::{CloudInit, OVERRIDE_FILE};
        let mut sample = Sample::default();
        let by = |file: &str| Some(CloudInit { file: file.to_owned(), value: "true".to_owned() });
        // The step `hosts` tells cloud-init to leave the file alone.
        sample.asked[0].cloud_init = by("/etc/cloud/cloud.cfg");
        assert!(sample.names().is_empty());
        for file in ["/var/lib/cloud/instance/cloud-config.txt", "/etc/cloud/cloud.cfg.d/zz-site.cfg"] {
            assert!(file > OVERRIDE_FILE);
            sample.asked[0].cloud_init = by(file);
            let findings = sample.find();
            assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "hosts-owner", true));
            assert!(findings[0].what.ends_with(&format!("(manage_etc_hosts: true in {file})")), "{}", findings[0].what);
        }
        sample.asked[0].cloud_init = None;
        sample.facts[1].hosts = "# Ansible managed\n127.0.0.1 localhost\n".to_owned();
        assert!(sample.names().is_empty(), "the names are already right");
        sample.asked[1].peer.clear();
        let findings = sample.find();
        assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "hosts-owner", false));
        assert!(findings[0].next.ends_with("10.77.0.1 node1; 10.77.0.2 node2"), "{}", findings[0].next);
    }

    #[test]
    fn a_release_that_was_never_tried_is_reported_before_the_install() {
        let mut sample =
            Sample { platforms: [(); 2].map(|()| Ok(samples::platform("ubuntu-24.04"))), ..Sample::default() };
        let findings = sample.find();
        assert_eq!((findings.len(), findings[0].name, findings[0].error), (1, "release-unproved", false));
        assert!(findings[0].what.starts_with("hapair was never run on Ubuntu 24.04"));
        for facts in &mut sample.facts {
            facts.presence.corosync_cluster = "pair".to_owned();
            facts.presence.corosync_nodes = vec!["node1".to_owned(), "node2".to_owned()];
        }
        assert!(sample.names().is_empty());
    }

    #[test]
    fn the_same_machine_twice_and_cloned_machines_are_found() {
        let mut sample = Sample::default();
        assert!(sample.names().is_empty(), "{:?}", sample.find());
        let identity = sample.facts[0].identity.clone();
        sample.facts[1].identity =
            crate::pair::facts::identity::Identity { boot_id: "other".to_owned(), ..identity.clone() };
        sample.facts[1].links[0].mac = sample.facts[0].links[0].mac.clone();
        assert_eq!(sample.names(), ["same-machine-id", "same-dmi-uuid", "same-host-key", "same-mac"]);
        sample.facts[1].identity = identity;
        assert!(sample.names().contains(&"same-machine"));
        assert!(!sample.names().contains(&"same-machine-id"));
    }

    #[test]
    fn a_mainboard_without_a_uuid_is_no_clone() {
        let mut sample = Sample::default();
        for facts in &mut sample.facts {
            "00000000-0000-0000-0000-000000000000".clone_into(&mut facts.identity.dmi_uuid);
        }
        assert!(sample.names().is_empty());
    }

    #[test]
    fn releases_and_architectures_must_be_the_same() {
        let mut sample = Sample::default();
        sample.platforms[1] = Ok(samples::platform("debian-13"));
        sample.facts[1].kernel.machine = "aarch64".to_owned();
        assert_eq!(sample.names(), ["release", "architecture", "architecture"]);
        let mut sample = Sample::default();
        sample.platforms[0] = Err("Debian GNU/Linux 11 (bullseye) is not supported; nearest is debian-12".to_owned());
        let findings = sample.find();
        assert_eq!(
            (findings[0].name, findings[0].node.as_deref(), findings[0].error),
            ("release", Some("node1"), true)
        );
    }

    #[test]
    fn names_that_are_not_right_yet_are_reported() {
        let mut sample = Sample::default();
        sample.facts[0].hostname = "Node1".to_owned();
        sample.asked[1].own = vec![std::net::Ipv4Addr::new(127, 0, 1, 1)];
        let findings = sample.find();
        let told: Vec<(&str, &str)> = findings.iter().map(|finding| (finding.name, finding.what.as_str())).collect();
        assert_eq!(
            told,
            [
                ("host-name", "`uname -n` says Node1, the answers file says node1 (only the case differs)"),
                ("name-address", "here the name node2 resolves to 127.0.1.1, not to 10.77.0.2"),
            ]
        );
        assert!(findings.iter().all(|finding| !finding.error));
    }

    #[test]
    fn a_cloud_kernel_is_refused() {
        let mut sample = Sample::default();
        let kernel = &mut sample.facts[1].kernel;
        kernel.release = "6.1.0-56-cloud-amd64".to_owned();
        (kernel.ocfs2, kernel.dom0, kernel.drbd) = (Some(false), Some(false), None);
        kernel.secure_boot = true;
        assert_eq!(sample.names(), ["kernel-drbd", "kernel-ocfs2", "kernel-dom0", "secure-boot"]);
        assert!(sample.find()[0].what.contains("6.1.0-56-cloud-amd64 (a cloud kernel)"));
        // A module that is built on the node is not needed yet; and a stand-in needs no dom0.
        sample.platforms = [(); 2].map(|()| Ok(samples::platform("ubuntu-7.10")));
        assert_eq!(sample.names(), ["kernel-ocfs2", "secure-boot"]);
    }

    #[test]
    fn different_drbd_versions_are_reported() {
        let mut sample = Sample::default();
        sample.facts[1].kernel.drbd = Some("9.2.13".to_owned());
        assert_eq!(sample.names(), ["drbd-version"]);
        sample.facts[1].kernel.drbd = Some("8.4.12".to_owned());
        assert!(sample.names().is_empty());
    }

    #[test]
    fn clocks_warn_at_one_second_and_refuse_at_five() {
        let mut sample = Sample::default();
        let mut at = |millis: i64, unsure: i64| {
            sample.asked[0].clock = Some(Offset { millis, unsure });
            sample.asked[1].clock = Some(Offset { millis: 0, unsure: 1 });
            sample.find().into_iter().map(|finding| (finding.name, finding.error)).collect::<Vec<_>>()
        };
        assert_eq!(at(900, 1), []);
        assert_eq!(at(1500, 1), [("clock", false)]);
        assert_eq!(at(-7000, 1), [("clock", true)]);
        assert_eq!(at(1500, 600), []);
        sample.asked[0].clock = None;
        sample.facts[0] =
            Facts { clock: crate::pair::facts::clock::Clock { synchronized: Some(false) }, ..sample.facts[0].clone() };
        assert_eq!(sample.names(), ["clock-sync"]);
    }
}
