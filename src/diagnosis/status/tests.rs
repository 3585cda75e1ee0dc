use super::node::NodeStatus;
use super::*;
use crate::answers::load::{Secrets, text};
use crate::node::Output;
use crate::pair::cluster::{BanView, FencingView, NodeView, ResourceView};

pub(crate) mod per_vm;
mod remedy;
mod sbd;
mod takeover;
mod witness;

pub(crate) const GOOD: &str = "version: 8.4.11 (api:1/proto:86-101)\n 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n    ns:8 nr:0 dw:8 dr:0 al:1 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n";
pub(crate) const MOUNTS: &str = "none / ext4 rw 0 0\n/dev/drbd0 /drbd0 ocfs2 rw,noatime 0 0\n";
pub(crate) const MEMORY: &str = "total_memory : 8192\nfree_memory : 6000\n";

pub(crate) fn answers() -> Answers {
    let file = include_str!("../../../tests/examples/tutorial.yaml");
    let here = std::path::Path::new("pair.yaml");
    text(file, here, here, &|_| None, Secrets::Leave).unwrap().answers
}

fn output(text: &str) -> Output {
    Output { code: 0, stdout: text.as_bytes().to_vec(), stderr: Vec::new() }
}

pub(crate) const CIB: &str = r#"<configuration><resources><primitive id="fence-node1" class="stonith" type="fence_ipmilan"><instance_attributes id="p"><nvpair id="c" name="ip" value="192.0.2.11"/></instance_attributes></primitive></resources></configuration>"#;

/// A node's fencing record after both nodes have passed the fencing test with this CIB.
pub(crate) fn proved(cib: &str) -> String {
    let configuration = crate::pair::fencing::hash(cib, "i1").unwrap();
    let of = |victim: &str, by: &str| {
        format!("victim={victim}\nby={by}\nmethod=ipmi\ndate=2026-11-20T00:00:00Z\nseconds=24\nold-boot=a\nnew-boot=b\nconfiguration={configuration}\n")
            .lines()
            .map(|line| format!("fencing-{victim}.proved {line}\n"))
            .collect::<String>()
    };
    format!("boot x\nuptime 1\nnow n\ninstall i1\n{}{}", of("node1", "node2"), of("node2", "node1"))
}

