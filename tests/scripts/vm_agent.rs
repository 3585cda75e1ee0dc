//! What the agents of a VM and of the drill's counter do with their mirror, on two played nodes that share a played DRBD: one node writes, but for the moment in
//! which the VM moves.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use hapair::plan::template::Templates;
use serde_json::json;

use crate::executable;

/// Two Primaries only where `two` is there; the state of both sides as /proc/drbd has it. A side with `refused` is not connected before
/// its own `adjust`.
const DRBDADM: &str = r#"#!/bin/sh
own=${0%/bin/*} both=${0%/*/bin/*}
case $own in */a) peer=$both/b ;; *) peer=$both/a ;; esac
read -r role <"$own/role"; read -r other <"$peer/role"
case "$*" in
primary*)
    [ "$other" = Secondary ] || [ -e "$both/two" ] || { echo "Multiple primaries not allowed by config" >&2; exit 11; }
    role=Primary ;;
secondary*) role=Secondary ;;
net-options*=yes*) : >"$both/two" ;;
adjust-with-progress* | net-options*=no*) [ "$role$other" != PrimaryPrimary ] || exit 10; rm -f "$both/two" "$own/refused" ;;
esac
[ ! -e "$peer/refused" ] || exit 0
# A monitor repairs in the background, while the test reads these.
put() { echo "$2" >"$1.$$" && mv "$1.$$" "$1"; }
put "$own/role" "$role"
put "$own/drbd" " 1: cs:Connected ro:$role/$other ds:UpToDate/UpToDate C r-----"
put "$peer/drbd" " 1: cs:Connected ro:$other/$role ds:UpToDate/UpToDate C r-----"
"#;

/// The same order on the other node, unless that does not take a VM.
const SSH: &str = r#"#!/bin/sh
own=${0%/bin/*} both=${0%/*/bin/*}
for order; do :; done
case $order in *receive) [ ! -e "$both/refuses" ] || exit 1 ;; esac
case $own in */a) from=a to=b ;; *) from=b to=a ;; esac
exec sh -c "PATH=$both/$to/bin:/usr/bin:/bin; $(printf %s "$order" | sed "s|$both/$from/|$both/$to/|g")"
"#;

struct Nodes(tempfile::TempDir);

impl Nodes {
    fn new() -> Self {
        let nodes = Self(tempfile::tempdir().unwrap());
        let templates = Templates::load(None).unwrap();
        let values = json!({
            "version": "test",
            "platform": { "paths": { "fence_peer": "fence-peer" } },
            "peer": { "name": "the-other" },
            "drbd": { "volumes": 1000 },
        });
        for node in ["a", "b"] {
            let path = |name: &str| nodes.path(node, name);
            fs::create_dir_all(path("run")).unwrap();
            fs::create_dir_all(path("bin")).unwrap();
            let here = |template: &str| {
                let text = templates.render(template, &values).unwrap();
                text.replace("/run/hapair", path("run").to_str().unwrap())
                    .replace("/proc/drbd", path("drbd").to_str().unwrap())
                    .replace("/usr/local/sbin/hapair-stand-in", path("bin/stand-in").to_str().unwrap())
                    // Both write to one disk.
                    .replace("/dev/drbd$minor", nodes.path("", "disk").to_str().unwrap())
                    .replace("now + 60", "now + 1")
                    .replace("now + 30", "now + 1")
                    .replace("/var/lib/hapair", path("run").to_str().unwrap())
                    .replace("$tries -le 10", "$tries -le 0")
            };
            executable::write(&path("vm"), &here("vm/counter-agent.tera"));
            executable::write(&path("bin/stand-in"), &here("vm/stand-in.tera"));
            executable::write(&path("bin/drbdadm"), DRBDADM);
            executable::write(&path("bin/ssh"), SSH);
            executable::write(&path("bin/logger"), "#!/bin/sh\n");
            executable::write(&path("bin/systemctl"), "#!/bin/sh\ncat \"${0%/bin/*}/system\" 2>/dev/null\n");
            executable::write(&path("bin/fence-peer"), "#!/bin/sh\necho \"$1\" >>\"${0%/bin/*}/handler\"\n");
            fs::write(path("role"), "Secondary\n").unwrap();
            fs::write(path("drbd"), " 1: cs:Connected ro:Secondary/Secondary ds:UpToDate/UpToDate C r-----\n").unwrap();
        }
        fs::write(nodes.path("", "disk"), [0; 4096]).unwrap();
        nodes
    }

