//! Which commands run for a VM, on which node, and what is refused.

use super::*;
use crate::node::Output;
use crate::pair::drbd;
use crate::plan::PlannedAction;
use crate::plan::operation::Library;
use crate::plan::template::Templates;

const RUNNING: &str = include_str!("../../../tests/crm_mon/running.xml");

fn disk(drbd_of_first: &str, volumes: &str) -> Disks {
    let pool =
        "installed=yes\nvolume=pool|10737418240|twi-aotz--||3.93|10.1\nvolume=vm-web|1077936128|Vwi-aotz--||1|\n";
    let lvm = |more: &str| Lvm::parse(&Output { stdout: format!("{pool}{more}").into(), ..Output::default() });
    let device = |roles: &str| {
        drbd::proc(&format!(" 1: cs:Connected ro:{roles} ds:UpToDate/UpToDate C r-----\n")).minor(1).cloned()
    };
    let other: Vec<&str> = drbd_of_first.split('/').rev().collect();
    Disks {
        minor: 1,
        volumes: vec![0],
        drbd: [vec![device(drbd_of_first)], vec![device(&other.join("/"))]],
        lvm: [lvm(""), lvm(volumes)],
    }
}

fn found(disks: Option<Disks>, state: &str) -> VmState<'static> {
    let view = ClusterView::parse(RUNNING).expect("crm_mon's");
    let mut vm = view.resources.iter().find(|resource| resource.clone.is_none()).expect("a resource").clone();
    vm.id = "web".to_owned();
    vm.nodes = if state == "off" { Vec::new() } else { vec![state.to_owned()] };
    vm.target = (state == "off").then(|| "Stopped".to_owned());
    let view = ClusterView { resources: vec![vm], ..view };
    VmState {
        name: "web",
        nodes: ["node1", "node2"],
        view,
        cluster_node: At::First,
        absent: None,
        keep_reserve: true,
        kvm: true,
        shutdown_timeout: 200,
        disks,
    }
}

/// The title and the nodes of each planned action, or the reason for the refusal.
fn plan(found: &VmState<'_>, operation: &VmOperation) -> Result<Vec<String>, String> {
    let invocation = found.prepare(operation).map_err(|refusal| format!("{}; {}", refusal.what, refusal.next))?;
    let plan =
        Library::load(None).unwrap().render(&invocation, &Templates::load(None).unwrap(), found.nodes).unwrap().plan;
    let words = |action: &PlannedAction| {
        let nodes: Vec<usize> = action.each().map(|(at, _)| at.index() + 1).collect();
        format!("{nodes:?} {}", action.any().expect("an instance").title())
    };
    Ok(plan.steps[0].actions.iter().map(words).collect())
}

#[test]
fn power_is_cut_where_the_guest_runs_and_only_while_the_cluster_follows() {
    let [running, off] = ["node2", "off"].map(|state| found(None, state));
    let (reset, start) = (VmOperation::Restart { force: true }, plan(&off, &VmOperation::Start).expect("a plan"));
    let cut = [
        "[2] keep the cluster from asking web to shut down",
        "[1] tell the cluster to keep web off",
        "[2] cut the power of web",
        "[1] shut web down",
    ]
    .map(String::from);
    assert_eq!(plan(&running, &VmOperation::PowerOff), Ok(cut.to_vec()));
    assert_eq!(plan(&running, &reset), Ok([&cut[..], &start].concat()));
    assert_eq!(plan(&running, &VmOperation::Restart { force: false }), Ok([&cut[3..], &start].concat()));
    assert_eq!(plan(&off, &reset), Ok(start));
    assert!(plan(&off, &VmOperation::PowerOff).is_ok_and(|steps| !steps.contains(&cut[2])));
    let mut stopping = found(None, "node2");
    stopping.view.resources[0].target = Some("Stopped".to_owned());
    assert_eq!(
        plan(&stopping, &VmOperation::PowerOff),
        Ok(vec![cut[0].clone(), cut[2].clone()]),
        "a restart may follow"
    );
    let away = VmState { absent: Some(At::Second), ..found(None, "node2") };
    assert!(plan(&away, &VmOperation::PowerOff).is_err_and(|why| why.contains("can't be reached")));
    let mut unmanaged = running;
    unmanaged.view.resources[0].managed = false;
    for operation in [VmOperation::PowerOff, VmOperation::Restart { force: false }] {
        assert!(plan(&unmanaged, &operation).is_err_and(|why| why.contains("does not manage")));
    }
}

