//! `hapair backup run` and `list`. The work is done on the nodes: see `src/features/backup/node`.

pub mod all;
pub mod choice;
pub mod files;
pub mod prune;
pub mod restore;
pub mod verify;

use std::collections::BTreeMap;

use anyhow::Result;
use serde_json::json;

use self::choice::{Owner, catalog, with_install};
use super::catalog::{SavedBackup, consistency};
use super::job_results::results;
use super::protocol::{Job, PROGRAM, RepositoryChoice};
use crate::answers::{Schedule, Vm};
use crate::command::operation::{Operation, Options, Runner};
use crate::command::steps::columns;
use crate::command::{print, print_json, print_message, vm};
use crate::exit;
use crate::node::{At, Cmd, Pair};
use crate::pair::device::bytes;
use crate::pair::vm_id::VmId;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::{Plan, PlannedAction};
use crate::run::failure::{Failure, refused};
use crate::run::session::RequiredNodes;
use crate::run::setup::Setup;
use crate::time;
use crate::ui::report::Format;

fn configured(setup: &Setup) -> Result<(), Failure> {
    let missing = || {
        refused(
            None,
            "the answers have no `backup`".to_owned(),
            "add its repository and password, and run hapair install",
        )
    };
    setup.answers.backup.as_ref().map(drop).ok_or_else(missing)
}

fn not_installed(node: &str) -> Failure {
    refused(Some(node), "the backups are not set up there".to_owned(), "run hapair install")
}

/// Returns the last job for a VM on each reachable node.
fn jobs(pair: &Pair, vm: &str) -> [Option<Job>; 2] {
    At::both(|at| Job::parse(&pair.at(at).exec(&Job::read(vm)).ok()?.text()))
}

/// The node and the token of a job that an interrupted run has left running.
fn running(jobs: &[Option<Job>; 2], kind: &str) -> Option<(At, String)> {
    At::BOTH.into_iter().find_map(|at| Some((at, jobs[at].as_ref().filter(|job| job.runs(kind))?.token.clone())))
}

fn describe(saved: &SavedBackup) -> String {
    let SavedBackup { id, vm, cluster, .. } = saved;
    format!(
        "Backup {id}: {vm} of {cluster}, {}, {}, {}.",
        time::show(saved.time),
        bytes(saved.bytes),
        consistency(&saved.guest)
    )
}

type VmIds<'a> = BTreeMap<&'a str, VmId>;

/// Returns the backups of all VMs or of one, this pair's identity, and the ids of the pair's VMs that have those names.
fn query<'a>(
    setup: &'a Setup,
    pair: &Pair,
    vm: Option<&str>,
    which: RepositoryChoice,
) -> Result<(Vec<SavedBackup>, Owner<'a>, VmIds<'a>)> {
    let (mut all, owner) = catalog(setup, pair, which)?;
    all.retain(|saved| vm.is_none_or(|vm| saved.vm == vm));
    let listed = setup.answers.vms.iter().map(|vm| vm.name.as_str()).filter(|vm| all.iter().any(|it| it.vm == *vm));
    let ids = listed.map(|vm| (vm, VmId::recorded(pair, vm))).collect();
    Ok((all, owner, ids))
}

/// Returns all backups, oldest first. The flag says whether a backup is of a VM that the pair has now, and not of a removed
/// VM or of another pair's VM.
pub fn all_with_presence(setup: &Setup, which: RepositoryChoice) -> Result<Vec<(SavedBackup, bool)>> {
    let (all, owner, ids) = query(setup, &setup.connect_available_read_only()?, None, which)?;
    // VMs that were created before hapair gave out ids all have the same id.
    let is_present = |it: &SavedBackup| {
        ids.get(it.vm.as_str()) == Some(&it.vm_id)
            && (owner.owns(it) || owner.is_namesake(it) || it.vm_id != VmId::default())
    };
    Ok(all
        .into_iter()
        .map(|saved| (is_present(&saved), saved))
        .map(|(is_present, saved)| (saved, is_present))
        .collect())
}

