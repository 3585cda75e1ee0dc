//! `hapair undo` on simulated nodes: everything that hapair wrote is removed, the data stays, and a new install finds
//! the data again.

use hapair::command::undo::{pending_actions, undo_plan};
use hapair::exit;
use hapair::plan::undo::Undo;
use hapair::run::engine::Ended;
use hapair::run::journal::Journal;

use super::kill::{matrix, run};
use super::model::{Model, Unit, World};
use super::{folder, installed, plan};

pub fn undo(model: &Model, state: &tempfile::TempDir, until: Option<&str>) -> Undo {
    let lines = Journal::read(state.path(), "xencluster").unwrap();
    undo_plan(&model.pair(), &model.plan, until, &lines).unwrap()
}

/// Removes everything that `undo` is documented to leave behind, so that the rest can be compared with a fresh pair.
fn without_what_stays(world: &World) -> World {
    let mut world = world.clone();
    for machine in &mut world.machines {
        machine.packages.clear();
        machine.units.retain(|_, unit| *unit != Unit::default() && !unit.masked);
        machine.done.clear();
        (machine.key, machine.metadata, machine.xen, machine.module) = (false, false, false, false);
        machine.boots = 0;
        machine.left = false;
        machine.menu.clear();
        machine.adjusted.clear();
        machine.cluster_key.clear();
        machine.records.clear();
        machine.before.clear();
        machine.written.clear();
        // An empty file may remain where there was no file.
        machine.files.retain(|path, file| !path.starts_with("/root/.ssh/") || !file.bytes.is_empty());
        machine.units.remove("drbd.service");
    }
    World {
        synced: false,
        ocfs2: None,
        shared: std::collections::BTreeMap::default(),
        create_md: [0; 2],
        force: 0,
        mkfs: 0,
        reboots: [0; 2],
        ..world
    }
}

#[test]
fn taken_back_to_what_it_was_but_the_data_and_installed_again() {
    let fresh = Model::new(&plan()).world();
    let (model, state) = installed();
    let built = model.world();
    let undo = undo(&model, &state, None);
    let (ended, _) = run(&model, &undo.plan, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { changed }) if changed > 30), "{ended:?}");
    let world = model.world();
    for (is, was) in without_what_stays(&world).machines.iter().zip(&without_what_stays(&fresh).machines) {
        assert_eq!(is.files, was.files);
        assert_eq!(is, was);
    }
    assert!(world.cib.is_empty() && !world.machines.iter().any(|machine| machine.up || machine.mounted));
    // The data is untouched.
    assert_eq!((&world.shared, &world.ocfs2, world.synced), (&built.shared, &built.ocfs2, true));
    assert!(world.machines.iter().all(|machine| machine.metadata && machine.left));
    assert!(undo.left.iter().any(|line| line.contains("stay on /dev/sda3")), "{:?}", undo.left);
    // A second undo has nothing to do.
    assert_eq!(run(&model, &undo.plan, state.path(), None).0, Some(Ended::Done { changed: 0 }));

    let (ended, _) = run(&model, &model.plan, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { .. })), "{ended:?}");
    let again = model.world();
    assert_eq!((again.create_md, again.force, again.mkfs), ([1, 1], 1, 1), "nothing was made over");
    assert_eq!((&again.cib, &again.shared), (&built.cib, &built.shared));
    for (is, was) in again.machines.iter().zip(&built.machines) {
        assert_eq!(is.files, was.files);
    }
}

/// A pair that was installed and undone, after which the user put their own configuration into the VM's folder.
fn with_theirs() -> (Model, tempfile::TempDir) {
    let (model, state) = installed();
    run(&model, &undo(&model, &state, None).plan, state.path(), None);
    put(&model, "theirs\n");
    (model, state)
}

fn put(model: &Model, text: &str) {
    model.world.lock().unwrap().shared.get_mut(CONFIG).unwrap().bytes = text.into();
}

const CONFIG: &str = "/drbd0/xen/vm01/vm01.cfg";