/// A healthy node, except for the command outputs in `changed`.
pub(crate) fn node_with(answers: &Answers, changed: &[(&'static str, &str)]) -> NodeStatus {
    let proofs = proved(CIB);
    let usual = [
        ("drbd", GOOD),
        ("mounts", MOUNTS),
        ("hypervisor", "xen\n"),
        ("load", "0.10 0.20 0.30 1/99 1\n"),
        ("memory", MEMORY),
        ("fencing", &proofs),
        ("cib", CIB),
        ("sbd", ""),
    ];
    let outputs = usual.iter().chain(changed).map(|(name, text)| (*name, output(text))).collect();
    NodeStatus { cluster: Ok(view()), ..NodeStatus::parse(answers, &outputs) }
}

pub(crate) fn node(drbd: &str, mounts: &str) -> NodeStatus {
    node_with(&answers(), &[("drbd", drbd), ("mounts", mounts)])
}

/// A healthy pair with its VM on the first node.
pub(crate) fn view() -> ClusterView {
    let nodes = ["node1", "node2"].map(|name| NodeView { name: name.into(), online: true, ..NodeView::default() });
    let resource = |id: &str, agent: &str, nodes: &[&str]| ResourceView {
        id: id.into(),
        agent: agent.into(),
        role: "Started".into(),
        managed: true,
        nodes: nodes.iter().map(|node| (*node).to_owned()).collect(),
        ..ResourceView::default()
    };
    ClusterView {
        dc: Some("node1".into()),
        quorum: true,
        fencing_enabled: true,
        nodes: nodes.to_vec(),
        resources: vec![
            resource(&answers().vms[0].name, "ocf:heartbeat:Xen", &["node1"]),
            resource("fence-node1", "stonith:fence_ipmilan", &["node2"]),
            resource("fence-node2", "stonith:fence_ipmilan", &["node1"]),
        ],
        ..ClusterView::default()
    }
}

fn status(nodes: [Result<NodeStatus, TransportError>; 2]) -> ClusterStatus {
    ClusterStatus::evaluate(&answers(), nodes)
}

fn with_view(change: impl Fn(&mut ClusterView)) -> ClusterStatus {
    let node = || {
        let mut node = node(GOOD, MOUNTS);
        let mut view = view();
        change(&mut view);
        node.cluster = Ok(view);
        Ok(node)
    };
    status([node(), node()])
}

fn names(status: &ClusterStatus) -> Vec<&'static str> {
    status.problems.iter().map(|problem| problem.kind.name()).collect()
}

#[test]
fn a_healthy_pair_has_no_troubles_and_its_vm_can_move() {
    let status = status([Ok(node(GOOD, MOUNTS)), Ok(node(GOOD, MOUNTS))]);
    assert_eq!(names(&status), [""; 0]);
    assert_eq!(status.vms[0].node.as_deref(), Some("node1"));
    assert_eq!(status.vms[0].bound, None);
    assert_eq!(status.losses[0].taken_over, [answers().vms[0].name.clone()]);
    assert_eq!(status.losses[1].taken_over, [""; 0]);
}

#[test]
fn a_cluster_that_is_held_in_standby_is_not_stopped_again() {
    let needs_stop = |change: fn(&mut ClusterView)| {
        let status = with_view(|view| {
            view.resources.iter_mut().for_each(|resource| resource.nodes.clear());
            view.nodes.iter_mut().for_each(|node| node.standby = true);
            change(view);
        });
        status.cluster_to_stop().is_some()
    };
    assert!(!needs_stop(|_| ()));
    assert!(!needs_stop(|view| (view.nodes[1].standby, view.nodes[1].online) = (false, false)));
    assert!(!needs_stop(|view| (view.nodes[1].standby, view.quorum) = (false, false)));
    assert!(needs_stop(|view| view.nodes[1].standby = false));
    assert!(needs_stop(|view| view.nodes[1].pending = true));
    assert!(needs_stop(|view| view.stop_all = true));
    assert!(needs_stop(|view| view.resources[1].nodes.push("node2".into())));
}

#[test]
fn every_drbd_state_has_its_own_name_and_its_own_remedy() {
    for (state, name, command) in [
        ("cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown", "standalone", "drbdadm connect"),
        ("cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown", "disconnected", "drbdadm adjust"),
        ("cs:Connected ro:Primary/Primary ds:Diskless/UpToDate", "diskless", "drbdadm attach"),
        ("cs:Connected ro:Secondary/Primary ds:Outdated/UpToDate", "not-up-to-date", "drbdadm disconnect"),
    ] {
        let sick = node(&format!("version: 8.4.11 (api:1)\n 0: {state} C r-----\n    oos:4096\n"), MOUNTS);
        let status = status([Ok(sick), Ok(node(GOOD, MOUNTS))]);
        let problem = status.problems.iter().find(|problem| problem.kind.name() == name);
        let problem = problem.unwrap_or_else(|| panic!("{state}: {:?}", names(&status)));
        assert!(problem.remedies.iter().any(|remedy| remedy.command.contains(command)), "{problem:?}");
        assert!(problem.remedies.iter().all(|remedy| !remedy.risk.is_empty()));
    }
}

#[test]
fn a_printed_key_is_reported_until_it_is_replaced() {
    let mut public = node(GOOD, MOUNTS);
    public.printed_keys = vec!["/etc/corosync/authkey".to_owned()];
    let status = status([Ok(public), Ok(node(GOOD, MOUNTS))]);
    assert_eq!(names(&status), ["printed-key"]);
    assert!(status.problems[0].what.contains("node1") && status.problems[0].what.contains("/etc/corosync/authkey"));
}

#[test]
fn a_split_brain_is_reported_once_with_its_cost() {
    let apart = |gi: &str| {
        let text = format!(
            "version: 8.4.11 (api:1)\n 0: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n=== gi\n{gi}:1:1:0:0:0:0:0\n"
        );
        Ok(node(&text, MOUNTS))
    };
    let history = "0000000000000010:0000000000000000";
    let status = status([apart(&format!("00000000000000A1:{history}")), apart(&format!("00000000000000B1:{history}"))]);
    assert_eq!(names(&status), ["split-brain"]);
    let costs = status.problems[0]
        .remedies
        .iter()
        .find(|remedy| remedy.command.contains("recover split-brain --keep node1"))
        .unwrap();
    assert!(costs.risk.contains("lost"));
}

#[test]
fn a_resynchronisation_is_a_trouble_but_needs_no_command() {
    let text = "version: 8.4.11 (api:1)\n 0: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n    oos:409600\n\t[>....] sync'ed: 8.7% (400/512)M\n\tfinish: 0:01:04 speed: 10,024 (9,876) K/sec\n";
    let status = status([Ok(node(GOOD, MOUNTS)), Ok(node(text, MOUNTS))]);
    assert_eq!(names(&status), ["resync"]);
    assert!(status.losses[0].obstacles.iter().any(|why| why.contains("Inconsistent")), "{:?}", status.losses);
}

#[test]
fn with_one_node_lost_the_other_one_is_still_reported() {
    let mut left = node(GOOD, MOUNTS);
    let mut seen = view();
    seen.nodes[1].online = false;
    seen.nodes[1].unclean = true;
    left.cluster = Ok(seen);
    let status = status([Ok(left), Err(TransportError::Unreachable("no answer".into()))]);
    assert!(names(&status).starts_with(&["node-unreachable"]));
    let unclean = status.problems.iter().find(|problem| problem.kind.name() == "node-unclean").unwrap();
    let confirm =
        unclean.remedies.iter().find(|remedy| remedy.command.starts_with("hapair recover alone node1")).unwrap();
    assert_eq!(confirm.confirm.as_deref(), Some("node2"));
    assert!(status.losses[1].lost_already);
    assert_eq!(status.vms[0].bound.as_deref(), Some("node2 is UNCLEAN (offline)"));
}

/// The first node of a pair whose second node is inactive.
fn alone(change: impl Fn(&mut crate::pair::cluster::NodeView)) -> NodeStatus {
    let mut left =
        node("version: 8.4.11 (api:1)\n 0: cs:WFConnection ro:Primary/Unknown ds:UpToDate/Outdated C r-----\n", MOUNTS);
    let mut seen = view();
    change(&mut seen.nodes[1]);
    // The device may not run on the node that it switches off.
    seen.resources[1].nodes.clear();
    seen.resources[1].role = "Stopped".into();
    seen.bans = vec![BanView {
        id: "loc-fence-node1".into(),
        resource: "fence-node1".into(),
        node: "node1".into(),
        weight: -1_000_000,
    }];
    left.cluster = Ok(seen);
    left
}

fn causes(status: &ClusterStatus) -> Vec<&'static str> {
    status.causes().map(|problem| problem.kind.name()).collect()
}

