//! The counter: a guest that the cluster runs like a VM for the duration of the drill.
//!
//! The counter is the same program that stands in for a VM in a rehearsal. Its writes take the same path as a VM's, to
//! the disks of both nodes, so a drill need not access any of the user's VMs.

pub mod mirrored;
mod shared;

pub use shared::start;

use std::time::Duration;

use super::order::DrillCommand;
use crate::answers::{HypervisorKind, Layout};
use crate::node::{At, Cmd};
use crate::plan::platform::Platform;
use crate::run::setup::Setup;

/// Id of the counter's resource.
pub const ID: &str = crate::pair::cluster::DRILL_COUNTER;
/// The file in which the counter acknowledges its writes, on the node that runs it.
pub const ACKS: &str = "/run/hapair/drill.acks";
/// How many times a second the counter writes.
pub const PER_SECOND: u32 = 10;

const FOLLOW: &str = include_str!("follow.pl");
const REMOVE: &str = include_str!("remove.sh");

/// Prints the counter's lines on disk as ranges, `FIRST LAST RUN`, and finally `torn LINES`, the number of all other lines.
const RANGES: &str = r#"exec awk '
    function say() { if (run != "") print first, last, run }
    $1 == "tick" && $2 ~ /^[0-9]+$/ && $3 == "uptime" && $5 == "boot_id" && length($6) == 36 && NF == 6 {
        if ($6 == run && $2 == last + 1) { last = $2; next }
        say(); first = last = $2; run = $6; next
    }
    $1 == "unreadable" { unreadable = 1; exit 1 }
    NF { torn++ }
    END { if (!unreadable) { say(); print "torn", torn + 0 } }'"#;

/// The commands that remove the counter and everything it wrote. A pair whose VMs are stand-ins keeps the agent.
pub fn remove(setup: &Setup, platform: &Platform) -> Vec<DrillCommand> {
    let stand_ins = setup.answers.hypervisor.kind == HypervisorKind::StandIn;
    let objects = [ID, "hapair-drill-with-fs", "hapair-drill-after-fs", "drbd-fence-by-handler-hapair-drill"];
    let take_out = DrillCommand::new(
        At::First,
        format!("stop {ID} and remove it from the CIB"),
        Cmd::write_sh(REMOVE, objects).timeout(Duration::from_secs(300)),
    );
    let rest = match setup.answers.storage.layout {
        Layout::Ocfs2 => shared::remove(setup, platform, stand_ins),
        Layout::DrbdPerVm => mirrored::remove(stand_ins),
    };
    std::iter::once(take_out).chain(rest).collect()
}

/// A read that succeeds if a killed drill left part of the counter behind: its resource in the CIB, its mirror, or its
/// acknowledgements on this node.
pub fn leftovers_query() -> Cmd {
    let script = "[ -e \"$2\" ] || [ -e \"$3\" ] || cibadmin -Q --xpath \"//primitive[@id='$1']\" >/dev/null 2>&1";
    Cmd::read_sh(script, [ID, ACKS, mirrored::RESOURCE_FILE])
}

/// Prints a node's acknowledgements as they come.
pub fn follow() -> Cmd {
    Cmd::read(["perl", "-e", FOLLOW, ACKS]).timeout(Duration::from_secs(6 * 3600))
}

/// Reads the counter's writes from disk, on the node that runs the counter; see [`super::ledger::OnDisk::parse`]. The
/// timeout is long because the counter keeps writing, nodes that share a mount pass its lock back and forth, and after
/// a long part a slow node has much to read. Without the result the whole measurement would be worthless.
pub fn on_disk(setup: &Setup) -> Cmd {
    let script = format!("{} | {RANGES}", written(setup));
    Cmd::read_sh(&script, [] as [&str; 0]).timeout(Duration::from_secs(900))
}

/// Prints everything the counter wrote.
pub fn text(setup: &Setup) -> Cmd {
    Cmd::read_sh(&written(setup), [] as [&str; 0]).timeout(Duration::from_secs(900))
}

/// Shell code that prints everything the counter wrote, followed by the word `unreadable` if some of the data can't be
/// read.
fn written(setup: &Setup) -> String {
    match setup.answers.storage.layout {
        Layout::Ocfs2 => shared::written(setup),
        Layout::DrbdPerVm => mirrored::WRITTEN.to_owned(),
    }
}
