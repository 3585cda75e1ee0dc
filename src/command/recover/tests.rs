use std::collections::HashSet;
use std::sync::{Arc, Mutex};

use super::*;
use crate::diagnosis::status::tests::per_vm::{HEALTHY, Machine, WITHOUT_PEER, answers, query};
use crate::diagnosis::status::tests::{self as shared, view};
use crate::node::scripted::{Scripted, fails, succeeds};
use crate::node::{Cmd, Effect, Node, Pair, TransportError};
use crate::plan::PlannedAction;
use crate::run::cancel::Cancel;
use crate::run::setup::GlobalOptions;
use crate::ui::report;

/// Returns the name of the recovery script's function that a command calls.
fn function(cmd: &Cmd) -> Option<&str> {
    let script = cmd.argv.get(2).filter(|script| script.contains("cib_has()"))?;
    script.lines().last()?.strip_suffix(" \"$@\"")
}

/// A node on which every action succeeds.
fn survivor(state: &str, objection: &'static str) -> Arc<Scripted> {
    let (machine, done) = (Machine::new(state), Mutex::new(HashSet::new()));
    Arc::new(Scripted::new(move |cmd| {
        let mut done = done.lock().unwrap();
        Ok(match function(cmd) {
            None => machine.answer(cmd),
            Some("objection") => succeeds(objection),
            Some(check) if cmd.effect == Effect::Read => fails(i32::from(!done.contains(check)), ""),
            Some(action) => {
                done.insert(format!("{action}_done"));
                succeeds("")
            }
        })
    }))
}

fn silent(why: TransportError) -> Arc<Scripted> {
    Arc::new(Scripted::new(move |_| Err(why.clone())))
}

fn off() -> Arc<Scripted> {
    silent(TransportError::Unreachable("no route".into()))
}

fn writes(node: &Scripted) -> Vec<Cmd> {
    node.log().into_iter().filter(|cmd| cmd.effect == Effect::Write).collect()
}

fn recover_alone(nodes: &[Arc<Scripted>; 2], name: &str, confirm: &str) -> Result<u8> {
    let state = tempfile::tempdir().unwrap();
    let setup =
        Setup::new(answers(), GlobalOptions { state_dir: Some(state.path().into()), ..GlobalOptions::default() })
            .unwrap();
    let options = Options {
        dry_run: false,
        confirm: Some(confirm.into()),
        vm: None,
        format: report::Format::Text,
        cancel: &Cancel::default(),
        resume: String::new(),
        retry: None,
        sequence: None,
    };
    let node = |at: At| Node { name: setup.names()[at].clone(), transport: nodes[at].clone() };
    run_on(&setup, &Request::Alone { node: name.into(), confirm: None }, &options, &|_, _| Ok(Pair(At::BOTH.map(node))))
}

#[test]
fn either_node_recovers_alone_and_a_second_run_changes_nothing() {
    for (at, name, gone) in [(At::First, "node1", "node2"), (At::Second, "node2", "node1")] {
        let mut nodes = [off(), off()];
        nodes[at] = survivor(WITHOUT_PEER, "");
        assert_eq!(recover_alone(&nodes, name, gone).unwrap(), exit::DONE);
        let called = || writes(&nodes[at]).iter().filter_map(function).collect::<Vec<_>>().join(" ");
        let order =
            "attach_copy start_cluster confirm_off end_hold ban_peer accept_copy admit grant_quorum start_resources";
        assert_eq!(called(), order);
        assert_eq!(writes(&nodes[at])[0].argv[4], "claim");
        assert_eq!(recover_alone(&nodes, name, gone).unwrap(), exit::DONE);
        assert_eq!((called().as_str(), writes(&nodes[at.peer()])), (order, Vec::new()));
    }
}

#[test]
fn a_survivor_whose_cluster_is_at_work_gets_a_shorter_plan() {
    let view =
        crate::pair::cluster::ClusterView { dc: Some("node1".to_owned()), quorum: true, nodes: Vec::new(), ..view() };
    let status = query(&answers(), [Some(Machine::new(WITHOUT_PEER)), None], &view);
    let node = Node { name: "node1".to_owned(), transport: survivor(WITHOUT_PEER, "") };
    let calls = calls(&alone::propose(&answers(), &status, &node, At::First).unwrap());
    let order = "confirm_off ban_peer accept_copy admit start_resources";
    assert_eq!(calls.iter().filter_map(|call| call.split(' ').nth(1)).collect::<Vec<_>>().join(" "), order);
}

