use std::sync::Arc;

use super::*;
use crate::answers::load;
use crate::diagnosis::status::node::NodeStatus;
use crate::diagnosis::status::tests::{CIB, GOOD, MOUNTS, answers, node, node_with, proved, view};
use crate::node::scripted::{Scripted, succeeds};
use crate::node::{Cmd, Node, ReadOnly, TransportError};
use crate::run::setup::GlobalOptions;

const EVERYTHING: Options = Options { format: Format::Text, watch: None, health_only: false };

fn look<'a>(setup: &'a Setup, pair: &Pair, options: Options) -> Result<StatusReport<'a>> {
    let mut shown = health(setup, pair, options)?;
    shown.compare(pair, options);
    Ok(shown)
}

fn setup(state: &std::path::Path) -> Setup {
    Setup::new(answers(), GlobalOptions { state_dir: Some(state.to_owned()), ..GlobalOptions::default() }).unwrap()
}

fn shown(setup: &Setup, nodes: [Result<NodeStatus, TransportError>; 2], drift: Drift) -> StatusReport<'_> {
    let status = ClusterStatus::evaluate(&setup.answers, nodes);
    StatusReport { setup, status, drift, checkpoints: checkpoints::all(setup).unwrap() }
}

fn sound() -> NodeStatus {
    node(GOOD, MOUNTS)
}

/// Returns the exit code, the text output and the JSON output.
fn outputs(shown: &StatusReport<'_>) -> (u8, String, serde_json::Value) {
    (shown.code(), render(shown, Format::Text), serde_json::from_str(&render(shown, Format::Json)).unwrap())
}

#[test]
fn a_healthy_pair_is_exit_code_0() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let (code, text, json) = outputs(&shown(&setup, [Ok(sound()), Ok(sound())], Drift::Found(Vec::new())));
    assert_eq!(code, exit::DONE);
    assert!(text.starts_with(&format!("{}: healthy\n", setup.answers.cluster)), "{text}");
    assert!(text.contains("UpToDate") && !text.contains("Problems:"), "{text}");
    assert_eq!((&json["healthy"], json["troubles"].as_array().unwrap().len()), (&true.into(), 0));
    assert_eq!(json["nodes"][1]["drbd"]["disk"], "UpToDate");
    assert_eq!((&json["mirrors"][0]["resource"], &json["mirrors"][0]["healthy"]), (&"r0".into(), &true.into()));
    assert_eq!(json["mirrors"][0]["nodes"][1]["disk"], "UpToDate");
    assert_eq!(json["losses"][0]["would_start"][0], "vm01");
    // What could not be checked is not a finding.
    let (code, ..) = outputs(&shown(&setup, [Ok(sound()), Ok(sound())], Drift::NotLooked("no secrets".into())));
    assert_eq!(code, exit::DONE);
}

#[test]
fn a_trouble_is_exit_code_1_with_its_commands_and_their_risk() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let sick = || {
        let mut node = node(GOOD, MOUNTS);
        let mut view = view();
        view.nodes[1].standby = true;
        node.cluster = Ok(view);
        Ok(node)
    };
    let (code, text, json) = outputs(&shown(&setup, [sick(), sick()], Drift::Found(Vec::new())));
    assert_eq!(code, exit::STEP_FAILED);
    assert!(text.contains("degraded, 1 problem\n"), "{text}");
    for part in ["1. node2 is in standby", "[node-standby]", "hapair node resume node2", "risk: none"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert_eq!(json["healthy"], false);
    assert_eq!(json["troubles"][0]["name"], "node-standby");
    assert!(json["troubles"][0]["mend"][0]["command"].as_str().unwrap().starts_with("hapair node resume node2"));
}

#[test]
fn what_differs_from_the_answers_is_exit_code_1() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let drift = Drift::Found(vec!["messaging, node1: write /etc/corosync/corosync.conf".to_owned()]);
    let (code, text, json) = outputs(&shown(&setup, [Ok(sound()), Ok(sound())], drift));
    assert_eq!(code, exit::STEP_FAILED);
    assert!(text.contains("works, but differs from the answers") && text.contains("corosync.conf"), "{text}");
    assert_eq!(json["healthy"], false);
    assert_eq!(json["drift"]["found"][0], "messaging, node1: write /etc/corosync/corosync.conf");
}