#[test]
fn what_stood_on_the_shared_mount_is_put_back_before_that_goes_and_what_hapair_made_stays() {
    let (model, state) = with_theirs();
    let theirs = model.world().shared;
    for _ in 0..2 {
        run(&model, &model.plan, state.path(), None);
        assert_ne!(model.world().shared[CONFIG], theirs[CONFIG]);
        let undo = undo(&model, &state, None);
        let todo = pending_actions(&model.pair(), &undo.plan).unwrap();
        let back: Vec<_> = todo.iter().filter(|(_, line)| line.contains("/drbd0/xen/")).collect();
        assert_eq!(back, [&("vms".to_owned(), format!("node1: restore what was at {CONFIG} before"))]);
        run(&model, &undo.plan, state.path(), None);
        let world = model.world();
        assert_eq!(world.shared, theirs);
        assert!(world.machines.iter().all(|machine| !machine.mounted && !machine.before.contains_key(CONFIG)));
    }
}

#[test]
fn killed_at_every_event_it_puts_back_what_stood_on_the_shared_mount() {
    let (model, state) = with_theirs();
    run(&model, &model.plan, state.path(), None);
    let line = matrix(&model, &undo(&model, &state, Some("vms")).plan);
    println!("kill matrix of undo with a file of somebody's on the shared mount: {line}");
}

#[test]
fn without_the_shared_mount_what_stood_there_is_left_and_told() {
    let (model, state) = with_theirs();
    run(&model, &model.plan, state.path(), None);
    model.world.lock().unwrap().machines[0].mounted = false;
    let left = undo(&model, &state, None).left;
    let told = format!("/drbd0 is not mounted on node1, so {CONFIG} stays; the original is in");
    assert!(left.iter().any(|line| line.starts_with(&told)), "{left:?}");
    model.world.lock().unwrap().machines[0].mounted = true;
    put(&model, "mine now\n");
    let undo = undo(&model, &state, None);
    assert!(
        undo.left.iter().any(|line| line.starts_with(&format!("{CONFIG} on node1 has been changed"))),
        "{:?}",
        undo.left
    );
    run(&model, &undo.plan, state.path(), None);
    assert_eq!(model.world().shared[CONFIG].bytes, b"mine now\n");
}

#[test]
fn killed_at_every_event_it_goes_on() {
    let (model, state) = installed();
    let line = matrix(&model, &undo(&model, &state, None).plan);
    println!("kill matrix of undo on simulated nodes: {line}");
}

#[test]
fn until_a_step_leaves_the_earlier_ones() {
    let (model, state) = installed();
    let undo = undo(&model, &state, Some("vms"));
    let steps: Vec<&str> = undo.plan.steps.iter().map(|step| step.step.id.as_str()).collect();
    assert_eq!(steps, ["copies", "firewall", "health", "vms"]);
    assert!(!model.world().machines[0].left);
    run(&model, &undo.plan, state.path(), None);
    let world = model.world();
    assert!(world.machines.iter().all(|machine| machine.mounted && machine.primary));
    assert!(!world.cib["resources"].concat().contains("\"vm01\""));
    assert!(world.cib["resources"].concat().contains("drbd-r0-clone"));
}

#[test]
fn a_cluster_that_is_down_is_not_taken_for_an_empty_one() {
    let (model, state) = installed();
    for machine in &mut model.world.lock().unwrap().machines {
        machine.units.get_mut("pacemaker.service").unwrap().active = false;
    }
    let failure = pending_actions(&model.pair(), &undo(&model, &state, Some("vms")).plan).unwrap_err();
    assert_eq!((failure.exit, failure.node.as_deref()), (exit::PREFLIGHT, Some("node1")));
    assert!(failure.what.contains("the VM vm01") && failure.what.contains("does not run"), "{}", failure.what);
    assert!(failure.next.contains("systemctl start"), "{}", failure.next);
    // Undoing a single VM is refused too, because its disk could be deleted next.
    let own = model.plan.of_vm("vm01");
    let lines = Journal::read(state.path(), "xencluster").unwrap();
    let alone = undo_plan(&model.pair(), &own, Some(&own.steps[0].step.id), &lines).unwrap();
    assert_eq!(pending_actions(&model.pair(), &alone.plan).unwrap_err().exit, exit::PREFLIGHT);
    // A full undo removes the whole cluster, so it does not need that check.
    let all = undo(&model, &state, None);
    assert!(pending_actions(&model.pair(), &all.plan).unwrap().iter().any(|(step, _)| step == "messaging"));
}

