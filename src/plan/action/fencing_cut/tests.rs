use super::*;
use crate::plan::action::fencing_shot::tests::{Nodes, RUNNING, at_the_order, fenced, proof, shot, trial};

/// A pair without a VM.
fn pair() -> Nodes {
    Nodes { crm_mon: RUNNING.replace("ocf:pacemaker:Dummy", "stonith:null"), ..Nodes::new() }
}

fn cut() -> FencingCut {
    FencingCut(FencingTrial { links: vec!["10.0.0.2".to_owned(), String::new()], ..trial(false) })
}

fn judged(nodes: &Nodes) -> State {
    nodes.with(|seen| cut().evaluate(At::First, seen))
}

/// The pair after the commands that cut the link.
fn ordered() -> Nodes {
    let mut nodes = pair();
    let orders = nodes.with(|seen| cut().writes(At::First, seen)).unwrap();
    assert_eq!(orders.iter().map(|order| order.at).collect::<Vec<_>>(), [At::First, At::Second, At::First]);
    let words = &orders[2].cmd.argv[4..];
    assert_eq!((words[0].as_str(), words[1].as_str(), words[5].as_str()), ("node2", "fencing-node2.trying", "node1"));
    assert_eq!(words[6..], ["10.0.0.2", "udp"]);
    assert!(!orders[2].cmd.argv[2].contains("--reboot"), "nobody orders it");
    nodes.keep(&orders);
    at_the_order(&mut nodes);
    nodes
}

#[test]
fn the_link_is_cut_once_every_fencing_device_runs() {
    let mut nodes = pair();
    let running = r#"id="fence-null" resource_agent="stonith:null" role="Started""#;
    assert!(nodes.crm_mon.contains(running));
    nodes.crm_mon = nodes.crm_mon.replace(running, &running.replace("Started", "Stopped"));
    assert!(matches!(judged(&nodes), State::Drift(_)), "{:?}", judged(&nodes));
    let orders = nodes.with(|seen| cut().writes(At::First, seen)).unwrap();
    assert_eq!((orders.len(), orders[0].at), (4, At::First));
    assert!(orders[0].cmd.argv[2].contains("crm_resource --wait"), "{:?}", orders[0]);
    assert_eq!(orders[0].cmd.argv[4..], ["fence-null"]);
}

#[test]
fn fencing_by_the_cluster_itself_needs_no_order() {
    let State::Drift(change) = judged(&pair()) else { panic!("{:?}", judged(&pair())) };
    assert_eq!(change.risk, Risk::Reboots);
    let mut nodes = ordered();
    assert!(matches!(judged(&nodes), State::Drift(_)), "nothing happened yet");
    fenced(&mut nodes);
    nodes.mounts[1] = String::new();
    let State::Drift(change) = judged(&nodes) else { panic!("{:?}", judged(&nodes)) };
    assert!(change.summary.starts_with("the cluster switched node2 off; wait"), "{}", change.summary);
    // A run that was killed here has no commands left to run, because the node was already fenced.
    assert_eq!(nodes.with(|seen| cut().writes(At::First, seen)).unwrap().len(), 0);
    nodes.mounts = Nodes::new().mounts;
    assert_eq!((judged(&nodes), nodes.shot()), (State::Satisfied, State::Satisfied));
    nodes.kept[0].push_str("fencing-node2.trying seconds=27\n");
    let State::Drift(change) = nodes.proof() else { panic!("{:?}", nodes.proof()) };
    assert!(change.summary.contains("method ipmi, with the cluster link cut, 27 s"), "{}", change.summary);
    let orders = nodes.with(|seen| proof(false).writes(At::First, seen)).unwrap();
    nodes.keep(&orders);
    assert_eq!((judged(&nodes), nodes.shot(), nodes.proof()), (State::Satisfied, State::Satisfied, State::Satisfied));
    // Like any proof, this proof becomes invalid when the configuration changes.
    nodes.cib = nodes.cib.replace("value=\"node1\"", "value=\"node7\"");
    assert!(matches!(judged(&nodes), State::Drift(_)));
}

#[test]
fn where_the_other_node_was_quicker_it_is_left_to_an_order() {
    let mut nodes = ordered();
    nodes.boots[0] = "a2";
    nodes.mounts[0] = String::new();
    let State::Drift(change) = judged(&nodes) else { panic!("{:?}", judged(&nodes)) };
    assert!(change.summary.contains("switched node1 off"), "{}", change.summary);
    assert!(!cut().settle().unwrap().what.contains("node2"), "the progress line names the node that stayed up");
    nodes.mounts = Nodes::new().mounts;
    assert_eq!(judged(&nodes), State::Satisfied);
    assert!(matches!(nodes.shot(), State::Drift(_)), "{:?}", nodes.shot());
    assert!(matches!(nodes.proof(), State::Unknown(_)));
    // The node is then fenced by an explicit request, as if nothing had been tried, and the link is not cut again.
    let orders = nodes.with(|seen| shot().writes(At::First, seen)).unwrap();
    nodes.keep(&orders);
    assert_eq!(judged(&nodes), State::Satisfied);
    assert!(matches!(nodes.shot(), State::Drift(_)));
}