/// A scripted node that is queried through its transport, as the real command does. It is unreachable unless `answers_`
/// is set.
fn scripted_node(name: &str, answers_: bool) -> Node {
    let scripted = Scripted::new(move |cmd: &Cmd| {
        if !answers_ {
            return Err(TransportError::Unreachable("no route to host".to_owned()));
        }
        let line = cmd.argv.join(" ");
        let texts = [
            ("crm_mon", include_str!("../../../tests/crm_mon/running.xml").to_owned()),
            ("cat /proc/mounts", MOUNTS.to_owned()),
            ("cibadmin", CIB.to_owned()),
            ("drbdadm get-gi", GOOD.to_owned()),
            ("fencing", proved(CIB)),
        ];
        Ok(succeeds(
            texts.into_iter().find(|(marker, _)| line.contains(marker)).map(|(_, text)| text).unwrap_or_default(),
        ))
    });
    Node { name: name.to_owned(), transport: Arc::new(ReadOnly(scripted)) }
}

#[test]
fn with_one_node_gone_the_other_is_shown_and_the_exit_code_is_1() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    for (gone, left) in [("node1", "node2"), ("node2", "node1")] {
        let pair = Pair([scripted_node("node1", gone != "node1"), scripted_node("node2", gone != "node2")]);
        let shown = look(&setup, &pair, EVERYTHING).unwrap();
        let (code, text, json) = outputs(&shown);
        assert_eq!(code, exit::STEP_FAILED);
        assert!(text.contains(&format!("{gone}: ")) && text.contains("no route to host"), "{text}");
        assert!(text.contains("[node-unreachable]") && text.contains("Primary, UpToDate"), "{text}");
        let nodes = json["nodes"].as_array().unwrap();
        for node in nodes {
            assert_eq!(node["reachable"], node["name"] == left, "{node}");
        }
        assert!(!text.contains("on the other node:"), "{text}");
        // The state of the cluster comes from the remaining node.
        assert_eq!(json["pacemaker"]["quorum"], true);
        assert_eq!(shown.drift, Drift::NotLooked("a node can't be reached".to_owned()));
    }
}

#[test]
fn with_health_nothing_is_compared_and_the_output_says_so() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let pair = Pair([scripted_node("node1", true), scripted_node("node2", true)]);
    let (code, text, json) = outputs(&look(&setup, &pair, Options { health_only: true, ..EVERYTHING }).unwrap());
    assert!(text.contains("differences from the answers: not checked (--health)"), "{text}");
    assert_eq!((code == exit::DONE, &json["drift"]["not-looked"]), (json["healthy"] == true, &"--health".into()));
}

#[test]
fn with_both_gone_the_exit_code_is_5() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let pair = Pair([scripted_node("node1", false), scripted_node("node2", false)]);
    let (code, text, json) = outputs(&look(&setup, &pair, EVERYTHING).unwrap());
    assert_eq!(code, exit::UNREACHABLE);
    assert!(text.contains("neither node can be reached"), "{text}");
    assert_eq!((&json["healthy"], &json["pacemaker"]), (&false.into(), &serde_json::Value::Null));
}

#[test]
fn with_one_node_off_one_thing_is_wrong_and_no_vm_would_start_there() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let mut left =
        node("version: 8.4.11 (api:1)\n 0: cs:WFConnection ro:Primary/Unknown ds:UpToDate/Outdated C r-----\n", MOUNTS);
    let mut view = view();
    view.nodes[1].online = false;
    left.cluster = Ok(view);
    let off = Err(TransportError::Unreachable("no route to host".to_owned()));
    let (code, text, json) =
        outputs(&shown(&setup, [Ok(left), off], Drift::NotLooked("a node can't be reached".into())));
    assert_eq!(code, exit::STEP_FAILED);
    assert!(text.contains("degraded, 1 problem\n"), "{text}");
    assert!(
        text.contains("if node1 is lost too: no node is left for vm01 until node2 is back\nnode2 is lost\n"),
        "{text}"
    );
    let problems = text.split("Problems:\n").nth(1).unwrap();
    assert!(problems.starts_with("1. node2: ") && !problems.contains("2. "), "{text}");
    assert!(
        problems.contains("as a consequence, until that is fixed:\n       r0 on node1 can't reach its peer"),
        "{text}"
    );
    // The JSON still lists all problems, with their causes.
    let because = json["troubles"].as_array().unwrap().iter().map(|problem| problem["because"]["name"].as_str());
    assert_eq!(because.collect::<Vec<_>>(), [None, Some("node-unreachable"), Some("node-unreachable")]);
}

