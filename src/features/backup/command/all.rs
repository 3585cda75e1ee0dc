//! `hapair backup restore --all`: restores the VMs of a lost pair.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};

use super::choice::{Choice, Owner, catalog, manifest, with_install};
use super::{configured, describe, restore};
use crate::command::operation::Options;
use crate::command::print_message;
use crate::command::vm::copy::Description;
use crate::exit::{self, WrongUsage};
use crate::features::backup::catalog::{SavedBackup, is_future};
use crate::features::backup::protocol::RepositoryChoice;
use crate::run::setup::Setup;

/// The options of `backup restore --all`.
#[derive(Debug, Clone)]
pub struct Request {
    /// The id of any backup of the pair whose VMs are restored.
    pub id: Option<String>,
    /// The repository to restore from.
    pub which: RepositoryChoice,
    /// Passed on to the restore of each VM.
    pub bridge: Option<String>,
}

/// Restores the latest backup of each VM that this pair lacks, and returns the exit code. `load` rereads the answers,
/// which change with each restored VM. A VM that can't be restored does not block the others.
///
/// # Errors
/// Exit code 2 if there are no backups, or backups of several pairs. Otherwise as for the restore of one VM.
pub fn run(load: &dyn Fn() -> Result<Setup>, request: &Request, options: &Options<'_>) -> Result<u8> {
    let setup = load()?;
    configured(&setup)?;
    let pair = crate::command::alone::connect(&setup, false)?;
    let (mut all, owner) = catalog(&setup, &pair, request.which)?;
    all.retain(|saved| !is_future(saved.time, jiff::Timestamp::now()));
    let newest = newest_of_pair(&all, &owner, request.id.as_deref())?;
    let its = all.iter().filter(|saved| (&saved.cluster, &saved.install) == (&newest.cluster, &newest.install));
    let mut latest: BTreeMap<&str, &SavedBackup> = its.map(|saved| (saved.vm.as_str(), saved)).collect();
    // A removed VM's last backups stay in the repository, so restore only the VMs that the newest manifest lists.
    if let Some(vms) = manifest(&pair, newest, request.which).ok().and_then(|manifest| manifest.vms) {
        for vm in vms.iter().filter(|vm| !latest.contains_key(vm.as_str())) {
            print_message(&format!("warning: {} had a VM {vm}, of which there is no backup", newest.cluster));
        }
        latest.retain(|name, _| vms.iter().any(|vm| vm == name));
    }
    let (mut wanted, mut failed) = (BTreeMap::new(), Vec::new());
    for (vm, saved) in &latest {
        if setup.answers.vm(vm).is_some() && !restore::is_unfinished(&pair, vm)? {
            print_message(&format!("{vm} is on this pair, and stays as it is."));
        } else {
            // If the manifest is unusable, the VM's own restore reports that later.
            wanted.insert(*vm, manifest(&pair, saved, request.which).map(|it| it.description).unwrap_or_default());
        }
    }
    let order = in_order(&wanted);
    print_message(&if order.is_empty() {
        "Nothing to do.".to_owned()
    } else {
        format!("Restoring {} of {}.", order.join(", "), with_install(newest))
    });
    for vm in order {
        let saved = latest[vm];
        if options.dry_run {
            print_message(&describe(saved));
            continue;
        }
        let choice = Choice { vm: vm.to_owned(), id: Some(saved.id.clone()), before: None, which: request.which };
        match restore::run(
            &load()?,
            &restore::Request { choice, name: vm.to_owned(), bridge: request.bridge.clone() },
            options,
        ) {
            Ok(exit::DONE) => continue,
            Ok(exit::INTERRUPTED) => return Ok(exit::INTERRUPTED),
            Ok(_) => {}
            Err(error) => print_message(format!("hapair: {vm}: {error:#}").trim_end()),
        }
        failed.push(vm);
    }
    if failed.is_empty() {
        return Ok(exit::DONE);
    }
    print_message(&format!(
        "Not restored: {}. Correct that and run this command again, or restore each by its name.",
        failed.join(", ")
    ));
    Ok(exit::STEP_FAILED)
}

/// Returns the latest backup of the pair to restore from. A new pair soon has backups of its own, so other pairs are
/// preferred: first those with this pair's name, then any other.
fn newest_of_pair<'a>(all: &'a [SavedBackup], owner: &Owner<'_>, id: Option<&str>) -> Result<&'a SavedBackup> {
    const LIST: &str = "`hapair backup list` shows them";
    let is_same = |a: &SavedBackup, b: &SavedBackup| (&a.cluster, &a.install) == (&b.cluster, &b.install);
    let groups: [&dyn Fn(&SavedBackup) -> bool; 3] = [&|it| owner.is_namesake(it), &|it| !owner.owns(it), &|_| true];
    let found: Vec<&SavedBackup> = match id {
        Some(id) => all.iter().filter(|saved| id.starts_with(&saved.id)).collect(),
        None => groups
            .iter()
            .map(|is_in| all.iter().filter(|it| is_in(it)).collect::<Vec<_>>())
            .find(|it| !it.is_empty())
            .unwrap_or_default(),
    };
    let one = found.first().ok_or_else(|| WrongUsage(format!("there is no such backup; {LIST}")))?;
    if !found.iter().all(|other| is_same(one, other)) {
        return Err(WrongUsage(format!(
            "several pairs or installs have backups there; name any backup of the right one with --id: {LIST}"
        ))
        .into());
    }
    all.iter().rfind(|other| is_same(one, other)).context("no backup")
}

/// Sorts VMs in start order: by priority, and each VM after the VMs that it depends on.
fn in_order<'a>(vms: &BTreeMap<&'a str, Description>) -> Vec<&'a str> {
    fn add<'a>(vm: &str, open: &mut BTreeMap<&'a str, &Description>, order: &mut Vec<&'a str>) {
        let Some((vm, description)) = open.remove_entry(vm) else { return };
        for first in description.values("after[") {
            add(first, open, order);
        }
        order.push(vm);
    }
    let mut names: Vec<&str> = vms.keys().copied().collect();
    names.sort_by_key(|vm| std::cmp::Reverse(vms[vm].values("priority").find_map(|number| number.parse::<u16>().ok())));
    let (mut open, mut order) = (vms.iter().map(|(vm, description)| (*vm, description)).collect(), Vec::new());
    for vm in names {
        add(vm, &mut open, &mut order);
    }
    order
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_vm_comes_after_what_it_needs_even_in_a_forged_circle() {
        let vm = |keys: &[(&str, &str)]| Description {
            keys: keys.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
            ..Description::default()
        };
        let vms = BTreeMap::from([
            ("a", vm(&[("after[0]", "b")])),
            ("b", vm(&[("after[0]", "a")])),
            ("db", vm(&[("after[0]", "gone")])),
            ("mail", vm(&[("priority", "5")])),
            ("web", vm(&[("priority", "10"), ("after[0]", "db")])),
        ]);
        assert_eq!(in_order(&vms), ["db", "web", "mail", "b", "a"]);
    }
}
