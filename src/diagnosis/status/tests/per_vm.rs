//! Tests of a KVM pair with one mirror per VM, from the nodes' command output to the evaluated status.

use std::sync::Arc;

use super::*;
use crate::answers::{Accelerator, HypervisorKind, Layout};
use crate::node::scripted::{Scripted, fails, succeeds};
use crate::node::{Cmd, Node};
use crate::pair::cluster::scheduler::Forecast;

/// The loss of node1, which runs vm01 and vm02. The probe of vm02 on node2 has returned "not installed".
const FORECASTS: [&str; 2] = [
    include_str!("../../../../tests/crm_simulate/pacemaker-2.1.5.txt"),
    include_str!("../../../../tests/crm_simulate/pacemaker-3.0.0.txt"),
];
pub(crate) const HEALTHY: &str = "Connected ro:Primary/Secondary ds:UpToDate/UpToDate";
pub(crate) const WITHOUT_PEER: &str = "WFConnection ro:Secondary/Unknown ds:Consistent/DUnknown";

pub(crate) fn answers() -> Answers {
    let mut answers = super::answers();
    answers.storage.layout = Layout::DrbdPerVm;
    answers.hypervisor.kind = HypervisorKind::Kvm;
    answers.hypervisor.accelerator = Accelerator::Tcg;
    answers
}

/// The simulated command output of a node.
#[derive(Clone)]
pub(crate) struct Machine {
    pub(crate) mirrors: String,
    pub(crate) forecast: Output,
    pub(crate) guests: Output,
    pub(crate) notes: &'static str,
}

impl Machine {
    /// A node with vm01's mirror in `state`.
    pub(crate) fn new(state: &str) -> Self {
        Self::with(state, 0, "")
    }

    pub(crate) fn with(state: &str, changed_kib: u64, detail: &str) -> Self {
        Self {
            mirrors: format!(
                "version: 8.4.11\n 1: cs:{state} C r-----\n oos:{changed_kib}\n=== volumes\n1 vm-vm01 {detail}\n"
            ),
            forecast: succeeds(FORECASTS[0]),
            guests: domain(1, 1),
            notes: "",
        }
    }

    /// Both sides of a split brain.
    pub(crate) fn split(changed_kib: [u64; 2]) -> [Self; 2] {
        let state = "StandAlone ro:Secondary/Unknown ds:UpToDate/DUnknown";
        [0, 1].map(|at| Self::with(state, changed_kib[at], &format!("AAAAAAA{at}00000000:10:0:0:1:1")))
    }

    pub(crate) fn answer(&self, cmd: &Cmd) -> Output {
        let line = cmd.argv.join(" ");
        let outputs = [
            ("=== volumes", succeeds(&*self.mirrors)),
            ("crm_simulate", self.forecast.clone()),
            ("domstats", self.guests.clone()),
            ("forced-stop", succeeds(self.notes)),
            ("kvm_", succeeds("none\n")),
            ("cibadmin -Q -o configuration", succeeds(CIB)),
            ("fencing", succeeds(proved(CIB))),
        ];
        outputs.into_iter().find(|(marker, _)| line.contains(marker)).map(|(_, output)| output).unwrap_or_default()
    }
}

fn domain(state: u8, reason: u8) -> Output {
    succeeds(format!("Domain: 'vm01'\n  state.state={state}\n  state.reason={reason}\n\n"))
}

/// The status of a pair of these machines; `None` stands for a machine that is off.
pub(crate) fn query(answers: &Answers, machines: [Option<Machine>; 2], view: &ClusterView) -> ClusterStatus {
    let nodes = machines.map(|machine| {
        let machine = machine.ok_or(TransportError::Unreachable("off".into()))?;
        let scripted = Arc::new(Scripted::new(move |cmd| Ok(machine.answer(cmd))));
        let node = Node { name: String::new(), transport: scripted.clone() };
        let status = NodeStatus::query(answers, &Pair([node.clone(), node]), At::First)?;
        assert_eq!(scripted.trips(), 1);
        Ok(NodeStatus { cluster: Ok(view.clone()), ..status })
    });
    ClusterStatus::evaluate(answers, nodes)
}

