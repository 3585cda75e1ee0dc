//! Operations from the command to the orders, on a scripted pair whose cluster obeys at once.

use std::sync::{Arc, Mutex};

use serde_json::json;

use super::*;
use crate::answers::Layout;
use crate::command::node::NodeOperation::{self, Drain, Reboot, Resume};
use crate::command::{node, vm};
use crate::judge::status::tests::per_vm::{Machine, WHOLE, answers};
use crate::judge::status::tests::{GOOD, MOUNTS};
use crate::node::scripted::{Scripted, fails, says};
use crate::node::{Effect, Lost, Node, Output};
use crate::plan::vm::VmOperation;
use crate::run::failure::Failure;
use crate::run::setup::GlobalOptions;

const NAMES: [&str; 2] = ["node1", "node2"];

#[derive(Default)]
struct Cluster {
    ocfs2: bool,
    down: Option<At>,
    no_quorum: bool,
    standby: Option<At>,
    host: Option<At>,
    banned: bool,
    mirror: Option<&'static str>,
    boots: usize,
    /// The changes and the end of the resync, in order.
    log: Vec<String>,
}

impl Cluster {
    fn crm_mon(&self) -> String {
        let nodes = At::BOTH.map(|at| {
            let (online, standby) = (self.down != Some(at), self.standby == Some(at));
            format!("<node name='{}' online='{online}' standby='{standby}'/>", NAMES[at])
        });
        let role = if self.host.is_some() { "Started" } else { "Stopped" };
        let host = self.host.map(|at| format!("<node name='{}'/>", NAMES[at])).unwrap_or_default();
        let ban = if self.banned { "<ban id='own' resource='vm01' node='node2' weight='-1000000'/>" } else { "" };
        format!(
            "<result><summary><current_dc present='true' name='node2' with_quorum='{}'/></summary><nodes>{}</nodes><resources>\
             <resource id='vm01' role='{role}' target_role='{role}' managed='true'>{host}</resource></resources><bans>{ban}</bans></result>",
            !self.no_quorum,
            nodes.concat()
        )
    }

    fn answer(&mut self, at: At, cmd: &Cmd) -> Output {
        let line = cmd.argv.join(" ");
        let machine = Machine::new(self.mirror.unwrap_or(WHOLE));
        let drbd = if self.ocfs2 { GOOD } else { &machine.mirrors };
        let effects = [
            ("parameter-value Started", "start", self.host.or(Some(at)), self.standby),
            ("parameter-value Stopped", "stop", None, self.standby),
            ("--lifetime PT1H", "move", Some(At::Second), self.standby),
            ("--update on", "standby", Some(At::Second), Some(At::First)),
            ("$lifetime --delete", "unstandby", self.host, None),
        ];
        if let Some((_, name, host, standby)) = effects.into_iter().find(|(marker, ..)| line.contains(marker)) {
            if cmd.effect == Effect::Write {
                (self.host, self.standby) = (host, standby);
                self.log.push(format!("{} {name}", NAMES[at]));
            }
            return fails(i32::from((self.host, self.standby) != (host, standby)), "");
        }
        match line.as_str() {
            "cat /proc/sys/kernel/random/boot_id" => says(self.boots.to_string()),
            "cat /proc/mounts" => says(MOUNTS),
            "cat /proc/drbd" => {
                if self.boots > 0 && self.log.last().is_some_and(|last| last != "synced") {
                    self.log.push("synced".to_owned());
                }
                says(drbd)
            }
            _ if line.ends_with("systemctl reboot") => {
                self.boots += 1;
                self.log.push(format!("{} reboot", NAMES[at]));
                says("")
            }
            _ if line.starts_with("crm_mon") => says(self.crm_mon()),
            _ if line.starts_with("lvs") => says("  pool\n  vm-vm01\n  vm01+old\n  vm01+old+volume_1\n"),
            _ if *cmd == crate::pair::drbd::look("r0", 0) => says(drbd),
            _ => machine.answer(cmd),
        }
    }
}

struct Rig {
    cluster: Arc<Mutex<Cluster>>,
    nodes: [Arc<Scripted>; 2],
    setup: Setup,
    dry_run: bool,
    cancel: Cancel,
    folder: tempfile::TempDir,
}

fn running() -> Cluster {
    Cluster { host: Some(At::First), ..Cluster::default() }
}

impl Rig {
    fn new(cluster: Cluster) -> Self {
        let (folder, mut answers) = (tempfile::tempdir().unwrap(), answers());
        if cluster.ocfs2 {
            (answers.storage.layout, answers.storage.start) = (Layout::Ocfs2, crate::answers::Start::Cluster);
        }
        let places = GlobalOptions { state_dir: Some(folder.path().into()), ..GlobalOptions::default() };
        let cluster = Arc::new(Mutex::new(cluster));
        let nodes = At::BOTH.map(|at| {
            let cluster = cluster.clone();
            Arc::new(Scripted::new(move |cmd| {
                let mut cluster = cluster.lock().unwrap();
                if cluster.down == Some(at) {
                    Err(Lost::Unreachable("off".into()))
                } else {
                    Ok(cluster.answer(at, cmd))
                }
            }))
        });
        Self {
            cluster,
            nodes,
            setup: Setup::new(answers, places).unwrap(),
            dry_run: false,
            cancel: Cancel::default(),
            folder,
        }
    }

    fn pair(&self) -> Pair {
        Pair(At::BOTH.map(|at| Node { name: NAMES[at].to_owned(), transport: self.nodes[at].clone() }))
    }

