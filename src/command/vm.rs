//! `hapair vm`: manages the VMs of a running pair.

mod cd;
pub mod clone;
pub mod console;
pub(crate) mod copy;
pub(crate) mod definition;
pub mod described;
pub mod devices;
mod disk_move;
mod existing;
pub(crate) mod kept_disk;
pub mod keys;
pub mod list;
mod lists;
pub(crate) mod network;
pub mod scheduled;
pub mod screen;
pub mod show;
pub(crate) mod trust;

use anyhow::Result;

use super::operation::{Edit, Operation, Options, Runner};
use crate::answers::{HypervisorKind, Layout, Vm};
use crate::command::{alone, answers_file};
use crate::diagnosis::status::ClusterStatus;
use crate::exit::WrongUsage;
use crate::node::{At, Cmd, Pair};
use crate::pair::drbd::VOLUME_MINOR_STEP;
use crate::pair::lvm::{self, Lvm};
use crate::plan::variables::{mirror, volumes};
use crate::plan::vm::{Disks, POOL_RESERVE, VmOperation, VmState};
use crate::run::failure::{Failure, refused, unreachable};
use crate::run::session::{RequiredNodes, Session};
use crate::run::setup::Setup;

/// Default name of a snapshot: the current minute.
pub fn label() -> String {
    jiff::Zoned::now().strftime("%Y-%m-%d-%H%M").to_string()
}

/// Runs an operation on a VM, and returns the exit code.
pub fn run(setup: &Setup, name: &str, request: &VmOperation, options: &Options<'_>) -> Result<u8> {
    let number = setup.answers.vms.iter().position(|vm| vm.name == name).ok_or_else(|| unknown(setup, name))?;
    let grown = match *request {
        VmOperation::Grow(disk, mib) if setup.config.is_some() => {
            let place = setup.answers.vms[number].numbered_disks().position(|(own, _)| own == disk);
            let text = place.map(|place| answers_file::with_disk(setup.text()?, number, place, mib << 20));
            text.transpose()?.map(|text| setup.edited(&text, None))
        }
        _ => None,
    };
    let command = format!("vm {} {name}", request.verb());
    // A hung guest is often the reason why another run holds the lock. Every run has to survive a guest that goes off.
    let runner = match request {
        VmOperation::PowerOff => Runner::beside_others(setup, &command, options),
        _ => Runner::begin(setup, &command, options)?,
    };
    let session = if request.changes_disks() {
        let session = runner
            .live(&alone::connect, RequiredNodes::Present("a change to a disk needs each node of the cluster"))?;
        session.refuse_behind()?;
        session
    } else {
        let is_move = matches!(request, VmOperation::Move(_));
        runner.live(
            &Setup::connect_available,
            if is_move { RequiredNodes::Both("a move needs both nodes") } else { RequiredNodes::Either },
        )?
    };
    if !matches!(request, VmOperation::Stop | VmOperation::PowerOff) {
        session.refuse_restoring(name)?;
    }
    let prepare = |vm: &VmState<'_>| {
        Operation::load(setup, &vm.prepare(request).map_err(|refusal| refused(None, refusal.what, &refusal.next))?)
    };
    let vm = query(&session, name)?;
    let mut operation = prepare(&vm)?;
    if let Some(consent) = &mut operation.consent {
        consent.replan = Some(Box::new(|| Ok(prepare(&query(&session, name)?)?.plan)));
    }
    if matches!(request, VmOperation::Stop | VmOperation::PowerOff | VmOperation::Restart { .. }) {
        let usual = operation.summary;
        operation.summary = Box::new(|changed| {
            Ok(usual(changed)?.into_iter().chain(forced_off(&session.pair, &vm, request)).collect())
        });
    }
    // Report an invalid edit only here, because the preconditions explain a wrong size better.
    let grown = grown.transpose()?;
    let sequential = operation.sequential || matches!(request, VmOperation::Restart { .. });
    let operation = Operation { edit: grown.as_ref().map(Edit::After), sequential, ..operation };
    runner.execute(&session, operation)
}

/// Returns a message if the guest was forced off, either on request or by the resource agent on the node where the
/// guest ran.
fn forced_off(pair: &Pair, vm: &VmState<'_>, request: &VmOperation) -> Option<String> {
    let (name, host) = (vm.name, vm.runs_on()?);
    if matches!(request, VmOperation::PowerOff | VmOperation::Restart { force: true }) {
        return Some(format!("The power of {name} was cut; what it had not synced is lost."));
    }
    let marker = Cmd::read_sh(r#"[ -e "/run/hapair/forced-stop-$1" ] || [ -e "/run/hapair/was-forced-$1" ]"#, [name]);
    pair.at(host).exec(&marker).ok()?.ok().then(|| {
        format!(
            "{name} did not shut down within {} s and was forced off; what it had not synced is lost. To give it more time: \
             hapair vm change {name} --shutdown-timeout SECONDS",
            vm.shutdown_timeout
        )
    })
}

pub(crate) fn unknown(setup: &Setup, name: &str) -> WrongUsage {
    let names: Vec<&str> = setup.answers.vms.iter().map(|vm| vm.name.as_str()).collect();
    let known = if names.is_empty() { "nor any other".to_owned() } else { format!("only {}", names.join(", ")) };
    WrongUsage(format!("there is no VM {name} in the answers, {known}"))
}

fn no_cluster(why: Option<&String>) -> Failure {
    let what = format!("the cluster does not answer on either node: {}", why.map_or("no reason given", String::as_str));
    refused(None, what, "run hapair status, which says what helps")
}

/// Queries one VM's live state, including its volumes in the pools, with one round trip to each node.
pub(crate) fn query<'a, S>(session: &Session<'a, S>, name: &'a str) -> Result<VmState<'a>, Failure> {
    let (answers, nodes) = (&session.setup.answers, session.setup.answers.names());
    let per_vm = answers.storage.layout == Layout::DrbdPerVm;
    let (status, pools) = ClusterStatus::quick_query(answers, &session.pair, per_vm.then(lvm::query).as_ref());
    for at in At::BOTH.into_iter().filter(|at| session.absent != Some(*at)) {
        status.nodes[at].as_ref().map_err(|lost| unreachable(nodes[at], lost))?;
    }
    let Some((cluster_node, view)) = status.cluster() else {
        return Err(no_cluster(status.nodes.iter().flatten().find_map(|node| node.cluster.as_ref().err())));
    };
    let own = answers.vms.iter().find(|vm| vm.name == name);
    let volumes = own.map(|vm| volumes(answers, vm)).unwrap_or_default();
    let resource = status.mirrors.iter().find(|found| found.resource == mirror(name));
    let device = |at: At, number: u32| resource?.on(at)?.volumes.iter().find(|it| it.number == number)?.device.clone();
    let drbd = At::BOTH.map(|at| volumes.iter().map(|number| device(at, *number)).collect::<Vec<_>>());
    let minor = drbd.iter().flatten().flatten().find_map(|device| device.minor).unwrap_or(0) % VOLUME_MINOR_STEP;
    Ok(VmState {
        name,
        nodes,
        view: view.clone(),
        cluster_node,
        absent: session.absent,
        keep_reserve: !session.setup.ignores(POOL_RESERVE),
        kvm: answers.hypervisor.kind == HypervisorKind::Kvm,
        shutdown_timeout: own.and_then(|vm| vm.shutdown_timeout).unwrap_or(Vm::SHUTDOWN_TIMEOUT),
        disks: per_vm.then(|| Disks { minor, volumes, drbd, lvm: pools.each_ref().map(Lvm::parse) }),
    })
}
