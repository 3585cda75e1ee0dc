//! What a package's scripts may do to the cluster's services.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::disallowed_types)]

use std::process::Command;

const POLICY: &str = include_str!("../../templates/upgrades/policy-rc.d.tera");

fn answer(pacemaker_runs: bool, question: &str) -> Option<i32> {
    let script = format!("pidof() {{ {pacemaker_runs}; }}\n{POLICY}");
    Command::new("sh").args(["-c", &script, "sh"]).args(question.split(' ')).output().unwrap().status.code()
}

#[test]
fn only_a_running_cluster_is_protected_and_only_from_being_stopped() {
    // The arguments that deb-systemd-invoke and invoke-rc.d pass.
    for question in
        ["corosync.service restart", "corosync-qdevice stop", "pacemaker.service stop", "--quiet o2cb (restart) 5"]
    {
        assert_eq!((answer(true, question), answer(false, question)), (Some(101), Some(0)), "{question}");
    }
    for question in ["pacemaker.service start", "ssh.service restart", "corosync-notifyd restart"] {
        assert_eq!(answer(true, question), Some(0), "{question}");
    }
}
