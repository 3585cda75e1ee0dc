//! Tests `start: script`: the script that mounts at boot, and that DRBD calls when it has lost its peer. The programs
//! that the script calls are mocks.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};

use hapair::node::{At, Cmd};
use hapair::plan::action::drbd_role::DrbdRole;
use hapair::plan::action::{Act, ProbeOutputs};
use hapair::plan::template::Templates;
use serde_json::{Value, json};

use crate::{executable, namespace};

/// Each `sleep` advances the time by one second. The file `at-N` contains what happens at second N.
const SLEEP: &str = "#!/bin/sh
cd \"$TOYS\"
echo >> seconds
now=$(wc -l < seconds)
[ \"$now\" -lt 90 ] || { echo 'it waits without an end' >> log; kill $PPID; }
[ ! -e \"at-$now\" ] || . \"./at-$now\"
";
/// A mock that reads `cstate`, `dstate` and `role` from files. Without the peer it refuses a promotion, unless fencing
/// is off. It also refuses while the file `crossed` exists, as DRBD does while the peer requests its own promotion.
const DRBDADM: &str = "#!/bin/sh
cd \"$TOYS\"
case $1 in
    cstate | dstate | role) cat \"$1\" ;;
    primary)
        echo \"drbdadm $*\" >> log
        [ ! -e crossed ] || { echo 'State change was refused by peer node' >&2; exit 11; }
        [ \"$(cat cstate)\" = Connected ] || grep -q dont-care log
        ;;
    *) echo \"drbdadm $*\" >> log ;;
esac
";
const QUORUM: &str = "#!/bin/sh\ncat \"$TOYS/quorum\"\n";
const STONITH: &str = "#!/bin/sh
cd \"$TOYS\"
case $1 in
    --history) cat history ;;
    *) echo \"stonith_admin $*\" >> log; [ -e fences ] ;;
esac
";
const QUIET: &str = "#!/bin/sh\necho \"${0##*/} $*\" >> \"$TOYS/log\"\n";

struct Node(tempfile::TempDir);

impl Node {
    fn new(files: &[(&str, &str)]) -> Self {
        let node = Self(tempfile::tempdir().unwrap());
        let own = String::from_utf8(Command::new("uname").arg("-n").output().unwrap().stdout).unwrap();
        let variables = variables("script", "8.4", &node, own.trim());
        let script = Templates::load(None).unwrap().render("boot/mountdrbd.sh.tera", &variables).unwrap();
        fs::create_dir(node.path("bin")).unwrap();
        for (name, text) in [
            ("mountdrbd", script.as_str()),
            ("bin/sleep", SLEEP),
            ("bin/drbdadm", DRBDADM),
            ("bin/corosync-quorumtool", QUORUM),
            ("bin/stonith_admin", STONITH),
            ("bin/systemctl", QUIET),
            ("bin/modprobe", QUIET),
            ("bin/mount", QUIET),
        ] {
            executable::write(&node.path(name), text);
        }
        for name in ["log", "history", "quorum"] {
            node.write(name, "");
        }
        for (name, text) in files {
            node.write(name, text);
        }
        node
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    fn run(&self, what: &str) -> Output {
        self.command(&[self.path("mountdrbd").display().to_string(), what.into()])
    }

    fn command(&self, argv: &[String]) -> Output {
        let path = format!("{}:{}", self.path("bin").display(), std::env::var("PATH").unwrap());
        Command::new(&argv[0]).args(&argv[1..]).env("PATH", path).env("TOYS", self.0.path()).output().unwrap()
    }

    fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap()
    }
}

fn variables(start: &str, dialect: &str, node: &Node, own: &str) -> Value {
    json!({
        "version": "0",
        "storage": { "resource": "r0", "mount": node.path("mount"), "start": start },
        "drbd": { "dialect": dialect, "device": "/dev/drbd0" },
        "hypervisor": { "kind": "stand-in" },
        "nodes": [{ "name": own }, { "name": "peer" }],
        "platform": { "paths": { "mountdrbd": node.path("mountdrbd") }, "choices": {} },
        "pace": 1,
    })
}

const ALONE: &str = "Nodes:            1\nQuorate:          Yes\n";
const BOTH: &str = "Nodes:            2\nQuorate:          Yes\n";

#[test]
fn at_boot_it_waits_for_its_peer_and_then_mounts() {
    let found = "echo Connected > cstate; echo UpToDate/UpToDate > dstate";
    let node = Node::new(&[
        ("cstate", "WFConnection"),
        ("dstate", "Consistent/DUnknown"),
        ("role", "Secondary/Unknown"),
        ("quorum", "Nodes:            1\nQuorate:          No\n"),
        ("at-70", found),
    ]);
    let out = node.run("start");
    assert!(out.status.success(), "{out:?}");
    let log = node.log();
    assert!(log.contains("drbdadm primary r0\n") && !log.contains("dont-care"), "{log}");
    assert!(log.lines().last().unwrap().starts_with("mount -t ocfs2"), "{log}");
    assert!(String::from_utf8_lossy(&out.stderr).contains("it waits for the peer"), "{out:?}");
}

/// A node whose first promotion collides with its peer's.
fn crossed(later: &[(&str, &str)]) -> Node {
    let first = [("cstate", "Connected"), ("dstate", "UpToDate/UpToDate"), ("role", "Secondary/Secondary")];
    Node::new(&[&first, &[("crossed", "")][..], later].concat())
}

const PEER_LOST: &str = "rm crossed; echo WFConnection > cstate; echo UpToDate/DUnknown > dstate";

