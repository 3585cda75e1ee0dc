//! The summary above the steps of a plan: what is erased, how often each node goes down, how long it takes, what stays.

use std::fmt::Write as _;

use super::view::{Entry, View};
use crate::change::Risk;
use crate::node::At;
use crate::plan::action::Action;
use crate::plan::action::State;
use crate::run::setup::Setup;

/// The first lines of a plan; empty if no step has anything to do.
pub(super) fn text(setup: &Setup, view: &View<'_>) -> String {
    let names = &view.names;
    let mut erased: Vec<String> = Vec::new();
    let mut boots = [false; 2];
    let mut starts = [false; 2];
    let mut cuts = [false; 2];
    let mut any = false;
    for Entry { action, at, state, .. } in view.steps.iter().flat_map(|(_, entries)| entries) {
        if *state == Some(State::Satisfied) {
            continue;
        }
        any = true;
        let victim = match action.on(*at) {
            Some(Action::FencingShot(shot)) => Some(&shot.0.victim),
            Some(Action::FencingCut(link)) => Some(&link.0.victim),
            Some(Action::Reboot(_)) => {
                boots[*at] = true;
                None
            }
            Some(Action::SystemDisks(disks)) if !disks.disks.is_empty() => {
                starts[*at] = true;
                None
            }
            _ => None,
        };
        for (cut, name) in cuts.iter_mut().zip(names) {
            *cut |= victim == Some(name);
        }
        if let Some(State::Drift(change)) = state
            && change.risk == Risk::DestroysData
        {
            erased.push(format!("{}: {}", view.whom(action.is_pair(), *at), change.summary));
        }
    }
    if !any {
        return String::new();
    }
    if view.looked.is_none() {
        // Without the nodes, the contents of a device are unknown: show the disks that the answers allow to be erased.
        let named = setup.answers.nodes.iter().filter_map(|node| Some((node, node.erase.as_ref()?)));
        erased
            .extend(named.map(|(node, disk)| format!("everything on {} of {} (disk {disk})", node.device, node.name)));
        for (pool, at) in setup.answers.pools.iter().flat_map(|pool| At::BOTH.map(|at| (pool, at))) {
            let (device, node) = (&pool.devices[at], &names[at]);
            erased.extend(pool.erase[at].iter().map(|disk| format!("everything on {device} of {node} (disk {disk})")));
        }
        for node in &setup.answers.nodes {
            erased.extend(
                node.erase_system_disks.iter().map(|disk| format!("everything on the disk {disk} of {}", node.name)),
            );
        }
    }
    if erased.is_empty() {
        erased.push("nothing; a device with data on it is refused unless the answers name it".to_owned());
    }
    let downs: Vec<String> = At::BOTH
        .into_iter()
        .filter_map(|at| {
            let how = match (boots[at], cuts[at]) {
                (true, true) => "reboots once, and is switched off once by its peer to prove the fencing",
                (true, false) => "reboots once",
                (false, true) => "is switched off once by its peer to prove the fencing",
                (false, false) if starts[at] => "is then switched off once by its peer to prove the fencing",
                (false, false) => return None,
            };
            let start = if starts[at] { "starts its new system, and " } else { "" };
            Some(format!("{}: {start}{how}", names[at]))
        })
        .collect();
    let downs = if downs.is_empty() { vec!["no node".to_owned()] } else { downs };
    let mut takes = vec!["as each step says below".to_owned()];
    takes.extend(view.first_copy.map(|copy| format!("the first copy of the disk {}", copy.describe())));
    let alone = "all other disks and partitions, the addresses of the nodes, and files that no step names";
    let mut text = String::new();
    for (title, lines) in
        [("Erased", erased), ("Goes down", downs), ("Takes", takes), ("Left alone", vec![alone.to_owned()])]
    {
        for (index, line) in lines.iter().enumerate() {
            let _ = writeln!(text, "{:11} {line}", if index == 0 { title } else { "" });
        }
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    use crate::command::plan::Format;
    use crate::command::plan::{Options, text};
    use crate::lab::mapping;
    use crate::run::setup::{GlobalOptions, Setup};

    fn plan(step: Option<&str>) -> String {
        let mut answers = mapping::tutorial();
        answers.nodes[1].erase = Some("S1".to_owned());
        let setup = Setup::new(answers, GlobalOptions::default()).expect("a setup");
        let options = Options { step: step.map(str::to_owned), offline: true, format: Format::Text };
        text(&setup, &options).expect("a plan")
    }

    #[test]
    fn a_plan_begins_with_a_summary() {
        let text = plan(None);
        let head = text.split("\n\n").next().expect("a head");
        for told in [
            "Erased      everything on /dev/sda3 of node2 (disk S1)\n",
            "Goes down   node1: reboots once, and is switched off once",
            "\n            node2: reboots once, and is switched off once",
            "\nLeft alone ",
        ] {
            assert!(head.contains(told), "{told} is missing in\n{head}");
        }
        assert!(plan(Some("mkfs")).contains("Goes down   no node\n"));
    }

    #[test]
    fn a_change_on_both_nodes_is_shown_once() {
        let text = plan(Some("drbd-resource"));
        assert_eq!(text.matches("write /etc/drbd.d/hapair.res").count(), 1, "{text}");
        assert!(text.contains("    both: write /etc/drbd.d/hapair.res\n"), "{text}");
    }
}
