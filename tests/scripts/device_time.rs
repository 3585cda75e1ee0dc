//! Reads how long a fencing device took from the fencer's journal.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::process::Command;

const SCRIPT: &str = include_str!("../../src/pair/fencing/device_time.sh");

fn device_time(lines: &[(f64, &str)]) -> String {
    run("device_time a 100", lines)
}

fn run(command: &str, lines: &[(f64, &str)]) -> String {
    let line = |(time, text): &(f64, &str)| format!("[{time:12.6}] b pacemaker-fenced[657]:  notice: {text}");
    let journal: Vec<String> = lines.iter().map(line).collect();
    let script = format!("journalctl() {{ echo \"$JOURNAL\"; }}\n{SCRIPT}\n{command}");
    let output = Command::new("sh").args(["-c", &script]).env("JOURNAL", journal.join("\n")).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

#[test]
fn it_is_the_time_of_the_agent_without_the_wait_for_corosync_or_a_delay() {
    let began = "Requesting that b perform 'reboot' action targeting a";
    let ended = "Operation 'reboot' [2302] targeting a using fence-a returned 0";
    let reported = "Operation 'reboot' targeting a by b for stonith_admin.2964@b: OK (complete)";
    assert_eq!(device_time(&[(50.0, began), (59.0, ended), (100.5, began), (103.3, ended), (123.0, reported)]), "3");
    assert_eq!(device_time(&[(100.5, began), (140.5, began), (143.0, ended)]), "");
    let delayed = "Delaying 'reboot' action targeting a using fence-a for 7s";
    assert_eq!(device_time(&[(100.5, began), (100.6, delayed), (110.0, ended)]), "");
    assert_eq!(device_time(&[(100.5, began), (103.3, &ended.replace("a using", "ab using"))]), "");
}

#[test]
fn a_node_that_stays_off_ends_the_proof() {
    let complaint = "fence_redfish[2302] stderr: [ ERROR: Timed out waiting to power ON ]";
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("uptime"), "100.00 0\n").unwrap();
    let shoot = include_str!("../../src/pair/fencing/shoot.sh").replace("/var/lib/hapair/", "").replace("/proc/", "");
    let command =
        format!("stonith_admin() {{ :; }}; set a note; cd {} && (\n{shoot}); echo $?", folder.path().display());
    assert_eq!([50.0, 190.0].map(|time| run(&command, &[(time, complaint)])), ["0", "1"]);
}
