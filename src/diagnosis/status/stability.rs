//! Detects guests that keep crashing or have stopped answering. The nodes record crashes (`templates/vm/agent.tera` or
//! `hapair crash-check`) and hangs (`hapair guest-check`).

use super::CheckContext;
use super::node::NodeStatus;
use super::problem::{Kind, Problem};
use super::vm::VmStatus;
use crate::pair::crashes::{PERIOD, PERIOD_IN_WORDS};

/// How often a guest has terminated unexpectedly on a node within [`PERIOD`].
fn crashes(node: &NodeStatus, vm: &str) -> usize {
    let times = node.notes.get(&format!("crashed-{vm}")).into_iter().flat_map(|times| times.split(' '));
    times.filter_map(|time| node.seconds_since(time)).filter(|age| *age < PERIOD).count()
}

fn unstable(seen: CheckContext<'_>, vm: &str) -> Option<Problem> {
    let counts: Vec<(&str, usize)> =
        seen.reached().map(|(name, node)| (name, crashes(node, vm))).filter(|(_, count)| *count > 0).collect();
    let total = Some(counts.iter().map(|(_, count)| count).sum::<usize>()).filter(|total| *total > 1)?;
    let nodes: Vec<&str> = counts.iter().map(|(name, _)| *name).collect();
    let what = format!(
        "{vm} has crashed or powered itself off {total} times within {PERIOD_IN_WORDS}, on {}",
        nodes.join(" and ")
    );
    let problem = Problem::new(Kind::VmUnstable, None, what).about(vm);
    Some(nodes.into_iter().fold(problem, |problem, node| {
        let problem = problem.diagnostic(
            node,
            format!("tail /var/log/libvirt/qemu/{vm}.log /var/log/xen/xl-{vm}.log; journalctl -k | tail"),
        );
        problem.remedy(node, format!("rm /var/lib/hapair/crashed-{vm}"), "none: it dismisses this report")
    }))
}

fn hung(seen: CheckContext<'_>, vm: &VmStatus) -> Option<Problem> {
    let (name, at) = (&vm.name, seen.host(vm)?);
    let (check, node) = (seen.answers.vm(name)?.check.as_ref()?, seen.names[at]);
    let seconds = seen.node(at)?.notes.get(&format!("hung-{name}"))?;
    let silent = if check.target == "agent" { "its guest agent" } else { &check.target };
    let what = format!("{name} runs on {node}, but {silent} has not answered for {seconds} s");
    let problem = Problem::new(Kind::VmHung, None, what).about(name);
    Some(problem.hapair(&format!("vm console {name}"), "none: read-only, unless you type something"))
}

/// Reports a guest without a `check` whose guest agent has run before, on either node, but has been missing for longer
/// than a boot takes.
fn lost_agent(seen: CheckContext<'_>, vm: &VmStatus) -> Option<Problem> {
    const BOOT: i64 = 600;
    let (name, at) = (&vm.name, seen.host(vm)?);
    let node = seen.node(at).filter(|_| seen.answers.vm(name).is_some_and(|it| it.check.is_none()))?;
    let age = |note: String| node.seconds_since(node.notes.get(&note)?);
    let seconds = age(format!("agent-silent-{name}")).min(age(format!("qemu-{name}.pid"))).filter(|it| *it > BOOT)?;
    let mut knowing =
        seen.reached().filter(|(_, node)| node.notes.contains_key(&format!("has-agent-{name}"))).peekable();
    knowing.peek()?;
    let what = format!(
        "{name} runs on {}, but its guest agent, which used to answer, has been gone for {} minutes",
        seen.names[at],
        seconds / 60
    );
    let problem = Problem::new(Kind::VmHung, None, what).about(name);
    let problem = problem.hapair(&format!("vm console {name}"), "none: read-only, unless you type something");
    Some(knowing.fold(problem, |problem, (node, _)| {
        problem.remedy(
            node,
            format!("rm /var/lib/hapair/has-agent-{name}"),
            "none: it dismisses this, for an agent that was removed",
        )
    }))
}

pub(super) fn problems(seen: CheckContext<'_>) -> Vec<Problem> {
    let wanted = seen.vms.iter().filter(|vm| !vm.to_stop);
    wanted.flat_map(|vm| [unstable(seen, &vm.name), hung(seen, vm), lost_agent(seen, vm)]).flatten().collect()
}

#[cfg(test)]
mod tests {
    use crate::answers::{GuestCheck, OnHang};
    use crate::diagnosis::status::ClusterStatus;
    use crate::diagnosis::status::tests::{answers, node_with};

    fn problems(notes: [&str; 2]) -> Vec<&'static str> {
        let mut answers = answers();
        answers.vms[0].check =
            Some(GuestCheck { target: "192.0.2.7:22".to_owned(), timeout: 300, on_hang: OnHang::Report });
        let nodes = notes.map(|notes| Ok(node_with(&answers, &[("notes", &format!("now 9000\n{notes}"))])));
        ClusterStatus::evaluate(&answers, nodes).problems.iter().map(|problem| problem.kind.name()).collect()
    }

    #[test]
    fn a_guest_is_unstable_from_its_second_crash_in_an_hour_on_whichever_node() {
        assert_eq!(problems(["crashed-vm01 5000 8990", ""]), [""; 0]);
        assert_eq!(problems(["crashed-vm01 6000", "crashed-vm01 8990"]), ["vm-unstable"]);
    }

    #[test]
    fn only_the_node_that_runs_a_guest_knows_whether_it_hangs() {
        assert_eq!([problems(["hung-vm01 320", ""]), problems(["", "hung-vm01 320"])], [vec!["vm-hung"], vec![]]);
    }
}