#[test]
fn a_node_that_is_off_is_the_one_cause_of_everything_else() {
    let mut left = alone(|node| node.online = false);
    left.links = vec![corosync::Link { number: "0".into(), address: "10.0.0.1".into(), state: "disconnected".into() }];
    let gone = status([Ok(left.clone()), Err(TransportError::Unreachable("no answer".into()))]);
    assert_eq!(causes(&gone), ["node-unreachable"]);
    let cause = problem::Cause { kind: problem::Kind::NodeUnreachable, node: Some("node2".into()), resource: None };
    let follows = gone.problems.iter().filter(|problem| problem.because.as_ref() == Some(&cause));
    let follows: Vec<&str> = follows.map(|problem| problem.kind.name()).collect();
    assert_eq!(follows, ["link-down", "disconnected", "node-offline", "resource-down"]);
    // A node that the cluster can reach but hapair can't is still active, so it causes no other problem.
    left.cluster = Ok(view());
    let ours = status([Ok(left), Err(TransportError::Unreachable("no answer".into()))]);
    assert_eq!(causes(&ours), ["link-down", "node-unreachable"]);
}

#[test]
fn a_broken_cable_is_one_cause_and_explains_only_the_mirrors_that_use_it() {
    let causes = |broken: &[&str]| {
        let mut node = node(&GOOD.replace("Connected", "WFConnection"), MOUNTS);
        let link = |number: &&str| format!("LINK ID {number} udp\nnodeid: 2: disconnected\n");
        node.links = corosync::links(&broken.iter().map(link).collect::<String>());
        let status = status([Ok(node.clone()), Ok(node)]);
        let words = |it: &Problem| {
            it.resource.clone().filter(|_| it.kind.name() == "link-down").unwrap_or(it.kind.name().to_owned())
        };
        status.causes().map(words).collect::<Vec<_>>()
    };
    assert_eq!(causes(&["0"]), ["link 0"]);
    assert_eq!(causes(&["1"]), ["link 1", "disconnected"]);
    assert_eq!(causes(&["0", "1"]), ["link 0", "link 1"]);
    assert_eq!(causes(&[]), ["disconnected"]);
}

