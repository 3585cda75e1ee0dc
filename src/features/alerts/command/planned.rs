//! Recognises problems caused by planned work, which raise no alert. Such a problem is reported if it outlasts the
//! work.

use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::problem::{Kind, Problem, Property};
use crate::diagnosis::status::under_way::is_caused_by;
use crate::run::record::{DEAD_AFTER, NodeLock};

/// Seconds after which a node that is still drained counts as forgotten.
const FORGOTTEN: i64 = 4 * 3600;

/// Whether the problem results from maintenance on a node that hapair drained recently.
fn is_maintenance(status: &ClusterStatus, problem: &Problem) -> bool {
    let Some(view) = &status.view else { return false };
    let is_recent = |name: &str| {
        status.nodes.iter().flatten().any(|node| node.drained_for(name).is_some_and(|age| age < FORGOTTEN))
    };
    let Some(drained) = view.nodes.iter().find(|node| node.standby && is_recent(&node.name)) else { return false };
    let is_about_vm = status.vms.iter().any(|vm| problem.resource.as_ref() == Some(&vm.name));
    (problem.kind.has(Property::NodeAway) && problem.node.as_ref() == Some(&drained.name))
        || problem.kind.has(Property::PeerAway)
        || (problem.kind == Kind::ResourceDown && !is_about_vm)
}

/// Whether the problem results from planned work. `locks` contains the nodes' lock as read before and after the status
/// query.
pub(super) fn is_planned(status: &ClusterStatus, locks: &[NodeLock], problem: &Problem) -> bool {
    let mut commands =
        locks.iter().filter(|lock| lock.age < DEAD_AFTER).filter_map(|lock| lock.who.split_once(": hapair "));
    let has_job = |vm: &String| status.nodes.iter().flatten().any(|node| node.notes.contains_key(&format!("job-{vm}")));
    (problem.kind == Kind::RestoreUnfinished && problem.resource.as_ref().is_some_and(has_job))
        || is_maintenance(status, problem)
        || status.under_way.iter().any(|run| is_caused_by(&run.command, status, problem))
        || commands.any(|(_, command)| is_caused_by(command, status, problem))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::status::node::NodeStatus;
    use crate::diagnosis::status::proof::State;
    use crate::diagnosis::status::tests::{CIB, answers, node_with, view};
    use crate::pair::cluster::ClusterView;

    /// Returns the causes that are reported when node2 was drained at time 0.
    fn reported(now: i64, lock: Option<(&str, u64)>, change: impl Fn(&mut ClusterView)) -> Vec<&'static str> {
        let mark = r#"<configuration><node uname="node2"><a><nvpair name="hapair-drained" value="0"/></a></node>"#;
        let mut view = view();
        change(&mut view);
        let outputs = [("cib", &CIB.replace("<configuration>", mark)[..]), ("notes", &format!("now {now}"))];
        let node = NodeStatus { cluster: Ok(view), ..node_with(&answers(), &outputs) };
        let status = ClusterStatus::evaluate(&answers(), [Ok(node.clone()), Ok(node)]);
        let locks = Vec::from_iter(lock.map(|(command, age)| NodeLock {
            owner: String::new(),
            who: crate::run::lock::describe_owner(command),
            age,
        }));
        status.causes().filter(|it| !is_planned(&status, &locks, it)).map(|it| it.kind.name()).collect()
    }

    #[test]
    fn work_on_a_vm_hides_only_that_vm_and_only_while_the_run_lives() {
        let starting = |view: &mut ClusterView| view.resources[0].role = "Starting".to_owned();
        for (command, age, is_quiet) in [
            ("vm vm01", 5, true),
            ("vm add vm01", 5, true),
            ("update", 5, true),
            ("vm vm01", 900, false),
            ("vm add vm02", 5, false),
            ("vm disk add vm01", 5, true),
            ("vm nic remove vm02", 5, false),
            ("backup run", 5, false),
        ] {
            assert_eq!(reported(0, Some((command, age)), starting).is_empty(), is_quiet, "{command}, {age}");
        }
        assert_eq!(reported(0, Some(("update", 5)), |view| view.fencing_enabled = false), ["fencing-off"]);
        assert_eq!(reported(0, None, |view| view.resources[0].target = Some("Stopped".to_owned())), [""; 0]);
    }

    #[test]
    fn a_forced_stop_is_reported_unless_that_vm_is_being_removed() {
        let node = node_with(&answers(), &[("notes", "forced-stop-vm01 \n")]);
        let status = ClusterStatus::evaluate(&answers(), [Ok(node.clone()), Ok(node)]);
        let forced = status.problems.iter().find(|it| it.kind.name() == "vm-forced-stop").expect("a trouble");
        let commands = ["vm remove vm01", "vm remove vm02", "vm stop vm01", "shutdown"];
        assert_eq!(commands.map(|command| is_caused_by(command, &status, forced)), [true, false, false, false]);
    }

    #[test]
    fn a_lost_node_is_hidden_only_by_work_that_takes_it_down() {
        let lost = |view: &mut ClusterView| view.nodes[1].online = false;
        for command in ["node reboot node2", "node replace node2", "update node2", "shutdown"] {
            assert_eq!(reported(0, Some((command, 5)), lost), [""; 0], "{command}");
        }
        for command in ["node reboot node1", "update node1", "update", "install", "config edit", "vm vm01", "unknown"] {
            assert!(reported(0, Some((command, 5)), lost).contains(&"node-offline"), "{command}");
        }
    }

    #[test]
    fn an_install_hides_only_the_loss_of_a_node_whose_fencing_it_proves() {
        let mut node = node_with(&answers(), &[]);
        node.cluster.as_mut().expect("a view").nodes[1].online = false;
        let mut status = ClusterStatus::evaluate(&answers(), [Ok(node.clone()), Ok(node)]);
        let lost = status.problems.iter().find(|it| it.kind.name() == "node-offline").expect("a trouble").clone();
        for (states, is_quiet) in [
            ([State::Proved, State::Never], true),
            ([State::Void, State::Proved], false),
            ([State::Skipped, State::Skipped], false),
        ] {
            status.fencing.proved.iter_mut().zip(states).for_each(|(proved, state)| proved.state = state);
            assert_eq!(is_caused_by("install", &status, &lost), is_quiet, "{states:?}");
        }
    }

    #[test]
    fn a_drain_is_quiet_until_it_is_forgotten_and_hides_no_vm() {
        let drained = |view: &mut ClusterView| view.nodes[1].standby = true;
        assert_eq!([reported(600, None, drained), reported(FORGOTTEN, None, drained)], [vec![], vec!["node-standby"]]);
        assert_eq!(reported(600, None, |view| view.nodes[0].standby = true), ["node-standby"]);
        let down = |view: &mut ClusterView| (view.nodes[1].standby, view.resources[0].failed) = (true, true);
        assert_eq!(reported(600, None, down), ["resource-down"]);
    }
}
