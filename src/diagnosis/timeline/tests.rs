//! Tests that derive outages from journals with Pacemaker messages.

use serde_json::json;

use super::*;
use crate::node::Output;

/// A node's output for `journal::reads`. All times are in seconds; `now` is the node's clock.
fn journal(now: i64, boots: &[(i64, i64)], lines: &[(i64, &str)]) -> Outputs {
    let boot = |(first, last): &(i64, i64)| json!({"first_entry": first * SECOND, "last_entry": last * SECOND});
    let line = |(time, text): &(i64, &str)| {
        let text = match text.split_once(' ') {
            Some((operation @ ("probe" | "start" | "stop" | "monitor" | "migrate_to" | "migrate_from"), result)) => {
                format!(" notice: Result of {operation} operation for web on here: {result} ")
            }
            _ => (*text).to_owned(),
        };
        json!({"__REALTIME_TIMESTAMP": (time * SECOND).to_string(), "MESSAGE": text}).to_string()
    };
    let lines = lines.iter().map(line).chain([r#"{"MESSAGE":[27,91]}"#.to_owned()]).collect::<Vec<_>>().join("\n");
    let texts = [
        ("now", json!(now * SECOND).to_string()),
        ("boots", json!(boots.iter().map(boot).collect::<Vec<_>>()).to_string()),
        ("lines", lines),
        ("audit", String::new()),
    ];
    texts.into_iter().map(|(name, text)| (name, Output { stdout: text.into(), ..Output::default() })).collect()
}

/// The kinds of all events, with each outage appended to the start that ended it.
fn summary(first: &Outputs, second: Option<&Outputs>) -> String {
    let word = |event: &Event| match event.outage {
        Some(Outage { cause, seconds }) => format!("{}({cause:?} {seconds})", event.kind),
        None => event.kind.to_owned(),
    };
    events(["a", "b"], [Some(first), second], |id| id == "web").iter().map(word).collect::<Vec<_>>().join(" ")
}

const FENCED: &str = " notice: Peer b was terminated (reboot) by a on behalf of pacemaker-controld.812: OK ";

#[test]
fn a_takeover_counts_from_the_loss_also_if_the_clocks_differ_or_the_victim_is_still_away() {
    let lines = [
        (20, "migrate_to ok"),
        (22, "stop ok"),
        (100, " notice: Node b state is now lost "),
        (110, FENCED),
        (130, "start OK"),
    ];
    let survivor = journal(1000, &[], &lines);
    let victim = journal(4600, &[(3600, 3650), (3740, 4600)], &[(3621, "migrate_from ok")]);
    assert_eq!(
        summary(&survivor, Some(&victim)),
        "vm-moved node-down node-left node-fenced vm-started(NodeLost 30) node-booted"
    );
    let fast = journal(1000, &[(0, 50), (105, 1000)], &[]);
    assert!(summary(&survivor, Some(&fast)).ends_with("node-booted node-fenced vm-started(NodeLost 30)"));
    assert_eq!(summary(&survivor, None), "vm-moved node-left node-fenced vm-started(NodeLost 30)");
}

#[test]
fn a_takeover_is_explained_although_only_the_victim_knows_that_it_had_the_guest() {
    let loss = [(100, " notice: Node b state is now lost "), (110, FENCED), (130, "start OK")];
    let told_after = |earlier: &[(i64, &str)]| summary(&journal(1000, &[], &[earlier, &loss].concat()), None);
    for earlier in [&[][..], &[(10, "start ok"), (20, "stop ok")]] {
        assert!(told_after(earlier).ends_with("node-fenced vm-started(NodeLost 30)"), "{earlier:?}");
    }
    let by_hand = [(20, "stop ok"), (120, "process 7 on desk, since 2026-01-01T10:00:00Z: hapair vm start web")];
    assert!(told_after(&by_hand).ends_with("vm-started(Stopped 110)"));
}

#[test]
fn a_reboot_inside_a_guest_is_told_once() {
    let (own, of_a_backup) = ("event 'reboot' for domain 'web'", "event 'reboot' for domain '_verify.web'");
    let lines = [(10, own), (11, own), (50, of_a_backup), (90, own)];
    assert_eq!(summary(&journal(1000, &[], &lines), None), "vm-rebooted vm-rebooted");
}

#[test]
fn the_winner_of_a_split_has_no_outage() {
    let lines = [
        (10, "start ok"),
        (100, " notice: Node b state is now lost"),
        (110, FENCED),
        (500, "stop ok"),
        (560, "start ok"),
    ];
    let loser = journal(1000, &[], &[(101, " notice: Node a state is now lost")]);
    assert_eq!(
        summary(&journal(1000, &[], &lines), Some(&loser)),
        "vm-started node-left node-left node-fenced vm-stopped vm-started(Stopped 60)"
    );
}

#[test]
fn each_restart_on_one_node_has_its_cause() {
    let hung = "web has not answered for 300 s (agent): cutting its power";
    for (lines, expected) in [
        (&[(50, "monitor not running"), (52, "stop ok")][..], "vm-crashed vm-started(Crashed 10)"),
        (&[(45, hung), (50, "monitor not running"), (52, "stop ok")], "vm-hung vm-started(Hung 15)"),
        (&[(30, "migrate_to error (no route)"), (52, "stop ok")], "vm-failed vm-stopped vm-started(Failure 8)"),
        (&[(20, "stop ok"), (30, "start error"), (31, "stop ok")], "vm-stopped vm-failed vm-started(Stopped 40)"),
    ] {
        let all = [&[(10, "start ok")], lines, &[(60, "start ok")]].concat();
        assert_eq!(summary(&journal(1000, &[], &all), None), format!("vm-started {expected}"));
    }
}

#[test]
fn a_power_cut_of_both_is_told_from_a_shutdown_and_a_run_is_told_once() {
    let run = (5, "process 7 on desk, since 2026-01-01T10:00:00Z: hapair install");
    let other = (12, "Result of start operation for fence-b on a: ok");
    let first = journal(1000, &[(0, 40), (200, 1000)], &[run, (10, "start ok"), other, (260, "start ok")]);
    let second = journal(1000, &[(0, 30), (210, 1000)], &[run, (29, "Journal stopped")]);
    assert_eq!(
        summary(&first, Some(&second)),
        "run vm-started node-shut-down node-down node-booted node-booted vm-started(NodeDown 220)"
    );
}

#[test]
fn only_a_monitor_that_finds_nothing_running_is_a_crash() {
    let probe = " notice: Result of probe operation for web on here: not running ";
    let lines = [
        (1, probe),
        (2, "monitor not running"),
        (3, "monitor error"),
        (4, "start not running"),
        (5, "monitor Not running"),
    ];
    let crashes = journal::crashes(&journal(9, &[], &lines)["lines"]);
    let crashes: Vec<(i64, &str)> = crashes.iter().map(|(time, vm)| (time.as_second(), vm.as_str())).collect();
    assert_eq!(crashes, [(2, "web"), (5, "web")]);
}

#[test]
fn a_node_that_was_away_all_the_time_is_not_the_cause() {
    let lines = [
        (10, "Node b state is now lost"),
        (20, FENCED),
        (30, "start ok"),
        (100, "stop ok"),
        (200, FENCED),
        (210, "start ok"),
    ];
    assert!(summary(&journal(1000, &[], &lines), None).ends_with("vm-started(Stopped 110)"));
    let back = [&lines[..], &[(50, "Node b state is now member")]].concat();
    assert!(summary(&journal(1000, &[], &back), None).ends_with("vm-started(NodeLost 10)"));
}

#[test]
fn a_takeover_stays_one_although_its_first_start_fails() {
    let lines = [(20, FENCED), (80, "start error"), (81, "stop ok"), (900, "start ok")];
    assert!(summary(&journal(1000, &[], &lines), None).ends_with("vm-failed vm-started(NodeLost 880)"));
}

#[test]
fn a_guest_that_arrives_after_the_last_line_of_a_node_goes_down_with_it() {
    let victim = journal(1000, &[(0, 50), (100, 1000)], &[]);
    for (lines, expected) in [
        (&[(60, "migrate_to ok")][..], "NodeDown 140"),
        (&[(60, "migrate_to ok"), (70, " notice: Node b state is now lost "), (80, FENCED)], "NodeLost 130"),
        (&[(60, "migrate_to ok"), (70, "migrate_from ok"), (190, "stop ok")], "Stopped 10"),
    ] {
        let all = [&[(10, "start ok")], lines, &[(200, "start ok")]].concat();
        let told = summary(&journal(1000, &[], &all), Some(&victim));
        assert!(told.ends_with(&format!("vm-started({expected})")), "{told}");
    }
}

#[test]
fn an_outage_does_not_count_from_a_departure_that_is_over() {
    let (left, back) = ((10, "Node b state is now lost"), (30, "Node b state is now member"));
    let blackout = &[(0, 200), (250, 9000)][..];
    for (boots, earlier, fenced, expected) in [
        (blackout, &[left, back, (100, "stop ok")][..], 300, "NodeLost 5"),
        (blackout, &[left, back], 300, "NodeLost 5"),
        (blackout, &[left], 300, "NodeLost 295"),
        (&[], &[left, back], 5000, "NodeLost 5"),
        (&[], &[left], 5000, "NodeLost 4995"),
        (&[], &[left, back], 40, "NodeLost 35"),
    ] {
        let lines = [earlier, &[(fenced, FENCED), (fenced + 5, "start ok")]].concat();
        let told = summary(&journal(9000, boots, &lines), None);
        assert!(told.ends_with(&format!("vm-started({expected})")), "{lines:?}: {told}");
    }
}

#[test]
fn the_first_start_after_the_proof_of_the_fencing_is_no_takeover() {
    let (probe, start) = ((120, "probe not running"), (130, "start ok"));
    let told_with = |own: &[(i64, &str)], peers: Option<&[(i64, &str)]>| {
        let peers = peers.map(|lines| journal(1000, &[], lines));
        summary(&journal(1000, &[], &[&[(100, FENCED), start], own].concat()), peers.as_ref())
    };
    assert_eq!(told_with(&[probe], Some(&[])), "node-fenced vm-started");
    assert_eq!(told_with(&[probe], Some(&[(119, probe.1)])), "node-fenced vm-started");
    let back = " notice: Node b state is now member ";
    assert_eq!(told_with(&[(110, back), probe], None), "node-fenced vm-started");
    let started_on_the_peer = journal(1000, &[], &[(100, FENCED), (110, back), probe, (200, FENCED), (210, start.1)]);
    assert_eq!(summary(&started_on_the_peer, None), "node-fenced node-fenced vm-started(NodeLost 10)");
    assert!(
        told_with(&[probe, (200, FENCED), (210, "start ok")], Some(&[(140, "migrate_from ok")]))
            .ends_with("(NodeLost 10)")
    );
    for (own, peers) in [
        // The survivor has rebooted, and the fenced node's journal either mentions the guest or is missing.
        (&[probe][..], Some(&[(10, "start ok")][..])),
        (&[probe], None),
        (&[probe, (125, back)], None),
        // The guest's start has been rotated out of the journals. The fenced node probes when it returns; the survivor
        // probed at its own boot.
        (&[], Some(&[probe])),
        (&[(10, probe.1)], Some(&[])),
    ] {
        assert!(told_with(own, peers).ends_with("node-fenced vm-started(NodeLost 30)"), "{own:?} {peers:?}");
    }
}
