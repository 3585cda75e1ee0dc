//! Adds, changes and removes VMs on a running pair. The answers are updated too, so that they stay correct.

use anyhow::{Context as _, Result};

use super::definition::{self, Subject, steps_for_all_vms};
use super::existing::{self, Existing};
use super::keys::{self, Files, Keys};
use super::{kept_disk, network, query};
use crate::answers::load::{self, LoadError};
use crate::answers::{UNMIRRORED_TPM, Vm, edit};
use crate::command::answers_file::with_vm;
use crate::command::operation::{Consent, Edit, Operation, Options, Runner};
use crate::command::{alone, first_login, install, print_message, undo};
use crate::encoding;
use crate::exit::{self, WrongUsage};
use crate::plan::secrets::Secrets;
use crate::plan::vm::delete_disk_plan;
use crate::run::config::CompanionFile;
use crate::run::failure::refused;
use crate::run::measure;
use crate::run::setup::Setup;

/// What to do with a VM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VmEdit {
    /// Add the VM, with these keys of the answers file.
    Add(Keys, Files),
    /// Set these keys to new values.
    Change {
        keys: Keys,
        /// Whether to eject the VM's CDs.
        eject: bool,
    },
    Remove {
        /// Whether to delete the VM's disk too.
        disk: bool,
    },
}

impl VmEdit {
    /// Whether the edit specifies a source for the content of a new VM's disk.
    fn names_source(&self) -> bool {
        let Self::Add(keys, files) = self else { return false };
        !files.iso.is_empty() || ["from", "image", "config"].iter().any(|key| keys::get(keys, key).is_some())
    }
}

/// The arguments of [`run`].
struct Request<'a> {
    setup: &'a Setup,
    vm: &'a str,
    change: &'a VmEdit,
    options: &'a Options<'a>,
}

