//! Restricts uploads: a file on this machine goes to the nodes only if a user named it on this machine. The pair's
//! stored answers and steps can't be trusted for that, because root on a node can change them.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};

use super::Setup;
use crate::answers::{Answers, Machine, Origin, VmSource};
use crate::plan::Plan;
use crate::plan::action::Action;
use crate::run::config::Source;
use crate::run::{atomic, state};

/// The list of permitted uploads. Stored in the state folder, so that `install` can finish an interrupted `vm add`.
const NAMED: &str = "uploads.json";

/// Each VM's files on this machine.
fn local_files(answers: &Answers) -> Vec<(&str, &Origin)> {
    let mut all = Vec::new();
    for vm in &answers.vms {
        let variables =
            if let VmSource::Made { uefi_variables, .. } = &vm.source { uefi_variables.as_ref() } else { None };
        let disks = vm.disks().iter().filter_map(|disk| disk.image.origin());
        let files = disks.chain(variables).chain(&vm.provisioning.iso).chain(&vm.devices.cd);
        all.extend(files.filter(|file| file.machine == Machine::Here).map(|file| (vm.name.as_str(), file)));
    }
    all
}

impl Setup {
    fn permitted_uploads(&self) -> BTreeSet<String> {
        let text = std::fs::read(self.state.join(NAMED)).unwrap_or_default();
        serde_json::from_slice(&text).unwrap_or_default()
    }

    /// Records the local files that an edit has added as permitted uploads.
    pub(super) fn note_uploads(&self, edited: &Answers) -> Result<()> {
        let (before, mut added) = (local_files(&self.answers), local_files(edited));
        added.retain(|(vm, file)| !before.iter().any(|(known, old)| known == vm && old.path == file.path));
        if added.is_empty() {
            return Ok(());
        }
        let (mut named, path) = (self.permitted_uploads(), self.state.join(NAMED));
        named.extend(added.iter().map(|(_, file)| file.path.clone()));
        state::make(&self.state)?;
        atomic::write(&path, &serde_json::to_vec(&named)?, 0o600).with_context(|| format!("writing {}", path.display()))
    }

    /// Makes the plan refuse to upload any file that was not named on this machine.
    pub(super) fn withhold_uploads(&self, mut plan: Plan) -> Plan {
        let Some(config) = self.config.as_ref().filter(|config| config.source != Source::ThisNode) else { return plan };
        let has_pairs_steps =
            self.global_options.steps_dir.as_ref().is_some_and(|folder| folder.starts_with(&self.state));
        if !config.is_from_pair() && !has_pairs_steps {
            return plan;
        }
        let mut allowed = self.permitted_uploads();
        let files = local_files(&self.answers).into_iter().map(|(_, file)| file);
        allowed.extend(
            files.filter(|file| !config.is_from_pair() || file.download.is_some()).map(|file| file.path.clone()),
        );
        for action in
            plan.steps.iter_mut().flat_map(|step| &mut step.actions).flat_map(|it| &mut it.instances).flatten()
        {
            match action {
                Action::ImageImport(import) => import.is_withheld = !allowed.contains(&import.local),
                Action::Cd(cd) => cd.is_withheld = !allowed.contains(&cd.source),
                _ => {}
            }
        }
        plan
    }
}
