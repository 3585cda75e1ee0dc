//! The guard matrix: every combination of a device's content, the three destructive actions, and the consent in the
//! answers.
//!
//! Nothing is mocked: the contents come from the real mkfs tools, the engine runs the actions, and their scripts run on
//! real block devices, with the kernel's DRBD under the file system. The test boots a User-Mode Linux kernel on the
//! host's file system, so that no device of the host is touched and no privileges are needed. `make guards` prints the
//! table.
#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::print_stdout)]

mod content;
mod machine;
mod matrix;
mod space;

use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// A run takes five minutes on an idle two-core machine, and much longer on a busy machine.
const LIMIT: Duration = Duration::from_secs(3000);

/// The most common contents of a disk that is wrongly assumed to be free, against the two actions that write to it
/// first.
#[test]
fn a_filesystem_lvm_raid_a_table_and_old_drbd_metadata_are_not_overwritten() {
    machine("often", 5 * 2 * 3);
}

#[test]
#[ignore = "takes ten minutes: `make guards`"]
fn nothing_is_overwritten_without_consent_that_names_it() {
    machine("all", 13 * 3 * 3);
}

/// Boots the machine that runs [`inside`] for these rows of the matrix, and expects at least `least` cells in its
/// output.
fn machine(rows: &str, least: usize) {
    let scratch = tempfile::tempdir().unwrap();
    let console = scratch.path().join("console");
    let init = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/machines/guards/init.sh");
    let tracer = hapair::lab::uml::tracer::library(scratch.path()).unwrap();
    let mut machine = Command::new("taskset")
        .args(["--cpu-list", &hapair::lab::uml::processor::for_machine(0).to_string(), "linux.uml"])
        .args(["mem=1280M", "root=none", "rootfstype=hostfs", "rootflags=/", "rw", "con=null", "con0=null,fd:1"])
        .arg(format!("umid=guards{}{rows}", std::process::id()))
        .arg(format!("init={}", init.display()))
        .arg(format!("HAPAIR_TEST={}", std::env::current_exe().unwrap().display()))
        .arg(format!("HAPAIR_ROWS={rows}"))
        // User-Mode Linux puts its control socket in $HOME and its memory in $TMPDIR.
        .env("HOME", scratch.path())
        .env("TMPDIR", scratch.path())
        .env("LD_PRELOAD", tracer)
        .stdin(Stdio::null())
        .stdout(File::create(&console).unwrap())
        .stderr(Stdio::null())
        .spawn()
        .expect("the guard matrix needs User-Mode Linux: tests/tools test installs it; without it nothing is proved");
    let began = Instant::now();
    while machine.try_wait().unwrap().is_none() {
        if began.elapsed() > LIMIT {
            machine.kill().unwrap();
        }
        std::thread::sleep(Duration::from_millis(200));
    }
    let said = String::from_utf8_lossy(&std::fs::read(&console).unwrap()).replace('\r', "");
    let table: Vec<&str> = said.lines().filter_map(|line| line.strip_prefix("| ")).collect();
    println!("{}", table.join("\n"));
    assert!(said.contains("guards: exit 0\n"), "the machine said:\n{said}");
    let cells: usize = table.iter().map(|line| line.matches("ok: ").count()).sum();
    assert!(cells >= least, "only {cells} cells were seen");
}

/// What runs in the machine; see tests/machines/guards/init.sh.
#[test]
#[ignore = "runs inside the machine that the other test starts"]
fn inside() {
    assert!(std::env::var_os("HAPAIR_TEST").is_some(), "only inside the machine");
    matrix::run(std::env::var("HAPAIR_ROWS").unwrap() == "all");
}
