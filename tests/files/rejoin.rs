//! The order of the install while a new machine replaces a node.
#![allow(clippy::unwrap_used)]

use std::path::Path;

use hapair::answers::load::Secrets;
use hapair::node::At;
use hapair::plan::variables::StableFacts;
use hapair::run::setup::{GlobalOptions, Setup};

fn titles(answers: &str, new_node: Option<At>) -> Vec<String> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/answers/good/{answers}.yaml"));
    let setup = Setup::load(&file, GlobalOptions::default(), Secrets::Leave).unwrap();
    let (platform, found) = setup.offline().unwrap();
    let plan = setup.shown_plan(&platform, &StableFacts { new_node, ..found }).unwrap();
    plan.steps.iter().flat_map(|step| &step.actions).map(|action| action.any().unwrap().title()).collect()
}

#[test]
fn a_new_machine_is_complete_when_it_joins_and_empty_when_it_is_fenced() {
    const CALLED: [&str; 7] = [
        "/usr/lib/ocf/",
        "/etc/systemd/",
        "/etc/drbd.d/",
        "/etc/hapair/",
        "/etc/default/",
        "fence-peer",
        "create the demo",
    ];
    for answers in ["kvm-per-vm", "per-vm", "tutorial", "debian-13", "script-start", "sbd"] {
        let mut rejoin = titles(answers, Some(At::First));
        let order = ["keep the VMs off", "service corosync", "prove fencing", "let the VMs run"]
            .map(|start| rejoin.iter().rposition(|title| title.starts_with(start)).unwrap());
        assert!(order.is_sorted(), "{answers}: {order:?}");
        let (before, after) = rejoin.split_at(order[1]);
        // With OCFS2 the demo guest is on the shared mount.
        let called = if answers.ends_with("per-vm") { &CALLED[..] } else { &CALLED[..6] };
        assert_eq!(after.iter().find(|title| called.iter().any(|it| title.contains(it))), None, "{answers}");
        assert_eq!(before.iter().find(|title| title.starts_with("promote") || title.starts_with("mount")), None);

        rejoin.remove(order[0]);
        let mut usual = titles(answers, None);
        usual.sort();
        rejoin.sort();
        assert_eq!(rejoin, usual, "{answers}: the ban is the only action that is added, and none is lost");
    }
}
