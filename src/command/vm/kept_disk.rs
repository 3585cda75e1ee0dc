//! The disk that a removed VM has left behind, and which VM may reuse it.
//!
//! A new VM inherits either nothing from an earlier VM of the same name, or both that VM's disk and its id. It inherits
//! them only if no other source is specified for the content of its disks.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

use crate::answers::{Image, Vm};
use crate::command::operation::{Consent, Operation, Options, Runner};
use crate::exit::WrongUsage;
use crate::node::{Output, Pair};
use crate::pair::lvm::{self, Lvm};
use crate::pair::vm_id::VmId;
use crate::plan::vm::{delete_disk_plan, disk_exists_query};
use crate::run::failure::{Failure, refused, unanswered};
use crate::run::session::Session;
use crate::run::setup::Setup;

/// Whether either node has a disk or a snapshot under this name.
pub(crate) fn has_disk(setup: &Setup, pair: &Pair, vm: &str) -> Result<bool> {
    let read = disk_exists_query(&setup.answers, vm);
    Ok(pair.read_one([&read, &read]).map_err(unanswered(pair))?.iter().any(Output::ok))
}

/// The disks in the pools that belong to no VM of the answers: for each former VM, the total size in bytes.
pub(crate) fn all(setup: &Setup, pair: &Pair) -> Result<BTreeMap<String, u64>> {
    let mut kept = BTreeMap::new();
    for output in pair.read_one([&lvm::query(), &lvm::query()]).map_err(unanswered(pair))? {
        let (found, mut sizes) = (Lvm::parse(&output), BTreeMap::<String, u64>::new());
        for volume in &found.volumes {
            let Some(name) = volume.name.strip_prefix("vm-") else { continue };
            // Any other name with a `+` is a snapshot of a VM whose own name begins with `vm-`.
            let vm = name.split_once("+volume_").map_or(name, |(vm, _)| vm);
            if !vm.contains('+') && setup.answers.vm(vm).is_none() {
                *sizes.entry(vm.to_owned()).or_default() += volume.bytes;
            }
        }
        kept.extend(sizes);
    }
    Ok(kept)
}

/// Whether the disks of this name belong to an import that has not been cut over.
pub(crate) fn is_importing(session: &Session<'_>, vm: &str) -> bool {
    session.survey.records.iter().flat_map(|record| &record.importing).any(|name| name == vm)
}

/// Refuses a name that is used by an unfinished import, so that no other VM gets the import's disks.
pub(crate) fn refuse_importing(session: &Session<'_>, vm: &str) -> Result<()> {
    let next = "choose another name, or end that: hapair vm import, with --cut-over or --discard";
    ensure!(!is_importing(session, vm), refused(None, format!("{vm} is being imported"), next));
    Ok(())
}

/// The refusal of a new VM whose name still has a removed VM's disk, with the user's options.
pub(crate) fn refusal(vm: &str) -> Failure {
    let what = format!("the disk of a removed VM {vm} is still on the pair, and a new VM of that name can't have it");
    let next = format!(
        "to get the removed VM back, name no source for its disk: hapair vm add {vm}; for a new VM, choose another name, or first \
         delete that disk: hapair vm remove {vm} --delete-disk"
    );
    refused(None, what, &next)
}

/// Whether the pair's last VM of this name was a demo guest. A demo guest writes to the start of its disk, so it must
/// never get another VM's disk.
pub(super) fn was_demo(setup: &Setup, vm: &str) -> Result<bool> {
    let (store, entry) = (setup.read_store(true)?, format!("vms[{vm}]"));
    let last = store.history().iter().rev().map(|it| it.document().settings()).find(|it| it.has_part(&entry));
    Ok(last.is_some_and(|settings| {
        let value = |key: &str| settings.get(&format!("{entry}.{key}")).map(|setting| setting.written.as_str());
        let has_default = || ["from", "config", "disks[0].size", "disks[0].from"].iter().all(|it| value(it).is_none());
        value("image").or(value("disks[0].image")).map_or_else(has_default, |image| image == "demo")
    }))
}

/// Assigns an id to a VM that is new to the pair, and returns a note if the VM gets a removed VM's disk. `names_source`
/// is true if the user has specified the disk's content, even an empty disk.
pub(super) fn admit(session: &mut Session<'_>, vm: &Vm, names_source: bool) -> Result<Option<String>> {
    let (setup, name) = (session.setup, &vm.name);
    // A VM with a user-supplied configuration names its own disks.
    if vm.config().is_some() || !has_disk(setup, &session.pair, name)? {
        session.survey.found.vm_identities.remove(name);
        session.survey.found.vm_ids.insert(name.clone(), VmId::random()?);
        return Ok(None);
    }
    let leaves_data = |image: &Image| Ok(*image == Image::Blank || *image == Image::Demo && was_demo(setup, name)?);
    let left = vm.disks().iter().map(|disk| leaves_data(&disk.image)).collect::<Result<Vec<bool>>>()?;
    ensure!(!names_source && vm.provisioning.iso.is_empty() && !left.contains(&false), refusal(name));
    session.survey.found.vm_ids.insert(name.clone(), VmId::recorded(&session.pair, name));
    Ok(Some(format!("{name} gets back the disk that was kept when it was removed")))
}

/// Calls [`admit`] for each VM in the answers that is in neither the cluster nor the pair's stored configuration.
/// Without a stored configuration, as after an `undo`, the existing disks are assumed to belong to the VMs in the
/// answers.
pub(crate) fn admit_new_entries(session: &mut Session<'_>) -> Result<Vec<String>> {
    let (setup, mut notes) = (session.setup, Vec::new());
    let Some(head) = setup.config.as_ref().and_then(crate::run::config::Config::head) else { return Ok(notes) };
    let stored = head.document().settings();
    for vm in setup.answers.vms.iter().filter(|vm| !stored.has_part(&format!("vms[{}]", vm.name))) {
        if session.survey.platform.messaging == "corosync" && !session.survey.found.defined.contains(&vm.name) {
            refuse_importing(session, &vm.name)?;
            notes.extend(admit(session, vm, false)?);
        }
    }
    Ok(notes)
}

/// Deletes the disk that a removed VM has left, and returns the exit code.
pub(super) fn delete(setup: &Setup, vm: &str, options: &Options<'_>) -> Result<u8> {
    let runner = Runner::begin(setup, &format!("vm remove {vm}"), options)?;
    let session = runner.survey_allowing_absent()?;
    session.refuse_restoring(vm)?;
    refuse_importing(&session, vm)?;
    let in_use = format!("the cluster has a VM {vm} that the answers lack; to remove it, first put it back into them");
    ensure!(!session.survey.found.defined.contains(vm), WrongUsage(in_use));
    let consequences =
        format!("The disk that the removed VM {vm} has left is deleted on both nodes, with its snapshots.");
    let operation = Operation {
        consent: Some(Consent::cluster(setup, &consequences)),
        ..Operation::new(delete_disk_plan(&setup.answers, vm), None)
    };
    runner.execute(&session, operation)
}