#[test]
fn a_refusal_gives_its_reason_and_changes_nothing() {
    for (nodes, name, reason) in [
        ([survivor(WITHOUT_PEER, ""), off()], "node3", "there is no node node3"),
        ([survivor(WITHOUT_PEER, ""), off()], "node2", "cannot be reached"),
        ([survivor(WITHOUT_PEER, ""), survivor(WITHOUT_PEER, "")], "node1", "it answers over SSH"),
        ([survivor(WITHOUT_PEER, ""), silent(TransportError::Auth("denied".into()))], "node1", "a machine answers"),
        ([survivor(HEALTHY, ""), off()], "node1", "DRBD is connected"),
        ([survivor(WITHOUT_PEER, "Outdated\n"), off()], "node1", "node1's copy of vm-vm01 is Outdated"),
    ] {
        let error = recover_alone(&nodes, name, "node2").unwrap_err().to_string();
        assert!(error.contains(reason) && nodes.iter().all(|node| writes(node).is_empty()), "{reason}: {error}");
    }
    let nodes = [survivor(WITHOUT_PEER, ""), off()];
    assert_eq!(recover_alone(&nodes, "node1", "node1").unwrap(), exit::USAGE);
    assert_eq!(writes(&nodes[0]), []);
}

/// Each action as `NODE function arguments`.
fn calls(proposal: &Proposal) -> Vec<String> {
    let actions = proposal.steps.iter().flat_map(|step| &step.actions).flat_map(PlannedAction::each);
    let calls = actions.map(|(at, action)| {
        let crate::plan::action::Action::Command(command) = action else { panic!("{action:?}") };
        let cmd = Cmd::write(command.run.clone());
        format!("node{} {} {}", at.index() + 1, function(&cmd).unwrap(), cmd.argv[4..].join(" "))
    });
    calls.collect()
}

fn assert_in_order(proposal: &Proposal, wanted: &[&str]) {
    let calls = calls(proposal);
    let mut rest = calls.iter();
    for call in wanted {
        assert!(rest.any(|made| made == call), "{call}: {calls:#?}");
    }
}

fn keeping(keep: At, machines: [Machine; 2]) -> Result<Proposal, Failure> {
    split_brain::propose(&answers(), &query(&answers(), machines.map(Some), &view()), None, keep)
}

#[test]
fn only_a_vm_on_the_losing_copy_is_stopped_and_that_copy_is_saved_first() {
    let order = [
        "node2 stop_vm hapair-recover-stop-vm01 vm01",
        "node1 snapshot vm-vm01 vm01+split-brain-aaaaaaa0",
        "node1 discard vm-vm01",
        "node2 start_resources vm01",
        "node2 resync vm-vm01",
        "node2 lift hapair-recover-ban-vm01 drbd-fence-by-handler-vm01",
    ];
    assert_in_order(&keeping(At::Second, Machine::split([8, 8])).unwrap(), &order);
    let in_use = keeping(At::First, Machine::split([8, 8])).unwrap();
    assert!(!calls(&in_use).iter().any(|call| call.contains("stop_vm")));
}

#[test]
fn a_kept_copy_without_changes_still_wins() {
    assert_in_order(&keeping(At::First, Machine::split([0, 8])).unwrap(), &["node2 discard vm-vm01 0"]);
}

#[test]
fn a_resync_that_has_begun_is_finished_in_the_same_direction() {
    let begun = || [HEALTHY; 2].map(|state| Machine { notes: "split-brain-vm-vm01 node2\n", ..Machine::new(state) });
    let proposal = keeping(At::Second, begun()).unwrap();
    assert_in_order(&proposal, &["node2 resync vm-vm01", "node1 finish vm-vm01", "node2 finish vm-vm01"]);
    assert!(!calls(&proposal).iter().any(|call| call.contains("discard") || call.contains("stop_vm")));
    assert_eq!(keeping(At::First, begun()).unwrap_err().next, "finish it with --keep node2");
    assert_eq!(keeping(At::First, [HEALTHY; 2].map(Machine::new)).unwrap_err().what, "no mirror has a split brain");
    assert!(split_brain::check_vm(&answers(), Some("other")).is_err());
}

#[test]
fn a_shared_file_system_is_unmounted_by_whatever_mounted_it() {
    use crate::answers::Start;
    let propose = |start| {
        let mut answers = shared::answers();
        answers.storage.start = start;
        let state = "version: 8.4.11\n 0: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown C\n oos:8";
        let nodes = ["A1", "B1"].map(|id| Ok(shared::node(&format!("{state}\n=== gi\n{id}:10:0:0\n"), shared::MOUNTS)));
        split_brain::propose(&answers, &ClusterStatus::evaluate(&answers, nodes), None, At::Second).unwrap()
    };
    let (stop, discard) = ("node2 stop_vm hapair-recover-stop-vm01 vm01", "node1 discard r0");
    let ban = "node2 ban hapair-recover-ban-drbd-r0-clone drbd-r0-clone node1 Promoted";
    assert_in_order(&propose(Start::Cluster), &[stop, ban, discard, "node2 await_host fs-r0 node1"]);
    assert_in_order(&propose(Start::Script), &[stop, "node1 demote r0 /drbd0", discard, "node1 mount_shared /drbd0"]);
}
