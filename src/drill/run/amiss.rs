//! Evaluates what a part did to the pair: which node may reboot, which node has to take over, and what the pair must
//! have detected.

use std::collections::BTreeSet;

use crate::diagnosis::status::problem::Kind;
use crate::drill::capabilities::Capabilities;
use crate::run::outcome::{Outcome, Part, StateChange};

/// Lists everything that went wrong, one sentence each. `nodes`: the node with the fault, then its peer.
pub(super) fn find(outcome: &Outcome, nodes: &[String; 2], capabilities: &Capabilities) -> Vec<String> {
    let mut seen = Vec::new();
    let booted = &outcome.booted;
    // `move-power` cuts the power of one node after the other.
    if booted.len() > 1 && outcome.part != Part::MovePower {
        seen.push(format!("{} both rebooted: no node was left to fail over to", booted.join(" and ")));
    }
    let [target, other] = nodes;
    let ends = matches!(outcome.part, Part::Halt | Part::Power | Part::Panic);
    // A node that is back within half a minute may get the counter again. The failover then shows only in its VMs,
    // which have moved to the peer.
    let took_over = outcome.served_by.contains(other) || (ends && has_moved(&outcome.story, target, other));
    if (ends || outcome.part == Part::Standby) && !took_over {
        seen.push(format!("the failover to {other} did not happen"));
    }
    if ends && booted.contains(other) && booted.len() == 1 {
        seen.push(format!("{other} rebooted, not {target}"));
    }
    let quiet = match outcome.part {
        Part::Migrate | Part::Standby | Part::DiskError | Part::PoolFull => true,
        Part::ClusterLink => capabilities.second_link,
        // The nodes can still communicate, so it is enough to ban the VM from the node with the outdated copy.
        Part::ReplicationLink => capabilities.mirrored,
        _ => false,
    };
    if quiet {
        seen.extend(booted.iter().map(|node| format!("{node} rebooted for no reason")));
    }
    // A node that shuts down cleanly has stopped all its resources. If the cluster fences that node, the cluster has
    // mistaken the shutdown for a failure.
    if quiet || outcome.part == Part::Halt {
        seen.extend(outcome.fenced.iter().map(|fenced| format!("a node was fenced for no reason: {fenced}")));
    }
    let apart = outcome.part == Part::BothLinks || (outcome.part == Part::ClusterLink && !capabilities.second_link);
    if apart && booted.is_empty() {
        seen.push("no node was fenced although they could not see each other".to_owned());
    }
    seen
}

/// Whether a VM has moved from one node to the other. In the lane of a VM, the state is the node that it runs on.
fn has_moved(story: &[StateChange], from: &str, to: &str) -> bool {
    story.iter().enumerate().any(|(index, moment)| {
        moment.state == to && story[..index].iter().any(|before| before.lane == moment.lane && before.state == from)
    })
}

