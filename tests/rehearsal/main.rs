//! The whole rehearsal on two User-Mode Linux machines: the real install from fresh machines to the end, and its proofs.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

mod by_hand;
mod disks;
mod drilled;
mod faults;
mod finished;
mod guests;
mod imported;
mod matrix;
mod mixed_up;
mod on_node;
mod process_lists;
mod step_ranges;
mod undone;

use std::process::{Command, Stdio};
use std::sync::Mutex;

/// Runs the tests one at a time, because each needs the memory of two machines.
static MACHINES: Mutex<()> = Mutex::new(());

/// The expected output about the VMs' disks, in this order.
const A_MIRROR_FOR_EACH_VM: [&str; 2] = [
    "proof: the mirror of each VM is UpToDate on both nodes, and Primary on one",
    "proof: `drbdadm verify` finds no difference between the two copies of any VM's disk",
];
const ONE_MIRROR_FOR_ALL: [&str; 2] = [
    "proof: both nodes are Primary and UpToDate",
    "proof: /drbd0 is mounted on both, and what one writes the other reads",
];
/// The expected output about the pair, in this order.
const A_PAIR: [&str; 3] = [
    "proof: the cluster is online, with quorum and with fencing",
    "proof: each node was really switched off by the other one, and came back as it was",
    "proof: vm01",
];
const TO_THE_END: [&str; 7] = [
    "proof: a node stays off for ",
    "proof: after the power of both was cut, the pair and its VMs came back by themselves",
    "proof: a second install changes nothing",
    "proof: `hapair check` finds nothing on the finished pair that it did not find before",
    "Nothing to do: everything is as it should be.",
    "time per step",
    "all proofs seen",
];

const FRESH: &str = "hapair check, on the fresh machines:";
const KILLED: &str = "proof: the installer killed in each step, between intent and result";
const MOVED_LIVE: &str = "proof: the guest kept running through two moves, and has every record that it synced";
const EVERYDAY: &str = "proof: a bridge, a new VM, its backup and restore, and the reboot of its node";
const NO_SECRET: &str = "proof: no secret was seen in a list of processes";

/// Kills the installer twice, at points where resuming costs only a query and no wait for a machine. The proof `undo`
/// covers all kill points. Afterwards the pair is used as its owner would use it.
#[test]
#[ignore = "needs two machines: make prove NAME=install-everyday"]
fn two_fresh_machines_become_a_pair_though_the_installer_is_killed() {
    let outages = [
        MOVED_LIVE,
        TO_THE_END[0],
        "proof: the guest was restarted after the loss of its node, and has every record that it synced",
        TO_THE_END[1],
        "proof: the guest was restarted after the power failure of both nodes, and has every record that it synced",
    ];
    let proofs =
        [&[FRESH, KILLED, "2 of 2 places", NO_SECRET][..], &A_MIRROR_FOR_EACH_VM, &A_PAIR, &outages, &TO_THE_END[2..]];
    let rehearsal = driver(&["--fault", "kill-steps", "--fault-in", "drbd-resource,vms", "--keep"]);
    rehearse(followed_by(&rehearsal, "everyday"), &[&proofs.concat()[..], &[EVERYDAY]].concat());
}

#[test]
#[ignore = "needs two machines: make prove NAME=install-ocfs2"]
fn the_tutorials_own_design_moves_a_guest_live() {
    let proofs = [&[FRESH][..], &ONE_MIRROR_FOR_ALL, &A_PAIR, &[MOVED_LIVE], &TO_THE_END[2..]];
    rehearse(driver(&["--layout", "ocfs2", "--platform", "debian-13", "--no-outage"]), &proofs.concat());
}

#[test]
fn a_fault_in_an_unknown_step_is_refused_before_any_machine_starts() {
    let output = driver(&["--fault", "power", "--fault-in", "mkfs,mkfss"]).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains("there is no step mkfss"), "{said}");
}

fn driver(options: &[&str]) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--ignored", "--nocapture", "--exact", "matrix::driver"]).stdin(Stdio::null());
    command.env(matrix::OPTIONS, [&["--engine", "uml"], options].concat().join("\n"));
    command
}

/// Runs the rehearsal, which must keep its machines, through the lab client, and then a scenario on those machines.
fn followed_by(rehearsal: &Command, scenario: &str) -> Command {
    let mut command = Command::new("tests/lab/run");
    command.args(["--command", &format!("tests/scenarios/{scenario}")]).stdin(Stdio::null());
    command.envs(rehearsal.get_envs().filter_map(|(name, value)| Some((name, value?))));
    command.env("REHEARSAL", rehearsal.get_program()).env("PROGRAM", matrix::program());
    command
}

fn rehearse(mut command: Command, proofs: &[&str]) {
    let _alone = MACHINES.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    // Pass the progress through to this test's stderr, because a run takes minutes.
    let output = command.stderr(Stdio::inherit()).output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{}\n{said}", output.status);
    let mut rest = said.as_str();
    for proof in proofs {
        let Some(place) = rest.find(proof) else { panic!("not seen (in this order): {proof}\n{said}") };
        rest = &rest[place..];
    }
    // Copy the figures of this run to the log.
    let mut log = std::io::stderr();
    std::io::Write::write_all(&mut log, said.as_bytes()).unwrap();
}
