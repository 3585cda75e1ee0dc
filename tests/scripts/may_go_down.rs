//! The check on the node that stays, right before its peer reboots.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

const SCRIPT: &str = include_str!("../../steps/operations/may_go_down.sh");
const UP_TO_DATE: &str = " 1: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n";
const SYNC_TARGET: &str = " 2: cs:SyncTarget ro:Primary/Secondary ds:Inconsistent/UpToDate C r-----\n";

/// Calls `function` with this /proc/drbd, and returns its error message, if any. `witness` is the state that corosync-qdevice reports.
/// `while_waiting` runs in place of each pause.
fn refusal(function: &str, drbd: &str, witness: Option<&str>, while_waiting: &str) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("drbd"), drbd).unwrap();
    fs::write(folder.path().join("corosync.conf"), witness.map_or("", |_| "    model: net\n")).unwrap();
    let tool = format!("printf 'State:\\t\\t\\t%s\\n' '{}'", witness.unwrap_or_default());
    let script =
        SCRIPT.replace("/proc/", "./").replace("/etc/corosync/", "./").replace("corosync-qdevice-tool -s", &tool);
    let script = format!("{script}\nsleep() {{ {while_waiting}; }}\n{function} node2");
    let output = duct::cmd!("sh", "-c", script).dir(folder.path()).stderr_capture().unchecked().run().unwrap();
    (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn the_peer_stays_up_while_this_node_depends_on_it() {
    let diskless = " 3: cs:Connected ro:Primary/Secondary ds:Diskless/UpToDate C r-----\n";
    for (drbd, witness, reason) in [
        (format!("{UP_TO_DATE}{SYNC_TARGET}"), None, "a copy on this node is not up to date"),
        (diskless.to_owned(), Some("Connected"), "a copy on this node is not up to date"),
        (UP_TO_DATE.to_owned(), Some("Connect failed"), "this node lacks the witness's vote"),
        (UP_TO_DATE.to_owned(), Some(""), "this node lacks the witness's vote"),
    ] {
        assert!(refusal("check", &drbd, witness, ":").is_some(), "{drbd}");
        let message = refusal("apply", &drbd, witness, ":").unwrap();
        assert!(message.starts_with(reason) && message.contains("without node2"), "{message}");
    }
}

#[test]
fn the_peer_may_go_down_if_this_node_has_all_that_its_vms_need() {
    let peer_is_behind = " 1: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n";
    let unused = " 1: cs:SyncTarget ro:Secondary/Secondary ds:Inconsistent/UpToDate C r-----\n";
    for drbd in [UP_TO_DATE, peer_is_behind, unused, ""] {
        for witness in [None, Some("Connected")] {
            assert_eq!(
                ["check", "apply"].map(|function| refusal(function, drbd, witness, "exit 9")),
                [None, None],
                "{drbd}"
            );
        }
    }
}

#[test]
fn a_resync_that_ends_soon_is_waited_for() {
    assert_eq!(refusal("apply", SYNC_TARGET, None, "sed -i s/Inconsistent/UpToDate/ drbd"), None);
}