    fn options(&self) -> Options<'_> {
        Options {
            dry_run: self.dry_run,
            confirm: None,
            format: Format::Text,
            cancel: &self.cancel,
            resume: String::new(),
            retry: None,
            sequence: None,
        }
    }

    fn vm(&self, request: &VmOperation) -> Result<u8> {
        vm::run_on(&self.setup, "vm01", request, &self.options(), &|_, _| Ok(self.pair()))
    }

    fn node(&self, request: NodeOperation) -> Result<u8> {
        node::run_on(&self.setup, "node1", request, &self.options(), &|_, _| Ok(self.pair()))
    }

    fn log(&self) -> String {
        self.cluster.lock().unwrap().log.join(", ")
    }

    fn only_read(&self) -> bool {
        self.nodes.iter().flat_map(|node| node.log()).all(|cmd| cmd.effect == Effect::Read)
    }

    fn assert_refused(&self, result: Result<u8>, code: u8, reason: &str) {
        let failure = result.expect_err(reason).downcast::<Failure>().unwrap();
        assert!(
            failure.exit == code && failure.to_string().contains(reason) && self.only_read(),
            "{reason}: {failure:?}"
        );
    }
}

#[test]
fn a_vm_is_listed_stopped_and_started_on_either_survivor() {
    for at in At::BOTH {
        let (rig, name) = (Rig::new(Cluster { host: Some(at), down: Some(at.peer()), ..running() }), NAMES[at]);
        let vms = json!([{"name": "vm01", "state": "runs", "node": name, "snapshots": [{"name": "old", "node": name}], "addresses": []}]);
        let listing = vm::list::query(&rig.setup.answers, &rig.pair()).unwrap();
        assert_eq!(json!(listing), json!({"vms": vms, "unreachable": [NAMES[at.peer()]]}));
        assert_eq!(rig.nodes[at].trips(), 1);
        for request in [VmOperation::Stop, VmOperation::Start, VmOperation::Start] {
            assert_eq!(rig.vm(&request).unwrap(), exit::DONE);
        }
        assert_eq!(rig.log(), format!("{name} stop, {name} start"));
        assert_eq!(rig.nodes[at.peer()].log().len(), 4, "each command tries the lost node once");
    }
}

#[test]
fn what_needs_the_lost_node_is_refused_with_the_reason() {
    let rig = Rig::new(Cluster { down: Some(At::Second), no_quorum: true, ..Cluster::default() });
    rig.assert_refused(rig.vm(&VmOperation::Move(At::Second)), exit::UNREACHABLE, "a move needs both nodes");
    rig.assert_refused(rig.node(Drain), exit::UNREACHABLE, "while both are up");
    rig.assert_refused(rig.vm(&VmOperation::Start), exit::PREFLIGHT, "hapair recover alone node1");
}

#[test]
fn a_dry_run_writes_nothing_on_the_nodes_or_here() {
    let rig = Rig { dry_run: true, ..Rig::new(running()) };
    assert_eq!([rig.node(Reboot).unwrap(), rig.vm(&VmOperation::Move(At::Second)).unwrap()], [exit::DONE; 2]);
    assert!(rig.only_read() && !rig.setup.state.exists());
}

#[test]
fn a_reboot_waits_for_the_resync_as_early_as_the_layout_allows() {
    for (ocfs2, start, end) in
        [(false, "node1 move, ", "synced, node1 unstandby"), (true, "", "node1 unstandby, synced")]
    {
        let rig = Rig::new(Cluster { ocfs2, ..running() });
        assert_eq!(rig.node(Reboot).unwrap(), exit::DONE);
        assert_eq!(rig.log(), format!("{start}node2 standby, node1 reboot, {end}"));
    }
}

#[test]
fn a_drain_is_refused_unless_the_peer_can_take_over() {
    let mirror = |state| Cluster { mirror: Some(state), ..running() };
    for (cluster, reason, ignorable) in [
        (Cluster { standby: Some(At::Second), ..running() }, "hapair node resume node2", false),
        (mirror("SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate"), "vm-vm01 is Inconsistent", false),
        (mirror("WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown"), "vm-vm01 is not connected", false),
        (Cluster { banned: true, ..running() }, "vm01 can't move to node2: the constraint own", true),
    ] {
        let mut rig = Rig::new(cluster);
        rig.assert_refused(rig.node(Drain), exit::PREFLIGHT, reason);
        rig.setup.ignore = node::CHECKS.iter().map(ToString::to_string).collect();
        assert_eq!(rig.node(Drain).ok(), ignorable.then_some(exit::DONE), "{reason}");
    }
}

#[test]
fn a_resume_does_not_wait_for_a_resync_that_cannot_come() {
    let mirror = Some("StandAlone ro:Secondary/Unknown ds:UpToDate/DUnknown");
    let rig = Rig::new(Cluster { standby: Some(At::First), mirror, ..Cluster::default() });
    rig.assert_refused(rig.node(Resume), exit::PREFLIGHT, "can't catch up");
    rig.cluster.lock().unwrap().down = Some(At::Second);
    assert_eq!((rig.node(Resume).unwrap(), rig.log().as_str()), (exit::DONE, "node1 unstandby"));
}

#[test]
fn a_file_in_the_steps_folder_replaces_the_built_in_one() {
    let mut rig = Rig::new(running());
    let folder = rig.folder.path().join("operations");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("vm-stop.yaml"), "{usage: u, title: t, why: w, actions: [include: vm-stop]}").unwrap();
    rig.setup =
        Setup::new(answers(), GlobalOptions { steps_dir: Some(rig.folder.path().into()), ..rig.setup.places.clone() })
            .unwrap();
    let error = format!("{:#}", rig.vm(&VmOperation::Stop).unwrap_err());
    assert_eq!(error, "steps/operations/vm-stop.yaml: operations include each other in a circle");
}
