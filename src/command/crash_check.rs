//! `hapair crash-check`, run by a timer on a node with OCFS2: records guests that have stopped unexpectedly for `hapair
//! status`, and moves a guest that keeps crashing to the peer. With a mirror per VM, hapair's own resource agent does
//! both.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::operation::Options;
use super::print_message;
use crate::diagnosis::timeline::journal;
use crate::exit;
use crate::node::Transport as _;
use crate::node::local::Local;
use crate::pair::crashes::{PER_NODE, PERIOD};
use crate::plan::vm::VmOperation;
use crate::run::atomic;
use crate::run::cancel::Cancel;
use crate::run::setup::Setup;

const RECORD: &str = "/run/hapair/crash-check";
/// How long a move is retried: the guest may still be starting, or another command may hold the lock.
const RETRY_FOR: SignedDuration = SignedDuration::from_mins(10);

/// The state that is carried over from one check to the next.
#[derive(Debug, Serialize, Deserialize)]
struct Record {
    read_until: Timestamp,
    /// The VMs that should move to the peer, each with the time of its last crash.
    leaving: BTreeMap<String, Timestamp>,
}

/// Runs one check. `open` reads the pair's answers, which are needed only after a crash.
pub fn run(open: impl FnOnce() -> Result<Setup>) -> Result<()> {
    let (node, now) = (Local::new(), Timestamp::now());
    let earlier = fs::read(RECORD).ok().and_then(|text| serde_json::from_slice(&text).ok());
    let mut record = earlier.unwrap_or(Record { read_until: now, leaving: BTreeMap::new() });
    let since = std::mem::replace(&mut record.read_until, now);
    let mut crashes = journal::crashes(&node.exec(&journal::read_since(since))?);
    crashes.retain(|(time, _)| since < *time && *time <= now);
    record.leaving.retain(|_, time| now.duration_since(*time) < RETRY_FOR);
    // Save immediately, so that no crash is counted twice.
    record.save()?;
    if crashes.is_empty() && record.leaving.is_empty() {
        return Ok(());
    }
    let setup = open()?;
    // Ignore VMs with an ISO attached: an installer may power off when it is done.
    crashes.retain(|(_, name)| setup.answers.vm(name).is_some_and(|vm| vm.provisioning.iso.is_empty()));
    for (time, vm) in crashes {
        if record_crash(Path::new("/"), &vm, time.as_second())? {
            record.leaving.insert(vm, time);
        }
    }
    let peer = setup.local().context("this machine is not a node")?.peer();
    let (name, cancel) = (setup.answers.names()[peer], Cancel::listen()?);
    record.leaving.retain(|vm, _| {
        print_message(&format!("{vm} keeps crashing here, so {name} is tried"));
        let options = Options::new(&cancel, format!("hapair vm move {vm} {name}"));
        // A move that has started is not retried, because each failed move restarts the guest.
        let moved = crate::run::audit::during(&["vm", "move", vm, name], || {
            super::vm::run(&setup, vm, &VmOperation::Move(peer), &options)
        });
        !matches!(moved.inspect_err(|why| print_message(&format!("{why:#}"))), Ok(exit::DONE | exit::STEP_FAILED))
    });
    record.save()
}

impl Record {
    fn save(&self) -> Result<()> {
        fs::create_dir_all(atomic::folder(Path::new(RECORD)))?;
        atomic::write(Path::new(RECORD), &serde_json::to_vec(self)?, 0o644).with_context(|| format!("writing {RECORD}"))
    }
}

/// Adds a crash to the VM's note (docs/node-record.md). Returns whether the VM should move to the peer.
fn record_crash(root: &Path, vm: &str, time: i64) -> Result<bool> {
    // A drill or `vm stop --force` killed the guest, so this is not a crash.
    if fs::remove_file(root.join(format!("run/hapair/killed-{vm}"))).is_ok() {
        return Ok(false);
    }
    let path = root.join(format!("var/lib/hapair/crashed-{vm}"));
    let earlier = fs::read_to_string(&path).unwrap_or_default();
    let recent = earlier.split_whitespace().filter_map(|past| past.parse().ok()).filter(|past| time - past < PERIOD);
    let times: Vec<String> = recent.chain([time]).map(|time: i64| time.to_string()).collect();
    atomic::write(&path, format!("{}\n", times.join(" ")).as_bytes(), 0o644)
        .with_context(|| format!("writing {}", path.display()))?;
    Ok(times.len().is_multiple_of(PER_NODE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_third_crash_within_an_hour_is_the_peers_turn_and_a_drill_is_none() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name);
        for folder in ["run/hapair", "var/lib/hapair"] {
            fs::create_dir_all(path(folder)).unwrap();
        }
        let crash = |time: i64| record_crash(root.path(), "web", time).unwrap();
        assert_eq!([100, 3000, 4000].map(crash), [false; 3]);
        fs::write(path("run/hapair/killed-web"), "").unwrap();
        assert_eq!([4100, 4200, 4300].map(crash), [false, true, false]);
        assert_eq!(fs::read_to_string(path("var/lib/hapair/crashed-web")).unwrap(), "3000 4000 4200 4300\n");
    }
}
