//! `hapair backup verify`: boots a backup on the idle node, without a network.

use anyhow::Result;
use serde_json::json;

use super::choice::Choice;
use super::{configured, describe, jobs, results, running};
use crate::answers::{Answers, Layout};
use crate::command::operation::{Operation, Options, Runner};
use crate::diagnosis::status::ClusterStatus;
use crate::exit;
use crate::features::backup::protocol::{TPM_FILE, tpm_file};
use crate::features::backup::variables as backup;
use crate::node::At;
use crate::pair::guest::isolated::{self, Isolation};
use crate::pair::guest::{Guest, Need};
use crate::plan::operation::{Invocation, run_id};
use crate::plan::variables::{UEFI_VOLUME, language, uuid};
use crate::run::failure::{Failure, refused};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;

/// The memory that QEMU and restic need in addition to the guest's.
const OVERHEAD_MIB: u64 = 256;

/// Boots the backup, and returns the exit code: 1 if the guest has not come up within `timeout` seconds.
///
/// # Errors
/// Exit code 2 if the backup does not exist, 4 if no node has room for the guest, 5 if the idle node is down, 7 if the
/// lock is held.
pub fn run(setup: &Setup, choice: &Choice, timeout: u64, options: &Options<'_>) -> Result<u8> {
    configured(setup)?;
    let (answers, vm) = (&setup.answers, choice.vm.as_str());
    let runner = Runner::begin(setup, &format!("backup verify {vm}"), options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Either)?;
    let (saved, manifest) = choice.find(setup, &session.pair)?;
    let hypervisor = &manifest.description.hypervisor;
    if json!(answers.hypervisor.kind) != json!(hypervisor) || hypervisor == "stand-in" {
        let what = format!("the backup is of a guest of {hypervisor}, which this pair can't boot as it is");
        return Err(refused(None, what, &format!("restore it as a VM: hapair backup restore {vm} --as NAME")).into());
    }
    let name = isolated::name(vm);
    let uuid = uuid(&answers.cluster, &name);
    let target = |number: u32| match (number, answers.storage.layout) {
        (TPM_FILE, _) => tpm_file(&uuid),
        (UEFI_VOLUME.., _) => isolated::state(vm, number),
        (_, Layout::DrbdPerVm) => isolated::disk(vm, number, &manifest.description.pool(answers, number)),
        (_, Layout::Ocfs2) => format!("{}/.verify.{vm}.{number}", answers.storage.mount),
    };
    let targets: Vec<(u32, String)> = manifest.volumes.iter().map(|it| (it.number, target(it.number))).collect();
    let disks = targets.iter().filter(|(number, _)| *number < UEFI_VOLUME);
    let own_files = own_files(answers, vm);
    let isolation = Isolation {
        own_files: &own_files,
        is_emulated: answers.hypervisor.tcg(),
        name: &name,
        uuid: &uuid,
        disks: disks
            .filter_map(|(number, copy)| Some((manifest.description.paths.get(number)?.as_str(), copy.as_str())))
            .collect(),
        uefi_variables: targets.iter().find(|(number, _)| *number == UEFI_VOLUME).map(|(_, path)| path.as_str()),
    };
    let config = isolation.apply(language(answers), &manifest.config)?;
    let own = |(_, token): &(At, String)| token.starts_with(&saved.id);
    let (at, token) = match running(&jobs(&session.pair, vm), "verify").filter(own) {
        Some(job) => job,
        None => {
            let memory = Guest::read(language(answers), &config).ok().and_then(|guest| guest.memory_mib).unwrap_or(0);
            let (status, _) = ClusterStatus::quick_query(answers, &session.pair, None);
            (idle_node(answers, &status, vm, memory)?, format!("{}-{}", saved.id, run_id()))
        }
    };
    let volumes: String =
        manifest.volumes.iter().zip(&targets).map(|(it, (_, path))| it.arguments(choice.which, vm, path)).collect();
    let args = format!("{timeout} {} {volumes}", saved.guest == "frozen");
    let node = answers.names()[at];
    let variables = json!({"vm": vm, "id": saved.id, "node": node, "token": token, "args": args, "config": config});
    let mut operation = Operation::load(setup, &Invocation::new("backup-verify", variables))?;
    operation.preview = Some(describe(&saved));
    let results = results(&operation.plan);
    operation.summary = Box::new(|_| {
        let line = |(_, seconds, sign, _)| {
            format!("The backup {} of {vm} has come up on {node} after {seconds} s: {sign}.", saved.id)
        };
        Ok(results().into_iter().map(line).collect())
    });
    runner.execute(&session, operation)
}

/// Returns the host files that this pair's VM named `vm` reads.
fn own_files(answers: &Answers, vm: &str) -> Vec<String> {
    let definition = answers.vm(vm).and_then(|vm| Guest::read(language(answers), &vm.definition()?.text).ok());
    let path = |need: Need| if let Need::File(_, path) = need { Some(path) } else { None };
    definition
        .into_iter()
        .flat_map(|guest| guest.needs)
        .filter_map(path)
        .chain(backup::generated_files(answers, vm))
        .collect()
}

/// Returns the node on which the VM does not run. If the VM is stopped, returns the node with more free memory.
fn idle_node(answers: &Answers, status: &ClusterStatus, vm: &str, memory_mib: u64) -> Result<At, Failure> {
    let host = status.vms.iter().find(|it| it.name == vm).and_then(|it| it.node.as_deref());
    let free = |at: At| Some((status.nodes[at].as_ref().ok()?.memory?.free_mib, at));
    let idle = At::BOTH.into_iter().filter(|at| host != Some(answers.names()[*at])).filter_map(free).max();
    match idle {
        Some((free, at)) if free >= memory_mib + OVERHEAD_MIB => Ok(at),
        Some((free, at)) => {
            let what = format!(
                "it has {free} MiB of free memory, and the copy of {vm} needs {} MiB",
                memory_mib + OVERHEAD_MIB
            );
            Err(refused(Some(answers.names()[at]), what, "move a VM away from it: hapair vm move"))
        }
        None => {
            let what = format!("the node where {vm} does not run is down");
            Err(Failure::new(exit::UNREACHABLE, None, what, "`hapair status` says what to do"))
        }
    }
}