#[test]
fn a_snapshot_is_taken_where_the_vm_does_not_run() {
    let on_first = found(Some(disk("Primary/Secondary", "")), "node1");
    let operation = VmOperation::Snapshot("old".to_owned());
    assert_eq!(plan(&on_first, &operation), Ok(vec!["[2] snapshot web+old on node2".to_owned()]));
    let again = found(Some(disk("Primary/Secondary", "volume=web+old|1077936128|Vri---tz-k||1|\n")), "node1");
    assert!(plan(&again, &operation).is_err_and(|why| why.contains("already has a snapshot old, on node2")));
    assert_eq!(
        plan(&again, &VmOperation::RemoveSnapshot("old".to_owned())),
        Ok(vec!["[2] remove web+old on node2".to_owned()])
    );
    assert!(plan(&found(None, "node1"), &operation).is_err_and(|why| why.contains("a mirror for each VM")));
    let mut full = disk("Primary/Secondary", "");
    full.lvm[1].volumes[0].used = 90;
    assert!(plan(&VmState { keep_reserve: false, ..found(Some(full.clone()), "node1") }, &operation).is_ok());
    assert!(plan(&found(Some(full), "node1"), &operation).is_err_and(|why| why.contains("90 % full")));
}

#[test]
fn a_snapshot_is_refused_if_it_could_grow_into_the_room_of_the_disks() {
    // An almost empty pool of 10 GiB, with disks of 8 GiB in total. The 1 GiB disk of `web` is fully allocated.
    let with = |snapshots: &[&str], label: &str, keep_reserve| {
        let snapshots: String =
            snapshots.iter().map(|it| format!("volume={it}|1077936128|Vwi-a-tz--||100|\n")).collect();
        let mut disks = disk("Primary/Secondary", &format!("volume=vm-db|7516192768|Vwi-aotz--||0|\n{snapshots}"));
        disks.lvm[1].volumes[1].used = 100;
        plan(&VmState { keep_reserve, ..found(Some(disks), "node1") }, &VmOperation::Snapshot(label.to_owned()))
    };
    assert!(with(&[], "new", true).is_ok());
    for other in ["web+old", "db+old", "db+old+volume_1"] {
        assert!(with(&[other], "new", true).is_err_and(|why| why.contains("not reserved for disks")), "{other}");
    }
    assert!(with(&["web+old"], "new", false).is_ok());
    // Scheduled snapshots and backup snapshots are removed when space runs out, so they neither need nor use a
    // reservation.
    assert!(with(&["web+old"], "auto-2027-01-01-0000", true).is_ok());
    assert!(with(&["web+auto-2027-01-01-0000", "_backup+web+0+7"], "new", true).is_ok());
}

#[test]
fn a_vm_has_at_most_ten_snapshots_beside_the_scheduled_ones() {
    let with = |count: usize, label: &str| {
        let volumes: String = (0..count).map(|it| format!("volume=web+{it}|1077936128|Vwi-a-tz--||1|\n")).collect();
        plan(&found(Some(disk("Primary/Secondary", &volumes)), "node1"), &VmOperation::Snapshot(label.to_owned()))
    };
    assert!(with(9, "new").is_ok() && with(10, "auto-2027-01-01-0000").is_ok());
    assert!(with(10, "new").is_err_and(|why| why.contains("has 10 snapshots")));
}

#[test]
fn a_disk_is_rolled_back_on_the_node_with_its_snapshot_while_the_vm_is_off() {
    let there = || Some(disk("Secondary/Secondary", "volume=web+old|1077936128|Vri---tz-k||1|\n"));
    let operation = VmOperation::Rollback("old".to_owned());
    assert!(plan(&found(there(), "node1"), &operation).is_err_and(|why| why.ends_with("hapair vm stop web")));
    let steps = plan(&found(there(), "off"), &operation).expect("a plan");
    assert_eq!(
        steps.iter().map(|step| &step[..step.find(' ').unwrap()]).collect::<Vec<_>>(),
        ["[1,", "[1,", "[2]", "[1,"]
    );
    assert!(
        plan(&found(there(), "off"), &VmOperation::Rollback("new".to_owned()))
            .is_err_and(|why| why.contains("its snapshots: old"))
    );
    let grown = Some(disk("Secondary/Secondary", "volume=web+old|1073741824|Vri---tz-k||1|\n"));
    assert!(plan(&found(grown, "off"), &operation).is_err_and(|why| why.contains("has grown since old")));
}

