//! Commands that an earlier run left running: when hapair or its connection ends, a command on a node does not.

use std::time::{Duration, Instant};

use super::{NodeRecord, read};
use crate::exit;
use crate::node::{At, Pair};
use crate::run::cancel::Cancel;
use crate::run::failure::{Failure, unanswered};

/// How long to wait for them: enough for a fencing command, or for a file system on a large disk. A command that takes longer may hang
/// until this run removes the cause, and each destructive command checks by itself whether its device is in use.
const LIMIT: Duration = Duration::from_secs(600);
const EVERY: Duration = Duration::from_secs(1);

/// Waits until they have ended on both nodes: something half done must not be judged, nor be done twice at the same time. `records` are
/// those just read from the nodes, `resource` is the DRBD resource. Returns whether there was something to wait for.
///
/// # Errors
/// A [`Failure`]: a node can't be queried (5), Ctrl-C (130).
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
