//! Tests how long a node that starts alone waits before it asks for the witness's vote. Each `sleep` advances the
//! simulated time.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::process::Command;

use hapair::plan::template::Templates;
use serde_json::json;

/// Mock programs. Corosync started 20.5 seconds after the boot.
const MOCKS: &str = r#"
systemctl() { echo 20500000; }
sleep() { now=$((now + $1)); [ $now -lt 999 ] || exit 1; echo "$now.70 1.00" >uptime; }
quorumtool() { echo "Nodes:            $((now < peer ? 1 : 2))"; }
sleep 0
"#;

/// The uptime at which the node asks, if the unit starts at `now` and the peer joins at `peer`.
fn asks_at(now: u32, peer: u32) -> u32 {
    let variables = json!({ "version": "test", "pace": 1, "timing": { "token": 10, "consensus": 12 } });
    let unit = Templates::load(None).unwrap().render("boot/qdevice.conf.tera", &variables).unwrap();
    // Unescape the script as systemd does.
    let wait = unit.split('\'').rev().nth(1).unwrap().replace("\\\n", " ").replace("$$", "$").replace("%%", "%");
    let wait = wait.replace("/proc/uptime", "uptime").replace("corosync-quorumtool", "quorumtool");
    let folder = tempfile::tempdir().unwrap();
    let script = format!("now={now} peer={peer}{MOCKS}{wait} && echo $now");
    let output = Command::new("sh").args(["-c", &script]).current_dir(&folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().parse().unwrap()
}

#[test]
fn a_node_that_is_alone_lets_its_peer_ask_first() {
    // The peer needs 22 seconds to declare this node lost.
    assert_eq!(asks_at(21, u32::MAX), 20 + 22 + 10);
}

#[test]
fn it_waits_no_longer_once_the_peer_is_there() {
    assert_eq!((asks_at(21, 0), asks_at(21, 25)), (21, 25));
}

#[test]
fn a_restart_on_a_survivor_does_not_wait() {
    assert_eq!(asks_at(600, u32::MAX), 600);
}