#[test]
fn two_nodes_that_switched_each_other_off_are_reported() {
    let mut nodes = ordered();
    nodes.boots = ["a2", "b2"];
    for state in [judged(&nodes), nodes.shot()] {
        let State::Refused(refusal) = state else { panic!("{state:?}") };
        assert!(refusal.what.contains("both nodes were switched off"), "{}", refusal.what);
    }
    // Reported before the cluster is back.
    (nodes.cib, nodes.crm_mon) = (String::new(), String::new());
    assert!(matches!(judged(&nodes), State::Refused(_)));
}

#[test]
fn it_is_skipped_where_it_is_not_possible() {
    let over = |cut: FencingCut, nodes: &Nodes| nodes.with(|seen| cut.evaluate(At::First, seen)) == State::Satisfied;
    assert!(over(FencingCut(FencingTrial { method: "ssh".to_owned(), ..trial(false) }), &pair()));
    assert!(over(FencingCut(trial(true)), &pair()));
    // A VM runs on the node that should win, but that node may lose.
    assert!(over(cut(), &Nodes::new()));
    let mut nodes = ordered();
    nodes.kept[0].push_str("fencing-node2.trying ordered=no\nfencing-node2.trying cut-not=no tc\n");
    assert!(over(cut(), &nodes));
    assert!(matches!(nodes.shot(), State::Drift(_)), "by order then");
    nodes = pair();
    nodes.drbd[0] = nodes.drbd[0].replace("UpToDate/UpToDate", "UpToDate/Inconsistent");
    assert!(matches!(judged(&nodes), State::Unknown(_)));
    assert!(nodes.with(|seen| cut().writes(At::First, seen)).is_err());
}

/// Runs the real script on this machine, with a fake `stonith_admin` whose history either gains an event or does not.
#[test]
fn the_link_is_restored_whatever_the_outcome() {
    use crate::node::{Transport as _, local::Local};
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path().to_str().unwrap();
    let (file, whole) = (folder.path().join("fencing-node2.trying"), folder.path().join("whole"));
    let run = |link: &str, seconds: &str| {
        std::fs::write(&file, "way=cut\n").unwrap();
        let _ = std::fs::remove_file(&whole);
        let event = |target: &str, when: &str| {
            format!(
                "<fence_event status=\"success\" action=\"reboot\" target=\"{target}\" completed=\"2026-11-23 {when}\"/>"
            )
        };
        let admin = format!(
            "stonith_admin() {{ echo '{}'; echo '{}'; [ ! -e {here}/cut ] || echo '{}'; }}\nsleep() {{ command sleep 0.05; }}\n",
            event("node2", "00:00:01Z"),
            event("node1", "00:09:00Z"),
            event("node2", "00:02:00Z"),
        );
        let script = admin + &CUT.replace("/var/lib/hapair", here);
        let unlink = format!("rm -f {here}/cut; echo \"$1\" >{here}/whole");
        let words = ["node2", "fencing-node2.trying", seconds, link, &unlink, "node1", "10.0.0.2", "udp"];
        let output = Local::new().exec(&Cmd::write_sh(&script, words)).unwrap();
        (output.code, std::fs::read_to_string(&file).unwrap(), std::fs::read_to_string(&whole).unwrap_or_default())
    };
    let (code, noted, whole) = run(&format!("echo \"$*\" >{here}/asked; touch {here}/cut"), "60");
    assert_eq!((code, whole.as_str()), (0, "node1\n"), "{noted}");
    assert!(noted.starts_with("way=cut\nordered=yes\nseconds="), "{noted}");
    assert_eq!(std::fs::read_to_string(folder.path().join("asked")).unwrap(), "60 10.0.0.2 udp\n");
    // Nothing is fenced.
    let (code, noted, whole) = run("true", "0");
    assert_eq!((code, noted.as_str(), whole.as_str()), (1, "way=cut\nordered=yes\nordered=no\n", "node1\n"));
    // The link can't be cut on this node.
    let (code, noted, _) = run("echo 'no tc' >&2; exit 9", "60");
    assert_eq!((code, noted.as_str()), (0, "way=cut\nordered=yes\nordered=no\ncut-not=no tc\n"));
}