#[test]
fn a_node_in_standby_is_the_cause_of_everything_that_it_does_not_run() {
    let down = "version: 8.4.11 (api:1)\n";
    let empty = || {
        let mut empty = node(down, "");
        empty.cluster = alone(|node| node.standby = true).cluster;
        empty
    };
    let pair = status([Ok(alone(|node| node.standby = true)), Ok(empty())]);
    assert_eq!(causes(&pair), ["node-standby"], "{:?}", names(&pair));
    assert!(names(&pair).contains(&"drbd-down") && names(&pair).contains(&"not-mounted"), "{:?}", names(&pair));
    // DRBD that a boot script started stays up in standby: if it is down, there is another reason.
    let mut answers = answers();
    answers.storage.start = crate::answers::Start::Script;
    let script = ClusterStatus::evaluate(&answers, [Ok(alone(|node| node.standby = true)), Ok(empty())]);
    assert!(causes(&script).contains(&"drbd-down"), "{:?}", causes(&script));
}

#[test]
fn a_node_that_boots_is_the_one_cause_of_mirrors_that_are_not_connected_yet() {
    let line = " 0: cs:StandAlone ro:Secondary/Unknown ds:UpToDate/DUnknown r-----\n";
    let mut boots = node(&format!("version: 8.4.11 (api:1)\n{line}"), "");
    boots.cluster = Err("Pacemaker does not run".to_owned());
    let pair = status([Ok(alone(|node| node.online = false)), Ok(boots)]);
    assert_eq!(causes(&pair), ["node-offline"], "{:?}", names(&pair));
    assert!(names(&pair).contains(&"standalone"), "{:?}", names(&pair));
}

#[test]
fn the_view_of_the_side_with_quorum_counts() {
    let mut alone = node(GOOD, MOUNTS);
    alone.cluster = Ok(ClusterView { quorum: false, ..view() });
    let status = status([Ok(alone), Ok(node(GOOD, MOUNTS))]);
    assert!(status.view.unwrap().quorum);
}

#[test]
fn what_an_administrator_left_behind_is_reported() {
    let vm = answers().vms[0].name.clone();
    let status = with_view(|view| {
        view.maintenance = true;
        view.nodes[1].standby = true;
        view.bans = vec![BanView {
            id: "cli-ban-x-on-node2".into(),
            resource: vm.clone(),
            node: "node2".into(),
            weight: -1_000_000,
        }];
    });
    let names = names(&status);
    assert!(["maintenance", "node-standby", "ban-left"].iter().all(|name| names.contains(name)), "{names:?}");
}

