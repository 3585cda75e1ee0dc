//! `hapair backup restore`. A new VM is added to the answers and the cluster only once its disks are complete, so
//! nothing can start it earlier.

use anyhow::{Context as _, Result};
use serde_json::json;

use super::choice::Choice;
use super::{configured, describe, jobs};
use crate::answers::Vm;
use crate::answers::load::value;
use crate::command::operation::{Consent, Edit, Operation, Options, Runner};
use crate::command::vm::copy::{self, Naming};
use crate::command::vm::definition::{disks_and_files, steps_for_all_vms};
use crate::command::vm::described::refuse_other_file;
use crate::command::vm::kept_disk::{self, has_disk, refuse_importing};
use crate::command::{alone, install, print_message, vm};
use crate::exit;
use crate::features::backup::catalog::SavedBackup;
use crate::features::backup::manifest::Manifest;
use crate::features::backup::protocol::{RepositoryChoice, TPM_FILE};
use crate::features::backup::variables as backup;
use crate::node::{At, Cmd, Pair};
use crate::pair::cluster::ResourceView;
use crate::pair::device::bytes;
use crate::pair::facts::vm_identity::VmIdentity;
use crate::pair::vm_id::VmId;
use crate::plan::operation::{Invocation, run_id};
use crate::plan::secrets::Secrets;
use crate::plan::variables::{UEFI_VOLUME, VariableSource, backing};
use crate::run::failure::{refused, unanswered};
use crate::run::session::Session;
use crate::run::setup::Setup;

/// Which backup to restore, and under which name.
#[derive(Debug, Clone)]
pub struct Request {
    pub choice: Choice,
    /// The VM's name on this pair.
    pub name: String,
    /// The bridge for all network interfaces of a new VM, or `none`.
    pub bridge: Option<String>,
}

/// The record of an unfinished restore, as written by `restore_note.sh`.
#[derive(Debug)]
struct RestoreRecord {
    id: String,
    source: String,
    token: String,
    written: bool,
    which: RepositoryChoice,
}

impl RestoreRecord {
    fn read(pair: &Pair, vm: &str) -> Result<Option<Self>> {
        let read = Cmd::read(["cat", &format!("/var/lib/hapair/restore-{vm}")]);
        let outputs = pair.read_one([&read, &read]).map_err(unanswered(pair))?;
        let parse = |text: String| match text.split(' ').collect::<Vec<_>>()[..] {
            [id, source, token, stage, ref options @ ..] => Some(Self {
                id: id.to_owned(),
                source: source.to_owned(),
                token: token.to_owned(),
                written: stage == "written",
                which: if options.contains(&"--copy") { RepositoryChoice::Copy } else { RepositoryChoice::First },
            }),
            _ => None,
        };
        Ok(outputs.iter().filter_map(|output| parse(output.line())).max_by_key(|note| note.written))
    }
}

/// Whether a restore of this VM has started but not finished.
pub(super) fn is_unfinished(pair: &Pair, vm: &str) -> Result<bool> {
    Ok(RestoreRecord::read(pair, vm)?.is_some())
}

/// Restores a VM, and returns the exit code.
///
/// # Errors
/// Exit code 2 if the backup does not exist, 3 if the VM would be invalid on this pair, 4 if the restore is unsafe in
/// the current state, 5 if a node does not respond, 7 if the lock is held.
pub fn run(setup: &Setup, request: &Request, options: &Options<'_>) -> Result<u8> {
    configured(setup)?;
    let name = request.name.as_str();
    value::vm_name(name).map_err(exit::WrongUsage)?;
    let pair = alone::connect(setup, false)?;
    let note = RestoreRecord::read(&pair, name)?.filter(|note| note.source == request.choice.vm);
    // Resume with the backup that the interrupted restore used, even if a newer backup has been made since.
    let begun = note.as_ref().filter(|note| note.which == request.choice.which && request.choice.before.is_none());
    let id = request.choice.id.clone().or(begun.map(|note| note.id.clone()));
    let (saved, manifest) = Choice { id, ..request.choice.clone() }.find(setup, &pair)?;
    let note = note.filter(|note| note.id == saved.id);
    let restore = Restore { request, saved, manifest, token: note.as_ref().map(|note| note.token.clone()), options };
    match setup.answers.vm(name) {
        Some(_) if note.is_some_and(|note| note.written) => {
            print_message(&format!(
                "The disks of {name} were written by a run that was interrupted; this finishes it."
            ));
            restore.start(setup)
        }
        Some(vm) => restore.overwrite(setup, vm),
        None => {
            let (description, sizes) = (&restore.manifest.description, restore.manifest.disks_mib(&setup.answers));
            let (text, beside) = copy::add(&setup.answers, setup.text()?, description, &sizes, &restore.naming(setup))?;
            let mut next = setup
                .edited(&text, beside.as_ref())
                .with_context(|| format!("{name} would not be valid on this pair"))?;
            refuse_other_file(setup, name, beside.as_ref())?;
            next.measure()?;
            match restore.create(&next, setup)? {
                exit::DONE if !options.dry_run => restore.start(&next),
                code => Ok(code),
            }
        }
    }
}

