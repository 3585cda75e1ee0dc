//! Usage of the thin pools, as the kernel reports it.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{group, pool_of};
use crate::node::process::Process;
use crate::node::{Cmd, Output};

/// Usage of a thin pool.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct PoolUsage {
    /// Usage by the VMs' disks and their snapshots, in percent.
    pub data: u64,
    /// Usage of the pool's metadata volume, in percent.
    pub metadata: u64,
    /// The kernel allocates no more blocks, because the metadata is full or damaged.
    pub read_only: bool,
    /// The used bytes of the pool's data space.
    pub used_bytes: u64,
    /// The size of the pool's data space.
    pub size_bytes: u64,
}

impl PoolUsage {
    /// The usage of the data or the metadata, whichever is fuller, in percent.
    pub fn fullest(self) -> u64 {
        self.data.max(self.metadata)
    }
}

/// The usage of each pool that works, by the pool's name.
pub type Usages = BTreeMap<String, PoolUsage>;

/// The query whose output [`parse`] parses. Asks only the kernel, whereas `lvs` would read all disks.
pub fn read<S: AsRef<str>>(pools: impl IntoIterator<Item = S>) -> Cmd {
    // A pool without volumes has no `-tpool` layer.
    const READ: &str = r#"for group; do printf '%s ' "$group"; dmsetup status "$group-pool-tpool" 2>/dev/null || dmsetup status "$group-pool" || echo; done"#;
    Cmd::read_sh(READ, pools.into_iter().map(|pool| group(pool.as_ref())))
}

/// Runs on a node: the usage of these pools.
pub fn measure<S: AsRef<str>>(pools: impl IntoIterator<Item = S>) -> Usages {
    parse(&Process::new(read(pools).argv).output())
}

/// Parses lines with a volume group and the status of its thin pool: `hapair 0 3072000 thin-pool 1 10/4096 120/24000 - rw ...`
/// (the kernel's thin-provisioning.txt).
pub fn parse(output: &Output) -> Usages {
    let fraction = |word: &str| -> Option<[u64; 2]> {
        let (taken, all) = word.split_once('/')?;
        Some([taken.parse().ok()?, all.parse().ok().filter(|all| *all > 0)?])
    };
    let percent = |[taken, all]: [u64; 2]| taken.saturating_mul(100) / all;
    let pool = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [group, _, sectors, "thin-pool", _, metadata, data, ref flags @ ..] = words[..] else { return None };
        let (data @ [used, blocks], size_bytes) = (fraction(data)?, sectors.parse::<u64>().ok()?.checked_mul(512)?);
        let usage = PoolUsage {
            data: percent(data),
            metadata: percent(fraction(metadata)?),
            read_only: flags.contains(&"ro"),
            used_bytes: (size_bytes / blocks).checked_mul(used)?,
            size_bytes,
        };
        Some((pool_of(group)?.to_owned(), usage))
    };
    output.text().lines().filter_map(pool).collect()
}