#[test]
fn a_constraint_of_drbds_handler_is_reported_only_when_both_sides_are_good() {
    let forbidden = |view: &mut ClusterView| {
        view.bans = vec![BanView {
            id: "drbd-fence-by-handler-r0-drbd-r0-clone".into(),
            resource: "drbd-r0-clone".into(),
            node: "node2".into(),
            weight: -1_000_000,
        }];
    };
    let left = with_view(forbidden);
    assert_eq!(names(&left), ["drbd-fence-left"]);
    assert!(
        left.problems[0].remedies[0].command.contains("rsc_location[@id='drbd-fence-by-handler-r0-drbd-r0-clone']")
    );
    // While one node is lost, the constraint is legitimate.
    let mut view = view();
    forbidden(&mut view);
    let mut alone = node(GOOD, MOUNTS);
    alone.cluster = Ok(view);
    let status = status([Ok(alone), Err(TransportError::Unreachable("off".into()))]);
    assert!(!names(&status).contains(&"drbd-fence-left"), "{:?}", status.problems);
}

#[test]
fn failed_fencing_is_reported_until_a_later_one_succeeds() {
    let event = |status: &str| FencingView {
        target: "node2".into(),
        action: "reboot".into(),
        status: status.into(),
        ..FencingView::default()
    };
    assert_eq!(names(&with_view(|view| view.fencings = vec![event("failed"), event("success")])), ["fencing-failed"]);
    assert_eq!(names(&with_view(|view| view.fencings = vec![event("success"), event("failed")])), [""; 0]);
    assert_eq!(names(&with_view(|view| view.fencing_enabled = false)), ["fencing-off"]);
}

#[test]
fn too_little_memory_for_both_sets_of_vms_is_an_obstacle() {
    let mut small = node(GOOD, MOUNTS);
    small.memory = Some(memory::Memory { total_mib: 512, free_mib: 1 });
    let status = status([Ok(node(GOOD, MOUNTS)), Ok(small)]);
    assert!(status.losses[0].obstacles.iter().any(|why| why.contains("memory")), "{:?}", status.losses);
}

#[test]
fn a_vm_with_unknown_memory_needs_is_reported() {
    let mut answers = answers();
    answers.vms[0].source = crate::answers::VmSource::Config { path: "/srv/vm.cfg".to_owned() };
    let status = ClusterStatus::evaluate(&answers, [Ok(node(GOOD, MOUNTS)), Ok(node(GOOD, MOUNTS))]);
    let reported = format!("it is unknown how much memory {} needs", answers.vms[0].name);
    assert!(status.losses[0].obstacles.iter().any(|why| why.starts_with(&reported)), "{:?}", status.losses);
    assert!(!status.losses[1].obstacles.iter().any(|why| why.contains("unknown")), "{:?}", status.losses);
}

#[test]
fn fencing_that_is_not_proved_in_its_current_configuration_is_a_trouble() {
    let with = |change: &dyn Fn(&mut NodeStatus)| {
        let node = || {
            let mut node = node(GOOD, MOUNTS);
            change(&mut node);
            Ok(node)
        };
        status([node(), node()])
    };
    let sound = with(&|_| {});
    assert!(sound.fencing.proved[1].describe().starts_with(&format!(
        "proved: node2 by node1 on {}, method ipmi, 24 s",
        crate::time::reformat("2026-11-20T00:00:00Z")
    )));
    let changed = with(&|node| node.fencing_configuration = Some("another".to_owned()));
    assert_eq!(names(&changed), ["fencing-not-proved", "fencing-not-proved"]);
    let words = changed.fencing.proved[0].describe();
    assert!(words.contains("was changed since the last proof (node1 by node2 on 2026-11-20"), "{words}");
    let never = with(&|node| node.fencing.proofs.clear());
    assert!(never.problems[0].what.contains("never tried"));
    let skipped = with(&|node| {
        node.fencing.proofs.clear();
        let configuration = node.fencing_configuration.clone().unwrap();
        node.fencing.skipped = Some(crate::pair::fencing::Skipped { date: "2026-11-21".to_owned(), configuration });
    });
    assert!(skipped.problems[1].what.contains("skipped on request on 2026-11-21"));
    assert_eq!(skipped.problems[1].remedies[0].command, "rm /var/lib/hapair/fencing.skipped");
    // A lost node has left a copy of its record on its peer.
    let alone = status([Ok(node(GOOD, MOUNTS)), Err(TransportError::Unreachable("gone".to_owned()))]);
    assert!(alone.fencing.proved.iter().all(|one| one.state == proof::State::Proved));
}

