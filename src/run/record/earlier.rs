//! Waits for commands that an earlier run left running. A command on a node keeps running when hapair exits or the
//! connection drops.

use std::time::{Duration, Instant};

use super::{NodeRecord, read};
use crate::exit;
use crate::node::{At, Pair};
use crate::run::cancel::Cancel;
use crate::run::failure::{Failure, unanswered};

/// How long to wait for leftover commands: enough for a fencing command, or for creating a file system on a large disk.
/// A command that takes longer may hang until this run removes the cause. Continuing is safe, because each destructive
/// command checks whether its device is in use.
const LIMIT: Duration = Duration::from_secs(600);
const EVERY: Duration = Duration::from_secs(1);

/// Waits until the leftover commands have ended on both nodes, so that half-finished work is neither evaluated nor
/// started a second time. `records` were just read from the nodes, and `resource` is the DRBD resource. Returns whether
/// there was anything to wait for.
pub fn wait_for_previous_run(
    pair: &Pair,
    resource: &str,
    records: &[NodeRecord; 2],
    cancel: &Cancel,
    tell: &dyn Fn(String) -> anyhow::Result<()>,
) -> anyhow::Result<bool> {
    let began = Instant::now();
    let mut busy = records.each_ref().map(|record| record.orders > 0);
    if busy == [false, false] {
        return Ok(false);
    }
    let names = |busy: [bool; 2]| {
        let names: Vec<&str> =
            At::BOTH.into_iter().filter(|at| busy[*at]).map(|at| pair.at(at).name.as_str()).collect();
        names.join(" and ")
    };
    tell(format!("commands of an earlier run are still running on {}: waiting for them to end", names(busy)))?;
    while busy != [false, false] {
        if cancel.requested() {
            let what = "interrupted while waiting for the commands of an earlier run".to_owned();
            return Err(Failure::new(exit::INTERRUPTED, None, what, "nothing was changed").into());
        }
        if began.elapsed() > LIMIT {
            tell(format!(
                "commands of an earlier run are still running on {} after {} s; this run continues all the same (to list them there: pgrep -af hapair-order)",
                names(busy),
                LIMIT.as_secs()
            ))?;
            return Ok(true);
        }
        std::thread::sleep(EVERY);
        let reads = [read(resource)];
        let outputs = pair.read_both(busy.map(|busy| if busy { &reads[..] } else { &[] })).map_err(unanswered(pair))?;
        busy = outputs.map(|outputs| outputs.first().is_some_and(|output| super::parse(output).orders > 0));
    }
    Ok(true)
}