fn pair(first: Machine, second: Machine) -> ClusterStatus {
    query(&answers(), [Some(first), Some(second)], &view())
}

/// For each root cause, the first remedy command that is not read-only.
fn advice(status: &ClusterStatus) -> Vec<String> {
    let runnable = |remedy: &&problem::Remedy| !remedy.risk.contains("read-only") && !remedy.on.contains("console");
    let first = status.causes().filter_map(|problem| problem.remedies.iter().find(runnable));
    first.map(|remedy| format!("{}: {}", remedy.on, remedy.command)).collect()
}

fn handler_ban(node: &str) -> Vec<BanView> {
    let id = "drbd-fence-by-handler-vm01".into();
    vec![BanView { id, resource: "vm01".into(), node: node.into(), weight: -1_000_000 }]
}

#[test]
fn a_pair_with_emulated_guests_is_healthy_with_and_without_vms() {
    let status = pair(Machine::new(HEALTHY), Machine::new(HEALTHY));
    assert_eq!(names(&status), [""; 0]);
    assert_eq!(status.nodes[0].as_ref().unwrap().hypervisor, "qemu");
    assert_eq!((&status.vms[0].bound, status.losses[0].obstacles.len()), (&None, 0));
    assert_eq!(status.losses[0].would_start, ["vm01"]);
    let empty = Some(Machine { mirrors: "=== volumes\n".into(), ..Machine::new(HEALTHY) });
    let mut without = view();
    without.resources.retain(|resource| resource.id != "vm01");
    let status = query(&Answers { vms: Vec::new(), ..answers() }, [empty.clone(), empty], &without);
    assert_eq!(names(&status), [""; 0]);
}

#[test]
fn a_vm_that_the_answers_lack_counts_all_the_same() {
    let nodes = [Some(Machine::new(HEALTHY)), Some(Machine::new(HEALTHY))];
    let status = query(&Answers { vms: Vec::new(), ..answers() }, nodes, &view());
    assert_eq!(names(&status), [""; 0]);
    assert_eq!(status.losses[0].would_start, ["vm01"]);
    assert_eq!(status.mirrors[0].vms, ["vm01"]);
}

#[test]
fn the_scheduler_decides_whether_a_vm_would_be_taken_over() {
    for xml in FORECASTS {
        let forecast = Forecast::parse(&succeeds(xml)).unwrap();
        assert!(forecast.runs("vm01", "node2") && !forecast.runs("vm02", "node2") && !forecast.runs("vm01", "node1"));
    }
    for forecast in [succeeds(FORECASTS[1].replace("vm01", "other").replace("vm02", "vm01")), fails(105, "no CIB")] {
        let status = pair(Machine::new(HEALTHY), Machine { forecast, ..Machine::new(HEALTHY) });
        assert_eq!(names(&status), ["vm-no-failover"]);
        assert_eq!(advice(&status), ["node2: crm_resource --refresh -r vm01 -N node2"]);
        assert!(status.vms[0].bound.is_some() && status.losses[0].would_start.is_empty());
    }
}

#[test]
fn a_disconnected_copy_is_not_trusted_though_it_says_up_to_date() {
    let cut = || Machine::new("WFConnection ro:Secondary/Unknown ds:UpToDate/DUnknown");
    let status = pair(cut(), cut());
    assert_eq!(causes(&status), ["disconnected"]);
    assert!(status.vms[0].bound.is_some() && status.losses[0].would_start.is_empty());
    let status = pair(cut(), Machine::new("StandAlone ro:Secondary/Unknown ds:Outdated/DUnknown"));
    assert_eq!(advice(&status), ["node2: drbdadm connect vm-vm01"]);
}

#[test]
fn a_resync_is_one_problem_that_allows_a_move_but_no_failover() {
    let machines = [
        "SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent",
        "SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate",
    ]
    .map(|state| Some(Machine::new(state)));
    let status = query(&answers(), machines.clone(), &view());
    assert_eq!((names(&status), status.problems[0].node.as_deref()), (vec!["resync"], Some("node2")));
    assert!(status.vms[0].bound.is_none() && status.losses[0].would_start.is_empty());
    let banned = query(&answers(), machines, &ClusterView { bans: handler_ban("node2"), ..view() });
    assert_eq!(names(&banned), ["resync"]);
    assert!(banned.vms[0].bound.is_some() && advice(&banned).is_empty());
}

