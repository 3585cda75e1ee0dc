use super::*;
use crate::lab::mapping;

fn record(text: &str) -> NodeRecord {
    parse(&Output { stdout: text.into(), ..Output::default() })
}

fn node_record(install: &str, node: &str, more: &str) -> NodeRecord {
    record(&format!(
        "record hapair-record=1\nrecord cluster=xencluster\nrecord install={install}\nrecord node={node}\nrecord since=2026-03-01T10:00:00Z\n{more}boot b1\nuptime 1000\n"
    ))
}

fn judged(records: &[NodeRecord; 2], own: Option<&str>) -> Result<Verdict, Failure> {
    evaluate(&mapping::tutorial(), records, own, "me")
}

#[test]
fn a_new_pair_and_our_own_pair_are_accepted() {
    assert_eq!(judged(&[record("boot b1\nuptime 5\n"), record("")], None).unwrap(), Verdict::default());
    assert_eq!(
        judged(&[node_record("i1", "node1", ""), node_record("i1", "node2", "")], Some("i1")).unwrap(),
        Verdict::default()
    );
}

#[test]
fn a_node_of_another_pair_is_refused() {
    let other = record("record hapair-record=1\nrecord cluster=other\nrecord install=i9\nrecord node=node1\n");
    for (records, own, word) in [
        ([other, record("")], None, "belongs to the cluster other"),
        ([node_record("i1", "node2", ""), node_record("i1", "node1", "")], None, "this machine is node2"),
        ([node_record("i1", "node1", ""), node_record("i2", "node2", "")], None, "installed separately"),
        ([node_record("i1", "node1", ""), node_record("i1", "node2", "")], Some("i2"), "another install"),
        ([record("record hapair-record=9\n"), record("")], None, "newer hapair"),
    ] {
        let failure = judged(&records, own).expect_err(word);
        assert_eq!(failure.exit, exit::PREFLIGHT);
        assert!(failure.what.contains(word), "{}", failure.what);
    }
}

#[test]
fn another_workstation_takes_over() {
    let verdict = judged(&[node_record("i1", "node1", ""), node_record("i1", "node2", "")], None).unwrap();
    assert_eq!(verdict.adopt.as_deref(), Some("i1"));
}

#[test]
fn a_reinstalled_node_is_reported() {
    let verdict =
        judged(&[node_record("i1", "node1", "drbd.made aa\ndrbd.peer bb\n"), record("")], Some("i1")).unwrap();
    assert!(
        verdict.notes[0].contains("node2 has no record") && verdict.notes[0].contains("from node1 to it"),
        "{verdict:?}"
    );
    // node1 has no UUID of its peer either: a run was interrupted between the two nodes.
    assert_eq!(judged(&[node_record("i1", "node1", ""), record("")], Some("i1")).unwrap(), Verdict::default());
}

#[test]
fn a_lock_names_its_owner_and_expires_by_the_nodes_own_uptime() {
    let lock = |owner: &str, boot: &str, uptime: u32| {
        let lock =
            format!("lock owner={owner}\nlock who=process 7 on laptop\nlock boot={boot}\nlock uptime={uptime}\n");
        judged(&[node_record("i1", "node1", ""), node_record("i1", "node2", &lock)], Some("i1"))
    };
    let failure = lock("else", "b1", 990).expect_err("held");
    assert_eq!(failure.exit, exit::LOCKED);
    assert!(failure.what.contains("process 7 on laptop") && failure.what.contains("10 s old"), "{}", failure.what);
    assert_eq!(failure.node.as_deref(), Some("node2"));
    assert!(lock("me", "b1", 990).is_ok());
    assert!(lock("else", "b1", 800).is_ok(), "dead");
    assert!(lock("else", "b0", 990).is_ok(), "dead: it did not renew the lock after the node's boot");
}

#[test]
fn the_state_folder_keeps_what_the_nodes_have_lost() {
    let state = tempfile::tempdir().expect("a folder");
    let mut install = Install::new(Some("i1".to_owned())).expect("made");
    install.merge_records(&[node_record("i1", "node1", "drbd.made aa\ndrbd.peer bb\nocfs2.made cc\n"), record("")]);
    install.save(state.path()).expect("kept");
    let mut again = Install::load(state.path()).expect("read").expect("there");
    assert_eq!(again, install);
    again.merge_records(&[record(""), record("")]);
    assert_eq!(again.memory().drbd, [Some("aa".to_owned()), Some("bb".to_owned())]);
    assert_eq!(again.memory().ocfs2.as_deref(), Some("cc"));
}

#[test]
fn answers_for_a_lab_are_refused_on_any_other_machine() {
    let record = |text: &str| parse(&Output { stdout: text.into(), ..Output::default() });
    let mut answers = mapping::tutorial();
    assert!(record("").refuse_unfit_answers(&answers, At::First).is_ok());
    answers.rehearse_on(crate::answers::LabProfile::StandIn);
    assert!(record("lab\n").refuse_unfit_answers(&answers, At::First).is_ok());
    let refusal = record("record node=lab\n").refuse_unfit_answers(&answers, At::Second).unwrap_err();
    assert_eq!((refusal.exit, refusal.node.as_deref()), (exit::PREFLIGHT, Some("node2")));
    assert!(READ.contains(MARKER));
}
