//! The part of an install that sets up one VM as the answers describe it.

use anyhow::{Context as _, Result};

use super::{kept_disk, no_cluster};
use crate::answers::{HypervisorKind, Interface};
use crate::command::operation::{Options, Runner};
use crate::command::{alone, install};
use crate::exit::WrongUsage;
use crate::node::{Cmd, Output, Pair};
use crate::pair::cluster::CRM_MON;
use crate::pair::facts::vm_identity::VmIdentity;
use crate::pair::guest::live::LiveDefinition;
use crate::pair::health::cluster_view;
use crate::pair::vm_id::VmId;
use crate::plan::action::Action;
use crate::plan::{Plan, PlannedStep};
use crate::run::failure::{refused, unanswered};
use crate::run::session::Session;
use crate::run::setup::Setup;

/// The VM that is planned.
#[derive(Debug, Clone)]
pub(super) enum Subject {
    /// The VM already exists in the cluster.
    Existing,
    /// The VM does not exist on the pair yet.
    New {
        /// Whether the user has specified a source for the disk's content.
        names_source: bool,
    },
    /// The VM is a copy, and gets this virtual hardware of another VM.
    Copy(VmIdentity),
}

/// Returns the options for an operation that stores the answers first. Once they are stored, an interrupted run is
/// continued with `install`.
pub(super) fn resumed_by_install<'a>(next: &Setup, options: &Options<'a>) -> Options<'a> {
    let ignored: String = next.ignore.iter().map(|check| format!(" --ignore {check}")).collect();
    Options {
        resume: next.command(&format!("install{ignored}")),
        retry: Some(options.resume.clone()),
        ..options.clone()
    }
}

/// Checks the runner's answers against the pair, and returns the steps for this VM.
pub(super) fn plan<'a>(runner: &Runner<'a>, vm: &str, subject: Subject) -> Result<(Session<'a>, Plan)> {
    let mut session = runner.survey_allowing_absent()?;
    let next = session.setup;
    session.refuse_restoring(vm)?;
    kept_disk::refuse_importing(&session, vm)?;
    if !matches!(subject, Subject::Existing) && session.survey.found.defined.contains(vm) {
        let why = format!("there is already a VM {vm} in the cluster, which the answers lack; choose another name");
        return Err(WrongUsage(why).into());
    }
    require_cluster(&session.pair)?;
    let own = next.answers.vm(vm).context("the VM is not in the answers")?;
    match subject {
        Subject::Existing => {}
        Subject::New { names_source } => {
            kept_disk::admit(&mut session, own, names_source)?.map(|note| runner.note(note)).transpose()?;
        }
        Subject::Copy(identity) => {
            session.survey.found.vm_identities.insert(vm.to_owned(), identity);
            session.survey.found.vm_ids.insert(vm.to_owned(), VmId::random()?);
        }
    }
    let (whole, _) = runner.install_plan(&session)?;
    install::check_for_vm(&session, vm, &|text| runner.note(text))?;
    // The preflight accepts a bridge of `networks`, but only an install creates it.
    let exists =
        |bridge: &str| session.survey.facts.iter().all(|facts| facts.links.iter().any(|link| link.name == bridge));
    let planned = |card: &&Interface| next.answers.networks.iter().any(|network| network.bridge == card.bridge);
    if let Some(card) = own.interfaces().iter().filter(planned).find(|card| !exists(&card.bridge)) {
        let what = format!("the bridge {} has not been created yet", card.bridge);
        return Err(refused(None, what, "run hapair install first").into());
    }
    let mut plan = whole.of_vm(vm);
    plan.steps.extend(steps_for_all_vms(&whole));
    Ok((session, plan))
}

/// Returns the part of an install's plan that creates a VM's disks and files, without adding the VM to the cluster.
pub(crate) fn disks_and_files(whole: &Plan, vm: &str) -> Result<Plan> {
    let mut plan = whole.of_vm(vm);
    plan.steps.truncate(plan.steps.iter().position(|step| step.step.id == "vms").context("there is no step vms")? + 1);
    if let Some(last) = plan.steps.last_mut() {
        let defines = last.actions.iter().position(|action| matches!(action.any(), Some(Action::Cib(_))));
        last.actions.truncate(defines.unwrap_or(last.actions.len()));
    }
    Ok(plan)
}

/// Refuses unless Pacemaker responds on at least one node.
pub(crate) fn require_cluster(pair: &Pair) -> Result<()> {
    let read = Cmd::read(CRM_MON);
    let outputs = pair.read_one([&read, &read]).map_err(unanswered(pair))?;
    match outputs.each_ref().map(cluster_view) {
        [Err(why), Err(_)] => Err(no_cluster(Some(&why)).into()),
        _ => Ok(()),
    }
}

/// The steps that depend on the list of VMs.
pub(crate) fn steps_for_all_vms(plan: &Plan) -> Vec<PlannedStep> {
    let ids = ["shutdown-limits", "order", "health"].into_iter();
    let ids = ids.chain(crate::features::sections().filter(|section| section.follows_vms).map(|section| section.step));
    let mut steps: Vec<_> =
        ids.filter_map(|id| plan.step(id)).filter(|step| !step.actions.is_empty()).cloned().collect();
    for it in &mut steps {
        it.step.takes = None;
    }
    steps
}

/// Returns the definition that the guest is running with, or `None` if the guest is off or the hypervisor is not KVM.
pub(super) fn live(setup: &Setup, vm: &str) -> Result<Option<LiveDefinition>> {
    if setup.answers.hypervisor.kind != HypervisorKind::Kvm {
        return Ok(None);
    }
    let (pair, read) = (alone::connect(setup, false)?, LiveDefinition::read(vm));
    let outputs = pair.read_one([&read, &read]).map_err(unanswered(&pair))?;
    if let Some(failed) = outputs.iter().find(|output| !output.ok()) {
        let what = format!("libvirt does not tell the devices of {vm}: {}", failed.errors().trim());
        return Err(refused(None, what, "`hapair status` says what to do").into());
    }
    Ok(outputs.iter().map(Output::text).find(|text| !text.is_empty()).map(LiveDefinition))
}
