//! `hapair ups`: a node's responses to a power failure. `watch` decides when to respond. Each response is an operation
//! that waits for no lock.

mod login;
mod policy;
mod supply;
pub mod watch;

use anyhow::{Result, anyhow};
use serde_json::json;

use crate::answers::FencingMethod;
use crate::command::node;
use crate::command::node::NodeOperation;
use crate::command::operation::{Operation, Options, Runner};
use crate::command::{power, print_message};
use crate::diagnosis::status::ClusterStatus;
use crate::exit::{self, WrongUsage};
use crate::node::{At, Cmd};
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::refused;
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// This file exists from a node's decision to leave until the node is off.
const LEAVING: &str = "/run/hapair-ups-leaving";

/// A node's response to the state of its UPS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::Subcommand)]
pub enum Response {
    /// Migrate this node's VMs to the other node until mains power returns
    Drain,
    /// Shut all VMs down until mains power returns
    Stop,
    /// Power this node off; the other node switches it on again later
    Leave,
    /// Switch the other node on again
    Wake,
    /// Undo `drain`
    Resume,
    /// Undo `stop`
    Start,
}

impl Response {
    fn verb(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// Runs a response, and returns the exit code.
///
/// # Errors
/// Exit code 2 if this is not a node of a pair with a UPS, 4 if the response is unsafe in the current state.
pub fn run(setup: &Setup, response: Response, options: &Options<'_>) -> Result<u8> {
    let (answers, names, verb) = (&setup.answers, setup.answers.names(), response.verb());
    let elsewhere = || WrongUsage("`hapair ups` is for a node of a pair that has `ups` in its answers".to_owned());
    let at = setup.local().filter(|_| !answers.ups.is_empty()).ok_or_else(elsewhere)?;
    let runner = Runner::urgent(setup, &format!("ups {verb}"), options);
    let session = runner.live(&Setup::connect_available, RequiredNodes::Either)?;
    let look = || ClusterStatus::quick_query(answers, &session.pair, None).0;
    let plain = Invocation::new(&format!("ups-{verb}"), json!({"node": names[at], "peer": names[at.peer()]}));
    let invocation = match response {
        Response::Start | Response::Resume => plain,
        Response::Drain => {
            let status = ClusterStatus::query(answers, &session.pair);
            let (drain, _) = node::prepare(setup, &status, at, NodeOperation::Drain, &plain.name)?;
            drain.with(json!({"is_own_standby": !is_in_standby(&status, names[at])}))
        }
        Response::Stop => {
            let status = look();
            let directly = power::obstacle(&status).is_some() && status.vms.iter().any(|vm| vm.node.is_some());
            plain.with(json!({
                "by_cluster": status.nodes[at].as_ref().is_ok_and(|node| node.cluster.is_ok()),
                "directly": directly,
                "has_backups": answers.backup.is_some(),
                "limit": power::timeouts(answers, &status).max().unwrap_or_default(),
                "run": run_id(),
            }))
        }
        Response::Leave => {
            require_dispensable(setup, &look(), at)?;
            // Power off only if a BMC can switch the node on again. An outlet that is already on would not start a
            // server that has powered itself off.
            let has_switch = |level: &FencingMethod| match level {
                FencingMethod::Agent { name, .. } => {
                    ["redfish", "ipmi", "ilo", "drac"].iter().any(|bmc| name.contains(bmc))
                }
                other => matches!(other, FencingMethod::Ipmi { .. }),
            };
            let has_bmc = answers.fencing.method.individual_methods().iter().any(has_switch);
            plain.with(json!({"how": if has_bmc { "poweroff" } else { "reboot" }}))
        }
        Response::Wake => {
            let (peer, is_back) = (session.pair.at(at.peer()), Cmd::read(["test", "!", "-e", LEAVING]));
            if session.absent.is_some() || !peer.exec(&is_back).is_ok_and(|output| output.ok()) {
                if options.dry_run {
                    print_message(&format!("{} would be switched on.", peer.name));
                } else {
                    power::switch_on(&answers.fencing.method, at.peer(), None)
                        .map_err(|why| anyhow!("{} can't be switched on: {why}", peer.name))?;
                }
                return Ok(exit::DONE);
            }
            plain
        }
    };
    runner.execute(&session, Operation::load(setup, &invocation)?.without(session.absent))
}

fn is_in_standby(status: &ClusterStatus, name: &str) -> bool {
    status.view.as_ref().and_then(|view| view.node(name)).is_some_and(|node| node.standby)
}

/// Refuses unless all VMs are off, or this node is drained and the VMs can run without it.
fn require_dispensable(setup: &Setup, status: &ClusterStatus, at: At) -> Result<()> {
    let name = setup.answers.names()[at];
    let mut hosts = status.vms.iter().filter_map(|vm| vm.node.as_deref()).peekable();
    if hosts.peek().is_none() {
        return Ok(());
    } else if hosts.any(|host| host == name) || !is_in_standby(status, name) {
        return Err(refused(None, format!("VMs run, and {name} is not drained"), "hapair ups drain").into());
    }
    node::prepare(setup, status, at, NodeOperation::Drain, "")?;
    Ok(())
}