/// Lists problems that must not have occurred, and a fault that the pair did not detect, one sentence each. `held`: for
/// how many seconds the drill watched for signs of the fault.
pub(super) fn unnoticed(part: Part, noticed: &BTreeSet<Kind>, held: f64) -> Vec<String> {
    let mut seen = Vec::new();
    if noticed.contains(&Kind::SplitBrain) {
        seen.push("split brain: both sides have written independently of each other".to_owned());
    }
    let wanted: &[Kind] = match part {
        Part::Standby => &[Kind::NodeStandby],
        Part::DiskError => &[Kind::Diskless],
        // The cluster records at least that the counter failed.
        Part::Kill => &[Kind::ActionFailed],
        Part::ClusterLink => &[Kind::LinkDown, Kind::NodeUnclean, Kind::NodeOffline],
        Part::ReplicationLink => {
            &[Kind::Disconnected, Kind::Standalone, Kind::NodeUnclean, Kind::NodeOffline, Kind::NodeUnreachable]
        }
        Part::PoolFull => &[Kind::PoolFull],
        Part::BothLinks | Part::FencingDead => &[Kind::NodeUnclean, Kind::NodeOffline, Kind::NodeUnreachable],
        Part::Migrate | Part::Halt | Part::Power | Part::Panic | Part::MovePower => &[],
    };
    if !wanted.is_empty() && !wanted.iter().any(|kind| noticed.contains(kind)) {
        let what = "the pair did not notice the fault, so nothing was proved";
        seen.push(format!(
            "{what} (looked for {} in {held:.0} s)",
            wanted.iter().map(|kind| kind.name()).collect::<Vec<_>>().join(", ")
        ));
    }
    seen
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEANS: Capabilities = Capabilities {
        fencing: Ok(()),
        fencing_apart: Ok(()),
        bmcs: Vec::new(),
        second_link: true,
        live: true,
        mirrored: false,
    };

    fn after(part: Part, booted: &[&str], served_by: &[&str]) -> Vec<String> {
        let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
        let outcome = Outcome { booted: words(booted), served_by: words(served_by), ..Outcome::skipped(part, "") };
        find(&outcome, &["node1".to_owned(), "node2".to_owned()], &MEANS)
    }

    #[test]
    fn a_power_cut_that_takes_both_nodes_has_not_passed() {
        assert_eq!(after(Part::Power, &["node1", "node2"], &["node1"]).len(), 2);
        assert_eq!(after(Part::Power, &["node1"], &["node1", "node2"]), [""; 0]);
        assert!(after(Part::Panic, &["node2"], &["node1", "node2"])[0].contains("not node1"));
    }

    #[test]
    fn a_vm_that_moved_is_a_takeover_even_if_the_counter_stayed() {
        let moment =
            |at: f64, state: &str| StateChange { at, lane: "vm01".to_owned(), state: state.to_owned(), good: true };
        let judged = |part: Part, story: &[StateChange]| {
            let words = vec!["node2".to_owned()];
            let skipped = Outcome::skipped(part, "");
            let outcome = Outcome { booted: words.clone(), served_by: words, story: story.to_vec(), ..skipped };
            find(&outcome, &["node2".to_owned(), "node1".to_owned()], &MEANS)
        };
        let over = [moment(-3.0, "node2"), moment(20.0, "stopped"), moment(180.0, "node1")];
        assert_eq!(judged(Part::Power, &over), [""; 0]);
        assert_eq!(judged(Part::Power, &over[..2]), ["the failover to node1 did not happen"]);
        assert_eq!(judged(Part::Power, &over[2..]), ["the failover to node1 did not happen"]);
        assert_eq!(judged(Part::Standby, &over)[0], "the failover to node1 did not happen");
    }

    #[test]
    fn a_part_that_needs_no_reboot_fails_with_one() {
        for part in [Part::Migrate, Part::Standby, Part::DiskError, Part::ClusterLink] {
            assert_eq!(after(part, &[], &["node1", "node2"]), [""; 0], "{part}");
            assert!(after(part, &["node2"], &["node1", "node2"])[0].contains("for no reason"), "{part}");
        }
        // After a link is cut, the cluster may choose either node to continue. With a dead node there is no choice.
        assert_eq!(after(Part::BothLinks, &["node2"], &["node1"]), [""; 0]);
        assert_eq!(after(Part::ReplicationLink, &["node2"], &["node1"]), [""; 0]);
    }

    #[test]
    fn a_node_that_shuts_down_in_order_is_not_fenced() {
        let judged = |part: Part| {
            let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
            let fenced = vec!["reboot of node1 by node2: success".to_owned()];
            let skipped = Outcome::skipped(part, "");
            let outcome = Outcome { booted: words(&["node1"]), served_by: words(&["node2"]), fenced, ..skipped };
            find(&outcome, &["node1".to_owned(), "node2".to_owned()], &MEANS)
        };
        assert_eq!(judged(Part::Halt), ["a node was fenced for no reason: reboot of node1 by node2: success"]);
        assert_eq!(judged(Part::Power), [""; 0]);
    }

    fn judged(part: Part, names: &[&'static str]) -> Vec<String> {
        unnoticed(part, &names.iter().map(|name| Kind::parse(name).unwrap()).collect(), 60.0)
    }

    #[test]
    fn a_fault_that_the_pair_did_not_notice_proves_nothing() {
        for (part, word) in [
            (Part::Standby, "node-standby"),
            (Part::DiskError, "diskless"),
            (Part::Kill, "action-failed"),
            (Part::ClusterLink, "link-down"),
            (Part::ClusterLink, "node-unclean"),
            (Part::ReplicationLink, "disconnected"),
            (Part::ReplicationLink, "standalone"),
            (Part::BothLinks, "node-unreachable"),
            (Part::FencingDead, "node-unclean"),
        ] {
            assert!(judged(part, &[])[0].contains("nothing was proved"), "{part}");
            assert!(judged(part, &["ban-left", "resync"])[0].contains(word), "{part}");
            assert_eq!(judged(part, &[word, "resync"]), [""; 0], "{part}");
        }
        // A reboot shows in the boot id instead.
        for part in [Part::Migrate, Part::Halt, Part::Power, Part::Panic] {
            assert_eq!(judged(part, &[]), [""; 0], "{part}");
        }
    }

    #[test]
    fn a_split_brain_fails_every_part() {
        for part in Part::all() {
            let noticed = [
                "split-brain",
                "node-standby",
                "diskless",
                "action-failed",
                "link-down",
                "disconnected",
                "node-unclean",
                "pool-full",
            ];
            assert_eq!(
                judged(part, &noticed),
                ["split brain: both sides have written independently of each other"],
                "{part}"
            );
        }
        // Two sides that are only disconnected are no split brain.
        assert_eq!(judged(Part::ReplicationLink, &["standalone", "disconnected"]), [""; 0]);
    }

    #[test]
    fn a_cut_replication_link_needs_no_fencing_where_each_vm_has_a_mirror() {
        let outcome = Outcome { booted: vec!["node2".to_owned()], ..Outcome::skipped(Part::ReplicationLink, "") };
        let nodes = ["node1".to_owned(), "node2".to_owned()];
        assert_eq!(find(&outcome, &nodes, &MEANS), [""; 0]);
        let seen = find(&outcome, &nodes, &Capabilities { mirrored: true, ..MEANS });
        assert_eq!(seen, ["node2 rebooted for no reason"]);
    }

    #[test]
    fn a_cut_of_everything_has_to_end_in_fencing() {
        assert!(after(Part::BothLinks, &[], &["node1"])[0].contains("no node was fenced"));
        assert_eq!(after(Part::FencingDead, &[], &["node1"]), [""; 0]);
    }
}