    fn path(&self, node: &str, name: &str) -> PathBuf {
        self.0.path().join(node).join(name)
    }

    fn does(&self, node: &str, action: &str) -> (Option<i32>, String) {
        self.does_with(node, action, &[])
    }

    fn does_with(&self, node: &str, action: &str, parameters: &[(&str, &str)]) -> (Option<i32>, String) {
        let output = Command::new(self.path(node, "vm"))
            .arg(action)
            .envs(parameters.iter().copied())
            .env("PATH", format!("{}:/usr/bin:/bin", self.path(node, "bin").display()))
            .envs([("OCF_RESOURCE_INSTANCE", "web"), ("OCF_RESKEY_minor", "1"), ("OCF_RESKEY_hypervisor", "stand-in")])
            .env("OCF_RESKEY_CRM_meta_migrate_target", "the-other")
            .output()
            .unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    }

    /// Who may write: roles of both, and whether two may.
    fn writers(&self) -> (String, String, bool) {
        let role = |node: &str| fs::read_to_string(self.path(node, "role")).unwrap().trim().to_owned();
        (role("a"), role("b"), self.path("", "two").exists())
    }

    /// Count and boot id of the last line.
    fn tick(&self) -> (u64, String) {
        let text = fs::read_to_string(self.path("", "disk")).unwrap();
        let words: Vec<&str> = text.split_whitespace().collect();
        (words[1].parse().unwrap(), words[5].to_owned())
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for node in ["a", "b"] {
            self.does(node, "stop");
        }
    }
}

fn writers(a: &str, b: &str, two: bool) -> (String, String, bool) {
    (a.to_owned(), b.to_owned(), two)
}

#[test]
fn a_vm_writes_where_it_runs_and_nowhere_else() {
    let nodes = Nodes::new();
    assert_eq!(nodes.does("a", "monitor").0, Some(7));
    assert_eq!(nodes.does("a", "start"), (Some(0), String::new()));
    assert_eq!((nodes.does("a", "monitor").0, nodes.writers()), (Some(0), writers("Primary", "Secondary", false)));
    let (code, said) = nodes.does("b", "start");
    assert!(code == Some(1) && said.contains("Multiple primaries not allowed"), "{said}");
    let (count, boot) = nodes.tick();
    assert_eq!(nodes.does("a", "stop").0, Some(0));
    assert_eq!((nodes.does("a", "monitor").0, nodes.writers()), (Some(7), writers("Secondary", "Secondary", false)));
    // A start is a boot; what was written counts on.
    assert_eq!(nodes.does("b", "start").0, Some(0));
    assert!(nodes.tick().0 > count && nodes.tick().1 != boot);
}

#[test]
fn a_takeover_promotes_only_when_drbd_has_given_up_the_old_primary() {
    let nodes = Nodes::new();
    let agent = fs::read_to_string(nodes.path("b", "vm")).unwrap();
    executable::write(&nodes.path("b", "vm"), &agent.replace("now + 1)", "now + 60)"));
    fs::write(nodes.path("b", "drbd"), " 1: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n")
        .unwrap();
    // DRBD notices the loss while the agent sleeps.
    let sleep = "#!/bin/sh\nsed -i s,/Primary,/Unknown, \"${0%/bin/*}/drbd\"\nexec /bin/sleep \"$1\"\n";
    executable::write(&nodes.path("b", "bin/sleep"), sleep);
    let drbdadm = DRBDADM.replace("primary*)\n", "primary*)\n    cut -d ' ' -f 4 \"$own/drbd\" >>\"$own/tried\"\n");
    executable::write(&nodes.path("b", "bin/drbdadm"), &drbdadm);
    assert_eq!(nodes.does("b", "start"), (Some(0), String::new()));
    assert_eq!(fs::read_to_string(nodes.path("b", "tried")).unwrap(), "ro:Secondary/Unknown\n");
}

#[test]
fn a_vm_starts_from_the_definition_that_the_cluster_has() {
    const SUM: &str = "2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae"; // of "foo"
    let nodes = Nodes::new();
    let start = |node: &str| {
        let config = nodes.path(node, "vms/web.conf").display().to_string();
        nodes.does_with(node, "start", &[("OCF_RESKEY_config", &config), ("OCF_RESKEY_checksum", SUM)])
    };
    let write = |node: &str, text: &str| {
        fs::create_dir_all(nodes.path(node, "vms")).unwrap();
        fs::write(nodes.path(node, "vms/web.conf"), text).unwrap();
    };
    write("a", "changed by hand");
    let (code, said) = start("a");
    assert!(code == Some(1) && said.contains("is not what the cluster has"), "{said}");
    assert_eq!(nodes.writers(), writers("Secondary", "Secondary", false));
    // The other node has it.
    write("b", "foo");
    assert_eq!(start("a"), (Some(0), String::new()));
    assert_eq!(fs::read_to_string(nodes.path("a", "vms/web.conf")).unwrap(), "foo");
}