#[test]
fn hapairs_own_commands_are_shown_complete_and_only_a_program_gets_the_confirmation() {
    use crate::diagnosis::status::tests::per_vm::{self, Machine};
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("my pair.yaml");
    std::fs::write(&file, crate::answers::written::text(&answers()).unwrap()).unwrap();
    let global_options = GlobalOptions { state_dir: Some("/state".into()), ..GlobalOptions::default() };
    let setup = Setup::load(&file, global_options, crate::answers::load::Secrets::Leave).unwrap();
    let command = |for_a_program| {
        let mut status = per_vm::query(&per_vm::answers(), Machine::split([8, 8]).map(Some), &view());
        complete_advice(&setup, &mut status, for_a_program);
        status.problems[0].remedies[0].command.clone()
    };
    assert_eq!(
        command(false),
        format!("hapair recover split-brain vm01 --keep node1 --answers '{}' --state-dir /state", file.display())
    );
    assert_eq!(command(true), format!("{} --confirm {}", command(false), setup.answers.cluster));
}

#[test]
fn what_a_working_pair_lacks_is_pointed_out_with_exit_code_0() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let noted = |notes: &str| Ok(node_with(&setup.answers, &[("notes", notes)]));
    let nodes =
        [noted("security-updates g f e d c b a a \n"), noted("security-updates \nsecurity-updates-stale yes\n")];
    let shown = shown(&setup, nodes, Drift::Found(Vec::new()));
    let (code, text, json) = outputs(&shown);
    assert_eq!((code, &json["healthy"]), (exit::DONE, &true.into()));
    let names: Vec<_> = json["notices"].as_array().unwrap().iter().map(|it| it["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["no-backups", "no-alerts", "security-updates", "security-updates-unknown"]);
    for part in ["[no-backups]", "[no-alerts]", "node1 has security updates pending: a, b, c, d, e and 2 more"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let page = serde_json::to_value(overview::Overview::new(&setup, shown.status)).unwrap();
    assert_eq!((&page["notices"], &page["verdict"]["grade"]), (&json["notices"], &"good".into()));
}

#[test]
fn a_bmc_with_another_certificate_is_a_trouble_until_the_answers_name_that() {
    use crate::answers::{FencingMethod, Secret};
    let folder = tempfile::tempdir().unwrap();
    let mut setup = setup(folder.path());
    let (old, new) = ("ab".repeat(32), "cd".repeat(32));
    for (pinned, expected) in [(["AB"; 32].join(":"), exit::STEP_FAILED), (new.clone(), exit::DONE)] {
        let nodes = Box::new([Vec::new(), vec![("ssl_fingerprint".to_owned(), Secret::new(pinned))]]);
        setup.answers.fencing.method = FencingMethod::Agent { name: "fence_redfish".to_owned(), nodes };
        let first = node_with(&setup.answers, &[("notes", &format!("bmc-certificate-{old} {new}\n"))]);
        let (code, text, _) = outputs(&shown(&setup, [Ok(first), Ok(sound())], Drift::Found(Vec::new())));
        assert_eq!(code, expected, "{text}");
        for part in ["so node1 can't use it to switch node2 off", &format!("`ssl_fingerprint: {new}`")] {
            assert_eq!(text.contains(part), code != exit::DONE, "{text}");
        }
    }
}

#[test]
fn each_feature_is_shown_in_its_place() {
    let (folder, here) = (tempfile::tempdir().unwrap(), std::path::Path::new("."));
    let file = "cluster: office\nnodes: [{name: node1, ssh: root@a, address: 10.0.0.1}, {name: node2, ssh: root@b, address: 10.0.0.2}]\n\
                storage: {layout: drbd-per-vm, device: /dev/sdb}\nhypervisor: {kind: kvm}\nfencing: {method: watchdog}\n\
                witness: {ssh: root@nas}\nvms: [{name: vm01}]\nbackup: {repository: /mnt, password: x}\nups: [{server: ups@nas}]\n";
    let mut setup = setup(folder.path());
    setup.answers = load::text(file, here, here, &|_| None, load::Secrets::Leave).unwrap().answers;
    let node = || Ok(node_with(&setup.answers, &[("witness", "State: Connected\n"), ("ups", "ups.status: OL\n")]));
    let shown = shown(&setup, [node(), node()], Drift::Found(Vec::new()));
    let (_, text, json) = outputs(&shown);
    let lines = ["links", "witness", "memory", "UPS", "load", "Latest backups", "fencing", "copies", "if the witness"];
    assert!(lines.map(|start| text.find(&format!("\n{start}")).expect(start)).is_sorted(), "{text}");
    for field in ["/witness/nodes/1", "/backups/0/vm", "/backup_copy", "/nodes/1/ups", "/mirrors/0/compared"] {
        assert!(json.pointer(field).is_some(), "{field}");
    }
    let page = serde_json::to_value(overview::Overview::new(&setup, shown.status)).unwrap();
    assert_eq!([0, 1].map(|index| &page["panels"][index]["title"]), ["UPS", "Witness"]);
}
