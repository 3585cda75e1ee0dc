use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::*;
use crate::answers::GuestCheck;
use crate::node::scripted::{Scripted, fails, succeeds};

const IDLE: &str = " 3: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n    ns:8 ap:0 oos:0\n";

/// What `crm_mon` prints.
fn running() -> String {
    include_str!("../../../tests/crm_mon/running.xml").replace("fence-null", "vm01")
}

/// A node on which vm01 runs, with a timeout of 60 s.
struct Rig {
    root: tempfile::TempDir,
    node: Scripted,
    agent_answers: Arc<AtomicBool>,
    guest: Guest,
}

impl Rig {
    fn new(on_hang: OnHang, cluster: String) -> Self {
        let agent_answers = Arc::new(AtomicBool::new(false));
        let answers = Arc::clone(&agent_answers);
        let node = Scripted::new(move |cmd| {
            let is_silent = cmd.shown().contains("guest-ping") && !answers.load(Ordering::SeqCst);
            Ok(if is_silent { fails(1, "not responding") } else { succeeds(cluster.clone()) })
        });
        let check = GuestCheck { target: "agent".to_owned(), timeout: 60, on_hang };
        let guest = Guest { vm: "vm01".to_owned(), check, minor: 3, is_awaited: false };
        let rig = Self { root: tempfile::tempdir().unwrap(), node, agent_answers, guest };
        rig.write("run/libvirt/qemu/vm01.xml", "<domstatus state='running' reason='booted'>");
        rig.write("run/libvirt/qemu/vm01.pid", "100");
        rig.write("proc/drbd", IDLE);
        rig
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    /// Runs a check at the uptime `now`, and returns its outcome.
    fn at(&self, now: u64, answers: bool) -> &'static str {
        self.write("proc/uptime", &format!("{now}.25 1.00\n"));
        self.agent_answers.store(answers, Ordering::SeqCst);
        let (host, before) = (Host { node: &self.node, root: self.root.path(), is_xen: false }, self.node.log().len());
        host.check_all(std::slice::from_ref(&self.guest)).unwrap();
        if self.node.shown()[before..].iter().any(|command| command.ends_with("destroy vm01")) {
            return "cut";
        }
        if host.note_path("hung", &self.guest).exists() { "hung" } else { "fine" }
    }
}

#[test]
fn a_guest_that_falls_silent_is_reported_and_cut_off_only_if_that_was_asked_for() {
    let rig = Rig::new(OnHang::Report, running());
    assert_eq!(
        [rig.at(100, true), rig.at(159, false), rig.at(160, false), rig.at(180, true)],
        ["fine", "fine", "hung", "fine"]
    );
    let rig = Rig::new(OnHang::Restart, running());
    assert_eq!([rig.at(100, true), rig.at(159, false), rig.at(160, false)], ["fine", "fine", "cut"]);
}

#[test]
fn a_guest_that_has_not_answered_since_its_start_is_only_reported() {
    let rig = Rig::new(OnHang::Restart, running());
    rig.at(100, true);
    rig.write("run/libvirt/qemu/vm01.pid", "200");
    assert_eq!([rig.at(200, false), rig.at(900, false)], ["fine", "hung"]);
    rig.write("run/libvirt/qemu/vm01.xml", "<domstatus state='paused' reason='user'>");
    assert_eq!(rig.at(920, false), "fine");
}

#[test]
fn a_guest_is_not_blamed_for_its_disks_and_gets_its_whole_time_again_after_a_freeze() {
    let (rig, frozen) = (Rig::new(OnHang::Restart, running()), IDLE.replace("r-----", "s-----"));
    rig.at(100, true);
    rig.write("proc/drbd", &frozen);
    assert_eq!(rig.at(500, false), "hung");
    rig.write("proc/drbd", IDLE);
    assert_eq!(rig.at(520, false), "hung");
    rig.write("proc/drbd", &IDLE.replace(" 3:", "1003:").replace("ap:0", "ap:2"));
    assert_eq!(rig.at(560, false), "hung");
    rig.write("proc/drbd", &format!("{IDLE}{}", frozen.replace(" 3:", " 4:")));
    assert_eq!(rig.at(580, false), "cut");
}

#[test]
fn a_guest_that_the_cluster_would_not_start_again_is_left_running() {
    let (unmanaged, moving) =
        (running().replace(r#" managed="true""#, r#" managed="false""#), running().replace("Started", "Migrating"));
    for cluster in [unmanaged, moving, running().replace("vm01", "vm02"), String::new()] {
        let rig = Rig::new(OnHang::Restart, cluster);
        assert_eq!([rig.at(100, true), rig.at(500, false)], ["fine", "hung"]);
    }
}

#[test]
fn a_port_answers_while_something_listens_there() {
    let (mut rig, listener) = (Rig::new(OnHang::Report, String::new()), TcpListener::bind("127.0.0.1:0").unwrap());
    rig.guest.check.target = listener.local_addr().unwrap().to_string();
    assert_eq!([rig.at(100, false), rig.at(200, false)], ["fine"; 2]);
    // A child process that another test is starting may keep the socket open for a moment.
    drop(listener);
    assert!((3..1000).any(|round| rig.at(100 * round, false) == "hung"));
}

#[test]
fn under_xen_a_run_is_told_by_its_domain_id() {
    let instance = |state: &str| {
        let list = format!("Name  ID  Mem VCPUs\tState\tTime(s)\nvm01   7  512     1     {state}      12.3\n");
        let node = Scripted::new(move |_| Ok(succeeds(list.clone())));
        Host { node: &node, root: Path::new("/"), is_xen: true }.instance("vm01")
    };
    assert_eq!([instance("-b----"), instance("--p---")], [Some("7".to_owned()), None]);
}