/// Applies an edit, and returns the exit code.
pub fn run(setup: &Setup, vm: &str, change: &VmEdit, options: &Options<'_>) -> Result<u8> {
    let text = setup.text()?.to_owned();
    let vms = &setup.answers.vms;
    let place = vms.iter().position(|known| known.name == vm);
    let request = Request { setup, vm, change, options };
    match (change, place) {
        (VmEdit::Add(..), Some(_)) => {
            Err(WrongUsage(format!("there is already a VM {vm}; to change it: hapair vm change {vm}; if adding it was interrupted: hapair install")).into())
        }
        (VmEdit::Add(given, files), None) => {
            let number = vms.len();
            let (mut keys, user_data) = keys::complete(&setup.answers, vm, given, files)?;
            let named = edit::set(&text, &format!("vms[{number}].name"), vm)?;
            let mut written = with_vm(&named, number, &keys)?;
            let next = setup.edited(&written, user_data.as_ref())?;
            // The VM gets a removed VM's disk. Without `image: blank` it would be a demo guest, which writes to its
            // disk.
            if !change.names_source()
                && kept_disk::has_disk(setup, &alone::connect(setup, false)?, vm)?
                && !kept_disk::was_demo(setup, vm)?
            {
                keys.push(("image".to_owned(), "blank".to_owned()));
                written = with_vm(&named, number, &keys)?;
            }
            if !options.dry_run {
                if files.iso.iter().any(|iso| load::value::is_url(iso)) {
                    return super::cd::with_downloads(setup, &files.iso, |iso| {
                        run(setup, vm, &VmEdit::Add(given.clone(), Files { iso, ..files.clone() }), options)
                    });
                }
                measure::download_images(next.answers.vms[number].disks())?;
            }
            let existing = existing::read(&next, &next.answers.vms[number], &keys)?;
            // A guest's own configuration determines its network interfaces.
            let is_decided = ["bridge", "config"].iter().any(|key| keys::get(&keys, key).is_some())
                || existing.as_ref().is_some_and(|it| it.file.is_some());
            if !is_decided && let Some(bridge) = network::ask(&setup.answers, vm, options)? {
                let given = [given.clone(), vec![("bridge".to_owned(), bridge)]].concat();
                return run(setup, vm, &VmEdit::Add(given, files.clone()), options);
            }
            let Some(Existing { keys: own, file }) = existing else {
                return apply(&request, &written, user_data.as_ref());
            };
            let given: Vec<_> = keys.iter().filter(|(key, _)| !existing::replaced(key)).cloned().collect();
            let written = with_vm(&with_vm(&named, number, &given)?, number, &own)?;
            // A validation error's line numbers refer to generated text that the user has not seen, so list the
            // imported keys.
            apply(&request, &written, file.or(user_data).as_ref()).map_err(|error| match error.downcast_ref() {
                Some(LoadError::Problems(_)) => {
                    let read: Vec<String> = own.iter().map(|(key, value)| format!("{key}: {value}")).collect();
                    error.context(format!(
                        "the guest's own configuration has to be corrected; it gives {}",
                        read.join(", ")
                    ))
                }
                _ => error,
            })
        }
        (VmEdit::Change { keys, eject }, Some(number)) => {
            let cds = if *eject { vms[number].provisioning.iso.len() } else { 0 };
            let text = (0..cds).try_fold(text, |text, _| edit::remove(&text, &format!("vms[{number}].iso[0]")))?;
            let text = match (&vms[number], keys::get(keys, "cd")) {
                (own, None) if *eject && own.devices.cd.is_some() => {
                    super::cd::ejected(&text, number)?
                }
                (own, Some(_)) if own.provisioning.os.is_none() && own.definition().is_none() => {
                    with_vm(&text, number, &[("os", "linux".to_owned())])?
                }
                _ => text,
            };
            let written = |key: &str, value: &str| if key == "cd" { load::with_machine(value) } else { value.to_owned() };
            let has_new_cd = keys::get(keys, "cd").is_some();
            let keys = keys.iter().map(|(key, value)| Ok((interface_key(&text, number, key, value)?, written(key, value))));
            let text = with_vm(&text, number, &keys.collect::<Result<Vec<_>>>()?)?;
            apply(&request, &if has_new_cd { super::cd::with_checksum(setup, &text, number)? } else { text }, None)
        }
        (VmEdit::Remove { disk }, Some(number)) => {
            if let Some(other) = vms.iter().find(|other| other.order.after.iter().any(|name| name == vm)) {
                let next = format!("change that first: hapair vm change {} --after none", other.name);
                return Err(refused(None, format!("{} comes after {vm}", other.name), &next).into());
            }
            let left = edit::remove(&text, &format!("vms[{number}]"))?;
            remove(&request, *disk, &setup.edited(&left, None)?)
        }
        (VmEdit::Change { .. }, None) => Err(super::unknown(setup, vm).into()),
        (VmEdit::Remove { disk: true }, None)
            if load::value::vm_name(vm).is_ok() && kept_disk::has_disk(setup, &alone::connect(setup, false)?, vm)? =>
        {
            kept_disk::delete(setup, vm, options)
        }
        (VmEdit::Remove { .. }, None) => Err(WrongUsage(format!("{}; {}", super::unknown(setup, vm).0, super::devices::REMOVED)).into()),
    }
}

/// Returns the path of a key within a VM's entry. If the VM has an `interfaces` list, `bridge` and `mac` belong in that
/// list.
fn interface_key(text: &str, vm: usize, key: &str, value: &str) -> Result<String> {
    let has_card = |card: usize| edit::find(text, &format!("vms[{vm}].interfaces[{card}]")).is_some();
    if !["bridge", "mac"].contains(&key) || !has_card(0) {
        return Ok(key.to_owned());
    }
    if has_card(1) || value == "none" {
        let next = "use hapair vm nic add and hapair vm nic remove";
        return Err(WrongUsage(format!(
            "--{key} {value} can't remove a network interface or choose among several; {next}"
        ))
        .into());
    }
    Ok(format!("interfaces[0].{key}"))
}

/// Refuses to overwrite a file next to the answers file if its content differs.
pub(crate) fn refuse_other_file(setup: &Setup, vm: &str, beside: Option<&CompanionFile>) -> Result<()> {
    let Some((file, (name, text))) = setup.file().zip(beside) else { return Ok(()) };
    let place = file.with_file_name(name);
    let differs = |there: Vec<u8>| !encoding::decode(&there).is_ok_and(|there| there.trim_end() == text.trim_end());
    if std::fs::read(&place).is_ok_and(differs) {
        let what = format!("{vm}: its configuration would replace {}, which is another one", place.display());
        return Err(refused(None, what, "move that file away, or choose another name").into());
    }
    Ok(())
}