#[test]
fn at_boot_a_promotion_that_crosses_the_peers_is_tried_again() {
    let mounts = |later: &[(&str, &str)]| {
        let node = crossed(later);
        let (out, log) = (node.run("start"), node.log());
        assert!(!log.contains("dont-care") && !log.contains("without an end"), "{log}");
        assert_eq!(out.status.success(), log.contains("mount -t ocfs2"), "{log}");
        out.status.success()
    };
    assert!(mounts(&[("at-1", "rm crossed")]));
    assert!(mounts(&[("at-4", "rm crossed")]));
    assert!(!mounts(&[]), "the peer keeps refusing");
    assert!(!mounts(&[("at-1", PEER_LOST)]), "the peer may be at work behind a cut link");
}

#[test]
fn in_an_install_a_promotion_that_crosses_the_peers_is_tried_again() {
    let role = DrbdRole { resource: "r0".into(), minor: 0 };
    let orders = role.writes(At::First, &ProbeOutputs::NOTHING).unwrap();
    let promote = |later: &[(&str, &str)]| {
        let out = crossed(later).command(&orders[0].cmd.argv);
        (out.status.code(), String::from_utf8(out.stderr).unwrap())
    };
    assert_eq!(promote(&[("at-1", "rm crossed")]), (Some(0), String::new()));
    assert_eq!(promote(&[("at-4", "rm crossed")]), (Some(0), String::new()));
    assert_eq!(promote(&[]), (Some(11), "State change was refused by peer node\n".into()));
    let (code, said) = promote(&[("at-1", PEER_LOST)]);
    assert!(code == Some(1) && said.contains("it was not promoted"), "{said}");
}

#[test]
fn alone_it_goes_on_only_when_the_peer_is_known_to_be_off() {
    let apart = |quorum, disk, later: &[(&str, &str)]| {
        let first = [("cstate", "WFConnection"), ("dstate", disk), ("role", "Secondary/Unknown"), ("quorum", quorum)];
        let node = Node::new(&[&first, later].concat());
        node.run("start");
        let log = node.log();
        assert_ne!(log.contains("without an end"), log.contains("mount -t ocfs2"), "{log}");
        log.contains("--fencing=dont-care r0\ndrbdadm primary r0\ndrbdadm adjust r0\n")
    };
    let person = format!("printf '{ALONE}' > quorum");
    assert!(apart("", "Consistent/DUnknown", &[("at-20", &person)]), "a person has cancelled the waiting");
    assert!(!apart("", "Consistent/DUnknown", &[]), "no quorum");
    assert!(!apart(BOTH, "Consistent/DUnknown", &[]), "Corosync sees it: only DRBD's link is cut");
    assert!(
        !apart(BOTH, "Consistent/DUnknown", &[("at-20", &person)]),
        "it was seen, and then no more: all links are cut"
    );
    assert!(!apart(ALONE, "Outdated/DUnknown", &[]), "the peer has newer data");
}

#[test]
fn drbd_goes_on_when_the_peer_is_fenced_confirmed_or_connected() {
    let asked = |files: &[(&str, &str)]| {
        let lost = [("cstate", "WFConnection"), ("dstate", "UpToDate/DUnknown"), ("role", "Primary/Unknown")];
        let node = Node::new(&[&lost, files].concat());
        (node.run("fence").status.code(), node.log())
    };
    let (code, log) = asked(&[("fences", "")]);
    assert_eq!(code, Some(7));
    // stonith_admin refuses `--timeout 120s`, but accepts `--tolerance 60s` (seen with Pacemaker 2.1.5).
    assert_eq!(log, "stonith_admin --reboot peer --tolerance 60s --timeout 120 --tag drbd\n");
    let (code, log) = asked(&[("at-3", "> fences")]);
    assert_eq!((code, log.lines().count()), (Some(7), 4), "it tries again");
    let human = r#"echo '<fence_event target="peer" delegate="a human"/>' >> history"#;
    assert_eq!(asked(&[("at-5", human)]).0, Some(7), "a person has said so");
    let before = r#"<fence_event target="peer" delegate="a human"/>"#;
    let (code, log) = asked(&[("history", before)]);
    assert!(code != Some(7) && log.contains("without an end"), "that was another time: {log}");
    assert_eq!(asked(&[("at-5", "echo Connected > cstate")]).0, Some(1), "nobody is fenced who is back");
    let (code, log) = asked(&[("dstate", "Inconsistent/DUnknown"), ("fences", "")]);
    assert_eq!((code, log.as_str()), (Some(1), ""), "whose data are worse fences nobody");
}

/// Without dropping the caches, OCFS2 would replay the lost node's journal from stale cached data.
#[test]
fn drbds_handler_drops_the_caches_whoever_is_asked_then() {
    for (start, dialect) in [("cluster", "8.4"), ("cluster", "9"), ("script", "8.4"), ("script", "9")] {
        let node = Node::new(&[("caches", "")]);
        let text = Templates::load(None)
            .unwrap()
            .render("drbd/fencing.res.tera", &variables(start, dialect, &node, "node1"))
            .unwrap();
        let handler =
            text.lines().find_map(|line| line.trim().strip_prefix("fence-peer \"")?.strip_suffix("\";")).unwrap();
        // The program that the handler calls next may be missing here. The handler is run the way DRBD runs it
        // (drbd.conf(5)).
        let mount = r#"mount --bind "$1" /proc/sys/vm/drop_caches"#;
        let out = namespace::run(mount, &[node.path("caches").as_os_str()], &Cmd::read(["sh", "-c", handler]));
        assert_eq!(fs::read_to_string(node.path("caches")).unwrap(), "1\n", "{start} {dialect}: {out:?}");
        assert_eq!(handler.contains("mountdrbd fence"), start == "script", "{handler}");
        assert_eq!(text.contains("net {"), dialect == "9", "{text}");
    }
}