#[test]
fn a_cluster_that_runs_on_the_second_node_alone_is_emptied_there() {
    let (model, state) = installed();
    model.world.lock().unwrap().machines[0].units.get_mut("pacemaker.service").unwrap().active = false;
    let undo = undo(&model, &state, Some("vms"));
    let todo = pending_actions(&model.pair(), &undo.plan).unwrap();
    assert!(todo.iter().any(|(step, line)| step == "vms" && line.starts_with("node2: remove")), "{todo:?}");
    let (ended, events) = run(&model, &undo.plan, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { .. })), "{events:?}");
    let world = model.world();
    assert!(!world.cib["resources"].concat().contains("\"vm01\""));
    assert!(world.cib["resources"].concat().contains("drbd-r0-clone"));
}

#[test]
fn a_key_that_can_not_be_told_is_left_and_told() {
    let (model, state) = installed();
    model.world.lock().unwrap().machines[0].key = false;
    let told = |until| {
        let left = undo(&model, &state, until).left;
        left.iter().any(|line| line.contains("root@node1 stays in /root/.ssh/authorized_keys on node2"))
    };
    assert!(told(None));
    assert!(!told(Some("vms")), "that step is not taken back");
}

#[test]
fn what_somebody_changed_since_is_left_and_told() {
    let (model, state) = installed();
    model.world.lock().unwrap().machines[1].put("/etc/ocfs2/cluster.conf", b"mine now\n");
    model.world.lock().unwrap().machines[0].files.get_mut("/etc/hosts").unwrap().bytes.extend(b"10.0.0.9\tprinter\n");
    let undo = undo(&model, &state, None);
    assert!(
        undo.left.iter().any(|line| line.contains("/etc/ocfs2/cluster.conf on node2 has been changed")),
        "{:?}",
        undo.left
    );
    run(&model, &undo.plan, state.path(), None);
    let world = model.world();
    assert_eq!(world.machines[1].text("/etc/ocfs2/cluster.conf"), "mine now\n");
    assert!(!world.machines[0].files.contains_key("/etc/ocfs2/cluster.conf"));
    // In a file that others also write to, only hapair's lines are removed.
    let hosts = world.machines[0].text("/etc/hosts");
    assert!(hosts.contains("printer") && !hosts.contains("10.0.0.2"), "{hosts}");
}

#[test]
fn a_workstation_that_took_over_takes_the_cluster_back_too() {
    let (model, _) = installed();
    let elsewhere = folder();
    let undo = undo(&model, &elsewhere, None);
    let (ended, _) = run(&model, &undo.plan, elsewhere.path(), None);
    assert!(matches!(ended, Some(Ended::Done { changed }) if changed > 30), "{ended:?}");
    let world = model.world();
    assert!(world.cib.is_empty());
    for machine in &world.machines {
        assert!(!machine.active("corosync.service") && !machine.active("pacemaker.service") && !machine.up);
    }
}

#[test]
fn one_vm_is_taken_out_and_brought_back_while_the_pair_stays_as_it_is() {
    let (model, state) = installed();
    let built = model.world();
    let own = model.plan.of_vm("vm01");
    let first = own.steps[0].step.id.clone();
    let lines = Journal::read(state.path(), "xencluster").unwrap();
    let undo = undo_plan(&model.pair(), &own, Some(&first), &lines).unwrap();
    let (ended, _) = run(&model, &undo.plan, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { changed }) if changed > 0), "{ended:?}");
    let without = model.world();
    let objects = |world: &World| world.cib.values().flatten().cloned().collect::<Vec<String>>();
    let others: Vec<String> = objects(&built).into_iter().filter(|object| !object.contains("\"vm01")).collect();
    assert!(others.len() < objects(&built).len(), "the pair has no VM");
    assert_eq!(objects(&without), others);
    for (is, was) in without.machines.iter().zip(&built.machines) {
        let mut files = was.files.clone();
        assert!(files.remove("/var/lib/hapair/identity-vm01.conf").is_some());
        assert_eq!((&is.files, is.mounted, is.up), (&files, was.mounted, was.up));
    }

    let (ended, _) = run(&model, &own, state.path(), None);
    assert!(matches!(ended, Some(Ended::Done { changed }) if changed > 0), "{ended:?}");
    assert_eq!(model.world().cib, built.cib);
}
