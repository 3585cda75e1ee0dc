//! Tests the drill's scripts. The script that cuts links runs against mock programs, and the scripts that kill a VM run
//! against processes that look like a VM.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Command, Output};

use crate::executable;

const LINK: &str = include_str!("../../src/drill/link.sh");
const KILL_STAND_IN: &str = include_str!("../../src/drill/kill_stand_in.sh");
const KILL_QEMU: &str = include_str!("../../src/drill/kill_qemu.sh");

/// Mock programs that log their calls. bmc1 has two addresses, bmc6 has an unroutable address, and bmc2 does not exist.
const PROGRAMS: [(&str, &str); 5] = [
    ("tc", "echo \"tc $*\" >>\"$D/done\""),
    ("systemctl", ":"),
    ("systemd-run", "echo timer >>\"$D/done\""),
    (
        "getent",
        "case $2 in
bmc1.example) printf '192.0.2.7 STREAM bmc1.example\\n192.0.2.7 DGRAM\\n192.0.2.7 RAW\\n2001:db8::7 STREAM\\n2001:db8::7 DGRAM\\n' ;;
bmc6.example) echo '2001:db8:6::1 STREAM bmc6.example' ;;
*) exit 2 ;;
esac",
    ),
    (
        "ip",
        "[ \"$*\" = \"-o route get $4\" ] || exit 9
case $4 in
2001:db8:6:*) echo 'RTNETLINK answers: Network is unreachable' >&2; exit 2 ;;
*.*.*.* | *:*) echo \"$4 via 10.9.9.1 dev eth1 src 10.9.9.2 uid 0\" ;;
*) echo 'Error: any valid prefix is expected' >&2; exit 1 ;;
esac",
    ),
];

struct Rig(tempfile::TempDir);

impl Rig {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        for (name, script) in PROGRAMS {
            executable::write(&folder.path().join(name), &format!("#!/bin/sh\n{script}\n"));
        }
        Self(folder)
    }

    fn cut(&self, args: &[&str]) -> Output {
        let folder: &Path = self.0.path();
        let script = LINK.replace("/run/hapair", folder.join("run").to_str().unwrap());
        Command::new("sh")
            .args(["-c", &script, "sh", "600"])
            .args(args)
            .env("PATH", format!("{}:/usr/bin:/bin", folder.display()))
            .env("D", folder)
            .output()
            .unwrap()
    }

    fn done(&self) -> Vec<String> {
        let text = fs::read_to_string(self.0.path().join("done")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }
}

#[test]
fn a_bmc_given_by_name_is_cut_off_with_each_of_its_addresses() {
    let rig = Rig::new();
    let output = rig.cut(&["bmc1.example", "all", "10.0.0.2", "all"]);
    assert!(output.status.success(), "{output:?}");
    let filter = |direction: &str, protocol: &str, what: &str| {
        let verdict = if direction == "ingress" { "drop" } else { "trap" };
        format!("tc filter add dev eth1 {direction} protocol {protocol} u32 match {what} action {verdict}")
    };
    let mut expected =
        vec!["timer".to_owned(), "tc qdisc show dev eth1".to_owned(), "tc qdisc add dev eth1 clsact".to_owned()];
    for (protocol, address) in
        [("ip pref 77", "192.0.2.7/32"), ("ipv6 pref 78", "2001:db8::7/128"), ("ip pref 77", "10.0.0.2/32")]
    {
        let word = if protocol.starts_with("ipv6") { "ip6" } else { "ip" };
        expected.push(filter("ingress", protocol, &format!("{word} src {address}")));
        expected.push(filter("egress", protocol, &format!("{word} dst {address}")));
    }
    assert_eq!(rig.done(), expected);
}

#[test]
fn a_name_that_nobody_knows_or_that_leads_nowhere_cuts_nothing() {
    for (name, words) in
        [("bmc2.example", "knows no address of bmc2.example"), ("bmc6.example", "no route to bmc6.example")]
    {
        let rig = Rig::new();
        let output = rig.cut(&[name, "all", "10.0.0.2", "all"]);
        assert_eq!(output.status.code(), Some(1));
        assert!(String::from_utf8_lossy(&output.stderr).contains(words), "{output:?}");
        assert_eq!(rig.done(), ["timer"], "{name}");
    }
}

#[test]
fn only_the_ports_that_are_named_are_cut() {
    for (traffic, count, protocol, end) in [
        ("tcp:7788", 4, 6, "port 7788 0xffff"),
        ("udp:5405", 4, 17, "port 5405 0xffff"),
        ("udp", 2, 17, "0xff"),
        ("esp", 2, 50, "0xff"),
    ] {
        let rig = Rig::new();
        assert!(rig.cut(&["10.0.0.2", traffic]).status.success());
        let filters: Vec<String> = rig.done().into_iter().filter(|line| line.contains("filter")).collect();
        let parts = [format!("10.0.0.2/32 match ip protocol {protocol} 0xff"), format!("{end} action")];
        assert_eq!(filters.len(), count);
        assert!(filters.iter().all(|line| parts.iter().all(|part| line.contains(part))), "{filters:?}");
    }
}

#[test]
fn only_the_vm_s_own_process_is_killed() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("vm01.pid");
    // Imitate QEMU's command line, and the stand-in's process name.
    let qemu = ["sh", "-c", "read line", "-name", "guest=vm01,debug-threads=on"];
    let stand_in = ["perl", "-e", "$0 = 'StandIn'; <STDIN>"];
    // libvirt writes the file without a trailing newline.
    for (script, own, other, end) in
        [(KILL_QEMU, &qemu[..], &stand_in[..], ""), (KILL_STAND_IN, &stand_in, &qemu, "\n")]
    {
        for (words, killed) in [(own, true), (other, false)] {
            let mut process =
                Command::new(words[0]).args(&words[1..]).stdin(std::process::Stdio::piped()).spawn().unwrap();
            let pid = process.id();
            fs::write(&file, format!("{pid}{end}")).unwrap();
            let named = || {
                let read = |what: &str| fs::read_to_string(format!("/proc/{pid}/{what}")).unwrap();
                read("cmdline").contains("guest=vm01") || read("comm").trim() == "StandIn"
            };
            while !named() {
                std::thread::sleep(std::time::Duration::from_millis(10));
            }
            let args = [file.to_str().unwrap(), "vm01"];
            let output = Command::new("sh").args(["-c", script, "sh"]).args(args).output().unwrap();
            assert_eq!(output.status.success(), killed, "{words:?}: {output:?}");
            drop(process.stdin.take());
            assert_eq!(process.wait().unwrap().signal(), killed.then_some(9), "{words:?}");
        }
    }
}

/// The script only runs on throw-away machines, so without this check a syntax error would only show there.
#[test]
fn the_ambush_is_perl() {
    let script = include_str!("../../src/drill/ambush.pl");
    let output = Command::new("perl").args(["-wc", "-e", script]).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && said.trim() == "-e syntax OK", "{said}");
}
