//! Tests of the status during a failover, while the VMs of a lost node are waiting to start.

use super::*;
use crate::answers::HypervisorKind;
use crate::pair::cluster::FailureView;
use crate::pair::cluster::scheduler::Forecast;

/// The root causes while node1 is lost, its VM is off, and the hypervisor of node2 times out.
fn causes(change: impl Fn(&mut NodeStatus, &mut ClusterView)) -> Vec<&'static str> {
    let forecast = "Revised Cluster Status:\n * vm01 (ocf:heartbeat:Xen): Started node2\n";
    let (mut node, mut view) = (node_with(&answers(), &[("forecast", forecast)]), view());
    node.guests = Some(guest::parse(HypervisorKind::Xen, &Output { code: Output::TIMED_OUT, ..output("") }));
    view.nodes[0].online = false;
    view.resources.pop();
    (view.resources[0].role, view.resources[0].nodes) = ("Stopped".to_owned(), Vec::new());
    change(&mut node, &mut view);
    node.cluster = Ok(view);
    status([Err(TransportError::Unreachable("no answer".to_owned())), Ok(node)])
        .causes()
        .map(|it| it.kind.name())
        .collect()
}

#[test]
fn a_takeover_that_is_under_way_is_part_of_the_loss() {
    assert_eq!(causes(|_, _| ()), ["node-unreachable"]);
    let starting = causes(|_, view| {
        (view.resources[0].role, view.resources[0].nodes) = ("Starting".to_owned(), vec!["node2".to_owned()]);
    });
    assert_eq!(starting, ["node-unreachable"]);
}

#[test]
fn a_vm_that_will_not_start_by_itself_is_a_problem_of_its_own() {
    let [resource, task, node, result, reason] = ["vm01", "start", "node2", "Timed Out", ""].map(str::to_owned);
    let failure = FailureView { resource, task, node, result, reason };
    for (why, causes) in [
        ("failed", causes(|_, view| view.failures.push(failure.clone()))),
        ("not managed", causes(|_, view| view.resources[0].managed = false)),
        ("not placed", causes(|node, _| node.forecast = Some(Ok(Forecast::default())))),
        ("no forecast", causes(|node, _| node.forecast = Some(Err("late".to_owned())))),
        ("only hapair lacks the node", causes(|_, view| view.nodes[0].online = true)),
    ] {
        assert!(causes.contains(&"resource-down") && causes.contains(&"hypervisor-down"), "{why}: {causes:?}");
    }
}

#[test]
fn a_takeover_does_not_hide_a_hypervisor_that_is_off() {
    let causes = causes(|node, _| node.guests = Some(Err("failed to connect".to_owned())));
    assert_eq!(causes, ["node-unreachable", "hypervisor-down"]);
}
