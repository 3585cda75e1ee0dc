//! `hapair shutdown` and `hapair startup`: power the whole pair off and on.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::json;

use super::operation::{Operation, Options, Runner};
use super::print_message;
use crate::answers::{Answers, FencingMethod, Vm};
use crate::diagnosis::status::ClusterStatus;
use crate::diagnosis::status::problem::Property;
use crate::exit;
use crate::node::local::Local;
use crate::node::{At, Cmd, Pair, Transport, TransportError};
use crate::pair::fencing::redfish;
use crate::plan::operation::{Invocation, run_id};
use crate::run::failure::{Failure, failed, refused, unreachable};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// How long to wait for a node to power off or boot. Servers take minutes to boot.
const LIMIT: Duration = Duration::from_secs(1200);
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// How often a failed shutdown is retried.
const RETRIES: usize = 2;
/// The pause before a retry, which lets the cluster detect and fence a lost node. Until then, the guests' disks are
/// frozen.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// Shuts the VMs down and powers the nodes off. Returns the exit code once the nodes no longer respond. Fails with exit
/// code 5 if no node responds at the start.
pub fn shutdown(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    refuse_single(setup)?;
    // Retry automatically: a node may be lost halfway because its UPS battery is empty, with nobody there to repeat the
    // command.
    for _ in 0..RETRIES {
        let code = try_shutdown(setup, options)?;
        if options.dry_run || !matches!(code, exit::STEP_FAILED | exit::UNREACHABLE) {
            return Ok(code);
        }
        print_message(&format!(
            "hapair tries again in {} seconds, with the nodes that answer then.",
            RETRY_PAUSE.as_secs()
        ));
        let began = Instant::now();
        while began.elapsed() < RETRY_PAUSE {
            std::thread::sleep(POLL_INTERVAL);
            if options.cancel.requested() {
                return Ok(exit::INTERRUPTED);
            }
        }
    }
    try_shutdown(setup, options)
}

