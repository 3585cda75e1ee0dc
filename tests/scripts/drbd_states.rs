//! What "connected" means to hapair, to a VM's agent, to the fence handler and to the recoveries, for every connection state of DRBD.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::fs;

use hapair::pair::drbd::{self, Connection, VOLUME_MINOR_STEP};
use hapair::plan::template::Templates;
use serde_json::json;

/// The connection states, each with the answers to three distinct questions:
///
/// 1. Is the peer reachable? If not, `status` reports a broken link; if so, `recover alone` refuses.
/// 2. Do writes reach the peer? If not, the agent aborts a migration.
/// 3. Does the peer know whether its copy is outdated? Lifting the ban, migrating and recovering all require that.
const STATES: [(&str, [bool; 3]); 5] = [
    ("Unknown Unconfigured StandAlone Disconnecting Unconnected WFConnection WFReportParams", [false; 3]),
    ("Timeout BrokenPipe NetworkFailure ProtocolError TearDown", [false; 3]),
    // The link is up, but the copies diverge. These states require `on-congestion`, which hapair does not set, or DRBD
    // 8.0.
    ("Ahead Behind SkippedSyncS SkippedSyncT", [true, false, false]),
    // The handshake before a resync is no reason to abort a migration. But the peer may not have marked its copy as
    // outdated yet, and if the link broke again, only the ban would keep the VM off the peer.
    ("StartingSyncS StartingSyncT WFBitMapS WFBitMapT WFSyncUUID", [true, true, false]),
    ("Connected SyncSource SyncTarget PausedSyncS PausedSyncT VerifyS VerifyT", [true; 3]),
];

const RECOVERY: &str =
    concat!(include_str!("../../src/plan/recover/functions.sh"), include_str!("../../src/plan/recover/alone.sh"));

fn render(template: &str) -> String {
    let values = json!({
        "platform": { "paths": { "fence_peer": "false" } },
        "node": { "name": "node1" },
        "peer": { "name": "node2" },
        "drbd": { "volumes": VOLUME_MINOR_STEP },
        "timing": { "fast": false },
        "quorum": { "resume_seconds": 230 },
    });
    Templates::load(None).unwrap().render(template, &values).unwrap()
}

/// Runs a script for the VM `web` with the number 1, whose peer is banned, and returns its standard output.
fn run(script: &str, proc: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("drbd"), proc).unwrap();
    fs::write(folder.path().join("fenced-web"), "").unwrap();
    crate::executable::write(&folder.path().join("corosync-quorumtool"), "#!/bin/sh\necho 'Nodes: 1'\n");
    let script = script.replace("/proc/drbd", "drbd").replace("/run/hapair", ".").replace("/var/lib/hapair", ".");
    let variables = "PATH=.:$PATH OCF_RESOURCE_INSTANCE=web OCF_RESKEY_minor=1 DRBD_RESOURCE=vm-web DRBD_MINOR=1001";
    let shell = duct::cmd!("sh", "-c", format!("{variables}\n{script}")).dir(folder.path());
    let output = shell.stdout_capture().stderr_capture().unchecked().run().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[test]
fn the_table_has_every_state() {
    let mut listed: Vec<&str> = STATES.iter().flat_map(|(names, _)| names.split(' ')).collect();
    let mut known: Vec<&str> = Connection::ALL.iter().map(|state| state.name()).collect();
    listed.sort_unstable();
    known.sort_unstable();
    assert_eq!(listed, known);
}

#[test]
fn the_rules_differ_only_where_they_must() {
    let agent = render("vm/mirror.tera")
        + "abort_transfer() { echo aborted; }; looks=0
        sleep() { [ $((looks += 1)) = 1 ]; }; guard_migration";
    let handler = r#"set -- unfence; logger() { :; }
        cibadmin() { case $1 in -Q) echo 'id="drbd-fence-by-handler-web" node="node2"' ;; -D) echo lifted ;; esac; }
        "#
    .to_owned()
        + &render("drbd/vm-fence-peer.tera");
    let alone = format!("{RECOVERY}\nrequire_solitude 2>&1");
    for (names, [is_there, gets_writes, knows_its_copy]) in STATES {
        for name in names.split(' ') {
            let proc = format!(" 1: cs:{name} ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n");
            let device = drbd::proc(&proc).devices.pop().unwrap_or_default();
            let recovery = format!("{RECOVERY}\ndrbdadm() {{ echo {name}; }}; is_connected vm-web && echo yes");
            assert_eq!(device.connected(), is_there, "status: {name}");
            assert_eq!(run(&alone, &proc).contains("DRBD is connected"), is_there, "recover alone: {name}");
            assert_eq!(run(&agent, &proc) != "aborted", gets_writes, "the agent: {name}");
            assert_eq!(run(&handler, &proc) == "lifted", knows_its_copy, "the handler: {name}");
            assert_eq!(device.allows_migration(), knows_its_copy, "vm move: {name}");
            assert_eq!(run(&recovery, &proc) == "yes", knows_its_copy, "recover split-brain: {name}");
        }
    }
}

#[test]
fn a_mirror_is_as_good_as_its_worst_volume_and_is_read_without_a_process() {
    let proc = "version: 8.4.11 (api:1/proto:86-101)
 1: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
    ns:0 nr:0 dw:0 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
 2: cs:StandAlone ro:Secondary/Unknown ds:Diskless/DUnknown   r-----
 3: cs:Unconfigured
1001: cs:WFBitMapS ro:Secondary/Secondary ds:UpToDate/Outdated C r-----
2001: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
";
    let reader = render("drbd/state.tera");
    let show = "read_mirror; echo $connection $connected $settled $own_good $peer_good $usable $added";
    for (minor, expected) in [
        (1, "WFBitMapS true false true false true true"),
        (2, "StandAlone false false false false false false"),
        (3, "Unconfigured false false false false false false"),
        (4, "Unconfigured false false false false false false"),
    ] {
        assert_eq!(run(&format!("{reader}\nPATH=/none minor={minor}; {show}"), proc), expected);
    }
}
