//! Faults of SBD are reported with the commands that fix them.

use super::*;
use crate::pair::fencing::sbd::tests::{HEALTHY, said};

const DEVICE: &str = r#"<primitive id="fence-sbd" class="stonith" type="external/sbd"/>"#;

fn by_sbd() -> Answers {
    let mut answers = answers();
    answers.fencing.method = crate::answers::FencingMethod::Sbd {
        devices: vec!["/dev/sdz".to_owned()],
        watchdog: "/dev/watchdog".to_owned(),
    };
    answers
}

/// A pair that passed the fencing test while both nodes reported [`HEALTHY`], and whose nodes currently report `first`
/// and `second`. `None` stands for an unreachable node.
fn query(answers: &Answers, first: Option<&str>, second: Option<&str>) -> ClusterStatus {
    let cib = crate::pair::fencing::object::tests::cib(DEVICE, "", "");
    let sound = said(HEALTHY).unwrap().hash("i1").unwrap();
    let kept = proved(&cib);
    let kept: String =
        kept.lines()
            .map(|line| {
                if line.contains(" configuration=") { format!("{line}+{sound}+{sound}\n") } else { format!("{line}\n") }
            })
            .collect();
    let look = |sbd: Option<&str>| {
        let sbd = sbd.ok_or(TransportError::Unreachable("off".into()))?;
        Ok(super::node_with(answers, &[("fencing", &kept), ("cib", &cib), ("sbd", sbd)]))
    };
    ClusterStatus::evaluate(answers, [look(first), look(second)])
}

fn compared(first: &str, second: &str) -> ClusterStatus {
    query(&by_sbd(), Some(first), Some(second))
}

fn commands(status: &ClusterStatus, name: &str) -> Vec<String> {
    let problem = status.problems.iter().find(|problem| problem.kind.name() == name);
    let problem = problem.unwrap_or_else(|| panic!("no {name}: {:?}", names(status)));
    assert!(problem.remedies.iter().all(|remedy| !remedy.risk.is_empty()));
    problem.remedies.iter().map(|remedy| remedy.command.clone()).collect()
}

#[test]
fn a_sound_pair_has_no_trouble_and_is_proved() {
    let sound = compared(HEALTHY, HEALTHY);
    assert_eq!(names(&sound), [""; 0]);
    assert!(sound.fencing.proved.iter().all(|one| one.state == proof::State::Proved));
}

#[test]
fn changed_settings_make_the_proof_void_and_unreadable_ones_do_not() {
    let longer = HEALTHY.replace("(msgwait)  : 10", "(msgwait)  : 30");
    let changed = compared(&longer, &longer);
    assert_eq!(names(&changed), ["fencing-not-proved"; 2]);
    let words = changed.fencing.proved[0].describe();
    assert!(
        words.contains("SBD's settings, or the header of its disk, were changed since the last proof (node1 by"),
        "{words}"
    );
    let lost = HEALTHY.replace("slot 0", "lost\nslot 0");
    let untold = compared(HEALTHY, &lost);
    assert_eq!(names(&untold), ["sbd-disk", "fencing-untold", "fencing-untold"]);
    let words = untold.fencing.proved[0].describe();
    assert!(words.ends_with("): node2: /dev/sdz can't be read"), "{words}");
    assert!(commands(&untold, "sbd-disk").iter().any(|command| command.contains("blockdev --getsize64 /dev/sdz")));
    let away = query(&by_sbd(), Some(HEALTHY), None);
    assert!(away.fencing.proved.iter().all(|one| one.state == proof::State::Untold), "{:?}", away.fencing.proved);
    let silent = compared(HEALTHY, "installed\n");
    assert_eq!(names(&silent), ["sbd-unknown", "fencing-untold", "fencing-untold"]);
}

#[test]
fn a_lost_header_is_reported_with_the_timeouts_that_it_must_have() {
    let header = &HEALTHY[HEALTHY.find("header ==Dumping").unwrap()..HEALTHY.find("process").unwrap()];
    let gone = HEALTHY.replace(header, "gone\n");
    let status = compared(&gone, &gone);
    assert_eq!(names(&status)[..2], ["sbd-header", "sbd-header"]);
    assert!(names(&status).contains(&"fencing-not-proved"), "a lost header is a change");
    assert_eq!(commands(&status, "sbd-header")[1], "sbd -d /dev/sdz -1 5 -4 10 create");
    // The other disks have the right timeouts.
    let second = header.replace("/dev/sdz", "/dev/sdy").replace(": 5", ": 15").replace(": 10", ": 30");
    let two = HEALTHY.replace(header, &format!("gone\ndisk /dev/sdy\n{second}"));
    assert_eq!(commands(&compared(&two, &two), "sbd-header")[1], "sbd -d /dev/sdz -1 15 -4 30 create");
}

