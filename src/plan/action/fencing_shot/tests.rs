use super::*;
use crate::node::local::Local;
use crate::node::{Output, Transport as _};
use crate::pair::fencing;
use crate::pair::refusal::RefusalKind;
use crate::plan::action::fencing_proof::FencingProof;

pub(in crate::plan::action) const RUNNING: &str = include_str!("../../../../tests/crm_mon/running.xml");
const CIB: &str = r#"<configuration><crm_config/><resources><primitive id="fence-null" class="stonith" type="null"><instance_attributes id="p"><nvpair id="c" name="hostlist" value="node1"/></instance_attributes></primitive></resources><constraints/></configuration>"#;
const DRBD: &str = "version: 8.4.11\n 0: cs:Connected ro:Primary/Primary ds:UpToDate/UpToDate C r-----\n";
const MOUNTS: &str = "/dev/drbd0 /drbd0 ocfs2 rw,noatime 0 0\n";

/// What the nodes report, and what they have recorded.
#[derive(Clone)]
pub(in crate::plan::action) struct Nodes {
    pub(in crate::plan::action) boots: [&'static str; 2],
    pub(in crate::plan::action) uptime: u64,
    pub(in crate::plan::action) kept: [String; 2],
    pub(in crate::plan::action) history: String,
    pub(in crate::plan::action) drbd: [String; 2],
    pub(in crate::plan::action) mounts: [String; 2],
    pub(in crate::plan::action) crm_mon: String,
    pub(in crate::plan::action) cib: String,
    pub(in crate::plan::action) sbd: [String; 2],
}

impl Nodes {
    pub(in crate::plan::action) fn new() -> Self {
        Self {
            boots: ["a1", "b1"],
            uptime: 500,
            kept: [String::new(), String::new()],
            history: "<pacemaker-result/>".to_owned(),
            drbd: [DRBD.to_owned(), DRBD.to_owned()],
            mounts: [MOUNTS.to_owned(), MOUNTS.to_owned()],
            // The sample's VM has another name.
            crm_mon: RUNNING.replace("ocf:pacemaker:Dummy", "ocf:heartbeat:Xen"),
            cib: CIB.to_owned(),
            sbd: ["end\n".to_owned(), "end\n".to_owned()],
        }
    }

    fn outputs(&self, at: At) -> Vec<Output> {
        let index = at.index();
        let (boot, kept) = (self.boots[index], &self.kept[index]);
        let look = format!("boot {boot}\nuptime {}\nnow 2026-11-23T00:00:00Z\ninstall i1\n{kept}", self.uptime);
        [
            look,
            self.crm_mon.clone(),
            self.drbd[index].clone(),
            self.mounts[index].clone(),
            self.cib.clone(),
            self.history.clone(),
            self.sbd[index].clone(),
        ]
        .map(|text| Output { stdout: text.into_bytes(), ..Output::default() })
        .to_vec()
    }

