use super::*;
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::node::{NodeStatus, reads};
use crate::diagnosis::status::tests::answers;
use crate::node::Output;
use crate::pair::cluster::ClusterView;

/// A node's view of the cluster: the VM's role and node, which node is unclean, and what brought the VM up where and when.
fn view(role: &str, on: Option<&str>, unclean: Option<&str>, history: &[(&str, &str, &str)]) -> ClusterView {
    let node = |name: &str| {
        let lost = unclean == Some(name);
        format!("<node name=\"{name}\" online=\"{}\" unclean=\"{lost}\"/>", !lost)
    };
    let place = on.map(|on| format!("<node name=\"{on}\"/>")).unwrap_or_default();
    let history: String = history
        .iter()
        .map(|(on, task, when)| {
            format!(
                "<node name=\"{on}\"><resource_history id=\"vm01\"><operation_history task=\"{task}\" rc_text=\"ok\" \
                 last-rc-change=\"{when}\"/></resource_history></node>"
            )
        })
        .collect();
    ClusterView::parse(&format!(
        "<pacemaker-result><summary><current_dc present=\"true\" name=\"node1\" with_quorum=\"true\"/>\
         <cluster_options stonith-enabled=\"true\"/></summary><nodes>{}{}</nodes><resources><resource id=\"vm01\" \
         role=\"{role}\" managed=\"true\" failed=\"false\" blocked=\"false\">{place}</resource></resources><node_history>\
         {history}</node_history></pacemaker-result>",
        node("node1"),
        node("node2")
    ))
    .unwrap()
}

/// The pair as each node sees it, 100 s after the beginning. The counter's last write was acknowledged `silence` seconds ago.
fn now(views: [ClusterView; 2], silence: f64) -> PairSnapshot {
    let answers = answers();
    let outputs = reads(&answers).into_iter().map(|(name, _)| (name, Output::default())).collect();
    let nodes = views.map(|view| {
        let cluster = Ok(view);
        Ok(NodeStatus { cluster, ..NodeStatus::parse(&answers, &outputs) })
    });
    PairSnapshot {
        at: 100.0,
        heard: [Some(99.0); 2],
        answers: [true; 2],
        status: Some(ClusterStatus::evaluate(&answers, nodes)),
        healthy_since: None,
        boot_ids: [Some("a".to_owned()), Some("b".to_owned())],
        acknowledged: Some((100.0 - silence, At::First)),
    }
}

fn seen(role: &str, on: &str, history: &[(&str, &str, &str)]) -> PairSnapshot {
    now([view(role, Some(on), None, history), view(role, Some(on), None, history)], 0.1)
}

#[test]
fn a_node_has_rebooted_when_it_reports_another_boot_id_and_not_while_it_is_silent() {
    let before = seen("Started", "node1", &[]);
    let with = |boot: Option<&str>| PairSnapshot {
        boot_ids: [boot.map(str::to_owned), Some("b".to_owned())],
        ..before.clone()
    };
    assert!(!has_rebooted(&before, &with(Some("a")), At::First));
    assert!(!has_rebooted(&before, &with(None), At::First));
    assert!(has_rebooted(&before, &with(Some("c")), At::First));
    assert!(!has_rebooted(&before, &with(Some("c")), At::Second));
}

#[test]
fn the_service_does_not_continue_while_a_node_is_to_be_fenced_or_nothing_is_acknowledged() {
    let healthy = || view("Started", Some("node1"), None, &[]);
    assert!(continues(&now([healthy(), healthy()], 0.1)));
    assert!(!continues(&now([healthy(), healthy()], 2.5)));
    let unclean = view("Started", Some("node1"), Some("node2"), &[]);
    assert!(!continues(&now([unclean, healthy()], 0.1)));
}

#[test]
fn a_killed_vm_runs_again_only_when_it_was_started_since() {
    let answers = answers();
    let before = seen("Started", "node2", &[("node2", "start", "Sat 10:00")]);
    let again = |now: &PairSnapshot| restarted(&answers, &before, now, "vm01");
    assert!(!again(&before), "the cluster has not noticed it");
    assert!(!again(&seen("Stopped", "node2", &[("node2", "start", "Sat 11:00")])));
    assert!(!again(&seen("Started", "node2", &[])), "nobody knows since when");
    assert!(again(&seen("Started", "node2", &[("node2", "start", "Sat 11:00")])));
    assert!(
        again(&seen("Started", "node1", &[("node1", "start", "Sat 11:00")])),
        "it may be started on the other node"
    );
}

#[test]
fn a_vm_that_the_peer_of_its_cut_off_node_starts_is_taken_over() {
    let answers = answers();
    let before = seen("Started", "node1", &[]);
    let of = |first: ClusterView, second: ClusterView| failed_over(&answers, &before, &now([first, second], 0.1));
    // Both still report that node1 runs it.
    let node1 = |unclean| view("Started", Some("node1"), Some(unclean), &[]);
    assert_eq!(of(node1("node2"), node1("node1")), []);
    // What counts is what node2 reports about itself: node1 does not know, and the state of the pair comes from node1.
    let taken = of(node1("node2"), view("Started", Some("node2"), Some("node1"), &[]));
    assert_eq!(taken, [("vm01".to_owned(), At::Second)]);
}

#[test]
fn a_move_is_live_when_no_start_comes_after_it() {
    let answers = answers();
    let vms = [("vm01", At::Second)];
    let one =
        |history: &[(&str, &str, &str)]| moved::find(&answers, &seen("Started", "node2", history), &vms).remove(0);
    let live = one(&[("node1", "stop", "1"), ("node2", "migrate_from", "1")]);
    assert_eq!((live.describe().as_str(), live.problem()), ("vm01 from node1 to node2: live", None));
    // A start on the other node does not belong to this move.
    assert_eq!(one(&[("node2", "migrate_from", "2"), ("node1", "start", "1")]).problem(), None);
    let cold = one(&[("node2", "start", "1")]);
    assert_eq!(cold.describe(), "vm01 from node1 to node2: stopped and started again");
    assert!(cold.problem().is_some_and(|why| why.contains("did not move live")));
    let unknown = one(&[]);
    assert!(unknown.describe().contains("not known") && unknown.problem().is_some());
}

#[test]
fn a_power_cut_that_can_no_longer_come_is_not_waited_for() {
    let before = seen("Started", "node1", &[]);
    let result = |part, at, answers, boot_id: &str| {
        let now =
            PairSnapshot { at, answers: [answers, true], boot_ids: [Some(boot_id.to_owned()), None], ..before.clone() };
        reboot_result(part, &before, &now, At::First, before.at)
    };
    assert_eq!(result(Part::MovePower, 300.0, true, "a"), None);
    assert_eq!(result(Part::MovePower, 500.0, true, "a"), Some(false));
    assert_eq!(result(Part::MovePower, 500.0, true, "c"), Some(true));
    // A server may take longer than that to boot, or to shut down.
    assert_eq!(result(Part::MovePower, 500.0, false, "a"), None);
    assert_eq!(result(Part::Halt, 500.0, true, "a"), None);
}