#[test]
fn a_daemon_that_does_not_run_or_does_not_watch_its_disk_is_reported() {
    let stopped =
        HEALTHY.replace("process sbd: inquisitor\n", "").replace("process sbd: watcher: /dev/sdz", "process other");
    let status = compared(HEALTHY, &stopped);
    assert_eq!(names(&status), ["sbd-stopped"]);
    let typed = commands(&status, "sbd-stopped");
    let place = |words: &str| typed.iter().position(|typed| typed.contains(words)).unwrap();
    assert!(place("crm_standby -v on -N node2") < place("restart corosync"), "{typed:?}");
    assert!(place("restart corosync") < place("crm_standby -D -N node2"), "{typed:?}");
    let blind = HEALTHY.replace("process sbd: watcher: /dev/sdz", "process sbd: watcher: /dev/sdy");
    assert_eq!(names(&compared(&blind, HEALTHY)), ["sbd-unwatched"]);
    let no_slot = HEALTHY.replace("slot 1\tnode2\tclear\tnode1\n", "");
    let status = compared(&no_slot, HEALTHY);
    assert_eq!((names(&status), status.problems[0].node.as_deref()), (vec!["sbd-slot"], Some("node2")));
    let other = HEALTHY.replace("UUID               : 11-22", "UUID               : 33-44");
    assert!(names(&compared(HEALTHY, &other)).contains(&"sbd-two-disks"));
}

#[test]
fn a_watchdog_that_is_not_the_one_in_the_answers_is_reported() {
    // Two names of one device.
    assert_eq!(names(&compared(&HEALTHY.replace("holds /dev/watchdog", "holds /dev/watchdog0"), HEALTHY)), [""; 0]);
    assert_eq!(
        names(&compared(&HEALTHY.replace("holds /dev/watchdog", "holds /dev/watchdog1"), HEALTHY)),
        ["sbd-watchdog"]
    );
    let set = HEALTHY.replace("SBD_WATCHDOG_DEV=/dev/watchdog", "SBD_WATCHDOG_DEV=/dev/null");
    assert!(names(&compared(&set, HEALTHY)).contains(&"sbd-watchdog"));
    let softdog = HEALTHY.replace("end\n", "softdog\nend\n");
    assert_eq!(names(&compared(&softdog, &softdog)), ["sbd-softdog"; 2]);
    let mut answers = by_sbd();
    answers.fencing.accept_unsafe_softdog = true;
    assert_eq!(names(&query(&answers, Some(&softdog), Some(&softdog))), [""; 0]);
}

#[test]
fn an_unread_message_is_reported_where_it_matters() {
    let reset = HEALTHY.replace("node2\tclear\tnode1", "node2\treset\tnode1");
    let unread = compared(HEALTHY, &reset);
    assert_eq!(names(&unread), ["sbd-message"]);
    assert!(commands(&unread, "sbd-message")[0].contains("sbd -d /dev/sdz list"));
    // The node is off and its start mode is `always`: SBD clears its slot itself.
    assert!(!names(&query(&by_sbd(), Some(&reset), None)).contains(&"sbd-message"));
    let clean = reset.replace("SBD_STARTMODE=always", "SBD_STARTMODE=clean");
    let kept = query(&by_sbd(), Some(&clean), None);
    assert_eq!(
        commands(&kept, "sbd-message"),
        ["sbd -d /dev/sdz message node2 clear", "systemctl start corosync pacemaker"]
    );
    let problem = kept.problems.iter().find(|problem| problem.kind.name() == "sbd-message").unwrap();
    assert!(problem.remedies[0].on == "node1" && problem.remedies[0].risk.contains("switched off"), "{problem:?}");
}

#[test]
fn without_sbd_nothing_is_reported_about_it() {
    let status = status([Ok(node(GOOD, MOUNTS)), Ok(node(GOOD, MOUNTS))]);
    assert_eq!(names(&status), [""; 0]);
}