#[test]
fn both_may_write_only_while_it_moves() {
    let nodes = Nodes::new();
    nodes.does("a", "start");
    let (count, boot) = nodes.tick();
    assert_eq!(nodes.does("a", "migrate_to"), (Some(0), String::new()));
    assert_eq!((nodes.does("b", "migrate_from").0, nodes.writers()), (Some(0), writers("Secondary", "Primary", true)));
    // What Pacemaker asks of the node that it has left.
    assert_eq!(nodes.does("a", "stop").0, Some(0));
    assert_eq!(nodes.writers(), writers("Secondary", "Primary", false));
    assert!(nodes.tick().0 > count && nodes.tick().1 == boot, "it was booted anew");
}

#[test]
fn a_move_that_can_not_succeed_leaves_one_writer() {
    let nodes = Nodes::new();
    nodes.does("a", "start");
    fs::write(nodes.path("", "refuses"), "").unwrap();
    let (code, said) = nodes.does("a", "migrate_to");
    assert!(code == Some(1) && said.contains("can't write"), "{said}");
    assert_eq!((nodes.does("a", "monitor").0, nodes.writers()), (Some(0), writers("Primary", "Secondary", false)));
    let cut = " 1: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n";
    fs::write(nodes.path("a", "drbd"), cut).unwrap();
    let (code, said) = nodes.does("a", "migrate_to");
    assert!(code == Some(1) && said.contains("WFConnection"), "{said}");
    assert_eq!((nodes.does("a", "monitor").0, nodes.path("", "two").exists()), (Some(0), false));
}

const DEGRADED: [&str; 3] = [
    " 1: cs:Connected ro:Primary/Secondary ds:Diskless/UpToDate C r-----\n",
    " 1: cs:Connected ro:Primary/Secondary ds:UpToDate/Diskless C r-----\n",
    " 1: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n\
     1001: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n",
];

#[test]
fn one_good_copy_is_enough_to_move() {
    for mirror in DEGRADED {
        let nodes = Nodes::new();
        nodes.does("a", "start");
        fs::write(nodes.path("a", "drbd"), mirror).unwrap();
        assert_eq!(nodes.does("a", "migrate_to"), (Some(0), String::new()), "{mirror}");
        assert_eq!(nodes.does("b", "migrate_from").0, Some(0), "{mirror}");
    }
}

#[test]
fn a_node_that_shuts_down_with_the_only_good_copy_keeps_the_vm_from_its_peer() {
    for mirror in &DEGRADED[1..] {
        let nodes = Nodes::new();
        nodes.does("a", "start");
        fs::write(nodes.path("a", "drbd"), mirror).unwrap();
        fs::write(nodes.path("a", "system"), "stopping\n").unwrap();
        let (code, said) = nodes.does_with("a", "migrate_to", &[("OCF_RESKEY_CRM_meta_timeout", "2000")]);
        assert!(code == Some(1) && said.contains("the guest is shut down"), "{said}");
        assert_eq!(fs::read_to_string(nodes.path("a", "handler")).unwrap(), "ban\n");
    }
}

#[test]
fn a_node_without_a_disk_does_not_start_on_the_copy_that_it_has_banned() {
    let nodes = Nodes::new();
    fs::write(nodes.path("a", "drbd"), " 1: cs:Connected ro:Secondary/Secondary ds:Diskless/UpToDate C r-----\n")
        .unwrap();
    fs::write(nodes.path("a", "run/fenced-web"), "").unwrap();
    let (code, said) = nodes.does("a", "start");
    assert!(code == Some(1) && said.contains("is older"), "{said}");
    assert_eq!(nodes.writers(), writers("Secondary", "Secondary", false));
}

