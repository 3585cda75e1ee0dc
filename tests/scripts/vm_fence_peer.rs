//! Tests the handler that DRBD calls when a VM's mirror has lost its peer. The handler must understand the CIB of both
//! Pacemaker generations: node state is stored as words up to 2.1.6, and as timestamps from 2.1.7 on.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;
use std::process::{Command, Stdio};

use hapair::plan::template::Templates;
use serde_json::json;

use crate::executable;

/// The handler's exit codes, as DRBD interprets them (drbd.conf(5)).
const OUTDATED: Option<i32> = Some(4);
const OFF: Option<i32> = Some(5);
const NO: Option<i32> = Some(1);

/// For each Pacemaker generation, the values of `in_ccm` and `crmd` for an online node and for an offline node.
const GENERATIONS: [[[&str; 2]; 2]; 2] =
    [[["true", "online"], ["false", "offline"]], [["1766092000", "1766092003"], ["0", "0"]]];

/// A mock cibadmin that stores constraints in a file. As in the CIB, an id can only be created once.
const CIBADMIN: &str = r#"#!/bin/sh
here=${0%/*}/..
case "$*" in
*--node=node2*) [ -e "$here/answers" ] ;;
*node_state*) cat "$here/state" ;;
*resources) cat "$here/resources" ;;
-Q*) cat "$here/constraints" ;;
-C*) [ ! -s "$here/constraints" ] || exit 108; printf '%s\n' "$5" >"$here/constraints" ;;
-D*) : >"$here/constraints" ;;
esac
"#;

struct Node(tempfile::TempDir);

impl Node {
    fn new(disk: &str) -> Self {
        let node = Self(tempfile::tempdir().unwrap());
        let path = |name: &str| node.0.path().join(name);
        fs::create_dir(path("bin")).unwrap();
        let values = json!({ "node": { "name": "node1" }, "peer": { "name": "node2" }, "drbd": { "volumes": 1000 }, "timing": { "fast": false }, "quorum": { "resume_seconds": 230 } });
        let text = Templates::load(None).unwrap().render("drbd/vm-fence-peer.tera", &values).unwrap();
        let text = text
            .replace("/proc/drbd", path("drbd").to_str().unwrap())
            .replace("/run/hapair", path("run").to_str().unwrap())
            .replace("/etc/drbd.d", node.0.path().to_str().unwrap());
        executable::write(&path("fence-peer"), &text.replace("/var/lib/hapair", path("notes").to_str().unwrap()));
        executable::write(&path("bin/cibadmin"), CIBADMIN);
        for silent in ["logger", "systemctl", "systemd-run"] {
            executable::write(&path("bin").join(silent), "#!/bin/sh\n");
        }
        executable::write(&path("bin/drbdadm"), "#!/bin/sh\necho \"$*\" >>\"${0%/bin/*}/drbdadm\"\n");
        fs::write(path("vm-web.res"), "resource vm-web {\n    device /dev/drbd1 minor 1;\n}\n").unwrap();
        // Nothing changes while the handler waits, so kill it after three polls instead of waiting for ever.
        let sleep = "#!/bin/sh\nlooks=${0%/*}/../looks\necho >>\"$looks\"\n[ \"$(wc -l <\"$looks\")\" -lt 3 ] || kill -KILL $PPID\n";
        executable::write(&path("bin/sleep"), sleep);
        fs::write(path("constraints"), "").unwrap();
        fs::write(path("drbd"), format!(" 1: cs:WFConnection ro:Primary/Unknown ds:{disk}/DUnknown C r-----\n"))
            .unwrap();
        node
    }

    /// Sets the peer's state in the CIB, and whether the peer responds.
    fn peer(&self, [in_ccm, crmd]: [&str; 2], expected: &str, answers: bool) -> &Self {
        let state = format!(
            "<node_state id=\"2\" uname=\"node2\" in_ccm=\"{in_ccm}\" crmd=\"{crmd}\" join=\"{expected}\" expected=\"{expected}\">\n"
        );
        fs::write(self.0.path().join("state"), state).unwrap();
        if answers {
            fs::write(self.0.path().join("answers"), "").unwrap();
        }
        self
    }

    /// Runs the handler, and returns its exit code; `None` if it was still waiting after three polls.
    fn handler(&self, verb: &str) -> Option<i32> {
        self.handler_of("web", "1", verb)
    }

    fn handler_of(&self, vm: &str, minor: &str, verb: &str) -> Option<i32> {
        let status = Command::new(self.0.path().join("fence-peer"))
            .args(verb.split_whitespace())
            .env("PATH", format!("{}:/usr/bin:/bin", self.0.path().join("bin").display()))
            .envs([("DRBD_RESOURCE", format!("vm-{vm}").as_str()), ("DRBD_MINOR", minor)])
            .stdin(Stdio::null())
            .status()
            .unwrap();
        status.code()
    }

    fn constraints(&self) -> String {
        fs::read_to_string(self.0.path().join("constraints")).unwrap()
    }
}

#[test]
fn writing_goes_on_when_the_other_node_is_off_or_barred() {
    for [there, away] in GENERATIONS {
        let node = Node::new("UpToDate");
        assert_eq!(node.peer(away, "down", false).handler(""), OFF, "{away:?}");
        assert!(node.constraints().contains("node=\"node2\""), "its DRBD may be up, with a copy that gets old");
        let node = Node::new("UpToDate");
        assert_eq!(node.peer(there, "member", true).handler(""), OUTDATED, "{there:?}");
        assert!(
            node.constraints().contains("rsc=\"web\" node=\"node2\" score=\"-INFINITY\""),
            "{}",
            node.constraints()
        );
        assert!(!node.constraints().contains("role"), "Pacemaker ignores a rule with a role for what has none");
        // The ban stays until DRBD knows, for every disk, which copy is up to date.
        let disks = |second: &str| {
            let first = " 1: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----";
            let second = format!("1001: cs:{second} C r-----");
            fs::write(node.0.path().join("drbd"), format!("{first}\n{second}\n")).unwrap();
        };
        for second in [
            "WFBitMapS ro:Primary/Secondary ds:UpToDate/Consistent",
            "Connected ro:Primary/Secondary ds:Diskless/UpToDate",
        ] {
            disks(second);
            assert_eq!((node.handler("unfence"), node.constraints().is_empty()), (Some(0), false), "{second}");
        }
        disks("SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent");
        assert_eq!((node.handler("unfence"), node.constraints().as_str()), (Some(0), ""));
    }
}

#[test]
fn the_ban_of_a_stopped_vm_is_lifted_too() {
    let node = Node::new("UpToDate");
    assert_eq!((node.handler("ban"), node.constraints().is_empty()), (Some(0), false));
    fs::write(node.0.path().join("drbd"), " 1: cs:Connected ro:Secondary/Secondary ds:UpToDate/UpToDate C r-----\n")
        .unwrap();
    assert_eq!((node.handler("watch"), node.constraints().as_str()), (Some(0), ""));
}

#[test]
fn a_ban_lasts_until_every_volume_of_its_own_mirror_is_connected() {
    let up = "cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----";
    let down = "cs:WFConnection ro:Secondary/Unknown ds:UpToDate/Outdated C r-----";
    for (first, other, second, lifted) in
        [(down, down, down, false), (down, up, down, false), (up, up, "cs:Unconfigured", false), (up, down, up, true)]
    {
        let node = Node::new("UpToDate");
        node.handler("ban");
        let state = format!("version: 8.4.11\n 1: {first}\n    ns:0 nr:0\n 2: {other}\n\n1001: {second}\n");
        fs::write(node.0.path().join("drbd"), &state).unwrap();
        node.handler("watch");
        assert_eq!(node.constraints().is_empty(), lifted, "{state}");
    }
}

#[test]
fn a_node_that_joins_distrusts_only_a_copy_whose_peer_may_have_written() {
    for (state, commands) in [
        ("WFConnection ro:Secondary/Unknown ds:UpToDate/DUnknown", "down vm-web\nadjust-with-progress vm-web\n"),
        ("WFConnection ro:Secondary/Unknown ds:UpToDate/Outdated", ""),
        ("WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown", ""),
        ("Connected ro:Secondary/Primary ds:UpToDate/UpToDate", ""),
    ] {
        let node = Node::new("UpToDate");
        fs::write(node.0.path().join("drbd"), format!(" 1: cs:{state} C r-----\n")).unwrap();
        assert_eq!(node.handler("join"), Some(0));
        assert_eq!(fs::read_to_string(node.0.path().join("drbdadm")).unwrap_or_default(), commands, "{state}");
    }
}

#[test]
fn nothing_is_guessed_of_a_node_that_is_silent() {
    for [there, away] in GENERATIONS {
        // The handler waits for a peer that is not fenced yet, and for a dead peer that the cluster still considers
        // online.
        assert_eq!(Node::new("UpToDate").peer(away, "member", false).handler(""), None);
        assert_eq!(Node::new("UpToDate").peer(there, "member", false).handler(""), None);
    }
}

#[test]
fn an_old_copy_is_never_written() {
    let [there, away] = GENERATIONS[1];
    // After a boot with the link cut nobody knows whose copy is the latest.
    assert_eq!(Node::new("Consistent").peer(there, "member", true).handler(""), NO);
    // The peer continued alone and then died, so the VM must wait for the peer's newer data.
    let node = Node::new("UpToDate");
    let barred = "<rsc_location id=\"drbd-fence-by-handler-web\" rsc=\"web\" node=\"node1\" score=\"-INFINITY\"/>\n";
    fs::write(node.0.path().join("constraints"), barred).unwrap();
    assert_eq!(node.peer(away, "down", false).handler(""), NO);
    assert_eq!((node.handler("unfence"), node.constraints().as_str()), (Some(0), barred));
}

#[test]
fn one_verdict_serves_every_mirror_that_would_ask() {
    let [there, away] = GENERATIONS[0];
    for (peer, expected, code, banned) in [(away, "down", OFF, "db mail web"), (there, "member", OUTDATED, "db web")] {
        let node = Node::new("UpToDate");
        let write = |name: &str, text: &str| fs::write(node.0.path().join(name), text).unwrap();
        let mirrors = [
            ("web", "WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown"),
            ("db", "WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown"),
            ("mail", "WFConnection ro:Secondary/Unknown ds:UpToDate/DUnknown"),
            ("doubtful", "WFConnection ro:Secondary/Unknown ds:Consistent/DUnknown"),
            ("linked", "Connected ro:Primary/Secondary ds:UpToDate/UpToDate"),
            ("undefined", "WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown"),
        ];
        let mut proc = String::new();
        for (minor, (name, state)) in (1..).zip(mirrors) {
            write(&format!("vm-{name}.res"), &format!("device /dev/drbd{minor} minor {minor};\n"));
            proc.push_str(&format!(" {minor}: cs:{state} C r-----\n"));
        }
        write("drbd", &proc);
        write(
            "resources",
            &mirrors[..5].iter().map(|(name, _)| format!("<primitive id=\"{name}\">")).collect::<String>(),
        );
        assert_eq!(node.peer(peer, expected, code == OUTDATED).handler(""), code);
        let constraints = node.constraints();
        let vms: Vec<&str> = constraints.split("rsc=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
        assert_eq!(vms.join(" "), banned);
        // The next VM's handler reuses the result without asking the cluster, but only once.
        executable::write(&node.0.path().join("bin/cibadmin"), "#!/bin/sh\nexit 102\n");
        assert_eq!([node.handler_of("db", "2", ""), node.handler_of("db", "2", "")], [code, None]);
    }
}

#[test]
fn a_node_whose_lease_has_expired_takes_nothing_over_and_keeps_its_own_vms() {
    let [_, away] = GENERATIONS[0];
    for (role, lease, code) in [("Secondary", "0", NO), ("Secondary", "99999999", OFF), ("Primary", "0", OFF)] {
        let node = Node::new("UpToDate");
        fs::create_dir(node.0.path().join("run")).unwrap();
        fs::write(node.0.path().join("run/lease"), format!("{lease}\n")).unwrap();
        let state = format!(" 1: cs:WFConnection ro:{role}/Unknown ds:UpToDate/DUnknown C r-----\n");
        fs::write(node.0.path().join("drbd"), state).unwrap();
        assert_eq!(node.peer(away, "down", false).handler(""), code, "{role} {lease}");
        assert_eq!(node.constraints().is_empty(), code == NO);
    }
}
