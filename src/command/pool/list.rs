//! `hapair pool list`: the pools, how full they are, and which VMs use them.

use anyhow::Result;
use serde::Serialize;

use crate::answers::{Answers, Pool};
use crate::command::steps::columns;
use crate::command::{alone, print, print_json};
use crate::exit;
use crate::node::{At, Pair};
use crate::pair::device::bytes;
use crate::pair::lvm::snapshots::Commitment;
use crate::pair::lvm::{self, Lvm, MAX_DISK_PERCENT};
use crate::run::failure::{Failure, unanswered};
use crate::run::setup::Setup;
use crate::ui::report::Format;

/// A pool of the pair.
#[derive(Debug, Serialize)]
pub struct PoolListing {
    pub name: String,
    /// The VMs that have a disk in the pool.
    pub vms: Vec<String>,
    /// The pool on each node that responds.
    pub nodes: Vec<NodePool>,
}

/// A pool on one node.
#[derive(Debug, Serialize)]
pub struct NodePool {
    pub node: String,
    /// The device on which the pool was created.
    pub device: String,
    /// `None` if the node does not find the pool.
    pub size_bytes: Option<u64>,
    pub used_percent: Option<u8>,
    /// The size of the largest disk that could be added.
    pub available_bytes: Option<u64>,
}

/// Queries the nodes.
pub fn query(answers: &Answers, pair: &Pair) -> Result<Vec<PoolListing>, Failure> {
    let found = pair.read_one([&lvm::query(), &lvm::query()]).map_err(unanswered(pair))?.map(|it| Lvm::parse(&it));
    let on_node = |pool: &Pool, at: At| {
        let (volume, Commitment { disks, snapshots }) = (found[at].pool(&pool.name), found[at].commitment(&pool.name));
        let most = |size: u64| (size / 100 * MAX_DISK_PERCENT).min(size.saturating_sub(snapshots));
        NodePool {
            node: answers.names()[at].to_owned(),
            device: pool.devices[at].clone(),
            size_bytes: volume.map(|it| it.bytes),
            used_percent: volume.map(|it| it.used),
            available_bytes: volume.map(|it| most(it.bytes).saturating_sub(disks)),
        }
    };
    let listing = |pool: Pool| PoolListing {
        vms: answers.vms.iter().filter(|vm| vm.uses_pool(&pool.name)).map(|vm| vm.name.clone()).collect(),
        nodes: pair.present().map(|(at, _)| on_node(&pool, at)).collect(),
        name: pool.name,
    };
    Ok(answers.all_pools().into_iter().map(listing).collect())
}

/// Prints the list, and returns the exit code.
pub fn run(setup: &Setup, format: Format) -> Result<u8> {
    super::require_pools(&setup.answers)?;
    let pools = query(&setup.answers, &alone::connect(setup, false)?)?;
    if format == Format::Json {
        print_json(&format!("{:#}\n", serde_json::json!({"pools": pools})))?;
        return Ok(exit::DONE);
    }
    let mut rows = vec![["POOL", "NODE", "DEVICE", "SIZE", "USED", "FOR NEW DISKS", "VMS"].map(str::to_owned)];
    for pool in &pools {
        rows.extend(pool.nodes.iter().map(|own| {
            [
                pool.name.clone(),
                own.node.clone(),
                own.device.clone(),
                own.size_bytes.map_or("missing".to_owned(), bytes),
                own.used_percent.map(|percent| format!("{percent} %")).unwrap_or_default(),
                own.available_bytes.map(bytes).unwrap_or_default(),
                pool.vms.join(", "),
            ]
        }));
    }
    print(&columns(&rows)).map(|()| exit::DONE)
}