/// Prints the backups in the repository, or those of one VM.
///
/// # Errors
/// Exit code 1 if the repository can't be read, 4 if the answers have no `backup`, 5 if no node responds.
pub fn list(setup: &Setup, vm: Option<&str>, which: RepositoryChoice, format: Format) -> Result<u8> {
    configured(setup)?;
    let pair = setup.connect_available_read_only()?;
    let (all, owner, ids) = query(setup, &pair, vm, which)?;
    let is_earlier = |it: &SavedBackup| owner.owns(it) && ids.get(it.vm.as_str()).is_some_and(|id| *id != it.vm_id);
    let row = |it: &SavedBackup| {
        [
            it.id.clone(),
            if is_earlier(it) { format!("{} (removed)", it.vm) } else { it.vm.clone() },
            if owner.is_namesake(it) { with_install(it) } else { it.cluster.clone() },
            time::show(it.time),
            bytes(it.bytes),
            consistency(&it.guest).to_owned(),
        ]
    };
    if format == Format::Json {
        print_json(&format!("{:#}\n", json!({"backups": all})))?;
    } else if all.is_empty() {
        print_message("There is no backup yet; `hapair backup run` makes one.");
    } else {
        let head = ["ID", "VM", "PAIR", "TAKEN", "SIZE", "GUEST"].map(str::to_owned);
        print(&columns(&[head].into_iter().chain(all.iter().map(row)).collect::<Vec<_>>()))?;
        if all.iter().any(|saved| owner.is_namesake(saved)) {
            print_message(
                "This pair never removes the backups that are listed with an install. If they are its own, run on a node: hapair-backup adopt INSTALL",
            );
        }
    }
    Ok(exit::DONE)
}

/// Backs up the named VMs, or all VMs if `names` is empty. Returns the exit code.
pub fn run(setup: &Setup, names: &[String], options: &Options<'_>) -> Result<u8> {
    configured(setup)?;
    let answers = &setup.answers;
    let own_config = |name: &str| format!("{name} has a configuration of your own, so hapair does not know its disks");
    for name in names {
        if answers.vm(name).ok_or_else(|| vm::unknown(setup, name))?.config().is_some() {
            return Err(refused(
                None,
                own_config(name),
                "import it with `hapair vm add --from`, or back it up from inside",
            )
            .into());
        }
    }
    let is_wanted = |vm: &&Vm| names.contains(&vm.name) || names.is_empty() && vm.backup != Some(Schedule::Never);
    let wanted = answers.vms.iter().filter(is_wanted);
    let (vms, left_out): (Vec<_>, Vec<_>) = wanted.partition(|vm| vm.config().is_none());
    let runner = Runner::begin(setup, "backup run", options)?;
    let session = runner.live(&Setup::connect_available, RequiredNodes::Either)?;
    for vm in left_out {
        runner.note(format!("warning: {}; it is left out", own_config(&vm.name)))?;
    }
    let mut plan = Plan { steps: Vec::new(), hash: run_id() };
    for (number, vm) in (1..).zip(vms.iter().map(|vm| vm.name.as_str())) {
        let (at, token, is_idle) = choose_backup_node(&session.pair, vm)?;
        // By the time that a later VM is backed up, the timer may have started a job for it.
        let is_new = is_idle && number == 1;
        let variables = json!({"vm": vm, "node": answers.names()[at], "token": token, "is_new": is_new});
        let mut steps = Operation::load(setup, &Invocation::new("backup-run", variables))?.plan.steps;
        match plan.steps.first_mut() {
            None => plan.steps = steps,
            Some(step) => {
                let id = format!("{number}-backup");
                step.actions
                    .extend(steps.remove(0).actions.into_iter().map(|it| PlannedAction { id: id.clone(), ..it }));
            }
        }
    }
    let results = results(&plan);
    let mut operation = Operation::new(plan, None);
    if !vms.is_empty() {
        let line = |(vm, id, guest, read): (String, String, String, Option<u64>)| {
            let read = read.map(|read| format!("; {} read", bytes(read))).unwrap_or_default();
            format!("{vm}: backup {id}, {}{read}.", consistency(&guest))
        };
        operation.summary = Box::new(move |_| Ok(results().into_iter().map(line).collect()));
    }
    runner.execute(&session, operation)
}

/// Chooses the node that backs up a VM. Returns the node, the job's token, and whether the node is idle (runs no job
/// for the VM).
fn choose_backup_node(pair: &Pair, vm: &str) -> Result<(At, String, bool), Failure> {
    const UNKNOWN: i32 = 3;
    let script =
        format!(r#"[ -e "/etc/hapair/backup/vms/$2" ] || exit {UNKNOWN}; "$1" state "$2"; exec "$1" is_reader "$2""#);
    let replies = At::both(|at| pair.at(at).exec(&Cmd::read_sh(&script, [PROGRAM, vm])).ok());
    let ending_with =
        |code: i32| At::BOTH.into_iter().find(|at| replies[*at].as_ref().is_some_and(|it| it.code == code));
    if let Some(at) = ending_with(UNKNOWN) {
        return Err(not_installed(&pair.at(at).name));
    }
    let jobs = replies.each_ref().map(|reply| Job::parse(&reply.as_ref()?.text()));
    let free = ending_with(0).map(|at| (at, run_id(), jobs[at].as_ref().is_none_or(|job| !job.runs(&job.kind))));
    running(&jobs, "backup").map(|(at, token)| (at, token, false)).or(free).ok_or_else(|| {
        refused(
            None,
            format!("no node has a copy of {vm} that is known to be up to date"),
            "`hapair status` says what to do",
        )
    })
}