#[test]
fn the_same_disk_is_attached_and_a_new_one_is_installed() {
    for (detail, command) in [
        ("A0:0:0:0:1:1", "node1: drbdadm attach vm-vm01"),
        ("inactive", "node1: vgchange -a n hapair; hapair-mirrors"),
        ("", "here: hapair node replace-disk node1 --answers FILE"),
    ] {
        let detached = Machine::with("Connected ro:Primary/Secondary ds:Diskless/UpToDate", 0, detail);
        let status = pair(detached, Machine::new("Connected ro:Secondary/Primary ds:UpToDate/Diskless"));
        assert_eq!(advice(&status), [command]);
        assert!(status.vms[0].bound.is_none() && status.losses[0].would_start == ["vm01"]);
    }
}

#[test]
fn a_split_brain_offers_the_copy_in_use_first() {
    let [first, second] = Machine::split([8, 4096]);
    let status = pair(first, second);
    assert_eq!(advice(&status), ["here: hapair recover split-brain vm01 --keep node1 --answers FILE"]);
    let problem = &status.problems[0];
    assert!(problem.what.contains("node1 has changed up to 8 KiB, node2 has changed up to 4 MiB"), "{problem:?}");
    assert!(problem.remedies[1].command.contains("--keep node2"));
    assert!(status.vms[0].bound.is_some() && status.losses[0].would_start.is_empty());
    let unfinished =
        pair(Machine { notes: "split-brain-vm-vm01 node2\n", ..Machine::new(HEALTHY) }, Machine::new(HEALTHY));
    assert_eq!(advice(&unfinished), ["here: hapair recover split-brain vm01 --keep node2 --answers FILE"]);
}

#[test]
fn a_lone_node_is_told_to_recover_unless_its_copy_is_known_to_be_old() {
    for quorum in [false, true] {
        let mut view = ClusterView { quorum, ..view() };
        view.nodes[1] = NodeView { name: "node2".into(), unclean: !quorum, ..NodeView::default() };
        view.resources[0].nodes.clear();
        let lone =
            |state: &str, view: &ClusterView| advice(&query(&answers(), [Some(Machine::new(state)), None], view));
        assert_eq!(lone(WITHOUT_PEER, &view), ["here: hapair recover alone node1 --answers FILE"]);
        assert_eq!(lone(&WITHOUT_PEER.replace("Consistent", "Outdated"), &view), [""; 0]);
        view.bans = handler_ban("node1");
        assert_eq!(lone(WITHOUT_PEER, &view), [""; 0]);
    }
}

#[test]
fn the_hypervisor_tells_whether_a_started_guest_runs() {
    let with = |guests| pair(Machine { guests, ..Machine::new(HEALTHY) }, Machine::new(HEALTHY));
    assert_eq!(advice(&with(domain(3, 1))), ["node1: virsh resume vm01"]);
    assert_eq!(with(domain(3, 5)).vms[0].bound.as_deref(), Some("it is paused (I/O error)"));
    assert_eq!(names(&with(domain(6, 1))), ["vm-crashed"]);
    assert_eq!(names(&with(domain(3, 2))), [""; 0], "paused for a migration");
    let hung = with(fails(Output::TIMED_OUT, ""));
    assert!(names(&hung) == ["hypervisor-down"] && hung.vms[0].bound.is_some());
    let list = "Name ID Mem VCPUs State Time(s)\na 1 64 1 -b---- 1.0\nb 2 64 1 --p--- 1.0\nc 3 64 1 ---sc- 1.0\n";
    let faults: Vec<_> =
        guest::parse(HypervisorKind::Xen, &succeeds(list)).unwrap().values().map(|it| it.fault()).collect();
    assert_eq!(faults, [None, Some("paused (reason unknown)".into()), Some("crashed".into())]);
}

