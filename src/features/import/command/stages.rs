//! The runs that make up one guest's import. The copy is a separate run, so that no lock is held during the hours that
//! it may take.

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use super::Request;
use crate::command::operation::{Edit, Operation, Options, Runner};
use crate::command::vm::{definition, kept_disk, trust};
use crate::command::{install, undo};
use crate::exit;
use crate::features::backup::job_results::results;
use crate::features::backup::protocol::{Job, TPM_FILE};
use crate::features::backup::variables as backup;
use crate::features::import::protocol::{Goal, Import, JOB, JobInput, PROGRAM, Record, why_nothing_starts};
use crate::node::{At, Cmd};
use crate::pair::cluster::CRM_MON;
use crate::pair::device::bytes;
use crate::pair::guest::isolated::{self, Isolation};
use crate::pair::guest::{Language, masked};
use crate::pair::health::cluster_view;
use crate::plan::Plan;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::secrets::Secrets;
use crate::plan::variables::{UEFI_VOLUME, VariableSource, uuid};
use crate::plan::vm::delete_disk_plan;
use crate::run::failure::{refused, unanswered};
use crate::run::session::Session;
use crate::run::setup::Setup;

pub(super) struct Stages<'a> {
    /// `before` is the setup without the VM. In `next`, the VM is the last one.
    pub(super) before: &'a Setup,
    pub(super) next: &'a Setup,
    pub(super) name: &'a str,
    pub(super) import: Import,
    /// Whether an earlier cut-over got as far as a complete copy.
    pub(super) is_complete: bool,
    pub(super) request: &'a Request,
    pub(super) options: &'a Options<'a>,
}

impl<'a> Stages<'a> {
    pub(super) fn run(&self) -> Result<u8> {
        if !self.request.discard {
            let code = self.stage(Self::prepare)?;
            if code != exit::DONE {
                return Ok(code);
            }
        }
        self.stage(match self.request {
            Request { discard: true, .. } => Self::discard,
            Request { cut_over: true, .. } => Self::cut_over,
            _ => Self::copy,
        })
    }

    fn stage(&self, make: fn(&Self, &Runner<'_>, &Session<'_>) -> Result<Operation<'a>>) -> Result<u8> {
        let runner = Runner::begin(self.next, &format!("vm import {}", self.name), self.options)?;
        let (session, _) = runner.survey()?;
        runner.execute(&session, make(self, &runner, &session)?)
    }

