//! Tests that remedies list their commands in the right order, with node names and devices filled in.

use super::*;

#[test]
fn a_missing_mount_is_fixed_by_whatever_mounts_it() {
    let typed = |start| {
        let mut answers = answers();
        answers.storage.start = start;
        let status = ClusterStatus::evaluate(&answers, [Ok(node(GOOD, "")), Ok(node(GOOD, MOUNTS))]);
        let problem = status.problems.into_iter().find(|problem| problem.kind.name() == "not-mounted").unwrap();
        problem.remedies.into_iter().map(|remedy| remedy.command).collect::<Vec<_>>()
    };
    assert_eq!(typed(crate::answers::Start::Cluster), ["hapair recover retry fs-r0 --answers FILE"]);
    assert_eq!(
        typed(crate::answers::Start::Script),
        ["systemctl status mountdrbd", "systemctl start mountdrbd pacemaker",]
    );
}

#[test]
fn a_node_that_waits_for_its_peer_is_not_told_to_go_alone_while_the_peer_answers() {
    let view = || ClusterView { quorum: false, ..view() };
    let of = |both: bool| {
        let look = |answers: bool| {
            let mut node = node(GOOD, MOUNTS);
            node.cluster = if answers { Ok(view()) } else { Err("Pacemaker does not run".into()) };
            Ok(node)
        };
        let status = status([look(true), look(both)]);
        status.problems.into_iter().find(|problem| problem.kind.name() == "no-quorum").unwrap()
    };
    let alone = of(false);
    let last = alone.remedies.last().unwrap();
    assert_eq!((last.on.as_str(), last.command.as_str()), ("node2", "systemctl start corosync pacemaker"));
    // If both nodes run without seeing each other, advice to continue alone would apply to both, so none is given.
    assert!(of(true).remedies.iter().all(|remedy| remedy.risk.starts_with("none")), "{:?}", of(true));
}

#[test]
fn the_health_of_a_failed_disk_is_read_by_its_name() {
    let text = "version: 8.4.11 (api:1)\n 0: cs:Connected ro:Primary/Primary ds:Diskless/UpToDate C r-----\n";
    let status = status([Ok(node(text, MOUNTS)), Ok(node(GOOD, MOUNTS))]);
    let problem = status.problems.iter().find(|problem| problem.kind.name() == "diskless").unwrap();
    let device = &answers().nodes[0].device;
    assert!(problem.remedies[0].command.contains(&format!("lsblk -nrso PATH,TYPE {device} ")), "{problem:?}");
}

#[test]
fn every_command_names_nodes_and_devices() {
    let names = ["THAT-NODE", "the disk", "the peer", "the other node"];
    let mut sick = view();
    sick.nodes[1].unclean = true;
    sick.fencings = vec![FencingView { target: "node2".into(), status: "failed".into(), ..FencingView::default() }];
    let mut left =
        node("version: 8.4.11 (api:1)\n 0: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n", MOUNTS);
    left.cluster = Ok(sick);
    let status = status([Ok(left), Err(TransportError::Unreachable("no answer".into()))]);
    assert!(status.problems.len() >= 4, "{:?}", self::names(&status));
    for remedy in status.problems.iter().flat_map(|problem| &problem.remedies) {
        assert!(!names.iter().any(|name| remedy.on == *name || remedy.command.contains(name)), "{remedy:?}");
    }
    let unclean = status.problems.iter().find(|problem| problem.kind.name() == "node-unclean").unwrap();
    assert!(unclean.what.contains("at most 150 s") && unclean.what.contains("wait_for_all"), "{}", unclean.what);
    assert!(unclean.remedies.iter().all(|remedy| remedy.on == "node1"));
}

#[test]
fn fencing_left_over_from_an_earlier_method_is_reported_with_the_commands_that_remove_it() {
    const IPMI: &str = r#"<primitive id="fence-node1" class="stonith" type="external/ipmi"/><primitive id="fence-node2" class="stonith" type="external/ipmi"/>"#;
    use crate::pair::fencing::object::tests::{SSH, cib};
    let with = |cib: &str| {
        let look = || Ok(super::node_with(&answers(), &[("fencing", &proved(cib)), ("cib", cib)]));
        status([look(), look()])
    };
    let counter = r#"<primitive id="hapair-drill" class="ocf" provider="hapair" type="StandIn"/>"#;
    assert_eq!(names(&with(&cib(&format!("{IPMI}{counter}"), "", ""))), [""; 0]);
    let commands = |status: &ClusterStatus| -> Vec<String> {
        status.problems.iter().flat_map(|problem| &problem.remedies).map(|remedy| remedy.command.clone()).collect()
    };
    let ssh = with(&cib(&format!("{IPMI}{SSH}"), "", ""));
    assert_eq!(names(&ssh), ["fencing-left"]);
    assert!(ssh.problems[0].what.contains("stonith-ssh (external/ssh)"), "{}", ssh.problems[0].what);
    assert_eq!(commands(&ssh), ["crm_mon -1", "cibadmin -D --xpath \"//clone[@id='stonithclone']\""]);
    let level = r#"<fencing-level id="level-node1-1" target="node1" index="1" devices="fence-1-node1"/>"#;
    let device = r#"<primitive id="fence-1-node1" class="stonith" type="external/ipmi"/>"#;
    let levels = with(&cib(&format!("{IPMI}{device}"), "", level));
    assert_eq!(names(&levels), ["fencing-left", "fencing-left"]);
    assert!(commands(&levels).contains(&"cibadmin -D --xpath \"//fencing-level[@id='level-node1-1']\"".to_owned()));
}