/// Applies a new or changed description of a VM: does what an install does for this VM, and nothing else.
fn apply(request: &Request<'_>, text: &str, beside: Option<&CompanionFile>) -> Result<u8> {
    let Request { setup, vm, change, options } = *request;
    let next = setup.edited(text, beside)?;
    refuse_other_file(setup, vm, beside)?;
    let (before, after) = (setup.answers.vm(vm), next.answers.vm(vm).context("the VM is not in the answers")?);
    if before.is_some_and(|before| setup.answers.mirrors_tpm(before)) && !after.provisioning.tpm {
        let what = format!("the TPM of {vm} can't be taken out: its state is a volume of the VM's mirror");
        return Err(refused(None, what, "switch the TPM off in the guest; to empty it, clear it there").into());
    }
    if after.provisioning.tpm && !next.answers.mirrors_tpm(after) && !before.is_some_and(|it| it.provisioning.tpm) {
        print_message(&format!("warning: {vm}: {UNMIRRORED_TPM}"));
    }
    if let (VmEdit::Add(..), Some(new)) = (change, next.answers.vms.last()) {
        next.inspect_images(new)?;
    }
    let next = install::with_sizes(next)?;
    let options = definition::resumed_by_install(&next, options);
    let new = Subject::New { names_source: change.names_source() };
    let (verb, subject) = if before.is_none() { ("add", new) } else { ("change", Subject::Existing) };
    let runner = Runner::begin(&next, &format!("vm {verb} {vm}"), &options)?;
    let (session, plan) = definition::plan(&runner, vm, subject)?;
    let own = next.answers.vm(vm).context("the VM is not in the answers")?;
    let lacks_drive = own.devices.cd.is_some() && definition::live(setup, vm)?.is_some_and(|live| !live.has_cd_drive());
    let later = |(key, _): &(String, String)| {
        if key == "cd" { lacks_drive } else { !Vm::CLUSTER_KEYS.contains(&key.as_str()) }
    };
    let summary = match change {
        VmEdit::Change { keys, .. } => {
            keys.iter().any(later).then(|| format!("The change takes effect at the next start: hapair vm restart {vm}"))
        }
        VmEdit::Add(keys, _) if keys::get(keys, "bridge").is_none() => {
            let lines = first_login::advice(&next, own).into_iter().chain(network::warning(&next.answers, own));
            lines.reduce(|advice, warning| format!("{advice}\n{warning}"))
        }
        _ => first_login::advice(&next, own),
    };
    let mut operation = Operation { edit: Some(Edit::Before(&next)), ..Operation::new(plan, summary) };
    super::trust::ask_about_host(&setup.answers, own, &mut operation);
    let code = runner.execute(&session, operation)?;
    if code == exit::DONE && !options.dry_run {
        measure::delete_unverified_downloads(own);
    }
    Ok(code)
}

fn remove(request: &Request<'_>, disk: bool, next: &Setup) -> Result<u8> {
    let Request { setup, vm, options, .. } = *request;
    let runner = Runner::begin(setup, &format!("vm remove {vm}"), options)?;
    let session = runner.survey_allowing_absent()?;
    query(&session, vm)?.refuse_full_pool("removed").map_err(|refusal| refused(None, refusal.what, &refusal.next))?;
    session.refuse_restoring(vm)?;
    let (whole, _) = runner.plan_of_pair(&session)?;
    let plan = whole.of_vm(vm);
    // Undo only the VM's own steps. Undoing the whole plan would remove more than what belongs to the VM.
    let first = plan.steps.first().map(|step| step.step.id.clone()).unwrap_or_default();
    let mut back = undo::undo_plan(&session.pair, &plan, Some(&first), &runner.history()?)?.plan;
    // Update the steps for all VMs first, since the cluster won't delete a VM that an order constraint names. These
    // steps use no key, so placeholders suffice.
    let mut without = next.plan(&session.survey.platform, &session.survey.found, &Secrets::placeholders())?;
    if let Some(lost) = session.lost() {
        crate::plan::alone::leave_out(&mut without, lost);
    }
    back.steps.splice(..0, steps_for_all_vms(&without));
    if disk {
        back.steps.extend(delete_disk_plan(&setup.answers, vm).steps);
    }
    let also = if disk { ", and its disk is deleted on both nodes" } else { "; its disk stays" };
    let kept = format!(
        "The disk of {vm} stays. To get the VM back: hapair vm add {vm}\nTo delete the disk: hapair vm remove {vm} --delete-disk"
    );
    let operation = Operation {
        consent: Some(Consent::cluster(setup, &format!("{vm} is shut down and removed from the cluster{also}."))),
        edit: Some(Edit::After(next)),
        ..Operation::new(back, (!disk).then_some(kept))
    };
    runner.execute(&session, operation)
}