    fn load(&self, operation: &str, variables: Value) -> Result<Operation<'a>> {
        let (node, Import { host, guest, .. }) = (self.next.answers.names()[At::First], &self.import);
        let usual = json!({
            "vm": self.name, "node": node, "cluster_node": node, "host": host, "way_back": guest.way_back,
            "record": Record::name(self.name),
        });
        Operation::load(self.next, &Invocation::new(operation, usual).with(variables))
    }

    /// Creates the VM's empty disks.
    fn prepare(&self, runner: &Runner<'_>, session: &Session<'_>) -> Result<Operation<'a>> {
        let (name, guest) = (self.name, &self.import.guest);
        let has_disk = kept_disk::has_disk(self.next, &session.pair, name)?;
        let is_taken =
            session.survey.found.defined.contains(name) || (has_disk && !kept_disk::is_importing(session, name));
        let what = format!("the pair has the disk or the resource of another VM {name}");
        ensure!(self.is_complete || !is_taken, refused(None, what, "choose another name with --as"));
        definition::require_cluster(&session.pair)?;
        let (whole, _) = runner.install_plan(session)?;
        install::check_for_vm(session, name, &|text| runner.note(text))?;
        let is_esxi = guest.id.starts_with('/');
        let variables = json!({"is_new": !has_disk, "is_open": !(self.is_complete && has_disk), "is_esxi": is_esxi,
            "packages": {"mirror": self.next.answers.packages.mirror.as_deref().unwrap_or_default()}, "binds_names": !guest.card_names.is_empty()});
        let mut operation = self.load("vm-import-prepare", variables)?;
        operation.plan.steps.extend(definition::disks_and_files(&whole, name)?.steps);
        let disks = guest.disks.iter().map(|disk| format!("its disk {} has {}", disk.volume, bytes(disk.bytes)));
        let lines: Vec<String> = disks.chain(guest.changes.clone()).map(|line| format!("{name}: {line}")).collect();
        Ok(Operation { preview: Some(lines.join("\n")), summary: Box::new(|_| Ok(Vec::new())), ..operation })
    }

    /// Loads an operation that runs the import job. If an interrupted run has left a job running for the same
    /// operation, that job is watched instead of started again.
    fn with_job(&self, operation: &str, session: &Session<'_>, goal: Goal) -> Result<Operation<'a>> {
        let state = session.pair.at(At::First).exec(&Cmd::read([&PROGRAM[..], &["state", self.name]].concat()))?;
        let start = format!("{operation}:");
        let running = Job::parse(&state.text()).filter(|job| job.runs(JOB) && job.token.starts_with(&start));
        let token = running.map_or_else(|| start + &run_id(), |job| job.token);
        let (targets, _) = self.volumes_and_definition(session)?;
        let mut order = JobInput { import: self.import.clone(), goal, timeout: self.request.timeout, targets };
        // Mask the screen's password: a plan displays the definition, and the job does not need the password.
        let definition = &mut order.import.guest.definition;
        *definition = masked(definition).unwrap_or(definition.clone());
        self.load(operation, json!({"token": token, "order": json!(order).to_string()}))
    }

    /// Returns the VM's volumes on this pair, and the VM's definition that refers to them.
    fn volumes_and_definition(&self, session: &Session<'_>) -> Result<(Vec<(u32, String)>, String)> {
        let (answers, survey) = (&self.next.answers, &session.survey);
        let source = VariableSource {
            answers,
            platform: &survey.platform,
            secrets: &Secrets::placeholders(),
            found: &survey.found,
        };
        let (vm, variables) = answers.vms.iter().zip(source.vms()).next_back().context("there is no VM")?;
        let mut targets = backup::restore_targets(answers, vm, &variables);
        targets.retain(|(number, _)| *number != TPM_FILE);
        Ok((targets, variables["text"].as_str().unwrap_or_default().to_owned()))
    }

    fn copy(&self, _: &Runner<'_>, session: &Session<'_>) -> Result<Operation<'a>> {
        let mut operation = if self.request.test {
            self.with_job("vm-import-test", session, Goal::Test(self.isolated(session)?))?
        } else {
            self.with_job("vm-import", session, Goal::Copy)?
        };
        let (results, name) = (results(&operation.plan), self.name);
        operation.summary = Box::new(move |_| {
            let (_, read, remark, _) = results().pop().context("the job has no result")?;
            let mut lines = vec![format!("{name} is copied; {} were read.", bytes(read.parse()?))];
            lines.extend((!remark.is_empty()).then(|| format!("Test boot: {remark}.")));
            lines.push("The original is as it was. To make the move, repeat this with --cut-over.".to_owned());
            Ok(lines)
        });
        Ok(operation)
    }

    fn isolated(&self, session: &Session<'_>) -> Result<String> {
        let (answers, name, (targets, text)) =
            (&self.next.answers, isolated::name(self.name), self.volumes_and_definition(session)?);
        let vm = answers.vm(self.name).context("the VM is not in the answers")?;
        let copy = |number: u32| match number {
            UEFI_VOLUME.. => isolated::state(self.name, number),
            _ => isolated::disk(self.name, number, vm.pool_of(number)),
        };
        let copies: Vec<_> = targets.iter().map(|(number, device)| (*number, device, copy(*number))).collect();
        let isolation = Isolation {
            uuid: &uuid(&answers.cluster, &name),
            name: &name,
            disks: copies.iter().map(|(_, device, copy)| (device.as_str(), copy.as_str())).collect(),
            uefi_variables: copies.iter().find(|(number, ..)| *number == UEFI_VOLUME).map(|(.., copy)| copy.as_str()),
            own_files: &[],
            is_emulated: answers.hypervisor.tcg(),
        };
        isolation.apply(Language::Libvirt, &text)
    }

    fn cut_over(&self, runner: &Runner<'_>, session: &Session<'_>) -> Result<Operation<'a>> {
        require_startable(session)?;
        let mut operation = self.with_job("vm-import-cut-over", session, Goal::CutOver)?;
        let (results, usual) = (results(&operation.plan), operation.summary);
        operation.summary = Box::new(move |changed| {
            let warnings = results().into_iter().map(|(_, _, remark, _)| remark).filter(|it| it.starts_with("warning"));
            Ok(usual(changed)?.into_iter().chain(warnings).collect())
        });
        let (whole, _) = runner.install_plan(session)?;
        operation
            .plan
            .steps
            .extend(without_prefix(whole.of_vm(self.name), &definition::disks_and_files(&whole, self.name)?).steps);
        operation.plan.steps.extend(definition::steps_for_all_vms(&whole));
        let mut start = self.load("vm-start", json!({}))?.plan.steps.remove(0);
        "start".clone_into(&mut start.step.id);
        operation.plan.steps.push(start);
        operation.preview = Some(format!("The way back, on {}: {}", self.import.host, self.import.guest.way_back));
        trust::ask_about_host(
            &self.before.answers,
            self.next.answers.vms.last().context("there is no VM")?,
            &mut operation,
        );
        Ok(Operation { edit: Some(Edit::After(self.next)), ..operation })
    }

    fn discard(&self, runner: &Runner<'_>, session: &Session<'_>) -> Result<Operation<'a>> {
        let name = self.name;
        let is_copy = self.is_complete || kept_disk::is_importing(session, name);
        ensure!(is_copy, exit::WrongUsage(format!("there is no copy {name}")));
        let what = format!("the cluster has {name} already");
        ensure!(!session.survey.found.defined.contains(name), refused(None, what, "finish that with --cut-over"));
        let mut operation = self.with_job("vm-import-discard", session, Goal::Discard)?;
        let made = definition::disks_and_files(&runner.install_plan(session)?.0, name)?;
        let first = made.steps.first().map(|step| step.step.id.as_str());
        operation.plan.steps.extend(undo::undo_plan(&session.pair, &made, first, &runner.history()?)?.plan.steps);
        "import".clone_into(&mut operation.plan.steps[0].step.id);
        operation.plan.steps.extend(delete_disk_plan(&self.next.answers, name).steps);
        Ok(operation)
    }
}

/// Refuses a cut-over before the user is prompted if the cluster would not start the VM. The job checks the cluster
/// again right before the shutdown.
fn require_startable(session: &Session<'_>) -> Result<()> {
    let read = Cmd::read(CRM_MON);
    let outputs = session.pair.read_one([&read, &read]).map_err(unanswered(&session.pair))?;
    let why = outputs.iter().find_map(|output| cluster_view(output).ok()).as_ref().and_then(why_nothing_starts);
    why.map_or(Ok(()), |what| Err(refused(None, what, "run hapair status, which says what helps").into()))
}

/// Removes the actions of `beginning` from the start of a plan. The guest is down while the rest runs, so nothing is
/// checked twice.
fn without_prefix(mut plan: Plan, beginning: &Plan) -> Plan {
    for (step, done) in plan.steps.iter_mut().zip(&beginning.steps) {
        step.actions.drain(..done.actions.len());
    }
    plan.steps.retain(|step| !step.actions.is_empty());
    plan
}
