//! Lists the backups in a repository and selects one.

use anyhow::Result;
use jiff::Timestamp;

use super::not_installed;
use crate::command::print_message;
use crate::exit::WrongUsage;
use crate::features::backup::catalog::{LIST, SavedBackup, Snapshot, is_future};
use crate::features::backup::manifest::Manifest;
use crate::features::backup::protocol::{RepositoryChoice, read_install};
use crate::node::{At, Cmd, Pair};
use crate::pair::vm_id::VmId;
use crate::run::failure::{Failure, failed, refused, unreachable};
use crate::run::setup::Setup;

/// The user's selection of a backup.
#[derive(Debug, Clone)]
pub struct Choice {
    /// The VM's name in the backup.
    pub vm: String,
    /// The backup's id, or `None` for the latest backup.
    pub id: Option<String>,
    /// If no id is given, only backups taken up to this time are considered.
    pub before: Option<Timestamp>,
    /// The repository that contains the backup.
    pub which: RepositoryChoice,
}

/// Reads from the repository, through the first node that responds.
fn query_repository(pair: &Pair, read: &Cmd) -> Result<String, Failure> {
    let first = pair.at(At::First).exec(read).map(|output| (At::First, output));
    let reply = first.or_else(|_| pair.at(At::Second).exec(read).map(|output| (At::Second, output)));
    let (at, output) = reply.map_err(|lost| unreachable(&pair.at(At::Second).name, &lost))?;
    let (name, errors) = (&pair.at(at).name, output.errors());
    match output.code {
        0 => Ok(output.text()),
        127 => Err(not_installed(name)),
        _ => {
            let (cause, next) =
                errors.trim().rsplit_once("; ").unwrap_or(("the repository does not answer", "check the server"));
            Err(failed(Some(name), cause.to_owned(), next))
        }
    }
}

/// The identity of this pair, as recorded in its backups.
pub(super) struct Owner<'a> {
    cluster: &'a str,
    /// The install id. `None` while the pair's nodes save backups without one.
    install: Option<String>,
}

impl Owner<'_> {
    pub(super) fn owns(&self, saved: &SavedBackup) -> bool {
        saved.cluster == self.cluster && saved.install == self.install
    }

    /// Whether a backup carries this pair's name but is not known to belong to this install.
    pub(super) fn is_namesake(&self, saved: &SavedBackup) -> bool {
        saved.cluster == self.cluster && !self.owns(saved)
    }
}

/// Returns all backups in the repository, oldest first, and the identity of this pair.
pub(super) fn catalog<'a>(
    setup: &'a Setup,
    pair: &Pair,
    which: RepositoryChoice,
) -> Result<(Vec<SavedBackup>, Owner<'a>)> {
    if which == RepositoryChoice::Copy && setup.answers.backup.as_ref().is_none_or(|backup| backup.copy.is_none()) {
        return Err(WrongUsage("the answers have no `backup.copy`; leave out --copy".to_owned()).into());
    }
    let all = SavedBackup::all(&Snapshot::parse(&query_repository(pair, &which.restic(&LIST))?)?);
    let install = Some(query_repository(pair, &read_install())?.trim().to_owned()).filter(|id| !id.is_empty());
    Ok((all, Owner { cluster: &setup.answers.cluster, install }))
}

/// Formats a backup's pair with its install id, which distinguishes pairs that have the same name.
pub(super) fn with_install(saved: &SavedBackup) -> String {
    format!("{} (install {:.8})", saved.cluster, saved.install.as_deref().unwrap_or("unknown"))
}

impl Choice {
    /// Selects the backup. Without an id, this install's backups are preferred, then backups under this pair's name,
    /// then any. Backups of other installs are used only if they all come from one install. `present` is the id of this
    /// pair's VM with the requested name, if there is one; then only that VM's backups are considered.
    fn select<'a>(
        &self,
        all: &'a [SavedBackup],
        owner: &Owner<'_>,
        present: Option<&VmId>,
    ) -> Result<&'a SavedBackup, WrongUsage> {
        let (vm, list) = (&self.vm, "`hapair backup list` shows them");
        let is_meant =
            |saved: &&SavedBackup| saved.vm == *vm && (self.id.is_some() || !is_future(saved.time, Timestamp::now()));
        let mut of_vm = all.iter().rev().filter(is_meant);
        if let Some(id) = &self.id {
            return of_vm
                .find(|saved| id.starts_with(&saved.id))
                .ok_or_else(|| WrongUsage(format!("{vm} has no backup {id}; {list}")));
        }
        let is_in_time = |saved: &&SavedBackup| self.before.is_none_or(|limit| saved.time <= limit);
        let (first, of_vm) = (of_vm.clone().next_back(), of_vm.filter(is_in_time));
        if let Some(first) = first.filter(|first| !is_in_time(first)) {
            return Err(WrongUsage(format!(
                "the first backup of {vm} is of {}; {list}",
                crate::time::show(first.time)
            )));
        }
        let has_any = of_vm.clone().next().is_some();
        let of_vm = of_vm.filter(|saved| present.is_none_or(|id| saved.vm_id == *id));
        if has_any && of_vm.clone().next().is_none() {
            return Err(WrongUsage(format!(
                "{vm} has no backup yet, only another VM of that name has; to use one of those, name it with --id: {list}"
            )));
        }
        if let Some(own) = of_vm.clone().find(|saved| owner.owns(saved)) {
            return Ok(own);
        }
        let has_namesakes = of_vm.clone().any(|saved| owner.is_namesake(saved));
        let mut others = of_vm.filter(|saved| !has_namesakes || owner.is_namesake(saved));
        let latest = others.next().ok_or_else(|| WrongUsage(format!("there is no backup of {vm}; {list}")))?;
        if others.any(|saved| (&saved.cluster, &saved.install) != (&latest.cluster, &latest.install)) {
            return Err(WrongUsage(format!(
                "several pairs or installs have backups of a VM {vm}, and this one has none; choose one with --id: {list}"
            )));
        }
        Ok(latest)
    }

    pub(super) fn find(&self, setup: &Setup, pair: &Pair) -> Result<(SavedBackup, Manifest)> {
        let (all, owner) = catalog(setup, pair, self.which)?;
        let present = setup.answers.vm(&self.vm).filter(|_| self.id.is_none()).map(|vm| VmId::recorded(pair, &vm.name));
        let saved = self.select(&all, &owner, present.as_ref())?;
        if owner.is_namesake(saved) {
            print_message(&format!(
                "warning: the backup {} is of {}, which may be another pair of this name",
                saved.id,
                with_install(saved)
            ));
        }
        Ok((saved.clone(), manifest(pair, saved, self.which)?))
    }
}