#[test]
fn a_node_that_was_refused_after_it_died_in_a_move_is_connected_again() {
    let nodes = Nodes::new();
    nodes.does("a", "start");
    fs::write(nodes.path("a", "run/moving-web"), "from\n").unwrap();
    fs::write(nodes.path("a", "drbd"), " 1: cs:WFConnection ro:Primary/Unknown ds:UpToDate/Outdated C r-----\n")
        .unwrap();
    let connected = || fs::read_to_string(nodes.path("a", "drbd")).unwrap().contains("cs:Connected");
    // It still boots.
    fs::write(nodes.path("b", "refused"), "").unwrap();
    fs::write(nodes.path("b", "drbd"), "").unwrap();
    nodes.does("a", "repair");
    assert!(!connected() && nodes.path("a", "run/moved-web").exists());
    fs::write(nodes.path("b", "drbd"), " 1: cs:StandAlone ro:Secondary/Unknown ds:Consistent/DUnknown   r-----\n")
        .unwrap();
    nodes.does("a", "repair");
    assert!(connected() && !nodes.path("a", "run/moved-web").exists());
}

#[test]
fn a_monitor_starts_a_repair_only_for_a_ban_that_is_missing_or_over() {
    let nodes = Nodes::new();
    nodes.does("a", "start");
    // In the foreground, so that the monitor's end is that of its repair.
    executable::write(&nodes.path("a", "bin/setsid"), "#!/bin/sh\nshift\n: >\"${0%/bin/*}/handler\"\nexec \"$@\"\n");
    for (connection, peer_disk, banned, repair) in [
        ("Connected", "UpToDate", false, None),
        ("WFConnection", "DUnknown", false, None),
        ("SyncSource", "Inconsistent", false, None),
        ("WFConnection", "Outdated", false, Some("ban\n")),
        ("StandAlone", "Inconsistent", false, Some("ban\n")),
        ("WFConnection", "Outdated", true, None),
        ("Connected", "UpToDate", true, Some("unfence\n")),
    ] {
        let state = format!(" 1: cs:{connection} ro:Primary/Unknown ds:UpToDate/{peer_disk} C r-----\n");
        fs::write(nodes.path("a", "drbd"), &state).unwrap();
        if banned {
            fs::write(nodes.path("a", "run/fenced-web"), "").unwrap();
        }
        let _ = fs::remove_file(nodes.path("a", "handler"));
        assert_eq!(nodes.does("a", "monitor").0, Some(0));
        assert_eq!(fs::read_to_string(nodes.path("a", "handler")).ok().as_deref(), repair, "{state}");
    }
}

/// As `steps/operations/migrate.sh` holds it.
fn sending(nodes: &Nodes) -> fs::File {
    let lock = fs::File::create(nodes.path("a", "run/sent-web")).unwrap();
    rustix::fs::flock(&lock, rustix::fs::FlockOperation::LockExclusive).unwrap();
    lock
}

#[test]
fn the_cluster_follows_a_guest_that_hapair_has_sent() {
    let nodes = Nodes::new();
    nodes.does("a", "start");
    let (boot, _lock) = (nodes.tick().1, sending(&nodes));
    assert_eq!(nodes.does("a", "send"), (Some(0), String::new()));
    for (node, action) in
        [("a", "monitor"), ("a", "migrate_to"), ("b", "migrate_from"), ("a", "stop"), ("b", "monitor")]
    {
        assert_eq!(nodes.does(node, action), (Some(0), String::new()), "{action}");
    }
    assert_eq!((nodes.writers(), nodes.tick().1), (writers("Secondary", "Primary", false), boot));
}

#[test]
fn a_stop_reaches_a_guest_that_was_sent_and_not_followed() {
    let nodes = Nodes::new();
    nodes.does("a", "start");
    let lock = sending(&nodes);
    nodes.does("a", "send");
    rustix::fs::flock(&lock, rustix::fs::FlockOperation::Unlock).unwrap();
    assert_eq!([nodes.does("a", "monitor").0, nodes.does("a", "stop").0], [Some(7), Some(0)]);
    assert_eq!((nodes.does("b", "monitor").0, nodes.writers()), (Some(7), writers("Secondary", "Secondary", false)));
}

#[test]
fn a_move_of_the_cluster_is_tried_again() {
    let nodes = Nodes::new();
    nodes.does("a", "start");
    fs::write(nodes.path("", "refuses"), "").unwrap();
    let sleep = "#!/bin/sh\n[ \"$1\" != 30 ] || rm \"${0%/a/bin/*}/refuses\"\nexec /bin/sleep 0.2\n";
    executable::write(&nodes.path("a", "bin/sleep"), sleep);
    assert_eq!(nodes.does_with("a", "migrate_to", &[("OCF_RESKEY_CRM_meta_timeout", "600000")]).0, Some(0));
    assert!(!nodes.path("", "refuses").exists() && nodes.does("b", "migrate_from").0 == Some(0));
}
