//! `hapair pool grow`: adds a device to the thin pool of each node.

use anyhow::Result;
use serde_json::json;

use super::operation::{Operation, Options, Runner, node_named};
use crate::answers::Layout;
use crate::answers::load::value;
use crate::exit::WrongUsage;
use crate::plan::operation::Invocation;
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// Grows the pools, and returns the exit code. `devices` contains one path for both nodes, or one path per node. Each
/// entry of `erase` has the form `NODE=SERIAL`.
pub fn grow(setup: &Setup, devices: &[String], erase: &[String], options: &Options<'_>) -> Result<u8> {
    let answers = &setup.answers;
    let devices = devices.iter().map(|path| value::device(path).map_err(WrongUsage));
    let devices = devices.collect::<Result<Vec<_>, _>>()?;
    let mut consent = ["", ""];
    for word in erase {
        let usage =
            || WrongUsage(format!("--erase {word}: give the node and the disk's serial number, as NODE=SERIAL"));
        let (node, serial) = word.split_once('=').ok_or_else(usage)?;
        consent[node_named(answers, node)?] = serial;
    }
    if answers.storage.layout != Layout::DrbdPerVm {
        let what = "a pair with `layout: ocfs2` has no pool".to_owned();
        return Err(refused(None, what, "hapair has no command to enlarge an OCFS2 file system").into());
    }
    let runner = Runner::begin(setup, "pool grow", options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Both("the pool has to grow on both nodes"))?;
    let variables = json!({"nodes": answers.names(), "devices": [devices.first(), devices.last()], "erase": consent});
    runner.execute(&session, Operation::load(setup, &Invocation::new("pool-grow", variables))?)
}