#[test]
fn a_node_without_the_kvm_that_its_guests_need_takes_nothing_over() {
    let mut answers = answers();
    answers.hypervisor.accelerator = Accelerator::Kvm;
    let status = query(&answers, [HEALTHY; 2].map(|state| Some(Machine::new(state))), &view());
    assert_eq!(names(&status), ["hypervisor-down"; 2]);
    assert!(status.losses[0].would_start.is_empty());
}

#[test]
fn a_failed_move_and_a_forced_stop_are_explained() {
    let failure = crate::pair::cluster::FailureView {
        resource: "vm01".into(),
        task: "migrate_to".into(),
        reason: "the mirror is not connected".into(),
        ..Default::default()
    };
    let machines = [Machine { notes: "forced-stop-vm01 \n", ..Machine::new(HEALTHY) }, Machine::new(HEALTHY)];
    let status = query(&answers(), machines.map(Some), &ClusterView { failures: vec![failure], ..view() });
    assert_eq!(names(&status), ["action-failed", "vm-forced-stop"]);
    let what = &status.problems[0].what;
    assert!(what.starts_with("vm01 could not move live") && what.contains("the mirror is not connected"), "{what}");
}

#[test]
fn the_clusters_commands_go_to_the_node_where_it_runs() {
    let mut view = view();
    view.nodes[1] = NodeView { name: "node2".into(), standby: true, ..NodeView::default() };
    let mut nodes = query(&answers(), [HEALTHY; 2].map(|state| Some(Machine::new(state))), &view).nodes;
    nodes[1].as_mut().unwrap().cluster = Err("Pacemaker is not running".into());
    let commands = ["node1: crm_standby -D -N node2", "node2: systemctl start corosync pacemaker"];
    assert_eq!(advice(&ClusterStatus::evaluate(&answers(), nodes)), commands);
}

#[test]
fn a_node_that_leaves_and_a_vm_that_moves_need_no_command() {
    let mut view = view();
    view.nodes[0].shutdown = true;
    view.resources[0].role = "Migrating".into();
    let status = query(&answers(), [HEALTHY; 2].map(|state| Some(Machine::new(state))), &view);
    assert_eq!((names(&status), advice(&status)), (vec!["node-offline", "resource-down"], Vec::new()));
}

/// The problems of an otherwise healthy pair with a web page, whose nodes have these notes.
fn problems_with_notes(notes: [&'static str; 2]) -> Vec<String> {
    let answers = Answers {
        web: Some(crate::answers::Web { port: 443, certificate: None, key: None, proxies: Vec::new() }),
        ..answers()
    };
    let status = query(&answers, notes.map(|notes| Some(Machine { notes, ..Machine::new(HEALTHY) })), &view());
    status.problems.into_iter().map(|problem| problem.what).collect()
}

#[test]
fn an_agent_is_missed_only_if_it_has_answered_before_and_the_boot_is_over() {
    let (known, silent) = ("has-agent-vm01 1", "now 2000\nagent-silent-vm01 1100\nqemu-vm01.pid 1000");
    let missed = "vm01 runs on node1, but its guest agent, which used to answer, has been gone for 15 minutes";
    assert_eq!(problems_with_notes([silent, known]), [missed]);
    let (restarted, connected) = ("now 2000\nagent-silent-vm01 1\nqemu-vm01.pid 1900", "now 2000\nqemu-vm01.pid 1");
    for notes in [[silent, ""], [restarted, known], [connected, known], [known, silent]] {
        assert_eq!(problems_with_notes(notes), [""; 0], "{notes:?}");
    }
}

#[test]
fn a_certificate_is_reported_from_three_weeks_before_its_end() {
    let valid = "now 86400\ncertificate-expires 1970-01-24 00:00:00Z";
    for ending in
        ["now 86400\ncertificate-expires 1970-01-22 00:00:00Z", "now 86400\ncertificate-expires 1970-01-01 00:00:00Z"]
    {
        let problems = problems_with_notes([valid, ending]);
        assert!(problems.len() == 1 && problems[0].contains("on node2 is valid only until"), "{problems:?}");
    }
}