/// Reads a backup's manifest, and replaces the volumes' snapshot ids with the ids that they have in this repository.
pub(super) fn manifest(pair: &Pair, saved: &SavedBackup, which: RepositoryChoice) -> Result<Manifest, Failure> {
    let unusable =
        |why: &str| refused(None, format!("the backup {} can't be used: {why}", saved.id), "choose another with --id");
    let mut manifest = Manifest::parse(&query_repository(pair, &saved.read_manifest(which))?)
        .map_err(|why| unusable(&format!("{why:#}")))?;
    for volume in &mut manifest.volumes {
        saved
            .find_volume(&volume.snapshot, manifest.tree.as_deref())
            .map_err(|why| unusable(&why.to_string()))?
            .clone_into(&mut volume.snapshot);
    }
    Ok(manifest)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the id of the backup that is chosen for the pair `asks`. Each backup is given as "PAIR" or
    /// "PAIR/INSTALL", and ids are numbered from 1.
    fn chosen(all: &[&str], id: Option<&str>, asks: &str) -> String {
        chosen_for(None, &all.iter().map(|it| (*it, VmId::default())).collect::<Vec<_>>(), id, asks)
    }

    /// Chooses among backups that carry the ids of their VMs, on a pair whose VM has the id `present`.
    fn chosen_for(present: Option<&VmId>, all: &[(&str, VmId)], id: Option<&str>, asks: &str) -> String {
        fn owner(text: &str) -> Owner<'_> {
            let (cluster, install) =
                text.split_once('/').map_or((text, None), |(name, id)| (name, Some(id.to_owned())));
            Owner { cluster, install }
        }
        let saved = |((text, vm_id), number): (&(&str, VmId), u32)| SavedBackup {
            id: number.to_string(),
            vm: "web".to_owned(),
            vm_id: vm_id.clone(),
            cluster: owner(text).cluster.to_owned(),
            install: owner(text).install,
            time: if text.ends_with("/forged") { Timestamp::MAX } else { Timestamp::UNIX_EPOCH },
            bytes: 1,
            guest: "off".to_owned(),
            volumes: Vec::new(),
        };
        let all: Vec<SavedBackup> = all.iter().zip(1..).map(saved).collect();
        let choice =
            Choice { vm: "web".to_owned(), id: id.map(str::to_owned), before: None, which: RepositoryChoice::First };
        choice.select(&all, &owner(asks), present).map_or_else(|_| "none".to_owned(), |saved| saved.id.clone())
    }

    #[test]
    fn another_pairs_backup_is_taken_only_if_there_is_no_doubt() {
        let all = ["office", "office", "shop"];
        assert_eq!(
            [chosen(&all, None, "office"), chosen(&all[..2], None, "new"), chosen(&all, Some("3"), "office")],
            ["2", "2", "3"]
        );
        assert_eq!(
            [chosen(&all, None, "new"), chosen(&all, Some("4"), "office"), chosen(&[], None, "office")],
            ["none"; 3]
        );
    }

    #[test]
    fn a_vm_gets_the_backup_of_another_vm_of_its_name_only_by_id() {
        let [removed, new, newest] = [(); 3].map(|()| VmId::random().unwrap());
        let all = [("office/a", VmId::default()), ("office/a", new.clone()), ("office/b", removed.clone())];
        let latest = |present| chosen_for(present, &all, None, "office/a");
        assert_eq!([latest(Some(&all[0].1)), latest(Some(&new)), latest(Some(&newest))], ["1", "2", "none"]);
        // A VM that was restored from another install, and a name that no VM uses.
        assert_eq!([latest(Some(&removed)), latest(None)], ["3", "2"]);
        assert_eq!(chosen_for(Some(&newest), &all, Some("1"), "office/a"), "1");
    }

    #[test]
    fn the_latest_backup_goes_by_the_install_and_not_by_the_name() {
        for (all, asks, expected) in [
            (&["office/a", "office/b", "office"][..], "office/a", "1"),
            // Right after an upgrade, and after the pair was rebuilt.
            (&["office", "office", "shop/b"], "office/a", "2"),
            (&["office/b", "office/b", "shop/c"], "office/a", "2"),
            (&["office", "office/b"], "office/a", "none"),
            (&["office/b", "office/c"], "office/a", "none"),
            (&["shop/b", "shop/c"], "office/a", "none"),
            (&["office/b", "office/forged"], "office/forged", "1"),
            // The pair's nodes still run a backup program that records no install id.
            (&["office", "office/b"], "office", "1"),
        ] {
            assert_eq!(chosen(all, None, asks), expected, "{all:?}, {asks}");
        }
    }
}