fn try_shutdown(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let (answers, names) = (&setup.answers, setup.answers.names());
    let runner = Runner::urgent(setup, "shutdown", options);
    let session = runner.live(&Setup::connect_available, RequiredNodes::Either)?;
    let (status, _) = ClusterStatus::quick_query(answers, &session.pair, None);
    let cluster = status.cluster_to_stop();
    let members = cluster.iter().flat_map(|(_, view)| &view.nodes).filter(|node| node.online);
    // Add up the timeouts, because the cluster may stop the VMs one after the other.
    let timeouts = || timeouts(answers, &status);
    let limit: u64 = timeouts().sum();
    let is_up = At::BOTH.map(|at| session.absent != Some(at));
    let variables = json!({
        "nodes": names,
        "members": members.map(|node| &node.name).collect::<Vec<_>>(),
        "cluster_runs": cluster.is_some(),
        "cluster_node": cluster.map(|(at, _)| names[at]),
        "first_is_up": is_up[0],
        "second_is_up": is_up[1],
        "limit": limit + 900,
        "has_backups": answers.backup.is_some(),
        "run": run_id(),
    });
    let invocation = match obstacle(&status) {
        None => Invocation::new("shutdown", variables),
        Some(what) => {
            let obstacle = format!("The cluster can't stop the VMs: {what}");
            let limit = timeouts().max().unwrap_or(0);
            let stop_all = status.view.as_ref().is_some_and(|view| view.stop_all);
            Invocation::new("shutdown-direct", json!({"obstacle": obstacle, "limit": limit, "stop_all": stop_all}))
        }
    };
    let code = runner.execute(&session, Operation::load(setup, &invocation)?.without(session.absent))?;
    if code != exit::DONE || options.dry_run || setup.local().is_some() {
        return Ok(code);
    }
    let began = Instant::now();
    for at in At::BOTH.into_iter().filter(|at| is_up[*at]) {
        while ping(&session.pair, at).is_ok() && !options.cancel.requested() {
            if began.elapsed() > LIMIT {
                let what = format!("it still answers after {} minutes", LIMIT.as_secs() / 60);
                return Err(failed(Some(names[at]), what, "`systemctl list-jobs` there shows what it waits for").into());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
    if options.cancel.requested() {
        return Ok(exit::INTERRUPTED);
    }
    print_message("The nodes no longer answer. Give them a minute before you cut the power.");
    Ok(code)
}

fn refuse_single(setup: &Setup) -> Result<()> {
    let next = "use `systemctl poweroff` and its power button; the guests are shut down, and start again by themselves";
    anyhow::ensure!(!setup.answers.is_single(), refused(None, "there is only one node".to_owned(), next));
    Ok(())
}

/// Returns the reason why the cluster can't stop the VMs, if there is one.
pub(crate) fn obstacle(status: &ClusterStatus) -> Option<String> {
    let problem = status.problems.iter().find(|it| it.kind.has(Property::BlocksShutdown));
    let unclean = status.view.iter().filter(|view| view.quorum).flat_map(|view| &view.nodes).find(|node| node.unclean);
    problem.map(|it| it.what.clone()).or(unclean.map(|node| format!("{} has not been fenced yet", node.name)))
}

/// The seconds that each guest gets to shut down.
pub(crate) fn timeouts(answers: &Answers, status: &ClusterStatus) -> impl Iterator<Item = u64> {
    status.vms.iter().map(|vm| answers.vm(&vm.name).and_then(|vm| vm.shutdown_timeout).unwrap_or(Vm::SHUTDOWN_TIMEOUT))
}

/// Powers the nodes on, and waits until the VMs run. Returns the exit code.
pub fn startup(setup: &Setup, options: &Options<'_>) -> Result<u8> {
    let names = setup.answers.names();
    refuse_single(setup)?;
    let runner = Runner::begin(setup, "startup", options)?;
    let mut operation = Operation::load(
        setup,
        &Invocation::new("startup", json!({"nodes": names, "evacuation": setup.answers.evacuation_time()})),
    )?;
    let pair = setup.connect_available(!options.dry_run)?;
    let off = unresponsive_nodes(&pair)?;
    if options.dry_run && !off.is_empty() {
        let lines: Vec<String> = off.iter().map(|(at, _)| format!("{} would be switched on.", names[*at])).collect();
        operation.preview = Some(lines.join("\n"));
        return runner.show_offline(&operation);
    }
    for (at, _) in &off {
        let peer = (off.len() == 1).then(|| &*pair.at(at.peer()).transport);
        runner.note(match switch_on(&setup.answers.fencing.method, *at, peer) {
            Ok(()) => format!("{} is switched on; waiting for it to boot", names[*at]),
            Err(why) => format!("hapair can't switch {} on: {why}. Press its power button; waiting for it", names[*at]),
        })?;
    }
    let began = Instant::now();
    // Reconnect each time: a host key that is given as a fingerprint can only be fetched from a node that is up.
    while let Some((at, lost)) = unresponsive_nodes(&setup.connect_available_read_only()?)?.first() {
        if options.cancel.requested() {
            return Ok(exit::INTERRUPTED);
        }
        if began.elapsed() > LIMIT {
            let next = format!("check its console; to go on without it: hapair recover alone {}", names[at.peer()]);
            return Err(Failure { next, ..unreachable(names[*at], lost) }.into());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    let session = runner.live(&Setup::connect_available, RequiredNodes::Both("the pair is started on both nodes"))?;
    runner.execute(&session, operation)
}

fn ping(pair: &Pair, at: At) -> Result<(), TransportError> {
    let node = pair.at(at);
    node.transport.reset();
    node.exec(&Cmd::read(["true"])).map(drop)
}

/// Returns the nodes that don't respond. A node that refuses the login is not off, so that is an error.
fn unresponsive_nodes(pair: &Pair) -> Result<Vec<(At, TransportError)>, Failure> {
    let mut off = Vec::new();
    for (at, reply) in At::BOTH.into_iter().zip(At::both(|at| ping(pair, at))) {
        match reply {
            Ok(()) => {}
            Err(lost @ (TransportError::Unreachable(_) | TransportError::Dropped(_))) => off.push((at, lost)),
            Err(lost) => return Err(unreachable(&pair.at(at).name, &lost)),
        }
    }
    Ok(off)
}

/// Powers a node on through all of its fencing devices, since both an outlet and the BMC may be off. Each device is
/// tried from the peer, and then from this machine.
pub(crate) fn switch_on(fencing: &FencingMethod, at: At, peer: Option<&dyn Transport>) -> Result<(), String> {
    let order = |method: &FencingMethod| match method {
        FencingMethod::Ipmi { nodes } => {
            let bmc = &nodes[at];
            let arguments = [&bmc.address, &bmc.user, bmc.privilege.as_deref().unwrap_or_default()];
            let password = format!("{}\n", bmc.password.reveal());
            Some((Cmd::write_sh(include_str!("power_on.sh"), arguments).stdin(password).secret(true), false))
        }
        FencingMethod::Agent { name, nodes } => {
            let lines: String = nodes[at].iter().map(|(key, value)| format!("{key}={}\n", value.reveal())).collect();
            // Pass the certificate-pinning agent as a script: it is installed only on the nodes, and both may be off.
            let agent = if redfish::pins(method) {
                Cmd::write_sh(r#"exec /usr/bin/python3 -I -c "$1""#, [redfish::PINNED_SCRIPT])
            } else {
                Cmd::write_sh(r#"PATH=$PATH:/usr/sbin; exec "$1""#, [name])
            };
            Some((agent.stdin(format!("{lines}action=on\n")).secret(true), true))
        }
        _ => None,
    };
    let here = Local::new();
    let mut result = Err("its fencing device can't do that".to_owned());
    for (cmd, is_agent) in fencing.individual_methods().iter().rev().filter_map(order) {
        for from in peer.into_iter().chain([&here as &dyn Transport]) {
            let tried = match from.exec(&cmd) {
                Ok(output) if output.ok() => Ok(()),
                Ok(output) if output.code == 127 => Err("its fence agent is not installed here".to_owned()),
                // Don't show a fence agent's output, which may repeat its parameters.
                Ok(output) if is_agent => Err(format!("exit code {}", output.code)),
                Ok(output) => Err(output.errors().lines().last().unwrap_or("no reason given").to_owned()),
                Err(lost) => Err(lost.to_string()),
            };
            let worked = tried.is_ok();
            result = result.or(tried);
            if worked {
                break;
            }
        }
    }
    result
}