    pub(in crate::plan::action) fn with<T>(&self, f: impl FnOnce(&ProbeOutputs<'_>) -> T) -> T {
        let (first, second) = (self.outputs(At::First), self.outputs(At::Second));
        f(&ProbeOutputs { outputs: [&first, &second], ..ProbeOutputs::NOTHING })
    }

    pub(in crate::plan::action) fn shot(&self) -> State {
        self.with(|seen| shot().evaluate(At::First, seen))
    }

    pub(in crate::plan::action) fn proof(&self) -> State {
        self.with(|seen| proof(false).evaluate(At::First, seen))
    }

    /// Applies the write commands that store records, as the nodes would.
    pub(in crate::plan::action) fn keep(&mut self, orders: &[WriteCommand]) {
        for order in orders.iter().filter(|order| order.cmd.argv.len() == 7) {
            let [name, text, instead] = &order.cmd.argv[4..] else { panic!() };
            let kept = &mut self.kept[order.at];
            let gone = |line: &&str| {
                !line.starts_with(name.as_str()) && (instead.is_empty() || !line.starts_with(instead.as_str()))
            };
            let rest: Vec<String> = kept.lines().filter(gone).map(str::to_owned).collect();
            let lines = text.lines().map(|line| format!("{name} {line}"));
            *kept = rest.into_iter().chain(lines).map(|line| line + "\n").collect();
        }
    }
}

pub(in crate::plan::action) fn trial(skip: bool) -> FencingTrial {
    FencingTrial {
        nodes: ["node1".to_owned(), "node2".to_owned()],
        victim: "node2".to_owned(),
        links: Vec::new(),
        method: "ipmi".to_owned(),
        mount: "/drbd0".to_owned(),
        skip,
        renews: None,
    }
}

pub(in crate::plan::action) fn shot() -> FencingShot {
    FencingShot(trial(false))
}

pub(in crate::plan::action) fn proof(skip: bool) -> FencingProof {
    FencingProof(trial(skip))
}

#[test]
fn a_proof_belongs_to_the_machine_that_was_switched_off() {
    let configuration = fencing::hash(CIB, "i1").unwrap();
    let record = |machine: &str| -> String {
        let fields = format!(
            "victim=node2 by=node1 method=ipmi date=d old-boot=x new-boot=y configuration={configuration} {machine}"
        );
        fields.split_whitespace().map(|field| format!("fencing-node2.proved {field}\n")).collect()
    };
    let shot =
        |survivor: &str, victim: &str| Nodes { kept: [survivor.to_owned(), victim.to_owned()], ..Nodes::new() }.shot();
    let (bound, older) = (record("machine=m1"), record(""));
    assert_eq!(shot(&bound, "machine m1\n"), State::Satisfied);
    assert!(matches!(shot(&bound, &format!("machine m2\n{bound}")), State::Drift(_)));
    assert_eq!(shot("", &format!("machine m1\n{older}")), State::Satisfied);
    assert!(matches!(shot(&older, "machine m2\n"), State::Drift(_)));
}

/// The pair after the fencing commands were generated, before they have had any effect.
fn ordered() -> Nodes {
    let mut nodes = Nodes::new();
    let orders = nodes.with(|seen| shot().writes(At::First, seen)).unwrap();
    assert_eq!(orders.iter().map(|order| order.at).collect::<Vec<_>>(), [At::First, At::Second, At::First]);
    assert!(orders[2].cmd.argv[2].contains("stonith_admin --reboot \"$1\"") && orders[2].cmd.argv[4] == "node2");
    nodes.keep(&orders);
    nodes
}

#[test]
fn fencing_devices_that_the_cluster_starts_by_itself_are_waited_for() {
    let mut nodes = Nodes::new();
    let device = r#"resource_agent="stonith:"#;
    let place = nodes.crm_mon.find(device).unwrap();
    let role = place + nodes.crm_mon[place..].find(r#"role="Started""#).unwrap();
    let running = nodes.crm_mon.clone();
    for word in ["Starting", "Stopped"] {
        nodes.crm_mon = running.clone();
        nodes.crm_mon.replace_range(role..role + 14, &format!("role=\"{word}\""));
        assert!(matches!(nodes.with(|seen| shot().evaluate(At::First, seen)), State::Drift(_)), "{word}");
        let orders = nodes.with(|seen| shot().writes(At::First, seen)).unwrap();
        assert_eq!((orders.len(), orders[0].at), (4, At::First), "{word}");
        assert!(orders[0].cmd.argv[2].contains("crm_resource --wait"), "{:?}", orders[0]);
    }
    // The cluster gives up on a blocked device.
    let blocked = nodes.crm_mon.find(r#"role="Stopped""#).unwrap();
    let flag = blocked + nodes.crm_mon[blocked..].find(r#"blocked="false""#).unwrap();
    nodes.crm_mon.replace_range(flag..flag + 15, r#"blocked="true""#);
    assert!(matches!(nodes.with(|seen| shot().evaluate(At::First, seen)), State::Unknown(_)));
}

/// Adds what the script records before it requests the fencing.
pub(in crate::plan::action) fn at_the_order(nodes: &mut Nodes) {
    nodes.kept[0].push_str("fencing-node2.trying ordered=yes\n");
}

pub(in crate::plan::action) fn fenced(nodes: &mut Nodes) {
    nodes.boots[1] = "b2";
    nodes.history = "<r><fence_event status=\"success\" action=\"reboot\" target=\"node2\" completed=\"2026-11-23 00:01:00Z\"/></r>".to_owned();
}

#[test]
fn the_sign_of_the_victims_return_is_its_mount() {
    assert!(FencingShot(FencingTrial { mount: String::new(), ..trial(false) }).readiness_probe().is_none());
    let (at, sign) = shot().readiness_probe().unwrap();
    assert_eq!(at, At::Second);
    let there = |mount: &str, kind: &str| {
        let script = sign.argv[2].replace("ocfs2", kind);
        Local::new().exec(&Cmd::read_sh(&script, [mount.to_owned()])).unwrap().ok()
    };
    assert!(there("/proc", "proc") && !there("/proc", "ocfs2") && !there("/drbd0", "ocfs2"));
}

#[test]
fn from_the_first_check_to_the_record_on_both_nodes() {
    let State::Drift(change) = Nodes::new().shot() else { panic!("{:?}", Nodes::new().shot()) };
    assert_eq!(change.risk, Risk::Reboots);
    assert!(matches!(Nodes::new().proof(), State::Unknown(_)));
    let mut nodes = ordered();
    assert!(matches!(nodes.shot(), State::Drift(_)), "nothing happened yet");
    fenced(&mut nodes);
    nodes.drbd = [
        "version: 8.4.11\n 0: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C r-----\n".to_owned(),
        String::new(),
    ];
    nodes.mounts[1] = String::new();
    let State::Drift(change) = nodes.shot() else { panic!("{:?}", nodes.shot()) };
    for part in [
        "DRBD on node1 is WFConnection",
        "DRBD on node2 is - and was Primary/Primary",
        "/drbd0 is not yet mounted again on node2",
    ] {
        assert!(change.summary.contains(part), "{part}: {}", change.summary);
    }
    // A run that was killed here has no commands left to run, because the node was already fenced.
    assert_eq!(nodes.with(|seen| shot().writes(At::First, seen)).unwrap().len(), 0);
    (nodes.drbd, nodes.mounts) = (Nodes::new().drbd, Nodes::new().mounts);
    assert_eq!(nodes.shot(), State::Satisfied);
    nodes.kept[0].push_str("fencing-node2.trying seconds=24\n");
    let State::Drift(change) = nodes.proof() else { panic!("{:?}", nodes.proof()) };
    assert!(
        change.summary.contains("node2 by node1")
            && change.summary.contains("24 s")
            && change.summary.contains("boot id b1 became b2"),
        "{}",
        change.summary
    );
    let orders = nodes.with(|seen| proof(false).writes(At::First, seen)).unwrap();
    nodes.keep(&orders[..1]);
    assert!(matches!(nodes.proof(), State::Drift(_)), "only one has recorded it");
    nodes.keep(&orders);
    assert_eq!((nodes.shot(), nodes.proof()), (State::Satisfied, State::Satisfied));
    assert!(!nodes.kept[0].contains("trying") && !nodes.kept[1].contains("trying"));
    // Later boots don't invalidate the proof, but a different fencing configuration does.
    nodes.boots = ["a9", "b9"];
    assert_eq!(nodes.shot(), State::Satisfied);
    nodes.cib = CIB.replace("value=\"node1\"", "value=\"node7\"");
    assert!(matches!(nodes.shot(), State::Drift(_)));
}

#[test]
fn the_wrong_machine_is_named() {
    let mut nodes = ordered();
    nodes.boots[0] = "a2";
    // The run was interrupted before fencing was requested, so the reboot had another cause.
    assert!(matches!(nodes.shot(), State::Drift(_)), "{:?}", nodes.shot());
    at_the_order(&mut nodes);
    let State::Refused(refusal) = nodes.shot() else { panic!("{:?}", nodes.shot()) };
    assert_eq!(refusal.kind, RefusalKind::Failed);
    assert!(refusal.what.starts_with("the fencing device of node2 switches node1 off"), "{}", refusal.what);
    nodes.boots[1] = "b2";
    let State::Refused(refusal) = nodes.shot() else { panic!("{:?}", nodes.shot()) };
    assert!(refusal.what.contains("both were rebooted"), "{}", refusal.what);
    // Fencing that was shown not to work can't be skipped.
    let skipping = FencingShot(trial(true));
    assert!(matches!(nodes.with(|seen| skipping.evaluate(At::First, seen)), State::Refused(_)));
    assert!(matches!(nodes.with(|seen| proof(true).evaluate(At::First, seen)), State::Unknown(_)));
    // Reported before the cluster is back.
    nodes.cib = String::new();
    nodes.crm_mon = String::new();
    assert!(matches!(nodes.shot(), State::Refused(_)), "{:?}", nodes.shot());
}

#[test]
fn a_victim_that_keeps_running_although_the_cluster_reported_success_is_reported() {
    let mut nodes = ordered();
    at_the_order(&mut nodes);
    fenced(&mut nodes);
    nodes.boots[1] = "b1";
    nodes.kept[0].push_str("fencing-node2.trying seconds=20\n");
    // The victim may still be going down.
    nodes.uptime = 500 + 20 + 119;
    assert!(!matches!(nodes.shot(), State::Refused(_)), "{:?}", nodes.shot());
    nodes.uptime += 1;
    let told = |nodes: &Nodes| {
        let State::Refused(refusal) = nodes.shot() else { panic!("{:?}", nodes.shot()) };
        assert_eq!(refusal.kind, RefusalKind::Failed);
        assert!(
            refusal.what.starts_with("the fencing device of node2 switches some other machine off, or none")
                && refusal.what.contains("120 s later node2 answers")
                && refusal.next.contains("its own BMC"),
            "{refusal:?}"
        );
    };
    told(&nodes);
    assert!(matches!(nodes.proof(), State::Unknown(_)));
    // Fencing that was shown not to work can't be skipped.
    let skipping = FencingShot(trial(true));
    assert!(matches!(nodes.with(|seen| skipping.evaluate(At::First, seen)), State::Refused(_)));
    // A run that was killed before the fencing command returned has no record of its duration.
    let mut killed = nodes.clone();
    killed.kept[0] = killed.kept[0].replace("fencing-node2.trying seconds=20\n", "");
    assert!(!matches!(killed.shot(), State::Refused(_)));
    // The refusal does not apply to a different fencing configuration, or to a request that the device refused.
    let mut other = nodes.clone();
    other.cib = CIB.replace("value=\"node1\"", "value=\"node7\"");
    assert!(matches!(other.shot(), State::Drift(_)), "{:?}", other.shot());
    let mut refused = nodes.clone();
    refused.kept[0].push_str("fencing-node2.trying ordered=no\n");
    assert!(!matches!(refused.shot(), State::Refused(_)));
    // Pacemaker stops on a node that is notified of its own fencing.
    nodes.crm_mon = String::new();
    told(&nodes);
    let error = nodes.with(|seen| shot().writes(At::First, seen)).unwrap_err().to_string();
    assert!(error.contains("switches some other machine"), "{error}");
}

/// The real script on this machine, with a stonith_admin that works or fails.
#[test]
fn the_order_is_recorded_before_it_is_given_and_revoked_if_it_fails() {
    use crate::node::{Transport as _, local::Local};
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path().to_str().unwrap();
    let file = folder.path().join("fencing-node2.trying");
    let shoot = |code: u8| {
        std::fs::write(&file, "own-boot=a1\n").unwrap();
        // The fake prints the record as the node would find it after going down at this moment.
        let admin = format!("stonith_admin() {{ cat '{here}/fencing-node2.trying'; return {code}; }}\n");
        let script = admin + &SHOOT.replace("/var/lib/hapair", here);
        let output = Local::new().exec(&Cmd::write_sh(&script, ["node2", "fencing-node2.trying"])).unwrap();
        (output.code, output.text(), std::fs::read_to_string(&file).unwrap())
    };
    let (code, during, after) = shoot(0);
    assert_eq!((code, during.as_str()), (0, "own-boot=a1\nordered=yes\n"));
    assert!(after.starts_with("own-boot=a1\nordered=yes\nseconds="), "{after}");
    let (code, _, after) = shoot(3);
    assert_eq!((code, after.as_str()), (3, "own-boot=a1\nordered=yes\nordered=no\n"));
}

#[test]
fn a_reboot_that_the_cluster_did_not_order_proves_nothing() {
    let mut nodes = ordered();
    nodes.boots[1] = "b2";
    assert!(matches!(nodes.shot(), State::Drift(_)));
    assert!(matches!(nodes.proof(), State::Unknown(_)));
    // A fencing event from before the attempt proves nothing either.
    let mut nodes = Nodes::new();
    fenced(&mut nodes);
    nodes.boots[1] = "b1";
    let orders = nodes.with(|seen| shot().writes(At::First, seen)).unwrap();
    nodes.keep(&orders);
    nodes.boots[1] = "b2";
    assert!(matches!(nodes.shot(), State::Drift(_)));
}

#[test]
fn no_node_is_shot_while_the_pair_is_not_healthy_or_a_vm_would_die() {
    let mut nodes = Nodes::new();
    nodes.drbd[0] = DRBD.replace("UpToDate/UpToDate", "UpToDate/Inconsistent");
    let State::Unknown(why) = nodes.shot() else { panic!("{:?}", nodes.shot()) };
    assert!(why.contains("DRBD on node1 is Connected UpToDate/Inconsistent"), "{why}");
    assert!(nodes.with(|seen| shot().writes(At::First, seen)).is_err());
    // The VM of the sample runs on node1.
    let other = FencingShot(FencingTrial { victim: "node1".to_owned(), ..trial(false) });
    let State::Refused(refusal) = Nodes::new().with(|seen| other.evaluate(At::First, seen)) else {
        panic!("not refused")
    };
    assert_eq!(refusal.kind, RefusalKind::Preflight);
    assert!(
        refusal.what.contains("b runs on node1") && refusal.next.contains("--ban --resource b --node node1"),
        "{refusal:?}"
    );
    // A VM that was migrated to the second node for the first node's proof does not block that proof: the second node's
    // turn comes later.
    let mut moved = Nodes::new();
    moved.crm_mon = moved.crm_mon.replace("node1", "nodeX").replace("node2", "node1").replace("nodeX", "node2");
    let State::Unknown(why) = moved.shot() else { panic!("{:?}", moved.shot()) };
    assert!(why.contains("after the proof of node1") && why.contains("(b)"), "{why}");
    let configuration = moved.with(|seen| trial(false).observe(seen).unwrap().configuration);
    for kept in &mut moved.kept {
        for line in ["victim=node1", "by=node2", "method=ipmi", "date=2026-11-23", "old-boot=a0", "new-boot=a1"] {
            kept.push_str(&format!("fencing-node1.proved {line}\n"));
        }
        kept.push_str(&format!("fencing-node1.proved configuration={configuration}\n"));
    }
    let State::Refused(refusal) = moved.shot() else { panic!("{:?}", moved.shot()) };
    assert!(refusal.next.contains("--clear --resource b; crm_resource --ban --resource b --node node2"), "{refusal:?}");
}

#[test]
fn a_skipped_proof_is_recorded_on_both_nodes_and_valid_for_one_configuration() {
    let mut nodes = Nodes::new();
    let skipping = FencingShot(trial(true));
    assert_eq!(nodes.with(|seen| skipping.evaluate(At::First, seen)), State::Satisfied);
    assert!(matches!(nodes.with(|seen| proof(true).evaluate(At::First, seen)), State::Drift(_)));
    let orders = nodes.with(|seen| proof(true).writes(At::First, seen)).unwrap();
    nodes.keep(&orders);
    assert_eq!((nodes.shot(), nodes.proof()), (State::Satisfied, State::Satisfied));
    assert!(fencing::parse(&nodes.outputs(At::Second)[0]).skipped.is_some());
    nodes.cib = CIB.replace("value=\"node1\"", "value=\"node7\"");
    assert!(matches!(nodes.shot(), State::Drift(_)));
}

#[test]
fn a_proof_by_sbd_depends_on_its_settings_and_its_disk_too() {
    use crate::pair::fencing::sbd::tests::HEALTHY;
    let mut nodes = Nodes::new();
    nodes.cib = CIB.replace("type=\"null\"", "type=\"external/sbd\"");
    nodes.sbd = [HEALTHY.to_owned(), HEALTHY.to_owned()];
    let orders = nodes.with(|seen| shot().writes(At::First, seen)).unwrap();
    nodes.keep(&orders);
    at_the_order(&mut nodes);
    fenced(&mut nodes);
    assert_eq!(nodes.shot(), State::Satisfied);
    let orders = nodes.with(|seen| proof(false).writes(At::First, seen)).unwrap();
    nodes.keep(&orders);
    assert_eq!((nodes.shot(), nodes.proof()), (State::Satisfied, State::Satisfied));
    // An unreadable SBD disk is no reason to fence a node, and does not count as proved either.
    nodes.sbd[1] = HEALTHY.replace("slot 0", "lost\nslot 0");
    let State::Unknown(why) = nodes.shot() else { panic!("{:?}", nodes.shot()) };
    assert!(why.contains("are unknown: node2: /dev/sdz can't be read"), "{why}");
    assert!(matches!(nodes.proof(), State::Unknown(_)));
    assert!(nodes.with(|seen| shot().writes(At::First, seen)).is_err());
    nodes.sbd[1] = String::new();
    assert!(matches!(nodes.shot(), State::Unknown(_)));
    // Both nodes see a different msgwait on the disk.
    nodes.sbd = [(); 2].map(|()| HEALTHY.replace("(msgwait)  : 10", "(msgwait)  : 30"));
    assert!(matches!(nodes.shot(), State::Drift(_)), "{:?}", nodes.shot());
    // An older record, which contains nothing about SBD, does not cover the SBD settings.
    nodes.sbd = [(); 2].map(|()| HEALTHY.to_owned());
    let before = |kept: &String| {
        kept.lines().map(|line| line.split('+').next().unwrap_or_default().to_owned() + "\n").collect::<String>()
    };
    nodes.kept = nodes.kept.each_ref().map(before);
    assert!(matches!(nodes.shot(), State::Drift(_)), "{:?}", nodes.shot());
}