#[test]
fn vms_that_do_not_fit_on_the_other_node_are_a_trouble() {
    let small = |free: u64| {
        let mut node = node(GOOD, MOUNTS);
        node.memory = Some(memory::Memory { total_mib: 2048, free_mib: free });
        Ok(node)
    };
    let needed = status([small(0), small(0)]).vms[0].memory_mib.unwrap();
    // Only the VMs of the peer count: the VM is on the first node.
    assert_eq!(names(&status([small(0), small(needed)])), [""; 0]);
    let short = status([small(0), small(needed - 1)]);
    assert_eq!(names(&short), ["memory-short"]);
    let problem = &short.problems[0];
    assert!(problem.node.as_deref() == Some("node2") && problem.what.contains("if node1 is lost"), "{problem:?}");
    let mut answers = answers();
    answers.hypervisor.kind = crate::answers::HypervisorKind::StandIn;
    assert!(ClusterStatus::evaluate(&answers, [small(0), small(0)]).problems.is_empty());
}

#[test]
fn a_failed_unit_is_reported_without_a_command_that_restarts_it() {
    let list = "corosync.service loaded failed failed Corosync Cluster Engine\nhapair-o2net.service loaded failed failed No answer\n";
    let sick = node_with(&answers(), &[("failed-units", list)]);
    let status = status([Ok(sick), Ok(node(GOOD, MOUNTS))]);
    assert_eq!(names(&status), ["unit-failed", "unit-failed"]);
    let commands: Vec<&str> =
        status.problems.iter().flat_map(|problem| &problem.remedies).map(|remedy| remedy.command.as_str()).collect();
    assert_eq!(commands.len(), 2);
    assert!(commands.iter().all(|command| command.starts_with("systemctl status ")), "{commands:?}");
    assert!(status.problems.iter().all(|problem| problem.node.as_deref() == Some("node1")));
}

#[test]
fn the_last_monitor_of_a_device_is_the_one_where_it_runs() {
    let operation = |node: &str, interval_ms, result: &str| crate::pair::cluster::OperationView {
        resource: "fence-node1".into(),
        node: node.into(),
        task: "monitor".into(),
        result: result.into(),
        interval_ms,
        offset: String::new(),
        changed: "Sun Nov 22 17:52:30 2026".into(),
    };
    let status = with_view(|view| {
        view.operations = vec![operation("node2", 60_000, "ok"), operation("node1", 0, "not running")];
    });
    let device = status.fencing.devices.iter().find(|device| device.id == "fence-node1").unwrap();
    assert_eq!(device.monitor.as_deref(), Some("ok since Sun Nov 22 17:52:30 2026, every 60 s"));
}

#[test]
fn an_unknown_host_key_of_one_node_does_not_hide_the_other_node() {
    let why = TransportError::HostKey("it was changed".into());
    let status = status([Ok(node(GOOD, MOUNTS)), Err(why)]);
    assert!(!status.unreachable());
    assert_eq!(names(&status), ["host-key"]);
    assert_eq!(status.vms[0].node.as_deref(), Some("node1"));
}

#[test]
fn levels_that_end_in_manual_fencing_show_the_command() {
    let mut answers = answers();
    let method = answers.fencing.method.clone();
    answers.fencing.method =
        crate::answers::FencingMethod::Levels { methods: vec![method, crate::answers::FencingMethod::Manual] };
    let status = ClusterStatus::evaluate(&answers, [Ok(node(GOOD, MOUNTS)), Ok(node(GOOD, MOUNTS))]);
    assert!(status.fencing.last_level.unwrap().contains("hapair recover alone SURVIVOR"));
}