#[test]
fn a_disk_grows_and_never_shrinks() {
    let found = found(Some(disk("Secondary/Primary", "")), "node2");
    let steps = plan(&found, &VmOperation::Grow(0, 2048)).expect("a plan");
    assert!(steps[0].starts_with("[1, 2]") && steps[1].starts_with("[2] let DRBD"), "{steps:?}");
    assert!(plan(&found, &VmOperation::Grow(0, 512)).is_err_and(|why| why.contains("can't shrink")));
    assert!(plan(&found, &VmOperation::Grow(0, 9 << 10)).is_err_and(|why| why.contains("at most 80 %")));
    assert!(plan(&found, &VmOperation::Grow(1, 2048)).is_err_and(|why| why.contains("has no disk 2")));
}

#[test]
fn a_move_that_cannot_succeed_is_refused() {
    let operation = VmOperation::Move(At::Second);
    assert_eq!(plan(&found(None, "node1"), &operation), Ok(vec!["[1] move web to node2".to_owned()]));
    assert!(plan(&found(None, "off"), &operation).is_err_and(|why| why.ends_with("hapair vm start web")));
    let mut cut = disk("Primary/Secondary", "");
    cut.drbd[0][0] =
        drbd::proc(" 1: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n").minor(1).cloned();
    assert!(plan(&found(Some(cut), "node1"), &operation).is_err_and(|why| why.contains("is WFConnection")));
    let mut alone = found(None, "node1");
    alone.view.nodes.iter_mut().for_each(|node| node.standby = node.name == "node2");
    assert!(plan(&alone, &operation).is_err_and(|why| why.contains("node2 can't take a VM now: it is standby")));
}

#[test]
fn one_good_copy_is_enough_for_a_move() {
    for (connection, copies, accepted) in [
        ("Connected", "Diskless/UpToDate", true),
        ("SyncSource", "UpToDate/Inconsistent", true),
        ("PausedSyncT", "Inconsistent/UpToDate", true),
        ("VerifyS", "UpToDate/UpToDate", true),
        ("WFBitMapS", "UpToDate/Outdated", false),
        ("Connected", "Diskless/Inconsistent", false),
    ] {
        let mut disks = disk("Primary/Secondary", "");
        disks.drbd[0][0] =
            drbd::proc(&format!(" 1: cs:{connection} ro:Primary/Secondary ds:{copies} C\n")).minor(1).cloned();
        assert_eq!(
            plan(&found(Some(disks), "node1"), &VmOperation::Move(At::Second)).is_ok(),
            accepted,
            "{connection} {copies}"
        );
    }
}

#[test]
fn a_ban_of_the_fence_handler_is_never_offered_for_removal() {
    let mut banned = found(Some(disk("Primary/Secondary", "")), "node1");
    let [id, resource, node] = ["drbd-fence-by-handler-web", "web", "node2"].map(str::to_owned);
    banned.view.bans.push(crate::pair::cluster::BanView { id, resource, node, ..Default::default() });
    let why = plan(&banned, &VmOperation::Move(At::Second)).expect_err("refused");
    assert!(why.contains("may be old") && !why.contains("--clear"), "{why}");
}

#[test]
fn a_running_vm_is_left_alone_while_a_pool_is_full() {
    let mut full = disk("Primary/Secondary", "");
    full.lvm[1].volumes[0].attributes = "twi-aotzD-".to_owned();
    for operation in [VmOperation::Stop, VmOperation::Move(At::Second)] {
        assert!(
            plan(&found(Some(full.clone()), "node1"), &operation)
                .is_err_and(|why| why.contains("pool on node2 is full"))
        );
    }
    assert!(plan(&found(Some(full), "off"), &VmOperation::Stop).is_ok());
}
