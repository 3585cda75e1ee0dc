//! Usage of the thin pool, as the kernel reports it.

use serde::Serialize;

use super::{GROUP, POOL};
use crate::node::{Cmd, Output};

/// Usage of a thin pool.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct PoolUsage {
    /// Usage by the VMs' disks and their snapshots, in percent.
    pub data: u64,
    /// Usage of the pool's metadata volume, in percent.
    pub metadata: u64,
    /// The kernel allocates no more blocks, because the metadata is full or damaged.
    pub read_only: bool,
}

/// The query whose output [`parse`] parses. Runs a single process, whereas `lvs` would read all disks.
pub fn read() -> Cmd {
    // A pool without volumes has no `-tpool` layer.
    Cmd::read_sh(r#"dmsetup status "$1-tpool" 2>/dev/null || dmsetup status "$1""#, [format!("{GROUP}-{POOL}")])
}

/// Parses the status line of a thin pool: `0 3072000 thin-pool 1 10/4096 120/24000 - rw ...` (the kernel's thin-provisioning.txt).
pub fn parse(output: &Output) -> Option<PoolUsage> {
    let text = output.text();
    let mut words = text.split_whitespace().skip_while(|word| *word != "thin-pool").skip(2);
    let mut percent = || {
        let (taken, all) = words.next()?.split_once('/')?;
        let (taken, all) = (taken.parse::<u64>().ok()?, all.parse::<u64>().ok()?);
        taken.checked_mul(100)?.checked_div(all)
    };
    let metadata = percent()?;
    let data = percent()?;
    Some(PoolUsage { data, metadata, read_only: words.any(|word| word == "ro") })
}

/// The used and total bytes of pool data, from the output of [`read`].
pub fn bytes(output: &Output) -> Option<[u64; 2]> {
    let text = output.text();
    let words: Vec<&str> = text.split_whitespace().collect();
    let [_, sectors, "thin-pool", _, _, data, ..] = words[..] else { return None };
    let (used, all) = data.split_once('/')?;
    let size = sectors.parse::<u64>().ok()?.checked_mul(512)?;
    Some([size.checked_div(all.parse().ok()?)?.checked_mul(used.parse().ok()?)?, size])
}