struct Restore<'a> {
    request: &'a Request,
    saved: SavedBackup,
    manifest: Manifest,
    /// The job token of an interrupted run. Reusing it avoids repeating that job's work.
    token: Option<String>,
    options: &'a Options<'a>,
}

impl Restore<'_> {
    fn command(&self) -> String {
        format!("backup restore {}", self.request.name)
    }

    fn naming(&self, setup: &Setup) -> Naming<'_> {
        let Request { name, bridge, .. } = self.request;
        let is_same_computer = *name == self.saved.vm || setup.answers.vm(&self.saved.vm).is_none();
        Naming { name, bridge: bridge.as_deref(), is_same_computer }
    }

    fn write_volumes_operation<'s>(&self, session: &Session<'s>, is_new: bool) -> Result<Operation<'s>> {
        let Session { setup, survey, pair, .. } = session;
        let (answers, name) = (&setup.answers, self.request.name.as_str());
        let source = VariableSource {
            answers,
            platform: &survey.platform,
            secrets: &Secrets::placeholders(),
            found: &survey.found,
        };
        let (vm, variables) = answers
            .vms
            .iter()
            .zip(source.vms())
            .find(|(vm, _)| vm.name == name)
            .context("the VM is not in the answers")?;
        let targets = backup::restore_targets(answers, vm, &variables);
        let (mut volumes, mut peer_volumes, mut preview) = (String::new(), String::new(), describe(&self.saved));
        for volume in &self.manifest.volumes {
            let Some((_, target)) = targets.iter().find(|(number, _)| *number == volume.number) else {
                let what = match volume.number {
                    UEFI_VOLUME => "UEFI variables",
                    number if number > UEFI_VOLUME => "TPM",
                    number => {
                        let what = format!("the backup has a disk {}, and {name} has not", number + 1);
                        return Err(refused(None, what, "restore it as a new VM, with --as NAME").into());
                    }
                };
                preview.push_str(&format!(
                    "\nwarning: the saved {what} can't be used here; what the guest kept there is missing."
                ));
                continue;
            };
            let arguments = volume.arguments(self.request.choice.which, &self.saved.vm, target);
            // Each node has its own copy of the TPM state file.
            if volume.number == TPM_FILE {
                peer_volumes.push_str(&arguments);
            }
            volumes.push_str(&arguments);
        }
        for (number, _) in
            vm.numbered_disks().filter(|(own, _)| self.manifest.volumes.iter().all(|it| it.number != *own))
        {
            let outcome = if is_new { "it is empty" } else { "it stays as it is" };
            preview.push_str(&format!("\nDisk {} of {name} is not in this backup, so {outcome}.", number + 1));
        }
        let token = self.token.clone().unwrap_or_else(run_id);
        let jobs = jobs(pair, name);
        let at = At::BOTH
            .into_iter()
            .find(|at| jobs[*at].as_ref().is_some_and(|job| job.token == token))
            .unwrap_or(pair.acting_for(At::First));
        if let Some(lost) = session.lost().filter(|_| !peer_volumes.is_empty()) {
            let what =
                format!("each node has its own copy of the TPM of {name}, and {} is down", answers.names()[lost]);
            return Err(refused(None, what, "restore it when that node is back").into());
        }
        let variables = json!({
            "vm": name,
            "id": self.saved.id,
            "source": self.saved.vm,
            "generation": crate::plan::variables::uuid(&token, name),
            "token": token,
            "node": answers.names()[at],
            "peer": answers.names()[at.peer()],
            "volumes": volumes,
            "peer_volumes": peer_volumes,
            "from_copy": self.request.choice.which == RepositoryChoice::Copy,
            "is_new": is_new,
            "overwrites": !is_new,
        });
        Ok(Operation {
            preview: Some(preview),
            ..Operation::load(setup, &Invocation::new("backup-restore", variables))?
        })
    }

    fn consent(&self, whose_disks: &str) -> Consent<'_> {
        let question =
            format!("{whose_disks} are overwritten, and what they hold now is lost. Type the VM's name to continue");
        Consent { name: &self.request.name, whose: "the VM", question, replan: None }
    }

    fn overwrite(&self, setup: &Setup, vm: &Vm) -> Result<u8> {
        let name = &vm.name;
        let as_new = "restore it as a new VM, with --as NAME";
        if vm.config().is_some() {
            return Err(refused(None, format!("{name} has a configuration of your own"), as_new).into());
        }
        if self.request.bridge.is_some() {
            return Err(exit::WrongUsage(format!(
                "--bridge is for a new VM; {name} exists, and keeps its network interfaces"
            ))
            .into());
        }
        let runner = Runner::begin(setup, &self.command(), self.options)?;
        let session = runner.survey_allowing_absent()?;
        let state = vm::query(&session, name)?;
        let resource = state.view.resources.iter().find(|resource| resource.id == *name);
        if state.runs_on().is_some() || !resource.is_some_and(ResourceView::is_target_stopped) {
            let next = format!("to overwrite it, first: hapair vm stop {name}; to keep it, {as_new}");
            return Err(refused(None, format!("there is a VM {name}, and it has not been stopped"), &next).into());
        }
        if state.disks.is_some() {
            let disks =
                state.synced_disks("a restore").map_err(|refusal| refused(None, refusal.what, &refusal.next))?;
            let size =
                |number: u32| Some(disks.lvm[session.pair.acting_for(At::First)].volume(&backing(name, number))?.bytes);
            if let Some(larger) =
                self.manifest.volumes.iter().find(|it| size(it.number).is_some_and(|size| size <= it.bytes))
            {
                let what = format!(
                    "disk {} of {name} is smaller than the {} in the backup",
                    larger.number + 1,
                    bytes(larger.bytes)
                );
                return Err(refused(None, what, &format!("enlarge it with `hapair vm grow`, or {as_new}")).into());
            }
        }
        let consent = Some(self.consent(&format!("The disks of {name}")));
        runner.execute(&session, Operation { consent, ..self.write_volumes_operation(&session, false)? })
    }

    /// Creates the VM's disks and files, and fills the disks.
    fn create(&self, next: &Setup, before: &Setup) -> Result<u8> {
        let (name, description) = (self.request.name.as_str(), &self.manifest.description);
        let runner = Runner::begin(next, &self.command(), self.options)?;
        let mut session = runner.survey_allowing_absent()?;
        refuse_importing(&session, name)?;
        if session.survey.found.defined.contains(name) {
            let what = format!("the cluster has a resource {name}, which is not in the answers");
            return Err(refused(None, what, "choose another name with --as").into());
        }
        let number = |version: &str| version.split('.').map(|part| part.parse().unwrap_or(0)).collect::<Vec<u32>>();
        let is_known = number(&description.machine_version) <= number(session.survey.platform.machine_version());
        let identity = VmIdentity {
            generation: None,
            uuid: self.naming(next).is_same_computer.then(|| description.uuid.clone()),
            machine_version: is_known.then(|| description.machine_version.clone()),
            screen: description.screen,
        };
        session.survey.found.vm_identities.insert(name.to_owned(), identity);
        let has_disk = has_disk(next, &session.pair, name)?;
        // Restored under its original name, the VM keeps its id and continues its backup history. Under any other name
        // it is a new VM.
        let id = if name == self.saved.vm { self.saved.vm_id.clone() } else { VmId::random()? };
        // Reusing another VM's disk would give this VM the other VM's snapshots.
        let is_foreign = has_disk && self.token.is_none() && VmId::recorded(&session.pair, name) != id;
        anyhow::ensure!(!is_foreign, kept_disk::refusal(name));
        session.survey.found.vm_ids.insert(name.to_owned(), id);
        let (whole, _) = runner.install_plan(&session)?;
        install::check_for_vm(&session, name, &|text| runner.note(text))?;
        let plan = disks_and_files(&whole, name)?;
        let mut operation = self.write_volumes_operation(&session, true)?;
        // Write the restore record first: it tells a later run which VM these disks belong to.
        let mut writing = operation.plan.steps.remove(0);
        let mut noting = writing.clone();
        writing.actions = noting.actions.split_off(1);
        "restore".clone_into(&mut writing.step.id);
        operation.plan.steps = [vec![noting], plan.steps, vec![writing]].concat();
        operation.consent = (has_disk && self.token.is_none())
            .then(|| self.consent(&format!("The disks that an earlier VM {name} has left")));
        vm::trust::ask_about_host(
            &before.answers,
            next.answers.vm(name).context("it is not in the answers")?,
            &mut operation,
        );
        operation.edit = Some(Edit::After(next));
        let cardless =
            !self.naming(next).is_same_computer && self.request.bridge.is_none() && !description.macs.is_empty();
        if let Some(preview) = operation.preview.as_mut().filter(|_| cardless) {
            preview.push_str(&format!(
                "\n{name} gets no network interface, since {} has the same addresses; --bridge gives it one.",
                self.saved.vm
            ));
        }
        runner.execute(&session, operation)
    }

    /// Hands the VM over to the cluster.
    fn start(&self, next: &Setup) -> Result<u8> {
        let name = self.request.name.as_str();
        let runner = Runner::begin(next, &self.command(), self.options)?;
        let session = runner.survey_allowing_absent()?;
        let cluster_node = next.answers.names()[vm::query(&session, name)?.cluster_node];
        let (whole, _) = runner.install_plan(&session)?;
        let mut operation = Operation::load(
            next,
            &Invocation::new("backup-restored", json!({"vm": name, "cluster_node": cluster_node})),
        )?;
        let mut steps = whole.of_vm(name).steps;
        steps.extend(steps_for_all_vms(&whole));
        operation.plan.steps.splice(..0, steps);
        runner.execute(&session, operation)
    }
}
