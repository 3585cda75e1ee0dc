//! `hapair pool`: adds, enlarges and removes the thin pools of both nodes.

pub mod list;

use anyhow::Result;
use serde_json::json;

use super::operation::{Edit, Operation, Options, Runner, node_named};
use crate::answers::load::value;
use crate::answers::tree::Value;
use crate::answers::{Answers, MAIN_POOL, Pool, edit};
use crate::exit::WrongUsage;
use crate::node::At;
use crate::pair::lvm::{self, Lvm, Volume, snapshots};
use crate::plan::operation::Invocation;
use crate::plan::variables;
use crate::run::failure::{Failure, refused, unanswered};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// A new device in each node.
#[derive(Debug, Clone, clap::Args)]
pub struct Devices {
    /// Path of the device on both nodes; or two paths, for the first and the second node
    #[arg(value_name = "DEVICE", required = true, num_args = 1..=2)]
    devices: Vec<String>,
    /// Allow all data on a node's device to be destroyed; confirm with the device's serial number or by-id name
    #[arg(long, value_name = "NODE=SERIAL")]
    erase: Vec<String>,
}

impl Devices {
    fn of_pool(&self, answers: &Answers, name: &str) -> Result<Pool, WrongUsage> {
        let mut erase = [None, None];
        for word in &self.erase {
            let usage =
                || WrongUsage(format!("--erase {word}: give the node and the disk's serial number, as NODE=SERIAL"));
            let (node, serial) = word.split_once('=').ok_or_else(usage)?;
            erase[node_named(answers, node)?] = Some(serial.to_owned());
        }
        let path = |path: Option<&String>| value::device(path.map_or("", String::as_str)).map_err(WrongUsage);
        Ok(Pool { name: name.to_owned(), devices: [path(self.devices.first())?, path(self.devices.last())?], erase })
    }
}

/// Refuses a pair that has no pools at all.
fn require_pools(answers: &Answers) -> Result<(), Failure> {
    let next = "hapair has no command to enlarge an OCFS2 file system";
    answers.pool(MAIN_POOL).map(drop).map_err(|what| refused(None, what, next))
}

fn invocation(name: &str, answers: &Answers, pool: &Pool) -> Invocation {
    let pools = At::BOTH.map(|at| variables::pool(answers, pool, at));
    Invocation::new(
        name,
        json!({"nodes": answers.names(), "cluster": answers.cluster, "pool": pool.name, "pools": pools}),
    )
}

/// Adds a device to a pool on each node, and returns the exit code.
pub fn grow(setup: &Setup, name: &str, devices: &Devices, options: &Options<'_>) -> Result<u8> {
    let answers = &setup.answers;
    let new = devices.of_pool(answers, name)?;
    require_pools(answers)?;
    answers.pool(name).map_err(WrongUsage)?;
    let runner = Runner::begin(setup, "pool grow", options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Both("the pool has to grow on both nodes"))?;
    runner.execute(&session, Operation::load(setup, &invocation("pool-grow", answers, &new))?)
}

/// Creates a pool on each node, and returns the exit code.
pub fn add(setup: &Setup, name: &str, devices: &Devices, options: &Options<'_>) -> Result<u8> {
    let answers = &setup.answers;
    let new = devices.of_pool(answers, name)?;
    require_pools(answers)?;
    let next = match answers.pool(name) {
        Ok(known) if known.devices == new.devices => None,
        Ok(_) => {
            let next =
                format!("choose another name, or enlarge that pool: hapair pool grow DEVICE{}", lvm::option(name));
            return Err(WrongUsage(format!("there is already a pool {name}; {next}")).into());
        }
        Err(_) => {
            let set =
                |text: String, (key, value)| edit::set(&text, &format!("pools[{}].{key}", answers.pools.len()), value);
            Some(setup.edited(&new.keys().into_iter().try_fold(setup.text()?.to_owned(), set)?, None)?)
        }
    };
    let runner = Runner::begin(setup, &format!("pool add {name}"), options)?;
    let (session, _) = runner.survey()?;
    let operation = Operation::load(setup, &invocation("pool-add", answers, &new))?;
    runner.execute(&session, Operation { edit: next.as_ref().map(Edit::After), ..operation })
}

/// Removes a pool that nothing uses, and returns the exit code.
pub fn remove(setup: &Setup, name: &str, options: &Options<'_>) -> Result<u8> {
    let answers = &setup.answers;
    require_pools(answers)?;
    let pool = answers.pool(name).map_err(WrongUsage)?;
    let Some(index) = answers.pools.iter().position(|own| own.name == name) else {
        return Err(WrongUsage(format!("the pool {MAIN_POOL} is part of every pair, and can't be removed")).into());
    };
    let users: Vec<&str> = answers.vms.iter().filter(|vm| vm.uses_pool(name)).map(|vm| vm.name.as_str()).collect();
    if !users.is_empty() {
        let what = format!("the pool {name} has disks of {}", users.join(", "));
        return Err(refused(None, what, "move each of them to another pool: hapair vm disk move VM NUMBER POOL").into());
    }
    let mut text = match answers.pools.len() {
        1 => edit::remove_key(setup.text()?, "pools")?,
        _ => edit::remove(setup.text()?, &format!("pools[{index}]"))?,
    };
    // A VM whose disks have all moved may still name the pool as the default for new disks.
    for key in (0..answers.vms.len()).map(|vm| format!("vms[{vm}].pool")) {
        if edit::find(&text, &key).is_some_and(|node| matches!(node.value, Value::Scalar(pool) if pool == name)) {
            text = edit::remove_key(&text, &key)?;
        }
    }
    let next = setup.edited(&text, None)?;
    let runner = Runner::begin(setup, &format!("pool remove {name}"), options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Both("a pool is removed on both nodes"))?;
    let outputs = session.pair.read_one([&lvm::query(), &lvm::query()]).map_err(unanswered(&session.pair))?;
    for (node, found) in answers.names().into_iter().zip(outputs.iter().map(Lvm::parse)) {
        // The snapshot of the last backup only saves time.
        let is_needed = |it: &&Volume| it.pool == name && !it.is_pool() && !it.name.starts_with("_backup+");
        found.volumes.iter().find(is_needed).map_or(Ok(()), |volume| Err(still_in_use(node, volume)))?;
    }
    let operation = Operation::load(setup, &invocation("pool-remove", answers, &pool))?;
    runner.execute(&session, Operation { edit: Some(Edit::After(&next)), ..operation })
}

fn still_in_use(node: &str, volume: &Volume) -> Failure {
    let removed = volume.name.split('+').next().and_then(|name| name.strip_prefix("vm-"));
    let (what, next) = match (snapshots::of_volume(&volume.name), removed) {
        (Some((vm, label)), _) => {
            (format!("the snapshot {label} of {vm}"), format!("hapair vm snapshot {vm} {label} --remove"))
        }
        (None, Some(vm)) => {
            (format!("a disk of {vm}"), format!("if {vm} was removed: hapair vm remove {vm} --delete-disk"))
        }
        (None, None) => {
            (format!("the volume {}", volume.name), "finish what `hapair status` reports, and try again".to_owned())
        }
    };
    refused(Some(node), format!("the pool {} still has {what}", volume.pool), &next)
}
